//! Placement: which brokers get the replicas of new partitions.
//!
//! The algorithm is greedy: each replica goes to the least loaded broker that lacks the partition, and no choice is
//! revised. Load is compared lexicographically, so a later goal only breaks the ties of the earlier ones: the broker's
//! health, racks, preferred leaders, replicas. The counts of the topic come before those of the cluster. Otherwise an
//! empty new broker could get a replica of every partition of the next topic, and lead them all.
//!
//! The node id breaks the last tie, so the same image always gives the same placement.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::capacity::MAX_REPLICAS_PER_BROKER;
use highwater_protocol::error_code::ErrorCode;

use super::change::PartitionChange;
use super::image::{Image, Partition, ReplicaId};
use super::operations::stored::Mode;
use super::prefix_limits::PartitionCounts;
use super::topic_summary::ReplicaCounts;
use crate::rejection::Rejection;

/// Limit of new partitions per request.
pub(super) const MAX_PARTITIONS_PER_REQUEST: usize = 10_000;

/// The nodes that get new replicas only if there are too few others. This is derived from heartbeats, so it is not part
/// of the image.
#[derive(Default)]
pub struct AvoidedNodes {
    /// Nodes that have announced their stop, or send no heartbeats. They are fenced only after several seconds.
    pub absent: Vec<i32>,
    /// Nodes whose disks are full.
    pub full: Vec<i32>,
}

/// The free memory that the nodes report in their heartbeats. A node that has not reported any imposes no limit.
#[derive(Default)]
pub struct FreeMemory {
    /// The free memory of the fullest node.
    pub least_bytes: Option<usize>,
    /// How many replicas fit into the memory of each node, including those that it has.
    pub max_replicas: BTreeMap<i32, usize>,
}

impl FreeMemory {
    /// Returns the nodes whose memory fits no further replica.
    pub fn full_nodes(&self, image: &Image) -> Vec<i32> {
        self.max_replicas.keys().copied().filter(|node_id| self.check_replicas(image, *node_id, 1).is_err()).collect()
    }

    /// Checks that the memory of a node fits `added` replicas beside those that the image assigns to it.
    pub(super) fn check_replicas(&self, image: &Image, node_id: i32, added: usize) -> Result<(), Rejection> {
        match self.max_replicas.get(&node_id) {
            Some(max_replicas) if image.summary.counts(node_id).replicas + added > *max_replicas => {
                Err(no_memory_for_replica(node_id))
            }
            _ => Ok(()),
        }
    }
}

/// Chooses brokers for one partition after another, and counts the replicas that each broker gets.
///
/// It balances the preferred leaders and the replicas of each topic, and then those of all topics. It puts the replicas
/// of a partition into different racks, if there are enough.
///
/// If there are too few healthy brokers, it falls back to drained brokers, then to brokers with a full disk or memory,
/// then to absent brokers, and last to fenced brokers. A fenced broker is never the preferred leader, and a broker that
/// is being removed gets no replicas.
pub(super) struct Placement<'a> {
    brokers: Vec<BrokerLoad<'a>>,
    capacity: Capacity,
    pub(super) of_prefixes: PartitionCounts,
    pub(super) next_replica: u32,
}

/// A broker, and how many replicas it has.
struct BrokerLoad<'a> {
    node_id: i32,
    rack: Option<&'a str>,
    is_fenced: bool,
    is_absent: bool,
    is_full: bool,
    is_drained: bool,
    /// How many replicas fit into the broker's memory.
    max_replicas: usize,
    of_topic: ReplicaCounts,
    of_all: ReplicaCounts,
}

/// The partitions that this request may still create, and the replicas that the cluster may still get.
struct Capacity {
    partitions: usize,
    replicas: usize,
    /// The node whose memory limits the replicas, if any does.
    fullest_node: Option<i32>,
}

