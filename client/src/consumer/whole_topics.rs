//! Finds added partitions for a consumer without a group.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::StartFrom;
use crate::cluster::{Client, RETRY_BACKOFF, Topic};
use crate::fetched::partitions::{PartitionState, Shared};

/// The longest time between two checks for added partitions. Until the next one, the consumer's lag leaves them out.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The topics of which a consumer reads all partitions.
pub(super) struct WholeTopics {
    pub(super) client: Client,
    pub(super) shared: Arc<Shared>,
    pub(super) names: Vec<String>,
    /// The starts that the application has chosen for single partitions.
    pub(super) starts: Vec<(String, i32, StartFrom)>,
}

impl WholeTopics {
    /// Adds new partitions of these topics to the consumer's assignment, until this future is dropped.
    pub(super) async fn follow(self, metadata_max_age: Duration) {
        if self.names.is_empty() {
            return;
        }

        let names: Vec<&str> = self.names.iter().map(String::as_str).collect();
        loop {
            tokio::time::sleep(metadata_max_age.clamp(RETRY_BACKOFF, CHECK_INTERVAL)).await;
            match self.client.refresh_metadata(Some(&names), false).await {
                Ok((metadata, _)) => metadata.topics.values().for_each(|topic| self.add_partitions(topic)),
                // The fetcher reports a cluster that does not answer.
                Err(error) => tracing::debug!(%error, "failed to look for added partitions"),
            }
        }
    }

    fn add_partitions(&self, topic: &Topic) {
        let mut states = self.shared.partitions.lock();
        let of_topic = states.iter().filter(|state| *state.topic == *topic.name);
        let known: BTreeSet<i32> = of_topic.map(|state| state.partition).collect();

        for added in topic.partitions.iter().filter(|partition| !known.contains(&partition.index)) {
            let chosen = self.starts.iter().find(|(name, index, _)| *name == topic.name && *index == added.index);
            let start = chosen.map_or(StartFrom::Earliest, |(_, _, start)| *start);
            states.push(PartitionState::new(&topic.name, added.index, Some(start), -1));
            self.shared.wake.notify_one();
        }
    }
}
