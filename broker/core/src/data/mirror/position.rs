//! How far a partition is copied, and what follows from the answers of the source.
//!
//! A mirror follows its source as a Kafka follower does, but stops where a follower would truncate: its records are
//! committed here, and may be the only copy. Three checks find out that the two logs may differ:
//!
//! - `check_epoch` is Kafka's detection of truncation (KIP-320): the last copied leader epoch must still reach the next
//!   offset.
//! - `check_last_batch` compares the CRC of the last copied batch, for a source that has reached the same epoch with
//!   other records.
//! - `check_tombstones` uses a watermark in time, `complete_at`: all that was stable at the source then is copied. A
//!   later tombstone stays there for `delete.retention.ms`. So a hole in the offsets is harmless while the watermark is
//!   younger than that, and may hide a deletion afterwards.

use bytes::{Bytes, BytesMut};
use highwater_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use highwater_protocol::records::batch::{BatchHeader, stamp, stamp_last_offset_delta};

use super::batches::{Converted, convert, next_batch};
use super::request::MirrorRequest;
use super::stored::{LastBatch, Mirrored, Progress, Stop, StopReason};
use crate::config::topic::TopicConfig;

/// Minimum time between two commands that only record that a compacted partition is caught up. Each of them ends its
/// hibernation.
const MIN_NOTE_PAUSE_MS: i64 = 60_000;
/// Maximum time between two commands that only record that a compacted partition is caught up.
const MAX_NOTE_PAUSE_MS: i64 = 600_000;

/// How far a partition is copied, once all requests that [`Self::copy`] has returned are committed. After one of them
/// has failed, ask the machine for a new position.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Position {
    /// The next offset to fetch. After a promotion, it stays the end of what was copied.
    pub next_offset: Offset,
    /// The local log start.
    pub log_start: Offset,
    /// The source's leader epoch to check before a fetch, or -1 if there is none.
    pub source_epoch: i32,
    /// The number of offsets that the source deleted before they were copied.
    pub missed_offsets: i64,
    /// Why the partition is no longer copied.
    pub stop: Option<Stop>,
    /// Whether the partition was promoted.
    pub has_ended: bool,
    /// The progress as of the last command that was written to the log.
    noted: Progress,
    last_batch: Option<LastBatch>,
    /// When the partition was last caught up with its source, or else when copying began, in ms since 1970.
    complete_at: i64,
    /// A last stable offset that the source has reported, and that the local partition has not reached yet.
    target: Option<SourceEnd>,
}

/// The source's last stable offset, with the time of the fetch that reported it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct SourceEnd {
    offset: Offset,
    at: Timestamp,
}

/// The source's answer for one partition, to a fetch with `read_committed`.
#[derive(Clone, Debug, Default)]
pub struct Fetched {
    /// The batches. The last one may be incomplete.
    pub records: Bytes,
    /// The producer id and the first offset of each aborted transaction.
    pub aborted: Vec<(i64, i64)>,
    /// The source's log start, or a later offset from which on the mirror copies.
    pub log_start: Offset,
    /// The source's last stable offset.
    pub last_stable_offset: Offset,
    /// The source's high watermark.
    pub high_watermark: Offset,
    /// When the fetch was sent, by the local clock.
    pub asked_at: Timestamp,
}

impl Position {
    pub(super) fn of(mirror: Mirrored, log_start: Offset, next_offset: Offset) -> Self {
        let Mirrored { progress, last_batch, stop, end } = mirror;
        Self {
            next_offset: end.map_or(next_offset, Offset),
            log_start,
            source_epoch: progress.source_epoch,
            missed_offsets: progress.missed_offsets,
            stop,
            has_ended: end.is_some(),
            noted: progress,
            last_batch,
            complete_at: progress.complete_at,
            target: None,
        }
    }

