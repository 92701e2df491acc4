//! The share consumer: a worker that takes records from a queue, and says of each whether it is done.
//!
//! It fetches only during [`ShareConsumer::poll`], because a record's lock runs from the moment that it is fetched. Only
//! the heartbeats have a task of their own. Invariant: a broker hears "accept" or "reject" of an offset only if the
//! application has said so, and "gap" only if the bytes that it sent show that the offset has no record.

mod acquired;
mod builder;
mod membership;
mod session;
mod worker;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::ShareFetchResponse;
use highwater_protocol::queue::AcknowledgeType;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};
use uuid::Uuid;

use self::builder::ShareSettings;
pub use self::builder::{AcquireMode, ShareConsumerBuilder};
use self::membership::ShareMembership;
use self::session::{Answer, ShareSession};
use crate::backoff::Backoff;
use crate::buffers::Buffers;
use crate::cluster::{Client, Needs, RETRY_BACKOFF};
use crate::denial::denied_name;
use crate::error::{Error, Kind, Result, check_code};
use crate::group::TopicPartition;
use crate::property::MAX_DURATION;
use crate::record::ConsumerRecord;
use crate::stall::Stall;

/// The longest wait of a fetch while several leaders share the poll's record limit, and the longest sleep of a poll.
const SHARED_FETCH_WAIT: Duration = Duration::from_millis(50);
/// How long a partition is left out after an error that will not pass by itself.
const ERROR_PAUSE: Duration = Duration::from_secs(1);
/// How long an error that was retried still counts as current. A persistent error recurs within this time, so an older
/// one is considered resolved.
const RETRY_TIME: Duration = Duration::from_secs(4);
/// Time limit for a refresh of the metadata. The next one asks another broker.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(5);
/// How long `close` waits for brokers beyond a fetch's maximum wait, once all acknowledgements are answered.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// A record that is locked for one consumer. It comes again unless that consumer accepts or rejects it in time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareRecord {
    /// The record.
    pub record: ConsumerRecord,
    /// How often the group has got this record, this time included.
    pub delivery_count: u16,
    /// The id of the broker that holds the record's lock.
    node: i32,
    partition: PartitionId,
    /// The locked offset. It is kept separately, because the application may change the one in `record`.
    offset: i64,
}

/// A member of a share group. Any number of them read one partition, and each record goes to one of them at a time.
///
/// Nothing is accepted implicitly. A record without an acknowledgement counts as released when its lock ends, or when
/// the consumer is closed or dropped. Acknowledgements are sent by the next [`poll`](Self::poll),
/// [`commit`](Self::commit) or [`close`](Self::close).
///
/// ```no_run
/// # use highwater_client::*;
/// # use std::time::Duration;
/// # async fn resize(photo: &ConsumerRecord) -> std::io::Result<()> { Ok(()) }
/// # async fn example(client: Client) -> Result<()> {
/// let mut consumer = client.share_consumer("thumbnails").topic("photos").build().await?;
/// loop {
///     for delivery in consumer.poll(10, Duration::from_secs(1)).await? {
///         match resize(&delivery.record).await {
///             Ok(()) => consumer.accept(&delivery),
///             Err(error) if error.kind() == std::io::ErrorKind::InvalidData => consumer.reject(&delivery),
///             Err(_) => consumer.release(&delivery),
///         }
///     }
/// }
/// # }
/// ```
#[derive(Debug)]
pub struct ShareConsumer {
    client: Client,
    settings: ShareSettings,
    membership: ShareMembership,
    /// The names of all topics that were assigned.
    names: BTreeMap<Uuid, Arc<str>>,
    /// The assigned partitions, by leader.
    routes: BTreeMap<i32, BTreeSet<PartitionId>>,
    /// Partitions that had an error, and until when they are left out.
    paused: BTreeMap<PartitionId, Instant>,
    refresh: Refresh,
    sessions: BTreeMap<i32, ShareSession>,
    /// The leader that was last asked for records.
    last_asked: i32,
    /// When records last arrived.
    last_arrival: Option<Instant>,
    /// The requests in flight: at most one for each session, and a metadata refresh.
    requests: JoinSet<EndedRequest>,
    /// Records that are locked and were not returned yet. No fetch begins while there are some.
    buffered: VecDeque<ShareRecord>,
    buffers: Buffers,
    /// The result of the acknowledgements since the last commit, by partition. A partition keeps its first error.
    results: BTreeMap<PartitionId, Result<()>>,
    /// An error for the next poll.
    error: Option<Error>,
    /// The last error that was only retried, and its time.
    last_retry: Option<(Instant, Error)>,
    /// An assigned partition whose leader is unknown.
    leaderless: Option<PartitionId>,
    fetch_stall: Stall,
}

