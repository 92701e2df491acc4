//! The identity of a data directory: which node it belongs to and, once there is one, which cluster.

use std::path::Path;

use highwater_core::controller::image::ReplicaId;
use highwater_core::controller::registration::{FOUNDERS_NUMBER, Registration};
use highwater_storage::atomic_file;
use highwater_storage::disk::Disk;
use prost::Message;
use uuid::Uuid;

use crate::base::ids::is_log_name;
use crate::base::options::NodeOptions;
use crate::error::NodeError;
use crate::peer::messages::{Founder, Introduction};

impl Introduction {
    pub(crate) fn of(identity: &Identity) -> Self {
        Self {
            node_id: identity.node_id,
            directory_id: identity.directory_id.as_bytes().to_vec(),
            cluster_id: identity.cluster_id.as_bytes().to_vec(),
            founders: identity.founders.clone(),
            ..Self::default()
        }
    }
}

/// Name of the file that holds the identity.
pub const IDENTITY_FILE: &str = "identity";

/// A node and its data directory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Identity {
    /// Kafka's `node.id`.
    pub node_id: i32,
    /// Random id, drawn when the directory was new. A node that lost its disk comes back with another one.
    pub directory_id: Uuid,
    /// The cluster that the directory belongs to; nil for none.
    pub cluster_id: Uuid,
    /// The nodes that founded the cluster.
    pub founders: Vec<Founder>,
    /// The id of this node's replica in the controller's Raft group. While the directory waits to rejoin, the id that
    /// it had.
    pub raft_id: u64,
}

#[derive(Clone, PartialEq, Message)]
struct IdentityFile {
    #[prost(int32, tag = "1")]
    node_id: i32,
    #[prost(bytes = "vec", tag = "2")]
    directory_id: Vec<u8>,
    #[prost(bytes = "vec", tag = "3")]
    cluster_id: Vec<u8>,
    #[prost(message, repeated, tag = "4")]
    founders: Vec<Founder>,
    #[prost(uint64, tag = "5")]
    raft_id: u64,
}

impl Identity {
    /// Reads the directory's identity, or creates one without a cluster in an empty directory. Rejects the directory of
    /// another node.
    pub(crate) fn open(
        disk: &dyn Disk,
        root: &Path,
        node_id: i32,
        random: &mut dyn FnMut() -> u64,
    ) -> Result<Self, NodeError> {
        match Self::read(disk, root)? {
            Some(stored) if stored.node_id == node_id => Ok(stored),
            Some(stored) => Err(NodeError::Identity(format!(
                "the data directory {} belongs to node.id {}, and this node was started as node.id {node_id}: \
                 start it with the id of this directory, or with its own directory",
                root.display(),
                stored.node_id
            ))),
            None if has_logs(disk, root) => Err(NodeError::Identity(format!(
                "{} is missing, but its directory has logs: restore the file from a backup of this directory; the logs are untouched",
                root.join(IDENTITY_FILE).display(),
            ))),
            None => {
                let directory_id = random_uuid(random);
                let identity =
                    Self { node_id, directory_id, cluster_id: Uuid::nil(), founders: Vec::new(), raft_id: 0 };
                identity.save(disk, root)?;
                Ok(identity)
            }
        }
    }

    /// Makes the directory part of a cluster that this node founded.
    pub(crate) fn found_cluster(
        &mut self,
        disk: &dyn Disk,
        root: &Path,
        cluster_id: Uuid,
        founders: Vec<Founder>,
    ) -> Result<(), NodeError> {
        self.join_cluster(disk, root, cluster_id, founders, founder_raft_id(self.node_id))
    }

    /// Makes the directory part of a cluster that others founded. The controller assigned the Raft id.
    pub(crate) fn join_cluster(
        &mut self,
        disk: &dyn Disk,
        root: &Path,
        cluster_id: Uuid,
        founders: Vec<Founder>,
        raft_id: u64,
    ) -> Result<(), NodeError> {
        self.cluster_id = cluster_id;
        self.founders = founders;
        self.raft_id = raft_id;
        self.save(disk, root)
    }

    /// The registration that this broker sends to the controller.
    pub(crate) fn registration(&self, options: &NodeOptions, incarnation: u64) -> Registration {
        Registration {
            node_id: self.node_id,
            directory_id: self.directory_id,
            incarnation,
            cluster_id: self.cluster_id,
            peer_address: options.nodes.get(&self.node_id).cloned().unwrap_or_default(),
            founders: self.first_voters(),
            given_up: if self.cluster_id.is_nil() { self.raft_id } else { 0 },
            ..options.registration.clone()
        }
    }

    /// This node as a founder.
    pub(crate) fn as_founder(&self) -> Founder {
        Founder { node_id: self.node_id, directory_id: self.directory_id.as_bytes().to_vec() }
    }

    /// Raft ids of the first voters of the controller's Raft group.
    pub(crate) fn first_voters(&self) -> Vec<u64> {
        self.founders.iter().map(|founder| founder_raft_id(founder.node_id)).collect()
    }

    /// Reads the directory's identity, if it has one.
    pub fn read(disk: &dyn Disk, root: &Path) -> Result<Option<Self>, NodeError> {
        let Some(bytes) = atomic_file::read(disk, root, IDENTITY_FILE)? else { return Ok(None) };
        let damaged = || {
            NodeError::Identity(format!(
                "{} cannot be decoded: restore it from a backup; the other files are untouched",
                root.join(IDENTITY_FILE).display()
            ))
        };
        let stored = IdentityFile::decode(bytes.as_ref()).map_err(|_| damaged())?;
        Ok(Some(Self {
            node_id: stored.node_id,
            directory_id: Uuid::from_slice(&stored.directory_id).map_err(|_| damaged())?,
            cluster_id: Uuid::from_slice(&stored.cluster_id).map_err(|_| damaged())?,
            founders: stored.founders,
            raft_id: stored.raft_id,
        }))
    }

    fn save(&self, disk: &dyn Disk, root: &Path) -> Result<(), NodeError> {
        let stored = IdentityFile {
            node_id: self.node_id,
            directory_id: self.directory_id.as_bytes().to_vec(),
            cluster_id: self.cluster_id.as_bytes().to_vec(),
            founders: self.founders.clone(),
            raft_id: self.raft_id,
        };
        Ok(atomic_file::write(disk, root, IDENTITY_FILE, &stored.encode_to_vec())?)
    }
}

/// Whether a directory contains logs.
fn has_logs(disk: &dyn Disk, root: &Path) -> bool {
    disk.list(&root.join("logs")).is_ok_and(|entries| entries.iter().any(|entry| is_log_name(&entry.name)))
}

fn founder_raft_id(node_id: i32) -> u64 {
    ReplicaId::new(node_id, FOUNDERS_NUMBER).raft_id
}

/// Returns a random (version 4) UUID.
pub(crate) fn random_uuid(random: &mut dyn FnMut() -> u64) -> Uuid {
    let high = u128::from(random());
    let low = u128::from(random());
    let bytes = (high << 64 | low).to_be_bytes();
    uuid::Builder::from_random_bytes(bytes).into_uuid()
}
