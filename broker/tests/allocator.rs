//! The program's allocator. This test has a process of its own, because it measures the memory of the whole process.
#![cfg(target_os = "linux")]

#[path = "../src/allocator.rs"]
mod allocator;

use std::hint::black_box;

use highwater_services::base::memory::FreePages;

use crate::allocator::set_free_pages;

const BUFFER_BYTES: usize = 1 << 20;
const BUFFERS: usize = 64;

fn resident_bytes() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").expect("reads");
    let line = status.lines().find(|line| line.starts_with("RssAnon:")).expect("has the heap");
    let kibibytes: usize = line.split_whitespace().nth(1).and_then(|word| word.parse().ok()).expect("a number");
    kibibytes << 10
}

/// Returns the memory that the kernel gets back when buffers are freed, with no further call.
fn returned_bytes() -> usize {
    let buffers: Vec<Vec<u8>> = (0..BUFFERS).map(|_| vec![1; BUFFER_BYTES]).collect();
    // Free neighbours would merge into one huge extent, which jemalloc never keeps.
    let (freed, kept): (Vec<_>, Vec<_>) = buffers.into_iter().enumerate().partition(|(index, _)| index % 2 == 0);
    let before = resident_bytes();
    drop(black_box(freed));
    let returned = before.saturating_sub(resident_bytes());
    drop(black_box(kept));
    returned
}

/// A node without enough processor time was killed for free pages that its memory thread had not returned yet.
#[test]
fn the_thread_that_frees_memory_can_return_it_at_once() {
    let freed_bytes = BUFFERS / 2 * BUFFER_BYTES;
    set_free_pages(FreePages::Return);
    assert!(returned_bytes() > freed_bytes / 2);

    set_free_pages(FreePages::Keep);
    assert!(returned_bytes() < freed_bytes / 2);
}
