//! How a leader's manifests follow those of other writers (tiering rule 13).
//!
//! The leader *settles* the last manifest of each other writer. If its log continues that manifest, its own next one
//! replaces it. Otherwise the log has gone back: the manifest is held, and the leader writes in a new history.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::controller::bucket::BucketEdit;
use highwater_core::controller::requests;
use highwater_core::manifest::Row;
use highwater_protocol::ids::Offset;

use super::contents::Contents;
use super::continuation::continues;
use super::files::{Folder, SavedManifest, parse_manifest_key};
use super::holds::Holder;
use super::job::{Job, JobError};
use super::led::LeadingReplica;
use super::names::BackupName;
use super::owner::{confirm_owner, owned_clusters};
use super::plan::RestorePlan;
use crate::base::bucket::BucketError;

/// Tracks how a leader's manifests relate to those that other writers have stored for its partition.
#[derive(Default)]
pub(super) struct Lineage {
    /// This leader's random [`BackupName::writer`], once it has been generated.
    writer: Option<u64>,
    /// The highest backup history number that this leader has found in the folder or begun. The image may still have a
    /// lower one.
    history: u32,
    sequence: u64,
    /// The last manifest of each other writer that has been compared with the log, by folder and writer.
    settled: BTreeMap<(Folder, u64), BackupName>,
    /// The manifests that no later manifest of this leader has replaced yet.
    unreplaced: BTreeSet<(Folder, BackupName)>,
    /// The offset that a new manifest must reach before it may replace the earlier ones (tiering rule 15).
    pub(super) must_reach: Offset,
    /// Whether the only backup is the one from which the partition was restored.
    pub(super) needs_plan: bool,
}

/// One listing of all objects that a partition has in the bucket.
pub(super) struct Listing {
    /// The partition's own folder, followed by its folders in the clusters that this one has taken over.
    pub(super) folders: Vec<Contents>,
    pub(super) plan: Option<RestorePlan>,
}

/// The result of [`Lineage::settle`], which compares the manifests of other writers with the leader's log.
#[derive(Default)]
pub(super) struct Settlement {
    /// The newest manifest in the leader's own folder that it had not compared before, and that its log continues.
    pub(super) continued: Option<SavedManifest>,
    /// The error for a damaged manifest, which could not be compared with the log.
    pub(super) damage: Option<BucketError>,
}

impl Listing {
    pub(super) async fn read(job: &Job, folder: Folder) -> Result<Self, JobError> {
        let bucket = job.bucket.as_ref();
        let image = job.node.image();
        let is_restored = image.bucket.beginning(folder.topic_id, folder.partition).is_restored();
        if !is_restored && image.bucket.origins.is_empty() {
            return Ok(Self { folders: vec![Contents::list(bucket, folder).await?], plan: None });
        }
        let mut folders = Vec::new();
        for cluster_id in owned_clusters(job).await? {
            folders.push(Contents::list(bucket, folder.of_cluster(cluster_id)).await?);
        }
        let plan = if is_restored { RestorePlan::load_if_any(bucket, folder).await? } else { None };
        Ok(Self { folders, plan })
    }

    pub(super) fn own(&self) -> &Contents {
        &self.folders[0]
    }

    pub(super) fn has(&self, row: &Row) -> bool {
        self.folders.iter().any(|contents| contents.has(row))
    }

    pub(super) fn keys(&self) -> BTreeSet<&str> {
        self.folders.iter().flat_map(|contents| &contents.keys).map(String::as_str).collect()
    }
}

impl Lineage {
    /// Compares the log with the last manifest of each other writer that is new to this leader, and puts a hold on
    /// those that the log does not continue. A quorum must have confirmed the leadership after the listing, or a
    /// successor's manifests would seem to belong to another history.
    pub(super) async fn settle(
        &mut self,
        job: &Job,
        leader: &LeadingReplica,
        listing: &Listing,
    ) -> Result<Settlement, JobError> {
        let plan = listing.plan.as_ref();
        self.needs_plan = plan.is_some() && listing.own().manifests.is_empty();
        if self.needs_plan
            && let Some(plan) = plan
        {
            self.require(leader, plan.next_offset())?;
            self.inherit(leader, &plan.settled());
        }

        let mut settlement = Settlement::default();
        for contents in &listing.folders {
            let folder = contents.folder;
            for name in contents.last_of_each_writer() {
                if self.is_settled(folder, name) {
                    continue;
                }
                let saved = match SavedManifest::read(job.bucket.as_ref(), folder, name).await {
                    Err(damage @ BucketError::Damaged(_)) => {
                        settlement.damage = Some(damage);
                        continue;
                    }
                    read => read?,
                };
                let Some(saved) = saved else { continue };
                let is_continued = continues(job, leader, (folder, name), &saved, plan).await?;
                if !is_continued {
                    self.leave(job, leader, (folder, name), &saved).await?;
                }

                // Only now, so that the next job begins again after a failure.
                self.require(leader, Offset(saved.next_offset))?;
                self.unreplaced.insert((folder, name));
                self.note_settled(folder, name);
                self.inherit(leader, &saved.settled);
                if is_continued && folder == leader.folder {
                    settlement.continued.get_or_insert(saved);
                }
            }
            self.forget_deleted(contents);
        }
        self.sort_after(job, leader, listing.own()).await?;
        Ok(settlement)
    }

