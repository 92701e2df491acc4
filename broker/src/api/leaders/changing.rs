//! Finds the new leader of a partition whose leader has changed (KIP-951), or is about to stop.

use std::pin::Pin;

use highwater_node::{Leader, Node};
use tokio::time::Instant;
use uuid::Uuid;

use crate::api::limits::NEW_LEADER_WAIT;
use crate::api::request::RequestContext;
use crate::shell::Shell;

/// Waits for a partition's new leader, which may be this node. A client that got its error earlier would find no
/// leader, pause, and retry.
pub(crate) async fn new_leader(shell: &Shell, name: &str, id: Uuid, partition: i32, until: Instant) -> Option<Leader> {
    let image = shell.image();
    let topic = if id.is_nil() { image.topic(name) } else { image.topic_by_id(id) }?.id;
    let own = shell.node.identity().node_id;
    let serves = move |node: &Node| node.partition(topic, partition).is_some_and(|replica| replica.takes_requests());
    let is_there = move |node: &Node, leader: &Leader| {
        if leader.node_id == own { serves(node) } else { node.is_alive(leader.node_id) }
    };
    let successor = move |node: &Node| node.leader(topic, partition).filter(|leader| is_there(node, leader));
    drop(tokio::time::timeout_at(until, shell.node.when(move |node| successor(node).is_some())).await);
    successor(&shell.node)
}

/// Waits until stopping nodes have transferred leadership of these partitions, as far as other nodes can take over.
/// Returns `None` if no node is stopping. A client that is sent to a stopping node may retry only after a second.
pub(crate) fn leadership_transfers(
    shell: &Shell,
    partitions: impl Iterator<Item = (Uuid, i32)>,
) -> Option<Pin<Box<dyn Future<Output = ()> + Send>>> {
    let leaving = shell.node.stopping_nodes(shell.clock().now);
    if leaving.is_empty() {
        return None;
    }
    let image = shell.image();
    let takes = |node_id: i32| !leaving.contains(&node_id) && shell.node.is_alive(node_id);
    let can_move = |(topic, partition): &(Uuid, i32)| {
        let partition = image.partition(*topic, *partition);
        partition.is_some_and(|partition| partition.replicas.iter().any(|replica| takes(replica.node_id)))
    };
    let is_left = |partition: &(Uuid, i32)| is_led_by(&shell.node, &leaving, partition) && can_move(partition);
    let mut left: Vec<(Uuid, i32)> = partitions.filter(is_left).collect();
    let is_done = move |node: &Node| {
        while left.pop_if(|last| !is_led_by(node, &leaving, last)).is_some() {}
        left.is_empty()
    };
    let done = tokio::time::timeout(NEW_LEADER_WAIT, shell.node.when(is_done));
    Some(Box::pin(async { drop(done.await) }))
}

fn is_led_by(node: &Node, leaders: &[i32], (topic, partition): &(Uuid, i32)) -> bool {
    node.leader(*topic, *partition).is_some_and(|leader| leaders.contains(&leader.node_id))
}

/// Returns the addresses of all brokers for this client, in the type that its response needs.
pub(crate) fn endpoints<E>(
    context: &RequestContext,
    endpoint: impl Fn(i32, String, i32, Option<String>) -> E,
) -> Vec<E> {
    let image = context.shell.image();
    let reachable = image.brokers.values().filter_map(|broker| Some((broker, context.listener(broker)?)));
    reachable
        .map(|(broker, listener)| {
            endpoint(broker.node_id, listener.host.clone(), i32::from(listener.port), broker.rack.clone())
        })
        .collect()
}
