//! The record that `consume` prints and `produce` reads.

use std::sync::Arc;

use bytes::Bytes;
use highwater_client::{Compression, ConsumerRecord, Header, Record};
use serde_json::value::RawValue;

/// A record. Fields that the input of `produce` does not have are `None`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CliRecord {
    pub topic: Arc<str>,
    pub partition: Option<i32>,
    pub offset: Option<i64>,
    pub leader_epoch: Option<i32>,
    pub timestamp: Option<i64>,
    pub is_log_append_time: bool,
    pub compression: Compression,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub headers: Vec<Header>,
    /// How key and value are to be encoded.
    pub choices: [Choices; 2],
}

impl From<ConsumerRecord> for CliRecord {
    fn from(record: ConsumerRecord) -> Self {
        Self {
            topic: record.topic,
            partition: Some(record.partition),
            offset: Some(record.offset),
            leader_epoch: Some(record.leader_epoch),
            timestamp: Some(record.timestamp),
            is_log_append_time: record.is_log_append_time,
            compression: record.compression,
            key: record.key,
            value: record.value,
            headers: record.headers,
            choices: Default::default(),
        }
    }
}

impl CliRecord {
    /// Converts this record for the producer. Offset and leader epoch are left out, because the broker assigns them.
    pub fn into_record(self) -> Record {
        let mut record = Record::new(&*self.topic);
        if let Some(partition) = self.partition {
            record = record.partition(partition);
        }
        if let Some(timestamp) = self.timestamp {
            record = record.timestamp(timestamp);
        }
        if let Some(key) = self.key {
            record = record.key(key);
        }
        if let Some(value) = self.value {
            record = record.value(value);
        }
        for header in self.headers {
            record = match header.value {
                Some(value) => record.header(header.key, value),
                None => record.null_header(header.key),
            };
        }
        record
    }
}

/// The information, besides the schema and the JSON, that is needed to encode a key or value exactly as it was: the
/// Protobuf message and the Avro union branches.
#[derive(serde::Deserialize, Clone, PartialEq, Eq, Debug, Default)]
pub struct Choices {
    /// The full name of the Protobuf message.
    pub message: Option<String>,
    /// The branches of Avro's unions, as JSON.
    #[serde(default, deserialize_with = "json_text")]
    pub branches: Option<String>,
}

fn json_text<'de, D: serde::Deserializer<'de>>(from: D) -> Result<Option<String>, D::Error> {
    let json: Option<Box<RawValue>> = serde::Deserialize::deserialize(from)?;
    Ok(json.map(|json| json.get().to_owned()))
}
