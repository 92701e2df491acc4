//! Notices that compaction may have removed tombstones before they were archived.

use std::time::{Duration, SystemTime};

use highwater_client::admin::ConfigResource;
use highwater_common::units::human_duration;
use highwater_iceberg::Table;

use crate::reader::{Ends, Source};

/// Warns if a compacted topic has new records, and the table is older than the time for which it keeps tombstones. The records
/// cannot tell: those that compaction leaves may all be young.
pub async fn warn_about_tombstones(source: &Source, table: &Table, ends: &Ends) {
    let Some(age) = age(table, ends) else { return };
    if let Some(retention) = tombstone_retention(source).await.filter(|retention| age > *retention) {
        source.patience.say(&format!(
            "{} is compacted, and the table is {} old, which is more than its delete.retention.ms of {}: the table may lack \
             tombstones, and so keep keys that were deleted. Raise that setting, or archive more often",
            source.topic,
            human_duration(age),
            human_duration(retention)
        ));
    }
}

/// A table that begins now has no older value that a tombstone could delete.
fn age(table: &Table, ends: &Ends) -> Option<Duration> {
    table.offsets().filter(|offsets| ends.left_after(offsets) > 0)?;
    SystemTime::UNIX_EPOCH.elapsed().ok()?.checked_sub(Duration::from_millis(table.snapshot_ms()?.try_into().ok()?))
}

/// Returns `None` if the topic is not compacted, or if this user may not read its settings.
async fn tombstone_retention(source: &Source) -> Option<Duration> {
    let topic = ConfigResource::Topic(source.topic.clone());
    let settings = source.client.admin().describe_configs(&topic, None, false).await.ok()?;
    let value = |name: &str| settings.iter().find(|setting| setting.name == name)?.value.as_deref();
    let retention = Duration::from_millis(value("delete.retention.ms")?.parse().ok()?);
    value("cleanup.policy")?.contains("compact").then_some(retention)
}
