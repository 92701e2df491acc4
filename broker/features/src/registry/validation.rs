//! Checks the records of a batch against the schemas that their topic allows.

use std::borrow::Cow;
use std::sync::Arc;

use bytes::Bytes;
use highwater_core::config::schema::{SchemaRule, SchemaRules, Strategy, Validation};
use highwater_core::controller::registry::{Definition, Registry, SubjectName};
use highwater_protocol::records::batch::{BatchHeader, HEADER_BYTES, RecordsError};
use highwater_protocol::records::borrowed::{BorrowedRecord, visit_records};
use highwater_protocol::records::compression::{Compression, decompress};
use highwater_schema::frame::{self, Part, SchemaId};
use highwater_schema::{Format, RecordError, Schema};

use super::limits::SORTED_RECORDS;
use super::service::Schemas;
use crate::registry::cache::SchemaCache;

/// A record's key or value, split into its schema id and its payload.
pub(crate) type Framed<'a> = (SchemaId, Cow<'a, [u8]>);

/// Why a batch fails schema validation.
#[derive(Debug)]
pub enum Failure {
    /// The batch is malformed, or too large when decompressed.
    Batch(RecordsError),
    Record {
        position: i32,
        message: String,
        /// The id of the schema that the error message is about.
        id: Option<SchemaId>,
        /// Whether the record might pass with a newer metadata image.
        may_be_new: bool,
    },
}

impl From<RecordsError> for Failure {
    fn from(error: RecordsError) -> Self {
        Self::Batch(error)
    }
}

/// Validates a batch's records against their schemas, decompressing at most `limit` bytes. May be slow if it parses a
/// schema.
pub fn validate(
    schemas: &Schemas,
    topic: &str,
    rules: &SchemaRules,
    (header, batch): (&BatchHeader, &[u8]),
    limit: usize,
) -> Result<(), Failure> {
    let payload;
    let inflated;
    let records = match (header.compression()?, batch.get(HEADER_BYTES..).unwrap_or_default()) {
        (Compression::None, plain) => plain,
        (codec, packed) => {
            payload = Bytes::copy_from_slice(packed);
            inflated = decompress(codec, &payload, limit)?;
            &inflated
        }
    };

    let image = schemas.cluster.image();
    let registry = &image.registry;
    let cache = &schemas.cache;
    let context = rules.context.as_str();
    for (part, rule) in [(Part::Key, rules.key), (Part::Value, rules.value)] {
        if rule.validation != Validation::None {
            Check { registry, cache, topic, context, part, rule, passed: None }.batch(records, header.count)?;
        }
    }
    Ok(())
}

/// The schema validation of either the keys or the values of a batch.
struct Check<'a> {
    registry: &'a Registry,
    cache: &'a SchemaCache,
    topic: &'a str,
    context: &'a str,
    part: Part,
    rule: SchemaRule,
    /// The last schema that passed validation, as a cache. Most batches use only one.
    passed: Option<Passed>,
}

struct Passed {
    id: SchemaId,
    /// The parsed schema, if the validation rule needs it.
    schema: Option<Arc<Schema>>,
    /// The name of the record's type, if the strategy needs it.
    name: Option<String>,
}

struct Refusal {
    reason: String,
    may_be_new: bool,
}

impl From<RecordError> for Refusal {
    fn from(error: RecordError) -> Self {
        Self { reason: error.0, may_be_new: false }
    }
}

