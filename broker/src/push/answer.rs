//! What an endpoint's answer means for the records of its request.

use std::collections::BTreeSet;

use hyper::header::RETRY_AFTER;
use hyper::{HeaderMap, StatusCode};
use serde_json::Value;

use super::payload::record_id;
use crate::base::limits::PUSH_RETRY_AFTER_MS;
use crate::outgoing::{HttpResponse, RequestError};

/// The statuses that say nothing about the records.
const UNAVAILABLE: [u16; 6] = [401, 403, 404, 410, 429, 503];

/// The result of a request. No text here has anything from the answer but its status, because users see it.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Answer {
    Done,
    /// The records at these offsets have failed, and the others have not.
    Partial(BTreeSet<i64>),
    /// All records have failed, for this reason.
    Failed(String),
    /// No attempt counts.
    Unavailable {
        reason: String,
        retry_after_ms: i64,
    },
    /// The operator does not allow the endpoint. No attempt counts.
    Forbidden(String),
}

/// The records of a request whose answer names those that failed.
pub(super) struct PartialRecords<'a> {
    pub(super) partition: i32,
    /// In ascending order.
    pub(super) offsets: &'a [i64],
}

impl Answer {
    pub(super) fn of(
        response: Result<HttpResponse, RequestError>,
        partial: Option<PartialRecords<'_>>,
        now_ms: i64,
    ) -> Self {
        let HttpResponse { status, headers, body } = match response {
            Ok(response) => response,
            Err(RequestError::Forbidden(reason)) => return Self::Forbidden(reason),
            Err(RequestError::Unconnected(reason)) => return Self::Unavailable { reason, retry_after_ms: 0 },
            Err(RequestError::TimedOut) => {
                return Self::Failed("the endpoint did not answer within timeout_ms".to_owned());
            }
            Err(RequestError::Broken(_)) => {
                return Self::Failed("the endpoint closed the connection, or did not answer in HTTP/1.1".to_owned());
            }
        };
        if UNAVAILABLE.contains(&status.as_u16()) {
            let retry_after_ms = retry_after_ms(&headers, now_ms).unwrap_or(0).clamp(0, PUSH_RETRY_AFTER_MS);
            return Self::Unavailable { reason: answered(status), retry_after_ms };
        }
        if status.is_redirection() {
            return Self::Failed(format!("{}: set the URL that it redirects to", answered(status)));
        }
        if !status.is_success() {
            return Self::Failed(answered(status));
        }

        match partial.map(|records| records.failed(&body.ok()?)) {
            None => Self::Done,
            Some(Some(failed)) if failed.is_empty() => Self::Done,
            Some(Some(failed)) => Self::Partial(failed),
            Some(None) => Self::Failed(format!(
                "{}, but partial=true needs the body {{\"failed\":[ID, ...]}} with ids of the request",
                answered(status)
            )),
        }
    }
}

impl PartialRecords<'_> {
    /// Returns the offsets that a body names. Anything doubtful is none, so that no mistake counts as success.
    fn failed(&self, body: &[u8]) -> Option<BTreeSet<i64>> {
        let body: Value = serde_json::from_slice(body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body)).ok()?;
        let offset = |id: &Value| {
            let id = id.as_str()?;
            let offset = id.split_once(':')?.1.parse().ok()?;
            (id == record_id(self.partition, offset) && self.offsets.binary_search(&offset).is_ok()).then_some(offset)
        };
        body.get("failed")?.as_array()?.iter().map(offset).collect()
    }
}

fn answered(status: StatusCode) -> String {
    format!("the endpoint answered {} {}", status.as_u16(), status.canonical_reason().unwrap_or_default())
        .trim_end()
        .to_owned()
}

/// Reads seconds, or a date.
fn retry_after_ms(headers: &HeaderMap, now_ms: i64) -> Option<i64> {
    let text = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    match text.parse::<f64>() {
        // The conversion keeps to the limits of the type.
        Ok(seconds) => Some((seconds * 1000.0) as i64),
        Err(_) => Some(jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(text).ok()?.as_millisecond() - now_ms),
    }
}

#[cfg(test)]
mod tests {
    use hyper::header::HeaderValue;

    use super::*;

    fn answer(status: u16, retry_after: &'static str, body: &'static str) -> Answer {
        let headers = HeaderMap::from_iter([(RETRY_AFTER, HeaderValue::from_static(retry_after))]);
        let response = HttpResponse { status: status.try_into().expect("a status"), headers, body: Ok(body.into()) };
        Answer::of(Ok(response), Some(PartialRecords { partition: 4, offsets: &[7, 9] }), 0)
    }

    #[test]
    fn a_partial_answer_counts_only_if_it_names_records_of_the_request() {
        assert_eq!(answer(200, "", "\u{feff} {\"failed\": [], \"took\": 3}\r\n"), Answer::Done);
        assert_eq!(answer(207, "", r#"{"failed":["4:9","4:7","4:9"]}"#), Answer::Partial([7, 9].into()));
        let bodies =
            r#" {} null [[]] ok {"Failed":[]} {"failed":null} {"failed":"4:7"} {"failed":[7]} {"failed":["7"]}"#;
        for body in
            bodies.split(' ').chain([r#"{"failed":["4:8"]}"#, r#"{"failed":["3:7"]}"#, r#"{"failed":["4:+7"]}"#])
        {
            assert!(matches!(answer(200, "", body), Answer::Failed(_)), "{body}");
        }
    }

    #[test]
    fn retry_after_has_seconds_or_a_date_and_a_limit() {
        let limit = PUSH_RETRY_AFTER_MS;
        for (text, expected) in
            [("2", 2000), ("Thu, 01 Jan 1970 00:01:00 GMT", 60_000), ("1e99", limit), ("-1", 0), ("x", 0)]
        {
            let reason = "the endpoint answered 429 Too Many Requests".to_owned();
            assert_eq!(answer(429, text, ""), Answer::Unavailable { reason, retry_after_ms: expected }, "{text}");
        }
    }
}
