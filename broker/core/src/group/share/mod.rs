//! A share group (KIP-932): its members read the same partitions, and the partitions' leaders lock records for them.
//!
//! The coordinator tells members which partitions to read ([`heartbeat`]), and stores what the group has done with each
//! partition ([`queues`]) for that partition's leader ([`store`]). Workers over HTTP and subscriptions use such a group
//! without being members.
//!
//! Invariant: one record resets or deletes a queue, a topic or a group. The records that depend on it stop counting at once,
//! and get their tombstones later ([`sweep`]).

mod admin;
mod assignor;
mod backup;
mod failed;
mod heartbeat;
mod queues;
mod records;
mod reminders;
mod store;
mod sweep;

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::coordinator_record::{ShareGroupValue, ShareMemberValue};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{Monotonic, Timestamp};
use uuid::Uuid;

pub use self::heartbeat::ShareHeartbeat;
use self::queues::GroupQueues;
pub(super) use self::queues::NO_FENCE;
pub(super) use self::queues::StoredQueues;
pub(super) use self::records::ShareRecord;
pub(super) use self::sweep::Sweeps;
use super::consumer::{FIRST_EPOCH, GroupError, Partitions};
use super::{Group, GroupMachine, LastUse};
use crate::controller::image::{Image, ImagePosition};
use crate::machine::LeaderContext;
use crate::queue::{Generation, MAX_GROUP_ID_BYTES, Origin};
use crate::record::Change;

/// The replicated state of a share group, without its queues.
#[derive(Clone, Default)]
pub(super) struct ShareGroup {
    value: ShareGroupValue,
    pub(super) members: BTreeMap<String, ShareMemberValue>,
}

/// The state of a share group with members that only the leader has and that is not replicated.
#[derive(Default)]
pub(super) struct ShareSoftState {
    /// When the session of each member ends.
    sessions: BTreeMap<String, Monotonic>,
    /// The partitions that each member gets with its next heartbeat. A new leader computes them again.
    target: Option<BTreeMap<String, Partitions>>,
    /// Whether the group's metadata hash was checked against the topics since they last changed.
    pub(super) is_hash_current: bool,
}

impl ShareGroup {
    /// Returns a group without members. It belongs to the subscription of its name, if there is one.
    fn new(id: &str, origin: Origin, generation: Generation, image: &Image) -> Self {
        let subscription = image.subscription(id);
        let value = ShareGroupValue {
            generation_term: generation.term,
            generation_offset: generation.offset,
            origin: subscription.map_or(origin, |_| Origin::Subscription).into(),
            subscription_id: subscription.map_or(Uuid::nil(), |subscription| subscription.id),
            image_term: image.position.term,
            image_index: image.position.index,
            epoch: FIRST_EPOCH,
            metadata_hash: 0,
            assignment_epoch: FIRST_EPOCH,
            assignment_timestamp: 0,
        };
        Self { value, members: BTreeMap::new() }
    }

    /// Returns the name that Kafka uses for the group's state.
    pub(super) fn state(&self) -> &'static str {
        if self.members.is_empty() { "Empty" } else { "Stable" }
    }

    /// Returns the records from which the group's current state can be rebuilt.
    pub(super) fn records<'a>(&'a self, id: &'a str) -> impl Iterator<Item = Change> + 'a {
        let members = self.members.iter().map(move |(member, value)| Change::share_member(id, member, Some(value)));
        std::iter::once(Change::share_group(id, Some(&self.value))).chain(members)
    }

    /// Returns when a group without members was last used. The group does not store when its last member left, so the
    /// time of its last assignment is used instead.
    pub(super) fn last_use_without_members(&self) -> LastUse {
        match self.origin() {
            Origin::Tools if self.value.assignment_timestamp == 0 => LastUse::Unknown,
            Origin::Members | Origin::Tools => LastUse::At(Timestamp(self.value.assignment_timestamp)),
            Origin::Http => LastUse::Unknown,
            Origin::Subscription => LastUse::Now,
        }
    }

    /// Returns the kind of client that created the group.
    pub(super) fn origin(&self) -> Origin {
        Origin::try_from(self.value.origin).unwrap_or_default()
    }

    /// Returns the position in the coordinator's log at which the group was created.
    fn generation(&self) -> Generation {
        Generation { term: self.value.generation_term, offset: self.value.generation_offset }
    }

    fn has_subscription(&self) -> bool {
        self.value.origin == i32::from(Origin::Subscription)
    }

    /// Whether the group belongs to a subscription, and the image has no subscription with that name and id. Either the
    /// group or the image may be the outdated one.
    fn differs_from(&self, id: &str, image: &Image) -> bool {
        let current = image.subscription(id).map(|subscription| subscription.id);
        self.has_subscription() && current != Some(self.value.subscription_id)
    }

    /// Whether the group's subscription was deleted. This is only true if `image` is at least as new as the image in
    /// which the group saw the subscription.
    fn is_left_behind(&self, id: &str, image: &Image) -> bool {
        let seen_at = ImagePosition { term: self.value.image_term, index: self.value.image_index };
        self.differs_from(id, image) && image.position >= seen_at
    }
}

