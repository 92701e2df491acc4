//! A connection to a broker, driven by one task. Requests are pipelined; responses arrive in the order of the requests.

pub(crate) mod opening;
mod renewal;
pub(crate) mod route;
mod throttle;

use std::collections::VecDeque;
use std::fmt::Display;
use std::future::Future;
use std::io::{ErrorKind, IoSlice};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::{Duration, SystemTime};

use bytes::{Bytes, BytesMut};
use futures_core::future::BoxFuture;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error::EncodeError;
use highwater_protocol::frame;
use highwater_protocol::message::{Message, MetadataRequest, Request};
use highwater_protocol::records::memory;
use highwater_protocol::wire::{Chunk, Reader};
use parking_lot::Mutex;
use rustls::pki_types::CertificateDer;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::lookup_host;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use self::opening::{Opened, Stream, Versions};
use self::renewal::Renewal;
use self::route::{Connector, Gate};
use self::throttle::Throttle;
use crate::buffers::Buffers;
use crate::error::{Error, Kind, Result};
use crate::hooks::{ConnectAttempt, FinishedRequest, HookList};
use crate::sasl::Sasl;
use crate::tls::{self, Tls};

/// Largest response that is accepted.
const MAX_FRAME_BYTES: usize = 512 << 20;
/// Maximum buffer that is allocated for a response before its bytes arrive, while the peer may not be a broker.
const READ_BYTES: usize = 64 << 10;
/// Memory for a response before its bytes arrive, once the peer has answered as a broker. It is large, because a buffer
/// that grows has to be copied.
const BROKER_READ_BYTES: usize = 64 << 20;
/// How long to wait for one address of a host name before trying the next in parallel (RFC 8305).
const NEXT_ADDRESS_DELAY: Duration = Duration::from_millis(250);

/// Settings of connections.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) client_id: String,
    pub(crate) connect_timeout: Duration,
    pub(crate) request_timeout: Duration,
    pub(crate) tls: Arc<Tls>,
    pub(crate) sasl: Arc<Sasl>,
    pub(crate) hooks: HookList,
    pub(crate) gate: Option<Arc<Gate>>,
}

/// Resolves `host:port`. If the client has an address check, returns only the addresses that passed it.
pub(crate) async fn resolve(address: &str, gate: Option<&Gate>) -> Result<Vec<SocketAddr>> {
    match gate {
        Some(gate) => (gate.resolve)(address).await.map_err(|why| Error::new(Kind::Connect, why)),
        None => match lookup_host(address).await {
            Ok(addresses) => Ok(addresses.collect()),
            Err(error) => Err(Error::new(Kind::Connect, error.to_string()).with_source(error)),
        },
    }
}

/// A connection. It closes when this value is dropped.
#[derive(Debug)]
pub(crate) struct Connection {
    address: String,
    settings: Settings,
    versions: Versions,
    /// The broker's certificate, if the connection has TLS.
    certificate: Option<CertificateDer<'static>>,
    next_correlation_id: AtomicI32,
    opened_at: Instant,
    throttle: Arc<Throttle>,
    // Limited by its callers: a producer has few requests in flight, a consumer one fetch per broker, others wait for
    // their response.
    outgoing: mpsc::UnboundedSender<Outgoing>,
    close: watch::Sender<bool>,
}

#[derive(Debug)]
pub(crate) struct Outgoing {
    pub(crate) chunks: Vec<Chunk>,
    pub(crate) completion: Completion,
}

/// How the sender of a request learns that it is complete: from its response or, if it has none, once it is written to
/// the socket.
#[derive(Debug)]
pub(crate) enum Completion {
    Response(PendingResponse),
    Written(oneshot::Sender<()>),
}

#[derive(Debug)]
pub(crate) struct PendingResponse {
    pub(crate) correlation_id: i32,
    pub(crate) reply: oneshot::Sender<Result<BytesMut>>,
}

pub(crate) type InFlight = Arc<Mutex<VecDeque<PendingResponse>>>;

/// Returns the frame of a request, given its correlation id and the client id.
pub(crate) type Encode<'a> = dyn Fn(i32, &str) -> std::result::Result<Vec<Chunk>, EncodeError> + 'a;

/// A request that was queued.
struct SentRequest {
    address: String,
    key: ApiKey,
    bytes: usize,
    start: Instant,
    hooks: HookList,
}

