//! A share session with one broker: its partitions, its locks, and the acknowledgements that are not answered yet.
//!
//! A session belongs to a connection, so it has one of its own. Its requests are numbered, so it has one at a time. After
//! any failure the connection is dropped, which makes the broker release all locks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::share_acknowledge_request::{self, AcknowledgePartition, AcknowledgeTopic};
use highwater_protocol::message::share_fetch_request::{self, FetchPartition, FetchTopic, ForgottenTopic};
use highwater_protocol::message::share_fetch_response::{PartitionData, ShareFetchableTopicResponse};
use highwater_protocol::message::{
    ShareAcknowledgeRequest, ShareAcknowledgeResponse, ShareFetchRequest, ShareFetchResponse,
};
use highwater_protocol::queue::AcknowledgeType;
use tokio::time::Instant;
use uuid::Uuid;

use super::ShareRecord;
use super::acquired::Acquired;
use super::builder::ShareSettings;
use crate::backoff::Backoff;
use crate::cluster::Client;
use crate::connection::Connection;
use crate::error::{Error, Kind, Result};

/// The session epoch that opens a share session.
const OPEN: i32 = 0;
/// The session epoch that ends a share session.
const END: i32 = -1;
/// The first version of ShareAcknowledge that can renew record locks.
const RENEW_VERSION: i16 = 2;
/// How late a broker's response may be before the other leaders get its share of the poll's record limit.
const OVERDUE: Duration = Duration::from_secs(2);
/// The shortest time from one fetch without records to the next. Apache Kafka does not wait while it loads a queue.
const EMPTY_FETCH_INTERVAL: Duration = Duration::from_millis(10);

/// The acknowledgements of one partition, as offset ranges that do not overlap. Maps the first offset of each range to
/// its last offset and its acknowledgement type.
type Acknowledgements = BTreeMap<i64, (i64, AcknowledgeType)>;

#[derive(Debug)]
pub(super) struct ShareSession {
    connection: Option<Arc<Connection>>,
    /// The epoch of the next request.
    epoch: i32,
    /// The partitions that the broker has in this session.
    partitions: BTreeSet<PartitionId>,
    /// The locked records that wait for the application's acknowledgement.
    locks: BTreeMap<(PartitionId, i64), Lock>,
    unsent: BTreeMap<PartitionId, Acknowledgements>,
    in_flight: Option<InFlightRequest>,
    /// No fetch without acknowledgements begins before this time.
    not_before: Instant,
    backoff: Backoff,
}

#[derive(Clone, Copy, Debug)]
struct Lock {
    delivery_count: u16,
    /// When the lock ends. It is counted from the arrival of the response, so the broker's lock has ended by then.
    end: Instant,
}

#[derive(Debug)]
struct InFlightRequest {
    acknowledgements: BTreeMap<PartitionId, Acknowledgements>,
    /// The number of records that the request asks for.
    records: usize,
    sent_at: Instant,
    wait: Duration,
}

/// A request that is ready to be sent.
pub(super) struct ShareRequest {
    connection: Option<Arc<Connection>>,
    body: Body,
    /// The partitions of the share session.
    partitions: Vec<PartitionId>,
    /// How long the broker may hold back the response.
    wait: Duration,
}

enum Body {
    Fetch(ShareFetchRequest),
    Acknowledge(ShareAcknowledgeRequest),
}

/// A ShareFetch or ShareAcknowledge response. The latter is represented as a fetch without records.
#[derive(Debug)]
pub(super) struct Answer {
    connection: Arc<Connection>,
    pub(super) response: ShareFetchResponse,
    arrived_at: Instant,
}

