//! Raft's view of the log: `raft::Storage` on top of `storage::Log`.
//!
//! Raft reads committed entries only to apply them, but machines have already folded them at append. So these entries
//! come back without data, except membership changes, which are kept in memory until they are applied.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_protocol::ids::{EntryId, Index, Offset};
use highwater_storage::entry::{Frame, FrameKind, LogEntry};
use highwater_storage::error;
use highwater_storage::log::Log;
use raft::eraftpb::{ConfState, Entry, EntryType, HardState, Snapshot};
use raft::{GetEntriesContext, RaftState, Storage, StorageError};

use crate::limits::HELD_SEGMENTS;

/// The log of one replica, and what Raft needs besides.
pub(crate) struct RaftStorage {
    pub(crate) log: Log,
    hard_state: HardState,
    conf_state: ConfState,
    /// The entry before the first one that Raft can read.
    base: EntryId,
    /// The last entry of the newest durable snapshot. A start needs no earlier entries.
    snapshot: EntryId,
    memberships: BTreeMap<Index, Bytes>,
}

impl RaftStorage {
    pub(crate) fn new(
        log: Log,
        hard_state: HardState,
        conf_state: ConfState,
        saved: EntryId,
        memberships: BTreeMap<Index, Bytes>,
    ) -> Self {
        let base = entry_before_first(&log, saved);
        Self { log, hard_state, conf_state, base, snapshot: saved, memberships }
    }

    /// The last entry of the log.
    pub(crate) fn last(&self) -> EntryId {
        self.log.last()
    }

    /// The entry before the first one that Raft can read.
    pub(crate) fn base(&self) -> EntryId {
        self.base
    }

    /// Records that a snapshot is durable. Raft keeps its entries for now, because a follower may need them.
    pub(crate) fn snapshot_saved(&mut self, saved: EntryId) {
        self.snapshot = self.snapshot.max(saved);
        self.memberships = self.memberships.split_off(&saved.index.next());
    }

    /// The last entry that Raft can do without: all replicas have it, and a start does not need it. A replica that
    /// lacks more than a few segments may be offline, and gets the segment files instead.
    fn releasable(&self, held_by_all: Index) -> Index {
        let oldest_held = self.log.first_index_before_last(HELD_SEGMENTS).map_or(0, |index| index.0);
        self.snapshot.index.min(held_by_all.max(Index(oldest_held.saturating_sub(1))))
    }

    /// Lets Raft forget the entries that it can do without, because compaction is about to rewrite them. Returns the
    /// first index that Raft keeps.
    pub(crate) fn release(&mut self, held_by_all: Index) -> Index {
        let index = self.releasable(held_by_all);
        if index > self.base.index
            && let Some(term) = self.log.term_at(index)
        {
            self.base = EntryId { index, term };
        }
        self.base.index.next()
    }

    /// Deletes the segments below an offset that Raft can do without.
    pub(crate) fn trim(&mut self, log_start: Offset, held_by_all: Index) -> Result<(), error::StorageError> {
        self.log.trim(log_start, self.releasable(held_by_all).next())?;
        self.base = self.base.max(entry_before_first(&self.log, self.snapshot));
        Ok(())
    }

    /// Forgets membership changes after an index, because their entries were removed.
    pub(crate) fn drop_memberships_after(&mut self, last: Index) {
        self.memberships.split_off(&last.next());
    }

    /// Keeps a membership change until it is applied.
    pub(crate) fn keep_membership(&mut self, index: Index, change: Bytes) {
        self.memberships.insert(index, change);
    }

    fn bare_entry(&self, index: u64, term: u64) -> Entry {
        let mut entry = Entry { index, term, ..Entry::default() };
        if let Some(change) = self.memberships.get(&Index(index)) {
            entry.set_entry_type(EntryType::EntryConfChangeV2);
            entry.data = change.clone();
        }
        entry
    }
}

impl Storage for RaftStorage {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(RaftState::new(self.hard_state.clone(), self.conf_state.clone()))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        context: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low <= self.base.index.0 {
            return Err(StorageError::Compacted.into());
        }
        // Raft wants these for a follower, which gets them from `replicate.rs` instead.
        if context.can_async() {
            return Err(StorageError::LogTemporarilyUnavailable.into());
        }
        let max_bytes = max_size.into().unwrap_or(u64::MAX);
        let most = usize::try_from(max_bytes).unwrap_or(usize::MAX) / size_of::<Entry>();
        (low..high).take(most).map(|index| Ok(self.bare_entry(index, self.term(index)?))).collect()
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        if index == self.base.index.0 {
            return Ok(term_number(self.base));
        }
        if index < self.base.index.0 {
            return Err(StorageError::Compacted.into());
        }
        if index == self.last().index.0 {
            return Ok(term_number(self.last()));
        }
        match self.log.term_at(Index(index)) {
            Some(epoch) => Ok(u64::try_from(epoch.0).unwrap_or(0)),
            None => Err(StorageError::Unavailable.into()),
        }
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.base.index.0 + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.log.last().index.0.max(self.base.index.0))
    }

    /// Always reports that no snapshot is available, because snapshots are not sent in Raft messages. The follower gets
    /// the segment files instead, and restarts with them.
    fn snapshot(&self, _: u64, _: u64) -> raft::Result<Snapshot> {
        Err(StorageError::SnapshotTemporarilyUnavailable.into())
    }
}

/// Returns the entry before the first one that Raft may read: that before the log's first entry, but never one after
/// the newest snapshot `saved`.
fn entry_before_first(log: &Log, saved: EntryId) -> EntryId {
    let Some(first) = log.first().filter(|first| first.index <= saved.index) else { return saved };
    let before = Index(first.index.0.saturating_sub(1));
    if before == Index(0) {
        return EntryId::default();
    }
    // The term of trimmed entries is unknown, so Raft starts after the first entry.
    entry_at(log, before).unwrap_or(first)
}

fn entry_at(log: &Log, index: Index) -> Option<EntryId> {
    log.term_at(index).map(|term| EntryId { index, term })
}

pub(crate) fn term_number(id: EntryId) -> u64 {
    u64::try_from(id.term.0).unwrap_or(0)
}

/// Converts a stored entry to Raft's form. Batches, commands and rolls stay whole frames; Raft's own two kinds lose
/// their frame.
pub(super) fn raft_entry(stored: &LogEntry) -> Entry {
    let mut entry = Entry { index: stored.id.index.0, term: term_number(stored.id), ..Entry::default() };
    match highwater_storage::entry::parse(&stored.frame) {
        Ok(Frame::Internal { kind: FrameKind::Noop, .. }) => {}
        Ok(Frame::Internal { kind: FrameKind::Membership, payload, .. }) => {
            entry.set_entry_type(EntryType::EntryConfChangeV2);
            entry.data = stored.frame.slice_ref(payload);
        }
        _ => entry.data = stored.frame.clone(),
    }
    entry
}
