//! A log that cannot be opened does not affect the others and loses nothing. Once its directory is readable again, it
//! is complete, whatever was written in the meantime.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use highwater_protocol::ids::{Index, Offset};
use highwater_storage::disk::os::OsDisk;
use highwater_storage::disk::sim::SimDisk;
use highwater_storage::disk::{Disk, OpenMode};
use highwater_storage::entry::{FrameKind, LogEntry, internal_frame};
use highwater_storage::journal::record::{Change, HardState, LogChanges, LogId};
use highwater_storage::log::{Log, Snapshot};
use highwater_storage::store::{OpenedLog, OpenedStore, Store};

use crate::common::{
    self, append_batch, append_internal, assert_same, content, entries, flush, next, open, small_options, vote,
};

const SEGMENT: &str = "/data/logs/two/00000000000000000000.log";

/// Creates three logs whose entries are only in the journal. The second one's segment is empty after a power cut.
fn three_logs() -> (SimDisk, Vec<LogEntry>) {
    let disk = SimDisk::new();
    let store = open(&disk, 1).unwrap().store;
    let mut written = Vec::new();
    for name in ["one", "two", "three"] {
        let mut log = store.create_log(name, &Snapshot::default()).unwrap();
        append_internal(&mut log, FrameKind::Noop, 3);
        flush(&store, &mut log);
        vote(&store, &log, 3, 7);
        append_batch(&mut log, 3, 4, 200, 0);
        flush(&store, &mut log);
        if name == "two" {
            written = entries(&log);
        }
    }
    let image = disk.after_kill();
    image.open(Path::new(SEGMENT), OpenMode::ReadWrite).unwrap().set_len(0).unwrap();
    (image, written)
}

fn named<'a>(opened: &'a OpenedStore, name: &str) -> Option<&'a OpenedLog> {
    opened.logs.iter().find(|found| found.log.name() == name)
}

fn check_whole(found: &OpenedLog, written: &[LogEntry], case: &str) {
    assert_eq!(found.damage, None, "{case}");
    assert_same(&entries(&found.log), written, case);
    assert_eq!(found.hard_state, HardState { term: 3, vote: 7, commit: 0 }, "{case}");
}

/// Starts four times with the second log offline. Each time writes enough to reuse every journal file. Then repairs the
/// log and starts again.
fn check_offline(case: &str, spoil: impl Fn(&SimDisk), expected: &str, repair: impl Fn(&SimDisk)) {
    let (mut disk, written) = three_logs();
    spoil(&disk);
    for start in 0..4 {
        let mut opened = open(&disk, 10 + start).unwrap();
        match named(&opened, "two") {
            Some(two) => {
                let damage = two.damage.as_ref().expect(case).to_string();
                assert!(damage.contains(expected), "{case}, start {start}: {damage}");
            }
            None => assert_eq!(opened.missing, [LogId(2)], "{case}, start {start}"),
        }
        let store = std::sync::Arc::clone(&opened.store);
        for found in opened.logs.iter_mut().filter(|found| found.log.name() != "two") {
            assert_eq!(found.damage, None, "{case}, start {start}");
            assert_eq!(found.hard_state.vote, 7, "{case}, start {start}");
            write_much(&store, &mut found.log);
        }
        disk = disk.after_kill();
    }
    repair(&disk);
    let opened = open(&disk, 20).unwrap();
    assert!(opened.missing.is_empty(), "{case}");
    check_whole(named(&opened, "two").expect(case), &written, case);
}

fn write_much(store: &highwater_storage::store::Store, log: &mut Log) {
    for number in 0..40 {
        append_batch(log, 3, 1, 3_000, number);
        flush(store, log);
        store.maintain().unwrap();
    }
}

#[test]
fn log_with_an_unreadable_id_is_offline_until_it_is_repaired() {
    let meta = Path::new("/data/logs/two/log.meta");
    let flip = |disk: &SimDisk| disk.flip_bit(meta, 12);
    check_offline("a flipped bit", flip, "log.meta is damaged", flip);
    let (aside, there) = (PathBuf::from("/data/aside"), meta.to_owned());
    check_offline(
        "no log.meta",
        |disk| disk.rename(&there, &aside).unwrap(),
        "restore it",
        |disk| disk.rename(&aside, &there).unwrap(),
    );
}

