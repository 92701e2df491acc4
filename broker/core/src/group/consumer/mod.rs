//! A consumer group (KIP-848): members send their subscriptions and what they own, and the coordinator assigns the
//! partitions.
//!
//! The group is replicated state, so a new coordinator continues where the last one stopped, and no member has to rejoin. A
//! heartbeat ([`heartbeat`]) writes records: for the member's changes, for a new group epoch if a subscription or topic has
//! changed, for the target assignment of that epoch ([`target`]), and for the member's next step towards its target
//! ([`reconcile`]). Deadlines of members are soft state of the leader ([`soft_state`]).
//!
//! Invariant: no partition is held by two members. A member holds its assigned partitions, and those that it has yet to
//! revoke.

mod assignors;
mod causes;
mod classic_member;
mod commit;
mod heartbeat;
mod leave;
mod member;
mod re2;
mod reconcile;
mod records;
mod regex;
mod soft_state;
mod target;

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::coordinator_record::consumer_group_target_assignment_member_value::TopicPartition;
use highwater_protocol::coordinator_record::{
    ConsumerGroupCurrentMemberAssignmentValue, ConsumerGroupMemberMetadataValue, ConsumerGroupMetadataValue,
    ConsumerGroupRegularExpressionValue, ConsumerGroupTargetAssignmentMemberValue,
    ConsumerGroupTargetAssignmentMetadataValue,
};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::consumer_group_describe_response::{
    Assignment, DescribedGroup, Member as DescribedMember, TopicPartitions,
};
use uuid::Uuid;

pub(super) use self::classic_member::{JoinOutcome, classic_heartbeat, find_leaving_member, join, sync};
pub use self::heartbeat::ConsumerHeartbeat;
pub(super) use self::heartbeat::{check_assignor, heartbeat, is_blank, rejection_response};
pub(super) use self::leave::{LeaveOutcome, fence, leave};
pub(super) use self::member::{Member, Owned, Partitions};
pub(super) use self::records::ConsumerRecord;
use self::records::ConsumerRecords;
pub use self::regex::compile;
pub(super) use self::regex::resolve;
pub(super) use self::soft_state::ConsumerSoftState;
use crate::controller::image::Image;
use crate::record::Change;

/// The group epoch to assume if a group's records contain none, as in Kafka.
pub(super) const FIRST_EPOCH: i32 = 1;
/// Length limit of an error message. A message may quote text from a client, which can be as long as the protocol's
/// longest string.
const MESSAGE_BYTES: usize = 1024;

/// Why a request is rejected.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct GroupError {
    pub(super) code: ErrorCode,
    pub(super) message: String,
}

impl GroupError {
    pub(super) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        let mut message = message.into();
        message.truncate(message.floor_char_boundary(MESSAGE_BYTES));
        Self { code, message }
    }
}

/// The state of a consumer group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ConsumerState {
    Empty,
    /// The target assignment for the group's epoch is not computed yet.
    Assigning,
    /// Some members do not have their target assignment yet.
    Reconciling,
    Stable,
}

/// The topics that match the regular expression of a subscription.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct ResolvedRegex {
    pub(super) topics: BTreeSet<String>,
    pub(super) version: i64,
    pub(super) timestamp: i64,
}

/// A consumer group.
#[derive(Clone, Debug)]
pub(super) struct ConsumerGroup {
    pub(super) id: String,
    /// The group epoch. It increases whenever the subscribed topics change.
    pub(super) epoch: i32,
    /// Hash of the subscribed topics' metadata, as of the current group epoch.
    pub(super) metadata_hash: i64,
    /// The epoch of the target assignment.
    pub(super) assignment_epoch: i32,
    /// When the target assignment was computed or the last member left, in ms since 1970; 0 if that is unknown.
    pub(super) assignment_timestamp: i64,
    pub(super) members: BTreeMap<String, Member>,
    pub(super) target: BTreeMap<String, Partitions>,
    pub(super) resolved_regexes: BTreeMap<String, ResolvedRegex>,
    // Derived from the members.
    static_members: BTreeMap<String, String>,
    holders: BTreeMap<(Uuid, i32), String>,
    regex_subscribers: BTreeMap<String, usize>,
}

