//! Takes records from one leader after another, and waits at all of them while there are none.
//!
//! Waiting locks nothing. Requests that locked at several leaders at once would take more than the caller wants, and use up
//! the attempts of records that nobody gets.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::message::receive_records_request::{ReceiveRecordsRequest, ReceiveTopic};
use highwater_protocol::message::receive_records_response::ReceiveRecordsResponse;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::line::Line;
use super::{LEADER_TIMEOUT, Queue, Received, may_appear};
use crate::cluster::{RETRY_BACKOFF, Topic};
use crate::error::{Error, Kind, Result};
use crate::property::MAX_DURATION;

/// Longest wait with the same metadata. New partitions are noticed after it.
const LONGEST_WAIT: Duration = Duration::from_secs(10);
/// Pause before waiting again at a leader whose records were taken by other workers.
const MISS_PAUSE: Duration = Duration::from_millis(5);
/// Once a receive call has records, it keeps asking further leaders for this long.
const FILL_TIME: Duration = Duration::from_millis(250);

/// The options of a receive call on a queue: topics, limits and wait time.
#[derive(Clone, Debug)]
#[must_use]
pub struct Receive {
    topics: Vec<String>,
    max_records: usize,
    max_bytes: usize,
    wait: Duration,
    lock: Option<Duration>,
}

impl Receive {
    /// Asks for one record of these topics, without waiting.
    pub fn new(topics: impl IntoIterator<Item = impl Into<String>>) -> Self {
        let mut topics: Vec<String> = topics.into_iter().map(Into::into).collect();
        topics.sort_unstable();
        topics.dedup();
        Self { topics, max_records: 1, max_bytes: 1 << 20, wait: Duration::ZERO, lock: None }
    }

    /// Sets the limit of records. The default is 1.
    pub fn max_records(self, max_records: usize) -> Self {
        Self { max_records, ..self }
    }

    /// Sets the limit for the size of their batches, which the first batch may exceed. The default is 1 MiB.
    pub fn max_bytes(self, max_bytes: usize) -> Self {
        Self { max_bytes, ..self }
    }

    /// Sets how long to wait for the first record.
    pub fn wait(self, wait: Duration) -> Self {
        Self { wait: wait.min(MAX_DURATION), ..self }
    }

    /// Sets how long the records stay locked: 1 s to 1 h. The default is the group's `share.record.lock.duration.ms`.
    pub fn lock(self, lock: Duration) -> Self {
        Self { lock: Some(lock), ..self }
    }
}

/// A broker, with the requested partitions that it leads.
#[derive(Clone)]
struct Leader {
    id: i32,
    partitions: Vec<ReceiveTopic>,
}

/// The state of one pass of a receive call over the partition leaders: the metadata that it uses, and the records and
/// the error so far.
struct Round {
    topics: Vec<Arc<Topic>>,
    received: Received,
    /// Whether the received records have failed so often that no others may be delivered with them.
    is_isolated: bool,
    /// The first non-retriable error of this round or, if there is none, the first error.
    failure: Option<Error>,
}

impl Round {
    fn new(group: &str) -> Self {
        Self { topics: Vec::new(), received: Received::new(group), is_isolated: false, failure: None }
    }

    fn fail(&mut self, error: Error) {
        if self.failure.as_ref().is_none_or(|first| first.is_retriable() && !error.is_retriable()) {
            self.failure = Some(error);
        }
    }

    fn is_decided(&self) -> bool {
        !self.received.is_empty() || self.failure.as_ref().is_some_and(|error| !error.is_retriable())
    }
}

impl Queue {
    /// Locks records and returns them. The result is empty if none came in time.
    ///
    /// Records that were locked are always returned, even if another leader fails. If there are none, and a partition has had
    /// no leader for 5 s when the time is over, that is an error. Dropping the future may leave records locked until their
    /// time is over: use [`Queue::receive_until`] to stop early.
    pub async fn receive(&self, wanted: &Receive) -> Result<Received> {
        self.receive_until(wanted, std::future::pending()).await
    }

