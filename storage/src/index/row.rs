//! A row of an index.

use highwater_protocol::ids::{Index, LeaderEpoch, Offset};

use super::aborted::AbortedTransaction;
use crate::cursor::Cursor;

/// The position of a frame, and what came before it in the segment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Row {
    pub(crate) position: u64,
    /// The offset of the next record at that position.
    pub(crate) offset: Offset,
    /// The frame's Raft index.
    pub(crate) index: Index,
    /// The highest timestamp of all earlier batches, or `i64::MIN`.
    pub(crate) max_timestamp_before: i64,
}

/// The rows, internal frames and aborted transactions of a segment, in memory.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct SegmentRows {
    pub(crate) rows: Vec<Row>,
    pub(crate) internal: Vec<InternalFrame>,
    /// The aborted transactions, ordered by the offsets of their markers.
    pub(crate) aborted: Vec<AbortedTransaction>,
}

/// The position of an internal frame, which consumers never see.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct InternalFrame {
    pub(crate) position: u64,
    pub(crate) length: u32,
}

impl InternalFrame {
    /// Where the next frame begins.
    pub(crate) fn end(&self) -> u64 {
        self.position.saturating_add(u64::from(self.length))
    }
}

/// Length of a row in an index file.
pub(crate) const ROW_BYTES: usize = 32;

impl Row {
    /// A cursor for this frame. The term before it is not known.
    pub(crate) fn cursor(&self) -> Cursor {
        Cursor { position: self.position, index: self.index, offset: self.offset, term: LeaderEpoch(i32::MIN) }
    }

    pub(crate) fn encode(&self) -> [u8; ROW_BYTES] {
        let mut bytes = [0; ROW_BYTES];
        let fields = [
            self.position.to_be_bytes(),
            self.offset.0.to_be_bytes(),
            self.index.0.to_be_bytes(),
            self.max_timestamp_before.to_be_bytes(),
        ];
        bytes.copy_from_slice(fields.as_flattened());
        bytes
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let (fields, _) = bytes.as_chunks();
        let mut fields = fields.iter().copied();
        Some(Self {
            position: u64::from_be_bytes(fields.next()?),
            offset: Offset(i64::from_be_bytes(fields.next()?)),
            index: Index(u64::from_be_bytes(fields.next()?)),
            max_timestamp_before: i64::from_be_bytes(fields.next()?),
        })
    }
}
