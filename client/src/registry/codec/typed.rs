//! Reads keys and values into the types of an application.

use std::sync::Arc;

use highwater_schema::frame::{Part, SchemaId};
use highwater_schema::{Format, ReadErrorKind};
use serde::de::DeserializeOwned;

use super::{Codec, keep_if_true, misfit};
use crate::ConsumerRecord;
use crate::registry::SoftDeleted;
use crate::registry::cache::Keep;
use crate::registry::error::{RegistryError, RegistryErrorKind, Result};
use crate::registry::objects::{context_of, in_context};

/// How many of a subject's newest versions are tried for a type.
const LATER_VERSIONS: usize = 32;

impl Codec {
    /// Returns a codec whose [`deserialize`](Self::deserialize) uses this version of a subject as the reader schema for
    /// every Avro or Protobuf record. The default is the version that is the latest now. Name the version that your
    /// type was written for.
    pub async fn with_reader_schema(&self, subject: &str, version: Option<i32>) -> Result<Self> {
        let subject = in_context(self.context.as_deref(), subject);
        let version = self.registry.version(&subject, version, SoftDeleted::Exclude).await?;
        let schema = self.registry.parse(context_of(&subject), &version.definition).await?;
        Ok(Self { reader: Some(Arc::new(schema)), ..self.clone() })
    }

    /// Like [`Codec::decode`], but deserializes into a type of yours. A null key or value becomes `None` in an
    /// `Option`. An error names the record's topic, partition and offset.
    ///
    /// If the type needs a field that the record's schema lacks, the default value comes from the first later schema
    /// version that fits. An error that would affect all records of the schema is not [about the
    /// record](RegistryError::is_about_record).
    pub async fn deserialize<T: DeserializeOwned>(&self, record: &ConsumerRecord, part: Part) -> Result<T> {
        self.read(record, part).await.map_err(|error| {
            let ConsumerRecord { topic, partition, offset, .. } = record;
            let name = std::any::type_name::<T>();
            error.about(format_args!("cannot decode offset {offset} of {topic}-{partition} as {name}"))
        })
    }

    async fn read<T: DeserializeOwned>(&self, record: &ConsumerRecord, part: Part) -> Result<T> {
        let Some((name, payload)) = self.split(record, part).await? else {
            return serde_json::from_str("null").map_err(misfit);
        };
        let (id, schema) = match self.find(name).await {
            Ok(known) => known,
            Err(error) => return Err(self.explain_missing_schema(error).await),
        };
        let mut error = match schema.deserialize(&payload, self.reader.as_deref()) {
            Ok(value) => return Ok(value),
            Err(error) => error,
        };

        if error.kind() == ReadErrorKind::Version && self.reader.is_none() && schema.format() != Format::Json {
            // The oldest comes first: one after that of the type may have renamed or removed its fields.
            for later in self.later_ids(record, part, id).await.map_err(of_all_records)? {
                let (_, reader) = self.find(SchemaId::Id(later)).await.map_err(of_all_records)?;
                match schema.deserialize(&payload, Some(&reader)) {
                    Ok(value) => return Ok(value),
                    Err(other) if other.kind() == ReadErrorKind::Type => error = other,
                    Err(_) => {}
                }
            }
        }

        if error.kind() == ReadErrorKind::Record {
            return Err(misfit(error).about(format_args!("schema {name}")));
        }
        Err(RegistryError::new(
            RegistryErrorKind::Type,
            format!("{error}; change the type so that it fits schema {name}"),
        ))
    }

    /// Classifies the error of a failed schema lookup. An unknown id remains an error of its record, unless the
    /// registry has no schemas at all, which becomes a configuration error.
    async fn explain_missing_schema(&self, error: RegistryError) -> RegistryError {
        if error.kind() != RegistryErrorKind::NotFound {
            return of_all_records(error);
        }
        let fetch = || async {
            match self.registry.has_subjects(self.context.as_deref()).await {
                Err(error) if error.kind() != RegistryErrorKind::Unavailable => Ok(true),
                answer => answer,
            }
        };
        match self.caches.used_contexts.get(self.context.clone(), fetch, keep_if_true).await {
            Ok(true) => error,
            Ok(false) => {
                let message = format!("{error}; the registry shows no schemas at all: check its URL and the context");
                RegistryError::new(RegistryErrorKind::Config, message)
            }
            Err(unavailable) => unavailable,
        }
    }

    /// Returns the schema ids of the versions that follow `id` in the subject of a record's topic, the oldest first.
    async fn later_ids(&self, record: &ConsumerRecord, part: Part, id: i32) -> Result<Vec<i32>> {
        let suffix = if part == Part::Key { "key" } else { "value" };
        let subject = in_context(self.context.as_deref(), &format!("{}-{suffix}", record.topic));
        let keep = |ids: &Result<_>| if ids.is_ok() { Keep::Briefly { bytes: 0 } } else { Keep::Never };
        self.caches.later_ids.get((subject.clone(), id), || self.fetch_later_ids(&subject, id), keep).await
    }

    async fn fetch_later_ids(&self, of_topic: &str, id: i32) -> Result<Vec<i32>> {
        let subjects = self.visible_subjects(id).await?;
        let subject = match subjects.as_slice() {
            [only] => only,
            several if several.iter().any(|subject| subject == of_topic) => of_topic,
            // Each of them may have other defaults.
            _ => return Ok(Vec::new()),
        };

        let mut ids = Vec::new();
        for number in
            self.registry.versions(subject, SoftDeleted::Include).await?.into_iter().rev().take(LATER_VERSIONS)
        {
            let version = self.registry.version(subject, Some(number), SoftDeleted::Include).await?;
            if version.id == id {
                break;
            }
            ids.push(version.id);
        }
        ids.reverse();
        Ok(ids)
    }
}

/// Turns an error about one record into an error about its schema, so that the application does not skip the record
/// because of it.
fn of_all_records(error: RegistryError) -> RegistryError {
    if error.is_about_record() { RegistryError::new(RegistryErrorKind::Type, error.to_string()) } else { error }
}
