//! Logins by SASL. Until a client is known, this module answers its requests: ApiVersions, SaslHandshake and SaslAuthenticate, one
//! at a time. The handlers of all other keys need a [`Session`].

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use highwater_features::server::Server;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error::DecodeError;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::frame::{LENGTH_BYTES, RequestHeader, checked_length, response};
use highwater_protocol::message::{
    Message, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};
use highwater_protocol::wire::{Chunk, Reader};
use highwater_services::config::{LoginSettings, SaslMechanism};
use highwater_services::security::{AuditEvent, CLIENT_ID_BYTES, EventKind, Login, PasswordUse, Session};
use tokio::io::AsyncReadExt;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::Instant;

use super::exchange::{LoginError, SaslExchange, SaslFailure, SaslStep};
use super::handshake::{self, HandshakeError};
use super::limits::{
    LARGE_TOKEN_BYTES, LARGE_TOKENS, LOGIN_INTERVAL, LOGIN_REQUEST_BYTES, LOGIN_REQUESTS, TOKEN_REQUEST_BYTES,
};
use super::listener::new_client;
use super::transport::Transport;
use crate::api;
use crate::api::request::remote_client::RemoteClient;
use crate::api::request::response::Response;
use crate::api::request::tracking::Greeting;

/// Bounds the memory that unknown clients can fill with large tokens.
static LARGE_TOKEN_PERMITS: Semaphore = Semaphore::const_new(LARGE_TOKENS);

/// A login in progress: the client has chosen a mechanism.
pub(super) struct StartedLogin {
    mechanism: SaslMechanism,
    exchange: SaslExchange,
    client_id: String,
    /// Whether the client sends raw SASL messages without Kafka's framing, as it does after SaslHandshake version 0.
    is_bare: bool,
    /// The user whose session is renewed.
    renews: Option<String>,
}

/// The result of handling one request during a SASL login.
pub(super) enum Reply {
    /// The client has to send another request. There is no login in progress before it has chosen a mechanism.
    Next(Response, Option<StartedLogin>),
    /// The login has succeeded: the response to send, and the client's session.
    Done(Response, Box<Session>),
}

/// A login that failed.
pub(super) struct FailedLogin {
    /// The response to send before the connection is closed.
    pub(super) response: Response,
    user: Option<String>,
    mechanism: Option<SaslMechanism>,
    reason: LoginError,
}

impl FailedLogin {
    /// Reports the failed login with its reason, which the client does not learn.
    pub(super) fn report(&self, server: &Server, client: RemoteClient) {
        if let LoginError::RejectedBefore = self.reason {
            return;
        }
        let outcome = match self.reason {
            LoginError::WrongPassword => "wrong password",
            LoginError::UnknownUser => "unknown user",
            _ => "rejected",
        };
        server.telemetry().metrics().count_login(self.mechanism.map_or("none", SaslMechanism::name), outcome);
        let principal = self.user.as_ref().map(|user| format!("User:{user}"));
        let event = event(client, principal, self.mechanism.map(SaslMechanism::name));
        server.security().audit().record(event.with_outcome(Some(&self.reason)));
    }
}

/// Records a successful login for the user's password rotation, if there is one, and in the audit log, if that is
/// configured to record logins.
pub(super) fn report_success(server: &Server, client: RemoteClient, session: &Session) {
    let mut has_old_password = false;
    if let Some(used) = PasswordUse::of(session) {
        let image = server.image();
        has_old_password = used.is_old(&image);
        server.security().password_uses().record_login(&image, used, server.clock().wall);
    }

    if server.security().audit().settings.has_logins {
        let mut event = event(client, Some(session.principal.clone()), Some(session.proven_by()))
            .with_name(session.name.as_deref());
        if has_old_password {
            event = event.with("password", "old");
        }
        server.security().audit().record(event.with_outcome(None::<LoginError>));
    }
}

/// Records a single sign-on in the metrics and the audit log. `outcome` has the user and their display name, or the
/// reason for the failure.
pub fn report_sign_on(server: &Server, address: SocketAddr, outcome: Result<(&str, Option<&str>), &String>) {
    let mechanism = SaslMechanism::OauthBearer.name();
    server.telemetry().metrics().count_login(mechanism, if outcome.is_ok() { "ok" } else { "rejected" });
    if outcome.is_err() || server.security().audit().settings.has_logins {
        let principal = outcome.ok().map(|(user, _)| format!("User:{user}"));
        let name = outcome.ok().and_then(|(_, name)| name);
        let event = event(new_client(server, address, 0), principal, Some(mechanism)).with_name(name);
        server.security().audit().record(event.with_outcome(outcome.err()));
    }
}

