//! The index of a segment.
//!
//! Frames differ in length, so finding an offset, a timestamp or a Raft index would take a scan of the segment. The
//! index has a sparse row about every 4 KiB, from which a reader scans. It also lists the internal frames and the
//! aborted transactions. All of this is in a mapped file, except for the newest part of the active segment.
//!
//! Invariant: an index can always be rebuilt from its segment.

pub mod aborted;
pub(crate) mod budget;
pub(crate) mod cache;
pub mod file;
mod pages;
pub mod row;
