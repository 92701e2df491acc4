//! Turns keys and values into JSON and back, with the schemas of a registry.

mod typed;

use std::borrow::Cow;
use std::collections::HashSet;
use std::sync::Arc;

use bytes::Bytes;
use highwater_schema::frame::{self, Part, SchemaId};
use highwater_schema::{Checks, Format, Schema, Source, limits};
use serde::Serialize;

use super::cache::{Cache, Keep};
use super::error::{RegistryError, RegistryErrorKind, Result};
use super::objects::{ContextId, Definition, Reference, context_of, in_context};
use super::options::SoftDeleted;
use super::requests::{Registry, RegistryExt};
use crate::ConsumerRecord;

const SCHEMA_CACHE_BYTES: usize = 64 << 20;
/// The size limit of each of the codec's caches, except the cache of parsed schemas.
const SMALL_CACHE_BYTES: usize = 16 << 20;

/// Decodes and encodes records. Clones share their cache.
#[derive(Clone, Debug)]
pub struct Codec {
    registry: Registry,
    context: Option<String>,
    /// The reader schema, which the application's type was written for, if the application has set one.
    reader: Option<Arc<Schema>>,
    caches: Arc<Caches>,
}

/// A key or value as JSON.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Decoded {
    /// The decoded key or value, as a single line of JSON.
    pub json: String,
    /// The registry's id of the schema that the key or value was written with.
    pub id: i32,
    /// The format of the schema that the key or value was written with.
    pub format: Format,
    /// The full name of the message type, if the schema's format is Protobuf.
    pub message: Option<String>,
    /// The branches of Avro unions that cannot be inferred from `json`. Pass them to [`Encoder::branches`] to encode
    /// the same value again.
    pub branches: Option<String>,
}

/// Writes keys or values with one schema.
#[derive(Clone, Debug)]
pub struct Encoder {
    id: i32,
    schema: Arc<Schema>,
    message: Option<String>,
    branches: Option<String>,
}

/// A parsed schema and its id.
type Known = (i32, Arc<Schema>);

#[derive(Debug)]
struct Caches {
    /// The parsed schemas, by context and by id or GUID.
    schemas: Cache<(Option<String>, SchemaId), Known>,
    /// Whether a schema id belongs to a subject that ends in `-key`, by context and id.
    key_ids: Cache<(Option<String>, i32), bool>,
    /// The encoders, by subject and version.
    encoders: Cache<(String, Option<i32>), Encoder>,
    /// The schema ids of the versions that follow a given one in a topic's subject, by subject and schema id.
    later_ids: Cache<(String, i32), Vec<i32>>,
    /// Whether a context has any subject, by context.
    used_contexts: Cache<Option<String>, bool>,
}

impl Caches {
    fn new() -> Self {
        Self {
            schemas: Cache::new(SCHEMA_CACHE_BYTES),
            key_ids: Cache::new(SMALL_CACHE_BYTES),
            encoders: Cache::new(SMALL_CACHE_BYTES),
            later_ids: Cache::new(SMALL_CACHE_BYTES),
            used_contexts: Cache::new(SMALL_CACHE_BYTES),
        }
    }
}

impl Codec {
    /// Creates a codec with an empty cache.
    pub fn new(registry: Registry) -> Self {
        Self { registry, context: None, reader: None, caches: Arc::new(Caches::new()) }
    }

    /// Returns a codec with the same cache that looks for ids and subjects in a context, such as `.shop`.
    #[must_use]
    pub fn in_context(&self, context: impl Into<String>) -> Self {
        Self { context: Some(context.into()), ..self.clone() }
    }

    /// Decodes the key or value of a record, unless it is null. Its prefix or a header names the schema, by id or GUID.
    /// [`RegistryError::is_about_record`] tells a bad record or an unknown id from a registry that does not answer.
    pub async fn decode(&self, record: &ConsumerRecord, part: Part) -> Result<Option<Decoded>> {
        let Some((name, payload)) = self.split(record, part).await? else { return Ok(None) };
        let (id, schema) = self.find(name).await?;

        let mut json = Vec::new();
        schema.decode(&payload, &mut json).map_err(|error| misfit(error).about(format_args!("schema {name}")))?;
        let format = schema.format();
        let message = if format == Format::Protobuf { schema.record_name(&payload).map_err(misfit)? } else { None };
        Ok(Some(Decoded {
            json: String::from_utf8(json).map_err(misfit)?,
            id,
            format,
            message,
            branches: schema.branches(&payload),
        }))
    }

