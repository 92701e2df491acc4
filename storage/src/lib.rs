//! The storage of one data directory: segment files, their indices, one journal shared by all logs, and recovery.
//!
//! This crate knows neither topics nor leaders. A log has a name and a [`journal::record::LogId`]; an entry has an
//! index and a term. There is no clock, no async code and no direct file access: disk and time are arguments.
//!
//! Invariants on disk:
//! - A segment begins with an internal entry, which carries the format version, the index and the term.
//! - Entries are contiguous: indices ascend by one, offsets follow each other, and terms never fall.
//! - Bytes below a log's checkpoint are durable. Recovery checks and rewrites everything above it before using it.
//! - Every flushed entry is in the journal or in a synced segment, and no replay removes it.

#[macro_use(planted)]
extern crate highwater_protocol;

pub mod atomic_file;
pub mod compaction;
mod cursor;
mod damage;
pub mod disk;
pub mod disk_queue;
pub mod entry;
pub mod error;
pub mod index;
pub mod inspect;
pub mod journal;
mod kept;
pub mod limits;
pub mod log;
mod log_dir;
pub mod object;
mod open_files;
mod opening;
mod parallel;
#[cfg(feature = "planted")]
pub mod planted;
pub mod policy;
pub mod reader;
mod recovery;
pub mod scheduler;
pub mod scrub;
mod segment;
mod segment_list;
mod shared_log;
mod snapshots;
pub mod store;
mod sync_threads;
mod terms;
pub mod transfer;
