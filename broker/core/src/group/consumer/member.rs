//! A member of a consumer group. This is replicated state.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::coordinator_record::consumer_group_current_member_assignment_value::TopicPartitions;
use highwater_protocol::coordinator_record::consumer_group_member_metadata_value::ClassicMemberMetadata;
use highwater_protocol::coordinator_record::{
    ConsumerGroupCurrentMemberAssignmentValue, ConsumerGroupMemberMetadataValue,
};
use highwater_protocol::ids::Monotonic;
use uuid::Uuid;

use crate::time::millis;

/// Sets of partition numbers by topic id. No set is empty.
pub(in crate::group) type Partitions = BTreeMap<Uuid, BTreeSet<i32>>;
/// Partitions by topic, each with the epoch in which the member got it.
pub(in crate::group) type Owned = BTreeMap<Uuid, BTreeMap<i32, i32>>;

/// The epoch of a member that has left.
pub(super) const LEAVE_EPOCH: i32 = -1;
/// The epoch of a static member that has left temporarily.
pub(super) const STATIC_LEAVE_EPOCH: i32 = -2;

/// How far a member has been reconciled with its target assignment.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(in crate::group) enum MemberState {
    /// The member has all partitions that its epoch assigns to it.
    #[default]
    Stable,
    /// The member must still revoke partitions.
    Unrevoked,
    /// The member waits for partitions that other members must release.
    Unreleased,
    /// The record has a state that only a newer release knows.
    Unknown,
}

/// A member of a consumer group (KIP-848).
#[derive(Clone, PartialEq, Debug)]
pub(in crate::group) struct Member {
    /// The member's current epoch.
    pub(in crate::group) epoch: i32,
    /// The member's previous epoch, which it may still send if a response was lost.
    pub(in crate::group) previous_epoch: i32,
    pub(in crate::group) state: MemberState,
    pub(in crate::group) instance_id: Option<String>,
    pub(in crate::group) rack_id: Option<String>,
    pub(in crate::group) client_id: String,
    pub(in crate::group) client_host: String,
    pub(in crate::group) rebalance_timeout_ms: i32,
    pub(in crate::group) topics: BTreeSet<String>,
    /// The regular expression that the member subscribes to, or an empty string.
    pub(in crate::group) regex: String,
    /// The server-side assignor that the member prefers.
    pub(in crate::group) assignor: Option<String>,
    pub(in crate::group) assigned: Owned,
    /// The partitions that the member must revoke, and may still own.
    pub(in crate::group) revoking: Owned,
    /// The protocols of a member that uses the classic protocol.
    pub(in crate::group) classic: Option<ClassicMemberMetadata>,
}

impl Default for Member {
    fn default() -> Self {
        Self {
            epoch: 0,
            previous_epoch: LEAVE_EPOCH,
            state: MemberState::Stable,
            instance_id: None,
            rack_id: None,
            client_id: String::new(),
            client_host: String::new(),
            rebalance_timeout_ms: -1,
            topics: BTreeSet::new(),
            regex: String::new(),
            assignor: None,
            assigned: Owned::new(),
            revoking: Owned::new(),
            classic: None,
        }
    }
}

impl MemberState {
    fn number(self) -> i8 {
        match self {
            Self::Stable => 0,
            Self::Unrevoked => 1,
            Self::Unreleased => 2,
            Self::Unknown => i8::MAX,
        }
    }

    fn from_number(number: i8) -> Self {
        match number {
            0 => Self::Stable,
            1 => Self::Unrevoked,
            2 => Self::Unreleased,
            _ => Self::Unknown,
        }
    }
}

impl Member {
    pub(in crate::group) fn is_classic(&self) -> bool {
        self.classic.is_some()
    }

    /// Returns when a classic member's session ends.
    pub(in crate::group) fn session_end(&self, now: Monotonic) -> Monotonic {
        now.after_ms(self.classic.as_ref().map_or(0, |classic| millis(classic.session_timeout_ms)))
    }

    /// Whether the member is stable in `epoch`, and so owns all partitions of that epoch's target assignment.
    pub(super) fn is_reconciled_to(&self, epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == epoch
    }

