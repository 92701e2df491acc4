//! Placement: which brokers get the replicas of new partitions.

use std::collections::BTreeSet;

use highwater_protocol::capacity::MAX_REPLICAS_PER_BROKER;
use highwater_protocol::error_code::ErrorCode;

use super::change::PartitionChange;
use super::image::{Broker, Image, Partition, ReplicaId};
use super::operations::Mode;
use super::topic_summary::ReplicaCounts;
use crate::rejection::Rejection;

/// Limit of new partitions per request.
const MAX_PARTITIONS_PER_REQUEST: usize = 10_000;

/// Chooses brokers for one partition after another, and counts what they get.
///
/// It balances the preferred leaders and the replicas of each topic, and then those of all topics. It puts the replicas of
/// a partition into different racks, if there are enough. A fenced broker gets a replica only if there are too few others,
/// and is never the preferred leader. Just before it comes one with a full disk, and before that a drained one. A broker
/// that is being removed gets none.
pub(super) struct Placement<'a> {
    brokers: Vec<BrokerLoad<'a>>,
    capacity: Capacity,
    pub(super) next_replica: u32,
}

/// A broker, and how many replicas it has.
struct BrokerLoad<'a> {
    node_id: i32,
    rack: Option<&'a str>,
    is_fenced: bool,
    is_full: bool,
    is_drained: bool,
    of_topic: ReplicaCounts,
    of_all: ReplicaCounts,
}

/// The partitions that this request may still create, and the replicas that the cluster may still get.
struct Capacity {
    partitions: usize,
    replicas: usize,
}

impl<'a> Placement<'a> {
    pub(super) fn of(image: &'a Image) -> Self {
        let place = |broker: &'a Broker| BrokerLoad {
            node_id: broker.node_id,
            rack: broker.rack.as_deref(),
            is_fenced: broker.is_fenced,
            is_full: false,
            is_drained: image.operations.mode(broker.node_id) == Mode::Drained,
            of_topic: ReplicaCounts::default(),
            of_all: image.summary.counts(broker.node_id),
        };
        let places: Vec<BrokerLoad<'a>> = image.staying_brokers().map(place).collect();
        let room = Capacity {
            partitions: MAX_PARTITIONS_PER_REQUEST,
            replicas: MAX_REPLICAS_PER_BROKER.saturating_mul(places.len()).saturating_sub(image.summary.replicas()),
        };
        Self { brokers: places, capacity: room, next_replica: image.next_replica }
    }

    /// Marks the brokers whose disks are full.
    pub(super) fn avoiding(mut self, full: &[i32]) -> Self {
        self.brokers.iter_mut().for_each(|place| place.is_full = full.contains(&place.node_id));
        self
    }

    /// Lifts the limit of one request, for a topic that has grown by several.
    pub(super) fn for_any_number_of_partitions(mut self) -> Self {
        self.capacity.partitions = usize::MAX;
        self
    }

    /// Starts with the next topic, which has these partitions.
    pub(super) fn start_topic(&mut self, partitions: &[Partition]) {
        self.brokers.iter_mut().for_each(|place| place.of_topic = ReplicaCounts::default());
        for partition in partitions {
            self.count(partition.nodes().enumerate(), |place| &mut place.of_topic);
        }
    }

    /// Reserves capacity for new partitions, or returns why there is not enough.
    pub(super) fn reserve(&mut self, count: usize, replication_factor: usize) -> Result<(), Rejection> {
        let rejection = |message| (ErrorCode::PolicyViolation, message);
        let partitions = self.capacity.partitions.checked_sub(count).ok_or_else(|| {
            rejection(format!(
                "a request can create at most {MAX_PARTITIONS_PER_REQUEST} partitions: send several requests"
            ))
        })?;
        let replicas =
            self.capacity.replicas.checked_sub(count.saturating_mul(replication_factor)).ok_or_else(|| {
                let left = self.capacity.replicas;
                rejection(format!(
                    "the limit is {MAX_REPLICAS_PER_BROKER} replicas per broker, which leaves room for {left}"
                ))
            })?;
        self.capacity = Capacity { partitions, replicas };
        Ok(())
    }

    /// Checks that there are enough brokers for this many replicas, with a majority alive.
    pub(super) fn check_replication_factor(&self, replication_factor: usize) -> Result<(), Rejection> {
        let brokers = self.brokers.len();
        let alive = self.brokers.iter().filter(|place| !place.is_fenced).count();
        let reason = if replication_factor > brokers {
            format!(
                "The target replication factor of {replication_factor} cannot be reached because only {brokers} broker(s) are registered."
            )
        } else if !has_majority(alive, replication_factor) {
            format!("A majority of its replicas must be alive, but only {alive} of {brokers} broker(s) are.")
        } else {
            return Ok(());
        };
        let message = format!("Unable to replicate the partition {replication_factor} time(s): {reason}");
        Err((ErrorCode::InvalidReplicationFactor, message))
    }

    /// Places a new partition.
    pub(super) fn new_partition(&mut self, replication_factor: usize) -> PartitionChange {
        let nodes = self.choose(Vec::new(), replication_factor);
        self.new_partition_on(&nodes)
    }

    /// Creates a partition on the given brokers, which are its initial voters.
    pub(super) fn new_partition_on(&mut self, nodes: &[i32]) -> PartitionChange {
        self.count_new(nodes, 0);
        initial_partition(nodes.iter().map(|node_id| new_replica(*node_id, &mut self.next_replica).raft_id).collect())
    }

    /// Chooses more brokers for an existing partition until it has `replication_factor` replicas.
    pub(super) fn add_replicas(&mut self, nodes: Vec<i32>, replication_factor: usize) -> Vec<i32> {
        let there = nodes.len();
        let nodes = self.choose(nodes, replication_factor);
        self.count_new(&nodes, there);
        nodes
    }

    fn choose(&self, mut nodes: Vec<i32>, replication_factor: usize) -> Vec<i32> {
        while nodes.len() < replication_factor
            && let Some(next) = self.next(&nodes)
        {
            nodes.push(next);
        }
        nodes
    }

    fn next(&self, chosen: &[i32]) -> Option<i32> {
        let is_chosen = |place: &&BrokerLoad<'_>| chosen.contains(&place.node_id);
        let racks: Vec<Option<&str>> = self.brokers.iter().filter(is_chosen).map(|place| place.rack).collect();
        let least = self.brokers.iter().filter(|place| !is_chosen(place)).min_by_key(|place| {
            let in_rack = racks.iter().filter(|rack| **rack == place.rack).count();
            let leaders = if chosen.is_empty() { (place.of_topic.leaders, place.of_all.leaders) } else { (0, 0) };
            (
                (place.is_fenced, place.is_full, place.is_drained),
                in_rack,
                leaders,
                place.of_topic.replicas,
                place.of_all.replicas,
                place.node_id,
            )
        });
        least.map(|place| place.node_id)
    }

    /// Counts a partition on these brokers. The first `there` of them had it before.
    fn count_new(&mut self, nodes: &[i32], there: usize) {
        let new = || nodes.iter().copied().enumerate().skip(there);
        self.count(new(), |place| &mut place.of_topic);
        self.count(new(), |place| &mut place.of_all);
    }

    fn count(
        &mut self,
        nodes: impl Iterator<Item = (usize, i32)>,
        held: for<'b> fn(&'b mut BrokerLoad<'a>) -> &'b mut ReplicaCounts,
    ) {
        for (position, node_id) in nodes {
            if let Ok(place) = self.brokers.binary_search_by_key(&node_id, |place| place.node_id) {
                let held = held(&mut self.brokers[place]);
                held.replicas += 1;
                held.leaders += usize::from(position == 0);
            }
        }
    }
}

