//! The settings of the bucket in a node's own configuration.

use highwater_bucket::url::{BucketUrl, parse_endpoint, parse_region};

use super::{Config, ConfigError, RawConfig};

const BUCKET: &str = "remote.bucket";

/// Returns whether `remote.credentials` allows the metadata service of the host.
pub fn asks_instance(text: &str) -> Result<bool, String> {
    match text.trim().to_ascii_lowercase().as_str() {
        "" | "environment" => Ok(false),
        "instance" => Ok(true),
        // The value may be a key.
        _ => Err("remote.credentials must be environment or instance; keys go into AWS_ACCESS_KEY_ID and \
                 AWS_SECRET_ACCESS_KEY"
            .to_owned()),
    }
}

/// Rejects values that can never work.
pub(super) fn check(given: &RawConfig) -> Result<(), ConfigError> {
    for (key, value) in given.kafka.iter().filter(|(_, value)| !value.trim().is_empty()) {
        let checked = match key.as_str() {
            BUCKET => BucketUrl::parse(value).map(drop),
            "remote.region" => parse_region(value).map(drop),
            "remote.endpoint" => parse_endpoint(key, value).map(drop),
            "remote.credentials" => asks_instance(value).map(drop),
            _ => Ok(()),
        };
        checked.map_err(ConfigError::BadValue)?;
    }
    let has_bucket = given.setting(BUCKET).is_some();
    match &given.foreign.encryption {
        Some(name) if has_bucket => Err(ConfigError::BadValue(format!(
            "{name} is true, but Highwater does not encrypt objects: turn on the encryption of the bucket, and remove this setting"
        ))),
        _ => Ok(()),
    }
}

impl Config {
    /// Gives a node for trials the folder `bucket` as its bucket, unless it has the setting. The nodes of a cluster
    /// share one beside their directories.
    pub fn use_own_bucket(&mut self, is_shared: bool) {
        let Ok(dir) = std::path::absolute(&self.dir) else { return };
        let parent = if is_shared { dir.parent().unwrap_or(&dir) } else { &dir };
        let folder = parent.join("bucket");
        // Without the folder, the directory is of no use either, and the start says why.
        if !self.kafka_settings.contains_key(BUCKET) && std::fs::create_dir_all(&folder).is_ok() {
            self.kafka_settings.insert(BUCKET.to_owned(), format!("file://{}", folder.display()));
        }
    }

    /// Logs that a configuration for Kafka's tiered storage names no bucket.
    pub(super) fn log_missing_bucket(&self) {
        let value = |key: &str| self.kafka_settings.get(key).map_or("", |value| value.trim());
        if value("remote.log.storage.system.enable").eq_ignore_ascii_case("true") && value(BUCKET).is_empty() {
            tracing::warn!(
                "remote.log.storage.system.enable and Kafka's plug-ins for tiered storage have no effect: set \
                 remote.bucket=s3://NAME/PREFIX instead, with a new prefix, since the objects of a plug-in cannot be read"
            );
        }
    }
}
