//! Replicas of partitions: reassignment and leader election.

use std::collections::BTreeMap;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_partition_reassignments_request::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use highwater_protocol::message::elect_leaders_request::{ElectLeadersRequest, TopicPartitions};
use highwater_protocol::message::list_offsets_request::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use highwater_protocol::message::list_partition_reassignments_request::ListPartitionReassignmentsRequest;

use super::topics::missing_result;
use super::{Admin, TIMEOUT_MS};
use crate::cluster::Needs;
use crate::error::{Result, check_code};
use crate::group::TopicPartition;

/// Election type that makes the preferred replica the leader.
const PREFERRED: i8 = 0;
/// Election type that accepts a leader with missing records.
const UNCLEAN: i8 = 1;
/// Replica id in ListOffsets that lets any replica respond, not only the leader.
const DEBUG_REPLICA_ID: i32 = -2;
/// Timestamp in ListOffsets that stands for the end of the log.
const LATEST: i64 = -1;

/// A partition that is moving to other brokers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Reassignment {
    /// The partition.
    pub partition: TopicPartition,
    /// All brokers that have a replica during the reassignment, with those of the target assignment first.
    pub replicas: Vec<i32>,
    /// The brokers that are adding a replica.
    pub adding: Vec<i32>,
    /// The brokers whose replica will be removed.
    pub removing: Vec<i32>,
}

/// The end of one replica's log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ReplicaEnd {
    /// The offset after its last record, committed or not.
    pub offset: i64,
    /// The leader epoch of its last record.
    pub leader_epoch: i32,
}

impl Admin {
    /// Starts to move a partition to these brokers. The first one becomes the preferred leader. `None` cancels a
    /// running move.
    pub async fn reassign(&self, partition: &TopicPartition, brokers: Option<&[i32]>) -> Result<()> {
        let wanted =
            ReassignablePartition { partition_index: partition.partition, replicas: brokers.map(<[i32]>::to_vec) };
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: TIMEOUT_MS,
            allow_replication_factor_change: true,
            topics: vec![ReassignableTopic { name: partition.topic.clone(), partitions: vec![wanted] }],
        };
        let response = self.client.call_controller(&request).await?;
        let what = || format!("moving {}-{}", partition.topic, partition.partition);
        check_code(response.error_code, what, response.error_message.as_deref()).needs(
            &self.client,
            Operation::Alter,
            "",
        )?;
        let result =
            response.responses.into_iter().flat_map(|topic| topic.partitions).next().ok_or_else(missing_result)?;
        check_code(result.error_code, what, result.error_message.as_deref())
    }

    /// Returns the partitions that are moving to other brokers.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// // Cancel all moves.
    /// for moving in admin.reassignments().await? {
    ///     admin.reassign(&moving.partition, None).await?;
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn reassignments(&self) -> Result<Vec<Reassignment>> {
        let request = ListPartitionReassignmentsRequest { timeout_ms: TIMEOUT_MS, topics: None };
        let response = self.client.call_controller(&request).await?;
        check_code(response.error_code, || "listing moves".to_owned(), response.error_message.as_deref()).needs(
            &self.client,
            Operation::Describe,
            "",
        )?;
        let mut found = Vec::new();
        for topic in response.topics {
            found.extend(topic.partitions.into_iter().map(|moving| Reassignment {
                partition: TopicPartition { topic: topic.name.clone(), partition: moving.partition_index },
                replicas: moving.replicas,
                adding: moving.adding_replicas,
                removing: moving.removing_replicas,
            }));
        }
        found.sort();
        Ok(found)
    }

    /// Makes the preferred replicas, the first in the list, the leaders of these partitions. Skips those that already
    /// lead.
    pub async fn elect_preferred_leaders(&self, partitions: &[TopicPartition]) -> Result<()> {
        self.elect(partitions, PREFERRED).await
    }

    /// Elects the first live replica of partitions that have lost a majority of their replicas. Records that it lacks
    /// are lost. Skips partitions with a leader.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// // Two of three replicas are permanently lost, and missing clicks are better than an offline partition.
    /// admin.elect_unclean_leaders(&[TopicPartition::new("clicks", 0)]).await?;
    /// # Ok(()) }
    /// ```
    pub async fn elect_unclean_leaders(&self, partitions: &[TopicPartition]) -> Result<()> {
        self.elect(partitions, UNCLEAN).await
    }

    /// Returns the end of one broker's replica, committed or not, and the leader epoch of its last record.
    pub async fn replica_log_end(&self, partition: &TopicPartition, broker: i32) -> Result<ReplicaEnd> {
        let wanted = ListOffsetsPartition {
            partition_index: partition.partition,
            current_leader_epoch: -1,
            timestamp: LATEST,
            ..ListOffsetsPartition::default()
        };
        let request = ListOffsetsRequest {
            replica_id: DEBUG_REPLICA_ID,
            isolation_level: 0,
            topics: vec![ListOffsetsTopic { name: partition.topic.clone(), partitions: vec![wanted] }],
            timeout_ms: TIMEOUT_MS,
        };
        let response = self.client.call(broker, &request).await?;
        let found = response.topics.into_iter().flat_map(|topic| topic.partitions).next().ok_or_else(missing_result)?;
        let what =
            || format!("looking up the log end of {}-{} on broker {broker}", partition.topic, partition.partition);
        check_code(found.error_code, what, None).needs(&self.client, Operation::Describe, &partition.topic)?;
        Ok(ReplicaEnd { offset: found.offset, leader_epoch: found.leader_epoch })
    }

    async fn elect(&self, partitions: &[TopicPartition], election_type: i8) -> Result<()> {
        let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
        for partition in partitions {
            topics.entry(&partition.topic).or_default().push(partition.partition);
        }
        let topics =
            topics.into_iter().map(|(topic, partitions)| TopicPartitions { topic: topic.to_owned(), partitions });
        let request =
            ElectLeadersRequest { election_type, topic_partitions: Some(topics.collect()), timeout_ms: TIMEOUT_MS };
        let response = self.client.call_controller(&request).await?;
        check_code(response.error_code, || "electing leaders".to_owned(), None).needs(
            &self.client,
            Operation::Alter,
            "",
        )?;
        for topic in response.replica_election_results {
            for result in topic.partition_result {
                if result.error_code != ErrorCode::ElectionNotNeeded.number() {
                    let what = || format!("electing a leader of {}-{}", topic.topic, result.partition_id);
                    check_code(result.error_code, what, result.error_message.as_deref())?;
                }
            }
        }
        Ok(())
    }
}