/// The state of refreshing the metadata.
#[derive(Debug)]
struct Refresh {
    is_needed: bool,
    is_running: bool,
    not_before: Instant,
    backoff: Backoff,
}

/// A request that has ended.
#[derive(Debug)]
enum EndedRequest {
    Answered(i32, Box<Result<Answer>>),
    Refreshed,
}

impl ShareConsumer {
    fn new(client: Client, settings: ShareSettings, membership: ShareMembership) -> Self {
        let refresh =
            Refresh { is_needed: false, is_running: false, not_before: Instant::now(), backoff: Backoff::new() };
        Self {
            client,
            settings,
            membership,
            names: BTreeMap::new(),
            routes: BTreeMap::new(),
            paused: BTreeMap::new(),
            refresh,
            sessions: BTreeMap::new(),
            last_asked: -1,
            last_arrival: None,
            requests: JoinSet::new(),
            buffered: VecDeque::new(),
            buffers: Buffers::default(),
            results: BTreeMap::new(),
            error: None,
            last_retry: None,
            leaderless: None,
            fetch_stall: Stall::default(),
        }
    }

    /// Sends the acknowledgements so far, waits up to `wait` for records, and returns up to `limit` of them.
    ///
    /// The consumer handles lost brokers and new leaders by itself. After an error it can be polled again, unless
    /// [`is_ended`](Self::is_ended). No record is lost if you drop the future.
    pub async fn poll(&mut self, limit: usize, wait: Duration) -> Result<Vec<ShareRecord>> {
        let deadline = Instant::now() + wait.min(MAX_DURATION);
        let mut has_waited = false;
        loop {
            self.catch_up();
            let records = if self.error.is_none() { self.take_buffered(limit) } else { Vec::new() };
            let mut error = self.error.take();
            if error.is_none() && records.is_empty() {
                error = self.membership.failure();
            }

            let now = Instant::now();
            let is_over = error.is_some() || !records.is_empty() || limit == 0 || (has_waited && now >= deadline);
            if !is_over {
                self.start_refresh(now);
                self.check_progress(now);
                self.start_fetches(limit, deadline, now);
            }
            self.start_acknowledgements();
            if is_over {
                return error.map_or(Ok(records), Err);
            }

            // Pauses and overdue fetches end without an event.
            tokio::select! {
                Some(event) = self.requests.join_next() => self.handle(event),
                () = self.membership.changed() => self.route(),
                () = sleep_until(deadline.min(now + SHARED_FETCH_WAIT)) => {}
            }
            has_waited = true;
        }
    }

    /// Says that a record is done.
    pub fn accept(&mut self, record: &ShareRecord) {
        self.acknowledge(record, AcknowledgeType::Accept);
    }

    /// Says that an attempt has failed. The record comes again after the group's back-off. After the group's last
    /// attempt, this is the same as [`reject`](Self::reject).
    pub fn release(&mut self, record: &ShareRecord) {
        self.acknowledge(record, AcknowledgeType::Release);
    }

    /// Gives back a record that was not attempted. It is available at once, and keeps its attempts. With Apache Kafka,
    /// this is the same as [`release`](Self::release).
    pub fn give_back(&mut self, record: &ShareRecord) {
        self.acknowledge(record, AcknowledgeType::GiveBack);
    }

