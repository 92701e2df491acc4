//! The state of the modelled node: byte counts in place of records, and the real disk policy.

use std::cell::{Cell, RefCell, RefMut};
use std::time::Duration;

use highwater_storage::limits::{FULL_JOURNAL_FILES, SILENCE_BYTES, UNFLUSHED_BYTES};
use highwater_storage::policy::{DiskPolicy, DiskWork, Round, WorkLines};

use super::executor::{Executor, Signal};
use super::file_system::FileSystem;
use super::volume::VolumeLimits;

/// The default of `log.unsynced.max.bytes`.
pub(super) const UNSYNCED_LIMIT_BYTES: u64 = 256 << 20;
/// The default length of a journal file.
pub(super) const JOURNAL_FILE_BYTES: u64 = 64 << 20;

pub(super) struct Node<'a> {
    pub(super) executor: &'a Executor,
    pub(super) files: FileSystem<'a>,
    policy: RefCell<DiskPolicy>,
    state: RefCell<State>,
    /// The processor that clients and connections share is busy until then.
    processor_busy_until: Cell<Duration>,
    pub(super) appended: Signal,
    pub(super) admission_changed: Signal,
    pub(super) turn_ended: Signal,
    /// One for each client.
    pub(super) answered: Vec<Signal>,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) logs: Vec<Log>,
    /// The logs with bytes for the next flush.
    pub(super) queued_logs: Vec<usize>,
    pub(super) queued_requests: Vec<Request>,
    /// Those of each client that were appended, and are not answered yet.
    pub(super) open_requests: Vec<usize>,
    pub(super) unflushed_bytes: usize,
    pub(super) unsynced_bytes: u64,
    pub(super) appended_bytes: u64,
    pub(super) silent_since: Duration,
    pub(super) round: Round,
    pub(super) round_number: u64,
    pub(super) round_producers: u64,
    /// The count of appended bytes when the round began.
    pub(super) appended_before_round: u64,
    pub(super) journal: Journal,
    pub(super) lines: WorkLines<DiskWork>,
    pub(super) logs_to_sync_soon: Vec<usize>,
    pub(super) totals: Totals,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Log {
    pub(super) queued_bytes: usize,
    pub(super) dirty_bytes: u64,
    pub(super) unsynced_bytes: u64,
    /// The oldest journal file with entries of this log that no sync has covered.
    pub(super) needs_journal_file: Option<u64>,
}

/// A Produce request, with one batch for each of several logs.
pub(super) struct Request {
    pub(super) client: usize,
    pub(super) logs: Vec<usize>,
    pub(super) batch_bytes: usize,
}

#[derive(Default)]
pub(super) struct Journal {
    /// The bytes of all records so far.
    pub(super) position: u64,
    /// The number of the oldest file that cannot be reused yet.
    pub(super) oldest_file: u64,
    pub(super) free_files: usize,
}

/// What the node has done so far.
#[derive(Clone, Copy, Default)]
pub(super) struct Totals {
    pub(super) acknowledged_bytes: u64,
    pub(super) read_bytes: u64,
    pub(super) path_changes: u64,
}

impl<'a> Node<'a> {
    pub(super) fn new(
        executor: &'a Executor,
        limits: VolumeLimits,
        policy: DiskPolicy,
        logs: usize,
        clients: usize,
    ) -> Self {
        let state = State { logs: vec![Log::default(); logs], open_requests: vec![0; clients], ..State::default() };
        let node = Self {
            executor,
            files: FileSystem::new(executor, limits),
            policy: RefCell::new(policy),
            state: RefCell::new(state),
            processor_busy_until: Cell::default(),
            appended: Signal::default(),
            admission_changed: Signal::default(),
            turn_ended: Signal::default(),
            answered: std::iter::repeat_with(Signal::default).take(clients).collect(),
        };
        node.begin_round();
        node
    }

    pub(super) fn now(&self) -> Duration {
        self.executor.now()
    }

