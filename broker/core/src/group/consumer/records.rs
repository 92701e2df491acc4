//! The records of a consumer group: one kind each for the group, its members, its target assignment and its regular
//! expressions.

use highwater_protocol::coordinator_record::consumer_group_target_assignment_member_value::TopicPartition;
use highwater_protocol::coordinator_record::{
    ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupCurrentMemberAssignmentValue, ConsumerGroupMemberMetadataKey,
    ConsumerGroupMemberMetadataValue, ConsumerGroupMetadataKey, ConsumerGroupMetadataValue,
    ConsumerGroupRegularExpressionKey, ConsumerGroupRegularExpressionValue, ConsumerGroupTargetAssignmentMemberKey,
    ConsumerGroupTargetAssignmentMemberValue, ConsumerGroupTargetAssignmentMetadataKey,
    ConsumerGroupTargetAssignmentMetadataValue, Key,
};

use super::{Member, Partitions, ResolvedRegex};
use crate::record::Change;

/// All records of consumer groups have this version.
const VERSION: i16 = 0;

/// A decoded record, without the group's id. `None` is a tombstone.
pub(in crate::group) enum ConsumerRecord {
    Group(Option<ConsumerGroupMetadataValue>),
    Member(String, Option<ConsumerGroupMemberMetadataValue>),
    Target(Option<ConsumerGroupTargetAssignmentMetadataValue>),
    TargetMember(String, Option<ConsumerGroupTargetAssignmentMemberValue>),
    Assignment(String, Option<ConsumerGroupCurrentMemberAssignmentValue>),
    Regex(String, Option<ConsumerGroupRegularExpressionValue>),
}

impl ConsumerRecord {
    /// Decodes a record of a consumer group. Returns it with the group's id.
    pub(in crate::group) fn decode(kind: i16, change: &Change) -> Option<(String, Self)> {
        Some(match kind {
            ConsumerGroupMetadataKey::KIND => {
                let key: ConsumerGroupMetadataKey = change.decoded_key();
                (key.group_id, Self::Group(change.decoded_value()))
            }
            ConsumerGroupMemberMetadataKey::KIND => {
                let key: ConsumerGroupMemberMetadataKey = change.decoded_key();
                (key.group_id, Self::Member(key.member_id, change.decoded_value()))
            }
            ConsumerGroupTargetAssignmentMetadataKey::KIND => {
                let key: ConsumerGroupTargetAssignmentMetadataKey = change.decoded_key();
                (key.group_id, Self::Target(change.decoded_value()))
            }
            ConsumerGroupTargetAssignmentMemberKey::KIND => {
                let key: ConsumerGroupTargetAssignmentMemberKey = change.decoded_key();
                (key.group_id, Self::TargetMember(key.member_id, change.decoded_value()))
            }
            ConsumerGroupCurrentMemberAssignmentKey::KIND => {
                let key: ConsumerGroupCurrentMemberAssignmentKey = change.decoded_key();
                (key.group_id, Self::Assignment(key.member_id, change.decoded_value()))
            }
            ConsumerGroupRegularExpressionKey::KIND => {
                let key: ConsumerGroupRegularExpressionKey = change.decoded_key();
                (key.group_id, Self::Regex(key.regular_expression, change.decoded_value()))
            }
            _ => return None,
        })
    }

    /// Whether this record deletes the group.
    pub(in crate::group) fn deletes_group(&self) -> bool {
        matches!(self, Self::Group(None))
    }
}

/// Builds the records of the group with this id. `None` builds a tombstone.
pub(super) struct ConsumerRecords<'a>(pub(super) &'a str);

impl ConsumerRecords<'_> {
    /// Builds the record with the group's epoch and metadata hash.
    pub(super) fn metadata(&self, value: Option<(i32, i64)>) -> Change {
        let key = ConsumerGroupMetadataKey { group_id: self.0.to_owned() };
        let value = value.map(|(epoch, metadata_hash)| ConsumerGroupMetadataValue { epoch, metadata_hash });
        Change::new(&key, value.as_ref().map(|value| (value, VERSION)))
    }

    /// Builds the record with a member's description and subscription.
    pub(super) fn member(&self, id: &str, member: Option<&Member>) -> Change {
        let key = ConsumerGroupMemberMetadataKey { group_id: self.0.to_owned(), member_id: id.to_owned() };
        let value = member.map(Member::metadata);
        Change::new(&key, value.as_ref().map(|value| (value, VERSION)))
    }

    /// Builds the record with the epoch of the target assignment and the time at which it was computed.
    pub(super) fn target(&self, value: Option<(i32, i64)>) -> Change {
        let key = ConsumerGroupTargetAssignmentMetadataKey { group_id: self.0.to_owned() };
        let value = value.map(|(assignment_epoch, assignment_timestamp)| ConsumerGroupTargetAssignmentMetadataValue {
            assignment_epoch,
            assignment_timestamp,
        });
        Change::new(&key, value.as_ref().map(|value| (value, VERSION)))
    }

    /// Builds the record with a member's partitions in the target assignment.
    pub(super) fn target_member(&self, id: &str, target: Option<&Partitions>) -> Change {
        let key = ConsumerGroupTargetAssignmentMemberKey { group_id: self.0.to_owned(), member_id: id.to_owned() };
        let value = target.map(|target| {
            let topics = target.iter().map(|(topic_id, partitions)| TopicPartition {
                topic_id: *topic_id,
                partitions: partitions.iter().copied().collect(),
            });
            ConsumerGroupTargetAssignmentMemberValue { topic_partitions: topics.collect() }
        });
        Change::new(&key, value.as_ref().map(|value| (value, VERSION)))
    }

    /// Builds the record with a member's current epoch and partitions.
    pub(super) fn assignment(&self, id: &str, member: Option<&Member>) -> Change {
        let key = ConsumerGroupCurrentMemberAssignmentKey { group_id: self.0.to_owned(), member_id: id.to_owned() };
        let value = member.map(Member::assignment);
        Change::new(&key, value.as_ref().map(|value| (value, VERSION)))
    }

    /// Builds the record with the topics that match a regular expression.
    pub(super) fn regex(&self, regex: &str, resolved: Option<&ResolvedRegex>) -> Change {
        let key =
            ConsumerGroupRegularExpressionKey { group_id: self.0.to_owned(), regular_expression: regex.to_owned() };
        let value = resolved.map(|resolved| ConsumerGroupRegularExpressionValue {
            topics: resolved.topics.iter().cloned().collect(),
            version: resolved.version,
            timestamp: resolved.timestamp,
        });
        Change::new(&key, value.as_ref().map(|value| (value, VERSION)))
    }

    /// Appends tombstones for all records of a member to `out`.
    pub(super) fn remove_member(&self, id: &str, out: &mut Vec<Change>) {
        out.extend([self.assignment(id, None), self.target_member(id, None), self.member(id, None)]);
    }
}
