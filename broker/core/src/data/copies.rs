//! Lines up the batches of another log, for a restore or a mirror, so that they follow each other without a gap.

use bytes::BytesMut;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_protocol::records::batch::{BatchHeader, stamp, stamp_last_offset_delta};
use highwater_protocol::records::builder::BatchBuilder;

/// Batches without a gap between them, as a log needs them.
pub struct Copies {
    /// The batches that are ready to be appended.
    pub ready: Vec<BytesMut>,
    /// The offset after the ready ones.
    next: Offset,
    /// The batch that begins there. It ends where the next one begins.
    held: Option<BytesMut>,
}

impl Copies {
    /// Begins at the end of the local log.
    pub fn starting_at(next: Offset) -> Self {
        Self { ready: Vec::new(), next, held: None }
    }

    /// Adds a batch that begins at `base_offset`, after all earlier ones.
    pub fn push(&mut self, base_offset: Offset, batch: BytesMut) {
        self.fill_to(base_offset);
        self.held = Some(batch);
    }

    /// Whether there is a batch that can take the offsets after it.
    pub(super) fn holds_batch(&self) -> bool {
        self.held.is_some()
    }

    /// Makes all offsets below `end` ready. Those without records go to the batch before them. An empty batch takes them only if
    /// there is none: kafka-go goes back to the start after a response without any other, and KafkaJS does not get past it.
    pub fn fill_to(&mut self, end: Offset) {
        while self.next < end {
            let offsets = i32::try_from(end.0 - self.next.0).unwrap_or(i32::MAX);
            let mut batch = self.held.take().unwrap_or_else(|| BatchBuilder::empty(offsets));
            if BatchHeader::decode(&batch).is_ok_and(|header| header.last_offset_delta < offsets - 1) {
                stamp_last_offset_delta(&mut batch, offsets - 1);
            }
            stamp(&mut batch, self.next, LeaderEpoch::default());
            self.ready.push(batch);
            self.next.0 += i64::from(offsets);
        }
    }
}
