//! Settings of every kind in one form, with the rules for values that are not shown.

use highwater_client::admin::{ConfigEntry, MirrorSetting, SubscriptionSetting};
use serde::Serialize;

/// A setting of a topic, a node, a group, a mirror or a subscription. It is serialized as `--json` prints it.
#[derive(Serialize)]
pub struct SettingStatus {
    pub name: String,
    /// The cluster never sends the value of a secret.
    pub value: Option<String>,
    pub is_default: bool,
    #[serde(rename = "is_sensitive")]
    pub is_secret: bool,
}

impl SettingStatus {
    /// Returns a setting of a mirror for people to read: a placeholder replaces the many lines of a certificate.
    pub fn abridged(setting: &MirrorSetting) -> Self {
        let mut status = Self::from(setting);
        if status.value.is_some() && status.name.ends_with(".pem") {
            status.value = Some("(PEM text)".to_owned());
        }
        status
    }

    /// Returns the value for a table, or a placeholder if it is a secret.
    pub fn text(&self) -> Option<&str> {
        self.value.as_deref().or(self.is_secret.then_some("(secret)"))
    }
}

impl From<&ConfigEntry> for SettingStatus {
    fn from(ConfigEntry { name, value, is_default, is_sensitive, .. }: &ConfigEntry) -> Self {
        Self { name: name.clone(), value: value.clone(), is_default: *is_default, is_secret: *is_sensitive }
    }
}

impl From<&MirrorSetting> for SettingStatus {
    fn from(MirrorSetting { name, value, is_default, is_secret, .. }: &MirrorSetting) -> Self {
        Self { name: name.clone(), value: value.clone(), is_default: *is_default, is_secret: *is_secret }
    }
}

impl From<&SubscriptionSetting> for SettingStatus {
    fn from(SubscriptionSetting { name, value, is_default, is_secret, .. }: &SubscriptionSetting) -> Self {
        Self { name: name.clone(), value: value.clone(), is_default: *is_default, is_secret: *is_secret }
    }
}
