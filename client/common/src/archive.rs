//! The consumer group of an archive, by which the console and the metrics find its lag.

/// The default prefix of the archivers' consumer group ids. The alerts and the console recognize archiver groups by it.
pub const GROUP_PREFIX: &str = "highwater-archive";

/// Returns the consumer group id of the archivers that write a topic to the table with this UUID. The id is unique to
/// that table, and no application uses it.
pub fn group_of(prefix: &str, topic: &str, table_uuid: &str) -> String {
    format!("{prefix}.{topic}.{table_uuid:.8}")
}
