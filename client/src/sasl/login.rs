//! The requests of a login.

use std::future::Future;
use std::time::Duration;

use bytes::Bytes;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::{Request, SaslAuthenticateRequest, SaslHandshakeRequest};

use super::{Mechanism, Sasl, scram};
use crate::error::{Error, Kind, Result};

/// The version from which on SaslAuthenticate carries the messages.
const HANDSHAKE_VERSION: i16 = 1;

/// Sends requests one at a time, while nobody else uses the connection.
pub(crate) trait Exchange: Send {
    /// Sends a request in the highest version that both sides support, up to `highest`.
    fn call<R: Request + Sync>(
        &mut self,
        request: &R,
        highest: i16,
    ) -> impl Future<Output = Result<R::Response>> + Send
    where
        R::Response: Send;
}

/// Why a login failed.
pub(crate) enum Refusal {
    /// The broker rejects this SASL mechanism, or the credentials. Has the mechanisms that it offers, and its error
    /// message.
    Mechanism(Vec<String>, Option<String>),
    /// The login has failed for a reason that trying another mechanism would not fix.
    Final(Error),
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        Self::Final(error)
    }
}

/// Performs a SASL login with one mechanism. Returns the session lifetime, or `None` if the session does not expire.
pub(crate) async fn log_in(
    sasl: &Sasl,
    mechanism: Mechanism,
    wire: &mut impl Exchange,
) -> std::result::Result<Option<Duration>, Refusal> {
    let request = SaslHandshakeRequest { mechanism: mechanism.name().to_owned() };
    let answer = wire.call(&request, HANDSHAKE_VERSION).await?;
    let offered = answer.mechanisms;
    match ErrorCode::from_number(answer.error_code) {
        ErrorCode::None => {}
        ErrorCode::UnsupportedSaslMechanism => return Err(Refusal::Mechanism(offered, None)),
        ErrorCode::IllegalSaslState => {
            let why = "this port has no logins: connect without a user, or to another port";
            return Err(Refusal::Final(Error::new(Kind::Login, why)));
        }
        code => return Err(Refusal::Final(Error::broker(code, "SaslHandshake", None))),
    }
    let secret = sasl.current_secret().await.map_err(|why| Error::new(Kind::Login, why))?;
    let mut messages = Messages { wire, mechanism, lifetime: None };
    let done = match mechanism {
        Mechanism::Scram(scram) => messages.scram(scram, sasl, &secret).await,
        Mechanism::Plain => messages.send(format!("\0{}\0{secret}", sasl.user)).await.map(drop),
        Mechanism::OauthBearer => messages.token(&secret).await,
    };
    match done {
        Ok(()) => Ok(messages.lifetime),
        Err(error) if error.kind() == Kind::Login => Err(Refusal::Mechanism(offered, Some(error.to_string()))),
        Err(error) => Err(error.into()),
    }
}

struct Messages<'a, W> {
    wire: &'a mut W,
    mechanism: Mechanism,
    lifetime: Option<Duration>,
}

impl<W: Exchange> Messages<'_, W> {
    async fn send(&mut self, message: String) -> Result<Bytes> {
        let request = SaslAuthenticateRequest { auth_bytes: message.into() };
        let answer = self.wire.call(&request, i16::MAX).await?;
        match ErrorCode::from_number(answer.error_code) {
            ErrorCode::None => {}
            ErrorCode::SaslAuthenticationFailed => return Err(Error::new(Kind::Login, self.rejected())),
            code => return Err(Error::broker(code, "logging in", answer.error_message.as_deref())),
        }
        let lifetime = u64::try_from(answer.session_lifetime_ms).ok().filter(|time| *time > 0);
        self.lifetime = lifetime.map(Duration::from_millis);
        Ok(answer.auth_bytes)
    }

    fn rejected(&self) -> &'static str {
        match self.mechanism {
            Mechanism::OauthBearer => "it rejects the token",
            _ => "wrong user or password",
        }
    }

    async fn scram(&mut self, scram: scram::ScramMechanism, sasl: &Sasl, password: &str) -> Result<()> {
        let login = scram::ScramLogin::new(scram, &sasl.user);
        let challenge = self.send(login.first_message()).await?;
        let proof = login.prove(&challenge, password, &sasl.memory.keys).await.map_err(wrong_answer)?;

        let answer = self.send(proof.message.clone()).await?;
        if !proof.is_confirmed_by(&answer) {
            return Err(wrong_answer("it does not know the password itself"));
        }
        Ok(())
    }

    async fn token(&mut self, token: &str) -> Result<()> {
        let answer = self.send(format!("n,,\x01auth=Bearer {token}\x01\x01")).await?;
        if answer.is_empty() {
            return Ok(());
        }
        // The reason is in this answer, and the failure in the next.
        let reason = String::from_utf8_lossy(&answer).into_owned();
        let failure = self.send("\x01".to_owned()).await.err();
        let failure = failure.unwrap_or_else(|| Error::new(Kind::Login, self.rejected()));
        Err(Error::new(failure.kind(), format!("{failure}: {reason}")).with_source_of(&failure))
    }
}

fn wrong_answer(why: &str) -> Error {
    Error::new(Kind::Protocol, format!("its answer to the login is wrong: {why}"))
}
