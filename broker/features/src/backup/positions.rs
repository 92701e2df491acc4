//! Gives a deleted topic its groups back when it is restored under its old name, and keeps subscriptions from pushing records again.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::controller::backup::SavedTopic;
use highwater_core::controller::image::Image;
use highwater_core::controller::requests;
use highwater_core::controller::subscriptions::Subscription;
use highwater_core::group::{SavedGroup, SavedOffset};
use highwater_core::queue::Origin;
use highwater_node::bucket::BucketError;
use highwater_node::tiering::RestorePoint;
use uuid::Uuid;

use super::groups::{self, Occasion};
use super::last_backup::{LastBackupObject, last_backup_key};
use super::objects::{Index, read};
use super::partitions::{Survey, TopicSource};
use super::report::Report;
use super::{Rejection, Restore, change_cluster};

/// The longest time between a topic's last backup and its deletion. A backup that is further away belongs to an earlier
/// attempt to delete the topic.
const LAST_BACKUP_AGE_MS: u64 = 120_000;

/// Where the groups of a restored topic continue. The default is that of a topic without groups.
#[derive(Default)]
pub(super) struct Positions {
    consumers: Vec<SavedGroup>,
    pub(super) queues: Vec<SavedGroup>,
    /// The push subscriptions whose saved state shows exactly which records they have pushed, so that they repeat none.
    exact_subscriptions: BTreeSet<String>,
}

