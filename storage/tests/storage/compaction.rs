//! Compaction compared with a model: the newest record of each key stays at its offset, even if a crash interrupts the
//! pass.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use highwater_protocol::ids::{Index, Offset, Timestamp};
use highwater_protocol::random::Random;
use highwater_protocol::records::batch::{Batch, stamp};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Record, records};
use highwater_storage::compaction::CompactionOptions;
use highwater_storage::disk::sim::SimDisk;
use highwater_storage::disk::{Disk, OpenMode};
use highwater_storage::entry::{FrameKind, LogEntry};
use highwater_storage::log::{Log, Snapshot};
use highwater_storage::reader::Isolation::ReadUncommitted;
use highwater_storage::store::{Options, Store};

use crate::common::{ROOT, append_internal, flush_by_sync, next, only, open, open_with, save_snapshot, small_options};

const RETENTION_MS: i64 = 1_000;
const CODECS: [Compression; 5] =
    [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];

/// All records ever written, by offset.
type Written = BTreeMap<i64, (String, Option<String>)>;

fn options(log: &Log, wall: i64) -> CompactionOptions {
    CompactionOptions {
        raft_first_index: log.last().index,
        last_stable_offset: Offset(i64::MAX),
        now: Timestamp(wall),
        min_lag_ms: 0,
        delete_retention_ms: RETENTION_MS,
        kept_offset: None,
        map_bytes: 1 << 20,
        log_start: Offset(0),
        inflated_bytes: 1 << 20,
        segment_bytes: 4_000,
        free_bytes: u64::MAX,
    }
}

/// Appends some batches with a few keys and tombstones, then a roll.
fn write(store: &Store, log: &mut Log, random: &mut Random, written: &mut Written, keys: u64) {
    for _ in 0..3 + random.below(6) {
        let (id, offset) = next(log, 1);
        let codec = CODECS[usize::try_from(random.below(5)).unwrap()];
        let mut builder = BatchBuilder::new(codec).producer(7, 0, 0);
        for delta in 0..=i64::try_from(random.below(5)).unwrap() {
            let key = format!("key-{}", random.below(keys));
            let value = (random.below(4) > 0).then(|| format!("{}-{}", "v".repeat(40), random.draw()));
            builder.push(&Record::new(Some(&key), value.as_deref(), offset.0 + delta));
            written.insert(offset.0 + delta, (key, value));
        }
        let mut frame = builder.build().unwrap();
        stamp(&mut frame, offset, id.term);
        log.append(&[LogEntry { id, frame: frame.freeze() }]).unwrap();
        if random.below(4) == 0 {
            append_internal(log, FrameKind::Command, 1);
        }
    }
    append_internal(log, FrameKind::Roll, 1);
    flush_by_sync(store, log);
    save_snapshot(log, log.last().index);
}

/// Reads all records from an offset on.
fn read(log: &Log, from: i64) -> Vec<Record> {
    let mut found: Vec<Record> = Vec::new();
    let (reader, end) = (log.reader(), log.next_offset());
    let mut at = from;
    while let Some(slice) = reader.read(Offset(at), end, 200, true, ReadUncommitted).unwrap() {
        let mut bytes: Bytes = slice.read_verified().unwrap();
        while !bytes.is_empty() {
            let batch = Batch::split_off(&mut bytes).unwrap();
            at = batch.header.next_offset().0;
            found.extend(records(&batch, 1 << 20).unwrap().map(Result::unwrap).filter(|record| record.offset >= from));
        }
    }
    found
}

fn text(bytes: &Option<Bytes>) -> Option<String> {
    bytes.as_ref().map(|bytes| String::from_utf8(bytes.to_vec()).unwrap())
}

