//! The background task of a consumer. It sends one fetch at a time to each broker, and pauses while the buffer is full.

mod decode;

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchRequest, FetchTopic};
use highwater_protocol::message::fetch_response::{FetchResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Instant;
use uuid::Uuid;

use self::decode::{Undecoded, decode_records};
use super::aborted::AbortedTransactions;
use super::{Fetch, Isolation, StartFrom};
use crate::admin::Admin;
use crate::backoff::Backoff;
use crate::buffers::Buffers;
use crate::cluster::{Broker, Client, Needs, RETRY_BACKOFF};
use crate::connection::Connection;
use crate::error::{Error, Result, describe_cause};
use crate::fetched::batch::ConsumerBatch;
use crate::fetched::partitions::{ConsumerEvent, FetchedRecords, PartitionState, Shared};
use crate::property::MAX_DURATION;

/// First version of Fetch with `last_fetched_epoch`.
const LAST_FETCHED_EPOCH_VERSION: i16 = 12;
/// How long a fetch waits while it omits a partition whose worker is busy, because that partition's next fetch has to
/// wait for this one.
const SHORT_WAIT: Duration = Duration::from_millis(50);
/// How often to look for partitions whose fetches do not succeed.
const STALL_CHECK: Duration = Duration::from_secs(1);

/// A topic and the broker that leads some of its partitions.
type TopicOnBroker = (Arc<str>, i32);

/// A partition's part of a fetch request.
#[derive(Clone, Debug)]
struct PartitionFetch {
    slot: usize,
    topic: Arc<str>,
    id: Uuid,
    partition: i32,
    position: i64,
    /// The leader epoch of the record before the fetch position.
    leader_epoch: i32,
    position_version: u64,
    /// The position belongs to an earlier topic of the same name.
    is_recreated: bool,
    last_served: u64,
}

impl PartitionFetch {
    fn new(slot: usize, state: &PartitionState, id: Uuid) -> Self {
        Self {
            slot,
            topic: Arc::clone(&state.topic),
            id,
            partition: state.partition,
            position: state.position,
            leader_epoch: state.position_epoch,
            position_version: state.position_version,
            is_recreated: !state.topic_id.is_nil() && state.topic_id != id,
            last_served: state.last_served,
        }
    }
}

enum FetcherEvent {
    Fetched {
        leader: i32,
        connection: Option<Box<Connection>>,
        requested: Vec<PartitionFetch>,
        response: Result<FetchResponse>,
    },
    Refreshed {
        has_failed: bool,
    },
    /// The new offset of a partition whose position does not exist.
    ResetOffset {
        requested: PartitionFetch,
        offset: Result<i64>,
    },
    /// The start offsets of partitions that share topic and leader.
    StartOffsets {
        requested: Vec<PartitionFetch>,
        offsets: Result<Vec<i64>>,
    },
}

pub(crate) struct Fetcher {
    client: Client,
    shared: Arc<Shared>,
    fetch: Fetch,
    isolation: Isolation,
    events: mpsc::UnboundedSender<ConsumerEvent>,
    tasks: JoinSet<FetcherEvent>,
    fetching_from: BTreeSet<i32>,
    /// The fetcher's own connection to each leader. They are not shared with the client, because a broker delays fetch
    /// responses, which would block all later requests on the connection.
    connections: HashMap<i32, Connection>,
    stale_topics: BTreeSet<String>,
    is_refreshing: bool,
    /// The retry backoff. It grows only while metadata is unavailable too, so that it does not delay a change of
    /// leader.
    backoff: Backoff,
    /// Batches that wait for space in the buffer before they are decompressed. Their partitions count as fetching.
    undecoded: VecDeque<Undecoded>,
    /// Reusable buffers for decompressed batches.
    buffers: Buffers,
    /// Counts how often any partition has got records, to order the partitions round-robin.
    served_count: u64,
}

impl Fetcher {
    pub(crate) fn new(
        client: Client,
        shared: Arc<Shared>,
        fetch: Fetch,
        isolation: Isolation,
        events: mpsc::UnboundedSender<ConsumerEvent>,
    ) -> Self {
        Self {
            client,
            shared,
            fetch,
            isolation,
            events,
            tasks: JoinSet::new(),
            fetching_from: BTreeSet::new(),
            connections: HashMap::new(),
            stale_topics: BTreeSet::new(),
            is_refreshing: false,
            backoff: Backoff::new(),
            undecoded: VecDeque::new(),
            buffers: Buffers::default(),
            served_count: 0,
        }
    }

    /// Fetches until the consumer is dropped.
    pub(crate) async fn run(mut self) {
        let mut next_check = Instant::now() + STALL_CHECK;
        loop {
            while self.free_bytes() > 0
                && let Some(part) = self.undecoded.pop_front()
            {
                self.buffer_records(part);
            }
            let now = Instant::now();
            if next_check <= now {
                next_check = now + STALL_CHECK;
                self.shared.fetch_stall.note_longest(&self.client, self.longest_wait());
            }
            let next_try = self.start_fetches(now).min(next_check);
            tokio::select! {
                () = self.events.closed() => return,
                () = self.shared.wake.notified() => {}
                Some(done) = self.tasks.join_next() => {
                    if let Ok(event) = done {
                        self.handle(event);
                    }
                }
                () = tokio::time::sleep_until(next_try) => {}
            }
        }
    }

    /// Returns the time since which the longest-waiting partition has been overdue for a successful fetch, and a
    /// message with the reason.
    fn longest_wait(&self) -> Option<(Instant, String)> {
        let partitions = self.shared.partitions.lock();
        let waits = partitions.iter().filter_map(|state| Some((state.waiting_since?, state)));
        let (since, state) = waits.min_by_key(|(since, _)| *since)?;
        let reason = format!("cannot fetch {}: {}", state.name(), describe_cause(state.last_error.as_ref()));
        Some((since + self.fetch.max_wait.min(MAX_DURATION), reason))
    }

    /// Returns the free bytes of the buffer.
    fn free_bytes(&self) -> usize {
        self.fetch.max_buffered_bytes.saturating_sub(self.shared.buffered.load(Ordering::Acquire))
    }

    /// Sends a fetch to every broker that has none in flight. Returns the time of the next retry.
    fn start_fetches(&mut self, now: Instant) -> Instant {
        let mut next_try = self.buffers.expire(now).unwrap_or(now + Duration::from_secs(3600));
        let mut fetches: BTreeMap<i32, Vec<PartitionFetch>> = BTreeMap::new();
        let mut lookups: BTreeMap<TopicOnBroker, Vec<(PartitionFetch, StartFrom)>> = BTreeMap::new();
        let is_full = self.free_bytes() == 0 || !self.undecoded.is_empty();
        let mut partitions = self.shared.partitions.lock();
        for (at, state) in partitions.iter_mut().enumerate() {
            if let Some(moment) = state.retry_at.filter(|moment| *moment > now) {
                next_try = next_try.min(moment);
                continue;
            }
            let waits_for_seek = state.position < 0 && state.start.is_none();
            if is_full || state.is_paused || state.is_saturated || !state.is_active || waits_for_seek {
                state.waiting_since = None;
                continue;
            }
            state.waiting_since.get_or_insert(now);
            if state.is_fetching {
                continue;
            }
            let Some((leader, _)) = self.client.leader(&state.topic, state.partition) else {
                self.stale_topics.insert(state.topic.to_string());
                next_try = next_try.min(now + RETRY_BACKOFF);
                continue;
            };
            if state.position < 0
                && let Some(start) = state.start
            {
                state.is_fetching = true;
                let key = (Arc::clone(&state.topic), leader);
                lookups.entry(key).or_default().push((PartitionFetch::new(at, state, Uuid::nil()), start));
                continue;
            }
            if self.fetching_from.contains(&leader) {
                continue;
            }
            state.is_fetching = true;
            let id = self.client.cached_topic_id(&state.topic);
            fetches.entry(leader).or_default().push(PartitionFetch::new(at, state, id));
        }
        let mut fetch = self.fetch;
        if !fetches.is_empty() && partitions.iter().any(|state| state.is_saturated) {
            fetch.max_wait = fetch.max_wait.min(SHORT_WAIT);
        }
        drop(partitions);
        for (leader, requested) in fetches {
            self.fetch_from(leader, requested, fetch);
        }
        lookups.into_values().for_each(|wanted| self.look_up_start_offsets(wanted));
        self.refresh_stale_topics();
        next_try
    }

    fn look_up_start_offsets(&mut self, wanted: Vec<(PartitionFetch, StartFrom)>) {
        let admin = self.client.admin().isolation(self.isolation);
        self.tasks.spawn(async move {
            let starts: Vec<_> = wanted
                .iter()
                .map(|(requested, start)| (requested.topic.to_string(), requested.partition, *start))
                .collect();
            let offsets = admin.start_offsets(&starts).await;
            FetcherEvent::StartOffsets {
                requested: wanted.into_iter().map(|(requested, _)| requested).collect(),
                offsets,
            }
        });
    }

    fn set_start_offsets(&mut self, requested: Vec<PartitionFetch>, offsets: Result<Vec<i64>>) {
        match offsets {
            Ok(offsets) => {
                for (partition, offset) in requested.iter().zip(offsets) {
                    // Commits include this position, so the next owner starts here and not at what is the end by then.
                    self.finish_fetch(partition, |state| state.seek(offset));
                }
            }
            Err(error) => requested.iter().for_each(|partition| self.handle_error(partition, error.clone())),
        }
    }

    fn fetch_from(&mut self, leader: i32, mut requested: Vec<PartitionFetch>, fetch: Fetch) {
        // A broker fills its response in this order, and exceeds a limit only for the first partition with records (KIP-74).
        requested.sort_by_key(|partition| partition.last_served);
        self.fetching_from.insert(leader);
        let client = self.client.clone();
        let isolation = self.isolation;
        let open = self.connections.remove(&leader).filter(|connection| client.is_current(connection));
        self.tasks.spawn(async move {
            let exchange = async {
                let connection = match open {
                    Some(open) => open,
                    None => client.new_connection(leader).await?,
                };
                let response = send_fetch(&client, &connection, &requested, &fetch, isolation).await?;
                Ok((Box::new(connection), response))
            };
            let partitions = || requested.iter().map(|part| (part.topic.to_string(), part.partition)).collect();
            let (connection, response) =
                match client.unless_leader_changes(leader, fetch.max_wait, partitions, Box::pin(exchange)).await {
                    Ok((connection, response)) => (Some(connection), Ok(response)),
                    Err(error) => (None, Err(error)),
                };
            FetcherEvent::Fetched { leader, connection, requested, response }
        });
    }

    fn handle(&mut self, event: FetcherEvent) {
        match event {
            FetcherEvent::Fetched { leader, connection, requested, response } => {
                self.fetching_from.remove(&leader);
                self.connections.extend(connection.map(|connection| (leader, *connection)));
                self.handle_response(leader, requested, response);
            }
            FetcherEvent::Refreshed { has_failed } => {
                self.is_refreshing = false;
                if has_failed {
                    self.backoff.grow();
                } else {
                    self.backoff = Backoff::new();
                }
            }
            FetcherEvent::ResetOffset { requested, offset } => self.reset(&requested, offset),
            FetcherEvent::StartOffsets { requested, offsets } => self.set_start_offsets(requested, offsets),
        }
    }

    fn handle_response(&mut self, leader: i32, requested: Vec<PartitionFetch>, response: Result<FetchResponse>) {
        let whole = response.and_then(|response| {
            self.client.hooks().throttled(leader, response.throttle_time_ms);
            crate::error::check_code(response.error_code, || "fetching".to_owned(), None)?;
            Ok(response)
        });
        let (brokers, mut found) = match whole {
            Ok(response) => {
                self.backoff = Backoff::new();
                let brokers: Vec<Broker> = response.node_endpoints.iter().map(broker).collect();
                (brokers, by_partition(response))
            }
            Err(error) => {
                tracing::debug!(%error, "fetch failed");
                for partition in requested {
                    self.handle_error(&partition, error.clone());
                }
                return;
            }
        };

        for partition in requested {
            let by_name = (partition.topic.to_string(), partition.partition);
            let data =
                found.remove(&by_name).or_else(|| found.remove(&(partition.id.to_string(), partition.partition)));
            let Some(data) = data else {
                self.finish_fetch(&partition, |_| ());
                continue;
            };

            if data.error_code == ErrorCode::NotLeaderOrFollower.number() && data.current_leader.leader_id == leader {
                // A broker that sends us to itself is another one, which has its address.
                self.connections.remove(&leader);
            }
            if data.error_code != 0 && self.has_new_leader(&partition, leader, &data.current_leader, &brokers) {
                self.finish_fetch(&partition, |_| ());
            } else {
                self.handle_partition(&partition, data);
            }
        }
    }

    /// Returns whether the client knows a newer leader or leader epoch than the rejected fetch used, after applying the
    /// leader that the response names. If so, the fetch is retried without a backoff.
    fn has_new_leader(
        &self,
        requested: &PartitionFetch,
        from: i32,
        named: &LeaderIdAndEpoch,
        brokers: &[Broker],
    ) -> bool {
        let partition = (&*requested.topic, requested.id, requested.partition);
        self.client.update_leader(partition, (named.leader_id, named.leader_epoch), brokers)
            || self.client.leader(&requested.topic, requested.partition).is_some_and(|(known, _)| known != from)
    }

    fn handle_partition(&mut self, requested: &PartitionFetch, data: PartitionData) {
        let code = ErrorCode::from_number(data.error_code);
        match code {
            // Only a response to the new id proves it: the metadata may have been old.
            ErrorCode::None | ErrorCode::OffsetOutOfRange if requested.is_recreated => {
                self.handle_recreated_topic(requested)
            }
            ErrorCode::None if data.diverging_epoch.end_offset >= 0 => {
                self.handle_truncation(requested, data.diverging_epoch.end_offset);
            }
            ErrorCode::None => self.handle_records(requested, data),
            ErrorCode::OffsetOutOfRange => self.handle_out_of_range(requested),
            code => {
                let what = format!("fetching {}-{}", requested.topic, requested.partition);
                let error = Error::broker(code, &what, None).needs(&self.client, Operation::Read, &requested.topic);
                self.handle_error(requested, error);
            }
        }
    }

    fn handle_records(&mut self, requested: &PartitionFetch, data: PartitionData) {
        let set = data.records.as_ref().and_then(|records| records.bytes()).cloned().unwrap_or_default();
        let (end, aborted) = match self.isolation {
            Isolation::ReadUncommitted => (data.high_watermark, Vec::new()),
            Isolation::ReadCommitted => (data.last_stable_offset, data.aborted_transactions.unwrap_or_default()),
        };
        let aborted = AbortedTransactions::new(aborted);
        self.buffer_records(Undecoded { requested: requested.clone(), set, aborted, end });
    }

    /// Passes batches to the consumer until the buffer is full, and keeps the others for later.
    fn buffer_records(&mut self, mut part: Undecoded) {
        let set_bytes = part.set.len();
        let free_bytes = self.free_bytes();
        let decoded = decode_records(&mut part, free_bytes, self.fetch.max_decompressed_bytes, &mut self.buffers);
        let requested = &part.requested;
        let wire_bytes = set_bytes - part.set.len();
        let has_more = !part.set.is_empty();
        let (batches, next, leader_epoch) = match decoded {
            Ok(decoded) => decoded,
            Err(error) => {
                self.handle_error(requested, error);
                return;
            }
        };
        self.served_count += 1;
        let is_current = self.finish_fetch(requested, |state| {
            if next > requested.position {
                state.last_served = self.served_count;
            }
            state.end = Some(part.end);
            state.is_fetching = has_more;
            state.position = next;
            state.position_epoch = leader_epoch;
            state.topic_id = requested.id;
            state.reported_error = None;
            state.waiting_since = None;
            state.last_error = None;
        });
        if is_current && next > requested.position {
            self.client
                .hooks()
                .call(|hooks| batches.iter().for_each(|batch| hooks.on_batch_fetched(&batch.transferred())));
            let bytes = batches.iter().map(ConsumerBatch::memory_bytes).sum::<usize>().max(wire_bytes);
            // Count the bytes before the consumer gets them, because it subtracts them.
            self.shared.buffered.fetch_add(bytes, Ordering::AcqRel);
            let slot = requested.slot;
            let position_version = requested.position_version;
            let records = FetchedRecords { slot, position_version, next_offset: next, leader_epoch, bytes, batches };
            self.report(ConsumerEvent::Records(records));
        }
        if is_current && has_more {
            part.requested.position = next;
            part.requested.leader_epoch = leader_epoch;
            self.undecoded.push_back(part);
        }
    }

    /// Resets the position in a topic that was deleted and recreated, where the old offsets and epochs are invalid.
    /// Reports the reset to the application as an error.
    fn handle_recreated_topic(&mut self, requested: &PartitionFetch) {
        let Some(start) = self.reset_policy(requested) else { return };
        // A start offset and the end of the log belonged to the old topic. Other starts are looked up again.
        let begin = if matches!(start, StartFrom::Offset(_) | StartFrom::Latest) { 0 } else { -1 };
        let has_started_over = self.finish_fetch(requested, |state| {
            state.seek(begin);
            // The offset was committed for the old topic.
            state.committed = -1;
            state.first_uncommitted = None;
        });
        if has_started_over {
            let what = format!("{}-{}", requested.topic, requested.partition);
            let detail = "the topic was deleted and created again; starting over";
            self.report(ConsumerEvent::Failed(Error::broker(ErrorCode::OffsetOutOfRange, &what, Some(detail))));
        }
    }

    /// Handles OFFSET_OUT_OF_RANGE by starting to look up a valid offset to continue at. The reset is then reported to
    /// the application.
    fn handle_out_of_range(&mut self, requested: &PartitionFetch) {
        let Some(start) = self.reset_policy(requested) else { return };
        let admin = self.client.admin().isolation(self.isolation);
        let requested = requested.clone();
        self.tasks.spawn(async move {
            let offset = find_reset_offset(&admin, &requested, start).await;
            FetcherEvent::ResetOffset { requested, offset }
        });
    }

    /// Moves the position back to `from` if the log was truncated there and then written again (KIP-320), and reports
    /// that to the application.
    fn handle_truncation(&mut self, requested: &PartitionFetch, from: i64) {
        if from >= requested.position {
            // The broker no longer knows the epoch, because compaction removed all its records. What was read is still
            // valid.
            self.finish_fetch(requested, |state| state.position_epoch = -1);
        } else if self.reset_policy(requested).is_some() {
            self.continue_at(
                requested,
                from,
                &format!("the log was truncated below offset {} and written again", requested.position),
            );
        }
    }

    /// Returns the policy for resetting an invalid position, or `None` if it must not be reset now. The application
    /// first has to get all records that were already fetched. If no policy is configured, this reports an error, and
    /// the application has to seek.
    fn reset_policy(&mut self, requested: &PartitionFetch) -> Option<StartFrom> {
        let (start, is_behind) = self
            .shared
            .partitions
            .lock()
            .get(requested.slot)
            .map(|state| (state.start, state.delivered < state.position))?;
        if is_behind {
            self.finish_fetch(requested, |state| state.retry_at = Some(Instant::now() + RETRY_BACKOFF));
            return None;
        }
        if start.is_none() {
            let what = format!("fetching {}-{} at offset {}", requested.topic, requested.partition, requested.position);
            let detail = "auto.offset.reset is none: seek to an offset that exists";
            self.handle_error(requested, Error::broker(ErrorCode::OffsetOutOfRange, &what, Some(detail)));
        }
        start
    }

    fn reset(&mut self, requested: &PartitionFetch, offset: Result<i64>) {
        match offset {
            Ok(offset) => self.continue_at(requested, offset, &format!("offset {} does not exist", requested.position)),
            Err(error) => {
                tracing::debug!(%error, "failed to look up the offset to continue at");
                self.finish_fetch(requested, |state| {
                    state.retry_at = Some(Instant::now() + RETRY_BACKOFF);
                    state.last_error = Some(error);
                });
            }
        }
    }

    fn continue_at(&self, requested: &PartitionFetch, offset: i64, why: &str) {
        if self.finish_fetch(requested, |state| state.skip_to(offset)) {
            let what = format!("{}-{}", requested.topic, requested.partition);
            let detail = format!("{why}; continuing at {offset}");
            self.report(ConsumerEvent::Failed(Error::broker(ErrorCode::OffsetOutOfRange, &what, Some(&detail))));
        }
    }

    /// Schedules a retry, perhaps with another leader. Reports errors that retries do not solve, each once.
    fn handle_error(&mut self, requested: &PartitionFetch, error: Error) {
        self.stale_topics.insert(requested.topic.to_string());
        let code = error.code();
        let is_permanent = !error.is_retriable()
            || matches!(code, Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId));
        let mut must_report = false;
        self.finish_fetch(requested, |state| {
            state.retry_at = Some(Instant::now() + self.backoff.pause());
            let as_code = code.unwrap_or(ErrorCode::UnknownServerError);
            must_report = is_permanent && state.reported_error != Some(as_code);
            state.reported_error = is_permanent.then_some(as_code);
            state.last_error = Some(error.clone());
        });
        if must_report {
            self.report(ConsumerEvent::Failed(error));
        }
    }

    /// Ends a partition's fetch. Applies `change`, and returns true, unless the position was moved meanwhile.
    fn finish_fetch(&self, requested: &PartitionFetch, change: impl FnOnce(&mut PartitionState)) -> bool {
        let mut partitions = self.shared.partitions.lock();
        let Some(state) = partitions.get_mut(requested.slot) else { return false };
        state.is_fetching = false;
        state.retry_at = None;
        let is_current = state.position_version == requested.position_version;
        if is_current {
            change(state);
        }
        is_current
    }

    fn report(&self, event: ConsumerEvent) {
        // If the consumer is dropped, this task ends in its next round.
        let _gone = self.events.send(event);
    }

    fn refresh_stale_topics(&mut self) {
        if self.is_refreshing || self.stale_topics.is_empty() {
            return;
        }
        self.is_refreshing = true;
        let topics: Vec<String> = std::mem::take(&mut self.stale_topics).into_iter().collect();
        let client = self.client.clone();
        let pause = self.backoff.pause();
        self.tasks.spawn(async move {
            let names: Vec<&str> = topics.iter().map(String::as_str).collect();
            let refreshed = client.refresh_metadata(Some(&names), false).await;
            let has_failed =
                refreshed.inspect_err(|error| tracing::debug!(%error, "failed to refresh metadata")).is_err();
            tokio::time::sleep(if has_failed { pause } else { RETRY_BACKOFF }).await;
            FetcherEvent::Refreshed { has_failed }
        });
    }
}

