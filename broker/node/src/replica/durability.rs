//! What a replica has written and the journal does not have yet, and what the next flush has to carry.
//!
//! Raft may not act on an entry, a term or a vote before it is durable, but a replica never waits for the disk. It
//! queues a flush and goes on, so it has to remember what is outstanding. With `flush.mode=os` it also acknowledges
//! entries that no flush covers, and a later start has to be able to tell.
//!
//! [`Durability`] keeps that state and decides what each flush contains. It does no I/O: the locked step calls it in
//! the order that `locked_step.rs` describes, and hands its plans to the flusher.
//!
//! Invariant: while entries are only in the page cache, the journal says so or is about to (safety rule 13). The
//! hard state that waits for a flush has the newest term and vote. Each truncation is planned with its own Ready.

use highwater_core::config::topic::FlushMode;
use highwater_storage::journal::record::{self, Boot, Change};
use highwater_storage::log::Truncation;
use raft::Ready;
use raft::eraftpb::{HardState, Message};

use crate::replica::unpersisted_readies::{UnpersistedReadies, UnpersistedReady};

/// The part of a replica's state that tracks what is durable.
pub(super) struct Durability {
    /// Readys that are not durable yet.
    unpersisted: UnpersistedReadies,
    /// A Ready that waits for the journal record of a truncation.
    stalled: Option<StalledReady>,
    /// Term and vote as of the last Ready.
    ballot: Ballot,
    /// Raft's hard state, if no queued journal record contains it yet.
    unqueued_hard_state: Option<HardState>,
    /// Whether the log has entries that are neither in the journal nor synced.
    has_unjournalled_entries: bool,
    /// Whether entries were removed since the last Ready. The journal must get the truncation together with the new
    /// entries: a start that finds only the truncation would remove the new entries, too.
    has_truncated: bool,
    /// Whether the journal says, or is about to say, that entries are acknowledged from the page cache of this boot.
    is_marked_unsynced: bool,
}

/// A Ready that replaces entries. It waits for the journal record of the truncation.
pub(super) struct StalledReady {
    pub(super) ready: Ready,
    pub(super) truncation: Truncation,
}

/// What one flush has to do for a replica.
pub(super) struct FlushPlan {
    /// The changes for the journal.
    pub(super) changes: Vec<Change>,
    /// Whether the segments have to be synced, because they have entries that the journal lacks.
    pub(super) sync_segments: bool,
}

impl Durability {
    /// Creates the state of a replica that starts with this durable hard state. `is_marked_unsynced` says whether its
    /// journal marks entries as acknowledged from the page cache of this boot.
    pub(super) fn new(state: &HardState, is_marked_unsynced: bool) -> Self {
        Self {
            unpersisted: UnpersistedReadies::default(),
            stalled: None,
            ballot: Ballot::of(state),
            unqueued_hard_state: None,
            has_unjournalled_entries: false,
            has_truncated: false,
            is_marked_unsynced,
        }
    }

    /// The Readys that are not durable yet.
    pub(super) fn unpersisted(&self) -> &UnpersistedReadies {
        &self.unpersisted
    }

    /// Adds a Ready that has been carried out, with the messages that wait until it is durable.
    pub(super) fn push_ready(&mut self, ready: UnpersistedReady) {
        self.unpersisted.push(ready);
    }

    /// Notes that the flusher has made the Ready with this number durable, and all earlier ones.
    pub(super) fn note_flushed(&mut self, number: u64) {
        self.unpersisted.flushed(number);
    }

    /// Returns the newest Ready that became durable since the last call, and the messages that waited for it.
    pub(super) fn take_durable(&mut self) -> Option<(u64, Vec<Message>)> {
        self.unpersisted.take_durable()
    }

    /// Whether a Ready waits for the journal record of a truncation. Raft gets no input meanwhile (safety rule 4).
    pub(super) fn is_stalled(&self) -> bool {
        self.stalled.is_some()
    }

    /// Keeps a Ready until the journal has its truncation.
    pub(super) fn stall(&mut self, stalled: StalledReady) {
        self.stalled = Some(stalled);
    }

    /// Returns the Ready that has waited for its truncation, if there is one.
    pub(super) fn take_stalled(&mut self) -> Option<StalledReady> {
        self.stalled.take()
    }

    /// Notes that entries were removed from the end of the log. The next flush plan covers their replacements.
    pub(super) fn note_truncation(&mut self) {
        self.has_truncated = true;
    }

