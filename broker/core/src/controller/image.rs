//! The controller's state, which every broker has a copy of.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_protocol::ids::{EntryId, Index, LeaderEpoch};
use rpds::RedBlackTreeMapSync;
use uuid::Uuid;

use super::bucket::BucketState;
use super::change::{
    BrokerChange, Change, ChangedPartition, ConfigChange, FeatureChange, Kind, ListenerChange, LogEndChange,
    PartitionChange, SoleVoterChange, TopicChange,
};
use super::features::Supported;
use super::findings::KeptFindings;
use super::logins::Logins;
use super::mirrors::Mirrors;
use super::operations::{Mode, Operations};
use super::prefix_limits::Limits;
use super::registry::Registry;
use super::restore::{Phase, RestoreState};
use super::security::Security;
use super::subscriptions::Subscription;
use super::topic_summary::TopicSummary;
use super::topics::is_internal;
use super::tracked_map::TrackedMap;
use crate::config::Settings;
use crate::config::describe::BrokerSettings;
use crate::config::table::{self, Table};
use crate::config::topic::TopicConfig;

/// Stands for a node id where the settings of the whole cluster are meant, without those set for a single broker.
pub(super) const NO_NODE: i32 = -1;

/// The type of resource that a setting belongs to.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ResourceType {
    /// A topic.
    Topic,
    /// A broker, or all brokers if the name is empty.
    Broker,
    /// A client metrics subscription.
    ClientMetrics,
    /// A group.
    Group,
}

/// A registered broker.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Broker {
    /// Node id.
    pub node_id: i32,
    /// Id of its data directory.
    pub directory_id: Uuid,
    /// Random number of its current run. An image that contains a process's own incarnation is not older than that process.
    pub incarnation: u64,
    /// Rack, if it has one.
    pub rack: Option<String>,
    /// Addresses for clients.
    pub listeners: Vec<Listener>,
    /// Whether it is fenced: clients are not sent to it, and it gets no new partitions.
    pub is_fenced: bool,
    /// The feature levels that it supports.
    pub supported: Supported,
}

/// An address for clients.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Listener {
    /// Listener name.
    pub name: String,
    /// Host name or address.
    pub host: String,
    /// Port.
    pub port: u16,
}

/// A topic.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Topic {
    /// Topic name.
    pub name: String,
    /// Topic id. A topic that is created again gets a new one.
    pub id: Uuid,
    /// Partitions, in the order of their numbers.
    pub partitions: Vec<Partition>,
    /// Number of replicas that each partition gets as soon as there are enough brokers; 0 if it keeps the replicas that it
    /// has.
    pub target_replicas: u32,
}

/// A partition.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Partition {
    /// Partition number.
    pub index: i32,
    /// The assigned replicas, the preferred leader first.
    pub replicas: Vec<ReplicaId>,
    /// Raft ids of those `replicas` that are not yet voters.
    pub joining: Vec<u64>,
    /// Replicas that are no longer assigned. They stay until they have left the Raft group.
    pub leaving: Vec<ReplicaId>,
    /// Raft ids of those `leaving` replicas whose disk is lost. They do not run and cannot come back.
    pub lost: Vec<u64>,
    /// Raft ids of the initial voters. The log of every later replica starts with the same ones.
    pub founders: Vec<u64>,
    /// During a reassignment: the nodes that had the replicas before it.
    pub reassigned_from: Vec<i32>,
    /// The log ends that withdrawn replicas have reported, one each.
    pub log_ends: Vec<LogEnd>,
    /// The only voter, after a majority had lost its page caches: the replica with the longest log.
    pub sole_voter: Option<SoleVoter>,
    /// Raft id of the replica that an operator has chosen as the only voter, until it has reported the end of its log; 0
    /// for none.
    pub recovers_from: u64,
    /// Term in which the replica that an operator chose became the only voter; 0 if there was none. Logs that have not been
    /// in the Raft group since then may contain other records, and are ignored.
    pub recovered_in_term: u64,
}

