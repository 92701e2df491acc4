//! Restores single partitions in their place, for `partition recover`.

use std::sync::Arc;

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use highwater_core::controller::requests;
use highwater_core::controller::restore::Step;
use highwater_node::bucket::BucketError;
use highwater_node::tiering::{Contents, Folder, Holder, RestorePlan, RestorePoint, read_owner};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::restore_backup_response::BackedUpEnd;
use uuid::Uuid;

use super::limits::RESTORE_REQUESTS;
use super::{Rejection, Restore, bucket_failed};

impl Restore {
    /// Returns the end offset of the backup of each partition of a topic. Partitions that cannot be restored in place
    /// are left out.
    pub async fn ends(&self, name: &str) -> Result<Vec<BackedUpEnd>, Rejection> {
        let image = self.backups.cluster.image();
        let topic = image.topic(name).ok_or_else(no_topic)?;
        let partitions: Vec<i32> = topic.partitions.iter().map(|partition| partition.index).collect();
        let ends = stream::iter(partitions).map(|partition| self.end(self.own_folder((topic.id, partition))));
        let ends: Vec<_> = ends.buffered(RESTORE_REQUESTS).try_collect().await.map_err(bucket_failed)?;
        let ends: Vec<_> = ends.into_iter().flatten().collect();
        if ends.is_empty() && image.bucket.owner.is_some() {
            self.check_folder_exists().await?;
        }
        Ok(ends)
    }

    /// Stores the restore plan of a partition in the bucket. Returns the controller request that makes the replica
    /// `raft_id` carry out the plan.
    pub async fn prepare_partition(&self, id: (Uuid, i32), raft_id: u64) -> Result<requests::Restore, Rejection> {
        let image = self.backups.cluster.image();
        self.wait_for_own_folder().await?;
        let folder = self.own_folder(id);
        let name = &image.topic_by_id(folder.topic_id).ok_or_else(no_topic)?.name;
        let Some(plan) = self.plan_in_place(folder).await.map_err(bucket_failed)? else {
            let message = format!(
                "the bucket has no backup of {name}-{}: see `highwater partition recover --dry-run`",
                folder.partition
            );
            return Err(Rejection::new(ErrorCode::ResourceNotFound, message));
        };

        // It needs no pin: only the partition's own leader deletes there, and not before it is restored.
        plan.save(&*self.bucket, folder).await.map_err(bucket_failed)?;
        let step = Step::partition(id, raft_id, plan.beginning(image.is_tiered(name)));
        Ok(requests::Restore(Box::new(step), Arc::clone(self.backups.cluster.node().static_config())))
    }

    /// Fails if the bucket lacks this cluster's `owner` object, so that an unmounted folder is not mistaken for a
    /// bucket without a backup.
    async fn check_folder_exists(&self) -> Result<(), Rejection> {
        if read_owner(&*self.bucket, self.backups.cluster.image().cluster_id).await.map_err(bucket_failed)?.is_some() {
            return Ok(());
        }
        let message = format!(
            "{} lacks this cluster's object `owner`, so it is not mounted or is another bucket",
            self.bucket.url()
        );
        Err(Rejection::new(ErrorCode::KafkaStorageError, message))
    }

    async fn end(&self, folder: Folder) -> Result<Option<BackedUpEnd>, BucketError> {
        let Some(plan) = self.plan_in_place(folder).await? else { return Ok(None) };
        let is_whole = plan.missing().is_empty();
        Ok(Some(BackedUpEnd { partition: folder.partition, end_offset: plan.next_offset().0, is_whole }))
    }

    async fn plan_in_place(&self, folder: Folder) -> Result<Option<RestorePlan>, BucketError> {
        // A mirror could not continue such records. It copies them from its source again.
        let image = self.backups.cluster.image();
        let mirrored = image.topic_by_id(folder.topic_id).and_then(|topic| image.mirrors.topic(&topic.name));
        if mirrored.is_some_and(|topic| topic.is_copied()) {
            return Ok(None);
        }

        // Between histories, the operator chooses.
        let contents = Contents::list(&*self.bucket, folder).await?;
        let newest = contents.manifests.last();
        if contents.holds.iter().any(|(name, holder)| Some(name) == newest && matches!(holder, Holder::History(_))) {
            return Ok(None);
        }

        let plan = RestorePlan::find(&*self.bucket, &contents, RestorePoint::default()).await?;
        let Some(mut plan) = plan.filter(|plan| plan.next_offset().0 > 0) else { return Ok(None) };
        plan.check_objects(&*self.bucket, folder).await?;
        Ok(Some(plan))
    }

    fn own_folder(&self, (topic_id, partition): (Uuid, i32)) -> Folder {
        Folder { cluster_id: self.backups.cluster.image().cluster_id, topic_id, partition }
    }
}

fn no_topic() -> Rejection {
    Rejection::new(ErrorCode::UnknownTopicOrPartition, "the topic does not exist".to_owned())
}
