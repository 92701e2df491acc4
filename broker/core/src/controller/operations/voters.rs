//! Which nodes vote in the controller's Raft group. All others follow its log as learners.

use std::collections::BTreeSet;

use super::stored::Mode;
use crate::controller::change::{Change, Kind};
use crate::controller::image::Image;

/// Maximum number of voters in the controller's Raft group. Five survive the loss of two, and each further one slows
/// every decision.
pub const MAX_VOTERS: usize = 5;

impl Image {
    /// Returns the nodes that should vote in the controller's Raft group.
    pub fn controller_voters(&self) -> BTreeSet<i32> {
        let chosen: BTreeSet<i32> = members(self).filter(|node_id| self.operations.voters.contains(node_id)).collect();
        if chosen.is_empty() { members(self).collect() } else { chosen }
    }
}

/// Returns the change that names other voters, if the present ones are not the best.
pub(super) fn changes(image: &Image) -> Vec<Change> {
    // An empty set stands for all members.
    let mut chosen = BTreeSet::new();
    if members(image).count() > MAX_VOTERS || !members(image).all(|node_id| stays(image, node_id)) {
        chosen = choose(image);
        if chosen.is_empty() {
            return Vec::new();
        }
    }
    if chosen == image.operations.voters { Vec::new() } else { vec![Kind::voters(chosen).into()] }
}

/// Chooses the voters of the controller's Raft group. It prefers nodes that are alive and not drained, then a spread
/// over as many racks as possible, and then nodes that are already voters.
fn choose(image: &Image) -> BTreeSet<i32> {
    let voters = image.controller_voters();
    let mut candidates = BTreeSet::new();
    for node_id in members(image) {
        // A silent learner could not become a voter.
        if stays(image, node_id) && (image.is_alive(node_id) || voters.contains(&node_id)) {
            candidates.insert(node_id);
        }
    }

    let mut chosen = BTreeSet::new();
    while chosen.len() < MAX_VOTERS {
        let best = candidates.iter().copied().min_by_key(|&candidate| {
            let is_silent = !image.is_alive(candidate);
            let is_drained = image.operations.mode(candidate) == Mode::Drained;
            let in_rack = chosen.iter().filter(|other| rack(image, **other) == rack(image, candidate)).count();
            let is_learner = !voters.contains(&candidate);
            (is_silent, is_drained, in_rack, is_learner)
        });
        let Some(best) = best else { break };
        candidates.remove(&best);
        chosen.insert(best);
    }
    chosen
}

/// Returns the nodes of the controller's Raft group.
fn members(image: &Image) -> impl Iterator<Item = i32> {
    image.controllers.iter().flat_map(|group| group.nodes())
}

fn stays(image: &Image, node_id: i32) -> bool {
    matches!(image.operations.mode(node_id), Mode::Active | Mode::Drained)
}

fn rack(image: &Image, node_id: i32) -> Option<&str> {
    image.brokers.get(&node_id)?.rack.as_deref()
}
