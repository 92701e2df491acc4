//! Maintains a connection to another node, and reconnects when it breaks.

use std::convert::Infallible;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use highwater_node::{Caller, Lane};
use highwater_services::base::actions::Actions;
use highwater_services::base::links::PeerLink;
use highwater_services::cluster::Cluster;
use tokio::sync::watch;

use super::PeerPort;
use super::dialer::Dialer;
use super::hello::{Hello, OldCopy, OtherCluster};
use super::tls::PeerStream;

/// Pause before reconnecting.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// Pause after a rejection, which the other node logs each time.
const REJECTED_RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// Frames that have waited longer for a connection are dropped.
const MAX_FRAME_AGE: Duration = Duration::from_secs(2);
/// How often to check whether the other node receives the bytes sent on a connection.
const ARRIVAL_CHECK: Duration = Duration::from_millis(1500);
/// How often to check whether DNS has the new address of a node.
const DNS_CHECK: Duration = Duration::from_millis(500);

pub(super) async fn maintain_connection(link: Arc<PeerLink>, dialer: Arc<Dialer>, port: PeerPort, cluster: Cluster) {
    let to = &dialer.to;
    let mut last_reason = String::new();
    let mut emptied = Instant::now();
    loop {
        let mut pause = RETRY_INTERVAL;
        if emptied.elapsed() > MAX_FRAME_AGE {
            link.disconnect();
            emptied = Instant::now();
        }
        let renewals = dialer.tls.as_ref().map(|tls| tls.certificate.renewals());
        let started = Instant::now();
        let hello = Hello::of(cluster.node(), to.node_id, link.lane());
        match dialer.connect(Some(&hello)).await {
            Ok(stream) => {
                cluster.node().note_reached(to.node_id, stream.incarnation);
                if started.elapsed() > MAX_FRAME_AGE {
                    link.disconnect();
                }
                last_reason.clear();
                let ended = tokio::select! {
                    ended = write(&link, stream, renewals) => ended,
                    dead = watch_arrivals(to.node_id, link.lane(), &cluster) => dead,
                    () = dialer.outdated.notified() => io::Error::other("another process of that node has connected"),
                    never = watch_dns(&dialer, &cluster), if link.lane() == Lane::Control => match never {},
                };
                if link.lane() == Lane::Control {
                    cluster.node().set_awaits_dns(to.node_id, false);
                }
                if ended.kind() == ErrorKind::Interrupted {
                    // The old connection serves until there is a new one.
                    emptied = Instant::now();
                    continue;
                }
                link.disconnect();
                tracing::debug!(node = %to, %ended, "connection to another node ended");
                // Most likely the other process has ended. Reconnecting at once confirms it.
                continue;
            }
            Err(error) if error.kind() == ErrorKind::TimedOut => {
                tracing::debug!(node = %to, "another node does not answer")
            }
            Err(error) => {
                if error.kind() == ErrorKind::ConnectionRefused && link.lane() == Lane::Control {
                    let mut actions = Actions::default();
                    cluster.node().connection_lost(to.node_id, cluster.clocks().read(), &mut actions);
                    actions.run(cluster.notifiers());
                }
                if error.kind() == ErrorKind::PermissionDenied {
                    pause = REJECTED_RETRY_INTERVAL;
                }
                note_rejection(&error, &dialer, &port, &cluster);
                let reason = error.to_string();
                // These errors are normal while the other node starts or stops.
                let is_away = matches!(
                    error.kind(),
                    ErrorKind::ConnectionRefused
                        | ErrorKind::ConnectionReset
                        | ErrorKind::UnexpectedEof
                        | ErrorKind::BrokenPipe
                );
                if last_reason != reason && !is_away {
                    tracing::warn!(node = %to, reason, "failed to connect to another node");
                    last_reason = reason;
                }
            }
        }
        tokio::time::sleep(pause).await;
    }
}

/// Notifies this node if the peer has rejected it because of its cluster id or its data directory.
fn note_rejection(error: &io::Error, dialer: &Dialer, port: &PeerPort, cluster: &Cluster) {
    let Some(cause) = error.get_ref() else { return };
    let now = cluster.clocks().read().now;
    if cause.is::<OldCopy>() {
        cluster.node().note_rejected_as_old_copy(now);
    } else if let Some(other) = cause.downcast_ref::<OtherCluster>() {
        let has_certificate = dialer.tls.as_ref().is_some_and(|tls| tls.is_required);
        let caller = Caller {
            node_id: dialer.to.node_id,
            cluster_id: other.cluster_id,
            is_trusted: port.trusts(has_certificate),
            ..Caller::default()
        };
        cluster.node().receive_caller(&caller, now);
    }
}

/// Completes once two checks in a row show that the peer has received nothing. TCP does not notice if a proxy drops the
/// bytes.
async fn watch_arrivals(to: i32, lane: Lane, cluster: &Cluster) -> io::Error {
    let mut was_dead = false;
    loop {
        tokio::time::sleep(ARRIVAL_CHECK).await;
        let is_dead = cluster.node().is_connection_dead(to, lane);
        if is_dead && was_dead {
            return io::Error::new(ErrorKind::TimedOut, "the other node gets nothing over it");
        }
        was_dead = is_dead;
    }
}

/// Reports to this node for how long DNS has lacked the address at which the peer was reached. Clients depend on DNS.
async fn watch_dns(dialer: &Dialer, cluster: &Cluster) -> Infallible {
    if dialer.awaits_dns().await {
        tracing::info!(node = %dialer.to, "reached another node at an address that DNS does not have yet");
        cluster.node().set_awaits_dns(dialer.to.node_id, true);
        while dialer.awaits_dns().await {
            tokio::time::sleep(DNS_CHECK).await;
        }
    }
    cluster.node().set_awaits_dns(dialer.to.node_id, false);
    std::future::pending().await
}

/// Drives an outgoing peer connection, and resumes writes whenever a full socket becomes writable again. Returns the
/// error that ends the connection, which is `Interrupted` if this node has a new certificate. The peer sends nothing on
/// this connection.
async fn write(link: &PeerLink, stream: PeerStream, mut renewals: Option<watch::Receiver<()>>) -> io::Error {
    let (stream, tls) = stream.into_parts();
    let stream = Arc::new(stream);
    link.connect(Arc::clone(&stream), tls);
    loop {
        let done = tokio::select! {
            () = renewed(&mut renewals) => Err(ErrorKind::Interrupted.into()),
            () = link.stuck.notified() => if link.is_connected() {
                stream.writable().await
            } else {
                // The runtime may not have noticed yet that the socket is closed.
                Err(ErrorKind::BrokenPipe.into())
            },
            readable = stream.readable() => readable.and_then(|()| match stream.try_read(&mut [0]) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(()),
                Err(error) => Err(error),
                Ok(_) => Err(ErrorKind::UnexpectedEof.into()),
            }),
        };
        if let Err(error) = done {
            return error;
        }
        link.write();
    }
}

/// Completes when this node has a new certificate.
async fn renewed(renewals: &mut Option<watch::Receiver<()>>) {
    if let Some(renewals) = renewals
        && renewals.changed().await.is_ok()
    {
        return;
    }
    std::future::pending().await
}
