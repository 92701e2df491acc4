//! Finds the failure in an answer of an S3 server, and says in plain words what it means.

use bytes::Bytes;
use hyper::header::IF_NONE_MATCH;
use hyper::{Method, Request, Response, StatusCode};

use super::user::Words;
use crate::failure::FailureKind::{Damaged, Denied, Exists, Failed, NotFound};
use crate::failure::{Failure, FailureKind, element, quoted};
use crate::transport::Dialect;
use crate::url::NAME_IN_ENDPOINT;

/// Interprets the HTTP responses of S3 and of AWS's credential services.
pub(super) struct S3Dialect {
    /// The region for which requests are signed.
    pub(super) region: String,
    pub(super) words: &'static Words,
}

impl Dialect for S3Dialect {
    fn is_for_bucket(&self, request: &Request<Bytes>) -> bool {
        // Requests for credentials have no signature.
        request.headers().contains_key("x-amz-content-sha256")
    }

    fn failure_of_bucket(&self, request: &Request<Bytes>, answer: &Response<Bytes>) -> Option<Failure> {
        Failure::in_answer(request, answer, &self.region, self.words)
    }

    fn failure_of_credentials(&self, server: &str, answer: &Response<Bytes>) -> Option<Failure> {
        Failure::of_credentials(server, answer, self.words)
    }

    fn ca_variable(&self) -> &'static str {
        "AWS_CA_BUNDLE"
    }
}

impl Failure {
    /// Returns the failure in an answer of the bucket, if it has one. `region` is the one that the request named.
    fn in_answer(request: &Request<Bytes>, answer: &Response<Bytes>, region: &str, words: &Words) -> Option<Self> {
        let status = answer.status();
        if status.is_success() && request.method() == Method::GET {
            // `object_store` would take such a page for the whole listing.
            if is_listing(request) && is_cut_short(answer.body()) {
                let why = "the server cuts listings short, because it lacks ListObjectsV2: upgrade it";
                return Some(Self { status: Some(status), ..Self::unanswered(why.to_owned()) });
            }
            return None;
        }

        // A copy, a completion and a deletion may fail after their status was sent. A missing object counts as deleted.
        let body = String::from_utf8_lossy(answer.body());
        let mut errors = body.split("<Error").skip(1).filter(|error| error.starts_with(['>', ' ']));
        let is_deletion = status.is_success() && body.contains("<DeleteResult");
        let error = errors.find(|error| !is_deletion || element(error, "Code") != "NoSuchKey");
        if status.is_success() && error.is_none() {
            return None;
        }

        let error = error.unwrap_or_default();
        let header = answer.headers().get("x-amz-bucket-region").and_then(|value| value.to_str().ok());
        let its_region = quoted(header.unwrap_or(element(error, "Region")));
        let code = quoted(element(error, "Code"));
        let is_misdirected = status.is_redirection() || status == StatusCode::BAD_REQUEST;
        let (kind, text) = if is_misdirected && !its_region.is_empty() && its_region != region {
            let advice = format!("set {}={its_region}", words.region);
            (Failed, format!("the bucket is in the region {its_region}, not in {region}: {advice}"))
        } else {
            meaning(request, status, &code, &message(request, error), words)
        };
        Some(Self { kind, text, status: Some(status), code })
    }

    /// Returns the failure in a response of a credentials service, without the server's message, which might repeat a
    /// token.
    fn of_credentials(server: &str, answer: &Response<Bytes>, words: &Words) -> Option<Self> {
        let status = answer.status();
        if status.is_success() {
            return None;
        }

        let code = quoted(element(&String::from_utf8_lossy(answer.body()), "Code"));
        let text = format!("{server} gives {} no credentials: it answered {status} {code}", words.user);
        let is_busy =
            matches!(status.as_u16(), 408 | 429) || ["Throttling", "IDPCommunicationError"].contains(&code.as_str());
        let kind = if status.is_client_error() && !is_busy { Denied } else { Failed };
        Some(Self { kind, text: text.trim_end().to_owned(), status: Some(status), code: String::new() })
    }
}

