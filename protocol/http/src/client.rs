//! Sends a request on a connection of a pool, and reads the answer, within limits of time and size.

use std::error::Error as StdError;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::{Body, Incoming};
use hyper::header::{ACCEPT_ENCODING, CONTENT_LENGTH, HeaderValue, USER_AGENT};
use hyper::http::Extensions;
use hyper::{HeaderMap, Method, Request, Response, StatusCode, Uri};
use hyper_util::client::legacy::connect::capture_connection;
use hyper_util::client::legacy::{Client, Error};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use tokio::time::{Instant, timeout, timeout_at};

use crate::authorities::Authorities;
use crate::connector::{AddressCheck, Connector, Dial, HasAnswered, NOT_HTTP, PoolConnector, RequestError};
use crate::limits::{
    OUTGOING_BUFFER_BYTES, OUTGOING_CONNECT_TIME, OUTGOING_HEADERS, OUTGOING_IDLE_CONNECTIONS, OUTGOING_IDLE_TIME,
    OUTGOING_RESENDS,
};
use crate::network::{Network, SystemNetwork};
use crate::proxy::Proxy;
use crate::user_agent::PROGRAM;

/// An HTTP/1.1 client.
pub struct HttpClient {
    /// Opens the connections. `None` if the caller opens them.
    connector: Option<Arc<Connector>>,
    pool: Client<PoolConnector, Full<Bytes>>,
}

/// What a server has answered.
pub struct HttpResponse {
    pub status: StatusCode,
    pub headers: HeaderMap,
    /// The whole body, or why it could not be read.
    pub body: Result<Bytes, RequestError>,
}

impl HttpClient {
    /// Returns a client that connects directly, without any check of the destination. Use it only for URLs from the
    /// process's own configuration.
    pub fn direct(authorities: Authorities) -> Self {
        Self::new(Arc::new(SystemNetwork), None, authorities)
    }

    /// Like [`Self::direct`], but requests with `https` follow a proxy.
    pub fn through(proxy: Proxy, authorities: Authorities) -> Self {
        Self::with_connector(Connector::new(Arc::new(SystemNetwork), None, proxy, authorities))
    }

    /// Returns a client whose destinations `guard` checks. Without a guard, requests may go anywhere.
    pub fn new(network: Arc<dyn Network>, guard: Option<Arc<dyn AddressCheck>>, authorities: Authorities) -> Self {
        Self::with_connector(Connector::new(network, guard, Proxy::default(), authorities))
    }

    fn with_connector(connector: Connector) -> Self {
        let connector = Arc::new(connector);
        Self { connector: Some(Arc::clone(&connector)), ..Self::over(connector.into_dial()) }
    }

    /// Returns an HTTP client that opens connections with the caller's function, which handles TLS and timeouts itself.
    pub fn over(dial: Dial) -> Self {
        let pool = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(OUTGOING_IDLE_TIME)
            .pool_max_idle_per_host(OUTGOING_IDLE_CONNECTIONS)
            .http1_max_buf_size(OUTGOING_BUFFER_BYTES)
            .http1_max_headers(OUTGOING_HEADERS)
            .http1_allow_spaces_after_header_name_in_responses(true)
            .http1_allow_obsolete_multiline_headers_in_responses(true)
            .build(PoolConnector(dial));
        Self { connector: None, pool }
    }

    /// Checks whether the client's address guard allows a URL, without opening a connection. A host name that the guard
    /// lists is accepted even if it does not resolve yet.
    pub async fn check(&self, url: &Uri) -> Result<(), String> {
        let Some(connector) = &self.connector else { return Ok(()) };
        match timeout(OUTGOING_CONNECT_TIME, connector.addresses(url)).await {
            Ok(Err(RequestError::Forbidden(why))) => Err(why),
            Ok(_) => Ok(()),
            Err(_) => Err(format!("the name servers do not answer for {}: try again", url.host().unwrap_or_default())),
        }
    }

    /// Sends a request, and reads at most `body_bytes` of the response's body. The request may be resent, so the server
    /// may receive it more than once.
    pub async fn send(
        &self,
        request: Request<Bytes>,
        within: Duration,
        body_bytes: usize,
    ) -> Result<HttpResponse, RequestError> {
        let deadline = Instant::now() + within;
        let (head, body) = self.begin(request, deadline).await?.into_parts();
        let body = read_body(body, deadline, body_bytes).await;
        Ok(HttpResponse { status: head.status, headers: head.headers, body })
    }

