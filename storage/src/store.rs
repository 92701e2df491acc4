//! A data directory: its logs, their shared journal, and background maintenance.
//!
//! The logs share one disk and one journal, so whatever affects more than one of them goes through the [`Store`]:
//! flushes, checkpoints, creating, replacing and deleting logs, and the limits on unsynced bytes and free space. The
//! store only reports those limits, and its callers apply the backpressure.
//!
//! Invariants: journal records are written and fsynced one at a time, and none after a failed one. A log learns of a
//! checkpoint only once its record is durable. Log ids are never reused.
//!
//! ```text
//! journal/0000000000.journal …               or a link to another disk, see [`JournalLocation`]
//! logs/<name>/log.meta                      the log's id
//! logs/<name>/00000000000000000042.log      a segment, named by its base offset
//! logs/<name>/00000000000000000042.index    its index, written once the segment is sealed
//! logs/<name>/00000000000000000007.snapshot a snapshot of the machine, named by its last index
//! logs/<name>.new, logs/<name>.gone         a log that is being created, or deleted
//! logs/<name>.received                      a log that another node is sending to this one
//! logs/<name>.7.shipment                    links to segments that are being sent to another node
//! kept/<label>.7                            the files of a deleted log that may be the last copy of some records
//! ```

mod erasure;
mod flush;
mod maintenance;
mod segment_memory;
mod write_back;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use highwater_protocol::ids::EntryId;
use parking_lot::{Mutex, MutexGuard, RwLock};

pub use self::flush::{LogFlush, Route};
pub use self::segment_memory::SegmentMemory;
use crate::damage::Damage;
use crate::disk::{Disk, DiskFile, Space};
use crate::disk_queue::DiskQueue;
use crate::error::{Context, StorageError};
use crate::journal::location::JournalLocation;
use crate::journal::record::{Change, HardState, LogChanges, LogId};
use crate::journal::{self, InitialJournalState, Journal, LogState, Replay, ReplayedLog};
use crate::kept;
use crate::limits::{BLOCK, FIRST_JOURNAL_BYTES, FULL_JOURNAL_FILES, JOURNAL_FILE_PART, LOGS_CREATED_TOGETHER};
use crate::log::{Log, LogHandle, Snapshot};
use crate::log_dir::{self, NewLogDir};
use crate::open_files::OpenFiles;
pub use crate::opening::OpenedLog;
use crate::opening::Opening;
use crate::policy::{LeastSizes, WritePath};
use crate::recovery;
use crate::scheduler::{PlainThreads, Scheduler};
use crate::scrub::Scrub;
use crate::segment_list::StoreSegments;
use crate::shared_log::{AllLogs, State};
use crate::sync_threads::SyncThreads;
use crate::transfer::{IncomingTransfer, Manifest, OutgoingTransfer};

/// Settings of a store.
#[derive(Clone, Debug)]
pub struct Options {
    /// Whether a directory name can belong to a log. Other directories among the logs are left alone.
    pub is_log: fn(&str) -> bool,
    /// The directory to which a start moves the journal. `None` leaves it where it is.
    pub journal_dir: Option<PathBuf>,
    /// Length of a journal file, unless the file system is too small for it.
    pub journal_file_bytes: u64,
    /// Unsynced bytes above which callers should stop accepting records.
    pub unsynced_limit_bytes: u64,
    /// Free space below which callers should stop accepting records.
    pub free_space_floor_bytes: u64,
    /// How many segment files may stay open.
    pub open_files: usize,
    /// Memory for indexes that had to be rebuilt. Each mapped or open index file counts as a share of it.
    pub index_bytes: usize,
    /// Memory for the index rows of all active segments. Beyond it, they go to their files.
    pub row_bytes: usize,
    /// How many sealed segments stay loaded after their use.
    pub cached_segments: usize,
    /// The lower limits of the disk policy.
    pub least_sizes: LeastSizes,
    /// How many threads each kind of background work may have.
    pub parallelism: usize,
    /// The threads and the clock of the process.
    pub scheduler: Arc<dyn Scheduler>,
}

impl Options {
    fn new_disk_queue(&self) -> DiskQueue {
        DiskQueue::new(Arc::clone(&self.scheduler), self.least_sizes)
    }
}

