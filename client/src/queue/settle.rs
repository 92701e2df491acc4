//! Tells the leaders what became of records, and sends finished ones again.

use std::collections::{BTreeMap, HashMap};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::settle_records_request::{RecordToSettle, SettleRecordsRequest};
use highwater_protocol::queue::AcknowledgeType;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::{LEADER_TIMEOUT, Queue, Receipt, may_appear};
use crate::cluster::{RETRY_BACKOFF, Topic};
use crate::error::{Error, Kind, Result};

/// The most records that a broker takes in one request.
const REQUEST_RECORDS: usize = 10_000;
/// The duration that stands for the group's setting.
const GROUP_DEFAULT: i64 = -1;

/// What became of a record.
///
/// ```no_run
/// # use highwater_client::queue::*;
/// # use std::time::Duration;
/// # fn example([paid, busy, invalid, slow]: [Receipt; 4]) {
/// let settlements = [
///     Settlement::accept(paid),
///     Settlement::release(busy, Some(Duration::from_secs(5))).reason("the bank is busy"),
///     Settlement::reject(invalid).reason("no such account"),
///     Settlement::renew(slow, None),
/// ];
/// # }
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct Settlement {
    receipt: Receipt,
    outcome: AcknowledgeType,
    duration: Option<Duration>,
    reason: String,
}

impl Settlement {
    /// The record is done. This counts even after its lock has ended.
    pub fn accept(receipt: Receipt) -> Self {
        Self { receipt, outcome: AcknowledgeType::Accept, duration: None, reason: String::new() }
    }

    /// Delivers the record again after a delay, or after the group's back-off, if it has attempts left.
    pub fn release(receipt: Receipt, delay: Option<Duration>) -> Self {
        Self { outcome: AcknowledgeType::Release, duration: delay, ..Self::accept(receipt) }
    }

    /// Gives back a record that was not attempted. It is available at once, and keeps its attempts.
    pub fn give_back(receipt: Receipt) -> Self {
        Self { outcome: AcknowledgeType::GiveBack, ..Self::accept(receipt) }
    }

    /// Rejects the record, so that it is not retried. It becomes a dead letter.
    pub fn reject(receipt: Receipt) -> Self {
        Self { outcome: AcknowledgeType::Reject, ..Self::accept(receipt) }
    }

    /// Keeps the record locked for this long from now on, or for the group's lock time.
    pub fn renew(receipt: Receipt, lock: Option<Duration>) -> Self {
        Self { outcome: AcknowledgeType::Renew, duration: lock, ..Self::accept(receipt) }
    }

    /// Sets the reason why the record failed, in up to 200 bytes. The record's dead letter includes it.
    pub fn reason(self, reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), ..self }
    }

    fn to_request(&self) -> RecordToSettle {
        let Receipt { topic_id, partition, offset, .. } = self.receipt;
        let duration_ms = match self.duration {
            Some(duration) => i64::try_from(duration.as_millis()).unwrap_or(i64::MAX),
            None => GROUP_DEFAULT,
        };
        RecordToSettle {
            topic_id,
            partition,
            offset,
            lock: self.receipt.lock.clone(),
            outcome: self.outcome.number(),
            duration_ms,
            reason: self.reason.clone(),
            ..RecordToSettle::default()
        }
    }
}

/// An acknowledgement of one record, with the metadata of its topic, ready to be sent to the partition's leader.
struct Routed {
    /// The record's position among the caller's records.
    at: usize,
    topic: Arc<Topic>,
    record: RecordToSettle,
}

/// Consecutive records of one partition, for [`Queue::discard`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordRange {
    /// The topic's id.
    pub topic_id: Uuid,
    /// The partition number.
    pub partition: i32,
    /// The offsets of the first and the last record.
    pub offsets: RangeInclusive<i64>,
}

