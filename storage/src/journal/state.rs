//! What the journal knows of one log: the result of all its changes. Writing and replaying use this same code.
//!
//! The changes of a log have two sources. Its owner sends appends, truncations and hard states in order. Checkpoints
//! come from whichever thread synced the segments. A checkpoint may be journalled after newer entries that it does not
//! cover, after a truncation that it does not know of, or before changes that it already covers. The number of
//! truncations in each change tells these cases apart.
//!
//! Invariant: `checkpoint.truncations <= truncations`; bytes below `checkpoint.end` are durable in the segment files.

use std::collections::BTreeMap;

use highwater_protocol::ids::{EntryId, Index};

use super::record::{Boot, Change, Checkpoint, HardState, LogId};

/// What the journal knows of a log. The first record of each journal file repeats it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct LogState {
    /// How far the log's segment files are durable.
    pub checkpoint: Checkpoint,
    /// How many truncations there were.
    pub truncations: u64,
    /// The log's last entry that is in a journal record or covered by a checkpoint.
    pub last: EntryId,
    /// The log's Raft term, vote and commit index.
    pub hard_state: HardState,
    /// Whether the log has lost durable entries.
    pub is_damaged: bool,
    /// The boot since which entries may have been acknowledged before they were synced.
    pub unsynced_since: Option<Boot>,
}

/// What the new journal has to begin with.
pub(crate) struct InitialJournalState {
    /// The state of every log, including offline ones.
    pub(crate) states: BTreeMap<LogId, LogState>,
    /// Entries of logs that were not recovered, which only the journal has.
    pub(crate) changes: BTreeMap<LogId, Vec<Change>>,
    /// Logs without a readable directory.
    pub(crate) missing: Vec<LogId>,
}

impl LogState {
    /// Applies a change. Returns `false` if a newer checkpoint or truncation has made it obsolete.
    pub(super) fn update(&mut self, change: &Change) -> bool {
        match change {
            Change::Append(run) => {
                if run.truncations < self.truncations || self.covers(run.truncations, run.last.index) {
                    return false;
                }
                self.last = run.last;
            }
            Change::Truncate(end) => {
                if end.truncations <= self.truncations {
                    return false;
                }
                self.truncations = end.truncations;
                // The entry before the truncation need not be durable: with `flush.mode=os` entries are not journalled.
                if end.last.index < self.last.index {
                    self.last = end.last;
                }
                if planted!(CutCountsAsProof) {
                    self.last = end.last;
                }
                if self.checkpoint.last.index > end.last.index {
                    self.checkpoint = Checkpoint { truncations: self.checkpoint.truncations, ..*end };
                }
            }
            Change::Checkpoint(checkpoint) => {
                let mut is_old = checkpoint.truncations < self.truncations
                    || (checkpoint.truncations == self.checkpoint.truncations
                        && checkpoint.last.index < self.checkpoint.last.index);
                if planted!(LateCheckpointCounts) {
                    is_old = false;
                }
                if is_old {
                    return false;
                }
                if checkpoint.truncations > self.truncations || checkpoint.last.index > self.last.index {
                    self.last = checkpoint.last;
                }
                self.truncations = checkpoint.truncations;
                self.checkpoint = *checkpoint;
            }
            Change::HardState(hard_state) => self.hard_state = *hard_state,
            Change::DurableWatermark(id) => self.last = *id,
            Change::Damaged => self.is_damaged = true,
            Change::UnsyncedSince(boot) => self.unsynced_since = Some(*boot),
            Change::Synced => self.unsynced_since = None,
            Change::Reset => {
                self.truncations = self.checkpoint.truncations;
                self.last = self.checkpoint.last;
            }
            Change::Drop => {}
        }
        true
    }

    /// Returns the changes that restore this state from nothing.
    pub(crate) fn changes(&self) -> Vec<Change> {
        let mut hard_state = self.hard_state;
        if planted!(HardStateNotRepeated) {
            hard_state = HardState::default();
        }
        let mut changes = vec![
            Change::Checkpoint(self.checkpoint),
            Change::HardState(hard_state),
            Change::DurableWatermark(self.last),
        ];
        changes.extend(self.is_damaged.then_some(Change::Damaged));
        changes.extend(self.unsynced_since.map(Change::UnsyncedSince));
        changes
    }

    /// Whether the checkpoint makes a journalled entry unnecessary.
    pub(super) fn covers(&self, truncations: u64, index: Index) -> bool {
        (self.checkpoint.truncations, self.checkpoint.last.index) >= (truncations, index)
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use highwater_protocol::ids::LeaderEpoch;

    use super::*;
    use crate::journal::record::Run;

    fn id(index: u64, term: i32) -> EntryId {
        EntryId { index: Index(index), term: LeaderEpoch(term) }
    }

    fn end(last: EntryId, truncations: u64) -> Checkpoint {
        Checkpoint { last, truncations, ..Checkpoint::default() }
    }

    fn append(last: EntryId, truncations: u64) -> Change {
        Change::Append(Run { last, truncations, bytes: vec![Bytes::new()], ..Run::default() })
    }

    /// Maintenance synced up to 60, then the owner truncated at 50, and the truncation was journalled first. The
    /// checkpoint of the old bytes must not make the new ones count as durable.
    #[test]
    fn checkpoint_from_before_a_truncation_does_not_count_after_it() {
        let mut state = LogState::default();
        assert!(state.update(&append(id(60, 4), 0)));
        assert!(state.update(&Change::Truncate(end(id(49, 4), 1))));
        assert!(!state.update(&Change::Checkpoint(end(id(60, 4), 0))));
        assert_eq!(state.last, id(49, 4));
        assert!(state.update(&append(id(55, 6), 1)));
        assert!(state.update(&Change::Checkpoint(end(id(55, 6), 1))));
        assert!(state.covers(0, Index(60)) && state.covers(1, Index(55)) && !state.covers(1, Index(56)));
    }

    /// The checkpoint of a sync after the truncation was journalled before the truncation itself, and before the
    /// removed entries.
    #[test]
    fn changes_covered_by_a_newer_checkpoint_do_not_count() {
        let mut state = LogState::default();
        assert!(state.update(&Change::Checkpoint(end(id(55, 6), 1))));
        assert!(!state.update(&append(id(60, 4), 0)));
        assert!(!state.update(&Change::Truncate(end(id(49, 4), 1))));
        assert!(!state.update(&append(id(55, 6), 1)));
        assert!(state.update(&append(id(58, 6), 1)));
        assert_eq!((state.last, state.checkpoint.last), (id(58, 6), id(55, 6)));
    }

    #[test]
    fn truncation_lowers_the_checkpoint_but_frees_no_record() {
        let mut state = LogState::default();
        assert!(state.update(&Change::Checkpoint(end(id(60, 4), 0))));
        assert!(state.update(&Change::Truncate(end(id(49, 4), 1))));
        assert_eq!(state.checkpoint.last, id(49, 4));
        assert!(!state.covers(1, Index(49)), "only a sync after the truncation replaces its record");
    }
}
