//! Deletes the objects of a partition that nothing names any more: those below the log start, those of failed uploads, replaced
//! pieces and old manifests. Nothing else deletes an object of a topic that exists (tiering rule 6).
//!
//! A replaced manifest is not read. It becomes garbage no later than the objects that it names, and so is deleted no later.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use highwater_protocol::ids::Monotonic;

use super::backup::Backups;
use super::contents::{Contents, delete_in_order};
use super::files::Folder;
use super::job::{Job, JobError, back_off_ms};
use super::led::LeadingReplica;
use super::lineage::Listing;
use super::names::BackupName;
use super::owner::confirm_owner;
use crate::limits::SWEEP_MS;

/// The state of a partition's sweeps.
pub(super) struct Sweeps {
    swept_at: Monotonic,
    has_run: bool,
    /// The sweeps in a row that have failed.
    failures: u32,
    /// When each object was first found to be garbage, by a hash of its key: a day of backups leaves thousands.
    garbage: BTreeMap<u64, Monotonic>,
    /// The manifests that the last sweep has seen, and those that this leader has written since.
    known: BTreeMap<Folder, BTreeSet<BackupName>>,
    pub(super) failure: Option<String>,
}

impl Sweeps {
    pub(super) fn new(job: &Job) -> Self {
        Self {
            swept_at: job.clock().now,
            has_run: false,
            failures: 0,
            garbage: BTreeMap::new(),
            known: BTreeMap::new(),
            failure: None,
        }
    }

    /// A partition that has never used the bucket is looked at once in a term.
    pub(super) fn is_due(&self, job: &Job, backups: &Backups) -> bool {
        let mut pause_ms = SWEEP_MS.min(job.config().delete_delay_ms / 4);
        if self.failures > 0 {
            pause_ms = pause_ms.min(back_off_ms(self.failures));
        }
        let is_needless = backups.is_unused && self.has_run && self.garbage.is_empty();
        !is_needless && self.swept_at.after_ms(pause_ms) <= job.clock().now
    }

    pub(super) async fn run(&mut self, job: &Job, leader: &LeadingReplica, backups: &mut Backups) {
        match self.sweep(job, leader, backups).await {
            Ok(()) => {
                self.has_run = true;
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
        let written = std::mem::take(&mut backups.written);
        self.known.entry(folder).and_modify(|known| known.extend(written));
        let listing = Listing::read(job, folder).await?;
        let mut keys = listing.keys();
        if keys.is_empty() && backups.is_unused {
            return Ok(());
        }
        backups.is_unused = false;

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
        self.delete_due(job, keys).await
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

    /// Returns the manifests that have turned up since the last sweep. They may name objects whose delay has already begun.
    fn late_manifests(&self, contents: &Contents) -> Vec<BackupName> {
        let Some(known) = self.known.get(&contents.folder) else { return Vec::new() };
        contents.manifests.difference(known).copied().collect()
    }

    /// Deletes those of the objects that have been garbage for the whole delay, by this leader's monotonic clock.
    async fn delete_due(&mut self, job: &Job, garbage: BTreeSet<&str>) -> Result<(), JobError> {
        let now = job.clock().now;
        let before = std::mem::take(&mut self.garbage);
        let mut due = Vec::new();
        for key in garbage {
            let mut hasher = DefaultHasher::new();
            key.hash(&mut hasher);
            let since = before.get(&hasher.finish()).copied().unwrap_or(now);
            self.garbage.insert(hasher.finish(), since);
            if planted!(DeletedAtOnce) {
                due.push(key.to_owned());
            }
            if since.after_ms(job.config().delete_delay_ms) <= now {
                due.push(key.to_owned());
            }
        }
        if !due.is_empty() {
            confirm_owner(job).await?;
            delete_in_order(job.bucket.as_ref(), due).await?;
        }
        Ok(())
    }
}
