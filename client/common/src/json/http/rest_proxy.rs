//! The body of a write in version 2 of Kafka's REST Proxy: `{"records":[{"key":…,"value":…,"partition":…}]}`.

use highwater_client::Record;
use highwater_schema::Format;
use highwater_schema::frame::Part;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::encode::Encoders;
use super::read::{ParseError, Parser, brief, decode, in_record, items, partition_number};

const FORM: &str = r#"the body looks like {"records":[{"key":…,"value":…}]}"#;

/// How keys and values are written, by the content type.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Embedded {
    /// Any JSON, which is stored as JSON. So a text keeps its quotes, also in a key.
    Json,
    /// Bytes in base64.
    Binary,
    /// JSON that is encoded with a schema of this format.
    Schema(Format),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct GivenBody<'a> {
    #[serde(borrow)]
    records: &'a RawValue,
    // Some libraries send these as null.
    key_schema: Option<&'a RawValue>,
    key_schema_id: Option<&'a RawValue>,
    value_schema: Option<&'a RawValue>,
    value_schema_id: Option<&'a RawValue>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ProxyRecord<'a> {
    #[serde(borrow)]
    key: Option<&'a RawValue>,
    value: Option<&'a RawValue>,
    partition: Option<&'a RawValue>,
}

impl Parser {
    /// Parses the body of a produce request in the format of Confluent's REST Proxy. `partition` is the one that the
    /// URL names. One invalid record rejects the whole request.
    pub fn parse_rest_proxy(
        self,
        (topic, partition): (&str, Option<i32>),
        embedded: Embedded,
        text: &str,
        encoders: &mut Encoders,
    ) -> Result<Vec<Record>, ParseError> {
        let body: GivenBody<'_> = object(text.trim()).map_err(ParseError::Invalid)?;
        body.schema_ids(embedded).map_err(ParseError::Invalid)?;
        let records = items(body.records.get(), self.max_records).unwrap_or_default();
        if records.is_empty() {
            return Err(ParseError::Invalid(format!("records is not an array with at least one record; {FORM}")));
        }
        self.check_count(records.len())?;

        let mut parsed = Vec::new();
        for (json, number) in records.into_iter().zip(1..) {
            let given: ProxyRecord<'_> = object(json).map_err(|why| in_record(number, &why))?;
            let record = given.record(topic, partition, embedded, encoders).map_err(|why| in_record(number, &why))?;
            parsed.push(record);
        }
        Ok(parsed)
    }
}

impl GivenBody<'_> {
    fn schema_ids(&self, embedded: Embedded) -> Result<[Option<i32>; 2], String> {
        if self.key_schema.or(self.value_schema).is_some() {
            return Err(
                "schemas are not supported as text: register them, and send key_schema_id and value_schema_id".into()
            );
        }
        Ok([schema_id(self.key_schema_id, embedded)?, schema_id(self.value_schema_id, embedded)?])
    }
}

fn schema_id(field: Option<&RawValue>, embedded: Embedded) -> Result<Option<i32>, String> {
    let Some(json) = field.map(RawValue::get) else { return Ok(None) };
    if !matches!(embedded, Embedded::Schema(_)) {
        return Err("a schema id needs a content type such as application/vnd.kafka.avro.v2+json".to_owned());
    }
    let id = json.parse().map_err(|_| format!("schema id {json:.30} is not a whole number"))?;
    Ok(Some(id))
}

fn object<'a, T: Deserialize<'a>>(json: &'a str) -> Result<T, String> {
    if !json.starts_with('{') {
        return Err(format!("not a JSON object; {FORM}"));
    }
    serde_json::from_str(json).map_err(|why| format!("{}; {FORM}", brief(&why)))
}

impl ProxyRecord<'_> {
    fn record(
        self,
        topic: &str,
        in_url: Option<i32>,
        embedded: Embedded,
        encoders: &mut Encoders,
    ) -> Result<Record, String> {
        let mut record = Record::new(topic);
        if let Some(json) = self.key {
            record = record.key(embedded.bytes(Part::Key, json.get(), encoders)?);
        }
        if let Some(json) = self.value {
            record = record.value(embedded.bytes(Part::Value, json.get(), encoders)?);
        }

        let own = self.partition.map(|json| partition_number(json.get())).transpose()?;
        if let Some(own) = own
            && let Some(in_url) = in_url
            && own != in_url
        {
            return Err(format!("it has partition {own}, and the URL {in_url}"));
        }
        if let Some(partition) = own.or(in_url) {
            record = record.partition(partition);
        }
        Ok(record)
    }
}

impl Embedded {
    /// Returns the ids of the schemas that a body names for its keys and for its values.
    pub fn schema_ids(self, text: &str) -> Result<[Option<i32>; 2], ParseError> {
        object::<GivenBody<'_>>(text.trim()).and_then(|body| body.schema_ids(self)).map_err(ParseError::Invalid)
    }

    fn bytes(self, part: Part, json: &str, encoders: &mut Encoders) -> Result<Vec<u8>, String> {
        let name = part.name();
        match self {
            Self::Json => return Ok(compact(json).into_bytes()),
            Self::Schema(_) if encoders.of(part).is_some() => return encoders.encode(part, json),
            Self::Schema(_) => return Err(format!("it has a {name}, so the body needs {name}_schema_id")),
            Self::Binary => {}
        }
        let advice = "write base64 in quotes, or send JSON as application/vnd.kafka.json.v2+json";
        decode(name, serde_json::from_str(json).map_err(|_| format!("{name} is not a text: {advice}"))?)
    }
}

/// Writes valid JSON without white space and needless escapes, as the proxy does, so that a key keeps its partition.
fn compact(mut json: &str) -> String {
    let mut compact = String::with_capacity(json.len());
    loop {
        let (outside, rest) = json.split_at(json.find('"').unwrap_or(json.len()));
        compact.extend(outside.chars().filter(|letter| !letter.is_ascii_whitespace()));
        let Some(Ok(text)) = serde_json::Deserializer::from_str(rest).into_iter::<&RawValue>().next() else {
            return compact;
        };
        // Half of a surrogate pair has no other form than its escape.
        match serde_json::from_str::<String>(text.get()) {
            Ok(plain) => push_string(&mut compact, &plain),
            Err(_) => compact.push_str(text.get()),
        }
        json = &rest[text.get().len()..];
    }
}

/// Writes a JSON string as Jackson does, which escapes what takes two units of UTF-16, and writes hex digits in upper case.
fn push_string(json: &mut String, text: &str) {
    json.push('"');
    for character in text.chars() {
        match character {
            '"' => json.push_str("\\\""),
            '\\' => json.push_str("\\\\"),
            '\u{8}' => json.push_str("\\b"),
            '\t' => json.push_str("\\t"),
            '\n' => json.push_str("\\n"),
            '\u{c}' => json.push_str("\\f"),
            '\r' => json.push_str("\\r"),
            _ if character < ' ' || character.len_utf16() > 1 => {
                json.extend(character.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04X}")));
            }
            _ => json.push(character),
        }
    }
    json.push('"');
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_loses_only_white_space_and_needless_escapes() {
        let given = "{ \"a b\" :\r\n[1.50, 12345678901234567890, \"Z\\u00fcrich \\\" \\\\\" , \"\\ud800\"] }";
        assert_eq!(compact(given), r#"{"a b":[1.50,12345678901234567890,"Zürich \" \\","\ud800"]}"#);
        assert_eq!(compact(r#""a😀\u001f\n""#), r#""a\uD83D\uDE00\u001F\n""#);
    }
}
