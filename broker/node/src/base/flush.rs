//! The queue of entries that are not yet durable, and the flush that makes them durable for all replicas together.
//!
//! At most one flush runs at a time, and new requests wait for the next. The flusher never waits for a replica's lock:
//! it leaves the number of the durable Ready in the replica's mailbox and only tries the lock.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use highwater_storage::error::StorageError;
use highwater_storage::journal::record::{Change, LogChanges, LogId};
use highwater_storage::log::LogHandle;
use highwater_storage::store::Store;
use parking_lot::Mutex;

use crate::base::outbox::Outbox;
use crate::error::{Fatal, Rejection};
use crate::limits::{SEGMENT_SYNC_BYTES, UNFLUSHED_BYTES};

/// A replica that requested a flush.
pub(crate) trait FlushTarget: Send + Sync {
    /// All Readys up to this number are durable. `has_cut` says whether the journal record of a truncation is, too.
    fn flushed(self: Arc<Self>, ready: u64, has_cut: bool, outbox: &mut dyn Outbox);
    /// Syncing the segments failed, so the log can no longer be trusted.
    fn log_failed(self: Arc<Self>, error: StorageError, outbox: &mut dyn Outbox);
}

/// What waits for a flush.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum FlushWaiter {
    /// Nothing: the changes go along with the next flush.
    #[default]
    Nobody,
    /// Raft waits until this Ready is durable.
    Ready(u64),
    /// A truncation waits until its journal record is durable.
    Truncation,
}

/// Changes of one replica that have to become durable.
pub(crate) struct FlushRequest {
    pub(crate) target: Arc<dyn FlushTarget>,
    pub(crate) log: LogHandle,
    pub(crate) changes: Vec<Change>,
    pub(crate) waiter: FlushWaiter,
    /// Bytes of the entries among the changes.
    pub(crate) bytes: usize,
    /// The log has entries that are not in the journal, so its segments have to be synced.
    pub(crate) sync_segments: bool,
}

/// What a flush did.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FlushReport {
    /// Flush requests served.
    pub writes: usize,
    /// Logs that had something to flush.
    pub logs: usize,
    /// Bytes of entries made durable.
    pub bytes: usize,
    /// Logs whose segment was synced instead of journalled.
    pub segments_synced: usize,
}

/// The queue in front of the flusher.
#[derive(Default)]
pub(crate) struct FlushQueue {
    waiting: Mutex<Vec<FlushRequest>>,
    bytes: AtomicUsize,
    /// Held while a flush runs.
    running: Mutex<()>,
    /// Why the journal failed. After a failure nothing is flushed, accepted or acknowledged any more.
    failure: OnceLock<String>,
}

impl FlushQueue {
    pub(crate) fn push(&self, unflushed: FlushRequest) {
        self.bytes.fetch_add(unflushed.bytes, Ordering::AcqRel);
        self.waiting.lock().push(unflushed);
    }

