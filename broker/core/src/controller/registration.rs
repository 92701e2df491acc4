//! Registration of brokers.

use highwater_protocol::error_code::ErrorCode;
use uuid::Uuid;

pub use super::broker::Registration;
use super::change::{Change, Kind};
use super::features::NODE_LIST_LEVEL;
use super::image::{Image, Partition, ReplicaId};
use super::placement::{AvoidedNodes, initial_partition};
use super::{missing_replicas, operations};
use crate::rejection::Rejection;

/// Replica number of all initial voters of the controller's Raft group.
pub const FOUNDERS_NUMBER: u32 = 1;

/// What a broker that has registered needs to join the cluster.
pub struct Registered {
    /// Cluster id.
    pub cluster_id: Uuid,
    /// The controller's own Raft group.
    pub controllers: Partition,
}

/// Registers a broker: a new one, one that has restarted, or one that has restarted with an empty disk.
pub(super) fn register(
    image: &Image,
    registration: &Registration,
    avoided: &AvoidedNodes,
) -> (Vec<Change>, Result<Registered, Rejection>) {
    if let Err(rejection) = check(image, registration) {
        return (Vec::new(), Err(rejection));
    }

    let mut changes = Vec::new();
    let broker = registration.broker();
    let known = image.brokers.get(&broker.node_id);
    let cluster_id = if image.cluster_id.is_nil() { registration.cluster_id } else { image.cluster_id };
    if cluster_id != image.cluster_id {
        changes.push(Kind::Cluster(cluster_id.as_bytes().to_vec()).into());
    }

    let mut next_replica = image.next_replica.max(FOUNDERS_NUMBER);
    let has_new_disk = known.is_some_and(|known| known.directory_id != broker.directory_id);
    let controllers = controllers(image, registration, has_new_disk, &mut next_replica);
    if image.controllers.as_ref() != Some(&controllers) {
        changes.push(controllers.changed(Uuid::nil()));
    }
    if has_new_disk {
        // The replicas on the old disk have forgotten their votes, so each gets a new id (safety rule 12).
        changes.extend(replace_replicas(image, broker.node_id, &mut next_replica));
    }
    if next_replica != image.next_replica {
        changes.push(Kind::NextReplica(next_replica).into());
    }

    if known != Some(&broker) {
        changes.push(Kind::Broker(broker.as_change()).into());
    }
    if image.brokers.is_empty() {
        changes.extend(registration.supported.initial_levels());
    }

    // The rest is decided with the broker in the image, so that it can get missing replicas.
    let mut joined = image.clone();
    for change in &changes {
        joined.fold(change.clone());
    }
    if known.is_none_or(|known| known.is_fenced) {
        changes.extend(missing_replicas::changes(&joined, avoided));
    }
    if joined.has_formats(NODE_LIST_LEVEL) {
        changes.extend(operations::registered(&joined, registration, known.is_none()));
    }
    (changes, Ok(Registered { cluster_id, controllers }))
}

/// Checks that a broker may register. The error tells the operator what to do.
fn check(image: &Image, registration: &Registration) -> Result<(), Rejection> {
    let node_id = registration.node_id;
    let directory_id = registration.directory_id;
    let cluster_id = registration.cluster_id;
    if !cluster_id.is_nil() && !image.cluster_id.is_nil() && cluster_id != image.cluster_id {
        let message = format!(
            "the data directory of broker {node_id} belongs to cluster {cluster_id}, but this is cluster {}: list the nodes of its own cluster in cluster.nodes, or give it another data directory to join this cluster",
            image.cluster_id
        );
        return Err(Rejection::new(ErrorCode::InconsistentClusterId, message));
    }

    operations::check_registration(image, node_id)?;
    let known = image.brokers.get(&node_id);
    let is_left_out = image.controllers.as_ref().is_some_and(|group| !group.has_replica_on(node_id));
    // The replicas in this data directory were replaced or removed. It may still have the last copy of a partition.
    if !cluster_id.is_nil() && known.map_or(is_left_out, |known| known.directory_id != directory_id) {
        let message = format!(
            "the data directory {directory_id} of broker {node_id} was replaced or unregistered. If the broker has another one, start it with that. To use this one again, with its partitions, run `highwater recover-cluster --rejoin` on it, and start the broker"
        );
        return Err(Rejection::new(ErrorCode::InconsistentClusterId, message));
    }
    if !cluster_id.is_nil() && is_left_out {
        let message = format!(
            "the cluster was recovered from another node, and broker {node_id} still has the controller's log from before that: stop it, run `highwater recover-cluster --rejoin` on its data directory, and start it again"
        );
        return Err(Rejection::new(ErrorCode::InconsistentClusterId, message));
    }

    match known {
        Some(known) if known.directory_id != directory_id && !known.is_fenced => {
            let message = format!(
                "a broker with id {node_id} and another data directory ({}, not {directory_id}) is running: give this broker its own node.id; if it is the same broker with a new disk, it can register as soon as the old one is fenced",
                known.directory_id
            );
            Err(Rejection::new(ErrorCode::DuplicateBrokerRegistration, message))
        }
        _ => registration.supported.check(image),
    }
}

/// Returns the controller's Raft group with the broker in it. The first broker reports the initial voters; if it
/// reports none, it is the only one.
fn controllers(image: &Image, registration: &Registration, has_new_disk: bool, next_replica: &mut u32) -> Partition {
    let node_id = registration.node_id;
    let Some(group) = &image.controllers else {
        let alone = vec![ReplicaId::new(node_id, FOUNDERS_NUMBER).raft_id];
        let founders = if registration.founders.is_empty() { alone } else { registration.founders.clone() };
        return Partition::from_change(0, initial_partition(founders));
    };
    if group.has_replica_on(node_id) {
        // A replica that starts again with an empty log has forgotten its votes, so it needs a new id (rule 12).
        let is_lost = has_new_disk || group.raft_id_on(node_id) == Some(registration.given_up);
        return if is_lost { group.with_replica_replaced(node_id, next_replica) } else { group.clone() };
    }

    // Any replica that the group still has on this node belongs to a broker that was unregistered.
    let group = group.with_replica_replaced(node_id, next_replica);
    let nodes: Vec<i32> = group.nodes().chain([node_id]).collect();
    group.moved_to(&nodes, next_replica)
}

/// Replaces all replicas that were on a lost disk.
fn replace_replicas(image: &Image, node_id: i32, next_replica: &mut u32) -> Vec<Change> {
    let mut changes = Vec::new();
    for topic in image.topics() {
        for before in &topic.partitions {
            let partition = before.with_replica_replaced(node_id, next_replica);
            if partition != *before {
                changes.push(partition.changed(topic.id));
            }
        }
    }
    changes
}
