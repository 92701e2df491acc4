//! For the command line, whose records wait in a pipe: reading ahead of the processed records. Not a stable API.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::Consumer;
use crate::error::Result;
use crate::group::{OffsetAndMetadata, TopicPartition};
use crate::record::ConsumerRecord;

/// Internal methods of [`Consumer`] that read ahead of the processed records.
#[expect(async_fn_in_trait, reason = "callers use the one implementation, whose futures are `Send`")]
pub trait ConsumerAheadExt {
    /// Like [`Consumer::poll`], but does not mark the records of earlier calls as processed, so they are not committed.
    async fn poll_ahead(&mut self, limit: usize, wait: Duration) -> Result<Vec<ConsumerRecord>>;

    /// Marks the returned records before these offsets as processed. For `max.poll.interval.ms`, this counts as a poll.
    ///
    /// Ignores an offset that the consumer has not reached: after a rebalance, those records are returned again.
    fn mark_processed(&self, offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>);
}

impl ConsumerAheadExt for Consumer {
    async fn poll_ahead(&mut self, limit: usize, wait: Duration) -> Result<Vec<ConsumerRecord>> {
        self.unprocessed.sort_unstable();
        self.unprocessed.dedup();
        self.take_records(limit, wait).await
    }

    fn mark_processed(&self, offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>) {
        self.shared.note_poll(Instant::now(), false);

        let mut partitions = self.shared.partitions.lock();
        for slot in &self.unprocessed {
            let Some(state) = partitions.get_mut(*slot).filter(|state| state.is_active) else { continue };
            let Some(next) = offsets.get(&state.name()) else { continue };
            if (state.processed.0..=state.delivered).contains(&next.offset) {
                state.processed = (next.offset, next.leader_epoch.unwrap_or(-1));
            }
        }
    }
}
