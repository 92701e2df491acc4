//! Finds what the bucket has of each partition, and leaves the plans for the leaders that will restore them.

use std::collections::BTreeMap;
use std::ops::Range;

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use highwater_common::wording::ranges;
use highwater_core::config::topic::TopicConfig;
use highwater_core::controller::backup::SavedTopic;
use highwater_core::controller::bucket::Beginning;
use highwater_core::controller::image::Image;
use highwater_core::group::SavedGroup;
use highwater_node::bucket::BucketError;
use highwater_node::tiering::{Contents, Folder, Holder, RestorePlan, RestorePoint};
use highwater_protocol::ids::{Offset, PartitionId};
use uuid::Uuid;

use super::earlier_records::{self, EarlierBackup};
use super::limits::{RESTORE_REQUESTS, SEARCHED_MANIFESTS, SEARCHED_MANIFESTS_EACH};
use super::report::{Report, ReportedTopic};
use super::{Rejection, Restore, bucket_failed};

/// Where in the bucket a restore finds the records of a topic.
pub(super) struct TopicSource {
    /// The clusters whose folders may have the topic's records. For each partition, the first cluster that has a backup
    /// is used.
    pub(super) cluster_ids: Vec<Uuid>,
    pub(super) topic_id: Uuid,
    /// The share groups that are restored with the topic. Their offsets are sorted by partition.
    pub(super) queues: Vec<SavedGroup>,
}

impl TopicSource {
    /// Returns the state of each share group in one partition, limited to the restored offsets, which are those below
    /// `end`.
    fn queues_of(&self, partition: i32, end: i64) -> Vec<SavedGroup> {
        let mut queues = Vec::new();
        for group in &self.queues {
            let Ok(position) = group.offsets.binary_search_by_key(&partition, |saved| saved.partition) else {
                continue;
            };
            let mut saved = group.offsets[position].clone();
            saved.offset = saved.offset.min(end);
            if let Some(queue) = &mut saved.queue {
                queue.end_at(end);
            }
            queues.push(SavedGroup { id: group.id.clone(), share_origin: group.share_origin, offsets: vec![saved] });
        }
        queues
    }
}

/// The backups that a restore has found for each partition of its topics, by the ids that the restored topics get.
pub(super) struct Survey(BTreeMap<Uuid, Vec<Option<PartitionBackup>>>);

/// A summary of the backup of one partition. The restore plan itself is not kept, because all plans together may be
/// large.
pub(super) struct PartitionBackup {
    beginning: Beginning,
    pub(super) offsets: Range<i64>,
    pub(super) saved_at: i64,
    /// The time until which the partition is known to have had no records beyond this backup. See
    /// [`RestorePlan::confirmed_until`].
    pub(super) confirmed_until: Option<i64>,
    bytes: u64,
    missing: Vec<Range<Offset>>,
    /// Whether retention deletes some of its records right after the restore.
    expires: bool,
    completeness: Completeness,
    /// Whether the backup could not be pinned, so that its own cluster may delete its objects.
    lacks_pin: bool,
    cuts_transaction: bool,
    earlier: Option<EarlierBackup>,
}

/// How much of a partition's records a restore plan covers.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Completeness {
    /// The plan covers all records up to the time of its backup.
    Whole,
    /// The plan covers only the tiered records, or only the records with which the partition was last restored.
    Part,
    Nothing,
}

impl Restore {
    /// Finds the restore plans of all partitions of these topics, and saves them unless this is a dry run. `image` has
    /// the topics as they will be after the restore.
    pub(super) async fn survey(
        &self,
        topics: &[(TopicSource, &SavedTopic)],
        image: &Image,
    ) -> Result<Survey, Rejection> {
        let mut configs: Vec<TopicConfig> = Vec::new();
        let mut partitions = Vec::new();
        for (topic_index, (_, topic)) in topics.iter().enumerate() {
            configs.push(image.topic_config(
                &topic.name,
                self.backups.cluster.node_id(),
                self.backups.cluster.node().static_config(),
            ));
            partitions.extend((0..topic.partitions.cast_signed()).map(|partition| (topic_index, partition)));
        }

        let (least, most) = SEARCHED_MANIFESTS_EACH;
        let searched_manifests = (SEARCHED_MANIFESTS / partitions.len().max(1)).clamp(least, most);
        let searches = stream::iter(partitions).map(|(topic_index, partition): (usize, i32)| {
            let (source, topic) = &topics[topic_index];
            let target = Folder { cluster_id: image.cluster_id, topic_id: topic.uuid(), partition };
            self.find(source, target, &configs[topic_index], searched_manifests)
        });
        let backups: Vec<_> = searches.buffered(RESTORE_REQUESTS).try_collect().await.map_err(bucket_failed)?;

        let mut backups = backups.into_iter();
        let mut by_topic = BTreeMap::new();
        for (_, topic) in topics {
            by_topic.insert(topic.uuid(), backups.by_ref().take(topic.partitions as usize).collect());
        }
        Ok(Survey(by_topic))
    }

