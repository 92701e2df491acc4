//! Records as a caller writes them. Parsing one needs little more memory than its text, whatever that is.

use std::fmt::{self, Display, Write};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_client::Record;
use highwater_schema::frame::Part;
use serde::Deserialize;
use serde::de::{Deserializer, IgnoredAny, SeqAccess, Visitor};
use serde_json::value::RawValue;

use super::encode::Encoders;
use crate::json::Choices;
use crate::position::http::TIMES_IN_SECONDS;

/// The maximum length of an error message from the JSON parser, which quotes the input.
const MESSAGE_BYTES: usize = 300;

/// Parses records within the limits of a request.
#[derive(Clone, Copy)]
pub struct Parser {
    /// The most records in one request.
    pub max_records: usize,
    /// The most headers in one record.
    pub max_headers: usize,
}

/// Why a whole request is rejected.
#[derive(Debug, thiserror::Error)]
pub enum ParseError {
    /// The body, or a record in it, has a mistake.
    #[error("{0}")]
    Invalid(String),
    /// The request has more records than this limit.
    #[error("a request has {0} records at most: send the rest in another")]
    TooManyRecords(usize),
}

impl Parser {
    /// Checks the number of records in a request.
    pub fn check_count(self, records: usize) -> Result<(), ParseError> {
        if records <= self.max_records { Ok(()) } else { Err(ParseError::TooManyRecords(self.max_records)) }
    }

    /// Parses one record or an array. One mistake rejects all. The records are parsed again one at a time, because small
    /// headers need many times their size.
    pub fn parse_all<'a>(
        self,
        topic: &'a str,
        text: &'a str,
    ) -> Result<impl Iterator<Item = Result<Record, String>> + 'a, ParseError> {
        let (records, is_array) = self.split(text)?;
        if is_array {
            for (json, number) in records.iter().zip(1..) {
                self.parse(topic, json).map(drop).map_err(|why| in_record(number, &why))?;
            }
        }
        Ok(records.into_iter().map(move |json| self.parse(topic, json)))
    }

    /// Parses and encodes one record or an array. One mistake rejects all.
    pub fn encode_all(self, topic: &str, text: &str, encoders: &mut Encoders) -> Result<Vec<Record>, ParseError> {
        let (texts, _) = self.split(text)?;
        let mut records = Vec::new();
        for (json, number) in texts.into_iter().zip(1..) {
            records.push(self.encode(topic, json, encoders).map_err(|why| in_record(number, &why))?);
        }
        Ok(records)
    }

    /// Parses one record.
    pub fn parse(self, topic: &str, json: &str) -> Result<Record, String> {
        self.encode(topic, json, &mut Encoders::default())
    }

    /// Parses one record, and encodes the parts that have a schema.
    pub fn encode(self, topic: &str, json: &str, encoders: &mut Encoders) -> Result<Record, String> {
        const FORM: &str = r#"a record looks like {"key":"c-17","value":{"price":412.5}}"#;
        if !json.starts_with('{') {
            return Err(format!("not a JSON object; {FORM}"));
        }
        let given = serde_json::from_str::<GivenRecord<'_>>(json);
        let given = given.map_err(|why| format!("{}; {FORM}", brief(&why)))?;
        given.record(topic, self.max_headers, encoders)
    }

    /// Returns the JSON of each record, and whether they are in an array.
    fn split(self, text: &str) -> Result<(Vec<&str>, bool), ParseError> {
        let text = text.trim();
        if !text.starts_with('[') {
            return Ok((vec![text], false));
        }
        let records =
            items(text, self.max_records).map_err(|why| ParseError::Invalid(format!("the body is not JSON: {why}")))?;
        self.check_count(records.len())?;
        Ok((records, true))
    }
}

pub(super) fn in_record(number: usize, why: &str) -> ParseError {
    ParseError::Invalid(format!("record {number}: {why}"))
}

