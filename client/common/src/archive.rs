//! The consumer group of an archive, by which the console and the metrics find its lag.

/// The alerts and the console know the groups that begin with this.
pub const GROUP_PREFIX: &str = "highwater-archive";

/// Returns the group of the archivers that write a topic to the table with this UUID. No application and no other table has it.
pub fn group_of(prefix: &str, topic: &str, table_uuid: &str) -> String {
    format!("{prefix}.{topic}.{table_uuid:.8}")
}