    /// Splits a record's key or value into its schema id or GUID, and its payload. Returns `None` if it is null.
    async fn split<'a>(&self, record: &'a ConsumerRecord, part: Part) -> Result<Option<(SchemaId, Cow<'a, [u8]>)>> {
        let bytes = if part == Part::Key { &record.key } else { &record.value };
        let Some(bytes) = bytes else { return Ok(None) };
        let (name, payload) = frame::split(bytes, record.header(part.header())).map_err(misfit)?;
        if part == Part::Key && self.has_long_key(record).await? {
            return Err(misfit(format!(
                "it names no schema: it has 8 bytes, and no subject that ends in -key has {name}"
            )));
        }
        Ok(Some((name, payload)))
    }

    /// Returns whether a record's key is probably a plain 64-bit number, although it starts like a key with a schema
    /// id. That is assumed if it has 8 bytes, the record has no schema header for it, and the apparent id belongs to no
    /// subject that ends in `-key`.
    pub async fn has_long_key(&self, record: &ConsumerRecord) -> Result<bool> {
        let bytes =
            record.key.as_deref().filter(|bytes| bytes.len() == 8 && record.header(Part::Key.header()).is_none());
        let Some(Ok((SchemaId::Id(id), _))) = bytes.map(|bytes| frame::split(bytes, None)) else { return Ok(false) };
        Ok(!self.is_of_keys(id).await?)
    }

    /// Returns the subjects that have an id, as far as this client may see them.
    async fn visible_subjects(&self, id: i32) -> Result<Vec<String>> {
        match self.registry.subjects_of(self.context.as_deref(), id).await {
            Err(error) if matches!(error.kind(), RegistryErrorKind::NotFound | RegistryErrorKind::Denied) => {
                Ok(Vec::new())
            }
            subjects => subjects,
        }
    }

    /// Returns an encoder for a version of a subject, by default for the one that is the latest now.
    pub async fn encoder(&self, subject: &str, version: Option<i32>) -> Result<Encoder> {
        let subject = in_context(self.context.as_deref(), subject);
        let fetch = || self.fetch_encoder(&subject, version);
        self.caches.encoders.get((subject.clone(), version), fetch, |_| Keep::Never).await
    }

    async fn fetch_encoder(&self, subject: &str, version: Option<i32>) -> Result<Encoder> {
        let version = self.registry.version(subject, version, SoftDeleted::Exclude).await?;
        if version.definition.rule_set.as_ref().is_some_and(highwater_schema::has_rules_for_writers) {
            let why = format!(
                "{subject} has rules, which may encrypt fields, and this client does not run them: write with one that does"
            );
            return Err(RegistryError::new(RegistryErrorKind::Schema, why));
        }
        let schema = self.registry.parse(context_of(subject), &version.definition).await?;
        Ok(Encoder { id: version.id, schema: Arc::new(schema), message: None, branches: None })
    }

    async fn find(&self, name: SchemaId) -> Result<Known> {
        let known = self.caches.schemas.get((self.context.clone(), name), || self.fetch(name), keep_schema).await;
        known.map_err(|error| error.about(format_args!("schema {name}")))
    }

    async fn fetch(&self, name: SchemaId) -> Result<Known> {
        let (context, id) = match name {
            SchemaId::Id(id) => (self.context.clone(), id),
            SchemaId::Guid(guid) => {
                let ContextId { context, id } =
                    self.registry.id_of_guid(&guid.to_string(), self.context.as_deref()).await?;
                (Some(context), id)
            }
        };
        let definition = self.registry.schema(context.as_deref(), id).await?;
        match self.registry.parse(context.as_deref(), &definition).await {
            // A reference is missing, and not the id that the record names.
            Err(error) if error.kind() == RegistryErrorKind::NotFound => Err(unusable(error)),
            parsed => Ok((id, Arc::new(parsed?))),
        }
    }
}

/// Internal methods of [`Codec`] that look up schemas and their subjects.
#[expect(async_fn_in_trait, reason = "callers use the one implementation, whose futures are `Send`")]
pub trait CodecExt {
    /// Whether an id belongs to a subject that ends in `-key`.
    async fn is_of_keys(&self, id: i32) -> Result<bool>;