impl<'a> Placement<'a> {
    pub(super) fn of(image: &'a Image) -> Self {
        let mut brokers = Vec::new();
        for broker in image.staying_brokers() {
            brokers.push(BrokerLoad {
                node_id: broker.node_id,
                rack: broker.rack.as_deref(),
                is_fenced: broker.is_fenced,
                is_absent: false,
                is_full: false,
                is_drained: image.operations.mode(broker.node_id) == Mode::Drained,
                max_replicas: usize::MAX,
                of_topic: ReplicaCounts::default(),
                of_all: image.summary.counts(broker.node_id),
            });
        }

        let capacity = Capacity {
            partitions: MAX_PARTITIONS_PER_REQUEST,
            replicas: MAX_REPLICAS_PER_BROKER.saturating_mul(brokers.len()).saturating_sub(image.summary.replicas()),
            fullest_node: None,
        };
        Self { brokers, capacity, of_prefixes: PartitionCounts::default(), next_replica: image.next_replica }
    }

    /// Marks the brokers that are absent, or whose disks are full.
    pub(super) fn avoiding(mut self, avoided: &AvoidedNodes) -> Self {
        for broker in &mut self.brokers {
            broker.is_absent = avoided.absent.contains(&broker.node_id);
            broker.is_full = avoided.full.contains(&broker.node_id);
        }
        self
    }

    /// Lowers the limit of new replicas to what fits into the memory of the fullest broker, assuming that all brokers
    /// get the same number.
    pub(super) fn within_memory(mut self, memory: &FreeMemory) -> Self {
        let broker_count = self.brokers.len();
        for broker in &mut self.brokers {
            let Some(max_replicas) = memory.max_replicas.get(&broker.node_id) else { continue };
            broker.max_replicas = *max_replicas;
            let fitting = max_replicas.saturating_sub(broker.of_all.replicas).saturating_mul(broker_count);
            if fitting < self.capacity.replicas {
                self.capacity.replicas = fitting;
                self.capacity.fullest_node = Some(broker.node_id);
            }
        }
        self
    }

    /// Lifts the limit of partitions per request, for a copy of a topic that may have grown over several requests.
    pub(super) fn for_any_number_of_partitions(mut self) -> Self {
        self.capacity.partitions = usize::MAX;
        self
    }

    /// Resets the counts for the topic that is placed next, which already has these partitions.
    pub(super) fn start_topic(&mut self, partitions: &[Partition]) {
        for broker in &mut self.brokers {
            broker.of_topic = ReplicaCounts::default();
        }
        for partition in partitions {
            self.count(partition.nodes().enumerate(), |broker| &mut broker.of_topic);
        }
    }

    /// Reserves capacity for new partitions, or returns why there is not enough.
    pub(super) fn reserve(&mut self, count: usize, replication_factor: usize) -> Result<(), Rejection> {
        let Some(partitions) = self.capacity.partitions.checked_sub(count) else {
            let message =
                format!("a request can create at most {MAX_PARTITIONS_PER_REQUEST} partitions: send several requests");
            return Err(Rejection::new(ErrorCode::PolicyViolation, message));
        };

        let left = self.capacity.replicas;
        let Some(replicas) = left.checked_sub(count.saturating_mul(replication_factor)) else {
            let message = match self.capacity.fullest_node {
                Some(node_id) => format!(
                    "the memory of node {node_id} leaves room for {left} more replicas: give it more memory, or delete topics"
                ),
                None => {
                    format!("the limit is {MAX_REPLICAS_PER_BROKER} replicas per broker, which leaves room for {left}")
                }
            };
            return Err(Rejection::new(ErrorCode::PolicyViolation, message));
        };

        self.capacity = Capacity { partitions, replicas, ..self.capacity };
        Ok(())
    }

    /// Checks that there are enough brokers for this many replicas, with a majority alive.
    pub(super) fn check_replication_factor(&self, replication_factor: usize) -> Result<(), Rejection> {
        let brokers = self.brokers.len();
        let alive = self.brokers.iter().filter(|broker| !broker.is_fenced).count();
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
        Err(Rejection::new(ErrorCode::InvalidReplicationFactor, message))
    }

    /// Checks that the brokers which a client has chosen for a new partition have the memory for it.
    pub(super) fn check_memory(&self, nodes: &[i32]) -> Result<(), Rejection> {
        match self.brokers.iter().find(|broker| broker.lacks_memory() && nodes.contains(&broker.node_id)) {
            Some(broker) => Err(no_memory_for_replica(broker.node_id)),
            None => Ok(()),
        }
    }

