//! A transactional producer's side of the protocol with its coordinator.
//!
//! - A commit that was sent is repeated until the coordinator accepts or rejects it. Only then may an abort or the next
//!   transaction follow.
//! - An abort always leads to a new epoch, because failed batches leave gaps in the sequence numbers.
//! - So does a request without a response. In the older protocol it could otherwise arrive in the next transaction.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use highwater_protocol::message::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use highwater_protocol::message::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, EndTxnRequest,
    InitProducerIdRequest, Request, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::ProducerBuilder;
use super::accumulator::{NamedPartition, ProducerIdentity};
use super::sender::ProducerShared;
use crate::admin::TRANSACTION_VERSION;
use crate::cluster::{Client, Needs, RETRY_BACKOFF};
use crate::coordinator::{Coordinator, KeyType};
use crate::denial::denied_name;
use crate::error::{Error, Kind, Result, check_code};
use crate::group::offsets::Offsets;
use crate::group::{Group, milliseconds};

/// Pause while the markers of the last transaction are written.
const MARKER_BACKOFF: Duration = Duration::from_millis(20);
/// Last version of AddPartitionsToTxn for clients. Later ones are for brokers.
const ADD_PARTITIONS_VERSION: i16 = 3;

/// A transaction protocol, and the highest versions of the requests by which brokers recognise it.
#[derive(Clone, Copy, Debug)]
pub(super) struct TransactionProtocol {
    /// Whether each transaction has its own producer epoch, and brokers add partitions to the transaction implicitly.
    renews_epoch: bool,
    pub(super) produce: i16,
    end_txn: i16,
    offset_commit: i16,
}

const OLDER: TransactionProtocol =
    TransactionProtocol { renews_epoch: false, produce: 11, end_txn: 4, offset_commit: 4 };
const NEWER: TransactionProtocol =
    TransactionProtocol { renews_epoch: true, produce: i16::MAX, end_txn: 5, offset_commit: 5 };

/// One producer's use of a transactional id.
#[derive(Debug)]
pub(super) struct Session {
    pub(super) id: String,
    pub(super) protocol: TransactionProtocol,
    client: Client,
    shared: Arc<ProducerShared>,
    coordinator: Coordinator,
    transaction_timeout: Duration,
    /// How long a request is retried.
    max_block: Duration,
    state: Mutex<SessionState>,
    /// Locked while partitions are added to the transaction, so that an abort cannot overtake that request.
    adding: tokio::sync::Mutex<()>,
}

#[derive(Debug)]
struct SessionState {
    identity: ProducerIdentity,
    needs_epoch: bool,
    phase: Phase,
    contents: TransactionContents,
}

#[derive(Clone, Debug)]
enum Phase {
    Idle,
    Open,
    Committing,
    Aborting,
    Fenced(Error),
}

/// What the current transaction contains.
#[derive(Debug, Default)]
struct TransactionContents {
    /// The coordinator may know of the transaction.
    is_started: bool,
    /// The partitions that were added, in the older protocol.
    partitions: BTreeSet<NamedPartition>,
    offsets: Vec<(Arc<Group>, Offsets)>,
    /// The number of calls that have started to add offsets to the transaction, and have not succeeded.
    unfinished_calls: usize,
    /// A request was repeated, and its earlier attempt may have had an effect.
    has_retried: bool,
}

impl Session {
    /// Takes over a transactional id. The coordinator aborts its open transaction and fences its last producer.
    pub(super) async fn start(
        builder: &ProducerBuilder,
        shared: Arc<ProducerShared>,
        id: String,
        transaction_timeout: Duration,
    ) -> Result<Self> {
        let client = builder.client.clone();
        let level =
            client.admin().describe_features().await?.get(TRANSACTION_VERSION).map_or(0, |feature| feature.level);
        let identity = ProducerIdentity { id: -1, epoch: -1 };
        let session = Self {
            coordinator: Coordinator::new(client.clone(), KeyType::TransactionalId, &id),
            protocol: if level >= 2 { NEWER } else { OLDER },
            id,
            client,
            shared,
            transaction_timeout,
            max_block: builder.max_block,
            state: Mutex::new(SessionState {
                identity,
                needs_epoch: true,
                phase: Phase::Idle,
                contents: TransactionContents::default(),
            }),
            adding: tokio::sync::Mutex::default(),
        };
        session.renew_epoch().await?;
        Ok(session)
    }

