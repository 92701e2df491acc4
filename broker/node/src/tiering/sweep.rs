//! Deletes the objects of a partition that nothing names any more: those below the log start, those of failed uploads,
//! replaced pieces and old manifests. Nothing else deletes an object of a topic that exists (tiering rule 6).
//!
//! A replaced manifest is not read. It becomes garbage no later than the objects that it names, and so is deleted no
//! later.
//!
//! A sweep saves its waits in the folder, and the first sweep of the next leader continues them (tiering rule 19).

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::ids::Monotonic;
use prost::Message;

use super::backup::Backups;
use super::contents::{Contents, delete_in_order};
use super::files::{Folder, seal, unseal};
use super::garbage::{Garbage, SavedGarbage, key_hash};
use super::job::{Job, JobError, back_off_ms};
use super::led::LeadingReplica;
use super::lineage::Listing;
use super::names::BackupName;
use super::owner::confirm_owner;
use super::uptime::confirmed_uptime;
use crate::base::bucket::BucketError;
use crate::limits::SWEEP_MS;

/// The state of a partition's sweeps, which delete the objects in the bucket that nothing needs any more.
pub(super) struct Sweeps {
    swept_at: Monotonic,
    /// Whether the next sweep is the first of the term, which continues the deletion delays that earlier leaders have
    /// saved.
    must_resume: bool,
    /// Whether a regular sweep has succeeded. The one that resumes the deletion delays at the start of the term does
    /// not count.
    has_run: bool,
    /// The number of consecutive sweeps that have failed.
    failures: u32,
    garbage: Garbage,
    /// The manifests that the last sweep has seen, and those that this leader has written since.
    known: BTreeMap<Folder, BTreeSet<BackupName>>,
    pub(super) failure: Option<String>,
}

/// The content of the object `garbage`, with which a later leader continues the deletion delays. Fields may be added,
/// but never changed or removed.
#[derive(Clone, PartialEq, Message)]
struct SavedSweep {
    #[prost(message, required, tag = "1")]
    garbage: SavedGarbage,
    /// The hashes of the keys of all manifests that the sweep has seen.
    #[prost(fixed64, repeated, tag = "2")]
    manifests: Vec<u64>,
    /// The [`BackupName::writer`] of the leader that swept. Its later manifests name none of the listed garbage.
    #[prost(fixed64, tag = "3")]
    writer: u64,
}

/// Returns the pause between two sweeps of the bucket for garbage.
pub(super) fn sweep_pause_ms(job: &Job) -> u64 {
    SWEEP_MS.min(job.config().delete_delay_ms / 4)
}

impl Sweeps {
    pub(super) fn new(job: &Job) -> Self {
        Self {
            swept_at: job.clock().now,
            must_resume: job.node.image().has_uptime(),
            has_run: false,
            failures: 0,
            garbage: Garbage::default(),
            known: BTreeMap::new(),
            failure: None,
        }
    }

    /// Whether a sweep is due. A partition that has never used the bucket is swept only when the term begins, and once
    /// more after a pause.
    pub(super) fn is_due(&self, job: &Job, backups: &Backups) -> bool {
        let mut pause_ms = sweep_pause_ms(job);
        if self.failures > 0 {
            pause_ms = pause_ms.min(back_off_ms(self.failures));
        } else if self.must_resume {
            pause_ms = 0;
        }
        let is_needless = backups.is_unused && self.has_run && self.garbage.is_empty();
        !is_needless && self.swept_at.after_ms(pause_ms) <= job.clock().now
    }

    pub(super) async fn run(&mut self, job: &Job, leader: &LeadingReplica, backups: &mut Backups) {
        match self.sweep(job, leader, backups).await {
            Ok(()) => {
                self.has_run = !self.must_resume;
                self.must_resume = false;
                self.failures = 0;
                self.failure = None;
            }
            Err(JobError::Interrupted) => self.failures += 1,
            Err(error) => {
                job.log_failure(leader.replica.key(), &error);
                self.failures += 1;
                self.failure = Some(error.to_string());
            }
        }
        self.swept_at = job.clock().now;
    }

    async fn sweep(&mut self, job: &Job, leader: &LeadingReplica, backups: &mut Backups) -> Result<(), JobError> {
        let folder = leader.folder;
        if self.must_resume && backups.is_unused {
            // This leader has just found the folder empty.
            return Ok(());
        }
        let listing = Listing::read(job, folder).await?;
        let mut keys = listing.keys();
        if keys.is_empty() && backups.is_unused {
            return Ok(());
        }
        backups.is_unused = false;

        let is_saved = keys.remove(folder.garbage_key().as_str());
        if is_saved && self.known.is_empty() {
            self.resume(job, &listing).await?;
        }
        // A new leader may continue an older backup, whose pieces an earlier leader has found to be garbage. So until
        // its first sweep has succeeded, its own manifests count as late, which ends the waits of the objects that they
        // name.
        let written = std::mem::take(&mut backups.written);
        if !self.must_resume {
            self.known.entry(folder).and_modify(|known| known.extend(written));
        }

        // The listing comes first. If this replica leads after it, no later leader has uploaded any of these objects.
        let manifest = leader.confirmed_manifest(job).await?;
        if let Some(damage) = backups.lineage.settle(job, leader, &listing).await?.damage {
            return Err(damage.into());
        }
        backups.check_listing(leader, &listing);
        backups.check_manifest(job, leader, &manifest).await?;

        let mut needed = self.needed_by_backups(job, &listing, backups).await?;
        needed.extend(manifest.rows().iter().map(|row| folder.key_of(row)));

        for key in &needed {
            keys.remove(key.as_str());
        }
        debug_assert!(
            manifest.rows().iter().all(|row| !keys.contains(folder.key_of(row).as_str())),
            "an object with a committed row counts as garbage (tiering rule 6)"
        );
        self.known = listing.folders.iter().map(|contents| (contents.folder, contents.manifests.clone())).collect();

        // A bucket that rejects deletions still has to keep the waits.
        let deleted = self.delete_due(job, keys).await;
        let saved = self.save(job, folder, backups, is_saved).await;
        deleted.and(saved)
    }

