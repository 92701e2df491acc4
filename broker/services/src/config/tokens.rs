//! Whose tokens let clients in, and where the keys are that sign them: Kafka's `sasl.oauthbearer.*` settings.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use hyper::Uri;

use super::of_listener::OfListener;
use super::raw::{default_of, list_items};
use super::security::{SaslMechanism, is_kafkas, login_modules};
use super::tls::{self, PemSource, StorePasswords};
use super::{ConfigError, RawConfig};

const KEYS: &str = "sasl.oauthbearer.jwks.endpoint.url";
const ISSUER: &str = "sasl.oauthbearer.expected.issuer";
const AUDIENCE: &str = "sasl.oauthbearer.expected.audience";
const VALIDATOR: &str = "sasl.oauthbearer.jwt.validator.class";

/// How a listener checks tokens.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TokenSettings {
    pub(crate) keys: KeySource,
    /// CAs that may have issued the certificate of the identity provider, beside those of the system.
    pub(crate) authorities: Option<PemSource>,
    pub(crate) trust_passwords: StorePasswords,
    /// Who must have issued a token. Nothing allows any issuer that signs with these keys.
    pub(crate) issuer: Option<String>,
    /// A token must be for one of these. None allow a token for any other service.
    pub audiences: Vec<String>,
    /// How far the clocks may differ.
    pub(crate) clock_skew: Duration,
    /// The claim that names the user.
    pub(crate) user_claim: String,
    /// Time between two readings of the keys.
    pub(crate) refresh: Duration,
    /// Times between two attempts until there are keys: the first, and the longest.
    pub(crate) retry: (Duration, Duration),
}

/// Where the keys of an identity provider are.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum KeySource {
    File(PathBuf),
    Https(Uri),
}

impl fmt::Display for KeySource {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => path.display().fmt(to),
            Self::Https(url) => url.fmt(to),
        }
    }
}

impl KeySource {
    fn parse(address: &str) -> Result<Self, String> {
        let without_scheme = address.strip_prefix("file:");
        if let Some(path) = without_scheme.map(|path| path.strip_prefix("//").unwrap_or(path)) {
            return Ok(Self::File(PathBuf::from(path)));
        }
        // Messages and the log show the address.
        if address.split('/').take(3).any(|part| part.contains('@')) {
            return Err(format!("{KEYS} has a user or a password, which are not sent: remove them"));
        }
        match address.parse::<Uri>() {
            Ok(url) if url.scheme_str() == Some("https") => Ok(Self::Https(url)),
            _ => Err(format!(
                "{KEYS} {address} does not begin with https:// or file:///. Over plain HTTP, others on the network could replace the \
                 keys, and log in as any user"
            )),
        }
    }
}

/// The settings that apply to logins with tokens at a listener.
struct OfTokens<'a>(OfListener<'a>);

impl<'a> OfTokens<'a> {
    fn get(&self, key: &str) -> Option<&'a str> {
        self.0.for_mechanism(SaslMechanism::OauthBearer.name(), key)
    }

    fn or_default(&self, key: &str) -> &'a str {
        self.get(key).unwrap_or(default_of(key))
    }

    fn is_true(&self, key: &str) -> bool {
        self.or_default(key).eq_ignore_ascii_case("true")
    }

    fn number(&self, key: &str) -> Result<u64, String> {
        let value = self.or_default(key);
        value.parse().map_err(|_| format!("{key} {value} is not a number from 0"))
    }

    /// Reads a number of milliseconds. 0 counts as 1.
    fn interval(&self, key: &str) -> Result<Duration, String> {
        Ok(Duration::from_millis(self.number(key)?.max(1)))
    }
}

/// Reads how a listener checks tokens.
pub(super) fn tokens(given: &RawConfig, listener: &str) -> Result<TokenSettings, ConfigError> {
    let wrong = |reason: String| ConfigError::BadValue(format!("listener {listener}: {reason}"));
    let settings = OfTokens(OfListener::new(given, listener));
    if let Some(class) = settings.get(VALIDATOR)
        && !is_kafkas(class)
    {
        return Err(wrong(format!("{VALIDATOR} {class} cannot be loaded, because there is no JVM here; remove it")));
    }
    let Some(keys) = settings.get(KEYS) else {
        let mechanism = SaslMechanism::OauthBearer.name();
        return Err(wrong(format!(
            "{mechanism} needs {KEYS}, where your identity provider publishes its keys: without them, clients could write tokens \
             themselves"
        )));
    };

    let issuer = settings.get(ISSUER).map(str::to_owned);
    if issuer.is_none() && !settings.is_true("sasl.oauthbearer.allow.unverified.issuer") {
        return Err(wrong(format!("set {ISSUER} to the iss of your identity provider's tokens")));
    }
    let audiences: Vec<String> = list_items(settings.or_default(AUDIENCE)).map(str::to_owned).collect();
    if audiences.is_empty() && !settings.is_true("sasl.oauthbearer.allow.unverified.audience") {
        return Err(wrong(format!(
            "set {AUDIENCE} to the aud of tokens for Kafka: else tokens for other services let their holders in"
        )));
    }

    let (authorities, trust_passwords) = provider_trust(given, listener)?;
    let keys = KeySource::parse(keys).map_err(wrong)?;
    let clock_skew_seconds = settings.number("sasl.oauthbearer.clock.skew.seconds").map_err(wrong)?;
    let refresh = settings.interval("sasl.oauthbearer.jwks.endpoint.refresh.ms").map_err(wrong)?;
    let first_retry = settings.interval("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms").map_err(wrong)?;
    let longest_retry = settings.interval("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms").map_err(wrong)?;
    Ok(TokenSettings {
        keys,
        authorities,
        trust_passwords,
        issuer,
        audiences,
        clock_skew: Duration::from_secs(clock_skew_seconds),
        user_claim: settings.or_default("sasl.oauthbearer.sub.claim.name").to_owned(),
        refresh,
        retry: (first_retry, longest_retry),
    })
}