impl Default for Options {
    fn default() -> Self {
        Self {
            is_log: |_| true,
            journal_dir: None,
            journal_file_bytes: 64 << 20,
            unsynced_limit_bytes: 256 << 20,
            free_space_floor_bytes: 256 << 20,
            open_files: 512,
            index_bytes: 128 << 20,
            row_bytes: 8 << 20,
            cached_segments: 4096,
            least_sizes: LeastSizes::default(),
            parallelism: 1,
            scheduler: Arc::new(PlainThreads),
        }
    }
}

/// A store as it was opened, with its logs.
pub struct OpenedStore {
    /// The store.
    pub store: Arc<Store>,
    /// The store's logs after recovery.
    pub logs: Vec<OpenedLog>,
    /// Logs that the journal knows but that have no readable directory. The journal keeps their entries until
    /// [`Store::forget`] is called, so a directory that is moved back is complete again after the next start.
    pub missing: Vec<LogId>,
    /// Directories among the logs that belong to no log.
    pub unknown_dirs: Vec<String>,
}

/// Free space of the disk, compared with the required minimum.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SpaceReport {
    /// Free bytes.
    pub free: u64,
    /// Free bytes that the journal needs for its next file.
    pub reserved: u64,
    /// Free bytes that a further journal file may take at any time, as long as it fits above the floor.
    pub journal_file: u64,
    /// Total bytes.
    pub total: u64,
    /// Bytes that must stay free.
    pub floor: u64,
}

impl SpaceReport {
    /// Whether there is enough free space to accept records.
    pub fn is_enough(&self) -> bool {
        self.usable() >= self.floor && !self.is_journal_full()
    }

    /// Whether the journal is on another disk, and that one is full.
    pub fn is_journal_full(&self) -> bool {
        self.reserved == u64::MAX
    }

    /// Free bytes that the journal does not need.
    pub fn usable(&self) -> u64 {
        self.free.saturating_sub(self.reserved)
    }
}

/// A data directory.
pub struct Store {
    disk: Arc<dyn Disk>,
    files: Arc<OpenFiles>,
    root: PathBuf,
    options: Options,
    journal: Mutex<Journal>,
    location: Mutex<JournalLocation>,
    /// The journal's directory. It is copied here because the journal's location is locked during disk writes.
    journal_dir: PathBuf,
    has_journal_apart: bool,
    /// The length of new journal files. It is copied here because the journal is locked during disk writes.
    journal_file_bytes: u64,
    /// The lock that is held while a journal record is written and synced, so that only one is written at a time.
    flushing: Mutex<()>,
    /// Checkpoints from the last flush, to be written in the next journal record.
    deferred: Mutex<Vec<LogChanges>>,
    sync_threads: SyncThreads,
    /// The threads for the fsyncs of maintenance. They are separate so that a flush never queues behind them.
    background_threads: SyncThreads,
    /// The sequence number of the journal's newest durable record.
    durable_sequence: AtomicU64,
    /// The first write or sync of the journal that failed.
    journal_failure: OnceLock<String>,
    /// Journal files that cannot be reused before further checkpoints.
    full_journal_files: AtomicUsize,
    is_shutting_down: AtomicBool,
    logs: RwLock<BTreeMap<LogId, LogHandle>>,
    next_log: AtomicU64,
    all_logs: AllLogs,
    /// The value of the disk queue's `added_bytes` at which the disk will be full, according to the last measurement.
    full_at: AtomicU64,
    total: AtomicU64,
    journal_free: AtomicU64,
    /// Bytes that the journal needs for its next file and that are not free.
    missing_journal_bytes: AtomicU64,
    /// The measured free space at the time when creating a spare journal file last failed for lack of space.
    spare_failed_at_free_bytes: AtomicU64,
    /// Whether a record was written since the last maintenance.
    is_busy: AtomicBool,
    /// The queue of background work on the journal's disk. Only used if the journal has a disk of its own.
    journal_queue: DiskQueue,
    scrub: Scrub,
    /// Idle logs that maintenance still has to sync.
    idle: Mutex<Vec<LogHandle>>,
    /// Deleted logs whose directories could not be removed, and may collide with new logs of the same name.
    left_behind: Mutex<BTreeSet<String>>,
}

