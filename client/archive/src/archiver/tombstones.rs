//! Notices that compaction may have removed tombstones before they were archived.

use std::time::{Duration, SystemTime};

use highwater_client::admin::ConfigResource;
use highwater_common::units::human_duration;
use highwater_iceberg::{Offsets, Outcome, Table};

use super::{Archiver, TABLE};
use crate::error::Result;
use crate::reader::{Ends, Source};

/// The property with the last time at which the table may have missed tombstones.
pub(crate) const MISSED_TOMBSTONES: &str = "highwater.missed-tombstones";

impl Archiver<'_> {
    /// Records in a table property that tombstones may have been missed, if some offsets had no record and the archiver
    /// was behind for longer than the topic retains tombstones.
    pub(super) async fn note_missed_tombstones(
        &mut self,
        from: &Offsets,
        to: &Offsets,
        records: u64,
        caught_up: SystemTime,
    ) -> Result<Outcome> {
        let ends = Ends(to.next.iter().map(|(partition, position)| (*partition, position.offset)).collect());
        let has_holes = ends.left_after(from) > records;
        let behind = caught_up.elapsed().unwrap_or_default();
        if !has_holes || tombstone_retention(self.source).await.is_none_or(|retention| behind <= retention) {
            return Ok(Outcome::Committed);
        }

        let now = format!("{:.0}", jiff::Timestamp::now());
        self.source.retry.run(TABLE, async || self.table.set_property(MISSED_TOMBSTONES, &now).await).await
    }
}

pub(super) fn snapshot_time(table: &Table) -> Option<SystemTime> {
    SystemTime::UNIX_EPOCH.checked_add(Duration::from_millis(table.snapshot_ms()?.try_into().ok()?))
}

/// Warns if a compacted topic has new records, and the table's last commit is older than the topic's tombstone
/// retention. The records' timestamps cannot reveal this, because those that survive compaction may all be recent.
pub async fn warn_about_tombstones(source: &Source, table: &Table, ends: &Ends) {
    let Some(age) = age(table, ends) else { return };
    if let Some(retention) = tombstone_retention(source).await
        && age > retention
    {
        source.retry.say(&format!(
            "{} is compacted, and the table is {} old, which is more than its delete.retention.ms of {}: the table may lack \
             tombstones, and so keep keys that were deleted. Raise that setting, or archive more often",
            source.topic,
            human_duration(age),
            human_duration(retention)
        ));
    }
}

/// Returns the time since the table's last commit, if the topic has newer records. Returns `None` for a new table,
/// which has no older value that a missed tombstone could delete.
fn age(table: &Table, ends: &Ends) -> Option<Duration> {
    if ends.left_after(table.offsets()?) == 0 {
        return None;
    }
    snapshot_time(table)?.elapsed().ok()
}

/// Returns how long the topic retains tombstones, or `None` if it is not compacted or this user may not read its
/// settings.
pub async fn tombstone_retention(source: &Source) -> Option<Duration> {
    let topic = ConfigResource::Topic(source.topic.clone());
    let settings = source.client.admin().describe_configs(&topic, None, false).await.ok()?;
    let value = |name: &str| settings.iter().find(|setting| setting.name == name)?.value.as_deref();
    let retention = Duration::from_millis(value("delete.retention.ms")?.parse().ok()?);
    value("cleanup.policy")?.contains("compact").then_some(retention)
}
