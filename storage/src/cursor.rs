//! A position in a segment, with the offset and index that the frame there must have.

use highwater_protocol::ids::{Index, LeaderEpoch, Offset};

/// A position in a segment from which to read frames, with the offset, index and term expected there.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Cursor {
    pub(crate) position: u64,
    pub(crate) index: Index,
    pub(crate) offset: Offset,
    pub(crate) term: LeaderEpoch,
}
