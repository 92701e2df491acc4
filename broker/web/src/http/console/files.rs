//! The files of the console. They are embedded compressed, and need no login, because the login form is one of them.

use std::io::Read;

use axum::Router;
use axum::http::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_SECURITY_POLICY, CONTENT_TYPE, ETAG, IF_NONE_MATCH,
    REFERRER_POLICY, VARY,
};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use flate2::read::GzDecoder;

use crate::http::Port;
use crate::http::extract::header;

/// The console's Content Security Policy: pages load only what this node serves, and no script can turn text into HTML.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
                      base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; \
                      trusted-types 'none'";

/// The console's embedded files, each with its path, content type and gzipped bytes.
const FILES: [(&str, &str, &[u8]); 4] = [
    ("/console/", "text/html; charset=utf-8", include_bytes!("../../../console/dist/index.html.gz")),
    ("/console/console.js", "text/javascript; charset=utf-8", include_bytes!("../../../console/dist/console.js.gz")),
    ("/console/console.css", "text/css; charset=utf-8", include_bytes!("../../../console/dist/console.css.gz")),
    ("/console/icon.svg", "image/svg+xml", include_bytes!("../../../console/dist/icon.svg.gz")),
];

pub(super) fn router() -> Router<Port> {
    FILES.into_iter().fold(Router::new(), |router, (path, kind, gzip)| {
        router.route(path, get(async move |request: HeaderMap| respond(&request, kind, gzip)))
    })
}

fn respond(request: &HeaderMap, kind: &'static str, gzip: &'static [u8]) -> Response {
    // A gzip file ends with the checksum and the length of its contents.
    let tag = format!("W/\"{:016x}\"", u64::from_le_bytes(*gzip.last_chunk().expect("gzip has a trailer")));
    let headers = [
        (CONTENT_TYPE, kind),
        (CONTENT_SECURITY_POLICY, POLICY),
        (REFERRER_POLICY, "same-origin"),
        // The browser asks each time, so that it never mixes the files of two releases.
        (CACHE_CONTROL, "no-cache"),
        (ETAG, &tag),
        (VARY, "Accept-Encoding"),
    ];
    let names = |name, wanted: &str| header(request, &name).is_some_and(|list| list.contains(wanted));
    if names(IF_NONE_MATCH, &tag) {
        return (StatusCode::NOT_MODIFIED, headers).into_response();
    }
    if names(ACCEPT_ENCODING, "gzip") {
        return (headers, [(CONTENT_ENCODING, "gzip")], gzip).into_response();
    }
    let mut plain = Vec::new();
    GzDecoder::new(gzip).read_to_end(&mut plain).expect("the build wrote valid gzip");
    (headers, plain).into_response()
}
