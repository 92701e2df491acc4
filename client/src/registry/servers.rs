//! Sends a request to one URL after another until one answers, within limits of time and size. It follows no redirect and uses no
//! proxy, so a login reaches only the hosts of these URLs.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use highwater_http::{Dial, HttpClient, RequestError, ServerUrl, Socket};
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, RETRY_AFTER};
use http::{Method, Request, Response, StatusCode, Uri};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::error::{RegistryError, RegistryErrorKind, Result};
use super::pace::{Pace, Urgency};
use crate::connection::resolve;
use crate::connection::route::Gate;
use crate::{Sasl, Tls};

const MAX_ANSWER_BYTES: usize = 32 << 20;
/// The pause before the first retry. Each further one is twice as long.
const FIRST_PAUSE: Duration = Duration::from_millis(200);
/// The longest pause between retries, and the limit of `Retry-After`.
const MAX_PAUSE: Duration = Duration::from_secs(10);
/// The shortest pause of the rate limiter after status 429. A registry's rate limit is assumed to count requests over
/// at least this window.
const RATE_WINDOW: Duration = Duration::from_secs(1);
const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";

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

/// The servers of one registry.
pub(super) struct Servers {
    /// The URLs of the registry's servers. There is at least one.
    urls: Vec<ServerUrl>,
    /// The index in `urls` of the server that answered most recently.
    preferred: AtomicUsize,
    settings: Settings,
    http: HttpClient,
}

impl Servers {
    pub(super) fn new(urls: Vec<ServerUrl>, settings: Settings) -> Self {
        let http = HttpClient::over(dial(settings.clone()));
        Self { urls, preferred: AtomicUsize::new(0), settings, http }
    }

    pub(super) fn url(&self) -> &ServerUrl {
        &self.urls[self.preferred.load(Ordering::Relaxed)]
    }

    /// Returns the body of a successful answer. The request may arrive more than once.
    pub(super) async fn send(&self, method: &Method, route: &str, body: &Bytes, urgency: Urgency) -> Result<Bytes> {
        let mut retries = self.settings.retries;
        let mut pause = FIRST_PAUSE;
        loop {
            let first = self.preferred.load(Ordering::Relaxed);
            let mut failure: Option<RegistryError> = None;
            for position in (first..self.urls.len()).chain(0..first) {
                if let Some(pace) = &self.settings.pace {
                    pace.wait_for_turn(urgency).await;
                }
                let url = &self.urls[position];
                let error = match self.send_to(url, method, route, body).await {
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
                        RegistryError::of_answer(&url.to_string(), answer.status(), answer.body())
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

    async fn send_to(&self, url: &ServerUrl, method: &Method, route: &str, body: &Bytes) -> Result<Response<Bytes>> {
        let request = self.request(url, method, route, body).await?;
        let sent = self.http.send(request, self.settings.request_timeout, MAX_ANSWER_BYTES).await;
        let answer = sent.map_err(|error| self.failed(url, &error))?;

        let mut response = Response::new(answer.body.map_err(|error| self.failed(url, &error))?);
        *response.status_mut() = answer.status;
        *response.headers_mut() = answer.headers;
        Ok(response)
    }

    async fn request(&self, url: &ServerUrl, method: &Method, route: &str, body: &Bytes) -> Result<Request<Bytes>> {
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{url}{route}"))
            .header(ACCEPT, format!("{MEDIA_TYPE}, application/json"));
        if !body.is_empty() {
            request = request.header(CONTENT_TYPE, MEDIA_TYPE);
        }
        let of_url = url.login.as_ref().map(|login| Sasl::password(&login.user, &login.password));
        if let Some(login) = of_url.as_ref().or(self.settings.login.as_ref()) {
            let value = login.authorization().await.map_err(|why| RegistryError::new(RegistryErrorKind::Login, why))?;
            request = request.header(AUTHORIZATION, value);
        }

        request.body(body.clone()).map_err(|error| {
            let why = format!("cannot make a request of this subject and login: {error}");
            RegistryError::new(RegistryErrorKind::Config, why)
        })
    }

    fn failed(&self, url: &ServerUrl, error: &RequestError) -> RegistryError {
        if error.is_too_large() {
            let why = format!("{url}: its answer is larger than the limit of {} MiB", MAX_ANSWER_BYTES >> 20);
            return RegistryError::new(RegistryErrorKind::Protocol, why);
        }
        if error.is_not_http() {
            return RegistryError::new(RegistryErrorKind::Protocol, format!("{url}: {error}"));
        }

        let why = match error {
            RequestError::TimedOut => format!("no answer within {:?}", self.settings.request_timeout),
            _ => error.to_string(),
        };
        RegistryError::new(RegistryErrorKind::Unavailable, format!("cannot reach {url}: {why}"))
    }
}

impl fmt::Debug for Servers {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_struct("Servers").field("urls", &self.urls).field("settings", &self.settings).finish_non_exhaustive()
    }
}

/// Returns the function that opens connections to the registry. Like a connection to a broker, each uses the configured
/// TLS certificates and address check.
fn dial(settings: Settings) -> Dial {
    Arc::new(move |url| {
        let settings = settings.clone();
        Box::pin(async move {
            let within = settings.connect_timeout;
            let socket = timeout(within, connect(&url, &settings)).await;
            socket
                .unwrap_or_else(|_| Err(format!("no connection within {within:?}")))
                .map_err(RequestError::Unconnected)
        })
    })
}

async fn connect(url: &Uri, Settings { tls, gate, .. }: &Settings) -> std::result::Result<Box<dyn Socket>, String> {
    let is_https = url.scheme_str() == Some("https");
    let port = url.port_u16().unwrap_or(if is_https { 443 } else { 80 });
    let address = format!("{}:{port}", url.host().unwrap_or_default());

    let socket_addresses = resolve(&address, gate.as_deref()).await.map_err(|error| error.to_string())?;
    let socket = TcpStream::connect(socket_addresses.as_slice()).await.map_err(|error| error.to_string())?;
    socket.set_nodelay(true).map_err(|error| error.to_string())?;
    if !is_https {
        return Ok(Box::new(socket));
    }
    let stream = tls.connect(&address, socket).await.map_err(|error| error.to_string())?;
    Ok(Box::new(stream))
}

fn retry_after(answer: &Response<Bytes>) -> Option<Duration> {
    let header = answer.headers().get(RETRY_AFTER)?.to_str().ok()?;
    let seconds = header.trim().parse().ok()?;
    Some(Duration::from_secs(seconds))
}