/// A record in an HTTP request, as first parsed. Fields that are not strings stay raw JSON: if one held a string
/// instead, the parser would copy it into its error message, with up to six bytes for each byte.
#[derive(Deserialize, Default)]
#[serde(default, deny_unknown_fields)]
struct GivenRecord<'a> {
    #[serde(borrow)]
    key: Option<&'a RawValue>,
    key_base64: Option<String>,
    #[serde(borrow)]
    value: Option<&'a RawValue>,
    value_text: Option<String>,
    value_base64: Option<String>,
    #[serde(borrow)]
    headers: Option<&'a RawValue>,
    #[serde(borrow)]
    partition: Option<&'a RawValue>,
    #[serde(borrow)]
    timestamp: Option<&'a RawValue>,
    // A record that was read can be written as it is.
    #[serde(rename = "topic")]
    _topic: IgnoredAny,
    #[serde(borrow)]
    offset: Option<&'a RawValue>,
    key_schema: Option<Choices>,
    value_schema: Option<Choices>,
    #[serde(rename = "key_error")]
    _key_error: IgnoredAny,
    #[serde(rename = "value_error")]
    _value_error: IgnoredAny,
}

#[derive(Deserialize)]
struct HeaderBytes {
    base64: String,
}

impl GivenRecord<'_> {
    fn record(self, topic: &str, max_headers: usize, encoders: &mut Encoders) -> Result<Record, String> {
        self.check_origin()?;
        self.check_schemas(encoders)?;
        let [of_key, of_value] = [self.key_schema, self.value_schema].map(Option::unwrap_or_default);
        let mut record = Record::new(topic);
        record = match (self.key, self.key_base64) {
            (None, None) => record,
            (Some(json), None) if encoders.key.is_some() => {
                record.key(encoders.encode_as(Part::Key, json.get(), &of_key)?)
            }
            (Some(json), None) => record.key(key_text(json.get())?),
            (None, Some(base64)) => record.key(decode("key_base64", base64)?),
            _ => return Err("write only one of key and key_base64".to_owned()),
        };
        record = match (self.value, self.value_text, self.value_base64) {
            (None, None, None) => record,
            (Some(json), None, None) => record.value(encoders.encode_as(Part::Value, json.get(), &of_value)?),
            (None, Some(text), None) => record.value(encoders.encode_as(Part::Value, &text, &of_value)?),
            (None, None, Some(base64)) => record.value(decode("value_base64", base64)?),
            _ => return Err("write only one of value, value_text and value_base64".to_owned()),
        };
        if let Some(json) = self.headers {
            record = add_headers(record, json.get(), max_headers, encoders)?;
        }
        if let Some(json) = self.partition.map(RawValue::get) {
            record = record.partition(partition_number(json)?);
        }
        if let Some(json) = self.timestamp {
            record = record.timestamp(timestamp(json.get())?);
        }
        Ok(record)
    }

    /// Rejects the output of `highwater consume`, where a string would be stored with its quotes. That output has the
    /// offset as a number, and HTTP has it as a string.
    fn check_origin(&self) -> Result<(), String> {
        let is_number = |json: &RawValue| json.get().starts_with(|first: char| first.is_ascii_digit());
        let is_string = |json: &RawValue| json.get().starts_with('"');
        if self.offset.is_some_and(is_number) && self.value.is_some_and(is_string) {
            let why = "its offset is a number, as in the output of `highwater consume`, where value has another meaning: \
                       load that output with `highwater produce --input json`, or remove the offset";
            return Err(why.to_owned());
        }
        Ok(())
    }

    /// Rejects a record whose fields contradict the schema parameters of the URL, because it would be stored without
    /// the schema that its writer intends.
    fn check_schemas(&self, encoders: &Encoders) -> Result<(), String> {
        for (part, parameter, is_decoded, is_bytes) in [
            (Part::Key, "key_schema", self.key_schema.is_some(), self.key_base64.is_some()),
            (Part::Value, "schema", self.value_schema.is_some(), self.value_base64.is_some()),
        ] {
            let name = part.name();
            let is_encoded = encoders.of(part).is_some();
            if is_decoded && !is_encoded {
                return Err(format!("it has {name}_schema: add {parameter}=SUBJECT to the URL, or remove that field"));
            }
            if is_bytes && is_encoded {
                return Err(format!("{parameter} in the URL encodes JSON: write {name}, not {name}_base64"));
            }
        }
        Ok(())
    }
}