impl ShareSession {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            connection: None,
            epoch: OPEN,
            partitions: BTreeSet::new(),
            locks: BTreeMap::new(),
            unsent: BTreeMap::new(),
            in_flight: None,
            not_before: now,
            backoff: Backoff::new(),
        }
    }

    pub(super) fn is_busy(&self) -> bool {
        self.in_flight.is_some()
    }

    pub(super) fn is_unused(&self) -> bool {
        !self.is_busy() && self.locks.is_empty() && self.unsent.is_empty()
    }

    pub(super) fn is_overdue(&self, now: Instant) -> bool {
        self.in_flight.as_ref().is_some_and(|request| now > request.sent_at + request.wait + OVERDUE)
    }

    pub(super) fn has_unanswered_acknowledgements(&self) -> bool {
        !self.unsent.is_empty() || self.in_flight.as_ref().is_some_and(|request| !request.acknowledgements.is_empty())
    }

    /// Returns how many records the request in flight has asked for, or 0 if there is no request or its response is
    /// overdue.
    pub(super) fn records_asked(&self, now: Instant) -> usize {
        if self.is_overdue(now) {
            return 0;
        }
        self.in_flight.as_ref().map_or(0, |request| request.records)
    }

    /// Returns when the lock of this delivery ends, if it still lasts.
    pub(super) fn lock_end(&self, record: &ShareRecord, now: Instant) -> Option<Instant> {
        let lock = self.locks.get(&(record.partition, record.offset))?;
        (lock.delivery_count == record.delivery_count && now < lock.end).then_some(lock.end)
    }

    /// Forgets expired locks, so that memory stays bounded if the application ignores records.
    pub(super) fn forget_ended_locks(&mut self, now: Instant) {
        if !self.is_busy() {
            self.locks.retain(|_, lock| now < lock.end);
        }
    }

    pub(super) fn add_locks(&mut self, partition: PartitionId, acquired: &Acquired, end: Instant) {
        for record in &acquired.records {
            self.locks.insert((partition, record.offset), Lock { delivery_count: record.delivery_count, end });
        }
        for (offsets, kind) in &acquired.without_record {
            self.unsent.entry(partition).or_default().insert(*offsets.start(), (*offsets.end(), *kind));
        }
    }

    /// Queues an acknowledgement if the record is still locked, and returns whether it is. Acknowledging a record
    /// without a lock would make the broker reject all other acknowledgements of its partition.
    pub(super) fn acknowledge(&mut self, record: &ShareRecord, kind: AcknowledgeType, now: Instant) -> bool {
        if self.lock_end(record, now).is_none() {
            return false;
        }
        if kind != AcknowledgeType::Renew {
            self.locks.remove(&(record.partition, record.offset));
        }
        self.unsent.entry(record.partition).or_default().insert(record.offset, (record.offset, kind));
        true
    }

    /// Returns whether a fetch of these partitions can start now, and carry all unsent acknowledgements. It cannot
    /// carry renewals, because it would then return no records, nor acknowledgements of another partition, because it
    /// would then fetch that partition too.
    pub(super) fn may_fetch(&self, wanted: &BTreeSet<PartitionId>, now: Instant) -> bool {
        let fits = !self.has_renewals() && self.unsent.keys().all(|partition| wanted.contains(partition));
        // Acknowledgements need a request anyway, and in an ordered queue they free the next records.
        let is_due = now >= self.not_before || !self.unsent.is_empty();
        fits && !self.is_busy() && !wanted.is_empty() && is_due
    }

    pub(super) fn fetch(
        &mut self,
        settings: &ShareSettings,
        wanted: BTreeSet<PartitionId>,
        records: usize,
        wait: Duration,
        now: Instant,
    ) -> ShareRequest {
        let acknowledgements = std::mem::take(&mut self.unsent);
        let named = wanted
            .iter()
            .filter(|partition| !self.partitions.contains(partition) || acknowledgements.contains_key(partition));
        let topics = by_topic(named, |partition| {
            let batches = acknowledgements.get(&partition).map(merged).unwrap_or_default().into_iter();
            let batches = batches.map(|(first_offset, last_offset, kind)| share_fetch_request::AcknowledgementBatch {
                first_offset,
                last_offset,
                acknowledge_types: vec![kind.number()],
            });
            FetchPartition { partition_index: partition.1, acknowledgement_batches: batches.collect() }
        });
        let forgotten = by_topic(self.partitions.difference(&wanted), |(_, partition)| partition);
        let max_records = i32::try_from(records).unwrap_or(i32::MAX);
        let request = ShareFetchRequest {
            group_id: Some(settings.group.clone()),
            member_id: Some(settings.member.clone()),
            share_session_epoch: self.epoch,
            max_wait_ms: i32::try_from(wait.as_micros().div_ceil(1000)).unwrap_or(i32::MAX),
            min_bytes: settings.min_bytes,
            max_bytes: settings.max_bytes,
            max_records,
            batch_size: max_records,
            share_acquire_mode: settings.mode as i8,
            is_renew_ack: false,
            topics: topics.map(|(topic_id, partitions)| FetchTopic { topic_id, partitions }).collect(),
            forgotten_topics_data: forgotten
                .map(|(topic_id, partitions)| ForgottenTopic { topic_id, partitions })
                .collect(),
        };

        self.partitions = wanted;
        self.in_flight = Some(InFlightRequest { acknowledgements, records, sent_at: now, wait });
        self.request(Body::Fetch(request), wait)
    }

    /// Returns a request with the unsent acknowledgements, if there are some and it can be sent.
    pub(super) fn send_acknowledgements(&mut self, settings: &ShareSettings) -> Option<ShareRequest> {
        (!self.is_busy() && !self.unsent.is_empty()).then(|| self.acknowledge_request(settings))
    }

    /// Returns the request that closes the share session, or `None` if the session is not open or has a request in
    /// flight.
    pub(super) fn end(&mut self, settings: &ShareSettings) -> Option<ShareRequest> {
        if self.is_busy() || self.epoch <= OPEN {
            return None;
        }
        self.epoch = END;
        Some(self.acknowledge_request(settings))
    }

    fn acknowledge_request(&mut self, settings: &ShareSettings) -> ShareRequest {
        let is_renew_ack = self.has_renewals();
        let acknowledgements = std::mem::take(&mut self.unsent);
        let topics = by_topic(acknowledgements.keys(), |partition| {
            let batches = merged(&acknowledgements[&partition]).into_iter();
            let batches =
                batches.map(|(first_offset, last_offset, kind)| share_acknowledge_request::AcknowledgementBatch {
                    first_offset,
                    last_offset,
                    acknowledge_types: vec![kind.number()],
                });
            AcknowledgePartition { partition_index: partition.1, acknowledgement_batches: batches.collect() }
        });
        let request = ShareAcknowledgeRequest {
            group_id: Some(settings.group.clone()),
            member_id: Some(settings.member.clone()),
            share_session_epoch: self.epoch,
            is_renew_ack,
            topics: topics.map(|(topic_id, partitions)| AcknowledgeTopic { topic_id, partitions }).collect(),
        };

        self.in_flight =
            Some(InFlightRequest { acknowledgements, records: 0, sent_at: Instant::now(), wait: Duration::ZERO });
        self.request(Body::Acknowledge(request), Duration::ZERO)
    }

    fn request(&self, body: Body, wait: Duration) -> ShareRequest {
        let partitions = self.partitions.iter().copied().collect();
        ShareRequest { connection: self.connection.clone(), body, partitions, wait }
    }

    fn has_renewals(&self) -> bool {
        self.unsent.values().flat_map(BTreeMap::values).any(|(_, kind)| *kind == AcknowledgeType::Renew)
    }

    /// Ends the request that is in flight. Returns error code and message of each partition that it acknowledged.
    pub(super) fn finish<'a>(&mut self, answer: &'a Answer) -> Vec<(PartitionId, i16, Option<&'a str>)> {
        let Some(request) = self.in_flight.take() else { return Vec::new() };
        self.connection = Some(Arc::clone(&answer.connection));
        self.backoff = Backoff::new();
        if self.epoch != END {
            self.epoch = self.epoch.checked_add(1).unwrap_or(1);
        }
        let mut answered: BTreeMap<PartitionId, &PartitionData> = BTreeMap::new();
        for topic in &answer.response.responses {
            answered.extend(topic.partitions.iter().map(|data| ((topic.topic_id, data.partition_index), data)));
        }
        if request.records > 0 && answered.values().all(|data| data.acquired_records.is_empty()) {
            self.not_before = request.sent_at + request.wait.min(EMPTY_FETCH_INTERVAL);
        }

        let mut results = Vec::new();
        for (partition, acknowledgements) in request.acknowledgements {
            let (code, message) = match answered.get(&partition) {
                Some(data) => (data.acknowledge_error_code, data.acknowledge_error_message.as_deref()),
                None => (ErrorCode::InvalidRecordState.number(), Some("the response lacks the partition")),
            };
            let has_renewals = acknowledgements.values().any(|(_, kind)| *kind == AcknowledgeType::Renew);
            let are_renewals_forbidden = has_renewals && forbids_renewals(code, message);
            for (offset, (last, kind)) in acknowledgements {
                match kind {
                    AcknowledgeType::Renew if code == 0 => {
                        self.locks.entry((partition, offset)).and_modify(|lock| lock.end = answer.lock_end());
                    }
                    // The lock lasts as long as before.
                    AcknowledgeType::Renew if are_renewals_forbidden => {}
                    AcknowledgeType::Renew => self.forget_lock(partition, offset),
                    // The broker has rejected the others of the partition only because of the renewal.
                    _ if are_renewals_forbidden => {
                        self.unsent.entry(partition).or_default().insert(offset, (last, kind));
                    }
                    _ => {}
                }
            }
            results.push((partition, code, message));
        }
        results
    }

    /// Forgets a record lock that the broker may have ended. Acknowledging it would make the partition's other
    /// acknowledgements fail.
    fn forget_lock(&mut self, partition: PartitionId, offset: i64) {
        self.locks.remove(&(partition, offset));
        if let Some(unsent) = self.unsent.get_mut(&partition) {
            unsent.remove(&offset);
            if unsent.is_empty() {
                self.unsent.remove(&partition);
            }
        }
    }

    /// Resets the session after a failure: drops its connection and its record locks, and starts a backoff. Returns the
    /// partitions whose acknowledgements are lost.
    pub(super) fn reset(&mut self) -> Vec<PartitionId> {
        let sent = self.in_flight.take().map(|request| request.acknowledgements).unwrap_or_default();
        let lost = sent.into_keys().chain(std::mem::take(&mut self.unsent).into_keys()).collect();
        self.connection = None;
        self.epoch = OPEN;
        self.partitions.clear();
        self.locks.clear();
        self.not_before = Instant::now() + self.backoff.next();
        lost
    }
}

