//! Writes the backup of state and groups, while this node leads the controller.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use highwater_client::admin::{RemoteDetail, RemotePartition};
use highwater_core::config::declared::tiering::REMOTE_BACKUP_MS;
use highwater_core::controller::backup::SavedState;
use highwater_core::controller::image::Image;
use highwater_core::controller::topics::is_internal;
use highwater_core::internal_topics::OFFSETS_TOPIC;
use highwater_node::bucket::{Bucket, BucketError};
use highwater_node::peer::backups::{CLUSTER_STATE, TaskKind};
use highwater_node::tiering::{BackupName, Ownership, RestorePoint};
use highwater_protocol::ids::{LeaderEpoch, Timestamp};
use highwater_services::base::limits::USAGE_WAIT;
use tokio::time::{Instant, sleep, timeout};

use super::limits::{BACKUP_CHECK, BACKUP_RETRY};
use super::lineage::Lineage;
use super::objects::{
    self, Coordinator, GroupsObject, Heartbeat, Index, StateObject, groups_key, heartbeat_key, newest_state,
    overdue_ms, state_key,
};
use super::report::time;
use super::service::Backups;
use super::tasks::{Task, all_partitions};
use super::times::Reaches;
use super::{Rejection, bucket_failed, compute, groups, invalid};
use crate::backup::service::BackupStatus;

/// The pause after a backup is this many times as long as it took to gather the state.
const PAUSE_FACTOR: u32 = 10;
/// Number of new producer ids that counts as a change of the state.
const UNSAVED_PRODUCER_IDS: i64 = 1 << 24;

/// Writes the backups of the cluster's state and groups to one bucket, during one term of the controller's leader.
struct BackupWriter {
    lineage: Lineage,
    url: String,
    /// When the last complete backup began.
    completed_at: Option<Instant>,
    /// The last state backup that was written. `groups` is the last backup of the groups.
    state: Option<Written<StateObject>>,
    groups: Option<Written<GroupsObject>>,
    /// The last metadata image whose state is known to be backed up.
    image: Option<Arc<Image>>,
    /// The value for [`StateObject::overdue`], as computed in the last backup interval.
    overdue: Vec<Vec<u8>>,
    /// The backup progress that each partition's leader has last reported.
    reaches: Reaches,
    /// How long it took to gather the cluster state for the last backup.
    effort: Duration,
}

struct Written<T> {
    name: BackupName,
    object: T,
}

/// The cached time of the last backup, for a cluster that no longer makes backups. It is read from the bucket only
/// once.
#[derive(Clone, Copy)]
enum LastBackup {
    NotRead,
    /// The bucket has no backup, or it could not be read.
    Missing,
    SavedAt(i64),
}

/// Backs up the cluster's state and groups regularly while this node leads the controller. Runs as long as the node
/// does.
pub async fn back_up(backups: Arc<Backups>) {
    let mut writer: Option<BackupWriter> = None;
    let mut pause = BACKUP_CHECK;
    let mut last_backup = LastBackup::NotRead;
    loop {
        sleep(pause).await;
        pause = BACKUP_CHECK;

        let Some((term, interval)) = duty(&backups) else {
            let is_forgotten = are_backups_forgotten(&backups);
            let last_ms = if is_forgotten || lacks_controller(&backups) {
                last_backup.time(&backups).await
            } else {
                last_backup = LastBackup::NotRead;
                None
            };
            writer = None;

            *backups.status.lock() = match last_ms {
                Some(ms) if is_forgotten => BackupStatus {
                    failure: Some(format!("the last backup is of {}", time(ms))),
                    ..BackupStatus::default()
                },
                _ => BackupStatus { saved_at: last_ms.map(Timestamp), ..BackupStatus::default() },
            };
            continue;
        };
        last_backup = LastBackup::NotRead;
        if backups.status().led_since.is_none() {
            *backups.status.lock() =
                BackupStatus { led_since: Some(backups.cluster.clock().wall), ..BackupStatus::default() };
        }
        let Some(bucket) = owned_bucket(&backups) else {
            writer = None;
            continue;
        };

        writer.take_if(|writer| writer.lineage.term != term || writer.url != bucket.url());
        let writer = writer.get_or_insert_with(|| BackupWriter::new(term, bucket.url()));
        if let Err(Rejection { message: why, .. }) = writer.serve_tasks(&backups, &*bucket, interval).await {
            let is_news = backups.status.lock().failure.replace(why.clone()).is_none();
            if is_news && duty(&backups).is_some_and(|(now, _)| now == term) {
                tracing::warn!(reason = why, "failed to back up the cluster's state and groups; trying again");
            }
            pause = BACKUP_RETRY.min(interval);
        }
        let effort = std::mem::take(&mut writer.effort);
        pause = pause.max(pause_after(effort, interval));
    }
}

