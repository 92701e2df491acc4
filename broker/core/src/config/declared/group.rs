//! The settings of a single consumer group or share group.

use super::coordinator::*;
use super::share_coordinator::*;
use crate::config::share::{DeliveryOrder, IsolationLevel, LetterFailure, OffsetReset};

crate::settings! {
    /// Where the group starts in a topic that it has not read before: `earliest`, `latest`, or an age such as
    /// `by_duration:PT1H`. Partitions that are added later start at offset 0.
    SHARE_AUTO_OFFSET_RESET: OffsetReset = "share.auto.offset.reset".default("latest");

    /// With `read_committed`, the group gets no records of open or aborted transactions.
    SHARE_ISOLATION_LEVEL: IsolationLevel = "share.isolation.level".default("read_uncommitted");

    /// With `key`, a worker gets a record only after the earlier records with the same key in its partition are
    /// finished.
    SHARE_ORDER: DeliveryOrder = "share.order".default("none").highwater_only();

    /// Whether members may renew their locks.
    SHARE_RENEW_ACKNOWLEDGE_ENABLE: bool = "share.renew.acknowledge.enable".default("true");

    /// How long a record waits to be delivered again after its first failed delivery. The wait doubles after each
    /// further failure.
    SHARE_RETRY_BACKOFF_MS: i64 = "share.retry.backoff.ms".default("0").at_least(0).highwater_only();

    /// The age at which an unfinished record counts as rejected; 0 for no limit.
    SHARE_RECORD_MAX_AGE_MS: i64 = "share.record.max.age.ms".default("0").at_least(1000).or(0).highwater_only();

    /// The dead-letter topic for rejected records. Without a dead-letter topic, the group keeps their offsets until
    /// retention deletes them. The name must start with the value of
    /// `errors.deadletterqueue.topic.name.prefix`, and must not start with `__`.
    LETTER_TOPIC: Option<String> = "errors.deadletterqueue.topic.name".default("");

    /// Whether a dead letter includes the key, value and headers of the rejected record.
    LETTER_COPY_RECORD: bool = "errors.deadletterqueue.copy.record.enable".default("false");

    /// What to do if a dead letter cannot be written. With `retry`, the node keeps trying. With `drop`, the node gives
    /// up after five attempts, as Kafka does, and the group keeps the record's offset instead.
    LETTER_ON_FAILURE: LetterFailure = "errors.deadletterqueue.on.failure"
        .default("retry").highwater_only();

    /// The shortest time between two assignments of the group, within the node's limits.
    SHARE_ASSIGNMENT_INTERVAL_MS: i32 = "share.assignment.interval.ms"
        .overrides(GROUP_SHARE_ASSIGNMENT_INTERVAL_MS)
        .within(GROUP_SHARE_MIN_ASSIGNMENT_INTERVAL_MS, GROUP_SHARE_MAX_ASSIGNMENT_INTERVAL_MS);

    /// How often a record is delivered to the group before it counts as rejected, within the node's limits.
    SHARE_DELIVERY_COUNT_LIMIT: i32 = "share.delivery.count.limit"
        .overrides(GROUP_SHARE_DELIVERY_COUNT_LIMIT)
        .within(GROUP_SHARE_MIN_DELIVERY_COUNT_LIMIT, GROUP_SHARE_MAX_DELIVERY_COUNT_LIMIT);

    /// How often members of the group must send a heartbeat, within the node's limits.
    SHARE_HEARTBEAT_INTERVAL_MS: i32 = "share.heartbeat.interval.ms"
        .overrides(GROUP_SHARE_HEARTBEAT_INTERVAL_MS)
        .within(GROUP_SHARE_MIN_HEARTBEAT_INTERVAL_MS, GROUP_SHARE_MAX_HEARTBEAT_INTERVAL_MS);

    /// The most records of one partition that the group has taken and not finished, within the node's limits.
    SHARE_PARTITION_MAX_RECORD_LOCKS: i32 = "share.partition.max.record.locks"
        .overrides(GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS)
        .within(GROUP_SHARE_MIN_PARTITION_MAX_RECORD_LOCKS, GROUP_SHARE_MAX_PARTITION_MAX_RECORD_LOCKS);

    /// How long a record stays locked for a worker of the group, within the node's limits.
    SHARE_RECORD_LOCK_DURATION_MS: i32 = "share.record.lock.duration.ms"
        .overrides(GROUP_SHARE_RECORD_LOCK_DURATION_MS)
        .within(GROUP_SHARE_MIN_RECORD_LOCK_DURATION_MS, GROUP_SHARE_MAX_RECORD_LOCK_DURATION_MS);

    /// How long a member of the group may go without a heartbeat, within the node's limits.
    SHARE_SESSION_TIMEOUT_MS: i32 = "share.session.timeout.ms"
        .overrides(GROUP_SHARE_SESSION_TIMEOUT_MS)
        .within(GROUP_SHARE_MIN_SESSION_TIMEOUT_MS, GROUP_SHARE_MAX_SESSION_TIMEOUT_MS);

    /// The shortest time between two target assignments of the group, within the node's limits.
    CONSUMER_ASSIGNMENT_INTERVAL_MS: i32 = "consumer.assignment.interval.ms"
        .overrides(GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS)
        .within(GROUP_CONSUMER_MIN_ASSIGNMENT_INTERVAL_MS, GROUP_CONSUMER_MAX_ASSIGNMENT_INTERVAL_MS);

    /// How often members of the group must send a heartbeat, within the node's limits.
    CONSUMER_HEARTBEAT_INTERVAL_MS: i32 = "consumer.heartbeat.interval.ms"
        .overrides(GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS)
        .within(GROUP_CONSUMER_MIN_HEARTBEAT_INTERVAL_MS, GROUP_CONSUMER_MAX_HEARTBEAT_INTERVAL_MS);

    /// How long a member of the group may go without a heartbeat, within the node's limits.
    CONSUMER_SESSION_TIMEOUT_MS: i32 = "consumer.session.timeout.ms"
        .overrides(GROUP_CONSUMER_SESSION_TIMEOUT_MS)
        .within(GROUP_CONSUMER_MIN_SESSION_TIMEOUT_MS, GROUP_CONSUMER_MAX_SESSION_TIMEOUT_MS);
}
