//! Segment transfer between two nodes: the log arrives unchanged and can continue, and files that the receiver already
//! has are not sent.

use std::path::Path;
use std::sync::Arc;

use highwater_protocol::ids::{Index, Offset, Timestamp};
use highwater_protocol::random::Random;
use highwater_storage::compaction::CompactionOptions;
use highwater_storage::disk::Disk;
use highwater_storage::disk::os::OsDisk;
use highwater_storage::disk::sim::SimDisk;
use highwater_storage::entry::{FrameKind, LogEntry};
use highwater_storage::error::StorageError;
use highwater_storage::journal::record::HardState;
use highwater_storage::log::{Log, Snapshot};
use highwater_storage::store::{OpenedStore, Store};
use highwater_storage::transfer::OutgoingTransfer;

use crate::common::{
    append_batch, append_internal, assert_same, entries, flush, fresh, only, open, roll, small_options, transfer_all,
};

const VOTE: HardState = HardState { term: 4, vote: 2, commit: 9 };

fn start(disk: &Arc<dyn Disk>, root: &Path) -> OpenedStore {
    let mut random = Random(7);
    Store::open(Arc::clone(disk), root, small_options(), &mut || random.draw()).unwrap()
}

/// Writes segments with batches of various sizes, some larger than one request, each followed by a roll.
fn write(store: &Store, log: &mut Log, segments: usize) {
    if log.last().index.0 == 0 {
        append_internal(log, FrameKind::Noop, 1);
    }
    for _ in 0..segments {
        for bytes in [40, 9_000, 300, 20_000] {
            append_batch(log, 1, 3, bytes, 1_000);
        }
        append_internal(log, FrameKind::Membership, 1);
        roll(store, log, 1);
    }
}

fn up_to_roll(log: &Log, outgoing: &OutgoingTransfer) -> Vec<LogEntry> {
    let last = outgoing.manifest().snapshot.id;
    entries(log).into_iter().filter(|entry| entry.id <= last).collect()
}

fn arrives_and_goes_on(disk: &Arc<dyn Disk>, dir: &Path) {
    let (from, to) = (dir.join("from"), dir.join("to"));
    let sender = start(disk, &from).store;
    let mut log = sender.create_log("one", &Snapshot::default()).unwrap();
    write(&sender, &mut log, 3);
    append_batch(&mut log, 2, 1, 100, 1_000);
    let receiver = start(disk, &to).store;
    let mut other = receiver.create_log("one", &Snapshot::default()).unwrap();
    append_internal(&mut other, FrameKind::Noop, 1);

    let outgoing = sender.start_sending(&log.handle()).unwrap();
    let sent = up_to_roll(&log, &outgoing);
    let mut incoming = receiver.start_receiving("one", outgoing.manifest().clone()).unwrap();
    assert_eq!(transfer_all(&outgoing, &mut incoming, 4_096), [0, 1, 2, 3]);
    let mut taken = receiver.install_received(incoming, VOTE).unwrap();
    outgoing.unpin().unwrap();

    assert_eq!((taken.hard_state, &taken.damage), (VOTE, &None));
    assert_same(&entries(&taken.log), &sent, "received");
    assert_eq!(taken.log.load_snapshot(Index(u64::MAX)).unwrap(), log.load_snapshot(Index(u64::MAX)).unwrap());
    assert_eq!(taken.log.first(), log.first());
    let next = log.reader().entries(taken.log.last().index.next(), log.last().index.next(), u64::MAX).unwrap();
    taken.log.append(&next).unwrap();
    flush(&receiver, &mut taken.log);
    assert_same(&entries(&taken.log), &entries(&log), "after the received entries");
    drop((taken, receiver));
    let (_, again, state) = only(start(disk, &to));
    assert_eq!(state, VOTE);
    assert_same(&entries(&again), &entries(&log), "started again");
    let names = |dir: &Path| disk.list(&dir.join("logs/one")).unwrap();
    let segments = |dir: &Path| -> Vec<_> {
        names(dir).into_iter().filter(|file| !file.name.ends_with(".snapshot") && file.name != "cleaned").collect()
    };
    assert_eq!(segments(&to), segments(&from), "segments, indices and the log's id");
    assert_eq!(disk.list(&to.join("logs")).unwrap().len(), 1, "no leftovers");
}

