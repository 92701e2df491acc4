//! Reads records from JSON objects, as `consume` and `kcat -J` print them or people write them: a value may be any JSON, and headers may be
//! pairs.

use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use highwater_client::Header;
use serde::Deserialize;
use serde::de::{Deserializer, IgnoredAny, MapAccess, Visitor};
use serde_json::value::RawValue;

use crate::json::Choices;
use crate::record::CliRecord;

/// The unparsed JSON of a field. `None` means that the field is missing; null is a value.
type RawField = Option<Box<RawValue>>;

/// Which parts of a record are to be encoded with a schema. They stay JSON, so a string keeps its quotes.
#[derive(Clone, Copy, Debug, Default)]
pub struct JsonParts {
    pub key: bool,
    pub value: bool,
}

/// The object of a record.
#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields, default)]
pub struct InputObject {
    topic: Option<String>,
    partition: Option<i32>,
    offset: Option<i64>,
    #[serde(alias = "ts")]
    timestamp: Option<i64>,
    #[serde(deserialize_with = "present")]
    key: RawField,
    key_base64: Option<String>,
    #[serde(alias = "payload", deserialize_with = "present")]
    value: RawField,
    value_base64: Option<String>,
    headers: RawField,
    /// `consume --decode` adds these. The arguments choose the schema, so its id does not count.
    key_schema: Option<Choices>,
    value_schema: Option<Choices>,
    #[serde(rename = "key_error")]
    _key_error: Option<IgnoredAny>,
    #[serde(rename = "value_error")]
    _value_error: Option<IgnoredAny>,
    /// Fields of kcat that have no effect: the type of `ts`, and the leader.
    #[serde(rename = "tstype")]
    _timestamp_type: Option<IgnoredAny>,
    #[serde(rename = "broker")]
    _broker: Option<IgnoredAny>,
}

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields, default)]
struct InputHeader {
    #[serde(deserialize_with = "present")]
    key: RawField,
    key_base64: Option<String>,
    #[serde(deserialize_with = "present")]
    value: RawField,
    value_base64: Option<String>,
}

/// Keeps null, which `Option` alone would treat as a missing field.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<RawField, D::Error> {
    Box::<RawValue>::deserialize(deserializer).map(Some)
}

impl InputObject {
    /// Converts the object to a record.
    pub fn into_record(self) -> Result<CliRecord, String> {
        self.into_record_with(JsonParts::default())
    }

    /// Converts the object to a record. The parts that `json` names stay JSON, to be encoded with a schema.
    pub fn into_record_with(self, json: JsonParts) -> Result<CliRecord, String> {
        if self.key_schema.is_some() && !json.key {
            return Err(not_encoded("key", "--key-schema"));
        }
        if self.value_schema.is_some() && !json.value {
            return Err(not_encoded("value", "--schema"));
        }

        let is_empty = self.key.is_none() && self.key_base64.is_none() && self.headers.is_none();
        if is_empty && self.value.is_none() && self.value_base64.is_none() {
            return Err("the object has no value: add one, or \"value\": null for a tombstone".to_owned());
        }
        Ok(CliRecord {
            topic: self.topic.unwrap_or_default().into(),
            partition: self.partition,
            offset: self.offset,
            timestamp: self.timestamp.map(|timestamp| check_timestamp(timestamp, self.offset)).transpose()?,
            key: part("key", self.key.as_deref(), self.key_base64, json.key, self.key_schema.is_some())?,
            value: part("value", self.value.as_deref(), self.value_base64, json.value, self.value_schema.is_some())?,
            headers: self.headers.as_deref().map_or_else(|| Ok(Vec::new()), headers)?,
            choices: [self.key_schema, self.value_schema].map(Option::unwrap_or_default),
            ..CliRecord::default()
        })
    }
}

fn not_encoded(name: &str, flag: &str) -> String {
    format!("the {name} was decoded: encode it again with {flag}, or consume it without --decode")
}

/// Rejects a timestamp that makes sense only in seconds: in milliseconds it would be in the first months of 1970. `consume` and kcat print
/// records with their offsets, and always in milliseconds, so those are accepted.
fn check_timestamp(timestamp: i64, offset: Option<i64>) -> Result<i64, String> {
    /// The years 1973 to 2286, in seconds.
    const SECONDS: std::ops::Range<i64> = 100_000_000..10_000_000_000;
    if offset.is_none() && SECONDS.contains(&timestamp) {
        let milliseconds = timestamp.saturating_mul(1000);
        return Err(format!(
            "timestamp {timestamp} is in 1970, since it counts milliseconds: write {milliseconds} if it is in seconds"
        ));
    }
    Ok(timestamp)
}

