//! Incoming connections of other nodes. The task that reads a frame also passes it to its replica.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::{Buf, BytesMut};
use highwater_node::PeerAccess;
use highwater_node::peer_frame::{LENGTH_BYTES, PeerFrameError, frame_length};
use highwater_services::base::actions::Actions;
use highwater_services::base::memory::{Reservation, reserve_within};
use highwater_services::cluster::Cluster;
use highwater_services::tls::TLS_HANDSHAKE;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tonic::transport::server::Connected;

use super::hello::{Hello, MAGIC, Welcome, read_message, write_message, wrong_node};
use super::limits::SILENCE_GRACE;
use super::strangers::{Stranger, Strangers};
use super::tls::{NOT_LISTED, PeerStream, Protocol};
use super::{PeerPort, copies, rpc};

/// The least size of a new buffer.
const READ_BYTES: usize = 256 * 1024;
/// A read buffer is reused while it has this much free space.
const LEAST_READ_BYTES: usize = 64 * 1024;
/// A frame above this size has to wait for free memory.
const LARGE_FRAME_BYTES: usize = 8 << 20;
/// How long a large frame waits for memory. The connection then ends, and Raft sends the frame again.
const LARGE_FRAME_WAIT: Duration = Duration::from_secs(5);
/// Backlog of connections for the gRPC server.
const RPC_BACKLOG: usize = 16;
/// How HTTP/2 begins.
const GRPC_PREFACE: &[u8; 24] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// Time limit for the handshake.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a TLS handshake keeps its slot while other connections wait for one. Nodes give up on a connection after 2
/// s.
const TLS_GRACE: Duration = Duration::from_millis(250);
/// Interval between checks for the first bytes of a connection.
const PEEK_INTERVAL: Duration = Duration::from_millis(5);

pub(super) async fn listen(socket: TcpListener, port: PeerPort) {
    let (requests, accepted) = mpsc::channel(RPC_BACKLOG);
    let serving = tokio::spawn(rpc::serve(accepted, port.clone()));
    // The connections end with this task, so that a stopping node receives nothing more.
    let mut connections = JoinSet::new();
    let mut strangers = Strangers::default();
    loop {
        match socket.accept().await {
            Ok((stream, from)) => {
                let stranger = strangers.admit(&port.budget, from.ip()).await;
                connections.spawn(serve_connection(stream, from, stranger, port.clone(), requests.clone()));
                while connections.try_join_next().is_some() {}
            }
            Err(error) => {
                tracing::warn!(%error, "failed to accept a connection of another node");
                tokio::time::sleep(std::time::Duration::from_millis(50)).await;
            }
        }
        if serving.is_finished() {
            tracing::error!("gRPC server for other nodes ended");
            return;
        }
    }
}

/// Detects the protocol of a connection, and serves it as a stream of frames or as gRPC. Until its handshake has
/// arrived, a new connection may evict it.
async fn serve_connection(
    stream: TcpStream,
    source: SocketAddr,
    stranger: Arc<Stranger>,
    port: PeerPort,
    requests: mpsc::Sender<io::Result<PeerStream>>,
) {
    let from = source.to_string();
    let ended = match handshake_step(&stranger, accept(stream, &stranger, &port)).await {
        Ok((stream, Protocol::Frames)) => receive_frames(stream, source.ip(), stranger, &port).await,
        Ok((stream, Protocol::Grpc)) => pass_to_grpc(stream, stranger, &requests).await,
        Err(error) => Err(error),
    };
    match ended {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            tracing::warn!(from, reason = %error, "rejected a connection on the port for other nodes");
        }
        Err(error) => tracing::debug!(from, %error, "connection of another node ended"),
        Ok(()) => {}
    }
}

/// Hands a connection to the gRPC server. A connection without a certificate counts as unidentified, and can be
/// evicted, until its first request shows that it comes from a node.
async fn pass_to_grpc(
    stream: PeerStream,
    stranger: Arc<Stranger>,
    requests: &mpsc::Sender<io::Result<PeerStream>>,
) -> io::Result<()> {
    let connection = stream.connect_info();
    // `listen` notices if the gRPC server has ended.
    drop(requests.send(Ok(stream)).await);
    if connection.sender.known().is_some() {
        return Ok(());
    }

    stranger.socket.yield_after(SILENCE_GRACE);
    handshake_step(&stranger, connection.first_request()).await.inspect_err(|_| connection.end_now())
}

