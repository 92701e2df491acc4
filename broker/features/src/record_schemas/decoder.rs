//! Turns the keys and values of records into JSON, for everything on a node that shows, filters or sends them.
//!
//! Finding a schema may wait for the controller, and decoding may take long. So a reader goes over its records twice: it
//! collects their [`SchemaIds`], waits for a [`Decoder`], and then decodes outside the threads that serve sockets.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use bytes::Bytes;
use highwater_common::json::Choices;
use highwater_common::json::http::{DecodedRecord, Decoding};
use highwater_core::controller::registry::RegistryError;
use highwater_protocol::records::record::Record;
use highwater_schema::frame::{self, Part, SchemaId};
use highwater_schema::{Format, RecordError};
use highwater_services::security::Session;

use super::Finder;
use super::finder::LocatedSchema;
use super::service::SchemaSources;
use crate::registry::validation::Framed;

/// The schemas that some records name, by topic.
#[derive(Default)]
pub struct SchemaIds(BTreeMap<String, HashSet<SchemaId>>);

impl SchemaIds {
    pub fn add(&mut self, topic: &str, record: &Record) {
        for part in [Part::Key, Part::Value] {
            let Some(Ok((id, _))) = split(record, part) else { continue };
            if let Some(ids) = self.0.get_mut(topic) {
                ids.insert(id);
            } else {
                self.0.insert(topic.to_owned(), HashSet::from([id]));
            }
        }
    }

    pub fn count(&self) -> usize {
        self.0.values().map(HashSet::len).sum()
    }
}

/// Decodes the records whose schemas it was made for. Only the node's cache keeps parsed schemas, because it limits their memory.
pub struct Decoder {
    sources: Arc<SchemaSources>,
    schemas: BTreeMap<String, HashMap<SchemaId, Result<LocatedSchema, RegistryError>>>,
    /// The schema ids that are registered under a subject for keys, by topic.
    for_keys: BTreeMap<String, HashSet<SchemaId>>,
    json_bytes: usize,
}

impl Decoder {
    /// Looks up the schemas with a user's permissions. Fails only for a transient reason, such as a missing controller.
    pub async fn new(
        sources: &Arc<SchemaSources>,
        session: &Arc<Session>,
        client_id: &str,
        ids: SchemaIds,
    ) -> Result<Self, RegistryError> {
        let mut schemas = BTreeMap::new();
        let mut for_keys = BTreeMap::new();
        for (topic, ids) in ids.0 {
            let mut finder = Finder::new(sources, session, client_id, &topic);
            let mut of_topic = HashMap::new();
            for id in ids {
                match finder.locate(id).await {
                    Err(error) if error.is_temporary() => return Err(error),
                    located => of_topic.insert(id, located),
                };
            }
            let is_for_keys = |id: &SchemaId| matches!(id, SchemaId::Id(id) if finder.is_for_keys(*id));
            for_keys.insert(topic.clone(), of_topic.keys().copied().filter(is_for_keys).collect());
            schemas.insert(topic.clone(), of_topic);
        }
        Ok(Self { sources: Arc::clone(sources), schemas, for_keys, json_bytes: 0 })
    }

    /// Returns the error for one of the schemas that the user may not read.
    pub(crate) fn denial(&self) -> Option<&RegistryError> {
        let mut errors = self.schemas.values().flat_map(HashMap::values).filter_map(|located| located.as_ref().err());
        errors.find(|error| error.code.status() == 403)
    }

    /// Returns the bytes of JSON written so far, also for records that failed in the end, plus the size of the parsed
    /// schemas. Callers limit their work by this.
    pub fn json_bytes(&self) -> usize {
        self.json_bytes
    }

    pub fn decode(&mut self, topic: &str, mut record: Record) -> DecodedRecord {
        let key = self.decode_part(topic, &record, Part::Key);
        let value = self.decode_part(topic, &record, Part::Value);

        if let Decoding::Done { json, .. } = &key {
            record.key = Some(serde_json::from_slice::<String>(json).map_or_else(|_| json.clone(), Bytes::from));
        }
        if let Decoding::Done { json, .. } = &value {
            record.value = Some(json.clone());
        }
        DecodedRecord { record, key, value }
    }

    fn decode_part(&mut self, topic: &str, record: &Record, part: Part) -> Decoding {
        let failed = |why: String| Decoding::Failed(format!("cannot decode the {}: {why}", part.name()));
        let (id, payload) = match split(record, part) {
            None => return Decoding::Plain,
            Some(Err(why)) => return failed(why.0),
            Some(Ok(named)) => named,
        };
        // A number in eight bytes is a common key, and looks like an id with three bytes behind it.
        let may_be_number =
            part == Part::Key && record.key.as_ref().is_some_and(|key| key.len() == 8) && payload.len() == 3;
        if may_be_number && !self.for_keys.get(topic).is_some_and(|ids| ids.contains(&id)) {
            return Decoding::Plain;
        }
        let located = match self.schemas.get(topic).and_then(|of_topic| of_topic.get(&id)) {
            Some(Ok(located)) => located,
            Some(Err(error)) => return failed(error.message.clone()),
            None => return failed(format!("the schema with {id} was not looked up")),
        };

        let cache = self.sources.schemas.cache();
        let schema = match cache.get(&located.definition) {
            Some(schema) => schema,
            None => match cache.parsed(&located.image.registry, &located.definition) {
                Ok(schema) => {
                    self.json_bytes += schema.memory_bytes();
                    schema
                }
                Err(error) => return failed(error.message),
            },
        };

        let mut json = Vec::new();
        if let Err(why) = schema.decode(&payload, &mut json) {
            self.json_bytes += json.capacity();
            return failed(format!("it does not fit schema {}: {why}", located.id));
        }
        self.json_bytes += json.len();
        let format = schema.format();
        let message = if format == Format::Protobuf { schema.record_name(&payload).unwrap_or(None) } else { None };
        let choices = Choices { message, branches: schema.branches(&payload) };
        Decoding::Done { id: located.id, format, choices, json: json.into() }
    }
}

/// Splits a record's key or value into schema id and payload, unless it is null or has no schema id.
fn split(record: &Record, part: Part) -> Option<Result<Framed<'_>, RecordError>> {
    let bytes = if part == Part::Key { record.key.as_deref()? } else { record.value.as_deref()? };
    let header = record.headers.iter().rfind(|header| header.key == part.header());
    if let Some(header) = header.and_then(|header| header.value.as_deref()) {
        return Some(frame::split(bytes, Some(header)));
    }
    // Most bytes name no schema, and need no message that says so.
    if !matches!(bytes, [0 | 1, ..]) {
        return None;
    }
    frame::split(bytes, None).ok().map(Ok)
}
