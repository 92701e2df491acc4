//! Broker settings that are the default of a topic setting, but differ from it in type, unit or default. All other
//! such defaults are declared as `synonyms` of their topic setting.

crate::settings! {
    /// Default for the topic setting `retention.ms`.
    LOG_RETENTION_MS: Option<i64> = "log.retention.ms";

    /// Default for the topic setting `retention.ms`, in minutes.
    LOG_RETENTION_MINUTES: Option<i32> = "log.retention.minutes".read_only();

    /// Default for the topic setting `retention.ms`, in hours.
    LOG_RETENTION_HOURS: i32 = "log.retention.hours".default("168").read_only();

    /// Default for the topic setting `segment.ms`.
    LOG_ROLL_MS: Option<i64> = "log.roll.ms".at_least(1);

    /// Default for the topic setting `segment.ms`, in hours.
    LOG_ROLL_HOURS: i32 = "log.roll.hours".default("168").read_only();
}
