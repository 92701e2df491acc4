//! Who has done what on this node in the last minutes, for `highwater top`, the console and the log.
//!
//! This is always on, so it has to be cheap, and clients choose their own ids, so it has to be bounded. A connection
//! keeps its client's entry, and a request locks only that entry and those of the partitions that had records or errors.
//! Each table has a fixed size. A full one drops its lightest rows, so one-time ids cannot push out a busy client. The
//! cost is that a node with more clients than that shows the quiet ones only as a sum.
//!
//! Lock the table of clients first, then one client.

mod client;
mod eviction;
mod limits;
mod report;
mod series;
#[cfg(test)]
mod tests;
mod throttled;

use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use highwater_core::controller::image::Image;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::ResponseError;
use parking_lot::{Mutex, RwLock};
use uuid::Uuid;

pub use self::client::ActiveClient;
use self::client::{ClientHistory, ClientName, Details, Problem, cut, is_rejection};
use self::eviction::Eviction;
use self::limits::{CLIENT_PROBLEMS, CLIENT_TOPICS, CLIENTS, LOG_LINES, LOG_PERIOD_MS, TOPIC_BYTES};
pub use self::report::ActivityFilter;
use self::series::{Series, Usage};
use self::throttled::ThrottledClients;
use super::page::Page;
use super::traffic::{Direction, Volume};

/// The target of log lines about clients. It does not begin with `highwater`, so these lines are no events: a client
/// that is rejected for days would push all others out.
const LOG_TARGET: &str = "clients";
/// The partition under which errors about a whole topic are counted.
const WHOLE_TOPIC: i32 = -1;

/// The recent usage and errors of this node's clients and partitions.
pub struct Activity {
    started: Instant,
    clients: Mutex<BTreeMap<ClientName, Arc<ActiveClient>>>,
    /// The usage of evicted clients.
    others: Mutex<Series>,
    /// An upper bound of the entries for topics that all clients have together.
    topic_count: AtomicUsize,
    /// An upper bound of the entries for problems that all clients have together.
    problem_count: AtomicUsize,
    /// Only partitions that exist get an entry. The boxes keep the unused part of the table small.
    partitions: RwLock<HashMap<PartitionId, Box<Mutex<Series>>>>,
    /// The errors in all responses since the start.
    errors: Mutex<BTreeMap<(ApiKey, ErrorCode), u64>>,
    throttled: Mutex<ThrottledClients>,
    /// The current period of the log, and how many lines it has had.
    logged: Mutex<(u64, usize)>,
}

impl Default for Activity {
    fn default() -> Self {
        Self {
            started: Instant::now(),
            clients: Mutex::default(),
            others: Mutex::default(),
            topic_count: AtomicUsize::new(0),
            problem_count: AtomicUsize::new(0),
            partitions: RwLock::default(),
            errors: Mutex::default(),
            throttled: Mutex::default(),
            logged: Mutex::default(),
        }
    }
}

impl Activity {
    /// Returns the entry of a client, and adds it if necessary. This locks the whole table, so a connection keeps the
    /// entry for as long as [`ActiveClient::is_current`] holds.
    pub fn client(&self, user: &str, client_id: &str, address: IpAddr) -> Arc<ActiveClient> {
        let name = ClientName::new(user, client_id, address);
        let mut clients = self.clients.lock();
        if let Some(client) = clients.get(&name) {
            return Arc::clone(client);
        }
        if clients.len() >= CLIENTS {
            self.evict_clients(&mut clients);
        }

        let client = Arc::new(ActiveClient::new(name.clone()));
        clients.insert(name, Arc::clone(&client));
        client
    }

    pub fn count_request(&self, client: &ActiveClient) {
        self.add_to_client(client, Usage { requests: 1, ..Usage::default() }, None, self.now_ms());
    }

    /// Counts records that were written to a partition or read from it, by any client or by the node itself.
    pub fn count_partition_traffic(&self, direction: Direction, volume: Volume) {
        let usage = Usage { requests: 1, ..bytes(direction, volume.bytes) };
        self.add_to_partition((volume.topic_id, volume.partition), usage, self.now_ms());
    }

    /// Counts the bytes that a client has written to one partition of a topic, or read from it.
    pub fn count_client_traffic(&self, client: &ActiveClient, direction: Direction, topic_id: Uuid, length: u64) {
        let usage = bytes(direction, length);
        self.add_to_client(client, usage, Some((topic_id, Usage { requests: 1, ..usage })), self.now_ms());
    }