impl SentRequest {
    /// Reports the finished request to the client's hooks, with the size of its response or its error.
    fn report(&self, response: std::result::Result<usize, &Error>) {
        self.hooks.call(|hooks| {
            hooks.on_request(&FinishedRequest {
                address: &self.address,
                api: self.key.name(),
                request_bytes: self.bytes,
                response_bytes: response.unwrap_or(0),
                duration: self.start.elapsed(),
                error: response.err(),
            });
        });
    }
}

impl Connection {
    /// Connects and fetches the broker's API versions.
    pub(crate) fn connect<'a>(address: &'a str, settings: &'a Settings) -> BoxFuture<'a, Result<Self>> {
        // Without the box, each crate that awaits a request would compile TLS, logins and the connection's task again.
        Box::pin(async move {
            let start = Instant::now();
            let connected = Self::resolve_and_connect(address, settings).await;
            let attempt = ConnectAttempt { address, duration: start.elapsed(), error: connected.as_ref().err() };
            settings.hooks.call(|hooks| hooks.on_connect(&attempt));
            connected
        })
    }

    async fn resolve_and_connect(address: &str, settings: &Settings) -> Result<Self> {
        let addresses = match timeout(settings.connect_timeout, resolve(address, settings.gate.as_deref())).await {
            Ok(addresses) => addresses.map_err(|error| connect_error(address, &error).with_source_of(&error))?,
            Err(_) => {
                let why = format!("the host name was not resolved within {:?}", settings.connect_timeout);
                return Err(connect_error(address, why));
            }
        };

        let connection = Self::connect_first(address, &addresses, settings).await?;
        if let Some(expected) = settings.gate.as_ref().and_then(|gate| gate.cluster_id.as_ref()) {
            let request = MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() };
            let cluster = connection.call(&request).await?.cluster_id.unwrap_or_default();
            if cluster != *expected {
                let why = format!("it belongs to cluster {cluster:.100}, not to {expected}");
                return Err(connect_error(address, why));
            }
        }
        Ok(connection)
    }

    /// Like [`Connection::connect`], for a client inside a broker.
    pub(crate) async fn connect_through(connector: &Connector, broker: i32, settings: &Settings) -> Result<Self> {
        let address = format!("node {broker}");
        let opened = timeout(settings.connect_timeout, (connector.open)(broker)).await;
        let opened = opened.unwrap_or_else(|_| Err(ErrorKind::TimedOut.into()));
        let stream = opened.map_err(|error| connect_error(&address, &error).with_source(error))?;
        let connection = Self::start(tokio::io::split(stream), address, settings, None);
        let answer = connection.send(&opening::versions_request(), opening::API_VERSIONS_VERSION)?.await?;
        Ok(Self { versions: Versions::of(&answer), ..connection })
    }

    /// Checks whether the broker requires a SASL login that this client has not configured, which would explain why it
    /// closes connections. If so, returns an error that says this.
    pub(crate) async fn explain_missing_login(name: &str, settings: &Settings) -> Option<Error> {
        if settings.sasl.is_enabled() {
            return None;
        }
        let addresses = timeout(settings.connect_timeout, resolve(name, settings.gate.as_deref())).await.ok()?.ok()?;
        let address = *addresses.first()?;
        let mechanisms = opening::login_mechanisms(name, address, settings).await?.join(", ");
        let why = format!("{name} wants a login ({mechanisms}): name a user (sasl.username, or --user)");
        Some(Error::new(Kind::Login, why))
    }

    /// Connects to whichever address responds first. The attempts run in parallel, and each starts a little later than
    /// the previous one.
    async fn connect_first(name: &str, addresses: &[SocketAddr], settings: &Settings) -> Result<Self> {
        let mut left = addresses.iter().copied();
        let mut tries = JoinSet::new();
        let mut failures: Vec<Error> = Vec::new();
        loop {
            if let Some(address) = left.next() {
                let name = name.to_owned();
                let settings = settings.clone();
                tries.spawn(async move { Self::connect_to(&name, address, &settings).await });
            } else if tries.is_empty() {
                return Err(no_address_works(name, &failures));
            }
            tokio::select! {
                Some(tried) = tries.join_next() => match tried {
                    Ok(Ok(connection)) => return Ok(connection),
                    Ok(Err(error)) => failures.push(error),
                    Err(error) => failures.push(Error::new(Kind::Connect, error.to_string()).with_source(error)),
                },
                () = sleep(NEXT_ADDRESS_DELAY), if left.len() > 0 => {}
            }
        }
    }

    async fn connect_to(name: &str, address: SocketAddr, settings: &Settings) -> Result<Self> {
        let Opened { stream, versions, login } = opening::open(name, address, settings).await?;
        let renewal = login.map(|login| Renewal::new(login, name, settings, &versions));
        let (connection, certificate) = match stream {
            Stream::Plain(stream) => (Self::start(stream.into_split(), name.to_owned(), settings, renewal), None),
            Stream::Tls(stream) => {
                let certificate = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first().cloned());
                (Self::start(tokio::io::split(stream), name.to_owned(), settings, renewal), certificate)
            }
        };
        Ok(Self { versions, certificate, ..connection })
    }

    /// Starts the task that drives a stream. The broker's versions are not known yet.
    fn start(
        (read, write): (impl AsyncRead + Unpin + Send + 'static, impl AsyncWrite + Unpin + Send + 'static),
        address: String,
        settings: &Settings,
        renewal: Option<Renewal>,
    ) -> Self {
        let (outgoing, requests) = mpsc::unbounded_channel();
        let (close, closed) = watch::channel(false);
        let throttle = Arc::<Throttle>::default();
        tokio::spawn(drive(read, write, requests, closed, renewal, Arc::clone(&throttle), address.clone()));
        Self {
            address,
            settings: settings.clone(),
            versions: Versions::default(),
            certificate: None,
            next_correlation_id: AtomicI32::new(0),
            opened_at: Instant::now(),
            throttle,
            outgoing,
            close,
        }
    }

    pub(crate) fn opened_at(&self) -> Instant {
        self.opened_at
    }

    /// Returns the connection's throttle state, in which callers of [`Connection::send_frame`] record a response's
    /// throttle time.
    pub(crate) fn throttle(&self) -> Arc<Throttle> {
        Arc::clone(&self.throttle)
    }

    /// Returns when the broker's certificate expires, if the connection has TLS.
    pub(crate) fn certificate_expiry(&self) -> Option<SystemTime> {
        tls::expiry(self.certificate.as_ref()?)
    }

    /// Returns whether the connection accepts no more requests.
    pub(crate) fn is_closed(&self) -> bool {
        self.outgoing.is_closed() || *self.close.borrow()
    }

    /// Closes the connection, which fails its unanswered requests.
    pub(crate) fn close(&self) {
        self.close.send_replace(true);
    }

    /// Returns the highest version of a request that both sides support.
    pub(crate) fn version(&self, key: ApiKey) -> Result<i16> {
        let highest = self.versions.highest(key);
        highest.map_err(|why| Error::new(Kind::Protocol, format!("{}: {}: {why}", self.address, key.name())))
    }

    /// Whether the broker supports `AcknowledgeType::GiveBack`, which came in the same release as
    /// DescribeFailedRecords.
    pub(crate) fn takes_records_back(&self) -> bool {
        self.version(ApiKey::DescribeFailedRecords).is_ok()
    }

    /// Sends a request and waits for its response.
    pub(crate) async fn call<R: Request>(&self, request: &R) -> Result<R::Response> {
        let version = self.version(R::KEY)?;
        self.send(request, version)?.await
    }

    /// Like [`Connection::call`], for a request whose fields depend on the version.
    pub(crate) async fn call_versioned<R: Request>(&self, request: impl Fn(i16) -> R) -> Result<R::Response> {
        let version = self.version(R::KEY)?;
        self.send(&request(version), version)?.await
    }

    /// Sends a request. The returned future waits for the response; its time limit starts now, or when a throttle ends. Requests keep the order
    /// of these calls.
    pub(crate) fn send<R: Request>(
        &self,
        request: &R,
        version: i16,
    ) -> Result<impl Future<Output = Result<R::Response>> + Send + use<R>> {
        self.send_with_timeout(request, version, None)
    }

    /// Like [`Connection::send`], with another time limit than the default.
    pub(crate) fn send_with_timeout<R: Request>(
        &self,
        request: &R,
        version: i16,
        within: Option<Duration>,
    ) -> Result<impl Future<Output = Result<R::Response>> + Send + use<R>> {
        let response = self.send_frame(
            R::KEY,
            &|correlation_id, client_id| frame::request(correlation_id, client_id, request, version),
            within,
        )?;
        let address = self.address.clone();
        let throttle = self.throttle();
        Ok(async move {
            let frame = response.await?;
            throttle.note_frame(R::KEY, version, &frame);
            decode(frame, version, &address)
        })
    }

    /// Like [`Connection::send_with_timeout`], for a request that the caller encodes and whose response it decodes.
    pub(crate) fn send_frame(
        &self,
        key: ApiKey,
        frame: &Encode<'_>,
        within: Option<Duration>,
    ) -> Result<impl Future<Output = Result<BytesMut>> + Send + use<>> {
        let (reply, mut response) = oneshot::channel();
        let sent =
            self.queue(key, frame, |correlation_id| Completion::Response(PendingResponse { correlation_id, reply }))?;
        let within = within.unwrap_or(self.settings.request_timeout);
        let close = self.close.clone();
        let throttle = self.throttle();
        Ok(async move {
            let deadline = || throttle.end_after(sent.start) + within;
            let answered = loop {
                match timeout_at(deadline(), &mut response).await {
                    // The response to an earlier request has throttled the connection meanwhile.
                    Err(_) if Instant::now() < deadline() => {}
                    answered => break answered,
                }
            };
            let response = match answered {
                Ok(Ok(frame)) => frame,
                Ok(Err(_)) => Err(disconnected(&sent.address, "closed")),
                Err(_) => {
                    // Later responses are delayed too, and can no longer be matched to their requests for certain.
                    close.send_replace(true);
                    let advice = "it may be down, or waiting for other nodes: check the health of the cluster";
                    let message = format!("{} did not respond to {} in time; {advice}", sent.address, key.name());
                    Err(Error::new(Kind::TimedOut, message))
                }
            };
            sent.report(response.as_ref().map(|frame| frame::LENGTH_BYTES + frame.len()));
            response
        })
    }

    /// Sends a request without a response. The returned future waits until the operating system has the bytes.
    pub(crate) fn send_without_response(
        &self,
        key: ApiKey,
        frame: &Encode<'_>,
    ) -> Result<impl Future<Output = Result<()>> + Send + use<>> {
        let (tell, written) = oneshot::channel();
        let sent = self.queue(key, frame, |_| Completion::Written(tell))?;
        let within = self.settings.request_timeout;
        Ok(async move {
            let written = match timeout(within, written).await {
                Ok(written) => written.map_err(|_| disconnected(&sent.address, "closed")),
                Err(_) => {
                    let message = format!("{} did not read {} within {within:?}", sent.address, key.name());
                    Err(Error::new(Kind::TimedOut, message))
                }
            };
            sent.report(written.as_ref().map(|()| 0));
            written
        })
    }

    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    fn queue(&self, key: ApiKey, frame: &Encode<'_>, then: impl FnOnce(i32) -> Completion) -> Result<SentRequest> {
        let correlation_id = self.next_correlation_id.fetch_add(1, Ordering::Relaxed) & i32::MAX;
        let chunks = frame(correlation_id, &self.settings.client_id).map_err(|error| self.encode_error(key, error))?;
        let bytes = chunks.iter().map(Chunk::len).sum();
        let start = Instant::now();
        self.outgoing
            .send(Outgoing { chunks, completion: then(correlation_id) })
            .map_err(|_| disconnected(&self.address, "closed"))?;
        Ok(SentRequest { address: self.address.clone(), key, bytes, start, hooks: self.settings.hooks.clone() })
    }

    fn encode_error(&self, key: ApiKey, error: EncodeError) -> Error {
        let why = match error {
            EncodeError::Missing { .. } => format!("the broker at {} is too old for this request", self.address),
            _ => "cannot encode the request".to_owned(),
        };
        Error::new(Kind::Protocol, format!("{why}: {}: {error}", key.name())).with_source(error)
    }
}

