//! Rules 7 and 13: recovery makes durable what it keeps, and entries that were only in the page cache do not count as
//! durable.

use super::*;

/// A truncation below the checkpoint was journalled, but the process was killed before the flush returned, so the
/// record may be in the page cache only. Recovery truncates the log and is interrupted by a power cut, and the record
/// is gone. The shorter file would look like damage. So recovery makes the record durable before it acts on it.
#[test]
pub(super) fn rule_7_record_is_durable_before_recovery_acts_on_it() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 60, 4);
    flush_by_sync(&store, &mut log);
    let plan = log.plan_truncation(Index(50)).unwrap();
    disk.fail_sync_of(".journal");
    assert!(store.write_journal(&[LogChanges { log: log.id(), changes: vec![plan.change()] }]).is_err());
    let image = disk.after_kill();
    let mut stops = 0;
    loop {
        let stopped = image.after_kill();
        stopped.stop_at(stops + 1);
        if open(&stopped, 3).is_ok() {
            break;
        }
        stops += 1;
        for seed in 0..10 {
            let (_, log, _) = reopen(&stopped.after_power_cut(seed));
            let found = runs(&log);
            assert!(found == [(4, 1, 49)] || found == [(4, 1, 60)], "stopped at {stops}, power cut {seed}: {found:?}");
        }
    }
    assert!(stops > 5, "recovery does something: {stops}");
}

/// The process truncated a file and was killed before the sync. Recovery finds the file at its correct length and has
/// nothing to write. Without a sync, a power cut would bring back the removed entries.
#[test]
pub(super) fn rule_7_unsynced_truncation_does_not_come_undone() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 60, 4);
    flush_by_sync(&store, &mut log);
    let plan = log.plan_truncation(Index(50)).unwrap();
    store.write_journal(&[LogChanges { log: log.id(), changes: vec![plan.change()] }]).unwrap();
    let segment = Path::new("/data/logs/one/00000000000000000000.log");
    let file = disk.open(segment, OpenMode::ReadWrite).unwrap();
    let whole = file.length().unwrap();
    assert!(log.truncate(&plan).unwrap());
    let short = file.length().unwrap();
    let uncut = disk.after_kill();
    // As after the kill: the file is truncated, but its length is not synced.
    let file = uncut.open(segment, OpenMode::ReadWrite).unwrap();
    file.write_at(&[&vec![7; usize::try_from(whole - short).unwrap()]], short).unwrap();
    file.sync_data().unwrap();
    file.set_len(short).unwrap();
    let (_, found, _) = reopen(&uncut);
    assert_eq!(runs(&found), [(4, 1, 49)]);
    for seed in 0..CUTS {
        let after = uncut.after_power_cut(seed);
        assert_eq!(content(&after, segment).len() as u64, short, "power cut {seed}");
    }
}

/// After a kill, recovery finds entries that were only in the page cache and gives them to Raft, which counts them as
/// persisted. A later power cut must not remove them.
#[test]
pub(super) fn rule_7_recovered_entries_are_durable() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 10, 1);
    flush(&store, &mut log);
    fill_to(&mut log, 40, 1);
    append_internal(&mut log, FrameKind::Roll, 1);
    append_batch(&mut log, 2, 3, 9_000, 5);
    let image = disk.after_kill();
    let (_, kept, _) = reopen(&image);
    assert_eq!(runs(&kept), [(1, 1, 41), (2, 42, 42)]);
    for seed in 0..CUTS {
        let (_, log, _) = reopen(&image.after_power_cut(seed));
        assert_eq!(runs(&log), [(1, 1, 41), (2, 42, 42)], "power cut {seed}");
    }
}

/// Nothing was flushed, and the power cut keeps only the second of two segments. A log that began there would lack its
/// first entries.
#[test]
pub(super) fn rule_7_log_does_not_lack_its_first_entries() {
    let (disk, _store, mut log) = fresh("one");
    fill_to(&mut log, 20, 1);
    append_internal(&mut log, FrameKind::Roll, 1);
    fill_to(&mut log, 30, 1);
    let mut found = std::collections::BTreeSet::new();
    for seed in 0..CUTS {
        let (_, log, _) = reopen(&disk.after_power_cut(seed));
        let runs = runs(&log);
        assert!(runs.is_empty() || runs[0].1 == 1, "power cut {seed}: {runs:?}");
        found.insert(log.last().index);
    }
    assert!(found.len() > 3, "the power cuts should have different results: {found:?}");
}