fn event(client: RemoteClient, principal: Option<String>, mechanism: Option<&'static str>) -> AuditEvent {
    AuditEvent::new(EventKind::Login)
        .with_some("principal", principal)
        .with("address", client.address.ip().to_canonical())
        .with("client", "")
        .with_some("mechanism", mechanism)
}

impl From<LoginError> for FailedLogin {
    fn from(reason: LoginError) -> Self {
        Self { response: Response::default(), user: None, mechanism: None, reason }
    }
}

impl From<DecodeError> for FailedLogin {
    fn from(error: DecodeError) -> Self {
        LoginError::Request(error).into()
    }
}

/// Answers a client's requests until it is authenticated.
pub(super) async fn log_in(
    stream: &mut Transport,
    server: &Arc<Server>,
    client: RemoteClient,
    settings: &LoginSettings,
) -> Result<Session, HandshakeError> {
    let mut knows_versions = false;
    let mut greeting: Option<Greeting> = None;
    let mut started: Option<StartedLogin> = None;
    for _ in 0..LOGIN_REQUESTS {
        let has_token = started.as_ref().is_some_and(|started| started.mechanism == SaslMechanism::OauthBearer);
        let limit = if has_token { TOKEN_REQUEST_BYTES } else { LOGIN_REQUEST_BYTES };
        let (frame, _permit) = read_frame(stream, limit).await?;
        let reply = match started {
            Some(started) => started.next(server, client, settings, frame).await,
            None => first_request(server, client, settings, frame, &mut knows_versions, &mut greeting),
        };
        match reply {
            Ok(Reply::Next(response, next)) => {
                write(stream, response).await?;
                started = next;
            }
            Ok(Reply::Done(response, session)) => {
                report_success(server, client, &session);
                if let Some(greeting) = &greeting {
                    greeting.record(server, client, &session);
                }
                write(stream, response).await?;
                return Ok(*session);
            }
            Err(failed) => {
                failed.report(server, client);
                // A second cluster lacks the users of the first. Clients give up after a rejected login, but try their other
                // bootstrap addresses after a closed connection.
                if !server.node().is_second_cluster() {
                    write(stream, failed.response).await?;
                }
                return Err(HandshakeError::Login);
            }
        }
    }
    Err(HandshakeError::TooManyRequests)
}

/// Authenticates a single SASL message against the settings of each listener until one accepts it, and reports the
/// outcome. Returns the client's session and its lifetime, or `None` if the login fails.
pub async fn log_in_at_once(
    server: &Server,
    address: SocketAddr,
    client_id: &str,
    listeners: &[&LoginSettings],
    mechanism: SaslMechanism,
    message: &[u8],
) -> Option<(Session, Option<Duration>)> {
    let client = new_client(server, address, 0);
    let mut failure = SaslFailure::without_user(LoginError::Mechanism);
    for settings in listeners {
        failure = match SaslExchange::start(mechanism).next(server, address.ip(), settings, message).await {
            Ok(SaslStep::Done { user, proof, lifetime, .. }) => {
                let client_id = client_id.to_owned();
                let login = Login { mechanism, user, client_id, proof, at: Instant::now(), ends: None };
                server.telemetry().metrics().count_login(mechanism.name(), "ok");
                let session = Session::logged_in(address.ip(), login);
                report_success(server, client, &session);
                return Some((session, lifetime));
            }
            Ok(SaslStep::Rejected(_, _, reason)) => SaslFailure::without_user(reason),
            Ok(SaslStep::Challenge(..)) => SaslFailure::without_user(LoginError::Mechanism),
            Err(failure) => failure,
        };
    }

    let SaslFailure { user, reason } = failure;
    let failed = FailedLogin { response: Response::default(), user, mechanism: Some(mechanism), reason };
    failed.report(server, client);
    None
}

