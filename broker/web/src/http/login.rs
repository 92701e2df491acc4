//! Checks passwords and tokens, as this node's Kafka listeners do.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_core::controller::security::credentials::{ScramMechanism, UserCredentials};
use highwater_features::server::Server;
use highwater_kafka::server::handshake::attempt_login;
use highwater_kafka::server::login::log_in_at_once;
use highwater_protocol::user_group::TokenGroups;
use highwater_services::config::{LoginSettings, SaslMechanism};
use highwater_services::security::PasswordUse;
use ring::digest;
use zeroize::Zeroizing;

use super::Port;
use super::caller::CLIENT_ID;
use super::error::HttpError;

/// The credentials that an HTTP caller presents: a password or a token.
pub(super) enum Secret {
    Password { user: String, password: Zeroizing<String> },
    Token(Zeroizing<String>),
}

impl Secret {
    /// Reads the header `Authorization`.
    pub(super) fn parse(header: &[u8]) -> Result<Self, HttpError> {
        let parsed = match str::from_utf8(header).ok().and_then(|header| header.split_once(' ')) {
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("basic") => Self::parse_basic(rest.trim()),
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("bearer") => {
                Some(Self::Token(rest.trim().to_owned().into()))
            }
            _ => None,
        };
        let wrong = "Authorization is neither Basic with USER:PASSWORD in UTF-8 and base64, nor Bearer with a token";
        parsed.ok_or_else(|| HttpError::needs_login(wrong))
    }

    /// Converts these credentials into the equivalent SASL mechanism and message.
    fn message(&self) -> (SaslMechanism, Zeroizing<String>) {
        match self {
            Self::Password { user, password } => (SaslMechanism::Plain, format!("\0{user}\0{}", **password).into()),
            Self::Token(token) => {
                (SaslMechanism::OauthBearer, format!("n,,\x01auth=Bearer {}\x01\x01", **token).into())
            }
        }
    }

    /// Parses USER:PASSWORD in base64.
    fn parse_basic(encoded: &str) -> Option<Self> {
        let decoded = Zeroizing::new(STANDARD.decode(encoded).ok()?);
        let (user, password) = str::from_utf8(&decoded).ok()?.split_once(':')?;
        Some(Self::Password { user: user.to_owned(), password: password.to_owned().into() })
    }

    /// Whether a listener has a SASL mechanism with which a Kafka client could use these credentials.
    fn suits(&self, server: &Server, listener: &LoginSettings) -> bool {
        let Self::Password { user, .. } = self else { return listener.tokens.is_some() };
        let image = server.image();
        let credentials = &image.security.credentials;
        // An unknown user is rejected like a wrong password.
        let has = |scram| credentials.of_user(user).is_none_or(|known| known.contains_key(&scram));
        listener.mechanisms.iter().any(|mechanism| match mechanism {
            SaslMechanism::Plain => true,
            SaslMechanism::ScramSha256 => has(ScramMechanism::Sha256),
            SaslMechanism::ScramSha512 => has(ScramMechanism::Sha512),
            SaslMechanism::OauthBearer => false,
        })
    }
}

/// A user who has logged in.
#[derive(Clone)]
pub(super) struct HttpLogin {
    pub(super) user: String,
    /// The user's display name. It does not affect permissions.
    pub(super) name: Option<String>,
    pub(super) token_groups: TokenGroups,
    /// A digest of the user's password at the time of the login, so that a password change ends the login. See
    /// [`password_stamp`].
    pub(super) stamp: Vec<u8>,
    /// The password that the request has presented, if it has one that the cluster stores.
    pub(super) password_use: Option<PasswordUse>,
    /// When the login expires, in milliseconds since the Unix epoch.
    pub(super) ends_ms: Option<i64>,
}

