//! The settings of a topic, parsed.

use std::fmt;

use highwater_protocol::records::compression::Compression;

use super::declared::broker::PRODUCER_ID_EXPIRATION_MS;
use super::declared::topic::*;
use super::describe::{BrokerSettings, ResourceSettings};
use super::schema::{self, SchemaRules};
use super::tiering::TieringConfig;
use super::{ConfigType, Settings, Value, list_items, not_one_of};

crate::choice! {
    /// When an entry counts as durable.
    #[derive(Default)]
    pub enum FlushMode {
        /// An entry is durable once it is on stable storage.
        #[default]
        Fsync = "fsync",
        /// An entry counts as durable once it is in the page cache.
        Os = "os",
    }
}

crate::choice! {
    /// Whose clock the timestamps of records come from.
    pub enum TimestampType {
        /// The producer sets the timestamps.
        CreateTime = "CreateTime",
        /// The partition's leader sets the timestamps.
        LogAppendTime = "LogAppendTime",
    }
}

/// The value of `compression.type`: the codec that batches are stored in, or `None` to keep the producer's.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TopicCompression(pub Option<Compression>);

/// The value of `cleanup.policy`. With neither way to clean up, a topic keeps all records.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct CleanupPolicy {
    /// Whether compaction keeps only the newest record of each key.
    pub compact: bool,
    /// Whether retention deletes old segments.
    pub delete: bool,
}

/// The settings of a topic that have an effect.
#[derive(Clone, PartialEq, Debug)]
pub struct TopicConfig {
    /// `flush.mode`
    pub flush_mode: FlushMode,
    /// `retention.ms`, -1 for no limit.
    pub retention_ms: i64,
    /// `retention.bytes`, -1 for no limit.
    pub retention_bytes: i64,
    /// `segment.bytes`
    pub segment_bytes: u64,
    /// `segment.ms`
    pub segment_ms: i64,
    /// `max.message.bytes`
    pub max_message_bytes: usize,
    /// `max.decompressed.message.bytes`
    pub max_decompressed_bytes: usize,
    /// `min.insync.replicas`
    pub min_insync_replicas: usize,
    /// `compression.type`; `None` is `producer`.
    pub compression: Option<Compression>,
    /// `compression.gzip.level`
    pub gzip_level: i32,
    /// `compression.zstd.level`
    pub zstd_level: i32,
    /// `message.timestamp.type` is LogAppendTime.
    pub log_append_time: bool,
    /// `message.timestamp.before.max.ms`
    pub timestamp_before_max_ms: i64,
    /// `message.timestamp.after.max.ms`
    pub timestamp_after_max_ms: i64,
    /// `cleanup.policy`
    pub cleanup_policy: CleanupPolicy,
    /// `min.cleanable.dirty.ratio`
    pub min_dirty_ratio: f64,
    /// `min.compaction.lag.ms`
    pub min_compaction_lag_ms: i64,
    /// `max.compaction.lag.ms`
    pub max_compaction_lag_ms: i64,
    /// `delete.retention.ms`
    pub delete_retention_ms: i64,
    /// `compaction.keep.last.record`
    pub keeps_last_record: bool,
    /// `delivery.delay.enable`
    pub delays_delivery: bool,
    /// `errors.deadletterqueue.group.enable`
    pub takes_dead_letters: bool,
    /// `schema.context`, and the validation of keys and values.
    pub schemas: SchemaRules,
    /// `remote.storage.enable` and the topic's other tiering settings.
    pub tiering: TieringConfig,
    /// `producer.id.expiration.ms` of the broker.
    pub producer_expiration_ms: u64,
    /// The mirror that copies the topic, until it is promoted.
    pub mirror: Option<MirrorConfig>,
    /// Whether `highwater.version` promises that every leader validates the records of produced batches.
    pub has_validated_batches: bool,
    /// The disk limits of the name prefixes that match this topic, the shortest prefix first.
    pub disk_limits: Vec<DiskLimit>,
}

/// The disk space that all topics with a name prefix may use together.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct DiskLimit {
    /// The prefix of the topics' names.
    pub prefix: String,
    /// The limit for the bytes of all replicas of these topics.
    pub bytes: u64,
}

/// What the partitions of a topic know of its mirror.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MirrorConfig {
    /// The name of the mirror.
    pub name: String,
    /// Whether the topic is being promoted, so that its partitions have to end the mirror.
    pub is_promoting: bool,
}

impl Default for TopicConfig {
    fn default() -> Self {
        Self::of(&Settings::new(), BrokerSettings::at_start(&Settings::new()))
    }
}

impl TopicConfig {
    /// Returns an error message if a batch of this size is too large.
    pub fn too_large(&self, bytes: usize) -> Option<String> {
        let limit = self.max_message_bytes;
        if bytes <= limit {
            return None;
        }
        Some(format!("the record batch has {bytes} bytes, but the topic's max.message.bytes is {limit}"))
    }

