//! Compaction: at any moment a segment's name leads to a complete old or new file, and never to the other one's index.

use bytes::Bytes;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::records::batch::{Batch, stamp};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Record, records};
use highwater_storage::compaction::CompactionOptions;
use highwater_storage::reader::Isolation::ReadUncommitted;

use super::*;
use crate::common::{entries, roll, save_snapshot};

/// Ten updates of one key and a tombstone of another. Compaction makes the segment shorter.
fn updated(disk: &SimDisk) {
    let value = Some("v".repeat(300));
    let record = |number| if number == 5 { ("gone".to_owned(), None) } else { ("key".to_owned(), value.clone()) };
    written(disk, (0..11).map(record));
}

/// Tombstones of different keys, each in its own batch. Compaction adds a time to each batch, so the segment becomes
/// longer.
fn buried(disk: &SimDisk) {
    written(disk, (0..100).map(|number| (format!("{number:060}"), None)));
}

/// Writes each record in its own batch, then a roll.
fn written(disk: &SimDisk, records: impl Iterator<Item = (String, Option<String>)>) {
    let store = open(disk, 1).unwrap().store;
    let mut log = store.create_log("one", &Snapshot::default()).unwrap();
    append_internal(&mut log, FrameKind::Noop, 1);
    append_records(&mut log, records);
    roll(&store, &mut log, 1);
}

fn append_records(log: &mut Log, records: impl Iterator<Item = (String, Option<String>)>) {
    for (number, (key, value)) in (0..).zip(records) {
        let (id, offset) = next(log, 1);
        let mut builder = BatchBuilder::new(Compression::None);
        builder.push(&Record::new(Some(&key), value.as_deref(), number));
        let mut frame = builder.build().unwrap();
        stamp(&mut frame, offset, id.term);
        log.append(&[LogEntry { id, frame: frame.freeze() }]).unwrap();
    }
}

fn compact(log: &Log) -> Result<(), StorageError> {
    let options = CompactionOptions {
        raft_first_index: log.last().index,
        last_stable_offset: Offset(i64::MAX),
        now: Timestamp(1_000),
        min_lag_ms: 0,
        delete_retention_ms: 1_000,
        kept_offset: None,
        map_bytes: 1 << 16,
        log_start: Offset(0),
        inflated_bytes: 1 << 16,
        segment_bytes: 1 << 16,
        free_bytes: u64::MAX,
    };
    log.handle().compact(&options, &mut |_| Ok(())).map(drop)
}

/// Reads from every offset and returns the offsets found.
fn offsets(log: &Log) -> Vec<i64> {
    let mut found = Vec::new();
    for from in 0..log.next_offset().0 {
        let Some(slice) = log.reader().read(Offset(from), log.next_offset(), 1, true, ReadUncommitted).unwrap() else {
            continue;
        };
        let mut bytes: Bytes = slice.read_verified().unwrap();
        let batch = Batch::split_off(&mut bytes).unwrap();
        found.extend(records(&batch, 1 << 16).unwrap().map(|record| record.unwrap().offset));
    }
    found.sort_unstable();
    found.dedup();
    found
}

/// The new file is renamed before its bytes are durable. After a power cut the name exists, but the bytes do not.
#[test]
pub(super) fn rule_compaction_new_file_is_durable_before_the_rename() {
    let disk = SimDisk::new();
    updated(&disk);
    let (store, log, _) = only(open(&disk, 2).unwrap());
    compact(&log).unwrap();
    drop((store, log));
    for seed in 0..CUTS {
        let (_, log, _) = only(open(&disk.after_power_cut(seed), 3).unwrap());
        assert_eq!(offsets(&log), [5, 10], "power cut {seed}");
    }
}

/// The process is killed after the rename and before the new index is written. If the old index still exists and covers
/// no more bytes than the new file has, the next start trusts its wrong positions.
#[test]
pub(super) fn rule_compaction_index_always_matches_its_file() {
    killed_at_each_operation(updated, &[5, 10]);
    killed_at_each_operation(buried, &(0..100).collect::<Vec<_>>());
}

