//! Records as a caller writes them. Parsing one needs little more memory than its text, whatever that is.

use std::fmt::{self, Display, Write};

use axum::http::HeaderMap;
use axum::http::header::CONTENT_TYPE;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_client::Record;
use highwater_protocol::error_code::ErrorCode;
use serde::Deserialize;
use serde::de::{Deserializer, IgnoredAny, SeqAccess, Visitor};
use serde_json::value::RawValue;

use super::position::TIMES_IN_SECONDS;
use crate::base::limits::{HTTP_RECORD_HEADERS, HTTP_RECORDS};
use crate::http::error::HttpError;
use crate::http::extract::content_type;

/// The longest message of the JSON parser. It quotes the input.
const MESSAGE_BYTES: usize = 300;
/// The names under which programs send one JSON text a line, without `x-` and hyphens.
const LINE_TYPES: [&str; 7] = ["ndjson", "jsonl", "jsonlines", "jsonline", "ldjson", "jsonstream", "stream+json"];

/// What the body of a write is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::http) enum BodyType {
    /// One record, or an array of records.
    Json,
    /// One record a line.
    Lines,
    /// The value of one record.
    Value,
}

impl BodyType {
    /// Rejects the types that hold several records in another form, which would be stored as one value.
    pub(in crate::http) fn of(headers: &HeaderMap) -> Result<Self, HttpError> {
        let whole = content_type(headers);
        let (group, name) = whole.split_once('/').unwrap_or(("", &whole));
        let plain = name.trim_start_matches("x-").replace("+x-", "+").replace('-', "");
        let suffix = plain.rsplit('+').next().unwrap_or_default();
        let lines = headers.get_all(CONTENT_TYPE);
        if whole.contains(',') || lines.iter().any(|line| Some(line) != headers.get(CONTENT_TYPE)) {
            Err(HttpError::unsupported("the request has several content types: send one"))
        } else if group == "multipart"
            || suffix == "jsonseq"
            || name.starts_with("vnd.kafka.")
            || name.starts_with("cloudevents-batch")
        {
            Err(HttpError::unsupported(format!(
                "the content type {whole} is not supported: send records as application/json or application/x-ndjson, or one \
                 value as application/octet-stream"
            )))
        } else if plain == "json" {
            Ok(Self::Json)
        } else if LINE_TYPES.contains(&plain.as_str()) || LINE_TYPES.contains(&suffix) {
            Ok(Self::Lines)
        } else {
            Ok(Self::Value)
        }
    }
}

pub(super) fn check_count(records: usize) -> Result<(), HttpError> {
    let message = || format!("a request has {HTTP_RECORDS} records at most: send the rest in another");
    if records <= HTTP_RECORDS { Ok(()) } else { Err(HttpError::new(ErrorCode::RecordListTooLarge, message())) }
}

/// Parses one record or an array. One mistake rejects all. The records are parsed again one at a time, because small headers need
/// many times their size.
pub(in crate::http) fn parse_all<'a>(
    topic: &'a str,
    text: &'a str,
) -> Result<impl Iterator<Item = Result<Record, HttpError>> + 'a, HttpError> {
    let text = text.trim();
    let mut records = vec![text];
    if text.starts_with('[') {
        records =
            items(text, HTTP_RECORDS).map_err(|why| HttpError::invalid(format!("the body is not JSON: {why}")))?;
        check_count(records.len())?;
        for (json, number) in records.iter().zip(1..) {
            if let Err(error) = parse(topic, json) {
                return Err(HttpError { message: format!("record {number}: {error}"), ..error });
            }
        }
    }
    Ok(records.into_iter().map(|json| parse(topic, json)))
}

/// Parses one record.
pub(in crate::http) fn parse(topic: &str, json: &str) -> Result<Record, HttpError> {
    const FORM: &str = r#"a record looks like {"key":"c-17","value":{"price":412.5}}"#;
    if !json.starts_with('{') {
        return Err(HttpError::invalid(format!("not a JSON object; {FORM}")));
    }
    let given = serde_json::from_str::<GivenRecord<'_>>(json);
    let given = given.map_err(|why| HttpError::invalid(format!("{}; {FORM}", brief(&why))))?;
    given.record(topic).map_err(HttpError::invalid)
}

