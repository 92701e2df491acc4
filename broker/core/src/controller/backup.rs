//! What a backup has of the controller's state. It has no secret, and nothing about nodes or replicas.
//! Fields may be added, but never changed or removed.
//!
//! A backup must be restorable into a cluster with other nodes, and must be safe to keep in a bucket. So it is not a
//! snapshot of the image. It lists topics by their sizes and settings, and everything else as changes that a restore
//! checks and applies again.

use std::collections::BTreeSet;

use highwater_protocol::acl::{Acl, Permission};
use prost::Message;
use uuid::Uuid;

use super::bucket::stored::{Beginning, DeletedTopic};
use super::change::{Change, Kind};
use super::holdings::Holding;
use super::image::{Image, ResourceType, Topic};
use super::registry::state::Registry;
use super::security::acls;
use super::topics::is_internal;
use super::uuids::uuid_of;
use crate::config::declared::topic::{CLEANUP_POLICY, RETENTION_BYTES, RETENTION_MS};
use crate::config::declared::topic_tiering::REMOTE_STORAGE_ENABLE;
use crate::config::topic::CleanupPolicy;
use crate::config::{ConfigDef, Settings, table};

/// The controller's state as a backup stores it.
#[derive(Clone, PartialEq, Message)]
pub struct SavedState {
    /// The topics of users, sorted by name.
    #[prost(message, repeated, tag = "1")]
    pub topics: Vec<SavedTopic>,
    /// The deleted topics whose folders are still in the bucket.
    #[prost(message, repeated, tag = "2")]
    pub deleted: Vec<DeletedTopic>,
    /// ACLs, quotas, settings, schemas and subscriptions, in the order in which they are restored.
    #[prost(message, repeated, tag = "3")]
    pub(super) changes: Vec<Change>,
    /// The names of the users who have a password.
    #[prost(string, repeated, tag = "4")]
    pub users: Vec<String>,
    /// The names of the settings that are left out: those of single nodes, and those that may be secret.
    #[prost(string, repeated, tag = "5")]
    pub omitted_settings: Vec<String>,
    /// The ids of the clusters that the saved cluster was restored from, the newest first.
    #[prost(bytes = "vec", repeated, tag = "6")]
    pub(super) origins: Vec<Vec<u8>>,
    /// The first producer id that was not yet allocated to any node.
    #[prost(int64, tag = "7")]
    pub next_producer_id: i64,
    /// Whether the cluster was being restored from its first origin when this was saved. The saved state is then
    /// incomplete.
    #[prost(bool, tag = "8")]
    pub is_restoring: bool,
    /// The names of the mirrors that are not promoted. Their settings are not saved, because they contain secrets.
    #[prost(string, repeated, tag = "9")]
    pub mirrors: Vec<String>,
    /// The ACLs and quotas that mirrors have copied. They are not in `changes`, where older releases would reject them.
    #[prost(message, repeated, tag = "10")]
    pub(super) copied_access: Vec<Change>,
}

/// A topic as a backup stores it.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct SavedTopic {
    /// The topic's id.
    #[prost(bytes = "vec", tag = "1")]
    pub id: Vec<u8>,
    /// The topic's name.
    #[prost(string, tag = "2")]
    pub name: String,
    /// The number of the topic's partitions.
    #[prost(uint32, tag = "3")]
    pub partitions: u32,
    /// The topic's replication factor.
    #[prost(uint32, tag = "4")]
    pub replicas: u32,
    /// [`Topic::target_replicas`].
    #[prost(uint32, tag = "5")]
    pub target_replicas: u32,
    /// The topic's own settings.
    #[prost(btree_map = "string, string", tag = "6")]
    pub settings: Settings,
    /// The initial offsets and term of each of the topic's partitions. A restore fills this in.
    #[prost(message, repeated, tag = "7")]
    pub beginnings: Vec<Beginning>,
}

/// The highest ids that a cluster may have given out.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct UsedIds {
    /// The highest schema id.
    #[prost(int32, tag = "1")]
    pub schema: i32,
    /// The highest producer id.
    #[prost(int64, tag = "2")]
    pub producer: i64,
}

impl SavedState {
    /// Returns the parts of an image that a backup stores.
    pub fn of(image: &Image) -> Self {
        let mut state = Self {
            origins: image.bucket.origins.iter().map(|id| id.as_bytes().to_vec()).collect(),
            next_producer_id: image.next_producer_id,
            is_restoring: image.is_restoring(),
            ..Self::default()
        };
        for holding in Holding::all() {
            state.add(image, holding);
        }
        state
    }

