//! A broker as the image stores it, and as it registers.

use uuid::Uuid;

use super::change::{BrokerChange, ListenerChange};
use super::supported::Supported;
use super::uuids::uuid_of;

/// A registered broker.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Broker {
    /// Node id.
    pub node_id: i32,
    /// Id of the broker's data directory.
    pub directory_id: Uuid,
    /// Random number of the broker's current run. An image that contains a process's own incarnation is not older than
    /// that process.
    pub incarnation: u64,
    /// Rack, if it has one.
    pub rack: Option<String>,
    /// Addresses for clients.
    pub listeners: Vec<Listener>,
    /// Whether the broker is fenced: clients are not sent to it, and it gets no new partitions.
    pub is_fenced: bool,
    /// The feature levels that the broker supports.
    pub supported: Supported,
}

/// An address for clients.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Listener {
    /// Listener name.
    pub name: String,
    /// Host name or address.
    pub host: String,
    /// Port.
    pub port: u16,
}

/// What a broker reports about itself.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Registration {
    /// Node id.
    pub node_id: i32,
    /// Id of the broker's data directory.
    pub directory_id: Uuid,
    /// Random number of this run of its process.
    pub incarnation: u64,
    /// The cluster that its data directory belongs to. The first broker's value becomes the cluster id.
    pub cluster_id: Uuid,
    /// Rack, if it has one.
    pub rack: Option<String>,
    /// Addresses for clients.
    pub listeners: Vec<Listener>,
    /// HOST:PORT for other nodes; empty for a single node without one.
    pub peer_address: String,
    /// Raft ids of the nodes that formed the cluster. Those that the first broker reports become the controller's Raft
    /// group.
    pub founders: Vec<u64>,
    /// Raft id of the controller replica that the broker has discarded in order to rejoin; 0 for none.
    pub given_up: u64,
    /// The feature levels that the broker supports.
    pub supported: Supported,
}

impl Broker {
    pub(super) fn from_change(change: BrokerChange) -> Self {
        Self {
            node_id: change.node_id,
            directory_id: uuid_of(&change.directory_id),
            incarnation: change.incarnation,
            rack: change.rack,
            listeners: change.listeners.into_iter().map(Listener::from_change).collect(),
            is_fenced: change.is_fenced,
            supported: Supported::from_change(change.supported),
        }
    }

    pub(super) fn as_change(&self) -> BrokerChange {
        BrokerChange {
            node_id: self.node_id,
            directory_id: self.directory_id.as_bytes().to_vec(),
            incarnation: self.incarnation,
            rack: self.rack.clone(),
            listeners: self.listeners.iter().map(Listener::as_change).collect(),
            is_fenced: self.is_fenced,
            supported: self.supported.as_change(),
        }
    }
}

impl Listener {
    fn from_change(change: ListenerChange) -> Self {
        Self { name: change.name, host: change.host, port: u16::try_from(change.port).unwrap_or(0) }
    }

    fn as_change(&self) -> ListenerChange {
        ListenerChange { name: self.name.clone(), host: self.host.clone(), port: u32::from(self.port) }
    }
}

impl Registration {
    /// Returns the broker as it is stored in the image.
    pub(super) fn broker(&self) -> Broker {
        Broker {
            node_id: self.node_id,
            directory_id: self.directory_id,
            incarnation: self.incarnation,
            rack: self.rack.clone(),
            listeners: self.listeners.clone(),
            is_fenced: false,
            supported: self.supported.clone(),
        }
    }
}
