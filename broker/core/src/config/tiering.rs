//! The settings of tiered storage and backups, parsed.

use super::declared::tiering::*;
use super::declared::topic::{RETENTION_BYTES, RETENTION_MS};
use super::declared::topic_tiering::*;
use super::describe::{BrokerSettings, ResourceSettings};
use super::{ConfigType, Value};

/// The value of `remote.credentials`: where the keys of the bucket come from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BucketCredentials {
    /// The keys come from the standard AWS environment variables.
    Environment,
    /// The keys come from the host's instance metadata service.
    Instance,
}

/// The tiering settings of a topic. -1 means no limit, and values that Kafka derives from others are filled in.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TieringConfig {
    /// `remote.storage.enable`
    pub is_enabled: bool,
    /// `remote.log.copy.disable`
    pub is_copy_disabled: bool,
    /// `remote.log.delete.on.disable`
    pub deletes_on_disable: bool,
    /// `local.retention.ms`
    pub local_retention_ms: i64,
    /// `local.retention.bytes`
    pub local_retention_bytes: i64,
    /// `remote.copy.lag.ms`
    pub copy_lag_ms: i64,
    /// `remote.copy.lag.bytes`
    pub copy_lag_bytes: i64,
}

/// The settings of a node for tiered storage and backups.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RemoteConfig {
    /// `remote.backup.ms`; `None` without backups.
    pub backup_ms: Option<u64>,
    /// `remote.delete.delay.ms`
    pub delete_delay_ms: u64,
    /// `remote.cache.bytes`
    pub cache_bytes: usize,
    /// `remote.log.reader.threads`
    pub downloads: usize,
    /// `remote.fetch.max.wait.ms`
    pub fetch_wait_ms: u64,
    /// `remote.list.offsets.request.timeout.ms`
    pub lookup_timeout_ms: u64,
}

impl TieringConfig {
    pub(super) fn of(topic: &ResourceSettings<'_>) -> Self {
        let local_retention_ms = match LOCAL_RETENTION_MS.get(topic) {
            -2 => RETENTION_MS.get(topic),
            own => own,
        };
        let local_retention_bytes = match LOCAL_RETENTION_BYTES.get(topic) {
            -2 => RETENTION_BYTES.get(topic),
            own => own,
        };
        let copy_lag_ms = match REMOTE_COPY_LAG_MS.get(topic) {
            -1 => local_retention_ms,
            own => own,
        };
        let copy_lag_bytes = match REMOTE_COPY_LAG_BYTES.get(topic) {
            -1 => local_retention_bytes,
            own => own,
        };

        Self {
            is_enabled: REMOTE_STORAGE_ENABLE.get(topic),
            is_copy_disabled: REMOTE_LOG_COPY_DISABLE.get(topic),
            deletes_on_disable: REMOTE_LOG_DELETE_ON_DISABLE.get(topic),
            local_retention_ms,
            local_retention_bytes,
            copy_lag_ms,
            copy_lag_bytes,
        }
    }

    /// Whether the topic's tiered records have to be deleted from the bucket. Tiering must be off and
    /// `remote.log.delete.on.disable` must be set, because settings that merely have tiering off may be outdated.
    pub fn drops_rows(&self) -> bool {
        !self.is_enabled && self.deletes_on_disable
    }

    /// Whether full segments are uploaded.
    pub fn uploads(&self) -> bool {
        self.is_enabled && !self.is_copy_disabled
    }
}

impl RemoteConfig {
    /// Returns the settings in force.
    pub fn of(broker: &BrokerSettings<'_>) -> Self {
        Self {
            backup_ms: u64::try_from(REMOTE_BACKUP_MS.get(broker)).ok(),
            delete_delay_ms: REMOTE_DELETE_DELAY_MS.limit(broker),
            cache_bytes: REMOTE_CACHE_BYTES.size_limit(broker),
            downloads: REMOTE_LOG_READER_THREADS.size_limit(broker).max(1),
            fetch_wait_ms: REMOTE_FETCH_MAX_WAIT_MS.unsigned(broker),
            lookup_timeout_ms: REMOTE_LIST_OFFSETS_REQUEST_TIMEOUT_MS.unsigned(broker),
        }
    }

    /// Returns how long deleted records may remain in a file or a bucket object before it is rewritten without them.
    pub fn erasure_pause_ms(&self) -> u64 {
        self.delete_delay_ms / 2
    }
}

impl Value for BucketCredentials {
    const KIND: ConfigType = ConfigType::Text;
    const WORDS: &'static [&'static str] = &["environment", "instance"];

    fn parse(text: &str) -> Result<Self, String> {
        match text {
            "" | "environment" => Ok(Self::Environment),
            "instance" => Ok(Self::Instance),
            _ => Err("Value must be environment or instance; keys go into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
                .to_owned()),
        }
    }
}