/// Runs a step of the handshake, unless it times out or a new connection evicts this one.
async fn handshake_step<T>(stranger: &Stranger, step: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    tokio::select! {
        biased;
        done = tokio::time::timeout(HELLO_TIMEOUT, step) => done?,
        () = stranger.socket.displaced() => Err(io::Error::other("a new connection needs its place")),
    }
}

/// Checks the first bytes of a connection, and makes the TLS handshake if the other node starts one.
async fn accept(stream: TcpStream, stranger: &Stranger, port: &PeerPort) -> io::Result<(PeerStream, Protocol)> {
    super::set_socket_options(&stream)?;
    let first = first_bytes::<{ MAGIC.len() }>(&stream).await?;
    stranger.has_spoken.store(true, Ordering::Relaxed);
    if first[0] == TLS_HANDSHAKE {
        stranger.socket.yield_after(TLS_GRACE);
    }
    let protocol = if first == *MAGIC { Protocol::Frames } else { Protocol::Grpc };
    match &port.tls {
        Some(tls) if first[0] == TLS_HANDSHAKE => tls.accept(stream).await,
        Some(tls) if tls.is_required => {
            let rejection = "the connecting node does not use TLS, which this cluster needs: set the same certificates on every node";
            if protocol == Protocol::Frames {
                let welcome = Welcome { rejection: rejection.to_owned(), ..Welcome::default() };
                write_message(&mut PeerStream::plain(stream), &welcome).await?;
            }
            Err(io::Error::new(io::ErrorKind::PermissionDenied, rejection))
        }
        // The gRPC server would wait for the rest without a time limit.
        _ if protocol == Protocol::Grpc && GRPC_PREFACE.starts_with(&first) => {
            first_bytes::<{ GRPC_PREFACE.len() }>(&stream).await?;
            Ok((PeerStream::plain(stream), protocol))
        }
        _ => Ok((PeerStream::plain(stream), protocol)),
    }
}

/// Returns the first bytes of a connection without consuming them.
async fn first_bytes<const COUNT: usize>(stream: &TcpStream) -> io::Result<[u8; COUNT]> {
    let mut first = [0; COUNT];
    loop {
        match stream.peek(&mut first).await? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            seen if seen == first.len() => return Ok(first),
            _ => tokio::time::sleep(PEEK_INTERVAL).await,
        }
    }
}

