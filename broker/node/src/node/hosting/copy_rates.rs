//! The rates at which this node copies logs to new replicas. Kafka's reassignment tool sets them with `--throttle`.
//!
//! Leaders keep both rates, because a follower cannot slow down the entries that they push. The leaders that copy to
//! one node share its rate equally.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use highwater_core::config::declared::broker::{
    FOLLOWER_REPLICATION_THROTTLED_RATE, LEADER_REPLICATION_THROTTLED_RATE,
};
use highwater_core::config::{Setting, Settings};
use highwater_core::controller::image::Image;
use highwater_protocol::ids::{Monotonic, PartitionId};

use crate::base::ids::node_of;
use crate::node::local::LocalNode;

/// The new replicas of an image, each with its node.
#[derive(Default)]
pub(crate) struct NewReplicas {
    image: Arc<Image>,
    replicas: Vec<(PartitionId, i32)>,
}

/// Refills the throttle for copying to new replicas, at the rates that are in force.
pub(super) fn refill_throttle(local: &LocalNode, image: &Arc<Image>, new: &mut NewReplicas, now: Monotonic) {
    let mut rates = BTreeMap::new();
    for node_id in local.context.peers.nodes() {
        let changed = rate(image, node_id, &Settings::new(), FOLLOWER_REPLICATION_THROTTLED_RATE);
        if let Some(rate) = changed.or_else(|| local.context.heartbeats.follower_rate(node_id)) {
            rates.insert(Some(node_id), rate);
        }
    }
    if !rates.is_empty() {
        for (node_id, senders) in senders_by_node(local, image, new) {
            rates.entry(Some(node_id)).and_modify(|rate| *rate /= senders.len() as u64);
        }
    }
    if let Some(rate) = rate(image, local.node_id(), local.static_config(), LEADER_REPLICATION_THROTTLED_RATE) {
        rates.insert(None, rate);
    }
    local.context.throttle.refill(rates, now);
}

/// Returns the rate for receiving that this process was started with. Other nodes learn it from heartbeats.
pub(crate) fn fixed_follower_rate(local: &LocalNode) -> Option<u64> {
    u64::try_from(FOLLOWER_REPLICATION_THROTTLED_RATE.get(&**local.static_config())?).ok()
}

/// Returns, for each node with new replicas, the nodes whose leaders copy to them.
fn senders_by_node(local: &LocalNode, image: &Arc<Image>, new: &mut NewReplicas) -> BTreeMap<i32, BTreeSet<i32>> {
    if !Arc::ptr_eq(&new.image, image) {
        *new = NewReplicas { image: Arc::clone(image), replicas: Vec::new() };
        for topic in image.changing_topics() {
            for partition in &topic.partitions {
                let nodes = partition.joining.iter().map(|raft_id| node_of(*raft_id));
                new.replicas.extend(nodes.map(|node_id| ((topic.id, partition.index), node_id)));
            }
        }
    }
    let mut senders: BTreeMap<i32, BTreeSet<i32>> = BTreeMap::new();
    for &((topic_id, partition), node_id) in &new.replicas {
        if let Some(leader) = local.leader(topic_id, partition)
            && leader.node_id != node_id
        {
            senders.entry(node_id).or_default().insert(leader.node_id);
        }
    }
    senders
}

/// Returns the value of a rate on a node, if it is set.
pub(crate) fn rate(image: &Image, node_id: i32, fixed: &Settings, setting: Setting<Option<i64>>) -> Option<u64> {
    u64::try_from(setting.get(&image.broker_settings(node_id, fixed))?).ok()
}
