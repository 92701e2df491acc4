//! One HTTP connection, with or without TLS. Its first byte tells which it is: probes and Prometheus need no certificate of the CA.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use axum::Router;
use axum::body::{Body, HttpBody};
use bytes::Bytes;
use highwater_client::internal::Duplex;
use highwater_kafka::peer::limits::SILENCE_GRACE;
use highwater_kafka::server::operator;
use highwater_kafka::server::proxy::{self, ProxyError};
use highwater_services::base::budget::Socket;
use highwater_services::base::limits::READ_BYTES;
use highwater_services::base::sockets::ClientSocket;
use highwater_services::config::ProxySettings;
use highwater_services::tls::TLS_HANDSHAKE;
use highwater_services::tls::certificate::Certificate;
use hyper::body::{Frame, Incoming, SizeHint};
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

use super::Port;
use super::activity::{Activity, HttpExchange, WatchedStream};
use super::admission::closing;
use super::limits::{HANDSHAKE_GRACE, HTTP_HEAD_BYTES, LINGER_PAUSE, LINGER_TIME};

/// The other end of a connection. Each request has it as an extension.
#[derive(Clone, Copy, Debug)]
pub(super) struct Remote {
    pub(super) address: SocketAddr,
    pub(super) is_tls: bool,
    /// Whether a load balancer has sent a PROXY header.
    pub(super) has_proxy: bool,
    /// Whether the caller runs on the host of a node.
    pub(super) is_on_node_host: bool,
}

/// A caller that has authenticated with a node's TLS certificate. Each request of its connection has this as an
/// extension.
#[derive(Clone)]
pub(super) struct Administrator {
    pub(super) principal: String,
}

/// A connection that is ready for requests.
struct Prepared {
    stream: Box<dyn Duplex>,
    is_tls: bool,
    administrator: Option<Administrator>,
}

/// Serves an HTTP connection until the caller closes it, it times out, or a new connection displaces it.
pub(super) async fn serve(
    mut stream: TcpStream,
    address: SocketAddr,
    socket: Socket,
    certificate: Option<Arc<Certificate>>,
    router: Router,
    port: Port,
) {
    socket.yield_after(SILENCE_GRACE);
    let activity = Activity::new(socket, port.budget.max_idle);
    let served = async {
        let behind_proxy = address_behind_proxy(&mut stream, address, &port).await?;
        let caller = behind_proxy.unwrap_or(address);
        let is_on_node_host = operator::is_on_node_host(&port.budget, &stream, caller);
        let Prepared { stream, is_tls, administrator } =
            prepare(ClientSocket::new(stream), certificate, &activity.socket).await?;
        let remote = Remote { address: caller, is_tls, has_proxy: behind_proxy.is_some(), is_on_node_host };
        let mut stream = WatchedStream::new(stream, Arc::clone(&activity));
        let answered = answer_requests(&mut stream, remote, administrator, &activity, router, &port).await;
        // The answer is sent, so it does not matter how this ends.
        drop(timeout(LINGER_TIME, linger(stream, &activity)).await);
        answered.map_err(io::Error::other)
    };
    let ended = tokio::select! {
        biased;
        ended = served => ended,
        reason = activity.overdue(&port) => Err(io::Error::other(reason)),
        () = activity.socket.displaced() => Err(io::Error::other("a new connection needs its place")),
    };
    if let Err(reason) = ended {
        tracing::debug!(client = %address, %reason, "HTTP connection closed");
    }
}

/// Returns the caller's address from the PROXY header, if this connection has to begin with one.
async fn address_behind_proxy(stream: &mut TcpStream, peer: SocketAddr, port: &Port) -> io::Result<Option<SocketAddr>> {
    let listener = if port.is_registry { ProxySettings::REGISTRY } else { ProxySettings::HTTP };
    if port.proxy.expects_header(listener, peer.ip()) {
        let caller = proxy::client_address(stream, peer, &port.entrance).await;
        return caller.map(Some).ok_or_else(|| io::Error::other("it has no valid PROXY header"));
    }

    let mut first = [0; proxy::START_BYTES];
    stream.peek(&mut first).await?;
    if proxy::is_header(&first) {
        port.entrance.report_closed(peer, &ProxyError::Unexpected);
        return Err(io::Error::other(ProxyError::Unexpected));
    }
    Ok(None)
}