impl Store {
    /// Opens a data directory and recovers its logs; creates the layout in an empty one.
    pub fn open(
        disk: Arc<dyn Disk>,
        root: &Path,
        options: Options,
        random: &mut dyn FnMut() -> u64,
    ) -> Result<OpenedStore, StorageError> {
        let logs_dir = root.join("logs");
        create_dirs(disk.as_ref(), root, [root, &root.join("journal"), &logs_dir])?;
        let files = OpenFiles::new(disk, options.new_disk_queue(), options.open_files, options.index_bytes);
        let disk = Arc::clone(files.disk());

        let location = JournalLocation::find(disk.as_ref(), root, options.journal_dir.as_deref())?;
        let mut replay = journal::replay(&disk, &location.dir())?;
        location.check_reached(replay.sequence)?;
        // Logs are created only after the journal has its first record. Logs without any record mean that the journal
        // was lost.
        replay.all_damaged |= replay.sequence == 0;

        // The logs become durable before the journal restarts, because its old records may be the only durable copy of
        // their entries (safety rules 6 and 7).
        let segments = StoreSegments::new(options.cached_segments, options.row_bytes);
        let all_logs = AllLogs { unsynced: Arc::default(), segments };
        let mut opening = Opening::recover_all(&files, &logs_dir, options.is_log, &all_logs, &mut replay)?;
        let carried = opening.initial_journal_state()?;
        let logs = opening.logs;
        let unknown_dirs = opening.unknown_dirs;

        let (journal, location) = start_journal(&disk, location, &options, &replay, &carried, random)?;

        let handles = logs.iter().map(|opened| (opened.log.id(), opened.log.handle())).collect();
        let store = Arc::new(Self {
            sync_threads: SyncThreads::new(disk.flush_threads()),
            background_threads: SyncThreads::new(disk.parallel_syncs() - 1),
            disk,
            files,
            root: root.to_owned(),
            journal_queue: options.new_disk_queue().forcing(WritePath::Journal),
            options,
            durable_sequence: AtomicU64::new(journal.durable()),
            journal_file_bytes: journal.file_bytes(),
            journal: Mutex::new(journal),
            journal_dir: location.dir(),
            has_journal_apart: location.other_dir().is_some(),
            location: Mutex::new(location),
            flushing: Mutex::new(()),
            deferred: Mutex::default(),
            journal_failure: OnceLock::new(),
            full_journal_files: AtomicUsize::new(0),
            is_shutting_down: AtomicBool::new(false),
            logs: RwLock::new(handles),
            next_log: AtomicU64::new(replay.highest_log + 1),
            all_logs,
            full_at: AtomicU64::new(u64::MAX),
            total: AtomicU64::new(u64::MAX),
            journal_free: AtomicU64::new(u64::MAX),
            missing_journal_bytes: AtomicU64::new(0),
            spare_failed_at_free_bytes: AtomicU64::new(0),
            is_busy: AtomicBool::new(false),
            scrub: Scrub::default(),
            idle: Mutex::default(),
            left_behind: Mutex::default(),
        });
        store.measure_space()?;
        store.note_journal_progress();
        Ok(OpenedStore { store, logs, missing: carried.missing, unknown_dirs })
    }

    /// Creates a log with its first snapshot. It is durable on return.
    pub fn create_log(&self, name: &str, first: &Snapshot) -> Result<Log, StorageError> {
        let id = self.next_id();
        log_dir::create(self.disk.as_ref(), &self.root.join("logs"), name, id, first)?;
        Ok(self.add_new(id, name, first))
    }

    /// Creates several logs at once, as [`Self::create_log`] does, and returns the result for each name.
    pub fn create_logs(&self, new: &BTreeMap<String, Snapshot>) -> BTreeMap<String, Result<Log, StorageError>> {
        let logs = self.root.join("logs");
        self.left_behind.lock().retain(|name| log_dir::delete(self.disk.as_ref(), &logs, name).is_err());
        let dirs: Vec<NewLogDir<'_>> =
            new.iter().map(|(name, first)| NewLogDir { name, id: self.next_id(), first }).collect();

        let mut results = BTreeMap::new();
        for group in dirs.chunks(LOGS_CREATED_TOGETHER) {
            let created = log_dir::create_all(self.disk.as_ref(), &logs, group);
            for (dir, created) in group.iter().zip(created) {
                let log = created.map(|()| self.add_new(dir.id, dir.name, dir.first));
                results.insert(dir.name.to_owned(), log);
            }
        }
        results
    }

