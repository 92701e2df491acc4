//! Rule 1: whatever follows bytes that replay has changed belongs to another history.

use super::*;

/// A follower has journalled 50..60 of term 4. A leader of term 6 sends 50..70. The follower truncates its log and
/// writes the new entries to the page cache, and the process is killed before the flush. Replay restores 50..60 of term
/// 4. The rest, 61..70, looks contiguous with a rising term. If it were kept, the log would match the leader at 70, and
/// the replica would have wrong records forever.
#[test]
pub(super) fn rule_1_entries_after_replayed_bytes_are_truncated() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 60, 4);
    flush(&store, &mut log);
    truncate_at(&mut log, 50);
    fill_to(&mut log, 70, 6);
    let (_, log, _) = reopen(&disk.after_kill());
    assert_eq!(runs(&log), [(4, 1, 60)]);
    for seed in 0..CUTS {
        let (_, log, _) = reopen(&disk.after_power_cut(seed));
        assert_eq!(runs(&log), [(4, 1, 60)], "power cut {seed}");
    }
}

/// A killed follower's unflushed entries of a new leader continue in further segments. Replay has to delete these too,
/// newest first.
#[test]
pub(super) fn rule_1_segments_after_replayed_bytes_are_deleted() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 60, 4);
    flush(&store, &mut log);
    truncate_at(&mut log, 50);
    for to in [60, 65, 70] {
        fill_to(&mut log, to, 6);
        append_internal(&mut log, FrameKind::Roll, 6);
    }
    for image in (0..CUTS).map(|seed| disk.after_power_cut(seed)).chain([disk.after_kill()]) {
        let (_, log, _) = reopen(&image);
        assert_eq!(runs(&log), [(4, 1, 60)]);
        assert_eq!(log.segments().len(), 1);
    }
}

/// After a power cut, the file holds 50..60 of term 4 and an unflushed tail up to 80. Entries 50..52 of term 6 are
/// flushed, but the truncation never reaches the disk. Old entries of a lower term follow the new ones.
#[test]
pub(super) fn rule_1_old_entries_after_newer_ones_are_truncated() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 60, 4);
    flush(&store, &mut log);
    fill_to(&mut log, 80, 4);
    log.take_changes();
    truncate_at(&mut log, 50);
    fill_to(&mut log, 52, 6);
    flush(&store, &mut log);
    for image in (0..CUTS).map(|seed| disk.after_power_cut(seed)).chain([disk.after_kill()]) {
        let (_, log, _) = reopen(&image);
        assert_eq!(runs(&log), [(4, 1, 49), (6, 50, 52)]);
    }
}

/// Replay writes before it truncates, and is interrupted in between. The second replay would find its bytes in place
/// and keep the wrong entries after them.
#[test]
pub(super) fn rule_1_interrupted_replay_truncates_again() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 60, 4);
    flush(&store, &mut log);
    truncate_at(&mut log, 50);
    fill_to(&mut log, 70, 6);
    let image = disk.after_kill();
    let mut stops = 0;
    loop {
        let stopped = image.after_kill();
        stopped.stop_at(stops + 1);
        if open(&stopped, 3).is_ok() {
            break;
        }
        stops += 1;
        for again in [stopped.after_kill(), stopped.after_power_cut(stops)] {
            let (_, log, _) = reopen(&again);
            assert_eq!(runs(&log), [(4, 1, 60)], "stopped at {stops}");
        }
    }
    assert!(stops > 8, "recovery does something: {stops}");
}

/// The journal holds a roll, the first entry of its segment. A new leader's entries replace it: the segment is deleted,
/// and they go into the segment before. The process is killed before the flush. Replay restores the segment, but the
/// entries before it now belong to another history, and the log counted as damaged. So such a truncation must be
/// journalled first.
#[test]
pub(super) fn rule_1_removal_of_a_whole_segment_waits_for_its_record() {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 20, 4);
    append_internal(&mut log, FrameKind::Roll, 4);
    flush(&store, &mut log);
    let plan = log.plan_truncation(Index(21)).unwrap();
    if plan.waits_for_record {
        store.write_journal(&[LogChanges { log: log.id(), changes: vec![plan.change()] }]).unwrap();
    }
    assert!(log.truncate(&plan).unwrap());
    fill_to(&mut log, 25, 6);
    for image in (0..CUTS).map(|seed| disk.after_power_cut(seed)).chain([disk.after_kill()]) {
        let (_, log, _) = reopen(&image);
        let runs = runs(&log);
        assert_eq!(runs[0], (4, 1, 20));
        assert!(runs.get(1).is_none_or(|next| next.0 == 6 && next.1 == 21), "{runs:?}");
    }
}
