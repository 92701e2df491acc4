//! Finds the schemas that the copied keys and values name, and replaces their ids by those of the target's registry.
//!
//! Binary data can look as if it began with a schema id. So an id counts only if it belongs to the source topic's own
//! subject, or if the rest of the data decodes with that schema. All other data stays as it is.

use std::collections::{HashMap, HashSet};

use bytes::Bytes;
use highwater_client::ConsumerRecord;
use highwater_client::registry::{RegistryErrorKind, SubjectVersion};
use highwater_common::json::command_line::Decoding;
use highwater_schema::frame::{self, Part, SchemaId};
use uuid::Uuid;

use super::subjects::{SchemaCopy, SourceSchema, Subjects};
use crate::decoding::{decode_part, names_schema};
use crate::failure::Failure;
use crate::produce::SchemaRule;

/// The limit for lookups of unknown schema ids. If no id was found by then, the keys or values count as binary data.
const MAX_UNKNOWN_IDS: usize = 1000;
/// The first byte of a schema's GUID in a record. That of an id is lower.
const GUID_MAGIC: u8 = 1;

pub(super) struct RecordSchemas {
    /// The registries, or why they cannot be used. That is a failure only once a record seems to name a schema.
    subjects: Result<Subjects, String>,
    keys: PartSchemas,
    values: PartSchemas,
}

/// The schemas of either the keys or the values.
struct PartSchemas {
    part: Part,
    source_topic: String,
    target_topic: String,
    /// How the target validates this part, if it does.
    rule: Option<SchemaRule>,
    known: HashMap<SchemaId, KnownSchema>,
    unknown: HashSet<SchemaId>,
}

struct KnownSchema {
    schema: SourceSchema,
    /// The subject that the schema gets at a target without validation.
    subject: String,
    kind: SubjectKind,
}

/// What the subject of a schema is named after at the source.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SubjectKind {
    /// The keys or the values of the source topic.
    Own,
    /// The type of a record, with or without the source topic.
    Type,
    Other,
}

impl RecordSchemas {
    /// Plans to copy the subjects of the source topic. `rules` are those of the target.
    pub(super) async fn new(
        subjects: Result<Subjects, String>,
        source: &str,
        target: &str,
        rules: &[SchemaRule],
    ) -> Self {
        let subjects = match subjects {
            Ok(subjects) => with_topic_subjects(subjects, source, target).await.map_err(|failure| failure.to_string()),
            Err(why) => Err(why),
        };
        let of_part = |part: Part| PartSchemas {
            part,
            source_topic: source.to_owned(),
            target_topic: target.to_owned(),
            rule: rules.iter().find(|rule| rule.part == part).copied(),
            known: HashMap::new(),
            unknown: HashSet::new(),
        };
        Self { subjects, keys: of_part(Part::Key), values: of_part(Part::Value) }
    }

    /// Whether a record may name a schema, or has to. The other methods do nothing with other records.
    pub(super) fn concerns(&self, record: &ConsumerRecord) -> bool {
        self.keys.concerns(record) || self.values.concerns(record)
    }

    /// Whether keys name schemas that may get other ids at the target, which changes their hashes.
    pub(super) fn may_change_keys(&self) -> bool {
        !self.keys.known.is_empty() && self.subjects.as_ref().is_ok_and(|subjects| !subjects.is_shared())
    }

    /// Returns a record with its key and value as JSON, as far as they name schemas, and what became of the key.
    pub(super) async fn decode(&self, record: &ConsumerRecord) -> Result<(ConsumerRecord, Decoding), Failure> {
        let mut decoded = record.clone();
        let mut key_decoding = Decoding::None;
        for part in [Part::Key, Part::Value] {
            if !names_schema(record, part) {
                continue;
            }
            let subjects = self.subjects.as_ref().map_err(|why| no_registry(part, why))?;
            let decoding = decode_part(subjects.codec(), &mut decoded, part).await?;
            if part == Part::Key {
                key_decoding = decoding;
            }
        }
        Ok((decoded, key_decoding))
    }

    /// Plans to copy the schemas of a record. Fails if the target's validation would reject it.
    pub(super) async fn plan(&mut self, record: &ConsumerRecord) -> Result<(), Failure> {
        for schemas in [&mut self.keys, &mut self.values] {
            schemas.plan(record, &mut self.subjects).await?;
        }
        Ok(())
    }

