//! The list of nodes and the planned moves in the image.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::ids::PartitionId;

use super::stored::{Mode, Move, NodeEntry};
use crate::controller::change::{Change, Kind};

/// The list of nodes, the controller's voters and the planned moves.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Operations {
    /// The list of nodes. A node is in it from `cluster add` or from its registration on, and stays after its removal.
    pub nodes: BTreeMap<i32, NodeEntry>,
    /// The nodes that vote in the controller's Raft group. Empty if all do.
    pub voters: BTreeSet<i32>,
    /// The moves that are waiting or running.
    pub moves: BTreeMap<PartitionId, Move>,
    /// Whether a node has joined since the last balance.
    pub wants_balance: bool,
}

impl Operations {
    /// Returns the mode of a node. A node that is not listed is active.
    pub fn mode(&self, node_id: i32) -> Mode {
        self.nodes.get(&node_id).map_or(Mode::Active, NodeEntry::mode)
    }

    pub(in crate::controller) fn fold(&mut self, change: Kind) {
        match change {
            Kind::Node(node) => drop(self.nodes.insert(node.node_id, node)),
            Kind::NodeForgotten(node_id) => drop(self.nodes.remove(&node_id)),
            Kind::Voters(voters) => self.voters = voters.node_ids.into_iter().collect(),
            Kind::Move(planned) => drop(self.moves.insert(planned.partition_id(), planned)),
            Kind::MoveEnded(planned) => drop(self.moves.remove(&planned.partition_id())),
            Kind::WantsBalance(wants) => self.wants_balance = wants,
            _ => unreachable!("the image folds all other changes"),
        }
    }

    /// Returns the changes that turn an empty state into this one.
    pub(in crate::controller) fn as_changes(&self) -> impl Iterator<Item = Change> {
        let mut changes = Vec::new();
        changes.extend(self.nodes.values().cloned().map(Kind::Node));
        changes.extend(self.moves.values().cloned().map(Kind::Move));
        if !self.voters.is_empty() {
            changes.push(Kind::voters(self.voters.iter().copied()));
        }
        if self.wants_balance {
            changes.push(Kind::WantsBalance(true));
        }
        changes.into_iter().map(Change::from)
    }
}