fn meaning(
    request: &Request<Bytes>,
    status: StatusCode,
    code: &str,
    message: &str,
    words: &Words,
) -> (FailureKind, String) {
    let Words { bucket, region, endpoint, .. } = words;
    let server = request.uri().authority().map_or("", |server| server.as_str());
    let said = match (code, message) {
        ("", "") => status.to_string(),
        (text, "") | ("", text) => text.to_owned(),
        _ => format!("{code}: {message}"),
    };

    match (code, status.as_u16()) {
        ("NoSuchKey", _) if is_listing(request) => {
            (Failed, format!("{endpoint} has the bucket's name in it: leave that out, or write {NAME_IN_ENDPOINT}"))
        }
        ("NoSuchKey", _) => (NotFound, "there is no such object".to_owned()),
        // The answer to HEAD has no body, and so no code.
        ("", 404) if request.method() == Method::HEAD => (NotFound, "there is no such object".to_owned()),
        (_, 409 | 412) if request.headers().contains_key(IF_NONE_MATCH) => (Exists, "it exists already".to_owned()),
        ("NoSuchBucket", _) => (Failed, format!("{server} has no such bucket: create it, or correct {bucket}")),
        ("InvalidRange", _) | (_, 416) => (Damaged, "it is shorter than it should be".to_owned()),
        ("InvalidAccessKeyId", _) => {
            (Denied, format!("{server} does not know the access key: check AWS_ACCESS_KEY_ID"))
        }
        ("SignatureDoesNotMatch", _) => (Denied, "the secret key is wrong: check AWS_SECRET_ACCESS_KEY".to_owned()),
        ("ExpiredToken" | "InvalidToken" | "InvalidTokenId" | "TokenRefreshRequired", _) => {
            (Denied, "the session token is wrong or has expired: check AWS_SESSION_TOKEN".to_owned())
        }
        ("RequestTimeTooSkewed", _) => {
            (Failed, format!("the clocks of this host and of {server} differ: set them right"))
        }
        ("InvalidObjectState", _) => (
            Denied,
            "it is in an archive storage class: restore it there, and remove the lifecycle rule that moved it"
                .to_owned(),
        ),
        ("AuthorizationHeaderMalformed" | "InvalidRegion" | "PermanentRedirect", _) | (_, 300..=399) => {
            (Failed, format!("{server} answered {said}; check {region} and {endpoint}"))
        }
        ("AccessDenied", _) | (_, 401 | 403) => (
            Denied,
            format!(
                "{server} answered {said}; check the keys, and that they have the permission {}",
                needed_right(request)
            ),
        ),
        ("", 400..=499) => (Failed, format!("{server} answered {said}; check that {endpoint} is an S3 server")),
        _ => (Failed, format!("{server} answered {said}")),
    }
}

fn is_listing(request: &Request<Bytes>) -> bool {
    request.uri().query().is_some_and(|query| query.contains("list-type"))
}

/// Whether a page of a listing is marked as truncated, but has no continuation token.
fn is_cut_short(page: &[u8]) -> bool {
    let page = String::from_utf8_lossy(page);
    element(&page, "IsTruncated") == "true" && element(&page, "NextContinuationToken").is_empty()
}

fn needed_right(request: &Request<Bytes>) -> &'static str {
    let query = request.uri().query().unwrap_or_default();
    match *request.method() {
        Method::GET if is_listing(request) => "s3:ListBucket",
        Method::GET | Method::HEAD => "s3:GetObject",
        Method::DELETE if query.contains("uploadId") => "s3:AbortMultipartUpload",
        Method::DELETE => "s3:DeleteObject",
        Method::POST if query == "delete" => "s3:DeleteObject",
        _ => "s3:PutObject",
    }
}

/// Returns the server's message from the XML error response `error`, with the session token hidden.
fn message(request: &Request<Bytes>, error: &str) -> String {
    let message = element(error, "Message").trim_end_matches('.');
    let message = message.replace("&#39;", "'").replace("&apos;", "'").replace("&quot;", "\"").replace("&#34;", "\"");
    match request.headers().get("x-amz-security-token").and_then(|token| token.to_str().ok()) {
        Some(token) => quoted(&message.replace(token, "(hidden)")),
        None => quoted(&message),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::s3::User;

    fn listing(status: u16, body: &'static str) -> Option<String> {
        let request = Request::get("http://s3/logs?list-type=2").body(Bytes::new()).expect("a request");
        let answer = Response::builder().status(status).body(Bytes::from(body)).expect("an answer");
        Failure::in_answer(&request, &answer, "us-east-1", User::Node.words()).map(|failure| failure.to_string())
    }

    #[test]
    fn a_listing_that_cannot_be_continued_fails() {
        assert_eq!(listing(200, "<IsTruncated>false</IsTruncated>"), None);
        assert_eq!(
            listing(200, "<IsTruncated>true</IsTruncated><NextContinuationToken>a</NextContinuationToken>"),
            None
        );
        assert!(listing(200, "<IsTruncated>true</IsTruncated>").is_some_and(|why| why.contains("ListObjectsV2")));
        assert!(
            listing(404, "<Error><Code>NoSuchKey</Code></Error>").is_some_and(|why| why.contains("remote.endpoint"))
        );
    }

    #[test]
    fn answers_without_a_body_or_to_a_condition_have_their_meaning() {
        let kind = |request: hyper::http::request::Builder, status: u16| {
            let request = request.body(Bytes::new()).expect("a request");
            let answer = Response::builder().status(status).body(Bytes::new()).expect("an answer");
            Failure::in_answer(&request, &answer, "us-east-1", User::Command.words()).expect("a failure").kind
        };
        let create = || Request::put("http://s3/logs/a").header(IF_NONE_MATCH, "*");
        assert_eq!([kind(create(), 412), kind(create(), 409), kind(create(), 500)], [Exists, Exists, Failed]);
        assert_eq!(kind(Request::put("http://s3/logs/a"), 409), Failed);
        assert_eq!(kind(Request::head("http://s3/logs/a"), 404), NotFound);
        assert_eq!(kind(Request::get("http://s3/logs/a"), 404), Failed);
    }
}