/// Combines the connection errors of all addresses of a host name into one error, which has the kind of the last one.
fn no_address_works(name: &str, failures: &[Error]) -> Error {
    let Some(last) = failures.last() else {
        return Error::new(Kind::Connect, format!("cannot connect to {name}: the name has no address"));
    };
    let reasons: Vec<String> = failures.iter().map(Error::to_string).collect();
    Error::new(last.kind(), reasons.join("; ")).with_source_of(last)
}

pub(crate) fn disconnected(address: &str, why: &str) -> Error {
    Error::new(Kind::Disconnected, format!("the connection to {address} broke: {why}"))
}

/// Returns the error for a connection that an I/O error has ended.
pub(crate) fn broken(address: &str, error: std::io::Error) -> Error {
    disconnected(address, &error.to_string()).with_source(error)
}

pub(crate) fn decode<M: Message>(frame: BytesMut, version: i16, address: &str) -> Result<M> {
    let invalid = |error| {
        let message = format!("{address}: invalid {} response: {error}", M::KEY.name());
        Error::new(Kind::Protocol, message).with_source(error)
    };
    let mut reader = Reader::new(frame);
    frame::response_header(&mut reader, M::KEY, version).map_err(invalid)?;
    let body = M::decode(&mut reader, version).map_err(invalid)?;
    reader.finish().map_err(invalid)?;
    Ok(body)
}

