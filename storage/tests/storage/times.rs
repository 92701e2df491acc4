//! Producers whose batch headers claim a wrong highest timestamp. Retention, compaction and lookups use the timestamps
//! of the records.

use std::path::Path;
use std::sync::Arc;

use crate::common::{self, flush_by_sync, fresh, next, only, open, roll};
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_protocol::random::Random;
use highwater_protocol::records::batch::{stamp, stamp_max_timestamp};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_storage::disk::os::OsDisk;
use highwater_storage::disk::sim::SimDisk;
use highwater_storage::disk::{Disk, OpenMode};
use highwater_storage::entry::{FrameKind, LogEntry};
use highwater_storage::log::{HeaderTimestamps, Log, Snapshot};
use highwater_storage::store::{Options, Store};

/// Appends a batch with these timestamps whose header claims `claimed`.
fn append(log: &mut Log, codec: Compression, timestamps: &[i64], claimed: i64) {
    let (id, offset) = next(log, 1);
    let mut builder = BatchBuilder::new(codec);
    timestamps.iter().for_each(|timestamp| builder.push(&Record::new(Some("key"), Some("value"), *timestamp)));
    let mut frame = builder.build().unwrap();
    stamp_max_timestamp(&mut frame, Timestamp(claimed));
    stamp(&mut frame, offset, id.term);
    log.append(&[LogEntry { id, frame: frame.freeze() }]).unwrap();
}

fn found(log: &Log, at_or_after: i64) -> Option<(i64, i64)> {
    let found = log.reader().find_timestamp(Timestamp(at_or_after), Offset(0), log.next_offset()).unwrap();
    found.map(|found| (found.offset.0, found.timestamp.0))
}

fn newest(log: &Log) -> Option<(i64, i64)> {
    let found = log.reader().max_timestamp(Offset(0), log.next_offset()).unwrap();
    found.map(|found| (found.offset.0, found.timestamp.0))
}

/// Returns the age of each segment, if none is as new as `until`.
fn ages(log: &Log, until: i64) -> Vec<Option<i64>> {
    let ages = log.handle().ages(Timestamp(until)).unwrap();
    ages.iter().map(|segment| segment.max_timestamp.map(|newest| newest.0)).collect()
}

/// Writes two sealed segments and an active one with wrong headers. sarama claims -1, KafkaJS an older record's
/// timestamp, and another client one in the far future.
fn lied_to(store: &Store, log: &mut Log, codec: Compression) {
    common::append_internal(log, FrameKind::Noop, 1);
    for (start, claimed) in [(1_000, -1), (2_000, 5), (3_000, i64::MAX)] {
        append(log, codec, &[start, start + 7, start + 2], claimed);
        append(log, codec, &[start + 10, -1], claimed);
        if start < 3_000 {
            roll(store, log, 1);
        }
    }
}

fn assert_right(log: &Log, case: &str) {
    assert_eq!(found(log, 0), Some((0, 1_000)), "{case}");
    assert_eq!(found(log, 1_001), Some((1, 1_007)), "{case}");
    assert_eq!(found(log, 1_011), Some((5, 2_000)), "{case}");
    assert_eq!(found(log, 2_008), Some((8, 2_010)), "{case}");
    assert_eq!(found(log, 3_003), Some((11, 3_007)), "{case}");
    assert_eq!(found(log, 3_011), None, "{case}");
    assert_eq!(newest(log), Some((13, 3_010)), "{case}");
    assert_eq!(ages(log, i64::MAX), [Some(1_010), Some(2_010), Some(3_010)], "{case}");
}

#[test]
fn records_are_found_by_their_own_timestamp() {
    for codec in Compression::ALL {
        let (disk, store, mut log) = fresh("t");
        lied_to(&store, &mut log, codec);
        assert_right(&log, &format!("{codec:?}"));
        flush_by_sync(&store, &mut log);
        drop((store, log));
        let (_store, log, _) = only(open(&disk, 2).unwrap());
        assert_right(&log, &format!("{codec:?}, after a start"));
    }
}

#[test]
fn timestamps_read_after_the_append_are_correct() {
    let (_disk, store, mut log) = fresh("t");
    lied_to(&store, &mut log, Compression::Zstd);
    store.compute_timestamps();
    let known: Vec<_> = log.segments().iter().map(|segment| segment.max_timestamp.map(|newest| newest.0)).collect();
    assert_eq!(known, [Some(1_010), Some(2_010), Some(3_010)]);
    assert_right(&log, "worked out");
}

/// The header is wrong only to show that nobody reads the records.
#[test]
fn records_behind_a_checked_header_are_not_read() {
    let (_disk, store, mut log) = fresh("t");
    common::append_internal(&mut log, FrameKind::Noop, 1);
    let (id, offset) = next(&log, 1);
    let mut builder = BatchBuilder::new(Compression::Zstd);
    builder.push(&Record::new(None, Some("value"), 500));
    let mut frame = builder.build().unwrap();
    stamp_max_timestamp(&mut frame, Timestamp(900));
    stamp(&mut frame, offset, id.term);

    log.append_with(&[LogEntry { id, frame: frame.freeze() }], HeaderTimestamps::Checked).unwrap();
    store.compute_timestamps();

    assert_eq!(ages(&log, i64::MAX), [Some(900)]);
}

