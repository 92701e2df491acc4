//! The query and the body of a request. Unlike axum's own extractors, these fail with an [`HttpError`] and keep to the node's
//! memory budget.

use std::fmt::Display;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::sync::Arc;

use axum::body::{Body, HttpBody};
use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::http::header::CONTENT_TYPE;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use highwater_protocol::error_code::ErrorCode;
use http_body_util::BodyExt;
use percent_encoding::percent_decode_str;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use super::Port;
use super::error::HttpError;
use crate::limits::{HTTP_JSON_BYTES, MEMORY_WAIT, READ_STALL};
use crate::server::memory::{MemoryBudget, Permit};
use crate::shell::Shell;

/// Returns a header, if it is text.
pub(super) fn header<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

/// Returns the content type in lower case and without parameters. It is empty if there is none.
pub(super) fn content_type(headers: &HeaderMap) -> String {
    let whole = header(headers, &CONTENT_TYPE).unwrap_or_default();
    whole.split(';').next().unwrap_or_default().trim().to_lowercase()
}

/// The parameters in the URL.
pub(crate) struct Query(Vec<(String, String)>);

impl Query {
    pub(super) fn of(parts: &Parts) -> Result<Self, HttpError> {
        let decode = |text: &str| match percent_decode_str(&text.replace('+', " ")).decode_utf8() {
            Ok(decoded) => Ok(decoded.into_owned()),
            Err(_) => Err(HttpError::invalid(format!("{text} in the query is not UTF-8"))),
        };
        let pairs = parts.uri.query().unwrap_or_default().split('&').filter(|pair| !pair.is_empty());
        let pairs = pairs.map(|pair| pair.split_once('=').unwrap_or((pair, "")));
        pairs.map(|(name, value)| Ok((decode(name)?, decode(value)?))).collect::<Result<_, _>>().map(Self)
    }

    /// Returns the last value of a parameter.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.all(name).last()
    }

    /// Returns all values of a parameter.
    pub(crate) fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(one, _)| one == name).map(|(_, value)| value.as_str())
    }

    /// Parses the last value of a parameter. An empty one counts as none.
    pub(crate) fn parse<T: FromStr<Err: Display>>(&self, name: &str) -> Result<Option<T>, HttpError> {
        let value = self.get(name).map(str::trim).filter(|value| !value.is_empty());
        let parse = |value: &str| value.parse().map_err(|why| HttpError::invalid(format!("{name}={value}: {why}")));
        value.map(parse).transpose()
    }

    /// Parses a number that has only the limits of its type.
    pub(crate) fn number<T: FromStr<Err: Display>>(&self, name: &str) -> Result<Option<T>, HttpError> {
        self.parse(name).map_err(|_| self.wrong(name, "a whole number from 0 to 2147483647"))
    }

    /// Parses a number that has limits.
    pub(crate) fn within<T>(&self, name: &str, limits: RangeInclusive<T>) -> Result<Option<T>, HttpError>
    where
        T: FromStr<Err: Display> + PartialOrd + Display,
    {
        match self.parse(name) {
            Ok(number) if number.as_ref().is_none_or(|number| limits.contains(number)) => Ok(number),
            _ => Err(self.wrong(name, &format!("{} to {}", limits.start(), limits.end()))),
        }
    }

    /// Returns what the word in a parameter stands for.
    pub(crate) fn choose<T: Copy>(&self, name: &str, words: &[(&str, T)]) -> Result<Option<T>, HttpError> {
        let Some(given) = self.parse::<String>(name)? else { return Ok(None) };
        match words.iter().find(|(word, _)| word.eq_ignore_ascii_case(&given)) {
            Some((_, meaning)) => Ok(Some(*meaning)),
            None => Err(self.wrong(name, &words.iter().map(|(word, _)| *word).collect::<Vec<_>>().join(" or "))),
        }
    }

    fn wrong(&self, name: &str, wanted: &str) -> HttpError {
        HttpError::invalid(format!("{name}={}: write {wanted}", self.get(name).unwrap_or_default()))
    }

    /// Rejects parameters that are in none of these lists. Otherwise a misspelt filter would match all records.
    pub(crate) fn allow(&self, lists: &[&[&str]]) -> Result<(), HttpError> {
        let known = lists.concat();
        let Some((name, _)) = self.0.iter().find(|(name, _)| !known.contains(&name.as_str())) else { return Ok(()) };
        let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
        Err(HttpError::invalid(format!("unknown parameter {name}: this request has {known}")))
    }
}

