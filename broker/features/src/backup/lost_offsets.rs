//! Gives recovered partitions of `__consumer_offsets` the offsets that only the backup has. The next backup would drop them.

use std::collections::BTreeSet;

use futures_util::stream::{self, StreamExt as _};
use highwater_client::admin::CommittedOffset;
use highwater_core::controller::restore::Step;
use highwater_core::group::SavedGroup;
use highwater_core::internal_topics::OFFSETS_TOPIC;
use highwater_core::rejection::Rejection;
use highwater_node::bucket::BucketError;
use highwater_node::tiering::RestorePoint;
use highwater_protocol::ids::PartitionId;
use tokio::time::timeout;

use super::limits::{COORDINATOR_REQUESTS, COORDINATOR_WAIT};
use super::make_step;
use super::objects::Index;
use super::report::{Report, time};
use super::service::Backups;

/// The backed-up groups of the `__consumer_offsets` partitions that are about to be recovered.
pub struct LostOffsets {
    /// The groups in the backup, or why they could not be read. A failing bucket does not block the recovery.
    groups: Result<Vec<SavedGroup>, String>,
    read_at: i64,
}

impl LostOffsets {
    /// Reads from the backup the groups that these partitions coordinate. Call it before the recovery: once the
    /// partitions have leaders, the next backup replaces these groups.
    pub async fn read(backups: &Backups, partitions: &[PartitionId]) -> Self {
        let groups = match timeout(COORDINATOR_WAIT, saved_groups(backups, partitions)).await {
            Ok(groups) => groups.map_err(|error| error.to_string()),
            Err(_) => Err("the bucket does not answer".to_owned()),
        };
        Self { groups, read_at: backups.cluster.clock().wall.0 }
    }

    /// Commits the backed-up offsets that the recovered groups lack. Groups for which that fails are reported in a
    /// lasting health finding.
    pub async fn put_back(self, backups: &Backups) {
        let left: Vec<String> = match self.groups {
            Ok(groups) => {
                let commits = stream::iter(groups).map(|group| async move {
                    let id = group.id.clone();
                    commit_missing(backups, group).await.is_none().then_some(id)
                });
                commits.buffered(COORDINATOR_REQUESTS).filter_map(std::future::ready).collect().await
            }
            Err(reason) => vec![format!("all of the recovered partitions ({reason})")],
        };

        let message = format!(
            "After a recovery of {OFFSETS_TOPIC}, these groups may lack offsets that the backup of {} has. Check their \
             positions with `highwater group lag`",
            time(self.read_at)
        );
        let mut report = Report::default();
        report.warn_until_dismissed("lost_offsets", &message, left);
        if !report.findings.is_empty()
            && let Err(Rejection { message: reason, .. }) =
                make_step(backups, Step::keep_findings(report.findings)).await
        {
            tracing::warn!(reason, "failed to keep the finding that recovered groups may lack offsets");
        }
    }
}

async fn saved_groups(backups: &Backups, partitions: &[PartitionId]) -> Result<Vec<SavedGroup>, BucketError> {
    let image = backups.cluster.image();
    let topic_id = image.topic(OFFSETS_TOPIC).map(|topic| topic.id);
    let lost: BTreeSet<i32> =
        partitions.iter().filter(|(id, _)| Some(*id) == topic_id).map(|(_, index)| *index).collect();
    if lost.is_empty() {
        return Ok(Vec::new());
    }
    let Some(bucket) = backups.buckets.current() else { return Ok(Vec::new()) };

    let index = Index::list(&*bucket, image.cluster_id).await?;
    let saved = index.groups(&*bucket, RestorePoint::default()).await?.unwrap_or_default();
    let coordinators = (0..).zip(saved.coordinators).filter(|(partition, _)| lost.contains(partition));
    Ok(coordinators.flat_map(|(_, coordinator)| coordinator.groups).collect())
}

/// Commits a group's backed-up offsets for the partitions in which it has none. Existing offsets stay, because they may
/// be newer than the backup. Returns `None` if the group may still lack offsets.
async fn commit_missing(backups: &Backups, group: SavedGroup) -> Option<()> {
    if group.share_origin.is_some() {
        return None;
    }
    let admin = backups.cluster.own_client().await.ok()?.admin();
    let committed = admin.group_offsets(&group.id).await.ok()?;
    let partitions = committed.into_iter().map(|offset| (offset.topic, offset.partition));
    let with_offset: BTreeSet<(String, i32)> = partitions.collect();

    let image = backups.cluster.image();
    let mut missing = Vec::new();
    for saved in group.offsets {
        let has_partition = image.partition(saved.topic_uuid(), saved.partition).is_some();
        if has_partition && !with_offset.contains(&(saved.topic.clone(), saved.partition)) {
            missing.push(CommittedOffset { topic: saved.topic, partition: saved.partition, offset: saved.offset });
        }
    }
    if missing.is_empty() {
        return Some(());
    }
    admin.alter_group_offsets(&group.id, &missing).await.ok()
}
