//! How a listener speaks TLS, by Kafka's `ssl.*` settings. `listener.name.NAME.ssl.…` wins for the listener of that name.
//!
//! Only what a TLS listener uses is checked: elsewhere these settings have no effect, as in Kafka.

use std::fmt;
use std::path::PathBuf;

use highwater_core::config::declared::security::*;
use highwater_keystore::Passwords;

use super::name_rules::NameRules;
use super::of_listener::OfListener;
use super::{ConfigError, Password, RawConfig, keys, listeners};

/// The name of the setting `tls.dir`, a directory with certificates.
const DIRECTORY: &str = keys::TLS_DIR.name();
/// Kafka's TLS settings that also apply with `tls.dir`, to all its ports.
pub(super) const OF_DIRECTORY: [&str; 3] =
    [SSL_CIPHER_SUITES.name(), SSL_ENABLED_PROTOCOLS.name(), SSL_PRINCIPAL_MAPPING_RULES.name()];

/// The TLS settings of a listener, or of the port for other nodes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TlsSettings {
    pub(crate) certificate: PemSource,
    pub(crate) key: PemSource,
    pub(crate) passwords: StorePasswords,
    /// The CAs whose client certificates are accepted.
    pub(crate) authorities: Option<PemSource>,
    pub(crate) trust_passwords: StorePasswords,
    pub(crate) client_auth: ClientAuth,
    /// How the name of a client's certificate becomes the name of a user.
    pub(crate) name_rules: NameRules,
    /// The allowed TLS versions (`ssl.enabled.protocols`).
    pub(crate) protocols: Vec<String>,
    /// The allowed TLS cipher suites (`ssl.cipher.suites`); empty allows all.
    pub(crate) cipher_suites: Vec<String>,
}

/// The passwords of a key store and of the keys in it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct StorePasswords {
    pub(crate) store: Option<Password>,
    pub(crate) key: Option<Password>,
}

impl StorePasswords {
    pub(crate) fn text(&self) -> Passwords<'_> {
        Passwords { store: self.store.as_ref().map(Password::text), key: self.key.as_ref().map(Password::text) }
    }
}

/// Where certificates or a key are.
#[derive(Clone, PartialEq, Eq)]
pub enum PemSource {
    /// A file, or a directory as `highwater certificates` writes it, and the name of the file in it.
    File(PathBuf, &'static str),
    Inline(String),
}

impl PemSource {
    /// The file that is read.
    pub(crate) fn path(&self) -> Option<PathBuf> {
        match self {
            Self::File(path, name) if path.is_dir() => Some(path.join(name)),
            Self::File(path, _) => Some(path.clone()),
            Self::Inline(_) => None,
        }
    }
}

/// Omits an inline key, which is a secret.
impl fmt::Debug for PemSource {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.path() {
            Some(path) => path.fmt(to),
            None => to.write_str("(inline)"),
        }
    }
}

/// Returns the TLS settings that `tls.dir` defines, if it is set. Kafka's key store settings do not affect them.
pub(super) fn of_directory(given: &RawConfig) -> Result<Option<TlsSettings>, ConfigError> {
    let Some(dir) = given.own.get(DIRECTORY) else { return Ok(None) };
    let mut relevant = RawConfig::default();
    relevant.own.insert(DIRECTORY.to_owned(), dir.clone());
    for key in OF_DIRECTORY {
        if let Some(value) = given.kafka.get(key) {
            relevant.kafka.insert(key.to_owned(), value.clone());
        }
    }
    for_listener(&relevant, DIRECTORY, false).map(Some)
}

/// Reads how nodes connect to each other, if that is with TLS: their certificate identifies them to each other.
pub(super) fn for_peers(given: &RawConfig) -> Result<Option<TlsSettings>, ConfigError> {
    if let Some(settings) = of_directory(given)? {
        return Ok(Some(settings));
    }
    let Some(listener) = listeners::with_tls_for_peers(given) else { return Ok(None) };
    let settings = TlsSettings { client_auth: ClientAuth::Requested, ..for_listener(given, &listener, false)? };
    if settings.authorities.is_none() {
        let reason =
            "nodes connect to each other with TLS, which needs ssl.truststore.location: a PEM file with their CA";
        return Err(ConfigError::BadValue(reason.to_owned()));
    }
    Ok(Some(settings))
}

/// Returns where the CAs are that a listener trusts.
pub(super) fn authorities(given: &RawConfig, listener: &str) -> Result<Option<PemSource>, ConfigError> {
    let settings = OfListener::new(given, listener);
    let has_own_file =
        settings.has_own(SSL_TRUSTSTORE_LOCATION.name()) && !settings.has_own(SSL_TRUSTSTORE_CERTIFICATES.name());
    if let Some(text) = settings.secret(SSL_TRUSTSTORE_CERTIFICATES)?
        && !has_own_file
    {
        return Ok(Some(PemSource::Inline(text.text().to_owned())));
    }
    let file = SSL_TRUSTSTORE_LOCATION.get(&settings).or_else(|| keys::TLS_DIR.if_set(&given.own));
    Ok(file.map(|path| PemSource::File(PathBuf::from(path), "ca.crt")))
}

