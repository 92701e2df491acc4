//! The program's allocator on Linux.
#![allow(unsafe_code, reason = "no safe function changes jemalloc's settings")]

use std::ffi::{CStr, CString, c_uint};
use std::ptr::null_mut;

use highwater_services::base::memory::FreePages;
use tikv_jemalloc_sys::mallctl;

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Sets what the allocator does with free pages. [`FreePages::Return`] also applies to the pages that are already free.
pub(crate) fn set_free_pages(free_pages: FreePages) {
    let decay_ms: isize = match free_pages {
        FreePages::Keep => read(c"opt.dirty_decay_ms"),
        FreePages::Return => 0,
    };

    // This comes first, because it is for the arenas that do not exist yet.
    write_decay(c"arenas.dirty_decay_ms", decay_ms);
    for arena in 0..read::<c_uint>(c"opt.narenas") {
        let name = CString::new(format!("arena.{arena}.dirty_decay_ms")).expect("the name has no zero byte");
        write_decay(&name, decay_ms);
    }
}

/// Reads a setting whose value is an integer of this type.
fn read<Integer: Default + Copy>(name: &CStr) -> Integer {
    let mut value = Integer::default();
    let mut length = size_of::<Integer>();
    // SAFETY: the name ends with a zero byte, and jemalloc writes at most `length` bytes, which are valid for any integer.
    let status = unsafe { mallctl(name.as_ptr(), (&raw mut value).cast(), &raw mut length, null_mut(), 0) };
    debug_assert_eq!(status, 0, "jemalloc has the setting {name:?}");
    value
}

/// Sets the jemalloc decay time called `name`. This has no effect on an arena that no thread has used yet.
fn write_decay(name: &CStr, mut decay_ms: isize) {
    // SAFETY: the name ends with a zero byte, and jemalloc only reads the given number of bytes.
    unsafe { mallctl(name.as_ptr(), null_mut(), null_mut(), (&raw mut decay_ms).cast(), size_of::<isize>()) };
}
