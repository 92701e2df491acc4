//! The consumer group of an archive, by which the console and the metrics find its lag.

const GROUP_PREFIX: &str = "highwater-archive.";

/// Returns the group of the archivers that write a topic to the table with this UUID.
pub fn group_of(topic: &str, table_uuid: &str) -> String {
    format!("{GROUP_PREFIX}{topic}.{table_uuid:.8}")
}

/// Whether a group is that of an archive.
pub fn is_archive_group(group: &str) -> bool {
    group.starts_with(GROUP_PREFIX)
}
