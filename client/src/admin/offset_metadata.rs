//! Reads and writes the text that a group stores with each committed offset. Not a stable API.

use std::collections::BTreeMap;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};

use super::Admin;
use crate::error::Result;
use crate::group::OffsetAndMetadata;
use crate::group::offsets::LAST_VERSION_WITH_NAMES;

/// Internal methods of [`Admin`] for the offsets of a group in one topic, with their metadata.
#[expect(async_fn_in_trait, reason = "callers use the one implementation, whose futures are `Send`")]
pub trait AdminOffsetMetadataExt {
    /// Returns what a group has committed in a topic, by partition. A group that does not exist has committed nothing.
    async fn committed_in(&self, group: &str, topic: &str) -> Result<BTreeMap<i32, OffsetAndMetadata>>;

    /// Commits offsets with one request, for a group without members.
    async fn commit_in(&self, group: &str, topic: &str, offsets: &BTreeMap<i32, OffsetAndMetadata>) -> Result<()>;

    /// Fails unless this client may commit offsets of a topic for a group. Neither has to exist, and nothing changes.
    async fn check_may_commit(&self, group: &str, topic: &str) -> Result<()>;
}

impl AdminOffsetMetadataExt for Admin {
    async fn committed_in(&self, group: &str, topic: &str) -> Result<BTreeMap<i32, OffsetAndMetadata>> {
        let topics = match self.fetch_offsets(group).await {
            Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Vec::new(),
            fetched => fetched?.topics,
        };

        let mut offsets = BTreeMap::new();
        for partition in topics.into_iter().filter(|listed| listed.name == topic).flat_map(|listed| listed.partitions) {
            if partition.committed_offset >= 0 {
                let metadata = partition.metadata.unwrap_or_default();
                let offset = OffsetAndMetadata { metadata, ..OffsetAndMetadata::new(partition.committed_offset) };
                offsets.insert(partition.partition_index, offset);
            }
        }
        Ok(offsets)
    }

    async fn commit_in(&self, group: &str, topic: &str, offsets: &BTreeMap<i32, OffsetAndMetadata>) -> Result<()> {
        let partitions = offsets.iter().map(|(partition, offset)| OffsetCommitRequestPartition {
            partition_index: *partition,
            committed_offset: offset.offset,
            committed_leader_epoch: offset.leader_epoch.unwrap_or(-1),
            committed_metadata: Some(offset.metadata.clone()),
            ..OffsetCommitRequestPartition::default()
        });
        let topic = OffsetCommitRequestTopic {
            name: topic.to_owned(),
            partitions: partitions.collect(),
            ..OffsetCommitRequestTopic::default()
        };
        self.commit_offsets(group, vec![topic], LAST_VERSION_WITH_NAMES).await
    }

    async fn check_may_commit(&self, group: &str, topic: &str) -> Result<()> {
        // No topic has this partition. Brokers check permissions before they look for it.
        let offsets = BTreeMap::from([(i32::MAX, OffsetAndMetadata::new(0))]);
        match self.commit_in(group, topic, &offsets).await {
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => Ok(()),
            result => result,
        }
    }
}
