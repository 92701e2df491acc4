//! The controller machine: topics, settings, brokers, users, schemas and all else that the whole cluster agrees on.
//!
//! Every node needs this state for almost every request, and cannot ask another node each time. So the controller is a
//! Raft group that all nodes follow, and its state is an immutable [`Image`] that each of them reads locally. The
//! leader decides a request from its image, and appends one command with all resulting changes. Every node folds that
//! command into its next image. [`requests`] lists what the controller can be asked.
//!
//! Each layer imports only those above it in this table, and no files import each other.
//! `tests/machines/controller_layers.rs` checks both. A subject with a folder has files in several layers.
//!
//! | layer | files | content |
//! |---|---|---|
//! | base | `errors.rs`, `tracked_map.rs`, `topics.rs` and other helpers | nothing that knows the state |
//! | stored | `change.rs`, `*/stored.rs` | the messages in the log and in snapshots |
//! | image | `image.rs`, `partition.rs`, `broker.rs`, `*/state.rs` | the state, how it is folded, and lookups |
//! | decisions | most other files | functions from an image and a request to changes and a reply |
//! | requests | `requests.rs`, `reply.rs`, `decide.rs`, `forward`, this file | the commands and their dispatch |
//!
//! Invariant: only folding changes the image, and the changes of one request take effect together or not at all.

pub mod backup;
mod broker;
pub mod bucket;
mod change;
mod configs;
mod create_partitions;
mod creation;
mod decide;
mod deciding;
mod deletion;
mod errors;
pub mod features;
mod fencing;
pub mod findings;
pub mod footprint;
pub mod forward;
pub mod holdings;
pub mod image;
mod item_budget;
mod limits;
pub mod logins;
mod membership_reported;
pub mod mirrors;
mod missing_replicas;
mod moving;
pub mod operations;
mod page_cache_loss;
mod partition;
mod placement;
pub mod prefix_limits;
pub mod reassignment;
mod recovery;
pub mod registration;
pub mod registry;
mod replace_replica;
mod reply;
pub mod requests;
mod resource_type;
pub mod restore;
pub mod security;
pub mod subscriptions;
pub mod summary;
mod supported;
mod tiering;
mod topic_config;
mod topic_summary;
pub mod topics;
mod tracked_map;
mod unregistration;
pub mod uptime;
mod uuids;
mod working_memory;

use std::sync::Arc;

use bytes::Bytes;
use highwater_protocol::ids::{EntryId, Timestamp};
use prost::Message;

pub use self::change::has_secrets;
use self::change::{Command, Snapshot};
use self::deciding::Deciding;
use self::image::{Image, ImagePosition};
pub use self::limits::PRODUCER_ID_BLOCK;
pub use self::placement::{AvoidedNodes, FreeMemory};
pub use self::registration::Registered;
pub use self::reply::{Fenced, Reply};
pub use self::requests::Request;

/// The state machine of the controller. `controller_machine.rs` implements the `Machine` trait for it.
#[derive(Default)]
pub struct ControllerMachine {
    image: Arc<Image>,
    /// The nodes that new replicas avoid. Only the leader uses this, and it is not saved.
    avoided: AvoidedNodes,
    /// The free memory of the nodes. Only the leader uses this, and it is not saved.
    free_memory: FreeMemory,
}

impl ControllerMachine {
    /// Sets the nodes that new replicas avoid.
    pub fn set_avoided_nodes(&mut self, nodes: AvoidedNodes) {
        self.avoided = nodes;
    }

    /// Sets the free memory of the nodes, which limits what clients create. It does not limit restores and mirrors,
    /// because their copies have to be complete.
    pub fn set_free_memory(&mut self, free_memory: FreeMemory) {
        self.free_memory = free_memory;
    }

    /// Decides a request. Returns the command with its changes, if it has any, and the reply. Logins expire by
    /// `earliest`.
    pub(crate) fn command_for(&self, request: Request, wall: Timestamp, earliest: Timestamp) -> (Option<Bytes>, Reply) {
        let at =
            Deciding { image: &self.image, avoided: &self.avoided, free_memory: &self.free_memory, wall, earliest };
        let (changes, reply) = request.decide(&at);
        if changes.is_empty() {
            return (None, reply);
        }
        (Some(Command { changes }.encode_to_vec().into()), reply)
    }

    pub(crate) fn fold_command(&mut self, at: EntryId, bytes: &[u8]) {
        let command = Command::decode(bytes).expect("our own command decodes once its CRC is checked");
        let image = Arc::make_mut(&mut self.image);
        for change in command.changes {
            image.fold(change);
        }
        if image.has_formats(features::POSITION_LEVEL) {
            image.position = ImagePosition { term: at.term.0, index: at.index.0.cast_signed() };
        }
    }

    pub(crate) fn image(&self) -> Arc<Image> {
        Arc::clone(&self.image)
    }

    pub(crate) fn write_snapshot(&self, out: &mut Vec<u8>) {
        let ImagePosition { term, index } = self.image.position;
        Snapshot { changes: self.image.as_changes(), term, index }
            .encode(out)
            .expect("writing to a vector cannot fail");
    }

    pub(crate) fn read_snapshot(bytes: &[u8]) -> Result<Self, prost::DecodeError> {
        let Snapshot { changes, term, index } = Snapshot::decode(bytes)?;
        let mut image = Image::default();
        image.position = ImagePosition { term, index };
        for change in changes {
            image.fold(change);
        }
        Ok(Self { image: Arc::new(image), ..Self::default() })
    }
}
