//! Finds the batches of aborted transactions. A broker sends them like all others, with a list of where they begin.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use highwater_protocol::message::fetch_response::AbortedTransaction;
use highwater_protocol::records::batch::Batch;
use highwater_protocol::records::marker::{Marker, TransactionMarker};

/// The aborted transactions in one partition of a fetch response.
pub struct AbortedTransactions {
    /// The aborted transactions that begin after the batches seen so far, sorted by descending first offset so that the
    /// next one can be popped.
    ahead: Vec<AbortedTransaction>,
    /// Producers whose aborted transaction has started and has not reached its marker.
    producers: BTreeSet<i64>,
}

impl AbortedTransactions {
    /// Tracks the aborted transactions that a fetch response lists.
    pub fn new(mut ahead: Vec<AbortedTransaction>) -> Self {
        ahead.sort_unstable_by_key(|transaction| Reverse(transaction.first_offset));
        Self { ahead, producers: BTreeSet::new() }
    }

    /// Returns whether a consumer has to skip a batch, because it belongs to an aborted transaction or is a control
    /// batch. Call it for every batch, in offset order.
    pub fn skips(&mut self, batch: &Batch) -> bool {
        let header = &batch.header;
        while let Some(begun) = self.ahead.pop_if(|next| next.first_offset < header.next_offset().0) {
            self.producers.insert(begun.producer_id);
        }

        let is_aborted = header.is_transactional() && self.producers.contains(&header.producer_id);
        if is_aborted
            && header.is_control()
            && let Some(marker) = TransactionMarker::read(&batch.bytes)
            && marker.result == Marker::Abort
        {
            self.producers.remove(&header.producer_id);
        }
        is_aborted || header.is_control()
    }
}