/// Handles a request before the client has chosen a mechanism.
fn first_request(
    server: &Arc<Server>,
    client: RemoteClient,
    settings: &LoginSettings,
    frame: BytesMut,
    knows_versions: &mut bool,
    greeting: &mut Option<Greeting>,
) -> Result<Reply, FailedLogin> {
    let mut reader = Reader::new(frame);
    let header = RequestHeader::decode(&mut reader)?;
    match ApiKey::from_number(header.key) {
        // A client asks again if the broker does not know the version that it asked in.
        Some(ApiKey::ApiVersions) if !*knows_versions => {
            let (low, high) = ApiKey::ApiVersions.versions();
            *knows_versions = (low..=high).contains(&header.version);
            let (response, received) = api::list_versions(server, client, header, reader)?;
            *greeting = received;
            Ok(Reply::Next(response, None))
        }
        Some(ApiKey::SaslHandshake) => StartedLogin::start(settings, &header, reader),
        _ => Err(LoginError::OutOfTurn(header.key).into()),
    }
}

async fn write(stream: &mut Transport, response: Response) -> Result<(), HandshakeError> {
    stream.write_all(vec![response]).await.map_err(HandshakeError::Failed)?;
    Ok(())
}

/// Reads one request, and nothing beyond it. A large one comes with its permit, which is held until it is answered.
async fn read_frame(
    stream: &mut Transport,
    limit: usize,
) -> Result<(BytesMut, Option<SemaphorePermit<'static>>), HandshakeError> {
    let mut length = [0; LENGTH_BYTES];
    stream.read_exact(&mut length).await.map_err(handshake::failed)?;
    let length = checked_length(i32::from_be_bytes(length), limit).map_err(HandshakeError::Request)?;
    let permit = if length > LARGE_TOKEN_BYTES { LARGE_TOKEN_PERMITS.acquire().await.ok() } else { None };

    // The buffer grows with what arrives.
    let mut frame = Vec::new();
    stream.take(length as u64).read_to_end(&mut frame).await.map_err(handshake::failed)?;
    if frame.len() < length {
        return Err(HandshakeError::ByClient);
    }
    Ok((BytesMut::from(&frame[..]), permit))
}

impl StartedLogin {
    /// Handles SaslHandshake of an authenticated client that re-authenticates (KIP-368).
    pub(super) fn again(
        settings: &LoginSettings,
        before: Option<&Login>,
        frame: BytesMut,
    ) -> Result<Reply, FailedLogin> {
        let mut reader = Reader::new(frame);
        let header = RequestHeader::decode(&mut reader)?;
        if before.is_some_and(|login| login.at.elapsed() < LOGIN_INTERVAL) {
            return Err(LoginError::TooSoon.into());
        }
        let mut reply = Self::start(settings, &header, reader)?;
        if let Reply::Next(_, Some(started)) = &mut reply
            && let Some(before) = before
        {
            if started.mechanism != before.mechanism {
                return Err(LoginError::OtherMechanism.into());
            }
            started.renews = Some(before.user.clone());
        }
        Ok(reply)
    }

    /// Handles SaslHandshake.
    pub(super) fn start(
        settings: &LoginSettings,
        header: &RequestHeader,
        mut reader: Reader,
    ) -> Result<Reply, FailedLogin> {
        let request = SaslHandshakeRequest::decode(&mut reader, header.version)?;
        let mechanism = settings.mechanisms.iter().find(|mechanism| mechanism.name() == request.mechanism).copied();
        let error = if mechanism.is_some() { ErrorCode::None } else { ErrorCode::UnsupportedSaslMechanism };
        let body = SaslHandshakeResponse {
            error_code: error.number(),
            mechanisms: settings.mechanisms.iter().map(|mechanism| mechanism.name().to_owned()).collect(),
        };
        let response = encode(header, &body);

        let Some(mechanism) = mechanism else { return Err(FailedLogin { response, ..LoginError::Mechanism.into() }) };
        let exchange = SaslExchange::start(mechanism);
        let client_id = header.client_id.as_deref().unwrap_or_default();
        let client_id = client_id[..client_id.floor_char_boundary(CLIENT_ID_BYTES)].to_owned();
        let started = Self { mechanism, exchange, client_id, is_bare: header.version == 0, renews: None };
        Ok(Reply::Next(response, Some(started)))
    }

