//! The index of a segment: sparse rows to find offsets, timestamps and Raft indices, the positions of internal frames,
//! and the aborted transactions. They are in a mapped file, except for the newest ones of the active segment.

pub mod aborted;
pub(crate) mod budget;
pub(crate) mod cache;
pub mod file;
mod pages;
pub mod row;