#[test]
fn transferred_log_is_unchanged_and_continues() {
    let disk = SimDisk::new();
    disk.create_dir(Path::new("/nodes")).unwrap();
    arrives_and_goes_on(&(Arc::new(disk) as Arc<dyn Disk>), Path::new("/nodes"));
    let dir = tempfile::tempdir().unwrap();
    arrives_and_goes_on(&(Arc::new(OsDisk) as Arc<dyn Disk>), dir.path());
}

#[test]
fn transferred_log_without_older_segments_begins_with_the_roll() {
    let (_, sender, mut log) = fresh("one");
    write(&sender, &mut log, 2);
    let newest = log.segments().last().unwrap().base_offset;
    assert_eq!(log.trim(newest, log.last().index.next()).unwrap().len(), 2);
    let (_, receiver, _) = fresh("one");
    let outgoing = sender.start_sending(&log.handle()).unwrap();
    let mut incoming = receiver.start_receiving("one", outgoing.manifest().clone()).unwrap();
    assert_eq!(transfer_all(&outgoing, &mut incoming, 1), [0]);
    let mut taken = receiver.install_received(incoming, VOTE).unwrap().log;
    assert_eq!((taken.last(), taken.next_offset()), (log.last(), log.next_offset()));
    assert_eq!(taken.first(), Some(log.last()));
    append_batch(&mut taken, 1, 1, 100, 1_000);
    assert_eq!(taken.segments().len(), 1);
}

/// A log without any roll has only its first snapshot, so nothing else is sent.
#[test]
fn log_without_a_roll_sends_its_first_snapshot() {
    let (_, sender, mut log) = fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    let (_, receiver, _) = fresh("one");
    let outgoing = sender.start_sending(&log.handle()).unwrap();
    let incoming = receiver.start_receiving("one", outgoing.manifest().clone()).unwrap();
    assert_eq!(incoming.next_missing(), None);
    let mut taken = receiver.install_received(incoming, VOTE).unwrap().log;
    assert_eq!((taken.first(), taken.last()), (None, outgoing.manifest().snapshot.id));
    append_internal(&mut taken, FrameKind::Noop, 1);
}

#[test]
fn existing_files_are_not_sent() {
    let (_, sender, mut log) = fresh("one");
    write(&sender, &mut log, 3);
    let (disk, receiver, _) = fresh("one");
    let outgoing = sender.start_sending(&log.handle()).unwrap();
    let mut broken_off = receiver.start_receiving("one", outgoing.manifest().clone()).unwrap();
    while broken_off.next_missing() != Some((2, 0)) {
        let (file, position) = broken_off.next_missing().unwrap();
        broken_off.receive(&outgoing.read(file, position, 1_000).unwrap()).unwrap();
    }
    broken_off.receive(&outgoing.read(2, 0, 1_000).unwrap()).unwrap();
    drop(broken_off);
    write(&sender, &mut log, 1);
    let outgoing = sender.start_sending(&log.handle()).unwrap();
    let mut incoming = receiver.start_receiving("one", outgoing.manifest().clone()).unwrap();
    assert_eq!(transfer_all(&outgoing, &mut incoming, 1_000), [2, 3, 4], "two are left from an earlier attempt");
    let taken = receiver.install_received(incoming, VOTE).unwrap().log;
    drop((taken, receiver));

    let (receiver, old, _) = only(open(&disk, 3).unwrap());
    write(&sender, &mut log, 1);
    disk.flip_bit(Path::new("/data/logs/one/00000000000000000012.log"), 5_000);
    let outgoing = sender.start_sending(&log.handle()).unwrap();
    let mut incoming = receiver.start_receiving("one", outgoing.manifest().clone()).unwrap();
    assert_eq!(
        transfer_all(&outgoing, &mut incoming, 1_000),
        [1, 4, 5],
        "the current log has the others, one of them damaged"
    );
    drop(old);
    let taken = receiver.install_received(incoming, VOTE).unwrap().log;
    assert_same(&entries(&taken), &entries(&log), "with files of the previous log");
    drop((taken, receiver));
    assert_same(&entries(&only(open(&disk, 4).unwrap()).1), &entries(&log), "started again");
}