/// After a failed fsync, the page cache shows bytes that the disk never stored, and counts them as clean. A sync alone
/// would succeed without writing them, so recovery writes them again.
#[test]
pub(super) fn rule_7_bytes_lost_by_a_failed_fsync_are_written_again() {
    let (disk, _store, mut log) = fresh("one");
    fill_to(&mut log, 40, 1);
    disk.fail_sync_of("/one/");
    assert!(log.handle().sync().is_err());
    let image = disk.after_kill();
    let (_, kept, _) = reopen(&image);
    assert_eq!(runs(&kept), [(1, 1, 40)]);
    for seed in 0..CUTS {
        let (_, log, _) = reopen(&image.after_power_cut(seed));
        assert_eq!(runs(&log), [(1, 1, 40)], "power cut {seed}");
    }
}

/// If everything is below a checkpoint, a start writes to no segment.
#[test]
pub(super) fn rule_7_start_after_a_full_checkpoint_writes_no_segment() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 40, 1);
    flush_by_sync(&store, &mut log);
    drop((store, log));
    let operations = operations_of_start(&disk);
    assert!(operations.len() > 3, "a start creates a new journal: {operations:?}");
    let changes = |operation: &&Operation| {
        let is_change = matches!(operation.kind, OperationKind::Write | OperationKind::SetLength);
        is_change && operation.path.starts_with("/data/logs")
    };
    assert_eq!(operations.iter().find(changes), None);
}

/// Returns the disk operations of a start.
fn operations_of_start(disk: &SimDisk) -> Vec<Operation> {
    let stopped_at = |operation: u64| {
        let stopped = disk.after_kill();
        stopped.stop_at(operation);
        drop(open(&stopped, 6));
        stopped.stopped_at()
    };
    (1..).map_while(stopped_at).collect()
}

/// Flushes a log in `flush.mode=os`: journals its truncations but not its entries.
fn flush_without_entries(store: &Store, log: &mut Log) {
    let mut changes = log.take_changes();
    changes.retain(|change| !matches!(change, Change::Append(_)));
    store.write_journal(&[LogChanges { log: log.id(), changes }]).unwrap();
}

/// In `flush.mode=os` a log is truncated, and the record of that said that the entry before it was durable. After a
/// power cut that entry may be missing, which this mode allows. The log was taken for damaged and went offline.
#[test]
pub(super) fn rule_13_truncation_does_not_make_unjournalled_entries_durable() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 30, 4);
    append_internal(&mut log, FrameKind::Roll, 4);
    fill_to(&mut log, 60, 4);
    truncate_at(&mut log, 50);
    flush_without_entries(&store, &mut log);
    vote(&store, &log, 5, 1);
    let mut found = std::collections::BTreeSet::new();
    for seed in 0..CUTS {
        let (_, log, state) = reopen(&disk.after_power_cut(seed));
        assert_eq!(state.term, 5, "the hard state is journalled in every mode");
        assert!(log.last().index.0 < 50, "power cut {seed}: {:?}", log.last());
        found.insert(log.last().index);
    }
    assert!(found.len() > 3, "the power cuts should have different results: {found:?}");
    let (_, log, _) = reopen(&disk.after_kill());
    assert_eq!(runs(&log), [(4, 1, 49)]);
}

/// An index file belonged to other entries and covered bytes above the checkpoint. The start ignored it and read the
/// segment instead. Later the checkpoint had moved past it, and the next start trusted its terms.
#[test]
fn rejected_index_is_deleted() {
    let (other, store, mut log) = fresh("t");
    fill_to(&mut log, 4, 1);
    append_internal(&mut log, FrameKind::Roll, 1);
    flush_by_sync(&store, &mut log);
    let files = crate::common::files(&other, "/data/logs");
    let (path, index) = files.into_iter().find(|(path, _)| path.extension() == Some("index".as_ref())).unwrap();

    let (disk, _store, mut log) = fresh("t");
    fill_to(&mut log, 4, 2);
    let file = disk.open(&path, OpenMode::CreateNew).unwrap();
    file.write_at(&[&index], 0).unwrap();
    let mut image = disk;
    for seed in 2..5 {
        image = image.after_kill();
        let (_, log, _) = only(open(&image, seed).unwrap());
        assert_eq!(runs(&log), [(2, 1, 4)]);
        assert_eq!(log.term_at(Index(4)).map(|term| term.0), Some(2));
    }
}
