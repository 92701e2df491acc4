//! The handshake on connections between nodes: the connecting node says who it is and which node it wants, and is accepted or
//! rejected.

use std::io;

use bytes::{BufMut, BytesMut};
use highwater_core::controller::operations::Mode;
use highwater_node::{Caller, ClusterReport, DirectoryHistory, Lane, Node};
use highwater_services::cluster::Cluster;
use highwater_services::config::PeerAddress;
use prost::Message;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use uuid::Uuid;

use super::PeerPort;
use super::tls::{PeerStream, SenderIds};
use super::tunnel::TunnelRequest;

/// First bytes of a connection, to distinguish it from gRPC.
pub(super) const MAGIC: &[u8; 4] = b"HWP1";
/// Maximum size of a handshake message.
const MAX_HELLO_BYTES: u32 = 4096;

/// The connecting node's first message.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Hello {
    #[prost(int32, tag = "1")]
    pub(super) node_id: i32,
    #[prost(bytes = "vec", tag = "2")]
    directory_id: Vec<u8>,
    #[prost(bytes = "vec", tag = "3")]
    cluster_id: Vec<u8>,
    #[prost(bool, tag = "4")]
    pub(super) is_for_entries: bool,
    /// The id of the node that the sender wants to reach. Older releases omit it.
    #[prost(int32, optional, tag = "5")]
    to: Option<i32>,
    /// Whether `lane_number` is 0. Release 0.3 sends only this flag.
    #[prost(bool, tag = "6")]
    is_first_lane: bool,
    #[prost(uint32, optional, tag = "7")]
    lane_number: Option<u32>,
    /// The sender's own HOST:PORT. Release 0.4 sends neither this nor `claimed_address`.
    #[prost(string, tag = "8")]
    address: String,
    /// The address that the sender's cluster has for the node that it wants to reach; empty if only its configuration
    /// names that node.
    #[prost(string, optional, tag = "9")]
    claimed_address: Option<String>,
    /// The random id of the sender's process. Release 0.5 sends neither this nor the next two fields.
    #[prost(fixed64, tag = "10")]
    pub(super) incarnation: u64,
    #[prost(message, optional, tag = "11")]
    pub(super) history: Option<DirectoryHistory>,
    #[prost(message, optional, tag = "12")]
    cluster: Option<ClusterReport>,
    #[prost(message, optional, tag = "15")]
    pub(super) tunnel: Option<TunnelRequest>,
}

/// The answer to a [`Hello`].
#[derive(Clone, PartialEq, Message)]
pub(super) struct Welcome {
    /// Why the node is rejected. Empty if it is accepted.
    #[prost(string, tag = "1")]
    pub(super) rejection: String,
    /// The id of the answering node. Older releases omit it.
    #[prost(int32, optional, tag = "2")]
    pub(super) node_id: Option<i32>,
    /// The cluster id of the answering node. Release 0.4 omits it.
    #[prost(bytes = "vec", tag = "3")]
    pub(super) cluster_id: Vec<u8>,
    /// The random id of the answering node's process. Release 0.5 omits it.
    #[prost(fixed64, tag = "4")]
    pub(super) incarnation: u64,
    /// The connecting node is rejected because its data directory is an old copy.
    #[prost(bool, tag = "5")]
    pub(super) is_old_copy: bool,
}

/// The cause of an I/O error: the other node rejected the connection because this node's data directory is an old copy.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct OldCopy(String);

/// The cause of an I/O error: a node of another cluster rejected the connection.
#[derive(Debug, thiserror::Error)]
#[error("{rejection}")]
pub(super) struct OtherCluster {
    pub(super) cluster_id: Uuid,
    rejection: String,
}

impl Welcome {
    /// Builds this node's reply to a handshake. A rejection includes the cluster id too, so that the other node can
    /// report a second cluster.
    pub(super) fn of(port: &PeerPort, rejection: String) -> Self {
        let mut welcome = Self { rejection, node_id: Some(port.own), ..Self::default() };
        if let Some(cluster) = port.serving_node() {
            welcome.cluster_id = cluster.node().identity().cluster_id.as_bytes().to_vec();
            welcome.incarnation = cluster.node().incarnation();
        }
        welcome
    }

    /// Fails if this answer is a rejection.
    pub(super) fn accepted(self, hello: &Hello) -> io::Result<Self> {
        if self.rejection.is_empty() {
            return Ok(self);
        }

        let Self { rejection, node_id, cluster_id, is_old_copy, .. } = self;
        let kind = io::ErrorKind::PermissionDenied;
        match Uuid::from_slice(&cluster_id) {
            Ok(cluster_id) if cluster_id != uuid(&hello.cluster_id) && node_id == hello.to => {
                Err(io::Error::new(kind, OtherCluster { cluster_id, rejection }))
            }
            _ if is_old_copy => Err(io::Error::new(kind, OldCopy(rejection))),
            _ => Err(io::Error::new(kind, rejection)),
        }
    }
}

