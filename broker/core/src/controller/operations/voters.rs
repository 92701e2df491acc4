//! Which nodes vote in the controller's Raft group. All others follow its log as learners.

use std::collections::BTreeSet;

use super::Mode;
use crate::controller::change::{Change, Kind};
use crate::controller::image::Image;

/// Five voters survive the loss of two, and each further one makes every decision slower.
pub const MAX_VOTERS: usize = 5;

impl Image {
    /// Returns the nodes that should vote in the controller's Raft group.
    pub fn controller_voters(&self) -> BTreeSet<i32> {
        let members = || self.controllers.iter().flat_map(|group| group.nodes());
        let chosen: BTreeSet<i32> = members().filter(|node_id| self.operations.voters.contains(node_id)).collect();
        if chosen.is_empty() { members().collect() } else { chosen }
    }
}

/// Chooses the voters: nodes that are alive and not drained, in as many racks as possible, and else those that vote already.
pub(super) fn changes(image: &Image) -> Vec<Change> {
    let members: Vec<i32> = image.controllers.iter().flat_map(|group| group.nodes()).collect();
    let mode = |node_id: i32| image.operations.mode(node_id);
    let stays = |node_id: &i32| matches!(mode(*node_id), Mode::Active | Mode::Drained);
    let mut chosen = BTreeSet::new();
    if members.len() > MAX_VOTERS || !members.iter().all(stays) {
        let voters = image.controller_voters();
        let is_alive = |node_id: i32| image.brokers.get(&node_id).is_some_and(|broker| !broker.is_fenced);
        let rack = |node_id: i32| image.brokers.get(&node_id).and_then(|broker| broker.rack.as_deref());
        // A silent learner could not become a voter.
        let mut candidates: BTreeSet<i32> = members
            .into_iter()
            .filter(|candidate| stays(candidate) && (is_alive(*candidate) || voters.contains(candidate)))
            .collect();
        while chosen.len() < MAX_VOTERS
            && let Some(next) = candidates.iter().copied().min_by_key(|candidate| {
                let in_rack = chosen.iter().filter(|other| rack(**other) == rack(*candidate)).count();
                (!is_alive(*candidate), mode(*candidate) == Mode::Drained, in_rack, !voters.contains(candidate))
            })
        {
            candidates.remove(&next);
            chosen.insert(next);
        }
        if chosen.is_empty() {
            return Vec::new();
        }
    }
    if chosen == image.operations.voters { Vec::new() } else { vec![Kind::voters(chosen).into()] }
}
