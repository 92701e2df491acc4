//! The URL, the headers and the secret of a subscription. No error here repeats what may be secret.

use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderName, HeaderValue, Uri};

/// Length of the key in a secret that the cluster makes.
pub const SECRET_BYTES: usize = 32;
/// The prefix of a signing secret. It and the allowed key lengths follow the Standard Webhooks specification.
const SECRET_PREFIX: &str = "whsec_";
const KEY_BYTES: std::ops::RangeInclusive<usize> = 24..=64;

/// Headers that say where a request goes or where it ends, and those that describe its body or that of the answer.
const RESERVED_HEADERS: [&str; 13] = [
    "accept-encoding",
    "connection",
    "content-encoding",
    "content-length",
    "content-type",
    "expect",
    "host",
    "keep-alive",
    "proxy-connection",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];
/// What the names of the node's own headers begin with.
const RESERVED_PREFIXES: [&str; 3] = ["ce-", "highwater-", "webhook-"];

/// The key for the signatures of requests.
#[derive(Clone, PartialEq, Eq)]
pub struct SigningKey(pub Vec<u8>);

impl fmt::Debug for SigningKey {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str("(secret)")
    }
}

impl SigningKey {
    pub(super) fn parse(secret: &str) -> Result<Self, String> {
        let key = secret.strip_prefix(SECRET_PREFIX).and_then(|key| STANDARD.decode(key).ok());
        key.filter(|key| KEY_BYTES.contains(&key.len())).map(Self).ok_or_else(|| {
            let (fewest, most) = KEY_BYTES.into_inner();
            format!("secret: write {SECRET_PREFIX} and the base64 of {fewest} to {most} bytes, or `new` to get one")
        })
    }
}

pub(super) fn secret_of(key: &[u8; SECRET_BYTES]) -> String {
    format!("{SECRET_PREFIX}{}", STANDARD.encode(key))
}

pub(super) fn parse_url(setting: &str, text: &str) -> Result<Uri, String> {
    checked_url(text).map_err(|why| format!("{setting}: {why}"))
}

fn checked_url(text: &str) -> Result<Uri, &'static str> {
    const FORM: &str = "write http:// or https://, a host and a path, as in https://billing.example/orders";
    if text.contains('#') {
        return Err("a fragment is never sent: remove it, or write %23 for the #");
    }
    if text.contains(' ') {
        return Err("it has a space: remove it, or write %20");
    }
    if !text.is_ascii() {
        return Err("write the host in Punycode, and percent-encode the rest");
    }

    let url: Uri = text.parse().map_err(|_| FORM)?;
    if !matches!(url.scheme_str(), Some("http" | "https")) {
        return Err(FORM);
    }
    let authority = url.authority().ok_or(FORM)?;
    if authority.as_str().contains('@') {
        return Err("it must not have a user or a password: set headers.authorization instead");
    }
    if authority.host().is_empty() {
        return Err(FORM);
    }
    // `Uri` takes a port that is no number for a missing one.
    if authority.as_str() != authority.host() && authority.port_u16().is_none_or(|port| port == 0) {
        return Err("write a port from 1 to 65535");
    }
    Ok(url)
}

/// Returns the scheme, host and port of a URL, for logs. Its path and its query often hold a key, and a URL that is not
/// valid may hold anything.
pub fn origin_of(url: &str) -> String {
    let parts = checked_url(url.trim()).map(Uri::into_parts).unwrap_or_default();
    match parts.scheme.zip(parts.authority) {
        Some((scheme, authority)) => format!("{scheme}://{authority}"),
        None => "(invalid)".to_owned(),
    }
}

pub(super) fn parse_header(name: &str, value: &str) -> Result<(HeaderName, HeaderValue), String> {
    let Ok(header) = HeaderName::from_bytes(name.as_bytes()) else {
        return Err("headers: the name of a header has letters, digits and '-', as in headers.x-api-key".to_owned());
    };
    if RESERVED_HEADERS.contains(&name) || RESERVED_PREFIXES.iter().any(|prefix| name.starts_with(prefix)) {
        return Err(format!("headers.{name}: only the node sets this header: remove it"));
    }
    let mut value = HeaderValue::from_str(value)
        .map_err(|_| format!("headers.{name}: the value has a line break or another control character"))?;
    value.set_sensitive(true);
    Ok((header, value))
}
