//! The groups whose offsets a transaction holds. Its coordinator knows only their partitions of the offsets topic.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};

use super::live_groups::{OFFSETS_TOPIC, groups_of};
use super::{Admin, TransactionDescription};
use crate::cluster::Topic;
use crate::coordinator::KeyType;
use crate::error::Result;
use crate::group::offsets::{LAST_VERSION_WITH_NAMES, offset_fetch_code, offset_fetch_group, offset_fetch_request};

impl Admin {
    /// Returns the sorted ids of the groups with pending offset commits in a transaction, as far as this client may see
    /// them.
    ///
    /// Brokers do not report which transaction a pending offset belongs to. So a group with pending offsets from
    /// another transaction is listed too, if it is in a partition of `__consumer_offsets` that this transaction
    /// includes.
    pub async fn transaction_groups(&self, transaction: &TransactionDescription) -> Result<Vec<String>> {
        let Some((_, partitions)) = transaction.partitions.iter().find(|(topic, _)| topic == OFFSETS_TOPIC) else {
            return Ok(Vec::new());
        };
        let offsets_topic = self.describe_topic(OFFSETS_TOPIC).await?;
        let topics = self.list_topics().await?;

        let mut groups = Vec::new();
        for partition in partitions {
            for listing in groups_of(&self.client, offsets_topic.leader_of(*partition)?).await? {
                let is_here = may_belong_to(&listing.group, *partition, offsets_topic.partitions.len());
                if is_here && self.has_pending_offsets(&listing.group, &topics).await? {
                    groups.push(listing.group);
                }
            }
        }
        groups.sort();
        Ok(groups)
    }

    /// Returns whether this group has pending offsets from an open transaction. The request names all partitions of
    /// `topics`, because the response would otherwise omit those in which the group has never committed.
    async fn has_pending_offsets(&self, group: &str, topics: &[Topic]) -> Result<bool> {
        let named = topics.iter().map(|topic| OffsetFetchRequestTopics {
            name: topic.name.clone(),
            partition_indexes: topic.partitions.iter().map(|partition| partition.index).collect(),
            ..Default::default()
        });
        let lookup =
            OffsetFetchRequestGroup { group_id: group.to_owned(), topics: Some(named.collect()), ..Default::default() };
        let (_, response) = self
            .call_coordinator_versioned(
                LAST_VERSION_WITH_NAMES,
                (KeyType::Group, group),
                |version| offset_fetch_request(&lookup, version),
                offset_fetch_code,
            )
            .await?;

        let mut partitions = offset_fetch_group(response).topics.into_iter().flat_map(|topic| topic.partitions);
        Ok(partitions.any(|partition| partition.error_code == ErrorCode::UnstableOffsetCommit.number()))
    }
}

/// Whether a group may belong to a partition of the offsets topic, which has `count` partitions.
///
/// Brokers divide Java's hash code of the group id by `count`. Of a negative hash code, Apache Kafka takes the absolute
/// value, and Highwater clears the sign bit.
fn may_belong_to(group: &str, partition: i32, count: usize) -> bool {
    let hash = group.encode_utf16().fold(0_i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(i32::from(unit)));
    let Ok(count) = i32::try_from(count) else { return false };
    let positive = [hash.checked_abs().unwrap_or(0), hash & i32::MAX];
    positive.iter().any(|hash| hash.checked_rem(count) == Some(partition))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// On Apache Kafka, a transaction's groups were not found if their ids had a negative hash code.
    #[test]
    fn a_negative_hash_code_is_tried_in_both_ways() {
        let partitions: Vec<i32> = (0..50).filter(|partition| may_belong_to("billing", *partition, 50)).collect();
        assert_eq!(partitions, [9, 39]);
    }
}