    async fn find(
        &self,
        source: &TopicSource,
        target: Folder,
        config: &TopicConfig,
        searched_manifests: usize,
    ) -> Result<Option<PartitionBackup>, BucketError> {
        debug_assert_eq!(
            target.cluster_id,
            self.backups.cluster.image().cluster_id,
            "other clusters' folders get only pins"
        );

        let Some((contents, mut plan)) = self.plan(source, target.partition).await? else { return Ok(None) };
        let folder = contents.folder;
        let confirmed_until = plan.confirmed_until(&*self.bucket, &contents).await;
        let earlier =
            earlier_records::search(&*self.bucket, &contents, self.point, plan.log_start().0, searched_manifests).await;
        drop(contents);

        let mut lacks_pin = false;
        if !self.is_dry_run {
            lacks_pin = !self.pin(&plan, source, target).await?;
        }

        plan.check_objects(&*self.bucket, target).await?;
        let completeness = if plan.is_blank() {
            Completeness::Nothing
        } else if plan.is_unfinished() || !plan.is_from(folder) {
            Completeness::Part
        } else {
            Completeness::Whole
        };
        if !self.is_dry_run {
            plan.queues = source.queues_of(target.partition, plan.next_offset().0);
            plan.save(&*self.bucket, target).await?;
        }

        let now_ms = self.backups.cluster.clock().wall.0;
        let age_ms = plan.objects().first().map_or(0, |row| now_ms.saturating_sub(row.age().0));
        let is_too_old = config.retention_ms >= 0 && age_ms > config.retention_ms;
        let is_too_large = config.retention_bytes >= 0 && plan.bytes().cast_signed() > config.retention_bytes;
        Ok(Some(PartitionBackup {
            beginning: plan.beginning(config.tiering.is_enabled),
            offsets: plan.log_start().0..plan.next_offset().0,
            saved_at: plan.saved_at().0,
            confirmed_until,
            bytes: plan.bytes(),
            missing: plan.missing(),
            completeness,
            lacks_pin,
            earlier,
            cuts_transaction: plan.cuts_transaction(),
            expires: config.cleanup_policy.delete && (is_too_old || is_too_large),
        }))
    }

    /// Returns the restore plan of a partition, with the contents of the bucket folder in which it was found.
    async fn plan(&self, source: &TopicSource, partition: i32) -> Result<Option<(Contents, RestorePlan)>, BucketError> {
        let mut point = self.point;
        for &cluster_id in &source.cluster_ids {
            let folder = Folder { cluster_id, topic_id: source.topic_id, partition };
            let contents = Contents::list(&*self.bucket, folder).await?;
            if let Some(plan) = RestorePlan::find(&*self.bucket, &contents, point).await? {
                return Ok(Some((contents, plan)));
            }
            // Each cluster counts its own histories.
            point = RestorePoint { history: None, ..point };
        }
        Ok(None)
    }

    /// Pins the backup of a restore plan, so that its own cluster does not delete it. Returns whether that was
    /// possible: this cluster's credentials may have only read access to the other cluster's folder.
    async fn pin(&self, plan: &RestorePlan, source: &TopicSource, target: Folder) -> Result<bool, BucketError> {
        let keeps_id = source.topic_id == target.topic_id;
        let holder = if keeps_id { Holder::Cluster(target.cluster_id) } else { Holder::Topic(target.topic_id) };
        match plan.pin(&*self.bucket, holder).await {
            Err(BucketError::Denied(_)) => Ok(false),
            pinned => pinned,
        }
    }
}

impl Survey {
    /// Whether the bucket has no backup of any of the partitions.
    pub(super) fn is_empty(&self) -> bool {
        self.0.values().flatten().all(Option::is_none)
    }

    /// Returns the partitions whose records have to be downloaded to the nodes' disks, each with its size in bytes.
    pub(super) fn downloads(&self) -> Vec<(PartitionId, u64)> {
        let mut downloads = Vec::new();
        for (topic_id, partitions) in &self.0 {
            for (index, backup) in (0..).zip(partitions) {
                if let Some(backup) = backup
                    && backup.beginning.next_offset < backup.offsets.end
                {
                    downloads.push(((*topic_id, index), backup.bytes));
                }
            }
        }
        downloads
    }

    /// Returns where the local log of each restored partition of a topic begins.
    pub(super) fn beginnings(&self, topic_id: Uuid) -> Vec<Beginning> {
        let partitions = self.0.get(&topic_id).into_iter().flatten();
        partitions.map(|backup| backup.as_ref().map(|backup| backup.beginning).unwrap_or_default()).collect()
    }

    /// Clamps a group's offset to the offset range of a restored partition, including its end. At any other offset, a
    /// consumer would reset its position and might skip records. Returns `None` if the partition is not restored.
    pub(super) fn clamp(&self, topic_id: Uuid, partition: i32, offset: i64) -> Option<i64> {
        let partitions = self.0.get(&topic_id)?;
        match partitions.get(usize::try_from(partition).ok()?)? {
            Some(backup) => Some(offset.max(backup.offsets.start).min(backup.offsets.end)),
            None => Some(0),
        }
    }