impl ShareRequest {
    pub(super) async fn send(mut self, client: &Client, node: i32) -> Result<Answer> {
        let by_id = std::mem::take(&mut self.partitions).into_iter();
        let by_name = || by_id.filter_map(|(id, partition)| Some((client.cached_topic_name(id)?, partition))).collect();
        client.unless_leader_changes(node, self.wait, by_name, Box::pin(self.exchange(client, node))).await
    }

    async fn exchange(self, client: &Client, node: i32) -> Result<Answer> {
        let connection = match self.connection {
            Some(connection) => connection,
            None => Arc::new(client.new_connection(node).await?),
        };
        let mut body = self.body;
        if !connection.takes_records_back() {
            body.release_instead_of_giving_back();
        }

        let response = match body {
            Body::Fetch(request) => {
                let within = Some(self.wait + client.settings().request_timeout);
                connection.send_with_timeout(&request, connection.version(ApiKey::ShareFetch)?, within)?.await?
            }
            Body::Acknowledge(request) => {
                if request.is_renew_ack && connection.version(ApiKey::ShareAcknowledge)? < RENEW_VERSION {
                    return Err(Error::new(Kind::Protocol, format!("broker {node} is too old to renew locks")));
                }
                as_fetch_response(connection.call(&request).await?)
            }
        };
        Ok(Answer { connection, response, arrived_at: Instant::now() })
    }
}