pub(crate) fn connect_error(address: &str, why: impl Display) -> Error {
    Error::new(Kind::Connect, format!("cannot connect to {address}: {why}"))
}

/// Writes requests and reads responses until one of them fails or the connection is dropped.
async fn drive(
    read: impl AsyncRead + Unpin,
    write: impl AsyncWrite + Unpin + Send,
    mut requests: mpsc::UnboundedReceiver<Outgoing>,
    mut closed: watch::Receiver<bool>,
    renewal: Option<Renewal>,
    throttle: Arc<Throttle>,
    address: String,
) {
    let in_flight = InFlight::default();
    let mut reading = std::pin::pin!(read_all(read, &in_flight));
    let error = tokio::select! {
        error = write_all(write, &mut requests, renewal, &throttle, &in_flight) => match error.kind() {
            // The peer closed the connection. What it sent before tells why, so read to the end.
            ErrorKind::BrokenPipe | ErrorKind::ConnectionReset => reading.await,
            _ => error,
        },
        error = &mut reading => error,
        () = async { drop(closed.wait_for(|closed| *closed).await) } => std::io::Error::other("closed after a timeout"),
    };

    requests.close();
    let error = broken(&address, error);
    tracing::debug!(%error, "connection ended");

    let unanswered: Vec<PendingResponse> = in_flight.lock().drain(..).collect();
    for waiting in unanswered {
        // The caller may have stopped waiting.
        let _gone = waiting.reply.send(Err(error.clone()));
    }
    // Requests that were never written fail because their channel closes.
}

