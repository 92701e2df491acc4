//! The mirrors in the image, with their topics and the ACLs and quotas that they have added.

use std::sync::Arc;

use highwater_protocol::acl::Acl;
use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};

use super::stored::{AddedChange, Mirror, MirrorChange, MirroredTopic, Phase, StoredMirrorChange};
use crate::config::topic::MirrorConfig;
use crate::controller::change::Change;
use crate::controller::security::acls;
use crate::controller::security::quotas::{self, Entity, QuotaKey, Rate};
use crate::controller::tracked_map::TrackedMap;

/// All mirrors. Clones share the data that has not changed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Mirrors {
    mirrors: RedBlackTreeMapSync<String, Arc<Mirror>>,
    pub(super) topics: TrackedMap<String, Arc<MirroredTopic>>,
    /// The names of the topics in the phase `Promoting`.
    promoting: RedBlackTreeSetSync<String>,
    /// The ACLs and quotas that each mirror has added, by its name. After a restore they are filed under its source,
    /// until a mirror of that source is created.
    pub(super) added: RedBlackTreeMapSync<String, Added>,
    /// The lowest producer id that no source of a mirror can have used.
    pub(super) first_producer_id: i64,
}

/// The ACLs and quotas that one mirror has added to this cluster.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Added {
    pub(super) acls: RedBlackTreeSetSync<Acl>,
    pub(super) quotas: RedBlackTreeMapSync<(Entity, QuotaKey), Rate>,
}

impl Mirrors {
    /// Finds a mirror by its name.
    pub fn get(&self, name: &str) -> Option<&Arc<Mirror>> {
        self.mirrors.get(name)
    }