async fn receive_frames(
    mut stream: PeerStream,
    source: IpAddr,
    stranger: Arc<Stranger>,
    port: &PeerPort,
) -> io::Result<()> {
    handshake_step(&stranger, stream.read_exact(&mut [0; MAGIC.len()])).await?;
    let hello: Hello = handshake_step(&stranger, read_message(&mut stream)).await?;
    drop(stranger);
    if let Some(caller) = hello.caller(port, &stream) {
        port.receive_caller(caller);
    }
    if stream.sender.known().is_some_and(<[i32]>::is_empty) {
        // Without an answer, the other node would try again twenty times a second.
        write_message(&mut stream, &Welcome::of(port, NOT_LISTED.to_owned())).await?;
        return Err(io::Error::new(io::ErrorKind::PermissionDenied, NOT_LISTED));
    }

    // Until this node has started, the connection just ends, and the other node retries.
    let Some(cluster) = port.serving_node() else { return Ok(()) };
    let welcome = match hello.rejection(port, &cluster, &stream.sender) {
        Some(rejection) => Welcome::of(port, rejection),
        None => copies::answer(&hello, port, &cluster).await?,
    };
    write_message(&mut stream, &welcome).await?;
    if !welcome.rejection.is_empty() {
        let reason = welcome.rejection;
        tracing::warn!(node_id = hello.node_id, from = %source, reason, "rejected a connection of another node");
        return stream.shutdown().await;
    }
    if let Some(request) = hello.tunnel {
        return Box::pin(port.serve_tunnel(stream, request)).await;
    }
    cluster.node().note_accepted(hello.node_id, hello.incarnation);
    if let Some(dialer) = port.peers.dialer(hello.node_id) {
        port.budget.note_node_host(hello.node_id, source);
        dialer.note_source(source);
        if cluster.node().peer_access(hello.node_id, hello.incarnation) == PeerAccess::OneWay {
            dialer.outdated.notify_waiters();
        }
    }

    let mut buffer = BytesMut::new();
    let mut large_frame: Option<Reservation> = None;
    let mut actions = Actions::default();
    loop {
        let count = stream.read_buf(&mut buffer).await?;
        if count == 0 {
            return Ok(());
        }
        // The other node may have been removed meanwhile.
        let Some(queue) = cluster.node().peer_queue(hello.node_id) else { return Ok(()) };
        let access = cluster.node().peer_access(hello.node_id, hello.incarnation);
        if access == PeerAccess::Duplicate {
            // The process connects again if it still runs, and is then told why.
            return Ok(());
        }
        let mut receive = || receive_whole_frames(&mut buffer, hello.node_id, access, &cluster, &mut actions);
        let arrivals = hello.reported_lane().and_then(|number| queue.arrivals(number));
        let wanted = match arrivals {
            Some(arrivals) => arrivals.handle(count, receive),
            None => receive(),
        };
        actions.run_gathered(cluster.notifiers());

        let frame_bytes = wanted?;
        let missing = frame_bytes.saturating_sub(buffer.len());
        // Otherwise it has only begun with this read, perhaps behind another large frame.
        let is_continued = buffer.len() > count;
        if frame_bytes > LARGE_FRAME_BYTES && is_continued {
            let reservation = match large_frame.as_mut() {
                Some(reservation) => reservation,
                None => {
                    let _busy = arrivals.map(|arrivals| arrivals.busy());
                    large_frame.insert(reserve_frame(missing, &cluster).await?)
                }
            };
            reservation.shrink_to(missing);
        } else if large_frame.take().is_some() {
            // The rest of the buffer would keep all of that frame's memory.
            buffer = BytesMut::from(&buffer[..]);
        }
        if buffer.capacity() - buffer.len() < missing.max(LEAST_READ_BYTES) {
            buffer.reserve(missing.max(READ_BYTES));
        }
    }
}

/// Waits for the memory of a large frame. Without it, the connection has to end, and the node reports why.
async fn reserve_frame(bytes: usize, cluster: &Cluster) -> io::Result<Reservation> {
    reserve_within(bytes, LARGE_FRAME_WAIT).await.map_err(|error| {
        cluster.node().note_missing_memory(bytes, cluster.clocks().read().now);
        io::Error::other(error)
    })
}

/// Handles all complete frames in the buffer. Returns the length of the incomplete one, or 0.
fn receive_whole_frames(
    buffer: &mut BytesMut,
    from: i32,
    access: PeerAccess,
    cluster: &Cluster,
    actions: &mut Actions,
) -> io::Result<usize> {
    while let Some(prefix) = buffer.first_chunk::<LENGTH_BYTES>() {
        let length = frame_length(*prefix).map_err(io::Error::other)?;
        if buffer.len() < length {
            return Ok(length);
        }
        let mut frame = buffer.split_to(length).freeze();
        frame.advance(LENGTH_BYTES);
        let taken = if access == PeerAccess::Full {
            cluster.node().receive(from, frame, cluster.clocks().read(), actions)
        } else {
            cluster.node().receive_one_way(from, frame, cluster.clocks().read())
        };
        if let Err(PeerFrameError::Misdirected(wanted)) = taken {
            // The other node has an older release, which does not check. It resolves the name again when it reconnects.
            return Err(io::Error::other(wrong_node(cluster.node().identity().node_id, wanted)));
        }
        if let Err(error) = taken {
            tracing::error!(from, %error, "received an invalid frame from another node");
            return Err(io::Error::other(error));
        }
    }
    Ok(0)
}