    /// Handles SaslAuthenticate, or a bare message.
    pub(super) async fn next(
        self,
        server: &Arc<Server>,
        client: RemoteClient,
        settings: &LoginSettings,
        frame: BytesMut,
    ) -> Result<Reply, FailedLogin> {
        let Self { mechanism, exchange, client_id, is_bare, renews } = self;
        let (header, message) = if is_bare { (None, frame.freeze()) } else { authenticate_request(frame)? };
        let rejected = |user, reason| {
            let response = header.as_ref().map(|header| rejection(header, mechanism)).unwrap_or_default();
            Err(FailedLogin { response, user, mechanism: Some(mechanism), reason })
        };
        match exchange.next(server, client.address.ip(), settings, &message).await {
            Ok(SaslStep::Challenge(message, exchange)) => {
                let next = Self { mechanism, exchange, client_id, is_bare, renews };
                Ok(Reply::Next(reply(header.as_ref(), message, None), Some(next)))
            }
            Ok(SaslStep::Rejected(message, exchange, reason)) => {
                let failed =
                    FailedLogin { response: Response::default(), user: None, mechanism: Some(mechanism), reason };
                failed.report(server, client);
                let next = Self { mechanism, exchange, client_id, is_bare, renews };
                Ok(Reply::Next(reply(header.as_ref(), message, None), Some(next)))
            }
            Ok(SaslStep::Done { user, .. }) if renews.as_ref().is_some_and(|before| *before != user) => {
                rejected(Some(user), LoginError::OtherUser)
            }
            Ok(SaslStep::Done { message, user, proof, lifetime }) => {
                let now = Instant::now();
                let longest = settings.session_times.get(&mechanism).copied();
                let time = longest.into_iter().chain(lifetime).min();
                let login = Login { mechanism, user, client_id, proof, at: now, ends: time.map(|time| now + time) };
                server.telemetry().metrics().count_login(mechanism.name(), "ok");
                let session = Session::logged_in(client.address.ip(), login);
                Ok(Reply::Done(reply(header.as_ref(), message, time), Box::new(session)))
            }
            Err(SaslFailure { user, reason }) => rejected(user, reason),
        }
    }
}

fn authenticate_request(frame: BytesMut) -> Result<(Option<RequestHeader>, Bytes), FailedLogin> {
    let mut reader = Reader::new(frame);
    let header = RequestHeader::decode(&mut reader)?;
    if header.key != ApiKey::SaslAuthenticate.number() {
        return Err(LoginError::OutOfTurn(header.key).into());
    }
    let request = SaslAuthenticateRequest::decode(&mut reader, header.version)?;
    Ok((Some(header), request.auth_bytes))
}

/// Encodes the broker's next SASL message. `session_time` tells the client when to authenticate again.
fn reply(header: Option<&RequestHeader>, message: Vec<u8>, session_time: Option<Duration>) -> Response {
    if let Some(header) = header {
        let session_lifetime_ms =
            session_time.map_or(0, |time| i64::try_from(time.as_millis()).unwrap_or(i64::MAX).max(1));
        let auth_bytes = message.into();
        let body = SaslAuthenticateResponse { auth_bytes, session_lifetime_ms, ..SaslAuthenticateResponse::default() };
        return encode(header, &body);
    }
    let mut frame = BytesMut::with_capacity(LENGTH_BYTES + message.len());
    frame.put_u32(u32::try_from(message.len()).unwrap_or_default());
    frame.put_slice(&message);
    Response { chunks: vec![Chunk::Bytes(frame.freeze())], ..Response::default() }
}

/// Returns the response to a failed login. It is the same for every reason.
fn rejection(header: &RequestHeader, mechanism: SaslMechanism) -> Response {
    let message = format!(
        "Authentication failed during authentication due to invalid credentials with SASL mechanism {}",
        mechanism.name()
    );
    let body = SaslAuthenticateResponse {
        error_code: ErrorCode::SaslAuthenticationFailed.number(),
        error_message: Some(message),
        ..SaslAuthenticateResponse::default()
    };
    encode(header, &body)
}

/// Encodes a response in the version of its request, which was decoded before.
fn encode<M: Message>(header: &RequestHeader, body: &M) -> Response {
    let chunks = response(header.correlation_id, body, header.version)
        .unwrap_or_else(|error| panic!("a response to {} does not encode: {error}", M::KEY.name()));
    Response { chunks, ..Response::default() }
}