    /// Says that no attempt will succeed. The record becomes a dead letter.
    pub fn reject(&mut self, record: &ShareRecord) {
        self.acknowledge(record, AcknowledgeType::Reject);
    }

    /// Asks for a new lock of the full duration. The record still needs another acknowledgement. If the renewal fails, the
    /// lock counts as ended, unless the group only forbids renewals.
    pub fn renew(&mut self, record: &ShareRecord) {
        self.acknowledge(record, AcknowledgeType::Renew);
    }

    /// Returns how long the lock of a record will last; `None` if it has ended, or if the record is acknowledged.
    ///
    /// ```no_run
    /// # use std::time::Duration;
    /// # fn example(mut consumer: highwater_client::ShareConsumer, delivery: highwater_client::ShareRecord) {
    /// if consumer.lock_time_left(&delivery).is_some_and(|left| left < Duration::from_secs(10)) {
    ///     consumer.renew(&delivery);
    /// }
    /// # }
    /// ```
    pub fn lock_time_left(&self, record: &ShareRecord) -> Option<Duration> {
        let now = Instant::now();
        Some(self.sessions.get(&record.node)?.lock_end(record, now)? - now)
    }

    /// Sends the acknowledgements so far and waits until the brokers have stored them.
    ///
    /// Returns a result for each partition that had acknowledgements since the last commit, also if a poll has sent them.
    /// After an error, some of these records may be delivered again: their locks had ended, or the leader has changed.
    ///
    /// ```no_run
    /// # async fn example(mut consumer: highwater_client::ShareConsumer) {
    /// for (partition, result) in consumer.commit().await {
    ///     if let Err(error) = result {
    ///         eprintln!("records of {}-{} may come again: {error}", partition.topic, partition.partition);
    ///     }
    /// }
    /// # }
    /// ```
    pub async fn commit(&mut self) -> BTreeMap<TopicPartition, Result<()>> {
        self.catch_up();
        loop {
            self.start_acknowledgements();
            if !self.sessions.values().any(ShareSession::has_unanswered_acknowledgements) {
                break;
            }
            let Some(event) = self.requests.join_next().await else { break };
            self.handle(event);
        }

        let mut results = BTreeMap::new();
        for (partition, result) in std::mem::take(&mut self.results) {
            // A topic that was created again has the same name.
            keep_first_error(&mut results, TopicPartition::new(&*self.name(partition), partition.1), result);
        }
        results
    }

    /// Like [`commit`](Self::commit), with one result: the first error of any partition.
    pub async fn commit_checked(&mut self) -> Result<()> {
        self.commit().await.into_values().collect()
    }

    /// Replaces the topics that this consumer reads. Records that it has can still be acknowledged.
    pub fn subscribe(&mut self, topics: impl IntoIterator<Item = impl Into<String>>) -> Result<()> {
        self.membership.subscribe(builder::checked_topics(topics.into_iter().map(Into::into).collect())?);
        self.route();
        Ok(())
    }

    /// Returns the partitions that this consumer fetches from. Other members may have them, too.
    pub fn assignment(&self) -> Vec<TopicPartition> {
        let mut assigned = Vec::new();
        for partition in self.routes.values().flatten() {
            assigned.push(TopicPartition::new(&*self.name(*partition), partition.1));
        }
        assigned.sort();
        assigned
    }

    /// Returns whether the group has rejected this consumer. Each poll then fails with the reason.
    pub fn is_ended(&self) -> bool {
        self.membership.failure().is_some()
    }

    /// Commits, releases the polled records without an acknowledgement, and leaves the group. Returns the first error
    /// of the commit. Records that no poll has returned keep their attempts.
    pub async fn close(mut self) -> Result<()> {
        let committed = self.commit_checked().await;
        // Without an answer, the end of the connection ends the session, and the session timeout the membership.
        let _late = timeout(self.settings.fetch_wait + CLOSE_TIMEOUT, self.end_sessions()).await;
        if let Ok(Err(error)) = timeout(CLOSE_TIMEOUT, self.membership.leave()).await {
            tracing::debug!(%error, "failed to leave the share group");
        }
        committed
    }

