//! Reading from followers (KIP-392): if `replica.selector.class` allows it, consumers read from a replica in their own
//! rack.
//!
//! A follower returns only records that it knows to be committed. The leader may have more.

use std::sync::Arc;

use highwater_core::controller::image::Image;
use highwater_core::view::View;
use highwater_features::server::Server;
use highwater_node::{Partition, ReplicaKey};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{LeaderEpoch, Offset};

use super::options::FetchOptions;

/// The offsets of a partition that consumers may read from this node, as its leader or as a follower.
pub(super) struct ReadableView {
    pub(super) view: View,
    /// The leader's epoch.
    pub(super) epoch: LeaderEpoch,
    /// Whether this node leads the partition.
    pub(super) is_led: bool,
}

/// Returns the offsets of a partition that this fetch may read on this node. Fails unless the node is the leader, or a
/// caught-up follower that the consumer may read from.
pub(super) fn readable_view(
    server: &Server,
    partition: &Arc<dyn Partition>,
    options: &FetchOptions,
) -> Result<ReadableView, ErrorCode> {
    if options.is_follower {
        return Err(ErrorCode::NotLeaderOrFollower);
    }
    if let Some(serving) = partition.serving() {
        return Ok(ReadableView { view: serving.view, epoch: serving.epoch, is_led: true });
    }
    let key = partition.key();
    let leader =
        server.node().leader(key.topic_id, key.partition).filter(|leader| server.node().is_alive(leader.node_id));
    match (leader, partition.committed()) {
        (Some(leader), Some(view))
            if options.rack.is_some() && keeps_up(server, key, server.node().identity().node_id) =>
        {
            Ok(ReadableView { view, epoch: leader.epoch, is_led: false })
        }
        _ if partition.is_offline() => Err(ErrorCode::KafkaStorageError),
        _ => Err(ErrorCode::NotLeaderOrFollower),
    }
}

/// Returns the broker from which a consumer should read a partition that is led here: a live one in its rack that has
/// nearly caught up, and whose log reaches the offset. Any other would answer OFFSET_OUT_OF_RANGE, at which some clients give
/// up. `None` if this broker is in that rack.
pub(super) fn preferred_replica(
    server: &Server,
    image: &Image,
    partition: &Arc<dyn Partition>,
    offset: Offset,
    options: &FetchOptions,
) -> Option<i32> {
    let rack = options.rack.as_deref().filter(|rack| !rack.is_empty())?;
    if is_alive_in_rack(server, image, rack, server.node().identity().node_id) {
        return None;
    }

    let key = partition.key();
    let assignment = image.partition(key.topic_id, key.partition)?;
    let mut nodes_in_rack = assignment.nodes().filter(|node_id| is_alive_in_rack(server, image, rack, *node_id));
    nodes_in_rack
        .find(|node_id| keeps_up(server, key, *node_id) && Arc::clone(partition).can_follower_serve(*node_id, offset))
}

/// Whether a follower is close enough to the leader to serve consumers. Otherwise they are sent back to the leader.
fn keeps_up(server: &Server, key: &ReplicaKey, node_id: i32) -> bool {
    !server.node().is_demoted(node_id)
        && !server.node().out_of_sync_nodes(key.topic_id, key.partition).contains(&node_id)
}

fn is_alive_in_rack(server: &Server, image: &Image, rack: &str, node_id: i32) -> bool {
    let Some(broker) = image.brokers.get(&node_id) else { return false };
    !broker.is_fenced && broker.rack.as_deref() == Some(rack) && server.node().is_alive(node_id)
}
