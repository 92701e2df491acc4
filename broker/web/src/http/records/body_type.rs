//! What the body of a write holds, by its content type.

use axum::http::HeaderMap;
use axum::http::header::CONTENT_TYPE;

use crate::http::error::HttpError;
use crate::http::extract::content_type;

/// The content subtypes for newline-delimited JSON, normalized by removing `x-` and hyphens.
const LINE_TYPES: [&str; 7] = ["ndjson", "jsonl", "jsonlines", "jsonline", "ldjson", "jsonstream", "stream+json"];

/// The format of the body of an HTTP request that writes records.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::http) enum BodyType {
    /// One record, or an array of records.
    Json,
    /// One JSON record per line.
    Lines,
    /// The value of one record.
    Value,
}

impl BodyType {
    /// Returns the body format for a request's content type. Rejects types that hold several records in another format,
    /// because they would be stored as one value.
    pub(in crate::http) fn of(headers: &HeaderMap) -> Result<Self, HttpError> {
        let whole = content_type(headers);
        let (group, name) = whole.split_once('/').unwrap_or(("", &whole));
        let plain = name.trim_start_matches("x-").replace("+x-", "+").replace('-', "");
        let suffix = plain.rsplit('+').next().unwrap_or_default();

        let first_line = headers.get(CONTENT_TYPE);
        let has_other_lines = headers.get_all(CONTENT_TYPE).iter().any(|line| Some(line) != first_line);
        if whole.contains(',') || has_other_lines {
            return Err(HttpError::unsupported("the request has several content types: send one"));
        }

        let holds_several_records = group == "multipart"
            || suffix == "jsonseq"
            || name.starts_with("vnd.kafka.")
            || name.starts_with("cloudevents-batch");
        if holds_several_records {
            return Err(HttpError::unsupported(format!(
                "the content type {whole} is not supported: send records as application/json or application/x-ndjson, or one \
                 value as application/octet-stream"
            )));
        }

        if plain == "json" {
            Ok(Self::Json)
        } else if LINE_TYPES.contains(&plain.as_str()) || LINE_TYPES.contains(&suffix) {
            Ok(Self::Lines)
        } else {
            Ok(Self::Value)
        }
    }
}