#[test]
fn log_with_a_missing_directory_is_offline_until_it_is_back() {
    let (there, aside) = (Path::new("/data/logs/two"), Path::new("/data/aside"));
    check_offline(
        "moved away",
        |disk| disk.rename(there, aside).unwrap(),
        "",
        |disk| disk.rename(aside, there).unwrap(),
    );
}

#[test]
fn log_that_is_gone_for_good_can_be_forgotten() {
    let (disk, _) = three_logs();
    disk.rename(Path::new("/data/logs/two"), Path::new("/data/aside")).unwrap();
    let opened = open(&disk, 2).unwrap();
    opened.store.forget(&opened.missing).unwrap();
    assert!(open(&disk.after_kill(), 3).unwrap().missing.is_empty());
}

/// A log was deleted during a sync, and the sync's checkpoint was journalled after the deletion. Once that journal file
/// was reused, the journal knew a log without a directory.
#[test]
fn late_checkpoint_does_not_restore_a_deleted_log() {
    let disk = SimDisk::new();
    let store = open(&disk, 1).unwrap().store;
    let mut gone = store.create_log("gone", &Snapshot::default()).unwrap();
    append_internal(&mut gone, FrameKind::Noop, 3);
    flush(&store, &mut gone);
    let mut other = store.create_log("other", &Snapshot::default()).unwrap();
    append_internal(&mut other, FrameKind::Noop, 3);
    let checkpoint = gone.handle().sync().unwrap();
    store.delete_log(gone.id()).unwrap();
    store.write_journal(&[LogChanges { log: gone.id(), changes: vec![Change::Checkpoint(checkpoint)] }]).unwrap();
    write_much(&store, &mut other);
    let opened = open(&disk.after_kill(), 2).unwrap();
    assert!(opened.missing.is_empty(), "{:?}", opened.missing);
}

/// The disk fails while one log is recovered. Its journalled entries must still be in the new journal.
#[test]
fn log_that_fails_to_recover_keeps_its_journal_entries() {
    let (disk, written) = three_logs();
    disk.fail_sync_of("/two/");
    let opened = open(&disk, 2).unwrap();
    let damage = named(&opened, "two").unwrap().damage.as_ref().unwrap().to_string();
    assert!(damage.contains("cannot sync"), "{damage}");
    assert!(opened.logs.iter().all(|found| found.damage.is_some() == (found.log.name() == "two")));
    drop(opened);
    for seed in 0..50 {
        let image = disk.after_power_cut(seed);
        let opened = open(&image, 3).unwrap();
        check_whole(named(&opened, "two").unwrap(), &written, &format!("power cut {seed}"));
    }
}

/// The bytes of a damaged log were never counted as unsynced, but its deletion subtracted them. The count wrapped around, and the
/// node read no more requests.
#[test]
fn deleting_a_damaged_log_leaves_no_unsynced_bytes() {
    let disk = SimDisk::new();
    let store = open(&disk, 1).unwrap().store;
    let mut log = store.create_log("two", &Snapshot::default()).unwrap();
    append_internal(&mut log, FrameKind::Noop, 3);
    append_batch(&mut log, 3, 4, 200, 0);
    flush(&store, &mut log);
    let checkpoint = log.handle().sync().unwrap();
    store.write_journal(&[LogChanges { log: log.id(), changes: vec![Change::Checkpoint(checkpoint)] }]).unwrap();

    let image = disk.after_kill();
    let file = image.open(Path::new(SEGMENT), OpenMode::ReadWrite).unwrap();
    file.set_len(file.length().unwrap() - 20).unwrap();
    let opened = open(&image, 2).unwrap();
    let two = named(&opened, "two").unwrap();
    assert!(two.damage.is_some());

    opened.store.delete_log(two.log.id()).unwrap();
    assert_eq!(opened.store.unsynced_bytes(), 0);
}

