//! Connections that a node opens for a caller of its HTTP port, to itself or to another node. They pass no listener: the caller
//! is known already. Their requests have the same handlers, rights, quotas and audit lines as those of any client.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use highwater_client::embedded::Duplex;
use tokio::sync::watch;

use super::connection;
use super::listener::new_client;
use super::transport::Transport;
use crate::base::limits::{DELEGATED_BUFFER_BYTES, TUNNEL_CHECK};
use crate::peer::PeerPort;
use crate::security::Session;
use crate::shell::Shell;

/// The caller that a connection acts for.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Delegation {
    /// As in `User:orders`.
    pub(crate) principal: String,
    pub(crate) address: SocketAddr,
}

impl Delegation {
    pub(crate) fn session(&self) -> Session {
        Session { principal: self.principal.clone(), ..Session::anonymous(self.address.ip()) }
    }
}

/// A running node, which serves and opens such connections.
#[derive(Clone)]
pub(crate) struct Delegate {
    pub(crate) shell: Arc<Shell>,
    pub(crate) stopping: watch::Receiver<bool>,
}

impl Delegate {
    /// Serves a connection until it is closed.
    pub(crate) async fn serve(self, stream: Box<dyn Duplex>, caller: Delegation) {
        let client = new_client(&self.shell, caller.address, 0);
        let session = Arc::new(caller.session());
        connection::serve(Transport::delegated(stream), self.shell, client, session, self.stopping).await;
    }

    /// Opens a connection to a node: in memory to this one, and through its port for peers to another.
    pub(crate) async fn open(
        self,
        peers: Option<PeerPort>,
        node_id: i32,
        caller: Delegation,
    ) -> io::Result<Box<dyn Duplex>> {
        let (near, mut far) = tokio::io::duplex(DELEGATED_BUFFER_BYTES);
        if node_id == self.shell.node.identity().node_id {
            tokio::spawn(self.serve(Box::new(far), caller));
            return Ok(Box::new(near));
        }
        let peers = peers.ok_or_else(|| io::Error::other("it is not in this cluster"))?;
        let counted = self
            .shell
            .budget
            .tunnel()
            .await
            .map_err(|reason| io::Error::other(format!("too many connections: {reason}")))?;
        let mut tunnel = tokio::select! {
            biased;
            () = self.silent(node_id) => return Err(io::Error::other("it is silent")),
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

    /// Completes when a node is silent.
    async fn silent(&self, node_id: i32) {
        while self.shell.node.is_alive(node_id) {
            tokio::time::sleep(TUNNEL_CHECK).await;
        }
    }
}
