//! For the archive, which keeps its own offsets: a consumer that never chooses another position by itself. Not a stable API.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::sync::mpsc;
use uuid::Uuid;

use super::fetcher::Fetcher;
use super::{Consumer, Fetch, Isolation};
use crate::cluster::Client;
use crate::error::Result;
use crate::fetched::partitions::{PartitionState, Shared};
use crate::group::{OffsetAndMetadata, TopicPartition};

/// Internal methods of [`Consumer`] that serve a caller that keeps its own offsets.
#[expect(async_fn_in_trait, reason = "callers use the one implementation, whose futures are `Send`")]
pub trait ConsumerExactExt {
    /// Creates a `read_committed` consumer that starts at these positions, each given as partition, offset and leader
    /// epoch.
    ///
    /// The consumer never resets its position. It reports OFFSET_OUT_OF_RANGE instead if an offset does not exist, the
    /// log was truncated below it, or the topic has another id.
    fn exactly_from(client: &Client, topic: (&str, Uuid), positions: &[(i32, i64, i32)], fetch: Fetch) -> Self;

    /// Returns each partition with its next offset and the epoch of the batch before that.
    fn exact_positions(&self) -> Vec<(i32, i64, i32)>;

    /// Returns whether the group has accepted this consumer, with or without partitions.
    fn is_member(&self) -> bool;

    /// Tries once to commit offsets, also of the partitions of other members.
    async fn commit_for_all(&self, offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>) -> Result<()>;
}

impl ConsumerExactExt for Consumer {
    fn exactly_from(client: &Client, topic: (&str, Uuid), positions: &[(i32, i64, i32)], fetch: Fetch) -> Self {
        let (name, topic_id) = topic;
        let states = positions.iter().map(|&(partition, offset, epoch)| PartitionState {
            position_epoch: epoch,
            delivered_epoch: epoch,
            topic_id,
            ..PartitionState::new(name, partition, None, offset)
        });
        let shared = Arc::new(Shared::new(states.collect()));

        let (sender, events) = mpsc::unbounded_channel();
        let fetcher = Fetcher::new(client.clone(), Arc::clone(&shared), fetch, Isolation::ReadCommitted, sender);
        Self::new(shared, events, None, tokio::spawn(fetcher.run()).abort_handle())
    }

    fn exact_positions(&self) -> Vec<(i32, i64, i32)> {
        self.shared
            .partitions
            .lock()
            .iter()
            .map(|state| (state.partition, state.delivered, state.delivered_epoch))
            .collect()
    }

    fn is_member(&self) -> bool {
        self.group().is_ok_and(|group| group.identity.lock().epoch >= 0)
    }

    async fn commit_for_all(&self, offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>) -> Result<()> {
        self.group()?.commit_for_all(offsets).await
    }
}
