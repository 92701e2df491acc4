//! Broker settings for share groups.

crate::settings! {
    /// How long a share group member may go without a heartbeat.
    GROUP_SHARE_SESSION_TIMEOUT_MS: i32 = "group.share.session.timeout.ms".default("45000").at_least(1).read_only();

    /// How often a share group member sends a heartbeat.
    GROUP_SHARE_HEARTBEAT_INTERVAL_MS: i32 = "group.share.heartbeat.interval.ms"
        .default("5000").at_least(1).read_only();

    /// Minimum time between two assignments of a share group; 0 for none.
    GROUP_SHARE_ASSIGNMENT_INTERVAL_MS: i32 = "group.share.assignment.interval.ms".default("1000");

    /// How long a record stays locked for a worker.
    GROUP_SHARE_RECORD_LOCK_DURATION_MS: i32 = "group.share.record.lock.duration.ms"
        .default("30000").at_least(1).read_only();

    /// How many times a record is delivered before it counts as rejected.
    GROUP_SHARE_DELIVERY_COUNT_LIMIT: i32 = "group.share.delivery.count.limit".default("5").at_least(1).read_only();

    /// How many unfinished records a share group may hold in one partition, not counting delayed records.
    GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS: i32 = "group.share.partition.max.record.locks"
        .default("2000").between(1, 10_000).read_only();

    /// The lowest `share.session.timeout.ms` that a group may set.
    GROUP_SHARE_MIN_SESSION_TIMEOUT_MS: i32 = "group.share.min.session.timeout.ms".default("45000").read_only();

    /// The highest `share.session.timeout.ms` that a group may set.
    GROUP_SHARE_MAX_SESSION_TIMEOUT_MS: i32 = "group.share.max.session.timeout.ms".default("60000").read_only();

    /// The lowest `share.heartbeat.interval.ms` that a group may set.
    GROUP_SHARE_MIN_HEARTBEAT_INTERVAL_MS: i32 = "group.share.min.heartbeat.interval.ms".default("5000").read_only();

    /// The highest `share.heartbeat.interval.ms` that a group may set.
    GROUP_SHARE_MAX_HEARTBEAT_INTERVAL_MS: i32 = "group.share.max.heartbeat.interval.ms".default("15000").read_only();

    /// The lowest `share.assignment.interval.ms` that a group may set.
    GROUP_SHARE_MIN_ASSIGNMENT_INTERVAL_MS: i32 = "group.share.min.assignment.interval.ms".default("0").read_only();

    /// The highest `share.assignment.interval.ms` that a group may set.
    GROUP_SHARE_MAX_ASSIGNMENT_INTERVAL_MS: i32 = "group.share.max.assignment.interval.ms".default("15000").read_only();

    /// The lowest `share.record.lock.duration.ms` that a group may set.
    GROUP_SHARE_MIN_RECORD_LOCK_DURATION_MS: i32 = "group.share.min.record.lock.duration.ms"
        .default("15000").read_only();

    /// The highest `share.record.lock.duration.ms` that a group may set.
    GROUP_SHARE_MAX_RECORD_LOCK_DURATION_MS: i32 = "group.share.max.record.lock.duration.ms"
        .default("60000").read_only();

    /// The lowest `share.delivery.count.limit` that a group may set.
    GROUP_SHARE_MIN_DELIVERY_COUNT_LIMIT: i32 = "group.share.min.delivery.count.limit".default("2").read_only();

    /// The highest `share.delivery.count.limit` that a group may set.
    GROUP_SHARE_MAX_DELIVERY_COUNT_LIMIT: i32 = "group.share.max.delivery.count.limit".default("10").read_only();

    /// The lowest `share.partition.max.record.locks` that a group may set.
    GROUP_SHARE_MIN_PARTITION_MAX_RECORD_LOCKS: i32 = "group.share.min.partition.max.record.locks"
        .default("100").read_only();

    /// The highest `share.partition.max.record.locks` that a group may set.
    GROUP_SHARE_MAX_PARTITION_MAX_RECORD_LOCKS: i32 = "group.share.max.partition.max.record.locks"
        .default("4000").between(1, 10_000).read_only();

    /// Maximum number of members of a share group.
    GROUP_SHARE_MAX_SIZE: i32 = "group.share.max.size".default("200").at_least(1).read_only();

    /// Maximum number of share sessions on a node. A share consumer has one on each node that it reads from.
    GROUP_SHARE_MAX_SHARE_SESSIONS: i32 = "group.share.max.share.sessions".default("2000").at_least(1).read_only();

    /// Required prefix for the names of dead-letter topics.
    LETTER_TOPIC_PREFIX: String = "errors.deadletterqueue.topic.name.prefix".default("dlq.");

    /// Whether a missing dead-letter topic is created automatically.
    LETTER_AUTO_CREATE_TOPICS: bool = "errors.deadletterqueue.auto.create.topics.enable"
        .default("false");
}
