//! Looks up where leader epochs have ended, which shows whether a log was truncated (KIP-320). Not a stable API.

use std::collections::BTreeMap;

use highwater_protocol::acl::Operation;
use highwater_protocol::message::OffsetForLeaderEpochRequest;
use highwater_protocol::message::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};

use super::Admin;
use crate::cluster::{Needs, Topic};
use crate::error::{Result, check_code};

/// Internal methods of [`Admin`] that look up leader epochs.
#[expect(async_fn_in_trait, reason = "callers use the one implementation, whose futures are `Send`")]
pub trait AdminEpochsExt {
    /// Returns the offset after the last record of an epoch, by partition. It is -1 if the log has never reached that epoch.
    async fn epoch_ends(&self, topic: &Topic, epochs: &[(i32, i32)]) -> Result<BTreeMap<i32, i64>>;
}

impl AdminEpochsExt for Admin {
    async fn epoch_ends(&self, topic: &Topic, epochs: &[(i32, i32)]) -> Result<BTreeMap<i32, i64>> {
        let mut leaders: BTreeMap<i32, Vec<OffsetForLeaderPartition>> = BTreeMap::new();
        for &(partition, leader_epoch) in epochs {
            // With it, a leader that was replaced rejects the request.
            let current_leader_epoch = topic.partition(partition).map_or(-1, |known| known.leader_epoch);
            let wanted = OffsetForLeaderPartition { partition, current_leader_epoch, leader_epoch };
            leaders.entry(topic.leader_of(partition)?).or_default().push(wanted);
        }

        let mut ends = BTreeMap::new();
        for (leader, partitions) in leaders {
            let topics = vec![OffsetForLeaderTopic { topic: topic.name.clone(), partitions }];
            let response = self.client.call(leader, &OffsetForLeaderEpochRequest { replica_id: -1, topics }).await?;
            for end in response.topics.into_iter().flat_map(|topic| topic.partitions) {
                let what = || format!("looking up a leader epoch of {}-{}", topic.name, end.partition);
                check_code(end.error_code, what, None).needs(&self.client, Operation::Describe, &topic.name)?;
                ends.insert(end.partition, end.end_offset);
            }
        }
        Ok(ends)
    }
}
