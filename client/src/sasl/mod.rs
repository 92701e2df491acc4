//! Logins: who this client is, and how it proves that to a broker.

mod attempts;
mod login;
mod scram;

use std::fmt::{Debug, Display, Formatter};
use std::future::Future;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;

use highwater_text::jaas;
use parking_lot::Mutex;

pub(crate) use attempts::Attempts;
pub(crate) use login::{Exchange, Refusal, log_in};
pub use scram::ScramMechanism;
pub(crate) use scram::fill_random;

use crate::error::{Error, Kind, Result};
use crate::property;

/// A way to log in.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Mechanism {
    /// SCRAM: the password never leaves the client, and the broker is authenticated too.
    Scram(ScramMechanism),
    /// PLAIN: the password is sent to the broker as it is.
    Plain,
    /// OAUTHBEARER: a token from an identity provider.
    OauthBearer,
}

impl Mechanism {
    /// Returns the name that Kafka uses for this SASL mechanism.
    pub fn name(self) -> &'static str {
        match self {
            Self::Scram(scram) => scram.name(),
            Self::Plain => "PLAIN",
            Self::OauthBearer => "OAUTHBEARER",
        }
    }

    fn from_name(name: &str) -> Option<Self> {
        let scram = ScramMechanism::ALL.map(Self::Scram);
        scram
            .into_iter()
            .chain([Self::Plain, Self::OauthBearer])
            .find(|mechanism| mechanism.name().eq_ignore_ascii_case(name))
    }
}

impl Display for Mechanism {
    fn fmt(&self, to: &mut Formatter<'_>) -> std::fmt::Result {
        to.write_str(self.name())
    }
}

/// Says how to log in. Files are read again for each connection, so a new password needs no restart.
///
/// Without [`Sasl::mechanism`], a password is tried with SCRAM-SHA-512, then with what the broker offers. PLAIN, which
/// shows the password to the broker, is among that only under TLS.
///
/// ```
/// use highwater_client::{Client, Sasl, Tls};
///
/// let builder = Client::builder("broker.example:9092")
///     .tls(Tls::directory("tls/orders"))
///     .sasl(Sasl::password_file("orders", "/run/secrets/orders"));
/// ```
#[derive(Clone, Default)]
#[must_use]
pub struct Sasl {
    is_enabled: bool,
    mechanism: Option<Mechanism>,
    user: String,
    secret: Secret,
    memory: Arc<Memory>,
}

/// The login state that the connections of a client share.
#[derive(Default)]
struct Memory {
    keys: scram::KeyCache,
    /// The mechanism of the last login.
    worked: Mutex<Option<Mechanism>>,
}

type TokenFuture = Pin<Box<dyn Future<Output = std::result::Result<String, String>> + Send>>;

#[derive(Clone, Default)]
enum Secret {
    #[default]
    Missing,
    Password(String),
    PasswordFile(PathBuf),
    Token(Arc<dyn Fn() -> TokenFuture + Send + Sync>),
}

/// Prints the settings without any secret.
impl Debug for Sasl {
    fn fmt(&self, to: &mut Formatter<'_>) -> std::fmt::Result {
        let Self { is_enabled, mechanism, user, secret: _, memory: _ } = self;
        let mut shown = to.debug_struct("Sasl");
        shown.field("is_enabled", is_enabled).field("mechanism", mechanism).field("user", user).finish_non_exhaustive()
    }
}

impl Sasl {
    fn new(user: impl Into<String>, secret: Secret) -> Self {
        Self { is_enabled: true, user: user.into(), secret, ..Self::default() }
    }

    /// Logs in with a password.
    pub fn password(user: impl Into<String>, password: impl Into<String>) -> Self {
        Self::new(user, Secret::Password(password.into()))
    }

    /// Logs in with the password in a file. A line break at its end does not count.
    pub fn password_file(user: impl Into<String>, file: impl Into<PathBuf>) -> Self {
        Self::new(user, Secret::PasswordFile(file.into()))
    }

