//! What stays in memory of many segments, and of the index rows of many logs.

use std::path::Path;

use highwater_protocol::ids::{Offset, Timestamp};
use highwater_storage::disk::Disk;
use highwater_storage::disk::sim::SimDisk;
use highwater_storage::entry::{FrameKind, LogEntry};
use highwater_storage::limits::{LISTED_SEGMENT_BYTES, LOADED_SEGMENT_BYTES};
use highwater_storage::log::{Log, Snapshot};
use highwater_storage::reader::Isolation::ReadCommitted;
use highwater_storage::store::{OpenedStore, Options, Store};

use crate::common::{append_batch, append_internal, files, flush, flush_by_sync, open_with, roll, small_options};

const ROW_BYTES: usize = 4096;
const CACHED_SEGMENTS: usize = 4;

fn open(disk: &SimDisk) -> OpenedStore {
    let options = Options {
        journal_file_bytes: 1 << 20,
        open_files: 10_000,
        row_bytes: ROW_BYTES,
        cached_segments: CACHED_SEGMENTS,
        ..small_options()
    };
    open_with(disk, 1, options).unwrap()
}

fn create(store: &Store, name: &str) -> Log {
    let mut log = store.create_log(name, &Snapshot::default()).unwrap();
    append_internal(&mut log, FrameKind::Noop, 1);
    log
}

/// Appends a batch of one record, whose timestamp is ten times its offset. Each gets a row of the index.
fn append(log: &mut Log, term: i32) -> LogEntry {
    let timestamp = 10 * log.next_offset().0;
    append_batch(log, term, 1, 4100, timestamp)
}

/// Finds each of these batches by offset and by time.
fn check_reads(log: &Log, batches: &[LogEntry]) {
    let reader = log.reader();
    let end = log.next_offset();
    for (offset, batch) in (0..).map(Offset).zip(batches) {
        let slice = reader.read(offset, end, 1, true, ReadCommitted).unwrap().unwrap();
        assert!(slice.read_verified().unwrap() == batch.frame, "{offset:?}");
        let found = reader.find_timestamp(Timestamp(10 * offset.0 - 5), Offset(0), end).unwrap().unwrap();
        assert_eq!((found.offset, found.epoch), (offset, batch.id.term));
    }
}

fn without_indexes(disk: &SimDisk) -> SimDisk {
    let copy = disk.after_kill();
    for (path, _) in files(disk, "/data/logs") {
        if path.extension().is_some_and(|extension| extension == "index") {
            copy.remove_file(&path).unwrap();
        }
    }
    copy
}

/// Each sealed segment kept more than a KiB, and went on counting as an open file. 190,000 killed a small node.
#[test]
fn sealed_segments_leave_the_memory_and_stay_readable() {
    let disk = SimDisk::new();
    let store = open(&disk).store;
    let mut log = create(&store, "one");
    let mut batches = Vec::new();
    for number in 0..60 {
        // Every fifth segment has two terms.
        let term = 1 + number / 5;
        batches.push(append(&mut log, term));
        roll(&store, &mut log, term);
    }

    let check = |store: &Store, log: &Log| {
        check_reads(log, &batches);
        while !store.scrub(1 << 20).is_pass_over {}
        store.mark_idle_logs();

        let memory = store.segment_memory();
        assert_eq!((memory.segments, memory.listed_bytes), (61, 61 * LISTED_SEGMENT_BYTES));
        assert!(memory.cached_bytes <= (CACHED_SEGMENTS + 1) * LOADED_SEGMENT_BYTES, "{memory:?}");
        assert!(store.open_file_count() <= 2 * CACHED_SEGMENTS + 2, "{} open files", store.open_file_count());
    };
    check(&store, &log);
    for disk in [disk.after_kill(), without_indexes(&disk)] {
        let opened = open(&disk);
        check(&opened.store, &opened.logs[0].log);
    }

    store.delete_log(log.id()).unwrap();
    assert_eq!(store.segment_memory().segments, 0);
}

#[test]
fn a_transfer_keeps_no_segment_loaded() {
    let store = open(&SimDisk::new()).store;
    let mut log = create(&store, "one");
    for _ in 0..30 {
        append(&mut log, 1);
        roll(&store, &mut log, 1);
    }

    let outgoing = store.start_sending(&log.handle()).unwrap();
    assert!((0..31).all(|file| !outgoing.read(file, 0, 1).unwrap().is_empty()));
    assert!(store.segment_memory().cached_bytes <= (CACHED_SEGMENTS + 1) * LOADED_SEGMENT_BYTES);
}

/// Only a segment with 16,384 rows wrote them to its file. With small batches in 12,000 partitions, the others killed
/// a small node.
#[test]
fn rows_of_all_active_segments_share_one_budget() {
    let disk = SimDisk::new();
    let store = open(&disk).store;
    let mut logs: Vec<_> = (0..8).map(|number| (create(&store, &format!("log-{number}")), Vec::new())).collect();
    for _ in 0..60 {
        for (log, batches) in &mut logs {
            batches.push(append(log, 1));
            flush_by_sync(&store, log);
        }
        store.maintain().unwrap();
        assert!(store.segment_memory().row_bytes <= ROW_BYTES + ROW_BYTES / 4, "{:?}", store.segment_memory());
    }
    logs.iter().for_each(|(log, batches)| check_reads(log, batches));

    // The start has to read all segments, of which only the last batches are above their checkpoints.
    for (log, batches) in &mut logs {
        batches.push(append(log, 1));
        flush(&store, log);
    }
    let opened = open(&without_indexes(&disk));
    let memory = opened.store.segment_memory();
    assert!(memory.row_bytes <= 2 * ROW_BYTES, "{memory:?}");
    opened.logs.iter().zip(&logs).for_each(|(opened, (_, batches))| check_reads(&opened.log, batches));
}

#[test]
fn syncs_limit_the_rows_while_maintenance_lags() {
    let store = open(&SimDisk::new()).store;
    let mut logs: Vec<_> = (0..8).map(|number| create(&store, &format!("log-{number}"))).collect();
    for _ in 0..80 {
        for log in &mut logs {
            append(log, 1);
            flush_by_sync(&store, log);
            assert!(store.segment_memory().row_bytes <= 2 * ROW_BYTES + 1, "{:?}", store.segment_memory());
        }
    }
}

#[test]
fn rows_leave_the_memory_even_if_their_file_cannot_be_written() {
    let disk = SimDisk::new();
    let store = open(&disk).store;
    let mut log = create(&store, "one");
    let batches: Vec<_> = (0..150).map(|_| append(&mut log, 1)).collect();
    log.handle().sync().unwrap();

    disk.set_lacks_resources(true);
    drop(store.maintain());
    disk.set_lacks_resources(false);

    assert!(disk.list(Path::new("/data/logs/one")).unwrap().iter().all(|entry| !entry.name.ends_with(".index")));
    assert_eq!(store.segment_memory().row_bytes, 0);
    check_reads(&log, &batches);
}

/// A start took the highest timestamp in the index for the first one. A node that restarted often never rolled by age.
#[test]
fn the_age_of_an_active_segment_survives_a_start() {
    let disk = SimDisk::new();
    let store = open(&disk).store;
    let mut log = create(&store, "one");
    for _ in 0..300 {
        append(&mut log, 1);
    }
    flush_by_sync(&store, &mut log);
    assert_eq!(store.segment_memory().row_bytes, 0, "the rows are in the file");

    assert_eq!(open(&disk.after_kill()).logs[0].log.active_segment(), log.active_segment());
}
