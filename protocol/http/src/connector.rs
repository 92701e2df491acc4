//! Opens the connections of the HTTP client: resolves a name once, checks its addresses, and connects to one of those.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::task::{Context, Poll};

use async_trait::async_trait;
use futures_util::future::BoxFuture;
use highwater_keystore::Flaw;
use hyper::Uri;
use hyper::rt::{Read, ReadBufCursor, Write};
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsConnector;

use crate::authorities::Authorities;
use crate::limits::{AUTHORITIES_TIME, OUTGOING_ADDRESSES, OUTGOING_CONNECT_TIME, PROXY_TIME};
use crate::network::{Network, Socket};
use crate::proxy::{Proxy, tunnel};
use crate::server_url::ServerUrl;

pub(crate) const NOT_HTTP: &str = "the server does not speak HTTP/1.1: check the port, and http or https";

/// Opens a connection to the server of a URL.
pub type Dial = Arc<dyn Fn(Uri) -> BoxFuture<'static, Result<Box<dyn Socket>, RequestError>> + Send + Sync>;

/// Why a request got no answer.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RequestError {
    /// The guard does not allow the destination.
    #[error("{0}")]
    Forbidden(String),
    /// No connection could be opened, so the server has not got the request.
    #[error("{0}")]
    Unconnected(String),
    /// The connection broke. The server may have got the request.
    #[error("cannot read the answer: {0}")]
    Broken(String),
    /// The request timed out. The server may have got it.
    #[error("no answer in time")]
    TimedOut,
}

impl RequestError {
    /// Whether the server's certificate is from a CA that the client does not trust.
    pub fn is_unknown_issuer(&self) -> bool {
        // This is how `rustls` prints it.
        self.to_string().contains("UnknownIssuer")
    }

    /// Whether the server speaks another protocol.
    pub fn is_not_http(&self) -> bool {
        matches!(self, Self::Unconnected(why) if why == NOT_HTTP)
    }

    /// Whether the body of the answer is beyond the caller's limit.
    pub fn is_too_large(&self) -> bool {
        // This is how `http_body_util` prints it.
        matches!(self, Self::Broken(why) if why == "length limit exceeded")
    }
}

/// Decides where requests may go. Its rules are a node's settings, which this crate does not know.
#[async_trait]
pub trait AddressCheck: Send + Sync {
    /// Checks what can be known before a name is resolved.
    fn check_name(&self, host: &str, port: u16) -> Result<(), String>;
    /// Checks all addresses of a host and port. There are none if its name does not resolve.
    async fn check_addresses(&self, network: &dyn Network, to: (&str, u16), addresses: &[IpAddr])
    -> Result<(), String>;
}

/// Resolves a host, which must be in lower case, and returns the addresses to connect to. Fails if any guard forbids
/// the name or one of its addresses.
pub async fn allowed_addresses(
    network: &dyn Network,
    guards: &[&dyn AddressCheck],
    host: &str,
    port: u16,
) -> Result<Vec<SocketAddr>, RequestError> {
    for guard in guards {
        guard.check_name(host, port).map_err(RequestError::Forbidden)?;
    }

    let resolved = match host.parse::<IpAddr>() {
        Ok(address) => Ok(vec![address]),
        Err(_) => network.resolve(host).await,
    };
    let addresses: Vec<IpAddr> = resolved.iter().flatten().map(IpAddr::to_canonical).collect();
    for guard in guards {
        guard.check_addresses(network, (host, port), &addresses).await.map_err(RequestError::Forbidden)?;
    }
    resolved.map_err(unconnected)?;
    Ok(addresses.into_iter().take(OUTGOING_ADDRESSES).map(|address| SocketAddr::new(address, port)).collect())
}

/// Opens connections.
pub(crate) struct Connector {
    network: Arc<dyn Network>,
    guard: Option<Arc<dyn AddressCheck>>,
    proxy: Proxy,
    authorities: Authorities,
    /// The CAs, and when they were read.
    tls: Mutex<Option<(TlsConnector, Instant)>>,
}

impl Connector {
    pub(crate) fn new(
        network: Arc<dyn Network>,
        guard: Option<Arc<dyn AddressCheck>>,
        proxy: Proxy,
        authorities: Authorities,
    ) -> Self {
        Self { network, guard, proxy, authorities, tls: Mutex::default() }
    }

    pub(crate) fn into_dial(self: Arc<Self>) -> Dial {
        Arc::new(move |url| {
            let connector = Arc::clone(&self);
            Box::pin(async move {
                let socket = timeout(OUTGOING_CONNECT_TIME, connector.connect(&url)).await;
                socket.map_err(|_| unconnected(io::ErrorKind::TimedOut.into()))?
            })
        })
    }

    /// Returns the addresses of a URL, if all of them are allowed.
    pub(crate) async fn addresses(&self, url: &Uri) -> Result<Vec<SocketAddr>, RequestError> {
        let (host, port) = host_and_port(url);
        allowed_addresses(&*self.network, self.guard.as_deref().as_slice(), &host, port).await
    }

    async fn connect(&self, url: &Uri) -> Result<Box<dyn Socket>, RequestError> {
        if !is_https(url) {
            return self.dial(&self.addresses(url).await?).await.map_err(unconnected);
        }

        let (host, port) = host_and_port(url);
        let socket = match self.proxy.server_for(&host, port) {
            None => self.dial(&self.addresses(url).await?).await.map_err(unconnected)?,
            Some(Err(why)) => return Err(RequestError::Unconnected(why.clone())),
            Some(Ok(proxy)) => {
                let target = format!("{}:{port}", url.host().unwrap_or_default());
                let socket = timeout(PROXY_TIME, self.connect_through(proxy, &target)).await;
                let socket = socket.unwrap_or_else(|_| Err("no answer in time".to_owned()));
                socket.map_err(|why| RequestError::Unconnected(format!("no way through the proxy {proxy}: {why}")))?
            }
        };
        self.add_tls(host, socket).await
    }