    /// Returns the requests that copy a fetch response, to be submitted in order, and advances the position past it.
    /// Responses without records have to be passed too.
    pub fn copy(&mut self, fetched: Fetched, config: &TopicConfig) -> Result<Vec<MirrorRequest>, Stop> {
        let converted = convert(&fetched, self.next_offset, self.last_batch)?;
        if self.complete_at == 0 || self.next_offset <= self.log_start.max(fetched.log_start) {
            // No record is left here that a tombstone would have to delete.
            self.complete_at = fetched.asked_at.0;
            self.target = None;
        }
        self.note_end(&fetched);
        self.check_tombstones(&converted, fetched.asked_at, config)?;

        // The command with the source's epoch comes before the batches that were fetched with it (mirror rule 5).
        let mut requests = Vec::with_capacity(converted.batches.len() + 1);
        let progress = self.progress(&fetched, &converted);
        if self.is_worth_a_command(&progress, &converted, config) {
            requests.push(MirrorRequest::Progress(self.next_offset, progress));
            self.noted = progress;
            self.source_epoch = progress.source_epoch;
            self.missed_offsets = progress.missed_offsets;
        }
        debug_assert!(
            converted.batches.is_empty() || self.noted.source_epoch == progress.source_epoch,
            "batches come before the command with their epoch (mirror rule 5)"
        );

        for mut batch in converted.batches {
            let header = BatchHeader::decode(&batch).expect("it was checked or built here");
            self.last_batch = LastBatch::of(&header).or(self.last_batch);
            stamp(&mut batch, Offset(header.base_offset), LeaderEpoch(self.source_epoch));
            requests.push(MirrorRequest::Copy(batch));
        }

        debug_assert!(converted.end >= self.next_offset, "offsets would be copied twice (mirror rule 1)");
        self.next_offset = converted.end;
        self.log_start = self.log_start.max(Offset(self.noted.source_start).min(self.next_offset));
        self.note_end(&fetched);
        Ok(requests)
    }

    /// Returns the last time at which the log shows that the partition was caught up. `None` before the first copy.
    pub fn last_complete(&self) -> Option<Timestamp> {
        let newest = self.last_batch.map_or(0, |batch| batch.timestamp);
        (self.complete_at > 0).then(|| Timestamp(self.complete_at.max(newest)))
    }

    /// Checks the source's answer about the end offset of the leader epoch [`Self::source_epoch`], to detect that its
    /// log has diverged (mirror rule 5).
    pub fn check_epoch(&self, epoch: i32, end: Offset) -> Result<(), Stop> {
        if planted!(SourceEpochIgnored) {
            return Ok(());
        }
        let own = self.source_epoch;
        let next = self.next_offset.0;
        if own < 0 {
            return Ok(());
        }

        let difference = if epoch != own {
            format!("the source no longer has its leader epoch {own}")
        } else if end.0 < next {
            format!("the source's leader epoch {own} now ends at offset {}", end.0)
        } else {
            return Ok(());
        };
        Err(Stop::new(StopReason::Diverged, format!("{difference}, and was copied up to offset {next}")))
    }

    /// Returns an offset at which the source still has the last batch with records, unless that was deleted on either
    /// side.
    pub fn last_batch_offset(&self, source_start: Offset) -> Option<Offset> {
        let LastBatch { base_offset, count, .. } = self.last_batch?;
        let offset = Offset(base_offset).max(self.log_start).max(source_start);
        (offset.0 < base_offset + i64::from(count)).then_some(offset)
    }

    /// Compares the last copied batch with what the source now has at [`Self::last_batch_offset`]. Nothing else reveals
    /// that the source was started from an older copy of its disks, or that a source without topic ids has recreated
    /// the topic.
    pub fn check_last_batch(&self, records: &Bytes, config: &TopicConfig) -> Result<(), Stop> {
        let Some(own) = self.last_batch else { return Ok(()) };
        let Some(batch) = next_batch(&mut records.clone(), Offset(own.base_offset))? else {
            return if is_compacted(config) { Ok(()) } else { Err(replaced(own)) };
        };
        let BatchHeader { base_offset, count, .. } = batch.header;
        let is_cleaned = base_offset > own.base_offset
            || base_offset == own.base_offset && (count < own.count || batch.header.has_delete_horizon());
        if is_compacted(config) && is_cleaned {
            return Ok(());
        }

        // The local batch may have taken the offsets after it.
        let mut bytes = BytesMut::from(&batch.bytes[..]);
        stamp_last_offset_delta(&mut bytes, own.last_offset_delta);
        let is_same = base_offset == own.base_offset && BatchHeader::decode(&bytes).is_ok_and(|now| now.crc == own.crc);
        if is_same { Ok(()) } else { Err(replaced(own)) }
    }