    /// Returns the partitions that the member is assigned or is still revoking. No other member may get them.
    pub(super) fn held(&self) -> impl Iterator<Item = (Uuid, i32)> {
        let all = self.assigned.iter().chain(&self.revoking);
        all.flat_map(|(topic, partitions)| partitions.keys().map(move |partition| (*topic, *partition)))
    }

    /// Returns the epoch in which a partition was assigned to the member, or `None` if the member does not own it.
    pub(in crate::group) fn assigned_in_epoch(&self, topic: Uuid, partition: i32) -> Option<i32> {
        [&self.assigned, &self.revoking].into_iter().find_map(|owned| owned.get(&topic)?.get(&partition).copied())
    }

    /// Sets the member's epoch, and keeps the old value as its previous epoch.
    pub(super) fn advance_to(&mut self, epoch: i32) {
        self.previous_epoch = std::mem::replace(&mut self.epoch, epoch);
    }

    pub(super) fn take_metadata(&mut self, value: ConsumerGroupMemberMetadataValue) {
        self.instance_id = value.instance_id;
        self.rack_id = value.rack_id;
        self.client_id = value.client_id;
        self.client_host = value.client_host;
        self.topics = value.subscribed_topic_names.into_iter().collect();
        self.regex = value.subscribed_topic_regex.unwrap_or_default();
        self.rebalance_timeout_ms = value.rebalance_timeout_ms;
        self.assignor = value.server_assignor;
        self.classic = value.classic_member_metadata;
    }

    pub(in crate::group) fn metadata(&self) -> ConsumerGroupMemberMetadataValue {
        ConsumerGroupMemberMetadataValue {
            instance_id: self.instance_id.clone(),
            rack_id: self.rack_id.clone(),
            client_id: self.client_id.clone(),
            client_host: self.client_host.clone(),
            subscribed_topic_names: self.topics.iter().cloned().collect(),
            subscribed_topic_regex: Some(self.regex.clone()),
            rebalance_timeout_ms: self.rebalance_timeout_ms,
            server_assignor: self.assignor.clone(),
            classic_member_metadata: self.classic.clone(),
        }
    }

    pub(super) fn take_assignment(&mut self, value: &ConsumerGroupCurrentMemberAssignmentValue) {
        self.epoch = value.member_epoch;
        self.previous_epoch = value.previous_member_epoch;
        self.state = MemberState::from_number(value.state);
        self.assigned = owned(&value.assigned_partitions, value.member_epoch);
        self.revoking = owned(&value.partitions_pending_revocation, value.member_epoch);
    }

    pub(in crate::group) fn assignment(&self) -> ConsumerGroupCurrentMemberAssignmentValue {
        ConsumerGroupCurrentMemberAssignmentValue {
            member_epoch: self.epoch,
            previous_member_epoch: self.previous_epoch,
            state: self.state.number(),
            assigned_partitions: topic_partitions(&self.assigned),
            partitions_pending_revocation: topic_partitions(&self.revoking),
        }
    }
}

/// Converts the partitions in a stored record to a map with the epoch in which each was assigned. If the record has no
/// such epochs, `member_epoch` is used.
fn owned(record: &[TopicPartitions], member_epoch: i32) -> Owned {
    let mut owned = Owned::new();
    for topic in record {
        let partitions = topic.partitions.iter().copied();
        let with_epochs = match &topic.assignment_epochs {
            Some(epochs) if epochs.len() == topic.partitions.len() => partitions.zip(epochs.iter().copied()).collect(),
            _ => partitions.map(|partition| (partition, member_epoch.max(0))).collect(),
        };
        owned.insert(topic.topic_id, with_epochs);
    }
    owned
}

fn topic_partitions(owned: &Owned) -> Vec<TopicPartitions> {
    let topics = owned.iter().map(|(topic_id, partitions)| TopicPartitions {
        topic_id: *topic_id,
        partitions: partitions.keys().copied().collect(),
        assignment_epochs: Some(partitions.values().copied().collect()),
    });
    topics.collect()
}
