//! The settings of a single listener: `listener.name.NAME.KEY` wins over `KEY`, and `listener.name.NAME.MECHANISM.KEY` over
//! both.

use std::borrow::Cow;
use std::path::Path;

use highwater_core::config::declared::security::SASL_JAAS_CONFIG;
use highwater_core::config::{ConfigDef, Setting, Value, Values, table};

use super::raw::non_blank;
use super::security::SaslMechanism;
use super::{ConfigError, Password, RawConfig};

/// The prefix of settings that apply to a single listener.
const OF_LISTENER: &str = "listener.name.";

/// SASL mechanisms that can have settings of their own, as written there.
const MECHANISMS: &[&str] = &["plain.", "scram-sha-256.", "scram-sha-512.", "oauthbearer.", "gssapi."];

/// Settings beside `sasl.*` and `ssl.*` that a listener may have for itself.
const OTHERS: &[&str] = &["connections.max.reauth.ms", "principal.builder.class"];

/// The settings that apply to a listener.
pub(super) struct OfListener<'a> {
    given: &'a RawConfig,
    prefix: String,
    /// The prefix of one SASL mechanism's settings, if lookups are for that mechanism.
    mechanism: Option<String>,
}

/// Finds a broker setting, also under the name that it has for a single listener.
pub(super) fn find_setting(key: &str) -> Option<&'static ConfigDef> {
    if let Some(def) = table::BROKER.find(key) {
        return Some(def);
    }

    let (_listener, rest) = key.strip_prefix(OF_LISTENER)?.split_once('.')?;
    let name = MECHANISMS.iter().find_map(|mechanism| rest.strip_prefix(mechanism)).unwrap_or(rest);
    let def = table::BROKER.find(name)?;
    let may_differ = def.name.starts_with("sasl.") || def.name.starts_with("ssl.") || OTHERS.contains(&def.name);
    may_differ.then_some(def)
}

/// Returns the name of the listener that a setting belongs to, as it is written there.
pub(super) fn listener_of(key: &str) -> Option<&str> {
    key.strip_prefix(OF_LISTENER)?.split_once('.').map(|(listener, _)| listener)
}

impl<'a> OfListener<'a> {
    pub(super) fn new(given: &'a RawConfig, listener: &str) -> Self {
        Self { given, prefix: format!("{OF_LISTENER}{}.", listener.to_lowercase()), mechanism: None }
    }

    /// Returns the settings for one SASL mechanism of the listener, which win over those for all mechanisms.
    pub(super) fn for_mechanism(&self, mechanism: SaslMechanism) -> Self {
        let mechanism = Some(format!("{}.", mechanism.name().to_lowercase()));
        Self { given: self.given, prefix: self.prefix.clone(), mechanism }
    }

    /// Returns a value that is set for this listener alone.
    pub(super) fn own<T: Value>(&self, setting: Setting<T>) -> Option<T> {
        setting.parse(self.given.setting(&format!("{}{setting}", self.prefix))?)
    }

    /// Whether a setting is set for this listener alone.
    pub(super) fn has_own(&self, name: &str) -> bool {
        self.given.setting(&format!("{}{name}", self.prefix)).is_some()
    }

    /// Returns a secret, which may be in a file.
    pub(super) fn secret(&self, setting: Setting<Option<String>>) -> Result<Option<Password>, ConfigError> {
        if let Some(mechanism) = &self.mechanism
            && let Some(secret) = self.secret_named(&format!("{mechanism}{setting}"))?
        {
            return Ok(Some(secret));
        }
        self.secret_named(setting.name())
    }

