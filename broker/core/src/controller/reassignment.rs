//! AlterPartitionReassignments and ListPartitionReassignments: partitions move to other brokers, or change their number
//! of replicas.

use std::collections::BTreeMap;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_partition_reassignments_request::ReassignablePartition;
use highwater_protocol::message::alter_partition_reassignments_response::{
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use highwater_protocol::message::list_partition_reassignments_response::{
    OngoingPartitionReassignment, OngoingTopicReassignment,
};
use highwater_protocol::message::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse,
};
use uuid::Uuid;

use super::change::{Change, Kind, TopicChange};
use super::errors::error_fields;
use super::image::{Image, Partition, Topic};
use super::placement::{FreeMemory, check_nodes};
use super::prefix_limits;
use crate::rejection::Rejection;

/// The assignment of a partition, as Kafka shows it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Assignment {
    /// The assigned brokers, the preferred leader first, followed by those that a reassignment removes.
    pub replicas: Vec<i32>,
    /// Those brokers that a reassignment adds.
    pub adding: Vec<i32>,
    /// Those brokers that a reassignment removes.
    pub removing: Vec<i32>,
}

impl Partition {
    /// Returns the assignment as Kafka shows it.
    pub fn assignment(&self) -> Assignment {
        let mut replicas: Vec<i32> = self.nodes().collect();
        if self.reassigned_from.is_empty() {
            return Assignment { replicas, ..Assignment::default() };
        }
        let adding = replicas.iter().copied().filter(|node_id| !self.reassigned_from.contains(node_id)).collect();
        let removing: Vec<i32> =
            self.reassigned_from.iter().copied().filter(|node_id| !self.has_replica_on(*node_id)).collect();
        replicas.extend(&removing);
        Assignment { replicas, adding, removing }
    }
}

/// Lists the running reassignments, of the requested partitions or of all.
pub fn list(image: &Image, request: &ListPartitionReassignmentsRequest) -> ListPartitionReassignmentsResponse {
    let topics = match &request.topics {
        None => image.topics().filter_map(|topic| ongoing(topic, topic.partitions.iter())).collect(),
        Some(requested_topics) => {
            let mut topics = Vec::new();
            for requested in requested_topics {
                let Some(topic) = image.topic(&requested.name) else { continue };
                let partitions =
                    requested.partition_indexes.iter().filter_map(|index| image.partition(topic.id, *index));
                topics.extend(ongoing(topic, partitions));
            }
            topics
        }
    };
    ListPartitionReassignmentsResponse { topics, error_message: None, ..ListPartitionReassignmentsResponse::default() }
}

fn ongoing<'a>(topic: &Topic, partitions: impl Iterator<Item = &'a Partition>) -> Option<OngoingTopicReassignment> {
    let mut reassignments = Vec::new();
    for partition in partitions {
        if partition.reassigned_from.is_empty() {
            continue;
        }
        let Assignment { replicas, adding, removing } = partition.assignment();
        reassignments.push(OngoingPartitionReassignment {
            partition_index: partition.index,
            replicas,
            adding_replicas: adding,
            removing_replicas: removing,
        });
    }

    if reassignments.is_empty() {
        return None;
    }
    Some(OngoingTopicReassignment { name: topic.name.clone(), partitions: reassignments })
}

/// Decides each partition separately. If a partition appears twice, the last one counts.
pub(super) fn alter(
    image: &Image,
    request: &AlterPartitionReassignmentsRequest,
    memory: &FreeMemory,
) -> (Vec<Change>, AlterPartitionReassignmentsResponse) {
    let mut added_replicas = BTreeMap::new();
    let mut moved: BTreeMap<(Uuid, i32), Partition> = BTreeMap::new();
    let mut next_replica = image.next_replica;
    let mut responses = Vec::new();
    for topic in &request.topics {
        let mut partitions = Vec::new();
        for requested in &topic.partitions {
            let index = requested.partition_index;
            let altered = find_partition(image, &topic.name, index).and_then(|(topic, partition)| {
                let partition = moved.get(&(topic.id, index)).unwrap_or(partition);
                if let Some(nodes) = requested.replicas.as_ref().filter(|nodes| nodes.len() != partition.replicas.len())
                {
                    prefix_limits::check_replicas(image, &topic.name, nodes.len())?;
                }
                let may_resize = request.allow_replication_factor_change;
                let reassigned = reassign(image, partition, requested, may_resize, &mut next_replica)?;
                // A move can always be cancelled.
                if requested.replicas.is_some() {
                    count_new_replicas(image, memory, [partition, &reassigned], &mut added_replicas)?;
                }
                moved.insert((topic.id, index), reassigned);
                Ok(())
            });
            let (error_code, error_message) = match altered {
                Ok(()) => (0, None),
                Err(rejection) => error_fields(rejection),
            };
            partitions.push(ReassignablePartitionResponse { partition_index: index, error_code, error_message });
        }
        responses.push(ReassignableTopicResponse { name: topic.name.clone(), partitions });
    }

    moved.retain(|(topic_id, index), partition| image.partition(*topic_id, *index) != Some(partition));
    let mut changes = with_fixed_replication_factor(image, &moved);
    changes.extend(moved.iter().map(|((topic_id, _), partition)| partition.changed(*topic_id)));
    if next_replica != image.next_replica {
        changes.push(Kind::NextReplica(next_replica).into());
    }

    let response = AlterPartitionReassignmentsResponse {
        allow_replication_factor_change: request.allow_replication_factor_change,
        error_message: None,
        responses,
        ..AlterPartitionReassignmentsResponse::default()
    };
    (changes, response)
}