async fn send_fetch(
    client: &Client,
    connection: &Connection,
    requested: &[PartitionFetch],
    fetch: &Fetch,
    isolation: Isolation,
) -> Result<FetchResponse> {
    let version = connection.version(ApiKey::Fetch)?;
    let by_id = version >= 13;
    // To keep the order, a topic may appear more than once.
    let mut topics: Vec<(&str, Uuid, Vec<FetchPartition>)> = Vec::new();
    for fetched in requested {
        let epoch = client.leader(&fetched.topic, fetched.partition).map_or(-1, |(_, epoch)| epoch);
        let partition = FetchPartition {
            partition: fetched.partition,
            current_leader_epoch: epoch,
            fetch_offset: fetched.position,
            last_fetched_epoch: if version >= LAST_FETCHED_EPOCH_VERSION { fetched.leader_epoch } else { -1 },
            partition_max_bytes: fetch.max_partition_bytes,
            ..FetchPartition::default()
        };
        match topics.last_mut() {
            Some((name, _, partitions)) if *name == &*fetched.topic => partitions.push(partition),
            _ => topics.push((&fetched.topic, fetched.id, vec![partition])),
        }
    }
    let topics = topics
        .into_iter()
        .map(|(name, id, partitions)| FetchTopic {
            topic: if by_id { String::new() } else { name.to_owned() },
            topic_id: if by_id { id } else { Uuid::nil() },
            partitions,
        })
        .collect();
    let request = FetchRequest {
        replica_id: -1,
        max_wait_ms: i32::try_from(fetch.max_wait.as_millis()).unwrap_or(i32::MAX),
        min_bytes: fetch.min_bytes,
        max_bytes: fetch.max_bytes,
        isolation_level: isolation as i8,
        session_epoch: -1,
        topics,
        ..FetchRequest::default()
    };
    connection.send(&request, version)?.await
}

