//! Opens connections to another node, and checks that it is this node that answers.
//!
//! An address says nothing about who listens there: restarted pods get each other's, and DNS follows late. A certificate may name
//! several nodes. A connection to the wrong node would last, and that node would drop all that it gets.
//!
//! While DNS has no address at which the node answers, the dialer tries the one that the node has just connected from.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

use highwater_services::config::PeerAddress;
use parking_lot::Mutex;
use tokio::io::AsyncWriteExt;
use tokio::sync::Notify;

use super::hello::{Hello, MAGIC, Welcome, read_message, write_message, wrong_node};
use super::resolver::Resolver;
use super::rpc;
use super::tls::{self, Packets, PeerStream, PeerTls, Protocol};

/// Time limit for connecting to one address, with all handshakes.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the IP address that a peer has connected from is used in addition to the DNS result for its name.
/// Kubernetes caches DNS records for 30 s, often at two levels.
const SOURCE_LIFETIME: Duration = Duration::from_secs(75);

/// Opens connections to one other node.
pub(super) struct Dialer {
    pub(super) to: PeerAddress,
    pub(super) tls: Option<PeerTls>,
    resolver: Resolver,
    /// The address at which the node was last reached.
    reached_at: Mutex<Option<SocketAddr>>,
    /// The host that the node has last connected from, and when.
    source: Mutex<Option<(IpAddr, Instant)>>,
    /// Notified when a new process of the node has connected, so that the open connections lead to one that has ended.
    pub(super) outdated: Notify,
}

impl Dialer {
    pub(super) fn new(to: PeerAddress, tls: Option<PeerTls>) -> Self {
        let resolver = Resolver::of(&to);
        Self { to, tls, resolver, reached_at: Mutex::default(), source: Mutex::default(), outdated: Notify::new() }
    }

    /// Records the IP address that an incoming connection of the peer came from, as a fallback for stale DNS. It is
    /// ignored if the peer is configured by IP address, since it is then dialed only there.
    pub(super) fn note_source(&self, host: IpAddr) {
        if self.to.host.parse::<IpAddr>().is_err() {
            *self.source.lock() = Some((host.to_canonical(), Instant::now()));
        }
    }

    /// Returns whether DNS is stale for the peer: it was last reached at the address that it has connected from, and
    /// its name does not resolve to that address yet.
    pub(super) async fn awaits_dns(&self) -> bool {
        let resolved = self.resolver.addresses().await.unwrap_or_default();
        self.source_beside(&resolved).is_some_and(|source| *self.reached_at.lock() == Some(source))
    }

    /// Returns the node's peer address on the host that it has just connected from, unless DNS already has that
    /// address.
    fn source_beside(&self, resolved: &[SocketAddr]) -> Option<SocketAddr> {
        let (host, noted_at) = (*self.source.lock())?;
        let address = SocketAddr::new(host, self.to.port);
        (noted_at.elapsed() < SOURCE_LIFETIME && !resolved.contains(&address)).then_some(address)
    }

    /// Opens a connection that starts with `hello` or, without one, a connection for gRPC. Tries each address of the node.
    pub(super) async fn connect(&self, hello: Option<&Hello>) -> io::Result<PeerStream> {
        let mut failure = io::Error::other(format!("{} has no address", self.to.host));
        let mut addresses = Vec::new();
        match self.resolver.addresses().await {
            Ok(resolved) => addresses = resolved,
            Err(error) => failure = error,
        }
        // The source comes last, because a host may send from another network than the one that its name stands for.
        let source = self.source_beside(&addresses);
        addresses.extend(source);
        let reached_at = *self.reached_at.lock();
        addresses.sort_by_key(|address| Some(*address) != reached_at);

        for address in addresses {
            let connected = tokio::time::timeout(CONNECT_TIMEOUT, self.connect_at(address, hello)).await;
            match connected.unwrap_or_else(|_| Err(ErrorKind::TimedOut.into())) {
                Ok(stream) => {
                    *self.reached_at.lock() = Some(address);
                    return Ok(stream);
                }
                // The source may be a proxy or a gateway, whose answer says nothing about the node.
                Err(_) if Some(address) == source => {}
                // A rejection says more than an address at which no node answers.
                Err(_) if failure.kind() == ErrorKind::PermissionDenied => {}
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    async fn connect_at(&self, address: SocketAddr, hello: Option<&Hello>) -> io::Result<PeerStream> {
        let protocol = if hello.is_some() { Protocol::Frames } else { Protocol::Grpc };
        // Only entries have another way if large packets are lost.
        let is_for_entries = hello.is_some_and(|hello| hello.is_for_entries);
        let packets = if is_for_entries { Packets::Any } else { Packets::Small };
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

/// Sends the handshake and reads the reply. Returns the id of the node that has accepted it, if the reply includes one.
async fn greet(stream: &mut PeerStream, hello: &Hello) -> io::Result<Option<i32>> {
    stream.write_all(MAGIC).await?;
    write_message(stream, hello).await?;
    let welcome = read_message::<Welcome>(stream).await?.accepted(hello)?;
    stream.incarnation = welcome.incarnation;
    Ok(welcome.node_id)
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;
    use tokio::net::TcpListener;

    use super::*;

    async fn welcome_as_node_2(listener: TcpListener) -> io::Result<()> {
        loop {
            let mut stream = PeerStream::plain(listener.accept().await?.0);
            stream.read_exact(&mut [0; MAGIC.len()]).await?;
            read_message::<Hello>(&mut stream).await?;
            write_message(&mut stream, &Welcome { node_id: Some(2), ..Welcome::default() }).await?;
        }
    }

    /// A restarted pod stayed out of its cluster for the 27 s in which DNS kept its old address.
    #[tokio::test]
    #[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
    async fn a_named_node_is_found_where_it_has_connected_from() {
        // Holds the port at the old address, without listening.
        let old = tokio::net::TcpSocket::new_v4().expect("a socket");
        old.bind(([127, 0, 0, 1], 0).into()).expect("binds");
        let port = old.local_addr().expect("is bound").port();
        let new_host = IpAddr::from([127, 0, 0, 2]);
        tokio::spawn(welcome_as_node_2(TcpListener::bind((new_host, port)).await.expect("binds")));

        for (node_id, host, is_found) in [(2, "localhost", true), (3, "localhost", false), (2, "127.0.0.1", false)] {
            let dialer = Dialer::new(PeerAddress { node_id, host: host.to_owned(), port }, None);
            assert!(dialer.connect(Some(&Hello::default())).await.is_err());

            dialer.note_source(new_host);
            assert_eq!(dialer.connect(Some(&Hello::default())).await.is_ok(), is_found, "{node_id} at {host}");
            assert_eq!(dialer.awaits_dns().await, is_found);
        }
    }
}
