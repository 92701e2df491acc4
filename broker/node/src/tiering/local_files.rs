//! Looks for the objects of a replica's tiered files, and uploads those again that are gone (tiering rule 16).
//!
//! Replicas have the same bytes, so each of them can write the same object under the same key. That needs no entry in
//! the log, and it also repairs the earlier backups that name the object.

use std::sync::Arc;

use futures_util::future::try_join_all;
use highwater_core::data::DataMachine;
use highwater_core::manifest::Row;
use highwater_protocol::ids::{Monotonic, PartitionId};

use super::files::Folder;
use super::job::{Job, JobError, back_off_ms};
use super::object_check::{Depth, is_intact};
use super::owner::confirm_owner;
use super::upload::upload_again;
use crate::limits::{CHECKED_OBJECTS, FOLLOWER_UPLOAD_MS};
use crate::node::bucket::local_copies::{Presence, Presences};
use crate::replica::Replica;

/// The next job that checks the objects of a replica's local tiered segments, or uploads a missing one again.
pub(super) struct FileJob {
    replica: Arc<Replica<DataMachine>>,
    folder: Folder,
    intrusions: u32,
    unchecked: Vec<Row>,
    /// The missing objects whose upload is due, each with its number of failed uploads.
    missing: Vec<(Row, u32)>,
}

impl FileJob {
    /// Returns the next job for a replica's local tiered segments, if there is work. It also forgets the checks of
    /// objects whose local files are deleted.
    pub(super) fn find(job: &Job, id: PartitionId) -> Option<Self> {
        let (topic_id, partition) = id;
        let replica = job.node.data(topic_id, partition)?;
        let manifest = replica.manifest()?;
        let log_start = job.node.local_copies().leaders_log_start(id).unwrap_or(manifest.log_start);
        let rows = manifest.rows_from(log_start.max(replica.reader().first_offset()));
        let intrusions = job.node.image().bucket.intrusions();

        let mut unchecked = Vec::new();
        let mut missing = Vec::new();
        job.node.with_presences(id, |presences| {
            let before: Presences = std::mem::take(presences);
            for row in rows {
                let presence = before.get(&row.name).copied();
                presences.extend(presence.map(|presence| (row.name, presence)));
                match presence {
                    None | Some(Presence::Seen { wanted_since: Some(_), .. }) if unchecked.len() < CHECKED_OBJECTS => {
                        unchecked.push(row.clone())
                    }
                    Some(Presence::Missing { failed_uploads, upload_at }) if upload_at <= job.clock().now => {
                        missing.push((row.clone(), failed_uploads))
                    }
                    _ => {}
                }
            }
        });

        let folder = Folder { cluster_id: job.cluster_id(), topic_id, partition };
        let has_work = !unchecked.is_empty() || !missing.is_empty();
        has_work.then_some(Self { replica, folder, intrusions, unchecked, missing })
    }

    /// Checks some unchecked objects in the bucket, or else uploads one missing object again. Returns whether it
    /// succeeded, so that the next job may follow at once.
    pub(super) async fn run(self, job: &Job) -> bool {
        let done = if self.unchecked.is_empty() { self.upload_one(job).await } else { self.check(job).await };
        if let Err(error @ (JobError::Bucket(_) | JobError::Stuck(_))) = &done {
            job.log_failure(self.replica.key(), error);
            job.shared.needs_owner_check.set(true);
        }
        done.is_ok()
    }

    async fn check(&self, job: &Job) -> Result<(), JobError> {
        let answers =
            try_join_all(self.unchecked.iter().map(|row| is_intact(job, self.folder, row, Depth::Trailer))).await?;

        let now = job.clock().now;
        let upload_at = if self.replica.serving().is_some() { now } else { now.after_ms(FOLLOWER_UPLOAD_MS) };
        for (row, is_there) in self.unchecked.iter().zip(answers) {
            let presence = if is_there { seen(now) } else { Presence::Missing { failed_uploads: 0, upload_at } };
            self.note(job, row, presence);
        }
        Ok(())
    }

    async fn upload_one(&self, job: &Job) -> Result<(), JobError> {
        // The leader begins with the oldest, whose files go first. Followers choose by chance, and so rarely repeat an
        // upload.
        let position = if self.replica.serving().is_some() { 0 } else { job.random() as usize % self.missing.len() };
        let (row, failed_before) = &self.missing[position];
        let done = self.repair(job, row).await;

        let now = job.clock().now;
        let failed_uploads = failed_before + 1;
        let presence = match done {
            Ok(()) => seen(now),
            Err(_) => Presence::Missing { failed_uploads, upload_at: now.after_ms(back_off_ms(failed_uploads)) },
        };
        self.note(job, row, presence);
        done
    }

    async fn repair(&self, job: &Job, row: &Row) -> Result<(), JobError> {
        let _slot = job.upload_slot().await;
        // Another replica may have been quicker.
        if is_intact(job, self.folder, row, Depth::AllBlocks).await? {
            return Ok(());
        }

        confirm_owner(job).await?;
        let key = self.folder.key_of(row);
        upload_again(job, &self.replica, &key, row).await?;
        tracing::info!(replica = %self.replica.key(), key, "uploaded an object again that was gone or damaged");
        Ok(())
    }

    fn note(&self, job: &Job, row: &Row, presence: Presence) {
        // An answer from before a take-over says nothing about the bucket after it.
        if job.node.image().bucket.intrusions() == self.intrusions {
            job.node
                .with_presences(self.replica.key().partition_id(), |presences| presences.insert(row.name, presence));
        }
    }
}

fn seen(at: Monotonic) -> Presence {
    Presence::Seen { at, wanted_since: None }
}