    /// Loads the state that the last sweep of an earlier leader has saved. Without it, all deletion delays start again.
    async fn resume(&mut self, job: &Job, listing: &Listing) -> Result<(), JobError> {
        let key = listing.own().folder.garbage_key();
        let saved: SavedSweep = match job.bucket.get(&key, None).await.and_then(|bytes| unseal(&key, bytes)) {
            Err(BucketError::NotFound(_) | BucketError::Damaged(_)) => return Ok(()),
            read => read?,
        };
        self.garbage = Garbage::resume(&saved.garbage, &job.node.image().bucket, job.clock().now);

        let seen = BTreeSet::from_iter(saved.manifests);
        for Contents { folder, manifests, .. } in &listing.folders {
            let mut known = manifests.clone();
            known.retain(|name| name.writer == saved.writer || seen.contains(&key_hash(&folder.manifest_key(*name))));
            self.known.insert(*folder, known);
        }
        Ok(())
    }

    /// Writes the running deletion delays to the folder's object `garbage`. If there are none, it deletes the object
    /// that an earlier sweep has saved.
    async fn save(&mut self, job: &Job, folder: Folder, backups: &mut Backups, is_saved: bool) -> Result<(), JobError> {
        if !job.node.image().has_uptime() {
            return Ok(());
        }
        if self.garbage.lacks_stamps()
            && let Some(uptime) = confirmed_uptime(job).await
        {
            self.garbage.stamp(uptime);
        }

        let garbage = self.garbage.to_saved(&job.node.image().bucket);
        if let Some(garbage) = garbage {
            let mut manifests = Vec::new();
            for (folder, names) in &self.known {
                manifests.extend(names.iter().map(|name| key_hash(&folder.manifest_key(*name))));
            }
            let saved = SavedSweep { garbage, manifests, writer: backups.lineage.writer(job) };
            job.bucket.put(&folder.garbage_key(), seal(&saved)).await?;
        } else if is_saved {
            job.bucket.delete(vec![folder.garbage_key()]).await?;
        }
        if self.garbage.lacks_stamps() { Err(JobError::Interrupted) } else { Ok(()) }
    }

    /// Returns the keys of the backups that are being made, are not replaced yet, or are held.
    async fn needed_by_backups(
        &self,
        job: &Job,
        listing: &Listing,
        backups: &Backups,
    ) -> Result<Vec<String>, JobError> {
        let folder = listing.own().folder;
        let mut needed: Vec<String> = backups.pieces().map(|piece| folder.key_of(piece)).collect();
        // Also while a recovery has only just written it.
        needed.push(folder.plan_key());
        if backups.lineage.needs_plan
            && let Some(plan) = &listing.plan
        {
            needed.extend(plan.objects().iter().map(|row| plan.source(folder).key_of(row)));
        }

        for contents in &listing.folders {
            let mut manifests = backups.lineage.unreplaced(contents.folder);
            manifests.extend(self.late_manifests(contents));
            if contents.folder == folder {
                // Its write may have seemed to fail.
                manifests.extend(contents.manifests.last());
            }
            needed.extend(contents.needed_keys(job.bucket.as_ref(), manifests).await?);
        }
        Ok(needed)
    }

    /// Returns the manifests that have appeared since the last sweep. They may name objects whose deletion delay has
    /// already begun.
    fn late_manifests(&self, contents: &Contents) -> Vec<BackupName> {
        let Some(known) = self.known.get(&contents.folder) else { return Vec::new() };
        contents.manifests.difference(known).copied().collect()
    }

    /// Records `garbage` as the set of unneeded objects, and deletes those that have been unneeded for the whole
    /// deletion delay.
    async fn delete_due(&mut self, job: &Job, garbage: BTreeSet<&str>) -> Result<(), JobError> {
        let keys = garbage.into_iter().map(str::to_owned).collect();
        let uptime = job.node.image().bucket.uptime;
        let due = self.garbage.update(keys, job.clock().now, uptime, job.config().delete_delay_ms);
        if !due.is_empty() {
            confirm_owner(job).await?;
            delete_in_order(job.bucket.as_ref(), due.clone()).await?;
            self.garbage.forget(&due);
        }
        Ok(())
    }
}
