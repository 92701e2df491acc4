//! The queue of entries that are not yet durable, and the flush that makes them durable for all replicas together.
//!
//! At most one flush runs at a time, and new requests wait for the next. The flusher never waits for a replica's lock:
//! it leaves the number of the durable Ready in the replica's mailbox and only tries the lock (safety rule 15).

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use highwater_storage::error::StorageError;
use highwater_storage::journal::record::{Change, LogId};
use highwater_storage::log::LogHandle;
use highwater_storage::store::{LogFlush, Route, Store};
use parking_lot::Mutex;

use crate::base::flush_rule::{FlushRule, LogBytes};
use crate::base::outbox::Outbox;
use crate::error::{Fatal, Rejection};
use crate::limits::{SEGMENT_SYNC_BYTES, UNFLUSHED_BYTES};

/// A replica that requested a flush.
pub(crate) trait FlushTarget: Send + Sync {
    /// All Readys up to this number are durable. `has_truncation` says whether the record of a truncation is, too.
    fn flushed(self: Arc<Self>, ready: u64, has_truncation: bool, outbox: &mut dyn Outbox);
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
    journalled_bytes: usize,
}

/// The queue in front of the flusher.
pub(crate) struct FlushQueue {
    waiting: Mutex<Vec<FlushRequest>>,
    bytes: AtomicUsize,
    /// Held while a flush runs.
    running: Mutex<()>,
    rule: Mutex<FlushRule>,
    /// Why the journal failed. After a failure nothing is flushed, accepted or acknowledged any more.
    failure: OnceLock<String>,
}

impl FlushQueue {
    pub(crate) fn new(least_segment_sync_bytes: usize) -> Self {
        Self {
            waiting: Mutex::default(),
            bytes: AtomicUsize::new(0),
            running: Mutex::default(),
            rule: Mutex::new(FlushRule::new(least_segment_sync_bytes)),
            failure: OnceLock::new(),
        }
    }

    pub(crate) fn push(&self, unflushed: FlushRequest) {
        // Count first: a flush subtracts the bytes of every request that it finds.
        self.bytes.fetch_add(unflushed.bytes, Ordering::AcqRel);
        self.waiting.lock().push(unflushed);
    }

    /// Forgets all requests.
    pub(crate) fn abandon(&self) {
        let _waiting = std::mem::take(&mut *self.waiting.lock());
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
        self.failure.get()?;
        Some(Rejection::Offline { reason: "the journal failed, and the process is ending".to_owned() })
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

        // After a failed sync, the kernel may have dropped the bytes, and would report the next sync as a success.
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
        let writes = taken.len();
        let mut logs = group_by_log(taken);
        self.choose_routes(store, &mut logs);
        let segments_synced = logs.iter().filter(|log| log.flush.route != Route::Journal).count();
        let journalled = logs.iter().filter(|log| log.flush.route == Route::Journal);
        let journalled_bytes = journalled.map(|log| log.bytes).sum();
        let report = FlushReport { writes, logs: logs.len(), bytes, segments_synced, journalled_bytes };

        // The changes hold the bytes of the entries. They are freed before they stop counting.
        let (flushes, waiting): (Vec<_>, Vec<_>) = logs.into_iter().map(|log| (log.flush, log.waiting)).unzip();
        let mut failed: BTreeMap<_, _> = store.flush(flushes).map_err(|error| self.fail(error))?.into_iter().collect();
        let counted = self.bytes.fetch_sub(bytes, Ordering::AcqRel);
        assert!(counted >= bytes, "{bytes} bytes were flushed, but only {counted} were queued");

        // Only now may the replicas acknowledge: segments and record are durable. A log with synced segments needs the
        // record too, which has its hard state and truncations (safety rules 3 and 4).
        for Waiting { log, target, ready, has_truncation } in waiting {
            match failed.remove(&log) {
                // A segment's failure takes only its own replica offline.
                Some(error) => target.log_failed(error, outbox),
                None => target.flushed(ready, has_truncation, outbox),
            }
        }
        Ok(Some(report))
    }

    /// Learns how long a flush took, and returns whether the disk was its limit.
    pub(crate) fn record_time(&self, report: &FlushReport, took: Duration) -> bool {
        self.rule.lock().record(report.bytes, report.journalled_bytes, took)
    }

    /// Has those logs of a flush synced for which that pays.
    fn choose_routes(&self, store: &Store, logs: &mut [QueuedLog]) {
        // Each of the two disks gets the bytes once anyway, and the journal answers sooner.
        if store.has_journal_apart() {
            return;
        }

        let synced = self.rule.lock().choose(logs.iter().map(|log| log.bytes));
        for log in logs.iter_mut().filter(|log| log.flush.route == Route::Journal) {
            let backlog = log.unsynced_bytes().saturating_sub(log.bytes);
            if synced.include(LogBytes { new: log.bytes, backlog }) {
                log.flush.route = Route::Segments;
            } else if log.bytes >= SEGMENT_SYNC_BYTES {
                // Without its backlog, later flushes can sync it.
                store.sync_soon(log.flush.log.clone());
            }
        }
    }
}

/// All requests of one log in one flush.
struct QueuedLog {
    flush: LogFlush,
    bytes: usize,
    waiting: Waiting,
}

/// What a replica waits for.
struct Waiting {
    log: LogId,
    target: Arc<dyn FlushTarget>,
    /// The newest Ready that waits for this flush, or 0.
    ready: u64,
    /// A truncation waits for this flush.
    has_truncation: bool,
}

impl QueuedLog {
    fn unsynced_bytes(&self) -> usize {
        usize::try_from(self.flush.log.unsynced_bytes()).unwrap_or(usize::MAX)
    }
}

/// Merges the requests of each log. Its changes keep their order, in which replay applies them.
fn group_by_log(taken: Vec<FlushRequest>) -> Vec<QueuedLog> {
    let mut groups: BTreeMap<LogId, QueuedLog> = BTreeMap::new();
    for unflushed in taken {
        let FlushRequest { target, log, changes, waiter, bytes, sync_segments } = unflushed;
        let group = groups.entry(log.id()).or_insert_with(|| QueuedLog {
            waiting: Waiting { log: log.id(), target, ready: 0, has_truncation: false },
            flush: LogFlush { log, changes: Vec::new(), route: Route::Journal },
            bytes: 0,
        });
        group.flush.changes.extend(changes);
        match waiter {
            FlushWaiter::Nobody => {}
            FlushWaiter::Ready(ready) => group.waiting.ready = group.waiting.ready.max(ready),
            FlushWaiter::Truncation => group.waiting.has_truncation = true,
        }
        group.bytes += bytes;
        // Such a record may say that nothing depends on the page cache any more (safety rule 13).
        if sync_segments {
            group.flush.route = Route::SegmentsFirst;
        }
    }
    groups.into_values().collect()
}
