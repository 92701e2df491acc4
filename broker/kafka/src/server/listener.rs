//! Accepts client connections, within the configured limits.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::BytesMut;
use highwater_core::controller::security::quotas::QuotaKey;
use highwater_core::txn::Connection;
use highwater_features::server::Server;
use highwater_services::base::budget::{Claim, ConnectionLimit, PortKind, Socket, counted_as};
use highwater_services::base::counters::Metrics;
use highwater_services::base::meters::BURST;
use highwater_services::base::platform;
use highwater_services::base::sockets::ClientSocket;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::watch;

use super::handshake::{self, Entrance};
use super::limits::{LISTEN_BACKLOG, OPERATOR_GRACE, PROXY_GRACE};
use super::transport::Transport;
use super::{connection, neighbour, operator, proxy};
use crate::api::request::remote_client::RemoteClient;

/// Counts the connections of all listeners.
static ACCEPTED: AtomicU64 = AtomicU64::new(0);

/// Accepts connections of one listener until the node stops.
pub async fn accept(
    socket: TcpListener,
    listener: usize,
    entrance: Arc<Entrance>,
    server: Arc<Server>,
    mut stopping: watch::Receiver<bool>,
) {
    loop {
        let accepted = tokio::select! {
            accepted = socket.accept() => accepted,
            _ = stopping.changed() => return,
        };
        let (stream, address) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                // Most likely there are no free file descriptors. Open connections continue, and accepting is retried.
                tracing::warn!(%error, "failed to accept a connection");
                tokio::time::sleep(Duration::from_millis(50)).await;
                continue;
            }
        };
        if server.node().is_deposed() {
            // The client tries another node.
            continue;
        }

        set_socket_options(&stream, address.ip());
        let accepted = NewConnection {
            stream,
            address,
            listener,
            entrance: Arc::clone(&entrance),
            server: Arc::clone(&server),
            stopping: stopping.clone(),
        };
        if server.config().proxy.expects_header(&server.config().listeners[listener].name, address.ip()) {
            let counted = server.limits().budget().socket(PortKind::Kafka).await;
            tokio::spawn(accepted.start_after_header(counted));
        } else {
            accepted.start().await;
        }
    }
}

/// An accepted connection that is not counted against the connection limits yet.
struct NewConnection {
    stream: TcpStream,
    address: SocketAddr,
    listener: usize,
    entrance: Arc<Entrance>,
    server: Arc<Server>,
    stopping: watch::Receiver<bool>,
}

impl NewConnection {
    /// Reads the PROXY header, and then serves the connection. Limits per address apply only after the header, or all
    /// clients would share those of the load balancer.
    async fn start_after_header(mut self, counted: Socket) {
        counted.yield_after(PROXY_GRACE);
        let client = tokio::select! {
        client = proxy::client_address(&mut self.stream, self.address, &self.entrance) => client,
        () = counted.displaced() => None,
        _ = self.stopping.changed() => None,
        };
        drop(counted);

        if let Some(address) = client {
            Self { address, ..self }.start().await;
        }
    }

    /// Serves the connection in a task of its own, if the limits allow that.
    async fn start(self) {
        let Self { stream, address, listener, entrance, server, mut stopping } = self;
        let (admission, wait) = match admit(&server, &stream, address) {
            Ok(admitted) => admitted,
            Err(reason) => return report_rejection(&server, address, &reason),
        };
        let socket = server.limits().budget().socket(PortKind::Kafka).await;
        if admission.is_err() {
            socket.yield_after(OPERATOR_GRACE);
        }

        let follows = server.config().listeners[listener].follows_client;
        let reached_at = if follows { neighbour::reached_address(&stream, address) } else { None };
        let client = RemoteClient { reached_at, ..new_client(&server, address, listener) };
        let slot = admission.map(|claim| ConnectionSlot::new(&server, claim));

        tokio::spawn(async move {
            let entering = async {
                if !wait.is_zero() {
                    tokio::time::sleep(wait).await;
                }
                let (mut stream, session) =
                    handshake::prepare(ClientSocket::new(stream), client, &entrance, &server).await?;
                let (slot, first_bytes) = match slot {
                    Ok(slot) => (slot, BytesMut::new()),
                    Err(reason) => admit_operator(&server, &mut stream).await.or_else(|| {
                        report_rejection(&server, address, &reason);
                        None
                    })?,
                };
                Some((stream, session, slot, first_bytes))
            };
            let entered = tokio::select! {
                entered = entering => entered,
                () = socket.displaced() => None,
                _ = stopping.wait_for(|is_stopping| *is_stopping) => None,
            };
            let Some((stream, session, slot, first_bytes)) = entered else { return };

            socket.keep();
            connection::serve(stream, first_bytes, server, client, Arc::new(session), stopping).await;
            drop(slot);
        });
    }
}

