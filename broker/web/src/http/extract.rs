//! The query and the body of a request. Unlike axum's own extractors, these fail with an [`HttpError`].

use std::error::Error;
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::str::FromStr;

use axum::body::Body;
use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::http::header::CONTENT_TYPE;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use highwater_common::json::serialize_sorted;
use highwater_protocol::error_code::ErrorCode;
use http_body_util::BodyExt;
use percent_encoding::percent_decode_str;
use serde::de::DeserializeOwned;
use serde::{Serialize, Serializer};

use super::Port;
use super::body::too_large;
use super::error::HttpError;
use super::limits::{HTTP_JSON_BYTES, HTTP_JSON_ITEMS, HTTP_PARAMETERS};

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
        Self::decode(parts.uri.query().unwrap_or_default())
    }

    pub(super) fn decode(query: &str) -> Result<Self, HttpError> {
        let pairs = query.split('&').filter(|pair| !pair.is_empty());
        if pairs.clone().count() > HTTP_PARAMETERS {
            return Err(HttpError::invalid(format!("the query has more than {HTTP_PARAMETERS} parameters")));
        }

        let mut parameters = Vec::new();
        for pair in pairs {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            parameters.push((Self::decode_part(name)?, Self::decode_part(value)?));
        }
        Ok(Self(parameters))
    }

    /// Decodes the name or the value of a parameter.
    fn decode_part(text: &str) -> Result<String, HttpError> {
        match percent_decode_str(&text.replace('+', " ")).decode_utf8() {
            Ok(decoded) => Ok(decoded.into_owned()),
            Err(_) => Err(HttpError::invalid(format!("{text} in the query is not UTF-8"))),
        }
    }

    /// Returns the last value of a parameter.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.all(name).last()
    }

    /// Returns all values of a parameter.
    pub(crate) fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// Parses the last value of a parameter. An empty one counts as none.
    pub(crate) fn parse<T: FromStr<Err: Display>>(&self, name: &str) -> Result<Option<T>, HttpError> {
        let value = self.get(name).unwrap_or_default().trim();
        if value.is_empty() {
            return Ok(None);
        }
        value.parse().map(Some).map_err(|why| HttpError::invalid(format!("{name}={value}: {why}")))
    }

    /// Parses a numeric query parameter that has no limits but those of its type.
    pub(crate) fn number<T: FromStr<Err: Display>>(&self, name: &str) -> Result<Option<T>, HttpError> {
        self.parse(name).map_err(|_| self.wrong(name, "a whole number from 0 to 2147483647"))
    }

    /// Parses a numeric query parameter that has to be within `limits`.
    pub(crate) fn within<T>(&self, name: &str, limits: RangeInclusive<T>) -> Result<Option<T>, HttpError>
    where
        T: FromStr<Err: Display> + PartialOrd + Display,
    {
        match self.parse(name) {
            Ok(number) if number.as_ref().is_none_or(|number| limits.contains(number)) => Ok(number),
            _ => Err(self.wrong(name, &format!("{} to {}", limits.start(), limits.end()))),
        }
    }

    /// Looks up a query parameter's value among `words`, ignoring case, and returns the value paired with it. Fails for
    /// any other word.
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

/// Returns the next piece of a body, or nothing at its end.
pub(super) async fn next_piece(body: &mut Body) -> Result<Option<Bytes>, HttpError> {
    let Some(frame) = body.frame().await else { return Ok(None) };
    let frame = frame.map_err(|error| {
        let mut causes = std::iter::successors(error.source(), |cause| (*cause).source());
        let ours = causes.find_map(|cause| cause.downcast_ref::<HttpError>()).cloned();
        ours.unwrap_or_else(|| HttpError::invalid(format!("cannot read the body: {error}")))
    })?;
    Ok(Some(frame.into_data().unwrap_or_default()))
}

/// Returns a whole body of at most `limit` bytes.
pub(super) async fn whole_body(mut body: Body, limit: usize) -> Result<Bytes, HttpError> {
    let mut all = Vec::new();
    while let Some(piece) = next_piece(&mut body).await? {
        if all.len() + piece.len() > limit {
            return Err(too_large(limit));
        }
        // This takes over the memory of a decompressed body.
        if all.is_empty() { all = piece.into() } else { all.extend_from_slice(&piece) }
    }
    Ok(all.into())
}

/// The charset that `Content-Type` names, if it is not UTF-8.
pub(super) struct Charset(Option<String>);

impl Charset {
    pub(super) fn of(headers: &HeaderMap) -> Self {
        let whole = header(headers, &CONTENT_TYPE).unwrap_or_default().to_lowercase();
        let mut parameters = whole.split(';').filter_map(|parameter| parameter.split_once('='));
        let named = parameters.find(|(name, _)| name.trim() == "charset");
        let named = named.map(|(_, value)| value.trim().trim_matches(['"', '\'']));
        Self(named.filter(|name| !["", "utf-8", "utf8", "utf-8-sig"].contains(name)).map(str::to_owned))
    }

    /// Returns JSON as text, without a byte order mark. Some libraries name ISO-8859-1 for every body, which is harmless for ASCII.
    pub(super) fn json_text<'a>(&self, bytes: &'a [u8]) -> Result<&'a str, HttpError> {
        match (bytes, &self.0) {
            ([0x1f, 0x8b, ..], _) => Err(HttpError::invalid("the body is gzip: set Content-Encoding: gzip")),
            ([0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [0, _, ..] | [_, 0, ..], _) => {
                Err(HttpError::invalid("the body is UTF-16 or UTF-32: send JSON as UTF-8"))
            }
            (_, Some(name)) if !bytes.is_ascii() => Err(HttpError::unsupported(format!(
                "Content-Type has charset={name}: send JSON as UTF-8, with charset=utf-8"
            ))),
            _ => match str::from_utf8(bytes) {
                Ok(text) => Ok(text.trim_start_matches('\u{feff}')),
                Err(why) => Err(HttpError::invalid(format!("the body is not UTF-8: {why}"))),
            },
        }
    }
}

/// A body in JSON, of a request or of a response.
pub(crate) struct Json<T>(pub(crate) T);

impl<T: DeserializeOwned> FromRequest<Port> for Json<T> {
    type Rejection = HttpError;

    async fn from_request(request: Request, _: &Port) -> Result<Self, HttpError> {
        let charset = Charset::of(request.headers());
        let bytes = whole_body(request.into_body(), HTTP_JSON_BYTES).await?;
        // Each item needs many times its size once it is parsed.
        if memchr::memchr3_iter(b',', b'[', b'{', &bytes).count() > HTTP_JSON_ITEMS {
            let message = format!("the body has more than {HTTP_JSON_ITEMS} commas and opening brackets");
            return Err(HttpError::new(ErrorCode::MessageTooLarge, message));
        }
        let parsed = serde_json::from_str(charset.json_text(&bytes)?);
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

/// The body of a response whose keys are written in alphabetical order.
pub(crate) struct Sorted<T>(pub(crate) T);

impl<T: Serialize> Serialize for Sorted<T> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        serialize_sorted(&self.0, to)
    }
}
