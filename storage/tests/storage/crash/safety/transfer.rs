//! Rule 11: a received log counts only once Raft has accepted it, and transferred files stay complete, whatever happens
//! to their log.

use std::sync::Arc;

use highwater_storage::store::OpenedLog;
use highwater_storage::transfer::{IncomingTransfer, OutgoingTransfer};

use super::*;
use crate::common::{entries, roll, transfer_all};

const VOTE: HardState = HardState { term: 9, vote: 2, commit: 8 };

/// Writes three segments. A roll at index 8 with a snapshot begins the last one; two entries of a later term follow.
fn written(disk: &SimDisk) -> (Arc<Store>, Log) {
    let store = open(disk, 1).unwrap().store;
    let mut log = store.create_log("one", &Snapshot::default()).unwrap();
    append_internal(&mut log, FrameKind::Noop, 1);
    for _ in 0..2 {
        append_batch(&mut log, 1, 2, 300, 1_000);
        append_batch(&mut log, 1, 1, 900, 1_000);
        roll(&store, &mut log, 1);
    }
    append_internal(&mut log, FrameKind::Noop, 1);
    append_batch(&mut log, 2, 1, 100, 1_000);
    append_batch(&mut log, 2, 1, 100, 1_000);
    flush(&store, &mut log);
    vote(&store, &log, 5, 3);
    (store, log)
}

/// Receives the log completely from another replica, without installing it.
fn received(store: &Store, log: &Log) -> IncomingTransfer {
    let outgoing = store.start_sending(&log.handle()).unwrap();
    let mut incoming = store.start_receiving("one", outgoing.manifest().clone()).unwrap();
    transfer_all(&outgoing, &mut incoming, 500);
    outgoing.unpin().unwrap();
    incoming
}

/// A slow transfer from a deposed leader completes after the new leader has caught the replica up. It is not installed,
/// and the node restarts. If the received log counted, committed entries would be lost.
#[test]
pub(super) fn rule_11_received_log_counts_only_after_its_journal_record() {
    let disk = SimDisk::new();
    let (store, log) = written(&disk);
    let held = entries(&log);
    let incoming = received(&store, &log);
    let images = std::iter::once(disk.after_kill()).chain((0..CUTS).map(|seed| disk.after_power_cut(seed)));
    for (number, image) in images.enumerate() {
        let (_, log, state) = reopen(&image);
        assert!(entries(&log) == held && state.vote == 3, "image {number}");
        let left = image.list(Path::new("/data/logs")).unwrap();
        assert_eq!(left.len(), 1, "image {number}: {left:?}");
    }
    incoming.discard().unwrap();
    assert_eq!(entries(&log), held);
}

/// The power fails while a received log replaces another one. Any of its bytes, names and renames and the journal
/// record may be durable or not. A start must find one of the two logs, with the matching vote.
#[test]
pub(super) fn rule_11_one_journal_record_installs_a_received_log() {
    let peer = SimDisk::new();
    let (store, log) = written(&peer);
    let after: Vec<LogEntry> = entries(&log).into_iter().filter(|entry| entry.id.index.0 <= 7).collect();
    let outgoing = store.start_sending(&log.handle()).unwrap();
    let (base, store, mut log) = fresh("one");
    fill_to(&mut log, 4, 1);
    flush(&store, &mut log);
    vote(&store, &log, 5, 3);
    let before = entries(&log);
    // With some planted bugs, no attempt succeeds.
    for operation in 1..500 {
        let disk = base.after_kill();
        let (store, log, _) = reopen(&disk);
        disk.stop_at(disk.operations() + operation);
        let taken = taken_over(&store, &outgoing);
        drop((store, log));
        let cuts = disk.power_cuts(40, operation).images;
        for (number, image) in std::iter::once(disk.after_kill()).chain(cuts).enumerate() {
            let (_, log, state) = reopen(&image);
            let found = entries(&log);
            let is_one = found == before && state.vote == 3 || found == after && state == VOTE;
            assert!(is_one, "operation {operation}, image {number}: {:?} with {state:?}", runs(&log));
            assert!(
                taken.is_err() || found == after,
                "operation {operation}, image {number}: the received log was installed"
            );
        }
        if taken.is_ok() {
            return;
        }
    }
    panic!("the received log is not installed even without a crash");
}

fn taken_over(store: &Store, outgoing: &OutgoingTransfer) -> Result<OpenedLog, StorageError> {
    let mut incoming = store.start_receiving("one", outgoing.manifest().clone())?;
    while let Some((file, position)) = incoming.next_missing() {
        incoming.receive(&outgoing.read(file, position, 2_000)?)?;
    }
    store.install_received(incoming, VOTE)
}

/// A bit of a sealed segment has changed on the device. If the segment were sent as it is, the damage could reach a
/// majority of the replicas, with a valid CRC for the transfer itself.
#[test]
pub(super) fn rule_11_damaged_bytes_are_not_sent() {
    let disk = SimDisk::new();
    let (store, log) = written(&disk);
    let outgoing = store.start_sending(&log.handle()).unwrap();
    let file = outgoing.manifest().files[0];
    let path = Path::new("/data/logs/one/00000000000000000000.log");
    let good = content(&disk, path);
    let first = outgoing.read(0, 0, usize::MAX).unwrap();
    assert_eq!((first.len() as u64, &first[..]), (file.bytes, &good[..]), "all of it is good");
    for position in (0..good.len()).step_by(7) {
        disk.flip_bit(path, position);
        let sent = outgoing.read(0, 0, usize::MAX);
        assert!(matches!(sent, Err(StorageError::Corrupt { .. })), "with a flipped bit at byte {position}");
        disk.flip_bit(path, position);
    }
}

/// Retention deletes a segment, or a user deletes the topic, during the transfer.
#[test]
pub(super) fn rule_11_files_being_sent_outlive_their_log() {
    let disk = SimDisk::new();
    drop(written(&disk));
    // Allow only one open file: an open descriptor would keep the deleted bytes readable.
    let (store, mut log, _) = only(open_with(&disk, 2, Options { open_files: 1, ..small_options() }).unwrap());
    let outgoing = store.start_sending(&log.handle()).unwrap();
    let segments = log.segments();
    let names = segments.iter().map(|segment| format!("/data/logs/one/{:020}.log", segment.base_offset.0));
    let held: Vec<Vec<u8>> = names.map(|name| content(&disk, Path::new(&name))).collect();
    assert_eq!(log.trim(segments[1].base_offset, Index(5)).unwrap().len(), 1);
    let read = |file: usize, most| outgoing.read(file, 0, most).unwrap();
    assert_eq!(read(0, usize::MAX), held[0], "a trimmed segment");
    store.delete_log(log.id()).unwrap();
    assert_eq!(read(0, usize::MAX), held[0]);
    assert_eq!(read(1, usize::MAX), held[1], "a segment of a deleted log");
    assert_eq!(read(2, usize::MAX), held[2][..31 + "payload".len()], "only the roll");
    outgoing.unpin().unwrap();
    assert_eq!(disk.list(Path::new("/data/logs")).unwrap(), []);
}