fn key_text(json: &str) -> Result<String, String> {
    serde_json::from_str(json).map_err(|why| format!("the key is not a text: {}", brief(&why)))
}

pub(super) fn partition_number(json: &str) -> Result<i32, String> {
    json.parse().map_err(|_| format!("partition {json:.30} is not a whole number"))
}

fn timestamp(json: &str) -> Result<i64, String> {
    let mistake = match json.parse::<i64>() {
        Err(_) => "is not a whole number",
        Ok(..0) => "is negative",
        Ok(time) if TIMES_IN_SECONDS.contains(&time) => "looks like seconds",
        Ok(time) => return Ok(time),
    };
    Err(format!("timestamp {json:.30} {mistake}: write milliseconds since 1970"))
}

fn add_headers(mut record: Record, json: &str, max_headers: usize, encoders: &Encoders) -> Result<Record, String> {
    const PAIRS: &str = r#"headers are pairs of name and value, as in [["trace","a1"]]"#;
    const VALUES: &str = r#"the value of a header is neither text, null nor {"base64":"…"}"#;
    let headers = items(json, max_headers).map_err(|_| PAIRS)?;
    if headers.len() > max_headers {
        return Err(format!("a record has {max_headers} headers at most"));
    }
    for header in headers {
        let [name, value] = items(header, 2).map_err(|_| PAIRS)?[..] else { return Err(PAIRS.to_owned()) };
        let name: String = serde_json::from_str(name).map_err(|_| PAIRS)?;
        if encoders.replaces_header(&name) {
            continue;
        }
        record = if value == "null" {
            record.null_header(name)
        } else if value.starts_with('{') {
            let HeaderBytes { base64 } = serde_json::from_str(value).map_err(|_| VALUES)?;
            record.header(name, decode("a header", base64)?)
        } else {
            record.header(name, serde_json::from_str::<String>(value).map_err(|_| VALUES)?)
        };
    }
    Ok(record)
}

pub(super) fn decode(name: &str, mut text: String) -> Result<Vec<u8>, String> {
    text.retain(|character| !matches!(character, '\r' | '\n'));
    STANDARD.decode(text).map_err(|why| format!("{name} is not base64: {why}"))
}

/// Returns the raw JSON of an array's items. It keeps at most `most + 1`, which is enough to detect that there are too
/// many.
pub(super) fn items(json: &str, most: usize) -> Result<Vec<&str>, String> {
    struct Items(usize);

    impl<'de> Visitor<'de> for Items {
        type Value = Vec<&'de str>;

        fn expecting(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
            to.write_str("an array")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut array: A) -> Result<Self::Value, A::Error> {
            let mut items = Vec::new();
            while let Some(item) = array.next_element::<&RawValue>()? {
                if items.len() <= self.0 {
                    items.push(item.get());
                }
            }
            Ok(items)
        }
    }

    if !json.starts_with('[') {
        return Err("not an array".to_owned());
    }
    let mut parser = serde_json::Deserializer::from_str(json);
    let items = parser.deserialize_seq(Items(most)).and_then(|items| parser.end().map(|()| items));
    items.map_err(|why| why.to_string())
}

/// Formats an error message, truncated to a fixed maximum length.
pub(super) fn brief(message: &impl Display) -> String {
    struct Start(String);

    impl Write for Start {
        fn write_str(&mut self, more: &str) -> fmt::Result {
            let bytes_left = MESSAGE_BYTES - self.0.len();
            self.0.push_str(&more[..more.floor_char_boundary(bytes_left)]);
            if more.len() > bytes_left { Err(fmt::Error) } else { Ok(()) }
        }
    }

    let mut start = Start(String::new());
    if write!(start, "{message}").is_err() {
        start.0.push('…');
    }
    start.0
}