    /// Opens a transaction. The last one must be finished.
    pub(super) async fn begin(&self) -> Result<()> {
        self.renew_epoch().await?;
        let mut state = self.state.lock();
        state.phase = Phase::Open;
        state.contents = TransactionContents::default();
        self.shared.accumulator.lock().begin_transaction(state.identity);
        Ok(())
    }

    /// Makes a commit of the open transaction impossible, and fails its records that are not sent yet.
    pub(super) fn fail(&self, error: &Error) {
        self.shared.accumulator.lock().fail_transaction(error);
        self.shared.wake.notify_one();
    }

    /// Returns why the open transaction cannot be committed: [`Kind::Aborted`] if another attempt may succeed.
    pub(super) fn failure(&self) -> Option<Error> {
        let cause = self.shared.accumulator.lock().transaction_failure()?;
        Some(if may_pass(&cause) { self.aborted(Some(&cause)) } else { cause })
    }

    /// Commits the open transaction, or aborts it if a part of it has failed.
    pub(super) async fn commit(&self) -> Result<()> {
        if self.state.lock().contents.unfinished_calls > 0 {
            self.fail(&Error::new(Kind::Aborted, "a call of add_offsets was cancelled"));
        }
        self.shared.flush().await;
        if let Some(failure) = self.failure() {
            self.finish().await?;
            return Err(failure);
        }
        self.state.lock().phase = Phase::Committing;
        self.finish().await?.map_or(Ok(()), |rejection| Err(self.aborted(Some(&rejection))))
    }

    /// Decides to abort the transaction if it is open. Returns whether [`Session::finish`] has work to do.
    pub(super) fn abandon(&self) -> bool {
        let mut state = self.state.lock();
        if matches!(state.phase, Phase::Open) {
            state.phase = Phase::Aborting;
            self.fail(&self.aborted(None));
        }
        matches!(state.phase, Phase::Committing | Phase::Aborting)
    }

    /// Ends the transaction: continues its commit, or else aborts it. Returns the reason if a commit was rejected.
    ///
    /// After an error or a cancellation, the next call continues.
    pub(super) async fn finish(&self) -> Result<Option<Error>> {
        self.abandon();
        let phase = self.state.lock().phase.clone();
        match phase {
            Phase::Idle => Ok(None),
            Phase::Fenced(error) => Err(error),
            Phase::Open | Phase::Aborting => self.finish_abort().await.map(|()| None),
            Phase::Committing => self.finish_commit().await,
        }
    }

    async fn finish_commit(&self) -> Result<Option<Error>> {
        match self.end(true).await {
            Ok(()) => {
                let mut state = self.state.lock();
                state.phase = Phase::Idle;
                state.needs_epoch = state.contents.has_retried && !self.protocol.renews_epoch;
                state.contents.offsets.drain(..).for_each(|(group, offsets)| group.mark_committed(&offsets));
                Ok(None)
            }
            // The abort succeeds if the transaction has timed out, and fails if another producer has the id.
            Err(rejection) if rejection.code().is_some_and(rejects_transaction) => {
                self.state.lock().phase = Phase::Aborting;
                let has_retried = self.state.lock().contents.has_retried;
                self.finish_abort().await.map_err(|error| error.with_possibly_written(has_retried))?;
                Ok(Some(rejection))
            }
            Err(error) => Err(error.with_possibly_written(true)),
        }
    }

    async fn finish_abort(&self) -> Result<()> {
        self.shared.flush().await;
        // The abort must not overtake a request that adds partitions.
        drop(self.adding.lock().await);

        let needs_epoch = match self.end(false).await {
            Ok(()) => !self.protocol.renews_epoch && self.state.lock().contents.is_started,
            // Nothing has reached the coordinator, or it has forgotten an id that was idle.
            Err(error)
                if matches!(error.code(), Some(ErrorCode::InvalidTxnState | ErrorCode::InvalidProducerIdMapping)) =>
            {
                true
            }
            Err(error) => return Err(self.note_fence(error)),
        };
        let mut state = self.state.lock();
        state.phase = Phase::Idle;
        state.needs_epoch = needs_epoch;
        Ok(())
    }

