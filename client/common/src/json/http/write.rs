//! A record as JSON. Offsets are strings, because JavaScript rounds integers above 2⁵³, and values are never parsed into numbers.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_protocol::records::record::{Header, Record};
use serde::ser::{Serialize, SerializeMap, Serializer};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::json::text_or_base64;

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
    Json,
    Text,
    Base64,
}

impl Format {
    /// Returns the object of a record.
    pub fn json(self, topic: &str, partition: i32, record: &Record) -> Vec<u8> {
        serde_json::to_vec(&Formatted { format: self, topic, partition, record }).expect("its keys are text")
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
    topic: &'a str,
    partition: i32,
    record: &'a Record,
}

impl Serialize for Formatted<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let Record { offset, timestamp, key, value, headers } = self.record;
        let mut object = to.serialize_map(None)?;
        object.serialize_entry("topic", self.topic)?;
        object.serialize_entry("partition", &self.partition)?;
        object.serialize_entry("offset", &offset.to_string())?;
        object.serialize_entry("timestamp", timestamp)?;
        match key.as_deref().map(text_or_base64).transpose() {
            Ok(text) => object.serialize_entry("key", &text)?,
            Err(base64) => object.serialize_entry("key_base64", &base64)?,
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
    let shown = |bytes| text_or_base64(bytes).map_or_else(|base64| json!({ "base64": base64 }), Value::from);
    json!([String::from_utf8_lossy(key), value.as_deref().map(shown)])
}