impl Restore {
    /// Reads the last backup that was made when a topic was deleted. Returns an empty object if there is none.
    pub(super) async fn last_backup(
        &self,
        source: &TopicSource,
        deleted_at: Option<i64>,
    ) -> Result<LastBackupObject, BucketError> {
        let Some(deleted_at) = deleted_at else { return Ok(LastBackupObject::default()) };
        for &cluster_id in &source.cluster_ids {
            match read::<LastBackupObject>(&*self.bucket, last_backup_key(cluster_id, source.topic_id)).await {
                Ok(last) if last.saved_at.abs_diff(deleted_at) <= LAST_BACKUP_AGE_MS => return Ok(last),
                Ok(_) | Err(BucketError::NotFound(_) | BucketError::Damaged(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(LastBackupObject::default())
    }

    /// Returns the positions that groups had when a topic was deleted, for the topic `new` that replaces it. If the
    /// last backup lacks some groups, their positions come from the regular backup before the deletion.
    pub(super) async fn positions(
        &self,
        source: &TopicSource,
        last: LastBackupObject,
        deleted_at: i64,
        new: &SavedTopic,
        report: &mut Report,
    ) -> Result<Positions, BucketError> {
        let mut saved = Vec::new();
        if !last.has_all_groups {
            let message = "The deletion had no complete last backup, so the newest records may be missing. Groups get the offsets \
                           of the backup before it, if any, and may read records again";
            report.warn("old_groups", message);
            saved = self.groups_before(source, deleted_at).await?;
        }
        let by_id = saved.into_iter().chain(last.groups).map(|group| (group.id.clone(), group));
        let mut by_id: BTreeMap<String, SavedGroup> = by_id.collect();
        for group in by_id.values_mut() {
            group.offsets.retain(|saved| saved.topic_uuid() == source.topic_id && saved.offset >= 0);
        }

        let mut positions = Positions::default();
        for subscription in subscriptions_of(&self.backups.cluster.image(), &new.name) {
            let offsets = by_id.remove(&subscription.name).map(|group| group.offsets).unwrap_or_default();
            if last.has_all_groups && offsets.iter().all(|saved| saved.queue.is_some()) {
                positions.exact_subscriptions.insert(subscription.name.clone());
            }
            positions.queues.push(with_starts(&subscription, offsets, source.topic_id, new));
        }
        for group in by_id.into_values().filter(|group| !group.offsets.is_empty()) {
            match group.share_origin {
                None => positions.consumers.push(group),
                // It is deleted, or no longer has the topic.
                Some(origin) if origin == i32::from(Origin::Subscription) => {}
                Some(_) => positions.queues.push(group),
            }
        }

        for saved in positions.consumers.iter_mut().chain(&mut positions.queues).flat_map(|group| &mut group.offsets) {
            saved.topic_id.clone_from(&new.id);
        }
        Ok(positions)
    }

    async fn groups_before(&self, source: &TopicSource, deleted_at: i64) -> Result<Vec<SavedGroup>, BucketError> {
        let point = RestorePoint { at_ms: Some(deleted_at), history: None };
        for &cluster_id in &source.cluster_ids {
            match Index::list(&*self.bucket, cluster_id).await?.groups(&*self.bucket, point).await {
                Ok(Some(saved)) => return Ok(saved.into_groups()),
                Ok(None) | Err(BucketError::Damaged(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(Vec::new())
    }

    /// Sets the offsets of consumer groups, and pauses the subscriptions that might repeat records. Both happen before
    /// the restored topic exists, or a consumer would find that it has no offset. Share groups need their topic, so the
    /// leaders of its partitions restore them later.
    pub(super) async fn prepare_readers(
        &self,
        positions: Positions,
        survey: &Survey,
        topic: &str,
        report: &mut Report,
    ) -> Result<(), Rejection> {
        let consumers = groups::fit(positions.consumers, survey, report);
        let resumed = consumers.iter().chain(&positions.queues).map(|group| group.id.clone());
        report.warn_about("groups", "These groups and subscriptions get their positions back", resumed);
        self.report_running_members(&consumers, report).await;

        let mut unsure = subscriptions_of(&self.backups.cluster.image(), topic);
        unsure.retain(|subscription| !positions.exact_subscriptions.contains(&subscription.name));
        let message = "These subscriptions might push records again, and are paused. `highwater subscription replay` chooses where one \
                       continues, and `highwater subscription resume` starts it";
        report.warn_about("subscriptions", message, unsure.iter().map(|subscription| subscription.name.clone()));
        if self.is_dry_run {
            return Ok(());
        }

        if !positions.queues.is_empty() {
            groups::with_offsets_topic(&self.backups.cluster).await?;
        }
        let taken = self.set_groups(consumers, Occasion::DeletedTopic).await?;
        report.warn_about(
            "groups_taken",
            "These did not get their offsets, because a group of another type has their id",
            taken,
        );
        for subscription in unsure {
            if subscription.is_paused_on_purpose() {
                continue;
            }
            let paused = subscription.with_paused(true);
            change_cluster(&self.backups, requests::PutSubscription(Box::new(paused))).await?;
        }
        Ok(())
    }
}

fn subscriptions_of(image: &Image, topic: &str) -> Vec<Subscription> {
    image
        .subscriptions()
        .filter(|subscription| subscription.topics.iter().any(|name| name == topic))
        .map(|subscription| Subscription::clone(subscription))
        .collect()
}

/// Returns a subscription's share group with a position in every partition of the restored topic `new`. Partitions
/// without a saved position in `begun` get the subscription's start offset, which is stored under the topic's `old_id`.
fn with_starts(subscription: &Subscription, begun: Vec<SavedOffset>, old_id: Uuid, new: &SavedTopic) -> SavedGroup {
    let mut begun: BTreeMap<i32, SavedOffset> = begun.into_iter().map(|saved| (saved.partition, saved)).collect();
    let mut offsets = Vec::new();
    for partition in 0..new.partitions.cast_signed() {
        let start = SavedOffset {
            topic: new.name.clone(),
            partition,
            offset: subscription.start(old_id, partition),
            ..SavedOffset::default()
        };
        offsets.push(begun.remove(&partition).unwrap_or(start));
    }
    SavedGroup { id: subscription.name.clone(), share_origin: Some(Origin::Subscription.into()), offsets }
}