    async fn end(&self, committed: bool) -> Result<()> {
        if !self.state.lock().contents.is_started {
            return Ok(());
        }
        let ProducerIdentity { id: producer_id, epoch: producer_epoch } = self.state.lock().identity;
        let request = EndTxnRequest { transactional_id: self.id.clone(), producer_id, producer_epoch, committed };
        let response =
            self.call(&self.coordinator, &request, self.protocol.end_txn, |response| response.error_code).await?;
        self.check(response.error_code, if committed { "committing" } else { "aborting" }, None)?;
        if self.protocol.renews_epoch {
            self.state.lock().identity = ProducerIdentity { id: response.producer_id, epoch: response.producer_epoch };
        }
        Ok(())
    }

    /// Gets a new epoch if one is needed. The request names the last one, so a fenced producer cannot take its id back.
    async fn renew_epoch(&self) -> Result<()> {
        if !self.state.lock().needs_epoch {
            return Ok(());
        }
        let ProducerIdentity { id: producer_id, epoch: producer_epoch } = self.state.lock().identity;
        let timeout = self.transaction_timeout;
        let request = InitProducerIdRequest {
            transactional_id: Some(self.id.clone()),
            transaction_timeout_ms: milliseconds(timeout),
            producer_id,
            producer_epoch,
        };
        let response = self.call(&self.coordinator, &request, i16::MAX, |response| response.error_code).await?;
        let advice = (response.error_code == ErrorCode::InvalidTransactionTimeout.number())
            .then(|| format!("the timeout is {timeout:?}: use from 1 ms to the broker's transaction.max.timeout.ms"));
        self.check(response.error_code, "requesting an epoch", advice.as_deref())
            .map_err(|error| self.note_fence(error))?;
        let mut state = self.state.lock();
        state.identity = ProducerIdentity { id: response.producer_id, epoch: response.producer_epoch };
        state.needs_epoch = false;
        Ok(())
    }

    /// Removes the partitions that must first be added to the transaction from `ready`, and returns them with the
    /// producer's identity. Also marks the transaction as started if any partition is ready.
    pub(super) fn take_missing_partitions(
        &self,
        ready: &mut Vec<NamedPartition>,
    ) -> Option<(ProducerIdentity, Vec<NamedPartition>)> {
        let mut state = self.state.lock();
        state.contents.is_started |= !ready.is_empty();
        if self.protocol.renews_epoch {
            return None;
        }

        let added = &state.contents.partitions;
        let missing: Vec<NamedPartition> = ready.extract_if(.., |partition| !added.contains(partition)).collect();
        (!missing.is_empty()).then_some((state.identity, missing))
    }

    /// Adds partitions to the transaction of this epoch, if it is still open. An error fails the transaction.
    pub(super) async fn add_partitions(&self, identity: ProducerIdentity, partitions: Vec<NamedPartition>) {
        let _adding = self.adding.lock().await;
        if !self.is_open_as(identity) {
            return;
        }
        match self.send_partitions(identity, &partitions).await {
            Ok(()) => self.state.lock().contents.partitions.extend(partitions),
            Err(error) => self.fail(&error),
        }
    }

    fn is_open_as(&self, identity: ProducerIdentity) -> bool {
        let state = self.state.lock();
        matches!(state.phase, Phase::Open) && state.identity == identity
    }

