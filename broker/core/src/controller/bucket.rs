//! What the controller knows about the bucket: who owns the cluster's folder, which folders of deleted topics are left, and
//! where restored partitions begin. The list of a partition's objects is not here, but in its data machine.

use std::sync::Arc;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use prost::{Message, Oneof};
use rpds::RedBlackTreeMapSync;
use uuid::Uuid;

use super::change::{Change, Kind};
use super::image::{Image, ResourceType, Topic, uuid_of};
use super::uptime::{Uptime, UptimeStep};
use crate::config::Settings;
use crate::rejection::Rejection;

/// How many tokens count as the cluster's own. A write of `owner` may arrive late.
const KNOWN_TOKENS: usize = 4;
/// Most deleted topics whose folders wait to be emptied. The folders of further ones stay in the bucket.
pub const MAX_DELETED_TOPICS: usize = 100_000;

/// The state.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct BucketState {
    /// What the object `owner` should hold, once the cluster has a bucket.
    pub owner: Option<Owner>,
    /// The clusters that this one was restored from. Rows may name objects in their folders.
    pub origins: Vec<Uuid>,
    /// The deleted topics whose folders have not been emptied, by id.
    pub deleted: RedBlackTreeMapSync<Uuid, Arc<DeletedTopic>>,
    /// Under which number backups are written.
    pub history: History,
    /// The clock by which objects wait for their deletion.
    pub uptime: Uptime,
    beginnings: RedBlackTreeMapSync<Uuid, Arc<Vec<Beginning>>>,
}

/// The present history. A new one begins whenever a log has gone back, so that its backups replace none that have more.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct History {
    /// Its number. The first is 0.
    #[prost(uint32, tag = "1")]
    pub number: u32,
    /// The sequence number of the last backup of the state. It is committed first, so a controller that lacks it has gone back.
    #[prost(uint64, tag = "2")]
    pub saved_state: u64,
}

/// The tokens that tell this cluster from a copy of its disks.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Owner {
    /// The bucket in which `owner` was created.
    #[prost(string, tag = "1")]
    pub url: String,
    /// The last tokens, the newest last.
    #[prost(fixed64, repeated, tag = "2")]
    pub tokens: Vec<u64>,
    /// `owner` may be created if it is missing.
    #[prost(bool, tag = "3")]
    pub is_new: bool,
    /// `owner` is to be written whatever it holds, also in the folders of the origins.
    #[prost(bool, tag = "4")]
    pub takes_over: bool,
    /// Counts the times that another cluster may have written to the folder. Leaders then look at their backups again.
    #[prost(uint32, tag = "5")]
    pub intrusions: u32,
}

/// A deleted topic, with what a restore needs.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct DeletedTopic {
    /// Its id.
    #[prost(bytes = "vec", tag = "1")]
    pub id: Vec<u8>,
    /// Its name.
    #[prost(string, tag = "2")]
    pub name: String,
    /// The number of its partitions.
    #[prost(uint32, tag = "3")]
    pub partitions: u32,
    /// Its replication factor.
    #[prost(uint32, tag = "4")]
    pub replicas: u32,
    /// Its own settings.
    #[prost(btree_map = "string, string", tag = "5")]
    pub settings: Settings,
    /// When it was deleted. The delay does not count from this, because clocks may be wrong.
    #[prost(int64, tag = "6")]
    pub deleted_at: i64,
    /// How often the delay was started again.
    #[prost(uint32, tag = "7")]
    pub revision: u32,
    /// The [`Uptime::stamp`] at which the delay last started. It is 0 if that was before the uptime was counted.
    #[prost(uint64, tag = "8")]
    pub waits_since: u64,
}

/// The state in which all replicas of a restored partition begin. The default is that of a new partition.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Beginning {
    /// The log start.
    #[prost(int64, tag = "1")]
    pub log_start: i64,
    /// The offset of the first record on the disk.
    #[prost(int64, tag = "2")]
    pub next_offset: i64,
    /// The term before the first election.
    #[prost(uint64, tag = "3")]
    pub term: u64,
}

