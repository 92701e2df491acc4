//! Compares the bucket with the rows and the pieces that a leader believes it has.
//!
//! A bad piece or manifest is made again. For a row, this only finds out: the replicas that have its file upload it
//! again.

use std::collections::{BTreeMap, VecDeque};

use highwater_core::manifest::{Manifest, Row};
use highwater_protocol::ids::Monotonic;

use super::backup::{Backups, interval_ms};
use super::contents::Contents;
use super::job::{Job, JobError, back_off_ms};
use super::led::LeadingReplica;
use super::object_check::{Depth, is_intact};
use crate::limits::LOSS_CHECK_MS;
use crate::node::bucket::local_copies::Presence;

/// The tiered objects of a partition that are gone or damaged, as of the last verification.
#[derive(Default)]
pub(super) struct Losses {
    /// The manifest rows of the lost objects, by first offset.
    rows: BTreeMap<i64, (Row, Loss)>,
    /// The number of consecutive verifications that have found lost objects.
    repeats: u32,
    next_check: Monotonic,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Loss {
    Gone,
    /// The object exists but fails its check, which a listing does not show.
    Damaged,
}

/// Which objects a verification reads in full, in addition to listing all of them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reading {
    None,
    Damaged,
    All,
}

/// Returns the objects that the bucket should have of a partition.
pub(super) fn known_objects(job: &Job, leader: &LeadingReplica, manifest: &Manifest, backups: &Backups) -> Vec<Row> {
    let mut objects: Vec<Row> = manifest.rows().iter().cloned().collect();
    if interval_ms(job, leader).is_some() {
        objects.extend(backups.pieces().cloned());
    }
    objects
}

/// One running check of a partition's objects in the bucket against its manifest and backup.
#[derive(Default)]
pub(super) struct Verification {
    unread: VecDeque<Row>,

    /// The number of backup pieces and manifests that were missing or damaged, and so are written again.
    pub(super) replaced: u64,
}

impl Verification {
    /// Begins a verification: looks for all of the partition's objects in a listing, and reads the last manifest back.
    pub(super) async fn begin(
        job: &Job,
        leader: &LeadingReplica,
        backups: &mut Backups,
        losses: &mut Losses,
        reading: Reading,
    ) -> Result<Self, JobError> {
        let manifest = leader.confirmed_manifest(job).await?;
        let objects = known_objects(job, leader, &manifest, backups);
        let folders = Contents::of_objects(job.bucket.as_ref(), leader.folder, &objects).await?;

        let mut verification = Self::default();
        let mut is_listing_right = false;
        for row in objects {
            if !folders.iter().any(|contents| contents.has(&row)) {
                // An operator may give up records for this, so a listing alone is not enough.
                is_listing_right = is_listing_right || !is_intact(job, leader.folder, &row, Depth::Trailer).await?;
                if is_listing_right {
                    verification.note_bad(job, leader, backups, losses, (row, Loss::Gone));
                    continue;
                }
            }

            let is_damaged = losses.rows.get(&row.base_offset).is_some_and(|(_, loss)| *loss == Loss::Damaged);
            if !is_damaged {
                losses.rows.remove(&row.base_offset);
            }
            if reading == Reading::All || reading == Reading::Damaged && is_damaged {
                verification.unread.push_back(row);
            }
        }

        if backups.has_saved(job, &manifest) {
            match backups.check_manifest(job, leader, &manifest).await {
                Err(JobError::Interrupted) => verification.replaced += 1,
                checked => checked?,
            }
        }
        backups.needs_row_check = false;
        losses.plan_next_check(job);
        Ok(verification)
    }

    pub(super) fn is_finished(&self) -> bool {
        self.unread.is_empty()
    }

    /// Reads and checks the next object. Each call reads only one, so that uploads can continue in between.
    pub(super) async fn read_next(
        &mut self,
        job: &Job,
        leader: &LeadingReplica,
        backups: &mut Backups,
        losses: &mut Losses,
    ) -> Result<(), JobError> {
        let Some(row) = self.unread.front().cloned() else { return Ok(()) };
        if is_intact(job, leader.folder, &row, Depth::AllBlocks).await? {
            losses.rows.retain(|_, (lost, _)| lost.name != row.name);
        } else {
            self.note_bad(job, leader, backups, losses, (row, Loss::Damaged));
        }
        self.unread.pop_front();
        Ok(())
    }

    fn note_bad(
        &mut self,
        job: &Job,
        leader: &LeadingReplica,
        backups: &mut Backups,
        losses: &mut Losses,
        (row, loss): (Row, Loss),
    ) {
        if has_row(&leader.manifest(), &row) {
            job.node.with_presences(leader.replica.key().partition_id(), |presences| {
                if let Some(presence @ Presence::Seen { .. }) = presences.get_mut(&row.name) {
                    *presence = Presence::Missing { failed_uploads: 0, upload_at: job.clock().now };
                }
            });
            losses.rows.insert(row.base_offset, (row, loss));
        } else if backups.pieces().any(|piece| piece.name == row.name) {
            self.replaced += 1;
            backups.note_bad_piece(&row);
        }
    }
}

impl Losses {
    /// Returns the manifest rows of the lost objects, in offset order.
    pub(super) fn rows(&self) -> impl DoubleEndedIterator<Item = &Row> {
        self.rows.values().map(|(row, _)| row)
    }

    /// Forgets the lost objects that `manifest` no longer lists, because retention or a trim has deleted them.
    pub(super) fn keep_those_of(&mut self, manifest: &Manifest) {
        self.rows.retain(|_, (row, _)| has_row(manifest, row));
    }

    /// Whether it is time to check if a replica or an operator has put the lost objects back.
    pub(super) fn is_check_due(&self, job: &Job) -> bool {
        !self.rows.is_empty() && self.next_check <= job.clock().now
    }

    /// Describes the lost objects for operators, or returns `None` if there are none.
    pub(super) fn describe(&self, leader: &LeadingReplica) -> Option<String> {
        let first = self.rows().next()?;
        let last = self.rows().next_back()?;
        Some(format!(
            "the bucket lacks objects with offsets from {} to {}, {} in all, such as {}, or they are damaged: `highwater backup \
             verify` uploads what the disks still have, and names the rest",
            first.base_offset,
            last.next_offset - 1,
            self.rows.len(),
            leader.folder.key_of(first),
        ))
    }

    fn plan_next_check(&mut self, job: &Job) {
        self.repeats = if self.rows.is_empty() { 0 } else { self.repeats + 1 };
        self.next_check = job.clock().now.after_ms(back_off_ms(self.repeats).min(LOSS_CHECK_MS));
    }
}

fn has_row(manifest: &Manifest, row: &Row) -> bool {
    manifest.rows_from(row.offsets().start).next().is_some_and(|own| own.name == row.name)
}
