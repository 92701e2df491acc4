//! Offsets that are committed as part of a transaction, and the markers that end it.

use std::sync::Arc;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::DecisionNumber;
use highwater_protocol::message::{OffsetCommitRequest, OffsetCommitResponse};

use super::classic::ClassicGroup;
use super::{Decision, Group, GroupMachine, Reply, offsets};
use crate::controller::image::Image;
use crate::effect::{VerificationId, WriteMarker};
use crate::machine::{Append, LeaderContext, Outcome, Token, Until, Wait};
use crate::producer::ProducerIdAndEpoch;
use crate::txn::verification::Waiting;

/// How long a TxnOffsetCommit waits for the transaction coordinator to verify its transaction.
const VERIFICATION_TIMEOUT_MS: u64 = 5_000;
/// From this version of TxnOffsetCommit on, errors name a stale member epoch and a missing group.
const NEW_ERRORS: i16 = 6;

/// The transaction that offsets are part of, as the producer's request names it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OffsetsTransaction {
    /// The transactional id.
    pub transactional_id: Arc<str>,
    /// The producer.
    pub producer: ProducerIdAndEpoch,
    /// Whether this leader adds its partition to the transaction. Older clients add it themselves before they commit.
    pub adds: bool,
}

/// A TxnOffsetCommit.
pub(super) struct TransactionalCommit {
    pub(super) request: OffsetCommitRequest,
    pub(super) version: i16,
    pub(super) transaction: OffsetsTransaction,
}

impl GroupMachine {
    /// Handles a TxnOffsetCommit. The first commit of a transaction waits until the transaction coordinator has
    /// verified the transaction.
    pub(super) fn commit_in_transaction(
        &mut self,
        at: &LeaderContext<'_>,
        commit: TransactionalCommit,
        token: Token,
        decision: &mut Decision,
        out: &mut Outcome<Reply>,
    ) {
        let OffsetsTransaction { transactional_id, producer, adds } = commit.transaction.clone();
        let is_open = self.transactions.is_open(producer) && !self.verifications.has(producer);
        if is_open || self.check_transactional_commit(&commit, &at.cluster.image).is_err() {
            return self.append_pending(at, &commit, token, decision);
        }

        // Without the verification, a late commit would open a transaction that no coordinator ends (transaction rule 7).
        let until = at.now.after_ms(VERIFICATION_TIMEOUT_MS);
        let waiting = Waiting { token, request: commit, transactional_id, adds, until };
        let verification = self.verifications.push(producer, at.epoch, waiting);
        if let Some(effect) = verification {
            out.effects.push((Until::Appended(Wait::LastFolded), effect));
        }
    }

    /// Records the offsets as pending, or rejects them. The group may have changed while the request waited.
    fn append_pending(
        &mut self,
        at: &LeaderContext<'_>,
        commit: &TransactionalCommit,
        token: Token,
        decision: &mut Decision,
    ) {
        let verdict = self.check_transactional_commit(commit, &at.cluster.image);
        let verdict = verdict.and_then(|()| self.check_memory_for_commit(&commit.request, at.memory));
        if verdict.is_ok() {
            let id = &commit.request.group_id;
            self.groups.entry(id.clone()).or_insert_with(|| Group::Classic(ClassicGroup::simple(id)));
        }

        let (topics, changes) = offsets::commit(&commit.request, verdict, at);
        if !changes.is_empty() {
            decision.changes = changes;
            decision.producer = Some(commit.transaction.producer);
        }
        let response = OffsetCommitResponse { topics, ..OffsetCommitResponse::default() };
        decision.reply(token, Reply::CommitOffsets(response));
    }