    /// Sends a request, and returns the response before its body is read. The request may be resent, so the server may
    /// receive it more than once.
    pub async fn begin(
        &self,
        mut request: Request<Bytes>,
        deadline: Instant,
    ) -> Result<Response<Incoming>, RequestError> {
        request.headers_mut().entry(USER_AGENT).or_insert(HeaderValue::from_static(PROGRAM));
        // Without this header, a server may compress its answer in any way.
        request.headers_mut().insert(ACCEPT_ENCODING, HeaderValue::from_static("identity"));
        // hyper leaves out the length of an empty body, and strict servers then answer 411.
        if request.body().is_empty() && [Method::POST, Method::PUT, Method::PATCH].contains(request.method()) {
            request.headers_mut().insert(CONTENT_LENGTH, HeaderValue::from_static("0"));
        }
        let response = self.exchange(&request, deadline).await?;
        if let Some(HasAnswered(has_answered)) = response.extensions().get() {
            has_answered.store(true, Ordering::Relaxed);
        }
        Ok(response)
    }

    async fn exchange(&self, request: &Request<Bytes>, deadline: Instant) -> Result<Response<Incoming>, RequestError> {
        let mut resends = 0;
        loop {
            let mut copy = request.clone().map(Full::new);
            let connection = capture_connection(&mut copy);
            match timeout_at(deadline, self.pool.request(copy)).await {
                Ok(Ok(response)) => return Ok(response),
                // A server may close an idle connection just as a request sets out. That says nothing about the request.
                Ok(Err(error)) if was_reused(&error) && parse_error(&error).is_none() && resends < OUTGOING_RESENDS => {
                    resends += 1
                }
                Ok(Err(error)) => return Err(request_error(&error)),
                Err(_) if connection.connection_metadata().is_some() => return Err(RequestError::TimedOut),
                Err(_) => return Err(RequestError::Unconnected("cannot connect: timed out".to_owned())),
            }
        }
    }
}

/// Reads a body of at most `limit` bytes into one buffer, so that it is never in memory twice.
pub async fn read_body(body: Incoming, deadline: Instant, limit: usize) -> Result<Bytes, RequestError> {
    let mut bytes = Vec::with_capacity(body.size_hint().lower().min(limit as u64) as usize);
    let mut body = Limited::new(body, limit);
    while let Some(frame) = timeout_at(deadline, body.frame()).await.map_err(|_| RequestError::TimedOut)? {
        if let Some(data) = frame.map_err(|error| RequestError::Broken(error.to_string()))?.data_ref() {
            bytes.extend_from_slice(data);
        }
    }
    Ok(bytes.into())
}

fn was_reused(error: &Error) -> bool {
    let mut extras = Extensions::new();
    if let Some(connection) = error.connect_info() {
        connection.get_extras(&mut extras);
    }
    extras.get().is_some_and(|HasAnswered(has_answered)| has_answered.load(Ordering::Relaxed))
}

fn cause<T: StdError + 'static>(error: &Error) -> Option<&T> {
    std::iter::successors(error.source(), |&cause| cause.source()).find_map(|cause| cause.downcast_ref())
}

/// Returns the error if a response arrived but could not be parsed.
fn parse_error(error: &Error) -> Option<&hyper::Error> {
    cause::<hyper::Error>(error).filter(|error| error.is_parse())
}

fn request_error(error: &Error) -> RequestError {
    // In TLS 1.3, a server that wants a client's certificate says so only after the client has finished its handshake.
    let tls = cause::<io::Error>(error).and_then(|error| error.get_ref()?.downcast_ref::<rustls::Error>());
    if let Some(rustls::Error::AlertReceived(alert)) = tls {
        return RequestError::Unconnected(format!("cannot connect: the server sent the TLS alert {alert:?}"));
    }
    // Only the text tells that the very first bytes were wrong.
    if parse_error(error).is_some_and(|error| error.to_string().contains("HTTP version")) {
        return RequestError::Unconnected(NOT_HTTP.to_owned());
    }
    match error.source() {
        Some(cause) => cause.downcast_ref().cloned().unwrap_or_else(|| RequestError::Broken(cause.to_string())),
        None => RequestError::Broken(error.to_string()),
    }
}
