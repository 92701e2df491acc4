//! Takes the nodes that are being removed through their last modes.

use uuid::Uuid;

use super::arguments::Observation;
use super::moves;
use super::nodes::in_mode;
use super::planner::{Usage, plan_evacuation};
use super::stored::{Mode, NodeEntry};
use crate::controller::change::{Change, Kind};
use crate::controller::image::Image;

/// Takes the next step for nodes that are being removed.
pub(super) fn continue_removals(image: &Image, seen: &Observation) -> Vec<Change> {
    let Some(group) = &image.controllers else { return Vec::new() };
    let mut changes = Vec::new();
    let stopped: Vec<&NodeEntry> =
        in_mode(image, Mode::Stopping).filter(|node| seen.silent.contains(&node.node_id)).collect();
    if !stopped.is_empty() {
        let others: Vec<i32> =
            group.nodes().filter(|other| stopped.iter().all(|node| node.node_id != *other)).collect();
        // No replica joins, so no number is used.
        let mut next_replica = image.next_replica;
        changes.push(group.moved_to(&others, &mut next_replica).changed(Uuid::nil()));
        for node in stopped {
            changes.push(Kind::Node(node.clone().with_mode(Mode::Removed)).into());
        }
    }
    if in_mode(image, Mode::Leaving).next().is_none() {
        return changes;
    }

    let voters = image.controller_voters();
    let has_voters = seen.voters.len() == voters.len() && seen.voters.iter().all(|voter| voters.contains(voter));
    for node in in_mode(image, Mode::Leaving) {
        if !has_voters || voters.contains(&node.node_id) {
            continue;
        }
        if image.partitions().any(|partition| partition.needs_node(node.node_id)) {
            continue;
        }
        let directory = image.brokers.get(&node.node_id).map(|broker| broker.directory_id.as_bytes().to_vec());
        let node = NodeEntry { removed_directory: directory.unwrap_or_default(), ..node.clone() };
        changes.push(Kind::BrokerRemoved(node.node_id).into());
        changes.push(Kind::Node(node.with_mode(Mode::Stopping)).into());
    }

    // Replicas that the plan did not know: a topic was created meanwhile, or a move was cancelled.
    if image.operations.moves.is_empty() {
        let mut usage = Usage::unknown(image);
        usage.leave_out(&seen.absent);
        let moves = plan_evacuation(image, &usage);
        changes.extend(moves::replace_waiting(image, &moves));
    }
    changes
}