/// Converts the indices to version 1, which has only the timestamps claimed by headers.
fn age_indices(disk: &SimDisk, claimed: i64) {
    let dir = Path::new(common::ROOT).join("logs/t");
    for entry in disk.list(&dir).unwrap().iter().filter(|entry| entry.name.ends_with(".index")) {
        let path = dir.join(&entry.name);
        let mut bytes = common::content(disk, &path);
        bytes[4] = 1;
        bytes[48..56].copy_from_slice(&claimed.to_be_bytes());
        bytes[68..84].fill(0);
        // The rows after the first one.
        for row in 1..127 {
            let at = 4096 + row * 32 + 24;
            bytes[at..at + 8].copy_from_slice(&claimed.to_be_bytes());
        }
        for page in bytes.as_chunks_mut::<4096>().0 {
            let crc = crc32fast::hash(&page[..4092]).to_be_bytes();
            page[4092..].copy_from_slice(&crc);
        }
        disk.remove_file(&path).unwrap();
        disk.open(&path, OpenMode::CreateNew).unwrap().write_at(&[&bytes], 0).unwrap();
    }
}

#[test]
fn indices_of_an_older_version_are_corrected() {
    for codec in [Compression::None, Compression::Gzip] {
        let (disk, store, mut log) = fresh("t");
        lied_to(&store, &mut log, codec);
        flush_by_sync(&store, &mut log);
        drop((store, log));
        age_indices(&disk, -1);
        let (store, log, _) = only(open(&disk, 2).unwrap());
        assert_right(&log, &format!("{codec:?}"));
        drop((store, log));
        let (_store, log, _) = only(open(&disk, 3).unwrap());
        let known: Vec<_> = log.segments().iter().map(|segment| segment.max_timestamp.map(|newest| newest.0)).collect();
        assert_eq!(known[..2], [Some(1_010), Some(2_010)], "{codec:?}: the new index has the right timestamps");
    }
}

/// A truncation removes the highest timestamp too, even if it was never read.
#[test]
fn truncation_keeps_the_timestamps_of_remaining_records() {
    for (codec, is_known) in [(Compression::None, false), (Compression::Lz4, false), (Compression::Lz4, true)] {
        let (_disk, store, mut log) = fresh("t");
        common::append_internal(&mut log, FrameKind::Noop, 1);
        for start in [500, 900, 700] {
            append(&mut log, codec, &[start], -1);
        }
        if is_known {
            store.compute_timestamps();
        }
        let cut = log.plan_truncation(highwater_protocol::ids::Index(3)).unwrap();
        assert!(log.truncate(&cut).unwrap());
        assert_eq!(newest(&log), Some((0, 500)), "{codec:?}, {is_known}");
        append(&mut log, codec, &[600], 5_000);
        assert_eq!(newest(&log), Some((1, 600)), "{codec:?}, {is_known}");
        assert_eq!(ages(&log, i64::MAX), [Some(600)]);
    }
}

#[test]
fn file_time_is_used_if_no_record_has_a_timestamp() {
    let dir = tempfile::tempdir().unwrap();
    let mut random = Random(1);
    let options = Options { free_space_floor_bytes: 0, ..Options::default() };
    let opened = Store::open(Arc::new(OsDisk), &dir.path().join("data"), options, &mut || random.draw()).unwrap();
    let mut log = opened.store.create_log("t", &Snapshot::default()).unwrap();
    common::append_internal(&mut log, FrameKind::Noop, 1);
    append(&mut log, Compression::None, &[-1, -1], -1);
    let written =
        std::fs::metadata(dir.path().join("data/logs/t/00000000000000000000.log")).unwrap().modified().unwrap();
    let written = written.duration_since(std::time::UNIX_EPOCH).unwrap().as_millis();
    assert_eq!(ages(&log, i64::MAX), [i64::try_from(written).ok()]);
}

/// If the first records of a log are deleted, a lookup starts after them.
#[test]
fn deleted_records_are_not_found() {
    for codec in [Compression::None, Compression::Snappy] {
        let (_disk, _store, mut log) = fresh("t");
        common::append_internal(&mut log, FrameKind::Noop, 1);
        append(&mut log, codec, &[9_000, 100], -1);
        append(&mut log, codec, &[200, 300], -1);
        append(&mut log, codec, &[250, 150], i64::MAX);
        let reader = log.reader();
        let end = log.next_offset();
        let offset = |found: Option<highwater_storage::reader::TimedRecord>| found.map(|found| found.offset.0);
        assert_eq!(offset(reader.max_timestamp(Offset(1), end).unwrap()), Some(3), "{codec:?}");
        assert_eq!(offset(reader.max_timestamp(Offset(4), end).unwrap()), Some(4), "{codec:?}");
        assert_eq!(offset(reader.max_timestamp(Offset(0), Offset(4)).unwrap()), Some(0), "{codec:?}");
        assert_eq!(offset(reader.find_timestamp(Timestamp(201), Offset(1), end).unwrap()), Some(3), "{codec:?}");
        assert_eq!(offset(reader.find_timestamp(Timestamp(301), Offset(1), end).unwrap()), None, "{codec:?}");
    }
}
