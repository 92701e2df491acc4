//! What operators do with nodes: add, drain and remove them, and balance replicas over them.
//!
//! An operation only stores what is wanted. The controller's leader then sends [`Operation::Continue`] until nothing is
//! left to do, so an operation survives the loss of any node, and of the client that asked for it.

mod arguments;
mod errors;
mod moves;
mod nodes;
mod planner;
mod removals;
pub(super) mod state;
pub(super) mod stored;
mod voters;

use prost::Oneof;

pub use self::arguments::{NodeAddress, Observation, Plan, Removal};
pub use self::nodes::{check_drain, peer_addresses};
pub(super) use self::nodes::{check_registration, registered};
pub use self::planner::{Usage, plan_balance, plan_removal};
pub use self::state::Operations;
pub use self::stored::{Mode, Move, NodeEntry};
pub use self::voters::MAX_VOTERS;
use super::change::{Change, Kind};
use super::image::Image;
use crate::rejection::Rejection;

/// An operator's request to add, drain or remove nodes, or to move replicas.
#[derive(Clone, PartialEq, Oneof)]
pub enum Operation {
    /// Let a node join, or change the address of a node that is down.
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
    /// Take the next steps of all running operations. The controller's leader sends this periodically.
    #[prost(message, tag = "7")]
    Continue(Observation),
}

impl Operation {
    /// Returns the moves that the operation plans.
    pub fn moves(&self) -> &[Move] {
        match self {
            Self::Remove(Removal { moves, .. }) | Self::Balance(Plan { moves }) => moves,
            _ => &[],
        }
    }

    /// Returns whether the controller would change something if it had this image, or why it would reject the
    /// operation.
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
                    rest = removals::continue_removals(image, seen);
                }
                Ok([voters, rest].concat())
            }
        }
    }
}