    /// Updates the time as of which the partition is caught up. Under load, it may never reach the source's current end
    /// offset, but it does reach each end offset that the source reported earlier.
    fn note_end(&mut self, fetched: &Fetched) {
        let newest = SourceEnd { offset: fetched.last_stable_offset, at: fetched.asked_at };
        for SourceEnd { offset, at } in self.target.into_iter().chain([newest]) {
            if offset <= self.next_offset {
                self.complete_at = self.complete_at.max(at.0);
                self.target = None;
            }
        }
        // Keep an older target until it is reached. One that moved with each fetch might never be.
        if self.target.is_none() && newest.offset > self.next_offset {
            self.target = Some(newest);
        }
    }

    /// Checks that none of the records that the source has removed can have been a tombstone (mirror rule 6).
    fn check_tombstones(&self, converted: &Converted, now: Timestamp, config: &TopicConfig) -> Result<(), Stop> {
        if planted!(MissedTombstonesCopied) {
            return Ok(());
        }
        let lag_ms = now.0.saturating_sub(self.complete_at);
        let kept_ms = config.delete_retention_ms;
        if !is_compacted(config) || !converted.has_holes || lag_ms <= kept_ms {
            return Ok(());
        }
        let message = format!(
            "the partition is {lag_ms} ms behind at offset {}, and delete.retention.ms is {kept_ms}: the source may have \
             removed tombstones of keys that are still here. Raise that setting on the source above the time of a copy, before you copy it again",
            self.next_offset.0
        );
        Err(Stop::new(StopReason::Stale, message))
    }

    fn progress(&self, fetched: &Fetched, converted: &Converted) -> Progress {
        let known = self.noted.source_start.max(self.next_offset.0);
        let missed = if self.next_offset.0 > 0 { fetched.log_start.0.saturating_sub(known).max(0) } else { 0 };
        let is_passed = fetched.log_start > self.next_offset;
        Progress {
            // The epoch of deleted records may have ended below the log start.
            source_epoch: converted.source_epoch.unwrap_or(if is_passed { -1 } else { self.source_epoch }),
            source_start: self.noted.source_start.max(fetched.log_start.0),
            missed_offsets: self.missed_offsets.saturating_add(missed),
            complete_at: self.complete_at,
        }
    }

    /// Whether the mirror's progress has to be written to the log now. Such commands must be rare, because a range of
    /// the log that is read for a fetch ends at each command.
    fn is_worth_a_command(&self, progress: &Progress, converted: &Converted, config: &TopicConfig) -> bool {
        if self.noted.complete_at == 0 {
            return !converted.batches.is_empty();
        }
        let pause_ms = (config.delete_retention_ms / 4).clamp(MIN_NOTE_PAUSE_MS, MAX_NOTE_PAUSE_MS);
        let is_due = is_compacted(config) && progress.complete_at.saturating_sub(self.noted.complete_at) >= pause_ms;
        is_due || Progress { complete_at: self.noted.complete_at, ..*progress } != self.noted
    }
}

/// Whether the source compacts the topic, even if this cluster does not.
fn is_compacted(config: &TopicConfig) -> bool {
    config.cleanup_policy.compact
}

fn replaced(own: LastBatch) -> Stop {
    let message = format!("the source no longer has the batch that was copied from offset {}", own.base_offset);
    Stop::new(StopReason::Diverged, message)
}
