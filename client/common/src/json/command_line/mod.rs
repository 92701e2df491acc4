//! The form of the command line: `consume` prints it, and `produce` reads it without loss. Bytes that are not UTF-8 are in
//! base64, in a field of their own.

mod read;

use bytes::Bytes;
use highwater_client::Header;
use highwater_schema::Format;
pub use read::{InputObject, JsonParts, compact};
use serde::Serialize;
use serde_json::value::RawValue;

use super::{Choices, SchemaName, text_or_base64};
use crate::record::CliRecord;

/// An optional JSON string field. The outer `Option` says whether the field exists, the inner one whether it is null.
type Text = Option<Option<String>>;

/// What became of a key or value that was to be decoded.
#[derive(Default)]
pub enum Decoding {
    /// The key or value was not decoded, and is shown as it is.
    #[default]
    None,
    /// The key or value was decoded, and the record now holds its JSON. The fields are the schema's id and format, and
    /// the choices needed to encode it again.
    Done(i32, Format, Choices),
    /// Decoding failed for this reason, so the key or value is shown as it is.
    Failed(String),
}

#[derive(Serialize)]
#[serde(untagged)]
enum Content<'a> {
    Text(Option<String>),
    Json(&'a RawValue),
}

/// The fields of a key or value.
#[derive(Default)]
struct Fields<'a> {
    content: Option<Content<'a>>,
    base64: Option<String>,
    schema: Option<SchemaName<'a>>,
    error: Option<&'a str>,
}

#[derive(Serialize)]
struct OutputObject<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    topic: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    partition: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    offset: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    timestamp: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<Content<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key_base64: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key_schema: Option<SchemaName<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key_error: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<Content<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value_base64: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value_schema: Option<SchemaName<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value_error: Option<&'a str>,
    headers: Vec<OutputHeader>,
}

#[derive(Serialize)]
struct OutputHeader {
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Text,
    #[serde(skip_serializing_if = "Option::is_none")]
    key_base64: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Text,
    #[serde(skip_serializing_if = "Option::is_none")]
    value_base64: Option<String>,
}

/// Appends the object and a line feed.
pub fn write(record: &CliRecord, is_pretty: bool, out: &mut Vec<u8>) -> Result<(), String> {
    write_decoded(record, &Default::default(), is_pretty, out)
}

/// Appends a record as a JSON object and a line feed. `decodings` has the results of decoding its key and value.
pub fn write_decoded(
    record: &CliRecord,
    decodings: &[Decoding; 2],
    is_pretty: bool,
    out: &mut Vec<u8>,
) -> Result<(), String> {
    let object = OutputObject::new(record, decodings).map_err(|error| error.to_string())?;
    let written = if is_pretty {
        serde_json::to_writer_pretty(&mut *out, &object)
    } else {
        serde_json::to_writer(&mut *out, &object)
    };
    out.push(b'\n');
    written.map_err(|error| error.to_string())
}

impl<'a> OutputObject<'a> {
    fn new(record: &'a CliRecord, [of_key, of_value]: &'a [Decoding; 2]) -> serde_json::Result<Self> {
        let key = fields(record.key.as_ref(), of_key)?;
        let value = fields(record.value.as_ref(), of_value)?;
        Ok(Self {
            topic: (!record.topic.is_empty()).then(|| record.topic.to_string()),
            partition: record.partition,
            offset: record.offset,
            timestamp: record.timestamp,
            key: key.content,
            key_base64: key.base64,
            key_schema: key.schema,
            key_error: key.error,
            value: value.content,
            value_base64: value.base64,
            value_schema: value.schema,
            value_error: value.error,
            headers: record.headers.iter().map(OutputHeader::from).collect(),
        })
    }
}

fn fields<'a>(bytes: Option<&'a Bytes>, decoding: &'a Decoding) -> serde_json::Result<Fields<'a>> {
    if let (Some(json), Decoding::Done(id, format, choices)) = (bytes, decoding) {
        let content = Content::Json(serde_json::from_slice(json)?);
        let schema = SchemaName::new(*id, *format, choices);
        return Ok(Fields { content: Some(content), schema: Some(schema), ..Fields::default() });
    }
    let (text, base64) = text(bytes);
    let error = if let Decoding::Failed(why) = decoding { Some(why.as_str()) } else { None };
    Ok(Fields { content: text.map(Content::Text), base64, schema: None, error })
}

impl From<&Header> for OutputHeader {
    fn from(header: &Header) -> Self {
        let (key, key_base64) = text(Some(&header.key));
        let (value, value_base64) = text(header.value.as_ref());
        Self { key, key_base64, value, value_base64 }
    }
}

fn text(bytes: Option<&Bytes>) -> (Text, Option<String>) {
    match bytes.map(|bytes| text_or_base64(bytes)) {
        None => (Some(None), None),
        Some(Ok(text)) => (Some(Some(text.to_owned())), None),
        Some(Err(base64)) => (None, Some(base64)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_have_kafkas_names_and_order() {
        let record = CliRecord {
            topic: "t".into(),
            partition: Some(1),
            offset: Some(1 << 60),
            timestamp: Some(5),
            value: Some(Bytes::from_static(b"\xff")),
            headers: vec![Header { key: Bytes::from_static(b"h"), value: None }],
            ..CliRecord::default()
        };
        let mut out = Vec::new();
        write(&record, false, &mut out).expect("writes");
        let expected = r#"{"topic":"t","partition":1,"offset":1152921504606846976,"timestamp":5,"key":null,"value_base64":"/w==","headers":[{"key":"h","value":null}]}"#;
        assert_eq!(String::from_utf8(out).expect("text"), format!("{expected}\n"));
    }
}