/// Returns the pause after a backup that keeps backups from using a whole CPU core. It is at most one `interval`,
/// because `effort` includes any time for which the process was frozen: a stall of one minute would otherwise stop
/// backups for ten.
fn pause_after(effort: Duration, interval: Duration) -> Duration {
    interval.min(effort * PAUSE_FACTOR)
}

/// Whether this node leads the controller, and `remote.backup.ms` is not given. That is a mistake if the cluster has had backups.
fn are_backups_forgotten(backups: &Backups) -> bool {
    let node = backups.cluster.node();
    let is_unset = node.setting_if_set(REMOTE_BACKUP_MS).is_none();
    is_unset && node.controller().serving().is_some() && owned_bucket(backups).is_some()
}

/// Whether backups are enabled, but no node makes them because the controller has no live leader. That is when an
/// operator most needs the time of the last backup.
fn lacks_controller(backups: &Backups) -> bool {
    let node = backups.cluster.node();
    node.remote_config().backup_ms.is_some() && node.controller_node().is_none_or(|node_id| !node.is_alive(node_id))
}

impl LastBackup {
    async fn time(&mut self, backups: &Backups) -> Option<i64> {
        if matches!(self, Self::NotRead) {
            *self = match newest_state(&*backups.buckets.current()?, backups.cluster.image().cluster_id).await {
                Ok(Some(state)) => Self::SavedAt(state.saved_at),
                Ok(None) | Err(_) => Self::Missing,
            };
        }
        if let Self::SavedAt(saved_at) = self { Some(*saved_at) } else { None }
    }
}

/// Returns the bucket, if this cluster owns its folder there. Only then may a node change objects (tiering rule 8).
fn owned_bucket(backups: &Backups) -> Option<Arc<dyn Bucket>> {
    if backups.cluster.node().bucket_status().ownership != Ownership::Ours {
        return None;
    }
    backups.buckets.current()
}

/// Returns the controller's term and `remote.backup.ms`, if backups are this node's job.
fn duty(backups: &Backups) -> Option<(LeaderEpoch, Duration)> {
    let term = backups.cluster.node().controller().serving()?.epoch;
    let interval_ms = backups.cluster.node().remote_config().backup_ms?;
    Some((term, Duration::from_millis(interval_ms)))
}

impl BackupWriter {
    fn new(term: LeaderEpoch, url: &str) -> Self {
        Self {
            lineage: Lineage::new(term),
            url: url.to_owned(),
            completed_at: None,
            state: None,
            groups: None,
            image: None,
            overdue: Vec::new(),
            reaches: Reaches::default(),
            effort: Duration::ZERO,
        }
    }

    /// Writes the backups that are due, and reports the result to the open backup tasks. If an operator is waiting for
    /// such a task, a full backup is due at once.
    async fn serve_tasks(
        &mut self,
        backups: &Backups,
        bucket: &dyn Bucket,
        interval: Duration,
    ) -> Result<(), Rejection> {
        let tasks = backups.cluster.node().open_tasks(CLUSTER_STATE, self.lineage.term);
        if !tasks.is_empty() {
            self.completed_at = None;
        }
        // Writing them again costs no more than reading them back.
        if tasks.values().any(|kind| *kind == TaskKind::VerifyBytes) {
            self.state = None;
            self.groups = None;
        }

        let written = self.write_if_due(backups, bucket, interval).await;
        for task_id in tasks.into_keys() {
            backups.cluster.node().report_task(CLUSTER_STATE, task_id, |report| {
                report.is_done = self.completed_at.is_some();
                report.obstacle = written.as_ref().err().map(|Rejection { message: why, .. }| why.clone());
            });
        }
        written
    }

