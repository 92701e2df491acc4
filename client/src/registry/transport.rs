//! Sends a request to one URL after another until one answers, within limits of time and size. It follows no redirect and uses no
//! proxy, so a login reaches only the hosts of these URLs.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use http::header::{ACCEPT, ACCEPT_ENCODING, AUTHORIZATION, CONTENT_TYPE, HOST, RETRY_AFTER, USER_AGENT};
use http::{Method, Request, Response, StatusCode};
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};

use super::error::{RegistryError, RegistryErrorKind, Result};
use super::pace::{Pace, Urgency};
use super::url::Url;
use crate::connection::resolve;
use crate::connection::route::Gate;
use crate::{Sasl, Tls};

const MAX_ANSWER_BYTES: usize = 32 << 20;
const MAX_IDLE_CONNECTIONS: usize = 16;
/// Firewalls forget idle connections without a word.
const MAX_IDLE_TIME: Duration = Duration::from_secs(20);
/// The pause before the first retry. Each further one is twice as long.
const FIRST_PAUSE: Duration = Duration::from_millis(200);
/// Also the limit of `Retry-After`.
const MAX_PAUSE: Duration = Duration::from_secs(10);
/// A rate limit counts the requests of at least this time.
const RATE_WINDOW: Duration = Duration::from_secs(1);
const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";

type Connection = SendRequest<Full<Bytes>>;

#[derive(Clone, Debug)]
pub(super) struct Settings {
    pub(super) tls: Tls,
    pub(super) login: Option<Sasl>,
    pub(super) connect_timeout: Duration,
    pub(super) request_timeout: Duration,
    pub(super) retries: u32,
    pub(super) gate: Option<Arc<Gate>>,
    pub(super) pace: Option<Arc<Pace>>,
}

#[derive(Debug)]
pub(super) struct Transport {
    /// At least one.
    servers: Vec<Server>,
    /// The server that has answered last.
    preferred: AtomicUsize,
    settings: Settings,
}

#[derive(Debug)]
struct Server {
    url: Url,
    idle: Mutex<Vec<(Connection, Instant)>>,
}

impl Transport {
    pub(super) fn new(urls: Vec<Url>, settings: Settings) -> Self {
        let servers = urls.into_iter().map(|url| Server { url, idle: Mutex::default() }).collect();
        Self { servers, preferred: AtomicUsize::new(0), settings }
    }

    pub(super) fn url(&self) -> &Url {
        &self.servers[self.preferred.load(Ordering::Relaxed)].url
    }

    /// Returns the body of a successful answer. The request may arrive more than once.
    pub(super) async fn send(&self, method: &Method, route: &str, body: &Bytes, urgency: Urgency) -> Result<Bytes> {
        let mut retries = self.settings.retries;
        let mut pause = FIRST_PAUSE;
        loop {
            let first = self.preferred.load(Ordering::Relaxed);
            let mut failure: Option<RegistryError> = None;
            for position in (first..self.servers.len()).chain(0..first) {
                if let Some(pace) = &self.settings.pace {
                    pace.wait_for_turn(urgency).await;
                }
                let server = &self.servers[position];
                let error = match server.send(&self.settings, method, route, body).await {
                    Ok(answer) if answer.status().is_success() => {
                        self.preferred.store(position, Ordering::Relaxed);
                        return Ok(answer.into_body());
                    }
                    Ok(answer) => {
                        pause = pause.max(retry_after(&answer).unwrap_or_default());
                        if answer.status() == StatusCode::TOO_MANY_REQUESTS
                            && let Some(pace) = &self.settings.pace
                        {
                            pace.pause_for(pause.clamp(RATE_WINDOW, MAX_PAUSE));
                        }
                        RegistryError::of_answer(&server.url.to_string(), answer.status(), answer.body())
                    }
                    Err(error) => error,
                };
                if error.kind() != RegistryErrorKind::Unavailable {
                    self.preferred.store(position, Ordering::Relaxed);
                    return Err(error);
                }
                failure = Some(match failure {
                    Some(earlier) => error.about(format_args!("{earlier}; next")),
                    None => error,
                });
            }

            if retries == 0 {
                return Err(failure.expect("there is a server"));
            }
            pause = pause.min(MAX_PAUSE);
            sleep(pause).await;
            retries -= 1;
            pause *= 2;
        }
    }
}

impl Server {
    async fn send(&self, settings: &Settings, method: &Method, route: &str, body: &Bytes) -> Result<Response<Bytes>> {
        let request = self.request(settings, method, route, body).await?;
        match timeout(settings.request_timeout, self.send_on_any_connection(settings, request)).await {
            Ok(answer) => answer,
            Err(_) => Err(self.unavailable(format!("no answer within {:?}", settings.request_timeout))),
        }
    }

