//! A record as JSON. Offsets are strings, because JavaScript rounds integers above 2⁵³, and values are never parsed into numbers.

use std::borrow::Cow;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use highwater_protocol::records::record::{Header, Record};
use serde::{Serialize, Serializer};
use serde_json::value::RawValue;

use crate::json::{Choices, OffsetText, SchemaName, text_or_base64};

/// The format in which an HTTP client wants record values.
#[derive(Clone, Copy)]
pub struct Format {
    /// The preferred encoding. A value that does not fit it falls back to the next one: from JSON to text, and from
    /// text to base64.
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

/// The result of decoding a key or a value with its schema.
pub enum Decoding {
    /// The key or value names no schema, or decoding was not attempted.
    Plain,
    Done {
        id: i32,
        format: highwater_schema::Format,
        choices: Choices,
        json: Bytes,
    },
    /// The key or value names a schema, but could not be decoded for this reason, and keeps its bytes.
    Failed(String),
}

/// A record. It has one form of the key, and one of the value.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Record"))]
pub struct RecordObject<'a> {
    topic: &'a str,
    partition: i32,
    offset: OffsetText,
    /// Milliseconds since 1970.
    timestamp: i64,
    #[serde(flatten)]
    key: KeyFields<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key_schema: Option<SchemaName<'a>>,
    /// Why a key that names a schema is in `key_base64`.
    #[serde(skip_serializing_if = "Option::is_none")]
    key_error: Option<&'a str>,
    #[serde(flatten)]
    value: ValueFields<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value_schema: Option<SchemaName<'a>>,
    /// Why a value that names a schema is in `value_base64`.
    #[serde(skip_serializing_if = "Option::is_none")]
    value_error: Option<&'a str>,
    #[cfg_attr(test, schemars(with = "Vec<HeaderPair<'a>>"))]
    headers: Headers<'a>,
}

/// The forms of a key, of which exactly one is set.
#[derive(Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct KeyFields<'a> {
    /// The key as text or null, unless it is not UTF-8. With `as=schema`, a decoded key is any JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Option<serde_json::Value>"))]
    key: Option<ReadableKey<'a>>,
    /// A key that is not UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("contentEncoding" = "base64")))]
    key_base64: Option<String>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum ReadableKey<'a> {
    Text(Option<&'a str>),
    Json(&'a RawValue),
}

/// The forms of a value, of which exactly one is set, and its size.
#[derive(Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct ValueFields<'a> {
    /// The whole size of a value that `preview` has cut.
    #[serde(skip_serializing_if = "Option::is_none")]
    value_bytes: Option<usize>,
    /// A value that is JSON. Null is a tombstone.
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<&'a RawValue>,
    /// A value that is text, but not JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    value_text: Option<&'a str>,
    /// A value that is neither JSON nor text.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("contentEncoding" = "base64")))]
    value_base64: Option<String>,
}

/// A name, which is text, and a value.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Header"))]
struct HeaderPair<'a>(Cow<'a, str>, HeaderValue<'a>);

/// The value of a header: text, null, or bytes that are not UTF-8.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged, deny_unknown_fields)]
enum HeaderValue<'a> {
    Text(&'a str),
    Null,
    Bytes {
        #[cfg_attr(test, schemars(extend("contentEncoding" = "base64")))]
        base64: String,
    },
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
    fn schema(&self) -> Option<SchemaName<'_>> {
        let Self::Done { id, format, choices, .. } = self else { return None };
        Some(SchemaName::new(*id, *format, choices))
    }

    fn error(&self) -> Option<&str> {
        let Self::Failed(why) = self else { return None };
        Some(why)
    }
}

impl Format {
    /// Whether the reader wants records decoded with their schemas.
    pub fn decodes(self) -> bool {
        matches!(self.encoding, Encoding::Schema | Encoding::SchemaText)
    }

    /// Returns the object of a record for serde, so that a caller can add fields to it.
    pub fn object<'a>(self, topic: &'a str, partition: i32, decoded: &'a DecodedRecord) -> RecordObject<'a> {
        let Record { offset, timestamp, key, value, headers } = &decoded.record;
        let value = match value {
            Some(value) if decoded.value.error().is_some() => {
                Self { encoding: Encoding::Base64, ..self }.value_fields(value)
            }
            Some(value) => self.value_fields(value),
            None => ValueFields { value: Some(RawValue::NULL), ..ValueFields::default() },
        };
        RecordObject {
            topic,
            partition,
            offset: OffsetText(*offset),
            timestamp: *timestamp,
            key: self.key_fields(key.as_deref(), &decoded.key),
            key_schema: decoded.key.schema(),
            key_error: decoded.key.error(),
            value,
            value_schema: decoded.value.schema(),
            value_error: decoded.value.error(),
            headers: Headers(headers),
        }
    }

    /// Returns the object of a record.
    pub fn json(self, topic: &str, partition: i32, record: &DecodedRecord) -> Vec<u8> {
        serde_json::to_vec(&self.object(topic, partition, record)).expect("its keys are text")
    }

    fn key_fields<'a>(self, key: Option<&'a [u8]>, decoding: &'a Decoding) -> KeyFields<'a> {
        let readable = |key| KeyFields { key: Some(key), ..KeyFields::default() };
        let in_base64 = |base64| KeyFields { key_base64: Some(base64), ..KeyFields::default() };
        match (decoding, key) {
            (Decoding::Failed(_), Some(key)) => return in_base64(STANDARD.encode(key)),
            (Decoding::Done { json, .. }, _) if self.encoding == Encoding::Schema => {
                if let Ok(json) = serde_json::from_slice(json) {
                    return readable(ReadableKey::Json(json));
                }
            }
            _ => {}
        }
        match key.map(text_or_base64).transpose() {
            Ok(text) => readable(ReadableKey::Text(text)),
            Err(base64) => in_base64(base64),
        }
    }

    fn value_fields(self, whole: &[u8]) -> ValueFields<'_> {
        let shown = &whole[..whole.len().min(self.preview)];
        let is_cut = whole.len() > self.preview;
        let size = ValueFields { value_bytes: is_cut.then_some(whole.len()), ..ValueFields::default() };
        let text = match str::from_utf8(shown) {
            _ if self.encoding == Encoding::Base64 => None,
            // The cut is inside a character.
            Err(error) if is_cut && error.error_len().is_none() => str::from_utf8(&shown[..error.valid_up_to()]).ok(),
            text => text.ok(),
        };
        let Some(text) = text else { return ValueFields { value_base64: Some(STANDARD.encode(shown)), ..size } };
        let wants_json = matches!(self.encoding, Encoding::Json | Encoding::Schema);
        if wants_json
            && !is_cut
            && let Ok(json) = serde_json::from_str::<&RawValue>(text)
            // The text `null` must not look like a tombstone.
            && json.get() != "null"
        {
            return ValueFields { value: Some(json), ..size };
        }
        ValueFields { value_text: Some(text), ..size }
    }
}

/// Converts and writes one header at a time, because a record may have very many.
struct Headers<'a>(&'a [Header]);

impl Serialize for Headers<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(self.0.iter().map(header))
    }
}

fn header(Header { key, value }: &Header) -> HeaderPair<'_> {
    let value = match value.as_deref().map(text_or_base64) {
        None => HeaderValue::Null,
        Some(Ok(text)) => HeaderValue::Text(text),
        Some(Err(base64)) => HeaderValue::Bytes { base64 },
    };
    HeaderPair(String::from_utf8_lossy(key), value)
}
