//! Batches that compaction cannot read: no deleted value returns, and compaction catches up once it can read them.

use std::cell::Cell;
use std::sync::Arc;

use bytes::BytesMut;
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_protocol::records::batch::{Batch, RecordsError, stamp, stamp_crc};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::memory;
use highwater_protocol::records::record::{Record, records};
use highwater_storage::compaction::CompactionOptions;
use highwater_storage::disk::sim::SimDisk;
use highwater_storage::entry::{FrameKind, LogEntry};
use highwater_storage::error::StorageError;
use highwater_storage::log::{Log, Snapshot};
use highwater_storage::reader::Isolation::ReadUncommitted;
use highwater_storage::store::Store;

use crate::common::{append_internal, flush_by_sync, next, only, open, save_snapshot};

const SMALL_LIMIT: usize = 1000;
const LARGE_LIMIT: usize = 64 << 20;

thread_local! {
    static HAS_MEMORY: Cell<bool> = const { Cell::new(true) };
}

struct TestLog {
    disk: SimDisk,
    store: Arc<Store>,
    log: Log,
    wall: i64,
    limit: usize,
    map_bytes: usize,
}

impl TestLog {
    fn new(limit: usize) -> Self {
        memory::set_source(|_| if HAS_MEMORY.get() { Ok(Box::new(())) } else { Err("no memory".to_owned()) });
        let disk = SimDisk::new();
        let store = open(&disk, 1).unwrap().store;
        let mut log = store.create_log("one", &Snapshot::default()).unwrap();
        append_internal(&mut log, FrameKind::Noop, 1);
        Self { disk, store, log, wall: 0, limit, map_bytes: 1 << 20 }
    }

    fn restart(self) -> Self {
        let Self { disk, store, log, .. } = self;
        drop((store, log));
        let (store, log, _) = only(open(&disk, 2).unwrap());
        Self { disk, store, log, ..self }
    }

    /// Appends a batch in a segment of its own.
    fn append(&mut self, mut frame: BytesMut) {
        let (id, offset) = next(&self.log, 1);
        stamp(&mut frame, offset, id.term);
        self.log.append(&[LogEntry { id, frame: frame.freeze() }]).unwrap();
        append_internal(&mut self.log, FrameKind::Roll, 1);
        flush_by_sync(&self.store, &mut self.log);
        let last = self.log.last().index;
        save_snapshot(&self.log, last);
    }

    fn options(&self) -> CompactionOptions {
        CompactionOptions {
            raft_first_index: self.log.last().index,
            log_start: Offset(0),
            last_stable_offset: Offset(i64::MAX),
            now: Timestamp(self.wall),
            min_lag_ms: 0,
            delete_retention_ms: 1000,
            kept_offset: None,
            map_bytes: self.map_bytes,
            inflated_bytes: self.limit,
            segment_bytes: 0,
            free_bytes: u64::MAX,
        }
    }

    /// Runs enough passes for every tombstone to expire.
    fn compact(&mut self) {
        for _ in 0..3 {
            self.wall += 2000;
            self.log.handle().retry_unread_batch(self.limit, Offset(0)).unwrap();
            self.log.handle().compact(&self.options(), &mut |_| Ok(())).unwrap();
        }
    }

    /// Returns the readable records. A tombstone has a minus before its key.
    fn keys(&self) -> String {
        let had_memory = HAS_MEMORY.replace(true);
        let mut keys = Vec::new();
        let mut from = Offset(0);
        while let Some(slice) = self.log.reader().read(from, self.log.next_offset(), 1, true, ReadUncommitted).unwrap()
        {
            for batch in Batch::all(slice.read_verified().unwrap()).unwrap() {
                for record in records(&batch, LARGE_LIMIT).into_iter().flatten().flatten() {
                    let sign = if record.value.is_none() { "-" } else { "" };
                    keys.push(format!("{sign}{}", String::from_utf8_lossy(&record.key.unwrap())));
                }
            }
            from = slice.next;
        }
        HAS_MEMORY.set(had_memory);
        keys.join(" ")
    }

    fn error(&self) -> Option<RecordsError> {
        self.log.handle().unread_batch().map(|unread| unread.error)
    }
}

/// Builds a batch from keys in the notation of [`TestLog::keys`], with values of this size.
fn batch(keys: &str, value_bytes: usize) -> BytesMut {
    let value = "v".repeat(value_bytes);
    let mut builder = BatchBuilder::new(Compression::Zstd).level(9);
    for key in keys.split(' ') {
        builder.push(&match key.strip_prefix('-') {
            Some(key) => Record::new(Some(key), None, 1),
            None => Record::new(Some(key), Some(&value), 1),
        });
    }
    builder.build().unwrap()
}

/// Returns a batch whose decoder needs a reservation, because its window has 16 MiB.
fn batch_with_large_window(keys: &str) -> BytesMut {
    const WINDOW_POSITION: usize = 61 + 5;
    let mut frame = batch(keys, 5 << 20);
    frame[WINDOW_POSITION] = 14 << 3;
    stamp_crc(&mut frame);
    frame
}

