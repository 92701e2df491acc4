//! The backup of a partition: pieces for the records that have no row, and the manifest that names rows and pieces.
//!
//! Invariant: a manifest in the bucket names only objects that were uploaded before it, and pieces only of a finished
//! round.

use highwater_core::manifest::{Manifest, Row};
use highwater_core::view::View;
use highwater_protocol::ids::{Monotonic, Offset, Timestamp};

use super::continuation::last_crc;
use super::cut_transactions::CutSearch;
use super::files::{Backup, SavedManifest, seal};
use super::job::{Job, JobError};
use super::led::LeadingReplica;
use super::lineage::{Lineage, Listing};
use super::log_ends::LogEnds;
use super::names::BackupName;
use super::renewal::Renewals;
use super::upload::upload;
use crate::base::bucket::BucketError;
use crate::limits::{MERGED_PIECE_BYTES, STALE_BACKUP_BYTES};
use crate::peer::backups::Reach;

/// What a leader knows about the backup of its partition.
#[derive(Default)]
pub(super) struct Backups {
    /// The bucket's ownership state when the leader last listed the partition's backups. If it changes, they are listed
    /// again.
    loaded: Option<Circumstances>,
    /// Whether the partition's folder in the bucket was empty when it was listed, and has not been written to since.
    pub(super) is_unused: bool,
    /// The pieces that the last finished backup round has uploaded or kept.
    backup: Backup,
    /// Whether the next backup round must start from scratch, because the disk has other batches than the last round's
    /// pieces, or a piece is gone.
    is_broken: bool,
    /// Whether a listing lacked a tiered object, and no verification has started since.
    pub(super) needs_row_check: bool,
    round: Option<Round>,
    next_round: Option<Monotonic>,
    /// The time up to which the finished uploads have all records, until a manifest records it.
    finished_at: Option<Timestamp>,
    log_ends: LogEnds,
    has_finished_round: bool,
    /// This leader's last manifest. `None` if the pieces have changed since.
    saved: Option<LastManifest>,
    /// The offset at which this leader's last manifest ends.
    pub(super) saved_to: Offset,
    backed_up_at: Option<Timestamp>,
    closing: Option<Closing>,
    /// Whether the pieces include part of an open transaction, without its outcome. No later backup round may continue
    /// them then.
    is_final: bool,
    pub(super) lineage: Lineage,
    /// The manifests that this leader has written since the last sweep.
    pub(super) written: Vec<BackupName>,
    cut_search: CutSearch,
    pub(super) renewals: Renewals,
}

#[derive(Clone, Copy)]
struct LastManifest {
    name: BackupName,
    log_start: Offset,
    tiered_to: Offset,
}

/// The end of a partition that is about to be deleted, and until when it rejects records.
#[derive(Clone, Copy)]
struct Closing {
    end: Offset,
    until: Monotonic,
}

/// The state of the bucket's ownership and backup history. When it changes, the partition's folders may have manifests
/// that the leader has not seen.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Circumstances {
    intrusions: u32,
    history: u32,
    foreign_origins: usize,
}

/// A backup round in progress, which uploads the partition's new records as pieces.
struct Round {
    backup: Backup,
    /// The offset at which the round ends: the last stable offset when it began, or the end of a closed partition.
    until: Offset,
    passes_open_transaction: bool,
    /// The time up to which the finished round will have all records: when it began, or `None` if a transaction was
    /// open then.
    complete_at: Option<Timestamp>,
}

impl Backups {
    /// Returns whether the partition's backup has work for a job. A due round without new records needs no job, and is
    /// completed here.
    pub(super) fn look(&mut self, job: &Job, leader: &LeadingReplica, view: &View) -> bool {
        let manifest = leader.manifest();
        if self.loaded != Some(Circumstances::of(job)) {
            // After a recovery, a tiered partition may lack rows that the bucket has.
            let is_tiered = !manifest.rows().is_empty() || leader.replica.config().tiering.is_enabled;
            return interval_ms(job, leader).is_some() || is_tiered || self.saved.is_some();
        }
        if self.renewals.is_requested() && self.is_behind_compaction(leader) {
            self.hurry();
        }
        if self.is_renewal_due(job, leader) {
            return true;
        }
        if !self.is_round_due(job, leader) {
            return self.needs_manifest(job, leader, &manifest);
        }

        if let Some(interval_ms) = interval_ms(job, leader) {
            self.log_ends.note(view.high_watermark, job.clock().wall, interval_ms);
        }
        let is_complete = self.continuable(leader, &manifest).is_some_and(|to| to >= self.round_end(job, view));
        if self.round.is_some() || !is_complete || !self.has_saved(job, &manifest) {
            return true;
        }
        self.backed_up_at = self.log_ends.take_reached(view.last_stable_offset).or(self.backed_up_at);
        self.next_round = interval_ms(job, leader).map(|ms| job.clock().now.after_ms(ms));
        false
    }