/// Fields that are not text stay JSON: the parser would copy a text in their place into its error, with six bytes for each.
#[derive(Deserialize, Default)]
#[serde(default, deny_unknown_fields)]
struct GivenRecord<'a> {
    key: Option<String>,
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
    #[serde(rename = "offset")]
    _offset: IgnoredAny,
}

#[derive(Deserialize)]
struct HeaderBytes {
    base64: String,
}

impl GivenRecord<'_> {
    fn record(self, topic: &str) -> Result<Record, String> {
        let mut record = Record::new(topic);
        record = match (self.key, self.key_base64) {
            (None, None) => record,
            (Some(text), None) => record.key(text),
            (None, Some(base64)) => record.key(decode("key_base64", base64)?),
            _ => return Err("write only one of key and key_base64".to_owned()),
        };
        record = match (self.value, self.value_text, self.value_base64) {
            (None, None, None) => record,
            (Some(json), None, None) => record.value(json.get().to_owned()),
            (None, Some(text), None) => record.value(text),
            (None, None, Some(base64)) => record.value(decode("value_base64", base64)?),
            _ => return Err("write only one of value, value_text and value_base64".to_owned()),
        };
        if let Some(json) = self.headers {
            record = add_headers(record, json.get())?;
        }
        if let Some(json) = self.partition.map(RawValue::get) {
            record = record.partition(json.parse().map_err(|_| format!("partition {json:.30} is not a whole number"))?);
        }
        if let Some(json) = self.timestamp {
            record = record.timestamp(timestamp(json.get())?);
        }
        Ok(record)
    }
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

fn add_headers(mut record: Record, json: &str) -> Result<Record, String> {
    const PAIRS: &str = r#"headers are pairs of name and value, as in [["trace","a1"]]"#;
    const VALUES: &str = r#"the value of a header is neither text, null nor {"base64":"…"}"#;
    let headers = items(json, HTTP_RECORD_HEADERS).map_err(|_| PAIRS)?;
    if headers.len() > HTTP_RECORD_HEADERS {
        return Err(format!("a record has {HTTP_RECORD_HEADERS} headers at most"));
    }
    for header in headers {
        let [name, value] = items(header, 2).map_err(|_| PAIRS)?[..] else { return Err(PAIRS.to_owned()) };
        let name: String = serde_json::from_str(name).map_err(|_| PAIRS)?;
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

fn decode(name: &str, mut text: String) -> Result<Vec<u8>, String> {
    text.retain(|letter| !matches!(letter, '\r' | '\n'));
    STANDARD.decode(text).map_err(|why| format!("{name} is not base64: {why}"))
}

/// Returns the items of an array as JSON, but only one more than `most`.
fn items(json: &str, most: usize) -> Result<Vec<&str>, String> {
    struct Items(usize);

    impl<'de> Visitor<'de> for Items {
        type Value = Vec<&'de str>;

        fn expecting(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
            to.write_str("an array")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut array: A) -> Result<Self::Value, A::Error> {
            let mut items = Vec::new();
            while let Some(item) = array.next_element::<&RawValue>()? {
                items.extend((items.len() <= self.0).then_some(item.get()));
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

/// Returns the start of a message.
fn brief(message: &impl Display) -> String {
    struct Start(String);

    impl Write for Start {
        fn write_str(&mut self, more: &str) -> fmt::Result {
            let room = MESSAGE_BYTES - self.0.len();
            self.0.push_str(&more[..more.floor_char_boundary(room)]);
            if more.len() > room { Err(fmt::Error) } else { Ok(()) }
        }
    }

    let mut start = Start(String::new());
    if write!(start, "{message}").is_err() {
        start.0.push('…');
    }
    start.0
}
