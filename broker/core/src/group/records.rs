//! The records of the group machine's log, in Apache Kafka's formats except for those of share groups.

use bytes::{Bytes, BytesMut};
use highwater_protocol::coordinator_record::{
    GroupMetadataKey, GroupMetadataValue, Key, OffsetCommitKey, OffsetCommitValue, Value, kind, read_key, read_value,
    write_key, write_value,
};
use highwater_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use highwater_protocol::records::batch::{Batch, BatchHeader, stamp};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Record, records};

use super::consumer::ConsumerRecord;
use super::share::ShareRecord;
use crate::txn::ProducerIdAndEpoch;

/// Group records are written in this version, because older readers know it.
const GROUP_VERSION: i16 = 3;
/// The version with a topic id.
const OFFSET_VERSION: i16 = 4;
/// The version with an expiry time.
const EXPIRING_OFFSET_VERSION: i16 = 1;
/// Our own batches are not compressed, so they need no limit here.
const INFLATED_BYTES: usize = usize::MAX;

/// A record. Without a value, it is a tombstone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Change {
    pub(crate) key: Bytes,
    pub(crate) value: Option<Bytes>,
}

/// A decoded record.
pub(super) enum DecodedRecord {
    Offset(OffsetCommitKey, Option<OffsetCommitValue>),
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
        let version = |value: &OffsetCommitValue| match value.expire_timestamp {
            -1 => OFFSET_VERSION,
            _ => EXPIRING_OFFSET_VERSION,
        };
        Self::new(key, value.map(|value| (value, version(value))))
    }

    pub(crate) fn new<K: Key, V: Value>(key: &K, value: Option<(&V, i16)>) -> Self {
        let fits = "every part came from a request, whose strings have the same limits";
        let value = value.map(|(value, version)| write_value(value, version).expect(fits));
        Self { key: write_key(key).expect(fits), value }
    }

    pub(super) fn decode(&self) -> DecodedRecord {
        match kind(&self.key) {
            Some(OffsetCommitKey::KIND) => DecodedRecord::Offset(self.decoded_key(), self.decoded_value()),
            Some(GroupMetadataKey::KIND) => {
                DecodedRecord::Group(self.decoded_key::<GroupMetadataKey>().group, self.decoded_value())
            }
            Some(kind) => ConsumerRecord::decode(kind, self)
                .map(|(group, record)| DecodedRecord::Consumer(group, record))
                .or_else(|| ShareRecord::decode(kind, self).map(|(group, record)| DecodedRecord::Share(group, record)))
                .unwrap_or(DecodedRecord::Other),
            None => DecodedRecord::Other,
        }
    }

    pub(crate) fn decoded_key<K: Key>(&self) -> K {
        read_key(&self.key).expect("our own key decodes once its CRC is checked")
    }

    pub(crate) fn decoded_value<V: Value>(&self) -> Option<V> {
        self.value.as_ref().map(|value| read_value(value).expect("our own value decodes once its CRC is checked"))
    }
}

/// Collects records until their keys and values exceed a limit. Returns `None` in that case.
pub(super) fn within_limit(changes: impl Iterator<Item = Change>, max_bytes: usize) -> Option<Vec<Change>> {
    let mut left = max_bytes;
    let taken = changes.map(|change| {
        left = left.checked_sub(change.key.len() + change.value.as_ref().map_or(0, Bytes::len))?;
        Some(change)
    });
    taken.collect()
}

/// Builds a batch from records. They may be part of a producer's transaction.
pub(crate) fn batch(
    changes: Vec<Change>,
    producer: Option<ProducerIdAndEpoch>,
    base: Offset,
    epoch: LeaderEpoch,
    wall: Timestamp,
) -> BytesMut {
    let mut builder = BatchBuilder::new(Compression::None);
    if let Some(producer) = producer {
        builder = builder.producer(producer.id, producer.epoch, -1).transactional();
    }
    for Change { key, value } in changes {
        builder.push(&Record { timestamp: wall.0, key: Some(key), value, ..Record::default() });
    }
    let mut batch = builder.build().expect("records that fit into one entry fit into a batch");
    stamp(&mut batch, base, epoch);
    batch
}

/// Returns the records of a batch.
pub(crate) fn read(header: &BatchHeader, bytes: &[u8]) -> impl Iterator<Item = Change> {
    let batch = Batch { header: *header, bytes: Bytes::copy_from_slice(bytes) };
    let read = records(&batch, INFLATED_BYTES).expect("our own batch decodes once its CRC is checked");
    read.map(|record| {
        let Record { key, value, .. } = record.expect("our own record decodes once its CRC is checked");
        Change { key: key.unwrap_or_default(), value }
    })
}
