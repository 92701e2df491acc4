//! Replaces the placeholders of Kafka's config providers in all settings, wherever they were written.

use highwater_text::providers::{self, Providers};

use super::without_effect::has_no_effect;
use super::{ConfigError, RawConfig};

/// The TLS password settings. Only `OfListener::secret` reads them, and only where TLS is used.
const TLS_PASSWORDS: [&str; 3] = ["ssl.key.password", "ssl.keystore.password", "ssl.truststore.password"];

impl RawConfig {
    /// Replaces the placeholders of config providers in all values. Removes the settings of individual providers, which
    /// are not in the table of settings.
    pub(super) fn replace_placeholders(&mut self) -> Result<(), ConfigError> {
        let providers = Providers::new(&self.kafka);
        self.kafka.retain(|key, _| key == "config.providers" || !providers::is_setting(key));
        for (key, value) in self.own.iter_mut().chain(&mut self.kafka) {
            match providers.resolve(key, value) {
                Ok(resolved) => *value = resolved,
                // Nothing uses the value, so its text cannot become a password.
                Err(_) if has_no_effect(key) => {}
                Err(reason) if TLS_PASSWORDS.iter().any(|name| key.ends_with(*name)) => {
                    self.unresolved_passwords.insert(key.clone(), reason);
                }
                Err(reason) => return Err(ConfigError::BadValue(reason)),
            }
        }
        self.providers = providers;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A secret for delegation tokens from a provider that cannot be loaded stopped the start.
    #[test]
    fn only_settings_with_an_effect_need_their_provider() {
        for (key, is_accepted) in [
            ("delegation.token.secret.key", true),
            ("sasl.kerberos.service.name", true),
            ("security.inter.broker.protocol", false),
            ("sasl.jaas.config", false),
        ] {
            let mut given = RawConfig::default();
            given.kafka.insert(key.to_owned(), "${vault:kafka:key}".to_owned());
            assert_eq!(given.replace_placeholders().is_ok(), is_accepted, "{key}");
        }
    }
}
