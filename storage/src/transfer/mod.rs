//! Segment transfer: copies the segment files of a log to another node.
//!
//! A replica that is new or far behind needs entries that Raft no longer has, or that compaction has rewritten. It gets
//! the leader's files instead.
//!
//! An [`OutgoingTransfer`] sends a log as of a roll that has a snapshot: that snapshot, the segments before the roll,
//! and the roll itself, which begins the next segment. An [`IncomingTransfer`] keeps the files separate, and they count
//! for nothing until [`crate::store::Store::install_received`] replaces the log of that name. The new log ends with the
//! roll, so replication continues with the next entry.
//!
//! Invariant: one journal record switches from the old log to the received one, so recovery finds one of them whole
//! (safety rule 11).

mod incoming;
mod outgoing;

use highwater_protocol::ids::{Index, Offset};

pub use self::incoming::IncomingTransfer;
pub use self::outgoing::OutgoingTransfer;
use crate::log::Snapshot;

/// The first bytes of a frame: everything that its CRC does not cover, and the CRC itself.
const HEAD: usize = 21;

/// The description of a log transfer to another node: its snapshot and its segment files.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Manifest {
    /// The snapshot as of the last entry sent, which is the entry that began a new segment (a roll).
    pub snapshot: Snapshot,
    /// Contiguous segments, oldest first. The last one contains only the roll.
    pub files: Vec<TransferFile>,
    /// Segments that begin below this offset may have been compacted.
    pub compacted_below: Offset,
}

/// A segment file to transfer.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct TransferFile {
    /// The base offset in the file's name.
    pub base_offset: Offset,
    /// The Raft index of the file's first entry.
    pub first_index: Index,
    /// The file's length in bytes.
    pub bytes: u64,
    /// CRC-32 of the first 21 bytes of all its frames. These include each frame's own CRC.
    pub checksum: u32,
}

/// The part of a frame that the file's checksum covers.
fn head(frame: &[u8]) -> &[u8] {
    frame.get(..HEAD).unwrap_or(frame)
}
