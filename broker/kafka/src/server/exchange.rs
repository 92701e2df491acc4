//! One login, message by message, by any SASL mechanism.

use std::net::IpAddr;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use highwater_common::sso::ACCESS_TOKEN_SEPARATOR;
use highwater_core::controller::security::credentials::{Credential, ScramMechanism};
use highwater_core::controller::security::{ClusterSecret, SECRET_BYTES};
use highwater_features::server::Server;
use highwater_protocol::error::DecodeError;
use highwater_services::config::{LoginSettings, SaslMechanism};
use highwater_services::security::AccessToken;
use highwater_services::security::session::Proof;
use subtle::ConstantTimeEq;

use super::scram::{self, Challenge, ClientFirst};

/// Why a login fails. The client learns only that it did.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LoginError {
    #[error("{0}")]
    Request(DecodeError),
    #[error("API key {0} before the client has logged in; set security.protocol and sasl.mechanism in the client")]
    OutOfTurn(i16),
    #[error("the client wants a mechanism that sasl.enabled.mechanisms does not contain")]
    Mechanism,
    #[error("unknown user")]
    UnknownUser,
    #[error("wrong password")]
    WrongPassword,
    #[error("the client wants to act for another user")]
    OtherUser,
    #[error("the client logs in again by another mechanism than before")]
    OtherMechanism,
    #[error("the client has only just logged in")]
    TooSoon,
    #[error("{0}")]
    Malformed(&'static str),
    #[error("{0}")]
    Token(String),
    /// The client has only acknowledged the earlier rejection of its token.
    #[error("the token was rejected")]
    RejectedBefore,
}

/// A failed SASL login: the reason, and the user who tried to log in.
pub(crate) struct SaslFailure {
    /// The user that the client claims to be, if it has named one.
    pub(crate) user: Option<String>,
    pub(crate) reason: LoginError,
}

impl SaslFailure {
    pub(crate) fn without_user(reason: LoginError) -> Self {
        Self { user: None, reason }
    }

    fn of_user(user: String, reason: LoginError) -> Self {
        Self { user: Some(user), reason }
    }
}

/// The state of a SASL exchange: which message the client has to send next.
pub(crate) enum SaslExchange {
    Plain,
    ScramFirst(ScramMechanism),
    ScramLast {
        user: String,
        /// Whether the user has a credential for the mechanism. Otherwise the challenge has a false one.
        exists: bool,
        challenge: Box<Challenge>,
    },
    Token,
    /// The client confirms that its token was rejected.
    RejectedToken,
}

/// The result of handling one SASL message of the client.
pub(crate) enum SaslStep {
    /// A challenge to send to the client, and the state in which its answer is expected.
    Challenge(Vec<u8>, SaslExchange),
    /// The login fails after this message has been sent to the client.
    Rejected(Vec<u8>, SaslExchange, LoginError),
    /// The client is authenticated as this user. With a token, the session has a limited lifetime.
    Done { message: Vec<u8>, user: String, proof: Proof, lifetime: Option<Duration> },
}

/// What a client gets for a bad token (RFC 7628).
const BAD_TOKEN: &[u8] = br#"{"status":"invalid_token"}"#;

impl SaslExchange {
    pub(crate) fn start(mechanism: SaslMechanism) -> Self {
        match mechanism {
            SaslMechanism::Plain => Self::Plain,
            SaslMechanism::ScramSha256 => Self::ScramFirst(ScramMechanism::Sha256),
            SaslMechanism::ScramSha512 => Self::ScramFirst(ScramMechanism::Sha512),
            SaslMechanism::OauthBearer => Self::Token,
        }
    }

    /// Handles the client's next message.
    pub(crate) async fn next(
        self,
        server: &Server,
        address: IpAddr,
        settings: &LoginSettings,
        message: &[u8],
    ) -> Result<SaslStep, SaslFailure> {
        match self {
            Self::Plain => plain(server, address, settings, message).await,
            Self::ScramFirst(mechanism) => scram_first(server, mechanism, message),
            Self::ScramLast { user, exists, challenge } => scram_last(server, user, exists, &challenge, message),
            Self::Token => match token(server, settings, message).await {
                Ok(done) => Ok(done),
                Err(reason) => Ok(SaslStep::Rejected(BAD_TOKEN.to_vec(), Self::RejectedToken, reason)),
            },
            Self::RejectedToken => Err(SaslFailure::without_user(LoginError::RejectedBefore)),
        }
    }
}

/// Answers the first SCRAM message. An unknown user gets a challenge, too, and fails only at the last message.
fn scram_first(server: &Server, mechanism: ScramMechanism, message: &[u8]) -> Result<SaslStep, SaslFailure> {
    let first = ClientFirst::parse(message).map_err(SaslFailure::without_user)?;

    let image = server.image();
    let stored = image.security.credentials.get(&first.user, mechanism);
    let exists = stored.is_some();
    let credential = match stored {
        Some(credential) => credential.clone(),
        None => {
            // A cluster without a secret has no users that could be told from others.
            let secret = image.security.secret.clone().unwrap_or(ClusterSecret([0; SECRET_BYTES]));
            scram::false_credential(&secret, mechanism, &first.user)
        }
    };

    let challenge = Box::new(Challenge::new(mechanism, &first, credential, &nonce()));
    let message = challenge.message().as_bytes().to_vec();
    Ok(SaslStep::Challenge(message, SaslExchange::ScramLast { user: first.user, exists, challenge }))
}

