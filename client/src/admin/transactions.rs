//! Transactions, as their coordinators and their partitions see them.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_producers_request::TopicRequest;
use highwater_protocol::message::{
    DescribeProducersRequest, DescribeTransactionsRequest, InitProducerIdRequest, ListTransactionsRequest, Request,
};
use tokio::time::Instant;

use super::Admin;
use super::states::TransactionState;
use super::topics::missing_result;
use crate::cluster::{Needs, RETRY_BACKOFF};
use crate::coordinator::KeyType;
use crate::error::{Error, Result, check_code};
use crate::group::milliseconds;

/// How long to retry while leaders move.
const LEADER_TIMEOUT: Duration = Duration::from_secs(10);

/// A transactional id in a list.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct TransactionListing {
    /// The transactional id.
    pub id: String,
    /// The state of the last transaction.
    pub state: TransactionState,
    /// The producer id.
    pub producer_id: i64,
    /// The coordinator's broker id.
    pub coordinator: i32,
}

/// A transactional id and its last transaction.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct TransactionDescription {
    /// The transactional id.
    pub id: String,
    /// The state of the last transaction.
    pub state: TransactionState,
    /// The producer id.
    pub producer_id: i64,
    /// The producer epoch.
    pub producer_epoch: i16,
    /// The coordinator's broker id.
    pub coordinator: i32,
    /// How long a transaction may be open.
    pub timeout: Duration,
    /// When the transaction began, in milliseconds since the Unix epoch.
    pub started_at: Option<i64>,
    /// The transaction's partitions that have no marker yet, by topic.
    pub partitions: Vec<(String, Vec<i32>)>,
}

impl TransactionDescription {
    /// Returns whether the transaction is open, and not decided yet.
    pub fn is_open(&self) -> bool {
        self.state == TransactionState::Ongoing
    }
}

/// An idempotent or transactional producer that a partition remembers.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ActiveProducer {
    /// The partition.
    pub partition: i32,
    /// The producer id.
    pub producer_id: i64,
    /// The producer epoch.
    pub producer_epoch: i32,
    /// The sequence number of the producer's last record.
    pub last_sequence: i32,
    /// The timestamp of the producer's last record, in milliseconds since the Unix epoch.
    pub last_timestamp: i64,
    /// The first offset of the producer's open transaction. Consumers of committed records do not get past it.
    pub transaction_start: Option<i64>,
}

impl Admin {
    /// Returns all transactional ids, in order.
    pub async fn list_transactions(&self) -> Result<Vec<TransactionListing>> {
        while_leaders_move(|| self.list_transactions_once()).await
    }

    async fn list_transactions_once(&self) -> Result<Vec<TransactionListing>> {
        let mut listings = Vec::new();
        for broker in self.client.metadata(Some(&[])).await?.brokers {
            let response = self.client.call(broker.id, &ListTransactionsRequest::default()).await?;
            check_code(response.error_code, || format!("listing the transactions of broker {}", broker.id), None)?;
            for transaction in response.transaction_states {
                listings.push(TransactionListing {
                    id: transaction.transactional_id,
                    state: TransactionState::from_name(&transaction.transaction_state),
                    producer_id: transaction.producer_id,
                    coordinator: broker.id,
                });
            }
        }

        listings.sort_by(|listing, other| listing.id.cmp(&other.id));
        listings.dedup_by(|listing, other| listing.id == other.id);
        Ok(listings)
    }

    /// Returns the state of a transactional id. Fails if it does not exist.
    pub async fn describe_transaction(&self, id: &str) -> Result<TransactionDescription> {
        let request = DescribeTransactionsRequest { transactional_ids: vec![id.to_owned()] };
        let (coordinator, mut response) = self
            .call_transaction_coordinator(id, &request, |response| {
                Some(response.transaction_states.first()?.error_code)
            })
            .await?;
        let transaction = response.transaction_states.pop().ok_or_else(missing_result)?;

        let is_unknown = transaction.error_code == ErrorCode::TransactionalIdNotFound.number();
        let advice = is_unknown.then_some("`highwater txn list` shows all ids");
        let checked = check_code(transaction.error_code, || format!("describing transactional id {id}"), advice);
        checked.needs(&self.client, Operation::Describe, id)?;

        let mut partitions: Vec<_> =
            transaction.topics.into_iter().map(|topic| (topic.topic, topic.partitions)).collect();
        partitions.sort();
        for (_, numbers) in &mut partitions {
            numbers.sort_unstable();
        }

        Ok(TransactionDescription {
            id: transaction.transactional_id,
            state: TransactionState::from_name(&transaction.transaction_state),
            producer_id: transaction.producer_id,
            producer_epoch: transaction.producer_epoch,
            coordinator,
            timeout: Duration::from_millis(u64::try_from(transaction.transaction_timeout_ms).unwrap_or(0)),
            started_at: Some(transaction.transaction_start_time_ms).filter(|time| *time >= 0),
            partitions,
        })
    }