    async fn write_if_due(
        &mut self,
        backups: &Backups,
        bucket: &dyn Bucket,
        interval: Duration,
    ) -> Result<(), Rejection> {
        let image = backups.cluster.image();
        let begins_again = self.image.as_ref().is_none_or(|before| {
            before.restore != image.restore || before.bucket.history.number != image.bucket.history.number
        });
        if begins_again {
            self.completed_at = None;
        }
        // The state of a half restored cluster says so, and its groups mean nothing yet.
        if self.completed_at.is_none_or(|at| at.elapsed() >= interval) && !image.is_restoring() {
            return self.write_all(backups, bucket, interval).await;
        }
        if self.image.as_ref().is_none_or(|before| !Arc::ptr_eq(before, &image)) {
            self.write_state(backups, bucket, image, interval).await?;
        }
        Ok(())
    }

    async fn write_all(&mut self, backups: &Backups, bucket: &dyn Bucket, interval: Duration) -> Result<(), Rejection> {
        let started = Instant::now();
        let started_at = backups.cluster.clock().wall;
        let image = backups.cluster.image();
        let index = Index::list(bucket, image.cluster_id).await.map_err(bucket_failed)?;
        self.lineage.compare(backups, bucket, &index).await?;
        self.state.take_if(|last| !index.states.contains(&last.name));
        self.groups.take_if(|last| !index.groups.contains(&last.name));

        // Groups come first, so that the state has all their topics, and never ends a restore before they are saved.
        let silent = self.write_groups(backups, bucket, &image, &index).await.map_err(bucket_failed)?;
        self.overdue = overdue_topics(backups, &image, interval).await;

        self.update_reaches(backups, &image).await;
        let newer_image = backups.cluster.image();
        let image = if newer_image.restore == image.restore { newer_image } else { image };
        let key = heartbeat_key(image.cluster_id);
        let name = self.write_state(backups, bucket, image, interval).await?;
        let due = self.lineage.find_due(backups, bucket, &index).await?;
        let heartbeat = Heartbeat {
            saved_at: started_at.0,
            state: name.to_string(),
            reaches: self.reaches.to_saved(),
            replaced: self.lineage.saved_waits(backups),
        };
        objects::write(bucket, &key, heartbeat).await.map_err(bucket_failed)?;

        self.lineage.sweep(backups, bucket, due).await?;
        if silent > 0 {
            return Err(invalid(format!(
                "{silent} partitions of {OFFSETS_TOPIC} do not answer, so their groups keep older offsets"
            )));
        }
        self.completed_at = Some(started);
        let mut status = backups.status.lock();
        status.saved_at = Some(started_at);
        status.failure = None;
        Ok(())
    }

    async fn update_reaches(&mut self, backups: &Backups, image: &Image) {
        let task = Task { patience: Duration::ZERO, ..Task::new(TaskKind::Report) };
        self.reaches.add_reported(&task.run(&backups.cluster, all_partitions(image)).await);
        self.reaches.0.retain(|(topic_id, _), _| image.topic_by_id(*topic_id).is_some());
    }

    /// Writes the groups if they have changed. Returns how many coordinators have not answered: their groups stay as they were.
    async fn write_groups(
        &mut self,
        backups: &Backups,
        bucket: &dyn Bucket,
        image: &Image,
        index: &Index,
    ) -> Result<usize, BucketError> {
        let saved_at = backups.cluster.clock().wall.0;
        let run = image.restore.run;
        let answers = groups::gather(&backups.cluster, image, &[]).await;
        let silent = answers.iter().filter(|answer| answer.is_none()).count();
        let before = match &self.groups {
            _ if silent == 0 => None,
            Some(last) => Some(last.object.clone()),
            None => match index.groups(bucket, RestorePoint::default()).await {
                Err(BucketError::Damaged(_)) => None,
                read => read?,
            },
        };

        let mut before = before.filter(|before| before.run == run).unwrap_or_default().coordinators.into_iter();
        let mut object = GroupsObject { coordinators: Vec::new(), run };
        for answer in answers {
            let earlier = Coordinator { is_current: false, ..before.next().unwrap_or_default() };
            let coordinator = match answer {
                Some(groups) => Coordinator { saved_at, groups, is_current: true },
                None => earlier,
            };
            object.coordinators.push(coordinator);
        }

        // It is taken, because a write that fails may still arrive.
        let last = self.groups.take().filter(|last| last.is_of_present_history(backups));
        self.groups = Some(match last {
            Some(last) if last.object.has_groups_of(&object) => Written { object, ..last },
            _ => {
                let name = self.lineage.next_name(backups);
                Written { name, object: objects::write(bucket, &groups_key(image.cluster_id, name), object).await? }
            }
        });
        Ok(silent)
    }