    fn next_id(&self) -> LogId {
        LogId(self.next_log.fetch_add(1, Ordering::AcqRel))
    }

    /// Adds a log whose directory was just created.
    fn add_new(&self, id: LogId, name: &str, first: &Snapshot) -> Log {
        // The directory with this name is in use again.
        self.left_behind.lock().remove(name);
        self.add(id, name, first)
    }

    /// Adds an offline log in place of one that should exist and does not. Nothing is written to disk.
    pub fn add_missing_log(&self, name: &str, reason: &str) -> OpenedLog {
        let id = self.next_id();
        let log = self.add(id, name, &Snapshot::default());
        let error = StorageError::corrupt(&log.shared.dir, 0, reason);
        let damage = Damage::unreadable(&log.shared.dir, error, EntryId::default());
        log.poison(&damage);
        OpenedLog { log, hard_state: HardState::default(), unsynced_since: None, damage: Some(damage) }
    }

    fn add(&self, id: LogId, name: &str, first: &Snapshot) -> Log {
        let dir = self.root.join("logs").join(name);
        let empty = State::empty(&self.files, &self.all_logs, &dir);
        let state = State { last: first.id, next_offset: first.next_offset, ..empty };
        let log = Log::new(&self.files, id, &dir, name, &self.all_logs, state);
        self.logs.write().insert(id, log.handle());
        log
    }

    /// Removes logs without a directory from the journal.
    pub fn forget(&self, missing: &[LogId]) -> Result<(), StorageError> {
        let drops: Vec<LogChanges> =
            missing.iter().map(|log| LogChanges { log: *log, changes: vec![Change::Drop] }).collect();
        if drops.is_empty() { Ok(()) } else { self.write_journal(&drops) }
    }

    /// Starts sending a log to another node, as of its newest snapshot: links its files so that they stay readable.
    /// Reads the headers of all frames that will be sent.
    pub fn start_sending(&self, log: &LogHandle) -> Result<OutgoingTransfer, StorageError> {
        let number = self.next_log.fetch_add(1, Ordering::AcqRel);
        OutgoingTransfer::pin(&log.0, log_dir::sent_path(&self.root.join("logs"), &log.0.name, number))
    }

    /// Starts receiving a log of that name, beside the current one if there is one. Only one transfer per name at a
    /// time.
    pub fn start_receiving(&self, name: &str, manifest: Manifest) -> Result<IncomingTransfer, StorageError> {
        let id = self.next_id();
        let in_use = self.find_by_name(name);
        IncomingTransfer::begin(&self.files, &self.root.join("logs"), name, id, manifest, in_use.as_ref())
    }

    /// Replaces the current log by one that was received completely; the old one is gone on return. A single journal
    /// record makes the switch, so a start after a crash finds one log or the other. `hard_state` is the replica's
    /// newest hard state, journalled or not.
    pub fn install_received(
        &self,
        incoming: IncomingTransfer,
        hard_state: HardState,
    ) -> Result<OpenedLog, StorageError> {
        let id = incoming.id;
        debug_assert!(
            self.journal_state(id).is_none(),
            "the journal mentions a received log too early (safety rule 11)"
        );

        let name = incoming.name.as_str();
        let logs = self.root.join("logs");
        let before = self.find_by_name(name);
        let unsynced_since = before.as_ref().and_then(|before| self.journal_state(before.id())?.unsynced_since);
        let state = LogState { hard_state, unsynced_since, ..incoming.state() };
        if planted!(TakenOverInSilence) {
            log_dir::rename_received(self.disk.as_ref(), &logs, name)?;
        }

        // The record comes before the rename. After a crash between the two, a start finishes the switch; without the
        // record, it keeps the old log (safety rule 11).
        {
            // No other record about either log may come in between.
            let _one_at_a_time = self.flushing.lock();
            let mut record = vec![LogChanges { log: id, changes: state.changes() }];
            if let Some(before) = &before {
                self.logs.write().remove(&before.id());
                record.push(LogChanges { log: before.id(), changes: vec![Change::Drop] });
            }
            self.write_journal_locked(&record)?;
        }

        let detached = before.as_ref().map(|before| self.detach(before));
        self.rename_received(&logs, name)?;
        drop(detached);

        let replayed = ReplayedLog { state, ..ReplayedLog::default() };
        let recovered = recovery::recover(&self.files, &logs.join(name), id, name, &replayed, false, &self.all_logs)?;
        self.logs.write().insert(id, recovered.log.handle());
        Ok(OpenedLog { log: recovered.log, hard_state, unsynced_since, damage: recovered.damage })
    }

