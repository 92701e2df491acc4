//! Replaces the placeholders of Kafka's config providers in all settings, wherever they were written.

use highwater_text::providers::{self, Providers};

use super::{ConfigError, RawConfig};

impl RawConfig {
    /// Also removes the settings of single providers, which are not in the table of settings.
    pub(super) fn replace_placeholders(&mut self) -> Result<(), ConfigError> {
        let providers = Providers::new(&self.kafka);
        self.kafka.retain(|key, _| key == "config.providers" || !providers::is_setting(key));
        for (key, value) in self.own.iter_mut().chain(&mut self.kafka) {
            *value = providers.resolve(key, value).map_err(ConfigError::BadValue)?;
        }
        self.providers = providers;
        Ok(())
    }
}