    async fn send_partitions(&self, identity: ProducerIdentity, partitions: &[NamedPartition]) -> Result<()> {
        let topics =
            partitions.chunk_by(|partition, other| partition.0 == other.0).map(|topic| AddPartitionsToTxnTopic {
                name: topic[0].0.clone(),
                partitions: topic.iter().map(|(_, partition)| *partition).collect(),
            });
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.id.clone(),
            v3_and_below_producer_id: identity.id,
            v3_and_below_producer_epoch: identity.epoch,
            v3_and_below_topics: topics.collect(),
            transactions: Vec::new(),
        };
        let response = self
            .call(&self.coordinator, &request, ADD_PARTITIONS_VERSION, |response| partition_error(response).0)
            .await?;
        let (code, topic) = partition_error(&response);
        let added = self.check(code, &format!("adding topic {topic}"), None);
        added.map_err(|error| self.explain_denial(error, Operation::Write, topic))
    }

    /// Adds a member's offsets to the open transaction.
    pub(super) async fn add_offsets(&self, group: &Arc<Group>) -> Result<()> {
        let (member, offsets) = group.offsets_for_transaction()?;
        if offsets.is_empty() {
            return Ok(());
        }
        let ProducerIdentity { id: producer_id, epoch: producer_epoch } = {
            let mut state = self.state.lock();
            state.contents.is_started = true;
            state.contents.unfinished_calls += 1;
            state.identity
        };

        let name = &group.settings.group;
        if !self.protocol.renews_epoch {
            let request = AddOffsetsToTxnRequest {
                transactional_id: self.id.clone(),
                producer_id,
                producer_epoch,
                group_id: name.clone(),
            };
            let response = self.call(&self.coordinator, &request, i16::MAX, |response| response.error_code).await?;
            self.check_offsets_added(response.error_code, name, "")?;
        }

        let request = TxnOffsetCommitRequest {
            transactional_id: self.id.clone(),
            group_id: name.clone(),
            producer_id,
            producer_epoch,
            generation_id_or_member_epoch: member.epoch,
            member_id: member.member,
            group_instance_id: group.settings.instance.clone(),
            topics: by_topic(&offsets),
        };
        let response = self
            .call(&group.offsets, &request, self.protocol.offset_commit, |response| offset_error(response).0)
            .await?;
        let (code, topic) = offset_error(&response);
        self.check_offsets_added(code, name, topic)?;

        let contents = &mut self.state.lock().contents;
        contents.unfinished_calls -= 1;
        contents.offsets.push((Arc::clone(group), offsets));
        Ok(())
    }

    fn check_offsets_added(&self, code: i16, group: &str, topic: &str) -> Result<()> {
        let checked = self.check(code, &format!("adding offsets of group {group}"), None);
        checked.map_err(|error| self.explain_denial(error, Operation::Read, denied_name(code, group, topic)))
    }

    /// Sends a request to a coordinator, and retries after retriable errors and lost connections for up to `max_block`.
    /// Returns the first response that has no error or a non-retriable one.
    async fn call<R: Request + Clone + Sync>(
        &self,
        coordinator: &Coordinator,
        request: &R,
        highest: i16,
        code: impl Fn(&R::Response) -> i16,
    ) -> Result<R::Response> {
        let deadline = Instant::now() + self.max_block;
        loop {
            let error = match coordinator.call(request, highest, None, |response| Some(code(response))).await {
                Ok(response) => match ErrorCode::from_number(code(&response)) {
                    code if code.is_retriable() => Error::broker(code, "the last response", None),
                    _ => return Ok(response),
                },
                Err(error) if error.is_retriable() => error,
                Err(error) => return Err(error),
            };
            let waits_for_markers = error.code() == Some(ErrorCode::ConcurrentTransactions);
            self.state.lock().contents.has_retried |= !waits_for_markers;
            if Instant::now() >= deadline {
                let message = format!(
                    "{} for transactional id {} did not succeed within {:?}",
                    R::KEY.name(),
                    self.id,
                    self.max_block
                );
                return Err(Error::with_cause(Kind::TimedOut, &message, Some(&error)));
            }
            tokio::time::sleep(if waits_for_markers { MARKER_BACKOFF } else { RETRY_BACKOFF }).await;
        }
    }

    fn check(&self, code: i16, what: &str, advice: Option<&str>) -> Result<()> {
        check_code(code, || format!("{what} for transactional id {}", self.id), advice).needs(
            &self.client,
            Operation::Write,
            &self.id,
        )
    }

    /// Names the missing permission: that for the transactional id, or else `operation` on the topic or group `name`.
    pub(super) fn explain_denial(&self, error: Error, operation: Operation, name: &str) -> Error {
        match error.code() {
            Some(ErrorCode::TransactionalIdAuthorizationFailed) => {
                error.needs(&self.client, Operation::Write, &self.id)
            }
            _ => error.needs(&self.client, operation, name),
        }
    }

    /// Ends the transactional session if the coordinator reports that the producer's epoch is fenced.
    fn note_fence(&self, error: Error) -> Error {
        if !matches!(error.code(), Some(ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch)) {
            return error;
        }
        let mut message =
            "this producer was fenced, because another one has its id, or an operator aborted its transaction"
                .to_owned();
        if !self.protocol.renews_epoch {
            message += &format!(", or the transaction took longer than {:?}", self.transaction_timeout);
        }
        let fenced = Error::with_cause(Kind::Fenced, &message, Some(&error));
        self.state.lock().phase = Phase::Fenced(fenced.clone());
        fenced
    }

    fn aborted(&self, cause: Option<&Error>) -> Error {
        let has_new_epoch =
            matches!(cause.and_then(Error::code), Some(ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch));
        let hint = if has_new_epoch { ", probably because of its timeout" } else { "" };
        Error::with_cause(Kind::Aborted, &format!("the transaction of {} was aborted{hint}", self.id), cause)
    }
}

