//! The backup of a partition: pieces for the records that have no row, and the manifest that names rows and pieces.
//!
//! Invariant: a manifest in the bucket names only objects that were uploaded before it, and pieces only of a finished round.

use std::collections::BTreeSet;

use highwater_core::data::manifest::{Manifest, Row};
use highwater_core::view::View;
use highwater_protocol::ids::{LeaderEpoch, Monotonic, Offset, Timestamp};
use highwater_protocol::records::batch::BatchHeader;
use highwater_storage::reader::Isolation;

use super::files::{Backup, SavedManifest, manifest_term, seal, unseal};
use super::job::{Job, JobError};
use super::led::Leadership;
use super::owner::confirm_owner;
use super::upload::{unless_unreadable, upload};
use crate::base::bucket::BucketError;
use crate::limits::{MERGED_PIECE_BYTES, STALE_BACKUP_BYTES};

/// What a leader knows about the backup of its partition.
#[derive(Default)]
pub(super) struct Backups {
    /// Whether the folder was listed in this term.
    is_loaded: bool,
    /// Whether it was empty then, and has not been written to since.
    pub(super) is_unused: bool,
    /// The pieces of the last finished round.
    backup: Backup,
    /// The next round must not continue them: they are of another history, or one is gone.
    is_broken: bool,
    round: Option<Round>,
    next_round: Option<Monotonic>,
    /// The time that the last finished round has reached, until a manifest has it.
    finished_at: Option<Timestamp>,
    /// The oldest end of the log that an open transaction has kept the backup from reaching.
    unreached: Option<LogEnd>,
    /// The log start and `tiered_to` of this term's manifest in the bucket. `None` if the pieces have changed since.
    saved: Option<(Offset, Offset)>,
    pub(super) backed_up_at: Option<Timestamp>,
}

/// A backup that is being made.
struct Round {
    backup: Backup,
    /// The last stable offset when it began.
    until: Offset,
    began_at: LogEnd,
}

/// The high watermark at some time.
#[derive(Clone, Copy)]
struct LogEnd {
    offset: Offset,
    at: Timestamp,
}

impl Backups {
    /// Returns whether a job has something to do. A round without new records needs none.
    pub(super) fn look(&mut self, job: &Job, leader: &Leadership, view: &View) -> bool {
        let manifest = leader.manifest();
        if !self.is_loaded {
            return interval_ms(job, leader).is_some() || !manifest.rows().is_empty();
        }
        if !self.is_round_due(job, leader) {
            return self.needs_manifest(job, leader, &manifest);
        }

        let is_complete = self.continuable(leader, &manifest).is_some_and(|to| to >= view.last_stable_offset);
        if self.round.is_some() || !is_complete || self.needs_manifest(job, leader, &manifest) {
            return true;
        }
        let end = LogEnd { offset: view.high_watermark, at: job.clock().wall };
        self.backed_up_at = self.time_reached(view.last_stable_offset, end).or(self.backed_up_at);
        self.next_round = interval_ms(job, leader).map(|ms| job.clock().now.after_ms(ms));
        false
    }

    /// Finds what earlier leaders have backed up, once in a term.
    pub(super) async fn load(&mut self, job: &Job, leader: &Leadership) -> Result<(), JobError> {
        if self.is_loaded {
            return Ok(());
        }
        let listed = job.bucket.list(&leader.folder.key()).await?;
        let saved = match SavedManifest::newest(job.bucket.as_ref(), &listed).await {
            Err(BucketError::Damaged(_)) => None,
            saved => saved?,
        };
        self.backup = saved.map(|saved| saved.backup).unwrap_or_default();
        let end = Offset(self.backup.to);
        self.is_broken =
            end > leader.view()?.high_watermark || last_crc(job, leader, end).await? != self.backup.last_crc;
        self.check_pieces(leader, &listed.iter().map(|one| one.key.as_str()).collect());
        self.is_unused = listed.is_empty();

        // A restore takes the highest term. If this replica still leads, a higher one is of another history.
        let is_later = |key: &String| manifest_term(key).is_some_and(|term: LeaderEpoch| term > leader.term);
        let later: Vec<String> = listed.into_iter().map(|one| one.key).filter(is_later).collect();
        if !later.is_empty() {
            self.save_manifest(job, leader).await?;
            confirm_owner(job).await?;
            leader.confirmed_manifest(job).await?;
            job.bucket.delete(later).await?;
        }
        self.is_loaded = true;
        Ok(())
    }