/// The end of the log of a withdrawn replica. Acknowledged records may be missing there or on others.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogEnd {
    /// Raft id of the replica.
    pub raft_id: u64,
    /// Highest term that it knows.
    pub known_term: u64,
    /// Last entry of its log.
    pub last: EntryId,
}

/// A replica that continues as the only voter of its Raft group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SoleVoter {
    /// Raft id of the replica.
    pub raft_id: u64,
    /// Its term, higher than all terms before.
    pub term: u64,
    /// The last entry of its log when it was chosen.
    pub last: EntryId,
}

/// A replica.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ReplicaId {
    /// Node id.
    pub node_id: i32,
    /// Raft id: the node id in the upper half, and in the lower half a number that is never used again.
    pub raft_id: u64,
}

impl ReplicaId {
    /// Returns the replica on a node with a number.
    pub fn new(node_id: i32, number: u32) -> Self {
        Self { node_id, raft_id: u64::from(node_id.unsigned_abs()) << 32 | u64::from(number) }
    }

    /// Returns the replica with a Raft id.
    pub fn from_raft_id(raft_id: u64) -> Self {
        Self { node_id: i32::try_from(raft_id >> 32).unwrap_or(i32::MAX), raft_id }
    }

    /// Returns its number, which is unique in the cluster.
    pub fn number(self) -> u32 {
        u32::try_from(self.raft_id & u64::from(u32::MAX)).unwrap_or(0)
    }
}

/// The entry of the controller's log that made an image. Of two committed images, the newer one has the greater position.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct ImagePosition {
    /// The entry's term.
    pub term: i32,
    /// The entry's index.
    pub index: i64,
}

/// The image: the state of the controller, as of one entry.
///
/// Each entry makes a new image. Whatever clients can pile up is in persistent maps, so that it costs only its own size.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Image {
    /// Cluster id.
    pub cluster_id: Uuid,
    /// Registered brokers, by node id.
    pub brokers: BTreeMap<i32, Broker>,
    /// Finalized feature levels.
    pub features: BTreeMap<String, i16>,
    /// Increases with each change of a feature level.
    pub features_epoch: i64,
    /// Tells a coordinator whether something that the image lacks was deleted, or is yet to come. It stays 0 below the
    /// feature level of queues, because the snapshots of older releases do not have it.
    pub position: ImagePosition,
    pub(super) next_producer_id: i64,
    pub(super) next_replica: u32,
    /// The controller's own Raft group, once a broker has registered.
    pub controllers: Option<Partition>,
    topics: TrackedMap<String, Arc<Topic>>,
    names: RedBlackTreeMapSync<Uuid, String>,
    pub(super) summary: TopicSummary,
    configs: TrackedMap<(ResourceType, String), Settings>,
    /// The number of resources in `configs`, for the types that have any.
    configured: BTreeMap<ResourceType, usize>,
    /// Users and ACLs.
    pub security: Arc<Security>,
    /// The logins of browsers. They are apart from `security`, whose changes make every connection look again.
    pub logins: Logins,
    /// The list of nodes, and planned moves.
    pub operations: Arc<Operations>,
    subscriptions: TrackedMap<String, Arc<Subscription>>,
    /// Schemas and their subjects.
    pub registry: Registry,
    /// The owner of the bucket, and the folders of deleted topics.
    pub bucket: BucketState,
    /// The restore of another cluster into this one.
    pub restore: RestoreState,
    /// The mirrors of other clusters.
    pub mirrors: Mirrors,
    /// The limits for prefixes of names.
    pub limits: Limits,
    pub(super) findings: Arc<KeptFindings>,
}