    /// Like [`Queue::receive`], but locks no more records once `stop` has completed.
    pub async fn receive_until(&self, wanted: &Receive, stop: impl Future<Output = ()>) -> Result<Received> {
        if wanted.topics.is_empty() || wanted.max_records == 0 || wanted.max_bytes == 0 {
            return Err(Error::new(Kind::Config, "a receive needs a topic, and limits of records and bytes above 0"));
        }
        let deadline = Instant::now() + wanted.wait;
        let mut stop = pin!(stop);
        let line = self.shared.lines.of(&wanted.topics);

        let mut front = line.front.try_lock().ok();
        if front.is_none() && !wanted.wait.is_zero() {
            if line.has_news()
                && let Some(received) = self.take_now(wanted).await
            {
                line.note_news();
                return Ok(received);
            }
            front = tokio::select! {
                biased;
                () = &mut stop => return Ok(Received::new(&self.group)),
                front = line.front.lock() => Some(front),
                () = sleep_until(deadline) => None,
            };
            if front.is_none() && line.is_idle() {
                return Ok(Received::new(&self.group));
            }
        }
        self.run_rounds(wanted, &line, deadline, stop).await
    }

    /// Locks and returns the records that are available now, without waiting. Returns `None` if there are none. Errors
    /// are ignored, because a later attempt reports them.
    async fn take_now(&self, wanted: &Receive) -> Option<Received> {
        let topics = timeout(FILL_TIME, self.topics_by_name(&wanted.topics)).await.ok()?.ok()?;
        let mut round = Round { topics, ..Round::new(&self.group) };
        let leaders = self.leaders(&mut round);
        self.take_from_leaders(wanted, &leaders, &mut round).await;
        if round.failure.is_some() {
            self.forget_leaders();
        }
        Some(round.received).filter(|received| !received.is_empty())
    }

    async fn run_rounds(
        &self,
        wanted: &Receive,
        line: &Line,
        deadline: Instant,
        mut stop: impl Future<Output = ()> + Unpin,
    ) -> Result<Received> {
        let mut failing_since = None;
        loop {
            let topics = tokio::select! {
                biased;
                () = &mut stop => return Ok(Received::new(&self.group)),
                topics = self.topics_by_name(&wanted.topics) => topics,
            };
            let mut round = Round::new(&self.group);
            match topics {
                Ok(topics) => round.topics = topics,
                Err(error) if may_appear(&error) => round.fail(error),
                Err(error) => return Err(error),
            }

            let is_stopped = self.run_round(wanted, line, &mut round, deadline, &mut stop).await;
            if round.failure.is_some() || !round.received.is_empty() {
                line.note_news();
            }
            if round.failure.is_some() {
                self.forget_leaders();
            }
            if is_stopped || !round.received.is_empty() {
                return Ok(round.received);
            }

            let now = Instant::now();
            match round.failure {
                None if now >= deadline => return Ok(round.received),
                None => failing_since = None,
                Some(error) => {
                    let since = *failing_since.get_or_insert(now);
                    if !error.is_retriable() || now >= deadline.max(since + LEADER_TIMEOUT) {
                        return Err(error);
                    }
                    sleep(RETRY_BACKOFF).await;
                }
            }
        }
    }

    /// Runs one round of a receive call: locks the available records, or else long-polls the leaders for some. A
    /// failure ends the round if there are no records yet. Returns whether `stop` has completed.
    async fn run_round(
        &self,
        wanted: &Receive,
        line: &Line,
        round: &mut Round,
        deadline: Instant,
        mut stop: impl Future<Output = ()> + Unpin,
    ) -> bool {
        let leaders = self.leaders(round);
        self.take_from_leaders(wanted, &leaders, round).await;
        if round.is_decided() || round.failure.is_some() || Instant::now() >= deadline {
            return false;
        }

        let _waiting = line.note_waiting();
        let until = deadline.min(Instant::now() + LONGEST_WAIT);
        // Dropping it closes the connections, which ends the waits at the leaders.
        let mut waits = JoinSet::new();
        for leader in leaders {
            waits.spawn(self.clone().wait_at(leader, Duration::ZERO, until));
        }
        loop {
            let ended = tokio::select! {
                biased;
                () = &mut stop => return true,
                ended = waits.join_next() => ended,
                // A leader that hangs must not hold up the caller.
                () = sleep_until(until + FILL_TIME) => None,
            };
            let Some(Ok((leader, response))) = ended else { return false };
            let has_records = response.as_ref().is_ok_and(|response| response.has_records);
            self.note(response, round);
            if has_records {
                self.take_from_leaders(wanted, std::slice::from_ref(&leader), round).await;
            }
            if round.is_decided() || round.failure.is_some() {
                return false;
            }
            if Instant::now() + MISS_PAUSE < until {
                waits.spawn(self.clone().wait_at(leader, MISS_PAUSE, until));
            } else if waits.is_empty() {
                sleep_until(until).await;
            }
        }
    }

