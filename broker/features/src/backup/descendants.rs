//! Finds newer records in the clusters that were restored from a cluster, or from one of its origins. Clients may have moved to
//! such a cluster although it has never taken over.

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use highwater_node::bucket::BucketError;
use highwater_node::tiering::{Contents, Folder, RestorePlan, SavedManifest};
use uuid::Uuid;

use super::Restore;
use super::limits::RESTORE_REQUESTS;
use super::objects::newest_state;

impl Restore {
    /// Finds the partitions that have newer records in other clusters restored from `source` or its `origins`, and
    /// returns the cluster id and topic name of each. With `topic_id`, only that topic is checked.
    pub(super) async fn newer_in_descendants(
        &self,
        source: Uuid,
        origins: &[Uuid],
        topic_id: Option<Uuid>,
    ) -> Result<Vec<String>, BucketError> {
        let family = [&[source], origins].concat();
        let mut partitions = Vec::new();
        for cluster_id in self.cluster_ids().await? {
            if family.contains(&cluster_id) || cluster_id == self.backups.cluster.image().cluster_id {
                continue;
            }
            // A backup that cannot be read is no better choice.
            let Ok(Some(backup)) = newest_state(&*self.bucket, cluster_id).await else { continue };
            if !backup.state.origins().iter().any(|origin| family.contains(origin)) {
                continue;
            }
            for topic in backup.state.topics.iter().filter(|topic| topic_id.is_none_or(|id| id == topic.uuid())) {
                for partition in 0..topic.partitions.cast_signed() {
                    let folder = Folder { cluster_id, topic_id: topic.uuid(), partition };
                    partitions.push((format!("cluster {cluster_id}: {}", topic.name), folder));
                }
            }
        }

        let comparisons = stream::iter(partitions).map(|(name, folder)| async move {
            self.has_gone_on(folder, source).await.map(|is_newer| is_newer.then_some(name))
        });
        let newer: Vec<_> = comparisons.buffered(RESTORE_REQUESTS).try_collect().await?;
        Ok(newer.into_iter().flatten().collect())
    }

    /// Whether the newest backup in a restored partition's `folder` ends after the offset at which the partition was
    /// restored, or after its backup in the cluster `source`.
    async fn has_gone_on(&self, folder: Folder, source: Uuid) -> Result<bool, BucketError> {
        let Some(end) = self.newest_end(folder).await? else { return Ok(false) };
        let restored_end = RestorePlan::load_if_any(&*self.bucket, folder).await?.map(|plan| plan.next_offset().0);
        let source_end = self.newest_end(Folder { cluster_id: source, ..folder }).await?;
        let shared_end = restored_end.into_iter().chain(source_end).min();
        Ok(end > shared_end.unwrap_or(0))
    }

    async fn newest_end(&self, folder: Folder) -> Result<Option<i64>, BucketError> {
        let Some(name) = Contents::list(&*self.bucket, folder).await?.manifests.pop_last() else { return Ok(None) };
        Ok(SavedManifest::read(&*self.bucket, folder, name).await?.map(|saved| saved.next_offset))
    }
}
