//! Opens connections to another node, and checks that it is this node that answers.
//!
//! An address says nothing about who listens there: restarted pods get each other's, and DNS follows late. A certificate may name
//! several nodes. A connection to the wrong node would last, and that node would drop all that it gets.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::AsyncWriteExt;

use super::hello::{Hello, MAGIC, Welcome, read_message, write_message, wrong_node};
use super::resolver::Resolver;
use super::rpc;
use super::tls::{self, Packets, PeerStream, PeerTls, Protocol};
use crate::config::PeerAddress;

/// Time limit for connecting to one address, with all handshakes.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// The way to one node.
pub(super) struct Dialer {
    pub(super) to: PeerAddress,
    pub(super) tls: Option<PeerTls>,
    resolver: Resolver,
    /// The address at which the node was last reached.
    reached_at: Mutex<Option<SocketAddr>>,
}

impl Dialer {
    pub(super) fn new(to: PeerAddress, tls: Option<PeerTls>) -> Self {
        Self { resolver: Resolver::of(&to), to, tls, reached_at: Mutex::default() }
    }

    /// Opens a connection that starts with `hello` or, without one, a connection for gRPC. Tries each address of the node.
    pub(super) async fn connect(&self, hello: Option<&Hello>) -> io::Result<PeerStream> {
        let mut addresses = self.resolver.addresses().await?;
        let reached_at = *self.reached_at.lock();
        addresses.sort_by_key(|address| Some(*address) != reached_at);

        let mut failure = io::Error::other(format!("{} has no address", self.to.host));
        for address in addresses {
            let connected = tokio::time::timeout(CONNECT_TIMEOUT, self.connect_at(address, hello)).await;
            match connected.unwrap_or_else(|_| Err(ErrorKind::TimedOut.into())) {
                Ok(stream) => {
                    *self.reached_at.lock() = Some(address);
                    return Ok(stream);
                }
                // A rejection says more than an address at which no node answers.
                Err(_) if failure.kind() == ErrorKind::PermissionDenied => {}
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    async fn connect_at(&self, address: SocketAddr, hello: Option<&Hello>) -> io::Result<PeerStream> {
        let protocol = if hello.is_some() { Protocol::Frames } else { Protocol::Grpc };
        let is_without_records = hello.is_some_and(|hello| !hello.is_for_entries && hello.tunnel.is_none());
        let packets = if is_without_records { Packets::Small } else { Packets::Any };
        let mut stream = tls::connect(&self.to, address, protocol, packets, self.tls.as_ref()).await?;
        let named = match hello {
            Some(hello) => greet(&mut stream, hello).await?,
            None => None,
        };
        let reached = match named {
            Some(node_id) => node_id,
            // gRPC has no handshake, and older releases do not name themselves in theirs. A second connection reaches the same
            // process, or else the first one is dead.
            None => {
                rpc::ask_node_id(tls::connect(&self.to, address, Protocol::Grpc, packets, self.tls.as_ref()).await?)
                    .await?
            }
        };
        if reached != self.to.node_id {
            return Err(io::Error::new(ErrorKind::PermissionDenied, wrong_node(reached, self.to.node_id)));
        }
        Ok(stream)
    }
}

/// Makes the handshake. Returns the id of the node that has accepted it, if that node names it.
async fn greet(stream: &mut PeerStream, hello: &Hello) -> io::Result<Option<i32>> {
    stream.write_all(MAGIC).await?;
    write_message(stream, hello).await?;
    let welcome: Welcome = read_message(stream).await?;
    if welcome.rejection.is_empty() {
        Ok(welcome.node_id)
    } else {
        Err(io::Error::new(ErrorKind::PermissionDenied, welcome.rejection))
    }
}
