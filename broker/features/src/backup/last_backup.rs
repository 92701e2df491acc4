//! The last backup of topics that are about to be deleted: their newest records, and where their groups are.
//!
//! A topic whose last backup fails is not deleted, and takes records again. Closing is soft state: if this node or a
//! leader stops halfway, the topic reopens by itself.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::stream::{self, StreamExt as _};
use highwater_core::controller::requests;
use highwater_core::group::SavedGroup;
use highwater_node::peer::backups::{TaskKind, TaskReport};
use highwater_node::tiering::{Folder, Ownership};
use prost::Message;
use tokio::time::{Instant, timeout, timeout_at};
use uuid::Uuid;

use super::limits::{LAST_BACKUP_PATIENCE, LAST_BACKUP_TIME, REOPEN_TIME, RESTORE_REQUESTS};
use super::service::Backups;
use super::tasks::{Reports, Task, partitions_of};
use super::times::{Reaches, SavedReach};
use super::{ask_controller, groups, is_copy_disabled, objects};

/// The part of a deleted topic's last backup that is not records: the offsets of groups, and the backup progress of
/// each partition. It is stored in the bucket, so fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Message)]
pub(super) struct LastBackupObject {
    #[prost(int64, tag = "1")]
    pub(super) saved_at: i64,
    #[prost(message, repeated, tag = "2")]
    pub(super) reaches: Vec<SavedReach>,
    #[prost(message, repeated, tag = "3")]
    pub(super) groups: Vec<SavedGroup>,
    /// Whether all group coordinators answered, so that `groups` is complete.
    #[prost(bool, tag = "4")]
    pub(super) has_all_groups: bool,
}

/// Returns the key of a topic's `last-backup` object. The object is in the folder of the first partition, and is
/// deleted together with that folder.
pub(super) fn last_backup_key(cluster_id: Uuid, topic_id: Uuid) -> String {
    format!("{}/last-backup", Folder { cluster_id, topic_id, partition: 0 }.key())
}

/// Whether the deletion of a topic begins with a backup.
pub fn gets_last_backup(backups: &Backups, topic: &str) -> bool {
    let image = backups.cluster.image();
    backups.cluster.node().remote_config().backup_ms.is_some()
        && image.is_deletable(topic)
        && !is_copy_disabled(backups, &image, topic)
}

/// Closes topics for writes and backs them up before their deletion, in at most `within`. Returns the topics whose
/// backups are incomplete, each with the reason, and reopens them.
pub async fn back_up_last(backups: &Backups, topic_ids: BTreeSet<Uuid>, within: Duration) -> BTreeMap<Uuid, String> {
    let task = Task { patience: LAST_BACKUP_PATIENCE, ..Task::new(TaskKind::BackUpLast) };
    let failures = back_up(backups, task, &topic_ids, within.min(LAST_BACKUP_TIME)).await;

    // A leader that this does not reach reopens a little later by itself.
    let reopening = Task { kind: TaskKind::Reopen, patience: Duration::ZERO, ..task };
    let partitions = partitions_by_id(backups, failures.keys().copied());
    drop(timeout(REOPEN_TIME, reopening.run(&backups.cluster, partitions)).await);
    failures
}

