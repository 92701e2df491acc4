//! The settings of the bucket in a node's own configuration.

use highwater_bucket::url::{BucketUrl, parse_endpoint, parse_region};
use highwater_core::config::declared::tiering::{
    REMOTE_BUCKET, REMOTE_ENDPOINT, REMOTE_LOG_STORAGE_SYSTEM_ENABLE, REMOTE_REGION,
};

use super::{Config, ConfigError, RawConfig};

/// Rejects bucket settings that can never work.
pub(super) fn check(given: &RawConfig) -> Result<(), ConfigError> {
    let bucket = REMOTE_BUCKET.get(&given.kafka);
    if let Some(url) = &bucket {
        BucketUrl::parse(url).map_err(ConfigError::BadValue)?;
    }
    if let Some(region) = REMOTE_REGION.get(&given.kafka) {
        parse_region(&region).map_err(ConfigError::BadValue)?;
    }
    if let Some(url) = REMOTE_ENDPOINT.get(&given.kafka) {
        parse_endpoint(REMOTE_ENDPOINT.name(), &url).map_err(ConfigError::BadValue)?;
    }

    match &given.foreign.encryption {
        Some(name) if bucket.is_some() => Err(ConfigError::BadValue(format!(
            "{name} is true, but Highwater does not encrypt objects: turn on the encryption of the bucket, and remove this setting"
        ))),
        _ => Ok(()),
    }
}

impl Config {
    /// Gives a development node the local folder `bucket` as its bucket, unless one is configured. The nodes of a
    /// cluster share one beside their directories.
    pub fn use_own_bucket(&mut self, is_shared: bool) {
        let Ok(dir) = std::path::absolute(&self.dir) else { return };
        let parent = if is_shared { dir.parent().unwrap_or(&dir) } else { &dir };
        let folder = parent.join("bucket");
        // Without the folder, the directory is of no use either, and the start says why.
        if !REMOTE_BUCKET.is_set(&self.kafka_settings) && std::fs::create_dir_all(&folder).is_ok() {
            self.kafka_settings.insert(REMOTE_BUCKET.to_string(), format!("file://{}", folder.display()));
        }
    }

    /// Logs that a configuration for Kafka's tiered storage names no bucket.
    pub(super) fn log_missing_bucket(&self) {
        let settings = &self.kafka_settings;
        if REMOTE_LOG_STORAGE_SYSTEM_ENABLE.get(settings) && REMOTE_BUCKET.get(settings).is_none() {
            tracing::warn!(
                "remote.log.storage.system.enable and Kafka's plug-ins for tiered storage have no effect: set \
                 remote.bucket=s3://NAME/PREFIX instead, with a new prefix, since the objects of a plug-in cannot be read"
            );
        }
    }
}