    /// Logs in with a token, and asks for one at each login.
    ///
    /// ```
    /// # async fn ask_the_identity_provider() -> Result<String, std::io::Error> { Ok(String::new()) }
    /// let sasl = highwater_client::Sasl::token(async || ask_the_identity_provider().await);
    /// ```
    pub fn token<E: Display, F: Future<Output = std::result::Result<String, E>> + Send + 'static>(
        ask: impl Fn() -> F + Send + Sync + 'static,
    ) -> Self {
        let ask_boxed = Arc::new(move || -> TokenFuture {
            let asked = ask();
            Box::pin(async move { asked.await.map_err(|error| error.to_string()) })
        });
        Self { mechanism: Some(Mechanism::OauthBearer), ..Self::new("", Secret::Token(ask_boxed)) }
    }

    /// Logs in with the token in a file.
    pub fn token_file(file: impl Into<PathBuf>) -> Self {
        let file = file.into();
        Self::token(move || std::future::ready(read_line(&file)))
    }

    /// Uses only this mechanism: [`Mechanism::Plain`] also without TLS.
    pub fn mechanism(mut self, mechanism: Mechanism) -> Self {
        self.mechanism = Some(mechanism);
        self
    }

    /// Sets a property by the name of librdkafka or of Kafka's Java client.
    pub(crate) fn set(&mut self, key: &str, value: &str) -> Result<()> {
        match key {
            "sasl.username" => value.clone_into(&mut self.user),
            "sasl.password" => self.secret = Secret::Password(value.to_owned()),
            "sasl.mechanism" | "sasl.mechanisms" => {
                let names = "SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER";
                let known = Mechanism::from_name(value).ok_or_else(|| property::invalid_value(key, value, names))?;
                self.mechanism = Some(known);
            }
            _ => self.set_jaas(key, value)?,
        }
        Ok(())
    }

    fn set_jaas(&mut self, key: &str, value: &str) -> Result<()> {
        // The value has a password, so no error may quote it.
        let invalid = |why: &str| Error::new(Kind::Config, format!("property {key} {why}"));
        let form = "must have the form `CLASS required username=\"…\" password=\"…\";`";
        let modules = jaas::parse_modules(value).map_err(|why| invalid(&format!("{form}: {why}")))?;
        let [module] = modules.as_slice() else { return Err(invalid(&format!("{form}, with one login module"))) };

        match module.name() {
            "PlainLoginModule" => self.mechanism = Some(Mechanism::Plain),
            "ScramLoginModule" => {}
            // The token comes from elsewhere.
            "OAuthBearerLoginModule" => {
                self.mechanism = Some(Mechanism::OauthBearer);
                return Ok(());
            }
            other => return Err(invalid(&format!("names {other}: use ScramLoginModule or PlainLoginModule"))),
        }
        if module.options.get("tokenauth").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
            return Err(invalid("has tokenauth, and delegation tokens are not supported: log in with a password"));
        }

        let user = module.options.get("username").ok_or_else(|| invalid("has no username"))?;
        user.clone_into(&mut self.user);
        let password = module.options.get("password").ok_or_else(|| invalid("has no password"))?;
        self.secret = Secret::Password(password.to_owned());
        Ok(())
    }

    pub(crate) fn enable(&mut self) {
        self.is_enabled = true;
    }

    pub(crate) fn has_secret(&self) -> bool {
        !self.user.is_empty() || !matches!(self.secret, Secret::Missing)
    }

    pub(crate) fn is_enabled(&self) -> bool {
        self.is_enabled
    }

    /// Returns the user name, which is empty for a login with a token.
    pub(crate) fn user(&self) -> &str {
        &self.user
    }

    /// Checks at the start that the settings for a login are complete, so that this does not fail at each connection.
    pub(crate) fn check(&self) -> Result<()> {
        let wrong = |why: &str| Err(Error::new(Kind::Config, why));
        match (&self.secret, self.mechanism) {
            _ if !self.is_enabled => Ok(()),
            (Secret::Token(_), Some(Mechanism::OauthBearer)) => Ok(()),
            (Secret::Token(_), _) => wrong("a token needs the mechanism OAUTHBEARER"),
            (_, Some(Mechanism::OauthBearer)) => wrong("the mechanism OAUTHBEARER needs a token"),
            _ if self.user.is_empty() => wrong("a login needs a user: set sasl.username"),
            (Secret::Missing, _) => wrong("a login needs a password: set sasl.password"),
            (Secret::PasswordFile(file), _) => read_line(file).map(drop).or_else(|why| wrong(&why)),
            (Secret::Password(_), _) => Ok(()),
        }
    }

    /// Returns the value of HTTP's header `Authorization`.
    #[cfg(feature = "registry")]
    pub(crate) async fn authorization(&self) -> std::result::Result<String, String> {
        use base64::Engine;

        let secret = self.current_secret().await?;
        Ok(match self.secret {
            Secret::Token(_) => format!("Bearer {secret}"),
            _ => {
                format!("Basic {}", base64::engine::general_purpose::STANDARD.encode(format!("{}:{secret}", self.user)))
            }
        })
    }

    async fn current_secret(&self) -> std::result::Result<String, String> {
        match &self.secret {
            Secret::Missing => Err("there is no password".to_owned()),
            Secret::Password(password) => Ok(password.clone()),
            Secret::PasswordFile(file) => read_line(file),
            Secret::Token(ask) => ask().await.map_err(|why| format!("there is no token: {why}")),
        }
    }

    pub(crate) fn remember(&self, mechanism: Mechanism) {
        *self.memory.worked.lock() = Some(mechanism);
    }
}