/// Backs up the records and group offsets of topics that are about to be deleted. Returns the topics whose backups are
/// incomplete, each with the reason.
async fn back_up(
    backups: &Backups,
    task: Task,
    topic_ids: &BTreeSet<Uuid>,
    within: Duration,
) -> BTreeMap<Uuid, String> {
    let deadline = Instant::now() + within;
    let all_failed = |why: &str| topic_ids.iter().map(|id| (*id, why.to_owned())).collect();
    // A deletion that cannot happen must not keep producers waiting.
    if !matches!(timeout_at(deadline, ask_controller(&backups.cluster, requests::no_change())).await, Ok(Ok(_))) {
        return all_failed("the controller did not answer");
    }

    // The rest of the time is for the groups. They come last, because their consumers go on meanwhile.
    let partitions = partitions_by_id(backups, topic_ids.iter().copied());
    let reports = Task { deadline: Some(deadline - within / 4), ..task }.run(&backups.cluster, partitions).await;
    let mut failures = failures_of(&reports);

    let complete: Vec<Uuid> = topic_ids.iter().copied().filter(|id| !failures.contains_key(id)).collect();
    if complete.is_empty() {
        return failures;
    }
    let Ok(unsaved) = timeout_at(deadline, save_groups(backups, complete.clone(), &reports)).await else {
        let why = "the offsets of its groups were not saved in time";
        failures.extend(complete.into_iter().map(|id| (id, why.to_owned())));
        return failures;
    };
    failures.extend(unsaved);

    // A leader that was elected meanwhile has taken records again. All others answer at once.
    let partitions = partitions_by_id(backups, complete.into_iter().filter(|id| !failures.contains_key(id)));
    let reports = Task { deadline: Some(deadline), ..task }.run(&backups.cluster, partitions).await;
    failures.extend(failures_of(&reports));
    failures
}

fn partitions_by_id(backups: &Backups, topic_ids: impl Iterator<Item = Uuid>) -> Vec<TaskReport> {
    let image = backups.cluster.image();
    topic_ids.filter_map(|id| image.topic_by_id(id)).flat_map(|topic| partitions_of(topic)).collect()
}

/// Returns the topics that have a partition with an incomplete backup, each with the reason of its first such
/// partition.
fn failures_of(reports: &Reports) -> BTreeMap<Uuid, String> {
    let mut failures = BTreeMap::new();
    for (&(topic_id, partition), report) in reports {
        let loss = (report.lost_objects > 0).then_some("the bucket lacks some of its old records");
        if let Some(why) = report.obstacle.as_deref().or(loss) {
            failures.entry(topic_id).or_insert_with(|| format!("partition {partition}: {why}"));
        }
    }
    failures
}

async fn save_groups(backups: &Backups, topic_ids: Vec<Uuid>, reports: &Reports) -> BTreeMap<Uuid, String> {
    let answers = groups::gather(&backups.cluster, &backups.cluster.image(), &topic_ids).await;
    let blank = LastBackupObject {
        saved_at: backups.cluster.clock().wall.0,
        has_all_groups: answers.iter().all(Option::is_some),
        ..LastBackupObject::default()
    };
    let mut objects: BTreeMap<Uuid, LastBackupObject> = topic_ids.into_iter().map(|id| (id, blank.clone())).collect();

    for group in answers.into_iter().flatten().flatten() {
        for offsets in group.offsets.chunk_by(|offset, next| offset.topic_id == next.topic_id) {
            if let Some(object) = objects.get_mut(&offsets[0].topic_uuid()) {
                object.groups.push(SavedGroup {
                    id: group.id.clone(),
                    share_origin: group.share_origin,
                    offsets: offsets.to_vec(),
                });
            }
        }
    }
    for (&topic_id, object) in &mut objects {
        let of_topic = reports.range((topic_id, 0)..=(topic_id, i32::MAX));
        object.reaches = Reaches(of_topic.filter_map(|(id, report)| Some((*id, report.reach?))).collect()).to_saved();
    }

    let writes = stream::iter(objects).map(|(topic_id, object)| async move {
        write(backups, topic_id, object).await.err().map(|why| (topic_id, why))
    });
    writes.buffered(RESTORE_REQUESTS).filter_map(std::future::ready).collect().await
}

async fn write(backups: &Backups, topic_id: Uuid, object: LastBackupObject) -> Result<(), String> {
    let status = backups.cluster.node().bucket_status();
    let bucket = match backups.buckets.current() {
        Some(bucket) if status.ownership == Ownership::Ours && status.failure.is_none() => bucket,
        _ => return Err("the bucket cannot be used".to_owned()),
    };
    let key = last_backup_key(backups.cluster.image().cluster_id, topic_id);
    let object = objects::write(&*bucket, &key, object).await.map_err(|error| error.to_string())?;
    if object.has_all_groups { Ok(()) } else { Err("the coordinators of some groups do not answer".to_owned()) }
}