    /// Closes all share sessions, and gives back the buffered records. It waits for fetches in flight first, because
    /// they might otherwise lock records after their session has ended.
    async fn end_sessions(&mut self) {
        loop {
            for record in self.take_buffered(usize::MAX) {
                self.give_back(&record);
            }
            for (node, session) in &mut self.sessions {
                if let Some(request) = session.end(&self.settings) {
                    spawn_request(&mut self.requests, &self.client, *node, request);
                }
            }
            if !self.sessions.values().any(ShareSession::is_busy) {
                return;
            }
            let Some(event) = self.requests.join_next().await else { return };
            self.handle(event);
        }
    }

    fn acknowledge(&mut self, record: &ShareRecord, kind: AcknowledgeType) {
        let session = self.sessions.get_mut(&record.node);
        if session.is_some_and(|session| session.acknowledge(record, kind, Instant::now())) {
            return;
        }
        let ConsumerRecord { topic, partition, .. } = &record.record;
        let message = format!(
            "offset {} of {topic}-{partition} is not locked for this consumer: the lock has ended, the leader has changed, \
             or the record was acknowledged before",
            record.offset
        );
        self.note_result(record.partition, Err(Error::new(Kind::Lost, message)));
    }

    fn note_result(&mut self, partition: PartitionId, result: Result<()>) {
        if let Err(error) = &result {
            tracing::debug!(%error, "an acknowledgement failed");
        }
        keep_first_error(&mut self.results, partition, result);
    }

    fn name(&self, (topic, _): PartitionId) -> Arc<str> {
        self.names.get(&topic).map_or_else(|| topic.to_string().into(), Arc::clone)
    }

    /// Processes the responses and assignment changes that arrived while the application was not polling, and records
    /// the time of this poll.
    fn catch_up(&mut self) {
        self.membership.note_poll();
        while let Some(event) = self.requests.try_join_next() {
            self.handle(event);
        }
        if self.membership.has_changed() {
            self.route();
        }
    }

    /// Returns buffered records, without those whose locks have ended: another consumer may have them by now.
    fn take_buffered(&mut self, limit: usize) -> Vec<ShareRecord> {
        let mut records = Vec::new();
        let now = Instant::now();
        while records.len() < limit
            && let Some(record) = self.buffered.pop_front()
        {
            if self.sessions.get(&record.node).is_some_and(|session| session.lock_end(&record, now).is_some()) {
                records.push(record);
            }
        }
        records
    }

    /// Finds the leader of each assigned partition in the metadata that the client has.
    fn route(&mut self) {
        let topics = self.membership.topics();
        let ids: BTreeMap<Uuid, &String> =
            topics.iter().map(|name| (self.client.cached_topic_id(name), name)).collect();
        self.routes.clear();
        self.leaderless = None;
        for (topic, partition) in self.membership.assignment() {
            let found = ids.get(&topic).and_then(|name| Some((name, self.client.leader(name, partition)?)));
            let Some((name, (leader, _))) = found else {
                self.leaderless = Some((topic, partition));
                self.refresh.is_needed = true;
                continue;
            };
            self.names.entry(topic).or_insert_with(|| name.as_str().into());
            self.routes.entry(leader).or_default().insert((topic, partition));
        }
    }

    fn check_progress(&self, now: Instant) {
        let Some(obstacle) = self.obstacle(now) else { return self.fetch_stall.end() };
        let reason = format!("cannot fetch for share group {}: {obstacle}", self.settings.group);
        self.fetch_stall.note(&self.client, now, reason);
    }

    /// Returns why the consumer cannot fetch from some of its partitions.
    fn obstacle(&self, now: Instant) -> Option<String> {
        if let Some((failed_at, error)) = &self.last_retry
            && now < *failed_at + RETRY_TIME
        {
            return Some(error.to_string());
        }
        if let Some(partition) = self.leaderless {
            return Some(format!("{}-{} has no leader", self.name(partition), partition.1));
        }
        let (node, _) = self.sessions.iter().find(|(_, session)| session.is_overdue(now))?;
        Some(format!("broker {node} has not responded"))
    }

