//! Batches that a leader has proposed and folded, but not written yet, because more are about to follow. They share one
//! write, one message to each follower, and one request for a flush.
//!
//! Invariant: Raft gets no other input while batches are held, and nothing tells a client of them.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use highwater_core::machine::{Machine, Token};

use crate::base::outbox::Outbox;
use crate::limits::HELD_BYTES;
use crate::replica::{Inner, Replica};

/// What a step does with held batches.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Hold {
    /// The step writes the held batches before its action.
    Never,
    /// The step writes the held batches together with its own.
    UntilDone,
    /// The step leaves the held batches and its own to the next step.
    ForNext,
}

/// The batches that a leader has proposed and folded but not written yet, with their replies.
pub(crate) struct HeldBatches<R> {
    pub(crate) bytes: usize,
    /// Replies that wait only for the write, as with `acks=1`.
    pub(crate) replies: Vec<(Token, R)>,
}

impl<R> Default for HeldBatches<R> {
    fn default() -> Self {
        Self { bytes: 0, replies: Vec::new() }
    }
}

impl<R> HeldBatches<R> {
    pub(crate) fn is_empty(&self) -> bool {
        self.bytes == 0
    }
}

impl<M: Machine> Replica<M> {
    /// Whether earlier batches still wait for their write or flush, so that more are likely to come. This takes no
    /// lock.
    pub fn is_busy(&self) -> bool {
        self.is_busy.load(Ordering::Relaxed)
    }

    pub(super) fn update_busy(&self, inner: &Inner<M>) {
        self.is_busy.store(!inner.held.is_empty() || !inner.durability.unpersisted().is_empty(), Ordering::Relaxed);
    }

    /// Writes the batches that [`Self::submit_and_hold`] has left, unless that has happened meanwhile.
    pub fn write_held(self: &Arc<Self>, outbox: &mut dyn Outbox) {
        self.locked_step(outbox, |_, _, _| ());
    }

    /// Sends the replies that waited for the write of the held batches.
    pub(crate) fn release_held(&self, inner: &mut Inner<M>, outbox: &mut dyn Outbox) {
        inner.held.bytes = 0;
        for (token, reply) in std::mem::take(&mut inner.held.replies) {
            self.acknowledge(inner, token, reply, outbox);
        }
    }
}

impl<M: Machine> Inner<M> {
    /// Whether a further batch may be held. One that fills the segment may not, because the next request has to see
    /// that.
    pub(crate) fn may_hold(&self, bytes: usize) -> bool {
        let log = &self.raft.store().log;
        let held = self.held.bytes + bytes;
        held <= HELD_BYTES
            && log.active_segment_has_records()
            && log.active_segment_bytes() + (held as u64) < self.config.segment_bytes
    }
}
