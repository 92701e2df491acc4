//! The HTTP headers of a record as a CloudEvent.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_common::json::http::{DecodedRecord, Decoding};
use highwater_protocol::records::record::Record;
use hyper::header::{HeaderName, HeaderValue};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use serde_json::value::RawValue;

use super::limits::{PUSH_ATTRIBUTE_BYTES, PUSH_ATTRIBUTES};

/// The ASCII characters that CloudEvents percent-encodes in an HTTP header. All non-ASCII characters are encoded too.
const ENCODED: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'%');
/// The prefix of the content types of structured CloudEvents, whose body is the whole event.
const STRUCTURED: &str = "application/cloudevents";
const REQUIRED: [&str; 4] = ["id", "source", "specversion", "type"];

/// Returns the HTTP headers that send a record as a CloudEvent. `id` and `source` are used unless the record already is
/// a CloudEvent with its own.
pub(super) fn headers(decoded: &DecodedRecord, id: String, source: String) -> Vec<(HeaderName, HeaderValue)> {
    let record = &decoded.record;
    let content_type = content_type(decoded);
    let mut headers = Vec::new();
    if !is_structured(content_type) {
        headers.extend(attributes(record, id, source).into_iter().map(|(name, value)| (format!("ce-{name}"), value)));
    }
    headers.push(("content-type".to_owned(), content_type.to_owned()));

    // Tracing libraries write the plain names, and those of CloudEvents the attributes.
    for prefix in ["", "ce_"] {
        let Some(parent) = text_header(record, &format!("{prefix}traceparent")) else { continue };
        headers.push(("traceparent".to_owned(), parent.to_owned()));
        if let Some(state) = text_header(record, &format!("{prefix}tracestate")) {
            headers.push(("tracestate".to_owned(), state.to_owned()));
        }
        break;
    }

    let typed = headers.into_iter().map(|(name, value)| {
        (name.try_into().expect("it has letters and digits"), value.try_into().expect("it is printable ASCII"))
    });
    typed.collect()
}

fn content_type(DecodedRecord { record, value, .. }: &DecodedRecord) -> &str {
    // The header describes the value as it is stored, and a tombstone is no whole event.
    let body = record.value.as_deref().unwrap_or_default();
    let is_decoded = matches!(value, Decoding::Done { .. });
    match text_header(record, "content-type") {
        Some(given) if is_structured(given) && body.is_empty() => "application/octet-stream",
        Some(given) if !is_decoded || given.to_ascii_lowercase().starts_with("application/cloudevents+json") => given,
        _ if serde_json::from_slice::<&RawValue>(body).is_ok() => "application/json",
        _ => "application/octet-stream",
    }
}

fn is_structured(content_type: &str) -> bool {
    content_type.to_ascii_lowercase().starts_with(STRUCTURED)
}

fn attributes(record: &Record, id: String, source: String) -> BTreeMap<String, String> {
    let time = (record.timestamp >= 0).then(|| jiff::Timestamp::from_millisecond(record.timestamp).ok()).flatten();
    let defaults = [
        ("specversion", Some("1.0".to_owned())),
        ("id", Some(id)),
        ("source", Some(source)),
        ("type", Some(header(record, "ce_type").map_or("highwater.record".to_owned(), encoded))),
        ("time", time.map(|time| time.to_string())),
        ("partitionkey", record.key.as_deref().filter(fits).map(encoded)),
    ];
    let mut attributes: BTreeMap<_, _> =
        defaults.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect();

    // A record that is an event already keeps its identity, by which its receivers route it and know duplicates.
    if ["ce_specversion", "ce_id", "ce_source"].into_iter().all(|name| header(record, name).is_some()) {
        let mut own = BTreeMap::new();
        for header in &record.headers {
            own.extend(attribute_name(&header.key).zip(header.value.as_deref().filter(fits)));
        }
        let (required, others): (Vec<_>, Vec<_>) =
            own.into_iter().partition(|(name, _)| REQUIRED.contains(&name.as_str()));
        for (name, value) in required.into_iter().chain(others).take(PUSH_ATTRIBUTES) {
            attributes.insert(name, encoded(value));
        }
    }
    attributes
}

/// Returns the name of the CloudEvents attribute for a record header such as `ce_subject`. It excludes
/// `datacontenttype`, which is sent as `Content-Type`.
fn attribute_name(key: &[u8]) -> Option<String> {
    let key = str::from_utf8(key).ok().filter(|key| key.len() <= PUSH_ATTRIBUTE_BYTES)?.to_ascii_lowercase();
    let name = key.strip_prefix("ce_").filter(|name| !name.is_empty() && *name != "datacontenttype")?;
    name.bytes().all(|byte| byte.is_ascii_alphanumeric()).then(|| name.to_owned())
}

/// Encodes the value of a CloudEvents attribute for an HTTP header. UTF-8 without control characters is percent-encoded
/// as a string; other bytes are encoded in base64.
fn encoded(bytes: &[u8]) -> String {
    match str::from_utf8(bytes) {
        Ok(text) if !text.contains(char::is_control) => utf8_percent_encode(text, ENCODED).to_string(),
        _ => STANDARD.encode(bytes),
    }
}

fn header<'a>(record: &'a Record, name: &str) -> Option<&'a [u8]> {
    let last = record.headers.iter().rfind(|header| header.key.eq_ignore_ascii_case(name.as_bytes()));
    last?.value.as_deref().filter(fits)
}

/// Returns the value of a record's header, if it is printable ASCII that an HTTP header can carry unchanged.
fn text_header<'a>(record: &'a Record, name: &str) -> Option<&'a str> {
    let text = str::from_utf8(header(record, name)?).ok()?.trim();
    text.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic()).then_some(text)
}

/// Whether a value is non-empty and short enough for an HTTP header. Servers reject long headers, and no retry would
/// help.
fn fits(bytes: &&[u8]) -> bool {
    (1..=PUSH_ATTRIBUTE_BYTES).contains(&bytes.len())
}