    /// Returns the number of the backup history in which the leader writes its manifests.
    pub(super) fn history(&self, job: &Job) -> u32 {
        self.history.max(job.node.image().bucket.history.number)
    }

    /// Returns a new, unique name for this leader's next manifest.
    pub(super) fn next_name(&mut self, job: &Job, leader: &LeadingReplica) -> BackupName {
        self.sequence += 1;
        BackupName {
            history: self.history(job),
            term: leader.term.0,
            sequence: self.sequence,
            time_ms: job.clock().wall.0.max(0),
            writer: self.writer(job),
        }
    }

    /// Returns the [`BackupName::writer`] of all manifests of this leader.
    pub(super) fn writer(&mut self, job: &Job) -> u64 {
        *self.writer.get_or_insert_with(|| job.random())
    }

    /// Returns the keys of the other writers' manifests that have been compared with the log, for
    /// [`SavedManifest::settled`].
    pub(super) fn settled_keys(&self) -> Vec<String> {
        self.settled.iter().map(|((folder, _), name)| folder.manifest_key(*name)).collect()
    }

    /// Notes that the bucket has a manifest of this leader.
    pub(super) fn note_written(&mut self, folder: Folder, name: BackupName, end: Offset) {
        self.unreplaced = BTreeSet::from([(folder, name)]);
        self.must_reach = end;
        self.needs_plan = false;
    }

    /// Whether the manifest `name` has replaced all other manifests of the partition.
    pub(super) fn is_replaced_by(&self, name: BackupName) -> bool {
        self.unreplaced.iter().all(|(_, unreplaced)| *unreplaced == name)
    }

    /// Whether the backup that a manifest would replace is one from which the partition was restored.
    pub(super) fn has_foreign_backup(&self, own: Folder) -> bool {
        self.needs_plan || self.unreplaced.iter().any(|(folder, _)| *folder != own)
    }

    /// Returns the manifests in a folder that nothing has replaced.
    pub(super) fn unreplaced(&self, folder: Folder) -> BTreeSet<BackupName> {
        self.unreplaced.iter().filter(|(of, _)| *of == folder).map(|(_, name)| *name).collect()
    }

    /// Puts a hold on a manifest that the log does not continue, so that its backup is kept. If it is in the leader's
    /// own folder, a new backup history begins.
    async fn leave(
        &mut self,
        job: &Job,
        leader: &LeadingReplica,
        (folder, name): (Folder, BackupName),
        saved: &SavedManifest,
    ) -> Result<(), JobError> {
        if planted!(LeftHistoryReplaced) {
            return Ok(());
        }
        if saved.objects().next().is_none() {
            return Ok(());
        }
        confirm_owner(job).await?;
        Holder::History(name.history).hold(job.bucket.as_ref(), folder, name).await?;
        if folder == leader.folder {
            self.begin_history(job, name.history.saturating_add(1)).await?;
        }
        tracing::info!(
            replica = %leader.replica.key(), history = name.history, next_offset = saved.next_offset,
            "keeping a backup that the partition does not continue; see `highwater backup list`"
        );
        Ok(())
    }

    /// Makes sure that this leader's next manifest sorts after all in its folder.
    async fn sort_after(&mut self, job: &Job, leader: &LeadingReplica, own: &Contents) -> Result<(), JobError> {
        let Some(newest) = own.manifests.last() else { return Ok(()) };
        self.sequence = self.sequence.max(newest.sequence);
        let has_higher_term = newest.term > leader.term.0;
        self.begin_history(job, newest.history.saturating_add(has_higher_term.into())).await
    }

    async fn begin_history(&mut self, job: &Job, number: u32) -> Result<(), JobError> {
        if number <= self.history(job) {
            return Ok(());
        }
        let request = requests::EditBucket(BucketEdit::begin_history(number));
        let reply = job.call(|node, clock, outbox| node.ask_controller(request, clock, outbox)).await;
        if reply.await?.is_err() {
            return Err(JobError::Interrupted);
        }
        self.history = number;
        Ok(())
    }

    /// Requires the next manifest to reach the offset `end`, or the last stable offset if that is lower.
    fn require(&mut self, leader: &LeadingReplica, end: Offset) -> Result<(), JobError> {
        self.must_reach = self.must_reach.max(end.min(leader.view()?.last_stable_offset));
        Ok(())
    }

    fn is_settled(&self, folder: Folder, name: BackupName) -> bool {
        self.writer == Some(name.writer) || self.settled.get(&(folder, name.writer)).is_some_and(|last| *last >= name)
    }

    fn note_settled(&mut self, folder: Folder, name: BackupName) {
        let last = self.settled.entry((folder, name.writer)).or_insert(name);
        *last = name.max(*last);
    }

    /// Marks the manifests with these keys as compared, because an earlier writer has compared them with its log. By
    /// now the disk may lack the records for another comparison.
    fn inherit(&mut self, leader: &LeadingReplica, keys: &[String]) {
        for (folder, name) in keys.iter().filter_map(|key| parse_manifest_key(key)) {
            if folder.topic_id == leader.folder.topic_id {
                self.note_settled(folder, name);
            }
        }
    }

    fn forget_deleted(&mut self, contents: &Contents) {
        let writers: BTreeSet<u64> = contents.manifests.iter().map(|name| name.writer).collect();
        self.settled.retain(|(folder, writer), _| *folder != contents.folder || writers.contains(writer));
    }
}
