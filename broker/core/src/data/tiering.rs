//! The requests of the jobs that fill the bucket, and of those that restore a partition from it.

use bytes::BytesMut;
use highwater_protocol::ids::{LeaderEpoch, Monotonic, Offset};

use super::command::Command;
use super::job::{self, JobDecision};
use super::{DataMachine, Reply};
use crate::machine::{Append, LeaderContext};
use crate::manifest::{MAX_ROWS, Tier};

/// A request of a job that uploads or restores records. Unless its variant says otherwise, the reply is
/// [`Reply::Noted`] once it is committed.
pub enum TieringRequest {
    /// Add rows to the manifest.
    Tier(Tier),
    /// Drop all rows, and the records below an offset.
    Untier {
        /// The first offset on the leader's disk.
        log_start: Offset,
    },
    /// Return the committed manifest, once a majority has confirmed that this replica leads.
    Manifest,
    /// Append a batch of a backup at the offset that it has there, which must be the next one. Its producer is not
    /// remembered, and it opens no transaction.
    Copy(BytesMut),
    /// End the restore, and begin to serve.
    EndRestore {
        /// The first offset to keep.
        log_start: Offset,
    },
}

impl DataMachine {
    /// Rejects records until `time`, with an error after which producers retry.
    pub fn close_until(&mut self, time: Monotonic) {
        self.closed_until = time;
    }

    /// Returns the offset after the newest marker of a transaction, or 0 if none is known.
    pub fn markers_end(&self) -> Offset {
        self.transactions.last_marker().map_or(Offset(0), |marker| Offset(marker.0 + 1))
    }

    /// Decides a request of a job that began in `term`.
    pub(super) fn decide_tiering(
        &self,
        at: &LeaderContext<'_>,
        term: LeaderEpoch,
        request: TieringRequest,
    ) -> Result<JobDecision, String> {
        job::check_term(at, term)?;

        let command = match request {
            TieringRequest::Manifest => return Ok(JobDecision::Read(Reply::Manifest(self.manifest.clone()))),
            TieringRequest::Copy(batch) => return Ok(JobDecision::Append(Append::Batch(self.copied(at, batch)?))),
            TieringRequest::Tier(tier) => {
                self.check_tier(&tier)?;
                Command { tier: Some(tier), ..Command::default() }
            }
            TieringRequest::Untier { log_start } => {
                Command { untiers: true, ..Command::move_log_start(log_start.min(self.next_offset)) }
            }
            TieringRequest::EndRestore { log_start } => {
                if !self.is_restoring {
                    return Err("the partition is not being restored".to_owned());
                }
                Command { ends_restore: true, ..Command::move_log_start(log_start.min(self.next_offset)) }
            }
        };
        Ok(JobDecision::Append(Append::Command(command.to_bytes())))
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
}