    /// Fails if the target's registry would reject a planned schema. Returns warnings about changes of its subjects.
    pub(super) async fn check(&self) -> Result<Vec<String>, Failure> {
        match &self.subjects {
            Ok(subjects) => subjects.check().await,
            Err(_) => Ok(Vec::new()),
        }
    }

    /// Registers the planned schemas.
    pub(super) async fn register(&mut self) -> Result<(), Failure> {
        match &mut self.subjects {
            Ok(subjects) => subjects.register().await,
            Err(_) => Ok(()),
        }
    }

    /// Gives a record the target's schema ids, and first registers the schemas that the target lacks.
    pub(super) async fn translate(&mut self, record: &mut ConsumerRecord) -> Result<(), Failure> {
        for schemas in [&mut self.keys, &mut self.values] {
            let Some((name, copy)) = schemas.plan(record, &mut self.subjects).await? else { continue };
            let subjects = self.subjects.as_mut().expect("a schema was found");
            if subjects.has_planned() {
                Box::pin(subjects.register()).await?;
            }

            if let Some(prefix) = subjects.registered(&copy).and_then(|version| prefix(name, version)) {
                replace_prefix(record, schemas.part, &prefix);
            }
        }
        Ok(())
    }
}

impl PartSchemas {
    fn bytes<'a>(&self, record: &'a ConsumerRecord) -> Option<&'a [u8]> {
        if self.part == Part::Key { record.key.as_deref() } else { record.value.as_deref() }
    }

    fn concerns(&self, record: &ConsumerRecord) -> bool {
        let Some(bytes) = self.bytes(record) else { return false };
        self.rule.is_some()
            || bytes.first().is_some_and(|first| *first <= GUID_MAGIC)
            || record.header(self.part.header()).is_some()
    }

    /// Plans to copy the schema that this part of a record names. Returns how the record names it, and its copy.
    async fn plan(
        &mut self,
        record: &ConsumerRecord,
        subjects: &mut Result<Subjects, String>,
    ) -> Result<Option<(SchemaId, SchemaCopy)>, Failure> {
        if !self.concerns(record) {
            return Ok(None);
        }
        let bytes = self.bytes(record).expect("a null needs no schema");
        let (name, payload) = match frame::split(bytes, record.header(self.part.header())) {
            Ok(split) => split,
            Err(_) if self.rule.is_none() => return Ok(None),
            Err(error) => return Err(self.rejection(&error.to_string())),
        };

        let subjects = subjects.as_mut().map_err(|why| no_registry(self.part, why))?;
        if self.is_worth_a_lookup(name) {
            Box::pin(self.look_up(name, subjects)).await?;
        }
        let Some(known) = self.known.get(&name) else {
            if self.rule.is_some() {
                return Err(self.rejection(&format!("the source's registry has no schema with {name}")));
            }
            return Ok(None);
        };

        let schema = &known.schema;
        let subject = match &self.rule {
            Some(rule) => {
                let subject = rule.subject(&self.target_topic, &schema.parsed, &payload);
                subject.map_err(|error| self.rejection(&error.to_string()))?
            }
            None if self.is_meant(known, bytes, &payload) => known.subject.clone(),
            None => return Ok(None),
        };
        let copy = SchemaCopy { source_id: schema.id, subject };
        if !subjects.is_planned(schema, &copy) {
            Box::pin(subjects.plan_schema(schema, copy.clone())).await?;
        }
        Ok(Some((name, copy)))
    }

    /// Whether a key or value was written with a schema, and does not begin with its id by chance.
    fn is_meant(&self, known: &KnownSchema, bytes: &[u8], payload: &[u8]) -> bool {
        // A 64-bit number from 2^24 on begins like a small id, and its last three bytes decode with many schemas.
        let may_be_number = bytes.len() == size_of::<i64>();
        match known.kind {
            SubjectKind::Own => true,
            SubjectKind::Type if may_be_number && self.part == Part::Key => false,
            SubjectKind::Other if may_be_number => false,
            SubjectKind::Type | SubjectKind::Other => known.schema.parsed.decode(payload, &mut Vec::new()).is_ok(),
        }
    }

    fn is_worth_a_lookup(&self, name: SchemaId) -> bool {
        let is_binary = self.known.is_empty() && self.unknown.len() >= MAX_UNKNOWN_IDS;
        !is_binary && !self.known.contains_key(&name) && !self.unknown.contains(&name)
    }

    async fn look_up(&mut self, name: SchemaId, subjects: &Subjects) -> Result<(), Failure> {
        let found = match subjects.find(name).await {
            Ok(found) => found,
            Err(error) if error.kind() == RegistryErrorKind::NotFound => None,
            // A binary key may only seem to name a schema, and then that of another user.
            Err(error) if error.kind() == RegistryErrorKind::Denied && self.part == Part::Key => None,
            Err(error) => return Err(no_registry(self.part, &Failure::from(error).to_string())),
        };

        if let Some(schema) = found {
            let (subject, kind) = self.target_subject(&schema.subjects);
            self.known.insert(name, KnownSchema { schema, subject, kind });
        } else if self.unknown.len() < MAX_UNKNOWN_IDS {
            self.unknown.insert(name);
        }
        Ok(())
    }

    /// Chooses the target's subject for a schema with these subjects, as the serializers of the target topic would.
    fn target_subject(&self, subjects: &[String]) -> (String, SubjectKind) {
        let renamed = |suffix: &str| format!("{}-{suffix}", self.target_topic);
        let start = format!("{}-", self.source_topic);
        let suffixes: Vec<&str> = subjects.iter().filter_map(|subject| subject.strip_prefix(start.as_str())).collect();
        if suffixes.contains(&self.part.name()) {
            return (renamed(self.part.name()), SubjectKind::Own);
        }

        let is_type = |name: &str| !name.contains('-') && name != "key" && name != "value";
        if let Some(type_name) = suffixes.iter().copied().find(|suffix| is_type(suffix)) {
            return (renamed(type_name), SubjectKind::Type);
        }
        if let Some(type_name) = subjects.iter().find(|subject| is_type(subject.as_str())) {
            return (type_name.clone(), SubjectKind::Type);
        }
        (subjects.first().cloned().unwrap_or_else(|| renamed(self.part.name())), SubjectKind::Other)
    }

    fn rejection(&self, why: &str) -> Failure {
        let part = self.part.name();
        Failure::Error(format!(
            "{} validates the schema of each {part}, and would reject this one: {why}. To copy it, the target needs \
             {part}.schema.validation=none",
            self.target_topic
        ))
    }
}

