//! Finds the new leader of a partition whose leader has changed (KIP-951), or is about to stop.

use std::pin::Pin;

use highwater_core::controller::image::Image;
use highwater_features::server::Server;
use highwater_node::{Leader, Node};
use tokio::time::Instant;
use uuid::Uuid;

use crate::api::limits::NEW_LEADER_WAIT;
use crate::api::request::RequestContext;

/// Waits up to `until` for a partition's new leader, which may be this node. Without this wait, a client would get its
/// error while there is no leader yet, and would back off before it retries.
pub(crate) async fn new_leader(
    server: &Server,
    name: &str,
    id: Uuid,
    partition: i32,
    until: Instant,
) -> Option<Leader> {
    let image = server.image();
    let topic = if id.is_nil() { image.topic(name) } else { image.topic_by_id(id) }?.id;
    let has_leader = server.node().when(move |node| available_leader(node, topic, partition).is_some());
    drop(tokio::time::timeout_at(until, has_leader).await);
    available_leader(server.node(), topic, partition)
}

/// Returns a partition's leader, if it is this node and takes requests, or another node that is alive.
fn available_leader(node: &Node, topic: Uuid, partition: i32) -> Option<Leader> {
    let leader = node.leader(topic, partition)?;
    let is_available = if leader.node_id == node.identity().node_id {
        node.partition(topic, partition).is_some_and(|replica| replica.takes_requests())
    } else {
        node.is_alive(leader.node_id)
    };
    is_available.then_some(leader)
}

/// Returns a future that waits briefly until nodes that are shutting down have transferred the leadership of these
/// partitions, as far as other nodes can take over. Returns `None` if no node is shutting down.
///
/// A client that is sent to a node that is shutting down may retry only after a second.
pub(crate) fn leadership_transfers(
    server: &Server,
    partitions: impl Iterator<Item = (Uuid, i32)>,
) -> Option<Pin<Box<dyn Future<Output = ()> + Send>>> {
    let stopping = server.node().stopping_nodes(server.clock().now);
    if stopping.is_empty() {
        return None;
    }

    let image = server.image();
    let mut pending = Vec::new();
    for partition in partitions {
        if is_led_by(server.node(), &stopping, &partition)
            && has_successor(server.node(), &image, &stopping, &partition)
        {
            pending.push(partition);
        }
    }

    let transferred = server.node().when(move |node| {
        // Forget the partitions that have moved, up to one that has not.
        while pending.pop_if(|last| !is_led_by(node, &stopping, last)).is_some() {}
        pending.is_empty()
    });
    let done = tokio::time::timeout(NEW_LEADER_WAIT, transferred);
    Some(Box::pin(async { drop(done.await) }))
}

/// Whether a partition has a replica on a node that is alive and not stopping.
fn has_successor(node: &Node, image: &Image, stopping: &[i32], (topic, partition): &(Uuid, i32)) -> bool {
    let Some(partition) = image.partition(*topic, *partition) else { return false };
    partition.replicas.iter().any(|replica| !stopping.contains(&replica.node_id) && node.is_alive(replica.node_id))
}

fn is_led_by(node: &Node, leaders: &[i32], (topic, partition): &(Uuid, i32)) -> bool {
    node.leader(*topic, *partition).is_some_and(|leader| leaders.contains(&leader.node_id))
}

/// Returns the addresses of all brokers for this client, in the type that its response needs.
pub(crate) fn endpoints<E>(
    context: &RequestContext,
    endpoint: impl Fn(i32, String, i32, Option<String>) -> E,
) -> Vec<E> {
    let image = context.server.image();
    let mut endpoints = Vec::new();
    for broker in image.brokers.values() {
        let Some(listener) = context.listener(broker) else { continue };
        endpoints.push(endpoint(broker.node_id, listener.host.clone(), i32::from(listener.port), broker.rack.clone()));
    }
    endpoints
}
