//! Empties the folders of deleted topics after the delay, on the controller's leader (tiering rule 7).

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::controller::bucket::BucketEdit;
use highwater_protocol::ids::Monotonic;
use uuid::Uuid;

use super::contents::{Contents, delete_in_order};
use super::job::{Job, JobError, back_off_ms};
use super::owner::owned_clusters;
use crate::base::bucket::BucketError;
use crate::limits::SWEEP_MS;

/// The state of that job.
#[derive(Default)]
pub(super) struct TopicDeletions {
    /// The deleted topics, by id.
    pending: BTreeMap<Uuid, Deletion>,
    ran_at: Monotonic,
    failures: u32,
}

/// The revision of a deleted topic, and since when this node has seen it.
#[derive(Clone, Copy)]
struct Deletion {
    revision: u32,
    since: Monotonic,
}

impl TopicDeletions {
    pub(super) fn is_due(&self, job: &Job) -> bool {
        let mut pause_ms = SWEEP_MS.min(job.config().delete_delay_ms / 4);
        if self.failures > 0 {
            pause_ms = pause_ms.min(back_off_ms(self.failures));
        }
        self.ran_at.after_ms(pause_ms) <= job.clock().now && job.node.controller().serving().is_some()
    }

    pub(super) async fn run(mut self, job: &Job) -> Self {
        let done = self.empty_due(job).await;
        if let Err(error @ (JobError::Bucket(_) | JobError::Stuck(_))) = &done {
            job.log_failure(&"deleted topics", error);
        }
        self.failures = if done.is_ok() { 0 } else { self.failures + 1 };
        self.ran_at = job.clock().now;
        self
    }

    async fn empty_due(&mut self, job: &Job) -> Result<(), JobError> {
        let image = job.node.image();
        let now = job.clock().now;
        let before = std::mem::take(&mut self.pending);
        for (id, topic) in &image.bucket.deleted {
            let deletion = match before.get(id) {
                Some(known) if known.revision == topic.revision => *known,
                _ => Deletion { revision: topic.revision, since: now },
            };
            self.pending.insert(*id, deletion);
        }
        if planted!(UnknownFoldersEmptied) {
            let listed = job.bucket.list(&job.cluster_id().to_string()).await?.into_iter().map(|one| one.key);
            let topic_of = |key: &String| Uuid::parse_str(key.split('/').nth(1)?).ok();
            let unknown = listed.filter(|key| topic_of(key).is_some_and(|id| image.topic_by_id(id).is_none()));
            job.bucket.delete(unknown.collect()).await?;
        }
        drop(image);

        // A damaged manifest of one topic must not keep the folders of all others.
        let mut result = Ok(());
        for (id, Deletion { revision, since }) in &self.pending {
            if since.after_ms(job.config().delete_delay_ms) <= now {
                match empty(job, *id, *revision).await {
                    damaged @ Err(JobError::Bucket(BucketError::Damaged(_))) => result = damaged,
                    emptied => emptied?,
                }
            }
        }
        result
    }
}

async fn empty(job: &Job, topic_id: Uuid, revision: u32) -> Result<(), JobError> {
    let bucket = job.bucket.as_ref();
    let clusters = owned_clusters(job).await?;
    let mut keys = Vec::new();
    let mut held = BTreeSet::new();
    for &cluster_id in &clusters {
        for contents in Contents::list_topic(bucket, cluster_id, topic_id).await? {
            held.extend(contents.needed_keys(bucket, BTreeSet::new()).await?);
            keys.extend(contents.keys);
        }
    }
    keys.retain(|key| !held.contains(key));

    // A restore of the topic may have started the delay again.
    job.call(|node, _, outbox| node.controller().confirm_leadership(outbox)).await.await?;
    if job.node.image().bucket.deleted.get(&topic_id).is_none_or(|topic| topic.revision != revision) {
        return Ok(());
    }
    delete_in_order(bucket, keys).await?;
    if !held.is_empty() {
        return job.edit_bucket(BucketEdit::Keep(topic_id.as_bytes().to_vec())).await;
    }
    // The topic may have objects in the folder of a cluster that is yet to be taken over.
    if job.node.image().bucket.origins.iter().any(|origin| !clusters.contains(origin)) {
        return Ok(());
    }
    job.edit_bucket(BucketEdit::Emptied(topic_id.as_bytes().to_vec())).await
}
