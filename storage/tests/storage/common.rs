//! Shared by the storage tests: creating entries and reading logs.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Offset};
use highwater_protocol::random::Random;
use highwater_protocol::records::batch::stamp;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_storage::disk::Disk;
use highwater_storage::disk::sim::SimDisk;
use highwater_storage::entry::{FrameKind, LogEntry, internal_frame};
use highwater_storage::error::StorageError;
use highwater_storage::journal::record::{Change, HardState, LogChanges};
use highwater_storage::log::{Log, Snapshot};
use highwater_storage::policy::LeastSizes;
use highwater_storage::store::{OpenedStore, Options, Store};
use highwater_storage::transfer::{IncomingTransfer, OutgoingTransfer};

pub(crate) const ROOT: &str = "/data";

pub(crate) fn id(index: u64, term: i32) -> EntryId {
    EntryId { index: Index(index), term: LeaderEpoch(term) }
}

/// Creates a batch of records. Timestamps start at `timestamp`; each value has `bytes` incompressible bytes.
pub(crate) fn batch(id: EntryId, offset: Offset, count: usize, bytes: usize, timestamp: i64) -> LogEntry {
    let mut builder = BatchBuilder::new(Compression::None);
    let mut random = Random(id.index.0 ^ (u64::from(id.term.0.unsigned_abs()) << 32));
    for number in 0..count {
        let value: Vec<u8> = (0..bytes.div_ceil(8)).flat_map(|_| random.draw().to_le_bytes()).take(bytes).collect();
        let timestamp = timestamp + i64::try_from(number).unwrap();
        builder.push(&Record { timestamp, value: Some(Bytes::from(value)), ..Record::default() });
    }
    let mut frame = builder.build().unwrap();
    stamp(&mut frame, offset, id.term);
    LogEntry { id, frame: frame.freeze() }
}

pub(crate) fn internal(kind: FrameKind, id: EntryId, offset: Offset, payload: &[u8]) -> LogEntry {
    LogEntry { id, frame: internal_frame(kind, id, offset, payload) }
}

/// The id and offset of the next entry.
pub(crate) fn next(log: &Log, term: i32) -> (EntryId, Offset) {
    (id(log.last().index.0 + 1, term), log.next_offset())
}

pub(crate) fn append_internal(log: &mut Log, kind: FrameKind, term: i32) -> LogEntry {
    let (id, offset) = next(log, term);
    let entry = internal(kind, id, offset, b"payload");
    log.append(std::slice::from_ref(&entry)).unwrap();
    entry
}

pub(crate) fn append_batch(log: &mut Log, term: i32, count: usize, bytes: usize, timestamp: i64) -> LogEntry {
    let (id, offset) = next(log, term);
    let entry = batch(id, offset, count, bytes, timestamp);
    log.append(std::slice::from_ref(&entry)).unwrap();
    entry
}

/// Flushes a log through the journal.
pub(crate) fn flush(store: &Store, log: &mut Log) {
    let changes = log.take_changes();
    store.write_journal(&[LogChanges { log: log.id(), changes }]).unwrap();
}

/// Flushes a log by syncing its segments, and journals the checkpoint.
pub(crate) fn flush_by_sync(store: &Store, log: &mut Log) {
    let mut changes = log.take_changes();
    changes.retain(|change| !matches!(change, Change::Append(_)));
    changes.push(Change::Checkpoint(log.handle().sync().unwrap()));
    store.write_journal(&[LogChanges { log: log.id(), changes }]).unwrap();
}

pub(crate) fn vote(store: &Store, log: &Log, term: u64, vote: u64) {
    let state = HardState { term, vote, commit: 0 };
    store.write_journal(&[LogChanges { log: log.id(), changes: vec![Change::HardState(state)] }]).unwrap();
}

pub(crate) fn small_options() -> Options {
    Options {
        journal_file_bytes: 16 << 10,
        unsynced_limit_bytes: 1 << 20,
        free_space_floor_bytes: 0,
        least_sizes: LeastSizes { window_bytes: 512, ..LeastSizes::default() },
        open_files: 4,
        index_bytes: 16 << 10,
        row_bytes: 64,
        cached_segments: 1,
        ..Options::default()
    }
}

pub(crate) fn open(disk: &SimDisk, seed: u64) -> Result<OpenedStore, StorageError> {
    open_with(disk, seed, small_options())
}

