//! TLS between nodes. Both sides present a certificate, and each finds out from its own list of nodes which node the other one is.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};

use futures_util::task::AtomicWaker;
use highwater_services::config::PeerAddress;
use highwater_services::tls::certificate::Certificate;
use highwater_services::tls::identity::nodes_named_by;
use highwater_services::tls::verifier::explain;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConnection, ServerConfig};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::Notify;
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};
use tonic::transport::server::Connected;

use super::peer_addresses;

/// The error for a peer whose certificate is valid, but names no node of the cluster.
pub(super) const NOT_LISTED: &str = "its certificate names no host in cluster.nodes";

/// The application protocol of a TLS connection between nodes, as negotiated by ALPN.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Protocol {
    Frames,
    Grpc,
}

impl Protocol {
    fn name(self) -> Vec<u8> {
        match self {
            Self::Frames => b"highwater".to_vec(),
            Self::Grpc => b"h2".to_vec(),
        }
    }
}

/// How this node uses TLS with the others.
#[derive(Clone)]
pub struct PeerTls {
    pub certificate: Arc<Certificate>,
    /// Whether nodes without TLS are rejected. A cluster that is changing over to TLS accepts them.
    pub is_required: bool,
}

/// The node ids that a peer may claim, according to its certificate. Without TLS it may claim any.
#[derive(Clone, Default)]
pub(super) struct SenderIds {
    ids: Option<Arc<[i32]>>,
    /// What the other end of an accepted connection has presented.
    certificate: Option<Arc<CertificateDer<'static>>>,
}

impl SenderIds {
    pub(super) fn contain(&self, node_id: i32) -> bool {
        self.ids.as_ref().is_none_or(|ids| ids.contains(&node_id))
    }

    pub(super) fn known(&self) -> Option<&[i32]> {
        self.ids.as_deref()
    }

    /// Recomputes the ids that the certificate allows from this list of nodes, which may have changed since the TLS
    /// handshake.
    pub(super) fn among(mut self, listed: &BTreeMap<i32, String>) -> Self {
        if let Some(certificate) = &self.certificate {
            self.ids = Some(nodes_named_by(certificate, &peer_addresses(listed)).into());
        }
        self
    }
}

/// A connection with another node.
pub(super) struct PeerStream {
    transport: PeerTransport,
    pub(super) sender: SenderIds,
    /// The incarnation id of the peer process that accepted this node's handshake; 0 until then, and for release 0.5.
    pub(super) incarnation: u64,
    state: Arc<ConnectionState>,
}

/// What the handler of a gRPC request knows of its connection.
#[derive(Clone, Default)]
pub(super) struct ConnectionHandle {
    pub(super) sender: SenderIds,
    state: Arc<ConnectionState>,
}

impl ConnectionHandle {
    /// Ends the connection at its next read.
    pub(super) fn end(&self) {
        self.state.is_ended.store(true, Ordering::Relaxed);
    }

    /// Ends the connection, even if nothing more arrives.
    pub(super) fn end_now(&self) {
        self.end();
        self.state.reader.wake();
    }

    /// Notes that a request for this service has arrived.
    pub(super) fn note_request(&self) {
        self.state.requested.notify_one();
    }

    /// Completes when the first gRPC request for the peer service has arrived.
    pub(super) async fn first_request(&self) -> io::Result<()> {
        self.state.requested.notified().await;
        Ok(())
    }
}

/// What a connection shares with its handles.
#[derive(Default)]
struct ConnectionState {
    is_ended: AtomicBool,
    reader: AtomicWaker,
    requested: Notify,
}

enum PeerTransport {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

impl PeerStream {
    fn new(transport: PeerTransport, sender: SenderIds) -> Self {
        Self { transport, sender, incarnation: 0, state: Arc::default() }
    }

    pub(super) fn plain(stream: TcpStream) -> Self {
        Self::new(PeerTransport::Plain(stream), SenderIds::default())
    }

    /// Whether the other end has presented a certificate that names the host of this node.
    pub(super) fn has_certificate_of(&self, node: &PeerAddress) -> bool {
        let PeerTransport::Tls(stream) = &self.transport else { return false };
        let presented = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
        presented.is_some_and(|presented| !nodes_named_by(presented, std::slice::from_ref(node)).is_empty())
    }

    /// Returns the socket, and its TLS state if it has one.
    pub(super) fn into_parts(self) -> (TcpStream, Option<Box<ClientConnection>>) {
        match self.transport {
            PeerTransport::Plain(stream) => (stream, None),
            PeerTransport::Tls(stream) => match *stream {
                TlsStream::Client(stream) => {
                    let (socket, session) = stream.into_inner();
                    (socket, Some(Box::new(session)))
                }
                TlsStream::Server(stream) => (stream.into_inner().0, None),
            },
        }
    }
}

impl PeerTls {
    /// Performs the server side of the TLS handshake on an accepted socket, and determines which node ids the peer's
    /// certificate allows.
    pub(super) async fn accept(&self, socket: TcpStream) -> io::Result<(PeerStream, Protocol)> {
        let mut config = ServerConfig::clone(&self.certificate.current());
        config.alpn_protocols = vec![Protocol::Frames.name(), Protocol::Grpc.name()];
        let stream = TlsAcceptor::from(Arc::new(config)).accept(socket).await.map_err(in_plain_words)?;
        let session = stream.get_ref().1;
        let ids = self.nodes_at_other_end(session.peer_certificates());
        let is_frames = session.alpn_protocol() == Some(&Protocol::Frames.name());
        // A connection for frames is rejected after its handshake, which may show that this node belongs to another cluster.
        if ids.is_empty() && !is_frames {
            return Err(io::Error::new(ErrorKind::PermissionDenied, NOT_LISTED));
        }
        let certificate = session.peer_certificates().and_then(<[_]>::first).cloned().map(Arc::new);
        let transport = PeerTransport::Tls(Box::new(TlsStream::Server(stream)));
        let protocol = if is_frames { Protocol::Frames } else { Protocol::Grpc };
        Ok((PeerStream::new(transport, SenderIds { ids: Some(ids.into()), certificate }), protocol))
    }

