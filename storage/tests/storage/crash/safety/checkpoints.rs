//! Rule 4: a synced segment is a checkpoint, and a truncation below a checkpoint waits for its record.

use super::*;

/// The journal holds 41..60 of term 4. Entries 50..200 of term 6 are flushed by syncing the segment. If that sync were
/// no checkpoint, replaying the old record would overwrite the only copy of 50..60 of term 6.
#[test]
pub(super) fn rule_4_synced_segment_is_a_checkpoint() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 40, 4);
    flush_by_sync(&store, &mut log);
    fill_to(&mut log, 60, 4);
    flush(&store, &mut log);
    truncate_at(&mut log, 50);
    fill_to(&mut log, 120, 6);
    append_internal(&mut log, FrameKind::Roll, 6);
    fill_to(&mut log, 200, 6);
    flush_by_sync(&store, &mut log);
    for image in (0..CUTS).map(|seed| disk.after_power_cut(seed)).chain([disk.after_kill()]) {
        let (_, log, _) = reopen(&image);
        assert_eq!(runs(&log), [(4, 1, 49), (6, 50, 200)]);
    }
}

/// The log is truncated below its checkpoint, and the process is killed before the truncation is journalled. A healthy
/// node would then take its own shorter file for damage. So the truncation waits for its record. If the record is
/// durable and the truncation was not carried out, recovery does that.
#[test]
pub(super) fn rule_4_truncation_below_the_checkpoint_waits_for_its_record() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 60, 4);
    flush_by_sync(&store, &mut log);
    let plan = log.plan_truncation(Index(50)).unwrap();
    assert!(plan.waits_for_record);
    let (_, kept, _) = reopen(&disk.after_kill());
    assert_eq!(runs(&kept), [(4, 1, 60)]);
    store.write_journal(&[LogChanges { log: log.id(), changes: vec![plan.change()] }]).unwrap();
    for image in [disk.after_power_cut(1), disk.after_kill()] {
        let (_, cut, _) = reopen(&image);
        assert_eq!(runs(&cut), [(4, 1, 49)]);
    }
    assert!(log.truncate(&plan).unwrap());
    fill_to(&mut log, 55, 6);
    flush(&store, &mut log);
    for seed in 0..CUTS {
        let (_, log, _) = reopen(&disk.after_power_cut(seed));
        assert_eq!(runs(&log), [(4, 1, 49), (6, 50, 55)], "power cut {seed}");
    }
}

/// Maintenance syncs a log but journals the checkpoint late. Meanwhile new entries are flushed, or the log is
/// truncated. The late checkpoint must neither drop the new entries nor make the removed ones count as durable.
#[test]
pub(super) fn rule_4_late_checkpoint_does_not_cover_newer_changes() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 40, 4);
    flush(&store, &mut log);
    let late = log.handle().sync().unwrap();
    let one = log.id();
    let journal_late = || {
        store.write_journal(&[LogChanges { log: one, changes: vec![Change::Checkpoint(late)] }]).unwrap();
    };
    fill_to(&mut log, 60, 4);
    let changes = log.take_changes();
    store.write_journal(&[LogChanges { log: log.id(), changes }]).unwrap();
    journal_late();
    for seed in 0..CUTS {
        let (_, log, _) = reopen(&disk.after_power_cut(seed));
        assert_eq!(runs(&log), [(4, 1, 60)], "power cut {seed}");
    }
    let plan = log.plan_truncation(Index(30)).unwrap();
    store.write_journal(&[LogChanges { log: log.id(), changes: vec![plan.change()] }]).unwrap();
    journal_late();
    assert!(log.truncate(&plan).unwrap());
    for image in (0..CUTS).map(|seed| disk.after_power_cut(seed)).chain([disk.after_kill()]) {
        let (_, log, _) = reopen(&image);
        assert_eq!(runs(&log), [(4, 1, 29)]);
    }
}

/// A truncation removes a whole segment. A sync follows, and with its checkpoint the truncation's record is no longer
/// needed. If the sync left out the directory, a power cut would bring back the segment's name and the removed entries.
#[test]
pub(super) fn rule_4_checkpoint_after_a_truncation_covers_the_directory() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 20, 4);
    append_internal(&mut log, FrameKind::Roll, 4);
    fill_to(&mut log, 30, 4);
    flush_by_sync(&store, &mut log);
    let plan = log.plan_truncation(Index(21)).unwrap();
    store.write_journal(&[LogChanges { log: log.id(), changes: vec![plan.change()] }]).unwrap();
    assert!(log.truncate(&plan).unwrap());
    flush_by_sync(&store, &mut log);
    for image in (0..CUTS).map(|seed| disk.after_power_cut(seed)).chain([disk.after_kill()]) {
        let (_, log, _) = reopen(&image);
        assert_eq!(runs(&log), [(4, 1, 20)]);
    }
}

/// A truncation was planned above the checkpoint, but then a sync moved the checkpoint.
#[test]
pub(super) fn rule_4_truncation_planned_before_a_checkpoint_is_rejected() {
    let (_, _, mut log) = fresh("one");
    fill_to(&mut log, 60, 4);
    let plan = log.plan_truncation(Index(50)).unwrap();
    assert!(!plan.waits_for_record);
    log.handle().sync().unwrap();
    assert!(!log.truncate(&plan).unwrap());
    assert_eq!(runs(&log), [(4, 1, 60)]);
    assert!(log.plan_truncation(Index(50)).unwrap().waits_for_record);
}

/// A sealed segment was truncated and written again, and a sync made it a checkpoint. An index from before the
/// truncation would be below that checkpoint, so the next start would trust its terms and positions, which are wrong
/// now.
#[test]
pub(super) fn rule_4_truncation_deletes_the_index() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 60, 1);
    append_internal(&mut log, FrameKind::Roll, 1);
    flush_by_sync(&store, &mut log);
    let plan = log.plan_truncation(Index(50)).unwrap();
    store.write_journal(&[LogChanges { log: log.id(), changes: vec![plan.change()] }]).unwrap();
    assert!(log.truncate(&plan).unwrap());
    fill_to(&mut log, 80, 2);
    flush_by_sync(&store, &mut log);
    let (_, log, _) = reopen(&disk.after_kill());
    assert_eq!(runs(&log), [(1, 1, 49), (2, 50, 80)]);
    assert_eq!(log.term_at(Index(55)).map(|term| term.0), Some(2));
}