/// Opens a store whose index rows fit into memory, so that its start writes no index for an active segment.
pub(crate) fn open_with_ample_rows(disk: &SimDisk, seed: u64) -> Result<OpenedStore, StorageError> {
    open_with(disk, seed, Options { row_bytes: Options::default().row_bytes, ..small_options() })
}

pub(crate) fn open_with(disk: &SimDisk, seed: u64, options: Options) -> Result<OpenedStore, StorageError> {
    let mut random = Random(seed);
    Store::open(Arc::new(disk.clone()), Path::new(ROOT), options, &mut || random.draw())
}

pub(crate) fn fresh(name: &str) -> (SimDisk, Arc<Store>, Log) {
    let disk = SimDisk::new();
    let store = open(&disk, 1).unwrap().store;
    let log = store.create_log(name, &Snapshot::default()).unwrap();
    (disk, store, log)
}

/// Returns the only log of a store, which must not be damaged.
pub(crate) fn only(opened: OpenedStore) -> (Arc<Store>, Log, HardState) {
    let mut logs = opened.logs;
    assert_eq!(logs.len(), 1, "one log");
    let found = logs.remove(0);
    assert_eq!(found.damage, None);
    (opened.store, found.log, found.hard_state)
}

/// Returns all entries of a log.
pub(crate) fn entries(log: &Log) -> Vec<LogEntry> {
    let Some(first) = log.segments().first().map(|segment| segment.first_index) else { return Vec::new() };
    log.reader().entries(first, log.last().index.next(), u64::MAX).unwrap()
}

pub(crate) fn indices(log: &Log) -> Vec<(u64, i32)> {
    entries(log).iter().map(|entry| (entry.id.index.0, entry.id.term.0)).collect()
}

/// Returns all files below a directory of the simulated disk.
pub(crate) fn files(disk: &SimDisk, dir: &str) -> Vec<(PathBuf, Vec<u8>)> {
    let mut found = Vec::new();
    for entry in disk.list(Path::new(dir)).unwrap() {
        let path = Path::new(dir).join(&entry.name);
        if entry.is_dir {
            found.extend(files(disk, path.to_str().unwrap()));
        } else {
            found.push((path.clone(), content(disk, &path)));
        }
    }
    found
}

pub(crate) fn content(disk: &dyn Disk, path: &Path) -> Vec<u8> {
    let file = disk.open(path, highwater_storage::disk::OpenMode::Read).unwrap();
    let mut bytes = vec![0; usize::try_from(file.length().unwrap()).unwrap()];
    file.read_at(&mut bytes, 0).unwrap();
    bytes
}

/// Compares entries. On failure prints only what differs, because frames are long.
pub(crate) fn assert_same(found: &[LogEntry], expected: &[LogEntry], case: &str) {
    let ids = |entries: &[LogEntry]| -> Vec<_> { entries.iter().map(|e| (e.id.index.0, e.id.term.0)).collect() };
    assert_eq!(ids(found), ids(expected), "{case}");
    let differs = found.iter().zip(expected).find(|(found, expected)| found.frame != expected.frame);
    assert!(differs.is_none(), "{case}: entry {:?} has other bytes", differs.map(|(found, _)| found.id));
}

/// Appends a roll, syncs, and saves its snapshot.
pub(crate) fn roll(store: &Store, log: &mut Log, term: i32) -> LogEntry {
    let (id, next_offset) = next(log, term);
    let roll = append_internal(log, FrameKind::Roll, term);
    flush_by_sync(store, log);
    let machine = format!("the machine at {}", id.index.0).into();
    log.handle().save_snapshot(&Snapshot { id, next_offset, membership: "who".into(), machine }, 2).unwrap();
    roll
}

/// Transfers all missing bytes in pieces of at most `most` bytes. Returns which files were sent.
pub(crate) fn transfer_all(outgoing: &OutgoingTransfer, incoming: &mut IncomingTransfer, most: usize) -> Vec<usize> {
    let mut sent = Vec::new();
    while let Some((file, position)) = incoming.next_missing() {
        incoming.receive(&outgoing.read(file, position, most).unwrap()).unwrap();
        sent.push(file);
    }
    sent.dedup();
    sent
}

/// Saves a snapshot as of an entry, so that earlier segments can be trimmed.
pub(crate) fn save_snapshot(log: &Log, at: Index) {
    let term = log.term_at(at).unwrap();
    let snapshot = Snapshot { id: EntryId { index: at, term }, next_offset: Offset(0), ..Snapshot::default() };
    log.handle().save_snapshot(&snapshot, 2).unwrap();
}
