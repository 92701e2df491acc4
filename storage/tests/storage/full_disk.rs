//! A store on a full or nearly full disk: it keeps flushed entries, continues to work, and can be opened again.

use std::path::Path;

use highwater_storage::disk::sim::SimDisk;
use highwater_storage::disk::{Disk, OpenMode};
use highwater_storage::entry::FrameKind;
use highwater_storage::error::StorageError;
use highwater_storage::journal::record::LogChanges;
use highwater_storage::log::Snapshot;
use highwater_storage::store::Options;

use crate::common::{
    self, append_batch, append_internal, assert_same, batch, entries, flush, fresh, next, only, open, open_with,
    small_options,
};

const VOLUME: u64 = 40 << 20;
const FLOOR: u64 = 1 << 20;

/// Options with the default length of journal files. A single one is longer than the volume.
fn default_journal() -> Options {
    Options {
        journal_file_bytes: Options::default().journal_file_bytes,
        free_space_floor_bytes: FLOOR,
        ..small_options()
    }
}

/// A full disk causes an error but loses neither flushed entries nor the log.
#[test]
fn full_disk_loses_nothing() {
    let (disk, store, mut log) = fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    let used = store.check_space();
    assert!(used.is_enough());
    disk.set_capacity(400_000);
    let mut flushed = log.last();
    let error = loop {
        let (at, offset) = next(&log, 1);
        if let Err(error) = log.append(&[batch(at, offset, 1, 5_000, 0)]) {
            break error;
        }
        let changes = log.take_changes();
        if let Err(error) = store.write_journal(&[LogChanges { log: log.id(), changes }]) {
            break error;
        }
        flushed = log.last();
    };
    let StorageError::Io { action, path, source } = &error else { panic!("{error}") };
    assert_eq!((*action, source.kind()), ("write", std::io::ErrorKind::StorageFull));
    assert!(error.to_string().starts_with(&format!("cannot write {}", path.display())), "{error}");
    for seed in 0..20 {
        let (_, log, _) = only(open(&disk.after_power_cut(seed), 7).unwrap());
        assert!(log.last() >= flushed, "power cut {seed}: {:?} of {flushed:?}", log.last());
    }
}

/// The store reports too little free space before the disk is full.
#[test]
fn too_little_free_space_is_reported() {
    let disk = SimDisk::new();
    disk.set_capacity(200_000);
    let options = Options { free_space_floor_bytes: 100_000, ..small_options() };
    let store = open_with(&disk, 1, options).unwrap().store;
    let mut log = store.create_log("one", &Snapshot::default()).unwrap();
    assert!(store.check_space().is_enough());
    append_internal(&mut log, FrameKind::Noop, 1);
    while disk.space(Path::new("/")).unwrap().free > 100_000 {
        append_batch(&mut log, 1, 1, 5_000, 0);
    }
    assert!(!store.check_space().is_enough(), "appended bytes count before the next measurement");
    store.maintain().unwrap();
    let report = store.check_space();
    assert!(!report.is_enough() && report.free < 100_000 && report.floor == 100_000, "{report:?}");
}

/// A spare journal file used up all free space, and that ended the process.
#[test]
fn journal_leaves_room_on_a_small_volume() {
    let disk = SimDisk::new();
    disk.set_capacity(VOLUME);
    let store = open_with(&disk, 1, default_journal()).unwrap().store;
    let mut log = store.create_log("one", &Snapshot::default()).unwrap();
    append_internal(&mut log, FrameKind::Noop, 1);
    while store.check_space().is_enough() {
        append_batch(&mut log, 1, 1, 100_000, 0);
        flush(&store, &mut log);
        store.maintain().expect("there is room for the journal");
    }
    let taken = log.segments()[0].bytes;
    assert!(taken > VOLUME / 2, "the journal uses most of the volume: only {taken} bytes for records");
    assert!(disk.space(Path::new("/")).unwrap().free >= FLOOR / 2);
    // Hard states are still written while no records are accepted.
    for term in 2..3_000 {
        common::vote(&store, &log, term, 1);
        store.maintain().expect("full files are reused");
    }
    let again = disk.after_kill();
    again.set_capacity(VOLUME);
    let (_, found, hard_state) = only(open_with(&again, 2, default_journal()).unwrap());
    assert_eq!((found.last(), hard_state.term), (log.last(), 2_999));
}

/// The first release left half a journal file on such a volume, and no free byte for the next start.
#[test]
fn start_on_a_full_disk_reuses_a_journal_file() {
    let (disk, store, mut log) = fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    append_batch(&mut log, 1, 3, 1_000, 0);
    flush(&store, &mut log);
    let disk = disk.after_kill();
    let half = disk.open(Path::new("/data/journal/0000000077.journal"), OpenMode::CreateNew).unwrap();
    half.write_at(&[&vec![0; 200_000]], 0).unwrap();
    disk.set_capacity(u64::MAX / 2 - disk.space(Path::new("/")).unwrap().free);
    for seed in 2..5 {
        let (store, found, _) = only(open(&disk, seed).expect("the store opens without free space"));
        assert_same(&entries(&found), &entries(&log), "all entries");
        common::vote(&store, &found, seed, 1);
    }
    assert!(disk.space(Path::new("/")).unwrap().free > 100_000, "the file is shortened to the usual length");
}