    /// Gives a received log its real name, once the journal says that it replaces the old one.
    fn rename_received(&self, logs: &Path, name: &str) -> Result<(), StorageError> {
        if planted!(TakenOverInSilence) {
            return Ok(());
        }
        log_dir::rename_received(self.disk.as_ref(), logs, name)
    }

    fn find_by_name(&self, name: &str) -> Option<LogHandle> {
        self.logs.read().values().find(|log| log.0.name == name).cloned()
    }

    /// Detaches a deleted log from the store: its segments are no longer read or counted. While the returned guards are
    /// held, nobody syncs or compacts it, so its directory can be removed.
    fn detach<'a>(&self, log: &'a LogHandle) -> [MutexGuard<'a, ()>; 2] {
        let alone = [log.0.syncing.lock(), log.0.rewriting.lock()];
        log.0.discount_all();
        self.idle.lock().retain(|idle| idle.id() != log.id());
        log.0.state.write().segments.clear();
        alone
    }

    /// Reopens a log for a new replica, after its previous owner has dropped it. All of it is durable on return, so no
    /// entry depends on the page cache any more. The old vote no longer counts. A log that cannot be synced is returned
    /// as damaged, so that its new replica is replaced in turn.
    pub fn reuse_log(&self, log: &LogHandle) -> Result<OpenedLog, StorageError> {
        let known = self.journal_state(log.id()).unwrap_or_default();
        // The previous owner may have journalled a truncation without carrying it out. Then those entries stay.
        log.skip_truncations(known.truncations);
        let hard_state = HardState { vote: 0, ..known.hard_state };
        let checkpoint = match log.sync() {
            Ok(checkpoint) => checkpoint,
            Err(error) => {
                let damage = Some(Damage::unreadable(&log.0.dir, error, known.last));
                let unsynced_since = known.unsynced_since;
                return Ok(OpenedLog { log: Log::with_new_owner(log), hard_state, unsynced_since, damage });
            }
        };
        let changes = vec![Change::Checkpoint(checkpoint), Change::HardState(hard_state), Change::Synced];
        self.write_journal(&[LogChanges { log: log.id(), changes }])?;
        Ok(OpenedLog { log: Log::with_new_owner(log), hard_state, unsynced_since: None, damage: None })
    }

    /// Links the files of a log into `kept`, so that they outlive its deletion. Returns their folder; `None` if there are none.
    pub fn keep_files(&self, id: LogId, label: &str) -> Result<Option<PathBuf>, StorageError> {
        let Some(log) = self.handle(id) else { return Ok(None) };
        // A log that cannot be synced is damaged, and its files are kept as they are.
        drop(log.sync());
        let _alone = log.0.rewriting.lock();
        kept::link_all(self.disk.as_ref(), &log.0.dir, &self.root, &format!("{label}.{}", id.0))
    }

    /// Deletes a log: first in the journal, then its files. Its id is never reused.
    pub fn delete_log(&self, id: LogId) -> Result<(), StorageError> {
        let Some(handle) = self.logs.write().remove(&id) else {
            return Ok(());
        };
        self.write_journal(&[LogChanges { log: id, changes: vec![Change::Drop] }])?;
        let _alone = self.detach(&handle);
        let deleted = log_dir::delete(self.disk.as_ref(), &self.root.join("logs"), &handle.0.name);
        if deleted.is_err() {
            self.left_behind.lock().insert(handle.0.name.clone());
        }
        deleted
    }

    /// Writes one journal record and syncs it. After a failure nothing is retried and the process has to end. Changes
    /// of deleted logs are left out: a late checkpoint would bring the log back.
    pub fn write_journal(&self, changes: &[LogChanges]) -> Result<(), StorageError> {
        let _one_at_a_time = self.flushing.lock();

        // Deferred checkpoints are older than these changes, and come first.
        let mut record = std::mem::take(&mut *self.deferred.lock());
        let counts = |changed: &LogChanges| {
            self.logs.read().contains_key(&changed.log) || changed.changes.contains(&Change::Drop)
        };
        if record.is_empty() && changes.iter().all(counts) {
            return self.write_journal_locked(changes);
        }
        record.extend_from_slice(changes);
        record.retain(counts);
        if record.is_empty() { Ok(()) } else { self.write_journal_locked(&record) }
    }

    /// Writes one journal record and fsyncs it. The caller holds the `flushing` lock.
    fn write_journal_locked(&self, changes: &[LogChanges]) -> Result<(), StorageError> {
        assert!(self.flushing.is_locked(), "journal records are written one at a time");
        if let Some(reason) = self.journal_failure.get() {
            return Err(StorageError::Poisoned { what: "the journal".to_owned(), reason: reason.clone() });
        }

        self.is_busy.store(true, Ordering::Release);
        self.write_record(changes).inspect_err(|error| drop(self.journal_failure.set(error.to_string())))?;

        // A log learns of its checkpoint only once that is durable, because it then trims and compacts below it.
        for changed in changes {
            let has_checkpoint = changed.changes.iter().any(|change| matches!(change, Change::Checkpoint(_)));
            if has_checkpoint && let Some(log) = self.handle(changed.log) {
                log.note_journalled(&changed.changes);
            }
        }
        Ok(())
    }

    /// Appends a record and syncs it. The journal is not locked during the sync, so that others can read its state.
    fn write_record(&self, changes: &[LogChanges]) -> Result<(), StorageError> {
        let (sequence, file, path) = {
            let mut journal = self.journal.lock();
            let sequence = journal.append(changes)?;
            self.full_journal_files.store(journal.full_files(), Ordering::Relaxed);
            (sequence, journal.file(), journal.path().to_owned())
        };

        sync_record(file.as_ref(), &path)?;

        // Both only after the sync: the journal reuses files by this number (safety rule 5), and peers remember it as
        // a mark that this directory has reached (safety rule 21).
        debug_assert!(sequence > self.durable_sequence(), "the mark of this directory goes back (safety rule 21)");
        self.journal.lock().synced(sequence);
        self.durable_sequence.store(sequence, Ordering::Release);
        Ok(())
    }

    /// The sequence number of the journal's newest durable record. It only grows, also from one start to the next. Takes no lock.
    pub fn durable_sequence(&self) -> u64 {
        self.durable_sequence.load(Ordering::Acquire)
    }

    /// Returns an open log.
    pub fn handle(&self, id: LogId) -> Option<LogHandle> {
        self.logs.read().get(&id).cloned()
    }

    /// Bytes that are written to segments and not synced.
    pub fn unsynced_bytes(&self) -> u64 {
        self.all_logs.unsynced.load(Ordering::Acquire)
    }

    /// Whether callers should stop accepting records: too much is unsynced, or too many journal files wait for
    /// checkpoints.
    pub fn above_unsynced_limit(&self) -> bool {
        let mut has_too_many_files = self.full_journal_files.load(Ordering::Relaxed) > FULL_JOURNAL_FILES;
        if planted!(FullFilesNotCounted) {
            has_too_many_files = false;
        }
        has_too_many_files || self.unsynced_bytes() > self.options.unsynced_limit_bytes
    }

    /// Whether the unsynced bytes or the journal files that wait for checkpoints are near their limit. Callers should
    /// then reserve the remaining capacity for low-rate producers.
    pub fn nears_unsynced_limit(&self) -> bool {
        let limit = self.options.unsynced_limit_bytes;
        self.full_journal_files.load(Ordering::Relaxed) >= FULL_JOURNAL_FILES
            || self.unsynced_bytes() > limit - limit / 16
    }

    /// The queue of background work on the disk of the data directory.
    pub fn disk_queue(&self) -> &DiskQueue {
        &self.files.queue
    }

    /// The queue of the journal's disk, which flushes wait for. It is the data directory's queue unless the journal has
    /// a disk of its own.
    pub fn journal_queue(&self) -> &DiskQueue {
        if self.has_journal_apart { &self.journal_queue } else { self.disk_queue() }
    }

    /// Returns about how many segment files are open.
    pub fn open_file_count(&self) -> usize {
        self.files.file_count()
    }

    /// Sets how many segment files may stay open.
    pub fn limit_open_files(&self, limit: usize) {
        self.files.limit_files(limit);
    }

    /// Free space as of the last maintenance, less the bytes that were written since.
    pub fn check_space(&self) -> SpaceReport {
        SpaceReport {
            free: self.full_at.load(Ordering::Relaxed).saturating_sub(self.disk_queue().added_bytes()),
            reserved: self.missing_journal_bytes.load(Ordering::Relaxed),
            journal_file: if self.has_journal_apart { 0 } else { self.journal_file_bytes },
            total: self.total.load(Ordering::Relaxed),
            floor: self.options.free_space_floor_bytes,
        }
    }

    /// The directory with the journal's files.
    pub fn journal_dir(&self) -> &Path {
        &self.journal_dir
    }

    /// Free bytes on the disk of the journal, as of the last maintenance.
    pub fn journal_free_bytes(&self) -> u64 {
        self.journal_free.load(Ordering::Relaxed)
    }

    /// Whether the journal is outside the data directory.
    pub fn has_journal_apart(&self) -> bool {
        self.has_journal_apart
    }

    /// Notes how far a journal on another disk has come, so that a start refuses older copies. Call this every few seconds.
    pub fn note_journal_progress(&self) {
        // The earlier note is still true, and the next call tries again.
        drop(self.location.lock().note_reached(self.disk.as_ref(), self.durable_sequence()));
    }

    /// Returns what the journal knows of a log.
    pub fn journal_state(&self, id: LogId) -> Option<LogState> {
        self.journal.lock().state(id)
    }
}

