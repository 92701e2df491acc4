//! Mirrors, as the controller keeps them: their sources, their topics, and the ACLs and quotas that they have added.
//!
//! Nothing here talks to a source or parses its address. Nodes do that, and send an [`Edit`].
//!
//! Invariant: a mirrored topic is created together with its entry here, so every image that has the topic knows that it is
//! read-only. It leaves the phase `Promoting` only when all its partitions have ended their mirror.

mod access;
mod edit;
mod members;
mod promotion;
mod stored;
mod topics;

use std::ops::RangeInclusive;
use std::sync::Arc;

use highwater_protocol::error_code::ErrorCode;
use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};
use uuid::Uuid;

use self::access::Added;
pub use self::access::check_quota;
pub(super) use self::edit::decide;
pub use self::edit::{Action, Edit, MIRRORS, Pause, own_topic};
pub use self::members::USER_GROUPS;
pub use self::promotion::{PartitionEnd, Promotion};
pub use self::stored::{Mirror, MirroredTopic, Phase};
pub(super) use self::stored::{MirrorChange, StoredMirrorChange};
pub use self::topics::{SourceTopic, SourceTopics, TOPICS_PER_EDIT};
use super::change::Change;
use super::image::{Image, uuid_of};
use super::tracked_map::TrackedMap;
use crate::config::topic::MirrorConfig;
use crate::rejection::Rejection;

/// The error for an edit that was made from an older state. The node makes another from its newer image.
pub const CONFLICT: ErrorCode = ErrorCode::InvalidUpdateVersion;

/// All mirrors. A copy shares all that has not changed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Mirrors {
    mirrors: RedBlackTreeMapSync<String, Arc<Mirror>>,
    topics: TrackedMap<String, Arc<MirroredTopic>>,
    /// The names of the topics in the phase `Promoting`.
    promoting: RedBlackTreeSetSync<String>,
    /// By the name of the mirror or, from a restore until there is one again, by its source.
    added: RedBlackTreeMapSync<String, Added>,
    /// Lower producer ids may be those of a source.
    first_producer_id: i64,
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

    /// Returns what the partitions of a topic need to know, unless clients may write to it.
    pub(super) fn config(&self, topic: &str) -> Option<MirrorConfig> {
        let topic = self.topic(topic).filter(|topic| topic.phase() != Phase::Promoted)?;
        Some(MirrorConfig { name: topic.mirror.clone(), is_promoting: topic.phase() == Phase::Promoting })
    }

    pub(super) fn fold(&mut self, stored: StoredMirrorChange) {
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
    pub(super) fn forget_topic(&mut self, name: &str) {
        let Some(topic) = self.topic(name) else { return };
        if topic.is_copied() {
            return self.topics.remove(&name.to_owned());
        }
        let name = topic.name.clone();
        let mirror = topic.mirror.clone();
        self.put_topic(MirroredTopic { name, mirror, phase: Phase::Promoted.into(), ..MirroredTopic::default() });
    }

    /// Returns the changes that rebuild the state of all mirrors from an empty image.
    pub(super) fn as_changes(&self) -> Vec<Change> {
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
}

impl Mirror {
    /// Returns its id.
    pub fn uuid(&self) -> Uuid {
        uuid_of(&self.id)
    }

    /// Returns a number that a mirror of the same source in another cluster does not have.
    pub(super) fn random_number(&self) -> u64 {
        self.uuid().as_u64_pair().1
    }

    /// Whether it has the address of a registry, and is not promoted yet.
    pub fn copies_schemas(&self) -> bool {
        !self.is_promoted && self.settings.contains_key("registry")
    }
}

impl MirroredTopic {
    /// Returns the id of the local topic.
    pub fn uuid(&self) -> Uuid {
        uuid_of(&self.id)
    }

    /// Returns the id of the source's topic. It is nil if the source has no topic ids.
    pub fn source_uuid(&self) -> Uuid {
        uuid_of(&self.source_id)
    }

    /// Returns where a group continues that is at `offset` in the source. `local` is from the local log start to the high
    /// watermark, as read before this image: records above the copied end are not those of the source (mirror rule 9).
    /// Returns `None` while that end is unknown.
    pub fn copied_offset(&self, partition: i32, offset: i64, local: RangeInclusive<i64>) -> Option<i64> {
        let offset = offset.max(*local.start()).min(*local.end());
        if planted!(CopiedOffsetNotCapped) {
            return Some(offset);
        }
        if self.is_copied() { Some(offset) } else { self.end(partition).map(|end| offset.min(end)) }
    }

    /// Returns the offset at which a partition was promoted, once it has reported that.
    pub fn end(&self, partition: i32) -> Option<i64> {
        self.ends.get(usize::try_from(partition).ok()?).copied().filter(|end| *end >= 0)
    }

    /// Whether the mirror still copies it. This is true until its promotion begins, also while it is paused, and says nothing
    /// about how far the copy has come.
    pub fn is_copied(&self) -> bool {
        matches!(self.phase(), Phase::Copying | Phase::Paused)
    }

    /// Whether only its name is left, so that it is not copied again.
    fn is_deleted(&self) -> bool {
        self.id.is_empty()
    }
}

impl Image {
    /// Returns the lowest producer id that neither a source of a mirror nor a restored cluster can have used.
    pub fn first_producer_id(&self) -> i64 {
        self.restore.first_producer_id.max(self.mirrors.first_producer_id)
    }
}

/// Returns the error for a name that no mirror has.
pub fn not_found(name: &str) -> Rejection {
    Rejection::new(
        ErrorCode::ResourceNotFound,
        format!("mirror {name:.255} does not exist: see `highwater mirror list`"),
    )
}
