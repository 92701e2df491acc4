//! A position in a segment, with what the frame there must be.

use highwater_protocol::ids::{Index, LeaderEpoch, Offset};

/// Where to start reading frames: a position, and what the frame there must be.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Cursor {
    pub(crate) position: u64,
    pub(crate) index: Index,
    pub(crate) offset: Offset,
    pub(crate) term: LeaderEpoch,
}
