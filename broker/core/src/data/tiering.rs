//! The requests of the jobs that fill the bucket, of those that restore a partition from it, and of mirrors.

use bytes::BytesMut;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_protocol::records::batch::{BatchHeader, stamp, verify_crc};
use highwater_protocol::records::marker::TransactionMarker;

use super::command::Command;
use super::mirror::{Progress, Stop};
use super::{DataMachine, Reply};
use crate::machine::{Append, LeaderContext, Outcome, Token, Until, Wait};
use crate::manifest::{MAX_ROWS, Tier};

/// A request of a job. Each is answered with [`Reply::Noted`] once it is committed, or as it says.
pub enum RemoteRequest {
    /// Add rows.
    Tier(Tier),
    /// Drop all rows, and the records below an offset.
    Untier {
        /// The first offset on the leader's disk.
        log_start: Offset,
    },
    /// Return the committed manifest, once a majority has confirmed that this replica leads.
    Manifest,
    /// Append a batch of another log at the offset that it has there, which must be the next one. Its producer is not
    /// remembered, and it opens no transaction.
    Copy(BytesMut),
    /// Return how far the partition is mirrored, once that is committed and a majority has confirmed that this replica leads.
    Position,
    /// Store what a mirror knows of its source, if this offset is the next one.
    Progress(Offset, Progress),
    /// Store why a mirrored partition is no longer copied, or that it is copied again.
    Stop(Option<Stop>),
    /// End the restore, and begin to serve.
    EndRestore {
        /// The first offset to keep.
        log_start: Offset,
    },
}

impl DataMachine {
    /// Decides a request of a job that began in `term`.
    pub(super) fn decide_remote(
        &self,
        at: &LeaderContext<'_>,
        mut term: LeaderEpoch,
        request: RemoteRequest,
        token: Token,
        out: &mut Outcome<Reply>,
    ) {
        if planted!(OldJobCounts) {
            term = at.epoch;
        }
        if planted!(EveryUploadCounts) {
            term = at.epoch;
        }
        let wants_position = matches!(request, RemoteRequest::Position);
        // Another leader may have deleted the job's objects in the meantime (tiering rule 2).
        let decided = if term == at.epoch {
            self.remote_entry(at, request)
        } else {
            Err(format!("the job began in term {}, and the term is now {}", term.0, at.epoch.0))
        };
        let (until, reply) = match decided {
            Ok(None) if wants_position => {
                (Until::Committed(Wait::LastFolded), Reply::Position(Box::new(self.position())))
            }
            Ok(None) => (Until::Committed(Wait::LastFolded), Reply::Manifest(self.manifest.clone())),
            Ok(append) => {
                out.append = append;
                (Until::Committed(Wait::NewEntry), Reply::Noted)
            }
            Err(message) => {
                let rejected = Reply::Rejected { code: ErrorCode::InvalidRequest, message, records: Vec::new() };
                (Until::Appended(Wait::LastFolded), rejected)
            }
        };
        out.replies.push((token, until, reply));
    }

    fn remote_entry(&self, at: &LeaderContext<'_>, request: RemoteRequest) -> Result<Option<Append>, String> {
        let log_start = |offset: Offset| Some(offset.min(self.next_offset).0);
        let command = match request {
            RemoteRequest::Manifest | RemoteRequest::Position => return Ok(None),
            RemoteRequest::EndRestore { .. } if !self.is_restoring => {
                return Err("the partition is not being restored".to_owned());
            }
            RemoteRequest::Copy(batch) => return self.copied(at, batch).map(|batch| Some(Append::Batch(batch))),
            RemoteRequest::Progress(offset, progress) => {
                self.check_copy(at.config, offset)?;
                Command { progress: Some(progress), ..Command::default() }
            }
            RemoteRequest::Stop(stop) => {
                self.check_copy(at.config, self.next_offset)?;
                Command { clears_stop: stop.is_none(), stop, ..Command::default() }
            }
            RemoteRequest::Tier(tier) => {
                self.check_tier(&tier)?;
                Command { tier: Some(tier), ..Command::default() }
            }
            RemoteRequest::Untier { log_start: offset } => {
                Command { log_start: log_start(offset), untiers: true, ..Command::default() }
            }
            RemoteRequest::EndRestore { log_start: offset } => {
                Command { log_start: log_start(offset), ends_restore: true, ..Command::default() }
            }
        };
        Ok(Some(Append::Command(command.to_bytes())))
    }

    fn check_tier(&self, tier: &Tier) -> Result<(), String> {
        if !self.manifest.is_continued_by(tier) || tier.to > self.next_offset.0 {
            let from = tier.from;
            let to = tier.to;
            let tiered_to = self.manifest.tiered_to.0;
            return Err(format!("offsets {from} to {to} do not continue the bucket's, which end at {tiered_to}"));
        }
        // A restore brings the pieces of a backup, too.
        if self.manifest.rows().len() >= MAX_ROWS && !self.is_restoring {
            return Err(format!("the partition has {MAX_ROWS} objects, which is the limit"));
        }
        Ok(())
    }

    /// Checks only length, magic, CRC and offsets: the other log has accepted the records, and may have compacted them.
    fn copied(&self, at: &LeaderContext<'_>, mut batch: BytesMut) -> Result<BytesMut, String> {
        let header = BatchHeader::decode(&batch).map_err(|error| error.to_string())?;
        let ends_nothing = || TransactionMarker::read(&batch).is_some_and(|marker| marker.ended.is_none());
        if header.total_bytes() != batch.len() || header.last_offset_delta < 0 || header.is_control() && !ends_nothing()
        {
            return Err(format!(
                "the batch at offset {} ends a transaction, or has a wrong length",
                header.base_offset
            ));
        }
        verify_crc(&batch).map_err(|error| error.to_string())?;
        self.check_copy(at.config, Offset(header.base_offset))?;
        if !self.is_restoring {
            self.check_source_epoch(&header)?;
        }
        stamp(&mut batch, self.next_offset, at.epoch);
        Ok(batch)
    }
}