    /// Counts the errors of a response, and logs a rejection unless the log has had one recently. `client` is `None` for
    /// the node's own requests and for those before a login.
    pub fn count_errors(
        &self,
        client: Option<&ActiveClient>,
        api: ApiKey,
        errors: &[ResponseError<'_>],
        image: &Image,
    ) {
        let now_ms = self.now_ms();
        for equal in errors.chunk_by(|a, b| (a.code, a.topic_id, a.topic) == (b.code, b.topic_id, b.topic)) {
            let first = equal[0];
            let code = ErrorCode::from_number(first.code);
            let usage = Usage { errors: equal.len() as u64, ..Usage::default() };
            *self.errors.lock().entry((api, code)).or_default() += usage.errors;

            let topic = image.topic_by_id(first.topic_id).or_else(|| image.topic(first.topic));
            if let Some(client) = client {
                let name = topic.map_or(cut(first.topic, TOPIC_BYTES), |topic| topic.name.as_str());
                self.add_to_client(client, usage, topic.map(|topic| (topic.id, usage)), now_ms);
                self.add_problem(client, Problem::Error { api, code, topic: name.to_owned() }, usage, now_ms);
                if is_rejection(code) {
                    self.log_rejection(client, api, code, name, now_ms);
                }
            }

            let Some(topic) = topic else { continue };
            let exists = |index: &i32| usize::try_from(*index).is_ok_and(|index| index < topic.partitions.len());
            for error in equal {
                let partition = error.partition.filter(exists).unwrap_or(WHOLE_TOPIC);
                self.add_to_partition((topic.id, partition), Usage { errors: 1, ..Usage::default() }, now_ms);
            }
        }
    }

    /// Counts a pause that a quota imposes on a client, and logs it unless the log has had one recently.
    pub(super) fn count_throttled(&self, client: &ActiveClient, quota: &'static str, time: Duration) {
        let now_ms = self.now_ms();
        let pause_ms = time.as_micros().div_ceil(1000) as u64;
        let usage = Usage { throttled_ms: pause_ms, ..Usage::default() };
        self.add_to_client(client, usage, None, now_ms);
        self.add_problem(client, Problem::Throttled(quota), usage, now_ms);
        self.throttled.lock().add(&client.name, quota, time, now_ms);

        if self.may_log(client, |history| &mut history.throttling_logged_ms, now_ms) {
            let ClientName { user, client_id, address } = &client.name;
            let user = user.as_str();
            let client_id = client_id.as_str();
            tracing::info!(target: LOG_TARGET, user, client_id, %address, quota, pause_ms, "a quota throttles a client");
        }
    }

    /// Writes the counters of errors and of throttled clients to a metrics page.
    pub(super) fn write(&self, page: &mut Page) {
        let metric = "highwater_request_errors_total";
        page.family(metric, "counter", "Errors in responses by API key and code. Each partition's error counts.");
        for ((api, code), count) in self.errors.lock().iter() {
            page.sample(metric, &format!("api=\"{}\",error=\"{}\"", api.name(), code.name()), count);
        }
        self.throttled.lock().write(page);
    }

    fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    /// Adds usage to a client, and optionally other usage to its entry for a topic.
    fn add_to_client(&self, client: &ActiveClient, usage: Usage, of_topic: Option<(Uuid, Usage)>, now_ms: u64) {
        let mut locked = client.history.lock();
        let Some(history) = locked.as_deref_mut() else {
            self.others.lock().add(now_ms, usage);
            return;
        };
        history.all.add(now_ms, usage);
        let is_new = of_topic.is_some_and(|(topic_id, usage)| add_detail(&mut history.topics, topic_id, usage, now_ms));
        drop(locked);

        if is_new {
            self.count_detail(&self.topic_count, CLIENT_TOPICS, |history| &mut history.topics);
        }
    }

    fn add_problem(&self, client: &ActiveClient, problem: Problem, usage: Usage, now_ms: u64) {
        let mut locked = client.history.lock();
        let Some(history) = locked.as_deref_mut() else { return };
        let is_new = add_detail(&mut history.problems, problem, usage, now_ms);
        drop(locked);

        if is_new {
            self.count_detail(&self.problem_count, CLIENT_PROBLEMS, |history| &mut history.problems);
        }
    }

    fn add_to_partition(&self, partition: PartitionId, usage: Usage, now_ms: u64) {
        if let Some(series) = self.partitions.read().get(&partition) {
            series.lock().add(now_ms, usage);
            return;
        }

        let mut partitions = self.partitions.write();
        if partitions.len() == partitions.capacity() {
            partitions.retain(|_, series| !series.get_mut().summary(now_ms).is_empty());
            // The next pass comes after as many new partitions as this one has kept.
            let kept = partitions.len();
            partitions.reserve(kept);
        }
        partitions.entry(partition).or_default().get_mut().add(now_ms, usage);
    }

    /// Removes the lightest clients, and adds their usage to that of the others.
    fn evict_clients(&self, clients: &mut BTreeMap<ClientName, Arc<ActiveClient>>) {
        let now_ms = self.now_ms();
        let mut eviction = Eviction::new(clients.values().map(|client| client.weight(now_ms)).collect(), CLIENTS);
        clients.retain(|_, client| {
            if eviction.keeps(client.weight(now_ms)) {
                return true;
            }
            let history = client.history.lock().take();
            if let Some(history) = history {
                self.others.lock().merge(history.all);
            }
            false
        });
    }

    /// Counts a new entry in the `details` of some client. At the limit, it removes the lightest entries of all clients.
    fn count_detail<K: Ord>(
        &self,
        count: &AtomicUsize,
        limit: usize,
        details: fn(&mut ClientHistory) -> &mut Details<K>,
    ) {
        if count.fetch_add(1, Ordering::Relaxed) < limit {
            return;
        }

        let clients = self.clients.lock();
        count.store(0, Ordering::Relaxed);
        let now_ms = self.now_ms();
        let mut weights = Vec::new();
        for client in clients.values() {
            if let Some(history) = client.history.lock().as_deref_mut() {
                weights.extend(details(history).values().map(|series| series.summary(now_ms).weight()));
            }
        }

        let mut eviction = Eviction::new(weights, limit);
        for client in clients.values() {
            if let Some(history) = client.history.lock().as_deref_mut() {
                let entries = details(history);
                entries.retain(|_, series| eviction.keeps(series.summary(now_ms).weight()));
                count.fetch_add(entries.len(), Ordering::Relaxed);
            }
        }
    }

    fn log_rejection(&self, client: &ActiveClient, api: ApiKey, code: ErrorCode, topic: &str, now_ms: u64) {
        if self.may_log(client, |history| &mut history.rejection_logged_ms, now_ms) {
            let ClientName { user, client_id, address } = &client.name;
            let user = user.as_str();
            let client_id = client_id.as_str();
            let api = api.name();
            let error = code.name();
            tracing::info!(target: LOG_TARGET, user, client_id, %address, api, topic, error, "a client gets an error");
        }
    }

    /// Whether the log may have another line about a client. `logged_ms` selects the time of the last line of that kind.
    fn may_log(
        &self,
        client: &ActiveClient,
        logged_ms: fn(&mut ClientHistory) -> &mut Option<u64>,
        now_ms: u64,
    ) -> bool {
        let mut history = client.history.lock();
        let Some(last_ms) = history.as_deref_mut().map(logged_ms) else { return false };
        if last_ms.is_some_and(|last_ms| now_ms < last_ms + LOG_PERIOD_MS) {
            return false;
        }

        let mut logged = self.logged.lock();
        let period = now_ms / LOG_PERIOD_MS;
        if logged.0 < period {
            *logged = (period, 0);
        }
        if logged.1 >= LOG_LINES {
            return false;
        }
        logged.1 += 1;
        *last_ms = Some(now_ms);
        true
    }
}

fn bytes(direction: Direction, length: u64) -> Usage {
    match direction {
        Direction::In => Usage { bytes_in: length, ..Usage::default() },
        Direction::Out => Usage { bytes_out: length, ..Usage::default() },
    }
}

/// Adds usage to an entry of a client, and returns whether the entry is new.
fn add_detail<K: Ord>(details: &mut Details<K>, key: K, usage: Usage, now_ms: u64) -> bool {
    let known = details.len();
    details.entry(key).or_default().add(now_ms, usage);
    details.len() > known
}
