//! Bytes that change on the device are found when they are read, even if the page cache held good ones before, and by
//! the scrub in the background.

use std::path::Path;
use std::sync::Arc;

use highwater_protocol::ids::{Index, Offset};
use highwater_storage::disk::sim::SimDisk;
use highwater_storage::disk::{Disk, OpenMode};
use highwater_storage::entry::FrameKind;
use highwater_storage::error::StorageError;
use highwater_storage::log::{Log, Snapshot};
use highwater_storage::reader::Isolation::ReadUncommitted;
use highwater_storage::reader::Slice;
use highwater_storage::store::{Options, Store};

use crate::common::{
    append_batch, append_internal, assert_same, content, entries, flush_by_sync, fresh, open, open_with, save_snapshot,
    small_options,
};

/// Creates three logs with three segments each, the last one active.
fn three_logs() -> (SimDisk, Arc<Store>, Vec<Log>) {
    let disk = SimDisk::new();
    // An unloaded segment forgets which bytes it trusts.
    let store = open_with(&disk, 1, Options { cached_segments: 16, ..small_options() }).unwrap().store;
    let mut logs = Vec::new();
    for name in ["one", "two", "three"] {
        let mut log = store.create_log(name, &Snapshot::default()).unwrap();
        append_internal(&mut log, FrameKind::Noop, 1);
        for segment in 0..3 {
            for number in 0..6 {
                append_batch(&mut log, 1 + segment, 3, 300, number);
            }
            append_internal(&mut log, FrameKind::Command, 2 + segment);
            if segment < 2 {
                append_internal(&mut log, FrameKind::Roll, 2 + segment);
            }
        }
        flush_by_sync(&store, &mut log);
        logs.push(log);
    }
    (disk, store, logs)
}

fn sealed_bytes(logs: &[Log]) -> u64 {
    logs.iter().flat_map(Log::segments).filter(|segment| segment.sealed).map(|segment| segment.bytes).sum()
}

/// Runs one pass in pieces of a given size. Returns the number of verified bytes and the errors.
fn pass(store: &Store, piece: u64) -> (u64, Vec<StorageError>) {
    let (mut bytes, mut bad) = (0, Vec::new());
    loop {
        let done = store.scrub(piece);
        assert!(done.bytes < piece + 2_000, "a piece is {piece} bytes and the rest of a frame, not {}", done.bytes);
        bytes += done.bytes;
        bad.extend(done.damaged.map(|(_, error)| error));
        if done.is_pass_over {
            return (bytes, bad);
        }
    }
}

#[test]
fn pass_reads_every_sealed_byte_once() {
    let (_disk, store, logs) = three_logs();
    for piece in [1, 700, 5_000, 1 << 20] {
        let (bytes, bad) = pass(&store, piece);
        assert_eq!((bytes, bad.len()), (sealed_bytes(&logs), 0), "in pieces of {piece}");
    }
}

/// Flips a bit in each 97th byte of a segment, and in a long run in each byte.
#[test]
fn a_flipped_bit_is_found_and_affects_only_its_log() {
    let mut flips = 0;
    let path = Path::new("/data/logs/two/00000000000000000000.log");
    let length = content(&three_logs().0, path).len();
    for position in (0..length).step_by(test_size::scaled(97, 1)).chain([0, 8, 12, 13, 16, 17, 21]) {
        let (disk, store, logs) = three_logs();
        disk.flip_bit(path, position);
        let (bytes, bad) = pass(&store, 3_000);
        let [StorageError::Corrupt { path: named, position: at, .. }] = &bad[..] else {
            panic!("byte {position}: {bad:?}")
        };
        assert_eq!(named, path, "byte {position}");
        assert!(*at <= position as u64 + 1_100 && bytes < sealed_bytes(&logs), "byte {position}: {at}");
        let (bytes, bad) = pass(&store, 3_000);
        assert_eq!((bytes, bad.len()), (sealed_bytes(&logs[..1]) + sealed_bytes(&logs[2..]), 0), "the other logs");
        flips += 1;
    }
    assert!(flips > 50, "{flips}");
}

#[test]
fn segments_trimmed_during_a_pass_are_skipped() {
    let (_disk, store, mut logs) = three_logs();
    assert!(!store.scrub(1_000).is_pass_over);
    let log = &mut logs[0];
    save_snapshot(log, log.segments()[1].first_index);
    log.trim(Offset(18), Index(u64::MAX)).unwrap();
    assert_eq!(log.segments().len(), 2, "one is trimmed");
    let (bytes, bad) = pass(&store, 1_000);
    assert_eq!((bytes, bad.len()), (sealed_bytes(&logs), 0));
}

/// Looking at ten thousand idle logs counted as no work, so the next pass began at once and used 7 % of a core.
#[test]
fn log_without_sealed_segments_uses_some_budget() {
    const LOGS: u64 = 10;
    let store = open(&SimDisk::new(), 1).unwrap().store;
    let _logs: Vec<Log> =
        (0..LOGS).map(|number| store.create_log(&number.to_string(), &Snapshot::default()).unwrap()).collect();
    assert!(!store.scrub(LOGS * 4096).is_pass_over);
    assert!(store.scrub(1).is_pass_over);
}

