//! Rule 5: reusing a journal file must not lose anything that is still needed.

use super::*;

/// The vote of an idle partition is only in a journal file that is about to be reused. Without the vote, the node could
/// vote again in the same term after a restart.
#[test]
pub(super) fn rule_5_idle_partition_keeps_its_vote() {
    let (disk, store, log) = fresh("idle");
    vote(&store, &log, 7, 3);
    let mut busy = store.create_log("busy", &Snapshot::default()).unwrap();
    let mut most = 0;
    for round in 1..200 {
        fill_to(&mut busy, 10 * round, 1);
        flush(&store, &mut busy);
        store.maintain().unwrap();
        most = most.max(journal_files(&disk).len());
    }
    assert!(most < 10, "{most} journal files");
    for seed in 0..20 {
        let opened = open(&disk.after_power_cut(seed), 4).unwrap();
        let idle = opened.logs.iter().find(|found| found.log.name() == "idle").unwrap();
        assert_eq!(idle.hard_state, HardState { term: 7, vote: 3, commit: 0 });
    }
}

/// A truncation is only in a journal file that is about to be reused. Without it, the next start would take the shorter
/// segment for damage.
#[test]
pub(super) fn rule_5_truncation_stays_journalled_until_a_sync_covers_it() {
    let (disk, store, mut log) = fresh("idle");
    fill_to(&mut log, 60, 4);
    flush_by_sync(&store, &mut log);
    let plan = log.plan_truncation(Index(50)).unwrap();
    store.write_journal(&[LogChanges { log: log.id(), changes: vec![plan.change()] }]).unwrap();
    assert!(log.truncate(&plan).unwrap());
    let mut busy = store.create_log("busy", &Snapshot::default()).unwrap();
    for round in 1..60 {
        fill_to(&mut busy, 10 * round, 1);
        flush(&store, &mut busy);
        store.maintain().unwrap();
        let opened = open(&disk.after_power_cut(round), 4).unwrap();
        let idle = opened.logs.iter().find(|found| found.log.name() == "idle").unwrap();
        assert_eq!(idle.damage, None, "round {round}");
        assert_eq!(runs(&idle.log), [(4, 1, 49)], "round {round}");
    }
}

/// A log is truncated and continues in a new segment, and the segment before that is trimmed. The journal still holds
/// appends into the trimmed segment, and the truncations after them. Replay would create the file again, without its
/// first entries, and everything after that gap would be lost.
#[test]
pub(super) fn rule_5_segment_needed_by_the_journal_is_not_trimmed() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 10, 1);
    flush_by_sync(&store, &mut log);
    fill_to(&mut log, 20, 1);
    flush(&store, &mut log);
    truncate_at(&mut log, 11);
    append_internal(&mut log, FrameKind::Roll, 2);
    fill_to(&mut log, 15, 2);
    flush(&store, &mut log);
    crate::common::save_snapshot(&log, Index(11));
    assert_eq!(log.trim(log.next_offset(), Index(11)).unwrap(), []);
    flush_by_sync(&store, &mut log);
    assert_eq!(log.trim(log.next_offset(), Index(11)).unwrap().len(), 1);
    for image in (0..CUTS).map(|seed| disk.after_power_cut(seed)).chain([disk.after_kill()]) {
        let (_, log, _) = reopen(&image);
        assert_eq!(runs(&log), [(2, 11, 15)]);
    }
}

/// Journal files fill up without any checkpoint, so none can be reused. The store must report that it accepts no more
/// records, and accept them again after maintenance, with no more files than before.
#[test]
pub(super) fn rule_5_full_files_are_limited_and_freed_by_maintenance() {
    let (disk, store, mut log) = fresh("one");
    let mut flushes = 0;
    while !store.above_unsynced_limit() {
        let to = log.last().index.0 + 20;
        fill_to(&mut log, to, 1);
        flush(&store, &mut log);
        flushes += 1;
        assert!(flushes < 200, "the limit is never reached");
    }
    let (_, whole, _) = reopen(&disk.after_power_cut(9));
    assert_eq!(whole.last(), log.last());
    for _ in 0..3 {
        assert_eq!(store.maintain().unwrap().len(), 0);
        let to = log.last().index.0 + 1;
        fill_to(&mut log, to, 1);
        flush(&store, &mut log);
    }
    assert!(!store.above_unsynced_limit());
    assert!(journal_files(&disk).len() <= 6, "{:?}", journal_files(&disk));
    let (_, whole, _) = reopen(&disk.after_power_cut(10));
    assert_eq!(whole.last(), log.last());
}