/// Checks that every record is one that was written, at its offset and timestamp, that no offset appears twice, and
/// that the newest record of each key exists unless it is a tombstone.
fn check(log: &Log, written: &Written, case: &str) -> usize {
    let found = read(log, 0);
    assert!(found.windows(2).all(|pair| pair[0].offset < pair[1].offset), "{case}: offsets ascend");
    for record in &found {
        let (key, value) = &written[&record.offset];
        assert_eq!((text(&record.key).as_ref(), &text(&record.value)), (Some(key), value), "{case}: {}", record.offset);
        assert_eq!(record.timestamp, record.offset, "{case}: the record's own time");
    }
    let newest: BTreeMap<&String, i64> = written.iter().map(|(offset, (key, _))| (key, *offset)).collect();
    for (key, offset) in newest {
        let is_there = found.iter().any(|record| record.offset == offset);
        assert!(is_there || written[&offset].1.is_none(), "{case}: the newest of {key} is at {offset}");
    }
    // From any offset, a read returns the next remaining record.
    for from in 0..log.next_offset().0 {
        let wanted = found.iter().find(|record| record.offset >= from).map(|record| record.offset);
        let first = log.reader().read(Offset(from), log.next_offset(), 1, true, ReadUncommitted).unwrap();
        let got = first.and_then(|slice| {
            let mut bytes = slice.read_verified().unwrap();
            let batch = Batch::split_off(&mut bytes).unwrap();
            let all = records(&batch, 1 << 20).unwrap().map(Result::unwrap);
            all.map(|record| record.offset).find(|offset| *offset >= from)
        });
        if got.is_some() || wanted.is_none() {
            assert_eq!(got, wanted, "{case}: from {from}");
        } else {
            // The batch still covers this offset, but its last records are gone. The reader continues with the next
            // batch.
            assert_eq!(read(log, from).first().map(|record| record.offset), wanted, "{case}: from {from}");
        }
    }
    found.len()
}

/// Opens the store again, with different random numbers at each start.
fn reopened(disk: &SimDisk, start: u64) -> (Arc<Store>, Log) {
    let (store, log, _) = only(open(disk, 100 + start).unwrap());
    (store, log)
}

#[test]
fn newest_record_of_each_key_stays_at_its_offset() {
    for seed in 0..60 {
        let mut random = Random(seed);
        let disk = SimDisk::new();
        let mut store = open(&disk, 1).unwrap().store;
        let mut log = store.create_log("one", &Snapshot::default()).unwrap();
        append_internal(&mut log, FrameKind::Noop, 1);
        let mut written = Written::new();
        let keys = 1 + random.below(12);
        let mut wall = 10_000;
        for round in 0..6 {
            for _ in 0..=random.below(2) {
                write(&store, &mut log, &mut random, &mut written, keys);
            }
            let case = format!("seed {seed}, round {round}");
            let mut options = options(&log, wall);
            if random.below(3) == 0 {
                // Room for two keys only: the next pass continues where this one stops.
                options.map_bytes = 2 * 48;
            }
            let before = check(&log, &written, &case);
            log.handle().compact(&options, &mut |_| Ok(())).unwrap();
            let after = check(&log, &written, &case);
            assert!(after <= before, "{case}");
            wall += i64::try_from(random.below(1_500)).unwrap();
            if random.below(2) == 0 {
                let segments = log.segments();
                drop((store, log));
                (store, log) = reopened(&disk, round);
                assert_eq!(log.segments(), segments, "{case}: a start finds the same");
                check(&log, &written, &case);
            }
        }
    }
}

/// Superseded records are gone after a pass, and so are tombstones after their retention time.
#[test]
fn log_shrinks_to_one_record_per_key() {
    let disk = SimDisk::new();
    let store = open(&disk, 1).unwrap().store;
    let mut log = store.create_log("one", &Snapshot::default()).unwrap();
    append_internal(&mut log, FrameKind::Noop, 1);
    let (mut random, mut written) = (Random(5), Written::new());
    for _ in 0..20 {
        write(&store, &mut log, &mut random, &mut written, 5);
    }
    let full: u64 = log.segments().iter().map(|segment| segment.bytes).sum();
    let handle = log.handle();
    let at = options(&log, 10_000);
    assert_eq!(handle.dirtiness(&at).clean_bytes, 0);
    assert!(handle.dirtiness(&at).ratio() > 0.99);
    let done = handle.compact(&at, &mut |_| Ok(())).unwrap();
    assert!(done.segments > 10 && done.bytes_after < done.bytes_before, "{done:?}");
    assert_eq!(handle.dirtiness(&at).dirty_bytes, 0, "everything is compacted");
    let live = check(&log, &written, "compacted");
    assert!(live <= 5, "{live} records of five keys");
    let left: u64 = log.segments().iter().map(|segment| segment.bytes).sum();
    assert!(left * 3 < full, "{left} of {full} bytes");
    // The tombstones have expired; a pass also needs some new records.
    write(&store, &mut log, &mut random, &mut written, 1);
    handle.compact(&options(&log, 10_000 + RETENTION_MS + 1), &mut |_| Ok(())).unwrap();
    let found = read(&log, 0);
    let old = written.keys().rev().nth(40).copied().unwrap();
    assert!(found.iter().filter(|record| record.offset < old).all(|record| record.value.is_some()), "{found:?}");
    check(&log, &written, "without tombstones");
    // Segments that have become empty must not stay.
    assert_eq!(log.segments().len(), 2, "{:?}", log.segments());
}

