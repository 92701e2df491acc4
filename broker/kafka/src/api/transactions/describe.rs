//! DescribeTransactions (key 65) and ListTransactions (66).

use highwater_core::group::compile_regex;
use highwater_core::txn::{Description, requests};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::message::describe_transactions_response::{TopicData, TransactionState};
use highwater_protocol::message::{
    DescribeTransactionsRequest, DescribeTransactionsResponse, ListTransactionsRequest, ListTransactionsResponse,
    list_transactions_response,
};
use highwater_services::base::actions::Actions;
use highwater_services::base::memory::Growth;
use highwater_services::security::access::Resource;

use super::ask;
use crate::api::groups::{coordinator_reply, submit_to};
use crate::api::request::{Answer, RequestContext};

pub(crate) fn describe(context: &RequestContext, request: DescribeTransactionsRequest, _: &mut Actions) -> Answer {
    let image = context.server.image();
    let rights = context.rights(&image);
    let allowed = request.transactional_ids.into_iter().map(|id| {
        let allowed = rights.require(Operation::Describe, Resource::TransactionalId(&id));
        (id, allowed)
    });
    let allowed: Vec<(String, Result<(), ErrorCode>)> = allowed.collect();
    let context_later = context.clone();
    context.respond_later(async move {
        let mut transaction_states = Vec::new();
        let mut growth = Growth::start();
        for (id, allowed) in allowed {
            let described = match allowed {
                Err(code) => Err(code),
                Ok(()) if id.is_empty() => Err(ErrorCode::InvalidRequest),
                Ok(()) if growth.check().is_err() => Err(ErrorCode::CoordinatorLoadInProgress),
                Ok(()) => ask(&context_later, &id, requests::Describe(id.as_str().into())).await,
            };
            transaction_states.push(match described {
                Ok(found) => describe_one(&context_later, found),
                Err(code) => {
                    TransactionState { error_code: code.number(), transactional_id: id, ..TransactionState::default() }
                }
            });
        }
        DescribeTransactionsResponse { transaction_states, ..DescribeTransactionsResponse::default() }
    })
}

/// Describes one transaction, with only the topics that the client may see.
fn describe_one(context: &RequestContext, found: Description) -> TransactionState {
    let image = context.server.image();
    let rights = context.rights(&image);
    let mut topics: Vec<TopicData> = Vec::new();
    for listed in &found.partitions {
        match topics.iter_mut().find(|topic| *topic.topic == *listed.topic) {
            Some(topic) => topic.partitions.push(listed.partition),
            None if rights.may(Operation::Describe, Resource::Topic(&listed.topic)) => {
                topics.push(TopicData { topic: listed.topic.to_string(), partitions: vec![listed.partition] });
            }
            None => {}
        }
    }
    TransactionState {
        error_code: 0,
        transactional_id: found.id,
        transaction_state: found.state.to_owned(),
        transaction_timeout_ms: found.timeout_ms,
        transaction_start_time_ms: found.started.map_or(-1, |started| started.0),
        producer_id: found.producer.id,
        producer_epoch: found.producer.epoch,
        topics,
    }
}

/// Lists the transactional ids whose coordinator is this node.
pub(crate) fn list(context: &RequestContext, request: ListTransactionsRequest, _: &mut Actions) -> Answer {
    // What the client may not see is left out of the response.
    context.rights(&context.server.image());
    let pattern = request.transactional_id_pattern.as_deref().filter(|pattern| !pattern.is_empty());
    let Ok(pattern) = pattern.map(compile_regex).transpose() else {
        return context.respond(&list_failed(ErrorCode::InvalidRegularExpression));
    };
    let (known, unknown_state_filters): (Vec<String>, Vec<String>) =
        request.state_filters.into_iter().partition(|state| Description::STATES.contains(&state.as_str()));
    let filters_states = !known.is_empty() || !unknown_state_filters.is_empty();
    let filter = TransactionFilter {
        states: filters_states.then_some(known),
        producer_ids: request.producer_id_filters,
        older_than_ms: request.duration_filter,
    };

    let context_later = context.clone();
    context.respond_listing(async move {
        let mut actions = Actions::default();
        let mut pending = Vec::new();
        for coordinator in context_later.server.node().txns() {
            pending.push(submit_to(&context_later, &coordinator, requests::List, &mut actions));
        }
        actions.run(context_later.server.cluster().notifiers());

        let mut transactions = Vec::new();
        for pending in pending {
            match coordinator_reply(pending).await {
                Ok(listed) => transactions.extend(listed),
                Err(ErrorCode::NotCoordinator) => {}
                Err(code) => return list_failed(code),
            }
        }
        let now = context_later.server.clock().wall;
        let image = context_later.server.image();
        let rights = context_later.rights(&image);
        let mut response = ListTransactionsResponse { unknown_state_filters, ..ListTransactionsResponse::default() };
        for transaction in transactions {
            if filter.matches(&transaction, now)
                && pattern.as_ref().is_none_or(|pattern| pattern.is_match(transaction.id.as_bytes()))
                && rights.may(Operation::Describe, Resource::TransactionalId(&transaction.id))
            {
                response.transaction_states.push(list_transactions_response::TransactionState {
                    transactional_id: transaction.id,
                    producer_id: transaction.producer.id,
                    transaction_state: transaction.state.to_owned(),
                });
            }
        }
        response
    })
}

fn list_failed(code: ErrorCode) -> ListTransactionsResponse {
    ListTransactionsResponse { error_code: code.number(), ..Default::default() }
}

/// The filters of ListTransactions, except its pattern.
struct TransactionFilter {
    /// The transaction states to list; `None` for all.
    states: Option<Vec<String>>,
    /// The producer ids to list; empty for all.
    producer_ids: Vec<i64>,
    /// Lists only transactions that have run for longer than this; negative for all.
    older_than_ms: i64,
}

impl TransactionFilter {
    fn matches(&self, transaction: &Description, now: Timestamp) -> bool {
        // As in Kafka, ids without a transaction are old.
        let age_ms = now.0.saturating_sub(transaction.started.map_or(-1, |started| started.0));
        self.states.as_ref().is_none_or(|states| states.iter().any(|state| state == transaction.state))
            && (self.producer_ids.is_empty() || self.producer_ids.contains(&transaction.producer.id))
            && (self.older_than_ms < 0 || age_ms > self.older_than_ms)
    }
}
