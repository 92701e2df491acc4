//! The image: the controller's state as of one entry, of which every broker has a copy.
//!
//! Readers on all threads hold an image while the controller folds the next entry, and clients can create hundreds of
//! thousands of topics, ACLs and schemas. Copying all that for each entry would be too slow. So an image is immutable
//! once it is shared, and its large collections are persistent maps: the next image shares all that has not changed.
//!
//! Invariant: folding the result of `Image::as_changes` into an empty image gives the same state again. A snapshot
//! consists of these changes and the image's position.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_protocol::error_code::ErrorCode;
use rpds::RedBlackTreeMapSync;
use uuid::Uuid;

pub use super::broker::{Broker, Listener};
use super::bucket::state::BucketState;
use super::change::{Change, ChangedPartition, ConfigChange, FeatureChange, Kind, TopicChange};
use super::findings::stored::KeptFindings;
use super::logins::state::Logins;
use super::mirrors::state::Mirrors;
use super::operations::state::Operations;
use super::operations::stored::Mode;
pub use super::partition::{LogEnd, Partition, ReplicaId, SoleVoter, Topic};
use super::prefix_limits::state::Limits;
use super::registry::state::Registry;
pub use super::resource_type::ResourceType;
use super::restore::stored::{Phase, RestoreState};
use super::security::state::Security;
use super::subscriptions::state::Subscription;
use super::topic_summary::TopicSummary;
use super::topics::is_internal;
use super::tracked_map::TrackedMap;
use super::uuids::uuid_of;
use crate::config::Settings;
use crate::config::describe::BrokerSettings;
use crate::config::topic::TopicConfig;
use crate::rejection::Rejection;

/// A placeholder node id that selects the cluster-wide settings, without the overrides of any single broker.
pub(super) const NO_NODE: i32 = -1;

/// The entry of the controller's log that made an image. Of two committed images, the newer one has the greater
/// position.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct ImagePosition {
    /// The entry's term.
    pub term: i32,
    /// The entry's index.
    pub index: i64,
}

/// The image: the state of the controller as of one log entry. Each entry creates a new image. State that clients can
/// grow is kept in persistent maps, so that a new image costs only the size of its changes.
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
    /// The position in the controller's log at which this image was created. A coordinator uses it to tell whether an
    /// item that the image lacks was deleted or has not been created yet. It stays 0 below the feature level of queues,
    /// because the snapshots of older releases do not have it.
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
    /// The logins of browsers. They are not part of `security`, because each change of that makes every connection
    /// check its rights again.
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

impl Image {
    /// Returns the counter from which new replicas get their numbers. It never decreases.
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

    /// Whether a whole cluster is being restored into this one.
    pub fn is_restoring(&self) -> bool {
        self.restore.phase() == Phase::Running
    }

    /// Rejects a request while a cluster restore is running, with an error after which clients retry.
    pub(super) fn check_not_restoring(&self) -> Result<(), Rejection> {
        if !self.is_restoring() {
            return Ok(());
        }
        let source = self.restore.source();
        let message = format!(
            "the cluster is being restored. If that has stopped, run `highwater restore {source}` again, or give it up with \
             `highwater backup cancel-restore`"
        );
        Err(Rejection::new(ErrorCode::LeaderNotAvailable, message))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A snapshot contained each level once, so the epoch fell to the number of features. Clients keep the highest
    /// epoch that they have seen, and would have missed later changes.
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
