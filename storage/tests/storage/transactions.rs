//! Transactions in a log, compared with a model: readers of committed records get exactly those, before and after
//! compaction, restarts and crashes.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use highwater_protocol::ids::{DecisionNumber, Index, LeaderEpoch, Offset, Timestamp};
use highwater_protocol::random::Random;
use highwater_protocol::records::batch::{Batch, stamp};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::marker::{EndedTransaction, Marker, TransactionMarker};
use highwater_protocol::records::record::{Record, records};
use highwater_storage::compaction::CompactionOptions;
use highwater_storage::disk::Disk;
use highwater_storage::disk::sim::SimDisk;
use highwater_storage::entry::{Frame, FrameKind, LogEntry};
use highwater_storage::index::aborted::AbortedTransaction;
use highwater_storage::log::{Batches, Log};
use highwater_storage::reader::Isolation::ReadCommitted;
use highwater_storage::store::Store;

use crate::common::{self, append_internal, flush_by_sync, fresh, next, only, open, save_snapshot};

/// A log whose producers write transactions, and what a reader has to find.
#[derive(Default)]
struct Writer {
    /// The first offset of each open transaction, by producer.
    open: BTreeMap<i64, Offset>,
    /// Key and value of every committed or plain record, by offset.
    committed: BTreeMap<i64, (String, String)>,
    /// Key and value of every record in an open transaction, by producer and offset.
    undecided: BTreeMap<i64, BTreeMap<i64, (String, String)>>,
    decisions: u64,
}

impl Writer {
    fn last_stable_offset(&self, log: &Log) -> Offset {
        self.open.values().min().copied().unwrap_or(log.next_offset())
    }

    /// Appends a batch with these keys; within a transaction if `producer` is not negative.
    fn write(&mut self, log: &mut Log, producer: i64, keys: &[&str]) {
        let (id, offset) = next(log, 1);
        let mut builder = BatchBuilder::new(Compression::None);
        if producer >= 0 {
            builder = builder.producer(producer, 0, 0).transactional();
            self.open.entry(producer).or_insert(offset);
        }
        for (at, key) in (offset.0..).zip(keys) {
            let value = format!("{key} at {at}");
            builder.push(&Record::new(Some(key), Some(&value), at));
            let into = if producer >= 0 { self.undecided.entry(producer).or_default() } else { &mut self.committed };
            into.insert(at, ((*key).to_owned(), value));
        }
        let mut frame = builder.build().unwrap();
        stamp(&mut frame, offset, id.term);
        log.append(&[LogEntry { id, frame: frame.freeze() }]).unwrap();
    }

    /// Appends the marker of a producer.
    fn end(&mut self, log: &mut Log, producer: i64, result: Marker) {
        let (id, offset) = next(log, 1);
        let first_offset = self.open.remove(&producer);
        let written = self.undecided.remove(&producer).unwrap_or_default();
        if result == Marker::Commit {
            self.committed.extend(written);
        }
        self.decisions += 1;
        let decision = DecisionNumber { term: LeaderEpoch(1), index: Index(self.decisions) };
        let last_stable_offset = self.open.values().min().copied().unwrap_or(Offset(offset.0 + 1));
        let marker = TransactionMarker {
            producer_id: producer,
            producer_epoch: 0,
            result,
            coordinator_epoch: 1,
            ended: Some(EndedTransaction { decision, first_offset, last_stable_offset }),
        };
        let mut frame = marker.to_batch(offset.0).unwrap();
        stamp(&mut frame, offset, id.term);
        log.append(&[LogEntry { id, frame: frame.freeze() }]).unwrap();
    }

    /// The newest committed record of each key below an offset.
    fn newest(&self, below: Offset) -> BTreeMap<&str, i64> {
        self.committed.range(..below.0).map(|(offset, (key, _))| (key.as_str(), *offset)).collect()
    }
}

fn roll(store: &Store, log: &mut Log) {
    if log.active_segment_has_records() {
        append_internal(log, FrameKind::Roll, 1);
    }
    flush_by_sync(store, log);
    save_snapshot(log, log.last().index);
}

