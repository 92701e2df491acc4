//! Transactions of a partition's leader: their verification by the coordinator, and the markers that end them.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::DecisionNumber;

use super::admit::ProducedBatch;
use super::{DataMachine, Reply};
use crate::effect::{VerificationId, WriteMarker};
use crate::machine::{Append, LeaderContext, Outcome, Token, Until, Wait};
use crate::producer::ProducerIdAndEpoch;
use crate::rejection::Rejection;
use crate::txn::verification::Waiting;

impl DataMachine {
    /// Handles the transaction coordinator's answer to a request to verify a transaction.
    pub(super) fn verified(
        &mut self,
        at: &LeaderContext<'_>,
        producer: ProducerIdAndEpoch,
        verification: VerificationId,
        answer: Result<DecisionNumber, ErrorCode>,
        out: &mut Outcome<Reply>,
    ) {
        let last_marker = self.transactions.decision(producer.id);
        let Some((code, rejected)) = self.verifications.answer(producer, verification, answer, last_marker) else {
            return self.append_verified(at, out);
        };
        if producer_error(code, true) == ErrorCode::NotEnoughReplicas {
            self.rejected_at = Some(at.now);
        }
        for waiting in rejected {
            let code = producer_error(code, waiting.adds);
            let message = format!(
                "the coordinator of transactional id {} did not confirm the transaction of producer {} in epoch {}",
                waiting.transactional_id, producer.id, producer.epoch
            );
            reject(&waiting, Until::Committed(Wait::LastFolded), Rejection::new(code, message), out);
        }
    }

    /// Appends the next batch whose transaction the coordinator has confirmed, and rejects those that waited too long.
    pub(super) fn append_verified(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Reply>) {
        for waiting in self.verifications.expired(at.now) {
            self.rejected_at = Some(at.now);
            let message = "the transaction's coordinator did not answer in time; nothing was written".to_owned();
            reject(
                &waiting,
                Until::Appended(Wait::LastFolded),
                Rejection::new(ErrorCode::NotEnoughReplicas, message),
                out,
            );
        }
        while out.append.is_none()
            && let Some(Waiting { token, request, .. }) = self.verifications.next_confirmed()
        {
            self.append_batch(at, request, token, out);
        }
    }

    /// Writes the marker that commits or aborts a transaction in this partition.
    pub(super) fn write_marker(
        &mut self,
        at: &LeaderContext<'_>,
        marker: WriteMarker,
        token: Token,
        out: &mut Outcome<Reply>,
    ) {
        let Some(batch) = self.transactions.marker(&marker, at, self.log_start, self.next_offset) else {
            if planted!(RepeatedMarkerRejected) {
                return;
            }
            // The log has this marker, but it may not be committed yet (transaction rule 3, safety rule 8).
            out.replies.push((token, Until::Committed(Wait::LastFolded), Reply::MarkerWritten));
            return;
        };

        self.producers.note_active(marker.ends.id, at.now);
        out.append = Some(Append::Batch(batch));
        out.replies.push((token, Until::Committed(Wait::NewEntry), Reply::MarkerWritten));

        if planted!(MarkerLeavesQueue) {
            return;
        }
        // A batch that still waits would otherwise join the producer's next transaction (transaction rule 8).
        for waiting in self.verifications.end(marker.ends) {
            let code = if waiting.adds { ErrorCode::InvalidProducerEpoch } else { ErrorCode::InvalidTxnState };
            let message = format!("the transaction of producer {} has ended", marker.ends.id);
            reject(&waiting, Until::Committed(Wait::NewEntry), Rejection::new(code, message), out);
        }
    }
}

fn reject(
    waiting: &Waiting<ProducedBatch>,
    until: Until,
    Rejection { code, message }: Rejection,
    out: &mut Outcome<Reply>,
) {
    out.replies.push((waiting.token, until, Reply::Rejected { code, message, records: Vec::new() }));
}

/// Returns the error for a producer whose transaction the coordinator does not confirm.
fn producer_error(code: ErrorCode, adds: bool) -> ErrorCode {
    match code {
        ErrorCode::ProducerFenced => ErrorCode::InvalidProducerEpoch,
        // Producers repeat the batch after this error.
        ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::NotCoordinator
        | ErrorCode::RequestTimedOut => ErrorCode::NotEnoughReplicas,
        ErrorCode::ConcurrentTransactions if !adds => ErrorCode::NotEnoughReplicas,
        code => code,
    }
}
