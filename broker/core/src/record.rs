//! The records in which the group machine and the txn machine store their state, and the batches that hold them.

use bytes::{Bytes, BytesMut};
use highwater_protocol::coordinator_record::{Key, Value, read_key, read_value, write_key, write_value};
use highwater_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use highwater_protocol::records::batch::{Batch, BatchHeader, stamp};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Record, records};

use crate::producer::ProducerIdAndEpoch;

/// The limit for decompressed records. There is none, because the machines do not compress their batches.
const INFLATED_BYTES: usize = usize::MAX;

/// A record. Without a value, it is a tombstone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Change {
    pub(crate) key: Bytes,
    pub(crate) value: Option<Bytes>,
}

impl Change {
    pub(crate) fn new<K: Key, V: Value>(key: &K, value: Option<(&V, i16)>) -> Self {
        let fits = "every part came from a request, whose strings have the same limits";
        let value = value.map(|(value, version)| write_value(value, version).expect(fits));
        Self { key: write_key(key).expect(fits), value }
    }

    pub(crate) fn decoded_key<K: Key>(&self) -> K {
        read_key(&self.key).expect("our own key decodes once its CRC is checked")
    }

    pub(crate) fn decoded_value<V: Value>(&self) -> Option<V> {
        self.value.as_ref().map(|value| read_value(value).expect("our own value decodes once its CRC is checked"))
    }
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
