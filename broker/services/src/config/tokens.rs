//! Whose tokens let clients in, and where the keys are that sign them: Kafka's `sasl.oauthbearer.*` settings.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use highwater_core::config::declared::security::*;
use highwater_core::config::{Setting, Value};
use hyper::Uri;

use super::of_listener::OfListener;
use super::security::{SaslMechanism, is_kafkas, login_modules};
use super::tls::{self, PemSource, StorePasswords};
use super::{ConfigError, RawConfig};

const KEYS: Setting<Option<String>> = SASL_OAUTHBEARER_JWKS_ENDPOINT_URL;
const ISSUER: Setting<Option<String>> = SASL_OAUTHBEARER_EXPECTED_ISSUER;
const AUDIENCE: Setting<Vec<String>> = SASL_OAUTHBEARER_EXPECTED_AUDIENCE;
const VALIDATOR: Setting<String> = SASL_OAUTHBEARER_JWT_VALIDATOR_CLASS;

/// How a listener checks tokens.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TokenSettings {
    pub(crate) keys: KeySource,
    /// CAs that may have issued the certificate of the identity provider, beside those of the system.
    pub(crate) authorities: Option<PemSource>,
    pub(crate) trust_passwords: StorePasswords,
    /// The issuer that a token must name. `None` allows any issuer that signs with the provider's keys.
    pub(crate) issuer: Option<String>,
    /// The accepted values of a token's `aud` claim. If this is empty, tokens for any service are accepted.
    pub audiences: Vec<String>,
    /// How far the clocks may differ.
    pub(crate) clock_skew: Duration,
    /// The claim that names the user.
    pub(crate) user_claim: String,
    /// Interval at which the identity provider's signing keys are read again.
    pub(crate) refresh: Duration,
    /// The first and the longest backoff between attempts to fetch the keys, until one succeeds.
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

/// Reads a number that must not be negative. That is checked only on a listener that accepts tokens.
fn not_negative<T: Value + Into<i64>>(setting: Setting<T>, settings: &OfListener<'_>) -> Result<u64, String> {
    let number: i64 = setting.get(settings).into();
    u64::try_from(number).map_err(|_| format!("{setting} {number} is not a number from 0"))
}

/// Reads a number of milliseconds. 0 counts as 1.
fn interval(setting: Setting<i64>, settings: &OfListener<'_>) -> Result<Duration, String> {
    Ok(Duration::from_millis(not_negative(setting, settings)?.max(1)))
}

/// Reads how a listener checks tokens.
pub(super) fn tokens(given: &RawConfig, listener: &str) -> Result<TokenSettings, ConfigError> {
    let wrong = |reason: String| ConfigError::BadValue(format!("listener {listener}: {reason}"));
    let settings = OfListener::new(given, listener).for_mechanism(SaslMechanism::OauthBearer);
    let class = VALIDATOR.get(&settings);
    if !is_kafkas(&class) {
        return Err(wrong(format!("{VALIDATOR} {class} cannot be loaded, because there is no JVM here; remove it")));
    }
    let Some(keys) = KEYS.get(&settings) else {
        let mechanism = SaslMechanism::OauthBearer.name();
        return Err(wrong(format!(
            "{mechanism} needs {KEYS}, where your identity provider publishes its keys: without them, clients could write tokens \
             themselves"
        )));
    };

    let issuer = ISSUER.get(&settings);
    if issuer.is_none() && !SASL_OAUTHBEARER_ALLOW_UNVERIFIED_ISSUER.get(&settings) {
        return Err(wrong(format!("set {ISSUER} to the iss of your identity provider's tokens")));
    }
    let audiences = AUDIENCE.get(&settings);
    if audiences.is_empty() && !SASL_OAUTHBEARER_ALLOW_UNVERIFIED_AUDIENCE.get(&settings) {
        return Err(wrong(format!(
            "set {AUDIENCE} to the aud of tokens for Kafka: else tokens for other services let their holders in"
        )));
    }

    let (authorities, trust_passwords) = provider_trust(given, listener)?;
    let keys = KeySource::parse(&keys).map_err(wrong)?;
    let clock_skew_seconds = not_negative(SASL_OAUTHBEARER_CLOCK_SKEW_SECONDS, &settings).map_err(wrong)?;
    let refresh = interval(SASL_OAUTHBEARER_JWKS_ENDPOINT_REFRESH_MS, &settings).map_err(wrong)?;
    let first_retry = interval(SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MS, &settings).map_err(wrong)?;
    let longest_retry = interval(SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MAX_MS, &settings).map_err(wrong)?;
    Ok(TokenSettings {
        keys,
        authorities,
        trust_passwords,
        issuer,
        audiences,
        clock_skew: Duration::from_secs(clock_skew_seconds),
        user_claim: SASL_OAUTHBEARER_SUB_CLAIM_NAME.get(&settings),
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
    let store = OfListener::new(source, listener).secret(SSL_TRUSTSTORE_PASSWORD)?;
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
            (KEYS.name(), "https://id.example/realms/shop/certs"),
            (ISSUER.name(), "https://id.example/realms/shop"),
            (AUDIENCE.name(), "other"),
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
            let found = read(&[&unverified[..], &[(KEYS.name(), address)]].concat()).expect("good");
            assert_eq!(found.keys, KeySource::File("/keys.json".into()));
        }
    }

    #[test]
    fn tokens_that_anyone_could_write_are_not_accepted() {
        let (keys, issuer, audience) =
            ((KEYS.name(), "file:///keys.json"), (ISSUER.name(), "a"), (AUDIENCE.name(), "b"));
        for (kafka, reason) in [
            (&[issuer, audience][..], "OAUTHBEARER needs sasl.oauthbearer.jwks.endpoint.url"),
            (&[keys, audience], "set sasl.oauthbearer.expected.issuer"),
            (&[keys, issuer], "set sasl.oauthbearer.expected.audience"),
            (&[(KEYS.name(), "http://id.example/certs"), issuer, audience], "does not begin with https:// or file:///"),
            (&[keys, issuer, audience, (VALIDATOR.name(), "a.B")], "a.B cannot be loaded"),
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
        let listener = [
            (KEYS.name(), "https://id.example"),
            (ISSUER.name(), "a"),
            (AUDIENCE.name(), "b"),
            ("ssl.truststore.location", "/ca"),
        ];
        assert_eq!(read(&listener).expect("good").authorities, Some(PemSource::File("/ca".into(), "ca.crt")));
        for key in ["listener.name.outside.oauthbearer.sasl.jaas.config", "sasl.jaas.config"] {
            let found = read(&[&listener[..], &[(key, module)]].concat()).expect("good");
            assert_eq!(found.authorities, Some(PemSource::File("/provider.p12".into(), "ca.crt")));
            assert_eq!(found.trust_passwords.text().store, Some("of module"));
        }
    }
}
