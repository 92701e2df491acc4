//! The broker's settings for compaction, parsed.

use super::declared::broker::*;
use super::describe::BrokerSettings;

/// The settings for compaction that have an effect.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct CleanerConfig {
    /// `log.cleaner.enable`
    pub is_enabled: bool,
    /// `log.cleaner.backoff.ms`: the pause when there was nothing to compact.
    pub backoff_ms: u64,
    /// `log.cleaner.dedupe.buffer.size` times `log.cleaner.io.buffer.load.factor`.
    pub map_bytes: usize,
    /// `log.cleaner.io.max.bytes.per.second`, for reads and writes together.
    pub bytes_per_second: f64,
}

impl CleanerConfig {
    /// Returns the settings in force on a broker.
    pub fn of(broker: &BrokerSettings<'_>) -> Self {
        let bytes = LOG_CLEANER_DEDUPE_BUFFER_SIZE.get(broker) as f64;
        let load = LOG_CLEANER_IO_BUFFER_LOAD_FACTOR.get(broker).clamp(0.1, 1.0);
        Self {
            is_enabled: LOG_CLEANER_ENABLE.get(broker),
            backoff_ms: LOG_CLEANER_BACKOFF_MS.unsigned(broker),
            map_bytes: (bytes * load) as usize,
            bytes_per_second: LOG_CLEANER_IO_MAX_BYTES_PER_SECOND.get(broker),
        }
    }
}
