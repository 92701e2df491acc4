//! S3's requests and answers in HTTP.

use std::collections::BTreeMap;
use std::io::{self, BufRead};

use super::{Call, Operation, PREFIX};

pub(super) struct Request {
    pub(super) call: Call,
    /// The method and the target, as in `GET /logs/key`.
    pub(super) line: String,
    pub(super) bucket: String,
    pub(super) query: BTreeMap<String, String>,
    /// With names in lower case.
    pub(super) headers: BTreeMap<String, String>,
    pub(super) body: Vec<u8>,
}

impl Request {
    pub(super) fn read(stream: &mut impl BufRead) -> io::Result<Self> {
        let mut lines = stream.by_ref().lines();
        let mut line = || lines.next().unwrap_or_else(|| Err(io::ErrorKind::UnexpectedEof.into()));
        let first = line()?;
        let mut headers = BTreeMap::new();
        while let Some((name, value)) = line()?.split_once(':') {
            headers.insert(name.to_ascii_lowercase(), value.trim().to_owned());
        }
        let mut body = vec![0; headers.get("content-length").map_or(0, |length| length.parse().expect("a number"))];
        stream.read_exact(&mut body)?;

        let line = first.trim_end_matches(" HTTP/1.1");
        let (method, target) = line.split_once(" /").expect("a request");
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let (bucket, key) = path.split_once('/').unwrap_or((path, ""));
        let pairs = query.split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
        let query: BTreeMap<_, _> = pairs.map(|(name, value)| (name.to_owned(), decoded(value))).collect();

        let operation = operation(method, &query, &headers);
        let key = match operation {
            Operation::List => query.get("prefix").cloned().unwrap_or_default(),
            Operation::Delete => elements(&body, "Key").swap_remove(0),
            _ => decoded(key),
        };
        let range = headers.get("range").and_then(|range| range.strip_prefix("bytes=")?.split_once('-'));
        let number = |text: &str| text.parse::<u64>().expect("a position");
        let range = range.map(|(first, last)| number(first)..number(last) + 1);
        let call = Call { operation, key: key.trim_start_matches(PREFIX).to_owned(), range, bytes: body.len() };
        Ok(Self { call, line: line.to_owned(), bucket: bucket.to_owned(), query, headers, body })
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

pub(super) struct Answer {
    pub(super) status: u16,
    /// Lines, each with its end.
    pub(super) headers: String,
    pub(super) body: Vec<u8>,
}

impl Answer {
    pub(super) fn new(status: u16, body: impl Into<Vec<u8>>) -> Self {
        Self { status, headers: "etag: \"tag\"\r\n".to_owned(), body: body.into() }
    }

    pub(super) fn xml(element: &str, content: &str) -> Self {
        Self::new(200, format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<{element}>{content}</{element}>"))
    }

    pub(super) fn error(status: u16, code: &str) -> Self {
        let region = if code == "AuthorizationHeaderMalformed" { "<Region>eu-north-1</Region>" } else { "" };
        Self {
            status,
            ..Self::xml("Error", &format!("<Code>{code}</Code><Message>As the test says.</Message>{region}"))
        }
    }

    pub(super) fn encode(&self, is_head: bool) -> Vec<u8> {
        let head = format!("HTTP/1.1 {} X\r\n{}content-length: {}\r\n\r\n", self.status, self.headers, self.body.len());
        [head.as_bytes(), if is_head { &[] } else { &self.body }].concat()
    }
}
