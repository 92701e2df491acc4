//! Writes the backup of state and groups, while this node leads the controller.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use highwater_client::admin::RemotePartition;
use highwater_core::controller::Request;
use highwater_core::controller::backup::SavedState;
use highwater_core::controller::bucket::BucketEdit;
use highwater_core::controller::image::Image;
use highwater_core::controller::topics::is_internal;
use highwater_core::group::OFFSETS_TOPIC;
use highwater_node::bucket::{Bucket, BucketError};
use highwater_node::tiering::Ownership;
use highwater_protocol::ids::LeaderEpoch;
use tokio::time::{Instant, sleep, timeout};

use super::objects::{self, Coordinator, GroupsObject, StateObject, key_of, overdue_ms, read_newest};
use super::report::time;
use super::{BackupStatus, ask_controller, compute, groups};
use crate::base::actions::Actions;
use crate::base::limits::{BACKUP_CHECK, BACKUP_RETRY, USAGE_WAIT};
use crate::base::random;
use crate::shell::Shell;

/// The pause after a backup is this many times as long as it took to gather the state.
const PAUSE_FACTOR: u32 = 10;

/// The backups of one term in one bucket.
struct Writer {
    term: LeaderEpoch,
    url: String,
    /// When the last complete backup began.
    completed_at: Option<Instant>,
    /// The last state that was written, and the last image that had it.
    written: Option<(SavedState, Arc<Image>)>,
    /// [`StateObject::overdue`], as of the last interval.
    overdue: Vec<Vec<u8>>,
    /// Whether the objects of earlier terms are deleted.
    has_cleaned_up: bool,
    /// How long the last state took to gather.
    effort: Duration,
}

/// Runs as long as the node does.
pub(crate) async fn back_up(shell: Arc<Shell>) {
    let (mut writer, mut pause, mut last_backup) = (None::<Writer>, BACKUP_CHECK, None);
    loop {
        sleep(std::mem::replace(&mut pause, BACKUP_CHECK)).await;
        let Some((term, interval)) = duty(&shell) else {
            let failure = forgotten_backups(&shell, &mut last_backup).await;
            (writer, *shell.backups.status.lock()) = (None, BackupStatus { failure, ..BackupStatus::default() });
            continue;
        };
        last_backup = None;
        shell.backups.status.lock().led_since.get_or_insert(shell.clock().wall);
        let is_ours = matches!(shell.node.bucket_status().ownership, Ownership::Ours);
        let Some(bucket) = shell.buckets.current().filter(|_| is_ours) else {
            writer = None;
            continue;
        };

        writer.take_if(|writer| writer.term != term || writer.url != bucket.url());
        let writer = writer.get_or_insert_with(|| Writer::new(term, bucket.url()));
        if let Err(why) = writer.write_if_due(&shell, &*bucket, interval).await {
            if shell.backups.status.lock().failure.replace(why.clone()).is_none() {
                tracing::warn!(reason = why, "failed to back up the cluster's state and groups; trying again");
            }
            pause = BACKUP_RETRY.min(interval);
        }
        pause = pause.max(std::mem::take(&mut writer.effort) * PAUSE_FACTOR);
    }
}

/// Says so if the cluster has had backups, and `remote.backup.ms` is no longer given. `last` remembers the time of the last one.
async fn forgotten_backups(shell: &Shell, last: &mut Option<Option<i64>>) -> Option<String> {
    let (node, image) = (&shell.node, shell.image());
    let is_unset =
        image.broker_settings(node.identity().node_id, node.static_config()).get("remote.backup.ms").is_none();
    let is_ours = matches!(node.bucket_status().ownership, Ownership::Ours);
    let Some(bucket) = shell.buckets.current().filter(|_| is_unset && is_ours && node.controller().serving().is_some())
    else {
        *last = None;
        return None;
    };
    if last.is_none() {
        let state = read_newest::<StateObject>(&*bucket, image.cluster_id).await;
        *last = Some(state.ok().flatten().map(|state| state.saved_at));
    }
    last.flatten().map(|saved_at| format!("the last backup is of {}", time(saved_at)))
}