    /// Has the next round start again if the folder lacks a piece.
    pub(super) fn check_pieces(&mut self, leader: &Leadership, keys: &BTreeSet<&str>) {
        let is_gone = |piece: &Row| !keys.contains(leader.folder.key_of(piece).as_str());
        if self.pieces().any(is_gone) {
            (self.is_broken, self.round, self.next_round) = (true, None, None);
        }
    }

    /// Returns the pieces that a manifest names, or will name.
    pub(super) fn pieces(&self) -> impl Iterator<Item = &Row> {
        self.backup.pieces.iter().chain(self.round.iter().flat_map(|round| &round.backup.pieces))
    }

    /// Whether the manifest of this term in the bucket is as new as a committed one, or the folder needs none.
    pub(super) fn has_saved(&self, manifest: &Manifest) -> bool {
        self.saved == Some((manifest.log_start, manifest.tiered_to))
    }

    /// Reads the manifest of this term back, and has it written again if it is not the last one. An earlier write may have
    /// arrived late, and name objects that are about to be deleted (tiering rule 6).
    pub(super) async fn check_manifest(
        &mut self,
        job: &Job,
        leader: &Leadership,
        manifest: &Manifest,
    ) -> Result<(), JobError> {
        if planted!(ManifestNotReadBack) {
            return Ok(());
        }
        let key = leader.folder.manifest_key(leader.term);
        let is_last = |saved: &SavedManifest| {
            saved.log_start == manifest.log_start.0
                && saved.rows.iter().eq(manifest.rows())
                && saved.backup == self.backup
        };
        match job.bucket.get(&key, None).await.and_then(|bytes| unseal(&key, bytes)) {
            Ok(saved) if is_last(&saved) => Ok(()),
            Ok(_) | Err(BucketError::NotFound(_) | BucketError::Damaged(_)) => {
                self.saved = None;
                Err(JobError::Interrupted)
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Takes the next step of a round, if one is due.
    pub(super) async fn upload_piece(&mut self, job: &Job, leader: &Leadership) -> Result<(), JobError> {
        if !self.is_round_due(job, leader) {
            return Ok(());
        }
        let (view, manifest) = (leader.view()?, leader.manifest());
        if self.round.as_mut().is_none_or(|round| !round.backup.cut_below(&manifest)) {
            self.round = Some(self.begin_round(job, leader, &manifest, &view));
        }
        let round = self.round.as_mut().expect("it has begun");

        if let Some((kept, offsets)) = next_piece(leader, &round.backup, round.until) {
            self.is_unused = false;
            let piece = upload(job, leader, offsets.clone()).await?;
            round.backup.pieces.truncate(kept);
            round.backup.pieces.extend(piece);
            round.backup.to = offsets.end.0;
        }
        if round.backup.to >= round.until.0 {
            round.backup.last_crc = last_crc(job, leader, Offset(round.backup.to)).await?;
            let Round { mut backup, until, began_at } = self.round.take().expect("it has begun");
            self.finished_at = self.time_reached(until, began_at).or(self.finished_at);
            backup.complete_at = self.finished_at.map_or(self.backup.complete_at, |time| time.0);
            (self.backup, self.is_broken, self.saved) = (backup, false, None);
        }
        Ok(())
    }

    /// Writes the manifest of this term, if it has changed.
    pub(super) async fn save_manifest(&mut self, job: &Job, leader: &Leadership) -> Result<(), JobError> {
        if !self.needs_manifest(job, leader, &leader.manifest()) {
            return Ok(());
        }
        let manifest = leader.confirmed_manifest(job).await?;
        let from = manifest.untiered_from().0;
        let mut backup = self.backup.clone();
        if !backup.cut_below(&manifest) {
            backup = Backup { from, to: from, complete_at: backup.complete_at, ..Backup::default() };
        }
        let saved = SavedManifest {
            log_start: manifest.log_start.0,
            next_offset: backup.to,
            term: leader.term.0,
            saved_at: job.clock().wall.0,
            rows: manifest.rows().iter().cloned().collect(),
            backup,
        };
        self.is_unused = false;
        job.bucket.put(&leader.folder.manifest_key(leader.term), seal(&saved)).await?;

        // Only now may the pieces that it no longer names become garbage.
        (self.backup, self.saved) = (saved.backup, Some((manifest.log_start, manifest.tiered_to)));
        self.backed_up_at = self.finished_at.take().or(self.backed_up_at);
        Ok(())
    }

    fn needs_manifest(&self, job: &Job, leader: &Leadership, manifest: &Manifest) -> bool {
        let is_wanted = !self.is_unused || !manifest.rows().is_empty() || interval_ms(job, leader).is_some();
        is_wanted && !self.has_saved(manifest)
    }

    fn is_round_due(&self, job: &Job, leader: &Leadership) -> bool {
        let Some(interval_ms) = interval_ms(job, leader) else { return false };
        // The interval may have been shortened.
        let now = job.clock().now;
        self.round.is_some() || self.next_round.is_none_or(|due| due <= now || due > now.after_ms(interval_ms))
    }

    fn begin_round(&mut self, job: &Job, leader: &Leadership, manifest: &Manifest, view: &View) -> Round {
        self.next_round = interval_ms(job, leader).map(|ms| job.clock().now.after_ms(ms));
        let from = manifest.untiered_from().0;
        let mut backup = self.backup.clone();
        if self.continuable(leader, manifest).is_none() || !backup.cut_below(manifest) {
            backup = Backup { from, to: from, ..Backup::default() };
        }
        let began_at = LogEnd { offset: view.high_watermark, at: job.clock().wall };
        Round { backup, until: view.last_stable_offset, began_at }
    }

    /// Returns the latest time at which the log ended below an offset, if that is news. An open transaction holds back the records
    /// of all producers, so its partition's backup grows old.
    fn time_reached(&mut self, offset: Offset, end: LogEnd) -> Option<Timestamp> {
        let earlier = self.unreached.take_if(|unreached| unreached.offset <= offset);
        if end.offset <= offset {
            return Some(end.at);
        }
        self.unreached.get_or_insert(end);
        earlier.map(|earlier| earlier.at)
    }

    /// Returns the offset from which new pieces can continue the backup. `None` if all has to be uploaded again.
    fn continuable(&self, leader: &Leadership, manifest: &Manifest) -> Option<Offset> {
        let (from, reader) = (manifest.untiered_from(), leader.replica.reader());
        if !self.is_broken && self.backup.to <= from.0 {
            return Some(from);
        }
        if self.is_broken || !self.backup.follows(manifest) {
            return None;
        }
        if leader.replica.config().compacts() {
            // Compaction may have removed the tombstone of a key that the pieces have (tiering rule 9).
            let mut has_missed = reader.compacted_below().0 > self.backup.to;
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

impl Backup {
    /// Whether the pieces continue the rows, without a hole or an overlap.
    fn follows(&self, manifest: &Manifest) -> bool {
        let (from, rows_end) = (manifest.untiered_from().0, manifest.rows().back().map_or(0, |row| row.next_offset));
        let first = self.pieces.iter().find(|piece| piece.next_offset > from);
        (self.from..=self.to).contains(&from) && first.is_none_or(|first| first.base_offset >= rows_end)
    }

    /// Drops the pieces that are deleted or have a row. Returns whether the others can be used.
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
fn interval_ms(job: &Job, leader: &Leadership) -> Option<u64> {
    job.config().backup_ms.filter(|_| !leader.replica.config().tiering.is_copy_disabled)
}

/// Returns the offsets of the next piece, and how many of the pieces before it stay.
///
/// It replaces small pieces of the same segment that have at most as many offsets as it. So a partition with a trickle of
/// records has few objects, and each record is uploaded a few times.
fn next_piece(leader: &Leadership, backup: &Backup, until: Offset) -> Option<(usize, std::ops::Range<Offset>)> {
    let reader = leader.replica.reader();
    let segments = reader.segments();
    let segment = segments.iter().find(|segment| segment.next_offset.0 > backup.to).filter(|_| backup.to < until.0)?;
    let mut offsets = Offset(backup.to).max(segment.base_offset)..until.min(segment.next_offset);
    let lowest = segment.base_offset.max(reader.compacted_below()).max(Offset(backup.from));

    let mut kept = backup.pieces.len();
    for piece in backup.pieces.iter().rev() {
        let is_small = piece.next_offset - piece.base_offset <= offsets.end.0 - offsets.start.0;
        if !is_small || piece.bytes() >= MERGED_PIECE_BYTES || piece.base_offset < lowest.0 {
            break;
        }
        (offsets.start, kept) = (Offset(piece.base_offset), kept - 1);
    }
    Some((kept, offsets))
}

/// Returns the CRC of the batch that ends at an offset, if the disk has it.
async fn last_crc(job: &Job, leader: &Leadership, end: Offset) -> Result<Option<u32>, JobError> {
    let found = leader.replica.reader().read(Offset(end.0 - 1), end, 0, true, Isolation::ReadUncommitted);
    let read = found.and_then(|slice| slice.map(|slice| slice.read_verified()).transpose());
    let header = unless_unreadable(job, leader, read).await?.and_then(|batch| BatchHeader::decode(&batch).ok());
    Ok(header.filter(|header| header.next_offset() == end).map(|header| header.crc))
}