    /// Checks the producer epoch and the group member of a TxnOffsetCommit. A request that names no member is accepted,
    /// and so is a commit during a rebalance.
    fn check_transactional_commit(&self, commit: &TransactionalCommit, image: &Image) -> Result<(), ErrorCode> {
        let TransactionalCommit { request, version, transaction } = commit;
        let OffsetCommitRequest { group_id, member_id, group_instance_id, .. } = request;
        let generation = request.generation_id_or_member_epoch;
        let is_fenced = self
            .transactions
            .get(transaction.producer.id)
            .is_some_and(|known| known.epoch > transaction.producer.epoch);
        if is_fenced {
            return Err(ErrorCode::InvalidProducerEpoch);
        }

        let is_anonymous = generation < 0 && member_id.is_empty() && group_instance_id.is_none();
        match self.groups.get(group_id) {
            Some(Group::Share(_)) => Err(ErrorCode::GroupIdNotFound),
            None if image.subscription(group_id).is_some() => Err(ErrorCode::GroupIdNotFound),
            _ if is_anonymous => Ok(()),
            Some(Group::Classic(group)) => {
                group.check_transactional_commit(member_id, group_instance_id.as_deref(), generation)
            }
            Some(Group::Consumer(group, _)) => group.check_commit(request, i16::MAX).map_err(|code| match code {
                ErrorCode::StaleMemberEpoch if *version < NEW_ERRORS => ErrorCode::IllegalGeneration,
                code => code,
            }),
            None if generation < 0 => Ok(()),
            None if *version >= NEW_ERRORS => Err(ErrorCode::GroupIdNotFound),
            None => Err(ErrorCode::IllegalGeneration),
        }
    }

    /// Handles the transaction coordinator's answer to a request to verify a transaction.
    pub(super) fn verified(
        &mut self,
        at: &LeaderContext<'_>,
        producer: ProducerIdAndEpoch,
        verification: VerificationId,
        answer: Result<DecisionNumber, ErrorCode>,
        decision: &mut Decision,
    ) {
        // A verification counts only if its transaction began after the last marker (transaction rule 8).
        let last_marker = self.transactions.decision(producer.id);
        match self.verifications.answer(producer, verification, answer, last_marker) {
            None => self.commit_verified(at, decision),
            Some((code, rejected)) => {
                for waiting in rejected {
                    reject(at, waiting, commit_error(code), decision);
                }
            }
        }
    }

    /// Carries out the next commit whose transaction is confirmed, and rejects those that waited too long.
    pub(super) fn commit_verified(&mut self, at: &LeaderContext<'_>, decision: &mut Decision) {
        for waiting in self.verifications.expired(at.now) {
            reject(at, waiting, ErrorCode::CoordinatorNotAvailable, decision);
        }
        while decision.changes.is_empty()
            && let Some(Waiting { token, request, .. }) = self.verifications.next_confirmed()
        {
            self.append_pending(at, &request, token, decision);
        }
    }

    /// Writes the marker that commits or aborts a transaction in this partition.
    pub(super) fn write_marker(
        &mut self,
        at: &LeaderContext<'_>,
        marker: WriteMarker,
        token: Token,
        decision: &mut Decision,
        out: &mut Outcome<Reply>,
    ) {
        decision.reply(token, Reply::MarkerWritten);
        let Some(batch) = self.transactions.marker(&marker, at, super::LOG_START, self.next_offset) else { return };
        out.append = Some(Append::Batch(batch));

        // The waiting commits of this transaction must not become part of the next one (transaction rule 8).
        for waiting in self.verifications.end(marker.ends) {
            let code = if waiting.adds { ErrorCode::InvalidProducerEpoch } else { ErrorCode::InvalidTxnState };
            reject(at, waiting, code, decision);
        }
    }
}

fn reject(at: &LeaderContext<'_>, waiting: Waiting<TransactionalCommit>, code: ErrorCode, decision: &mut Decision) {
    let (topics, _) = offsets::commit(&waiting.request.request, Err(code), at);
    let response = OffsetCommitResponse { topics, ..OffsetCommitResponse::default() };
    decision.reply(waiting.token, Reply::CommitOffsets(response));
}

/// Returns the error for a producer whose transaction the coordinator does not confirm.
fn commit_error(code: ErrorCode) -> ErrorCode {
    match code {
        ErrorCode::ProducerFenced => ErrorCode::InvalidProducerEpoch,
        // Producers look for the group's coordinator after this error, and repeat the commit.
        ErrorCode::NotCoordinator | ErrorCode::RequestTimedOut => ErrorCode::CoordinatorNotAvailable,
        code => code,
    }
}
