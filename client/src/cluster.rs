//! The client's view of a cluster: its brokers, the leader of each partition, and one connection per broker.

pub(crate) mod builder;
mod needs;
mod silence;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, SystemTime};

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::Request;
use highwater_protocol::message::metadata_request::{MetadataRequest, MetadataRequestTopic};
use highwater_protocol::message::metadata_response::{MetadataResponse, MetadataResponseTopic};
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::Instant;
use uuid::Uuid;

pub use self::builder::ClientBuilder;
pub(crate) use self::needs::Needs;
use crate::connection::route::Connector;
use crate::connection::{Connection, Settings};
use crate::error::{Error, Kind, Result, check_code, no_partition};
use crate::hooks::HookList;
use crate::property::keys;

/// How long the client waits for a broker's response before it also tries other brokers.
pub(crate) const SILENT_BROKER: Duration = Duration::from_secs(1);
/// How long an unresponsive broker is tried only after all other brokers. The time is short, because the other brokers
/// may be the ones that have lost contact with the cluster.
const ASK_LAST: Duration = Duration::from_secs(10);
/// How many brokers must deny that a partition exists. More than one, because a broker may be behind the others.
const BROKERS_TO_ASK: usize = 3;
/// Pause before a retry.
pub(crate) const RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// A broker of the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Broker {
    /// Kafka's `node.id`.
    pub id: i32,
    /// The advertised host.
    pub host: String,
    /// The advertised port.
    pub port: i32,
    /// The rack, if the broker has one.
    pub rack: Option<String>,
}

impl Broker {
    /// Returns `host:port`.
    pub fn address(&self) -> String {
        if self.host.contains(':') {
            format!("[{}]:{}", self.host, self.port)
        } else {
            format!("{}:{}", self.host, self.port)
        }
    }
}

/// A partition and its replicas.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Partition {
    /// The partition number.
    pub index: i32,
    /// The leader's broker id; -1 if there is no leader.
    pub leader: i32,
    /// The leader's epoch.
    pub leader_epoch: i32,
    /// The brokers that have a replica.
    pub replicas: Vec<i32>,
    /// The brokers whose replicas are in sync.
    pub isr: Vec<i32>,
    /// The brokers whose replicas are offline.
    pub offline: Vec<i32>,
}

/// A topic and its partitions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Topic {
    /// The name.
    pub name: String,
    /// The topic id; nil if the broker does not support ids.
    pub id: Uuid,
    /// Whether the cluster uses this topic internally.
    pub is_internal: bool,
    /// The partitions, ordered by number.
    pub partitions: Vec<Partition>,
}

impl Topic {
    /// Returns a partition by number.
    pub(crate) fn partition(&self, index: i32) -> Option<&Partition> {
        let at = self.partitions.binary_search_by_key(&index, |partition| partition.index).ok()?;
        self.partitions.get(at)
    }

    /// Returns a copy of this topic's metadata that keeps each cached leader from `known` whose epoch is newer, because
    /// the broker that responded may have stale metadata. Nothing is kept if the topic id differs or is unknown: the
    /// topic may have been recreated, which resets its epochs.
    fn merge_epochs(&self, known: Option<&Self>) -> Self {
        let mut newer = self.clone();
        let known = known
            .filter(|known| known.id == self.id && !self.id.is_nil())
            .into_iter()
            .flat_map(|known| &known.partitions);
        for (reported, known) in newer.partitions.iter_mut().zip(known) {
            if reported.leader_epoch < known.leader_epoch {
                reported.leader_epoch = known.leader_epoch;
                if reported.leader >= 0 {
                    reported.leader = known.leader;
                }
            }
        }
        newer
    }
}

/// The cluster's metadata.
#[derive(Clone, Debug, Default)]
pub struct Metadata {
    /// The cluster id.
    pub cluster_id: Option<String>,
    /// The controller's broker id; -1 if there is none.
    pub controller: i32,
    /// The brokers, ordered by id.
    pub brokers: Vec<Broker>,
    /// The requested topics, by name.
    pub topics: HashMap<String, Topic>,
}

