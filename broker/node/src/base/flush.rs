//! The queue of entries that are not yet durable, and the flush that makes them durable for all replicas together.
//!
//! At most one flush runs at a time, and new requests wait for the next. The flusher never waits for a replica's lock:
//! it leaves the number of the durable Ready in the replica's mailbox and only tries the lock (safety rule 15).
//!
//! One fdatasync for each partition would limit the whole node to the rate of the disk's syncs. So one flush takes the
//! requests of all logs, and writes them to the shared journal with one sync (group commit).
//!
//! Invariant: the changes of one log reach the journal in the order in which they were queued.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use highwater_storage::error::StorageError;
use highwater_storage::journal::record::{Change, LogId};
use highwater_storage::limits::{SILENCE_BYTES, UNFLUSHED_BYTES};
use highwater_storage::log::LogHandle;
use highwater_storage::policy::{FlushObservation, FlushTime, GrowthWait, LogPlan, SyncedBytes};
use highwater_storage::scheduler::Scheduler;
use highwater_storage::store::{LogFlush, Route, Store};
use parking_lot::Mutex;

use crate::base::outbox::Outbox;
use crate::error::{Fatal, ReplicaError};

/// A replica that requested a flush.
pub(crate) trait FlushTarget: Send + Sync {
    /// Reports to the replica's mailbox that all Readys up to the number `ready` are durable. `has_truncation` says
    /// whether the journal record of a truncation is durable, too.
    fn flushed(&self, ready: u64, has_truncation: bool);
    /// Lets the replica act on the flush that was reported to it.
    fn step_after_flush(self: Arc<Self>, outbox: &mut dyn Outbox);
    /// Syncing the segments failed, so the log can no longer be trusted.
    fn log_failed(self: Arc<Self>, error: StorageError, outbox: &mut dyn Outbox);
}

/// What waits for a flush.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum FlushWaiter {
    /// Nothing waits: the changes go along with the next flush.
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

/// The logs that a flush takes from the queue.
#[derive(Clone, Copy)]
pub(crate) enum FlushScope {
    All,
    /// Only the logs with few bytes, and only if they would otherwise wait for long syncs of other logs.
    SmallLogs,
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
    synced: SyncedBytes,
    silence: Duration,
    /// The bytes that were queued for the next flush when this flush ended.
    waiting_bytes: usize,
}

/// The replicas whose entries a flush has made durable, and which have yet to confirm or commit them. Any thread can do
/// that, in any order, and also during the next flush.
#[derive(Default)]
pub struct FlushedReplicas(Vec<Arc<dyn FlushTarget>>);

impl FlushedReplicas {
    /// Removes and returns up to `most` replicas. Returns `None` if none is left.
    pub fn take(&mut self, most: usize) -> Option<Self> {
        let taken = self.0.split_off(self.0.len().saturating_sub(most));
        (!taken.is_empty()).then_some(Self(taken))
    }

    /// Runs the step that follows a flush on each replica.
    pub fn step(self, outbox: &mut dyn Outbox) {
        for replica in self.0 {
            replica.step_after_flush(outbox);
        }
    }
}

/// The queue in front of the flusher.
pub(crate) struct FlushQueue {
    waiting: Mutex<Vec<FlushRequest>>,
    bytes: AtomicUsize,
    /// The bytes of all requests so far.
    appended_bytes: AtomicU64,
    /// When `appended_bytes` last passed a multiple of [`SILENCE_BYTES`].
    silent_since: Mutex<Duration>,
    scheduler: Arc<dyn Scheduler>,
    /// Held while a flush runs.
    running: Mutex<()>,
    /// Why the journal failed. After a failure nothing is flushed, accepted or acknowledged any more.
    failure: OnceLock<String>,
}

impl FlushQueue {
    pub(crate) fn new(scheduler: Arc<dyn Scheduler>) -> Self {
        Self {
            waiting: Mutex::default(),
            bytes: AtomicUsize::new(0),
            appended_bytes: AtomicU64::new(0),
            silent_since: Mutex::default(),
            scheduler,
            running: Mutex::default(),
            failure: OnceLock::new(),
        }
    }