fn compact(log: &Log, last_stable_offset: Offset) -> usize {
    let options = CompactionOptions {
        raft_first_index: log.last().index,
        last_stable_offset,
        now: Timestamp(1_000_000),
        min_lag_ms: 0,
        delete_retention_ms: 1_000,
        kept_offset: None,
        map_bytes: 1 << 20,
        log_start: Offset(0),
        inflated_bytes: 1 << 20,
        segment_bytes: 4_000,
        free_bytes: u64::MAX,
    };
    log.handle().compact(&options, &mut |_| Ok(())).unwrap().segments
}

/// Reads committed records as a consumer does: it drops the batches of the producers on its list of aborted transactions,
/// until it finds their markers. Starts each answer with a new list.
fn consume(log: &Log, from: Offset, below: Offset, max_bytes: usize) -> BTreeMap<i64, (String, String)> {
    let mut found = BTreeMap::new();
    let mut at = from;
    while let Some(mut slice) = log.reader().read(at, below, max_bytes, true, ReadCommitted).unwrap() {
        let aborted = std::mem::take(&mut slice.aborted);
        assert!(aborted.is_sorted_by_key(|one| one.first_offset), "clients rely on the order");
        let mut waiting: Vec<AbortedTransaction> = aborted.into_iter().rev().collect();
        let mut dropped = BTreeSet::new();
        let mut bytes: Bytes = slice.read_verified().unwrap();
        while !bytes.is_empty() {
            let batch = Batch::split_off(&mut bytes).unwrap();
            at = batch.header.next_offset();
            while waiting.last().is_some_and(|one| one.first_offset < at) {
                dropped.extend(waiting.pop().map(|one| one.producer_id));
            }
            if batch.header.is_control() {
                if TransactionMarker::read(&batch.bytes).unwrap().result == Marker::Abort {
                    dropped.remove(&batch.header.producer_id);
                }
            } else if !(batch.header.is_transactional() && dropped.contains(&batch.header.producer_id)) {
                for record in records(&batch, 1 << 20).unwrap().map(Result::unwrap) {
                    let text = |bytes: Option<Bytes>| String::from_utf8(bytes.unwrap().to_vec()).unwrap();
                    found.insert(record.offset, (text(record.key), text(record.value)));
                }
            }
        }
    }
    found.retain(|offset, _| *offset >= from.0);
    found
}

/// Checks that a reader gets exactly the committed records, from any offset and in answers of any size.
fn check(writer: &Writer, log: &Log, case: &str) {
    let below = writer.last_stable_offset(log);
    let wanted: BTreeMap<_, _> = writer.committed.range(..below.0).map(|(at, record)| (*at, record.clone())).collect();
    for max_bytes in [1, 300, 1 << 20] {
        assert_eq!(consume(log, Offset(0), below, max_bytes), wanted, "{case}, answers of {max_bytes} bytes");
    }
    for from in (0..below.0).step_by(3) {
        let wanted: BTreeMap<_, _> = wanted.range(from..).map(|(at, record)| (*at, record.clone())).collect();
        assert_eq!(consume(log, Offset(from), below, 200), wanted, "{case}, from {from}");
    }
}

/// Checks a compacted log: all that is left was committed, and the newest committed record of each key is there.
fn check_compacted(writer: &Writer, log: &Log, case: &str) {
    let below = writer.last_stable_offset(log);
    let found = consume(log, Offset(0), below, 300);
    for (offset, record) in &found {
        assert_eq!(writer.committed.get(offset), Some(record), "{case}: the record at {offset} was not committed");
    }
    for (key, offset) in writer.newest(below) {
        assert!(found.contains_key(&offset), "{case}: the newest {key}, at {offset}, is gone");
    }
}

fn step(random: &mut Random, writer: &mut Writer, store: &Store, log: &mut Log) {
    let names: Vec<String> = (0..=random.below(2)).map(|_| format!("key-{}", random.below(5))).collect();
    let keys: Vec<&str> = names.iter().map(String::as_str).collect();
    let producer = i64::try_from(random.below(4)).unwrap();
    match random.below(20) {
        0..=3 => writer.write(log, -1, &keys),
        4..=11 => writer.write(log, producer, &keys),
        12..=14 => writer.end(log, producer, Marker::Commit),
        15..=17 => writer.end(log, producer, Marker::Abort),
        _ => roll(store, log),
    }
}