/// Reads headers: objects of key and value, pairs in brackets, kcat's list of alternating keys and values, or one object.
fn headers(raw: &RawValue) -> Result<Vec<Header>, String> {
    let wrong = |error: serde_json::Error| format!("headers: {error}");
    if raw.get().starts_with('{') {
        let Pairs(pairs) = serde_json::from_str(raw.get()).map_err(wrong)?;
        return pairs.into_iter().map(|(key, value)| pair(Bytes::from(key), &value)).collect();
    }
    let items: Vec<Box<RawValue>> = serde_json::from_str(raw.get()).map_err(wrong)?;
    if items.iter().all(|item| item.get().starts_with(['{', '['])) {
        return items.iter().map(|item| header(item)).collect();
    }

    let mut headers = Vec::new();
    for key_and_value in items.chunks(2) {
        let [key, value] = key_and_value else { return Err("headers: the last key has no value".to_owned()) };
        headers.push(pair(name(key)?, value)?);
    }
    Ok(headers)
}

fn header(item: &RawValue) -> Result<Header, String> {
    let wrong = |error: serde_json::Error| format!("a header: {error}");
    if item.get().starts_with('[') {
        let (key, value): (Box<RawValue>, Box<RawValue>) = serde_json::from_str(item.get()).map_err(wrong)?;
        return pair(name(&key)?, &value);
    }
    let object: InputHeader = serde_json::from_str(item.get()).map_err(wrong)?;
    let key = bytes("key", object.key.as_deref(), object.key_base64)?.ok_or("a header has no key")?;
    Ok(Header { key, value: bytes("value", object.value.as_deref(), object.value_base64)? })
}

fn name(key: &RawValue) -> Result<Bytes, String> {
    let text: String = serde_json::from_str(key.get()).map_err(|error| format!("a header's key {key}: {error}"))?;
    Ok(Bytes::from(text))
}

fn pair(key: Bytes, value: &RawValue) -> Result<Header, String> {
    Ok(Header { key, value: text(value)? })
}

/// Returns the bytes of a key or value from its JSON field or its base64 field. With `is_json` and `has_schema`, a JSON
/// null is a value of that schema, not a tombstone.
fn part(
    name: &str,
    field: Option<&RawValue>,
    base64: Option<String>,
    is_json: bool,
    has_schema: bool,
) -> Result<Option<Bytes>, String> {
    match field.map(RawValue::get) {
        Some(json) if is_json && base64.is_none() && (json != "null" || has_schema) => {
            Ok(Some(Bytes::from(json.to_owned())))
        }
        _ => bytes(name, field, base64),
    }
}

fn bytes(name: &str, field: Option<&RawValue>, base64: Option<String>) -> Result<Option<Bytes>, String> {
    let text = field.map(text).transpose()?.flatten();
    match (text, base64) {
        (Some(_), Some(_)) => Err(format!("{name} and {name}_base64 exclude each other")),
        (None, Some(base64)) => {
            let decoded = STANDARD.decode(&base64).map_err(|error| format!("{name}_base64 {base64}: {error}"))?;
            Ok(Some(Bytes::from(decoded)))
        }
        (text, None) => Ok(text),
    }
}

/// Returns the text of a string, `None` for null, and the JSON on one line for anything else.
fn text(raw: &RawValue) -> Result<Option<Bytes>, String> {
    match raw.get() {
        "null" => Ok(None),
        text if text.starts_with('"') => {
            serde_json::from_str(text).map(|text: String| Some(Bytes::from(text))).map_err(|error| error.to_string())
        }
        json => Ok(Some(Bytes::from(compact(json)))),
    }
}

/// Removes whitespace between the parts of JSON. Numbers and the order of fields stay as they are.
pub fn compact(json: &str) -> String {
    let mut is_in_string = false;
    let mut is_escaped = false;
    let mut compact = String::new();
    for character in json.chars() {
        if is_in_string || !character.is_ascii_whitespace() {
            compact.push(character);
        }
        if character == '"' && !is_escaped {
            is_in_string = !is_in_string;
        }
        is_escaped = character == '\\' && !is_escaped;
    }
    compact
}

/// The fields of an object in their order, including duplicates.
struct Pairs(Vec<(String, Box<RawValue>)>);

impl<'de> Deserialize<'de> for Pairs {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Members;