    /// Returns all mirrors, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Mirror>> {
        self.mirrors.values()
    }

    /// Finds a topic of any mirror by its name.
    pub fn topic(&self, name: &str) -> Option<&Arc<MirroredTopic>> {
        self.topics.get(name).filter(|topic| !topic.is_deleted())
    }

    /// Whether a mirror has a topic, or had it until it was promoted and deleted.
    pub fn has_had(&self, mirror: &str, name: &str) -> bool {
        self.topics.get(name).is_some_and(|topic| topic.mirror == mirror)
    }

    /// Returns the topics of all mirrors, promoted ones too, sorted by name.
    pub fn topics(&self) -> impl Iterator<Item = &Arc<MirroredTopic>> {
        self.topics.iter().map(|(_, topic)| topic).filter(|topic| !topic.is_deleted())
    }

    /// Returns the topics of one mirror, including promoted ones, sorted by name.
    pub fn topics_of<'a>(&'a self, mirror: &'a str) -> impl Iterator<Item = &'a Arc<MirroredTopic>> {
        self.topics().filter(move |topic| topic.mirror == mirror)
    }

    /// Returns the topics in the phase `Promoting`.
    pub fn promoting(&self) -> impl Iterator<Item = &Arc<MirroredTopic>> {
        self.promoting.iter().filter_map(|name| self.topic(name))
    }

    /// Returns the names of the topics that differ from an earlier image, sorted.
    pub fn topics_changed_since<'a>(&'a self, before: &'a Self) -> Vec<&'a str> {
        self.topics.changed_since(&before.topics).into_iter().map(String::as_str).collect()
    }

    /// Returns the mirror settings for the partitions of a topic, or `None` if clients may write to the topic.
    pub(in crate::controller) fn config(&self, topic: &str) -> Option<MirrorConfig> {
        let topic = self.topic(topic).filter(|topic| topic.phase() != Phase::Promoted)?;
        Some(MirrorConfig { name: topic.mirror.clone(), is_promoting: topic.phase() == Phase::Promoting })
    }

    pub(in crate::controller) fn fold(&mut self, stored: StoredMirrorChange) {
        match stored.change {
            Some(MirrorChange::Mirror(mirror)) => {
                self.adopt_restored(&mirror);
                self.mirrors.insert_mut(mirror.name.clone(), Arc::new(*mirror));
            }
            Some(MirrorChange::Deleted(name)) => self.remove(&name),
            Some(MirrorChange::Topic(topic)) => self.put_topic(*topic),
            Some(MirrorChange::Added(change)) => {
                let mut added = self.added.get(&change.mirror).cloned().unwrap_or_default();
                added.fold(&change);
                if added == Added::default() {
                    self.added.remove_mut(&change.mirror);
                } else {
                    self.added.insert_mut(change.mirror, added);
                }
            }
            Some(MirrorChange::FirstProducerId(id)) => self.first_producer_id = id,
            None => {}
        }
    }

    /// Notes that a topic was deleted. The mirror copies it again, unless an operator has promoted it.
    pub(in crate::controller) fn forget_topic(&mut self, name: &str) {
        let Some(topic) = self.topic(name) else { return };
        if topic.is_copied() {
            return self.topics.remove(&name.to_owned());
        }
        let name = topic.name.clone();
        let mirror = topic.mirror.clone();
        self.put_topic(MirroredTopic { name, mirror, phase: Phase::Promoted.into(), ..MirroredTopic::default() });
    }

    /// Returns the changes that rebuild the state of all mirrors from an empty image.
    pub(in crate::controller) fn as_changes(&self) -> Vec<Change> {
        let mut changes: Vec<Change> = self.iter().map(|mirror| Mirror::clone(mirror).into()).collect();
        changes.extend(self.topics.iter().map(|(_, topic)| MirroredTopic::clone(topic).into()));
        changes.extend(self.added.iter().flat_map(|(mirror, added)| added.as_changes(mirror)));
        if self.first_producer_id > 0 {
            changes.push(MirrorChange::FirstProducerId(self.first_producer_id).into());
        }
        changes
    }

    fn put_topic(&mut self, topic: MirroredTopic) {
        if topic.phase() == Phase::Promoting {
            self.promoting.insert_mut(topic.name.clone());
        } else {
            self.promoting.remove_mut(&topic.name);
        }
        self.topics.insert(topic.name.clone(), Arc::new(topic));
    }

    fn remove(&mut self, name: &str) {
        let own = self.topics.iter().filter(|(_, topic)| topic.mirror == name);
        for topic in own.map(|(topic, _)| topic.clone()).collect::<Vec<_>>() {
            self.topics.remove(&topic);
        }
        self.mirrors.remove_mut(name);
        self.added.remove_mut(name);
    }

    /// Returns the ACLs that a mirror has added.
    pub fn added_acls(&self, mirror: &str) -> impl Iterator<Item = &Acl> {
        self.added.get(mirror).into_iter().flat_map(|added| &added.acls)
    }

    /// Returns the ACLs and quotas that mirrors have added, for a backup. Mirrors are not restored, so each item is
    /// filed under the source of its mirror.
    pub(in crate::controller) fn added_by_source(&self) -> Vec<Change> {
        let mut changes = Vec::new();
        for (name, added) in &self.added {
            match self.get(name) {
                Some(mirror) if mirror.is_promoted => {}
                Some(mirror) => changes.extend(added.as_changes(&source_key(mirror))),
                None => changes.extend(added.as_changes(name)),
            }
        }
        changes
    }

    /// Assigns to a new mirror the restored ACLs and quotas that came from its source, so that it revokes them when the
    /// source does.
    pub(super) fn adopt_restored(&mut self, mirror: &Mirror) {
        let key = source_key(mirror);
        if self.get(&mirror.name).is_none()
            && let Some(added) = self.added.get(&key).cloned()
        {
            self.added.remove_mut(&key);
            self.added.insert_mut(mirror.name.clone(), added);
        }
    }

    /// Returns the change that restores one of [`Self::added_by_source`]. The mirror may have been created before the
    /// restore.
    pub(in crate::controller) fn restore_added(&self, mut change: AddedChange) -> Change {
        if let Some(mirror) = self.iter().find(|mirror| !mirror.is_promoted && source_key(mirror) == change.mirror) {
            change.mirror.clone_from(&mirror.name);
        }
        change.into()
    }
}

impl Added {
    pub(super) fn fold(&mut self, change: &AddedChange) {
        if let Some(acl) = change.acl.as_ref().and_then(acls::read) {
            self.acls.insert_mut(acl);
        }
        if let Some(acl) = change.removed_acl.as_ref().and_then(acls::read) {
            self.acls.remove_mut(&acl);
        }
        match change.quota.clone().and_then(quotas::read) {
            Some((entity, key, Some(value))) => self.quotas.insert_mut((entity, key), Rate(value)),
            Some((entity, key, None)) => drop(self.quotas.remove_mut(&(entity, key))),
            None => {}
        }
    }

    pub(super) fn as_changes(&self, mirror: &str) -> Vec<Change> {
        let acls = self.acls.iter().map(|acl| AddedChange { acl: Some(acls::change(acl)), ..empty_change(mirror) });
        let quotas = self.quotas.iter().map(|((entity, key), rate)| AddedChange {
            quota: Some(quotas::stored(entity, *key, Some(rate.0))),
            ..empty_change(mirror)
        });
        acls.chain(quotas).map(Change::from).collect()
    }
}

/// Returns the key under which a backup files what came from a mirror's source. No mirror can have such a name.
fn source_key(mirror: &Mirror) -> String {
    format!("source/{}", mirror.source_cluster_id)
}

pub(super) fn empty_change(mirror: &str) -> AddedChange {
    AddedChange { mirror: mirror.to_owned(), ..AddedChange::default() }
}