    /// Places a new partition.
    pub(super) fn new_partition(&mut self, replication_factor: usize) -> PartitionChange {
        let nodes = self.choose(Vec::new(), replication_factor);
        self.new_partition_on(&nodes)
    }

    /// Creates a partition on the given brokers, which are its initial voters.
    pub(super) fn new_partition_on(&mut self, nodes: &[i32]) -> PartitionChange {
        self.count_new(nodes, 0);
        let founders = nodes.iter().map(|node_id| new_replica(*node_id, &mut self.next_replica).raft_id).collect();
        initial_partition(founders)
    }

    /// Chooses more brokers for an existing partition until it has `replication_factor` replicas.
    pub(super) fn add_replicas(&mut self, nodes: Vec<i32>, replication_factor: usize) -> Vec<i32> {
        let existing = nodes.len();
        let nodes = self.choose(nodes, replication_factor);
        self.count_new(&nodes, existing);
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
        let mut racks = Vec::new();
        for broker in &self.brokers {
            if chosen.contains(&broker.node_id) {
                racks.push(broker.rack);
            }
        }

        // Each part of the key counts only if all parts before it are equal.
        let candidates = self.brokers.iter().filter(|broker| !chosen.contains(&broker.node_id));
        let least = candidates.min_by_key(|broker| {
            let in_rack = racks.iter().filter(|rack| **rack == broker.rack).count();
            let leaders = if chosen.is_empty() { (broker.of_topic.leaders, broker.of_all.leaders) } else { (0, 0) };
            (
                (broker.is_fenced, broker.is_absent, broker.is_full || broker.lacks_memory(), broker.is_drained),
                in_rack,
                leaders,
                broker.of_topic.replicas,
                broker.of_all.replicas,
                broker.node_id,
            )
        });
        least.map(|broker| broker.node_id)
    }

    /// Adds a partition's new replicas to the counts of their brokers. The first `existing` entries of `nodes` already
    /// had a replica, and are skipped.
    fn count_new(&mut self, nodes: &[i32], existing: usize) {
        let added = nodes.iter().copied().enumerate().skip(existing);
        self.count(added.clone(), |broker| &mut broker.of_topic);
        self.count(added, |broker| &mut broker.of_all);
    }

    fn count(
        &mut self,
        nodes: impl Iterator<Item = (usize, i32)>,
        held: for<'b> fn(&'b mut BrokerLoad<'a>) -> &'b mut ReplicaCounts,
    ) {
        for (position, node_id) in nodes {
            if let Ok(index) = self.brokers.binary_search_by_key(&node_id, |broker| broker.node_id) {
                let held = held(&mut self.brokers[index]);
                held.replicas += 1;
                held.leaders += usize::from(position == 0);
            }
        }
    }
}

impl BrokerLoad<'_> {
    fn lacks_memory(&self) -> bool {
        self.of_all.replicas >= self.max_replicas
    }
}

fn no_memory_for_replica(node_id: i32) -> Rejection {
    let message = format!("node {node_id} lacks the memory for more replicas: give it more, or choose another node");
    Rejection::new(ErrorCode::PolicyViolation, message)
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

/// Checks a replica assignment that a client has specified.
pub(super) fn check_nodes(image: &Image, nodes: &[i32]) -> Result<(), Rejection> {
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

/// Checks an assignment by a client for a new partition. The topic's other partitions have `replication_factor`
/// replicas.
pub(super) fn check_new_partition(
    image: &Image,
    nodes: &[i32],
    replication_factor: Option<usize>,
) -> Result<(), Rejection> {
    check_nodes(image, nodes)?;
    if let Some(replication_factor) = replication_factor
        && replication_factor != nodes.len()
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

fn invalid(reason: String) -> Result<(), Rejection> {
    Err(Rejection::new(ErrorCode::InvalidReplicaAssignment, reason))
}

/// Whether this many live replicas can elect a leader.
fn has_majority(alive: usize, replication_factor: usize) -> bool {
    alive > replication_factor / 2
}
