//! The settings of tiered storage and backups, parsed.

use super::describe::{BrokerSettings, broker_value};

/// The topic setting that switches tiering on.
pub const ENABLE: &str = "remote.storage.enable";
/// The setting that names the bucket.
pub const BUCKET: &str = "remote.bucket";

/// The settings of a topic. -1 means no limit, and values that Kafka derives from others are filled in.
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

/// The settings of a node.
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
    /// Parses checked values.
    pub(super) fn from_values(value: &dyn Fn(&str) -> String) -> Self {
        let number = |name: &str| value(name).trim().parse::<i64>().unwrap_or(-1);
        let local_retention_ms = match number("local.retention.ms") {
            -2 => number("retention.ms"),
            own => own,
        };
        let local_retention_bytes = match number("local.retention.bytes") {
            -2 => number("retention.bytes"),
            own => own,
        };
        let copy_lag_ms = match number("remote.copy.lag.ms") {
            -1 => local_retention_ms,
            own => own,
        };
        let copy_lag_bytes = match number("remote.copy.lag.bytes") {
            -1 => local_retention_bytes,
            own => own,
        };

        Self {
            is_enabled: is_true(&value(ENABLE)),
            is_copy_disabled: is_true(&value("remote.log.copy.disable")),
            deletes_on_disable: is_true(&value("remote.log.delete.on.disable")),
            local_retention_ms,
            local_retention_bytes,
            copy_lag_ms,
            copy_lag_bytes,
        }
    }

    /// Whether the records in the bucket are to be deleted. Settings that merely lack tiering may be old, and do not say so.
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
        let number = |name: &str| broker_value(name, broker).trim().parse::<u64>().ok();
        let size = |name: &str| number(name).and_then(|size| usize::try_from(size).ok()).unwrap_or(1);
        Self {
            backup_ms: number("remote.backup.ms"),
            // In doubt, nothing is deleted.
            delete_delay_ms: number("remote.delete.delay.ms").unwrap_or(u64::MAX),
            cache_bytes: size("remote.cache.bytes"),
            downloads: size("remote.log.reader.threads").max(1),
            fetch_wait_ms: number("remote.fetch.max.wait.ms").unwrap_or(0),
            lookup_timeout_ms: number("remote.list.offsets.request.timeout.ms").unwrap_or(0),
        }
    }

    /// Returns how long deleted records may wait in a file or an object that has to be written again without them.
    pub fn erasure_pause_ms(&self) -> u64 {
        self.delete_delay_ms / 2
    }
}

/// Whether a checked value is `true`.
pub(crate) fn is_true(value: &str) -> bool {
    value.trim().eq_ignore_ascii_case("true")
}