    /// Backs up the cluster state if it has changed. Returns the name of the backup that has the current state.
    async fn write_state(
        &mut self,
        backups: &Backups,
        bucket: &dyn Bucket,
        image: Arc<Image>,
        interval: Duration,
    ) -> Result<BackupName, Rejection> {
        let started = Instant::now();
        let shared = Arc::clone(&image);
        let object = StateObject {
            saved_at: backups.cluster.clock().wall.0,
            interval_ms: millis(interval),
            state: compute(move || SavedState::of(&shared)).await,
            overdue: self.overdue.clone(),
            delete_delay_ms: backups.cluster.node().remote_config().delete_delay_ms.cast_signed(),
        };
        let last = self.state.take().filter(|last| last.is_of_present_history(backups));
        let mut unchanged = None;
        if let Some(mut last) = last
            && last.object.has_state_of(&object)
        {
            unchanged = Some(last);
        }
        self.effort = started.elapsed();

        let written = match unchanged {
            Some(last) => last,
            None => {
                let name = self.lineage.next_state_name(backups).await?;
                let object = objects::write(bucket, &state_key(image.cluster_id, name), object).await;
                Written { name, object: object.map_err(bucket_failed)? }
            }
        };
        self.lineage.note_written();
        self.image = Some(image);
        Ok(self.state.insert(written).name)
    }
}

impl<T> Written<T> {
    fn is_of_present_history(&self, backups: &Backups) -> bool {
        self.name.history == backups.cluster.image().bucket.history.number
    }
}

impl GroupsObject {
    /// Whether two backups of groups are equal apart from their timestamps.
    fn has_groups_of(&self, other: &Self) -> bool {
        let mut pairs = self.coordinators.iter().zip(&other.coordinators);
        self.run == other.run
            && self.coordinators.len() == other.coordinators.len()
            && pairs.all(|(own, other)| own.is_current == other.is_current && own.groups == other.groups)
    }
}

impl StateObject {
    /// Whether two state backups are equal apart from their timestamps, and from an advance of the producer id that is
    /// far smaller than what a restore skips. Also copies the timestamp of `other` into `self`.
    fn has_state_of(&mut self, other: &Self) -> bool {
        let saved_id = std::mem::replace(&mut self.state.next_producer_id, other.state.next_producer_id);
        self.saved_at = other.saved_at;
        let is_same = self == other;
        self.state.next_producer_id = saved_id;
        is_same && other.state.next_producer_id - saved_id < UNSAVED_PRODUCER_IDS
    }
}

/// Returns the ids of the topics with a partition whose backup is overdue, or whose leader does not report on it.
async fn overdue_topics(backups: &Backups, image: &Image, interval: Duration) -> Vec<Vec<u8>> {
    let mut partitions: Vec<RemotePartition> = Vec::new();
    if let Ok(Ok(client)) = timeout(USAGE_WAIT, backups.cluster.own_client()).await {
        let admin = client.admin();
        let mut calls = Vec::new();
        for broker in image.brokers.values().filter(|broker| !broker.is_fenced) {
            calls.push(timeout(
                USAGE_WAIT,
                admin.describe_remote_storage(broker.node_id, None, RemoteDetail::Partitions),
            ));
        }
        for answer in join_all(calls).await {
            if let Ok(Ok(storage)) = answer {
                partitions.extend(storage.partitions);
            }
        }
    }

    let mut current: BTreeMap<&str, usize> = BTreeMap::new();
    for partition in &partitions {
        let age = partition.backup.and_then(|backup| backup.age);
        if age.is_some_and(|age| millis(age) < overdue_ms(millis(interval))) {
            *current.entry(&partition.topic).or_default() += 1;
        }
    }

    let mut overdue = Vec::new();
    for topic in image.topics().filter(|topic| !is_internal(&topic.name)) {
        if current.get(topic.name.as_str()).is_none_or(|count| *count < topic.partitions.len()) {
            overdue.push(topic.id.as_bytes().to_vec());
        }
    }
    overdue
}

fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stall_while_the_state_is_gathered_delays_the_next_backup_by_one_interval_at_most() {
        let interval = Duration::from_secs(60);
        assert_eq!(pause_after(Duration::from_millis(200), interval), Duration::from_secs(2));
        assert_eq!(pause_after(Duration::from_secs(13), interval), interval);
    }
}
