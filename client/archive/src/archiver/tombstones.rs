//! Notices that compaction may have removed tombstones before they were archived.

use std::time::{Duration, SystemTime};

use highwater_client::ConsumerBatch;
use highwater_client::admin::ConfigResource;
use highwater_common::units::human_duration;

use crate::reader::Source;

/// How long a compacted topic keeps tombstones.
#[derive(Clone, Copy)]
pub(super) struct TombstoneRetention(Duration);

impl TombstoneRetention {
    /// Returns `None` if the topic is not compacted, or if this user may not read its settings.
    pub(super) async fn of(source: &Source) -> Option<Self> {
        let topic = ConfigResource::Topic(source.topic.clone());
        let settings = source.client.admin().describe_configs(&topic, None, false).await.ok()?;
        let value = |name: &str| settings.iter().find(|setting| setting.name == name)?.value.as_deref();
        let retention = Duration::from_millis(value("delete.retention.ms")?.parse().ok()?);
        value("cleanup.policy")?.contains("compact").then_some(Self(retention))
    }

    /// Returns a warning if a batch is older than that.
    pub(super) fn warning(self, batch: &ConsumerBatch) -> Option<String> {
        let written = Duration::from_millis(batch.iter().next()?.timestamp.try_into().ok()?);
        let age = SystemTime::UNIX_EPOCH.elapsed().ok()?.checked_sub(written).filter(|age| *age > self.0)?;
        Some(format!(
            "{} is compacted, and the archive is {} behind, which is more than its delete.retention.ms of {}: the table may lack \
             tombstones, and so keep keys that were deleted. Raise that setting, or archive more often",
            batch.topic(),
            human_duration(age),
            human_duration(self.0)
        ))
    }
}
