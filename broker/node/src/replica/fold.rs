//! Keeps the machine at the end of the log: folds the entries that are appended, and forgets those that are truncated.

use highwater_core::machine::{Entry, Machine};
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch};
use highwater_storage::entry::{Frame, FrameKind, LogEntry, internal_frame, is_batch, parse_trusted};
use highwater_storage::error::StorageError;
use highwater_storage::log::HeaderTimestamps;
use raft::eraftpb::{Entry as RaftEntry, EntryType};

use crate::error::NodeError;
use crate::replica::rebuild::{rebuild, roll_snapshot};
use crate::replica::{Inner, PendingView};

impl<M: Machine> Inner<M> {
    /// Appends entries to the log and folds them into the machine.
    pub(super) fn append_entries(&mut self, entries: &[RaftEntry]) -> Result<(), StorageError> {
        // Batches are written together. The frame and the snapshot of an internal entry depend on the end of the log.
        let mut run = Vec::with_capacity(entries.len());
        for entry in entries {
            let is_batch = entry.get_entry_type() == EntryType::EntryNormal && is_batch(&entry.data);
            if !is_batch {
                self.append_and_fold(&mut run)?;
            }
            run.push(self.log_entry(entry));
            if !is_batch {
                self.append_and_fold(&mut run)?;
            }
        }
        self.append_and_fold(&mut run)?;
        Ok(())
    }

    /// Returns an entry as it is stored. Proposals already have the stored form; Raft's own two kinds of entries get a
    /// frame here.
    fn log_entry(&mut self, entry: &RaftEntry) -> LogEntry {
        let term = LeaderEpoch(i32::try_from(entry.term).expect("a term fits into a leader epoch"));
        let id = EntryId { index: Index(entry.index), term };
        let next_offset = self.raft.store().log.next_offset();
        let frame = match entry.get_entry_type() {
            EntryType::EntryNormal if entry.data.is_empty() => internal_frame(FrameKind::Noop, id, next_offset, &[]),
            EntryType::EntryNormal => entry.data.clone(),
            EntryType::EntryConfChange | EntryType::EntryConfChangeV2 => {
                self.raft.mut_store().keep_membership(id.index, entry.data.clone());
                internal_frame(FrameKind::Membership, id, next_offset, &entry.data)
            }
        };
        LogEntry { id, frame }
    }

    /// Appends the entries of `run` to the log, and folds those into the machine that were not already folded when they
    /// were proposed.
    fn append_and_fold(&mut self, run: &mut Vec<LogEntry>) -> Result<(), StorageError> {
        let Some(first) = run.first() else { return Ok(()) };
        let timestamps = self.header_timestamps(first.id.term);
        self.raft.mut_store().log.append_with(run, timestamps)?;
        for entry in run.drain(..) {
            if entry.id.index > self.folded.index {
                self.fold(&entry);
            }
        }
        Ok(())
    }

    /// Returns whether the timestamps in the headers of batches from `term` were validated by that term's leader.
    ///
    /// Only the release of the current leader is known. A term never outlives its leader's process.
    fn header_timestamps(&self, term: LeaderEpoch) -> HeaderTimestamps {
        let is_current_term = u64::try_from(term.0) == Ok(self.raft.term());
        let leader_validates = self.raft.is_leader() || self.config.has_validated_batches;
        if is_current_term && leader_validates && self.machine.validates_batches() {
            HeaderTimestamps::Checked
        } else {
            HeaderTimestamps::Claimed
        }
    }

    /// Folds an entry into the machine.
    pub(crate) fn fold(&mut self, entry: &LogEntry) {
        let (view, is_roll) = match parse_trusted(&entry.frame).expect("an appended frame decodes") {
            Frame::Batch(header, bytes) => {
                self.has_new_manifest |= self.machine.batches_change_manifest();
                (self.machine.fold(entry.id, Entry::Batch(&header, bytes)), false)
            }
            Frame::Internal { kind: FrameKind::Command, payload, .. } => {
                self.has_new_manifest = true;
                (self.machine.fold(entry.id, Entry::Command(payload)), false)
            }
            Frame::Internal { kind, .. } => (self.machine.fold(entry.id, Entry::Other), kind == FrameKind::Roll),
        };
        self.folded = entry.id;
        if !is_batch(&entry.frame) {
            self.last_internal = entry.id.index;
        }

        // View and snapshot are taken now, because the machine moves on. Both wait until this entry is committed
        // (safety rules 9 and 10).
        if let Some(view) = view {
            self.views.push_back(PendingView { index: entry.id.index, view, bytes: entry.frame.len() });
        }
        if is_roll {
            let next_offset = self.raft.store().log.next_offset();
            self.rolls.push_back(roll_snapshot(&self.machine, entry.id, next_offset));
        }
    }

    /// Rebuilds the machine and drops all state that came from the removed entries.
    pub(super) fn rebuild_after_truncation(&mut self) -> Result<(), NodeError> {
        let last = self.raft.store().last();
        self.raft.mut_store().drop_memberships_after(last.index);
        self.rebuild_machine(last.index)?;
        self.folded = last;
        self.durability.note_truncation();
        self.has_new_manifest = true;

        // Other entries will commit at these indexes, and must not bring old snapshots and views into force
        // (safety rules 9 and 10).
        let mut last_roll = last.index;
        let mut last_view = last.index;
        if planted!(RollsOutliveCut) {
            last_roll = Index(u64::MAX);
        }
        if planted!(ViewsOutliveCut) {
            last_view = Index(u64::MAX);
        }
        self.rolls.retain(|snapshot| snapshot.id.index <= last_roll);
        self.views.retain(|pending| pending.index <= last_view);

        // A start queues one view for all uncommitted entries. If that one was dropped, this one takes its place.
        let view = self.machine.view();
        self.views.push_back(PendingView { index: last.index, view, bytes: 0 });
        Ok(())
    }

    /// Folds the log again from its newest snapshot, because a machine cannot undo an entry.
    fn rebuild_machine(&mut self, last: Index) -> Result<(), NodeError> {
        if planted!(MachineOutlivesCut) {
            return Ok(());
        }
        self.machine = rebuild::<M>(&self.raft.store().log, last)?.machine;
        Ok(())
    }
}
