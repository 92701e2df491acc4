//! The state that a replica has only while it leads.
//!
//! A leader tracks its followers, holds effects back until their entries are committed, and makes producers wait. None
//! of that is in the log, and none of it may survive the term: the next leader may replace the entries that it is
//! about.
//!
//! [`Leadership`] keeps all of it in one place. It starts when the machine learns of the election, and is emptied in
//! the step in which Raft steps down. The next leader derives its own from the log and from its followers' responses.
//!
//! Invariant: a replica that does not lead has no pipelines, effects, waiting producers or early acknowledgement. What
//! a leader holds refers only to entries that it has folded.

use std::collections::VecDeque;

use highwater_core::effect::Effect;
use highwater_protocol::ids::{EntryId, Index, Offset};

use crate::base::outbox::Outbox;
use crate::replica::in_sync::Followers;
use crate::replica::pipelines::Pipelines;
use crate::replica::replies::Sender;

/// The part of a replica's state that only a leader has.
#[derive(Default)]
pub(super) struct Leadership {
    /// The term in which the machine was told that it leads, until it is told that it no longer does.
    elected_in: Option<u64>,
    /// Which followers are in sync.
    followers: Followers,
    /// What is on its way to each follower.
    pipelines: Pipelines,
    /// Effects that wait until their entry is committed.
    effects: VecDeque<(EntryId, Effect)>,
    acknowledged: Option<EarlyAcknowledgement>,
    /// The producers that wait for the end of the backlog.
    waiting_producers: Vec<Sender<()>>,
}

/// The last entry that was acknowledged before its commit, as `acks=1` allows.
#[derive(Clone, Copy)]
struct EarlyAcknowledgement {
    index: Index,
    next_offset: Offset,
}

impl Leadership {
    /// Whether the machine has been told that it leads in this term.
    pub(super) fn has_begun(&self, term: u64) -> bool {
        self.elected_in == Some(term)
    }

    /// Notes that the machine is being told that it leads in this term.
    pub(super) fn begin(&mut self, term: u64) {
        self.elected_in = Some(term);
    }

    /// Ends the leadership. Returns its term, if the machine knows that it leads and must be notified.
    pub(super) fn end(&mut self) -> Option<u64> {
        self.elected_in.take()
    }

    /// Whether the follower on a node was in sync at the last announcement.
    pub(super) fn is_in_sync(&self, node_id: i32) -> bool {
        self.followers.is_in_sync(node_id)
    }

    /// The tracking of which followers are in sync, to update it at a tick.
    pub(super) fn followers_mut(&mut self) -> &mut Followers {
        &mut self.followers
    }

    /// The entries on their way to each follower.
    pub(super) fn pipelines(&self) -> &Pipelines {
        &self.pipelines
    }

    /// The entries on their way to each follower, to record what is sent or confirmed.
    pub(super) fn pipelines_mut(&mut self) -> &mut Pipelines {
        &mut self.pipelines
    }

    /// Holds an effect back until `entry` is committed (transaction rule 2).
    pub(super) fn hold_effect(&mut self, entry: EntryId, effect: Effect) {
        self.effects.push_back((entry, effect));
    }

    /// Returns the oldest held effect with its entry, if that entry's index is at most `committed`.
    pub(super) fn pop_committed_effect(&mut self, committed: Index) -> Option<(EntryId, Effect)> {
        self.effects.pop_front_if(|(entry, _)| entry.index <= committed)
    }

    /// Drops all held effects. The next leader derives them from its machine's state (transaction rule 2).
    pub(super) fn drop_effects(&mut self) {
        self.effects.clear();
    }

    /// Notes that the records below `next_offset` were acknowledged before the entry at `index` was committed.
    pub(super) fn note_early_acknowledgement(&mut self, index: Index, next_offset: Offset) {
        self.acknowledged = Some(EarlyAcknowledgement { index, next_offset });
    }

    /// Stops tracking the records that were acknowledged early, because the leadership ends or moves on with them.
    pub(super) fn forget_early_acknowledgement(&mut self) {
        self.acknowledged = None;
    }

    /// Returns the offset after the last acknowledged record, if its entry is above the commit index `committed`.
    pub(super) fn acknowledged_beyond(&self, committed: Index) -> Option<Offset> {
        self.acknowledged.filter(|last| last.index > committed).map(|last| last.next_offset)
    }

    /// Adds a producer that waits for the end of the backlog.
    pub(super) fn add_waiting_producer(&mut self, producer: Sender<()>) {
        self.waiting_producers.push(producer);
    }

    /// Lets all waiting producers go on, because the backlog has ended.
    pub(super) fn release_producers(&mut self, outbox: &mut dyn Outbox) {
        for producer in self.waiting_producers.drain(..) {
            producer.send(Ok(()), outbox);
        }
    }

    /// Forgets the waiting producers whose requests were cancelled.
    pub(super) fn forget_cancelled_producers(&mut self) {
        self.waiting_producers.retain(Sender::is_awaited);
    }

    /// Panics if the invariant of this module is broken. It holds between two steps of a replica that is online.
    /// `leads_in` is the term in which Raft leads, if it does, and `folded` the last folded entry.
    pub(super) fn check_invariants(&self, leads_in: Option<u64>, folded: Index) {
        assert!(self.elected_in.is_none() || self.elected_in == leads_in, "the machine leads in a term that has ended");

        let has_pipelines = !self.pipelines.by_follower.is_empty();
        assert!(!has_pipelines || leads_in.is_some(), "a follower has pipelines");
        assert!(has_pipelines || self.waiting_producers.is_empty(), "producers wait although no follower lags");

        let acknowledged = self.acknowledged.map(|last| last.index);
        for index in self.effects.iter().map(|(entry, _)| entry.index).chain(acknowledged) {
            assert!(self.elected_in.is_some(), "an effect or an acknowledgement has outlasted its leader");
            assert!(index <= folded, "an effect or an acknowledgement names an entry that is not folded");
        }
    }
}
