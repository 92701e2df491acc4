//! Empties the folders of deleted topics after the delay, on the controller's leader (tiering rule 7).

use std::collections::BTreeMap;

use highwater_core::controller::bucket::BucketEdit;
use highwater_protocol::ids::Monotonic;
use uuid::Uuid;

use super::files::cluster_key;
use super::job::{Job, JobError, back_off_ms};
use super::owner::owned_clusters;
use crate::limits::SWEEP_MS;

/// The state of that job.
#[derive(Default)]
pub(super) struct DeletedTopics {
    /// The revision of each deleted topic, and since when this node has seen it.
    seen: BTreeMap<Uuid, (u32, Monotonic)>,
    ran_at: Monotonic,
    failures: u32,
}

impl DeletedTopics {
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
        let (image, now, before) = (job.node.image(), job.clock().now, std::mem::take(&mut self.seen));
        for (id, topic) in &image.bucket.deleted {
            let known = before.get(id).filter(|(revision, _)| *revision == topic.revision);
            self.seen.insert(*id, known.copied().unwrap_or((topic.revision, now)));
        }
        if planted!(UnknownFoldersEmptied) {
            let listed = job.bucket.list(&job.cluster_id().to_string()).await?.into_iter().map(|one| one.key);
            let topic_of = |key: &String| Uuid::parse_str(key.split('/').nth(1)?).ok();
            let unknown = listed.filter(|key| topic_of(key).is_some_and(|id| image.topic_by_id(id).is_none()));
            job.bucket.delete(unknown.collect()).await?;
        }
        drop(image);

        for (id, (revision, since)) in &self.seen {
            if since.after_ms(job.config().delete_delay_ms) <= now {
                empty(job, *id, *revision).await?;
            }
        }
        Ok(())
    }
}

async fn empty(job: &Job, topic_id: Uuid, revision: u32) -> Result<(), JobError> {
    let (clusters, mut keys) = (owned_clusters(job).await?, Vec::new());
    for &cluster_id in &clusters {
        let listed = job.bucket.list(&cluster_key(cluster_id, &topic_id.to_string())).await?;
        keys.extend(listed.into_iter().map(|one| one.key));
    }

    // A restore of the topic may have started the delay again.
    job.call(|node, _, outbox| node.controller().confirm_leadership(outbox)).await.await?;
    if job.node.image().bucket.deleted.get(&topic_id).is_none_or(|topic| topic.revision != revision) {
        return Ok(());
    }
    if !keys.is_empty() {
        job.bucket.delete(keys).await?;
    }
    // The topic may have objects in the folder of a cluster that is yet to be taken over.
    if job.node.image().bucket.origins.iter().any(|origin| !clusters.contains(origin)) {
        return Ok(());
    }
    job.edit_bucket(BucketEdit::Emptied(topic_id.as_bytes().to_vec())).await
}