    /// Returns the clusters that the saved state was restored from, the newest first.
    pub fn origins(&self) -> Vec<Uuid> {
        self.origins.iter().map(|id| uuid_of(id)).collect()
    }

    /// Whether some of the saved ACLs may have been copied by a mirror without being marked as such. Earlier releases
    /// did not mark them.
    pub fn may_hide_copied_rights(&self) -> bool {
        !self.mirrors.is_empty() && self.copied_access.is_empty() && !self.acls().is_empty()
    }

    /// Returns the saved state's schemas.
    pub fn registry(&self) -> Registry {
        let mut registry = Registry::default();
        for change in &self.changes {
            if let Some(Kind::Registry(change)) = &change.kind {
                registry.fold(change.clone());
            }
        }
        registry
    }

    /// Returns the highest schema id and producer id that the saved cluster had allocated.
    pub fn used_ids(&self) -> UsedIds {
        UsedIds { schema: self.registry().last_id(), producer: self.next_producer_id }
    }

    /// Raises the id counters of this state to at least `used`, so that a restored cluster does not reuse ids that were
    /// allocated after the backup.
    pub fn raise_ids(&mut self, used: UsedIds) {
        self.next_producer_id = self.next_producer_id.max(used.producer);
        self.changes.push(self.registry().raise_ids(used.schema));
    }

    /// Replaces the users, group members and ACLs with those of a later state, but keeps this state's DENY rules.
    /// Returns the ALLOW rules that were revoked since.
    pub fn take_rights_of(&mut self, later: &Self) -> Vec<Acl> {
        let mut kept = later.acls();
        let mut revoked = Vec::new();
        for acl in self.acls() {
            if acl.permission == Permission::Deny {
                kept.insert(acl);
            } else if !kept.contains(&acl) {
                revoked.push(acl);
            }
        }
        // One that cannot be read stays, and stops the restore.
        self.changes.retain(|change| acl_of(change).is_none());
        self.changes.splice(..0, kept.iter().map(|acl| Kind::Acl(acls::change(acl)).into()));
        self.changes.retain(|change| !is_member(change));
        self.changes.splice(..0, later.members().cloned());
        self.users.clone_from(&later.users);
        if self.copied_access != later.copied_access {
            // Its own come last, because it keeps its own quotas.
            self.copied_access.splice(..0, later.copied_access.iter().cloned());
        }
        revoked
    }

    /// Whether this state has a topic, setting, schema or other item that `other` lacks, or differs from it in ACLs,
    /// users or group members.
    pub fn has_more_than(&self, other: &Self) -> bool {
        !self.items().is_subset(&other.items())
            || self.acls() != other.acls()
            || self.users != other.users
            || !self.members().eq(other.members())
    }

    /// Returns the ids of the topics whose retention or cleanup policy may differ in `other`.
    pub fn topics_with_other_retention(&self, other: &Self) -> BTreeSet<Uuid> {
        let has_other_defaults = !self.retention_defaults().eq(other.retention_defaults());
        let of_other: BTreeSet<_> = other.topics.iter().map(|topic| (topic.uuid(), topic.retention())).collect();
        let differing = self
            .topics
            .iter()
            .filter(|topic| has_other_defaults || !of_other.contains(&(topic.uuid(), topic.retention())));
        differing.map(SavedTopic::uuid).collect()
    }

    fn retention_defaults(&self) -> impl Iterator<Item = &Change> {
        self.changes.iter().filter(|change| match &change.kind {
            Some(Kind::Config(config)) => {
                config.name.starts_with("log.retention.") || config.name == "log.cleanup.policy"
            }
            _ => false,
        })
    }

    fn items(&self) -> BTreeSet<Vec<u8>> {
        let mut items: BTreeSet<Vec<u8>> = self.topics.iter().map(Message::encode_to_vec).collect();
        for change in &self.changes {
            let is_counter = matches!(&change.kind, Some(Kind::Registry(change)) if change.is_counter());
            if !is_counter {
                items.insert(change.encode_to_vec());
            }
        }
        items
    }

    fn members(&self) -> impl Iterator<Item = &Change> {
        self.changes.iter().filter(|change| is_member(change))
    }

    fn acls(&self) -> BTreeSet<Acl> {
        self.changes.iter().filter_map(acl_of).collect()
    }

