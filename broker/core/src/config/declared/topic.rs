//! Topic settings.

use crate::config::schema::{SchemaContext, Strategy, StrategyClass, Validation};
use crate::config::topic::{CleanupPolicy, FlushMode, TimestampType, TopicCompression};

crate::settings! {
    /// When an `acks=all` write is acknowledged. `fsync`: once the record is on disk. `os`: once it is in the page
    /// cache, as in Kafka.
    FLUSH_MODE: FlushMode = "flush.mode".default("fsync").synonyms(&["log.flush.mode"]).highwater_only();

    /// Whether the topic is [protected from deletion](#protect-a-topic-from-deletion).
    DELETE_PROTECTION: bool = "delete.protection".default("false").highwater_only();

    /// Whether share groups [hold a record back](../build/queues.md#deliver-later) until the time in its `x-deliver-at`
    /// header. You cannot turn this on for a compacted topic, including a topic that inherits compaction from the
    /// node's default.
    DELIVERY_DELAY_ENABLE: bool = "delivery.delay.enable".default("false").highwater_only();

    /// Whether share groups may use the topic as a dead-letter queue.
    LETTER_GROUP_ENABLE: bool = "errors.deadletterqueue.group.enable".default("false");

    /// How the node [validates](../build/schemas.md#validate-records) the keys of produced records. With `id`, a key's
    /// schema must be a live version of its subject. With `full`, the key must also fit that schema.
    KEY_SCHEMA_VALIDATION: Validation = "key.schema.validation".default("none").highwater_only();

    /// How the node validates the values of produced records, as `key.schema.validation` does for keys.
    VALUE_SCHEMA_VALIDATION: Validation = "value.schema.validation".default("none").highwater_only();

    /// The subject that a key is validated against: `topic` for TOPIC-key, `record` for the name of its type, or
    /// `topic-record` for both.
    KEY_SUBJECT_NAME_STRATEGY: Strategy = "key.subject.name.strategy".default("topic").highwater_only();

    /// The subject that a value is validated against: `topic` for TOPIC-value, `record` for the name of its type, or
    /// `topic-record` for both.
    VALUE_SUBJECT_NAME_STRATEGY: Strategy = "value.subject.name.strategy".default("topic").highwater_only();

    /// Confluent's name for turning on validation. With `true`, `key.schema.validation` is at least `id`.
    CONFLUENT_KEY_SCHEMA_VALIDATION: bool = "confluent.key.schema.validation".default("false").highwater_only();

    /// Confluent's name for turning on validation. With `true`, `value.schema.validation` is at least `id`.
    CONFLUENT_VALUE_SCHEMA_VALIDATION: bool = "confluent.value.schema.validation".default("false").highwater_only();

    /// Confluent's name for `key.subject.name.strategy`. The value is the full name of Confluent's class.
    CONFLUENT_KEY_SUBJECT_NAME_STRATEGY: StrategyClass = "confluent.key.subject.name.strategy"
        .default("io.confluent.kafka.serializers.subject.TopicNameStrategy").highwater_only();

    /// Confluent's name for `value.subject.name.strategy`. The value is the full name of Confluent's class.
    CONFLUENT_VALUE_SUBJECT_NAME_STRATEGY: StrategyClass = "confluent.value.subject.name.strategy"
        .default("io.confluent.kafka.serializers.subject.TopicNameStrategy").highwater_only();

    /// The [context](registry-api.md#contexts) in which nodes look for the schemas of the topic's records.
    SCHEMA_CONTEXT: SchemaContext = "schema.context".default(".").highwater_only();

    /// How long to keep records; -1 for no limit.
    RETENTION_MS: i64 = "retention.ms"
        .default("604800000")
        .at_least(-1)
        .synonyms(&["log.retention.ms", "log.retention.minutes", "log.retention.hours"]);

    /// How many bytes of a partition to keep; -1 for no limit.
    RETENTION_BYTES: i64 = "retention.bytes".default("-1").synonyms(&["log.retention.bytes"]);

    /// `delete` removes old segments, `compact` keeps the newest record of each key; `compact,delete` does both.
    CLEANUP_POLICY: CleanupPolicy = "cleanup.policy".default("delete").synonyms(&["log.cleanup.policy"]);

    /// The size at which a new segment starts.
    SEGMENT_BYTES: i32 = "segment.bytes".default("1073741824").at_least(1024 * 1024).synonyms(&["log.segment.bytes"]);

    /// A batch starts a new segment if its timestamp is more than this after that of the segment's first batch.
    SEGMENT_MS: i64 = "segment.ms".default("604800000").at_least(1).synonyms(&["log.roll.ms", "log.roll.hours"]);

    /// The largest record batch, as it is sent.
    MAX_MESSAGE_BYTES: i32 = "max.message.bytes".default("1048588").at_least(0).synonyms(&["message.max.bytes"]);

    /// The largest size of a batch after decompression, in a topic that is compacted, delays records, validates schemas
    /// or has another codec, and for queues. Kafka's default is 2147483639.
    MAX_DECOMPRESSED_MESSAGE_BYTES: i32 = "max.decompressed.message.bytes"
        .default("268435456").synonyms(&["max.decompressed.message.bytes"]);

    /// `producer` keeps batches as they were sent. With any other value, the node converts them.
    COMPRESSION_TYPE: TopicCompression = "compression.type".default("producer").synonyms(&["compression.type"]);

    /// The gzip level that the node compresses with. -1 is the codec's default.
    COMPRESSION_GZIP_LEVEL: i32 = "compression.gzip.level"
        .default("-1").between(1, 9).or(-1).synonyms(&["compression.gzip.level"]);

    /// The zstd level that the node compresses with.
    COMPRESSION_ZSTD_LEVEL: i32 = "compression.zstd.level"
        .default("3").between(-131_072, 22).synonyms(&["compression.zstd.level"]);

    /// `CreateTime` keeps the producer's timestamps. `LogAppendTime` replaces them with the node's time.
    MESSAGE_TIMESTAMP_TYPE: TimestampType = "message.timestamp.type"
        .default("CreateTime").synonyms(&["log.message.timestamp.type"]);

    /// How far a timestamp may be behind the node's clock.
    MESSAGE_TIMESTAMP_BEFORE_MAX_MS: i64 = "message.timestamp.before.max.ms"
        .default("9223372036854775807").at_least(0).synonyms(&["log.message.timestamp.before.max.ms"]);

    /// How far a timestamp may be ahead of the node's clock.
    MESSAGE_TIMESTAMP_AFTER_MAX_MS: i64 = "message.timestamp.after.max.ms"
        .default("3600000").at_least(0).synonyms(&["log.message.timestamp.after.max.ms"]);

    /// How many replicas must have a record on disk before an `acks=all` write is acknowledged. Highwater always waits
    /// for a majority of the replicas, even if this value is lower. A value above the replication factor counts as the
    /// replication factor.
    MIN_INSYNC_REPLICAS: i32 = "min.insync.replicas".default("1").at_least(1).synonyms(&["min.insync.replicas"]);

    /// How long compaction keeps a tombstone after it first saw it.
    DELETE_RETENTION_MS: i64 = "delete.retention.ms"
        .default("86400000").at_least(0).synonyms(&["log.cleaner.delete.retention.ms"]);

    /// Whether compaction keeps the record at the last offset of a partition, [for clients that wait for
    /// it](../build/kafka-clients.md#the-end-of-a-compacted-topic).
    COMPACTION_KEEP_LAST_RECORD: bool = "compaction.keep.last.record".default("false").highwater_only();

    /// Compact a log when the data written since the last compaction makes up this fraction of the log. The active
    /// segment is not counted.
    MIN_CLEANABLE_DIRTY_RATIO: f64 = "min.cleanable.dirty.ratio"
        .default("0.5").between(0, 1).synonyms(&["log.cleaner.min.cleanable.ratio"]);

    /// Do not compact records that are younger than this.
    MIN_COMPACTION_LAG_MS: i64 = "min.compaction.lag.ms"
        .default("0").at_least(0).synonyms(&["log.cleaner.min.compaction.lag.ms"]);

    /// Always compact records that are older than this, [even if the topic gets no more writes](../operate/erasure.md).
    MAX_COMPACTION_LAG_MS: i64 = "max.compaction.lag.ms"
        .default("9223372036854775807").at_least(1).synonyms(&["log.cleaner.max.compaction.lag.ms"]);
}
