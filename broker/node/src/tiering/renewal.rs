//! Replaces the pieces of a backup that have records which compaction or a trim has deleted since (tiering rule 18).
//!
//! A *renewal* compares pieces with the disk, one in each job, and uploads those that differ. So it needs nothing that
//! an earlier leader knew. Only the start of the pause between two renewals is handed on, in the manifest (tiering rule
//! 19).

use std::collections::{BTreeMap, VecDeque};

use highwater_core::manifest::Row;
use highwater_protocol::ids::{Monotonic, Offset};
use highwater_storage::object::ObjectWriter;

use super::job::{Job, JobError};
use super::led::LeadingReplica;
use super::upload::{gives_object, upload};

/// The state of one leader's renewals. A renewal replaces the backup pieces that contain records which compaction or a
/// trim has deleted.
#[derive(Default)]
pub(super) struct Renewals {
    /// When the pause before the next renewal began: at the start of the last renewal, or of the term.
    paused_at: Option<Monotonic>,
    /// The cluster's uptime when the last finished renewal began, under any leader. An outdated image only shortens a
    /// pause.
    pub(super) paused_at_uptime: Option<u64>,
    /// The log's deletions as of the start of the last finished renewal.
    compared: Option<Deletions>,
    running: Option<Renewal>,
    /// The number of the last renewal that an operator has requested.
    requested: u64,
    served: u64,
}

/// The log start and the number of rewrites of a log. One of them changes whenever records are deleted.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Deletions {
    log_start: Offset,
    rewrites: u64,
}

struct Renewal {
    deletions: Deletions,
    request: u64,
    /// The cluster's uptime when the renewal began.
    began_at: Option<u64>,
    /// The names of the pieces that are left to compare.
    unread: VecDeque<u64>,
    /// The new piece for each old one, by the old one's name. `None` if no record of it is left.
    replacements: BTreeMap<u64, Option<Row>>,
}

impl Renewals {
    /// Requests a renewal that begins without the usual pause. Returns the request's number for [`Self::has_served`].
    pub(super) fn request(&mut self) -> u64 {
        self.requested += 1;
        self.requested
    }

    pub(super) fn has_served(&self, request: u64) -> bool {
        self.served >= request
    }

    pub(super) fn is_requested(&self) -> bool {
        !self.has_served(self.requested)
    }

    /// Returns the replacement pieces that the running renewal has uploaded. They join the backup when the renewal
    /// ends.
    pub(super) fn pieces(&self) -> impl Iterator<Item = &Row> {
        self.running.iter().flat_map(|renewal| renewal.replacements.values().flatten())
    }

    /// Returns [`Self::paused_at_uptime`] for a manifest. The first manifest of a partition starts the pause.
    pub(super) fn pause_to_save(&self, job: &Job) -> Option<u64> {
        self.paused_at_uptime.or_else(|| uptime_ms(job))
    }

    /// Cancels the running renewal.
    pub(super) fn cancel(&mut self) {
        self.running = None;
    }

    pub(super) fn is_due(&mut self, job: &Job, leader: &LeadingReplica, pieces: &[Row]) -> bool {
        if self.running.is_some() || self.is_requested() {
            return true;
        }
        let now = job.clock().now;
        let pause_ms = job.config().erasure_pause_ms();
        let mut has_paused = self.paused_at.get_or_insert(now).after_ms(pause_ms) <= now;
        if let Some(uptime_ms) = uptime_ms(job) {
            // A recovery can set the uptime back.
            let since_ms = self.paused_at_uptime.map_or(uptime_ms, |since_ms| since_ms.min(uptime_ms));
            self.paused_at_uptime = Some(since_ms);
            has_paused |= uptime_ms - since_ms >= pause_ms;
        }
        has_paused && self.plan(job, leader, pieces).is_ok_and(|renewal| !renewal.unread.is_empty())
    }

    /// Compares the next backup piece with the log and uploads a replacement if they differ, or ends the renewal.
    /// Returns whether a new manifest is needed.
    pub(super) async fn step(
        &mut self,
        job: &Job,
        leader: &LeadingReplica,
        pieces: &mut Vec<Row>,
    ) -> Result<bool, JobError> {
        if self.running.is_none() {
            self.running = Some(self.plan(job, leader, pieces)?);
            self.paused_at = Some(job.clock().now);
        }
        let renewal = self.running.as_mut().expect("a renewal is running");

        if let Some(&name) = renewal.unread.front() {
            // A round may have replaced it meanwhile.
            if let Some(piece) = pieces.iter().find(|piece| piece.name == name) {
                renewal.compare(job, leader, piece).await?;
            }
            renewal.unread.pop_front();
            return Ok(false);
        }

        // All at once: this disk may still have a value whose tombstone the pieces of an earlier leader already lack.
        let has_changes = !renewal.replacements.is_empty();
        for piece in std::mem::take(pieces) {
            pieces.extend(renewal.replacements.remove(&piece.name).unwrap_or(Some(piece)));
        }
        // Unless a manifest has the new pause, each new leader would compare all pieces again.
        let has_new_pause = renewal.began_at.is_some() && renewal.request == self.served;
        self.paused_at_uptime = renewal.began_at;
        self.compared = Some(renewal.deletions);
        self.served = renewal.request;
        self.running = None;
        Ok(has_changes || has_new_pause)
    }

    fn plan(&self, job: &Job, leader: &LeadingReplica, pieces: &[Row]) -> Result<Renewal, JobError> {
        let reader = leader.replica.reader();
        let deletions = Deletions { log_start: leader.view()?.log_start, rewrites: reader.rewrites() };
        let deleted_below = deletions.log_start.max(reader.compacted_below());
        let may_differ = |piece: &Row| piece.base_offset < deleted_below.0;

        let mut unread = VecDeque::new();
        if self.compared != Some(deletions) && pieces.first().is_some_and(may_differ) {
            let needs_all = leader.may_be_compacted();
            unread.extend(pieces.iter().take_while(|piece| needs_all || may_differ(piece)).map(|piece| piece.name));
        }
        Ok(Renewal {
            deletions,
            request: self.requested,
            began_at: uptime_ms(job),
            unread,
            replacements: BTreeMap::new(),
        })
    }
}

/// Returns the cluster's uptime by this node's image, if it is counted.
fn uptime_ms(job: &Job) -> Option<u64> {
    let image = job.node.image();
    image.has_uptime().then_some(image.bucket.uptime.ms)
}

impl Renewal {
    async fn compare(&mut self, job: &Job, leader: &LeadingReplica, piece: &Row) -> Result<(), JobError> {
        let reader = leader.replica.reader();
        let log_start = leader.view()?.log_start;
        let offsets = log_start.max(piece.offsets().start)..piece.offsets().end;
        if offsets.start < reader.first_offset() {
            // The piece may be the only copy.
            return Ok(());
        }

        let writer = ObjectWriter::new(reader.clone(), offsets.clone()).trimmed_to(log_start);
        if !gives_object(job, &leader.replica, writer, piece).await? {
            self.replacements.insert(piece.name, upload(job, leader, offsets, log_start).await?);
        }
        Ok(())
    }
}
