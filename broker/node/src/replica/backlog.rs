//! Keeps producers from outrunning the majority.
//!
//! A partition has a *backlog* while its last entry has not left for a majority. Its producers then wait before they
//! append, and `acks=1` waits for the commit. So what is acknowledged and not committed fits into the windows.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use highwater_core::machine::{Machine, Token};
use highwater_core::view::ReaderView;
use highwater_protocol::ids::Offset;

use crate::base::outbox::Outbox;
use crate::replica::replies::{Condition, Reply};
use crate::replica::{Inner, Replica};

impl<M: Machine> Replica<M> {
    /// Whether producers should wait for [`Self::when_backlog_ends`]. This takes no lock.
    pub fn has_backlog(&self) -> bool {
        self.has_backlog.load(Ordering::Relaxed)
    }

    /// Resolves when the partition has no backlog, or this replica no longer leads.
    pub fn when_backlog_ends(self: &Arc<Self>, outbox: &mut dyn Outbox) -> Reply<()> {
        let (sender, reply) = Reply::pair();
        self.locked_step(outbox, |replica, inner, outbox| {
            inner.leadership.add_waiting_producer(sender);
            replica.update_backlog(inner, outbox);
        });
        reply
    }

    pub(super) fn update_backlog(&self, inner: &mut Inner<M>, outbox: &mut dyn Outbox) {
        let has_backlog = inner.has_backlog();
        self.has_backlog.store(has_backlog, Ordering::Relaxed);
        if !has_backlog {
            inner.leadership.release_producers(outbox);
        }
    }

    /// Answers a request whose records are appended, as `acks=1` asks for.
    pub(super) fn acknowledge(&self, inner: &mut Inner<M>, token: Token, reply: M::Reply, outbox: &mut dyn Outbox) {
        let next_offset = inner.raft.store().log.next_offset();
        if inner.raft.is_only_voter() {
            self.set_acknowledged_end(next_offset);
            self.waiters().add_bytes(0, 0, outbox);
            return inner.replies.answer(token, reply, outbox);
        }

        let may_step_down =
            self.context().is_stopping.load(Ordering::Acquire) || self.context().reports.has_own_trouble();
        let mut waits_for_commit = self.has_backlog() || may_step_down;
        if planted!(BacklogAcknowledged) {
            waits_for_commit = false;
        }
        if waits_for_commit {
            inner.replies.hold(token, Condition { entry: inner.folded, copies: 1, confirmation: 0 }, reply);
        } else {
            inner.leadership.note_early_acknowledgement(inner.folded.index, next_offset);
            inner.replies.answer(token, reply, outbox);
        }
    }

    /// Logs the records that this leader has acknowledged, and that its successor may lack.
    pub(super) fn log_records_at_risk(&self, inner: &Inner<M>) {
        if let Some(offsets) = self.offsets_at_risk(inner) {
            tracing::warn!(
                replica = %self.key(),
                first_offset = offsets.start.0,
                last_offset = offsets.end.0 - 1,
                "records that were acknowledged with acks=1 have not reached a majority, and may be lost"
            );
        }
    }

    pub(super) fn offsets_at_risk(&self, inner: &Inner<M>) -> Option<Range<Offset>> {
        let acknowledged_end = inner.leadership.acknowledged_beyond(inner.committed())?;
        let high_watermark = self.committed()?.high_watermark()?;
        Some(high_watermark..acknowledged_end)
    }
}

impl<M: Machine> Inner<M> {
    fn has_backlog(&self) -> bool {
        let mut with_all = 1;
        let mut others = 0;
        for &follower in
            self.leadership.pipelines().by_follower.keys().filter(|follower| self.raft.is_voter(**follower))
        {
            if self.next_index(follower) > self.folded.index.0 {
                with_all += 1;
            } else {
                others += 1;
            }
        }
        others >= with_all
    }
}
