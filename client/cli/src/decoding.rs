//! Decodes keys and values with the schemas that they name.

use highwater_client::registry::{Codec, Part, RegistryErrorKind};
use highwater_client::{Client, Compression, ConsumerRecord};
use highwater_common::json::Choices;
use highwater_common::json::command_line::Decoding;
use highwater_protocol::records::record::Record;
use highwater_schema::frame;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::registry::RegistryFlags;
use crate::topic_codecs::TopicCodecs;

/// Decodes records for a command that has to work without a registry, too. It looks for one only when a record names a
/// schema. If the registry fails, it says so once, and leaves all further records as they are.
pub(crate) struct OptionalDecoder<'a> {
    client: &'a Client,
    connect: &'a Connect,
    flags: &'a RegistryFlags,
    codecs: Option<TopicCodecs>,
    has_failed: bool,
}

impl<'a> OptionalDecoder<'a> {
    pub(crate) fn new(client: &'a Client, connect: &'a Connect, flags: &'a RegistryFlags) -> Self {
        Self { client, connect, flags, codecs: None, has_failed: false }
    }

    /// Returns the codec of a topic. The first call opens the registry.
    pub(crate) async fn codec(&mut self, topic: &str) -> Result<Codec, Failure> {
        let codecs = match self.codecs.take() {
            Some(codecs) => codecs,
            None => TopicCodecs::new(self.client, self.flags.open(self.connect).await?),
        };
        self.codecs.insert(codecs).of(&topic.into()).await.cloned()
    }

    /// Replaces the key and the value of a record by their JSON, if they name a schema and fit it.
    pub(crate) async fn decode(&mut self, record: &mut ConsumerRecord) -> [Decoding; 2] {
        let mut decodings = [Decoding::None, Decoding::None];
        for (part, decoding) in [Part::Key, Part::Value].into_iter().zip(&mut decodings) {
            if self.has_failed || !names_schema(record, part) {
                continue;
            }
            match self.try_decode(record, part).await {
                Ok(decoded) => *decoding = decoded,
                Err(failure) => {
                    self.has_failed = true;
                    eprintln!("highwater: records that seem to name a schema are not decoded: {failure}");
                }
            }
        }
        decodings
    }

    async fn try_decode(&mut self, record: &mut ConsumerRecord, part: Part) -> Result<Decoding, Failure> {
        let codec = self.codec(&record.topic).await?;
        if part == Part::Key && codec.has_long_key(record).await? {
            return Ok(Decoding::None);
        }
        decode_part(&codec, record, part).await
    }
}

/// Converts a record that no consumer has read for a decoder. Its leader epoch and compression are unknown.
pub(crate) fn consumer_record(topic: &str, partition: i32, record: Record) -> ConsumerRecord {
    let Record { offset, timestamp, key, value, headers } = record;
    ConsumerRecord {
        topic: topic.into(),
        partition,
        leader_epoch: -1,
        offset,
        timestamp,
        is_log_append_time: false,
        compression: Compression::None,
        key,
        value,
        headers,
    }
}

/// Replaces the key or the value of a record by its JSON. Fails only if the registry does.
pub(crate) async fn decode_part(codec: &Codec, record: &mut ConsumerRecord, part: Part) -> Result<Decoding, Failure> {
    match codec.decode(record, part).await {
        Ok(Some(decoded)) => {
            let bytes = if part == Part::Key { &mut record.key } else { &mut record.value };
            *bytes = Some(decoded.json.into());
            let choices = Choices { message: decoded.message, branches: decoded.branches };
            Ok(Decoding::Done(decoded.id, decoded.format, choices))
        }
        Ok(None) => Ok(Decoding::None),
        Err(error) if error.is_about_record() => Ok(Decoding::Failed(error.to_string())),
        // A binary key may only seem to name a schema, and then that of another user.
        Err(error) if part == Part::Key && error.kind() == RegistryErrorKind::Denied => {
            Ok(Decoding::Failed(error.to_string()))
        }
        Err(error) => Err(error.into()),
    }
}

/// Whether the key or the value of a record seems to name a schema.
pub(crate) fn names_schema(record: &ConsumerRecord, part: Part) -> bool {
    let bytes = if part == Part::Key { &record.key } else { &record.value };
    bytes.as_ref().is_some_and(|bytes| record.header(part.header()).is_some() || frame::split(bytes, None).is_ok())
}