    /// Returns the number of partitions that a restored topic has.
    pub(super) fn partition_count(&self, topic_id: Uuid) -> Option<i32> {
        i32::try_from(self.0.get(&topic_id)?.len()).ok()
    }

    /// Adds the restored topics to a report, with warnings about the records that they lack.
    pub(super) fn report(&self, cluster_id: Uuid, topics: &[SavedTopic], report: &mut Report) {
        for topic in topics {
            report.topics.push(ReportedTopic {
                cluster_id: cluster_id.as_bytes().to_vec(),
                id: topic.id.clone(),
                name: topic.name.clone(),
                partitions: topic.partitions,
                bytes: Some(self.backups(topic).map(|backup| backup.bytes).sum()),
                saved_at: self.backups(topic).map(|backup| backup.saved_at).max(),
                is_deleted: false,
                earliest: None,
            });
        }

        let without =
            self.names(topics, |backup| backup.is_none_or(|backup| backup.completeness == Completeness::Nothing));
        report.warn_until_dismissed("no_backup", "These have no backup, and come back empty", without);

        let partly =
            self.names(topics, |backup| backup.is_some_and(|backup| backup.completeness == Completeness::Part));
        let message =
            "No backup of these had finished. They come back with their tiered records, or as they were last restored";
        report.warn_until_dismissed("unfinished_backup", message, partly);

        let message = "Earlier backups have records of these that were trimmed or have expired since. To get them, restore that time, \
                       too, under another name, before remote.delete.delay.ms has passed since then";
        report.warn_about("earlier_backup", message, topics.iter().flat_map(|topic| self.earlier(topic)));

        let cut = self.names(topics, |backup| backup.is_some_and(|backup| backup.cuts_transaction));
        report.warn_about(
            "transactions",
            "The backups of these end inside a transaction, which counts as aborted",
            cut,
        );

        let unpinned = self.names(topics, |backup| backup.is_some_and(|backup| backup.lacks_pin));
        let message =
            "The backups of these cannot be pinned, so their own cluster may delete their objects while it runs";
        report.warn_about("not_pinned", message, unpinned);

        let missing = topics.iter().flat_map(|topic| self.missing(topic));
        report.warn_until_dismissed(
            "missing_objects",
            "The objects with these offsets are gone from the bucket",
            missing,
        );

        let expiring = self.names(topics, |backup| backup.is_some_and(|backup| backup.expires));
        let message = "Retention deletes the oldest records of these at once. A topic that is restored under another name keeps all; \
                       do that before a take-over. If the retention is the default of new nodes, raise it first";
        report.warn_about("retention", message, expiring);
    }

    /// Returns the partitions of a topic whose backups have finished. [`Self::report`] names the others.
    pub(super) fn finished(&self, topic: &SavedTopic) -> Vec<(i32, &PartitionBackup)> {
        let backups =
            (0..).zip(&self.0[&topic.uuid()]).filter_map(|(partition, backup)| Some((partition, backup.as_ref()?)));
        backups.filter(|(_, backup)| backup.completeness == Completeness::Whole).collect()
    }

    fn backups(&self, topic: &SavedTopic) -> impl Iterator<Item = &PartitionBackup> {
        self.0[&topic.uuid()].iter().flatten()
    }

    fn names(&self, topics: &[SavedTopic], is_true: fn(Option<&PartitionBackup>) -> bool) -> Vec<String> {
        topics.iter().filter_map(|topic| self.name(topic, is_true)).collect()
    }

    /// Formats the partitions of a topic for which `is_true` holds, as the topic's name followed by their numbers
    /// unless all match. Returns `None` if none matches.
    fn name(&self, topic: &SavedTopic, is_true: impl Fn(Option<&PartitionBackup>) -> bool) -> Option<String> {
        let partitions = &self.0[&topic.uuid()];
        let mut numbers: Vec<i32> = Vec::new();
        for (number, backup) in (0..).zip(partitions) {
            if is_true(backup.as_ref()) {
                numbers.push(number);
            }
        }

        if numbers.is_empty() {
            None
        } else if numbers.len() == partitions.len() {
            Some(topic.name.clone())
        } else {
            Some(format!("{} [{}]", topic.name, ranges(&numbers)))
        }
    }

    /// Returns report lines with the times of earlier backups that have records of a topic which the chosen backup
    /// lacks.
    fn earlier(&self, topic: &SavedTopic) -> Vec<String> {
        let partitions = (0..).zip(&self.0[&topic.uuid()]);
        let backups =
            partitions.filter_map(|(partition, backup)| Some((partition, backup.as_ref()?.earlier.as_ref()?)));
        earlier_records::describe(&topic.name, backups.collect())
    }

    /// Returns a report line for each offset range of a topic whose objects are missing from the bucket.
    fn missing(&self, topic: &SavedTopic) -> Vec<String> {
        let mut holes = Vec::new();
        for (partition, backup) in self.0[&topic.uuid()].iter().enumerate() {
            let Some(backup) = backup else { continue };
            for hole in &backup.missing {
                holes.push(format!("{}-{partition}: {} to {}", topic.name, hole.start.0, hole.end.0 - 1));
            }
        }
        holes
    }
}