    /// Groups the partitions by leader. Each call rotates the list to begin with another leader, so that no leader
    /// starves.
    fn leaders(&self, round: &mut Round) -> Vec<Leader> {
        let mut by_leader: BTreeMap<i32, Vec<ReceiveTopic>> = BTreeMap::new();
        for topic in round.topics.clone() {
            for partition in &topic.partitions {
                let topics = match topic.leader_of(partition.index) {
                    Ok(leader) => by_leader.entry(leader).or_default(),
                    Err(error) => {
                        round.fail(error);
                        continue;
                    }
                };
                match topics.last_mut().filter(|last| last.topic_id == topic.id) {
                    Some(last) => last.partitions.push(partition.index),
                    None => topics.push(ReceiveTopic { topic_id: topic.id, partitions: vec![partition.index] }),
                }
            }
        }

        let mut leaders: Vec<Leader> =
            by_leader.into_iter().map(|(id, partitions)| Leader { id, partitions }).collect();
        let first = self.next_rotation() % leaders.len().max(1);
        leaders.rotate_left(first);
        leaders
    }

    /// Waits until a leader has records, without locking them.
    async fn wait_at(
        self,
        leader: Leader,
        pause: Duration,
        until: Instant,
    ) -> (Leader, Result<ReceiveRecordsResponse>) {
        if !pause.is_zero() {
            sleep(pause).await;
        }
        let response = async {
            let connection = self.connect(leader.id).await?;
            let wait = until.saturating_duration_since(Instant::now());
            let request = ReceiveRecordsRequest { max_wait_ms: number(wait.as_millis()), ..self.request(&leader) };
            self.call((leader.id, connection), &request, Some(wait + self.client.settings().request_timeout)).await
        };
        let response = response.await;
        (leader, response)
    }

    /// Locks records at one leader after another, until there are enough.
    async fn take_from_leaders(&self, wanted: &Receive, leaders: &[Leader], round: &mut Round) {
        let mut fill_until: Option<Instant> = None;
        for leader in leaders {
            let records_left = wanted.max_records.saturating_sub(round.received.len());
            let bytes_left = wanted.max_bytes.saturating_sub(round.received.bytes());
            if round.is_isolated || records_left == 0 || bytes_left == 0 {
                return;
            }
            // The locks of earlier leaders run while a later one is slow.
            let time_limit = fill_until.map_or(Duration::MAX, |until| until.saturating_duration_since(Instant::now()));
            let within = fill_until.map(|_| (round.received.lock / 2).min(LEADER_TIMEOUT));
            if time_limit.is_zero() {
                return;
            }
            let Ok(connection) = timeout(time_limit, self.connect(leader.id)).await else { return };

            let request = ReceiveRecordsRequest {
                max_records: number(records_left),
                max_bytes: number(bytes_left),
                lock_ms: wanted.lock.map_or(0, |lock| number(lock.as_millis()).max(1)),
                has_others: !round.received.is_empty(),
                ..self.request(leader)
            };
            let response = async { self.call((leader.id, connection?), &request, within).await };
            self.note(response.await, round);
            if !round.received.is_empty() {
                fill_until.get_or_insert(Instant::now() + FILL_TIME);
            }
        }
    }

    /// Returns a basic ReceiveRecords request for a leader's partitions, which neither waits for records nor locks any.
    fn request(&self, leader: &Leader) -> ReceiveRecordsRequest {
        let group_id = self.group.to_string();
        let topics = leader.partitions.clone();
        ReceiveRecordsRequest { group_id, topics, max_bytes: 1, ..ReceiveRecordsRequest::default() }
    }

    /// Adds the records and the errors of a response to the round.
    fn note(&self, response: Result<ReceiveRecordsResponse>, round: &mut Round) {
        let response = match response {
            Ok(response) => response,
            Err(error) => return round.fail(error),
        };
        if let Err(error) = self.check(response.error_code, response.error_message.as_deref(), None) {
            round.fail(error);
        }
        round.is_isolated |= response.is_isolated;
        for partition in response.partitions {
            let topic = round.topics.iter().find(|topic| topic.id == partition.topic_id);
            let name = topic.map_or_else(|| partition.topic_id.to_string(), |topic| topic.name.clone());
            let message = partition.error_message.as_deref();
            if let Err(error) = self.check(partition.error_code, message, Some((&name, partition.partition))) {
                round.fail(error);
            }
            if !partition.locked.is_empty() {
                round.received.lock = Duration::from_millis(response.lock_ms.max(0).unsigned_abs().into());
                round.received.add(&name, partition);
            }
        }
    }
}

/// Converts a number for a request, saturating at `i32::MAX`. The broker checks its limits.
fn number(value: impl TryInto<i32>) -> i32 {
    value.try_into().unwrap_or(i32::MAX)
}
