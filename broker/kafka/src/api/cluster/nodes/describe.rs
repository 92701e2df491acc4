//! DescribeNodes (key 32000): all nodes with their state and load, and the partitions that are moving, with the bytes left.
//! With `only_warnings`, it returns what the answering node reports about itself and its disks instead, and with `only_http_port` its HTTP port
//! and whether its build is unoptimized.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use highwater_core::controller::image::{Image, Partition, ReplicaId, Topic};
use highwater_core::controller::operations::{Mode, Move};
use highwater_features::server::Server;
use highwater_node::{Node, NodeUsage};
use highwater_protocol::acl::Operation::Describe;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::describe_nodes_response::{
    DescribedDisk, DescribedMove, DescribedNode, DescribedReplica,
};
use highwater_protocol::message::{DescribeNodesRequest, DescribeNodesResponse};
use highwater_protocol::node_fault::NodeFault;
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;

use super::recover::{StopCause, stopped_replicas};
use super::signed;
use crate::api::cluster::operations::usage;
use crate::api::request::rights::missing_right;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, request: DescribeNodesRequest, _: &mut Actions) -> Answer {
    if request.only_http_port {
        // Every client may learn where the schema registry is.
        context.rights(&context.server.image());
        let http_port = context.server.process().http_port.into();
        let has_https = context.server.config().tls.is_some();
        return context.respond(&DescribeNodesResponse {
            error_message: None,
            http_port,
            has_https,
            is_unoptimized: context.server.process().is_unoptimized,
            ..Default::default()
        });
    }
    if let Err(code) = context.require(Describe, Resource::Cluster) {
        let error_message = Some(missing_right(Describe));
        return context.respond(&DescribeNodesResponse {
            error_code: code.number(),
            error_message,
            ..Default::default()
        });
    }
    if request.only_warnings {
        let server = Arc::clone(&context.server);
        return context.respond_later(async move {
            let mut warnings = crate::api::cluster::warnings::current(&server);
            warnings.extend(highwater_features::backup::warnings(server.backups()).await);
            let waited = server.telemetry().metrics().stuck_flush().unwrap_or_default();
            let stuck_flush_ms = i64::try_from(waited.as_millis()).unwrap_or(i64::MAX);
            let faults = server.node().known_faults().into_iter().map(NodeFault::described).collect();
            let disks = disks(&server);
            DescribeNodesResponse { error_message: None, warnings, stuck_flush_ms, faults, disks, ..Default::default() }
        });
    }
    let server = Arc::clone(&context.server);
    let include_moves = request.include_moves;
    context.respond_later(async move {
        let usage = usage(&server, false).await;
        let image = server.image();
        DescribeNodesResponse {
            error_message: None,
            controller_id: server.node().controller_node().unwrap_or(-1),
            nodes: nodes(server.node(), &image, &usage),
            moves: if include_moves { moves(server.node(), &image, &usage) } else { Vec::new() },
            unusable_replicas: unusable_replicas(&image, &usage),
            ..DescribeNodesResponse::default()
        }
    })
}

/// Describes the disks of this node.
fn disks(server: &Server) -> Vec<DescribedDisk> {
    let measured = server.telemetry().metrics().disk_space.disks();
    let described = measured.iter().map(|disk| DescribedDisk {
        kind: disk.kind.to_owned(),
        path: disk.path.display().to_string(),
        total_bytes: signed(disk.total_bytes),
        used_bytes: signed(disk.used_bytes),
        free_bytes: signed(disk.free_bytes),
        time_to_full_ms: disk.time_to_full.map_or(-1, |time| i64::try_from(time.as_millis()).unwrap_or(i64::MAX)),
        needs_space: disk.needs_space(server.config().disk_warning),
    });
    described.collect()
}

fn nodes(node: &Node, image: &Image, usage: &BTreeMap<i32, NodeUsage>) -> Vec<DescribedNode> {
    let mut nodes = nodes_without_counts(node, image, usage);
    for (topic, partition) in partitions(image) {
        for replica in partition.replicas.iter().chain(&partition.leaving) {
            if let Some(described) = nodes.get_mut(&replica.node_id)
                && !partition.lost.contains(&replica.raft_id)
            {
                described.replicas += 1;
            }
        }
        if let Some(leader_id) = leader(node, topic, partition)
            && let Some(described) = nodes.get_mut(&leader_id)
        {
            described.leaders += 1;
            let has_successor = partition.nodes().any(|other| other != leader_id && could_lead(node, image, other));
            if !has_successor {
                described.sole_leaders += 1;
            }
        }
    }
    nodes.into_values().collect()
}

/// Describes all nodes that are not removed, but does not count their replicas and leaders.
fn nodes_without_counts(node: &Node, image: &Image, usage: &BTreeMap<i32, NodeUsage>) -> BTreeMap<i32, DescribedNode> {
    let addresses = node.node_addresses();
    let voters = image.controller_voters();
    let mut ids: BTreeSet<i32> = image.brokers.keys().copied().collect();
    ids.extend(image.operations.nodes.keys());
    ids.extend(image.controllers.iter().flat_map(Partition::nodes));

    let mut nodes = BTreeMap::new();
    for node_id in ids {
        let broker = image.brokers.get(&node_id);
        let usage = usage.get(&node_id);
        let mode = match image.operations.mode(node_id) {
            Mode::Removed => continue,
            Mode::Leaving | Mode::Stopping => "leaving",
            Mode::Drained => "drained",
            Mode::Active if broker.is_none() => "joining",
            Mode::Active => "active",
        };
        let described = DescribedNode {
            node_id,
            peer_address: addresses.get(&node_id).cloned().unwrap_or_default(),
            rack: broker.and_then(|broker| broker.rack.clone()),
            release: usage.map(|usage| usage.release.clone()).unwrap_or_default(),
            state: if node.is_alive(node_id) { "alive" } else { "silent" }.to_owned(),
            mode: mode.to_owned(),
            is_voter: voters.contains(&node_id),
            log_bytes: usage.map_or(-1, |usage| signed(usage.log_bytes)),
            disk_bytes: usage.map_or(-1, |usage| signed(usage.disk_bytes)),
            free_bytes: usage.map_or(-1, |usage| signed(usage.free_bytes)),
            refusal: node.refusal_of(node_id).map(|refusal| refusal.name().to_owned()).unwrap_or_default(),
            has_stuck_disk: node.has_stuck_disk(node_id),
            ..DescribedNode::default()
        };
        nodes.insert(node_id, described);
    }
    nodes
}