/// Starts a new journal. The old one is not read again, so the new one may be in another directory.
fn start_journal(
    disk: &Arc<dyn Disk>,
    mut location: JournalLocation,
    options: &Options,
    replay: &Replay,
    carried: &InitialJournalState,
    random: &mut dyn FnMut() -> u64,
) -> Result<(Journal, JournalLocation), StorageError> {
    let next = match &options.journal_dir {
        Some(dir) if !location.is_at(disk.as_ref(), dir) => Some(location.prepare(disk.as_ref(), dir, random())?),
        _ => None,
    };
    let dir = next.as_ref().unwrap_or(&location).dir();
    let file_bytes = journal_file_bytes(options, disk.space(&dir).context("get the free space of", &dir)?);
    let journal = Journal::start(Arc::clone(disk), &dir, file_bytes, replay, carried, lap_ids(random))?;

    if let Some(next) = next {
        location = location.move_to(disk.as_ref(), next, journal.durable())?;
    }
    location.clean_up(disk.as_ref())?;
    Ok((journal, location))
}

/// Makes the newest journal record durable. Every acknowledgement of its entries rests on this call.
fn sync_record(file: &dyn DiskFile, path: &Path) -> Result<(), StorageError> {
    if planted!(RecordNotSynced) {
        return Ok(());
    }
    file.sync_data().context("sync", path)
}

