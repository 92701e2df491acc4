//! Opens a connection: TCP, TLS, the broker's API versions, and a login.

use std::collections::HashMap;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::BytesMut;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::frame;
use highwater_protocol::message::{ApiVersionsRequest, ApiVersionsResponse, Request, SaslHandshakeRequest};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::client::TlsStream;

use super::{Settings, broken, connect_error, decode, read_frame};
use crate::error::{Error, Kind, Result, check_code};
use crate::sasl::{Attempts, Exchange, Mechanism, Refusal, log_in};
use crate::tls;

/// Version of the first ApiVersions request: the lowest that names the client.
pub(crate) const API_VERSIONS_VERSION: i16 = 3;

/// The advice for a client that connected to a TLS port without TLS.
pub(crate) const SPEAKS_TLS: &str = "it speaks TLS: add --tls, or security.protocol=ssl to the settings of a client";

/// A socket, with or without TLS.
pub(crate) enum Stream {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

/// A connection that is ready for requests.
pub(crate) struct Opened {
    pub(crate) stream: Stream,
    pub(crate) versions: Versions,
    pub(crate) login: Option<Login>,
}

/// The mechanism and the session lifetime of a successful SASL login.
pub(crate) struct Login {
    pub(crate) mechanism: Mechanism,
    /// How long the broker accepts the login, if not forever.
    pub(crate) lifetime: Option<Duration>,
}

/// The lowest and highest version of each request that the broker supports.
#[derive(Clone, Debug, Default)]
pub(crate) struct Versions(HashMap<i16, (i16, i16)>);

impl Versions {
    pub(crate) fn of(answer: &ApiVersionsResponse) -> Self {
        Self(answer.api_keys.iter().map(|api| (api.api_key, (api.min_version, api.max_version))).collect())
    }

    /// Returns the highest version of a request that both sides support, or why there is none.
    pub(crate) fn highest(&self, key: ApiKey) -> std::result::Result<i16, String> {
        let (low, high) = key.versions();
        let Some((broker_low, broker_high)) = self.0.get(&key.number()).copied() else {
            return Err("the broker does not support it".to_owned());
        };
        let version = high.min(broker_high);
        if version < low.max(broker_low) {
            return Err(format!(
                "the broker supports versions {broker_low} to {broker_high}, this client {low} to {high}"
            ));
        }
        Ok(version)
    }
}

/// Returns the first request of a connection.
pub(crate) fn versions_request() -> ApiVersionsRequest {
    ApiVersionsRequest {
        client_software_name: "highwater".to_owned(),
        client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
        ..ApiVersionsRequest::default()
    }
}

/// Returns the SASL mechanisms that a broker offers, by sending a handshake with an empty mechanism. Returns `None` if
/// the listener has no SASL or cannot be reached.
pub(crate) async fn login_mechanisms(name: &str, address: SocketAddr, settings: &Settings) -> Option<Vec<String>> {
    let mut opening = OpeningConnection::start(name, address, settings).await.ok()?;
    let answer = opening.call(&SaslHandshakeRequest { mechanism: String::new() }, i16::MAX).await.ok()?;
    let wants = ErrorCode::from_number(answer.error_code) == ErrorCode::UnsupportedSaslMechanism;
    wants.then_some(answer.mechanisms)
}

/// Opens a connection to one address of the broker `name`. If SASL is configured, tries the candidate mechanisms one
/// after another, each on a new connection.
pub(crate) async fn open(name: &str, address: SocketAddr, settings: &Settings) -> Result<Opened> {
    let sasl = &settings.sasl;
    if !sasl.is_enabled() {
        let OpeningConnection { stream, versions, .. } = OpeningConnection::start(name, address, settings).await?;
        return Ok(Opened { stream, versions, login: None });
    }

    let user = if sasl.user().is_empty() { String::new() } else { format!(" as {}", sasl.user()) };
    let login_error = |kind, why: &str| Error::new(kind, format!("cannot log in to {name}{user}: {why}"));
    let mut attempts = Attempts::new(sasl, settings.tls.is_enabled());
    while let Some(mechanism) = attempts.choose() {
        let mut opening = OpeningConnection::start(name, address, settings).await?;
        let Ok(outcome) = timeout(settings.connect_timeout, log_in(sasl, mechanism, &mut opening)).await else {
            return Err(login_error(Kind::TimedOut, &format!("no answer within {:?}", settings.connect_timeout)));
        };
        match outcome {
            Ok(lifetime) => {
                sasl.remember(mechanism);
                let login = Some(Login { mechanism, lifetime });
                return Ok(Opened { stream: opening.stream, versions: opening.versions, login });
            }
            Err(Refusal::Mechanism(offered, rejected)) => attempts.refused(offered, rejected),
            Err(Refusal::Final(error)) => {
                return Err(login_error(error.kind(), &error.to_string()).with_source_of(&error));
            }
        }
    }
    Err(login_error(Kind::Login, &attempts.failure()))
}

/// A connection that is used for one request at a time.
struct OpeningConnection<'a> {
    name: &'a str,
    settings: &'a Settings,
    stream: Stream,
    versions: Versions,
    correlation_id: i32,
}