/// The result of connecting to a broker's advertised address.
#[derive(Clone, Debug)]
pub struct BrokerCheck {
    /// The broker.
    pub broker: Broker,
    /// Why the connection failed, if it did.
    pub error: Option<Error>,
}

/// A connection to a cluster. Clones share it.
#[derive(Clone, Debug)]
pub struct Client {
    shared: Arc<ClientState>,
    /// Whether a lookup of offsets first asks the leaders of the last metadata, instead of fetching it again.
    pub(crate) trusts_cached_leaders: bool,
}

#[derive(Debug)]
struct ClientState {
    bootstrap: Vec<String>,
    settings: Settings,
    /// Opens connections in place of network addresses, for a client that runs inside a broker.
    connector: Option<Connector>,
    /// The user name behind this client's token or certificate, if a broker has reported it.
    known_user: std::sync::OnceLock<String>,
    metadata: Mutex<Metadata>,
    /// Counts refreshes of the metadata, so that producers need not lock it for each record.
    metadata_version: AtomicU64,
    connections: Mutex<HashMap<i32, Arc<Connection>>>,
    /// When a broker last sent the client back to its bootstrap addresses. Older connections are not used again.
    rebootstrapped_at: Mutex<Option<Instant>>,
    /// Brokers that did not respond, each with the time until which it is tried last.
    silent: Mutex<HashMap<i32, Instant>>,
    /// When each topic's leaders were last looked up because one did not respond.
    leader_lookups: Mutex<HashMap<String, Instant>>,
    /// For each broker, locked while a connection is opened, so that it gets only one.
    connecting: Mutex<HashMap<i32, Arc<tokio::sync::Mutex<()>>>>,
    /// Addresses that were unreachable at the last attempt, so that the loss of a broker is logged once.
    unreachable: Mutex<BTreeSet<String>>,
    /// Default of [`crate::ProducerBuilder::create_topics`].
    creates_topics: bool,
    /// Counts requests that any broker can handle. They go to the brokers round-robin, because a broker that is cut off
    /// from the others may respond with old metadata.
    next_broker: AtomicUsize,
}

impl Client {
    /// Configures a client. `bootstrap` is a comma-separated list of broker addresses.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # async fn example() -> Result<()> {
    /// let client = Client::builder("broker-1:9092,broker-2:9092").client_id("orders").connect().await?;
    /// # Ok(()) }
    /// ```
    pub fn builder(bootstrap: impl Into<String>) -> ClientBuilder {
        ClientBuilder::new(bootstrap.into())
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.shared.settings
    }

    /// Returns the addresses that the client connected to first.
    pub fn bootstrap(&self) -> &[String] {
        &self.shared.bootstrap
    }

    /// Returns the name that this client logs in with.
    pub(crate) fn user(&self) -> Option<&str> {
        if let Some(connector) = &self.shared.connector {
            return Some(&connector.user);
        }
        let sasl = &self.shared.settings.sasl;
        let of_password = Some(sasl.user()).filter(|user| sasl.is_enabled() && !user.is_empty());
        of_password.or(self.shared.known_user.get().map(String::as_str))
    }

    /// Asks a broker which user this client's token or certificate belongs to, and stores the name for error messages.
    /// Apache Kafka does not support this request.
    async fn learn_user(&self) {
        let settings = &self.shared.settings;
        if self.user().is_some() || !(settings.sasl.is_enabled() || settings.tls.is_enabled()) {
            return;
        }
        let connection = self.shared.connections.lock().values().next().cloned();
        let Some(connection) = connection else { return };
        let request = highwater_protocol::message::DescribeIdentityRequest::default();
        if let Ok(Ok(identity)) = tokio::time::timeout(settings.connect_timeout, connection.call(&request)).await {
            let user = identity.principal.strip_prefix("User:").unwrap_or(&identity.principal);
            self.shared.known_user.get_or_init(|| user.to_owned());
        }
    }

    /// Returns whether connections use TLS.
    pub fn has_tls(&self) -> bool {
        self.shared.settings.tls.is_enabled()
    }

    /// Fetches the list of brokers and connects to them.
    async fn connect_to_brokers(&self) -> Result<()> {
        self.refresh_metadata(Some(&[]), false).await?;
        self.check_addresses().await
    }