/// Returns the controller's term and `remote.backup.ms`, if backups are this node's job.
fn duty(shell: &Shell) -> Option<(LeaderEpoch, Duration)> {
    let term = shell.node.controller().serving()?.epoch;
    let interval_ms = shell.node.remote_config().backup_ms.filter(|_| shell.image().has_tiering())?;
    Some((term, Duration::from_millis(interval_ms)))
}

impl Writer {
    fn new(term: LeaderEpoch, url: &str) -> Self {
        let url = url.to_owned();
        Self {
            term,
            url,
            completed_at: None,
            written: None,
            overdue: Vec::new(),
            has_cleaned_up: false,
            effort: Duration::ZERO,
        }
    }

    async fn write_if_due(
        &mut self,
        shell: &Arc<Shell>,
        bucket: &dyn Bucket,
        interval: Duration,
    ) -> Result<(), String> {
        let (image, started, started_at) = (shell.image(), Instant::now(), shell.clock().wall);
        let was_restored = self.written.as_ref().is_some_and(|(_, before)| before.restore != image.restore);
        if was_restored {
            self.completed_at = None;
        }
        // The state of a half restored cluster says so, and its groups mean nothing yet.
        let is_due = self.completed_at.is_none_or(|at| at.elapsed() >= interval) && !image.is_restoring();

        // Groups come first, so that the state has all their topics, and never ends a restore before they are saved.
        let mut silent = 0;
        if is_due {
            silent = self.write_groups(shell, bucket, &image).await.map_err(|error| error.to_string())?;
            self.overdue = overdue_topics(shell, &image, interval).await;
        }
        let image = Some(shell.image()).filter(|newer| newer.restore == image.restore).unwrap_or(image);
        self.write_state(shell, bucket, image, interval, is_due).await.map_err(|error| error.to_string())?;
        if !is_due {
            return Ok(());
        }

        self.clean_up(shell, bucket).await?;
        if silent > 0 {
            return Err(format!(
                "{silent} partitions of {OFFSETS_TOPIC} do not answer, so their groups keep older offsets"
            ));
        }
        self.completed_at = Some(started);
        let mut status = shell.backups.status.lock();
        (status.saved_at, status.failure) = (Some(started_at), None);
        Ok(())
    }

    /// Returns how many coordinators have not answered. Their groups stay as the last backup has them.
    async fn write_groups(&self, shell: &Shell, bucket: &dyn Bucket, image: &Image) -> Result<usize, BucketError> {
        let (saved_at, run) = (shell.clock().wall.0, image.restore.run);
        let answers = groups::gather(shell, image).await;
        let silent = answers.iter().filter(|answer| answer.is_none()).count();
        let before = match silent {
            0 => None,
            _ => read_newest::<GroupsObject>(bucket, image.cluster_id).await?.filter(|before| before.run == run),
        };

        let mut before = before.unwrap_or_default().coordinators.into_iter();
        let mut coordinators = Vec::new();
        for answer in answers {
            let earlier = before.next().unwrap_or_default();
            coordinators.push(answer.map_or(earlier, |groups| Coordinator { saved_at, groups }));
        }
        let key = key_of::<GroupsObject>(image.cluster_id, self.term);
        objects::write(bucket, &key, GroupsObject { coordinators, run }).await.map(|_| silent)
    }