/// Makes the TLS handshake if the caller starts one.
async fn prepare(stream: ClientSocket, certificate: Option<Arc<Certificate>>, socket: &Socket) -> io::Result<Prepared> {
    let mut first = [0];
    stream.tcp().peek(&mut first).await?;
    match certificate {
        Some(certificate) if first == [TLS_HANDSHAKE] => {
            socket.yield_after(HANDSHAKE_GRACE);
            let stream = TlsAcceptor::from(certificate.current()).accept(stream).await?;
            let presented = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
            let of_node = presented.filter(|presented| certificate.is_of_node(presented));
            let principal = of_node.and_then(|presented| certificate.principal(presented, true).ok());
            let administrator = principal.map(|principal| Administrator { principal });
            Ok(Prepared { stream: Box::new(stream), is_tls: true, administrator })
        }
        _ => Ok(Prepared { stream: Box::new(stream), is_tls: false, administrator: None }),
    }
}

async fn answer_requests(
    stream: &mut WatchedStream,
    remote: Remote,
    administrator: Option<Administrator>,
    activity: &Arc<Activity>,
    router: Router,
    port: &Port,
) -> hyper::Result<()> {
    let router = TowerToHyperService::new(router);
    let activity = Arc::clone(activity);
    let service = service_fn(move |mut request: hyper::Request<Incoming>| {
        let exchange = HttpExchange::begin(&activity);
        request.extensions_mut().insert(remote);
        if let Some(administrator) = &administrator {
            request.extensions_mut().insert(administrator.clone());
        }
        request.extensions_mut().insert(Arc::clone(&exchange));
        let response = router.call(request);
        async move {
            let response = response.await?;
            let response = if port.budget.is_crowded() { closing(response) } else { response };
            Ok::<_, Infallible>(response.map(|body| AnswerBody::new(body, exchange)))
        }
    });
    // Without `writev`, hyper would copy each answer into a buffer that no budget counts.
    let connection = http1::Builder::new()
        .max_buf_size(HTTP_HEAD_BYTES)
        .writev(true)
        .serve_connection(TokioIo::new(stream), service);
    let mut connection = pin!(connection);
    let mut stopping = port.stopping.clone();
    tokio::select! {
        ended = connection.as_mut() => return ended,
        _ = stopping.changed() => {}
    }
    connection.as_mut().graceful_shutdown();
    connection.await
}

/// Discards what the caller still sends. Closing a socket with unread bytes resets it, and a caller that sends its whole request
/// before it reads would never see why that was rejected.
async fn linger(mut stream: WatchedStream, activity: &Activity) -> io::Result<()> {
    activity.linger();
    stream.shutdown().await?;
    let mut discarded = Vec::new();
    while timeout(LINGER_PAUSE, stream.read_buf(&mut discarded)).await?? > 0 {
        if discarded.capacity() < READ_BYTES {
            activity.socket.yield_after(HANDSHAKE_GRACE);
            discarded.reserve(READ_BYTES);
        }
        discarded.clear();
    }
    Ok(())
}

/// The body of a response. It keeps its `HttpExchange` alive until the last of its bytes is written.
struct AnswerBody {
    body: Body,
    exchange: Arc<HttpExchange>,
}

struct AnswerPiece {
    bytes: Bytes,
    _exchange: Arc<HttpExchange>,
}

impl AnswerBody {
    fn new(body: Body, exchange: Arc<HttpExchange>) -> Self {
        exchange.answer(body.size_hint().exact().is_none());
        Self { body, exchange }
    }
}

impl AsRef<[u8]> for AnswerPiece {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl HttpBody for AnswerBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let Some(frame) = ready!(Pin::new(&mut self.body).poll_frame(context)) else { return Poll::Ready(None) };
        let frame =
            frame?.map_data(|bytes| Bytes::from_owner(AnswerPiece { bytes, _exchange: Arc::clone(&self.exchange) }));
        Poll::Ready(Some(Ok(frame)))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
