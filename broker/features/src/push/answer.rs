//! What an endpoint's answer means for the records of its request.

use std::collections::BTreeSet;

use highwater_http::{HttpResponse, RequestError};
use hyper::header::RETRY_AFTER;
use hyper::{HeaderMap, StatusCode};
use serde_json::Value;

use super::limits::{PUSH_ANSWER_BYTES, PUSH_RETRY_AFTER_MS};
use super::payload::record_id;

/// The HTTP statuses that mean that the endpoint is unavailable, and say nothing about the records.
const UNAVAILABLE: [u16; 6] = [401, 403, 404, 410, 429, 503];

/// The statuses that blame the records, and not the endpoint.
const JUDGING: [u16; 2] = [400, 422];
/// The response header with which an endpoint makes a failure final, by setting it to `never`.
const RETRY_HEADER: &str = "highwater-retry";

/// The two obsolete date formats that HTTP still allows, each followed by a UTC offset for the parser.
const OLD_DATES: [&str; 2] = ["%A, %d-%b-%y %H:%M:%S GMT %z", "%a %b %e %H:%M:%S %Y %z"];

/// The outcome of a push request. Users see the texts, so they include nothing of the endpoint's response but its
/// status.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Answer {
    Done,
    /// The records at these offsets have failed, and the others have not. The rejected ones must not be sent again.
    Partial {
        failed: BTreeSet<i64>,
        rejected: BTreeSet<i64>,
    },
    /// All records have failed.
    Failed {
        reason: String,
        cause: Cause,
        retry_after_ms: i64,
    },
    /// The endpoint is unavailable. This does not count as a delivery attempt.
    Unavailable {
        reason: String,
        retry_after_ms: i64,
    },
    /// The operator does not allow the endpoint. This does not count as a delivery attempt.
    Forbidden(String),
}

/// What a failed request is blamed on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Cause {
    /// Either the endpoint or a record may be at fault.
    Unknown,
    /// The endpoint blames one of the records.
    Record,
    /// The endpoint blames one of the records, and that record must not be sent again.
    Rejected,
    /// The request body was too large for the endpoint.
    Size,
    /// The node cannot decode a record, and has sent nothing.
    Unreadable,
}

/// The records of a push request, as needed to interpret the endpoint's response.
pub(super) struct SentRecords<'a> {
    /// Whether the subscription has `partial=true`, so that the response has to list the failed records.
    pub(super) is_partial: bool,
    pub(super) partition: i32,
    /// The offsets of the records, in ascending order.
    pub(super) offsets: &'a [i64],
}

impl Answer {
    pub(super) fn failed(reason: impl Into<String>, cause: Cause) -> Self {
        Self::Failed { reason: reason.into(), cause, retry_after_ms: 0 }
    }

    pub(super) fn of(response: Result<HttpResponse, RequestError>, sent: &SentRecords<'_>, now_ms: i64) -> Self {
        let HttpResponse { status, headers, body } = match response {
            Ok(response) => response,
            Err(RequestError::Forbidden(reason)) => return Self::Forbidden(reason),
            Err(RequestError::Unconnected(reason)) => return Self::Unavailable { reason, retry_after_ms: 0 },
            Err(RequestError::TimedOut) => {
                return Self::failed("the endpoint did not answer within timeout_ms", Cause::Unknown);
            }
            Err(RequestError::Broken(_)) => {
                return Self::failed(
                    "the endpoint closed the connection, or did not answer in HTTP/1.1",
                    Cause::Unknown,
                );
            }
        };
        let retry_after_ms = retry_after_ms(&headers, now_ms).unwrap_or(0).clamp(0, PUSH_RETRY_AFTER_MS);
        let failure =
            |more: &str| Self::Failed { reason: answered(status) + more, cause: Cause::Unknown, retry_after_ms };
        if let Some(cause) = cause_of(status, &headers) {
            return Self::Failed { reason: answered(status), cause, retry_after_ms };
        }
        if UNAVAILABLE.contains(&status.as_u16()) {
            return Self::Unavailable { reason: answered(status), retry_after_ms };
        }
        if status.is_redirection() {
            return failure(": set the URL that it redirects to");
        }
        if !status.is_success() {
            return failure("");
        }

        let (failed, rejected) = body.as_deref().map(lists).unwrap_or_default();
        let named = failed.iter().flatten().chain(&rejected);
        // An endpoint that names a record as failed means it, also if nobody has set `partial`.
        if !sent.is_partial && !named.clone().any(|id| sent.offset_of(id).is_some()) {
            return Self::Done;
        }
        if body.is_err() {
            return failure(&format!(", but its body was cut off, late, or above {PUSH_ANSWER_BYTES} bytes"));
        }
        let offsets: Option<BTreeSet<i64>> = named.map(|id| sent.offset_of(id)).collect();
        // Anything doubtful fails, so that no mistake counts as success.
        match failed.and(offsets) {
            Some(failed) if failed.is_empty() => Self::Done,
            Some(failed) => {
                Self::Partial { failed, rejected: rejected.iter().filter_map(|id| sent.offset_of(id)).collect() }
            }
            None if sent.is_partial => {
                failure(r#", but partial=true needs the body {"failed":[ID, ...]} with ids of the request"#)
            }
            None => failure(", and named ids as failed that the request did not have"),
        }
    }
}

impl SentRecords<'_> {
    /// Returns the offset of the record with this id, if the request contained that record.
    fn offset_of(&self, id: &Value) -> Option<i64> {
        let id = id.as_str()?;
        let offset = id.split_once(':')?.1.parse().ok()?;
        (id == record_id(self.partition, offset) && self.offsets.binary_search(&offset).is_ok()).then_some(offset)
    }
}