/// Checks the last SCRAM message.
fn scram_last(
    server: &Server,
    user: String,
    exists: bool,
    challenge: &Challenge,
    message: &[u8],
) -> Result<SaslStep, SaslFailure> {
    // The old password is looked up only now, so that a slow client cannot use it after its end.
    let image = server.image();
    let mechanism = challenge.mechanism();
    let old = image.security.rotations.old_credential(&user, mechanism, server.clock().wall);

    match challenge.verify(message, old) {
        _ if !exists => Err(SaslFailure::of_user(user, LoginError::UnknownUser)),
        Ok((message, credential)) => Ok(done(message.into_bytes(), user, password_proof(mechanism, credential))),
        Err(error) => Err(SaslFailure::of_user(user, error)),
    }
}

/// Checks `[name] NUL user NUL password` (RFC 4616).
async fn plain(
    server: &Server,
    address: IpAddr,
    LoginSettings { users, .. }: &LoginSettings,
    message: &[u8],
) -> Result<SaslStep, SaslFailure> {
    let malformed =
        || SaslFailure::without_user(LoginError::Malformed("the PLAIN message is not [name] NUL user NUL password"));
    let parts: Vec<&[u8]> = message.split(|byte| *byte == 0).collect();
    let [other, user, password] = parts[..] else { return Err(malformed()) };
    let user = std::str::from_utf8(user).map_err(|_| malformed())?.to_owned();
    if user.is_empty() || password.is_empty() {
        return Err(malformed());
    }
    if !other.is_empty() && other != user.as_bytes() {
        return Err(SaslFailure::of_user(user, LoginError::OtherUser));
    }

    if let Some(known) = users.get(&user)
        && bool::from(known.text().as_bytes().ct_eq(password))
    {
        return Ok(done(Vec::new(), user, Proof::Settings));
    }

    let image = server.image();
    let matching = server.security().passwords().fits(&image, server.clock().wall, address, &user, password).await;
    if let Some((mechanism, credential)) = matching {
        return Ok(done(Vec::new(), user, password_proof(mechanism, &credential)));
    }

    let exists = image.security.credentials.of_user(&user).is_some() || users.contains_key(&user);
    let reason = if exists { LoginError::WrongPassword } else { LoginError::UnknownUser };
    Err(SaslFailure::of_user(user, reason))
}

/// Checks a token (RFC 7628).
async fn token(server: &Server, settings: &LoginSettings, message: &[u8]) -> Result<SaslStep, LoginError> {
    let Some((claimed_user, token)) = std::str::from_utf8(message).ok().and_then(parse_token) else {
        return Err(LoginError::Malformed("the OAUTHBEARER message is not n,[a=NAME],^Aauth=Bearer TOKEN^A^A"));
    };

    let (token, access_token) = match token.split_once(ACCESS_TOKEN_SEPARATOR) {
        Some((token, access_token)) if access_token == token => (token, AccessToken::OfSameLogin(token)),
        Some((token, access_token)) => (token, AccessToken::OfClient(access_token)),
        None => (token, AccessToken::None),
    };

    let settings = settings.tokens.as_ref().ok_or(LoginError::Mechanism)?;
    let checker = server.security().tokens().get(settings).ok_or(LoginError::Mechanism)?;
    let (token, claims) = checker.check(token, server.cluster().clocks()).await.map_err(LoginError::Token)?;
    // Without single sign-on, tokens are checked as Kafka does it.
    if server.config().sso.is_some() {
        settings.check_email(&claims).map_err(LoginError::Token)?;
    }
    if claimed_user.is_some_and(|claimed| claimed != token.user) {
        return Err(LoginError::OtherUser);
    }
    let proof = Proof::Token(
        server.security().provider().holder(server.config().sso.as_ref(), settings, &claims, access_token).await,
    );
    Ok(SaslStep::Done { message: Vec::new(), user: token.user, proof, lifetime: Some(token.lifetime) })
}

/// Parses the client's OAUTHBEARER message into the optional authorization identity and the token. SASL extensions are
/// ignored.
fn parse_token(message: &str) -> Option<(Option<String>, &str)> {
    let (header, pairs) = message.strip_suffix("\x01\x01")?.split_once('\x01')?;
    let other = match header.strip_prefix("n,")?.strip_suffix(',')? {
        "" => None,
        other => Some(scram::name(other.strip_prefix("a=")?)?),
    };
    let authorization = pairs.split('\x01').find_map(|pair| pair.strip_prefix("auth="))?;
    let (scheme, token) = authorization.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then_some((other, token.trim_start()))
}

fn done(message: Vec<u8>, user: String, proof: Proof) -> SaslStep {
    SaslStep::Done { message, user, proof, lifetime: None }
}

fn password_proof(mechanism: ScramMechanism, credential: &Credential) -> Proof {
    Proof::Password { credential: mechanism, since: credential.since, id: credential.id() }
}

fn nonce() -> String {
    let mut random = [0; 24];
    getrandom::fill(&mut random).expect("the operating system gives random numbers");
    STANDARD_NO_PAD.encode(random)
}
