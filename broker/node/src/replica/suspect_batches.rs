//! Chooses the batches whose CRC a rebuild checks.
//!
//! A rebuild folds headers, because reading all records of every active segment would make a start slow. But a flipped
//! bit in a header could fence a producer, or open a transaction that never ends. Such a header does not continue the
//! previous batch of its producer, and few intact ones do not.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use highwater_protocol::ids::Index;
use highwater_protocol::records::batch::{BatchHeader, sequence_after};

/// Ranges that are fewer bytes apart than this are joined, because reading a range may begin this far before it.
const JOINED_BYTES: usize = 64 << 10;

/// The producer epoch, sequence number and transactional flag that a producer's next batch is expected to have.
#[derive(PartialEq, Eq)]
struct Expected {
    epoch: i16,
    sequence: i32,
    is_transactional: bool,
}

/// Collects the ranges of entries whose batch headers are unusual, so that a rebuild checks their CRCs.
#[derive(Default)]
pub(super) struct SuspectBatches {
    pub(super) ranges: Vec<RangeInclusive<Index>>,
    bytes_since_last: usize,
    producers: BTreeMap<i64, Expected>,
}

impl SuspectBatches {
    /// Examines the header of the log's next batch, and adds its entry to the suspect ranges if the header is
    /// unexpected.
    pub(super) fn see(&mut self, index: Index, header: &BatchHeader) {
        if self.is_expected(header) {
            self.bytes_since_last += header.total_bytes();
            return;
        }
        match self.ranges.last_mut() {
            Some(last) if self.bytes_since_last < JOINED_BYTES => *last = *last.start()..=index,
            _ => self.ranges.push(index..=index),
        }
        self.bytes_since_last = 0;
    }

    fn is_expected(&mut self, header: &BatchHeader) -> bool {
        let epoch = header.producer_epoch;
        let is_transactional = header.is_transactional();
        if header.is_control() {
            return false;
        }
        if !header.is_idempotent() {
            return epoch < 0 && !is_transactional;
        }
        let actual = Expected { epoch, sequence: header.base_sequence, is_transactional };
        let next = Expected { sequence: sequence_after(header.last_sequence(), 1), ..actual };
        self.producers.insert(header.producer_id, next) == Some(actual)
    }
}