    /// Keeps the hard state of a Ready for the next flush. Returns whether it has a new term or vote.
    pub(super) fn note_hard_state(&mut self, state: &HardState) -> bool {
        let ballot = Ballot::of(state);
        debug_assert!(ballot.may_follow(self.ballot), "{ballot:?} takes back {:?} (safety rule 3)", self.ballot);
        self.unqueued_hard_state = Some(state.clone());
        std::mem::replace(&mut self.ballot, ballot) != ballot
    }

    /// Returns the journal's change for the hard state, if no queued record has it yet. The caller has to queue it.
    pub(super) fn take_hard_state(&mut self) -> Option<Change> {
        self.unqueued_hard_state.take().map(|state| Change::HardState(journal_hard_state(&state)))
    }

    /// Plans the flush for a Ready that has made these `changes` to the log. Returns `None` if it needs none.
    /// `must_flush` says that the hard state has to become durable even without entries.
    pub(super) fn plan_flush(
        &mut self,
        mut changes: Vec<Change>,
        mode: FlushMode,
        boot: Option<Boot>,
        must_flush: bool,
    ) -> Option<FlushPlan> {
        debug_assert!(
            self.is_marked_unsynced || !self.has_unjournalled_entries,
            "entries are only in the page cache, and the journal does not say so (safety rule 13)"
        );

        let to_page_cache = mode == FlushMode::Os;
        if to_page_cache {
            self.has_unjournalled_entries |= !changes.is_empty();
            changes.retain(|change| !matches!(change, Change::Append(_)));
        }

        // The journal gets the boot id before the first acknowledgement from the page cache. Only so can a later start
        // tell that acknowledged entries were lost (safety rule 13).
        if to_page_cache != self.is_marked_unsynced {
            changes.push(if to_page_cache { Change::UnsyncedSince(boot.unwrap_or_default()) } else { Change::Synced });
            self.is_marked_unsynced = to_page_cache;
        }

        // Replay removes everything behind a truncation (safety rule 1). If the journal does not get the new entries, a
        // checkpoint has to cover them.
        let has_truncated = std::mem::take(&mut self.has_truncated);
        let mut needs_checkpoint = has_truncated && to_page_cache;
        if planted!(CutForgetsPageCache) {
            needs_checkpoint = false;
        }

        // A new commit index alone is not worth a flush. It goes along with the next one.
        if !must_flush && !needs_checkpoint && changes.is_empty() {
            return None;
        }
        changes.extend(self.take_hard_state());

        // After a change back to `flush.mode=fsync`, the entries from before it are in no journal record.
        let leaves_page_cache = !to_page_cache && std::mem::take(&mut self.has_unjournalled_entries);
        Some(FlushPlan { changes, sync_segments: needs_checkpoint || leaves_page_cache })
    }

    /// Plans the last flush before a clean stop: the commit index, and the entries that are only in the page cache.
    /// Returns `None` if there is nothing to add to the flushes that are already queued.
    pub(super) fn plan_final_flush(&mut self) -> Option<FlushPlan> {
        let mut changes = Vec::from_iter(self.take_hard_state());
        if std::mem::take(&mut self.is_marked_unsynced) {
            changes.push(Change::Synced);
        }
        if changes.is_empty() {
            return None;
        }
        Some(FlushPlan { changes, sync_segments: std::mem::take(&mut self.has_unjournalled_entries) })
    }

    /// Panics if the invariant of this module is broken. It holds between two steps of a replica that is online, and
    /// whose Raft node is in `term`.
    pub(super) fn check_invariants(&self, term: u64) {
        assert!(self.is_marked_unsynced || !self.has_unjournalled_entries, "the journal hides unsynced entries");
        assert!(!self.has_truncated, "a truncation has no flush plan");
        assert!(self.ballot.term <= term, "{:?} is ahead of Raft's term {term}", self.ballot);
        if let Some(state) = &self.unqueued_hard_state {
            assert_eq!(Ballot::of(state), self.ballot, "an outdated term or vote waits for the next flush");
        }
    }
}

/// A term, and the Raft id for which this replica has voted in it; 0 for none.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Ballot {
    term: u64,
    vote: u64,
}

impl Ballot {
    fn of(state: &HardState) -> Self {
        Self { term: state.term, vote: state.vote }
    }

    /// Whether the term has not fallen, and no vote has changed within a term.
    fn may_follow(self, earlier: Self) -> bool {
        if self.term != earlier.term {
            return self.term > earlier.term;
        }
        earlier.vote == 0 || earlier.vote == self.vote
    }
}

/// Converts Raft's hard state to the form in which the journal stores it.
pub(super) fn journal_hard_state(state: &HardState) -> record::HardState {
    record::HardState { term: state.term, vote: state.vote, commit: state.commit }
}