/// The limit shrank with the node's memory. The large batch stayed, the tombstone left, and the value was back for good.
#[test]
fn tombstones_stay_behind_a_batch_above_the_limit_until_it_is_raised() {
    let mut log = TestLog::new(SMALL_LIMIT);
    for (keys, bytes) in [("early -early", 1), ("ann bob", 2000), ("-ann bob", 1), ("cy cy", 1)] {
        log.append(batch(keys, bytes));
    }
    log.compact();
    assert_eq!(log.keys(), "ann bob -ann bob cy");
    let dirtiness = log.log.handle().dirtiness(&log.options());
    assert!(dirtiness.dirty_bytes == 0 && !dirtiness.may_drop_tombstones, "no pass repeats the last one");

    let mut log = log.restart();
    let dirtiness = log.log.handle().dirtiness(&log.options());
    assert!(dirtiness.is_unfinished && dirtiness.dirty_bytes > 0, "a pass is due after a start");
    log.compact();
    assert_eq!(log.error(), Some(RecordsError::TooLarge(SMALL_LIMIT)));

    log.limit = LARGE_LIMIT;
    log.compact();
    assert_eq!((log.keys().as_str(), log.error()), ("bob cy", None));
}

#[test]
fn a_tombstone_in_an_unread_batch_deletes_its_value_later() {
    let mut log = TestLog::new(SMALL_LIMIT);
    log.append(batch("ann", 1));
    log.append(batch("-ann bob", 2000));
    log.compact();
    assert_eq!(log.keys(), "ann -ann bob");

    let mut log = log.restart();
    log.limit = LARGE_LIMIT;
    log.compact();
    assert_eq!(log.keys(), "bob");
}

/// Release 0.4.0 calls a log clean although it has skipped a batch.
#[test]
fn a_tombstone_takes_the_values_along_that_an_older_release_has_left() {
    let mut log = TestLog::new(SMALL_LIMIT);
    log.append(batch("ann bob", 2000));
    log.append(batch("-ann", 1));
    // Below the log start, an unread batch leaves no trace either.
    let options = CompactionOptions { log_start: Offset(2), ..log.options() };
    log.log.handle().compact(&options, &mut |_| Ok(())).unwrap();
    assert_eq!((log.keys().as_str(), log.error()), ("ann bob -ann", None));

    let mut log = log.restart();
    log.limit = LARGE_LIMIT;
    log.compact();
    assert_eq!(log.keys(), "bob");
}

#[test]
fn tombstones_stay_behind_a_batch_that_does_not_decode_until_it_is_trimmed() {
    // The codec is unknown, or the wrong one, or the batch has fewer records than it claims.
    for (position, byte) in [(22, 7), (22, 1), (60, 2)] {
        let mut log = TestLog::new(LARGE_LIMIT);
        let mut frame = batch("ann", 1);
        frame[position] = byte;
        stamp_crc(&mut frame);
        log.append(frame);
        log.append(batch("-ann", 1));
        log.compact();
        assert!(log.keys().ends_with("-ann") && log.error().is_some(), "byte {position}");

        log.log.handle().retry_unread_batch(LARGE_LIMIT, Offset(1)).unwrap();
        assert_eq!(log.error(), None);
    }
}

#[test]
fn a_lack_of_memory_keeps_tombstones_and_decides_nothing() {
    let mut log = TestLog::new(LARGE_LIMIT);
    log.append(batch_with_large_window("ann bob"));
    log.append(batch("-ann", 1));
    HAS_MEMORY.set(false);
    log.compact();
    assert_eq!(log.keys(), "ann bob -ann");
    assert!(matches!(log.error(), Some(RecordsError::NoMemory(_))));
    let lookup = log.log.reader().find_timestamp(Timestamp(1), Offset(0), Offset(3));
    assert!(matches!(lookup, Err(StorageError::NoMemory(_))), "{lookup:?}");
    assert_eq!(log.log.handle().ages(Timestamp(100)).unwrap()[0].max_timestamp, None);

    HAS_MEMORY.set(true);
    log.compact();
    assert_eq!((log.keys().as_str(), log.error()), ("bob", None));
}

/// Compaction stopped for good at such a batch, and the map is smaller on a small node.
#[test]
fn a_batch_may_have_more_keys_than_the_map() {
    let mut log = TestLog::new(LARGE_LIMIT);
    log.map_bytes = 2 * 48;
    log.append(batch("a b c d a -b e -c", 1));
    for _ in 0..4 {
        log.compact();
    }
    assert_eq!(log.keys(), "d a e");
}

/// Compaction read such a batch without asking for memory.
#[test]
fn a_pass_fails_without_the_memory_for_an_uncompressed_batch_and_a_later_one_catches_up() {
    let mut log = TestLog::new(LARGE_LIMIT);
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record::new(Some("ann"), Some(&"v".repeat(5 << 20)), 1));
    log.append(builder.build().unwrap());

    // The first failure comes while the keys are read. Then the batch is clean, and only the rewrite reads it.
    for (keys, before, after) in [("bob", "ann bob", "ann bob"), ("-ann", "ann bob -ann", "bob")] {
        log.append(batch(keys, 1));
        HAS_MEMORY.set(false);
        let compacted = log.log.handle().compact(&log.options(), &mut |_| Ok(()));
        assert!(matches!(compacted, Err(StorageError::NoMemory(_))), "{compacted:?}");
        assert_eq!(log.keys(), before);

        HAS_MEMORY.set(true);
        log.compact();
        assert_eq!(log.keys(), after);
    }
}