    /// Makes the next backup round due at once.
    pub(super) fn hurry(&mut self) {
        self.next_round = None;
    }

    /// Makes the next backup round due for a closed partition, whose open transactions may never end. They count as
    /// aborted (tiering rule 17).
    pub(super) fn hurry_to_end(&mut self, end: Offset, closed_until: Monotonic) {
        self.closing = Some(Closing { end, until: closed_until });
        self.hurry();
    }

    /// Returns to normal backup rounds, because the closed partition accepts records again.
    pub(super) fn reopen(&mut self) {
        self.closing = None;
    }

    /// Whether the bucket has a current manifest that reaches `offset`. If backups are off, it is enough that no
    /// manifest needs to be written.
    pub(super) fn has_reached(&self, job: &Job, leader: &LeadingReplica, offset: Offset) -> bool {
        let manifest = leader.manifest();
        if interval_ms(job, leader).is_none() {
            return !self.needs_manifest(job, leader, &manifest);
        }
        !self.is_broken && self.has_saved(job, &manifest) && self.saved_to >= offset
    }

    /// Returns the offset and the time up to which this leader's last manifest has all records, if that is known.
    pub(super) fn reach(&self) -> Option<Reach> {
        self.backed_up_at.map(|time| Reach { next_offset: self.saved_to.0, complete_at: time.0 })
    }

    /// Lists the partition's folders and compares the manifests of earlier leaders with the log, to find the backup
    /// that this leader continues. It does so again only after the bucket's ownership or backup history has changed.
    pub(super) async fn load(&mut self, job: &Job, leader: &LeadingReplica) -> Result<(), JobError> {
        let circumstances = Circumstances::of(job);
        if self.loaded == Some(circumstances) {
            return Ok(());
        }
        let listing = Listing::read(job, leader.folder).await?;
        self.is_unused = listing.keys().is_empty();
        if !self.is_unused {
            // After the listing, or the manifests of a successor would seem to be of another history (tiering rule 13).
            leader.confirmed_manifest(job).await?;
        }

        // A failed attempt may have settled the manifest whose pieces this leader is to continue.
        if self.loaded.is_none() {
            self.lineage = Lineage::default();
        }
        // A damaged manifest stops the sweep, but not the backups.
        let continued = self.lineage.settle(job, leader, &listing).await?.continued;
        if self.loaded.is_none() {
            self.renewals.paused_at_uptime = continued.as_ref().and_then(|saved| saved.renewal_paused_at);
            self.backup = continued.map(|saved| saved.backup).unwrap_or_default();
            if self.lineage.needs_plan
                && let Some(plan) = listing.plan.as_ref().filter(|plan| !plan.is_unfinished())
            {
                // With backups off, no round will come that gives the restored rows a time.
                self.backup.complete_at = plan.saved_at().0;
            }
            self.is_broken = last_crc(job, leader, Offset(self.backup.to)).await? != self.backup.last_crc;
        }
        self.check_listing(leader, &listing);
        self.saved.take_if(|saved| !listing.own().manifests.contains(&saved.name));

        self.loaded = Some(circumstances);
        Ok(())
    }

    /// Restarts the backup from scratch if `listing` lacks one of its pieces, and requests a verification if it lacks a
    /// tiered object.
    pub(super) fn check_listing(&mut self, leader: &LeadingReplica, listing: &Listing) {
        let gone: Vec<Row> = self.pieces().filter(|piece| !listing.has(piece)).cloned().collect();
        for piece in &gone {
            self.note_bad_piece(piece);
        }
        self.needs_row_check |= leader.manifest().rows().iter().any(|row| !listing.has(row));
    }

    /// Handles a missing or damaged piece by scheduling a new upload of all pieces at once. Until that is done, the
    /// partition counts as having no backup.
    pub(super) fn note_bad_piece(&mut self, bad: &Row) {
        self.is_broken = true;
        self.renewals.cancel();
        // A round that has already started again goes on, or repeated checks would never let it end.
        self.round.take_if(|round| round.backup.pieces.contains(bad));
        self.next_round = None;
        self.finished_at = None;
        self.backed_up_at = None;
    }