/// Counts the replicas that a move adds to each node, unless one of those nodes lacks the memory.
fn count_new_replicas(
    image: &Image,
    memory: &FreeMemory,
    [before, after]: [&Partition; 2],
    added_replicas: &mut BTreeMap<i32, usize>,
) -> Result<(), Rejection> {
    let receivers: Vec<i32> = after.nodes().filter(|node_id| before.replica_on(*node_id).is_none()).collect();
    for node_id in &receivers {
        let added = added_replicas.get(node_id).copied().unwrap_or(0);
        memory.check_replicas(image, *node_id, added + 1)?;
    }
    for node_id in receivers {
        *added_replicas.entry(node_id).or_default() += 1;
    }
    Ok(())
}

fn find_partition<'a>(image: &'a Image, name: &str, index: i32) -> Result<(&'a Topic, &'a Partition), Rejection> {
    let Some(topic) = image.topic(name) else {
        return Err(Rejection::new(
            ErrorCode::UnknownTopicOrPartition,
            format!("Unable to find a topic named {name}."),
        ));
    };
    let Some(partition) = image.partition(topic.id, index) else {
        return Err(Rejection::new(
            ErrorCode::UnknownTopicOrPartition,
            format!("Unable to find partition {name}:{index}."),
        ));
    };
    Ok((topic, partition))
}

/// Returns the partition on the requested brokers or, without any, back on its former ones.
fn reassign(
    image: &Image,
    partition: &Partition,
    requested: &ReassignablePartition,
    may_resize: bool,
    next_replica: &mut u32,
) -> Result<Partition, Rejection> {
    let Some(nodes) = &requested.replicas else {
        if partition.reassigned_from.is_empty() {
            return Err(Rejection::new(
                ErrorCode::NoReassignmentInProgress,
                "No reassignment of it is in progress.".to_owned(),
            ));
        }
        return Ok(partition.reassigned(&partition.reassigned_from, next_replica));
    };

    check_nodes(image, nodes)?;
    let now = partition.replicas.len();
    let then = nodes.len();
    if now != then && !may_resize {
        let message = format!("The replication factor is changed from {now} to {then}");
        return Err(Rejection::new(ErrorCode::InvalidReplicationFactor, message));
    }
    Ok(partition.reassigned(nodes, next_replica))
}

impl Partition {
    /// Returns the partition on other nodes. The former nodes are kept until the reassignment is finished or reverted.
    pub(super) fn reassigned(&self, nodes: &[i32], next_replica: &mut u32) -> Self {
        let mut moved = self.moved_to(nodes, next_replica);
        if moved.reassigned_from.is_empty() {
            moved.reassigned_from = self.nodes().collect();
        }

        let is_reverted = moved.reassigned_from.len() == nodes.len()
            && nodes.iter().all(|node_id| moved.reassigned_from.contains(node_id));
        if is_reverted {
            moved.reassigned_from.clear();
        }
        moved
    }
}

/// Returns topics that would get missing replicas when brokers join, but whose replication factor this request sets.
/// They keep the requested one.
fn with_fixed_replication_factor(image: &Image, moved: &BTreeMap<(Uuid, i32), Partition>) -> Vec<Change> {
    let mut changes = Vec::new();
    for topic in image.topics().filter(|topic| topic.target_replicas > 0) {
        let is_resized = topic.partitions.iter().any(|before| {
            moved.get(&(topic.id, before.index)).is_some_and(|after| after.replicas.len() != before.replicas.len())
        });
        if is_resized {
            changes.push(Kind::Topic(TopicChange { target_replicas: 0, ..topic.as_change() }).into());
        }
    }
    changes
}