        impl<'de> Visitor<'de> for Members {
            type Value = Pairs;

            fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                formatter.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Pairs, A::Error> {
                let mut pairs = Vec::new();
                while let Some(pair) = map.next_entry()? {
                    pairs.push(pair);
                }
                Ok(Pairs(pairs))
            }
        }

        deserializer.deserialize_map(Members)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<CliRecord, String> {
        serde_json::from_str::<InputObject>(text).map_err(|error| error.to_string())?.into_record()
    }

    #[test]
    fn invalid_objects_are_rejected_with_the_reason() {
        for (text, why) in [
            (r#"{"vlaue":"x"}"#, "unknown field `vlaue`"),
            (r#"{"value":"x","value_base64":"eA=="}"#, "exclude each other"),
            (r#"{"value_base64":"?"}"#, "value_base64 ?"),
            (r#"{"headers":[{"value":"x"}]}"#, "no key"),
            (r#"{"headers":["a","1","b"],"value":""}"#, "no value"),
            (r#"{"headers":[["a"]],"value":""}"#, "a header"),
            (r#"{"headers":[[1,"a"]],"value":""}"#, "a header's key 1"),
            (r#"{"offset":"x"}"#, "invalid type"),
            (r#"{"value":"x","timestamp":1764000000}"#, "write 1764000000000"),
            ("{}", "no value"),
            (r#"{"topic":"t","partition":0}"#, "no value"),
        ] {
            let error = read(text).expect_err(text);
            assert!(error.contains(why), "{text}: {error}");
        }
    }

    #[test]
    fn any_json_can_be_a_value() {
        for (json, expected) in [
            (r#"{"b": [1, 2.50],  "a": "x \" y" }"#, Some(r#"{"b":[1,2.50],"a":"x \" y"}"#)),
            ("12345678901234567890123", Some("12345678901234567890123")),
            ("true", Some("true")),
            ("[\n  1\n]", Some("[1]")),
            (r#""a b""#, Some("a b")),
            ("null", None),
        ] {
            let record = read(&format!(r#"{{"key":{json},"value":{json}}}"#)).expect(json);
            assert_eq!(record.value.as_deref(), expected.map(str::as_bytes), "{json}");
            assert_eq!(record.key, record.value);
        }
    }

    #[test]
    fn headers_are_read_in_every_form() {
        let header = |key: &'static str, value: Option<&'static str>| Header {
            key: Bytes::from(key),
            value: value.map(Bytes::from),
        };
        for headers in [
            r#"[{"key":"b","value":"1"},{"key":"a","value":null}]"#,
            r#"[["b","1"],["a",null]]"#,
            r#"["b","1","a",null]"#,
            r#"{"b":"1","a":null}"#,
        ] {
            let record = read(&format!(r#"{{"value":"v","headers":{headers}}}"#)).expect(headers);
            assert_eq!(record.headers, [header("b", Some("1")), header("a", None)], "{headers}");
        }
        assert_eq!(read(r#"{"value":"v","headers":null}"#).expect("reads").headers, []);
        assert_eq!(read(r#"{"value":"v","headers":[]}"#).expect("reads").headers, []);
    }

    /// A timestamp in seconds was sent as one of January 1970.
    #[test]
    fn only_timestamps_that_can_be_seconds_are_rejected() {
        for (object, expected) in [
            (r#"{"value":"x","timestamp":1764000000000}"#, 1_764_000_000_000),
            (r#"{"value":"x","timestamp":1000}"#, 1000),
            (r#"{"value":"x","timestamp":-1}"#, -1),
            (r#"{"value":"x","timestamp":1764000000,"offset":0}"#, 1_764_000_000),
        ] {
            assert_eq!(read(object).expect(object).timestamp, Some(expected), "{object}");
        }
        assert!(read(r#"{"value":"x","timestamp":1764000000}"#).is_err());
    }

    /// kcat 1.7.1 prints this with `-J`.
    #[test]
    fn a_record_of_kcat_is_read() {
        let text = r#"{"topic":"t","partition":2,"offset":7,"tstype":"create","ts":1700000000000,"broker":1,"headers":["h","1"],"key":"k","payload":"v"}"#;
        let record = read(text).expect("reads");
        assert_eq!((record.partition, record.offset, record.timestamp), (Some(2), Some(7), Some(1_700_000_000_000)));
        assert_eq!((record.key.as_deref(), record.value.as_deref()), (Some(&b"k"[..]), Some(&b"v"[..])));
        assert_eq!(record.headers.len(), 1);
    }
}