#[test]
fn readers_get_exactly_the_committed_records() {
    for seed in 0..40 {
        let mut random = Random(seed);
        let (disk, mut store, mut log) = fresh("one");
        append_internal(&mut log, FrameKind::Noop, 1);
        let mut writer = Writer::default();
        for _ in 0..3 {
            for _ in 0..40 {
                step(&mut random, &mut writer, &store, &mut log);
            }
            check(&writer, &log, &format!("seed {seed}"));
            flush_by_sync(&store, &mut log);
            drop((store, log));
            // Indexes are never trusted: without them, the list comes from the markers.
            if random.below(2) == 0 {
                remove_indexes(&disk);
            }
            (store, log, _) = only(open(&disk, random.draw()).unwrap());
            check(&writer, &log, &format!("seed {seed}, after a restart"));
        }
    }
}

fn remove_indexes(disk: &SimDisk) {
    for (path, _) in common::files(disk, common::ROOT) {
        if path.extension().is_some_and(|extension| extension == "index") {
            disk.remove_file(&path).unwrap();
        }
    }
}

/// Compaction runs several times while transactions go on, and is interrupted by crashes.
#[test]
fn compaction_keeps_the_newest_committed_record_of_each_key() {
    let mut rewritten = 0;
    for seed in 0..60 {
        let mut random = Random(1_000 + seed);
        let (mut disk, mut store, mut log) = fresh("one");
        append_internal(&mut log, FrameKind::Noop, 1);
        let mut writer = Writer::default();
        for round in 0..4 {
            for _ in 0..30 {
                step(&mut random, &mut writer, &store, &mut log);
            }
            roll(&store, &mut log);
            let case = format!("seed {seed}, round {round}");
            // A reader that began before sees the old segments, whatever happens to them.
            rewritten += compact(&log, writer.last_stable_offset(&log));
            check_compacted(&writer, &log, &case);
            if random.below(2) == 0 {
                drop((store, log));
                disk = disk.after_power_cut(seed);
                (store, log, _) = only(open(&disk, random.draw()).unwrap());
                check_compacted(&writer, &log, &format!("{case}, after a power cut"));
            }
        }
    }
    assert!(rewritten > 100, "{rewritten} segments were rewritten");
}

/// After all transactions have ended, compaction leaves neither aborted records nor markers.
#[test]
fn nothing_of_an_aborted_transaction_stays() {
    let (_disk, store, mut log) = fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    let mut writer = Writer::default();
    writer.write(&mut log, -1, &["a"]);
    writer.write(&mut log, 7, &["a", "b"]);
    roll(&store, &mut log);
    writer.write(&mut log, 8, &["c"]);
    writer.end(&mut log, 7, Marker::Abort);
    writer.end(&mut log, 8, Marker::Commit);
    roll(&store, &mut log);
    compact(&log, log.next_offset());
    let mut left = Vec::new();
    log.scan(Index(1), log.last().index, Batches::Headers, &mut |_, frame| {
        if let Frame::Batch(header, _) = frame {
            left.push(header.base_offset);
        }
    })
    .unwrap();
    assert_eq!(left, [0, 3], "the plain record and the committed one");
    let aborted =
        log.reader().read(Offset(0), log.next_offset(), 1 << 20, true, ReadCommitted).unwrap().unwrap().aborted;
    assert_eq!(aborted, [], "an entry without its marker would make consumers drop later records of the producer");
}

/// The list of a fetch was read after its bytes. In between, compaction removed aborted records together with their entries,
/// and consumers got these records as committed ones.
#[test]
fn bytes_and_aborted_transactions_come_from_the_same_segments() {
    let (_disk, store, mut log) = fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    let mut writer = Writer::default();
    writer.write(&mut log, 7, &["a"]);
    writer.end(&mut log, 7, Marker::Abort);
    writer.write(&mut log, -1, &["b"]);
    roll(&store, &mut log);
    let slice = log.reader().read(Offset(0), log.next_offset(), 1 << 20, true, ReadCommitted).unwrap().unwrap();
    let aborted = &slice.aborted;
    assert_eq!(compact(&log, log.next_offset()), 1);
    let batches = Batch::all(slice.read_verified().unwrap()).unwrap();
    assert_eq!(batches.len(), 3, "the reader still has the old segment");
    assert_eq!(aborted.iter().map(|one| (one.producer_id, one.first_offset.0)).collect::<Vec<_>>(), [(7, 0)]);
}
