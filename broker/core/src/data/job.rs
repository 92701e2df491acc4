//! What the requests of tiering and of mirrors share. Each belongs to a job that began in a term, and counts only in
//! that term.

use bytes::BytesMut;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_protocol::records::batch::{BatchHeader, stamp, verify_crc};
use highwater_protocol::records::marker::TransactionMarker;

use super::{DataMachine, Reply};
use crate::machine::{Append, LeaderContext, Outcome, Token, Until, Wait};

/// What the machine does for an accepted request of a tiering or mirror job.
pub(super) enum JobDecision {
    /// Append an entry, and answer [`Reply::Noted`] once it is committed.
    Append(Append),
    /// Answer with what was read from the state, once that is committed.
    Read(Reply),
}

/// Checks that a job began in the current term. Another leader may have deleted its objects in between (tiering rule
/// 2).
pub(super) fn check_term(at: &LeaderContext<'_>, mut term: LeaderEpoch) -> Result<(), String> {
    if planted!(OldJobCounts) {
        term = at.epoch;
    }
    if planted!(EveryUploadCounts) {
        term = at.epoch;
    }
    if term != at.epoch {
        return Err(format!("the job began in term {}, and the term is now {}", term.0, at.epoch.0));
    }
    Ok(())
}

/// Answers the request of a job, or rejects it with a message.
pub(super) fn answer(decided: Result<JobDecision, String>, token: Token, out: &mut Outcome<Reply>) {
    let (until, reply) = match decided {
        Ok(JobDecision::Append(append)) => {
            out.append = Some(append);
            (Until::Committed(Wait::NewEntry), Reply::Noted)
        }
        Ok(JobDecision::Read(reply)) => (Until::Committed(Wait::LastFolded), reply),
        Err(message) => {
            let rejected = Reply::Rejected { code: ErrorCode::InvalidRequest, message, records: Vec::new() };
            (Until::Appended(Wait::LastFolded), rejected)
        }
    };
    out.replies.push((token, until, reply));
}

impl DataMachine {
    /// Returns a batch of another log, ready to be appended here.
    ///
    /// Checks only length, magic, CRC and offsets: the other log has accepted the records, and may have compacted them.
    pub(super) fn copied(&self, at: &LeaderContext<'_>, mut batch: BytesMut) -> Result<BytesMut, String> {
        let header = BatchHeader::decode(&batch).map_err(|error| error.to_string())?;
        let has_wrong_length = header.total_bytes() != batch.len() || header.last_offset_delta < 0;
        if has_wrong_length || (header.is_control() && !ends_nothing(&batch)) {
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

/// Whether a control batch is a transaction marker that ends no local transaction, such as a marker that a mirror has
/// copied.
fn ends_nothing(batch: &[u8]) -> bool {
    TransactionMarker::read(batch).is_some_and(|marker| marker.ended.is_none())
}