impl ShareSoftState {
    /// Returns the soft state for a new leader, which gives each member a full session timeout.
    pub(super) fn of(id: &str, group: &ShareGroup, at: super::Context<'_>) -> Self {
        let end = at.now.after_ms(at.share(id).session_timeout_ms);
        Self { sessions: group.members.keys().map(|member| (member.clone(), end)).collect(), ..Self::default() }
    }

    pub(super) fn deadline(&self) -> Option<Monotonic> {
        self.sessions.values().min().copied()
    }

    /// Returns the members whose sessions have ended.
    fn expired(&self, now: Monotonic) -> BTreeSet<String> {
        self.sessions.iter().filter(|(_, end)| **end <= now).map(|(member, _)| member.clone()).collect()
    }
}

impl GroupMachine {
    /// Whether an id is that of a share group, or of a subscription that will get one.
    pub(super) fn is_share(&self, id: &str, image: &Image) -> bool {
        match self.groups.get(id) {
            Some(group) => matches!(group, Group::Share(_)),
            None => image.subscription(id).is_some(),
        }
    }

    /// Finds a share group. Fails if a group of another type has the id.
    fn share_group(&self, id: &str) -> Result<Option<&ShareGroup>, GroupError> {
        let kind = match self.groups.get(id) {
            None => return Ok(None),
            Some(Group::Share(group)) => return Ok(Some(group)),
            Some(Group::Classic(_)) => "classic",
            Some(Group::Consumer(..)) => "consumer",
        };
        let message = format!("Group {id} is a {kind} group, not a share group: use another id, or delete that group.");
        Err(GroupError::new(ErrorCode::GroupIdNotFound, message))
    }

    /// Returns the queues of the share group with an id.
    fn queues_of(&self, id: &str) -> GroupQueues<'_> {
        self.queues.of(id, self.groups.get(id).and_then(Group::as_share))
    }

    /// Returns the topics of a share group, each with the number of its partitions.
    pub(super) fn queue_topics<'a>(&'a self, id: &str, image: &'a Image) -> impl Iterator<Item = (&'a str, usize)> {
        let topics = self.queues_of(id).topics().filter_map(|topic_id| image.topic_by_id(topic_id));
        topics.map(|topic| (topic.name.as_str(), topic.partitions.len()))
    }

    /// Returns the generation for a group or queue that the current decision creates or resets: the leader's term and
    /// the next offset of the log.
    fn next_generation(&self, at: &LeaderContext<'_>) -> Generation {
        Generation { term: at.epoch.0, offset: self.next_offset.0 }
    }

    pub(super) fn fold_share(&mut self, id: String, record: ShareRecord) {
        match record {
            ShareRecord::Queues(record) => self.queues.fold(id, record),
            ShareRecord::Group(Some(value)) => self.share_group_to_fold(id).value = value,
            ShareRecord::Member(member, Some(value)) => {
                self.share_group_to_fold(id).members.insert(member, value);
            }
            ShareRecord::Group(None) => {
                if matches!(self.groups.get(&id), Some(Group::Share(_))) {
                    self.groups.remove(&id);
                }
            }
            ShareRecord::Member(member, None) => {
                if let Some(Group::Share(group)) = self.groups.get_mut(&id) {
                    group.members.remove(&member);
                }
            }
        }
    }

    /// Returns the share group that a record is folded into, and creates it if it is missing. Any of a group's records
    /// may create it, because after compaction they can come in any order.
    fn share_group_to_fold(&mut self, id: String) -> &mut ShareGroup {
        let group = self.groups.entry(id).or_insert_with(|| Group::Share(ShareGroup::default()));
        if !matches!(group, Group::Share(_)) {
            *group = Group::Share(ShareGroup::default());
        }
        let Group::Share(group) = group else { unreachable!("it has just become a share group") };
        group
    }
}

/// Checks the id of a group that is about to be created.
fn check_id(id: &str) -> Result<(), GroupError> {
    if (1..=MAX_GROUP_ID_BYTES).contains(&id.len()) {
        return Ok(());
    }
    let message = format!("The group id has {} bytes: a share group needs 1 to {MAX_GROUP_ID_BYTES}.", id.len());
    Err(GroupError::new(ErrorCode::InvalidRequest, message))
}

/// Returns the error for a client that tries to use a group id that belongs to a push subscription.
fn taken_by_subscription(id: &str) -> GroupError {
    let message = format!("Group {id} belongs to the subscription of that name: use another group id.");
    GroupError::new(ErrorCode::GroupIdNotFound, message)
}
