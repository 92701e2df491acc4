//! Turns an accepted socket into a connection that may send requests. Until its TLS handshake and its login have finished, a
//! client is unknown, so the time, bytes and number of such connections are limited.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::fmt::Display;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};

use highwater_features::server::Server;
use highwater_keystore::Flaw;
use highwater_protocol::error::DecodeError;
use highwater_services::base::budget::counted_as;
use highwater_services::base::sockets::ClientSocket;
use highwater_services::config::LoginSettings;
use highwater_services::security::Session;
use highwater_services::tls::TLS_HANDSHAKE;
use highwater_services::tls::certificate::Certificate;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsAcceptor;

use super::limits::{
    CLOSE_TIME, FAILED_LOGIN_DELAY, FIRST_BYTE_TIME, HANDSHAKE_BYTES, HANDSHAKE_TIME, HANDSHAKES,
    HANDSHAKES_PER_ADDRESS, REJECTION_INTERVAL, REJECTIONS,
};
use super::login;
use super::proxy::{self, ProxyError};
use super::transport::Transport;
use crate::api::request::remote_client::RemoteClient;

/// Why a connection ends before its first request.
#[derive(Debug, thiserror::Error)]
pub(super) enum HandshakeError {
    #[error("the client closed the connection")]
    ByClient,
    #[error("the client does not speak TLS, which this listener needs; set security.protocol={0} in the client")]
    Plaintext(&'static str),
    #[error("the client started TLS on a listener without TLS; set security.protocol=SASL_PLAINTEXT in the client")]
    Tls,
    #[error("no TLS handshake and login within {} s", HANDSHAKE_TIME.as_secs())]
    TooSlow,
    #[error("too many unfinished TLS handshakes and logins")]
    TooMany,
    #[error("{0}")]
    Certificate(String),
    #[error("{0}")]
    Request(DecodeError),
    #[error("{0}")]
    Proxy(ProxyError),
    #[error("too many requests without a login")]
    TooManyRequests,
    /// The login failed, and the reason is already logged.
    #[error("the login failed")]
    Login,
    #[error("{0}")]
    Failed(io::Error),
}

/// The authentication that a listener requires before the first request: TLS, a SASL login, or both.
pub struct Entrance {
    certificate: Option<Arc<Certificate>>,
    login: Option<LoginSettings>,
    /// Connections whose handshake or login is unfinished, by address, oldest first. Notifying one closes it.
    unfinished: Mutex<BTreeMap<IpAddr, VecDeque<Arc<Notify>>>>,
    /// When each reason for closing a connection was last logged for an address. Clients that cannot connect retry all
    /// the time.
    reported: Mutex<HashMap<(IpAddr, String), Instant>>,
}

impl Entrance {
    pub fn new(certificate: Option<Arc<Certificate>>, login: Option<LoginSettings>) -> Self {
        Self { certificate, login, unfinished: Mutex::default(), reported: Mutex::default() }
    }

    /// Logs why a connection has ended before its first request.
    pub fn report_closed(&self, client: SocketAddr, reason: &impl Display) {
        if self.is_news(client.ip(), reason) {
            tracing::warn!(%client, %reason, "connection closed before its first request");
        }
    }

