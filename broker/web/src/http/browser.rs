//! Keeps the pages of other sites out. A browser sends their requests to any address, also to loopback, and with our cookie.

use axum::extract::{Request, State};
use axum::http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_MAX_AGE,
    CACHE_CONTROL, CONTENT_LENGTH, HOST, ORIGIN, TRANSFER_ENCODING, USER_AGENT, VARY, WWW_AUTHENTICATE,
    X_CONTENT_TYPE_OPTIONS,
};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use highwater_services::config::Config;

use super::Port;
use super::error::HttpError;
use super::extract::{content_type, header};

/// The content types that a page may send to another site without a CORS preflight request.
const SIMPLE_TYPES: [&str; 4] = ["", "text/plain", "application/x-www-form-urlencoded", "multipart/form-data"];

/// Rejects a request that a page of another site has sent, or may have sent.
pub(super) fn check(config: &Config, request: &Parts) -> Result<(), HttpError> {
    let headers = &request.headers;
    let host = header(headers, &HOST).unwrap_or_default();
    // A site can point its own name at this node. That gives it no login.
    if !config.identifies_clients() && !config.is_own_host(host) {
        return Err(HttpError::forbidden(format!(
            "this node does not know {host:?} as its name: use its IP address, or add the name to http.hosts \
             (HIGHWATER_HTTP__HOSTS)"
        )));
    }
    if let Some(origin) = headers.get(ORIGIN).map(|origin| String::from_utf8_lossy(origin.as_bytes())) {
        let is_own = origin.split_once("://").is_some_and(|(_, rest)| rest.eq_ignore_ascii_case(host));
        if !is_own && !config.http_access.allows_origin(&origin) {
            return Err(HttpError::forbidden(format!(
                "pages of {origin} may not use this node: add that to http.cors.origins (HIGHWATER_HTTP__CORS_ORIGINS)"
            )));
        }
    }
    let kind = content_type(headers);
    if !request.method.is_safe() && has_body(headers) && SIMPLE_TYPES.contains(&kind.as_str()) {
        return Err(HttpError::unsupported(format!(
            "the content type {kind:?} is rejected, because any web page can send it: set Content-Type, as in \
             curl -H 'Content-Type: application/json'"
        )));
    }
    Ok(())
}

fn has_body(headers: &HeaderMap) -> bool {
    headers.contains_key(TRANSFER_ENCODING) || headers.get(CONTENT_LENGTH).is_some_and(|length| length != "0")
}

/// Answers CORS preflight requests, and adds the headers for browsers to all other responses. No other origin may read
/// the response to a request that has the session cookie.
pub(super) async fn add_headers(State(port): State<Port>, request: Request, next: Next) -> Response {
    let origin = match request.headers().get(ORIGIN) {
        Some(origin) if origin.to_str().is_ok_and(|text| port.access.allows_origin(text)) => Some(origin.clone()),
        _ => None,
    };
    let is_browser = is_browser(request.headers());
    let mut response = if request.method() == Method::OPTIONS && origin.is_some() {
        let allowed = [
            (ACCESS_CONTROL_ALLOW_METHODS, "GET, POST"),
            (ACCESS_CONTROL_ALLOW_HEADERS, "Authorization, Content-Encoding, Content-Type, Last-Event-ID"),
            (ACCESS_CONTROL_MAX_AGE, "600"),
        ];
        (StatusCode::NO_CONTENT, allowed).into_response()
    } else {
        next.run(request).await
    };
    add_challenge(&mut response, is_browser);
    let headers = response.headers_mut();
    headers.extend(origin.map(|origin| (ACCESS_CONTROL_ALLOW_ORIGIN, origin)));
    headers.append(VARY, HeaderValue::from_static("Origin"));
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

pub(super) fn is_browser(headers: &HeaderMap) -> bool {
    header(headers, &USER_AGENT).is_some_and(|agent| agent.starts_with("Mozilla/"))
}

/// Adds a `WWW-Authenticate` header to a response with status 401.
pub(super) fn add_challenge(response: &mut Response, is_browser: bool) {
    if response.status() == StatusCode::UNAUTHORIZED {
        // For `Basic`, a browser would open a dialog of its own, and then send the password for other sites, too.
        let challenge = if is_browser { "Bearer" } else { r#"Basic realm="highwater", charset="UTF-8""# };
        response.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static(challenge));
    }
}