impl Body {
    fn release_instead_of_giving_back(&mut self) {
        let mut types: Vec<&mut i8> = Vec::new();
        match self {
            Self::Fetch(request) => {
                let partitions = request.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
                let batches = partitions.flat_map(|partition| &mut partition.acknowledgement_batches);
                types.extend(batches.flat_map(|batch| &mut batch.acknowledge_types));
            }
            Self::Acknowledge(request) => {
                let partitions = request.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
                let batches = partitions.flat_map(|partition| &mut partition.acknowledgement_batches);
                types.extend(batches.flat_map(|batch| &mut batch.acknowledge_types));
            }
        }

        for kind in types {
            if *kind == AcknowledgeType::GiveBack.number() {
                *kind = AcknowledgeType::Release.number();
            }
        }
    }
}

impl Answer {
    /// Returns when the record locks that this response has granted or renewed will expire.
    pub(super) fn lock_end(&self) -> Instant {
        self.arrived_at + Duration::from_millis(self.response.acquisition_lock_timeout_ms.unsigned_abs().into())
    }
}

/// Returns whether an error means that the group does not allow lock renewals. An expired lock has the same error code,
/// so this checks the message: neither Highwater nor Apache Kafka mentions renewing for an expired lock.
fn forbids_renewals(code: i16, message: Option<&str>) -> bool {
    code == ErrorCode::InvalidRecordState.number() && message.is_some_and(|text| text.to_lowercase().contains("renew"))
}

