//! Finds what the bucket has of each partition, and leaves the plans for the leaders that will restore them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use highwater_common::wording::ranges;
use highwater_core::config::topic::TopicConfig;
use highwater_core::controller::backup::SavedTopic;
use highwater_core::controller::bucket::Beginning;
use highwater_core::controller::image::Image;
use highwater_node::bucket::BucketError;
use highwater_node::tiering::{Contents, Folder, Holder, RestorePlan, RestorePoint};
use highwater_protocol::ids::Offset;
use uuid::Uuid;

use super::limits::RESTORE_REQUESTS;
use super::objects::StateObject;
use super::report::{Report, ReportedTopic, time};
use super::{Rejection, Restore, bucket_failed};

/// Where the records of a topic are.
pub(super) struct Source {
    /// The clusters whose folders may have them. The first one that does counts.
    pub(super) cluster_ids: Vec<Uuid>,
    pub(super) topic_id: Uuid,
}

/// What the bucket has of each partition of some topics, by the ids that they get.
pub(super) struct Survey(BTreeMap<Uuid, Vec<Option<Found>>>);

/// What the bucket has of a partition. Its plan is not kept, because all plans together may be large.
struct Found {
    beginning: Beginning,
    offsets: Range<i64>,
    saved_at: i64,
    bytes: u64,
    missing: Vec<Range<Offset>>,
    /// Whether retention deletes some of its records right after the restore.
    expires: bool,
    completeness: Completeness,
    /// Whether it could not be pinned.
    lacks_pin: bool,
}

/// How much of a partition a plan has.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Completeness {
    /// All records up to its time.
    Whole,
    /// Only the tiered records, or only those with which the partition was restored.
    Part,
    Nothing,
}

impl Restore {
    /// Finds the plans of all partitions, and saves them unless this is a dry run. `image` has the topics as they will be.
    pub(super) async fn survey(&self, topics: &[(Source, &SavedTopic)], image: &Image) -> Result<Survey, Rejection> {
        let config = |name| image.topic_config(name, self.shell.config.node_id, self.shell.node.static_config());
        let configs: Vec<TopicConfig> = topics.iter().map(|(_, topic)| config(&topic.name)).collect();
        let mut wanted = Vec::new();
        for (place, (_, topic)) in topics.iter().enumerate() {
            wanted.extend((0..topic.partitions.cast_signed()).map(|partition| (place, partition)));
        }

        let find = |(place, partition): (usize, i32)| {
            let (source, topic) = &topics[place];
            let target = Folder { cluster_id: image.cluster_id, topic_id: topic.uuid(), partition };
            self.find(source, target, &configs[place])
        };
        let found = stream::iter(wanted).map(find).buffered(RESTORE_REQUESTS).try_collect::<Vec<_>>().await;
        let mut found = found.map_err(bucket_failed)?.into_iter();
        let of_topic = |topic: &SavedTopic| (topic.uuid(), found.by_ref().take(topic.partitions as usize).collect());
        Ok(Survey(topics.iter().map(|(_, topic)| *topic).map(of_topic).collect()))
    }

    async fn find(&self, source: &Source, target: Folder, config: &TopicConfig) -> Result<Option<Found>, BucketError> {
        let Some((folder, mut plan)) = self.plan(source, target.partition).await? else { return Ok(None) };
        let lacks_pin = !self.is_dry_run && !self.pin(&plan, source, target).await?;
        plan.check_objects(&*self.bucket, target).await?;
        let completeness = if plan.is_blank() {
            Completeness::Nothing
        } else if plan.is_unfinished() || !plan.is_from(folder) {
            Completeness::Part
        } else {
            Completeness::Whole
        };
        if !self.is_dry_run {
            plan.save(&*self.bucket, target).await?;
        }
        let now_ms = self.shell.clock().wall.0;
        let age_ms = plan.objects().first().map_or(0, |row| now_ms.saturating_sub(row.age().0));
        let exceeds = |limit: i64, value: i64| limit >= 0 && value > limit;
        Ok(Some(Found {
            beginning: plan.beginning(config.tiering.is_enabled),
            offsets: plan.log_start().0..plan.next_offset().0,
            saved_at: plan.saved_at().0,
            bytes: plan.bytes(),
            missing: plan.missing(),
            completeness,
            lacks_pin,
            expires: config.cleanup_policy.contains("delete")
                && (exceeds(config.retention_ms, age_ms)
                    || exceeds(config.retention_bytes, plan.bytes().cast_signed())),
        }))
    }

    /// Returns the plan of a partition, and the folder in which it was found.
    async fn plan(&self, source: &Source, partition: i32) -> Result<Option<(Folder, RestorePlan)>, BucketError> {
        let mut point = self.point;
        for &cluster_id in &source.cluster_ids {
            let folder = Folder { cluster_id, topic_id: source.topic_id, partition };
            let contents = Contents::list(&*self.bucket, folder).await?;
            if let Some(plan) = RestorePlan::find(&*self.bucket, &contents, point).await? {
                return Ok(Some((folder, plan)));
            }
            // Each cluster counts its own histories.
            point = RestorePoint { history: None, ..point };
        }
        Ok(None)
    }