    pub(crate) fn push(&self, unflushed: FlushRequest) {
        // Count first: a flush subtracts the bytes of every request that it finds.
        self.bytes.fetch_add(unflushed.bytes, Ordering::AcqRel);
        let before = self.appended_bytes.fetch_add(unflushed.bytes as u64, Ordering::Relaxed);
        if before % SILENCE_BYTES + unflushed.bytes as u64 >= SILENCE_BYTES {
            *self.silent_since.lock() = self.scheduler.now();
        }
        self.waiting.lock().push(unflushed);
    }

    /// Drops all queued flush requests without flushing them.
    pub(crate) fn abandon(&self) {
        let _waiting = std::mem::take(&mut *self.waiting.lock());
    }

    /// Whether the unflushed bytes are above their limit, so that no more records should be accepted.
    pub(crate) fn is_congested(&self) -> bool {
        self.bytes.load(Ordering::Acquire) > UNFLUSHED_BYTES
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.lock().is_empty()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Acquire)
    }

    pub(crate) fn appended_bytes(&self) -> u64 {
        self.appended_bytes.load(Ordering::Relaxed)
    }

    /// Returns why requests are rejected, if the journal failed.
    pub(crate) fn rejection(&self) -> Option<ReplicaError> {
        self.failure.get()?;
        Some(ReplicaError::Offline { reason: "the journal failed, and the process is ending".to_owned() })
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

    /// Makes queued changes durable, and lets their replicas take a step. Returns `None` if there were none.
    pub(crate) fn flush_and_step(
        &self,
        scope: FlushScope,
        store: &Store,
        outbox: &mut dyn Outbox,
    ) -> Result<Option<FlushReport>, Fatal> {
        let mut flushed = FlushedReplicas::default();
        let report = self.flush(scope, store, &mut flushed, outbox)?;
        flushed.step(outbox);
        Ok(report)
    }

    /// Makes queued changes durable, and adds their replicas to `flushed`. Returns `None` if there were none.
    pub(crate) fn flush(
        &self,
        scope: FlushScope,
        store: &Store,
        flushed: &mut FlushedReplicas,
        outbox: &mut dyn Outbox,
    ) -> Result<Option<FlushReport>, Fatal> {
        let _running = self.running.lock();

        // After a failed sync, the kernel may have dropped the bytes, and would report the next sync as a success.
        if let Some(reason) = self.failure.get() {
            return Err(Fatal::Journal(StorageError::Poisoned {
                what: "the journal".to_owned(),
                reason: reason.clone(),
            }));
        }

        let taken = match scope {
            FlushScope::All => std::mem::take(&mut *self.waiting.lock()),
            FlushScope::SmallLogs => self.take_small_logs(store),
        };
        if taken.is_empty() {
            return Ok(None);
        }
        let bytes = taken.iter().map(|unflushed| unflushed.bytes).sum();
        let writes = taken.len();
        let mut logs = group_by_log(taken);
        let priority = store.journal_queue().begin_flush();
        let synced = self.choose_routes(store, &mut logs);
        bypass_full_journal(store, &mut logs);
        let segments_synced = logs.iter().filter(|log| log.flush.route != Route::Journal).count();

        // The changes hold the bytes of the entries. They are freed before they stop counting.
        let (flushes, waiting): (Vec<_>, Vec<_>) = logs.into_iter().map(|log| (log.flush, log.waiting)).unzip();
        let mut failed: BTreeMap<_, _> = store.flush(flushes).map_err(|error| self.fail(error))?.into_iter().collect();
        drop(priority);
        let counted = self.bytes.fetch_sub(bytes, Ordering::AcqRel);
        assert!(counted >= bytes, "{bytes} bytes were flushed, but only {counted} were queued");
        let silence = self.scheduler.now().saturating_sub(*self.silent_since.lock());
        let report = FlushReport {
            writes,
            logs: waiting.len(),
            bytes,
            segments_synced,
            synced,
            silence,
            waiting_bytes: counted - bytes,
        };

        // Only now may the replicas acknowledge: segments and record are durable. A log with synced segments needs the
        // record too, which has its hard state and truncations (safety rules 3 and 4).
        for Waiting { log, target, ready, has_truncation } in waiting {
            match failed.remove(&log) {
                // A segment's failure takes only its own replica offline.
                Some(error) => target.log_failed(error, outbox),
                None => {
                    target.flushed(ready, has_truncation);
                    flushed.0.push(target);
                }
            }
        }
        Ok(Some(report))
    }

    /// Removes and returns the queued requests of logs with few bytes, if the next flush will sync segments. It takes
    /// all requests of a log or none, so that the log's changes keep their order.
    fn take_small_logs(&self, store: &Store) -> Vec<FlushRequest> {
        let plan = store.journal_queue().policy().plan_flush(self.scheduler.now());
        if !plan.is_syncing() {
            return Vec::new();
        }

        let mut waiting = self.waiting.lock();
        let mut bytes_by_log: BTreeMap<LogId, usize> = BTreeMap::new();
        for request in waiting.iter() {
            *bytes_by_log.entry(request.log.id()).or_default() += request.bytes;
        }
        let Some(limit) = plan.small_log_limit(bytes_by_log.values().copied()) else { return Vec::new() };
        waiting.extract_if(.., |request| (1..limit).contains(&bytes_by_log[&request.log.id()])).collect()
    }

    /// Reports the duration of a flush to the flush policy. Returns how long to wait before the next flush, if at all.
    pub(crate) fn record_time(&self, store: &Store, report: &FlushReport, time: FlushTime) -> Option<GrowthWait> {
        let flush = FlushObservation {
            bytes: report.bytes,
            logs: report.logs,
            synced: report.synced,
            time,
            silence: report.silence,
            waiting_bytes: report.waiting_bytes,
        };
        store.journal_queue().policy().record_flush(flush, self.scheduler.now())
    }

    /// Decides for each log of a flush whether its entries go to the journal or its segments are synced, as the flush
    /// policy plans. Returns the bytes that those syncs will write.
    fn choose_routes(&self, store: &Store, logs: &mut [QueuedLog]) -> SyncedBytes {
        // Each of the two disks gets the bytes once anyway, and the journal answers sooner.
        if store.has_journal_apart() {
            return SyncedBytes::default();
        }

        let plan = store.journal_queue().policy().plan_flush(self.scheduler.now());
        let undecided: Vec<_> = logs.iter_mut().filter(|log| log.flush.route == Route::Journal).collect();
        let sizes: Vec<_> = undecided.iter().map(|log| log.bytes).collect();
        let (routes, synced) = plan.routes(&sizes, |position| undecided[position].flush.log.dirty_bytes());
        for (log, route) in undecided.into_iter().zip(routes) {
            match route {
                LogPlan::Journal => {}
                LogPlan::Sync => log.flush.route = Route::Segments,
                LogPlan::JournalAndSyncSoon => store.sync_soon(log.flush.log.clone()),
            }
        }
        synced
    }
}

