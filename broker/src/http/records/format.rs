//! A record as JSON. Offsets are strings, because JavaScript rounds integers above 2⁵³, and values are never parsed into numbers.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_protocol::records::record::{Header, Record};
use serde::ser::{Serialize, SerializeMap, Serializer};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::reader::TopicPartition;
use crate::http::error::HttpError;
use crate::http::extract::Query;

pub(super) const PARAMETERS: &[&str] = &["as", "preview"];

/// How a reader wants values.
#[derive(Clone, Copy)]
pub(in crate::http) struct Format {
    /// A value that does not fit it gets the next one.
    encoding: Encoding,
    /// Longer values are cut to this many bytes.
    preview: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Encoding {
    Json,
    Text,
    Base64,
}

impl Format {
    pub(in crate::http) fn of(query: &Query) -> Result<Self, HttpError> {
        let encodings = [("json", Encoding::Json), ("text", Encoding::Text), ("base64", Encoding::Base64)];
        let encoding = query.choose("as", &encodings)?.unwrap_or(Encoding::Json);
        Ok(Self { encoding, preview: query.number("preview")?.unwrap_or(usize::MAX) })
    }

    pub(super) fn json(self, partition: &TopicPartition, record: &Record) -> Vec<u8> {
        serde_json::to_vec(&Formatted { format: self, partition, record }).expect("its keys are text")
    }

    fn write_value<M: SerializeMap>(self, whole: &[u8], object: &mut M) -> Result<(), M::Error> {
        let (shown, is_cut) = (&whole[..whole.len().min(self.preview)], whole.len() > self.preview);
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
        let json = (self.encoding == Encoding::Json && !is_cut).then(|| serde_json::from_str::<&RawValue>(text).ok());
        // The text `null` must not look like a tombstone.
        match json.flatten().filter(|json| json.get() != "null") {
            Some(json) => object.serialize_entry("value", json),
            None => object.serialize_entry("value_text", text),
        }
    }
}

struct Formatted<'a> {
    format: Format,
    partition: &'a TopicPartition,
    record: &'a Record,
}

impl Serialize for Formatted<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let Record { offset, timestamp, key, value, headers } = self.record;
        let mut object = to.serialize_map(None)?;
        object.serialize_entry("topic", &self.partition.topic.name)?;
        object.serialize_entry("partition", &self.partition.index)?;
        object.serialize_entry("offset", &offset.to_string())?;
        object.serialize_entry("timestamp", timestamp)?;
        match key.as_deref().map(|key| str::from_utf8(key).map_err(|_| key)).transpose() {
            Ok(text) => object.serialize_entry("key", &text)?,
            Err(bytes) => object.serialize_entry("key_base64", &STANDARD.encode(bytes))?,
        }
        match value {
            Some(value) => self.format.write_value(value, &mut object)?,
            None => object.serialize_entry("value", &())?,
        }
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
    let shown = |bytes| str::from_utf8(bytes).map_or_else(|_| json!({ "base64": STANDARD.encode(bytes) }), Value::from);
    json!([String::from_utf8_lossy(key), value.as_deref().map(shown)])
}