    /// Whether so many bytes are unflushed that no more requests should be read.
    pub(crate) fn is_congested(&self) -> bool {
        self.bytes.load(Ordering::Acquire) > UNFLUSHED_BYTES
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.lock().is_empty()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Acquire)
    }

    /// Returns why requests are rejected, if the journal failed.
    pub(crate) fn rejection(&self) -> Option<Rejection> {
        let reason = || "the journal failed, and the process is ending".to_owned();
        self.failure.get().map(|_| Rejection::Offline { reason: reason() })
    }

    /// Records that the journal failed. This is final, even if a later write would succeed.
    pub(crate) fn fail(&self, error: StorageError) -> Fatal {
        // Keep only the first error, because it names the cause.
        drop(self.failure.set(error.to_string()));
        Fatal::Journal(error)
    }

    /// Removes the queued changes of a deleted log, and waits for a running flush that may contain some. So the journal
    /// gets no changes of the log after the record of its deletion.
    pub(crate) fn purge(&self, log: LogId) {
        self.waiting.lock().retain(|unflushed| {
            let stays = unflushed.log.id() != log;
            if !stays {
                self.bytes.fetch_sub(unflushed.bytes, Ordering::AcqRel);
            }
            stays
        });
        drop(self.running.lock());
    }

    /// Makes all queued changes durable. Returns `None` if there were none.
    pub(crate) fn flush(&self, store: &Store, outbox: &mut dyn Outbox) -> Result<Option<FlushReport>, Fatal> {
        let _running = self.running.lock();
        if let Some(reason) = self.failure.get() {
            return Err(Fatal::Journal(StorageError::Poisoned {
                what: "the journal".to_owned(),
                reason: reason.clone(),
            }));
        }
        let taken = std::mem::take(&mut *self.waiting.lock());
        if taken.is_empty() {
            return Ok(None);
        }
        let bytes = taken.iter().map(|unflushed| unflushed.bytes).sum();
        let mut report = FlushReport { writes: taken.len(), bytes, ..FlushReport::default() };
        let mut record = Vec::new();
        let mut durable = Vec::new();
        for (id, group) in group_by_log(taken) {
            report.logs += 1;
            if let Some(group) = sync_or_journal(id, group, &mut record, &mut report, outbox) {
                durable.push(group);
            }
        }
        if !record.is_empty() {
            store.write_journal(&record).map_err(|error| self.fail(error))?;
        }
        drop(record);
        self.bytes.fetch_sub(bytes, Ordering::AcqRel);
        for (target, ready, has_cut) in durable {
            target.flushed(ready, has_cut, outbox);
        }
        Ok(Some(report))
    }
}

/// All changes of one log in one flush.
struct LogFlush {
    target: Arc<dyn FlushTarget>,
    log: LogHandle,
    changes: Vec<Change>,
    ready: u64,
    has_cut: bool,
    bytes: usize,
    sync_segments: bool,
}

fn group_by_log(taken: Vec<FlushRequest>) -> BTreeMap<LogId, LogFlush> {
    let mut groups: BTreeMap<LogId, LogFlush> = BTreeMap::new();
    for unflushed in taken {
        let FlushRequest { target, log, changes, waiter: wants, bytes, sync_segments } = unflushed;
        let group = groups.entry(log.id()).or_insert_with(|| LogFlush {
            target,
            log,
            changes: Vec::new(),
            ready: 0,
            has_cut: false,
            bytes: 0,
            sync_segments: false,
        });
        group.changes.extend(changes);
        match wants {
            FlushWaiter::Nobody => {}
            FlushWaiter::Ready(ready) => group.ready = group.ready.max(ready),
            FlushWaiter::Truncation => group.has_cut = true,
        }
        group.bytes += bytes;
        group.sync_segments |= sync_segments;
    }
    groups
}

/// Syncs the segments of a log where that is cheaper, and adds its other changes to the journal record.
fn sync_or_journal(
    id: LogId,
    mut group: LogFlush,
    record: &mut Vec<LogChanges>,
    report: &mut FlushReport,
    outbox: &mut dyn Outbox,
) -> Option<(Arc<dyn FlushTarget>, u64, bool)> {
    if group.sync_segments || group.bytes >= SEGMENT_SYNC_BYTES {
        match group.log.sync() {
            Ok(checkpoint) => {
                report.segments_synced += 1;
                group.changes.retain(|change| !matches!(change, Change::Append(_)));
                // A truncation that waits for this record comes after the checkpoint.
                let is_to_come = |change: &Change| matches!(change, Change::Truncate(end) if end.truncations > checkpoint.truncations);
                let at = group.changes.iter().position(is_to_come).unwrap_or(group.changes.len());
                group.changes.insert(at, Change::Checkpoint(checkpoint));
            }
            Err(error) => {
                group.target.log_failed(error, outbox);
                return None;
            }
        }
    }
    if !group.changes.is_empty() {
        record.push(LogChanges { log: id, changes: group.changes });
    }
    Some((group.target, group.ready, group.has_cut))
}