/// A reader that holds a slice of the old file can still read it.
#[test]
fn reader_continues_with_the_old_file() {
    let disk = SimDisk::new();
    let store = open(&disk, 1).unwrap().store;
    let mut log = store.create_log("one", &Snapshot::default()).unwrap();
    append_internal(&mut log, FrameKind::Noop, 1);
    let (mut random, mut written) = (Random(6), Written::new());
    for _ in 0..8 {
        write(&store, &mut log, &mut random, &mut written, 2);
    }
    let slice = log.reader().read(Offset(0), log.next_offset(), 1 << 20, true, ReadUncommitted).unwrap().unwrap();
    let before = slice.read_verified().unwrap();
    let done = log.handle().compact(&options(&log, 10_000), &mut |_| Ok(())).unwrap();
    assert!(done.segments > 0);
    assert_eq!(slice.read_verified().unwrap(), before);
}

/// Retention deleted segments that a pass had yet to read. If their files were not open, the pass failed and took the
/// log offline. Lookups and the scrub had the same problem.
#[test]
fn pass_continues_after_segments_were_trimmed() {
    let disk = SimDisk::new();
    let store = open_with(&disk, 1, Options { open_files: 1, ..small_options() }).unwrap().store;
    let mut log = store.create_log("one", &Snapshot::default()).unwrap();
    append_internal(&mut log, FrameKind::Noop, 1);
    let (mut random, mut written) = (Random(9), Written::new());
    for _ in 0..4 {
        write(&store, &mut log, &mut random, &mut written, 2);
    }
    let (handle, options, keep) = (log.handle(), options(&log, 10_000), log.segments()[3]);
    let mut trimmed = 0;
    let done = handle.compact(&options, &mut |_| {
        trimmed += log.trim(keep.base_offset, keep.first_index)?.len();
        Ok(())
    });
    assert_eq!(trimmed, 3);
    done.unwrap();
    written.retain(|offset, _| *offset >= keep.base_offset.0);
    check(&log, &written, "trimmed");
}

#[test]
fn crash_at_any_operation_leaves_every_segment_complete() {
    for seed in 0..4 {
        let mut random = Random(seed);
        let base = SimDisk::new();
        let store = open(&base, 1).unwrap().store;
        let mut log = store.create_log("one", &Snapshot::default()).unwrap();
        append_internal(&mut log, FrameKind::Noop, 1);
        let mut written = Written::new();
        for _ in 0..3 {
            write(&store, &mut log, &mut random, &mut written, 4);
        }
        drop((store, log));
        let mut crashes = 0;
        for operation in 1.. {
            let disk = base.after_kill();
            let (store, log) = reopened(&disk, 1);
            disk.stop_at(disk.operations() + operation);
            let done = log.handle().compact(&options(&log, 10_000), &mut |_| Ok(()));
            drop((store, log));
            if done.is_ok() {
                break;
            }
            let cuts = disk.power_cuts(16, seed).images;
            for (number, image) in [disk.after_kill()].into_iter().chain(cuts).enumerate() {
                let case = format!("seed {seed}, operation {operation}, image {number}");
                let (_store, log) = reopened(&image, 2);
                check(&log, &written, &case);
                log.handle()
                    .compact(&options(&log, 10_000), &mut |_| Ok(()))
                    .unwrap_or_else(|error| panic!("{case}: {error}"));
                check(&log, &written, &case);
                drop(log);
                let (_store, log) = reopened(&image.after_power_cut(seed), 3);
                check(&log, &written, &case);
                crashes += 1;
            }
        }
        println!("seed {seed}: {crashes} crashes");
        assert!(crashes > 100, "a pass has more operations");
    }
}

