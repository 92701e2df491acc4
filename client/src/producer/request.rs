//! A produce request that links its batches. `ProduceRequest` of the protocol crate would copy them.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error::EncodeError;
use highwater_protocol::wire::{Chunk, Writer};
use uuid::Uuid;

/// First version of Produce that has topic ids instead of names.
pub(super) const TOPIC_ID_VERSION: i16 = 13;

#[derive(Debug)]
pub(super) struct LinkedProduceRequest<'a> {
    pub(super) transactional_id: Option<&'a str>,
    pub(super) acks: i16,
    pub(super) timeout_ms: i32,
    pub(super) topics: BTreeMap<&'a str, TopicBatches>,
}

#[derive(Debug)]
pub(super) struct TopicBatches {
    pub(super) id: Uuid,
    pub(super) partitions: Vec<(i32, Bytes)>,
}

impl LinkedProduceRequest<'_> {
    /// Returns the frame of the request.
    pub(super) fn frame(&self, correlation_id: i32, client_id: &str, version: i16) -> Result<Vec<Chunk>, EncodeError> {
        let flexible = ApiKey::Produce.is_flexible(version);
        let mut writer = Writer::new();
        writer.i16(ApiKey::Produce.number());
        writer.i16(version);
        writer.i32(correlation_id);
        writer.string(client_id, false)?;
        write_no_tags(&mut writer, flexible);

        match self.transactional_id {
            Some(id) => writer.string(id, flexible)?,
            None => writer.null_string(flexible),
        }
        writer.i16(self.acks);
        writer.i32(self.timeout_ms);

        writer.array_length(self.topics.len(), flexible)?;
        for (name, topic) in &self.topics {
            if version >= TOPIC_ID_VERSION {
                writer.uuid(topic.id);
            } else {
                writer.string(name, flexible)?;
            }
            writer.array_length(topic.partitions.len(), flexible)?;
            for (partition, batch) in &topic.partitions {
                writer.i32(*partition);
                writer.bytes(batch, flexible)?;
                write_no_tags(&mut writer, flexible);
            }
            write_no_tags(&mut writer, flexible);
        }
        write_no_tags(&mut writer, flexible);

        let length = writer.total_len();
        let prefix = i32::try_from(length).map_err(|_| EncodeError::TooLong { length })?.to_be_bytes();
        Ok(std::iter::once(Chunk::Bytes(Bytes::copy_from_slice(&prefix))).chain(writer.finish()).collect())
    }
}

/// Writes an empty list of tagged fields, which only flexible versions have.
fn write_no_tags(writer: &mut Writer, flexible: bool) {
    if flexible {
        writer.uvarint(0);
    }
}

#[cfg(test)]
mod tests {
    use highwater_protocol::frame;
    use highwater_protocol::message::produce_request::{PartitionProduceData, ProduceRequest, TopicProduceData};

    use super::*;

    #[test]
    fn every_version_equals_the_generated_request() {
        let (lowest, highest) = ApiKey::Produce.versions();
        for (version, transactional_id) in (lowest..=highest).flat_map(|one| [(one, None), (one, Some("billing"))]) {
            let partitions = vec![(3, Bytes::from("small")), (1, Bytes::from(vec![7; 5000]))];
            let topic = |(name, id)| (name, TopicBatches { id: Uuid::from_u128(id), partitions: partitions.clone() });
            let ours = LinkedProduceRequest {
                transactional_id,
                acks: -1,
                timeout_ms: 9,
                topics: [("a", 1), ("b", 2)].map(topic).into(),
            };
            let data =
                |(index, batch): &(i32, Bytes)| PartitionProduceData { index: *index, records: Some(batch[..].into()) };
            let topic_data = ours.topics.iter().map(|(name, topic)| TopicProduceData {
                name: if version < TOPIC_ID_VERSION { (*name).to_owned() } else { String::new() },
                topic_id: if version < TOPIC_ID_VERSION { Uuid::nil() } else { topic.id },
                partition_data: topic.partitions.iter().map(data).collect(),
            });
            let transactional_id = transactional_id.map(str::to_owned);
            let generated =
                ProduceRequest { transactional_id, acks: -1, timeout_ms: 9, topic_data: topic_data.collect() };
            assert_eq!(
                frame::concatenated(&ours.frame(5, "client", version).expect("encodes")),
                frame::concatenated(&frame::request(5, "client", &generated, version).expect("encodes")),
                "version {version}"
            );
        }
    }
}