    fn start_refresh(&mut self, now: Instant) {
        let refresh = &mut self.refresh;
        refresh.is_needed |= self.sessions.values().any(|session| session.is_overdue(now));
        if !refresh.is_needed || refresh.is_running || now < refresh.not_before {
            return;
        }
        if now > refresh.not_before + ERROR_PAUSE {
            refresh.backoff = Backoff::new();
        }
        refresh.is_needed = false;
        refresh.is_running = true;
        refresh.not_before = now + refresh.backoff.next();

        let client = self.client.clone();
        let topics = self.membership.topics();
        self.requests.spawn(async move {
            let names: Vec<&str> = topics.iter().map(String::as_str).collect();
            if let Ok(Err(error)) = timeout(REFRESH_TIMEOUT, client.refresh_metadata(Some(&names), false)).await {
                tracing::debug!(%error, "failed to refresh the metadata");
            }
            EndedRequest::Refreshed
        });
    }

    /// Asks the leaders for records. With [`AcquireMode::RecordLimit`] they divide the limit, and are asked round-robin
    /// if it is small.
    fn start_fetches(&mut self, limit: usize, deadline: Instant, now: Instant) {
        self.paused.retain(|_, until| now < *until);
        self.sessions.retain(|node, session| {
            session.forget_ended_locks(now);
            self.routes.contains_key(node) || !session.is_unused()
        });
        let mut ready = Vec::new();
        for (node, partitions) in &self.routes {
            let mut unpaused = partitions.clone();
            unpaused.retain(|partition| !self.paused.contains_key(partition));
            let session = self.sessions.entry(*node).or_insert_with(|| ShareSession::new(now));
            if session.may_fetch(&unpaused, now) {
                ready.push((*node, unpaused));
            }
        }
        // The leaders after the one that was asked last come first.
        ready.sort_by_key(|(node, _)| *node <= self.last_asked);

        let is_divided = self.settings.mode == AcquireMode::RecordLimit && self.routes.len() > 1;
        let is_flowing = self.last_arrival.is_some_and(|at| now < at + self.settings.fetch_wait);
        let mut wait = self.settings.fetch_wait.min(deadline.saturating_duration_since(now));
        if is_divided && (is_flowing || limit < self.routes.len()) {
            wait = wait.min(SHARED_FETCH_WAIT);
        }
        let asked: usize = self.sessions.values().map(|session| session.records_asked(now)).sum();
        let mut records_left =
            if self.settings.mode == AcquireMode::RecordLimit { limit.saturating_sub(asked) } else { usize::MAX };
        let part = if is_divided { limit.div_ceil(self.routes.len()) } else { limit };
        for (node, partitions) in ready {
            let records = part.min(records_left);
            if records == 0 {
                break;
            }
            let Some(session) = self.sessions.get_mut(&node) else { break };

            let request = session.fetch(&self.settings, partitions, records, wait, now);
            spawn_request(&mut self.requests, &self.client, node, request);
            records_left -= records;
            self.last_asked = node;
        }
    }

    /// Starts ShareAcknowledge requests for the acknowledgements that were not piggybacked on a fetch.
    fn start_acknowledgements(&mut self) {
        for (node, session) in &mut self.sessions {
            if let Some(request) = session.send_acknowledgements(&self.settings) {
                spawn_request(&mut self.requests, &self.client, *node, request);
            }
        }
    }

    fn handle(&mut self, event: std::result::Result<EndedRequest, tokio::task::JoinError>) {
        match event {
            Ok(EndedRequest::Answered(node, answer)) => self.handle_answer(node, *answer),
            Ok(EndedRequest::Refreshed) => {
                self.refresh.is_running = false;
                self.route();
            }
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            Err(_) => self.error = Some(Error::new(Kind::Closed, "the runtime is shutting down")),
        }
    }

