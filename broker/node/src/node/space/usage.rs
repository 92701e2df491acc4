//! What nodes have on their disks, for planning moves and showing their progress.

use std::collections::BTreeMap;

use highwater_core::controller::operations::{Operation, Usage, check_drain};
use highwater_core::rejection::Rejection;
use uuid::Uuid;

use crate::base::outbox::Outbox;
use crate::cluster::leaders::Leader;
use crate::context::{NodeContext, OfflineReplica};
use crate::node::local::LocalNode;
use crate::peer::messages::{NodeUsage, PeerRequest, PeerResponse, ReplicaUsage, StoppedReplica};
use crate::replica::replies::Reply;

/// Asks each live broker for its disk usage. The answers list all replicas if `of_all_replicas`, otherwise only those
/// of moving partitions.
pub(crate) fn request_usage(
    local: &LocalNode,
    of_all_replicas: bool,
    outbox: &mut dyn Outbox,
) -> BTreeMap<i32, Reply<NodeUsage>> {
    let image = local.image();
    let mut replies = BTreeMap::new();
    for &node_id in image.brokers.keys() {
        if local.is_alive(node_id) {
            let node = Leader { node_id, epoch: Default::default() };
            let reply = local.ask_leader(node, PeerRequest::Usage(of_all_replicas), usage_in, outbox);
            replies.insert(node_id, reply);
        }
    }
    replies
}

/// Returns this node's disk usage. Lists all replicas if `of_all_replicas`, otherwise only those of moving
/// partitions.
pub(crate) fn local_usage(local: &LocalNode, of_all_replicas: bool) -> NodeUsage {
    let image = local.image();
    let space = local.store.check_space();
    let mut usage = NodeUsage {
        release: env!("CARGO_PKG_VERSION").to_owned(),
        disk_bytes: space.total,
        free_bytes: space.usable(),
        floor_bytes: space.floor,
        image_index: local.image_index(),
        stopped: stopped_replicas(&local.context),
        ..NodeUsage::default()
    };

    for replica in local.replicas.partitions() {
        let id = replica.key().partition_id();
        let (topic_id, partition) = id;
        let received =
            local.context.transfers.0.lock().receiving.get(&id).map_or(0, |incoming| incoming.received_bytes);
        let bytes = replica.reader().bytes().max(received);
        usage.log_bytes += bytes;

        let is_joining = image.partition(topic_id, partition).is_some_and(|assigned| !assigned.joining.is_empty());
        if of_all_replicas || is_joining || image.operations.moves.contains_key(&id) {
            usage.replicas.push(ReplicaUsage { topic_id: topic_id.as_bytes().to_vec(), partition, bytes });
        }
    }
    usage
}

/// Returns the operation that drains a node, unless a partition would have no majority while that node is stopped.
pub(crate) fn plan_drain(local: &LocalNode, node_id: i32) -> Result<Operation, Rejection> {
    let has_caught_up = |(topic, partition), other| {
        local.is_alive(other) && !local.context.leaders.out_of_sync((topic, partition)).contains(&other)
    };
    check_drain(&local.image(), node_id, has_caught_up)?;
    Ok(Operation::Drain(node_id))
}

/// The offline replicas, except those that have withdrawn with a good log.
fn stopped_replicas(context: &NodeContext) -> Vec<StoppedReplica> {
    let mut stopped = Vec::new();
    for &OfflineReplica { topic_id, partition, has_conflict, end, .. } in context.offline.lock().values() {
        let has_good_log = end.is_some_and(|end| end.last.index.0 > 0);
        if has_conflict || !has_good_log {
            stopped.push(StoppedReplica { topic_id: topic_id.as_bytes().to_vec(), partition, has_conflict });
        }
    }
    stopped
}

impl NodeUsage {
    /// Returns the partition and the size in bytes of each replica in this node's answer.
    pub fn sizes(&self) -> impl Iterator<Item = ((Uuid, i32), u64)> {
        self.replicas.iter().map(|replica| {
            let topic_id = Uuid::from_slice(&replica.topic_id).unwrap_or_default();
            ((topic_id, replica.partition), replica.bytes)
        })
    }

    /// Combines the disk usage of several nodes, by node id, into the input for planning moves.
    pub fn joined(answers: &BTreeMap<i32, Self>) -> Usage {
        let mut usage = Usage::default();
        for (node_id, answer) in answers {
            usage.free_bytes.insert(*node_id, answer.free_bytes.saturating_sub(answer.floor_bytes));
            for (id, bytes) in answer.sizes() {
                let largest = usage.replica_bytes.entry(id).or_default();
                *largest = bytes.max(*largest);
            }
        }
        usage
    }
}

fn usage_in(response: PeerResponse) -> Option<NodeUsage> {
    let PeerResponse::Usage(usage) = response else { return None };
    Some(usage)
}
