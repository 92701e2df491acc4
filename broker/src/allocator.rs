//! The program's allocator on Linux.
#![allow(unsafe_code, reason = "no safe function purges jemalloc's arenas")]

use std::ptr::null_mut;

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Returns all free pages to the kernel.
pub(crate) fn purge() {
    // 4096 stands for all arenas.
    let command = c"arena.4096.purge";
    // SAFETY: the name ends with a zero byte, and this command neither reads nor writes a value.
    let status = unsafe { tikv_jemalloc_sys::mallctl(command.as_ptr(), null_mut(), null_mut(), null_mut(), 0) };
    debug_assert_eq!(status, 0, "jemalloc knows the command");
}
