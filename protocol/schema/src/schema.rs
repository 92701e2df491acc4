//! A parsed schema of any format.

use serde::Serialize;
use serde::de::DeserializeOwned;

use std::fmt;

use crate::avro::{self, AvroSchema};
use crate::field_names::NamedFields;
use crate::json::Json;
use crate::json_schema::{self, JsonSchema};
use crate::outline::{Outline, Walk};
use crate::protobuf::{self, ProtobufSchema};
use crate::typed::{self, Datum, ReadError};
use crate::{Checks, Form, Policy, Problem, RecordError, Role, SchemaError, Source, Steps, limits};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Format {
    Avro,
    Protobuf,
    Json,
}

impl Format {
    pub const ALL: [Format; 3] = [Format::Json, Format::Protobuf, Format::Avro];

    /// The `schemaType` of the REST API.
    pub fn name(self) -> &'static str {
        match self {
            Format::Avro => "AVRO",
            Format::Protobuf => "PROTOBUF",
            Format::Json => "JSON",
        }
    }

    /// Finds a format by its `schemaType`, in any letter case.
    pub fn from_name(name: &str) -> Option<Format> {
        Format::ALL.into_iter().find(|format| format.name().eq_ignore_ascii_case(name.trim()))
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[derive(Debug)]
pub struct Schema(Parsed);

#[derive(Debug)]
enum Parsed {
    Avro(Box<AvroSchema>),
    Protobuf(Box<ProtobufSchema>),
    Json(Box<JsonSchema>),
}

impl Schema {
    /// Parses a schema. `references` has all that the schema references, directly or not, each after those that it
    /// references itself. Protobuf may also be a `FileDescriptorProto` in base64.
    pub fn parse(format: Format, text: &str, references: &[Source<'_>], checks: Checks) -> Result<Schema, SchemaError> {
        check_sizes(text, references)?;
        Ok(Schema(match format {
            Format::Avro => Parsed::Avro(AvroSchema::parse(text, references, checks)?.into()),
            Format::Protobuf => Parsed::Protobuf(ProtobufSchema::parse(text, references, checks)?.into()),
            Format::Json => Parsed::Json(JsonSchema::parse(text, references, checks)?.into()),
        }))
    }

    pub fn format(&self) -> Format {
        match self.0 {
            Parsed::Avro(_) => Format::Avro,
            Parsed::Protobuf(_) => Format::Protobuf,
            Parsed::Json(_) => Format::Json,
        }
    }

    /// Prints the schema in a form. The text parses again with the same references, and then prints the same.
    pub fn print(&self, form: Form) -> Result<String, SchemaError> {
        match &self.0 {
            Parsed::Avro(schema) => schema.print(form),
            Parsed::Protobuf(schema) => schema.print(form),
            Parsed::Json(schema) => schema.print(form),
        }
    }

    /// Checks this new schema, in its `role` as reader or writer, against the `old` one. Returns the incompatibilities,
    /// or an empty list if they are compatible.
    pub fn compare(
        &self,
        old: &Schema,
        role: Role,
        policy: Policy,
        steps: &mut Steps,
    ) -> Result<Vec<Problem>, SchemaError> {
        match (&self.0, &old.0) {
            (Parsed::Avro(new), Parsed::Avro(old)) => new.compare(old, role, steps),
            (Parsed::Protobuf(new), Parsed::Protobuf(old)) => new.compare(old, role, steps),
            (Parsed::Json(new), Parsed::Json(old)) => new.compare(old, role, policy, steps),
            _ => Ok(vec![Problem {
                path: "schemaType".to_owned(),
                what: format!("the new schema is {}, and the old one is {}", self.format(), old.format()),
                advice: format!("write it as {}, or use another subject", old.format()),
            }]),
        }
    }

    /// Returns the changes from one Avro logical type or decimal scale to another. [`Self::compare`] accepts them, as
    /// Avro's own check does, but readers would get wrong values, so a registry rejects them.
    pub fn misreadings(&self, old: &Schema, steps: &mut Steps) -> Result<Vec<Problem>, SchemaError> {
        match (&self.0, &old.0) {
            (Parsed::Avro(new), Parsed::Avro(old)) => new.misreadings(old, steps),
            _ => Ok(Vec::new()),
        }
    }

    /// Returns the changes that are compatible, but may give old values another meaning: adding or removing an Avro
    /// logical type.
    pub fn warnings(&self, old: &Schema, steps: &mut Steps) -> Result<Vec<Problem>, SchemaError> {
        match (&self.0, &old.0) {
            (Parsed::Avro(new), Parsed::Avro(old)) => new.warnings(old, steps),
            _ => Ok(Vec::new()),
        }
    }

    /// Appends the record as JSON on one line, or nothing if it fails. `payload` is what [`crate::frame::split`] returns: for
    /// Protobuf, it starts with the position of the message.
    pub fn decode(&self, payload: &[u8], json: &mut Vec<u8>) -> Result<(), RecordError> {
        all_or_nothing(json, |json| match &self.0 {
            Parsed::Avro(schema) => schema.decode(payload, json),
            Parsed::Protobuf(schema) => schema.decode(payload, json).map(drop),
            Parsed::Json(schema) => schema.decode(payload, json),
        })
    }

    /// Deserializes a record into a Rust type. If that type was written for another version of the schema, pass that
    /// version as `reader`, which supplies field names and defaults.
    pub fn deserialize<T: DeserializeOwned>(&self, payload: &[u8], reader: Option<&Schema>) -> Result<T, ReadError> {
        let datum = match (&self.0, reader.map(|reader| &reader.0)) {
            (Parsed::Avro(schema), Some(Parsed::Avro(reader))) => schema.datum(payload, Some(reader)),
            (Parsed::Avro(schema), _) => schema.datum(payload, None),
            (Parsed::Protobuf(schema), Some(Parsed::Protobuf(reader))) => schema.datum(payload, Some(reader)),
            (Parsed::Protobuf(schema), _) => schema.datum(payload, None),
            (Parsed::Json(_), _) => {
                return self.deserialize_json(payload).map_err(|error| self.blame::<T>(payload, error));
            }
        };
        let read = datum.map_err(ReadError::from).and_then(|datum| typed::from_datum(&datum));
        // Some types work only with `serde_json`, such as its `RawValue`.
        read.or_else(|error| self.deserialize_json(payload).map_err(|_| error))
    }

    fn deserialize_json<T: DeserializeOwned>(&self, payload: &[u8]) -> Result<T, RecordError> {
        let mut json = Vec::new();
        self.decode(payload, &mut json)?;
        serde_json::from_slice(&json).map_err(|error| RecordError(error.to_string()))
    }

    /// Classifies an error in reading a JSON Schema record: whether the record or the Rust type is at fault, which
    /// `serde_json` does not tell.
    fn blame<T: DeserializeOwned>(&self, payload: &[u8], error: RecordError) -> ReadError {
        if self.validate(payload).is_ok()
            && let Ok(json) = Json::parse(&String::from_utf8_lossy(payload))
        {
            return typed::from_datum::<T>(&Datum::of_json(json))
                .err()
                .unwrap_or_else(|| serde::de::Error::custom(error));
        }
        error.into()
    }

    /// Returns the types of a record's values. The result is the same for all records of a schema or, in Protobuf, of a
    /// message type.
    pub fn outline(&self, payload: &[u8]) -> Result<Outline, RecordError> {
        match &self.0 {
            Parsed::Avro(schema) => Walk::deepest(&|walk| schema.outline(walk)),
            Parsed::Protobuf(schema) => schema.outline(payload),
            Parsed::Json(schema) => Walk::deepest(&|walk| schema.outline(walk)),
        }
    }

    /// Returns the fields of each Avro record or Protobuf message, also of those that the schema references.
    pub(crate) fn named_fields(&self) -> Vec<NamedFields<'_>> {
        match &self.0 {
            Parsed::Avro(schema) => schema.named_fields(),
            Parsed::Protobuf(schema) => schema.named_fields(),
            Parsed::Json(_) => Vec::new(),
        }
    }

    /// Like [`Schema::decode`], in the form that [`Schema::outline`] describes: a value of an Avro union stands in an object
    /// that names its branch, unless there is only one beside null. The payload of a JSON Schema is appended unchecked.
    ///
    /// Returns whether the JSON has all of the record. It lacks the fields of Protobuf that the schema does not know.
    pub fn decode_outlined(&self, payload: &[u8], json: &mut Vec<u8>) -> Result<bool, RecordError> {
        all_or_nothing(json, |json| match &self.0 {
            Parsed::Avro(schema) => schema.decode_outlined(payload, json).map(|()| true),
            Parsed::Protobuf(schema) => schema.decode_outlined(payload, json),
            Parsed::Json(_) => {
                json.extend_from_slice(payload);
                Ok(true)
            }
        })
    }

    /// Whether the record decodes, and keeps all rules of its schema.
    pub fn validate(&self, payload: &[u8]) -> Result<(), RecordError> {
        match &self.0 {
            Parsed::Avro(schema) => schema.validate(payload),
            Parsed::Protobuf(schema) => schema.validate(payload),
            Parsed::Json(schema) => schema.validate(payload),
        }
    }

    /// The reverse of [`Schema::decode`]. `message` names a message of a Protobuf schema; the default is the first.
    pub fn encode(&self, json: &str, message: Option<&str>, payload: &mut Vec<u8>) -> Result<(), RecordError> {
        self.encode_with_branches(json, message, None, payload)
    }

    /// Returns the Avro union branches of a record that [`Schema::encode`] would not choose by itself when given the
    /// decoded record. The result is JSON, or `None` if there are no such branches.
    pub fn branches(&self, payload: &[u8]) -> Option<String> {
        match &self.0 {
            Parsed::Avro(schema) => schema.branches(payload),
            Parsed::Protobuf(_) | Parsed::Json(_) => None,
        }
    }

    /// Like [`Schema::encode`]. A value takes the branch that [`Schema::branches`] has named, if it still fits that.
    pub fn encode_with_branches(
        &self,
        json: &str,
        message: Option<&str>,
        branches: Option<&str>,
        payload: &mut Vec<u8>,
    ) -> Result<(), RecordError> {
        all_or_nothing(payload, |payload| match (&self.0, message) {
            (Parsed::Protobuf(schema), _) => schema.encode(json, message, payload),
            (Parsed::Avro(schema), None) => schema.encode(json, branches, payload),
            (Parsed::Json(schema), None) => schema.encode(json, payload),
            (_, Some(message)) => Err(RecordError(format!(
                "only Protobuf has messages, and this schema is {}; leave out the message {message:?}",
                self.format()
            ))),
        })
    }

    /// Like [`Schema::encode_with_branches`], for a Rust value.
    pub fn serialize<T: Serialize + ?Sized>(
        &self,
        value: &T,
        message: Option<&str>,
        branches: Option<&str>,
        payload: &mut Vec<u8>,
    ) -> Result<(), RecordError> {
        all_or_nothing(payload, |payload| match (&self.0, message) {
            (Parsed::Protobuf(schema), _) => schema.encode_typed(&typed::to_json(value)?, message, payload),
            (Parsed::Avro(schema), None) => schema.encode_typed(&typed::to_json(value)?, branches, payload),
            _ => {
                let json = serde_json::to_string(value).map_err(|error| RecordError(error.to_string()))?;
                self.encode(&json, message, payload)
            }
        })
    }

    /// Appends the message indexes that begin a Protobuf payload, and identify its message type within the schema.
    pub fn write_position(&self, message: Option<&str>, payload: &mut Vec<u8>) -> Result<(), RecordError> {
        match &self.0 {
            Parsed::Protobuf(schema) => schema.write_position(message, payload),
            _ => Err(RecordError(format!("only Protobuf has messages, and this schema is {}", self.format()))),
        }
    }

    /// The name that stands in a subject of the strategies `record` and `topic-record`: Avro's full name, the full name of
    /// the Protobuf message, or the `title` of a JSON Schema.
    pub fn record_name(&self, payload: &[u8]) -> Result<Option<String>, RecordError> {
        match &self.0 {
            Parsed::Avro(schema) => Ok(schema.name().map(str::to_owned)),
            Parsed::Protobuf(schema) => schema.message_name(payload).map(Some),
            Parsed::Json(schema) => Ok(schema.name().map(str::to_owned)),
        }
    }

    /// Estimates the schema's memory, for caches. Types that several schemas import are divided among them.
    pub fn memory_bytes(&self) -> usize {
        match &self.0 {
            Parsed::Avro(schema) => schema.memory_bytes(),
            Parsed::Protobuf(schema) => schema.memory_bytes(),
            Parsed::Json(schema) => schema.memory_bytes(),
        }
    }
}

/// The names of the references that `text` needs, in its order: Avro types that it uses and does not define, Protobuf imports
/// that are not built in, and the documents that `$ref` points to.
pub fn needed_names(format: Format, text: &str) -> Result<Vec<String>, SchemaError> {
    check_sizes(text, &[])?;
    match format {
        Format::Avro => avro::needed_names(text),
        Format::Protobuf => protobuf::needed_names(text),
        Format::Json => json_schema::needed_names(text),
    }
}

fn check_sizes(text: &str, references: &[Source<'_>]) -> Result<(), SchemaError> {
    let all_bytes = text.len() + references.iter().map(|source| source.text.len()).sum::<usize>();
    let (what, count, limit) = if text.len() > limits::SCHEMA_BYTES {
        ("bytes", text.len(), limits::SCHEMA_BYTES)
    } else if references.len() > limits::SOURCES {
        ("references", references.len(), limits::SOURCES)
    } else if all_bytes > limits::ALL_SOURCES_BYTES {
        ("bytes together with its references", all_bytes, limits::ALL_SOURCES_BYTES)
    } else {
        return Ok(());
    };
    Err(SchemaError::new(format!("the schema has {count} {what}, and the limit is {limit}; make it smaller")))
}

fn all_or_nothing<T>(
    out: &mut Vec<u8>,
    append: impl FnOnce(&mut Vec<u8>) -> Result<T, RecordError>,
) -> Result<T, RecordError> {
    let length = out.len();
    append(out).inspect_err(|_| out.truncate(length))
}
