//! Moves leaderships off a node that is unfit to lead, or is about to stop.
//!
//! A node may be demoted, full or drained, and so may the nodes that could take over. If leaderships moved between
//! equally unfit nodes, they would never come to rest. So nodes are ranked, and a running node transfers a leadership
//! only to a node of a strictly better rank. A stopping node takes the best that is left.

use std::sync::Arc;

use highwater_core::controller::image::Image;
use highwater_core::controller::operations::Mode;

use crate::base::outbox::Outbox;
use crate::context::NodeContext;
use crate::limits::LEADERS_MOVED_AT_A_TIME;
use crate::node::health::clock_check::ClockCheck;
use crate::node::local::LocalNode;
use crate::node::space::full_disks;
use crate::replica::raft_step::RaftReplica;

/// How well a node can lead, the best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fitness {
    Well,
    Demoted,
    Full,
    /// The node is drained or leaving the cluster.
    Inactive,
}

/// Transfers each leadership of this node to the best node that can take it. Returns whether some are left.
pub(crate) fn transfer_to_best_nodes(local: &LocalNode, outbox: &mut dyn Outbox) -> bool {
    let liveness = &local.context.heartbeats;
    let image = local.image();
    let has_space = |node_id| liveness.can_lead(node_id) && !liveness.is_full(node_id);
    let is_well = |node_id| has_space(node_id) && !local.is_demoted(node_id);
    let is_best =
        |node_id| is_well(node_id) && liveness.is_stable(node_id) && image.operations.mode(node_id) == Mode::Active;
    // If only full nodes are left, one of them would win the election.
    let choices: [&dyn Fn(i32) -> bool; 4] = [&is_best, &is_well, &has_space, &|node_id| liveness.can_lead(node_id)];

    let mut are_some_left = false;
    for replica in local.replicas.raft_replicas() {
        are_some_left |= choices.iter().any(|to| Arc::clone(&replica).transfer_leadership(to, outbox));
    }
    are_some_left
}

/// Whether this node should give up its leaderships: it is demoted, full, drained or leaving, or its clock is too
/// wrong for the bucket.
pub(crate) fn is_unfit(local: &LocalNode, clock_check: &ClockCheck, image: &Image) -> bool {
    fitness_of(local, clock_check, image, local.node_id()) != Fitness::Well
}

pub(super) fn has_link(context: &NodeContext, one: i32, other: i32) -> bool {
    !context.reports.table().is_broken(one, other)
}

/// Whether another node would keep a leadership that it is given. Its heartbeat counts as well as the image, because
/// either node's image may be out of date.
pub(super) fn takes_leaderships(context: &NodeContext, image: &Image, node_id: i32) -> bool {
    image.brokers.get(&node_id).is_some_and(|broker| !broker.is_fenced)
        && image.operations.mode(node_id) == Mode::Active
        && !context.heartbeats.is_inactive(node_id)
}

/// Transfers the leaderships of this node, each to the fittest replica that is fitter than this one.
pub(crate) fn shed_leaderships(local: &LocalNode, clock_check: &ClockCheck, image: &Image, outbox: &mut dyn Outbox) {
    let own = local.node_id();
    let is_able = |node_id| {
        takes_leaderships(&local.context, image, node_id)
            && local.context.heartbeats.can_lead(node_id)
            && fitness_of(local, clock_check, image, node_id) < fitness_of(local, clock_check, image, own)
            && has_link(&local.context, own, node_id)
    };
    if !local.context.peers.nodes().into_iter().any(is_able) {
        return;
    }
    if local.controller().serving().is_some() && !local.controller().is_blocked() {
        let choices: [&dyn Fn(i32) -> bool; 2] =
            [&|node_id| is_able(node_id) && fitness_of(local, clock_check, image, node_id) == Fitness::Well, &is_able];
        for to in choices {
            if Arc::clone(local.controller()).transfer_leadership(to, outbox) {
                break;
            }
        }
    }

    let mut started = 0;
    for (led, partition) in local.led_partitions(image) {
        let mut able: Vec<_> = partition.replicas.iter().filter(|replica| is_able(replica.node_id)).collect();
        let is_preferred = partition.nodes().next() == Some(local.node_id());
        if is_preferred {
            // The second replica of all partitions that a node leads is often on the same node.
            let rotation = usize::try_from(partition.index).unwrap_or(0) % able.len().max(1);
            able.rotate_left(rotation);
        }
        able.sort_by_key(|replica| fitness_of(local, clock_check, image, replica.node_id));

        if able.into_iter().any(|next| Arc::clone(&led).transfer_leadership_to(next.raft_id, outbox)) {
            started += 1;
        }
        if started == LEADERS_MOVED_AT_A_TIME {
            break;
        }
    }
}

fn fitness_of(local: &LocalNode, clock_check: &ClockCheck, image: &Image, node_id: i32) -> Fitness {
    if image.operations.mode(node_id) != Mode::Active {
        Fitness::Inactive
    } else if full_disks::is_full(local, node_id) {
        Fitness::Full
    } else if local.is_demoted(node_id) || clock_check.cannot_sign(local, node_id) {
        Fitness::Demoted
    } else {
        Fitness::Well
    }
}
