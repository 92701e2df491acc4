//! S3's requests and answers in HTTP.

use std::collections::BTreeMap;

use super::{Call, Operation, PREFIX};
use crate::http_server::{Request, Response};

pub(super) struct S3Request {
    pub(super) http: Request,
    pub(super) call: Call,
    pub(super) bucket: String,
    pub(super) query: BTreeMap<String, String>,
}

impl S3Request {
    pub(super) fn new(http: Request) -> Self {
        let target = http.target().strip_prefix('/').expect("a path");
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let (bucket, key) = path.split_once('/').unwrap_or((path, ""));
        let pairs = query.split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
        let query: BTreeMap<_, _> = pairs.map(|(name, value)| (name.to_owned(), decoded(value))).collect();

        let operation = operation(http.method(), &query, &http.headers);
        let key = match operation {
            Operation::List => query.get("prefix").cloned().unwrap_or_default(),
            Operation::Delete => elements(&http.body, "Key").swap_remove(0),
            _ => decoded(key),
        };
        let range = http.headers.get("range").and_then(|range| range.strip_prefix("bytes=")?.split_once('-'));
        let number = |text: &str| text.parse::<u64>().expect("a position");
        let range = range.map(|(first, last)| number(first)..number(last) + 1);
        let call = Call {
            operation,
            key: key.trim_start_matches(PREFIX).to_owned(),
            range,
            has_delimiter: query.contains_key("delimiter"),
            bytes: http.body.len(),
        };
        let bucket = bucket.to_owned();
        Self { http, call, bucket, query }
    }

    /// Returns the bytes of a response to this request.
    pub(super) fn encode(&self, response: &Response) -> Vec<u8> {
        if self.call.operation == Operation::Head { response.encode_head() } else { response.encode() }
    }
}

fn operation(method: &str, query: &BTreeMap<String, String>, headers: &BTreeMap<String, String>) -> Operation {
    match (method, query.contains_key("uploadId")) {
        ("GET", _) if query.contains_key("list-type") => Operation::List,
        ("GET", _) => Operation::Get,
        ("HEAD", _) => Operation::Head,
        ("PUT", true) => Operation::Part,
        ("PUT", _) if headers.contains_key("x-amz-copy-source") => Operation::Copy,
        ("PUT", _) => Operation::Put,
        ("POST", true) => Operation::Complete,
        ("POST", _) if query.contains_key("uploads") => Operation::Begin,
        ("POST", _) => Operation::Delete,
        ("DELETE", true) => Operation::Abort,
        ("DELETE", _) => Operation::DeleteOne,
        _ => panic!("S3 has no method {method}"),
    }
}

/// Our keys have no other characters that URLs escape.
fn decoded(text: &str) -> String {
    text.replace("%2F", "/")
}

/// Returns the texts of all XML elements with this name.
pub(super) fn elements(xml: &[u8], name: &str) -> Vec<String> {
    let text = |rest: &str| rest.split('<').next().expect("a first part").to_owned();
    String::from_utf8_lossy(xml).split(&format!("<{name}>")).skip(1).map(text).collect()
}

pub(super) fn response(status: u16, body: impl Into<Vec<u8>>) -> Response {
    Response::new(status, body).with_header("etag: \"tag\"")
}

pub(super) fn xml(element: &str, content: &str) -> Response {
    response(200, format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<{element}>{content}</{element}>"))
}

pub(super) fn error(status: u16, code: &str) -> Response {
    let region = if code == "AuthorizationHeaderMalformed" { "<Region>eu-north-1</Region>" } else { "" };
    let mut response = xml("Error", &format!("<Code>{code}</Code><Message>As the test says.</Message>{region}"));
    response.status = status;
    response
}
