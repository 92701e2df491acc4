//! Settings of streams groups. They have no effect, but are checked as Kafka checks them.

/// The settings of a broker.
pub mod broker {
    crate::settings! {
        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS: i32 = "group.streams.assignment.interval.ms".default("1000");

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_ASSIGNORS: Vec<String> = "group.streams.assignors".default("sticky").read_only();

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_HEARTBEAT_INTERVAL_MS: i32 = "group.streams.heartbeat.interval.ms".default("5000").read_only();

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS: i32 = "group.streams.initial.rebalance.delay.ms"
            .default("3000").read_only();

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_MAX_ASSIGNMENT_INTERVAL_MS: i32 = "group.streams.max.assignment.interval.ms"
            .default("15000").read_only();

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_MAX_HEARTBEAT_INTERVAL_MS: i32 = "group.streams.max.heartbeat.interval.ms"
            .default("15000").read_only();

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_MAX_SESSION_TIMEOUT_MS: i32 = "group.streams.max.session.timeout.ms".default("60000").read_only();

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_MAX_SIZE: i32 = "group.streams.max.size".default("2147483647").read_only();

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_MAX_STANDBY_REPLICAS: i32 = "group.streams.max.standby.replicas".default("2").read_only();

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_MIN_ASSIGNMENT_INTERVAL_MS: i32 = "group.streams.min.assignment.interval.ms"
            .default("0").read_only();

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_MIN_HEARTBEAT_INTERVAL_MS: i32 = "group.streams.min.heartbeat.interval.ms"
            .default("5000").read_only();

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_MIN_SESSION_TIMEOUT_MS: i32 = "group.streams.min.session.timeout.ms".default("45000").read_only();

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_NUM_STANDBY_REPLICAS: i32 = "group.streams.num.standby.replicas".default("0").read_only();

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_RACK_AWARE_ASSIGNMENT_TAGS: Vec<String> = "group.streams.rack.aware.assignment.tags"
            .default("").read_only();

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_SESSION_TIMEOUT_MS: i32 = "group.streams.session.timeout.ms".default("45000").read_only();

        /// Has no effect: streams groups are not supported yet.
        GROUP_STREAMS_TOPOLOGY_DESCRIPTION_PLUGIN_CLASS: Option<String> =
            "group.streams.topology.description.plugin.class"
            .class().read_only();
    }
}

/// The settings of a single group.
pub mod group {
    use super::broker::*;

    crate::settings! {
        /// Has no effect: streams groups are not supported yet.
        STREAMS_ASSIGNMENT_INTERVAL_MS: i32 = "streams.assignment.interval.ms"
            .overrides(GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS)
            .within(GROUP_STREAMS_MIN_ASSIGNMENT_INTERVAL_MS, GROUP_STREAMS_MAX_ASSIGNMENT_INTERVAL_MS);

        /// Has no effect: streams groups are not supported yet.
        STREAMS_ASSIGNOR_NAME: String = "streams.assignor.name".overrides(GROUP_STREAMS_ASSIGNORS);

        /// Has no effect: streams groups are not supported yet.
        STREAMS_HEARTBEAT_INTERVAL_MS: i32 = "streams.heartbeat.interval.ms"
            .overrides(GROUP_STREAMS_HEARTBEAT_INTERVAL_MS)
            .within(GROUP_STREAMS_MIN_HEARTBEAT_INTERVAL_MS, GROUP_STREAMS_MAX_HEARTBEAT_INTERVAL_MS);

        /// Has no effect: streams groups are not supported yet.
        STREAMS_INITIAL_REBALANCE_DELAY_MS: i32 = "streams.initial.rebalance.delay.ms"
            .overrides(GROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS);

        /// Has no effect: streams groups are not supported yet.
        STREAMS_NUM_STANDBY_REPLICAS: i32 = "streams.num.standby.replicas"
            .overrides(GROUP_STREAMS_NUM_STANDBY_REPLICAS).up_to(GROUP_STREAMS_MAX_STANDBY_REPLICAS);

        /// Has no effect: streams groups are not supported yet.
        STREAMS_RACK_AWARE_ASSIGNMENT_TAGS: Vec<String> = "streams.rack.aware.assignment.tags"
            .overrides(GROUP_STREAMS_RACK_AWARE_ASSIGNMENT_TAGS);

        /// Has no effect: streams groups are not supported yet.
        STREAMS_SESSION_TIMEOUT_MS: i32 = "streams.session.timeout.ms"
            .overrides(GROUP_STREAMS_SESSION_TIMEOUT_MS)
            .within(GROUP_STREAMS_MIN_SESSION_TIMEOUT_MS, GROUP_STREAMS_MAX_SESSION_TIMEOUT_MS);
    }
}
