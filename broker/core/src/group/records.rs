//! The records of the group machine's log, in Apache Kafka's formats except for share groups and partition counts.

use bytes::Bytes;
use highwater_protocol::coordinator_record::{
    GroupMetadataKey, GroupMetadataValue, Key, OffsetCommitKey, OffsetCommitValue, PartitionCountKey,
    PartitionCountValue, kind,
};

use super::consumer::ConsumerRecord;
use super::share::ShareRecord;
use crate::record::Change;

/// Group records are written in this version, because older readers know it.
const GROUP_VERSION: i16 = 3;
/// The version with a topic id.
const OFFSET_VERSION: i16 = 4;
/// The version with an expiry time.
const EXPIRING_OFFSET_VERSION: i16 = 1;
/// The only version of a partition count.
const PARTITION_COUNT_VERSION: i16 = 0;

/// A decoded record.
pub(super) enum DecodedRecord {
    Offset(OffsetCommitKey, Option<OffsetCommitValue>),
    PartitionCount(PartitionCountKey, Option<PartitionCountValue>),
    Group(String, Option<GroupMetadataValue>),
    /// A record of the consumer group with this id.
    Consumer(String, ConsumerRecord),
    /// A record of the share group with this id.
    Share(String, ShareRecord),
    /// A record of an unknown kind, or one that is not needed.
    Other,
}

impl Change {
    pub(super) fn group(group: &str, value: Option<&GroupMetadataValue>) -> Self {
        let key = GroupMetadataKey { group: group.to_owned() };
        Self::new(&key, value.map(|value| (value, GROUP_VERSION)))
    }

    pub(super) fn offset(key: &OffsetCommitKey, value: Option<&OffsetCommitValue>) -> Self {
        let expires = value.is_some_and(|value| value.expire_timestamp != -1);
        let version = if expires { EXPIRING_OFFSET_VERSION } else { OFFSET_VERSION };
        Self::new(key, value.map(|value| (value, version)))
    }

    pub(super) fn partition_count(group: &str, topic: &str, value: Option<&PartitionCountValue>) -> Self {
        let key = PartitionCountKey { group_id: group.to_owned(), topic: topic.to_owned() };
        Self::new(&key, value.zip(Some(PARTITION_COUNT_VERSION)))
    }

    pub(super) fn decode(&self) -> DecodedRecord {
        match kind(&self.key) {
            Some(OffsetCommitKey::KIND) => DecodedRecord::Offset(self.decoded_key(), self.decoded_value()),
            Some(PartitionCountKey::KIND) => DecodedRecord::PartitionCount(self.decoded_key(), self.decoded_value()),
            Some(GroupMetadataKey::KIND) => {
                DecodedRecord::Group(self.decoded_key::<GroupMetadataKey>().group, self.decoded_value())
            }
            Some(kind) => {
                if let Some((group, record)) = ConsumerRecord::decode(kind, self) {
                    DecodedRecord::Consumer(group, record)
                } else if let Some((group, record)) = ShareRecord::decode(kind, self) {
                    DecodedRecord::Share(group, record)
                } else {
                    DecodedRecord::Other
                }
            }
            None => DecodedRecord::Other,
        }
    }
}

/// Collects records until their keys and values exceed a limit. Returns `None` in that case.
pub(super) fn within_limit(changes: impl Iterator<Item = Change>, max_bytes: usize) -> Option<Vec<Change>> {
    let mut left = max_bytes;
    let mut taken = Vec::new();
    for change in changes {
        let bytes = change.key.len() + change.value.as_ref().map_or(0, Bytes::len);
        left = left.checked_sub(bytes)?;
        taken.push(change);
    }
    Some(taken)
}