    /// Writes the state if it is due, or has changed.
    async fn write_state(
        &mut self,
        shell: &Shell,
        bucket: &dyn Bucket,
        image: Arc<Image>,
        interval: Duration,
        is_due: bool,
    ) -> Result<(), BucketError> {
        if !is_due && self.written.as_ref().is_some_and(|(_, before)| Arc::ptr_eq(before, &image)) {
            return Ok(());
        }
        let (started, saved_at, shared) = (Instant::now(), shell.clock().wall.0, Arc::clone(&image));
        let mut state = compute(move || SavedState::of(&shared)).await;
        let is_same = self.written.as_mut().is_some_and(|(before, _)| {
            // A restore skips far more producer ids than one interval uses.
            before.next_producer_id = state.next_producer_id;
            *before == state
        });
        self.effort = started.elapsed();

        if is_due || !is_same {
            let object = StateObject { saved_at, interval_ms: millis(interval), state, overdue: self.overdue.clone() };
            let key = key_of::<StateObject>(image.cluster_id, self.term);
            state = objects::write(bucket, &key, object).await?.state;
        }
        self.written = Some((state, image));
        Ok(())
    }

    /// Deletes the objects of other terms. Higher ones are those of a copy of the disks, which a restore would prefer.
    async fn clean_up(&mut self, shell: &Arc<Shell>, bucket: &dyn Bucket) -> Result<(), String> {
        let listed =
            bucket.list(&objects::folder(shell.image().cluster_id)).await.map_err(|error| error.to_string())?;
        // Lower terms go only once: if this is the copy, they are those of the original, which goes on.
        let must_go = |key: &String| {
            objects::term_of(key).is_some_and(|term| term > self.term || term < self.term && !self.has_cleaned_up)
        };
        let others: Vec<String> = listed.into_iter().map(|listed| listed.key).filter(must_go).collect();
        if others.is_empty() {
            self.has_cleaned_up = true;
            return Ok(());
        }

        // The confirmation comes after the listing, which therefore has nothing of a successor.
        let (controller, mut actions) = (shell.node.controller(), Actions::default());
        let confirmation = controller.confirm_leadership(&mut actions);
        actions.run(&shell.notifiers);
        if confirmation.await.is_err() || controller.serving().is_none_or(|serving| serving.epoch != self.term) {
            return Ok(());
        }
        if self.has_cleaned_up {
            tracing::warn!(
                bucket = bucket.url(),
                "a cluster on a copy of these disks has written a backup; replacing it. Stop that cluster, or give it another bucket"
            );
            ask_controller(shell, Request::EditBucket(BucketEdit::ShutOut(random()))).await.map_err(|(_, why)| why)?;
        }
        bucket.delete(others).await.map_err(|error| error.to_string())?;
        self.has_cleaned_up = true;
        Ok(())
    }
}

/// Returns the ids of the topics of which not every partition has a leader that says that its backup is up to date.
async fn overdue_topics(shell: &Shell, image: &Image, interval: Duration) -> Vec<Vec<u8>> {
    let mut partitions: Vec<RemotePartition> = Vec::new();
    if let Ok(Ok(client)) = timeout(USAGE_WAIT, shell.own_client()).await {
        let admin = client.admin();
        let ask = |node_id: &i32| timeout(USAGE_WAIT, admin.describe_remote_storage(*node_id, None, false));
        let answers =
            join_all(image.brokers.values().filter(|broker| !broker.is_fenced).map(|broker| ask(&broker.node_id)));
        partitions.extend(answers.await.into_iter().flatten().flatten().flat_map(|answer| answer.partitions));
    }

    let mut current: BTreeMap<&str, usize> = BTreeMap::new();
    for partition in &partitions {
        let age = partition.backup.and_then(|backup| backup.age);
        *current.entry(&partition.topic).or_default() +=
            usize::from(age.is_some_and(|age| millis(age) < overdue_ms(millis(interval))));
    }
    let topics = image.topics().filter(|topic| !is_internal(&topic.name));
    let overdue =
        topics.filter(|topic| current.get(topic.name.as_str()).is_none_or(|count| *count < topic.partitions.len()));
    overdue.map(|topic| topic.id.as_bytes().to_vec()).collect()
}

fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}