async fn write_all(
    mut write: impl AsyncWrite + Unpin + Send,
    requests: &mut mpsc::UnboundedReceiver<Outgoing>,
    mut renewal: Option<Renewal>,
    throttle: &Throttle,
    in_flight: &InFlight,
) -> std::io::Error {
    let mut next = None;
    loop {
        tokio::select! {
            // A login does not wait for a throttle, because the session may end before it.
            () = renewal::due(renewal.as_ref()) => {
                // Other requests wait, because the broker accepts none during a login.
                if let Some(renewal) = &mut renewal
                    && let Err(error) = renewal.log_in(&mut write, in_flight).await
                {
                    return std::io::Error::other(error);
                }
            }
            outgoing = requests.recv(), if next.is_none() => match outgoing {
                Some(outgoing) => next = Some(outgoing),
                None => return std::io::Error::other("no longer used"),
            },
            () = throttle.pass(), if next.is_some() => {
                if let Some(outgoing) = next.take()
                    && let Err(error) = write_one(&mut write, outgoing, in_flight).await
                {
                    return error;
                }
            }
        }
    }
}

pub(crate) async fn write_one(
    write: &mut (impl AsyncWrite + Unpin),
    Outgoing { chunks, completion }: Outgoing,
    in_flight: &InFlight,
) -> std::io::Result<()> {
    let written = match completion {
        // This comes before the write, because `read_all` ends the connection at a response that nobody waits for.
        Completion::Response(waiting) => {
            in_flight.lock().push_back(waiting);
            None
        }
        Completion::Written(written) => Some(written),
    };

    let chunks: Vec<Bytes> = chunks.into_iter().map(chunk_bytes).collect();
    let mut slices: Vec<IoSlice<'_>> = chunks.iter().map(|chunk| IoSlice::new(chunk)).collect();
    let mut left = &mut slices[..];
    while !left.is_empty() {
        match write.write_vectored(left).await? {
            0 => return Err(ErrorKind::WriteZero.into()),
            count => IoSlice::advance_slices(&mut left, count),
        }
    }

    // A socket has nothing to flush, but TLS may.
    write.flush().await?;
    if let Some(written) = written {
        // The caller may have stopped waiting.
        let _gone = written.send(());
    }
    Ok(())
}