/// Returns the CAs for the identity provider: those of the listener's login module, as in Kafka (KIP-768), or else those
/// of the listener.
fn provider_trust(given: &RawConfig, listener: &str) -> Result<(Option<PemSource>, StorePasswords), ConfigError> {
    let modules = login_modules(given, listener, SaslMechanism::OauthBearer)?;
    let modules = modules.into_iter().filter(|module| module.name() == "OAuthBearerLoginModule");
    let of_module = RawConfig { kafka: modules.flat_map(|module| module.options).collect(), ..RawConfig::default() };
    let source = if tls::authorities(&of_module, listener)?.is_some() { &of_module } else { given };
    let store = OfListener::new(source, listener).secret("ssl.truststore.password")?;
    Ok((tls::authorities(source, listener)?, StorePasswords { store, key: None }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(kafka: &[(&str, &str)]) -> Result<TokenSettings, String> {
        let kafka = kafka.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        tokens(&RawConfig { kafka, ..RawConfig::default() }, "OUTSIDE").map_err(|error| error.to_string())
    }

    #[test]
    fn kafkas_settings_say_which_tokens_are_good() {
        let of_listener = format!("listener.name.outside.oauthbearer.{AUDIENCE}");
        let found = read(&[
            (KEYS, "https://id.example/realms/shop/certs"),
            (ISSUER, "https://id.example/realms/shop"),
            (AUDIENCE, "other"),
            (&of_listener, "kafka, events"),
        ])
        .expect("good");
        assert_eq!(found.keys, KeySource::Https(Uri::from_static("https://id.example/realms/shop/certs")));
        assert_eq!(found.issuer.as_deref(), Some("https://id.example/realms/shop"));
        assert_eq!(
            (found.audiences, found.user_claim.as_str()),
            (vec!["kafka".to_owned(), "events".to_owned()], "sub")
        );
        assert_eq!((found.clock_skew, found.refresh), (Duration::from_secs(30), Duration::from_secs(3600)));
        let unverified = [
            ("sasl.oauthbearer.allow.unverified.audience", "true"),
            ("sasl.oauthbearer.allow.unverified.issuer", "true"),
        ];
        for address in ["file:///keys.json", "file:/keys.json"] {
            let found = read(&[&unverified[..], &[(KEYS, address)]].concat()).expect("good");
            assert_eq!(found.keys, KeySource::File("/keys.json".into()));
        }
    }

    #[test]
    fn tokens_that_anyone_could_write_are_not_accepted() {
        let (keys, issuer, audience) = ((KEYS, "file:///keys.json"), (ISSUER, "a"), (AUDIENCE, "b"));
        for (kafka, reason) in [
            (&[issuer, audience][..], "OAUTHBEARER needs sasl.oauthbearer.jwks.endpoint.url"),
            (&[keys, audience], "set sasl.oauthbearer.expected.issuer"),
            (&[keys, issuer], "set sasl.oauthbearer.expected.audience"),
            (&[(KEYS, "http://id.example/certs"), issuer, audience], "does not begin with https:// or file:///"),
            (&[keys, issuer, audience, (VALIDATOR, "a.B")], "a.B cannot be loaded"),
            (&[keys, issuer, audience, ("sasl.oauthbearer.clock.skew.seconds", "-1")], "-1 is not a number from 0"),
        ] {
            let error = read(kafka).expect_err(reason);
            assert!(error.starts_with("listener OUTSIDE: ") && error.contains(reason), "{error}");
        }
    }

    /// The trust store in the login module was ignored, so the node never got the keys.
    #[test]
    fn the_login_module_names_the_ca_of_the_provider() {
        let module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \
                      ssl.truststore.location=\"/provider.p12\" ssl.truststore.password=\"of module\";";
        let listener =
            [(KEYS, "https://id.example"), (ISSUER, "a"), (AUDIENCE, "b"), ("ssl.truststore.location", "/ca")];
        assert_eq!(read(&listener).expect("good").authorities, Some(PemSource::File("/ca".into(), "ca.crt")));
        for key in ["listener.name.outside.oauthbearer.sasl.jaas.config", "sasl.jaas.config"] {
            let found = read(&[&listener[..], &[(key, module)]].concat()).expect("good");
            assert_eq!(found.authorities, Some(PemSource::File("/provider.p12".into(), "ca.crt")));
            assert_eq!(found.trust_passwords.text().store, Some("of module"));
        }
    }
}