impl<'a> OpeningConnection<'a> {
    /// Connects, and asks for the broker's API versions.
    async fn start(name: &'a str, address: SocketAddr, settings: &'a Settings) -> Result<Self> {
        let shown = if address.to_string() == name { name.to_owned() } else { format!("{name} ({address})") };
        let time_limit = settings.connect_timeout;
        let stream = match timeout(time_limit, TcpStream::connect(address)).await {
            Ok(Ok(stream)) => stream,
            Ok(Err(error)) => return Err(connect_error(&shown, &error).with_source(error)),
            Err(_) => return Err(connect_error(&shown, format!("no response within {time_limit:?}"))),
        };
        stream.set_nodelay(true).map_err(|error| connect_error(&shown, &error).with_source(error))?;

        let stream = if settings.tls.is_enabled() {
            match timeout(time_limit, settings.tls.connect(name, stream)).await {
                Ok(Ok(stream)) => Stream::Tls(Box::new(stream)),
                Ok(Err(error)) => return Err(connect_error(&shown, &error).with_source_of(&error)),
                Err(_) => return Err(connect_error(&shown, format!("no TLS handshake within {time_limit:?}"))),
            }
        } else {
            Stream::Plain(stream)
        };

        let mut opening = Self { name, settings, stream, versions: Versions::default(), correlation_id: 0 };
        let within = time_limit.min(settings.request_timeout);
        let Ok(versions) = timeout(within, opening.fetch_versions(address)).await else {
            return Err(Error::new(Kind::TimedOut, format!("{name} did not respond to ApiVersions in time")));
        };
        opening.versions = versions?;
        Ok(opening)
    }

    /// Asks the broker for its API versions. If it rejects the version of this request, asks again in version 0.
    async fn fetch_versions(&mut self, address: SocketAddr) -> Result<Versions> {
        let request = versions_request();
        let frame = match self.exchange(&request, API_VERSIONS_VERSION).await {
            Ok(frame) => frame,
            Err(error) => {
                let error = tls::explain(error);
                let why = self.explain_silence(&error, address).await;
                let message = format!("cannot connect to {}: {why}", self.name);
                return Err(Error::new(Kind::Disconnected, message).with_source(error));
            }
        };
        let code = frame.get(4..6).map(|code| i16::from_be_bytes([code[0], code[1]]));
        let answer = if code == Some(ErrorCode::UnsupportedVersion.number()) {
            self.call_at(&ApiVersionsRequest::default(), 0).await?
        } else {
            decode::<ApiVersionsResponse>(frame, API_VERSIONS_VERSION, self.name)?
        };
        check_code(answer.error_code, || format!("{}: ApiVersions", self.name), None)?;
        Ok(Versions::of(&answer))
    }

    /// Returns an error message that explains why a server did not answer the first request, for example because its
    /// port expects TLS.
    async fn explain_silence(&self, error: &std::io::Error, address: SocketAddr) -> String {
        if !matches!(error.kind(), ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset | ErrorKind::BrokenPipe) {
            return error.to_string();
        }
        if !self.settings.tls.is_enabled() && tls::is_spoken(address).await {
            return SPEAKS_TLS.to_owned();
        }
        "closed before the first response: is this the port for Kafka's clients, usually 9092? If it is, the broker rejects new \
         connections, as at its limit of connections or memory: run `highwater cluster health` on its host to see why"
            .to_owned()
    }

    async fn call_at<R: Request + Sync>(&mut self, request: &R, version: i16) -> Result<R::Response> {
        match self.exchange(request, version).await {
            Ok(frame) => decode(frame, version, self.name),
            Err(error) => Err(broken(self.name, tls::explain(error))),
        }
    }

    async fn exchange<R: Request + Sync>(&mut self, request: &R, version: i16) -> std::io::Result<BytesMut> {
        self.correlation_id += 1;
        let chunks = frame::request(self.correlation_id, &self.settings.client_id, request, version)
            .map_err(std::io::Error::other)?;
        match &mut self.stream {
            Stream::Plain(stream) => exchange(stream, &frame::concatenated(&chunks)).await,
            Stream::Tls(stream) => exchange(stream, &frame::concatenated(&chunks)).await,
        }
    }
}

async fn exchange(stream: &mut (impl AsyncRead + AsyncWrite + Unpin), request: &[u8]) -> std::io::Result<BytesMut> {
    stream.write_all(request).await?;
    stream.flush().await?;
    read_frame(stream).await
}

impl Exchange for OpeningConnection<'_> {
    async fn call<R: Request + Sync>(&mut self, request: &R, highest: i16) -> Result<R::Response>
    where
        R::Response: Send,
    {
        let version = self.versions.highest(R::KEY).map_err(|why| Error::new(Kind::Protocol, why))?;
        self.call_at(request, version.min(highest)).await
    }
}
