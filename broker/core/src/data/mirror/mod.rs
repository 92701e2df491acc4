//! A partition that is copied from another cluster, with the same offsets.
//!
//! Its leader fetches from the source, and a [`Position`] turns each answer into requests to the machine. The image
//! says whether a topic is mirrored, but only the log says that a partition no longer is.
//!
//! Invariant: no client writes before the command that ends the mirror, and nothing is copied after it. No transaction
//! is open in between, because aborted records are not copied.

mod batches;
mod position;
mod request;
mod stored;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_protocol::records::batch::BatchHeader;

pub use self::position::{Fetched, Position};
pub use self::request::MirrorRequest;
use self::stored::LastBatch;
pub(super) use self::stored::Mirrored;
pub use self::stored::{Progress, Stop, StopReason};
use super::command::Command;
use super::job::{self, JobDecision};
use super::{DataMachine, Reply};
use crate::config::topic::TopicConfig;
use crate::machine::{Append, LeaderContext};

impl DataMachine {
    /// Decides a request of a mirror's job that began in `term`.
    pub(super) fn decide_mirror(
        &self,
        at: &LeaderContext<'_>,
        term: LeaderEpoch,
        request: MirrorRequest,
    ) -> Result<JobDecision, String> {
        job::check_term(at, term)?;

        let command = match request {
            MirrorRequest::Position => return Ok(JobDecision::Read(Reply::Position(Box::new(self.position())))),
            MirrorRequest::Copy(batch) => return Ok(JobDecision::Append(Append::Batch(self.copied(at, batch)?))),
            MirrorRequest::Progress(offset, progress) => {
                self.check_copy(at.config, offset)?;
                Command { progress: Some(progress), ..Command::default() }
            }
            MirrorRequest::Stop(stop) => {
                self.check_copy(at.config, self.next_offset)?;
                Command { clears_stop: stop.is_none(), stop, ..Command::default() }
            }
        };
        Ok(JobDecision::Append(Append::Command(command.to_bytes())))
    }

    /// Whether the log says that the partition is mirrored and not promoted yet, so that new batches are folded as
    /// copies from the source.
    pub(super) fn has_copies(&self) -> bool {
        self.mirror.as_ref().is_some_and(|mirror| mirror.end.is_none())
    }

    /// Whether the partition is read-only for clients, because a mirror writes to it. Before the mirror's first log
    /// entry, the topic's settings decide this. After that only the log does, so an outdated image cannot undo a
    /// promotion (mirror rule 7).
    pub(super) fn is_mirrored(&self, config: &TopicConfig) -> bool {
        if planted!(MirrorFollowsImage) {
            return config.mirror.is_some();
        }
        self.mirror.as_ref().map_or(config.mirror.is_some(), |mirror| mirror.end.is_none())
    }

    /// Whether the topic is being promoted, or was, and the log does not say so yet.
    pub(super) fn must_end_mirror(&self, config: &TopicConfig) -> bool {
        self.is_mirrored(config) && config.mirror.as_ref().is_none_or(|mirror| mirror.is_promoting)
    }

    /// Checks that a mirror or a restore may append an entry at an offset (mirror rule 1).
    pub(super) fn check_copy(&self, config: &TopicConfig, offset: Offset) -> Result<(), String> {
        let has_own_records = self.mirror.is_none() && self.next_offset.0 > 0;
        if !self.is_restoring && (!self.is_mirrored(config) || has_own_records) {
            return Err("the partition is neither mirrored nor being restored".to_owned());
        }
        if planted!(CopyAtAnyOffset) {
            return Ok(());
        }
        if offset != self.next_offset {
            return Err(format!("the copy is for offset {}, and {} is next", offset.0, self.next_offset.0));
        }
        Ok(())
    }

    /// Checks that the source's leader epoch of a batch was already recorded in the local log. The command that records
    /// it may have been rejected (mirror rule 5).
    pub(super) fn check_source_epoch(&self, header: &BatchHeader) -> Result<(), String> {
        match &self.mirror {
            Some(mirror) if mirror.progress.source_epoch == header.leader_epoch => Ok(()),
            _ => Err(format!("the log lacks the source's epoch {}", header.leader_epoch)),
        }
    }

    pub(super) fn position(&self) -> Position {
        let mirror = self.mirror.as_deref().cloned().unwrap_or_default();
        Position::of(mirror, self.log_start, self.next_offset)
    }

    /// Folds a copied batch. It has no producer here, and opens no transaction (mirror rule 3).
    pub(super) fn fold_copy(&mut self, header: &BatchHeader) {
        self.next_offset = header.next_offset();
        debug_assert_eq!(
            self.transactions.last_stable_offset(self.log_start, self.next_offset),
            self.next_offset,
            "a transaction is open among copies (mirror rule 2)"
        );
        debug_assert!(
            !self.has_copies() || self.producers.is_empty(),
            "a producer is known among copies (mirror rule 3)"
        );

        if let Some(mirror) = &mut self.mirror {
            mirror.last_batch = LastBatch::of(header).or(mirror.last_batch);
        }
        self.follow_source_start();
    }

    pub(super) fn fold_mirror_command(&mut self, command: &Command) {
        if let Some(progress) = command.progress {
            self.mirror.get_or_insert_default().progress = progress;
            self.follow_source_start();
        }
        if command.stop.is_some() || command.clears_stop {
            self.mirror.get_or_insert_default().stop.clone_from(&command.stop);
        }
        if command.ends_mirror {
            self.mirror.get_or_insert_default().end.get_or_insert(self.next_offset.0);
        }
    }

    pub(super) fn is_below_source_start(&self) -> bool {
        self.mirror
            .as_ref()
            .is_some_and(|mirror| mirror.end.is_none() && mirror.progress.source_start > self.log_start.0)
    }

    /// Advances the log start to the source's log start, but not beyond the end of the local log. It is called for each
    /// copied batch.
    fn follow_source_start(&mut self) {
        if let Some(mirror) = &self.mirror {
            self.raise_log_start(Offset(mirror.progress.source_start).min(self.next_offset));
        }
    }
}

/// Returns the answer to a client that wants to change a mirrored partition.
pub(super) fn read_only(config: &TopicConfig) -> Reply {
    let (code, message) = match &config.mirror {
        Some(mirror) if !mirror.is_promoting => {
            let name = &mirror.name;
            let advice = format!("write to its source, or run `highwater mirror promote {name}`");
            (ErrorCode::PolicyViolation, format!("the topic is read-only, because mirror {name} copies it: {advice}"))
        }
        _ => (ErrorCode::NotLeaderOrFollower, "the topic is being promoted: try again".to_owned()),
    };
    Reply::Rejected { code, message, records: Vec::new() }
}
