//! Mirrors in the controller's log. Fields may be added, but never changed or removed.

use std::fmt;
use std::ops::RangeInclusive;

use prost::{Enumeration, Message, Oneof};
use uuid::Uuid;

use crate::config::Settings;
use crate::controller::security::stored::{AclChange, QuotaChange};
use crate::controller::uuids::uuid_of;

/// A mirror, which continuously copies topics from another cluster, its source.
#[derive(Clone, PartialEq, Eq, Message)]
#[prost(skip_debug)]
pub struct Mirror {
    /// The name.
    #[prost(string, tag = "1")]
    pub name: String,
    /// A random UUID. A mirror that is created again gets a new one.
    #[prost(bytes = "vec", tag = "2")]
    pub id: Vec<u8>,
    /// The revision is 1 at creation, and increases by one with each change.
    #[prost(uint64, tag = "3")]
    pub revision: u64,
    /// Whether the whole mirror is paused.
    #[prost(bool, tag = "4")]
    pub is_paused: bool,
    /// Whether the mirror was promoted as a whole, so that it copies no new topics.
    #[prost(bool, tag = "5")]
    pub is_promoted: bool,
    /// The cluster id of the source.
    #[prost(string, tag = "6")]
    pub source_cluster_id: String,
    /// How to reach the source, and what to copy.
    #[prost(btree_map = "string, string", tag = "7")]
    pub settings: Settings,
    /// The settings that are never shown.
    #[prost(btree_map = "string, string", tag = "8")]
    pub secrets: Settings,
}

/// Omits the settings, some of which are secret.
impl fmt::Debug for Mirror {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = to.debug_struct("Mirror");
        fields.field("name", &self.name).field("revision", &self.revision).field("is_paused", &self.is_paused);
        fields.field("is_promoted", &self.is_promoted).finish_non_exhaustive()
    }
}

/// A topic that a mirror has created.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct MirroredTopic {
    /// The topic's name, here and in the source.
    #[prost(string, tag = "1")]
    pub name: String,
    /// The name of the mirror.
    #[prost(string, tag = "2")]
    pub mirror: String,
    /// The id of the local topic.
    #[prost(bytes = "vec", tag = "3")]
    pub id: Vec<u8>,
    /// The id of the source's topic.
    #[prost(bytes = "vec", tag = "4")]
    pub source_id: Vec<u8>,
    /// The topic's [`Phase`].
    #[prost(enumeration = "Phase", tag = "5")]
    pub phase: i32,
    /// The topic settings that the mirror has set. If the local topic has a different value, an operator has set it.
    #[prost(btree_map = "string, string", tag = "6")]
    pub settings: Settings,
    /// From the phase `Promoting` on: the end of what was copied in each partition, or -1 until the partition has
    /// reported it.
    #[prost(sint64, repeated, tag = "7")]
    pub ends: Vec<i64>,
}

/// The stage that a mirrored topic has reached between its creation and its promotion.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Enumeration)]
pub enum Phase {
    /// The topic's leaders fetch from the source, unless the whole mirror is paused.
    Copying = 0,
    /// The topic's leaders do not fetch from the source.
    Paused = 1,
    /// The topic's leaders end the mirror in their logs. This cannot be undone.
    Promoting = 2,
    /// The topic is an ordinary topic, but the offsets of groups are still copied.
    Promoted = 3,
}

impl Phase {
    /// Returns the name that operators see.
    pub fn name(self) -> &'static str {
        match self {
            Self::Copying => "copying",
            Self::Paused => "paused",
            Self::Promoting => "promoting",
            Self::Promoted => "promoted",
        }
    }
}

#[derive(Clone, PartialEq, Message)]
pub(in crate::controller) struct StoredMirrorChange {
    #[prost(oneof = "MirrorChange", tags = "1, 2, 3, 4, 5")]
    pub(in crate::controller) change: Option<MirrorChange>,
}

#[derive(Clone, PartialEq, Oneof)]
pub(in crate::controller) enum MirrorChange {
    /// A new or changed mirror.
    #[prost(message, tag = "1")]
    Mirror(Box<Mirror>),
    #[prost(string, tag = "2")]
    Deleted(String),
    /// A new or changed topic.
    #[prost(message, tag = "3")]
    Topic(Box<MirroredTopic>),
    #[prost(message, tag = "4")]
    Added(Box<AddedChange>),
    #[prost(int64, tag = "5")]
    FirstProducerId(i64),
}

/// An ACL or a quota that belongs to a mirror from now on, or no longer does.
#[derive(Clone, PartialEq, Message)]
pub(in crate::controller) struct AddedChange {
    #[prost(string, tag = "1")]
    pub(super) mirror: String,
    #[prost(message, optional, tag = "2")]
    pub(super) acl: Option<AclChange>,
    #[prost(message, optional, tag = "3")]
    pub(super) removed_acl: Option<AclChange>,
    /// The quota that the mirror has set. If it has no value, the mirror's quota is removed.
    #[prost(message, optional, tag = "4")]
    pub(super) quota: Option<QuotaChange>,
}

impl Mirror {
    /// Returns the mirror's id.
    pub fn uuid(&self) -> Uuid {
        uuid_of(&self.id)
    }

    /// Returns a random number that is derived from the mirror's id, so that mirrors of the same source in two clusters
    /// get different ones.
    pub(in crate::controller) fn random_number(&self) -> u64 {
        self.uuid().as_u64_pair().1
    }

    /// Whether the mirror copies schemas: it has the address of a registry, and is not promoted yet.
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

    /// Returns the offset at which a group continues in this cluster, given its `offset` in the source. The result is
    /// clamped to `local` and, once a promotion has begun, to the end of the copied records, because later records are
    /// not from the source (mirror rule 9). Returns `None` while that end is unknown.
    ///
    /// `local` is the range from the local log start to the high watermark, and must have been read before this image.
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

    /// Whether the mirror still copies this topic. This is true until the topic's promotion begins, even while it is
    /// paused, and says nothing about how far the copy has progressed.
    pub fn is_copied(&self) -> bool {
        matches!(self.phase(), Phase::Copying | Phase::Paused)
    }

    /// Whether the topic was deleted after its promotion. Its entry remains so that the mirror does not copy it again.
    pub(super) fn is_deleted(&self) -> bool {
        self.id.is_empty()
    }
}
