//! A partition that this node leads: what its next job has to do, and in which order.

use std::sync::Arc;

use highwater_core::controller;
use highwater_core::data::{self, DataMachine, TieringRequest};
use highwater_core::manifest::Manifest;
use highwater_core::view::View;
use highwater_protocol::ids::{LeaderEpoch, Monotonic, PartitionId};

use super::backup::Backups;
use super::files::Folder;
use super::job::{Job, JobError, back_off_ms};
use super::sweep::Sweeps;
use super::tasks::{Need, RunningTasks};
use super::verification::{Losses, Reading, Verification};
use super::{restore, upload};
use crate::limits::{MANIFEST_PAUSE_MS, RESTORE_RETRY_MS};
use crate::node::bucket::tiering_status::JobStatus;
use crate::replica::Replica;
use crate::replica::typed_reply::narrow_reply;

/// A replica that leads its partition, with the term in which it leads and its folder in the bucket.
pub(super) struct LeadingReplica {
    pub(super) replica: Arc<Replica<DataMachine>>,
    pub(super) term: LeaderEpoch,
    pub(super) folder: Folder,
}

/// The state of a partition's jobs. It is dropped when the term ends.
pub(super) struct LedPartition {
    leader: LeadingReplica,
    backups: Backups,
    sweeps: Sweeps,
    losses: Losses,
    pinning: restore::Pinning,
    tasks: RunningTasks,
    status: JobStatus,
    next_manifest: Monotonic,
    /// The number of consecutive jobs that have failed.
    failures: u32,
    /// The end of the back-off.
    retry_at: Monotonic,
    /// How often the bucket had recovered from an outage when the back-off began. A further recovery ends the back-off.
    recoveries: u64,
}

impl LeadingReplica {
    /// Returns the committed view, unless the term is over.
    pub(super) fn view(&self) -> Result<View, JobError> {
        match self.replica.serving() {
            Some(serving) if serving.epoch == self.term => Ok(serving.view),
            _ => Err(JobError::Interrupted),
        }
    }

    /// Returns the partition's manifest as of the last folded entry, which may not be committed yet.
    pub(super) fn manifest(&self) -> Arc<Manifest> {
        self.replica.manifest().unwrap_or_default()
    }

    /// Whether compaction may have removed records above the log start.
    pub(super) fn may_be_compacted(&self) -> bool {
        self.replica.config().compacts() || self.replica.reader().compacted_below() > self.manifest().log_start
    }

    /// Returns the committed manifest, once a majority has confirmed that this replica still leads.
    pub(super) async fn confirmed_manifest(&self, job: &Job) -> Result<Arc<Manifest>, JobError> {
        let reply = self.submit(job, vec![TieringRequest::Manifest]).await?;
        Ok(narrow_reply(reply.expect("a request was submitted"))?)
    }

    /// Submits requests in order, and waits until all are committed. Returns the last reply.
    pub(super) async fn submit(
        &self,
        job: &Job,
        requests: Vec<TieringRequest>,
    ) -> Result<Option<data::Reply>, JobError> {
        let replica = Arc::clone(&self.replica);
        let term = self.term;
        let submitted = job.call(move |_, clock, outbox| {
            let mut replies = Vec::with_capacity(requests.len());
            for request in requests {
                replies.push(replica.submit(data::Request::Tiering(term, request), clock, outbox));
            }
            replies
        });
        let mut last = None;
        for reply in submitted.await {
            let reply = reply.await?;
            if let data::Reply::Rejected { message, .. } = reply {
                // A rejection after the end of the term only interrupts the job.
                self.view()?;
                return Err(JobError::Stuck(message));
            }
            last = Some(reply);
        }
        Ok(last)
    }
}

impl LedPartition {
    pub(super) fn new(job: &Job, replica: Arc<Replica<DataMachine>>, term: LeaderEpoch) -> Self {
        let (topic_id, partition) = replica.key().partition_id();
        Self {
            leader: LeadingReplica {
                replica,
                term,
                folder: Folder { cluster_id: job.cluster_id(), topic_id, partition },
            },
            backups: Backups::default(),
            sweeps: Sweeps::new(job),
            losses: Losses::default(),
            pinning: restore::Pinning::default(),
            tasks: RunningTasks::default(),
            status: JobStatus { led_since: Some(job.clock().wall), ..JobStatus::default() },
            next_manifest: Monotonic(0),
            failures: 0,
            retry_at: Monotonic(0),
            recoveries: 0,
        }
    }

    pub(super) fn id(&self) -> PartitionId {
        self.leader.replica.key().partition_id()
    }

    pub(super) fn is_current(&self) -> bool {
        self.leader.view().is_ok()
    }