impl ResourceType {
    /// Returns the settings that a resource of this type can have.
    pub fn table(self) -> &'static Table {
        match self {
            Self::Topic => &table::TOPIC,
            Self::Broker => &table::BROKER,
            Self::Group => &table::GROUP,
            Self::ClientMetrics => &table::CLIENT_METRICS,
        }
    }

    /// Returns its number in Kafka's protocol.
    pub fn number(self) -> i8 {
        match self {
            Self::Topic => 2,
            Self::Broker => 4,
            Self::ClientMetrics => 16,
            Self::Group => 32,
        }
    }

    /// Finds a type by its number.
    pub fn from_number(number: i8) -> Option<Self> {
        [Self::Topic, Self::Broker, Self::ClientMetrics, Self::Group].into_iter().find(|kind| kind.number() == number)
    }
}

impl Partition {
    /// Returns the Raft id of the replica on a node, whether it is assigned or still leaving.
    pub fn raft_id_on(&self, node_id: i32) -> Option<u64> {
        self.replica_on(node_id).map(|replica| replica.raft_id)
    }

    pub(super) fn replica_on(&self, node_id: i32) -> Option<ReplicaId> {
        let mut all = self.replicas.iter().chain(&self.leaving);
        all.find(|replica| replica.node_id == node_id && !self.lost.contains(&replica.raft_id)).copied()
    }

    /// Whether a replica runs on a node, or would return there if the reassignment were reverted.
    pub(super) fn needs_node(&self, node_id: i32) -> bool {
        self.replica_on(node_id).is_some() || self.reassigned_from.contains(&node_id)
    }

    pub(super) fn from_change(index: i32, change: PartitionChange) -> Self {
        Self {
            index,
            replicas: change.replicas.into_iter().map(ReplicaId::from_raft_id).collect(),
            joining: change.joining,
            leaving: change.leaving.into_iter().map(ReplicaId::from_raft_id).collect(),
            lost: change.lost,
            founders: change.founders,
            reassigned_from: change.reassigned_from,
            log_ends: change.log_ends.into_iter().map(LogEnd::from_change).collect(),
            sole_voter: change.sole_voter.map(SoleVoter::from_change),
            recovers_from: change.recovers_from,
            recovered_in_term: change.recovered_in_term,
        }
    }

    pub(super) fn as_change(&self) -> PartitionChange {
        PartitionChange {
            replicas: self.replicas.iter().map(|replica| replica.raft_id).collect(),
            joining: self.joining.clone(),
            leaving: self.leaving.iter().map(|replica| replica.raft_id).collect(),
            lost: self.lost.clone(),
            founders: self.founders.clone(),
            reassigned_from: self.reassigned_from.clone(),
            log_ends: self.log_ends.iter().map(|end| end.as_change()).collect(),
            sole_voter: self.sole_voter.map(SoleVoter::as_change),
            recovers_from: self.recovers_from,
            recovered_in_term: self.recovered_in_term,
        }
    }

    /// Returns the change that stores this partition of a topic. The nil id stands for the controller's own Raft group.
    pub(super) fn changed(&self, topic_id: Uuid) -> Change {
        let partition = self.as_change();
        if topic_id.is_nil() {
            return Kind::Controllers(partition).into();
        }
        Kind::Partition(ChangedPartition { topic_id: topic_id.as_bytes().to_vec(), index: self.index, partition })
            .into()
    }
}

impl SoleVoter {
    fn from_change(change: SoleVoterChange) -> Self {
        let last = EntryId { index: Index(change.last_index), term: LeaderEpoch(change.last_term) };
        Self { raft_id: change.raft_id, term: change.term, last }
    }

    fn as_change(self) -> SoleVoterChange {
        let Self { raft_id, term, last } = self;
        SoleVoterChange { raft_id, term, last_term: last.term.0, last_index: last.index.0 }
    }
}

impl LogEnd {
    pub(super) fn from_change(change: LogEndChange) -> Self {
        let last = EntryId { index: Index(change.last_index), term: LeaderEpoch(change.last_term) };
        Self { raft_id: change.raft_id, known_term: change.known_term, last }
    }