    async fn connect_through(&self, proxy: &ServerUrl, target: &str) -> Result<Box<dyn Socket>, String> {
        let host = proxy.host.trim_matches(['[', ']']);
        let addresses = allowed_addresses(&*self.network, &[], host, proxy.port()).await;
        let addresses = addresses.map_err(|error| error.to_string())?;
        let mut socket = self.dial(&addresses).await.map_err(|error| unconnected(error).to_string())?;
        if proxy.is_https {
            socket = self.add_tls(host.to_owned(), socket).await.map_err(|error| error.to_string())?;
        }
        tunnel(socket, proxy.login.as_ref(), target).await
    }

    async fn add_tls(&self, host: String, socket: Box<dyn Socket>) -> Result<Box<dyn Socket>, RequestError> {
        let name = ServerName::try_from(host).map_err(|error| unconnected(io::Error::other(error)))?;
        let tls = self.tls().await.map_err(RequestError::Unconnected)?;
        Ok(Box::new(tls.connect(name, socket).await.map_err(unconnected)?))
    }

    /// Connects to the first address that accepts, trying them in order. Each gets an equal share of the connect
    /// timeout, so that an unresponsive address does not use it all up.
    async fn dial(&self, addresses: &[SocketAddr]) -> io::Result<Box<dyn Socket>> {
        let time = OUTGOING_CONNECT_TIME / u32::try_from(addresses.len().max(1)).expect("there are few");
        let mut failure = io::Error::other("the name has no address");
        for address in addresses {
            match timeout(time, self.network.dial(*address)).await {
                Ok(Ok(socket)) => return Ok(socket),
                Ok(Err(error)) => failure = error,
                Err(_) => failure = io::ErrorKind::TimedOut.into(),
            }
        }
        Err(failure)
    }

    /// Reads the CAs at their first use, and again from time to time, so that new ones need no restart.
    async fn tls(&self) -> Result<TlsConnector, String> {
        let mut known = self.tls.lock().await;
        if let Some((tls, _)) = known.as_ref().filter(|(_, read_at)| read_at.elapsed() < AUTHORITIES_TIME) {
            return Ok(tls.clone());
        }
        let authorities = self.authorities.clone();
        let tls =
            tokio::task::spawn_blocking(move || authorities.read()).await.map_err(|error| error.to_string())??;
        *known = Some((tls.clone(), Instant::now()));
        Ok(tls)
    }
}

fn is_https(url: &Uri) -> bool {
    url.scheme_str() == Some("https")
}

fn host_and_port(url: &Uri) -> (String, u16) {
    // An IPv6 address has brackets only in a URL.
    let host = url.host().unwrap_or_default().trim_matches(['[', ']']).to_ascii_lowercase();
    (host, url.port_u16().unwrap_or(if is_https(url) { 443 } else { 80 }))
}

fn unconnected(error: io::Error) -> RequestError {
    RequestError::Unconnected(match error.get_ref().and_then(|inner| inner.downcast_ref()).and_then(Flaw::of) {
        Some(flaw) => format!("its certificate {flaw}"),
        None => format!("cannot connect: {error}"),
    })
}

/// Adapts a dial function to the service trait through which the HTTP connection pool opens connections.
#[derive(Clone)]
pub(crate) struct PoolConnector(pub(crate) Dial);

impl tower_service::Service<Uri> for PoolConnector {
    type Response = Stream;
    type Error = RequestError;
    type Future = BoxFuture<'static, Result<Stream, RequestError>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), RequestError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, url: Uri) -> Self::Future {
        let socket = (self.0)(url);
        Box::pin(async move { Ok(Stream { io: TokioIo::new(socket.await?), has_answered: HasAnswered::default() }) })
    }
}

/// Whether a connection has delivered a response, and so is being reused.
#[derive(Clone, Default)]
pub(crate) struct HasAnswered(pub(crate) Arc<AtomicBool>);

/// An open connection.
pub(crate) struct Stream {
    io: TokioIo<Box<dyn Socket>>,
    has_answered: HasAnswered,
}

impl Connection for Stream {
    fn connected(&self) -> Connected {
        Connected::new().extra(self.has_answered.clone())
    }
}

impl Read for Stream {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, to: ReadBufCursor<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_read(context, to)
    }
}

impl Write for Stream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(context, bytes).map(|written| unless_closed(written, bytes.len()))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.io).poll_write_vectored(context, slices);
        written.map(|written| unless_closed(written, slices.iter().map(|slice| slice.len()).sum()))
    }

    /// Reports whether the inner stream has vectored writes. Without them, each connection copies its bodies, and keeps
    /// a buffer as large as the largest.
    fn is_write_vectored(&self) -> bool {
        self.io.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(context).map(|flushed| unless_closed(flushed, ()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(context)
    }
}

/// Treats a write as fully successful, by returning `all`, if it failed because the server has closed the connection.
/// The server may have sent a response first, which the next read then finds.
fn unless_closed<T>(written: io::Result<T>, all: T) -> io::Result<T> {
    match written {
        Err(error) if matches!(error.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset) => Ok(all),
        written => written,
    }
}