/// Counts a new connection against the connection limits, and returns its claim and the delay that the connection rate
/// quota imposes. The outer error rejects the connection. The inner error means that it exceeds a limit, but may still
/// be admitted if it comes from an operator.
fn admit(
    server: &Server,
    stream: &TcpStream,
    address: SocketAddr,
) -> Result<(Result<Claim, ConnectionLimit>, Duration), ConnectionLimit> {
    let limits = server.limits().connection_limits(address.ip());
    let may_be_operator =
        || limits.allows_address() && operator::is_on_node_host(server.limits().budget(), stream, address);
    let admission = match server.limits().budget().claim(PortKind::Kafka, address.ip(), limits) {
        Err(reason) if !may_be_operator() => return Err(reason),
        admission => admission,
    };
    Ok((admission, time_to_wait(server, address.ip())?))
}

/// Admits a connection beyond the limits if it comes from the command line. Returns its slot and the bytes read so far.
async fn admit_operator(server: &Server, stream: &mut Transport) -> Option<(ConnectionSlot, BytesMut)> {
    let first_bytes = operator::identify(stream).await?;
    let claim = server.limits().budget().claim_for_operator()?;
    Some((ConnectionSlot::new(server, claim), first_bytes))
}

fn report_rejection(server: &Server, client: SocketAddr, limit: &ConnectionLimit) {
    let reason = server.memory_users().rejection(limit);
    tracing::warn!(%client, %reason, "too many connections; closed a new one");
}

/// Creates the `RemoteClient` for a new connection, with the current time and the next connection number.
pub(super) fn new_client(server: &Server, address: SocketAddr, listener: usize) -> RemoteClient {
    let connection = Connection { opened: server.clock().now, number: ACCEPTED.fetch_add(1, Ordering::Relaxed) };
    RemoteClient { address, connection, listener, reached_at: None, has_fetched: false, is_delegated: false }
}

/// Charges a new connection to its address's connection rate quota. Returns how long the connection has to wait.
fn time_to_wait(server: &Server, address: IpAddr) -> Result<Duration, ConnectionLimit> {
    let image = server.image();
    let quota = image.security.quotas.of_address(address, counted_as(address));
    let Some((sharing, rate)) = quota else { return Ok(Duration::ZERO) };
    let meter = (sharing, QuotaKey::ConnectionCreationRate);

    // A charge of nothing tells how long the wait is already, so a rejected connection does not make it longer.
    let backlog = server.limits().charge(meter.clone(), rate, 0.0);
    if backlog >= BURST {
        return Err(ConnectionLimit::Rate(rate));
    }

    let wait = server.limits().charge(meter, rate, 1.0);
    let metrics = server.telemetry().metrics();
    // Only the address of the client is known so far.
    let client = (!wait.is_zero()).then(|| metrics.activity.client("", "", address));
    metrics.count_throttled(client.as_deref(), QuotaKey::ConnectionCreationRate, wait);
    Ok(wait)
}

/// Counts one open connection, until it is dropped.
struct ConnectionSlot {
    metrics: Arc<Metrics>,
    _claim: Claim,
}

impl ConnectionSlot {
    fn new(server: &Server, claim: Claim) -> Self {
        server.telemetry().metrics().connections.fetch_add(1, Ordering::Relaxed);
        Self { metrics: Arc::clone(server.telemetry().metrics()), _claim: claim }
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        self.metrics.connections.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Starts to listen on a socket. On loopback, the congestion control algorithm is chosen first, because a connection
/// that began with BBR keeps pacing its packets, which costs a timer for each.
pub fn listen(socket: TcpSocket) -> std::io::Result<TcpListener> {
    avoid_pacing(&socket, socket.local_addr()?.ip());
    socket.listen(LISTEN_BACKLOG)
}

/// Sets `TCP_NODELAY`, so that small responses are not delayed, and chooses the cheapest congestion control on
/// loopback. Failures are harmless.
fn set_socket_options(stream: &TcpStream, address: IpAddr) {
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "failed to set TCP_NODELAY");
    }
    avoid_pacing(stream, address);
}

fn avoid_pacing(socket: impl std::os::fd::AsFd, address: IpAddr) {
    if address.is_loopback()
        && let Err(error) = platform::avoid_pacing(socket)
    {
        tracing::debug!(%error, "failed to set the congestion control of a loopback connection");
    }
}
