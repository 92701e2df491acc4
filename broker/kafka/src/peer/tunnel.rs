//! Kafka connections between nodes, for callers of the HTTP port. The handshake names the caller, and Kafka's frames follow.
//!
//! A node believes the name because it trusts its peers, which could do more harm with Raft's messages.

use std::io;

use futures_util::FutureExt as _;
use highwater_client::Client;
use highwater_client::internal::{ClientBuilderExt, Connector, Duplex};
use highwater_node::Lane;
use highwater_protocol::user_group::TokenGroups;
use highwater_services::security::TOKEN_GROUP_BYTES;
use prost::Message;

use super::PeerPort;
use super::hello::{Hello, read_at_most, read_message, write_message};
use super::limits::{DELEGATED_BUFFER_BYTES, HTTP_CONNECT_TIME, TUNNEL_CHECK};
use super::tls::PeerStream;
use crate::server::delegated::{Delegate, Delegation};

/// The part of a [`Hello`] that asks for a tunnel: a connection on which one node acts for an HTTP caller at another.
#[derive(Clone, PartialEq, Message)]
pub(super) struct TunnelRequest {
    #[prost(string, tag = "1")]
    principal: String,
    #[prost(string, tag = "2")]
    address: String,
    /// Whether [`TunnelGroups`] follow the handshake. They do not fit into its first message.
    #[prost(bool, tag = "3")]
    has_groups: bool,
    /// Whether the caller may be in further groups that its token does not list.
    #[prost(bool, tag = "4")]
    lacks_groups: bool,
    #[prost(string, optional, tag = "5")]
    name: Option<String>,
}

/// The groups in the caller's token.
#[derive(Clone, PartialEq, Message)]
struct TunnelGroups {
    #[prost(string, repeated, tag = "1")]
    names: Vec<String>,
}

/// The reply to a tunnel request, which follows an accepting [`Welcome`](super::hello::Welcome). An older release never
/// sends it, because it treats the connection as one for Raft messages.
#[derive(Clone, PartialEq, Message)]
struct TunnelAnswer {
    #[prost(string, tag = "1")]
    rejection: String,
}

impl PeerPort {
    /// Accepts tunnels from now on.
    pub fn accept_tunnels(&self, delegate: Delegate) {
        self.delegate.get_or_init(|| delegate);
    }

    /// Opens a connection to another node, which serves it with the permissions of an HTTP caller.
    async fn open_tunnel(&self, node_id: i32, caller: &Delegation) -> io::Result<Box<dyn Duplex>> {
        let cluster = self.serving_node().ok_or_else(|| io::Error::other("this node is starting"))?;
        let dialer = self.peers.dialer(node_id).ok_or_else(|| io::Error::other("it is not in this cluster"))?;
        let mut hello = Hello::of(cluster.node(), node_id, Lane::Control);
        // The caller's names need the space, and only a process that the other node has reached gets a tunnel.
        hello.history = None;
        let TokenGroups { names, is_incomplete } = &caller.token_groups;
        let has_groups = !names.is_empty();
        hello.tunnel = Some(TunnelRequest {
            principal: caller.principal.clone(),
            address: caller.address.to_string(),
            has_groups,
            lacks_groups: *is_incomplete,
            name: caller.name.clone(),
        });

        let mut stream = dialer.connect(Some(&hello)).await?;
        if has_groups {
            write_message(&mut stream, &TunnelGroups { names: names.iter().cloned().collect() }).await?;
        }
        let answer = tokio::time::timeout(super::PEER_TIMEOUT, read_message::<TunnelAnswer>(&mut stream)).await;
        let rejection =
            answer.map_err(|_| io::Error::other("it does not answer, or runs an older release"))??.rejection;
        if rejection.is_empty() { Ok(Box::new(stream)) } else { Err(io::Error::other(rejection)) }
    }

