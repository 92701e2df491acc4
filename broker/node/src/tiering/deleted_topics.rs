//! Empties the folders of deleted topics after the delay, on the controller's leader (tiering rules 7 and 19).

use std::collections::BTreeMap;

use highwater_core::controller::bucket::BucketEdit;
use highwater_protocol::ids::Monotonic;
use uuid::Uuid;

use super::contents::Leftovers;
use super::files::Folder;
use super::job::{Job, JobError, back_off_ms};
use super::owner::owned_clusters;
use super::sweep::sweep_pause_ms;
use super::uptime::step_ms;
use crate::base::bucket::BucketError;

/// The state of the job that empties the folders of deleted topics.
#[derive(Default)]
pub(super) struct TopicDeletions {
    /// The deleted topics, by id.
    pending: BTreeMap<Uuid, Deletion>,
    ran_at: Option<Monotonic>,
    failures: u32,
}

/// The revision of a deleted topic, and since when this node has seen it.
#[derive(Clone, Copy)]
struct Deletion {
    revision: u32,
    since: Monotonic,
    /// When to check the topic's folders again, if some of their objects could not be deleted yet.
    retry_at: Monotonic,
}

impl TopicDeletions {
    pub(super) fn is_due(&self, job: &Job) -> bool {
        let pause_ms = if self.failures > 0 { back_off_ms(self.failures) } else { step_ms(job) };
        let pause_ms = pause_ms.min(sweep_pause_ms(job));
        self.ran_at.is_none_or(|at| at.after_ms(pause_ms) <= job.clock().now)
            && job.node.controller().serving().is_some()
    }

    pub(super) async fn run(mut self, job: &Job) -> Self {
        let done = self.empty_due(job).await;
        if let Err(error @ (JobError::Bucket(_) | JobError::Stuck(_))) = &done {
            job.log_failure(&"deleted topics", error);
        }
        self.failures = if done.is_ok() { 0 } else { self.failures + 1 };
        self.ran_at = Some(job.clock().now);
        self
    }

    async fn empty_due(&mut self, job: &Job) -> Result<(), JobError> {
        let image = job.node.image();
        let now = job.clock().now;
        let before = std::mem::take(&mut self.pending);
        for (id, topic) in &image.bucket.deleted {
            let deletion = match before.get(id) {
                Some(known) if known.revision == topic.revision => *known,
                _ => Deletion { revision: topic.revision, since: now, retry_at: now },
            };
            self.pending.insert(*id, deletion);
        }
        if planted!(UnknownFoldersEmptied) {
            let listed = job.bucket.list(&job.cluster_id().to_string()).await?.into_iter().map(|one| one.key);
            let topic_of = |key: &String| Uuid::parse_str(key.split('/').nth(1)?).ok();
            let unknown = listed.filter(|key| topic_of(key).is_some_and(|id| image.topic_by_id(id).is_none()));
            job.bucket.delete(unknown.collect()).await?;
        }

        let delay_ms = job.config().delete_delay_ms;
        let mut result = Ok(());
        for (id, deletion) in &mut self.pending {
            let is_over_by_uptime = image.bucket.uptime.has_passed(image.bucket.deleted[id].waits_since, delay_ms);
            let is_over = is_over_by_uptime || deletion.since.after_ms(delay_ms) <= now;
            if !is_over || now < deletion.retry_at {
                continue;
            }
            match empty(job, *id, deletion.revision).await {
                Ok(()) => deletion.retry_at = now.after_ms(sweep_pause_ms(job)),
                // A damaged manifest of one topic must not keep the folders of all others.
                damaged @ Err(JobError::Bucket(BucketError::Damaged(_))) => result = damaged,
                failed => failed?,
            }
        }
        result
    }
}

async fn empty(job: &Job, topic_id: Uuid, revision: u32) -> Result<(), JobError> {
    let bucket = job.bucket.as_ref();
    let clusters = owned_clusters(job).await?;
    let mut partitions: BTreeMap<i32, Vec<Folder>> = BTreeMap::new();
    for &cluster_id in &clusters {
        for folder in Folder::of_topic(bucket, cluster_id, topic_id).await? {
            partitions.entry(folder.partition).or_default().push(folder);
        }
    }

    let mut has_held = false;
    for folders in partitions.values() {
        let leftovers = Leftovers::list(bucket, folders).await?;
        has_held |= leftovers.has_held;
        confirm_deletion(job, topic_id, revision).await?;
        leftovers.delete(bucket).await?;
    }

    confirm_deletion(job, topic_id, revision).await?;
    if has_held {
        return job.edit_bucket(BucketEdit::Keep(topic_id.as_bytes().to_vec())).await;
    }
    // The topic may have objects in the folder of a cluster that is yet to be taken over.
    if job.node.image().bucket.origins.iter().any(|origin| !clusters.contains(origin)) {
        return Ok(());
    }
    job.edit_bucket(BucketEdit::Emptied(topic_id.as_bytes().to_vec())).await
}

/// Fails unless this node still leads the controller and the deleted topic is still at `revision`. A restore of the
/// topic restarts the deletion delay.
async fn confirm_deletion(job: &Job, topic_id: Uuid, revision: u32) -> Result<(), JobError> {
    job.call(|node, _, outbox| node.controller().confirm_leadership(outbox)).await.await?;
    match job.node.image().bucket.deleted.get(&topic_id) {
        Some(topic) if topic.revision == revision => Ok(()),
        _ => Err(JobError::Interrupted),
    }
}