/// After a downgrade, the last frame has a version that this one does not know. It was removed as if it were torn.
#[test]
fn frame_of_a_newer_version_is_not_truncated() {
    for (place, number, expected) in [(21, 2, "a frame of unknown version 2"), (22, 9, "a frame of unknown kind 9")] {
        let disk = SimDisk::new();
        let store = open(&disk, 1).unwrap().store;
        let mut log = store.create_log("two", &Snapshot::default()).unwrap();
        append_internal(&mut log, FrameKind::Noop, 3);
        flush(&store, &mut log);
        let (id, offset) = next(&log, 3);
        let mut frame = internal_frame(FrameKind::Command, id, offset, b"of tomorrow").to_vec();
        frame[place] = number;
        let crc = crc32fast::hash(&[&frame[..17], &frame[21..]].concat()).to_be_bytes();
        frame[17..21].copy_from_slice(&crc);
        let file = disk.open(Path::new(SEGMENT), OpenMode::ReadWrite).unwrap();
        file.write_at(&[&frame], file.length().unwrap()).unwrap();
        let before = content(&disk, Path::new(SEGMENT));
        let opened = open(&disk, 2).unwrap();
        let damage = named(&opened, "two").unwrap().damage.as_ref().unwrap().to_string();
        assert!(damage.contains(expected), "{damage}");
        assert_eq!(content(&disk, Path::new(SEGMENT)), before);

        let torn = disk.after_kill();
        torn.flip_bit(Path::new(SEGMENT), before.len() - 1);
        let opened = open(&torn, 2).unwrap();
        let two = named(&opened, "two").unwrap();
        assert_eq!((two.damage.as_ref(), two.log.last().index), (None, Index(1)), "a torn frame is removed");
    }
}

#[test]
fn copy_of_a_log_is_reported_and_can_be_deleted_without_harm_to_the_log() {
    let (disk, written) = three_logs();
    disk.create_dir(Path::new("/data/logs/zwei")).unwrap();
    for name in ["log.meta", "00000000000000000000.snapshot"] {
        let bytes = content(&disk, &Path::new("/data/logs/two").join(name));
        let copy = disk.open(&Path::new("/data/logs/zwei").join(name), OpenMode::CreateNew).unwrap();
        copy.write_at(&[&bytes], 0).unwrap();
    }
    let opened = open(&disk, 2).unwrap();
    check_whole(named(&opened, "two").unwrap(), &written, "beside its copy");
    let copy = named(&opened, "zwei").unwrap();
    let damage = copy.damage.as_ref().unwrap().to_string();
    assert!(damage.contains("the directory two has the same log id 2"), "{damage}");

    opened.store.delete_log(copy.log.id()).unwrap();
    drop(opened);
    let opened = open(&disk, 3).unwrap();
    check_whole(named(&opened, "two").unwrap(), &written, "its copy was removed");
    assert!(named(&opened, "zwei").is_none());
}

/// Several logs are created in parallel on the real disk. If one of them fails, the others exist after a restart, with
/// their first snapshots.
#[test]
fn failure_to_create_one_log_does_not_affect_the_others() {
    let dir = tempfile::tempdir().unwrap();
    let start = || Store::open(Arc::new(OsDisk), dir.path(), small_options(), &mut || 1).unwrap();
    let store = start().store;
    let in_the_way = dir.path().join("logs").join("log-7");
    std::fs::create_dir(&in_the_way).unwrap();
    std::fs::write(in_the_way.join("somebody's"), "").unwrap();
    let first = |number| Snapshot { next_offset: Offset(number), ..Snapshot::default() };
    let new = (0..50).map(|number| (format!("log-{number}"), first(number))).collect();

    let made = store.create_logs(&new);

    assert_eq!(made.keys().collect::<Vec<_>>(), new.keys().collect::<Vec<_>>());
    let failed: Vec<_> = made.iter().filter_map(|(name, log)| Some((name, log.as_ref().err()?.to_string()))).collect();
    assert_eq!(failed.len(), 1, "{failed:?}");
    assert!(failed[0].0 == "log-7" && failed[0].1.contains("log-7"), "{failed:?}");
    drop((made, store));
    std::fs::remove_dir_all(&in_the_way).unwrap();
    let found: BTreeMap<_, _> =
        start().logs.into_iter().map(|one| (one.log.name().to_owned(), one.log.next_offset())).collect();
    let expected = new.into_iter().filter(|(name, _)| name != "log-7");
    assert_eq!(found, expected.map(|(name, first)| (name, first.next_offset)).collect());
}

