//! Transactional ids and their transactions.

use std::collections::BTreeSet;

use futures_util::{StreamExt, stream};
use highwater_client::admin::{ResourceType, TransactionDescription};
use highwater_common::json::console::{Transaction, TransactionDetails, TransactionList};
use highwater_common::json::status::TransactionStatus;
use highwater_common::transaction::is_unfinished;
use highwater_core::internal_topics::TRANSACTIONS_TOPIC;
use highwater_kafka::api::leaders::current::PartitionLeader;
use highwater_protocol::error_code::ErrorCode;
use serde::Deserialize;
use tokio::time::Instant;

use super::limits::{CONCURRENT_TRANSACTIONS, PART_WAIT};
use super::{Answer, Caller, Changed, DONE, HttpError, Json, Query, allowed, answer, note_missing, part, required};

/// Returns the age of a transaction that is unfinished.
fn open_ms(caller: &Caller, transaction: &TransactionDescription) -> Option<i64> {
    if !is_unfinished(&transaction.state) {
        return None;
    }
    let started = transaction.started_at?;
    Some(caller.server.clock().wall.0.saturating_sub(started).max(0))
}

/// Returns a message if some transaction coordinators have no leader, because no node lists their transactional ids
/// then.
fn missing_coordinators(caller: &Caller) -> Option<String> {
    let image = caller.server.image();
    let topic = image.topic(TRANSACTIONS_TOPIC)?;
    let leaders = topic.partitions.iter().map(|partition| PartitionLeader::of(&caller.server, topic, partition.index));
    let count = leaders.filter(|leader| !leader.error.is_none()).count();
    (count > 0)
        .then(|| format!("{count} of {} partitions of {TRANSACTIONS_TOPIC} have no leader", topic.partitions.len()))
}

pub(super) async fn list(caller: Caller) -> Answer<TransactionList> {
    let admin = caller.client().await?.admin();
    let listed = admin.list_transactions().await?;
    let deadline = Instant::now() + PART_WAIT;
    let requests = listed.iter().map(|listing| async {
        if !is_unfinished(&listing.state) {
            return None;
        }
        Some(part(deadline, "some transactions", admin.describe_transaction(&listing.id)).await)
    });
    let answers: Vec<_> = stream::iter(requests.collect::<Vec<_>>()).buffered(CONCURRENT_TRANSACTIONS).collect().await;

    let mut missing: BTreeSet<String> = missing_coordinators(&caller).into_iter().collect();
    let mut transactions = Vec::new();
    for (listing, answer) in listed.iter().zip(answers) {
        let described = answer.and_then(|answer| note_missing(answer, &mut missing));
        let topics = described.iter().flat_map(|described| &described.partitions).map(|(topic, _)| topic.clone());
        let status = TransactionStatus {
            state: described.as_ref().map_or(&listing.state, |described| &described.state).to_string(),
            coordinator: listing.coordinator,
            open_ms: described.as_ref().and_then(|described| open_ms(&caller, described)),
        };
        transactions.push(Transaction { id: listing.id.clone(), status, topics: topics.collect() });
    }
    answer(TransactionList { transactions, missing })
}

pub(super) async fn describe(caller: Caller, query: Query) -> Answer<TransactionDetails> {
    let admin = caller.client().await?.admin();
    let id = required(&query, "id")?;
    let found = admin.describe_transaction(id).await.map_err(|error| match error.code() {
        Some(code @ ErrorCode::TransactionalIdNotFound) => {
            HttpError::new(code, format!("transactional id {id} does not exist"))
        }
        _ => error.into(),
    })?;
    let groups = part(Instant::now() + PART_WAIT, "its groups", admin.transaction_groups(&found)).await;
    answer(TransactionDetails {
        status: TransactionStatus::new(&found, open_ms(&caller, &found)),
        producer_id: found.producer_id.to_string(),
        epoch: found.producer_epoch,
        timeout_ms: found.timeout.as_millis(),
        partitions: found.partitions,
        missing: groups.as_ref().err().into_iter().cloned().collect(),
        groups: groups.unwrap_or_default(),
        allowed: allowed::operations(&caller, ResourceType::TransactionalId, id),
    })
}

#[derive(Deserialize)]
pub(super) struct Abort {
    id: String,
}

pub(super) async fn abort(caller: Caller, Json(Abort { id }): Json<Abort>) -> Changed {
    if caller.client().await?.admin().abort_transaction(&id).await? {
        return DONE;
    }
    let message = format!("{id} has no open transaction, or its result is decided already; nothing was changed");
    Err(HttpError::new(ErrorCode::InvalidTxnState, message))
}