    /// Performs the client side of the TLS handshake, and checks that the peer's certificate names the node `to`.
    async fn connect(&self, to: &PeerAddress, socket: TcpStream, protocol: Protocol) -> io::Result<PeerStream> {
        let config = self.certificate.for_connecting().ok_or_else(|| io::Error::other("there is no CA for nodes"))?;
        let mut config = rustls::ClientConfig::clone(&config);
        config.alpn_protocols = vec![protocol.name()];
        let name = ServerName::try_from(to.host.clone()).map_err(io::Error::other)?;
        let stream = TlsConnector::from(Arc::new(config)).connect(name, socket).await.map_err(in_plain_words)?;
        if !self.nodes_at_other_end(stream.get_ref().1.peer_certificates()).contains(&to.node_id) {
            let reason = format!("its certificate does not name {}", to.host);
            return Err(io::Error::new(ErrorKind::PermissionDenied, reason));
        }
        let transport = PeerTransport::Tls(Box::new(TlsStream::Client(stream)));
        Ok(PeerStream::new(transport, SenderIds { ids: Some([to.node_id].into()), certificate: None }))
    }

    fn nodes_at_other_end(&self, chain: Option<&[CertificateDer<'_>]>) -> Vec<i32> {
        chain.and_then(<[_]>::first).map_or(Vec::new(), |presented| self.certificate.nodes_named_by(presented))
    }
}

/// Connects to one address of a node.
pub(super) async fn connect(
    to: &PeerAddress,
    address: SocketAddr,
    protocol: Protocol,
    packets: Packets,
    tls: Option<&PeerTls>,
) -> io::Result<PeerStream> {
    let socket = open_socket(address, packets).await?;
    let Some(tls) = tls else { return Ok(PeerStream::plain(socket)) };
    match tls.connect(to, socket, protocol).await {
        Err(error) if !tls.is_required => {
            tracing::debug!(node = %to, %error, "connecting to another node without TLS");
            Ok(PeerStream::plain(open_socket(address, packets).await?))
        }
        connected => connected,
    }
}

/// How large the packets of a connection are.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Packets {
    Any,
    /// Packets are small enough to pass a network with a wrong MTU, so that the nodes can tell each other about it.
    Small,
}

async fn open_socket(address: SocketAddr, packets: Packets) -> io::Result<TcpStream> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    if packets == Packets::Small {
        // Some sandboxes lack this option, and only a broken network needs it.
        drop(socket2::SockRef::from(&socket).set_tcp_mss(super::limits::SMALL_PACKET_BYTES));
    }
    let socket = socket.connect(address).await?;
    super::set_socket_options(&socket)?;
    Ok(socket)
}

/// Explains a TLS handshake error in terms that an operator can act on.
fn in_plain_words(error: io::Error) -> io::Error {
    use rustls::Error as TlsError;
    let reason = match error.get_ref().and_then(|inner| inner.downcast_ref::<TlsError>()) {
        Some(TlsError::InvalidMessage(_)) => {
            "the other node does not use TLS: set the same certificates on every node".to_owned()
        }
        Some(TlsError::AlertReceived(alert)) => format!("it rejected the certificate of this node: {alert:?}"),
        Some(other) => explain(other),
        None => return error,
    };
    io::Error::new(ErrorKind::PermissionDenied, reason)
}

impl Connected for PeerStream {
    type ConnectInfo = ConnectionHandle;

    fn connect_info(&self) -> ConnectionHandle {
        ConnectionHandle { sender: self.sender.clone(), state: Arc::clone(&self.state) }
    }
}

impl AsyncRead for PeerStream {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.state.reader.register(context.waker());
        if self.state.is_ended.load(Ordering::Relaxed) {
            return Poll::Ready(Err(ErrorKind::ConnectionAborted.into()));
        }
        match &mut self.get_mut().transport {
            PeerTransport::Plain(stream) => Pin::new(stream).poll_read(context, into),
            PeerTransport::Tls(stream) => Pin::new(stream).poll_read(context, into),
        }
    }
}

impl AsyncWrite for PeerStream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match &mut self.get_mut().transport {
            PeerTransport::Plain(stream) => Pin::new(stream).poll_write(context, bytes),
            PeerTransport::Tls(stream) => Pin::new(stream).poll_write(context, bytes),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match &mut self.get_mut().transport {
            PeerTransport::Plain(stream) => Pin::new(stream).poll_write_vectored(context, slices),
            PeerTransport::Tls(stream) => Pin::new(stream).poll_write_vectored(context, slices),
        }
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.get_mut().transport {
            PeerTransport::Plain(stream) => Pin::new(stream).poll_flush(context),
            PeerTransport::Tls(stream) => Pin::new(stream).poll_flush(context),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.get_mut().transport {
            PeerTransport::Plain(stream) => Pin::new(stream).poll_shutdown(context),
            PeerTransport::Tls(stream) => Pin::new(stream).poll_shutdown(context),
        }
    }
}