impl ConsumerGroup {
    pub(super) fn new(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            epoch: FIRST_EPOCH,
            metadata_hash: 0,
            assignment_epoch: FIRST_EPOCH,
            assignment_timestamp: 0,
            members: BTreeMap::new(),
            target: BTreeMap::new(),
            resolved_regexes: BTreeMap::new(),
            static_members: BTreeMap::new(),
            holders: BTreeMap::new(),
            regex_subscribers: BTreeMap::new(),
        }
    }

    /// Returns the consumer group that replaces a classic group of this generation. Each member comes with its target
    /// assignment.
    pub(super) fn upgraded(id: &str, generation: i32, members: BTreeMap<String, (Member, Partitions)>) -> Self {
        let mut group = Self::new(id);
        group.epoch = generation;
        group.assignment_epoch = generation;
        for (id, (member, assigned)) in members {
            group.target.insert(id.clone(), assigned);
            group.put(id, member);
        }
        group
    }

    /// Recomputes the hash of the subscribed topics, which marks the assignment as up to date with the topics in
    /// `image`.
    pub(super) fn update_metadata_hash(&mut self, image: &Image) {
        self.metadata_hash = metadata_hash(self.subscribed_topics().iter(), image);
    }

    pub(super) fn state(&self) -> ConsumerState {
        if self.members.is_empty() {
            ConsumerState::Empty
        } else if self.epoch > self.assignment_epoch {
            ConsumerState::Assigning
        } else if self.members.values().all(|member| member.is_reconciled_to(self.assignment_epoch)) {
            ConsumerState::Stable
        } else {
            ConsumerState::Reconciling
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    pub(super) fn member(&self, id: &str) -> Result<&Member, GroupError> {
        self.members.get(id).ok_or_else(|| {
            let message = format!("Group {} has no member {id}: join with epoch 0.", self.id);
            GroupError::new(ErrorCode::UnknownMemberId, message)
        })
    }

    /// Returns the id of the member with an instance id.
    pub(super) fn static_member(&self, instance: &str) -> Option<&String> {
        self.static_members.get(instance)
    }

    /// Returns all subscribed topics, by name or by regular expression.
    pub(super) fn subscribed_topics(&self) -> BTreeSet<String> {
        let named = self.members.values().flat_map(|member| &member.topics);
        named.chain(self.resolved_regexes.values().flat_map(|resolved| &resolved.topics)).cloned().collect()
    }

    /// Whether a member has a regular expression whose topics are not known yet.
    pub(super) fn has_unresolved_regex(&self) -> bool {
        self.regex_subscribers.keys().any(|regex| !self.resolved_regexes.contains_key(regex))
    }

    pub(super) fn is_subscribed(&self, topic: &str) -> bool {
        self.members.values().any(|member| member.topics.contains(topic))
            || self.resolved_regexes.values().any(|resolved| resolved.topics.contains(topic))
    }

    /// Returns the ids of the existing topics that a member subscribes to.
    fn subscribed_ids(&self, member: &Member, image: &Image) -> BTreeSet<Uuid> {
        let matched = self.resolved_regexes.get(&member.regex).into_iter().flat_map(|resolved| &resolved.topics);
        let all = member.topics.iter().chain(matched);
        all.filter_map(|name| image.topic(name).map(|topic| topic.id)).collect()
    }

    fn is_held(&self, topic: Uuid, partition: i32) -> bool {
        self.holders.contains_key(&(topic, partition))
    }

    /// Whether any member holds a partition of a topic.
    fn has_holder(&self, topic: Uuid) -> bool {
        self.holders.range((topic, i32::MIN)..=(topic, i32::MAX)).next().is_some()
    }

    /// Returns how many members subscribe to a regular expression.
    fn regex_subscriber_count(&self, regex: &str) -> usize {
        self.regex_subscribers.get(regex).copied().unwrap_or(0)
    }

    /// Returns the assignor that most members prefer.
    fn preferred_assignor<'a>(members: impl Iterator<Item = &'a Member>) -> Option<String> {
        let mut votes: BTreeMap<&str, usize> = BTreeMap::new();
        for assignor in members.filter_map(|member| member.assignor.as_deref()) {
            *votes.entry(assignor).or_default() += 1;
        }
        let most = votes.values().max()?;
        votes.iter().find(|(_, count)| *count == most).map(|(name, _)| (*name).to_owned())
    }

    pub(super) fn describe(&self, default_assignor: &str, image: &Image) -> DescribedGroup {
        let assignor = Self::preferred_assignor(self.members.values());
        DescribedGroup {
            group_id: self.id.clone(),
            group_state: self.state().name().to_owned(),
            group_epoch: self.epoch,
            assignment_epoch: self.assignment_epoch,
            assignor_name: assignor.unwrap_or_else(|| default_assignor.to_owned()),
            members: self.members.iter().map(|(id, member)| self.describe_member(id, member, image)).collect(),
            ..DescribedGroup::default()
        }
    }

    fn describe_member(&self, id: &str, member: &Member, image: &Image) -> DescribedMember {
        let mut held = Partitions::new();
        for (topic, partition) in member.held() {
            held.entry(topic).or_default().insert(partition);
        }
        let target = self.target.get(id).map(|target| describe_partitions(target, image));

        DescribedMember {
            member_id: id.to_owned(),
            instance_id: member.instance_id.clone(),
            rack_id: member.rack_id.clone(),
            member_epoch: member.epoch,
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            subscribed_topic_names: member.topics.iter().cloned().collect(),
            subscribed_topic_regex: Some(member.regex.clone()),
            assignment: describe_partitions(&held, image),
            target_assignment: target.unwrap_or_default(),
            member_type: i8::from(!member.is_classic()),
        }
    }

    // Folding records.

    /// Folds a record of the group. The machine handles the tombstone that deletes the group.
    pub(super) fn fold(&mut self, record: ConsumerRecord) {
        match record {
            ConsumerRecord::Group(Some(value)) => self.fold_metadata(&value),
            ConsumerRecord::Group(None) => {}
            ConsumerRecord::Member(id, value) => self.fold_member(id, value),
            ConsumerRecord::Target(value) => self.fold_target(value.as_ref()),
            ConsumerRecord::TargetMember(id, value) => self.fold_target_member(id, value),
            ConsumerRecord::Assignment(id, value) => self.fold_assignment(id, value.as_ref()),
            ConsumerRecord::Regex(regex, value) => self.fold_regex(regex, value),
        }
    }

    pub(super) fn held_partitions(&self) -> usize {
        self.holders.len()
    }

    fn fold_metadata(&mut self, value: &ConsumerGroupMetadataValue) {
        self.epoch = value.epoch;
        self.metadata_hash = value.metadata_hash;
    }

    fn fold_target(&mut self, value: Option<&ConsumerGroupTargetAssignmentMetadataValue>) {
        self.assignment_epoch = value.map_or(-1, |value| value.assignment_epoch);
        self.assignment_timestamp = value.map_or(0, |value| value.assignment_timestamp);
    }

    fn fold_target_member(&mut self, id: String, value: Option<ConsumerGroupTargetAssignmentMemberValue>) {
        let Some(value) = value else {
            self.target.remove(&id);
            return;
        };

        let mut target = Partitions::new();
        for TopicPartition { topic_id, partitions } in value.topic_partitions {
            target.insert(topic_id, partitions.into_iter().collect());
        }
        self.target.insert(id, target);
    }

    fn fold_member(&mut self, id: String, value: Option<ConsumerGroupMemberMetadataValue>) {
        let member = self.take(&id);
        if let Some(value) = value {
            let mut member = member.unwrap_or_default();
            member.take_metadata(value);
            self.put(id, member);
        }
    }

    fn fold_assignment(&mut self, id: String, value: Option<&ConsumerGroupCurrentMemberAssignmentValue>) {
        let known = self.take(&id);
        let left = ConsumerGroupCurrentMemberAssignmentValue {
            member_epoch: member::LEAVE_EPOCH,
            previous_member_epoch: member::LEAVE_EPOCH,
            ..Default::default()
        };
        if known.is_none() && value.is_none() {
            return;
        }
        let mut member = known.unwrap_or_default();
        member.take_assignment(value.unwrap_or(&left));
        self.put(id, member);
    }

    fn fold_regex(&mut self, regex: String, value: Option<ConsumerGroupRegularExpressionValue>) {
        let Some(ConsumerGroupRegularExpressionValue { topics, version, timestamp }) = value else {
            self.resolved_regexes.remove(&regex);
            return;
        };
        let resolved = ResolvedRegex { topics: topics.into_iter().collect(), version, timestamp };
        self.resolved_regexes.insert(regex, resolved);
    }

    fn take(&mut self, id: &str) -> Option<Member> {
        let member = self.members.remove(id)?;
        if let Some(instance) = member.instance_id.as_ref()
            && self.static_members.get(instance).is_some_and(|of_instance| of_instance == id)
        {
            self.static_members.remove(instance);
        }
        for partition in member.held() {
            if self.holders.get(&partition).is_some_and(|holder| holder == id) {
                self.holders.remove(&partition);
            }
        }
        if let Some(count) = self.regex_subscribers.get_mut(&member.regex) {
            *count -= 1;
            if *count == 0 {
                self.regex_subscribers.remove(&member.regex);
            }
        }
        Some(member)
    }

    fn put(&mut self, id: String, member: Member) {
        if let Some(instance) = &member.instance_id {
            self.static_members.insert(instance.clone(), id.clone());
        }
        for partition in member.held() {
            self.holders.insert(partition, id.clone());
        }
        if !member.regex.is_empty() {
            *self.regex_subscribers.entry(member.regex.clone()).or_default() += 1;
        }
        self.members.insert(id, member);
    }

    /// Returns the records from which the group's current state can be rebuilt.
    pub(super) fn records(&self) -> Vec<Change> {
        let group = ConsumerRecords(&self.id);
        let mut changes = vec![group.metadata(Some((self.epoch, self.metadata_hash)))];
        changes.extend(self.members.iter().map(|(id, member)| group.member(id, Some(member))));
        changes.extend(self.target.iter().map(|(id, target)| group.target_member(id, Some(target))));
        changes.push(group.target(Some((self.assignment_epoch, self.assignment_timestamp))));
        changes.extend(self.members.iter().map(|(id, member)| group.assignment(id, Some(member))));
        changes.extend(self.resolved_regexes.iter().map(|(regex, resolved)| group.regex(regex, Some(resolved))));
        changes
    }

    /// Returns tombstones for all records. Members are deleted before their group.
    pub(super) fn tombstones(&self) -> Vec<Change> {
        let group = ConsumerRecords(&self.id);
        let mut changes: Vec<Change> = self.members.keys().map(|id| group.assignment(id, None)).collect();
        changes.extend(self.members.keys().map(|id| group.target_member(id, None)));
        changes.push(group.target(None));
        changes.extend(self.members.keys().map(|id| group.member(id, None)));
        changes.extend(self.resolved_regexes.keys().map(|regex| group.regex(regex, None)));
        changes.push(group.metadata(None));
        changes
    }
}