    /// Serves a tunnel that a peer has opened.
    pub(super) async fn serve_tunnel(&self, mut stream: PeerStream, request: TunnelRequest) -> io::Result<()> {
        let address = request.address.parse().map_err(io::Error::other)?;
        let mut groups = TunnelGroups::default();
        if request.has_groups {
            groups =
                tokio::time::timeout(super::PEER_TIMEOUT, read_at_most(&mut stream, 2 * TOKEN_GROUP_BYTES)).await??;
        }
        let token_groups = TokenGroups::new(groups.names, request.lacks_groups);
        let caller = Delegation { principal: request.principal, name: request.name, address, token_groups };

        let answer = |rejection: &str| TunnelAnswer { rejection: rejection.to_owned() };
        let Some(delegate) = self.delegate.get() else {
            return write_message(&mut stream, &answer("it is starting")).await;
        };
        let config = delegate.server.config();
        if caller.session().is_anonymous() && config.identifies_clients() && !config.security.reports_only {
            return write_message(&mut stream, &answer("it needs a login: use the HTTP port of that node")).await;
        }
        let _counted = match self.budget.tunnel().await {
            Ok(counted) => counted,
            Err(reason) => {
                return write_message(&mut stream, &answer(&format!("too many connections: {reason}"))).await;
            }
        };
        write_message(&mut stream, &answer("")).await?;
        delegate.clone().serve(Box::new(stream), caller).await;
        Ok(())
    }
}

impl Delegate {
    /// Returns a new client that acts for a caller on every node. It connects to other nodes when it needs them.
    pub async fn client(
        &self,
        peers: Option<PeerPort>,
        caller: Delegation,
        client_id: &str,
    ) -> highwater_client::Result<Client> {
        let delegate = self.clone();
        let runtime = tokio::runtime::Handle::current();
        let user = caller.session().user().to_owned();
        // A task of its own opens each connection. On the thread of a search, which has the lowest priority, the handshake
        // would time out whenever the host is busy.
        let open = move |node_id| runtime.spawn(delegate.clone().open(peers.clone(), node_id, caller.clone()));
        let connector = Connector {
            home: self.server.node().identity().node_id,
            user,
            open: Box::new(move |node_id| Box::pin(open(node_id).map(|opened| opened?))),
        };
        let builder = Client::builder("").client_id(client_id).connect_timeout(HTTP_CONNECT_TIME).create_topics(false);
        builder.connect_through(connector).await
    }

    /// Opens a connection to a node: in memory to this one, and through its port for peers to another.
    pub(crate) async fn open(
        self,
        peers: Option<PeerPort>,
        node_id: i32,
        caller: Delegation,
    ) -> io::Result<Box<dyn Duplex>> {
        let (near, mut far) = tokio::io::duplex(DELEGATED_BUFFER_BYTES);
        if node_id == self.server.node().identity().node_id {
            tokio::spawn(self.serve(Box::new(far), caller));
            return Ok(Box::new(near));
        }
        let peers = peers.ok_or_else(|| io::Error::other("it is not in this cluster"))?;
        let counted = self
            .server
            .limits()
            .budget()
            .tunnel()
            .await
            .map_err(|reason| io::Error::other(format!("too many connections: {reason}")))?;
        let mut tunnel = tokio::select! {
            biased;
            () = self.silent(node_id) => return Err(io::Error::other("it is unreachable")),
            tunnel = peers.open_tunnel(node_id, &caller) => tunnel?,
        };
        // A node that hangs keeps its sockets open. Its callers must not wait for their time limits.
        tokio::spawn(async move {
            let bytes = DELEGATED_BUFFER_BYTES;
            tokio::select! {
                _ = tokio::io::copy_bidirectional_with_sizes(&mut far, &mut tunnel, bytes, bytes) => {}
                () = self.silent(node_id) => {}
            }
            drop((tunnel, counted));
        });
        Ok(Box::new(near))
    }

    /// Completes when a node is considered unreachable, because nothing has been heard from it.
    async fn silent(&self, node_id: i32) {
        while self.server.node().is_alive(node_id) {
            tokio::time::sleep(TUNNEL_CHECK).await;
        }
    }
}