/// Creates the missing ones of these directories, durably.
fn create_dirs(disk: &dyn Disk, root: &Path, dirs: [&Path; 3]) -> Result<(), StorageError> {
    let mut is_new = false;
    for dir in dirs {
        match disk.create_dir(dir) {
            Ok(()) => is_new = true,
            Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error).context("create", dir),
        }
    }
    if is_new {
        disk.sync_dir(root).context("sync the directory", root)?;
        if let Some(parent) = root.parent().filter(|parent| !parent.as_os_str().is_empty()) {
            disk.sync_dir(parent).context("sync the directory", parent)?;
        }
    }
    Ok(())
}

/// Generates the lap ids of journal files. They only have to be distinct and impossible for a client to guess.
fn lap_ids(random: &mut dyn FnMut() -> u64) -> Box<dyn FnMut() -> u64 + Send> {
    let mut seed = random();
    let key = random();
    Box::new(move || {
        seed = seed.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
        (seed ^ key).rotate_left(29).wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ key
    })
}

/// Length of new journal files: the configured one, but only a small part of a small file system.
fn journal_file_bytes(options: &Options, space: Space) -> u64 {
    let part = (space.total / JOURNAL_FILE_PART).max(FIRST_JOURNAL_BYTES);
    options.journal_file_bytes.min(part - part % BLOCK as u64)
}