    /// Returns the pieces that a manifest names, or will name.
    pub(super) fn pieces(&self) -> impl Iterator<Item = &Row> {
        let of_round = self.round.iter().flat_map(|round| &round.backup.pieces);
        self.backup.pieces.iter().chain(of_round).chain(self.renewals.pieces())
    }

    /// Whether this leader's last manifest in the bucket matches the log start and tiered offset of `manifest`, and has
    /// replaced the manifests of all other writers.
    pub(super) fn has_saved(&self, job: &Job, manifest: &Manifest) -> bool {
        self.saved.is_some_and(|saved| {
            saved.log_start == manifest.log_start
                && saved.tiered_to == manifest.tiered_to
                && saved.name.history == self.lineage.history(job)
                && self.lineage.is_replaced_by(saved.name)
        })
    }

    /// Reads the last manifest back, and has another written if it is gone or differs.
    pub(super) async fn check_manifest(
        &mut self,
        job: &Job,
        leader: &LeadingReplica,
        manifest: &Manifest,
    ) -> Result<(), JobError> {
        if planted!(ManifestNotReadBack) {
            return Ok(());
        }
        let Some(LastManifest { name, .. }) = self.saved else { return Ok(()) };
        match SavedManifest::read(job.bucket.as_ref(), leader.folder, name).await {
            Ok(Some(saved)) if self.is_saved_as(manifest, &saved) => Ok(()),
            Ok(_) | Err(BucketError::Damaged(_)) => {
                self.saved = None;
                Err(JobError::Interrupted)
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Whether `saved` holds exactly this manifest and this backup.
    fn is_saved_as(&self, manifest: &Manifest, saved: &SavedManifest) -> bool {
        saved.log_start == manifest.log_start.0 && saved.rows.iter().eq(manifest.rows()) && saved.backup == self.backup
    }

    /// Uploads the next piece of the backup, if a round is due. It begins and finishes rounds as needed.
    pub(super) async fn upload_piece(&mut self, job: &Job, leader: &LeadingReplica) -> Result<(), JobError> {
        if !self.is_round_due(job, leader) {
            return Ok(());
        }
        let view = leader.view()?;
        let manifest = leader.manifest();
        if self.round.as_mut().is_none_or(|round| !round.backup.cut_below(&manifest)) {
            self.round = Some(self.begin_round(job, leader, &manifest, &view));
        }
        let round = self.round.as_mut().expect("a round is running");

        if let Some((kept, offsets)) = next_piece(leader, &round.backup, round.until) {
            self.is_unused = false;
            debug_assert!(offsets.end <= round.until, "a piece passes the end of its round (tiering rule 4)");
            let piece = upload(job, leader, offsets.clone(), view.log_start).await?;
            round.backup.pieces.truncate(kept);
            round.backup.pieces.extend(piece);
            round.backup.to = offsets.end.0;
        }
        if round.backup.to >= round.until.0 {
            let crc = last_crc(job, leader, Offset(round.backup.to)).await?;
            self.is_final = round.passes_open_transaction;
            // Without the CRC, no later leader continues the pieces either.
            round.backup.last_crc = if self.is_final { None } else { crc };
            let Round { backup, complete_at, .. } = self.round.take().expect("a round is running");
            self.finished_at = complete_at.or(self.finished_at);
            self.backup = Backup { complete_at: self.backup.complete_at, ..backup };
            self.is_broken = false;
            self.saved = None;
            self.has_finished_round = true;
        }
        Ok(())
    }

    /// Takes the next step of a renewal, if one is due. A renewal replaces the backup pieces that contain deleted
    /// records.
    pub(super) async fn renew_piece(&mut self, job: &Job, leader: &LeadingReplica) -> Result<(), JobError> {
        if interval_ms(job, leader).is_none() {
            self.renewals.cancel();
        }
        if self.is_renewal_due(job, leader) && self.renewals.step(job, leader, &mut self.backup.pieces).await? {
            self.saved = None;
        }
        Ok(())
    }

    /// Whether pieces with deleted records should be replaced now. The backup of new records comes first, and a piece
    /// may lose a value only if the backup has the newer one (tiering rule 18).
    fn is_renewal_due(&mut self, job: &Job, leader: &LeadingReplica) -> bool {
        let needs_round = self.round.is_some() || self.is_broken || self.is_final || self.is_behind_compaction(leader);
        let gets_backups = interval_ms(job, leader).is_some() && self.closed_end(job).is_none();
        gets_backups && self.renewals.is_due(job, leader, &self.backup.pieces) && !needs_round
    }

    fn is_behind_compaction(&self, leader: &LeadingReplica) -> bool {
        leader.replica.reader().compacted_below().0 > self.backup.to
    }

    /// Writes a manifest, if anything has changed.
    pub(super) async fn save_manifest(&mut self, job: &Job, leader: &LeadingReplica) -> Result<(), JobError> {
        debug_assert!(self.loaded.is_some(), "the manifests of other writers are not settled yet (tiering rule 13)");

        if !self.needs_manifest(job, leader, &leader.manifest()) {
            return Ok(());
        }
        let manifest = leader.confirmed_manifest(job).await?;
        if !self.is_complete(job, leader, &manifest) {
            return Ok(());
        }
        let from = manifest.untiered_from().0;
        let mut backup = self.backup.clone();
        if !backup.cut_below(&manifest) {
            backup = Backup { from, to: from, complete_at: backup.complete_at, ..Backup::default() };
        }
        if !self.is_broken {
            self.finished_at = self.finished_at.max(self.log_ends.take_reached(Offset(backup.to)));
            backup.complete_at = self.finished_at.map_or(backup.complete_at, |time| time.0);
        }

        let cut = self.cut_search.run(job, leader, Offset(backup.to)).await?;
        let saved = SavedManifest {
            log_start: manifest.log_start.0,
            next_offset: backup.to,
            term: leader.term.0,
            saved_at: job.clock().wall.0,
            rows: manifest.rows().iter().cloned().collect(),
            backup,
            settled: self.lineage.settled_keys(),
            previous: self.reach(),
            cut,
            renewal_paused_at: self.renewals.pause_to_save(job),
        };
        self.is_unused = false;
        let name = self.lineage.next_name(job, leader);
        job.bucket.put(&leader.folder.manifest_key(name), seal(&saved)).await?;

        // Only now may earlier manifests become garbage, and the pieces that only they name.
        self.lineage.note_written(leader.folder, name, Offset(saved.next_offset));
        self.written.push(name);
        self.saved_to = Offset(saved.next_offset);
        self.backup = saved.backup;
        self.saved = Some(LastManifest { name, log_start: manifest.log_start, tiered_to: manifest.tiered_to });
        self.backed_up_at = self.finished_at.take().or(self.backed_up_at);
        Ok(())
    }

    fn needs_manifest(&self, job: &Job, leader: &LeadingReplica, manifest: &Manifest) -> bool {
        let is_wanted = !self.is_unused || !manifest.rows().is_empty() || interval_ms(job, leader).is_some();
        is_wanted && !self.has_saved(job, manifest) && self.is_complete(job, leader, manifest)
    }

    /// Whether a manifest may be written now. One that is still being uploaded must not hide one that has more (tiering
    /// rule 15).
    fn is_complete(&self, job: &Job, leader: &LeadingReplica, manifest: &Manifest) -> bool {
        if planted!(UnfinishedBackupCounts) {
            return true;
        }
        let end = if self.backup.follows(manifest) { Offset(self.backup.to) } else { manifest.untiered_from() };
        let reaches_far_enough = end >= self.lineage.must_reach;
        if interval_ms(job, leader).is_none() {
            // No round will come. The manifest has to follow the rows, or their objects would never be deleted.
            return reaches_far_enough || !self.lineage.has_foreign_backup(leader.folder);
        }
        reaches_far_enough && (self.has_finished_round || self.backup.complete_at > 0 || !manifest.rows().is_empty())
    }

    fn closed_end(&self, job: &Job) -> Option<Offset> {
        self.closing.filter(|closing| job.clock().now < closing.until).map(|closing| closing.end)
    }

    fn round_end(&self, job: &Job, view: &View) -> Offset {
        self.closed_end(job).map_or(view.last_stable_offset, |end| end.max(view.last_stable_offset))
    }

    fn is_round_due(&self, job: &Job, leader: &LeadingReplica) -> bool {
        let Some(interval_ms) = interval_ms(job, leader) else { return false };
        match self.closed_end(job) {
            Some(end) if self.backup.to < end.0 || self.is_broken => return true,
            Some(_) if self.is_final => return false,
            _ => {}
        }

        // The interval may have been shortened.
        let now = job.clock().now;
        let is_due = self.next_round.is_none_or(|due| due <= now || due > now.after_ms(interval_ms));
        self.round.is_some() || is_due
    }

    fn begin_round(&mut self, job: &Job, leader: &LeadingReplica, manifest: &Manifest, view: &View) -> Round {
        self.next_round = interval_ms(job, leader).map(|ms| job.clock().now.after_ms(ms));
        let from = manifest.untiered_from().0;
        let mut backup = self.backup.clone();
        if self.continuable(leader, manifest).is_none() || !backup.cut_below(manifest) {
            backup = Backup { from, to: from, ..Backup::default() };
        }
        let until = self.round_end(job, view);
        Round {
            backup,
            until,
            passes_open_transaction: until > view.last_stable_offset,
            complete_at: (view.high_watermark <= until).then(|| job.clock().wall),
        }
    }

    /// Returns the offset from which new pieces can continue the backup, or `None` if the whole backup has to be
    /// uploaded again.
    fn continuable(&self, leader: &LeadingReplica, manifest: &Manifest) -> Option<Offset> {
        let from = manifest.untiered_from();
        let reader = leader.replica.reader();
        if !self.is_broken && self.backup.to <= from.0 {
            return Some(from);
        }
        if self.is_broken || self.is_final || !self.backup.follows(manifest) {
            return None;
        }
        if leader.replica.config().compacts() {
            // Compaction may have removed the tombstone of a key that the pieces have (tiering rule 9).
            let mut has_missed = self.is_behind_compaction(leader);
            if planted!(MissedTombstoneIgnored) {
                has_missed = false;
            }
            let bytes: u64 = self.backup.pieces.iter().map(Row::bytes).sum();
            if has_missed || bytes > 2 * reader.bytes() + STALE_BACKUP_BYTES {
                return None;
            }
        }
        Some(Offset(self.backup.to))
    }
}

impl Circumstances {
    fn of(job: &Job) -> Self {
        let image = job.node.image();
        Self {
            intrusions: image.bucket.intrusions(),
            history: image.bucket.history.number,
            foreign_origins: job.node.bucket_status().foreign_origins.len(),
        }
    }
}

impl Backup {
    /// Whether the backup's pieces continue the tiered objects of `manifest`, without a gap or an overlap.
    fn follows(&self, manifest: &Manifest) -> bool {
        let from = manifest.untiered_from().0;
        let rows_end = manifest.rows().back().map_or(0, |row| row.next_offset);
        let first = self.pieces.iter().find(|piece| piece.next_offset > from);
        (self.from..=self.to).contains(&from) && first.is_none_or(|first| first.base_offset >= rows_end)
    }

    /// Drops the pieces whose records have since been deleted or tiered. Returns `false`, and drops nothing, if the
    /// pieces do not continue the tiered objects.
    fn cut_below(&mut self, manifest: &Manifest) -> bool {
        let follows = self.follows(manifest);
        if follows {
            self.from = manifest.untiered_from().0;
            self.pieces.retain(|piece| piece.next_offset > self.from);
        }
        follows
    }
}

/// Returns `remote.backup.ms`, if the partition is backed up.
pub(super) fn interval_ms(job: &Job, leader: &LeadingReplica) -> Option<u64> {
    let interval_ms = job.config().backup_ms?;
    if leader.replica.config().tiering.is_copy_disabled {
        return None;
    }
    Some(interval_ms)
}

/// Returns how many of the backup's pieces stay, and the offsets of the next piece to upload. The new piece replaces
/// preceding small pieces of the same segment that have at most as many offsets as it. So a partition with a trickle of
/// records has few objects, and each record is uploaded only a few times.
fn next_piece(leader: &LeadingReplica, backup: &Backup, until: Offset) -> Option<(usize, std::ops::Range<Offset>)> {
    let reader = leader.replica.reader();
    let segments = reader.segments();
    let segment = segments.iter().find(|segment| segment.next_offset.0 > backup.to)?;
    if backup.to >= until.0 {
        return None;
    }

    let mut offsets = Offset(backup.to).max(segment.base_offset)..until.min(segment.next_offset);
    let lowest = segment.base_offset.max(reader.compacted_below()).max(Offset(backup.from));

    let mut kept = backup.pieces.len();
    for piece in backup.pieces.iter().rev() {
        let is_small = piece.next_offset - piece.base_offset <= offsets.end.0 - offsets.start.0;
        if !is_small || piece.bytes() >= MERGED_PIECE_BYTES || piece.base_offset < lowest.0 {
            break;
        }
        offsets.start = Offset(piece.base_offset);
        kept -= 1;
    }
    Some((kept, offsets))
}