    /// Returns whether that was possible. The keys of this cluster may only read the folder of the other one.
    async fn pin(&self, plan: &RestorePlan, source: &Source, target: Folder) -> Result<bool, BucketError> {
        let keeps_id = source.topic_id == target.topic_id;
        let holder = if keeps_id { Holder::Cluster(target.cluster_id) } else { Holder::Topic(target.topic_id) };
        match plan.pin(&*self.bucket, holder).await {
            Err(BucketError::Denied(_)) => Ok(false),
            pinned => pinned,
        }
    }
}

impl Survey {
    /// Whether the bucket has no partition at all.
    pub(super) fn is_empty(&self) -> bool {
        self.0.values().flatten().all(Option::is_none)
    }

    /// Returns where the partitions of a topic begin.
    pub(super) fn beginnings(&self, topic_id: Uuid) -> Vec<Beginning> {
        let partitions = self.0.get(&topic_id).into_iter().flatten();
        partitions.map(|found| found.as_ref().map(|found| found.beginning).unwrap_or_default()).collect()
    }

    /// Returns the nearest offset that a restored partition has, or its end. A consumer would reset at any other, and might skip.
    pub(super) fn clamp(&self, topic_id: Uuid, partition: i32, offset: i64) -> Option<i64> {
        let found = self.0.get(&topic_id)?.get(usize::try_from(partition).ok()?)?;
        Some(found.as_ref().map_or(0, |found| offset.max(found.offsets.start).min(found.offsets.end)))
    }

    /// Adds the topics to a report, and what they lack.
    pub(super) fn report(&self, cluster_id: Uuid, topics: &[SavedTopic], report: &mut Report) {
        let of = |topic: &SavedTopic| self.0[&topic.uuid()].iter().flatten();
        report.topics.extend(topics.iter().map(|topic| ReportedTopic {
            cluster_id: cluster_id.as_bytes().to_vec(),
            id: topic.id.clone(),
            name: topic.name.clone(),
            partitions: topic.partitions,
            bytes: Some(of(topic).map(|found| found.bytes).sum()),
            saved_at: of(topic).map(|found| found.saved_at).max(),
            is_deleted: false,
            earliest: None,
        }));

        let completeness = |found: Option<&Found>| found.map_or(Completeness::Nothing, |found| found.completeness);
        let without =
            topics.iter().filter_map(|topic| self.name(topic, |found| completeness(found) == Completeness::Nothing));
        report.keep("no_backup", "These have no backup, and come back empty", without);
        let partly =
            topics.iter().filter_map(|topic| self.name(topic, |found| completeness(found) == Completeness::Part));
        let message =
            "No backup of these had finished. They come back with their tiered records, or as they were last restored";
        report.keep("unfinished_backup", message, partly);
        let unpinned =
            topics.iter().filter_map(|topic| self.name(topic, |found| found.is_some_and(|found| found.lacks_pin)));
        let message =
            "The backups of these cannot be pinned, so their own cluster may delete their objects while it runs";
        report.warn_about("not_pinned", message, unpinned);
        let missing = topics.iter().flat_map(|topic| self.missing(topic));
        report.keep("missing_objects", "The objects with these offsets are gone from the bucket", missing);
        let expiring =
            topics.iter().filter_map(|topic| self.name(topic, |found| found.is_some_and(|found| found.expires)));
        let message = "Retention deletes the oldest records of these at once. If that is the default of the new nodes, raise it first. \
             Otherwise get those records back with --topic, after this restore and before --take-over";
        report.warn_about("retention", message, expiring);
    }

    /// Warns of the partitions whose backups were overdue when the state was saved.
    pub(super) fn report_old(&self, backup: &StateObject, topics: &[(Source, &SavedTopic)], report: &mut Report) {
        let overdue: BTreeSet<Uuid> = backup.overdue.iter().filter_map(|id| Uuid::from_slice(id).ok()).collect();
        let old = topics.iter().filter(|(source, _)| overdue.contains(&source.topic_id)).filter_map(|(_, topic)| {
            let name = self.name(topic, |found| found.is_some_and(|found| found.saved_at < backup.old_ms()))?;
            Some(format!(
                "{name} ({})",
                time(self.0[&topic.uuid()].iter().flatten().map(|found| found.saved_at).min()?)
            ))
        });
        report.keep("old_backup", "The backups of these were overdue, and lack the records since that time", old);
    }

    /// Names the partitions of a topic that something is true of, if there are any.
    fn name(&self, topic: &SavedTopic, is_true: impl Fn(Option<&Found>) -> bool) -> Option<String> {
        let partitions = &self.0[&topic.uuid()];
        let numbers: Vec<i32> =
            (0..).zip(partitions).filter(|(_, found)| is_true(found.as_ref())).map(|(at, _)| at).collect();
        match numbers.len() {
            0 => None,
            all if all == partitions.len() => Some(topic.name.clone()),
            _ => Some(format!("{} [{}]", topic.name, ranges(&numbers))),
        }
    }

    fn missing<'a>(&'a self, topic: &'a SavedTopic) -> impl Iterator<Item = String> + 'a {
        self.0[&topic.uuid()].iter().enumerate().flat_map(move |(partition, found)| {
            let holes = found.iter().flat_map(|found| &found.missing);
            holes.map(move |hole| format!("{}-{partition}: {} to {}", topic.name, hole.start.0, hole.end.0 - 1))
        })
    }
}
