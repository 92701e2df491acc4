//! A record as JSON. Offsets are strings, because JavaScript rounds integers above 2⁵³, and values are never parsed into numbers.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use highwater_protocol::records::record::{Header, Record};
use serde::ser::{Serialize, SerializeMap, Serializer};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::json::{Choices, SchemaName, text_or_base64};

/// How a reader wants values.
#[derive(Clone, Copy)]
pub struct Format {
    /// A value that does not fit it gets the next one.
    pub encoding: Encoding,
    /// Longer values are cut to this many bytes.
    pub preview: usize,
}

/// The ways to write a value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Encoding {
    /// Like `Json`, for records that are decoded first. A decoded key is JSON, too.
    Schema,
    /// Like `Text`, for records that are decoded first.
    SchemaText,
    Json,
    Text,
    Base64,
}

/// A record in which JSON has replaced what was decoded. A key that decodes to a text has lost its quotes, as filters need it.
pub struct DecodedRecord {
    pub record: Record,
    pub key: Decoding,
    pub value: Decoding,
}

/// What became of a key or a value.
pub enum Decoding {
    /// It names no schema, or nobody has looked.
    Plain,
    Done {
        id: i32,
        format: highwater_schema::Format,
        choices: Choices,
        json: Bytes,
    },
    /// It names a schema, and keeps its bytes for this reason.
    Failed(String),
}

impl From<Record> for DecodedRecord {
    fn from(record: Record) -> Self {
        Self { record, key: Decoding::Plain, value: Decoding::Plain }
    }
}

impl DecodedRecord {
    /// Says why the value, or else the key, was not decoded.
    pub fn failure(&self) -> Option<&str> {
        match (&self.value, &self.key) {
            (Decoding::Failed(why), _) | (_, Decoding::Failed(why)) => Some(why),
            _ => None,
        }
    }
}

impl Decoding {
    fn write<M: SerializeMap>(&self, [schema, error]: [&str; 2], object: &mut M) -> Result<(), M::Error> {
        match self {
            Self::Plain => Ok(()),
            Self::Done { id, format, choices, .. } => {
                object.serialize_entry(schema, &SchemaName::new(*id, *format, choices))
            }
            Self::Failed(why) => object.serialize_entry(error, why),
        }
    }
}

impl Format {
    /// Whether the reader wants records decoded with their schemas.
    pub fn decodes(self) -> bool {
        matches!(self.encoding, Encoding::Schema | Encoding::SchemaText)
    }

    /// Returns the object of a record for serde, so that a caller can add fields to it.
    pub fn object<'a>(self, topic: &'a str, partition: i32, record: &'a DecodedRecord) -> impl Serialize + 'a {
        Formatted { format: self, topic, partition, record }
    }

    /// Returns the object of a record.
    pub fn json(self, topic: &str, partition: i32, record: &DecodedRecord) -> Vec<u8> {
        serde_json::to_vec(&self.object(topic, partition, record)).expect("its keys are text")
    }

    fn write_key<M: SerializeMap>(
        self,
        key: Option<&[u8]>,
        decoding: &Decoding,
        object: &mut M,
    ) -> Result<(), M::Error> {
        match (decoding, key) {
            (Decoding::Failed(_), Some(key)) => return object.serialize_entry("key_base64", &STANDARD.encode(key)),
            (Decoding::Done { json, .. }, _) if self.encoding == Encoding::Schema => {
                if let Ok(json) = serde_json::from_slice::<&RawValue>(json) {
                    return object.serialize_entry("key", json);
                }
            }
            _ => {}
        }
        match key.map(text_or_base64).transpose() {
            Ok(text) => object.serialize_entry("key", &text),
            Err(base64) => object.serialize_entry("key_base64", &base64),
        }
    }

    fn write_value<M: SerializeMap>(self, whole: &[u8], object: &mut M) -> Result<(), M::Error> {
        let shown = &whole[..whole.len().min(self.preview)];
        let is_cut = whole.len() > self.preview;
        if is_cut {
            object.serialize_entry("value_bytes", &whole.len())?;
        }
        let text = match str::from_utf8(shown) {
            _ if self.encoding == Encoding::Base64 => None,
            // The cut is inside a character.
            Err(error) if is_cut && error.error_len().is_none() => str::from_utf8(&shown[..error.valid_up_to()]).ok(),
            text => text.ok(),
        };
        let Some(text) = text else { return object.serialize_entry("value_base64", &STANDARD.encode(shown)) };
        let wants_json = matches!(self.encoding, Encoding::Json | Encoding::Schema);
        if wants_json
            && !is_cut
            && let Ok(json) = serde_json::from_str::<&RawValue>(text)
            // The text `null` must not look like a tombstone.
            && json.get() != "null"
        {
            return object.serialize_entry("value", json);
        }
        object.serialize_entry("value_text", text)
    }
}

struct Formatted<'a> {
    format: Format,
    topic: &'a str,
    partition: i32,
    record: &'a DecodedRecord,
}

impl Serialize for Formatted<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let DecodedRecord { record, key: of_key, value: of_value } = self.record;
        let Record { offset, timestamp, key, value, headers } = record;
        let mut object = to.serialize_map(None)?;
        object.serialize_entry("topic", self.topic)?;
        object.serialize_entry("partition", &self.partition)?;
        object.serialize_entry("offset", &offset.to_string())?;
        object.serialize_entry("timestamp", timestamp)?;
        self.format.write_key(key.as_deref(), of_key, &mut object)?;
        of_key.write(["key_schema", "key_error"], &mut object)?;
        match value {
            Some(value) if matches!(of_value, Decoding::Failed(_)) => {
                Format { encoding: Encoding::Base64, ..self.format }.write_value(value, &mut object)?;
            }
            Some(value) => self.format.write_value(value, &mut object)?,
            None => object.serialize_entry("value", &())?,
        }
        of_value.write(["value_schema", "value_error"], &mut object)?;
        object.serialize_entry("headers", &Headers(headers))?;
        object.end()
    }
}

/// Writes one header at a time: as a [`Value`], each needs a hundred times its size.
struct Headers<'a>(&'a [Header]);

impl Serialize for Headers<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(self.0.iter().map(header))
    }
}

fn header(Header { key, value }: &Header) -> Value {
    let value = match value.as_deref().map(text_or_base64) {
        None => Value::Null,
        Some(Ok(text)) => Value::from(text),
        Some(Err(base64)) => json!({ "base64": base64 }),
    };
    json!([String::from_utf8_lossy(key), value])
}