/// A segment is rewritten beside the old one. On a disk without room for both, that used up all space.
#[test]
fn pass_uses_no_more_space_than_allowed() {
    let base = SimDisk::new();
    let store = open(&base, 1).unwrap().store;
    let mut log = store.create_log("one", &Snapshot::default()).unwrap();
    append_internal(&mut log, FrameKind::Noop, 1);
    let (mut random, mut written) = (Random(10), Written::new());
    for _ in 0..6 {
        write(&store, &mut log, &mut random, &mut written, 50);
    }
    let largest = log.segments().iter().map(|segment| segment.bytes).max().unwrap();
    drop((store, log));
    let mut left = Vec::new();
    for free_bytes in (0..=largest).step_by(100).chain([largest]) {
        let disk = base.after_kill();
        let (_store, log) = reopened(&disk, 1);
        let space = disk.space(Path::new(ROOT)).unwrap();
        // 100 bytes for the file that stores the progress.
        disk.set_capacity(space.total - space.free + free_bytes + 100);
        let case = format!("room for {free_bytes} bytes");
        let options = CompactionOptions { free_bytes, ..options(&log, 10_000) };
        log.handle().compact(&options, &mut |_| Ok(())).unwrap_or_else(|error| panic!("{case}: {error}"));
        assert_eq!(log.handle().dirtiness(&options).dirty_bytes, 0, "{case}: the next pass would repeat the work");
        check(&log, &written, &case);
        left.push(log.handle().dirtiness(&CompactionOptions { free_bytes: u64::MAX, ..options }).dirty_bytes);
    }
    assert!(left.is_sorted_by(|less, more| less >= more), "{left:?}");
    assert!(left[0] > 0 && left.last() == Some(&0), "{left:?}");
}

/// The process ended during a rewrite, and the incomplete file filled the disk. After that, no start succeeded.
#[test]
fn start_frees_the_space_of_an_interrupted_pass() {
    let disk = SimDisk::new();
    let store = open(&disk, 1).unwrap().store;
    drop(store.create_log("one", &Snapshot::default()).unwrap());
    let aside = Path::new("/data/logs/one/segment.clean");
    disk.open(aside, OpenMode::CreateNew).unwrap().write_at(&[&[1; 1 << 20]], 0).unwrap();
    let disk = disk.after_kill();
    let space = disk.space(Path::new(ROOT)).unwrap();
    disk.set_capacity(space.total - space.free);
    drop(reopened(&disk, 1));
    assert!(disk.open(aside, OpenMode::Read).is_err(), "it is gone");
}

/// The scrub was inside a segment that compaction then replaced by a shorter one, and the scrub's thread panicked with
/// an overflow. It has to start the new segment from its beginning.
#[test]
fn scrub_continues_after_a_segment_was_rewritten() {
    let disk = SimDisk::new();
    let store = open(&disk, 1).unwrap().store;
    let mut log = store.create_log("one", &Snapshot::default()).unwrap();
    append_internal(&mut log, FrameKind::Noop, 1);
    let (mut random, mut written) = (Random(8), Written::new());
    for _ in 0..4 {
        write(&store, &mut log, &mut random, &mut written, 1);
    }
    let first = log.segments()[0].bytes;
    assert!((1..first).contains(&store.scrub(first * 2 / 3).bytes), "inside the first segment");
    log.handle().compact(&options(&log, 10_000), &mut |_| Ok(())).unwrap();
    for _ in 0..200 {
        let done = store.scrub(100);
        assert!(done.damaged.is_none(), "{:?}", done.damaged);
        if done.is_pass_over {
            return;
        }
    }
    panic!("the pass never ends");
}