impl Queue {
    /// Settles records, and returns a result for each, in order. Retries while leaders change.
    ///
    /// A new leader knows no locks: it takes [`Settlement::accept`], and answers the others with
    /// [`ErrorCode::InvalidRecordState`].
    ///
    /// ```no_run
    /// # use highwater_client::{queue::*, *};
    /// # async fn example(queue: Queue, received: Received) {
    /// let done: Vec<Settlement> = received.receipts().map(Settlement::accept).collect();
    /// for error in queue.settle(&done).await.into_iter().filter_map(Result::err) {
    ///     eprintln!("the record may come again: {error}");
    /// }
    /// # }
    /// ```
    pub async fn settle(&self, settlements: &[Settlement]) -> Vec<Result<()>> {
        let mut records = Vec::with_capacity(settlements.len());
        for settlement in settlements {
            if settlement.receipt.is_of_group(&self.group) {
                records.push(Ok(settlement.to_request()));
            } else {
                let why = format!("the receipt belongs to another group than {}", self.group);
                records.push(Err(Error::new(Kind::Config, why)));
            }
        }
        self.send(records).await
    }

    /// Delivers finished records once more to this group, with all their attempts. Each is named by topic id, partition and
    /// offset, and if possible by a leader epoch in which it had that offset: after a recovery, another record may have it. Each has a result.
    /// That is [`ErrorCode::OffsetOutOfRange`] if the log no longer has the record.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # async fn example(client: Client) -> Result<()> {
    /// let orders = client.admin().describe_topic("orders").await?;
    /// client.queue("billing").resend(&[(orders.id, 4, 1042, None)]).await.remove(0)?;
    /// # Ok(()) }
    /// ```
    pub async fn resend(&self, records: &[(Uuid, i32, i64, Option<i32>)]) -> Vec<Result<()>> {
        let mut requests = Vec::with_capacity(records.len());
        for &(topic_id, partition, offset, epoch) in records {
            let lock = match epoch {
                Some(epoch) => Bytes::copy_from_slice(&epoch.to_be_bytes()),
                None => Bytes::new(),
            };
            requests.push(Ok(RecordToSettle {
                topic_id,
                partition,
                offset,
                lock,
                outcome: AcknowledgeType::Resend.number(),
                ..RecordToSettle::default()
            }));
        }
        self.send(requests).await
    }

    /// Makes the group forget [failed records](crate::admin::Admin::failed_records). Each range has a result.
    pub async fn discard(&self, ranges: &[RecordRange]) -> Vec<Result<()>> {
        let mut requests = Vec::with_capacity(ranges.len());
        for RecordRange { topic_id, partition, offsets } in ranges {
            requests.push(Ok(RecordToSettle {
                topic_id: *topic_id,
                partition: *partition,
                offset: *offsets.start(),
                last_offset: *offsets.end(),
                outcome: AcknowledgeType::Discard.number(),
                ..RecordToSettle::default()
            }));
        }
        self.send(requests).await
    }

    /// Sends acknowledgements to the leaders of their records, with retries, and returns a result for each in order. An
    /// input that is already an error is passed through as its result.
    async fn send(&self, records: Vec<Result<RecordToSettle>>) -> Vec<Result<()>> {
        let lost = Error::new(Kind::Closed, "the request was cancelled");
        let mut results: Vec<Result<()>> = vec![Err(lost); records.len()];
        let mut left = Vec::new();
        for (at, record) in records.into_iter().enumerate() {
            match record {
                Ok(record) => left.push((at, record)),
                Err(error) => results[at] = Err(error),
            }
        }

        let mut deadline = None;
        loop {
            let mut retries = Vec::new();
            let mut requests = JoinSet::new();
            for (leader, routed) in self.route(left, &mut results, &mut retries).await {
                requests.spawn(self.clone().send_to(leader, routed));
            }
            while let Some(answered) = requests.join_next().await {
                for (Routed { at, record, .. }, result) in answered.into_iter().flatten() {
                    if result.as_ref().is_err_and(may_pass) {
                        retries.push((at, record));
                    }
                    results[at] = result;
                }
            }

            if retries.is_empty() || Instant::now() >= *deadline.get_or_insert(Instant::now() + LEADER_TIMEOUT) {
                return results;
            }
            self.forget_leaders();
            sleep(RETRY_BACKOFF).await;
            retries.sort_by_key(|(at, _)| *at);
            left = retries;
        }
    }