    /// Publishes the partition's tiering status, and returns whether a job should run for it. It does no I/O on the
    /// disk or the bucket.
    pub(super) fn look(&mut self, job: &Job) -> bool {
        let leader = &self.leader;
        let clock = job.clock();
        let Ok(view) = leader.view() else { return false };
        let has_segment = !view.is_restoring && upload::ready_offsets(job, leader, &view).is_some();
        if job.node.backup_tasks().closed_until(self.id()) <= clock.now {
            self.backups.reopen();
        }
        self.tasks.hurry(&mut self.backups, &view);
        let has_backup = !view.is_restoring && self.backups.look(job, leader, &view);

        self.status.waiting_since = has_segment.then(|| self.status.waiting_since.unwrap_or(clock.wall));
        self.status.reach = self.backups.reach();
        self.losses.keep_those_of(&leader.manifest());
        let missing_objects = self.losses.describe(leader);
        let failure =
            self.status.failure.as_ref().or(missing_objects.as_ref()).or(self.sweeps.failure.as_ref()).cloned();
        job.node.tiering_status().set_led(self.id(), JobStatus { failure, missing_objects, ..self.status.clone() });

        let need = self.tasks.look(job, leader, &self.backups, &self.losses, self.status.failure.as_ref());
        if view.is_restoring {
            let longest_ms = RESTORE_RETRY_MS.min(job.config().delete_delay_ms / 4);
            self.retry_at = self.retry_at.min(clock.now.after_ms(longest_ms));
        }
        if need != Need::Nothing {
            // An operator waits, and may just have removed the cause of a long back-off.
            self.retry_at = self.retry_at.min(clock.now.after_ms(back_off_ms(1)));
        }

        let has_work = view.is_restoring
            || need == Need::Job
            || has_segment
            || has_backup
            || must_untier(leader)
            || self.is_verification_due(job)
            || self.sweeps.is_due(job, &self.backups)
            || self.status.failure.is_some();
        has_work && (self.retry_at <= clock.now || self.recoveries != job.shared.recoveries.get())
    }

    pub(super) async fn run(mut self, job: &Job) -> Self {
        let done = self.work(job).await;
        self.failures = if done.is_ok() { 0 } else { self.failures + 1 };
        let pause_ms = match done {
            Ok(()) => {
                self.status.failure = None;
                0
            }
            Err(JobError::Interrupted) => back_off_ms(1),
            Err(error) => {
                job.log_failure(self.leader.replica.key(), &error);
                job.shared.needs_owner_check.set(true);
                self.status.failure = Some(error.to_string());
                back_off_ms(self.failures)
            }
        };
        self.retry_at = job.clock().now.after_ms(pause_ms);
        self.recoveries = job.shared.recoveries.get();
        self
    }

    fn is_verification_due(&self, job: &Job) -> bool {
        self.backups.needs_row_check || self.losses.is_check_due(job)
    }

    /// Runs one job of the partition. Outside a restore, it uploads at most one new object and one renewed piece, so
    /// that partitions share the bucket fairly.
    async fn work(&mut self, job: &Job) -> Result<(), JobError> {
        let leader = &self.leader;
        let view = self.leader.view()?;
        if view.is_restoring {
            return restore::carry_out(job, leader, &mut self.pinning).await;
        }
        if must_untier(leader) {
            untier(job, leader).await?;
        }

        // The manifests of other writers are settled before this leader writes one (tiering rule 13).
        self.backups.load(job, leader).await?;
        if self.is_verification_due(job) {
            Verification::begin(job, leader, &mut self.backups, &mut self.losses, Reading::None).await?;
        }
        self.tasks.work(job, leader, &mut self.backups, &mut self.losses).await?;

        if let Some(offsets) = upload::ready_offsets(job, leader, &view) {
            upload::tier(job, leader, offsets).await?;
            self.status.waiting_since = None;
        } else {
            self.backups.upload_piece(job, leader).await?;
        }

        // A manifest names all rows, so it is not written after each of many.
        let now = job.clock().now;
        let is_sweep_due = self.sweeps.is_due(job, &self.backups);
        if is_sweep_due || self.next_manifest <= now || upload::ready_offsets(job, leader, &leader.view()?).is_none() {
            self.backups.save_manifest(job, leader).await?;
            self.next_manifest = now.after_ms(MANIFEST_PAUSE_MS);
        }

        // A bucket that rejects deletions still gets uploads, so this has its own back-off.
        if is_sweep_due {
            self.sweeps.run(job, leader, &mut self.backups).await;
        }
        self.backups.renew_piece(job, leader).await
    }
}

/// Whether tiering was switched off while the partition's manifest still lists tiered objects.
fn must_untier(leader: &LeadingReplica) -> bool {
    leader.manifest().tiered_to.0 > 0 && leader.replica.config().tiering.drops_rows()
}

/// Removes all tiered objects from the partition's manifest, once the controller has confirmed that the settings which
/// ask for that are current. This node may be cut off from the controller (tiering rule 7).
async fn untier(job: &Job, leader: &LeadingReplica) -> Result<(), JobError> {
    // The reply tells this node how far the controller's log is committed.
    job.call(|node, clock, outbox| node.send_to_controller(controller::Request::no_change(), clock, outbox))
        .await
        .await?;
    let node = &job.node;
    let mut is_current = node.image_includes(node.told_index());
    let config = node.image().topic_config(&leader.replica.key().topic, node.identity().node_id, node.static_config());
    if planted!(UntieredByOldImage) {
        is_current = true;
    }
    if !is_current || !config.tiering.drops_rows() {
        return Err(JobError::Interrupted);
    }
    let log_start = leader.replica.reader().first_offset();
    leader.submit(job, vec![TieringRequest::Untier { log_start }]).await.map(drop)
}