fn could_lead(node: &Node, image: &Image, node_id: i32) -> bool {
    node.is_alive(node_id) && image.operations.mode(node_id) == Mode::Active
}

/// Returns the replicas that need an operator's action: those that are offline or in conflict with their leader, and
/// the new replicas of partitions that have lost a majority of their disks.
fn unusable_replicas(image: &Image, usage: &BTreeMap<i32, NodeUsage>) -> Vec<DescribedReplica> {
    let stopped = stopped_replicas(usage);
    let mut unusable = Vec::new();
    for (topic, partition) in partitions(image) {
        let is_lost = !partition.lost.is_empty() && !partition.has_majority(|_| true);
        for &ReplicaId { node_id, raft_id } in &partition.replicas {
            let state = match stopped.get(&((topic.id, partition.index), node_id)) {
                Some(StopCause::Conflict) => "conflict",
                Some(StopCause::UnusableLog) => "offline",
                None if is_lost && partition.joining.contains(&raft_id) => "replaced",
                None => continue,
            };
            let topic = topic.name.clone();
            let partition = partition.index;
            let state = state.to_owned();
            unusable.push(DescribedReplica { topic, partition, node_id, state });
        }
    }
    unusable
}

fn partitions(image: &Image) -> impl Iterator<Item = (&Topic, &Partition)> {
    image.topics().flat_map(|topic| topic.partitions.iter().map(move |partition| (&**topic, partition)))
}

fn leader(node: &Node, topic: &Topic, partition: &Partition) -> Option<i32> {
    node.leader(topic.id, partition.index).map(|leader| leader.node_id).filter(|leader| node.is_alive(*leader))
}

/// Returns the planned moves, and all other partitions whose replicas are changing.
fn moves(node: &Node, image: &Image, usage: &BTreeMap<i32, NodeUsage>) -> Vec<DescribedMove> {
    let mut sizes: BTreeMap<PartitionId, BTreeMap<i32, u64>> = BTreeMap::new();
    for (node_id, usage) in usage {
        for (id, bytes) in usage.sizes() {
            sizes.entry(id).or_default().insert(*node_id, bytes);
        }
    }

    let mut moves = Vec::new();
    for (topic, partition) in partitions(image) {
        let sizes = sizes.remove(&(topic.id, partition.index)).unwrap_or_default();
        moves.extend(describe_move(node, image, topic, partition, &sizes));
    }
    moves
}

/// Describes a partition's move if one is planned or running. `sizes` has the size in bytes of each of its replicas, by
/// node id.
fn describe_move(
    node: &Node,
    image: &Image,
    topic: &Topic,
    partition: &Partition,
    sizes: &BTreeMap<i32, u64>,
) -> Option<DescribedMove> {
    let waiting = image.operations.moves.get(&(topic.id, partition.index)).filter(|planned| planned.is_waiting(image));
    if waiting.is_none() && partition.joining.is_empty() && partition.leaving.is_empty() {
        return None;
    }
    let planned = waiting.cloned().unwrap_or_else(|| running(partition));
    let receivers: Vec<i32> = match waiting {
        Some(waiting) => waiting.receivers().collect(),
        None => partition.joining.iter().map(|raft_id| ReplicaId::from_raft_id(*raft_id).node_id).collect(),
    };

    let size = sizes.values().copied().max().unwrap_or(planned.replica_bytes);
    let bytes_left = receivers.iter().map(|node_id| size - sizes.get(node_id).copied().unwrap_or(0)).sum();
    let obstacle = match planned.missing_node(image, |node_id| node.is_alive(node_id)) {
        Some(missing) if !node.is_alive(missing) => Some(format!("node {missing} is down")),
        Some(missing) if waiting.is_some() && image.operations.mode(missing) == Mode::Drained => {
            Some(format!("node {missing} is drained"))
        }
        _ if leader(node, topic, partition).is_none() => Some("the partition has no leader".to_owned()),
        _ => None,
    };
    Some(DescribedMove {
        topic: topic.name.clone(),
        partition: partition.index,
        bytes: signed(size.saturating_mul(receivers.len() as u64)),
        bytes_left: signed(bytes_left),
        is_running: waiting.is_none(),
        obstacle,
        source_nodes: planned.from,
        target_nodes: planned.to,
    })
}

/// Describes a partition's ongoing change of replicas as a partition move.
fn running(partition: &Partition) -> Move {
    let mut from = partition.reassigned_from.clone();
    if from.is_empty() {
        let before = partition.replicas.iter().filter(|replica| !partition.joining.contains(&replica.raft_id));
        from = before.chain(&partition.leaving).map(|replica| replica.node_id).collect();
    }
    Move { from, to: partition.nodes().collect(), ..Move::default() }
}
