//! Answers the handshake of a process that has the ids of a peer, but may run on a copy of its data directory.
//!
//! A restarted peer looks like a second process until this node reaches it, or until the old process falls silent. So
//! the answer waits a moment before it becomes a rejection.

use std::io;
use std::time::Duration;

use highwater_node::{Node, PeerAccess};
use highwater_services::cluster::Cluster;
use tokio::time::Instant;

use super::PeerPort;
use super::hello::{Hello, Welcome};

/// How long a handshake waits for this node to connect back to the sender. Nodes give up on a connection after 2 s.
const REACH_WAIT: Duration = Duration::from_secs(1);
/// How often a waiting handshake checks whether this node has reached its sender.
const REACH_CHECK: Duration = Duration::from_millis(10);
/// If a node's known process is still heard from this long after another process has connected with the same node id,
/// both are running. An earlier heartbeat may have been sent just before a restart.
const LATE_HEARTBEAT_MS: u64 = 500;

/// Advice for the operator when two processes run with copies of one node's data directory.
const ADVICE: &str =
    "if it runs on copied disks, list all nodes of the copy with their new addresses in --nodes on each of them";

/// Why a connecting process is not accepted as the node that it claims to be.
#[derive(Clone, Copy)]
enum Objection {
    Duplicate,
    OldCopy,
    OtherDirectory,
    UnreachedTunnel,
}

/// Returns the response to a handshake. Fails if the connection should just end, so that the other node retries at
/// once.
pub(super) async fn answer(hello: &Hello, port: &PeerPort, cluster: &Cluster) -> io::Result<Welcome> {
    let arrived_at = cluster.clocks().read().now;
    let deadline = Instant::now() + REACH_WAIT;
    let objection = loop {
        match objection(hello, cluster.node()) {
            None => return Ok(Welcome::of(port, String::new())),
            Some(objection) if Instant::now() >= deadline => break objection,
            Some(_) => tokio::time::sleep(REACH_CHECK).await,
        }
    };

    let (own, other) = (port.own, hello.node_id);
    match objection {
        Objection::Duplicate if cluster.node().last_heard(other) < arrived_at.after_ms(LATE_HEARTBEAT_MS) => {
            Err(io::Error::other("the previous process of that node may have ended"))
        }
        Objection::Duplicate => {
            let rejection = format!(
                "another process of node {other} is connected to node {own}, so the connecting one is a copy: stop \
                 it, or, {ADVICE}"
            );
            Ok(Welcome::of(port, rejection))
        }
        Objection::OldCopy => {
            let rejection = format!(
                "node {own} has seen a newer state of the data directory of node {other}, so the connecting process \
                 runs on an old copy: start node {other} with its newer directory, or, {ADVICE}"
            );
            Ok(Welcome { is_old_copy: true, ..Welcome::of(port, rejection) })
        }
        Objection::OtherDirectory => {
            let rejection = format!(
                "node {own} knows node {other} with another data directory, so the connecting process has joined a \
                 copy of this cluster: stop it, or, {ADVICE}"
            );
            Ok(Welcome::of(port, rejection))
        }
        Objection::UnreachedTunnel => {
            let rejection = format!("node {own} cannot connect to node {other}: check the address of node {other}");
            Ok(Welcome::of(port, rejection))
        }
    }
}

fn objection(hello: &Hello, node: &Node) -> Option<Objection> {
    match node.peer_access(hello.node_id, hello.incarnation) {
        // If this is an old copy, heartbeats now flow both ways, and one of the two nodes exits (safety rule 21).
        PeerAccess::Full => None,
        PeerAccess::Duplicate => Some(Objection::Duplicate),
        PeerAccess::OneWay if hello.tunnel.is_some() => Some(Objection::UnreachedTunnel),
        // This node would try the address that an accepted connection comes from, and so reach the copy. A real
        // node on a new disk has registered before it connects.
        PeerAccess::OneWay if hello.has_other_directory(node) => Some(Objection::OtherDirectory),
        PeerAccess::OneWay => match &hello.history {
            Some(history) if node.is_old_copy(hello.node_id, history) => Some(Objection::OldCopy),
            _ => None,
        },
    }
}
