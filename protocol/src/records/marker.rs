//! The marker that ends a transaction in a log: a control batch with one record.
//!
//! Key and value are Kafka's: `i16 0, i16 type` (0 abort, 1 commit) and `i16 0, i32 coordinator epoch`. The record also has
//! a header, which consumers ignore. It says what the marker ends, so that the aborted transactions of a log can be found by
//! reading its markers alone:
//!
//! ```text
//! key    "highwater.ended"
//! value  version (1) u8, term i32 and index u64 of the decision, first offset of the transaction i64 (-1: none here), last
//!        stable offset after the marker i64
//! ```

use bytes::{Buf, BufMut, Bytes, BytesMut};

use super::batch::{Batch, RecordsError};
use super::builder::BatchBuilder;
use super::compression::Compression;
use super::record::{Header, Record, records};
use crate::ids::{DecisionNumber, Index, LeaderEpoch, Offset};

const HEADER_KEY: &[u8] = b"highwater.ended";
const HEADER_VERSION: u8 = 1;
/// Markers are smaller than this. They are never compressed.
const MAX_BYTES: usize = 1024;

/// The result of a transaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Marker {
    /// The transaction was aborted.
    Abort,
    /// The transaction was committed.
    Commit,
}

/// The part of a transaction that a marker ends in its log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EndedTransaction {
    /// The number of the coordinator's decision to commit or abort this transaction.
    pub decision: DecisionNumber,
    /// The first offset of the transaction in this log. `None` if it wrote nothing here.
    pub first_offset: Option<Offset>,
    /// The last stable offset after the marker.
    pub last_stable_offset: Offset,
}

/// A transaction marker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TransactionMarker {
    /// The producer whose transaction ends.
    pub producer_id: i64,
    /// The producer's epoch from now on.
    pub producer_epoch: i16,
    /// Whether the transaction was committed or aborted.
    pub result: Marker,
    /// The term of the coordinator, as consumers expect it.
    pub coordinator_epoch: i32,
    /// The transaction that the marker ends. `None` in a marker that Highwater did not write.
    pub ended: Option<EndedTransaction>,
}

impl TransactionMarker {
    /// Builds the control batch. Its offset and leader epoch are not set yet.
    pub fn to_batch(&self, timestamp: i64) -> Result<BytesMut, RecordsError> {
        let mut builder = BatchBuilder::new(Compression::None)
            .producer(self.producer_id, self.producer_epoch, -1)
            .transactional()
            .control();
        let mut key = BytesMut::new();
        key.put_i16(0);
        key.put_i16(if self.result == Marker::Commit { 1 } else { 0 });
        let mut value = BytesMut::new();
        value.put_i16(0);
        value.put_i32(self.coordinator_epoch);
        let headers = self.ended.into_iter().map(EndedTransaction::to_header).collect();
        builder.push(&Record { offset: 0, timestamp, key: Some(key.freeze()), value: Some(value.freeze()), headers });
        builder.build()
    }

    /// Reads a complete control batch. Returns `None` for a control record of another kind.
    pub fn read(batch: &[u8]) -> Option<Self> {
        if batch.len() > MAX_BYTES {
            return None;
        }
        let batch = Batch::split_off(&mut Bytes::copy_from_slice(batch)).ok()?;
        let record = records(&batch, MAX_BYTES).ok()?.next()?.ok()?;
        let mut key = record.key?;
        let mut value = record.value?;
        if !batch.header.is_control() || key.len() < 4 || value.len() < 6 {
            return None;
        }
        key.advance(2);
        value.advance(2);
        let result = match key.get_i16() {
            0 => Marker::Abort,
            1 => Marker::Commit,
            _ => return None,
        };
        Some(Self {
            producer_id: batch.header.producer_id,
            producer_epoch: batch.header.producer_epoch,
            result,
            coordinator_epoch: value.get_i32(),
            ended: record.headers.iter().find_map(EndedTransaction::from_header),
        })
    }
}

impl EndedTransaction {
    fn to_header(self) -> Header {
        let mut value = BytesMut::new();
        value.put_u8(HEADER_VERSION);
        value.put_i32(self.decision.term.0);
        value.put_u64(self.decision.index.0);
        value.put_i64(self.first_offset.map_or(-1, |first| first.0));
        value.put_i64(self.last_stable_offset.0);
        Header { key: Bytes::from_static(HEADER_KEY), value: Some(value.freeze()) }
    }

    /// Reads the marker's header. Later releases may append fields to it.
    fn from_header(header: &Header) -> Option<Self> {
        let mut value = header.value.clone().filter(|value| header.key == HEADER_KEY && value.len() >= 29)?;
        value.advance(1);
        let decision = DecisionNumber { term: LeaderEpoch(value.get_i32()), index: Index(value.get_u64()) };
        let first_offset = Some(Offset(value.get_i64())).filter(|first| first.0 >= 0);
        Some(Self { decision, first_offset, last_stable_offset: Offset(value.get_i64()) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Chance;

    fn marker(first_offset: Option<Offset>) -> TransactionMarker {
        let decision = DecisionNumber { term: LeaderEpoch(7), index: Index(1 << 40) };
        let ended = EndedTransaction { decision, first_offset, last_stable_offset: Offset(99) };
        TransactionMarker {
            producer_id: 5,
            producer_epoch: 3,
            result: Marker::Abort,
            coordinator_epoch: 7,
            ended: Some(ended),
        }
    }

    #[test]
    fn a_marker_survives_encoding() {
        for wanted in [marker(None), marker(Some(Offset(0))), TransactionMarker { ended: None, ..marker(None) }] {
            for result in [Marker::Abort, Marker::Commit] {
                let wanted = TransactionMarker { result, ..wanted };
                let bytes = wanted.to_batch(1_000).expect("builds");
                assert_eq!(TransactionMarker::read(&bytes), Some(wanted));
            }
        }
    }

    #[test]
    fn noise_is_no_marker_and_never_panics() {
        let good = marker(Some(Offset(4))).to_batch(1_000).expect("builds");
        let mut chance = Chance::new(11);
        for _ in 0..5_000 {
            let mut bad = good.clone();
            for _ in 0..chance.below(3) {
                let place = usize::try_from(chance.below(good.len() as u64)).expect("small");
                bad[place] = chance.bits() as u8;
            }
            bad.truncate(usize::try_from(chance.below(good.len() as u64 + 1)).expect("small"));
            if let Some(read) = TransactionMarker::read(&bad) {
                read.to_batch(0).expect("what was read can be written");
            }
        }
        let data = BatchBuilder::new(Compression::None);
        assert_eq!(TransactionMarker::read(&data.build().expect("builds")), None);
    }

    #[test]
    fn decisions_of_a_later_term_are_greater() {
        let number = |term, index| DecisionNumber { term: LeaderEpoch(term), index: Index(index) };
        assert!(number(2, 10) > number(1, 99) && number(2, 11) > number(2, 10));
    }
}