    pub(super) fn as_change(&self) -> LogEndChange {
        let &Self { raft_id, known_term, last } = self;
        LogEndChange { raft_id, known_term, last_term: last.term.0, last_index: last.index.0 }
    }
}

impl Image {
    /// The counter from which replicas get their numbers. It never falls.
    pub fn replica_counter(&self) -> u32 {
        self.next_replica
    }

    /// Returns all topics, sorted by name.
    pub fn topics(&self) -> impl Iterator<Item = &Arc<Topic>> {
        self.topics.iter().map(|(_, topic)| topic)
    }

    /// Returns the topics of users whose names begin with a prefix, sorted by name.
    pub fn topics_with_prefix<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = &'a Arc<Topic>> {
        let names = self.topics.keys_from(prefix.to_owned()).take_while(move |name| name.starts_with(prefix));
        names.filter(|name| !is_internal(name)).filter_map(|name| self.topic(name))
    }

    /// Returns the partitions of all topics.
    pub(super) fn partitions(&self) -> impl Iterator<Item = &Partition> {
        self.topics().flat_map(|topic| &topic.partitions)
    }

    /// Returns the topics with replicas to add or remove, sorted by name.
    pub fn changing_topics(&self) -> impl Iterator<Item = &Arc<Topic>> {
        self.summary.changing().filter_map(|name| self.topic(name))
    }

    /// Returns the topics that differ from an earlier image, sorted by name: each as it was and as it is.
    pub fn topics_changed_since<'a>(&'a self, before: &'a Self) -> Vec<(Option<&'a Topic>, Option<&'a Topic>)> {
        let names = self.topics.changed_since(&before.topics).into_iter();
        names.map(|name| (before.topic(name).map(Arc::as_ref), self.topic(name).map(Arc::as_ref))).collect()
    }

    /// Returns the names of the resources of a type whose settings differ from an earlier image, sorted.
    pub fn settings_changed_since<'a>(&'a self, before: &'a Self, kind: ResourceType) -> Vec<&'a str> {
        let changed = self.configs.changed_since(&before.configs).into_iter();
        changed.filter(|(of, _)| *of == kind).map(|(_, name)| name.as_str()).collect()
    }

    /// Finds a topic by its name.
    pub fn topic(&self, name: &str) -> Option<&Arc<Topic>> {
        self.topics.get(name)
    }

    /// Finds a topic by its id.
    pub fn topic_by_id(&self, id: Uuid) -> Option<&Arc<Topic>> {
        self.names.get(&id).and_then(|name| self.topics.get(name))
    }

    /// Finds a partition. The nil id stands for the controller's own Raft group.
    pub fn partition(&self, topic_id: Uuid, index: i32) -> Option<&Partition> {
        if topic_id.is_nil() {
            return self.controllers.as_ref();
        }
        self.topic_by_id(topic_id)?.partitions.get(usize::try_from(index).ok()?)
    }

    /// Finds a push subscription by its name.
    pub fn subscription(&self, name: &str) -> Option<&Subscription> {
        self.subscriptions.get(name).map(Arc::as_ref)
    }

    /// Returns all push subscriptions, sorted by name.
    pub fn subscriptions(&self) -> impl Iterator<Item = &Arc<Subscription>> {
        self.subscriptions.iter().map(|(_, subscription)| subscription)
    }

    /// Whether a broker is registered and not fenced.
    pub(super) fn is_alive(&self, node_id: i32) -> bool {
        self.brokers.get(&node_id).is_some_and(|broker| !broker.is_fenced)
    }

    /// Returns the brokers that are not being removed.
    pub(super) fn staying_brokers(&self) -> impl Iterator<Item = &Broker> {
        self.brokers.values().filter(|broker| self.operations.mode(broker.node_id) != Mode::Leaving)
    }

    /// Counts the brokers that are neither being removed nor fenced.
    pub(super) fn alive_brokers(&self) -> usize {
        self.staying_brokers().filter(|broker| !broker.is_fenced).count()
    }

    /// Returns the settings of a resource.
    pub fn settings(&self, kind: ResourceType, name: &str) -> &Settings {
        static NONE: Settings = Settings::new();
        self.configs.get(&(kind, name.to_owned())).unwrap_or(&NONE)
    }

    /// Returns the names of the resources of a type that have settings.
    pub fn configured_resources(&self, kind: ResourceType) -> impl Iterator<Item = &str> {
        let from = self.configs.keys_from((kind, String::new()));
        from.take_while(move |(of, _)| *of == kind).map(|(_, name)| name.as_str())
    }

    /// Returns how many resources of a type have settings.
    pub(super) fn configured_count(&self, kind: ResourceType) -> usize {
        self.configured.get(&kind).copied().unwrap_or(0)
    }

    /// Returns the settings of a broker, including those that its process was started with.
    pub fn broker_settings<'a>(&'a self, node_id: i32, fixed: &'a Settings) -> BrokerSettings<'a> {
        BrokerSettings {
            broker: self.settings(ResourceType::Broker, &node_id.to_string()),
            default_broker: self.settings(ResourceType::Broker, ""),
            fixed,
        }
    }

    /// Returns the settings of a topic that are in force on a broker.
    pub fn topic_config(&self, topic: &str, node_id: i32, fixed: &Settings) -> TopicConfig {
        let mut config = self.config_with(self.settings(ResourceType::Topic, topic), node_id, fixed);
        self.add_disk_limits(topic, &mut config);
        TopicConfig {
            mirror: self.mirrors.config(topic),
            has_validated_batches: self.has_validated_batches(),
            ..config
        }
    }

    /// Returns the settings in force on a broker for a topic whose own settings are `own`.
    pub fn config_with(&self, own: &Settings, node_id: i32, fixed: &Settings) -> TopicConfig {
        TopicConfig::of(own, self.broker_settings(node_id, fixed))
    }

    pub(super) fn fold(&mut self, change: Change) {
        match change.kind {
            Some(Kind::Cluster(id)) => self.cluster_id = uuid_of(&id),
            Some(Kind::Broker(broker)) => {
                self.brokers.insert(broker.node_id, Broker::from_change(broker));
            }
            Some(Kind::BrokerRemoved(node_id)) => {
                self.brokers.remove(&node_id);
            }
            Some(Kind::Topic(topic)) => self.fold_topic(topic),
            Some(Kind::TopicDeleted(id)) => self.fold_deletion(uuid_of(&id)),
            Some(Kind::Config(config)) => self.fold_config(config),
            Some(Kind::NextProducerId(id)) => self.next_producer_id = id,
            Some(Kind::NextReplica(number)) => self.next_replica = number,
            Some(Kind::Controllers(change)) => self.controllers = Some(Partition::from_change(0, change)),
            Some(Kind::Partition(changed)) => self.fold_partition(changed),
            Some(Kind::Feature(feature)) => {
                // Level 0 means not finalized.
                match i16::try_from(feature.level).unwrap_or(i16::MAX) {
                    0 => self.features.remove(&feature.name),
                    level => self.features.insert(feature.name, level),
                };
                self.features_epoch += 1;
            }
            Some(Kind::FeaturesEpoch(epoch)) => self.features_epoch = epoch,
            Some(
                change @ (Kind::Node(_)
                | Kind::NodeForgotten(_)
                | Kind::Voters(_)
                | Kind::Move(_)
                | Kind::MoveEnded(_)
                | Kind::WantsBalance(_)),
            ) => Arc::make_mut(&mut self.operations).fold(change),
            Some(Kind::Subscription(change)) => {
                let subscription = Subscription::from_change(*change);
                self.subscriptions.insert(subscription.name.clone(), Arc::new(subscription));
            }
            Some(Kind::SubscriptionDeleted(name)) => self.subscriptions.remove(&name),
            Some(Kind::Registry(change)) => self.registry.fold(change),
            Some(Kind::Bucket(change)) => self.bucket.fold(change),
            Some(Kind::Restore(state)) => self.restore = state,
            Some(Kind::Findings(findings)) => self.findings = Arc::new(findings),
            Some(Kind::Limits(limits)) => self.limits.fold(limits),
            Some(Kind::Mirror(change)) => {
                self.mirrors.fold(change);
                self.registry.is_mirrored = self.mirrors.iter().any(|mirror| mirror.copies_schemas());
            }
            Some(Kind::Login(login)) => self.logins.insert(login),
            Some(Kind::LoginUpdated(update)) => {
                self.logins.update(&update);
            }
            Some(Kind::LoginEnded(id)) => self.logins.remove(&id),
            Some(security) => Arc::make_mut(&mut self.security).fold(security),
            None => {}
        }
    }

    /// Returns the changes that turn an empty image into this one.
    pub(super) fn as_changes(&self) -> Vec<Change> {
        let mut changes: Vec<Change> = vec![
            Kind::Cluster(self.cluster_id.as_bytes().to_vec()).into(),
            Kind::NextProducerId(self.next_producer_id).into(),
            Kind::NextReplica(self.next_replica).into(),
        ];
        changes.extend(self.controllers.iter().map(|group| Kind::Controllers(group.as_change()).into()));
        changes.extend(self.brokers.values().map(|broker| Kind::Broker(broker.as_change()).into()));
        changes.extend(self.topics().map(|topic| Kind::Topic(topic.as_change()).into()));
        for ((kind, resource), settings) in self.configs.iter() {
            for (name, value) in settings {
                let config = ConfigChange {
                    resource_type: i32::from(kind.number()),
                    resource: resource.clone(),
                    name: name.clone(),
                    value: Some(value.clone()),
                };
                changes.push(Kind::Config(config).into());
            }
        }

        for (name, level) in &self.features {
            changes.push(Kind::Feature(FeatureChange { name: name.clone(), level: i32::from(*level) }).into());
        }
        // Folding a level raises the epoch, so the real one comes after all levels.
        changes.push(Kind::FeaturesEpoch(self.features_epoch).into());

        changes.extend(self.security.as_changes());
        changes.extend(self.logins.as_changes());
        changes.extend(self.operations.as_changes());
        changes.extend(self.subscriptions().map(|stored| Kind::Subscription(Box::new(stored.as_change())).into()));
        changes.extend(self.registry.as_changes());
        changes.extend(self.bucket.as_changes());
        if self.restore.phase() != Phase::None {
            changes.push(Kind::Restore(self.restore.clone()).into());
        }
        changes.extend(self.mirrors.as_changes());
        changes.extend(self.limits.as_changes());
        if !self.findings.list.is_empty() {
            changes.push(Kind::Findings(KeptFindings::clone(&self.findings)).into());
        }
        changes
    }

    fn fold_topic(&mut self, topic: TopicChange) {
        let id = uuid_of(&topic.id);
        let partitions =
            (0..).zip(topic.partitions).map(|(index, change)| Partition::from_change(index, change)).collect();
        let topic = Topic { name: topic.name, id, partitions, target_replicas: topic.target_replicas };

        if let Some(before) = self.topics.get(&topic.name) {
            self.summary.remove_topic(before);
        }
        self.summary.add_topic(&topic);
        self.names.insert_mut(id, topic.name.clone());
        self.topics.insert(topic.name.clone(), Arc::new(topic));
    }

    fn fold_deletion(&mut self, id: Uuid) {
        let Some(topic) = self.topic_by_id(id).cloned() else { return };
        self.summary.remove_topic(&topic);
        self.names.remove_mut(&id);
        self.bucket.forget_topic(id);
        self.mirrors.forget_topic(&topic.name);
        self.topics.remove(&topic.name);
        self.remove_settings(&(ResourceType::Topic, topic.name.clone()));
    }

    fn fold_partition(&mut self, changed: ChangedPartition) {
        let Some(name) = self.names.get(&uuid_of(&changed.topic_id)) else { return };
        let Some(topic) = self.topics.get_mut(name) else { return };
        let index = usize::try_from(changed.index).unwrap_or(usize::MAX);
        let Some(partition) = Arc::make_mut(topic).partitions.get_mut(index) else { return };

        self.summary.remove_partition(name, partition);
        *partition = Partition::from_change(partition.index, changed.partition);
        self.summary.add_partition(name, partition);
    }

    fn fold_config(&mut self, config: ConfigChange) {
        let kind = i8::try_from(config.resource_type).ok().and_then(ResourceType::from_number);
        let Some(kind) = kind else { return };
        let key = (kind, config.resource);
        if self.configs.get(&key).is_none() {
            self.configs.insert(key.clone(), Settings::new());
            *self.configured.entry(kind).or_default() += 1;
        }

        let settings = self.configs.get_mut(&key).expect("it was just inserted");
        match config.value {
            Some(value) => settings.insert(config.name, value),
            None => settings.remove(&config.name),
        };
        if settings.is_empty() {
            self.remove_settings(&key);
        }
    }

    fn remove_settings(&mut self, key: &(ResourceType, String)) {
        if self.configs.get(key).is_some() {
            self.configs.remove(key);
            self.configured.entry(key.0).and_modify(|count| *count -= 1);
            self.configured.retain(|_, count| *count > 0);
        }
    }
}