    pub(super) fn policy(&self) -> RefMut<'_, DiskPolicy> {
        self.policy.borrow_mut()
    }

    pub(super) fn state(&self) -> RefMut<'_, State> {
        self.state.borrow_mut()
    }

    /// Waits for the processor of the connections, and uses it for this long.
    pub(super) async fn compute(&self, time: Duration) {
        let done = self.processor_busy_until.get().max(self.now()) + time;
        self.processor_busy_until.set(done);
        self.executor.sleep_until(done).await;
    }

    /// Writes the batches of a request into the page cache, and queues them for the next flush.
    pub(super) fn append(&self, request: Request) {
        let state = &mut *self.state();
        for number in &request.logs {
            let log = &mut state.logs[*number];
            if log.queued_bytes == 0 {
                state.queued_logs.push(*number);
            }
            log.queued_bytes += request.batch_bytes;
            log.dirty_bytes += request.batch_bytes as u64;
            log.unsynced_bytes += request.batch_bytes as u64;
        }

        let bytes = request.bytes() as u64;
        if state.appended_bytes % SILENCE_BYTES + bytes >= SILENCE_BYTES {
            state.silent_since = self.now();
        }
        state.appended_bytes += bytes;
        state.unsynced_bytes += bytes;
        state.unflushed_bytes += request.bytes();
        state.open_requests[request.client] += 1;
        state.queued_requests.push(request);
        self.executor.notify(&self.appended);
    }

    pub(super) fn begin_round(&self) {
        let mut state = self.state();
        let producers = std::mem::take(&mut state.round_producers);
        state.round = self.policy().plan_round(producers, state.nears_unsynced_limit(), self.now());
        state.appended_before_round = state.appended_bytes;
        state.round_number += 1;
        self.executor.notify(&self.admission_changed);
    }

    /// Wakes producers after work that may have made room.
    pub(super) fn wake_producers(&self) {
        let is_idle = self.state().unflushed_bytes == 0;
        if is_idle {
            self.begin_round();
        } else {
            self.executor.notify(&self.admission_changed);
        }
    }
}

impl State {
    pub(super) fn dirty_bytes(&self) -> u64 {
        self.logs.iter().map(|log| log.dirty_bytes).sum()
    }

    pub(super) fn is_above_unsynced_limit(&self) -> bool {
        self.journal.full_files() > FULL_JOURNAL_FILES || self.unsynced_bytes > UNSYNCED_LIMIT_BYTES
    }

    pub(super) fn nears_unsynced_limit(&self) -> bool {
        self.journal.full_files() >= FULL_JOURNAL_FILES || self.unsynced_bytes > UNSYNCED_LIMIT_BYTES / 16 * 15
    }

    /// Whether no producer may append.
    pub(super) fn is_closed(&self) -> bool {
        self.unflushed_bytes > UNFLUSHED_BYTES || self.is_above_unsynced_limit()
    }

    /// Counts logs as synced, and returns the ranges that their sync has to write.
    pub(super) fn begin_sync(&mut self, logs: &[usize]) -> Vec<u64> {
        let mut ranges = Vec::with_capacity(logs.len());
        for number in logs {
            let log = &mut self.logs[*number];
            ranges.push(std::mem::take(&mut log.dirty_bytes));
            self.unsynced_bytes -= std::mem::take(&mut log.unsynced_bytes);
            log.needs_journal_file = None;
        }
        ranges
    }
}

impl Request {
    pub(super) fn bytes(&self) -> usize {
        self.logs.len() * self.batch_bytes
    }
}

impl Journal {
    pub(super) fn current_file(&self) -> u64 {
        self.position / JOURNAL_FILE_BYTES
    }

    pub(super) fn full_files(&self) -> usize {
        (self.current_file() - self.oldest_file) as usize
    }

    pub(super) fn append(&mut self, bytes: u64) {
        let file = self.current_file();
        self.position += bytes;
        if self.current_file() > file {
            self.free_files = self.free_files.saturating_sub(1);
        }
    }
}