    /// Groups records by leader. Those without a leader get an error, and are added to `retries` if it is transient.
    async fn route(
        &self,
        records: Vec<(usize, RecordToSettle)>,
        results: &mut [Result<()>],
        retries: &mut Vec<(usize, RecordToSettle)>,
    ) -> BTreeMap<i32, Vec<Routed>> {
        let mut topics: HashMap<Uuid, Result<Arc<Topic>>> = HashMap::new();
        let mut leaders: BTreeMap<i32, Vec<Routed>> = BTreeMap::new();
        for (at, record) in records {
            let topic = match topics.get(&record.topic_id) {
                Some(known) => known.clone(),
                None => {
                    let found = self.topic_with(record.topic_id, record.partition).await;
                    topics.entry(record.topic_id).or_insert(found).clone()
                }
            };
            match topic.and_then(|topic| Ok((topic.leader_of(record.partition)?, topic))) {
                Ok((leader, topic)) => leaders.entry(leader).or_default().push(Routed { at, topic, record }),
                Err(error) => {
                    if may_appear(&error) {
                        retries.push((at, record));
                    }
                    results[at] = Err(error);
                }
            }
        }
        leaders
    }

    /// Returns a topic's metadata by id. Bypasses the cache if the cached topic lacks this partition, which may have
    /// been added since.
    async fn topic_with(&self, id: Uuid, partition: i32) -> Result<Arc<Topic>> {
        if self.recent_topic(|topic| topic.id == id && topic.partition(partition).is_none()).is_some() {
            self.forget_leaders();
        }
        self.topic_by_id(id).await
    }

    async fn send_to(self, leader: i32, routed: Vec<Routed>) -> Vec<(Routed, Result<()>)> {
        let mut results = Vec::with_capacity(routed.len());
        for chunk in routed.chunks(REQUEST_RECORDS) {
            match self.send_request(leader, chunk).await {
                Ok(answered) => results.extend(answered),
                Err(error) => results.extend(vec![Err(error); chunk.len()]),
            }
        }
        routed.into_iter().zip(results).collect()
    }

    async fn send_request(&self, leader: i32, routed: &[Routed]) -> Result<Vec<Result<()>>> {
        let connection = self.connect(leader).await?;
        let mut records: Vec<RecordToSettle> = routed.iter().map(|routed| routed.record.clone()).collect();
        for record in &mut records {
            if record.outcome == AcknowledgeType::GiveBack.number() && !connection.takes_records_back() {
                record.outcome = AcknowledgeType::Release.number();
                record.duration_ms = 0;
            }
        }

        let request = SettleRecordsRequest { group_id: self.group.to_string(), records };
        let response = self.call((leader, connection), &request, None).await?;
        self.check(response.error_code, response.error_message.as_deref(), None)?;
        if response.results.len() != routed.len() {
            let message =
                format!("broker {leader} has {} results for {} records", response.results.len(), routed.len());
            return Err(Error::new(Kind::Protocol, message));
        }

        let mut results = Vec::with_capacity(routed.len());
        for (Routed { topic, record, .. }, result) in routed.iter().zip(response.results) {
            let partition = Some((topic.name.as_str(), record.partition));
            results.push(self.check(result.error_code, result.error_message.as_deref(), partition));
        }
        Ok(results)
    }
}

/// Whether the same request may succeed at the same leader or at the next.
fn may_pass(error: &Error) -> bool {
    error.is_retriable() && error.code() != Some(ErrorCode::UnknownTopicOrPartition)
}