fn as_fetch_response(response: ShareAcknowledgeResponse) -> ShareFetchResponse {
    let topics = response.responses.into_iter().map(|topic| {
        let partitions = topic.partitions.into_iter().map(|data| PartitionData {
            partition_index: data.partition_index,
            acknowledge_error_code: data.error_code,
            acknowledge_error_message: data.error_message,
            ..PartitionData::default()
        });
        ShareFetchableTopicResponse { topic_id: topic.topic_id, partitions: partitions.collect() }
    });
    ShareFetchResponse {
        error_code: response.error_code,
        error_message: response.error_message,
        acquisition_lock_timeout_ms: response.acquisition_lock_timeout_ms,
        responses: topics.collect(),
        ..ShareFetchResponse::default()
    }
}

fn by_topic<'a, T>(
    partitions: impl Iterator<Item = &'a PartitionId>,
    entry: impl Fn(PartitionId) -> T,
) -> std::collections::btree_map::IntoIter<Uuid, Vec<T>> {
    let mut topics: BTreeMap<Uuid, Vec<T>> = BTreeMap::new();
    for partition in partitions {
        topics.entry(partition.0).or_default().push(entry(*partition));
    }
    topics.into_iter()
}

/// Merges adjacent acknowledgement ranges of the same type. Returns the first offset, last offset and type of each.
fn merged(acknowledgements: &Acknowledgements) -> Vec<(i64, i64, AcknowledgeType)> {
    let mut ranges: Vec<(i64, i64, AcknowledgeType)> = Vec::new();
    for (first, (last, kind)) in acknowledgements {
        match ranges.last_mut() {
            Some((_, end, same)) if same == kind && end.checked_add(1) == Some(*first) => *end = *last,
            _ => ranges.push((*first, *last, *kind)),
        }
    }
    ranges
}

#[cfg(test)]
mod tests {
    use AcknowledgeType::{Accept, Gap};

    use super::*;

    #[test]
    fn an_offset_without_an_acknowledgement_is_in_no_range() {
        let noted = [(0, (0, Accept)), (1, (1, Accept)), (3, (3, Accept)), (4, (8, Gap)), (9, (9, Accept))];
        assert_eq!(merged(&noted.into()), [(0, 1, Accept), (3, 3, Accept), (4, 8, Gap), (9, 9, Accept)]);
    }
}