    /// Whether this close reason has not been logged for the address recently.
    fn is_news(&self, address: IpAddr, reason: &impl Display) -> bool {
        let mut reported = self.reported.lock();
        if reported.len() >= REJECTIONS {
            reported.retain(|_, at| at.elapsed() < REJECTION_INTERVAL);
        }

        let key = (address, reason.to_string());
        let is_recent = reported.get(&key).is_some_and(|at| at.elapsed() < REJECTION_INTERVAL);
        if is_recent || reported.len() >= REJECTIONS {
            return false;
        }
        reported.insert(key, Instant::now());
        true
    }
}

/// Makes a connection ready for requests, and finds out who the client is. Returns nothing if the connection ended before.
pub(super) async fn prepare(
    stream: ClientSocket,
    client: RemoteClient,
    entrance: &Entrance,
    server: &Arc<Server>,
) -> Option<(Transport, Session)> {
    if entrance.certificate.is_none() && entrance.login.is_none() {
        return Some((Transport::Plain(stream), Session::anonymous(client.address.ip())));
    }

    let outcome = match Unfinished::start(entrance, client.address.ip()) {
        Some(unfinished) => {
            let entered = tokio::select! {
                entered = timeout(HANDSHAKE_TIME, enter(stream, client, entrance, server)) => {
                    entered.unwrap_or(Err(HandshakeError::TooSlow))
                }
                () = unfinished.ended.notified() => Err(HandshakeError::TooMany),
            };
            if let Err(HandshakeError::Login) = &entered {
                // Slows down those who guess passwords.
                tokio::time::sleep(FAILED_LOGIN_DELAY).await;
            }
            entered
        }
        None => Err(HandshakeError::TooMany),
    };

    match outcome {
        Ok(entered) => Some(entered),
        // Probes of load balancers do this all day.
        Err(HandshakeError::ByClient | HandshakeError::Login) => None,
        Err(reason) => {
            server.telemetry().metrics().connections_closed.fetch_add(1, Ordering::Relaxed);
            entrance.report_closed(client.address, &reason);
            None
        }
    }
}

/// Runs `check` for a login over HTTP, under the same limits and timeout as the logins of Kafka connections. Returns
/// `None` if too many logins are in progress, or if the check times out.
pub async fn attempt_login<T, E>(
    entrance: &Entrance,
    address: IpAddr,
    check: impl Future<Output = Result<T, E>>,
) -> Option<Result<T, E>> {
    let unfinished = Unfinished::start(entrance, address)?;
    let outcome = tokio::select! {
        outcome = timeout(HANDSHAKE_TIME, check) => outcome.ok()?,
        () = unfinished.ended.notified() => return None,
    };
    if outcome.is_err() {
        tokio::time::sleep(FAILED_LOGIN_DELAY).await;
    }
    Some(outcome)
}

async fn enter(
    stream: ClientSocket,
    client: RemoteClient,
    entrance: &Entrance,
    server: &Arc<Server>,
) -> Result<(Transport, Session), HandshakeError> {
    let mut first = [0; proxy::START_BYTES];
    match timeout(FIRST_BYTE_TIME, stream.tcp().peek(&mut first)).await {
        Err(_) => return Err(HandshakeError::TooSlow),
        Ok(Err(_) | Ok(0)) => return Err(HandshakeError::ByClient),
        Ok(Ok(_)) if proxy::is_header(&first) => return Err(HandshakeError::Proxy(ProxyError::Unexpected)),
        Ok(Ok(_)) => {}
    }

    let may_be_anyone = server.config().security.reports_only;
    let anonymous = || Session::anonymous(client.address.ip());
    let (mut stream, known) = match (&entrance.certificate, first[0] == TLS_HANDSHAKE) {
        (Some(certificate), true) => start_tls(stream, client, certificate).await?,
        (Some(_), false) if may_be_anyone => (Transport::Plain(stream), None),
        (None, false) => (Transport::Plain(stream), None),
        // Closed without a byte: a Kafka client would take an alert for the length of a response.
        (Some(_), false) => {
            return Err(HandshakeError::Plaintext(if entrance.login.is_some() { "SASL_SSL" } else { "SSL" }));
        }
        (None, true) => {
            // The cause is known, however this ends.
            drop(timeout(CLOSE_TIME, close_in_order(stream)).await);
            return Err(HandshakeError::Tls);
        }
    };

    let session = match (&entrance.login, known) {
        (Some(settings), Some(known)) if settings.accepts_certificates => reported(known, server, client),
        // Who wants to log in may do so on the live connection.
        (Some(_), None) if may_be_anyone => anonymous(),
        (Some(settings), _) => login::log_in(&mut stream, server, client, settings).await?,
        (None, Some(known)) => reported(known, server, client),
        (None, None) => anonymous(),
    };
    Ok((stream, session))
}

/// Closes a socket gracefully. Unread bytes would reset it, and clients would then omit their hint that the port may
/// lack TLS.
async fn close_in_order(mut stream: ClientSocket) -> io::Result<()> {
    stream.shutdown().await?;
    tokio::io::copy(&mut stream.take(HANDSHAKE_BYTES as u64), &mut tokio::io::sink()).await.map(drop)
}

fn reported(session: Session, server: &Server, client: RemoteClient) -> Session {
    login::report_success(server, client, &session);
    session
}

/// Runs the TLS handshake. A client that presents a certificate is authenticated afterwards.
async fn start_tls(
    stream: ClientSocket,
    client: RemoteClient,
    certificate: &Certificate,
) -> Result<(Transport, Option<Session>), HandshakeError> {
    let acceptor = TlsAcceptor::from(certificate.current());
    let bounded = BoundedStream { socket: stream, left: Some(HANDSHAKE_BYTES) };
    let mut tls = acceptor.accept(bounded).await.map_err(failed)?;
    let (bounded, connection) = tls.get_mut();
    bounded.left = None;

    let mut session = None;
    if let Some(presented) = connection.peer_certificates().and_then(|chain| chain.first()) {
        let is_administrator = certificate.is_of_node(presented);
        let principal = certificate.principal(presented, is_administrator).map_err(HandshakeError::Certificate)?;
        session = Some(Session::certified(client.address.ip(), principal, is_administrator));
    }
    Ok((Transport::tls(tls), session))
}

pub(super) fn failed(error: io::Error) -> HandshakeError {
    if let Some(flaw) = error.get_ref().and_then(|inner| inner.downcast_ref()).and_then(Flaw::of) {
        return HandshakeError::Certificate(format!("the client's certificate {flaw}"));
    }
    match error.kind() {
        io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset => HandshakeError::ByClient,
        _ => HandshakeError::Failed(error),
    }
}

/// A connection whose client is not authenticated yet.
struct Unfinished<'a> {
    entrance: &'a Entrance,
    address: IpAddr,
    ended: Arc<Notify>,
}