impl FromRequestParts<Port> for Query {
    type Rejection = HttpError;

    async fn from_request_parts(parts: &mut Parts, _: &Port) -> Result<Self, HttpError> {
        Self::of(parts)
    }
}

/// Reads a body piece by piece. What it has read counts towards `queued.max.request.bytes` until it is dropped.
pub(super) struct BodyReader {
    body: Body,
    limit: usize,
    read: usize,
    budget: Arc<MemoryBudget>,
    memory: Option<Permit>,
}

impl BodyReader {
    pub(super) fn new(shell: &Shell, body: Body, limit: usize) -> Self {
        Self { body, limit, read: 0, budget: Arc::clone(&shell.memory), memory: None }
    }

    /// Returns the next piece, or nothing at the end.
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>, HttpError> {
        self.check_size(usize::try_from(self.body.size_hint().lower()).unwrap_or(usize::MAX))?;
        let stalled = |_| HttpError::invalid(format!("the body stopped arriving for {} s", READ_STALL.as_secs()));
        let Some(frame) = timeout(READ_STALL, self.body.frame()).await.map_err(stalled)? else { return Ok(None) };
        let frame = frame.map_err(|error| HttpError::invalid(format!("cannot read the body: {error}")))?;
        let piece = frame.into_data().unwrap_or_default();
        self.check_size(piece.len())?;
        self.read += piece.len();
        if !self.memory.as_ref().is_some_and(|held| held.covers(self.read)) {
            let missing = self.read.min(self.budget.total_bytes()) - self.memory.as_ref().map_or(0, Permit::bytes);
            let more = timeout(MEMORY_WAIT, self.budget.take(missing)).await.ok().flatten();
            let more = more.ok_or_else(|| HttpError::busy("queued.max.request.bytes is used up: try again"))?;
            self.memory = Some(match self.memory.take() {
                Some(held) => held.merge(more),
                None => more,
            });
        }
        Ok(Some(piece))
    }

    /// Returns all that is left.
    pub(super) async fn rest(&mut self) -> Result<Vec<u8>, HttpError> {
        let mut all = Vec::new();
        while let Some(piece) = self.next().await? {
            all.extend_from_slice(&piece);
        }
        Ok(all)
    }

    fn check_size(&self, more: usize) -> Result<(), HttpError> {
        if self.read.saturating_add(more) <= self.limit {
            return Ok(());
        }
        Err(HttpError::new(ErrorCode::MessageTooLarge, format!("the body exceeds the limit of {} bytes", self.limit)))
    }
}

/// Returns JSON as text, without a byte order mark.
pub(super) fn json_text(bytes: &[u8]) -> Result<&str, HttpError> {
    if matches!(bytes, [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [0, _, ..] | [_, 0, ..]) {
        return Err(HttpError::invalid("the body is UTF-16: send JSON as UTF-8"));
    }
    let text = str::from_utf8(bytes).map_err(|why| HttpError::invalid(format!("the body is not UTF-8: {why}")))?;
    Ok(text.trim_start_matches('\u{feff}'))
}

/// A body in JSON, of a request or of a response.
pub(crate) struct Json<T>(pub(crate) T);

impl<T: DeserializeOwned> FromRequest<Port> for Json<T> {
    type Rejection = HttpError;

    async fn from_request(request: Request, port: &Port) -> Result<Self, HttpError> {
        let bytes = BodyReader::new(port.shell()?, request.into_body(), HTTP_JSON_BYTES).rest().await?;
        let parsed = serde_json::from_str(json_text(&bytes)?);
        parsed.map(Self).map_err(|why| HttpError::invalid(format!("the JSON of the body is wrong: {why}")))
    }
}

impl<T: Serialize> IntoResponse for Json<T> {
    fn into_response(self) -> Response {
        let mut body = serde_json::to_vec(&self.0).expect("responses have only text as keys");
        body.push(b'\n');
        ([(CONTENT_TYPE, "application/json")], body).into_response()
    }
}
