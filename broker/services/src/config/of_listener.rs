//! The settings of a single listener: `listener.name.NAME.KEY` wins over `KEY`, and `listener.name.NAME.MECHANISM.KEY` over
//! both.

use std::path::Path;

use highwater_core::config::{ConfigDef, find, table};

use super::raw::{default_of, list_items, non_blank};
use super::{ConfigError, Password, RawConfig};

/// How the settings of a single listener begin.
const OF_LISTENER: &str = "listener.name.";

/// SASL mechanisms that can have settings of their own, as written there.
const MECHANISMS: &[&str] = &["plain.", "scram-sha-256.", "scram-sha-512.", "oauthbearer.", "gssapi."];

/// Settings beside `sasl.*` and `ssl.*` that a listener may have for itself.
const OTHERS: &[&str] = &["connections.max.reauth.ms", "principal.builder.class"];

/// The settings that apply to a listener.
pub(super) struct OfListener<'a> {
    given: &'a RawConfig,
    prefix: String,
}

/// Finds a broker setting, also under the name that it has for a single listener.
pub(super) fn find_setting(key: &str) -> Option<&'static ConfigDef> {
    if let Some(def) = find(table::BROKER, key) {
        return Some(def);
    }

    let (_listener, rest) = key.strip_prefix(OF_LISTENER)?.split_once('.')?;
    let name = MECHANISMS.iter().find_map(|mechanism| rest.strip_prefix(mechanism)).unwrap_or(rest);
    let def = find(table::BROKER, name)?;
    let may_differ = def.name.starts_with("sasl.") || def.name.starts_with("ssl.") || OTHERS.contains(&def.name);
    may_differ.then_some(def)
}

/// Returns the name of the listener that a setting belongs to, as it is written there.
pub(super) fn listener_of(key: &str) -> Option<&str> {
    key.strip_prefix(OF_LISTENER)?.split_once('.').map(|(listener, _)| listener)
}

impl<'a> OfListener<'a> {
    pub(super) fn new(given: &'a RawConfig, listener: &str) -> Self {
        Self { given, prefix: format!("{OF_LISTENER}{}.", listener.to_lowercase()) }
    }

    /// Returns a value, unless it is empty.
    pub(super) fn get(&self, key: &str) -> Option<&'a str> {
        let own = self.given.kafka.get(&format!("{}{key}", self.prefix));
        non_blank(own.or(self.given.kafka.get(key))?)
    }

    /// Returns a value that is set for this listener alone.
    pub(super) fn own(&self, key: &str) -> Option<&'a str> {
        self.given.setting(&format!("{}{key}", self.prefix))
    }

    /// Returns the value that is set for one SASL mechanism of the listener, or else the one for all mechanisms.
    pub(super) fn for_mechanism(&self, mechanism: &str, key: &str) -> Option<&'a str> {
        self.get(&format!("{}.{key}", mechanism.to_lowercase())).or_else(|| self.get(key))
    }

    /// Returns the items of a list, by default those of Kafka.
    pub(super) fn list(&self, key: &str) -> Vec<String> {
        let value = self.get(key).unwrap_or(default_of(key));
        list_items(value).map(str::to_owned).collect()
    }

    /// Returns a secret, which may be in a file.
    pub(super) fn secret(&self, key: &str) -> Result<Option<Password>, ConfigError> {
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
                if !key.ends_with("sasl.jaas.config") {
                    return Ok(Some(secret));
                }
                let text = self.given.providers.resolve(&key, secret.text()).map_err(ConfigError::BadValue)?;
                return Ok(Some(Password::new(&text)));
            }
        }
        Ok(None)
    }
}

/// Reads a file that contains nothing but a secret. Editors may add a line break and a byte-order mark.
pub(super) fn read_secret(file: &Path) -> Result<Password, ConfigError> {
    let text = highwater_text::file::read_secret(file);
    text.map(|text| Password::new(&text)).map_err(|source| ConfigError::Unreadable { path: file.to_owned(), source })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_setting_wins() {
        let mut given = RawConfig::default();
        for (key, value) in [("ssl.client.auth", "none"), ("listener.name.out-side.ssl.client.auth", "required")] {
            given.kafka.insert(key.to_owned(), value.to_owned());
        }
        assert_eq!(OfListener::new(&given, "OUT-SIDE").get("ssl.client.auth"), Some("required"));
        assert_eq!(OfListener::new(&given, "INSIDE").get("ssl.client.auth"), Some("none"));
        assert_eq!(OfListener::new(&given, "INSIDE").list("ssl.enabled.protocols"), ["TLSv1.2", "TLSv1.3"]);
    }

    #[test]
    fn a_secret_may_be_in_a_file() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("creds");
        std::fs::write(&file, "\u{feff}s3cret\r\n").expect("writes");
        let mut given = RawConfig::default();
        given.secret_files.insert("ssl.key.password".to_owned(), file);
        let found = OfListener::new(&given, "A").secret("ssl.key.password").expect("reads").expect("is set");
        assert_eq!((found.text(), format!("{found:?}").as_str()), ("s3cret", "(hidden)"));
        given.secret_files.insert("ssl.key.password".to_owned(), dir.path().join("none"));
        let error = OfListener::new(&given, "A").secret("ssl.key.password").expect_err("no file").to_string();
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