    /// Returns the text that has this name for the listener, or else for all listeners. An empty one counts as not set.
    fn text_named(&self, key: &str) -> Option<&'a str> {
        let own = self.given.kafka.get(&format!("{}{key}", self.prefix));
        non_blank(own.or(self.given.kafka.get(key))?)
    }

    fn secret_named(&self, key: &str) -> Result<Option<Password>, ConfigError> {
        for key in [format!("{}{key}", self.prefix), key.to_owned()] {
            if let Some(reason) = self.given.unresolved_passwords.get(&key) {
                return Err(ConfigError::BadValue(reason.clone()));
            }
            if let Some(value) = self.given.setting(&key) {
                return Ok(Some(Password::new(value)));
            }
            if let Some(file) = self.given.secret_files.get(&key) {
                let secret = read_secret(file)?;
                // A password in a file is taken as it is. A login configuration is written like the setting.
                if !key.ends_with(SASL_JAAS_CONFIG.name()) {
                    return Ok(Some(secret));
                }
                let text = self.given.providers.resolve(&key, secret.text()).map_err(ConfigError::BadValue)?;
                return Ok(Some(Password::new(&text)));
            }
        }
        Ok(None)
    }
}

impl Values for OfListener<'_> {
    fn text(&self, definition: &ConfigDef) -> Option<Cow<'_, str>> {
        let name = definition.name;
        let of_mechanism = self.mechanism.as_ref().and_then(|mechanism| self.text_named(&format!("{mechanism}{name}")));
        of_mechanism.or_else(|| self.text_named(name)).map(Cow::from)
    }
}

/// Reads a file that contains nothing but a secret. Editors may add a line break and a byte-order mark.
pub(super) fn read_secret(file: &Path) -> Result<Password, ConfigError> {
    let text = highwater_text::file::read_secret(file);
    text.map(|text| Password::new(&text)).map_err(|source| ConfigError::Unreadable { path: file.to_owned(), source })
}

#[cfg(test)]
mod tests {
    use highwater_core::config::declared::security::*;

    use super::*;

    #[test]
    fn the_nearest_setting_wins() {
        let mut given = RawConfig::default();
        for (key, value) in [("ssl.client.auth", "none"), ("listener.name.out-side.ssl.client.auth", "required")] {
            given.kafka.insert(key.to_owned(), value.to_owned());
        }
        assert_eq!(SSL_CLIENT_AUTH.get(&OfListener::new(&given, "OUT-SIDE")), ClientAuth::Required);
        assert_eq!(SSL_CLIENT_AUTH.if_set(&OfListener::new(&given, "INSIDE")), Some(ClientAuth::None));
        assert_eq!(SSL_ENABLED_PROTOCOLS.get(&OfListener::new(&given, "INSIDE")), ["TLSv1.2", "TLSv1.3"]);
    }

    #[test]
    fn a_secret_may_be_in_a_file() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("creds");
        std::fs::write(&file, "\u{feff}s3cret\r\n").expect("writes");
        let mut given = RawConfig::default();
        given.secret_files.insert("ssl.key.password".to_owned(), file);
        let found = OfListener::new(&given, "A").secret(SSL_KEY_PASSWORD).expect("reads").expect("is set");
        assert_eq!((found.text(), format!("{found:?}").as_str()), ("s3cret", "(hidden)"));
        given.secret_files.insert("ssl.key.password".to_owned(), dir.path().join("none"));
        let error = OfListener::new(&given, "A").secret(SSL_KEY_PASSWORD).expect_err("no file").to_string();
        assert!(error.contains("cannot read") && error.contains("none"), "{error}");
    }

    #[test]
    fn listeners_and_mechanisms_may_have_their_own_settings() {
        for (key, is_known) in [
            ("listener.name.outside.ssl.keystore.location", true),
            ("listener.name.sasl_ssl.plain.sasl.jaas.config", true),
            ("listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config", true),
            ("listener.name.outside.sasl.enabled.mechanisms", true),
            ("listener.name.outside.num.partitions", false),
            ("listener.name.sasl.ssl.plain.sasl.jaas.config", false),
        ] {
            assert_eq!(find_setting(key).is_some(), is_known, "{key}");
        }
        assert_eq!(listener_of("listener.name.sasl_ssl.plain.sasl.jaas.config"), Some("sasl_ssl"));
    }
}
