//! The probes by which an orchestrator restarts one node after the other: `/caught-up` and `/may-stop`. They name no topic,
//! because they need no login.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use axum::extract::State;
use axum::http::StatusCode;
use highwater_common::wording::count;
use highwater_core::controller::image::{Image, Partition, Topic};
use highwater_features::server::Server;
use highwater_kafka::api::leaders::current::{PartitionLeader, ReplicaNodes};
use highwater_node::Node;
use uuid::Uuid;

use super::{Port, STARTING};

/// How long `/caught-up` waits for a partition whose disks still exist, but that seems to have no leader. The leader
/// may just not have reached this node yet, for example while DNS still has the node's old address.
const LEADER_WAIT: Duration = Duration::from_secs(60);

/// The state that the `/caught-up` probe keeps between requests.
#[derive(Default)]
pub(super) struct CatchUp {
    first_check: OnceLock<Instant>,
    /// Whether the node has caught up once. It is never reset, because a node that lags under load must not be taken
    /// out of service.
    is_done: AtomicBool,
}

/// Handles `/caught-up`. It succeeds once all replicas of this node that have a leader are in sync, and always from
/// then on.
pub(super) async fn caught_up(State(port): State<Port>) -> (StatusCode, String) {
    let Some(server) = port.started.get() else { return (StatusCode::SERVICE_UNAVAILABLE, STARTING.to_owned()) };
    if !port.catch_up.is_done.load(Ordering::Relaxed) {
        let waits_for_leaders = port.catch_up.first_check.get_or_init(Instant::now).elapsed() < LEADER_WAIT;
        let image = server.image();
        let behind = own_partitions(server, &image)
            .filter(|(topic, partition)| is_behind(server, topic, partition, waits_for_leaders))
            .count();
        if behind > 0 {
            let reason = format!("catching up on {}: see `highwater cluster health`\n", count(behind, "partition"));
            return (StatusCode::SERVICE_UNAVAILABLE, reason);
        }
        port.catch_up.is_done.store(true, Ordering::Relaxed);
    }
    (StatusCode::OK, "caught up\n".to_owned())
}

/// Handles `/may-stop`. It fails if the controller or a partition would lose its quorum without this node, and waiting
/// could change that. It also fails while clients cannot reach a node that would take over.
pub(super) async fn may_stop(State(port): State<Port>) -> (StatusCode, String) {
    match port.started.get().and_then(|server| reason_to_stay(server)) {
        Some(reason) => (StatusCode::SERVICE_UNAVAILABLE, reason),
        None => (StatusCode::OK, "may stop\n".to_owned()),
    }
}

fn reason_to_stay(server: &Server) -> Option<String> {
    if let Some(what) = what_needs_this_node(server) {
        return Some(format!(
            "without this node, {what} would have no majority: another node is down or behind; see `highwater cluster health`\n"
        ));
    }
    let node_id = server.node().node_awaiting_dns()?;
    Some(format!("clients cannot reach node {node_id} yet: wait until DNS has its new address\n"))
}

fn own_partitions<'a>(server: &Server, image: &'a Image) -> impl Iterator<Item = (&'a Topic, &'a Partition)> + use<'a> {
    let own = server.config().node_id;
    let all = image.topics().flat_map(|topic| topic.partitions.iter().map(move |partition| (&**topic, partition)));
    all.filter(move |(_, partition)| {
        partition.replicas.iter().chain(&partition.leaving).any(|replica| replica.node_id == own)
    })
}

fn is_behind(server: &Server, topic: &Topic, partition: &Partition, waits_for_leaders: bool) -> bool {
    let own = server.config().node_id;
    // A move may take hours, and the old replicas keep the majority meanwhile.
    if partition.assignment().adding.contains(&own) {
        return false;
    }
    let leader = PartitionLeader::of(server, topic, partition.index);
    if !leader.error.is_none() {
        return waits_for_leaders && partition.has_majority(|_| true);
    }
    !ReplicaNodes::of(server, partition, &leader).in_sync.contains(&own)
}

fn what_needs_this_node(server: &Server) -> Option<String> {
    let image = server.image();
    let stop = Stop { node: server.node(), stopping: server.node().stopping_nodes(server.clock().now) };

    let voters = image.controller_voters();
    let mut controllers = image.controllers.clone()?;
    controllers.replicas.retain(|replica| voters.contains(&replica.node_id));
    if voters.contains(&server.config().node_id) && stop.costs_majority(Uuid::nil(), &controllers) {
        return Some("the controller".to_owned());
    }

    let partitions =
        own_partitions(server, &image).filter(|(topic, partition)| stop.costs_majority(topic.id, partition)).count();
    (partitions > 0).then(|| count(partitions, "partition"))
}

/// A planned stop of this node, for checking which partitions would lose their quorum.
struct Stop<'a> {
    node: &'a Node,
    /// The nodes that have already begun to shut down.
    stopping: Vec<i32>,
}

impl Stop<'_> {
    fn costs_majority(&self, topic_id: Uuid, partition: &Partition) -> bool {
        // One or two replicas are all needed, however long this node waits.
        if partition.replicas.len() < 3 || !partition.has_majority(|node_id| self.stays(node_id)) {
            return false;
        }
        let own = self.node.identity().node_id;
        let behind = self.node.out_of_sync_nodes(topic_id, partition.index);
        !partition.has_majority(|node_id| node_id != own && self.stays(node_id) && !behind.contains(&node_id))
    }

    fn stays(&self, node_id: i32) -> bool {
        self.node.is_alive(node_id) && !self.stopping.contains(&node_id)
    }
}