impl ConsumerState {
    /// Returns the name that Kafka uses for this state.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
            Self::Stable => "Stable",
        }
    }
}

/// Converts partitions to an assignment for ConsumerGroupDescribe, with topic names. Topics that no longer exist are
/// omitted.
fn describe_partitions(partitions: &Partitions, image: &Image) -> Assignment {
    let mut topic_partitions = Vec::new();
    for (topic_id, partitions) in partitions {
        let Some(topic) = image.topic_by_id(*topic_id) else { continue };
        topic_partitions.push(TopicPartitions {
            topic_id: *topic_id,
            topic_name: topic.name.clone(),
            partitions: partitions.iter().copied().collect(),
        });
    }
    Assignment { topic_partitions }
}

/// Returns a hash of topics, which changes when one of them is created, deleted or gets more partitions. 64-bit FNV-1a.
pub(super) fn metadata_hash<'a>(topics: impl Iterator<Item = &'a String>, image: &Image) -> i64 {
    let known: Vec<_> = topics.filter_map(|name| image.topic(name)).collect();
    if known.is_empty() {
        return 0;
    }

    let mut hash: u64 = 0xcbf2_9ce4_8422_2325;
    for topic in known {
        let partitions = u64::try_from(topic.partitions.len()).unwrap_or(u64::MAX);
        for byte in topic.id.into_bytes().into_iter().chain(partitions.to_be_bytes()) {
            hash = (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }
    hash.cast_signed()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_message_is_cut_between_characters() {
        let rejection = GroupError::new(ErrorCode::InvalidRequest, format!("a{}", "\u{e9}".repeat(20_000)));
        assert_eq!(rejection.message.len(), MESSAGE_BYTES - 1);
    }
}
