//! Hanging transactions: those that are open in a partition, although no coordinator will end them. They block
//! consumers of committed records. One can exist only after committed data was lost, as in a forced recovery.
//!
//! A partition is on its transaction's list before its first batch is written, and stays there until its marker is
//! committed. So a transaction hangs if it is open both before and after all coordinators have said that they do not
//! know it. No clock takes part in that.

use std::collections::BTreeSet;

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, join_all};
use highwater_core::internal_topics::TRANSACTIONS_TOPIC;
use highwater_core::producer::OpenTransaction;
use highwater_core::txn::{self, Description};
use highwater_core::view::ReaderView;
use highwater_core::{data, group};
use highwater_protocol::ids::{Monotonic, Offset, PartitionId};
use parking_lot::Mutex;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::error::ReplicaError;
use crate::limits::HANGING_CHECK_MS;
use crate::node::coordination::effects::PendingResponse;
use crate::node::local::LocalNode;
use crate::peer::messages::{KnownRequest, KnownResponse, PeerRequest, PeerResponse};
use crate::peer::transactions::ProducerInPartition;
use crate::replica::replies::Reply;

/// An open transaction with its partition.
pub(crate) type Candidate = (PartitionId, OpenTransaction);

/// Finds and aborts hanging transactions in the partitions that this node leads.
#[derive(Default)]
pub(crate) struct HangingTransactions {
    check: Mutex<HangingCheck>,
}

/// The state of the periodic check.
#[derive(Default)]
struct HangingCheck {
    next: Monotonic,
    /// The partition and first offset of each transaction that was open at the last check.
    open_before: BTreeSet<(PartitionId, Offset)>,
    search: Option<BoxFuture<'static, Option<Vec<Candidate>>>>,
    aborts: Vec<BoxFuture<'static, Result<bool, ReplicaError>>>,
    aborted: u64,
}

impl HangingTransactions {
    /// How many hanging transactions this node has found and aborted since its start.
    pub(crate) fn aborted_count(&self) -> u64 {
        self.check.lock().aborted
    }

    /// Continues the periodic check: searches, aborts what was found, and counts it.
    pub(crate) fn check(&self, local: &LocalNode, clock: Clock, outbox: &mut dyn Outbox) {
        let HangingCheck { next, open_before, search, aborts, aborted } = &mut *self.check.lock();
        if let Some(hanging) = search.as_mut().and_then(FutureExt::now_or_never) {
            *search = None;
            for transaction in hanging.into_iter().flatten() {
                aborts.push(abort_hanging(local, transaction, clock, outbox));
            }
        }

        aborts.retain_mut(|abort| {
            let result = abort.now_or_never();
            if matches!(result, Some(Ok(true))) {
                *aborted += 1;
            }
            result.is_none()
        });

        if *next > clock.now {
            return;
        }
        *next = clock.now.after_ms(HANGING_CHECK_MS);

        // Only transactions that were open at the last check, too, are worth a question.
        let mut open = open_transactions(local);
        let before = std::mem::replace(open_before, open.iter().map(start_of).collect());
        open.retain(|candidate| before.contains(&start_of(candidate)));
        if planted!(HangingIgnored) {
            open.clear();
        }
        *search = if open.is_empty() { None } else { Some(find_hanging(local, open, outbox).boxed()) };
    }

    /// Panics if the coordinators are being asked although no transaction was open at the last check.
    pub(crate) fn check_invariants(&self) {
        let check = self.check.lock();
        assert!(check.search.is_none() || !check.open_before.is_empty(), "a search runs without an open transaction");
    }
}

/// Asks all coordinators about open transactions. Returns those that none of them knows, or `None` if one did not
/// answer.
pub(crate) fn find_hanging(
    local: &LocalNode,
    mut candidates: Vec<Candidate>,
    outbox: &mut dyn Outbox,
) -> impl Future<Output = Option<Vec<Candidate>>> + Send + use<> {
    let request = KnownRequest { open: candidates.iter().map(producer_of).collect() };
    let topic = local.image().topic(TRANSACTIONS_TOPIC).cloned();
    let mut leader_nodes = BTreeSet::new();
    if let Some(topic) = &topic {
        for partition in &topic.partitions {
            leader_nodes.extend(local.leader(topic.id, partition.index).map(|leader| leader.node_id));
        }
    }

    let mut replies = Vec::new();
    for node_id in leader_nodes {
        let (sender, reply) = Reply::pair();
        let handler = move |response, outbox: &mut dyn Outbox| sender.send(Ok(response), outbox);
        local.context.requests.send(node_id, PeerRequest::Known(request.clone()), Box::new(handler), outbox);
        replies.push(reply);
    }

    async move {
        let mut coordinators = BTreeSet::new();
        let mut known = BTreeSet::new();
        for reply in replies {
            let Ok(Some(PeerResponse::Known(response))) = reply.await else { return None };
            coordinators.extend(response.coordinators);
            known.extend(response.known);
        }
        candidates.retain(|candidate| !known.contains(&producer_of(candidate)));

        // A coordinator that has not answered may know the transaction (transaction rule 17).
        let mut have_all_answered = topic?.partitions.iter().all(|partition| coordinators.contains(&partition.index));
        if planted!(SilentCoordinatorIgnored) {
            have_all_answered = true;
        }
        have_all_answered.then_some(candidates)
    }
}