    /// Tries an idle connection, and then a new one.
    async fn send_on_any_connection(&self, settings: &Settings, request: Request<Bytes>) -> Result<Response<Bytes>> {
        // A server may close an idle connection just as a request sets out.
        if let Some(connection) = self.idle_connection()
            && let Ok(answer) = self.exchange(connection, request.clone()).await
        {
            return Ok(answer);
        }

        let connection = match timeout(settings.connect_timeout, self.connect(settings)).await {
            Ok(Ok(connection)) => connection,
            Ok(Err(why)) => return Err(self.unavailable(why)),
            Err(_) => return Err(self.unavailable(format!("no connection within {:?}", settings.connect_timeout))),
        };
        self.exchange(connection, request).await
    }

    async fn request(&self, settings: &Settings, method: &Method, route: &str, body: &Bytes) -> Result<Request<Bytes>> {
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{}{route}", self.url.path))
            .header(HOST, self.url.authority())
            .header(USER_AGENT, concat!("highwater/", env!("CARGO_PKG_VERSION")))
            .header(ACCEPT, format!("{MEDIA_TYPE}, application/json"))
            .header(ACCEPT_ENCODING, "identity");
        if !body.is_empty() {
            request = request.header(CONTENT_TYPE, MEDIA_TYPE);
        }
        if let Some(login) = self.url.login.as_ref().or(settings.login.as_ref()) {
            let value = login.authorization().await.map_err(|why| RegistryError::new(RegistryErrorKind::Login, why))?;
            request = request.header(AUTHORIZATION, value);
        }

        request.body(body.clone()).map_err(|error| {
            let why = format!("cannot make a request of this subject and login: {error}");
            RegistryError::new(RegistryErrorKind::Config, why)
        })
    }

    fn idle_connection(&self) -> Option<Connection> {
        let mut idle = self.idle.lock();
        idle.retain(|(_, since)| since.elapsed() < MAX_IDLE_TIME);
        idle.pop().map(|(connection, _)| connection)
    }

    async fn connect(&self, Settings { tls, gate, .. }: &Settings) -> std::result::Result<Connection, String> {
        let address = self.url.address();
        let socket_addresses = resolve(&address, gate.as_deref()).await?;
        let socket = TcpStream::connect(socket_addresses.as_slice()).await.map_err(|error| error.to_string())?;
        socket.set_nodelay(true).map_err(|error| error.to_string())?;

        if self.url.is_https {
            let stream = tls.connect(&address, socket).await?;
            start(stream).await
        } else {
            start(socket).await
        }
    }

    async fn exchange(&self, mut connection: Connection, request: Request<Bytes>) -> Result<Response<Bytes>> {
        connection.ready().await.map_err(|error| self.broken(&error))?;
        let answer = connection.send_request(request.map(Full::new)).await.map_err(|error| self.broken(&error))?;

        let (head, body) = answer.into_parts();
        let body = match Limited::new(body, MAX_ANSWER_BYTES).collect().await {
            Ok(body) => body,
            Err(error) if error.is::<LengthLimitError>() => {
                let why = format!("its answer is larger than the limit of {} MiB", MAX_ANSWER_BYTES >> 20);
                return Err(self.invalid(why));
            }
            Err(error) => return Err(self.unavailable(error)),
        };

        let mut idle = self.idle.lock();
        if idle.len() < MAX_IDLE_CONNECTIONS {
            idle.push((connection, Instant::now()));
        }
        Ok(Response::from_parts(head, body.to_bytes()))
    }

    fn broken(&self, error: &hyper::Error) -> RegistryError {
        if error.is_parse() {
            self.invalid("it does not speak HTTP/1.1: check the port, and http or https")
        } else {
            self.unavailable(error)
        }
    }

    fn unavailable(&self, why: impl std::fmt::Display) -> RegistryError {
        RegistryError::new(RegistryErrorKind::Unavailable, format!("cannot reach {}: {why}", self.url))
    }

    fn invalid(&self, why: impl std::fmt::Display) -> RegistryError {
        RegistryError::new(RegistryErrorKind::Protocol, format!("{}: {why}", self.url))
    }
}

/// Starts the task of a connection. It ends when the connection is dropped.
async fn start(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
) -> std::result::Result<Connection, String> {
    let (connection, task) = handshake(TokioIo::new(stream)).await.map_err(|error| error.to_string())?;
    tokio::spawn(task);
    Ok(connection)
}

fn retry_after(answer: &Response<Bytes>) -> Option<Duration> {
    let header = answer.headers().get(RETRY_AFTER)?.to_str().ok()?;
    let seconds = header.trim().parse().ok()?;
    Some(Duration::from_secs(seconds))
}