    /// Returns the settings in force on a broker for a topic whose explicitly set values are `own`.
    pub fn of(own: &Settings, broker: BrokerSettings<'_>) -> Self {
        let topic = &ResourceSettings::of_topic(own, broker);
        Self {
            flush_mode: FLUSH_MODE.get(topic),
            retention_ms: RETENTION_MS.get(topic),
            retention_bytes: RETENTION_BYTES.get(topic),
            segment_bytes: SEGMENT_BYTES.limit(topic),
            segment_ms: SEGMENT_MS.get(topic),
            max_message_bytes: MAX_MESSAGE_BYTES.size_limit(topic),
            max_decompressed_bytes: MAX_DECOMPRESSED_MESSAGE_BYTES.size_limit(topic),
            min_insync_replicas: MIN_INSYNC_REPLICAS.size_limit(topic),
            compression: COMPRESSION_TYPE.get(topic).0,
            gzip_level: COMPRESSION_GZIP_LEVEL.get(topic),
            zstd_level: COMPRESSION_ZSTD_LEVEL.get(topic),
            log_append_time: MESSAGE_TIMESTAMP_TYPE.get(topic) == TimestampType::LogAppendTime,
            timestamp_before_max_ms: MESSAGE_TIMESTAMP_BEFORE_MAX_MS.get(topic),
            timestamp_after_max_ms: MESSAGE_TIMESTAMP_AFTER_MAX_MS.get(topic),
            cleanup_policy: CLEANUP_POLICY.get(topic),
            min_dirty_ratio: MIN_CLEANABLE_DIRTY_RATIO.get(topic),
            min_compaction_lag_ms: MIN_COMPACTION_LAG_MS.get(topic),
            max_compaction_lag_ms: MAX_COMPACTION_LAG_MS.get(topic),
            delete_retention_ms: DELETE_RETENTION_MS.get(topic),
            keeps_last_record: COMPACTION_KEEP_LAST_RECORD.get(topic),
            delays_delivery: DELIVERY_DELAY_ENABLE.get(topic),
            takes_dead_letters: LETTER_GROUP_ENABLE.get(topic),
            schemas: SchemaRules::of(own),
            tiering: TieringConfig::of(topic),
            producer_expiration_ms: PRODUCER_ID_EXPIRATION_MS.unsigned(&broker),
            mirror: None,
            has_validated_batches: false,
            disk_limits: Vec::new(),
        }
    }

    /// Whether retention deletes old segments. For a compacted topic, `cleanup.policy` must also contain `delete`.
    pub fn deletes(&self) -> bool {
        self.cleanup_policy.delete
    }

    /// Whether the topic is compacted. A topic that is tiered or has delayed delivery is never compacted, even if the
    /// broker's default policy is `compact`.
    pub fn compacts(&self) -> bool {
        self.cleanup_policy.compact && !self.delays_delivery && !self.tiering.is_enabled
    }

    /// Returns the compression level for a codec.
    pub fn level(&self, codec: Compression) -> Option<i32> {
        match codec {
            Compression::Gzip => Some(self.gzip_level),
            Compression::Zstd => Some(self.zstd_level),
            _ => None,
        }
    }
}

/// Checks the settings of a topic that depend on each other.
pub(crate) fn check_together(settings: &Settings) -> Result<(), String> {
    let least = MIN_COMPACTION_LAG_MS.get(settings);
    let most = MAX_COMPACTION_LAG_MS.get(settings);
    if least > most {
        return Err(format!(
            "conflict topic config setting {MIN_COMPACTION_LAG_MS} ({least}) > {MAX_COMPACTION_LAG_MS} ({most})"
        ));
    }
    schema::check_other_names(settings)
}

impl Value for TopicCompression {
    const KIND: ConfigType = ConfigType::Text;
    const WORDS: &'static [&'static str] = &["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"];

    fn parse(text: &str) -> Result<Self, String> {
        if !Self::WORDS.contains(&text) {
            return Err(not_one_of(Self::WORDS));
        }
        Ok(Self(Compression::from_name(text)))
    }
}

impl Value for CleanupPolicy {
    const KIND: ConfigType = ConfigType::List;
    const WORDS: &'static [&'static str] = &["compact", "delete"];

    fn parse(text: &str) -> Result<Self, String> {
        let mut policy = Self { compact: false, delete: false };
        if text.is_empty() {
            return Ok(policy);
        }
        for word in text.split(',') {
            match word.trim() {
                "compact" => policy.compact = true,
                "delete" => policy.delete = true,
                _ => return Err(not_one_of(Self::WORDS)),
            }
        }
        Ok(policy)
    }

    /// Returns the canonical spelling of a cleanup policy. The words keep their order, so that a tool reads back what
    /// it has set.
    fn canonical(text: &str) -> Result<String, String> {
        Self::parse(text)?;
        Ok(Vec::from_iter(list_items(text)).join(","))
    }
}

impl fmt::Display for CleanupPolicy {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str(match (self.compact, self.delete) {
            (true, true) => "compact,delete",
            (true, false) => "compact",
            (false, true) => "delete",
            (false, false) => "",
        })
    }
}