fn killed_at_each_operation(write: fn(&SimDisk), left: &[i64]) {
    let base = SimDisk::new();
    write(&base);
    for operation in 1.. {
        let disk = base.after_kill();
        let (store, log, _) = only(open(&disk, 2).unwrap());
        disk.stop_at(disk.operations() + operation);
        let is_done = compact(&log).is_ok();
        drop((store, log));
        let (_, log, _) = only(open(&disk.after_kill(), 3).unwrap());
        let found = offsets(&log);
        let all = (0..log.next_offset().0).collect::<Vec<_>>();
        assert!(found == left || found == all, "operation {operation}: {found:?}");
        let mut seen = Vec::new();
        log.scan(Index(1), log.last().index, Batches::Headers, &mut |id, _| seen.push(id.index)).unwrap();
        assert!(seen.is_sorted() && seen.last() == Some(&log.last().index), "operation {operation}: {seen:?}");
        if is_done {
            return;
        }
    }
}

/// The process is killed after the rename. A leader that takes the segment for a complete one would then send a
/// follower the compacted entries instead of the original ones.
#[test]
pub(super) fn rule_compaction_log_knows_which_segments_were_rewritten() {
    let base = SimDisk::new();
    updated(&base);
    for operation in 1.. {
        let disk = base.after_kill();
        let (store, log, _) = only(open(&disk, 2).unwrap());
        let appended = entries(&log);
        assert_eq!(log.first(), Some(appended[0].id), "nothing was rewritten yet");
        disk.stop_at(disk.operations() + operation);
        let is_done = compact(&log).is_ok();
        drop((store, log));
        let (_, log, _) = only(open(&disk.after_kill(), 3).unwrap());
        let first = log.first().unwrap();
        let whole = log.reader().entries(first.index, log.last().index.next(), u64::MAX).unwrap();
        assert!(appended.ends_with(&whole), "operation {operation}: entries from {first:?} on were changed");
        if is_done {
            assert_eq!(first, log.last(), "everything except the active segment was compacted");
            return;
        }
    }
}

/// A consumer that is less than `delete.retention.ms` behind must see that a key was deleted.
#[test]
pub(super) fn rule_compaction_tombstone_stays_for_its_retention_time() {
    let disk = SimDisk::new();
    updated(&disk);
    let (_store, log, _) = only(open(&disk, 2).unwrap());
    compact(&log).unwrap();
    compact(&log).unwrap();
    assert_eq!(offsets(&log), [5, 10]);
}

/// The newest checkpoint is at the end of a segment, and the roll after it is only in the journal. If the segment is
/// compacted, and the power fails before the new index is durable, the next start finds fewer bytes than were synced
/// and reports damage.
#[test]
pub(super) fn rule_compaction_segment_with_the_newest_checkpoint_is_left_alone() {
    let (disk, store, mut log) = fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    append_records(&mut log, (0..10).map(|_| ("key".to_owned(), Some("v".repeat(300)))));
    flush_by_sync(&store, &mut log);
    let roll = append_internal(&mut log, FrameKind::Roll, 1);
    flush(&store, &mut log);
    save_snapshot(&log, roll.id.index);
    compact(&log).unwrap();
    for seed in 0..CUTS {
        let (_, log, _) = reopen(&disk.after_power_cut(seed));
        assert_eq!((log.last(), offsets(&log).last()), (roll.id, Some(&9)), "power cut {seed}");
    }
}

/// Three segments are merged into one. The host stops after the rename, when some of the other old files still exist.
/// Later the log is trimmed past the new segment, and the next start would take those files for the beginning of the
/// log.
#[test]
pub(super) fn rule_compaction_start_deletes_merged_segments() {
    let (base, store, mut log) = fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    for _ in 0..3 {
        append_records(&mut log, (0..3).map(|_| ("key".to_owned(), Some("v".repeat(300)))));
        roll(&store, &mut log, 1);
    }
    drop((store, log));
    for operation in 1.. {
        let disk = base.after_kill();
        let (store, log, _) = reopen(&disk);
        disk.stop_at(disk.operations() + operation);
        let is_done = compact(&log).is_ok();
        drop((store, log));
        for image in [disk.after_kill()].into_iter().chain((0..20).map(|seed| disk.after_power_cut(seed))) {
            let (store, mut log, _) = only(open(&image, 3).unwrap());
            assert_eq!(offsets(&log).last(), Some(&8), "operation {operation}");
            log.trim(log.next_offset(), log.last().index).unwrap();
            let left = log.segments();
            assert_eq!(left.len(), 1, "operation {operation}: only the active segment");
            drop((store, log));
            let (_, log, _) = only(open(&image, 4).unwrap());
            assert_eq!(log.segments(), left, "operation {operation}");
        }
        if is_done {
            return;
        }
    }
}
