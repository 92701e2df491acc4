//! The content of a journal record: for each log, its changes in order.

use bytes::Bytes;
use highwater_protocol::ids::{EntryId, Index, Offset};

/// Identifies a log within its data directory. Never reused, even after the log is deleted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct LogId(pub u64);

/// A number of bytes from the start of a file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Position(pub u64);

/// A byte position in a log's segment files.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct SegmentPosition {
    /// The index of the segment's first entry, which identifies the file.
    pub segment: Index,
    /// The offset in the segment's file name.
    pub base_offset: Offset,
    /// The position in that file.
    pub position: Position,
}

/// Raft's hard state.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct HardState {
    /// Current term.
    pub term: u64,
    /// The Raft id voted for in this term; 0 for none.
    pub vote: u64,
    /// The highest index known to be committed.
    pub commit: u64,
}

/// Identifies the page cache that holds unsynced bytes: they survive until one of these values changes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Boot {
    /// A random id that the kernel draws at each boot.
    pub id: [u8; 16],
    /// The device that holds the data directory.
    pub device: u64,
}

/// The end of a log at some time: how far a sync made it durable, or what a truncation left.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Checkpoint {
    /// The position after the last byte.
    pub end: SegmentPosition,
    /// The last entry below `end`.
    pub last: EntryId,
    /// The offset of the first record after this point.
    pub next_offset: Offset,
    /// The number of the log's truncations so far. A checkpoint says nothing about entries written after a later
    /// truncation.
    pub truncations: u64,
}

/// Consecutive frames in one segment file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Run {
    /// The position of the first byte.
    pub start: SegmentPosition,
    /// The index of the first frame.
    pub first: Index,
    /// The last entry.
    pub last: EntryId,
    /// The offset of the first record after these frames.
    pub next_offset: Offset,
    /// The number of the log's truncations before these frames were appended.
    pub truncations: u64,
    /// The frames; a slice holds one or more.
    pub bytes: Vec<Bytes>,
    /// The CRC-32 of the frames, if [`Self::compute_crc`] has precomputed it. It is not stored.
    pub crc: Option<u32>,
}

impl Run {
    /// The length of the frames.
    pub fn length(&self) -> usize {
        self.bytes.iter().map(Bytes::len).sum()
    }

    /// Precomputes the frames' part of the journal record's checksum. Call it while they are in the CPU cache, and add
    /// no frame afterwards.
    pub fn compute_crc(&mut self) {
        let mut crc = crc32fast::Hasher::new();
        self.bytes.iter().for_each(|frames| crc.update(frames));
        self.crc = Some(crc.finalize());
    }
}

/// A change of a log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Change {
    /// Frames were appended.
    Append(Run),
    /// All entries after this checkpoint were removed. Its `truncations` count includes this truncation.
    Truncate(Checkpoint),
    /// Segment files were synced up to here.
    Checkpoint(Checkpoint),
    /// Term, vote or commit changed.
    HardState(HardState),
    /// The log was deleted; its files may be removed.
    Drop,
    /// The last entry known to be durable. Only in the first record of a file.
    DurableWatermark(EntryId),
    /// The log has lost durable entries and is not repaired yet.
    Damaged,
    /// Voids the log's earlier appends and truncations in the journal. Those that no checkpoint covers are repeated
    /// after this.
    Reset,
    /// Entries may have been acknowledged before they were synced, since this boot.
    UnsyncedSince(Boot),
    /// All acknowledged entries are durable again.
    Synced,
}

/// The changes of one log in one record.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LogChanges {
    /// The log that these changes belong to.
    pub log: LogId,
    /// The log's changes, in the order in which they were made.
    pub changes: Vec<Change>,
}