    fn handle_answer(&mut self, node: i32, answer: Result<Answer>) {
        let Some(session) = self.sessions.get_mut(&node) else { return };
        let answer = answer.and_then(|answer| {
            let ShareFetchResponse { error_code, error_message, .. } = &answer.response;
            let group = &self.settings.group;
            let checked = check_code(
                *error_code,
                || format!("calling broker {node} for share group {group}"),
                error_message.as_deref(),
            );
            checked.needs(&self.client, Operation::Read, group)?;
            Ok(answer)
        });
        let answer = match answer {
            Ok(answer) => answer,
            Err(error) => {
                for partition in session.reset() {
                    self.note_result(partition, Err(error.clone()));
                }
                self.refresh.is_needed = true;
                self.report(error);
                return;
            }
        };

        for (partition, code, message) in session.finish(&answer) {
            let result = self.check("acknowledging records of", partition, code, message);
            self.note_result(partition, result);
        }
        let lock_end = answer.lock_end();
        for topic in answer.response.responses {
            for data in topic.partitions {
                let partition = (topic.topic_id, data.partition_index);
                match self.check("fetching from", partition, data.error_code, data.error_message.as_deref()) {
                    Ok(()) if data.acquired_records.is_empty() => {}
                    Ok(()) => {
                        let name = self.name(partition);
                        let limit = self.settings.max_decompressed_bytes;
                        let acquired = acquired::decode(node, partition, &name, data, limit, &mut self.buffers);
                        self.buffer(node, partition, acquired, lock_end);
                    }
                    Err(error) => self.pause(partition, error),
                }
            }
        }
    }

    fn check(&self, action: &str, partition: PartitionId, code: i16, message: Option<&str>) -> Result<()> {
        if code == 0 {
            return Ok(());
        }
        let group = &self.settings.group;
        let topic = self.name(partition);
        let checked = check_code(code, || format!("{action} {topic}-{} in share group {group}", partition.1), message);
        checked.needs(&self.client, Operation::Read, denied_name(code, group, &topic))
    }

    fn buffer(&mut self, node: i32, partition: PartitionId, acquired: acquired::Acquired, lock_end: Instant) {
        if let Some(session) = self.sessions.get_mut(&node) {
            session.add_locks(partition, &acquired, lock_end);
        }
        self.buffered.extend(acquired.records);
        self.last_arrival = Some(Instant::now());
        if let Some(error) = acquired.error {
            self.pause(partition, error);
        }
    }

    fn pause(&mut self, partition: PartitionId, error: Error) {
        self.refresh.is_needed |= may_pass(&error);
        self.paused.insert(partition, Instant::now() + if may_pass(&error) { RETRY_BACKOFF } else { ERROR_PAUSE });
        self.report(error);
    }

    /// Stores an error for the next poll to return, unless a retry may help.
    fn report(&mut self, error: Error) {
        if may_pass(&error) {
            tracing::debug!(%error, "retrying a share fetch after an error");
            self.last_retry = Some((Instant::now(), error));
        } else {
            self.error.get_or_insert(error);
        }
    }
}

/// Internal methods of [`ShareConsumer`] that release buffered records.
pub trait ShareConsumerExt {
    /// Gives back the records that a fetch has locked since the last poll. Their locks might end before the next one.
    /// For the command line; not a stable API.
    fn give_back_buffered(&mut self);
}

impl ShareConsumerExt for ShareConsumer {
    fn give_back_buffered(&mut self) {
        self.catch_up();
        for record in self.take_buffered(usize::MAX) {
            self.give_back(&record);
        }
    }
}

fn spawn_request(requests: &mut JoinSet<EndedRequest>, client: &Client, node: i32, request: session::ShareRequest) {
    let client = client.clone();
    requests.spawn(async move { EndedRequest::Answered(node, Box::new(request.send(&client, node).await)) });
}

fn may_pass(error: &Error) -> bool {
    error.is_retriable() || error.code() == Some(ErrorCode::UnknownTopicId)
}

fn keep_first_error<K: Ord>(results: &mut BTreeMap<K, Result<()>>, key: K, result: Result<()>) {
    let kept = results.entry(key).or_insert(Ok(()));
    if kept.is_ok() {
        *kept = result;
    }
}