/// Returns whether a broker says that the transaction or its epoch is over.
fn rejects_transaction(code: ErrorCode) -> bool {
    use ErrorCode::*;
    matches!(
        code,
        ProducerFenced | InvalidProducerEpoch | InvalidTxnState | InvalidProducerIdMapping | TransactionAbortable
    )
}

/// Returns whether the same work may succeed in a new transaction.
fn may_pass(error: &Error) -> bool {
    use ErrorCode::*;
    match error.code() {
        Some(UnknownTopicOrPartition | UnknownTopicId) => false,
        Some(OutOfOrderSequenceNumber | UnknownProducerId) => true,
        Some(IllegalGeneration | UnknownMemberId | RebalanceInProgress | StaleMemberEpoch | FencedMemberEpoch) => true,
        code => code.is_some_and(rejects_transaction) || error.is_retriable() || error.kind() == Kind::Lost,
    }
}

/// Returns the error code that failed the request, with its topic; 0 if there is none.
fn partition_error(response: &AddPartitionsToTxnResponse) -> (i16, &str) {
    let topics = response.results_by_topic_v3_and_below.iter();
    let codes = topics
        .flat_map(|topic| topic.results_by_partition.iter().map(|result| (result.partition_error_code, &*topic.name)));
    let errors = codes.filter(|(code, _)| *code != 0);
    errors.min_by_key(|(code, _)| *code == ErrorCode::OperationNotAttempted.number()).unwrap_or_default()
}

/// Returns the first error code, with its topic; 0 if there is none.
fn offset_error(response: &TxnOffsetCommitResponse) -> (i16, &str) {
    let topics = response.topics.iter();
    let mut codes =
        topics.flat_map(|topic| topic.partitions.iter().map(|partition| (partition.error_code, &*topic.name)));
    codes.find(|(code, _)| *code != 0).unwrap_or_default()
}

fn by_topic(offsets: &Offsets) -> Vec<TxnOffsetCommitRequestTopic> {
    let mut topics: BTreeMap<&str, Vec<TxnOffsetCommitRequestPartition>> = BTreeMap::new();
    for (partition, offset) in offsets {
        topics.entry(&partition.topic).or_default().push(TxnOffsetCommitRequestPartition {
            partition_index: partition.partition,
            committed_offset: offset.offset,
            committed_leader_epoch: offset.leader_epoch.unwrap_or(-1),
            committed_metadata: Some(offset.metadata.clone()),
        });
    }
    let topics = topics.into_iter().map(|(name, partitions)| TxnOffsetCommitRequestTopic {
        name: name.to_owned(),
        partitions,
        ..Default::default()
    });
    topics.collect()
}