impl HttpLogin {
    pub(super) async fn check(port: &Port, address: SocketAddr, secret: Secret) -> Result<Self, HttpError> {
        let server = Arc::clone(port.server()?);
        let entrance = Arc::clone(&port.entrance);
        // A task of its own: a guess must count until it is checked, even if the caller does not wait for that.
        let attempt = tokio::spawn(async move {
            attempt_login(&entrance, address.ip(), Self::at_any_listener(&server, address, &secret)).await
        });
        let outcome = attempt.await.ok().flatten();
        outcome.unwrap_or_else(|| Err(HttpError::busy("too many logins are in progress: try again")))
    }

    async fn at_any_listener(server: &Server, address: SocketAddr, secret: &Secret) -> Result<Self, HttpError> {
        // Taken first, so that a password that changes during the check does not get the stamp of the new one.
        let image = server.image();
        let listeners: Vec<_> = login_listeners(server).filter(|listener| secret.suits(server, listener)).collect();
        let (mechanism, message) = secret.message();
        let Some((session, lifetime)) =
            log_in_at_once(server, address, CLIENT_ID, &listeners, mechanism, message.as_bytes()).await
        else {
            return Err(HttpError::needs_login(match secret {
                Secret::Password { .. } => "wrong user or password",
                Secret::Token(_) => "the token was rejected; the node's audit log says why",
            }));
        };

        let user = session.user().to_owned();
        let password_use = PasswordUse::of(&session);
        let credentials = if password_use.as_ref().is_some_and(|used| used.is_old(&image)) {
            image.security.rotations.get(&user).map(|rotation| &rotation.old)
        } else {
            image.security.credentials.of_user(&user)
        };
        let login = Self {
            stamp: stamp_of(server, &user, credentials),
            password_use,
            user,
            name: session.name,
            token_groups: session.token_groups,
            ends_ms: None,
        };
        Ok(match lifetime {
            Some(lifetime) => login.for_at_most(server, lifetime),
            None => login,
        })
    }

    /// Returns this login, limited to expire after `time` at the latest.
    pub(super) fn for_at_most(self, server: &Server, time: Duration) -> Self {
        let end = server.cluster().clocks().end_after(time.min(self.time_left(server)));
        Self { ends_ms: Some(self.ends_ms.map_or(end, |known| known.min(end))), ..self }
    }

    pub(super) fn is_valid(&self, server: &Server) -> bool {
        !self.time_left(server).is_zero() && valid_stamps(server, &self.user).contains(&self.stamp)
    }

    pub(super) fn time_left(&self, server: &Server) -> Duration {
        self.ends_ms.map_or(Duration::MAX, |ends_ms| server.cluster().clocks().time_until(ends_ms))
    }
}

/// Returns the listeners at which a password or a token is enough.
pub(super) fn login_listeners(server: &Server) -> impl Iterator<Item = &LoginSettings> {
    let listeners = server.config().listeners.iter().filter(|listener| !listener.needs_certificate());
    listeners.filter_map(|listener| listener.login.as_ref())
}

/// Returns a digest that changes when a user is deleted or gets another password.
pub(super) fn password_stamp(server: &Server, user: &str) -> Vec<u8> {
    stamp_of(server, user, server.image().security.credentials.of_user(user))
}

/// Returns the stamps that a user's logins may have: that of the current password, and during a rotation that of the
/// old one. So a login from before the rotation lasts until the old password ends.
pub(super) fn valid_stamps(server: &Server, user: &str) -> Vec<Vec<u8>> {
    let image = server.image();
    let mut stamps = vec![stamp_of(server, user, image.security.credentials.of_user(user))];
    if let Some(rotation) = image.security.rotations.active(user, server.clock().wall) {
        stamps.push(stamp_of(server, user, Some(&rotation.old)));
    }
    stamps
}

fn stamp_of(server: &Server, user: &str, credentials: Option<&UserCredentials>) -> Vec<u8> {
    let mut stamp = digest::Context::new(&digest::SHA256);
    for credential in credentials.into_iter().flat_map(|all| all.values()) {
        stamp.update(&credential.stored_key);
        stamp.update(&credential.since.to_be_bytes());
    }
    for password in login_listeners(server).filter_map(|listener| listener.users.get(user)) {
        stamp.update(password.text().as_bytes());
    }
    stamp.finish().as_ref().to_vec()
}