/// The beginnings of a topic's partitions.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Beginnings {
    /// The topic's id.
    #[prost(bytes = "vec", tag = "1")]
    pub topic_id: Vec<u8>,
    /// In the order of the partitions.
    #[prost(message, repeated, tag = "2")]
    pub partitions: Vec<Beginning>,
}

/// The ids of clusters.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Origins {
    /// The ids.
    #[prost(bytes = "vec", repeated, tag = "1")]
    pub cluster_ids: Vec<Vec<u8>>,
}

/// A request.
#[derive(Clone, PartialEq, Eq, Oneof)]
pub enum BucketEdit {
    /// Begin to use a bucket, with a first token. Rejected while topics are tiered in another one.
    #[prost(message, tag = "1")]
    Claim(Owner),
    /// Add a token, if the first of these two is the newest.
    #[prost(message, tag = "2")]
    Rotate(Rotation),
    /// Add this token, and have it written whatever `owner` holds.
    #[prost(fixed64, tag = "3")]
    TakeOver(u64),
    /// Start the delay of the deleted topic with this id again.
    #[prost(bytes, tag = "4")]
    Keep(Vec<u8>),
    /// Forget the deleted topic with this id, because its folder is empty.
    #[prost(bytes, tag = "5")]
    Emptied(Vec<u8>),
    /// Add this token, because a copy of the disks has written to the folder.
    #[prost(fixed64, tag = "6")]
    ShutOut(u64),
    /// Raise both numbers to these.
    #[prost(message, tag = "7")]
    Advance(History),
    /// Treat the topic with this id as deleted, if only a left history has it.
    #[prost(bytes, tag = "8")]
    Abandon(Vec<u8>),
    /// Add a step to the uptime. This needs `highwater.version` 17.
    #[prost(message, tag = "9")]
    CountUptime(UptimeStep),
}

/// The token that `owner` holds, and the next one.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Rotation {
    /// The token that was found.
    #[prost(fixed64, tag = "1")]
    pub from: u64,
    /// The next token.
    #[prost(fixed64, tag = "2")]
    pub to: u64,
}

/// A request, as it is forwarded.
#[derive(Clone, PartialEq, Message)]
pub(super) struct ForwardedBucketEdit {
    #[prost(oneof = "BucketEdit", tags = "1, 2, 3, 4, 5, 6, 7, 8, 9")]
    pub(super) edit: Option<BucketEdit>,
}

/// A change in the controller's log.
#[derive(Clone, PartialEq, Oneof)]
pub(super) enum BucketChange {
    #[prost(message, tag = "1")]
    Owner(Owner),
    #[prost(message, tag = "2")]
    Origins(Origins),
    #[prost(message, tag = "3")]
    Deleted(DeletedTopic),
    #[prost(bytes, tag = "4")]
    Emptied(Vec<u8>),
    #[prost(message, tag = "5")]
    Beginnings(Beginnings),
    #[prost(message, tag = "6")]
    History(History),
    #[prost(message, tag = "7")]
    Uptime(Uptime),
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct StoredBucketChange {
    #[prost(oneof = "BucketChange", tags = "1, 2, 3, 4, 5, 6, 7")]
    pub(super) change: Option<BucketChange>,
}

impl From<BucketChange> for Change {
    fn from(change: BucketChange) -> Self {
        Kind::Bucket(StoredBucketChange { change: Some(change) }).into()
    }
}

impl BucketEdit {
    /// Returns the request that begins the history with this number, unless a later one has begun.
    pub fn begin_history(number: u32) -> Self {
        Self::Advance(History { number, saved_state: 0 })
    }
}

impl Beginning {
    /// Whether the partition comes from a backup.
    pub fn is_restored(&self) -> bool {
        self.term > 0
    }
}

impl BucketState {
    /// Returns [`Owner::intrusions`].
    pub fn intrusions(&self) -> u32 {
        self.owner.as_ref().map_or(0, |owner| owner.intrusions)
    }

