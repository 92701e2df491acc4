//! The parsers of HTTP input without a node, for `tests/fuzz`. Each function returns whether its input is accepted.

use axum::http::header::{CONTENT_ENCODING, CONTENT_TYPE};
use axum::http::{HeaderMap, HeaderValue};
use bytes::Bytes;
use highwater_common::position::Position;
use highwater_filter::Comparison;
use highwater_protocol::records::record::Record;

use super::body::{encoding, inflate};
use super::error::HttpError;
use super::extract::{Charset, Query};
use super::login::Secret;
use super::records::body_type::BodyType;
use super::records::cursor::Cursor;
use super::records::filter;
use super::records::format;
use super::records::produce::PARSER;

/// Parses the query of a read, and applies its filters to a record.
pub fn query(text: &str, record: &Record) -> bool {
    apply_query(text, record).is_ok()
}

fn apply_query(text: &str, record: &Record) -> Result<bool, HttpError> {
    let query = Query::decode(text)?;
    format::of(&query)?;
    query.parse::<Position>("from")?;
    query.parse::<Cursor>("cursor")?;
    Ok(filter::of(&query)?.matches(record))
}

/// Parses a `where`, and returns whether a value matches it.
pub fn comparison(text: &str, value: &[u8]) -> Option<bool> {
    Some(text.parse::<Comparison>().ok()?.matches(value))
}

/// Parses a `from`.
pub fn position(text: &str) -> bool {
    text.parse::<Position>().is_ok()
}

/// Parses a cursor, and returns it as a tail would send it.
pub fn cursor(text: &str) -> Option<String> {
    Some(text.parse::<Cursor>().ok()?.to_string())
}

/// Parses the header `Authorization`.
pub fn authorization(header: &[u8]) -> bool {
    Secret::parse(header).is_ok()
}

/// Parses the body of a write, which may have `limit` bytes after decompression.
pub fn body(content_type: &[u8], content_encoding: &[u8], body: &Bytes, limit: usize) -> bool {
    let mut headers = HeaderMap::new();
    for (name, value) in [(CONTENT_TYPE, content_type), (CONTENT_ENCODING, content_encoding)] {
        let Ok(value) = HeaderValue::from_bytes(value) else { return false };
        headers.insert(name, value);
    }
    parse_body(&headers, body, limit).is_ok()
}

fn parse_body(headers: &HeaderMap, body: &Bytes, limit: usize) -> Result<(), HttpError> {
    let body = inflate(encoding(headers)?, body, limit)?;
    let charset = Charset::of(headers);
    match BodyType::of(headers)? {
        BodyType::Json => {
            for record in PARSER.parse_all("t", charset.json_text(&body)?)? {
                let _record = record.map_err(HttpError::invalid)?;
            }
        }
        BodyType::Lines => {
            for line in body.split(|byte| *byte == b'\n') {
                let text = charset.json_text(line)?.trim();
                if !text.is_empty() {
                    let _record = PARSER.parse("t", text).map_err(HttpError::invalid)?;
                }
            }
        }
        BodyType::Value => {}
    }
    Ok(())
}