    fn add(&mut self, image: &Image, holding: Holding) {
        match holding {
            Holding::Acls => {
                self.changes.extend(image.security.acls.iter().map(|acl| Kind::Acl(acls::change(&acl)).into()))
            }
            Holding::Quotas => self.changes.extend(image.security.quotas.as_changes()),
            Holding::Limits => self.changes.extend(image.limits.as_changes()),
            Holding::UserGroups => self.changes.extend(image.security.user_groups.as_changes()),
            Holding::Users => {
                self.users = image.security.credentials.users().map(|(name, _)| name.to_owned()).collect()
            }
            Holding::ClusterSettings => {
                self.add_settings(image, ResourceType::Broker);
                self.add_settings(image, ResourceType::ClientMetrics);
            }
            Holding::GroupSettings => self.add_settings(image, ResourceType::Group),
            Holding::Schemas => self.changes.extend(image.registry.as_changes()),
            Holding::Topics => {
                let topics = image.topics().filter(|topic| !is_internal(&topic.name));
                self.topics = topics.map(|topic| SavedTopic::of(image, topic)).collect();
                self.deleted = image.bucket.deleted.values().map(|topic| DeletedTopic::clone(topic)).collect();
            }
            Holding::Subscriptions => {
                let subscriptions = image.subscriptions().map(|subscription| Box::new(subscription.without_secrets()));
                self.changes.extend(subscriptions.map(|change| Kind::Subscription(change).into()));
            }
            // The coordinators have them, and they have a backup of their own.
            Holding::Offsets => {}
            Holding::Mirrors => {
                self.copied_access = image.mirrors.added_by_source();
                let running = image.mirrors.iter().filter(|mirror| !mirror.is_promoted);
                self.mirrors = running.map(|mirror| mirror.name.clone()).collect();
            }
        }
    }

    fn add_settings(&mut self, image: &Image, kind: ResourceType) {
        for resource in image.configured_resources(kind) {
            self.add_settings_of(image, kind, resource);
        }
    }

    fn add_settings_of(&mut self, image: &Image, kind: ResourceType, resource: &str) {
        for (name, value) in image.settings(kind, resource) {
            match kind {
                ResourceType::Broker if !resource.is_empty() => {
                    self.omitted_settings.push(format!("{name} of node {resource}"));
                }
                // Nodes accept unknown settings, such as the password of a plug-in of Kafka.
                ResourceType::Broker if table::BROKER.find(name).is_none_or(ConfigDef::is_sensitive) => {
                    self.omitted_settings.push(name.clone());
                }
                _ => self.changes.push(Change::set(kind, resource, name, Some(value.clone()))),
            }
        }
    }
}

fn is_member(change: &Change) -> bool {
    matches!(change.kind, Some(Kind::GroupMember(_)))
}

fn acl_of(change: &Change) -> Option<Acl> {
    let Some(Kind::Acl(acl)) = &change.kind else { return None };
    acls::read(acl)
}

impl UsedIds {
    /// Raises each id to at least the one in `other`.
    pub fn include(&mut self, other: Self) {
        self.schema = self.schema.max(other.schema);
        self.producer = self.producer.max(other.producer);
    }
}

impl SavedTopic {
    /// Returns a topic in the form in which a backup stores it.
    pub fn of(image: &Image, topic: &Topic) -> Self {
        let count = |number: usize| u32::try_from(number).expect("the number of replicas is limited");
        Self {
            id: topic.id.as_bytes().to_vec(),
            name: topic.name.clone(),
            partitions: count(topic.partitions.len()),
            replicas: count(topic.partitions.iter().map(|partition| partition.replicas.len()).max().unwrap_or(1)),
            target_replicas: topic.target_replicas,
            settings: image.settings(ResourceType::Topic, &topic.name).clone(),
            beginnings: Vec::new(),
        }
    }

    /// Returns the topic id.
    pub fn uuid(&self) -> Uuid {
        uuid_of(&self.id)
    }

    fn retention(&self) -> (Option<i64>, Option<i64>, Option<CleanupPolicy>) {
        let own = &self.settings;
        (RETENTION_MS.if_set(own), RETENTION_BYTES.if_set(own), CLEANUP_POLICY.if_set(own))
    }

    /// Whether the topic has `remote.storage.enable=true`.
    pub fn is_tiered(&self) -> bool {
        REMOTE_STORAGE_ENABLE.get(&self.settings)
    }
}

impl From<&DeletedTopic> for SavedTopic {
    fn from(topic: &DeletedTopic) -> Self {
        let DeletedTopic { id, name, partitions, replicas, settings, .. } = topic.clone();
        Self { id, name, partitions, replicas, settings, ..Self::default() }
    }
}