impl Listener {
    fn from_change(change: ListenerChange) -> Self {
        Self { name: change.name, host: change.host, port: u16::try_from(change.port).unwrap_or(0) }
    }

    fn as_change(&self) -> ListenerChange {
        ListenerChange { name: self.name.clone(), host: self.host.clone(), port: u32::from(self.port) }
    }
}

impl Broker {
    pub(super) fn from_change(change: BrokerChange) -> Self {
        Self {
            node_id: change.node_id,
            directory_id: uuid_of(&change.directory_id),
            incarnation: change.incarnation,
            rack: change.rack,
            listeners: change.listeners.into_iter().map(Listener::from_change).collect(),
            is_fenced: change.is_fenced,
            supported: Supported::from_change(change.supported),
        }
    }

    pub(super) fn as_change(&self) -> BrokerChange {
        BrokerChange {
            node_id: self.node_id,
            directory_id: self.directory_id.as_bytes().to_vec(),
            incarnation: self.incarnation,
            rack: self.rack.clone(),
            listeners: self.listeners.iter().map(Listener::as_change).collect(),
            is_fenced: self.is_fenced,
            supported: self.supported.as_change(),
        }
    }
}

impl Topic {
    pub(super) fn as_change(&self) -> TopicChange {
        TopicChange {
            name: self.name.clone(),
            id: self.id.as_bytes().to_vec(),
            partitions: self.partitions.iter().map(Partition::as_change).collect(),
            target_replicas: self.target_replicas,
        }
    }
}

pub(super) fn uuid_of(bytes: &[u8]) -> Uuid {
    Uuid::from_slice(bytes).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A snapshot contained each level once, so the epoch fell to the number of features. Clients keep the highest epoch
    /// that they have seen, and would have missed later changes.
    #[test]
    fn the_epoch_of_feature_levels_survives_a_snapshot() {
        let mut image = Image::default();
        for (name, level) in [("group.version", 1), ("transaction.version", 1), ("transaction.version", 2)] {
            image.fold(Kind::Feature(FeatureChange { name: name.to_owned(), level }).into());
        }
        image.fold(Kind::Feature(FeatureChange { name: "group.version".to_owned(), level: 0 }).into());
        assert_eq!(image.features, [("transaction.version".to_owned(), 2)].into());
        assert_eq!(image.features_epoch, 4);
        let mut loaded = Image::default();
        image.as_changes().into_iter().for_each(|change| loaded.fold(change));
        assert_eq!(loaded, image);
    }
}