    /// Returns where a partition begins.
    pub fn beginning(&self, topic_id: Uuid, partition: i32) -> Beginning {
        let Some(partitions) = self.beginnings.get(&topic_id) else { return Beginning::default() };
        let Ok(index) = usize::try_from(partition) else { return Beginning::default() };
        partitions.get(index).copied().unwrap_or_default()
    }

    /// Returns the change that gives a partition another beginning from now on.
    pub(super) fn begin_at(&self, topic_id: Uuid, partition: i32, beginning: Beginning) -> Option<Change> {
        if self.beginning(topic_id, partition) == beginning {
            return None;
        }
        let index = usize::try_from(partition).ok()?;
        let mut partitions = self.beginnings.get(&topic_id).map(|all| all.to_vec()).unwrap_or_default();
        partitions.resize(partitions.len().max(index + 1), Beginning::default());
        partitions[index] = beginning;
        Some(BucketChange::Beginnings(Beginnings { topic_id: topic_id.as_bytes().to_vec(), partitions }).into())
    }

    pub(super) fn fold(&mut self, stored: StoredBucketChange) {
        match stored.change {
            Some(BucketChange::Owner(owner)) => self.owner = Some(owner),
            Some(BucketChange::Origins(origins)) => {
                self.origins = origins.cluster_ids.iter().map(|id| uuid_of(id)).collect();
            }
            Some(BucketChange::Deleted(topic)) => self.deleted.insert_mut(uuid_of(&topic.id), Arc::new(topic)),
            Some(BucketChange::Emptied(id)) => drop(self.deleted.remove_mut(&uuid_of(&id))),
            Some(BucketChange::Beginnings(Beginnings { topic_id, partitions })) => {
                self.beginnings.insert_mut(uuid_of(&topic_id), Arc::new(partitions));
            }
            Some(BucketChange::History(history)) => self.history = history,
            Some(BucketChange::Uptime(uptime)) => self.uptime = uptime,
            None => {}
        }
    }

    pub(super) fn forget_topic(&mut self, topic_id: Uuid) {
        self.beginnings.remove_mut(&topic_id);
    }

    pub(super) fn as_changes(&self) -> impl Iterator<Item = Change> {
        let mut changes = Vec::new();
        if let Some(owner) = &self.owner {
            changes.push(BucketChange::Owner(owner.clone()));
        }
        if !self.origins.is_empty() {
            let cluster_ids = self.origins.iter().map(|id| id.as_bytes().to_vec()).collect();
            changes.push(BucketChange::Origins(Origins { cluster_ids }));
        }
        if self.history != History::default() {
            changes.push(BucketChange::History(self.history));
        }
        if self.uptime != Uptime::default() {
            changes.push(BucketChange::Uptime(self.uptime));
        }
        for topic in self.deleted.values() {
            changes.push(BucketChange::Deleted(DeletedTopic::clone(topic)));
        }
        for (topic_id, partitions) in self.beginnings.iter() {
            let topic_id = topic_id.as_bytes().to_vec();
            changes.push(BucketChange::Beginnings(Beginnings { topic_id, partitions: partitions.to_vec() }));
        }
        changes.into_iter().map(Change::from)
    }
}

impl Owner {
    fn with_token(&self, token: u64, takes_over: bool) -> Self {
        let kept = &self.tokens[self.tokens.len().saturating_sub(KNOWN_TOKENS - 1)..];
        Self { tokens: [kept, &[token]].concat(), is_new: false, takes_over, ..self.clone() }
    }

