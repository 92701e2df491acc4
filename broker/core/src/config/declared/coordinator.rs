//! Broker settings for classic groups, consumer groups and committed offsets.

use crate::config::group::MigrationPolicy;

crate::settings! {
    /// The shortest session timeout that a member of a classic group may ask for, in milliseconds.
    GROUP_MIN_SESSION_TIMEOUT_MS: i32 = "group.min.session.timeout.ms".default("6000").read_only();

    /// The longest session timeout that a member of a classic group may ask for, in milliseconds.
    GROUP_MAX_SESSION_TIMEOUT_MS: i32 = "group.max.session.timeout.ms".default("1800000").read_only();

    /// How long the first rebalance of an empty classic group waits for more members.
    GROUP_INITIAL_REBALANCE_DELAY_MS: i32 = "group.initial.rebalance.delay.ms".default("3000").read_only();

    /// Maximum number of members of a classic group.
    GROUP_MAX_SIZE: i32 = "group.max.size".default("2147483647").read_only();

    /// How long the coordinator collects offset commits, joins and leaves before it writes them in one flush. With -1,
    /// the coordinator decides: it flushes at once under normal load, and collects for up to 4 ms when there are more
    /// than 5,000 such writes per second.
    GROUP_COORDINATOR_APPEND_LINGER_MS: i32 = "group.coordinator.append.linger.ms".default("-1").read_only();

    /// How long a consumer group member may go without a heartbeat.
    GROUP_CONSUMER_SESSION_TIMEOUT_MS: i32 = "group.consumer.session.timeout.ms".default("45000").read_only();

    /// How often a consumer group member sends a heartbeat.
    GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS: i32 = "group.consumer.heartbeat.interval.ms".default("5000").read_only();

    /// Minimum time between two assignments of a consumer group; 0 for none.
    GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS: i32 = "group.consumer.assignment.interval.ms".default("1000");

    /// Maximum number of members of a consumer group.
    GROUP_CONSUMER_MAX_SIZE: i32 = "group.consumer.max.size".default("2147483647").read_only();

    /// Assignors that members may choose; the first is the default. Names other than these two are ignored.
    GROUP_CONSUMER_ASSIGNORS: Vec<String> = "group.consumer.assignors".default("uniform,range").any_case().read_only();

    /// How a group with members may switch protocols: `upgrade` (to consumer), `downgrade` (to classic),
    /// `bidirectional` or `disabled`. A classic member can always join a group that uses the consumer protocol.
    GROUP_CONSUMER_MIGRATION_POLICY: MigrationPolicy = "group.consumer.migration.policy"
        .default("bidirectional").any_case().read_only();

    /// The smallest value that a group may set for `consumer.session.timeout.ms`, in milliseconds.
    GROUP_CONSUMER_MIN_SESSION_TIMEOUT_MS: i32 = "group.consumer.min.session.timeout.ms".default("45000").read_only();

    /// The largest value that a group may set for `consumer.session.timeout.ms`, in milliseconds.
    GROUP_CONSUMER_MAX_SESSION_TIMEOUT_MS: i32 = "group.consumer.max.session.timeout.ms".default("60000").read_only();

    /// The smallest value that a group may set for `consumer.heartbeat.interval.ms`, in milliseconds.
    GROUP_CONSUMER_MIN_HEARTBEAT_INTERVAL_MS: i32 = "group.consumer.min.heartbeat.interval.ms"
        .default("5000").read_only();

    /// The largest value that a group may set for `consumer.heartbeat.interval.ms`, in milliseconds.
    GROUP_CONSUMER_MAX_HEARTBEAT_INTERVAL_MS: i32 = "group.consumer.max.heartbeat.interval.ms"
        .default("15000").read_only();

    /// The smallest value that a group may set for `consumer.assignment.interval.ms`, in milliseconds.
    GROUP_CONSUMER_MIN_ASSIGNMENT_INTERVAL_MS: i32 = "group.consumer.min.assignment.interval.ms"
        .default("0").read_only();

    /// The largest value that a group may set for `consumer.assignment.interval.ms`, in milliseconds.
    GROUP_CONSUMER_MAX_ASSIGNMENT_INTERVAL_MS: i32 = "group.consumer.max.assignment.interval.ms"
        .default("15000").read_only();

    /// Largest metadata of a committed offset.
    OFFSET_METADATA_MAX_BYTES: i32 = "offset.metadata.max.bytes".default("4096").read_only();

    /// How long to keep committed offsets. In an empty group, the time counts from when the last member left, or from
    /// the commit if that is later. In a group with members, an offset expires only if no member subscribes to its
    /// topic, and the time counts from the commit.
    OFFSETS_RETENTION_MINUTES: i32 = "offsets.retention.minutes".default("10080").read_only();

    /// How often to look for expired offsets.
    OFFSETS_RETENTION_CHECK_INTERVAL_MS: i64 = "offsets.retention.check.interval.ms".default("600000").read_only();
}
