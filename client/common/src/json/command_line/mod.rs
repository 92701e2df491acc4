//! The form of the command line: `consume` prints it, and `produce` reads it without loss. Bytes that are not UTF-8 are in
//! base64, in a field of their own.

mod read;

use bytes::Bytes;
use highwater_client::Header;
pub use read::InputObject;
use serde::Serialize;

use super::text_or_base64;
use crate::record::CliRecord;

/// The outer `Option` says whether the field exists, the inner one whether it is null.
type Text = Option<Option<String>>;

#[derive(Serialize)]
struct OutputObject {
    #[serde(skip_serializing_if = "Option::is_none")]
    topic: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    partition: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    offset: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    timestamp: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Text,
    #[serde(skip_serializing_if = "Option::is_none")]
    key_base64: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Text,
    #[serde(skip_serializing_if = "Option::is_none")]
    value_base64: Option<String>,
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
    let object = OutputObject::from(record);
    let written = if is_pretty {
        serde_json::to_writer_pretty(&mut *out, &object)
    } else {
        serde_json::to_writer(&mut *out, &object)
    };
    out.push(b'\n');
    written.map_err(|error| error.to_string())
}

impl From<&CliRecord> for OutputObject {
    fn from(record: &CliRecord) -> Self {
        let (key, key_base64) = text(record.key.as_ref());
        let (value, value_base64) = text(record.value.as_ref());
        Self {
            topic: (!record.topic.is_empty()).then(|| record.topic.to_string()),
            partition: record.partition,
            offset: record.offset,
            timestamp: record.timestamp,
            key,
            key_base64,
            value,
            value_base64,
            headers: record.headers.iter().map(OutputHeader::from).collect(),
        }
    }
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