impl Hello {
    pub(super) fn of(node: &Node, to: i32, lane: Lane) -> Self {
        let identity = node.identity();
        Self {
            node_id: identity.node_id,
            directory_id: identity.directory_id.as_bytes().to_vec(),
            cluster_id: identity.cluster_id.as_bytes().to_vec(),
            is_for_entries: matches!(lane, Lane::Appends(_)),
            is_first_lane: lane.number() == Some(0),
            lane_number: lane.number(),
            to: Some(to),
            address: node.own_address().unwrap_or_default().to_owned(),
            claimed_address: Some(node.claimed_address(to)),
            incarnation: node.incarnation(),
            history: Some(node.directory_history()),
            cluster: Some(node.cluster_report(to)),
            tunnel: None,
        }
    }

    /// Returns the identity of the connecting node, if its handshake is addressed to this node. If it has a
    /// certificate, that must name its host.
    pub(super) fn caller(&self, port: &PeerPort, stream: &PeerStream) -> Option<Caller> {
        let own = port.own;
        let address = PeerAddress::parse(self.node_id, &self.address).ok();
        let is_listed = stream.sender.contain(self.node_id);
        let is_node = is_listed || address.as_ref().is_some_and(|address| stream.has_certificate_of(address));
        if !is_node || self.to != Some(own) || self.node_id == own {
            return None;
        }

        // The CA may also sign for hosts that are no nodes. Only the list says which of them this node may join.
        let trusted_address = if is_listed { address } else { None };
        Some(Caller {
            node_id: self.node_id,
            cluster_id: Uuid::from_slice(&self.cluster_id).ok()?,
            address: trusted_address.map(|address| address.address()),
            claimed_address: self.claimed_address.clone(),
            cluster: self.cluster,
            is_trusted: port.trusts(stream.sender.known().is_some()),
        })
    }

    /// The number under which this connection's received bytes are reported back, so that the connecting node notices a
    /// stall.
    pub(super) fn reported_lane(&self) -> Option<u32> {
        if self.is_first_lane { Some(0) } else { self.lane_number }
    }

    /// Whether the connecting node's id is registered with another data directory.
    pub(super) fn has_other_directory(&self, node: &Node) -> bool {
        node.image().brokers.get(&self.node_id).is_some_and(|broker| broker.directory_id != uuid(&self.directory_id))
    }

    /// Returns why this node rejects the other one, if it does.
    pub(super) fn rejection(&self, port: &PeerPort, cluster: &Cluster, sender: &SenderIds) -> Option<String> {
        let identity = cluster.node().identity();
        let cluster_id = uuid(&self.cluster_id);
        let listed = cluster.node().node_addresses();
        let sender = sender.clone().among(&listed);
        if cluster_id != identity.cluster_id {
            Some(format!(
                "node {} belongs to cluster {cluster_id}, but this is cluster {}: check its list of nodes and its data directory",
                self.node_id, identity.cluster_id
            ))
        } else if let Some(wanted) = self.to.filter(|wanted| *wanted != port.own) {
            Some(wrong_node(port.own, wanted))
        } else if self.node_id == port.own || !listed.contains_key(&self.node_id) {
            Some(match cluster.node().image().operations.mode(self.node_id) {
                Mode::Removed => format!("node {} was removed from the cluster: stop it", self.node_id),
                _ => format!("node {} is not listed as a peer in cluster.nodes of node {}", self.node_id, port.own),
            })
        } else if !sender.contain(self.node_id) {
            Some(format!("the certificate does not name the host of node {} in cluster.nodes", self.node_id))
        } else if self.has_other_directory(cluster.node()) && cluster.node().is_alive(self.node_id) {
            Some(format!(
                "another node {} with a different data directory is running: give each node a unique id",
                self.node_id
            ))
        } else {
            None
        }
    }
}

/// Says that a connection has reached another node than it was meant for.
pub(super) fn wrong_node(reached: i32, wanted: i32) -> String {
    format!(
        "node {reached} answered at the address of node {wanted}: if that lasts, correct DNS, the ids or the list of nodes"
    )
}

fn uuid(bytes: &[u8]) -> Uuid {
    Uuid::from_slice(bytes).unwrap_or_default()
}

/// Writes a message, prefixed with its length.
pub(super) async fn write_message(stream: &mut PeerStream, message: &impl Message) -> io::Result<()> {
    let mut bytes = BytesMut::new();
    bytes.put_u32(u32::try_from(message.encoded_len()).unwrap_or(u32::MAX));
    message.encode(&mut bytes).map_err(io::Error::other)?;
    stream.write_all(&bytes).await?;
    stream.flush().await
}

/// Reads a message.
pub(super) async fn read_message<M: Message + Default>(stream: &mut PeerStream) -> io::Result<M> {
    read_at_most(stream, MAX_HELLO_BYTES as usize).await
}

/// Reads a message of at most `limit` bytes.
pub(super) async fn read_at_most<M: Message + Default>(stream: &mut PeerStream, limit: usize) -> io::Result<M> {
    let length = stream.read_u32().await?;
    if length as usize > limit {
        return Err(io::Error::other(format!("handshake message of {length} bytes is too long")));
    }
    let mut bytes = vec![0; length as usize];
    stream.read_exact(&mut bytes).await?;
    M::decode(bytes.as_slice()).map_err(io::Error::other)
}