fn chunk_bytes(chunk: Chunk) -> Bytes {
    match chunk {
        Chunk::Bytes(bytes) => bytes,
        Chunk::Hole { length, .. } => Bytes::from(vec![0; length]),
    }
}

async fn read_all(mut read: impl AsyncRead + Unpin, in_flight: &InFlight) -> std::io::Error {
    let mut buffers = Buffers::default();
    loop {
        let frame = match read_response(&mut read, &mut buffers).await {
            Ok(frame) => frame,
            Err(error) => return tls::explain(error),
        };

        let correlation_id = frame.first_chunk().map(|bytes| i32::from_be_bytes(*bytes));
        let oldest = in_flight.lock().pop_front();
        let Some(waiting) = oldest.filter(|waiting| Some(waiting.correlation_id) == correlation_id) else {
            return std::io::Error::other("unexpected response");
        };

        // The caller may have stopped waiting.
        let _gone = waiting.reply.send(Ok(frame));
    }
}

/// Recognises a server that is not a broker by the first bytes of its response.
fn other_protocol(start: [u8; 4]) -> Option<&'static str> {
    match &start {
        b"HTTP" => Some("it speaks HTTP: Kafka's clients use another port, usually 9092"),
        [0x15, 0x03, 1..=4, 0] => Some(opening::SPEAKS_TLS),
        _ => None,
    }
}

/// Reads a frame into one of these buffers, and lets them expire while it waits.
async fn read_response(read: &mut (impl AsyncRead + Unpin), buffers: &mut Buffers) -> std::io::Result<BytesMut> {
    let length = {
        let mut length = std::pin::pin!(read_length(read));
        loop {
            let Some(expiry) = buffers.expire(Instant::now()) else { break length.await? };
            if let Ok(length) = timeout_at(expiry, &mut length).await {
                break length?;
            }
        }
    };

    // A broker has a client for each HTTP reader, so the buffers that they keep would add up.
    if memory::is_limited() {
        let _reserved = memory::reserve(length).map_err(std::io::Error::other)?;
        return read_rest(read, BytesMut::with_capacity(length), length).await;
    }
    read_rest(read, buffers.take(length.min(BROKER_READ_BYTES)), length).await
}

async fn read_frame(read: &mut (impl AsyncRead + Unpin)) -> std::io::Result<BytesMut> {
    let length = read_length(read).await?;
    read_rest(read, BytesMut::with_capacity(length.min(READ_BYTES)), length).await
}

async fn read_length(read: &mut (impl AsyncRead + Unpin)) -> std::io::Result<usize> {
    let mut prefix = [0u8; frame::LENGTH_BYTES];
    read.read_exact(&mut prefix).await?;
    if let Some(other) = other_protocol(prefix) {
        return Err(std::io::Error::other(other));
    }
    frame::checked_length(i32::from_be_bytes(prefix), MAX_FRAME_BYTES).map_err(std::io::Error::other)
}

/// Reads `length` bytes. The buffer grows as they arrive, not for the announced length.
async fn read_rest(
    read: &mut (impl AsyncRead + Unpin),
    mut frame: BytesMut,
    length: usize,
) -> std::io::Result<BytesMut> {
    while frame.len() < length {
        let left = length.saturating_sub(frame.len());
        if frame.len() == frame.capacity() {
            frame.reserve(left.min(frame.len()));
        }
        if read.read_buf(&mut bytes::BufMut::limit(&mut frame, left)).await? == 0 {
            return Err(std::io::ErrorKind::UnexpectedEof.into());
        }
    }
    Ok(frame)
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;
    use crate::fake_broker::start_broker;

    /// The first address of a host name used up the whole time limit.
    #[tokio::test]
    async fn a_silent_address_does_not_delay_the_others() {
        let silent = tokio::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.expect("a port");
        let addresses = [silent.local_addr().expect("an address"), start_broker(&[1], &[], |_| None).await];
        let settings = Settings {
            client_id: "test".to_owned(),
            connect_timeout: Duration::from_secs(60),
            request_timeout: Duration::from_secs(60),
            tls: Arc::default(),
            sasl: Arc::default(),
            hooks: HookList::default(),
            gate: None,
        };
        let connecting = Connection::connect_first("broker", &addresses, &settings);
        timeout(Duration::from_secs(20), connecting).await.expect("in time").expect("the second one answers");
    }
}
