//! The records of share groups and their queues.

use highwater_protocol::coordinator_record::{
    DelayedRecordKey, DelayedRecordValue, FailedRangeKey, FailedRangeValue, Key, QueueKey, QueueRangeKey,
    QueueRangeValue, QueueValue, ShareGroupKey, ShareGroupValue, ShareMemberKey, ShareMemberValue, ShareTopicKey,
    ShareTopicValue,
};
use highwater_protocol::ids::PartitionId;
use uuid::Uuid;

use crate::queue::{FailedRange, Generation, StoredRange};
use crate::record::Change;

/// The schema version of the values of all share group records.
const VERSION: i16 = 0;

/// A record of one share group. Without a value, it is a tombstone.
pub(in crate::group) enum ShareRecord {
    Group(Option<ShareGroupValue>),
    Member(String, Option<ShareMemberValue>),
    Queues(QueueRecord),
}

/// A record about the queues of one share group.
pub(in crate::group) enum QueueRecord {
    Topic(Uuid, Option<ShareTopicValue>),
    Queue(PartitionId, Option<QueueValue>),
    Range(PartitionId, Generation, i64, Option<StoredRange>),
    Delayed(PartitionId, Generation, i64, Option<DelayedRecordValue>),
    Failed(PartitionId, Generation, i64, Option<FailedRange>),
}

impl ShareRecord {
    /// Decodes a record of a share group, and returns it with the group id. Returns `None` for other kinds of records.
    pub(in crate::group) fn decode(kind: i16, change: &Change) -> Option<(String, Self)> {
        Some(match kind {
            ShareGroupKey::KIND => {
                (change.decoded_key::<ShareGroupKey>().group_id, Self::Group(change.decoded_value()))
            }
            ShareMemberKey::KIND => {
                let ShareMemberKey { group_id, member_id } = change.decoded_key();
                (group_id, Self::Member(member_id, change.decoded_value()))
            }
            ShareTopicKey::KIND => {
                let ShareTopicKey { group_id, topic_id } = change.decoded_key();
                (group_id, Self::Queues(QueueRecord::Topic(topic_id, change.decoded_value())))
            }
            QueueKey::KIND => {
                let QueueKey { group_id, topic_id, partition } = change.decoded_key();
                (group_id, Self::Queues(QueueRecord::Queue((topic_id, partition), change.decoded_value())))
            }
            QueueRangeKey::KIND => {
                let key: QueueRangeKey = change.decoded_key();
                let generation = Generation { term: key.generation_term, offset: key.generation_offset };
                let range =
                    change.decoded_value().map(|QueueRangeValue { last, attempts, not_before, dead_reason }| {
                        StoredRange { first: key.first, last, attempts, not_before, dead: dead_reason }
                    });
                let record = QueueRecord::Range((key.topic_id, key.partition), generation, key.first, range);
                (key.group_id, Self::Queues(record))
            }
            DelayedRecordKey::KIND => {
                let key: DelayedRecordKey = change.decoded_key();
                let generation = Generation { term: key.generation_term, offset: key.generation_offset };
                let partition = (key.topic_id, key.partition);
                let record = QueueRecord::Delayed(partition, generation, key.offset, change.decoded_value());
                (key.group_id, Self::Queues(record))
            }
            FailedRangeKey::KIND => {
                let key: FailedRangeKey = change.decoded_key();
                let generation = Generation { term: key.generation_term, offset: key.generation_offset };
                let range = change.decoded_value().map(|value: FailedRangeValue| FailedRange {
                    first: key.first,
                    last: value.last,
                    attempts: value.attempts,
                    failed_at: value.failed_at,
                    reason: value.reason,
                    merged_records: value.merged_records,
                });
                let record = QueueRecord::Failed((key.topic_id, key.partition), generation, key.first, range);
                (key.group_id, Self::Queues(record))
            }
            _ => return None,
        })
    }
}

impl Change {
    pub(super) fn share_group(group: &str, value: Option<&ShareGroupValue>) -> Self {
        Self::new(&ShareGroupKey { group_id: group.to_owned() }, value.zip(Some(VERSION)))
    }

    pub(super) fn share_member(group: &str, member: &str, value: Option<&ShareMemberValue>) -> Self {
        let key = ShareMemberKey { group_id: group.to_owned(), member_id: member.to_owned() };
        Self::new(&key, value.zip(Some(VERSION)))
    }

    pub(super) fn share_topic(group: &str, topic_id: Uuid, value: Option<&ShareTopicValue>) -> Self {
        Self::new(&ShareTopicKey { group_id: group.to_owned(), topic_id }, value.zip(Some(VERSION)))
    }

    pub(super) fn queue(group: &str, (topic_id, partition): PartitionId, value: Option<&QueueValue>) -> Self {
        Self::new(&QueueKey { group_id: group.to_owned(), topic_id, partition }, value.zip(Some(VERSION)))
    }

    pub(super) fn range(
        group: &str,
        ((topic_id, partition), generation): (PartitionId, Generation),
        first: i64,
        range: Option<&StoredRange>,
    ) -> Self {
        let key = QueueRangeKey {
            group_id: group.to_owned(),
            topic_id,
            partition,
            generation_term: generation.term,
            generation_offset: generation.offset,
            first,
        };
        let value = range.map(|range| QueueRangeValue {
            last: range.last,
            attempts: range.attempts,
            not_before: range.not_before,
            dead_reason: range.dead.clone(),
        });
        Self::new(&key, value.as_ref().zip(Some(VERSION)))
    }

    pub(super) fn failed(
        group: &str,
        ((topic_id, partition), generation): (PartitionId, Generation),
        first: i64,
        range: Option<&FailedRange>,
    ) -> Self {
        let key = FailedRangeKey {
            group_id: group.to_owned(),
            topic_id,
            partition,
            generation_term: generation.term,
            generation_offset: generation.offset,
            first,
        };
        let value = range.map(|range| FailedRangeValue {
            last: range.last,
            attempts: range.attempts,
            failed_at: range.failed_at,
            reason: range.reason.clone(),
            merged_records: range.merged_records,
        });
        Self::new(&key, value.as_ref().zip(Some(VERSION)))
    }

    pub(super) fn delayed(
        group: &str,
        ((topic_id, partition), generation): (PartitionId, Generation),
        offset: i64,
        value: Option<&DelayedRecordValue>,
    ) -> Self {
        let key = DelayedRecordKey {
            group_id: group.to_owned(),
            topic_id,
            partition,
            generation_term: generation.term,
            generation_offset: generation.offset,
            offset,
        };
        Self::new(&key, value.zip(Some(VERSION)))
    }
}