    /// Aborts the open transaction of an id by fencing its producer, as a new instance would. A commit that reaches the
    /// coordinator first still counts. Returns false, and changes nothing, if no transaction is open.
    pub async fn abort_transaction(&self, id: &str) -> Result<bool> {
        let transaction = self.describe_transaction(id).await.map_err(|error| error.needing(Operation::Write))?;
        if !transaction.is_open() {
            return Ok(false);
        }

        let request = InitProducerIdRequest {
            transactional_id: Some(id.to_owned()),
            transaction_timeout_ms: milliseconds(transaction.timeout),
            ..InitProducerIdRequest::default()
        };
        let (_, response) =
            self.call_transaction_coordinator(id, &request, |response| Some(response.error_code)).await?;

        let checked = check_code(response.error_code, || format!("aborting the transaction of {id}"), None);
        checked.needs(&self.client, Operation::Write, id)?;
        Ok(true)
    }

    /// Like [`Admin::call_coordinator`], for the coordinator of a transactional id.
    async fn call_transaction_coordinator<R: Request + Clone + Sync>(
        &self,
        id: &str,
        request: &R,
        code: impl Fn(&R::Response) -> Option<i16>,
    ) -> Result<(i32, R::Response)> {
        self.call_coordinator_versioned(i16::MAX, (KeyType::TransactionalId, id), |_| request.clone(), code).await
    }

    /// Returns the producers that the partitions of a topic remember, ordered by partition and producer id.
    pub async fn describe_producers(&self, topic: &str) -> Result<Vec<ActiveProducer>> {
        self.describe_producers_each(topic).await?.into_iter().collect()
    }

    /// Like [`Admin::describe_producers`], but does not fail as a whole if a partition has no leader or its leader does
    /// not answer. The errors of such partitions follow the producers in the result.
    pub async fn describe_producers_each(&self, topic: &str) -> Result<Vec<Result<ActiveProducer>>> {
        let deadline = Instant::now() + LEADER_TIMEOUT;
        loop {
            let results = while_leaders_move(|| self.describe_producers_once(topic)).await?;
            if results.iter().all(Result::is_ok) || Instant::now() >= deadline {
                return Ok(results);
            }
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
    }

    async fn describe_producers_once(&self, topic: &str) -> Result<Vec<Result<ActiveProducer>>> {
        let described = self.describe_topic(topic).await.map_err(|error| error.needing(Operation::Read))?;
        let mut errors = Vec::new();
        let mut leaders: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
        for partition in &described.partitions {
            match described.leader_of(partition.index) {
                Ok(leader) => leaders.entry(leader).or_default().push(partition.index),
                Err(error) => errors.push(error),
            }
        }

        let mut producers = Vec::new();
        for (leader, partitions) in leaders {
            match self.producers_of_leader(leader, topic, partitions).await {
                Ok(of_leader) => producers.extend(of_leader),
                Err(error) if may_pass(&error) => errors.push(error),
                Err(error) => return Err(error),
            }
        }
        producers.sort_by_key(|producer| (producer.partition, producer.producer_id));

        let mut results: Vec<_> = producers.into_iter().map(Ok).collect();
        results.extend(errors.into_iter().map(Err));
        Ok(results)
    }

    async fn producers_of_leader(&self, leader: i32, topic: &str, partitions: Vec<i32>) -> Result<Vec<ActiveProducer>> {
        let topics = vec![TopicRequest { name: topic.to_owned(), partition_indexes: partitions }];
        let response = self.client.call(leader, &DescribeProducersRequest { topics }).await?;

        let mut producers = Vec::new();
        for answer in response.topics.into_iter().flat_map(|topic| topic.partitions) {
            let partition = answer.partition_index;
            let what = || format!("describing the producers of {topic}-{partition}");
            let message = answer.error_message.as_deref();
            check_code(answer.error_code, what, message).needs(&self.client, Operation::Read, topic)?;

            for producer in answer.active_producers {
                producers.push(ActiveProducer {
                    partition,
                    producer_id: producer.producer_id,
                    producer_epoch: producer.producer_epoch,
                    last_sequence: producer.last_sequence,
                    last_timestamp: producer.last_timestamp,
                    transaction_start: Some(producer.current_txn_start_offset).filter(|offset| *offset >= 0),
                });
            }
        }
        Ok(producers)
    }
}

fn may_pass(error: &Error) -> bool {
    error.is_retriable() && error.code() != Some(ErrorCode::UnknownTopicOrPartition)
}

async fn while_leaders_move<T, F: Future<Output = Result<T>>>(attempt: impl Fn() -> F) -> Result<T> {
    let deadline = Instant::now() + LEADER_TIMEOUT;
    loop {
        match attempt().await {
            Err(error) if may_pass(&error) && Instant::now() < deadline => {}
            result => return result,
        }
        tokio::time::sleep(RETRY_BACKOFF).await;
    }
}