/// Returns the cause of a failed push request, if the response's status or headers show it.
fn cause_of(status: StatusCode, headers: &HeaderMap) -> Option<Cause> {
    let is_final = headers.get(RETRY_HEADER).is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(b"never"));
    match status.as_u16() {
        400.. if is_final => Some(Cause::Rejected),
        413 => Some(Cause::Size),
        status if JUDGING.contains(&status) => Some(Cause::Record),
        _ => None,
    }
}

/// Parses the lists `failed` and `rejected` of a response body. The first is `None` if it is invalid, or if it is
/// missing and `rejected` is empty.
fn lists(body: &[u8]) -> (Option<Vec<Value>>, Vec<Value>) {
    let text = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body);
    let Ok(Value::Object(mut body)) = serde_json::from_slice(text) else { return (None, Vec::new()) };
    let rejected = match body.remove("rejected") {
        Some(Value::Array(ids)) => ids,
        Some(id @ Value::String(_)) => vec![id],
        // An endpoint may have a counter of that name.
        _ => Vec::new(),
    };
    let failed = match body.remove("failed") {
        Some(Value::Array(ids)) => Some(ids),
        // Go writes an empty list so.
        Some(Value::Null) => Some(Vec::new()),
        None if !rejected.is_empty() => Some(Vec::new()),
        _ => None,
    };
    (failed, rejected)
}

fn answered(status: StatusCode) -> String {
    format!("the endpoint answered {} {}", status.as_u16(), status.canonical_reason().unwrap_or_default())
        .trim_end()
        .to_owned()
}

/// Parses the `Retry-After` header, which has seconds or a date, into a delay in milliseconds.
fn retry_after_ms(headers: &HeaderMap, now_ms: i64) -> Option<i64> {
    let text = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    match text.parse::<f64>() {
        // The conversion keeps to the limits of the type.
        Ok(seconds) => Some((seconds * 1000.0) as i64),
        Err(_) => Some(parse_date(text)?.as_millisecond() - now_ms),
    }
}

fn parse_date(text: &str) -> Option<jiff::Timestamp> {
    if let Ok(time) = jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(text) {
        return Some(time);
    }
    let with_offset = format!("{text} +0000");
    OLD_DATES.iter().find_map(|format| jiff::Timestamp::strptime(format, &with_offset).ok())
}

#[cfg(test)]
mod tests {
    use hyper::header::HeaderValue;

    use super::*;

    fn answer(status: u16, retry_after: &'static str, body: &'static str) -> Answer {
        answer_to(true, status, retry_after, body)
    }

    fn answer_to(is_partial: bool, status: u16, retry_after: &'static str, body: &'static str) -> Answer {
        let headers = HeaderMap::from_iter([(RETRY_AFTER, HeaderValue::from_static(retry_after))]);
        let response = HttpResponse { status: status.try_into().expect("a status"), headers, body: Ok(body.into()) };
        Answer::of(Ok(response), &SentRecords { is_partial, partition: 4, offsets: &[7, 9] }, 0)
    }

    #[test]
    fn a_partial_answer_counts_only_if_it_names_records_of_the_request() {
        assert_eq!(answer(200, "", "\u{feff} {\"failed\": [], \"took\": 3}\r\n"), Answer::Done);
        assert_eq!(
            answer(207, "", r#"{"failed":["4:9","4:7","4:9"]}"#),
            Answer::Partial { failed: [7, 9].into(), rejected: [].into() }
        );
        assert_eq!(answer(200, "", r#"{"failed":null}"#), Answer::Done, "Go writes an empty list so");
        let bodies = r#" {} null [[]] ok {"Failed":[]} {"failed":"4:7"} {"failed":[7]} {"failed":["7"]}"#;
        for body in
            bodies.split(' ').chain([r#"{"failed":["4:8"]}"#, r#"{"failed":["3:7"]}"#, r#"{"failed":["4:+7"]}"#])
        {
            assert!(matches!(answer(200, "", body), Answer::Failed { .. }), "{body}");
        }
    }

    #[test]
    fn retry_after_has_seconds_or_a_date_and_a_limit() {
        let limit = PUSH_RETRY_AFTER_MS;
        for (text, expected) in [
            ("2", 2000),
            ("Thu, 01 Jan 1970 00:01:00 GMT", 60_000),
            ("Thursday, 01-Jan-70 00:01:00 GMT", 60_000),
            ("Thu Jan  1 00:01:00 1970", 60_000),
            ("1e99", limit),
            ("-1", 0),
            ("x", 0),
        ] {
            let reason = "the endpoint answered 429 Too Many Requests".to_owned();
            assert_eq!(answer(429, text, ""), Answer::Unavailable { reason, retry_after_ms: expected }, "{text}");
        }
    }

    /// A handler names its failures, but nobody has set `partial`. Another one has a field `failed` for its own purposes.
    #[test]
    fn records_that_are_named_as_failed_are_never_done() {
        assert_eq!(
            answer_to(false, 207, "", r#"{"failed":["4:9"]}"#),
            Answer::Partial { failed: [9].into(), rejected: [].into() }
        );
        assert!(matches!(answer_to(false, 200, "", r#"{"failed":["4:9","4:8"]}"#), Answer::Failed { .. }));
        for body in ["", "ok", r#"{"failed":0}"#, r#"{"failed":[]}"#, r#"{"failed":["mail"]}"#] {
            assert_eq!(answer_to(false, 200, "", body), Answer::Done, "{body}");
        }
    }
}