/// Maintenance syncs the logs that keep journal files from being reused. One of them is deleted in the meantime, and
/// nothing of it may remain.
#[test]
fn log_deleted_during_maintenance_leaves_nothing_behind() {
    let disk = SimDisk::new();
    let store = open(&disk, 1).unwrap().store;
    std::thread::scope(|scope| {
        let churn = scope.spawn(|| {
            for number in 0..400 {
                let mut log = store.create_log(&format!("log-{number}"), &Snapshot::default()).unwrap();
                append_internal(&mut log, FrameKind::Noop, 1);
                append_batch(&mut log, 1, 4, 4_000, 0);
                flush(&store, &mut log);
                store.delete_log(log.id()).unwrap();
            }
        });
        while !churn.is_finished() {
            store.maintain().unwrap();
        }
    });
    assert_eq!(open(&disk.after_kill(), 2).unwrap().missing, []);
}

/// A start after a clean stop replayed everything since the last checkpoint.
#[test]
fn nothing_is_replayed_after_all_logs_got_a_checkpoint() {
    let (disk, written) = three_logs();
    let mut opened = open(&disk, 2).unwrap();
    for found in opened.logs.iter_mut().filter(|found| found.log.name() != "two") {
        for number in 0..10 {
            append_batch(&mut found.log, 3, 1, 3_000, number);
            flush(&opened.store, &mut found.log);
        }
    }
    let to_replay = || {
        let disk: Arc<dyn Disk> = Arc::new(disk.after_kill());
        let replay = highwater_storage::journal::replay(&disk, Path::new("/data/journal")).unwrap();
        replay.logs.values().map(|log| log.changes.count()).sum::<usize>()
    };
    assert_eq!(to_replay(), 20);
    assert!(opened.store.checkpoint_all().unwrap().is_empty());
    assert_eq!(to_replay(), 0);
    for seed in 0..20 {
        let after = open(&disk.after_power_cut(seed), 3).unwrap();
        check_whole(named(&after, "two").unwrap(), &written, "after a clean stop");
        assert_eq!(named(&after, "one").unwrap().log.last().index, Index(12));
    }
}

/// The appends of one record are read together. A later checkpoint covers the first ones, whose bytes must not be written
/// again, and the hard states between them are no appends.
#[test]
fn checkpoint_covers_part_of_a_record() {
    let (disk, store, mut log) = common::fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    let (mut changes, mut checkpoint) = (Vec::new(), None);
    for number in 0..5 {
        append_batch(&mut log, 1, 1, 100, 0);
        changes.extend(log.take_changes());
        changes.push(Change::HardState(HardState { term: 1, vote: 0, commit: number }));
        checkpoint = checkpoint.or((number == 1).then(|| log.handle().sync().unwrap()));
    }
    for changes in [changes, vec![Change::Checkpoint(checkpoint.unwrap())]] {
        store.write_journal(&[LogChanges { log: log.id(), changes }]).unwrap();
    }
    let image: Arc<dyn Disk> = Arc::new(disk.after_kill());
    let replay = highwater_storage::journal::replay(&image, Path::new("/data/journal")).unwrap();
    assert_eq!(replay.logs[&log.id()].changes.count(), 3);
    for seed in 0..20 {
        let (_, recovered, _) = common::only(open(&disk.after_power_cut(seed), 2).unwrap());
        assert_same(&entries(&recovered), &entries(&log), "after a power cut");
    }
}