    /// Returns the subjects that have a schema, as far as this client may see them.
    async fn subjects(&self, name: SchemaId) -> Result<Vec<String>>;

    /// Returns the schemas of all versions of a subject, oldest first, including soft-deleted ones.
    async fn versions(&self, subject: &str) -> Result<Vec<Arc<Schema>>>;

    /// Returns a parsed schema. Errors are those of [`Codec::decode`].
    async fn schema(&self, name: SchemaId) -> Result<Arc<Schema>>;
}

impl CodecExt for Codec {
    async fn is_of_keys(&self, id: i32) -> Result<bool> {
        let fetch = || async { Ok(self.visible_subjects(id).await?.iter().any(|subject| subject.ends_with("-key"))) };
        self.caches.key_ids.get((self.context.clone(), id), fetch, keep_if_true).await
    }

    async fn subjects(&self, name: SchemaId) -> Result<Vec<String>> {
        let (id, _) = self.find(name).await?;
        self.visible_subjects(id).await
    }

    async fn versions(&self, subject: &str) -> Result<Vec<Arc<Schema>>> {
        let subject = in_context(self.context.as_deref(), subject);
        let mut schemas = Vec::new();
        for number in self.registry.versions(&subject, SoftDeleted::Include).await? {
            let version = self.registry.version(&subject, Some(number), SoftDeleted::Include).await?;
            match self.registry.parse(context_of(&subject), &version.definition).await {
                Ok(schema) => schemas.push(Arc::new(schema)),
                // No record can be decoded with such a version either.
                Err(error) if matches!(error.kind(), RegistryErrorKind::Schema | RegistryErrorKind::NotFound) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(schemas)
    }

    async fn schema(&self, name: SchemaId) -> Result<Arc<Schema>> {
        Ok(self.find(name).await?.1)
    }
}

impl Encoder {
    /// Chooses a message of a Protobuf schema. The default is the first.
    #[must_use]
    pub fn message(self, name: impl Into<String>) -> Self {
        Self { message: Some(name.into()), ..self }
    }

    /// Chooses the [`Decoded::branches`] of one record, so that it is written as it was read.
    #[must_use]
    pub fn branches(self, branches: impl Into<String>) -> Self {
        Self { branches: Some(branches.into()), ..self }
    }

    /// Returns the id of the schema.
    pub fn id(&self) -> i32 {
        self.id
    }

    /// Returns the format of the schema.
    pub fn format(&self) -> Format {
        self.schema.format()
    }

    /// Encodes JSON as a key or value, prefixed with the schema id. An error names the field that does not match the
    /// schema.
    pub fn encode(&self, json: &str) -> Result<Bytes> {
        let mut bytes = frame::prefix(self.id).to_vec();
        self.schema
            .encode_with_branches(json, self.message.as_deref(), self.branches.as_deref(), &mut bytes)
            .map_err(misfit)?;
        Ok(bytes.into())
    }

    /// Like [`Encoder::encode`], for a type of yours. [`Codec::deserialize`] reads it back.
    pub fn serialize<T: Serialize + ?Sized>(&self, value: &T) -> Result<Bytes> {
        let mut bytes = frame::prefix(self.id).to_vec();
        self.schema.serialize(value, self.message.as_deref(), self.branches.as_deref(), &mut bytes).map_err(misfit)?;
        Ok(bytes.into())
    }

    /// Returns a message of prost that starts with the id. It must be the schema's [`message`](Self::message), which is not
    /// checked. Needs the feature `protobuf`.
    #[cfg(feature = "protobuf")]
    pub fn protobuf(&self, message: &impl prost::Message) -> Result<Bytes> {
        let mut bytes = frame::prefix(self.id).to_vec();
        self.schema.write_position(self.message.as_deref(), &mut bytes).map_err(misfit)?;
        message.encode(&mut bytes).map_err(misfit)?;
        Ok(bytes.into())
    }
}

impl Registry {
    /// Fetches the references of a stored schema, and parses it.
    async fn parse(&self, context: Option<&str>, definition: &Definition) -> Result<Schema> {
        let sources = self.sources(context, &definition.references, |_, _| None).await?;
        let sources: Vec<_> = sources.iter().map(|(name, text)| Source { name, text }).collect();
        Schema::parse(definition.format, &definition.text, &sources, Checks::Syntax).map_err(unusable)
    }
}

/// Internal methods of [`Registry`] that resolve the references of schemas.
#[expect(async_fn_in_trait, reason = "callers use the one implementation, whose futures are `Send`")]
pub trait RegistrySourcesExt {
    /// Fetches these references and their transitive references, and returns the name and the text of each, with
    /// dependencies first. `local` is asked first, and may supply a subject's version that the registry does not have
    /// yet.
    async fn sources(
        &self,
        context: Option<&str>,
        references: &[Reference],
        local: impl Fn(&str, i32) -> Option<Definition>,
    ) -> Result<Vec<(String, String)>>;
}

impl RegistrySourcesExt for Registry {
    async fn sources(
        &self,
        context: Option<&str>,
        references: &[Reference],
        local: impl Fn(&str, i32) -> Option<Definition>,
    ) -> Result<Vec<(String, String)>> {
        let mut sources = Vec::new();
        let mut seen = HashSet::new();
        let mut bytes = 0;
        let mut tasks = fetch_tasks(context, references, 1);
        while let Some(task) = tasks.pop() {
            let (Reference { name, subject, version }, depth) = match task {
                SourceTask::Add { name, text } => {
                    sources.push((name, text));
                    continue;
                }
                SourceTask::Fetch { reference, depth } => (reference, depth),
            };
            if !seen.insert(name.clone()) {
                continue;
            }

            let definition = match local(&subject, version) {
                Some(definition) => definition,
                None => {
                    let stored = self.version(&subject, Some(version), SoftDeleted::Include).await;
                    stored.map_err(|error| error.about(format_args!("reference {name}")))?.definition
                }
            };
            bytes += definition.text.len();
            check_references(seen.len(), depth, bytes)?;
            tasks.push(SourceTask::Add { name, text: definition.text });
            tasks.extend(fetch_tasks(context_of(&subject), &definition.references, depth + 1));
        }
        Ok(sources)
    }
}

/// A step of [`RegistrySourcesExt::sources`], which keeps the steps on a stack.
enum SourceTask {
    Fetch {
        reference: Reference,
        depth: usize,
    },
    /// Adds a fetched schema to the result. This task lies on the stack below the tasks for the schema's references, so
    /// that the schema is added after them.
    Add {
        name: String,
        text: String,
    },
}

/// Returns a task for each reference, in reverse, so that the first one is on top of the stack.
fn fetch_tasks(context: Option<&str>, references: &[Reference], depth: usize) -> Vec<SourceTask> {
    let mut tasks = Vec::new();
    for reference in references.iter().rev() {
        let subject = in_context(context, &reference.subject);
        let reference = Reference { subject, ..reference.clone() };
        tasks.push(SourceTask::Fetch { reference, depth });
    }
    tasks
}

fn check_references(count: usize, depth: usize, bytes: usize) -> Result<()> {
    for (what, value, limit) in [
        ("schemas", count, limits::SOURCES),
        ("levels", depth, limits::NESTING),
        ("bytes", bytes, limits::ALL_SOURCES_BYTES),
    ] {
        if value > limit {
            return Err(unusable(format!("its references have more than {limit} {what}, which is the limit")));
        }
    }
    Ok(())
}

fn keep_schema(known: &Result<Known>) -> Keep {
    match known {
        Ok((_, schema)) => Keep::Always { bytes: schema.memory_bytes() },
        // The id may be imported later.
        Err(error) if error.is_about_record() => Keep::Briefly { bytes: error.to_string().len() },
        Err(_) => Keep::Never,
    }
}

fn keep_if_true(answer: &Result<bool>) -> Keep {
    match answer {
        Ok(true) => Keep::Always { bytes: 0 },
        Ok(false) => Keep::Briefly { bytes: 0 },
        Err(_) => Keep::Never,
    }
}

fn misfit(error: impl ToString) -> RegistryError {
    RegistryError::new(RegistryErrorKind::Record, error.to_string())
}

fn unusable(error: impl ToString) -> RegistryError {
    RegistryError::new(RegistryErrorKind::Schema, error.to_string())
}