/// A record younger than `min.compaction.lag.ms` keeps its segment and all later ones from being compacted.
#[test]
fn young_records_are_not_compacted() {
    let disk = SimDisk::new();
    let store = open(&disk, 1).unwrap().store;
    let mut log = store.create_log("one", &Snapshot::default()).unwrap();
    append_internal(&mut log, FrameKind::Noop, 1);
    let (mut random, mut written) = (Random(7), Written::new());
    write(&store, &mut log, &mut random, &mut written, 1);
    let newest = log.segments()[0].max_timestamp.unwrap();
    let lagging = |wall| CompactionOptions { min_lag_ms: 100, ..options(&log, wall) };
    assert_eq!(log.handle().dirtiness(&lagging(newest.0 + 99)).dirty_bytes, 0);
    assert!(log.handle().dirtiness(&lagging(newest.0 + 100)).dirty_bytes > 0);
    // Timestamps in the future used to block compaction until that time had come.
    assert!(
        log.handle().dirtiness(&options(&log, newest.0 - 1)).dirty_bytes > 0,
        "without a lag every record is old enough"
    );
    let unsettled = CompactionOptions { raft_first_index: Index(1), ..options(&log, 10_000) };
    assert_eq!(log.handle().dirtiness(&unsettled).dirty_bytes, 0, "Raft may request these entries");
}

/// One gap replaced the last records of a term and the first entry of the next. Once the index was rebuilt, that term began too early,
/// so a leader took its own backup for one of another history.
#[test]
fn terms_of_a_compacted_log_begin_at_the_same_offsets_without_its_index() {
    let (disk, store, mut log) = crate::common::fresh("one");
    for term in 1..=3 {
        append_internal(&mut log, FrameKind::Noop, term);
        let (id, offset) = next(&log, term);
        let mut builder = BatchBuilder::new(Compression::None);
        builder.push(&Record::new(Some("key"), Some("value"), 0));
        let mut frame = builder.build().unwrap();
        stamp(&mut frame, offset, id.term);
        log.append(&[LogEntry { id, frame: frame.freeze() }]).unwrap();
    }
    append_internal(&mut log, FrameKind::Roll, 3);
    flush_by_sync(&store, &mut log);
    save_snapshot(&log, log.last().index);
    let terms = log.reader().epochs_of(Offset(0)..Offset(3));
    log.handle().compact(&options(&log, 10_000), &mut |_| Ok(())).unwrap();

    let disk = disk.after_kill();
    disk.remove_file(&Path::new(ROOT).join("logs/one/00000000000000000000.index")).unwrap();
    let (_store, log) = reopened(&disk, 1);
    assert_eq!(log.reader().epochs_of(Offset(0)..Offset(3)), terms);
    assert_eq!(read(&log, 0).len(), 1);
}

/// Appends a batch for each key and value, then a roll.
fn write_segment(store: &Store, log: &mut Log, records: &[(&str, Option<&str>)]) {
    for (key, value) in records {
        let (id, offset) = next(log, 1);
        let mut builder = BatchBuilder::new(Compression::None);
        builder.push(&Record::new(Some(*key), *value, 0));
        let mut frame = builder.build().unwrap();
        stamp(&mut frame, offset, id.term);
        log.append(&[LogEntry { id, frame: frame.freeze() }]).unwrap();
    }
    append_internal(log, FrameKind::Roll, 1);
    flush_by_sync(store, log);
    save_snapshot(log, log.last().index);
}

/// A large segment kept all later ones from being compacted, although that would have made room for it.
#[test]
fn segment_that_does_not_fit_is_skipped_and_its_tombstones_stay() {
    let (_disk, store, mut log) = crate::common::fresh("one");
    let large = "v".repeat(2000);
    append_internal(&mut log, FrameKind::Noop, 1);
    write_segment(&store, &mut log, &[("deleted", Some("secret")), ("large", Some(&large))]);
    write_segment(&store, &mut log, &[("deleted", None), ("other", Some(&large)), ("other", Some("small"))]);
    let offsets_after_pass = |free_bytes, wall| {
        let options = CompactionOptions { free_bytes, ..options(&log, wall) };
        log.handle().compact(&options, &mut |_| Ok(())).unwrap();
        read(&log, 0).iter().map(|record| record.offset).collect::<Vec<_>>()
    };

    assert_eq!(offsets_after_pass(1000, 10_000), [0, 1, 2, 4]);
    assert_eq!(offsets_after_pass(1000, 20_000), [0, 1, 2, 4], "without its tombstone, the value would be back");
    assert_eq!(offsets_after_pass(3000, 30_000), [1, 4]);
}