/// A log is deleted, and later the record of its deletion is overwritten. Then the power fails. If the directory's
/// names were never synced, the log is back.
#[test]
pub(super) fn rule_5_deleted_log_does_not_come_back() {
    let (disk, store, mut log) = fresh("one");
    let removed = store.create_log("two", &Snapshot::default()).unwrap();
    store.delete_log(removed.id()).unwrap();
    let files = journal_files(&disk);
    assert_eq!(files.len(), 1, "the record is in the only file");
    let first = records_in(&disk, &files[0])[0];
    for round in 0.. {
        assert!(round < 200, "{files:?} is never reused");
        let to = log.last().index.0 + 20;
        fill_to(&mut log, to, 1);
        flush(&store, &mut log);
        store.maintain().unwrap();
        if records_in(&disk, &files[0])[0] != first {
            break;
        }
    }
    for (number, image) in disk.power_cuts(40, 1).images.iter().enumerate() {
        let logs = open(image, 2).unwrap().logs;
        let found: Vec<&str> = logs.iter().map(|one| one.log.name()).collect();
        assert_eq!(found, ["one"], "image {number}");
    }
}

/// Closing a descriptor with unsynced bytes loses a write-back error: a sync of the reopened file succeeds. A second
/// fsync after a failed one succeeds too. Neither may lead to a checkpoint.
#[test]
pub(super) fn rule_5_failed_sync_is_never_retried() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 30, 1);
    let mut others: Vec<Log> =
        (0..12).map(|number| store.create_log(&format!("other-{number}"), &Snapshot::default()).unwrap()).collect();
    others.iter_mut().for_each(|other| fill_to(other, 5, 1));
    disk.fail_sync_of("/one/");
    let first = log.handle().sync().unwrap_err();
    assert!(matches!(&first, StorageError::Io { action: "sync", path, .. } if path.starts_with("/data/logs/one")));
    for _ in 0..2 {
        let error = log.handle().sync().unwrap_err().to_string();
        assert!(error.contains("log one is offline after an earlier failure: cannot sync /data/logs/one"), "{error}");
    }
    let (at, offset) = next(&log, 1);
    let entry = batch(at, offset, 1, 10, 0);
    assert!(matches!(log.append(&[entry]), Err(StorageError::Poisoned { .. })));
    assert!(
        others.iter().all(|other| other.handle().sync().is_ok()),
        "the failure of one log does not affect the others"
    );
}

/// The kernel fails to write unsynced bytes and reports that only to current descriptors. The limit for open files
/// closes this one. Without a sync before that, a sync of the reopened file would succeed, and a checkpoint would cover
/// bytes that do not exist.
#[test]
pub(super) fn rule_5_file_is_synced_before_it_is_closed() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 30, 1);
    disk.lose_writeback_of("/one/");
    let mut others: Vec<Log> =
        (0..12).map(|number| store.create_log(&format!("other-{number}"), &Snapshot::default()).unwrap()).collect();
    others.iter_mut().for_each(|other| fill_to(other, 5, 1));
    assert!(log.handle().sync().is_err());
    assert!(
        others.iter().all(|other| other.handle().sync().is_ok()),
        "the failure of one log does not affect the others"
    );
}

/// A log's segment cannot be synced, so no checkpoint will ever cover its journalled entries. Keeping the journal files
/// for it would in time stop all other partitions. Reusing them would lose acknowledged entries.
#[test]
pub(super) fn rule_5_offline_log_loses_nothing_and_blocks_no_other() {
    let (disk, store, mut bad) = fresh("one");
    let mut good = store.create_log("two", &Snapshot::default()).unwrap();
    fill_to(&mut bad, 30, 1);
    flush(&store, &mut bad);
    fill_to(&mut good, 5, 1);
    flush(&store, &mut good);
    fill_to(&mut bad, 50, 1);
    flush(&store, &mut bad);
    disk.fail_sync_of("/one/");
    assert!(bad.handle().sync().is_err());
    for round in 0..60 {
        let to = good.last().index.0 + 20;
        fill_to(&mut good, to, 1);
        flush(&store, &mut good);
        store.maintain().unwrap();
        assert!(!store.above_unsynced_limit(), "round {round}: an offline log stops the others");
    }
    assert!(journal_files(&disk).len() <= 6, "{:?}", journal_files(&disk));
    for seed in 0..CUTS {
        let opened = open(&disk.after_power_cut(seed), 2).unwrap();
        let found: Vec<_> = opened.logs.iter().map(|log| (log.damage.is_none(), runs(&log.log))).collect();
        let all_good = vec![(1, 1, good.last().index.0)];
        assert_eq!(found, [(true, vec![(1, 1, 50)]), (true, all_good)], "power cut {seed}");
    }
}

/// One checkpoint frees many files, and those beyond the spare ones are deleted. But the newest record still says that they
/// count, so a start would miss their records and take the log for damaged.
#[test]
pub(super) fn rule_5_freed_file_stays_until_a_record_says_so() {
    let (disk, store, mut log) = fresh("one");
    for last in 1..=30 {
        fill_to(&mut log, last, 4);
        flush(&store, &mut log);
    }
    assert!(store.maintain().unwrap().is_empty());
    let opened = open(&disk.after_kill(), 2).unwrap();
    assert_eq!(opened.logs[0].damage, None);
    assert_eq!(runs(&opened.logs[0].log), [(4, 1, 30)]);
}