/// A log that lost a file goes offline and is restored from another node. Its valid files are not sent.
#[test]
fn damaged_log_keeps_its_valid_files() {
    let (_, sender, mut log) = fresh("one");
    write(&sender, &mut log, 4);
    let outgoing = sender.start_sending(&log.handle()).unwrap();
    let (disk, receiver, _) = fresh("one");
    let mut incoming = receiver.start_receiving("one", outgoing.manifest().clone()).unwrap();
    transfer_all(&outgoing, &mut incoming, 10_000);
    drop((receiver.install_received(incoming, VOTE).unwrap(), receiver));

    disk.remove_file(Path::new("/data/logs/one/00000000000000000012.log")).unwrap();
    let OpenedStore { store, logs, .. } = open(&disk, 3).unwrap();
    assert!(logs[0].damage.is_some());
    let mut incoming = store.start_receiving("one", outgoing.manifest().clone()).unwrap();
    assert_eq!(transfer_all(&outgoing, &mut incoming, 10_000), [1, 4]);
    let taken = store.install_received(incoming, VOTE).unwrap();
    assert_eq!(taken.damage, None);
    drop((taken, store, logs));
    for seed in 0..20 {
        let (_, again, _) = only(open(&disk.after_power_cut(seed), 4).unwrap());
        assert_same(&entries(&again), &entries(&log), "after a power cut");
    }
}

/// The network may deliver anything. Wrong bytes do not count, and the file starts again from its beginning.
#[test]
fn wrong_bytes_are_rejected() {
    let (_, sender, mut log) = fresh("one");
    write(&sender, &mut log, 1);
    let (_, receiver, _) = fresh("one");
    let outgoing = sender.start_sending(&log.handle()).unwrap();
    let mut incoming = receiver.start_receiving("one", outgoing.manifest().clone()).unwrap();
    let good = outgoing.read(0, 0, usize::MAX).unwrap();
    for position in [0, 7, 15, 16, 20, 3_000, good.len() - 1] {
        let mut bad = good.to_vec();
        bad[position] ^= 1;
        let taken = incoming.receive(&bad);
        assert!(matches!(taken, Err(StorageError::Corrupt { .. })), "byte {position}: {taken:?}");
        assert_eq!(incoming.next_missing(), Some((0, 0)));
    }
    assert!(incoming.receive(&[&good[..], b"more"].concat()).is_err());
    assert_eq!(transfer_all(&outgoing, &mut incoming, 1_000), [0, 1]);
    assert!(incoming.receive(b"more").is_err(), "nothing is missing");
    let nothing = [outgoing.read(0, 1, 100), outgoing.read(0, good.len() as u64, 100), outgoing.read(9, 0, 100)];
    assert!(nothing.into_iter().all(|read| read.unwrap().is_empty()), "no frame begins there");
}

/// A replica that received compacted segments may become leader, and must not send entries from them to a follower.
#[test]
fn received_log_knows_what_was_compacted() {
    let (_, sender, mut log) = fresh("one");
    write(&sender, &mut log, 2);
    let settled = log.last().index;
    let options = CompactionOptions {
        raft_first_index: settled,
        last_stable_offset: Offset(i64::MAX),
        now: Timestamp(2_000),
        min_lag_ms: 0,
        delete_retention_ms: 0,
        kept_offset: None,
        map_bytes: 1 << 16,
        log_start: Offset(0),
        inflated_bytes: 1 << 20,
        segment_bytes: 0,
        free_bytes: u64::MAX,
    };
    // Compaction removes records without a key.
    assert_eq!(log.handle().compact(&options, &mut |_| Ok(())).unwrap().segments, 2);
    write(&sender, &mut log, 1);
    let (disk, receiver, _) = fresh("one");
    let outgoing = sender.start_sending(&log.handle()).unwrap();
    assert!(outgoing.manifest().compacted_below > Offset(0));
    let mut incoming = receiver.start_receiving("one", outgoing.manifest().clone()).unwrap();
    transfer_all(&outgoing, &mut incoming, 1_000);
    let taken = receiver.install_received(incoming, VOTE).unwrap().log;
    assert_eq!(taken.first().map(|first| first.index), Some(settled));
    drop((taken, receiver));
    assert_eq!(only(open(&disk, 2).unwrap()).1.first(), log.first());
}