/// Returns the batch that contains an offset.
fn batch_at(log: &Log, offset: i64) -> Slice {
    let reader = log.reader();
    reader.read(Offset(offset), reader.next_offset(), 1, true, ReadUncommitted).unwrap().expect("a batch")
}

/// Changes a bit on the device, in the second batch of the first log. This process wrote that segment.
fn rotten() -> (SimDisk, Arc<Store>, Vec<Log>) {
    let (disk, store, logs) = three_logs();
    let second = batch_at(&logs[0], 3);
    assert!(second.is_trusted_and_resident());
    let path = Path::new("/data/logs/one/00000000000000000000.log");
    disk.flip_bit(path, usize::try_from(second.position).unwrap() + 100);
    disk.evict(path);
    (disk, store, logs)
}

/// Bytes that this process had written were sent without a check forever, even after they had come back from the
/// device.
#[test]
fn evicted_bytes_are_checked_before_they_are_sent_again() {
    let (_disk, _store, logs) = rotten();
    let first = batch_at(&logs[0], 0);
    first.read_verified().expect("the first batch is valid");
    assert!(first.is_trusted_and_resident());
    // That read brought back the whole file.
    let second = batch_at(&logs[0], 3);
    assert!(!second.is_trusted_and_resident());
    let error = second.read_verified().expect_err("a bit was changed");
    assert!(matches!(error, StorageError::Corrupt { position, .. } if position == second.position), "{error}");
    assert!(!second.is_trusted_and_resident());
}

/// With the first pages of each segment evicted, a second read of a log took five times the processor time.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's control of read-ahead")]
fn a_missing_page_ends_the_trust_only_in_what_is_fetched() {
    let (disk, _store, mut log) = fresh("long");
    append_internal(&mut log, FrameKind::Noop, 1);
    for _ in 0..20 {
        append_batch(&mut log, 1, 1, 100_000, 0);
    }
    disk.evict(Path::new("/data/logs/long/00000000000000000000.log"));

    batch_at(&log, 0).read_verified().expect("the batch is valid");
    assert!(!batch_at(&log, 1).is_trusted_and_resident(), "the device has sent a part of this one, too");
    assert!(batch_at(&log, 15).is_trusted_and_resident());
}

/// After a kill, each new leader read the last page of its log for its first entry, and all later elections waited for that.
#[test]
fn a_prefetched_end_is_in_memory_but_not_trusted() {
    let (disk, _store, mut log) = fresh("idle");
    append_internal(&mut log, FrameKind::Noop, 1);
    append_batch(&mut log, 1, 1, 100, 0);
    let batch = batch_at(&log, 0);
    disk.evict(Path::new("/data/logs/idle/00000000000000000000.log"));
    assert!(!batch.file().is_resident(0, 1));

    log.prefetch_end();
    assert!(batch.file().is_resident(0, 1));
    assert!(!batch.is_trusted_and_resident());
}

#[test]
fn bytes_cached_by_another_program_are_trusted_for_at_most_two_rounds() {
    let (disk, store, logs) = rotten();
    let path = Path::new("/data/logs/one/00000000000000000000.log");
    disk.open(path, OpenMode::Read).and_then(|file| file.read_at(&mut [0; 10], 0)).expect("reads");
    store.begin_trust_round();
    store.begin_trust_round();
    let second = batch_at(&logs[0], 3);
    assert!(!second.is_trusted_and_resident());
    assert!(second.read_verified().is_err());
}

/// Index files were mapped, so an unreadable block ended the process at every start.
#[test]
fn unreadable_indices_do_not_affect_reads() {
    let (disk, store, logs) = three_logs();
    let expected: Vec<_> = logs.iter().map(entries).collect();
    let offsets = 0..i64::try_from(expected[0].len()).unwrap();
    disk.fail_reads_of(".index");
    offsets.clone().for_each(|offset| drop(batch_at(&logs[0], offset).read_verified().expect("reads")));
    drop((logs, store));
    let again = disk.after_kill();
    again.fail_reads_of(".index");
    let opened = open(&again, 2).unwrap();
    for (found, expected) in opened.logs.iter().zip([&expected[0], &expected[2], &expected[1]]) {
        assert_eq!(found.damage, None);
        assert_same(&entries(&found.log), expected, found.log.name());
    }
    offsets.for_each(|offset| drop(batch_at(&opened.logs[0].log, offset).read_verified().expect("reads")));
}

/// The scrub could not open a segment because the process had no file descriptor left, and took the log offline.
#[test]
fn lack_of_descriptors_is_no_damage() {
    let (disk, store, mut logs) = three_logs();
    disk.set_lacks_resources(true);
    let starved = store.scrub(u64::MAX);
    assert!(starved.damaged.is_none() && !starved.is_pass_over, "{starved:?}");
    disk.set_lacks_resources(false);
    let pass = store.scrub(u64::MAX);
    assert!(pass.damaged.is_none() && pass.is_pass_over && pass.bytes > 0, "{pass:?}");
    append_batch(&mut logs[0], 9, 1, 10, 0);
}