    /// Returns the property names that [`ClientBuilder::set`] accepts.
    pub fn properties() -> &'static [&'static str] {
        keys::CLIENT
    }

    /// Fetches the metadata of these topics, or of all topics with `None`.
    pub async fn metadata(&self, topics: Option<&[&str]>) -> Result<Metadata> {
        let (metadata, errors) = self.refresh_metadata(topics, false).await?;
        match errors.into_iter().next() {
            Some((name, code)) => {
                Err(Error::broker(code, &format!("topic {name}"), None).needs(self, Operation::Describe, &name))
            }
            None => Ok(metadata),
        }
    }

    /// Returns when the certificate of a broker expires, if the connection has TLS.
    pub async fn certificate_expiry(&self, broker: i32) -> Result<Option<SystemTime>> {
        Ok(self.connection(broker).await?.certificate_expiry())
    }

    /// Connects to every broker at its advertised address.
    pub async fn diagnose(&self) -> Vec<BrokerCheck> {
        let mut checks = Vec::new();
        for (broker, connection) in self.connect_to_all().join_all().await {
            checks.push(BrokerCheck { broker, error: connection.err() });
        }
        checks.sort_by_key(|check| check.broker.id);
        checks
    }

    fn connect_to_all(&self) -> JoinSet<(Broker, Result<Connection>)> {
        let brokers = self.shared.metadata.lock().brokers.clone();
        let mut attempts = JoinSet::new();
        for broker in brokers {
            let settings = self.shared.settings.clone();
            attempts.spawn(async move {
                let connection = Connection::connect(&broker.address(), &settings).await;
                (broker, connection)
            });
        }
        attempts
    }

    /// Checks that the brokers are reachable at their advertised addresses. Once one broker has answered, the remaining
    /// ones get only a short timeout.
    async fn check_addresses(&self) -> Result<()> {
        let mut silent: BTreeSet<i32> = self.shared.metadata.lock().brokers.iter().map(|broker| broker.id).collect();
        let mut connecting = self.connect_to_all();
        let mut reached = false;
        let mut failed = Vec::new();
        loop {
            let time_limit = if reached { SILENT_BROKER } else { Duration::MAX };
            let Ok(Some(attempt)) = tokio::time::timeout(time_limit, connecting.join_next()).await else { break };
            let Ok((broker, connection)) = attempt else { continue };
            silent.remove(&broker.id);
            match connection {
                Ok(connection) => {
                    reached = true;
                    self.shared.connections.lock().insert(broker.id, Arc::new(connection));
                }
                Err(error) => failed.push(format!("  broker {}: {error}", broker.id)),
            }
        }
        let until = Instant::now() + ASK_LAST;
        self.shared.silent.lock().extend(silent.iter().map(|broker| (*broker, until)));
        failed.extend(silent.iter().map(|broker| format!("  broker {broker}: no answer within {SILENT_BROKER:?}")));
        if failed.is_empty() {
            return Ok(());
        }
        let list = failed.join("\n");
        if reached {
            tracing::warn!("cannot reach some brokers at their advertised addresses:\n{list}");
            return Ok(());
        }
        Err(Error::new(
            Kind::Connect,
            format!(
                "{} responded, but no broker is reachable at its advertised address:\n{list}\n\
                 Set each broker's advertised address to one that this host can reach.",
                self.shared.bootstrap.join(",")
            ),
        ))
    }

    /// Returns a topic from the last metadata, without a request.
    pub(crate) fn cached_topic(&self, topic: &str) -> Option<Topic> {
        self.shared.metadata.lock().topics.get(topic).cloned()
    }

    /// Returns the id of a topic from the last metadata; nil if it is not known.
    pub(crate) fn cached_topic_id(&self, topic: &str) -> Uuid {
        self.shared.metadata.lock().topics.get(topic).map(|topic| topic.id).unwrap_or_default()
    }

    /// Returns the name of a topic from the last metadata.
    pub(crate) fn cached_topic_name(&self, id: Uuid) -> Option<String> {
        let metadata = self.shared.metadata.lock();
        metadata.topics.values().find(|topic| topic.id == id).map(|topic| topic.name.clone())
    }

    pub(crate) fn creates_topics(&self) -> bool {
        self.shared.creates_topics
    }

    /// Returns a number that changes with each refresh of the metadata.
    pub(crate) fn metadata_version(&self) -> u64 {
        self.shared.metadata_version.load(Ordering::Acquire)
    }

    pub(crate) fn hooks(&self) -> &HookList {
        &self.shared.settings.hooks
    }

    /// Returns the number of partitions from the last metadata.
    pub(crate) fn cached_partition_count(&self, topic: &str) -> Option<i32> {
        let metadata = self.shared.metadata.lock();
        metadata.topics.get(topic).and_then(|topic| i32::try_from(topic.partitions.len()).ok())
    }

    /// Returns leader and leader epoch of a partition from the last metadata.
    pub(crate) fn leader(&self, topic: &str, partition: i32) -> Option<(i32, i32)> {
        let metadata = self.shared.metadata.lock();
        let found = metadata.topics.get(topic)?.partition(partition)?;
        (found.leader >= 0).then_some((found.leader, found.leader_epoch))
    }

    /// Returns the partitions of a topic whose known leader is in a rack, in ascending order.
    pub(crate) fn partitions_led_in(&self, topic: &str, rack: &str) -> Vec<i32> {
        let metadata = self.shared.metadata.lock();
        let Some(topic) = metadata.topics.get(topic) else { return Vec::new() };
        let in_rack = metadata.brokers.iter().filter(|broker| broker.rack.as_deref() == Some(rack));
        let brokers: Vec<i32> = in_rack.map(|broker| broker.id).collect();
        let led = topic.partitions.iter().filter(|partition| brokers.contains(&partition.leader));
        led.map(|partition| partition.index).collect()
    }

    /// Updates a partition's leader with the one that a broker named in an error response (KIP-951). `reported` has the
    /// addresses of brokers.
    ///
    /// Returns whether the leader is newer than the known one. `id` is the requested topic's id, nil if the request
    /// used its name.
    pub(crate) fn update_leader(
        &self,
        (topic, id, partition): (&str, Uuid, i32),
        (leader, epoch): (i32, i32),
        reported: &[Broker],
    ) -> bool {
        let mut metadata = self.shared.metadata.lock();
        let Metadata { brokers, topics, .. } = &mut *metadata;
        let Some(topic) = topics.get_mut(topic) else { return false };
        if !id.is_nil() && topic.id != id {
            return false;
        }
        let Ok(at) = topic.partitions.binary_search_by_key(&partition, |known| known.index) else { return false };

        let known = &mut topic.partitions[at];
        let is_newer = epoch > known.leader_epoch || (known.leader < 0 && epoch == known.leader_epoch);
        if leader < 0 || !is_newer {
            return false;
        }

        if let Some(reported) = reported.iter().find(|broker| broker.id == leader) {
            brokers.retain(|broker| broker.id != leader);
            brokers.push(reported.clone());
        }
        known.leader = leader;
        known.leader_epoch = epoch;
        true
    }

    /// Returns a topic's metadata, from the cache if possible. Retries transient errors for up to `within`. A missing
    /// topic is an immediate error unless `create` is set.
    pub(crate) async fn topic(&self, name: &str, create: bool, within: Duration) -> Result<Topic> {
        if let Some(topic) = self.cached_topic(name) {
            return Ok(topic);
        }
        let deadline = tokio::time::Instant::now() + within;
        loop {
            let (metadata, errors) = self.refresh_metadata(Some(&[name]), create).await?;
            if let Some(topic) = metadata.topics.get(name) {
                return Ok(topic.clone());
            }
            let code = errors.first().map_or(ErrorCode::UnknownTopicOrPartition, |(_, code)| *code);
            let is_missing = code == ErrorCode::UnknownTopicOrPartition && !create;
            if is_missing || !code.is_retriable() || tokio::time::Instant::now() >= deadline {
                let error = Error::broker(code, &format!("topic {name}"), None);
                return Err(error.needs(self, Operation::Write, name));
            }
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
    }

    /// Returns metadata of the topic that includes this partition. If `known` lacks the partition, it may have been
    /// added recently, so the metadata is refreshed a few times before this fails.
    pub(crate) async fn topic_with_partition(&self, mut known: Topic, partition: i32) -> Result<Topic> {
        let mut requests_left = self.shared.metadata.lock().brokers.len().clamp(1, BROKERS_TO_ASK);
        while known.partition(partition).is_none() {
            if requests_left == 0 || partition < 0 {
                return Err(no_partition(&known.name, known.partitions.len(), partition));
            }
            requests_left -= 1;
            let (mut metadata, _) = self.refresh_metadata(Some(&[&known.name]), false).await?;
            known = metadata.topics.remove(&known.name).unwrap_or(known);
        }
        Ok(known)
    }

    /// Fetches metadata and caches it. Returns it with the error codes of topics.
    pub(crate) async fn refresh_metadata(
        &self,
        topics: Option<&[&str]>,
        create: bool,
    ) -> Result<(Metadata, Vec<(String, ErrorCode)>)> {
        let request = MetadataRequest {
            topics: topics.map(|names| names.iter().map(|name| topic_by_name(name)).collect()),
            allow_auto_topic_creation: create,
            ..MetadataRequest::default()
        };
        let mut response = self.call_any(&request).await?;
        if must_rebootstrap(&response) {
            self.forget_brokers();
            response = self.call_any(&request).await?;
        }
        if must_rebootstrap(&response) {
            let bootstrap = self.shared.bootstrap.join(",");
            return Err(Error::new(Kind::Connect, format!("{bootstrap} names no brokers: REBOOTSTRAP_REQUIRED")));
        }
        check_code(response.error_code, || "metadata".to_owned(), None)?;

        let (metadata, errors) = parse_metadata(response);
        let mut cached = self.shared.metadata.lock();
        for (name, code) in &errors {
            if *code == ErrorCode::UnknownTopicOrPartition {
                cached.topics.remove(name);
            }
        }
        for (name, topic) in &metadata.topics {
            let newer = topic.merge_epochs(cached.topics.get(name));
            cached.topics.insert(name.clone(), newer);
        }
        cached.brokers.clone_from(&metadata.brokers);
        cached.cluster_id.clone_from(&metadata.cluster_id);
        cached.controller = metadata.controller;
        self.shared.metadata_version.fetch_add(1, Ordering::Release);
        drop(cached);
        Ok((metadata, errors))
    }

    /// Makes the next request go to the bootstrap addresses, as a broker or a proxy asks when the cluster has moved (KIP-1102).
    fn forget_brokers(&self) {
        *self.shared.rebootstrapped_at.lock() = Some(Instant::now());
        self.shared.connections.lock().clear();
        let mut metadata = self.shared.metadata.lock();
        metadata.brokers.clear();
        metadata.controller = -1;
        // The epochs of the brokers that come next may be lower.
        for partition in metadata.topics.values_mut().flat_map(|topic| &mut topic.partitions) {
            partition.leader = -1;
            partition.leader_epoch = -1;
        }
    }

    /// Whether a connection is open, and was opened after the client last went back to its bootstrap addresses.
    pub(crate) fn is_current(&self, connection: &Connection) -> bool {
        !connection.is_closed() && self.shared.rebootstrapped_at.lock().is_none_or(|at| at <= connection.opened_at())
    }

    /// Sends a request to the brokers in turn, until one responds.
    pub(crate) async fn call_any<R: Request + Clone + Sync>(&self, request: &R) -> Result<R::Response> {
        self.call_any_versioned(|_| request.clone()).await
    }

    /// Like [`Client::call_any`], for a request whose fields depend on the version.
    pub(crate) async fn call_any_versioned<R: Request>(&self, request: impl Fn(i16) -> R) -> Result<R::Response> {
        let mut failures = Vec::new();
        if let Some(answer) = self.call_known_brokers(&request, &mut failures).await {
            return answer;
        }

        let mut left = self.shared.bootstrap.iter();
        let mut connecting = JoinSet::new();
        while left.len() > 0 || !connecting.is_empty() {
            if let Some(address) = left.next() {
                let address = address.clone();
                let settings = self.shared.settings.clone();
                connecting.spawn(async move { Connection::connect(&address, &settings).await });
            }
            // A silent address does not hold up the next one for long.
            let time_limit = if left.len() > 0 { SILENT_BROKER } else { Duration::MAX };
            let Ok(Some(Ok(connected))) = tokio::time::timeout(time_limit, connecting.join_next()).await else {
                continue;
            };
            let result = match connected {
                Ok(connection) => connection.call_versioned(&request).await,
                Err(error) => Err(error),
            };
            match result {
                Err(error) if error.is_retriable() => failures.push(error),
                result => return result,
            }
        }
        Err(Error::joined(Kind::Connect, &failures))
    }

    /// Returns the broker that this client runs in, if it does.
    fn home(&self) -> Option<i32> {
        self.shared.connector.as_ref().map(|connector| connector.home)
    }

    fn brokers_round_robin(&self) -> Vec<i32> {
        if let Some(home) = self.home() {
            return vec![home];
        }
        let mut brokers: Vec<i32> = self.shared.metadata.lock().brokers.iter().map(|broker| broker.id).collect();
        let rotation = self.shared.next_broker.fetch_add(1, Ordering::Relaxed) % brokers.len().max(1);
        brokers.rotate_left(rotation);
        let silent = self.shared.silent.lock();
        let now = Instant::now();
        brokers.sort_by_key(|broker| silent.get(broker).is_some_and(|until| now < *until));
        brokers
    }

    /// Sends a request to a broker.
    pub(crate) async fn call<R: Request>(&self, broker: i32, request: &R) -> Result<R::Response> {
        self.connection(broker).await?.call(request).await
    }

    /// Sends a request to the controller, or to another broker, which forwards it, if the controller is unreachable.
    ///
    /// Does not retry once the request may have arrived: creating a topic twice would report that it exists.
    pub(crate) async fn call_controller<R: Request + Clone + Sync>(&self, request: &R) -> Result<R::Response> {
        self.call_controller_versioned(|_| request.clone()).await
    }

    /// Returns the connection to the controller, or to another broker if the controller is unreachable.
    pub(crate) async fn controller_connection(&self) -> Result<Arc<Connection>> {
        let controller = self.home().unwrap_or_else(|| self.shared.metadata.lock().controller);
        match self.connection(controller).await {
            Ok(connection) => Ok(connection),
            Err(_) => self.any_connection().await,
        }
    }

    /// Like [`Client::call_controller`], for a request whose fields depend on the version.
    pub(crate) async fn call_controller_versioned<R: Request>(
        &self,
        request: impl Fn(i16) -> R,
    ) -> Result<R::Response> {
        let result = self.controller_connection().await?.call_versioned(request).await;
        if result.as_ref().is_err_and(Error::is_unanswered) {
            // The next request finds the new controller.
            self.shared.metadata.lock().controller = -1;
        }
        result
    }

    /// Refreshes the list of brokers and returns a connection to the first one that is reachable.
    pub(crate) async fn any_connection(&self) -> Result<Arc<Connection>> {
        self.refresh_metadata(Some(&[]), false).await?;
        let mut failure = Error::new(Kind::Connect, "no broker is known");
        for id in self.brokers_round_robin() {
            match self.connection(id).await {
                Ok(connection) => return Ok(connection),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    /// Returns the open connection to a broker, if there is one.
    pub(crate) fn cached_connection(&self, broker: i32) -> Option<Arc<Connection>> {
        self.shared.connections.lock().get(&broker).filter(|connection| self.is_current(connection)).cloned()
    }

    /// Drops the cached connection to a broker, because it may lead to a different broker. That happens when restarted
    /// pods get each other's IP addresses and DNS is updated late. The client cannot check this, since responses do not
    /// identify their sender.
    pub(crate) fn distrust_connection(&self, broker: i32) {
        self.shared.connections.lock().remove(&broker);
    }

    /// Opens a new connection to a broker.
    pub(crate) async fn new_connection(&self, broker: i32) -> Result<Connection> {
        if let Some(connector) = &self.shared.connector {
            return Connection::connect_through(connector, broker, &self.shared.settings).await;
        }
        let address = {
            let metadata = self.shared.metadata.lock();
            metadata.brokers.iter().find(|known| known.id == broker).map(Broker::address)
        };
        let Some(address) = address else {
            let message = format!("unknown broker {broker}: it is down, or not in the cluster");
            return Err(Error::new(Kind::Connect, message));
        };
        self.open_connection_to(&address).await
    }

    /// Opens a new connection to a broker that the metadata may not list yet.
    pub(crate) async fn new_connection_to(&self, broker: &Broker) -> Result<Connection> {
        match self.shared.connector {
            Some(_) => self.new_connection(broker.id).await,
            None => self.open_connection_to(&broker.address()).await,
        }
    }

    /// Returns the id of the cluster that answers at an address, which may be another one than this client's.
    pub async fn cluster_id_at(&self, address: &str) -> Result<Option<String>> {
        // A connector reaches only the nodes of its own cluster.
        if self.shared.connector.is_some() {
            return Ok(None);
        }
        let connection = Connection::connect(address, &self.shared.settings).await?;
        let request = MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() };
        Ok(connection.call(&request).await?.cluster_id)
    }

    /// Opens a new connection to an address. Logs when a broker is lost, and when it is back.
    pub(crate) async fn open_connection_to(&self, address: &str) -> Result<Connection> {
        let connected = Connection::connect(address, &self.shared.settings).await;
        let mut lost = self.shared.unreachable.lock();
        match &connected {
            Ok(_) if lost.remove(address) => tracing::info!("broker at {address} is back"),
            Err(error) if lost.insert(address.to_owned()) => {
                tracing::warn!("lost the broker at {address}; retrying: {error}");
            }
            _ => {}
        }
        connected
    }

    /// Returns the connection to a broker, and opens it if necessary.
    pub(crate) async fn connection(&self, broker: i32) -> Result<Arc<Connection>> {
        if let Some(connection) = self.cached_connection(broker) {
            return Ok(connection);
        }
        let connecting = Arc::clone(self.shared.connecting.lock().entry(broker).or_default());
        let _connecting = connecting.lock().await;
        if let Some(connection) = self.cached_connection(broker) {
            return Ok(connection);
        }
        let opened = Arc::new(self.new_connection(broker).await?);
        self.shared.connections.lock().insert(broker, Arc::clone(&opened));
        Ok(opened)
    }
}

fn parse_metadata(response: MetadataResponse) -> (Metadata, Vec<(String, ErrorCode)>) {
    let mut brokers: Vec<Broker> = response
        .brokers
        .into_iter()
        .map(|broker| Broker { id: broker.node_id, host: broker.host, port: broker.port, rack: broker.rack })
        .collect();
    brokers.sort_by_key(|broker| broker.id);
    let mut metadata = Metadata {
        cluster_id: response.cluster_id,
        controller: response.controller_id,
        brokers,
        topics: HashMap::new(),
    };
    let mut errors = Vec::new();
    for topic in response.topics {
        let name = topic.name.clone().unwrap_or_default();
        let code = ErrorCode::from_number(topic.error_code);
        if code.is_none() {
            metadata.topics.insert(name.clone(), parse_topic(name, topic));
        } else {
            errors.push((name, code));
        }
    }
    (metadata, errors)
}

fn parse_topic(name: String, topic: MetadataResponseTopic) -> Topic {
    let mut partitions: Vec<Partition> = topic
        .partitions
        .into_iter()
        .map(|partition| Partition {
            index: partition.partition_index,
            leader: partition.leader_id,
            leader_epoch: partition.leader_epoch,
            replicas: partition.replica_nodes,
            isr: partition.isr_nodes,
            offline: partition.offline_replicas,
        })
        .collect();
    partitions.sort_by_key(|partition| partition.index);
    Topic { name, id: topic.topic_id, is_internal: topic.is_internal, partitions }
}

fn topic_by_name(name: &str) -> MetadataRequestTopic {
    MetadataRequestTopic { topic_id: Uuid::nil(), name: Some(name.to_owned()) }
}

fn must_rebootstrap(response: &MetadataResponse) -> bool {
    response.error_code == ErrorCode::RebootstrapRequired.number()
}