fn broker(endpoint: &NodeEndpoint) -> Broker {
    let NodeEndpoint { node_id, host, port, rack } = endpoint.clone();
    Broker { id: node_id, host, port, rack }
}

/// Indexes a response by topic name, or by topic id if the version uses ids.
fn by_partition(response: FetchResponse) -> HashMap<(String, i32), PartitionData> {
    let mut found = HashMap::new();
    for topic in response.responses {
        let name = if topic.topic.is_empty() { topic.topic_id.to_string() } else { topic.topic };
        for partition in topic.partitions {
            found.insert((name.clone(), partition.partition_index), partition);
        }
    }
    found
}

/// Returns the offset to which an out-of-range position is reset: the log start if `start` is `Earliest`, and otherwise
/// the valid offset nearest to the position. So records that retention has not deleted are never skipped.
async fn find_reset_offset(admin: &Admin, requested: &PartitionFetch, start: StartFrom) -> Result<i64> {
    let first = look_up_offset(admin, requested, StartFrom::Earliest).await?;
    if start == StartFrom::Earliest {
        return Ok(first);
    }
    let last = look_up_offset(admin, requested, StartFrom::Latest).await?;
    Ok(requested.position.clamp(first, last.max(first)))
}

async fn look_up_offset(admin: &Admin, requested: &PartitionFetch, start: StartFrom) -> Result<i64> {
    let lookups = [(requested.topic.to_string(), requested.partition, start)];
    let offsets = admin.start_offsets(&lookups).await?;
    Ok(offsets.first().copied().unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::Kind;

    /// During an outage, a consumer tried to connect 31 times a second and never slowed down.
    #[tokio::test]
    async fn retries_slow_down_while_no_broker_responds() {
        let client = crate::cluster::tests::start_and_connect(&[1], |_| None).await;
        let one = PartitionState::new("t", 0, None, 0);
        let (requested, shared) = (PartitionFetch::new(0, &one, Uuid::nil()), Arc::new(Shared::new(vec![one])));
        let events = mpsc::unbounded_channel().0;
        let mut fetcher = Fetcher::new(client, Arc::clone(&shared), Fetch::default(), Isolation::default(), events);
        for (has_failed, pause_ms) in [(true, 200), (true, 400), (true, 800), (true, 1000), (true, 1000), (false, 100)]
        {
            fetcher.handle(FetcherEvent::Refreshed { has_failed });
            let before = Instant::now();
            fetcher.handle_error(&requested, Error::new(Kind::Connect, "connection refused"));
            let failed_at = shared.partitions.lock()[0].retry_at.expect("a retry") - Duration::from_millis(pause_ms);
            assert!((before..=Instant::now()).contains(&failed_at), "{pause_ms} ms");
        }
    }
}