    fn after_intrusion(self) -> Self {
        Self { intrusions: self.intrusions.wrapping_add(1), ..self }
    }
}

/// Returns the change that remembers a topic that is being deleted. Only such a change ever lets a folder be emptied: an
/// image that lacks a topic may be old (tiering rule 7).
pub(super) fn remember_deleted(image: &Image, topic: &Topic, now: Timestamp) -> Option<Change> {
    if image.bucket.owner.is_none() || image.bucket.deleted.size() >= MAX_DELETED_TOPICS {
        return None;
    }

    let replicas = topic.partitions.first().map_or(1, |first| first.replicas.len());
    let deleted = DeletedTopic {
        id: topic.id.as_bytes().to_vec(),
        name: topic.name.clone(),
        partitions: u32::try_from(topic.partitions.len()).unwrap_or(u32::MAX),
        replicas: u32::try_from(replicas).unwrap_or(u32::MAX),
        settings: image.settings(ResourceType::Topic, &topic.name).clone(),
        deleted_at: now.0,
        revision: 0,
        waits_since: image.bucket.uptime.stamp(),
    };
    Some(BucketChange::Deleted(deleted).into())
}

pub(super) fn decide(image: &Image, edit: BucketEdit) -> (Vec<Change>, Result<(), Rejection>) {
    match change_of(image, edit) {
        Ok(change) => (vec![change.into()], Ok(())),
        Err(rejection) => (Vec::new(), Err(rejection)),
    }
}

fn outdated() -> Rejection {
    Rejection::new(ErrorCode::InvalidUpdateVersion, "the owner of the bucket has changed meanwhile".to_owned())
}

fn change_of(image: &Image, edit: BucketEdit) -> Result<BucketChange, Rejection> {
    let owner = image.bucket.owner.as_ref();
    let waits_since = image.bucket.uptime.stamp();
    Ok(match edit {
        BucketEdit::Claim(claim) if image.may_claim(&claim.url) => {
            BucketChange::Owner(Owner { is_new: true, takes_over: false, ..claim })
        }
        BucketEdit::Claim(_) => return Err(outdated()),
        BucketEdit::Rotate(Rotation { from, to }) => {
            let owner = owner.filter(|owner| owner.tokens.last() == Some(&from)).ok_or_else(outdated)?;
            BucketChange::Owner(owner.with_token(to, false))
        }
        BucketEdit::TakeOver(token) => {
            BucketChange::Owner(owner.cloned().unwrap_or_default().with_token(token, true).after_intrusion())
        }
        BucketEdit::ShutOut(token) => {
            let owner = owner.ok_or_else(outdated)?;
            BucketChange::Owner(owner.with_token(token, owner.takes_over).after_intrusion())
        }
        BucketEdit::Keep(id) => {
            let Some(topic) = image.bucket.deleted.get(&uuid_of(&id)) else {
                let message = "the objects of that topic were deleted, because remote.delete.delay.ms has passed";
                return Err(Rejection::new(ErrorCode::UnknownTopicId, message.to_owned()));
            };
            let revision = topic.revision.wrapping_add(1);
            BucketChange::Deleted(DeletedTopic { revision, waits_since, ..DeletedTopic::clone(topic) })
        }
        BucketEdit::Emptied(id) => BucketChange::Emptied(id),
        BucketEdit::Advance(requested) => {
            let present = image.bucket.history;
            BucketChange::History(History {
                number: present.number.max(requested.number),
                saved_state: present.saved_state.max(requested.saved_state),
            })
        }
        BucketEdit::Abandon(id) if image.knows_topic(uuid_of(&id)) => {
            return Err(Rejection::new(
                ErrorCode::InvalidRequest,
                format!("the cluster has the topic {}", uuid_of(&id)),
            ));
        }
        BucketEdit::Abandon(id) => BucketChange::Deleted(DeletedTopic { id, waits_since, ..DeletedTopic::default() }),
        BucketEdit::CountUptime(step) => {
            image.check_uptime()?;
            let Some(uptime) = image.bucket.uptime.after(step) else {
                let message = "the cluster's uptime has changed meanwhile".to_owned();
                return Err(Rejection::new(ErrorCode::InvalidUpdateVersion, message));
            };
            BucketChange::Uptime(uptime)
        }
    })
}

impl Image {
    /// Whether a topic exists, or was deleted and still has its folder.
    pub fn knows_topic(&self, id: Uuid) -> bool {
        self.topic_by_id(id).is_some() || self.bucket.deleted.contains_key(&id)
    }

    /// Whether the cluster may create `owner` in a bucket: it has had none, or another one in which no topic is tiered.
    pub fn may_claim(&self, url: &str) -> bool {
        self.bucket.owner.as_ref().is_none_or(|owner| owner.url != url && self.tiered_topics().next().is_none())
    }
}