async fn with_topic_subjects(mut subjects: Subjects, source: &str, target: &str) -> Result<Subjects, Failure> {
    for part in [Part::Key.name(), Part::Value.name()] {
        Box::pin(subjects.plan_subject(&format!("{source}-{part}"), &format!("{target}-{part}"))).await?;
    }
    Ok(subjects)
}

fn no_registry(part: Part, why: &str) -> Failure {
    Failure::Error(format!(
        "a {} seems to name a schema, which cannot be copied: {why}. To copy the bytes as they are, add --no-schemas",
        part.name()
    ))
}

/// Returns the bytes that name a version of the target in the same way as `name` names its original.
fn prefix(name: SchemaId, version: &SubjectVersion) -> Option<Vec<u8>> {
    match name {
        SchemaId::Id(_) => Some(frame::prefix(version.id).to_vec()),
        SchemaId::Guid(_) => {
            let guid = Uuid::parse_str(version.guid.as_deref()?).ok()?;
            Some([&[GUID_MAGIC][..], &guid.as_bytes()[..]].concat())
        }
    }
}

/// Replaces the id or GUID in a record's schema header, or else at the start of its key or value.
fn replace_prefix(record: &mut ConsumerRecord, part: Part, prefix: &[u8]) {
    let header = record.headers.iter_mut().rfind(|header| header.key == part.header());
    let own = if part == Part::Key { record.key.as_mut() } else { record.value.as_mut() };
    let bytes = header.and_then(|header| header.value.as_mut()).or(own).expect("the part names a schema");
    if !bytes.starts_with(prefix) {
        *bytes = Bytes::from([prefix, &bytes[prefix.len()..]].concat());
    }
}
