//! What operators do with nodes: add, drain and remove them, and balance replicas over them.
//!
//! An operation only stores what is wanted. The controller's leader then sends [`Operation::Continue`] until nothing is left to
//! do, so an operation survives the loss of any node, and of the client that asked for it.

mod moves;
mod nodes;
mod planner;
mod voters;

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;
use prost::{Message, Oneof};

pub use self::moves::Move;
pub use self::nodes::{Mode, NodeEntry, check_drain, peer_addresses};
pub(super) use self::nodes::{check_registration, registered};
pub use self::planner::{Usage, plan_balance, plan_removal};
pub use self::voters::MAX_VOTERS;
use super::change::{Change, Kind};
use super::image::Image;
use crate::rejection::Rejection;

/// The part of the image that operations keep.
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

/// A request to the controller.
#[derive(Clone, PartialEq, Oneof)]
pub enum Operation {
    /// Let a node join, or give a silent one another address.
    #[prost(message, tag = "1")]
    Add(NodeAddress),
    /// Move all leaderships off a node.
    #[prost(int32, tag = "2")]
    Drain(i32),
    /// End the maintenance or the removal of a node.
    #[prost(int32, tag = "3")]
    Undrain(i32),
    /// Move everything off a node, and remove it.
    #[prost(message, tag = "4")]
    Remove(Removal),
    /// Make these moves instead of those that are waiting.
    #[prost(message, tag = "5")]
    Balance(Plan),
    /// Cancel all planned moves and removals.
    #[prost(message, tag = "6")]
    Cancel(()),
    /// Take the next steps.
    #[prost(message, tag = "7")]
    Continue(Observation),
}

/// A node, and its address for other nodes.
#[derive(Clone, PartialEq, Message)]
pub struct NodeAddress {
    /// Node id.
    #[prost(int32, tag = "1")]
    pub node_id: i32,
    /// HOST:PORT.
    #[prost(string, tag = "2")]
    pub address: String,
}

/// A node to remove.
#[derive(Clone, PartialEq, Message)]
pub struct Removal {
    /// Node id.
    #[prost(int32, tag = "1")]
    pub node_id: i32,
    /// The moves that take its replicas.
    #[prost(message, repeated, tag = "2")]
    pub moves: Vec<Move>,
}

/// The moves of a balance.
#[derive(Clone, PartialEq, Message)]
pub struct Plan {
    /// At most one for each partition.
    #[prost(message, repeated, tag = "1")]
    pub moves: Vec<Move>,
}

/// What the controller's leader knows beyond the image.
#[derive(Clone, PartialEq, Message)]
pub struct Observation {
    /// The nodes that vote in the controller's Raft group. Empty unless each of them knows that these are the voters.
    #[prost(int32, repeated, tag = "1")]
    pub voters: Vec<i32>,
    /// The nodes that it does not hear from.
    #[prost(int32, repeated, tag = "2")]
    pub silent: Vec<i32>,
    /// Those, and the nodes that have announced their stop.
    #[prost(int32, repeated, tag = "3")]
    pub absent: Vec<i32>,
    /// The nodes whose memory fits no further replica.
    #[prost(int32, repeated, tag = "4")]
    pub without_memory: Vec<i32>,
}

impl Operation {
    /// Returns the moves that it plans.
    pub fn moves(&self) -> &[Move] {
        match self {
            Self::Remove(Removal { moves, .. }) | Self::Balance(Plan { moves }) => moves,
            _ => &[],
        }
    }

    /// Returns whether the controller would change something if it had this image, or why it would reject the operation.
    pub fn check(&self, image: &Image) -> Result<bool, Rejection> {
        self.changes(image).map(|changes| !changes.is_empty())
    }

    pub(super) fn changes(&self, image: &Image) -> Result<Vec<Change>, Rejection> {
        match self {
            Self::Add(node) => nodes::add(image, node),
            Self::Drain(node_id) => nodes::drain(image, *node_id),
            Self::Undrain(node_id) => {
                Ok([nodes::undrain(image, *node_id)?, moves::keep_replicas_on(image, *node_id)].concat())
            }
            Self::Remove(Removal { node_id, moves }) => {
                nodes::check_other_removals(image, *node_id)?;
                Ok([nodes::remove(image, *node_id)?, moves::replace_waiting(image, moves)].concat())
            }
            Self::Balance(Plan { moves }) => {
                let mut changes = moves::replace_waiting(image, moves);
                if image.operations.wants_balance {
                    changes.push(Kind::WantsBalance(false).into());
                }
                Ok(changes)
            }
            Self::Cancel(()) => Ok([nodes::cancel_removals(image), moves::cancel(image)].concat()),
            Self::Continue(seen) => {
                // Each step starts from the image as it is, so a removal waits for a round without other changes.
                let voters = voters::changes(image);
                let mut rest = moves::next(image, &[&seen.absent[..], &seen.without_memory].concat());
                if voters.is_empty() && rest.is_empty() {
                    rest = nodes::continue_removals(image, seen);
                }
                Ok([voters, rest].concat())
            }
        }
    }
}

impl Operations {
    /// Returns what a node may be used for.
    pub fn mode(&self, node_id: i32) -> Mode {
        self.nodes.get(&node_id).map_or(Mode::Active, NodeEntry::mode)
    }

    pub(super) fn fold(&mut self, change: Kind) {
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
    pub(super) fn as_changes(&self) -> impl Iterator<Item = Change> {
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

fn invalid<T>(message: String) -> Result<T, Rejection> {
    Err(Rejection::new(ErrorCode::InvalidRequest, message))
}

/// Names the first few of a list.
fn named(all: &[String]) -> String {
    const NAMED: usize = 3;
    let first = all[..all.len().min(NAMED)].join(", ");
    match all.len().saturating_sub(NAMED) {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}