/// All requests of one log in one flush.
struct QueuedLog {
    flush: LogFlush,
    bytes: usize,
    waiting: Waiting,
}

/// The result that is reported to a replica once the flush of its log is done.
struct Waiting {
    log: LogId,
    target: Arc<dyn FlushTarget>,
    /// The newest Ready that waits for this flush, or 0.
    ready: u64,
    /// A truncation waits for this flush.
    has_truncation: bool,
}

/// Reserves journal space for the entries of a flush. If there is not enough, the segments of their logs are synced
/// instead.
fn bypass_full_journal(store: &Store, logs: &mut [QueuedLog]) {
    let bytes = logs.iter().map(|log| log.flush.journalled_bytes()).sum();
    if store.reserve_journal_space(bytes) {
        return;
    }
    for log in logs.iter_mut().filter(|log| log.flush.journalled_bytes() > 0) {
        log.flush.route = Route::Segments;
    }
}

/// Merges the requests of each log. Its changes keep their order, in which replay applies them.
fn group_by_log(mut taken: Vec<FlushRequest>) -> Vec<QueuedLog> {
    taken.sort_by_cached_key(|unflushed| unflushed.log.id());
    let mut groups: Vec<QueuedLog> = Vec::with_capacity(taken.len());
    for unflushed in taken {
        let FlushRequest { target, log, changes, waiter, bytes, sync_segments } = unflushed;
        match groups.last_mut().filter(|group| group.waiting.log == log.id()) {
            Some(group) => group.flush.changes.extend(changes),
            None => groups.push(QueuedLog {
                waiting: Waiting { log: log.id(), target, ready: 0, has_truncation: false },
                flush: LogFlush { log, changes, route: Route::Journal },
                bytes: 0,
            }),
        }

        let group = groups.last_mut().expect("the request has a group");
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
    groups
}
