//! The tests of a store and its logs, most of them on a simulated disk.

mod common;
mod compaction;
mod crash;
mod erasure;
mod full_disk;
mod golden;
mod indexes;
mod log;
mod names;
mod scrub;
mod segment_memory;
mod start;
mod tail;
mod times;
mod transactions;
mod transfer;
mod unread_batches;
mod unused_journal;
mod write_back;