impl<'a> Unfinished<'a> {
    /// Registers an unfinished connection, or returns `None` if there are too many. If another address has more of
    /// them, its oldest is evicted instead, so that no client keeps others out.
    fn start(entrance: &'a Entrance, address: IpAddr) -> Option<Self> {
        let address = counted_as(address);
        let mut unfinished = entrance.unfinished.lock();
        let from_address = unfinished.get(&address).map_or(0, VecDeque::len);
        if from_address >= HANDSHAKES_PER_ADDRESS {
            return None;
        }

        let total: usize = unfinished.values().map(VecDeque::len).sum();
        if total >= HANDSHAKES {
            let busiest = unfinished.values_mut().max_by_key(|of_address| of_address.len())?;
            if busiest.len() <= from_address + 1 {
                return None;
            }
            let oldest = busiest.pop_front()?;
            oldest.notify_one();
        }

        let ended = Arc::new(Notify::new());
        unfinished.entry(address).or_default().push_back(Arc::clone(&ended));
        Some(Self { entrance, address, ended })
    }
}

impl Drop for Unfinished<'_> {
    fn drop(&mut self) {
        let mut unfinished = self.entrance.unfinished.lock();
        if let Some(of_address) = unfinished.get_mut(&self.address) {
            of_address.retain(|ended| !Arc::ptr_eq(ended, &self.ended));
            if of_address.is_empty() {
                unfinished.remove(&self.address);
            }
        }
    }
}

/// A socket that yields a limited number of bytes until the handshake is finished: `rustls` limits each message, but
/// not their number.
pub(super) struct BoundedStream {
    socket: ClientSocket,
    left: Option<usize>,
}

impl BoundedStream {
    pub(super) fn socket(&self) -> &TcpStream {
        self.socket.tcp()
    }
}

impl AsyncRead for BoundedStream {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = into.filled().len();
        std::task::ready!(Pin::new(&mut self.socket).poll_read(context, into))?;
        if let Some(left) = &mut self.left {
            let read = into.filled().len() - before;
            *left = left.checked_sub(read).ok_or_else(|| io::Error::other("the TLS handshake is too large"))?;
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for BoundedStream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.socket.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(context)
    }
}