impl Check<'_> {
    /// Checks all records of a batch, grouped by schema. Otherwise records that alternate among large schemas would
    /// have each parsed again and again.
    fn batch(&mut self, records: &[u8], count: i32) -> Result<(), Failure> {
        let mut waiting = Vec::new();
        visit_records(records, count, |position, record| {
            let Some(id) = self.other_schema(&record) else {
                return self.record_at(position, &record);
            };
            waiting.push((id, position, record));
            if waiting.len() < SORTED_RECORDS { Ok(()) } else { self.by_schema(&mut waiting) }
        })?;
        self.by_schema(&mut waiting)
    }

    /// Returns the id of a record's schema, if that differs from the schema that is currently parsed.
    fn other_schema(&self, record: &BorrowedRecord<'_>) -> Option<SchemaId> {
        let Some(Passed { id: parsed_id, schema: Some(_), .. }) = &self.passed else { return None };
        self.id(record).filter(|id| id != parsed_id)
    }

    fn by_schema(&mut self, waiting: &mut Vec<(SchemaId, i32, BorrowedRecord<'_>)>) -> Result<(), Failure> {
        waiting.sort_by_key(|(id, ..)| *id);
        waiting.drain(..).try_for_each(|(_, position, record)| self.record_at(position, &record))
    }

    fn record_at(&mut self, position: i32, record: &BorrowedRecord<'_>) -> Result<(), Failure> {
        self.record(record).map_err(|Refusal { reason, may_be_new }| {
            let message =
                format!("topic {} rejects the {} of record {position}: {reason}", self.topic, self.part.name());
            Failure::Record { position, message, id: self.id(record), may_be_new }
        })
    }

    fn id(&self, record: &BorrowedRecord<'_>) -> Option<SchemaId> {
        self.split(record)?.ok().map(|(id, _)| id)
    }

    fn record(&mut self, record: &BorrowedRecord<'_>) -> Result<(), Refusal> {
        let Some(split) = self.split(record) else { return Ok(()) };
        let (id, payload) = split.map_err(|error| {
            RecordError(format!(
                "{error}. Write it with a serialiser of the schema registry, or with `highwater produce --schema`"
            ))
        })?;

        let is_known = match &self.passed {
            Some(passed) => passed.id == id && passed.name == self.type_name(passed.schema.as_deref(), &payload)?,
            None => false,
        };
        if !is_known {
            self.passed = Some(self.admit(id, &payload)?);
        }

        if self.rule.validation == Validation::Full
            && let Some(Passed { schema: Some(schema), .. }) = &self.passed
        {
            let checked = self.check_header(record, schema).and_then(|()| schema.validate(&payload));
            checked.map_err(|error| RecordError(format!("it does not fit the schema with {id}: {error}")))?;
        }
        Ok(())
    }

    /// Splits the record's key or value into schema id and payload, unless it is null.
    fn split<'r>(&self, record: &BorrowedRecord<'r>) -> Option<Result<Framed<'r>, RecordError>> {
        let bytes = if self.part == Part::Key { record.key } else { record.value };
        Some(frame::split(bytes?, record.headers.last(self.part.header().as_bytes())))
    }

    /// Checks that a record's schema header holds only the schema id and, for Protobuf, the complete message indexes.
    /// Otherwise clients would decode other bytes than were validated.
    fn check_header(&self, record: &BorrowedRecord<'_>, schema: &Schema) -> Result<(), RecordError> {
        let Some(header) = record.headers.last(self.part.header().as_bytes()) else { return Ok(()) };
        let (_, rest) = frame::split(&[], Some(header))?;

        let is_exact = if schema.format() == Format::Protobuf {
            // All of the rest is a position, and without its last byte it is none.
            rest.split_last()
                .is_some_and(|(_, shorter)| schema.record_name(&rest).is_ok() && schema.record_name(shorter).is_err())
        } else {
            rest.is_empty()
        };
        if !is_exact {
            return Err(RecordError(format!(
                "{} has to hold the id, for Protobuf the position, and no more",
                self.part.header()
            )));
        }
        Ok(())
    }

    /// Checks that a schema id belongs to a version of the record's subject that is not deleted.
    fn admit(&self, id: SchemaId, payload: &[u8]) -> Result<Passed, Refusal> {
        let missing = |reason: String| Refusal { reason, may_be_new: true };
        let numbers: Vec<i32> = match id {
            SchemaId::Id(number) => vec![number],
            SchemaId::Guid(guid) => {
                self.registry.ids_of(guid).filter(|(context, _)| *context == self.context).map(|(_, id)| id).collect()
            }
        };
        let Some(stored) = numbers.first().and_then(|number| self.registry.schema(self.context, *number)) else {
            return Err(missing(format!(
                "there is no schema with {id}. It was removed, or the producer's schema.registry.url is no node of this cluster"
            )));
        };

        let schema = if self.rule.needs_parsing() { Some(self.parse(&stored.definition)?) } else { None };
        let name = self.type_name(schema.as_deref(), payload)?;
        let subject = match (&name, self.rule.strategy) {
            (None, _) => format!("{}-{}", self.topic, self.part.name()),
            (Some(name), Strategy::TopicRecord) => format!("{}-{name}", self.topic),
            (Some(name), _) => name.clone(),
        };
        let subject = SubjectName::new(self.context, &subject);
        if !numbers.iter().any(|number| self.registry.is_live_in(&subject, *number)) {
            return Err(missing(format!("the schema with {id} is no live version of {subject}. Register it there")));
        }
        Ok(Passed { id, schema, name })
    }

    fn parse(&self, definition: &Arc<Definition>) -> Result<Arc<Schema>, RecordError> {
        self.cache.parsed(self.registry, definition).map_err(|error| RecordError(error.message))
    }

    fn type_name(&self, schema: Option<&Schema>, payload: &[u8]) -> Result<Option<String>, RecordError> {
        if self.rule.strategy == Strategy::Topic {
            return Ok(None);
        }
        let Some(schema) = schema else { return Ok(None) };
        match schema.record_name(payload)? {
            Some(name) => Ok(Some(name)),
            None => Err(RecordError(format!(
                "{}.subject.name.strategy needs a schema with a name or title",
                self.part.name()
            ))),
        }
    }
}