/// Aborts a transaction that `find_hanging` has returned. Resolves to `false` if the transaction has changed or ended
/// since.
pub(crate) fn abort_hanging(
    local: &LocalNode,
    ((topic_id, partition), hanging): Candidate,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> BoxFuture<'static, Result<bool, ReplicaError>> {
    let (key, result) = if let Some(replica) = local.replicas.data(topic_id, partition) {
        let reply = replica.submit(data::Request::AbortHanging(hanging), clock, outbox);
        (replica.key().clone(), async { Ok(reply.await? == data::Reply::MarkerWritten) }.boxed())
    } else if let Some(replica) = local.replicas.group(topic_id, partition) {
        let reply = replica.ask(group::requests::AbortHanging(hanging), clock, outbox);
        (replica.key().clone(), reply.boxed())
    } else {
        return Reply::rejected(ReplicaError::Closing).boxed();
    };

    let producer_id = hanging.producer.id;
    let first_offset = hanging.first_offset.0;
    Box::pin(result.inspect(move |result: &Result<bool, ReplicaError>| {
            if matches!(result, Ok(true)) {
                tracing::warn!(replica = %key, producer_id, first_offset, "aborted a transaction that no coordinator knows");
            }
        }))
}

/// Answers which of the open transactions in `request` are known to the transaction coordinators on this node. The
/// request may come from any node, including this one.
pub(crate) fn known_transactions(
    local: &LocalNode,
    request: &KnownRequest,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> PendingResponse {
    let open: BTreeSet<ProducerInPartition> = request.open.iter().cloned().collect();
    let answers = unfinished_transactions(local, clock, outbox);
    Box::pin(async move { PeerResponse::Known(known_among(&open, &answers.await)) })
}

/// Returns the transactions that are open or wait for markers, for each coordinator that has confirmed that it leads
/// here.
fn unfinished_transactions(
    local: &LocalNode,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> impl Future<Output = Vec<(i32, Vec<Description>)>> + Send + use<> {
    let mut replies = Vec::new();
    for coordinator in local.replicas.all_txns().into_iter().filter(|coordinator| coordinator.serving().is_some()) {
        let partition = coordinator.key().partition;
        let reply = coordinator.ask(txn::requests::ListUnfinished, clock, outbox);
        replies.push(reply.map(move |unfinished| Some((partition, unfinished.ok()?))));
    }
    join_all(replies).map(|replies| replies.into_iter().flatten().collect())
}

/// Returns the transactions that block consumers of the partitions that are led here.
fn open_transactions(local: &LocalNode) -> Vec<Candidate> {
    let mut all = Vec::new();
    for partition in local.replicas.partitions() {
        if partition.serving().is_some_and(|serving| serving.view.unstable_from().is_some()) {
            let id = partition.key().partition_id();
            all.extend(partition.open_transactions().into_iter().map(|open| (id, open)));
        }
    }
    all
}

/// Names a transaction as coordinators know it.
fn producer_of((partition, open): &Candidate) -> ProducerInPartition {
    ProducerInPartition::new(open.producer, *partition)
}

/// Identifies a transaction by its partition and first offset, which distinguishes it from later transactions of the
/// same producer.
fn start_of((partition, open): &Candidate) -> (PartitionId, Offset) {
    (*partition, open.first_offset)
}

/// Returns which coordinators have answered, and which of the open transactions they list.
fn known_among(open: &BTreeSet<ProducerInPartition>, answers: &[(i32, Vec<Description>)]) -> KnownResponse {
    let mut response = KnownResponse { coordinators: Vec::new(), known: Vec::new() };
    for (coordinator, unfinished) in answers {
        response.coordinators.push(*coordinator);
        for transaction in unfinished {
            for listed in &transaction.partitions {
                let producer = ProducerInPartition::new(transaction.producer, (listed.topic_id, listed.partition));
                if open.contains(&producer) {
                    response.known.push(producer);
                }
            }
        }
    }
    response
}
