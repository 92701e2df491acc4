//! Objects: a range of a log as one file for a bucket. This folder only encodes and decodes their bytes.
//!
//! Each request to a bucket has a high latency and a price, and a consumer rarely needs a whole object. So an object
//! consists of blocks, each of which one range request fetches, and a trailer that finds a block by offset or
//! timestamp.
//!
//! ```text
//! object   block..., trailer
//! block    whole batches as the log has them; then each aborted transaction that overlaps them, as in an index file
//! trailer  for each block: offset after it i64, newest timestamp i64, bytes of batches u32, aborted transactions u32, CRC u32;
//!          then the number of blocks u32, the version (1) u8, and the CRC of the trailer u32
//! ```
//!
//! Invariants: a block can be read without any other, and has at least one batch. Offsets ascend, and may have holes.

mod block;
mod trailer;
mod writer;

pub use self::block::{Block, BlockSlice};
pub use self::trailer::{BlockInfo, Trailer};
pub use self::writer::{ObjectSummary, ObjectWriter};

/// Why the bytes that a bucket has returned cannot be used.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ObjectError {
    /// The bucket returned other bytes than those that were written.
    #[error("{0} has a wrong length or CRC")]
    Damaged(&'static str),
    /// A newer release wrote the object.
    #[error("it has format version {0}, which only a newer release can read")]
    NewerFormat(u8),
}