/// Reads the settings of a listener that speaks TLS. If clients log in there, it asks them for a certificate only if its own
/// `ssl.client.auth` says so, as in Kafka.
pub(super) fn for_listener(given: &RawConfig, listener: &str, has_login: bool) -> Result<TlsSettings, ConfigError> {
    let wrong = |reason: String| ConfigError::BadValue(format!("listener {listener} speaks TLS: {reason}"));
    let settings = OfListener::new(given, listener);
    if let Some(class) = SSL_ENGINE_FACTORY_CLASS.get(&settings) {
        return Err(wrong(format!(
            "ssl.engine.factory.class {class} cannot be loaded, there is no JVM here; remove it"
        )));
    }

    let dir = given.own.get(DIRECTORY);
    let key_store = SSL_KEYSTORE_LOCATION.get(&settings).or(dir.cloned());
    let key_store = key_store.as_deref();
    let certificate = inline_or_file(settings.secret(SSL_KEYSTORE_CERTIFICATE_CHAIN)?, key_store, "tls.crt");
    let key = inline_or_file(settings.secret(SSL_KEYSTORE_KEY)?, key_store, "tls.key");
    let Some((certificate, key)) = certificate.zip(key) else {
        return Err(wrong(
            "set ssl.keystore.location to a PEM file or PKCS#12 key store with key and certificates, or to a directory that \
             `highwater certificates` made"
                .to_owned(),
        ));
    };

    let authorities = authorities(given, listener)?;
    let client_auth = if has_login { settings.own(SSL_CLIENT_AUTH) } else { SSL_CLIENT_AUTH.if_set(&settings) };
    let default = if dir.is_some() { ClientAuth::Requested } else { ClientAuth::None };
    let client_auth = client_auth.unwrap_or(default);
    if client_auth != ClientAuth::None && authorities.is_none() {
        let reason = "ssl.client.auth needs ssl.truststore.location: a PEM file with the CAs of your clients";
        return Err(wrong(reason.to_owned()));
    }

    let passwords =
        StorePasswords { store: settings.secret(SSL_KEYSTORE_PASSWORD)?, key: settings.secret(SSL_KEY_PASSWORD)? };
    let trust_passwords = StorePasswords { store: settings.secret(SSL_TRUSTSTORE_PASSWORD)?, key: None };
    let name_rules = SSL_PRINCIPAL_MAPPING_RULES.get(&settings);
    Ok(TlsSettings {
        certificate,
        key,
        passwords,
        authorities,
        trust_passwords,
        client_auth,
        name_rules: NameRules::parse(&name_rules).map_err(wrong)?,
        protocols: SSL_ENABLED_PROTOCOLS.get(&settings),
        cipher_suites: SSL_CIPHER_SUITES.get(&settings),
    })
}

/// Chooses the text of a setting over a key store. `name` is the file to read if the key store is a directory.
fn inline_or_file(text: Option<Password>, key_store: Option<&str>, name: &'static str) -> Option<PemSource> {
    match text {
        Some(text) => Some(PemSource::Inline(text.text().to_owned())),
        None => key_store.map(|path| PemSource::File(PathBuf::from(path), name)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(kafka: &[(&str, &str)]) -> Result<TlsSettings, String> {
        let kafka = kafka.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        let given = RawConfig { kafka, ..RawConfig::default() };
        for_listener(&given, "OUTSIDE", false).map_err(|error| error.to_string())
    }

    #[test]
    fn settings_of_a_listener_win() {
        let found = settings(&[
            ("ssl.keystore.location", "/all.pem"),
            ("listener.name.outside.ssl.keystore.location", "/outside.pem"),
            ("listener.name.other.ssl.client.auth", "required"),
            ("ssl.keystore.key", "secret"),
        ]);
        let found = found.expect("good");
        assert_eq!(found.certificate, PemSource::File("/outside.pem".into(), "tls.crt"));
        assert_eq!(found.client_auth, ClientAuth::None);
        assert_eq!(found.protocols, ["TLSv1.2", "TLSv1.3"]);
        assert!(!format!("{found:?}").contains("secret"));
    }

    /// The listener trusted the CAs of all listeners, and not its own.
    #[test]
    fn the_trust_store_of_a_listener_wins_over_general_certificates() {
        let found = settings(&[
            ("ssl.keystore.location", "/all.pem"),
            ("ssl.truststore.certificates", "of all"),
            ("listener.name.outside.ssl.truststore.location", "/outside.pem"),
        ]);
        assert_eq!(found.expect("good").authorities, Some(PemSource::File("/outside.pem".into(), "ca.crt")));
    }

    /// Clients who logged in were rejected without a certificate, which Kafka does not want from them.
    #[test]
    fn clients_who_log_in_need_a_certificate_only_if_their_listener_says_so() {
        let client_auth = |keys: &[&str]| {
            let store = ("ssl.keystore.location".to_owned(), "/all.pem".to_owned());
            let kafka = keys.iter().map(|key| ((*key).to_owned(), "required".to_owned())).chain([store]).collect();
            let given = RawConfig { kafka, ..RawConfig::default() };
            for_listener(&given, "OUTSIDE", true).map(|found| found.client_auth).map_err(|error| error.to_string())
        };
        assert_eq!(client_auth(&["ssl.client.auth"]), Ok(ClientAuth::None));
        assert!(client_auth(&["listener.name.outside.ssl.client.auth"]).expect_err("no CA").contains("truststore"));
    }

    #[test]
    fn an_unusable_setting_names_what_to_change() {
        let store = ("ssl.keystore.location", "/all.pem");
        for (kafka, reason) in [
            (&[][..], "set ssl.keystore.location"),
            (&[store, ("ssl.client.auth", "required")], "ssl.client.auth needs ssl.truststore.location"),
            (&[store, ("ssl.engine.factory.class", "a.B")], "ssl.engine.factory.class a.B cannot be loaded"),
        ] {
            let error = settings(kafka).expect_err(reason);
            assert!(error.contains(reason), "{error}");
        }
    }
}
