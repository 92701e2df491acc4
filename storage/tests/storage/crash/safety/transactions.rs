//! Compaction and transactions: an aborted record is never taken for a committed one, and never replaces one.

use bytes::Bytes;
use highwater_protocol::ids::{DecisionNumber, LeaderEpoch, Timestamp};
use highwater_protocol::records::batch::{Batch, stamp};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::marker::{EndedTransaction, Marker, TransactionMarker};
use highwater_protocol::records::record::Record;
use highwater_storage::compaction::CompactionOptions;
use highwater_storage::disk::sim::Interlude;
use highwater_storage::object::{Block, ObjectWriter, Trailer};
use highwater_storage::reader::Isolation::ReadCommitted;

use super::*;
use crate::common::roll;

/// A committed record of a key, an aborted one of the same key, a record of another key, and the marker.
fn written(log: &mut Log) {
    append_internal(log, FrameKind::Noop, 1);
    let append = |log: &mut Log, mut frame: bytes::BytesMut| {
        let (id, offset) = next(log, 1);
        stamp(&mut frame, offset, id.term);
        log.append(&[LogEntry { id, frame: frame.freeze() }]).unwrap();
    };
    for (key, is_aborted) in [("key", false), ("key", true), ("other", false)] {
        let mut builder = BatchBuilder::new(Compression::None);
        if is_aborted {
            builder = builder.producer(7, 0, 0).transactional();
        }
        builder.push(&Record::new(Some(key), Some("value"), 1));
        append(log, builder.build().unwrap());
    }
    let ended = EndedTransaction {
        decision: DecisionNumber { term: LeaderEpoch(1), index: Index(9) },
        first_offset: Some(Offset(1)),
        last_stable_offset: Offset(4),
    };
    let marker = TransactionMarker {
        producer_id: 7,
        producer_epoch: 0,
        result: Marker::Abort,
        coordinator_epoch: 1,
        ended: Some(ended),
    };
    append(log, marker.to_batch(1).unwrap());
}

/// The offsets of batches that a consumer of committed records accepts.
fn accepted(log: &Log) -> Vec<i64> {
    let mut found = Vec::new();
    let mut at = Offset(0);
    while let Some(mut slice) = log.reader().read(at, log.next_offset(), 1 << 16, true, ReadCommitted).unwrap() {
        let aborted = std::mem::take(&mut slice.aborted);
        let mut bytes: Bytes = slice.read_verified().unwrap();
        while !bytes.is_empty() {
            let Batch { header, .. } = Batch::split_off(&mut bytes).unwrap();
            at = header.next_offset();
            let is_aborted = aborted.iter().any(|one| one.producer_id == header.producer_id);
            if !header.is_control() && !is_aborted {
                found.push(header.base_offset);
            }
        }
    }
    found
}

/// Returns a pass over the whole log, to be run later.
fn compaction(log: &Log) -> Interlude {
    let options = CompactionOptions {
        raft_first_index: log.last().index,
        last_stable_offset: log.next_offset(),
        now: Timestamp(1_000),
        min_lag_ms: 0,
        delete_retention_ms: 1_000,
        kept_offset: None,
        map_bytes: 1 << 16,
        log_start: Offset(0),
        inflated_bytes: 1 << 16,
        segment_bytes: 1 << 16,
        free_bytes: u64::MAX,
    };
    let handle = log.handle();
    Box::new(move || assert_eq!(handle.compact(&options, &mut |_| Ok(())).unwrap().segments, 1))
}

/// The aborted record of a key is newer than the committed one. If it counts as the newest, compaction removes the
/// committed one, and the aborted one later: the key is gone. If its marker is removed and the record stays, consumers
/// get an aborted record.
#[test]
pub(super) fn rule_compaction_aborted_records_neither_replace_others_nor_outlive_their_marker() {
    let (_disk, store, mut log) = fresh("one");
    written(&mut log);
    roll(&store, &mut log, 1);
    assert_eq!(accepted(&log), [0, 2]);
    compaction(&log)();
    assert_eq!(accepted(&log), [0, 2]);
}

/// An object ends before the marker. A read of it sees no other object, and no disk.
#[test]
pub(super) fn rule_tiering_object_lists_a_transaction_whose_marker_comes_later() {
    let (_disk, _store, mut log) = fresh("one");
    written(&mut log);
    let mut writer = ObjectWriter::new(log.reader(), Offset(0)..Offset(3));
    let bytes = writer.next_block().unwrap().unwrap().concat();
    let object = writer.finish().unwrap();
    let trailer = Trailer::decode(&object.trailer, object.crc).unwrap();
    let block = Block::decode(bytes.into(), &trailer.blocks_from(Offset(0))[0]).unwrap();
    let offsets: Vec<i64> = block.committed_batches(Offset(0)).map(|batch| batch.header.base_offset).collect();
    assert_eq!(offsets, [0, 2]);
}

/// Compaction replaces a segment while a fetch reads it. With the old records and the new list of aborted transactions, the
/// consumer gets an aborted record. And if the new list still had the transaction, consumers would never find its marker.
#[test]
pub(super) fn rule_compaction_records_and_aborted_transactions_are_replaced_together() {
    let (disk, store, mut log) = fresh("one");
    written(&mut log);
    roll(&store, &mut log, 1);
    disk.before_segment_read(Some(compaction(&log)));
    assert_eq!(accepted(&log), [0, 2]);
    let aborted =
        log.reader().read(Offset(2), log.next_offset(), 1 << 16, true, ReadCommitted).unwrap().unwrap().aborted;
    assert_eq!(aborted, []);
}