/// Returns a partition with these initial voters.
pub(super) fn initial_partition(founders: Vec<u64>) -> PartitionChange {
    PartitionChange { replicas: founders.clone(), founders, ..PartitionChange::default() }
}

/// Returns a replica with a new number.
pub(super) fn new_replica(node_id: i32, next_replica: &mut u32) -> ReplicaId {
    *next_replica += 1;
    ReplicaId::new(node_id, *next_replica)
}

/// Checks an assignment by a client.
pub(super) fn check_nodes(image: &Image, nodes: &[i32]) -> Result<(), Rejection> {
    let invalid = |reason: String| Err((ErrorCode::InvalidReplicaAssignment, reason));
    if nodes.is_empty() {
        return invalid("The manual partition assignment includes an empty replica list.".to_owned());
    }
    if let Some(unknown) = nodes.iter().find(|node_id| !image.brokers.contains_key(node_id)) {
        return invalid(format!(
            "The manual partition assignment includes broker {unknown}, but no such broker is registered."
        ));
    }
    if let Some(leaving) = nodes.iter().find(|node_id| image.operations.mode(**node_id) == Mode::Leaving) {
        return invalid(format!("The manual partition assignment includes broker {leaving}, which is being removed."));
    }
    let mut seen = BTreeSet::new();
    match nodes.iter().find(|node_id| !seen.insert(**node_id)) {
        Some(twice) => invalid(format!("The manual partition assignment includes the broker {twice} more than once.")),
        None => Ok(()),
    }
}

/// Checks an assignment by a client for a new partition. The topic's other partitions have `replication_factor` replicas.
pub(super) fn check_new_partition(
    image: &Image,
    nodes: &[i32],
    replication_factor: Option<usize>,
) -> Result<(), Rejection> {
    check_nodes(image, nodes)?;
    let invalid = |reason: String| Err((ErrorCode::InvalidReplicaAssignment, reason));
    if let Some(replication_factor) = replication_factor.filter(|replication_factor| *replication_factor != nodes.len())
    {
        return invalid(format!(
            "The manual partition assignment includes a partition with {} replica(s), but this is not consistent with previous partitions, which have {replication_factor} replica(s).",
            nodes.len()
        ));
    }
    let fenced = nodes.iter().filter(|node_id| image.brokers[*node_id].is_fenced).count();
    if has_majority(nodes.len() - fenced, nodes.len()) {
        return Ok(());
    }
    invalid(format!(
        "The manual partition assignment includes {fenced} fenced broker(s): a majority of a new partition's replicas must be alive."
    ))
}

/// Whether this many live replicas can elect a leader.
fn has_majority(alive: usize, replication_factor: usize) -> bool {
    alive > replication_factor / 2
}
