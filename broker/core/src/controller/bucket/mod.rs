//! What the controller knows about the bucket: who owns the cluster's folder, which folders of deleted topics are left,
//! and where restored partitions begin. The list of a partition's objects is not here, but in its data machine.
//!
//! A cluster that was started from a copy of the disks has the same id, and would write to the same folder. So the
//! folder has an `owner` object with a token that keeps changing, and the controller stores the cluster's last tokens.
//! A cluster that finds an unknown token there knows that it is not alone.
//!
//! Invariant: the folder of a topic is emptied only after a committed change has recorded the topic's deletion (tiering
//! rule 7).

pub(super) mod state;
pub(super) mod stored;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use prost::{Message, Oneof};
use uuid::Uuid;

pub use self::state::BucketState;
use self::stored::BucketChange;
pub use self::stored::{Beginning, Beginnings, DeletedTopic, History, Origins, Owner};
use super::change::Change;
use super::image::{Image, ResourceType, Topic};
use super::uptime::UptimeStep;
use super::uuids::uuid_of;
use crate::rejection::Rejection;

/// Number of recent tokens that count as the cluster's own, because a write of the `owner` object may arrive late.
const KNOWN_TOKENS: usize = 4;
/// Maximum number of deleted topics whose bucket folders wait to be emptied. The folders of further deleted topics stay
/// in the bucket.
pub const MAX_DELETED_TOPICS: usize = 100_000;

/// A request to change what the controller knows about the bucket.
#[derive(Clone, PartialEq, Eq, Oneof)]
pub enum BucketEdit {
    /// Begin to use a bucket, with a first owner token. This is rejected while topics are tiered in another bucket.
    #[prost(message, tag = "1")]
    Claim(Owner),
    /// Add the rotation's next owner token, if the token that was found in the bucket is still the newest.
    #[prost(message, tag = "2")]
    Rotate(Rotation),
    /// Add this owner token, and overwrite the bucket's `owner` object with it, whatever that object contains.
    #[prost(fixed64, tag = "3")]
    TakeOver(u64),
    /// Restart the wait for `remote.delete.delay.ms` of the deleted topic with this id, so that its objects stay in the
    /// bucket.
    #[prost(bytes, tag = "4")]
    Keep(Vec<u8>),
    /// Forget the deleted topic with this id, because its folder is empty.
    #[prost(bytes, tag = "5")]
    Emptied(Vec<u8>),
    /// Add this owner token, to fence out a cluster that was started from a copy of this cluster's disks and has
    /// written to its folder.
    #[prost(fixed64, tag = "6")]
    ShutOut(u64),
    /// Raise the number of the backup series and that of the last saved state to at least these values.
    #[prost(message, tag = "7")]
    Advance(History),
    /// Treat the topic with this id as deleted, if it exists only in an abandoned backup series.
    #[prost(bytes, tag = "8")]
    Abandon(Vec<u8>),
    /// Add a step to the uptime. This needs `highwater.version` 17.
    #[prost(message, tag = "9")]
    CountUptime(UptimeStep),
}

/// A rotation of the ownership token in the bucket's `owner` object: the current token, and the token that replaces it.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Rotation {
    /// The token that was found in the bucket's `owner` object.
    #[prost(fixed64, tag = "1")]
    pub from: u64,
    /// The next token.
    #[prost(fixed64, tag = "2")]
    pub to: u64,
}

/// A [`BucketEdit`] in the form in which a node forwards it to the controller's leader.
#[derive(Clone, PartialEq, Message)]
pub(super) struct ForwardedBucketEdit {
    #[prost(oneof = "BucketEdit", tags = "1, 2, 3, 4, 5, 6, 7, 8, 9")]
    pub(super) edit: Option<BucketEdit>,
}

impl BucketEdit {
    /// Returns the request that starts the backup series with this number, unless a later one exists.
    pub fn begin_history(number: u32) -> Self {
        Self::Advance(History { number, saved_state: 0 })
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

/// Returns the change that remembers a topic that is being deleted. Only such a change ever lets a folder be emptied:
/// an image that lacks a topic may be old (tiering rule 7).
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

    /// Whether the cluster may create the `owner` object in a bucket: it has had no bucket yet, or it has another one
    /// and no tiered topic.
    pub fn may_claim(&self, url: &str) -> bool {
        self.bucket.owner.as_ref().is_none_or(|owner| owner.url != url && self.tiered_topics().next().is_none())
    }
}
