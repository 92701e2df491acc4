//! `produce --schema`: encodes keys and values that are JSON.

use std::collections::HashMap;
use std::sync::Arc;

use highwater_client::Client;
use highwater_client::internal::CodecExt;
use highwater_client::registry::{Codec, Encoder, Format, Part};
use highwater_common::json::command_line::JsonParts;
use highwater_common::record::CliRecord;
use highwater_schema::frame::SchemaId;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::input::SchemaTypes;
use crate::output;
use crate::registry::RegistryFlags;
use crate::schema::VersionName;
use crate::topic_codecs::TopicCodecs;

/// Arguments that name schemas.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Schemas {
    /// Read values as JSON, and encode them with this schema of the registry (default version: the latest).
    #[arg(long, value_name = "SUBJECT[:VERSION]", value_parser = VersionName::parse)]
    schema: Option<VersionName>,
    /// Encode values as this message of a Protobuf schema (default: the first).
    #[arg(long, value_name = "NAME", requires = "schema")]
    message: Option<String>,
    /// Read keys as JSON, and encode them with this schema of the registry.
    #[arg(long, value_name = "SUBJECT[:VERSION]", value_parser = VersionName::parse)]
    key_schema: Option<VersionName>,
    /// Encode keys as this message of a Protobuf schema (default: the first).
    #[arg(long, value_name = "NAME", requires = "key_schema")]
    key_message: Option<String>,
    #[command(flatten)]
    pub(super) registry: RegistryFlags,
}

/// The encoders of keys and of values, for each topic.
pub(super) struct Encoders {
    schemas: Schemas,
    codecs: TopicCodecs,
    topics: HashMap<Arc<str>, [Option<Encoder>; 2]>,
}

impl Schemas {
    pub(super) fn parts(&self) -> JsonParts {
        JsonParts { key: self.key_schema.is_some(), value: self.schema.is_some() }
    }

    pub(super) fn is_used(&self) -> bool {
        self.schema.is_some() || self.key_schema.is_some()
    }

    pub(super) async fn encoders(&self, connect: &Connect, client: &Client) -> Result<Option<Encoders>, Failure> {
        let is_used = self.is_used();
        self.registry.check_is_used(is_used, "--schema or --key-schema")?;
        if !is_used {
            return Ok(None);
        }
        let codecs = TopicCodecs::new(client, self.registry.open(connect).await?);
        Ok(Some(Encoders { schemas: self.clone(), codecs, topics: HashMap::new() }))
    }
}

impl Encoders {
    pub(super) async fn of(&mut self, topic: &Arc<str>) -> Result<&[Option<Encoder>; 2], Failure> {
        if !self.topics.contains_key(topic) {
            let codec = self.codecs.of(topic).await?;
            let schemas = &self.schemas;
            let key = encoder(codec, schemas.key_schema.as_ref(), schemas.key_message.as_deref()).await?;
            let value = encoder(codec, schemas.schema.as_ref(), schemas.message.as_deref()).await?;
            self.topics.insert(Arc::clone(topic), [key, value]);
        }
        Ok(&self.topics[topic])
    }

    /// Returns the types of keys and of values.
    pub(super) async fn types(&mut self, topic: &Arc<str>) -> Result<[Option<SchemaTypes>; 2], Failure> {
        let encoders = self.of(topic).await?.clone();
        let codec = self.codecs.of(topic).await?;
        let mut types = [None, None];
        for (index, message) in [&self.schemas.key_message, &self.schemas.message].into_iter().enumerate() {
            if let Some(encoder) = &encoders[index] {
                let schema = codec.schema(SchemaId::Id(encoder.id())).await?;
                types[index] = Some(SchemaTypes::of(&schema, message.as_deref()));
            }
        }
        Ok(types)
    }

    /// Encodes a record's JSON key and value with their schemas. A null key or value stays null.
    pub(super) async fn encode(&mut self, record: &mut CliRecord) -> Result<(), Failure> {
        let [of_key, of_value] = self.of(&record.topic).await?;
        let parts = [(Part::Key, of_key, &mut record.key), (Part::Value, of_value, &mut record.value)];
        for ((part, encoder, bytes), choices) in parts.into_iter().zip(&record.choices) {
            let Some(encoder) = encoder else { continue };
            let Some(bytes) = bytes else { continue };
            let mut encoder = encoder.clone();
            if encoder.format() == Format::Protobuf
                && let Some(message) = &choices.message
            {
                encoder = encoder.message(message);
            }
            if let Some(branches) = &choices.branches {
                encoder = encoder.branches(branches);
            }

            let json = str::from_utf8(bytes).map_err(|_| schema_mismatch(part, &encoder, "it is not JSON in UTF-8"))?;
            *bytes = encoder.encode(json).map_err(|error| schema_mismatch(part, &encoder, &error.to_string()))?;
            // A copied header would tell readers that there is no prefix.
            record.headers.retain(|header| header.key != part.header());
        }
        Ok(())
    }
}

fn schema_mismatch(part: Part, encoder: &Encoder, why: &str) -> Failure {
    Failure::error(format!("the {} does not fit schema {}: {}", part.name(), encoder.id(), output::escaped(why)))
}

async fn encoder(codec: &Codec, name: Option<&VersionName>, message: Option<&str>) -> Result<Option<Encoder>, Failure> {
    let Some(name) = name else { return Ok(None) };
    let encoder = codec.encoder(&name.subject, name.number()).await?;
    match message {
        Some(message) if encoder.format() == Format::Protobuf => Ok(Some(encoder.message(message))),
        Some(message) => Err(Failure::Usage(format!(
            "only Protobuf has messages, and {} is {}: leave out the message {message}",
            name.subject,
            encoder.format()
        ))),
        None => Ok(Some(encoder)),
    }
}