/// Internal methods of [`Sasl`] that export its settings.
pub trait SaslExt {
    /// Returns these login settings as `sasl.*` properties. They include the password in plain text if it is held in
    /// memory.
    fn as_properties(&self) -> Vec<(String, String)>;
}

impl SaslExt for Sasl {
    fn as_properties(&self) -> Vec<(String, String)> {
        let mut properties = vec![("sasl.username".to_owned(), self.user.clone())];
        properties.extend(self.mechanism.map(|mechanism| ("sasl.mechanism".to_owned(), mechanism.name().to_owned())));
        if let Secret::Password(password) = &self.secret {
            properties.push(("sasl.password".to_owned(), password.clone()));
        }
        properties
    }
}

/// Reads a password or token. Editors may add a line break and a byte-order mark.
fn read_line(file: &std::path::Path) -> std::result::Result<String, String> {
    match highwater_text::file::read_secret(file) {
        Err(error) => Err(format!("cannot read {}: {error}", file.display())),
        Ok(line) if line.is_empty() => Err(format!("{} is empty", file.display())),
        Ok(line) => Ok(line),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHA_256: Mechanism = Mechanism::Scram(ScramMechanism::Sha256);

    #[test]
    fn properties_have_the_names_of_both_libraries() {
        let set = |pairs: &[(&str, &str)]| {
            let mut sasl = Sasl::default();
            pairs.iter().try_for_each(|(key, value)| sasl.set(key, value))?;
            sasl.enable();
            sasl.check().map(|()| sasl)
        };
        let user = ("sasl.username", "orders");
        let sasl = set(&[user, ("sasl.password", "hidden"), ("sasl.mechanisms", "scram-sha-256")]).expect("complete");
        assert!(sasl.mechanism == Some(SHA_256) && !format!("{sasl:?}").contains("hidden"));
        let module = "org.apache.kafka.common.security.plain.PlainLoginModule required";
        let jaas = format!("{module} username=\"orders\" password=\"hidden\";");
        let sasl = set(&[("sasl.jaas.config", &jaas)]).expect("complete");
        assert!(sasl.mechanism == Some(Mechanism::Plain) && sasl.user() == "orders");
        for (pairs, why) in [
            (&[user][..], "sasl.password"),
            (&[("sasl.password", "hidden")], "sasl.username"),
            (&[("sasl.mechanism", "GSSAPI")], "SCRAM-SHA-512"),
            (&[("sasl.mechanism", "OAUTHBEARER")], "needs a token"),
            (&[("sasl.jaas.config", "hidden")], "must have the form"),
            (&[("sasl.jaas.config", "a.Krb5LoginModule required hidden=1;")], "Krb5LoginModule"),
            (&[("sasl.jaas.config", "a.ScramLoginModule required password=hidden;")], "has no username"),
        ] {
            let error = set(pairs).expect_err(why);
            let text = error.to_string();
            assert!(error.kind() == Kind::Config && text.contains(why) && !text.contains("hidden"), "{text}");
        }
    }
}
