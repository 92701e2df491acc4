//! Finds the failure in an answer of Azure, and says in plain words what it means.

use bytes::Bytes;
use hyper::{Request, Response};

use crate::failure::FailureKind::{Damaged, Denied, Exists, Failed, NotFound};
use crate::failure::{Failure, FailureKind, element, quoted};
use crate::objects::COPY_PENDING;
use crate::transport::Dialect;

/// Interprets the HTTP responses of Azure Blob Storage and of Entra ID.
pub(super) struct AzureDialect;

impl Dialect for AzureDialect {
    fn is_for_bucket(&self, request: &Request<Bytes>) -> bool {
        request.headers().contains_key("x-ms-version")
    }

    fn failure_of_bucket(&self, request: &Request<Bytes>, answer: &Response<Bytes>) -> Option<Failure> {
        let status = answer.status();
        let header = |name: &str| answer.headers().get(name).and_then(|value| value.to_str().ok());
        if status.is_success() {
            let is_pending =
                request.headers().contains_key("x-ms-copy-source") && header("x-ms-copy-status") == Some("pending");
            let text = "the copy is not complete yet".to_owned();
            return is_pending.then(|| Failure {
                kind: Failed,
                text,
                code: COPY_PENDING.to_owned(),
                status: Some(status),
            });
        }

        let body = String::from_utf8_lossy(answer.body());
        let code = quoted(header("x-ms-error-code").unwrap_or(element(&body, "Code")));
        // The further lines have an id of the request, and may repeat its signature.
        let message = quoted(element(&body, "Message").lines().next().unwrap_or_default().trim_end_matches('.'));
        let server = request.uri().authority().map_or("", |server| server.as_str());
        let (kind, text) = meaning(server, status.as_u16(), &code, &message);
        Some(Failure { kind, text, code, status: Some(status) })
    }

    fn failure_of_credentials(&self, server: &str, answer: &Response<Bytes>) -> Option<Failure> {
        let status = answer.status();
        if status.is_success() {
            return None;
        }

        // Only its number for the error is repeated, because its words might have a token.
        let body = String::from_utf8_lossy(answer.body());
        let number =
            body.split_once("AADSTS").and_then(|(_, rest)| rest.split(|digit: char| !digit.is_ascii_digit()).next());
        let code = number.map(|number| format!(" AADSTS{number:.10}")).unwrap_or_default();
        let text = format!(
            "{server} gives the node no token: it answered {status}{code}; check the federated credential of its identity"
        );
        let kind = if status.is_client_error() && !matches!(status.as_u16(), 408 | 429) { Denied } else { Failed };
        Some(Failure { kind, text, code: String::new(), status: Some(status) })
    }

    fn ca_variable(&self) -> &'static str {
        "SSL_CERT_FILE"
    }
}

fn meaning(server: &str, status: u16, code: &str, message: &str) -> (FailureKind, String) {
    let said = if message.is_empty() { format!("{status} {code}") } else { format!("{code}: {message}") };
    match (code, status) {
        ("BlobNotFound", _) | ("CannotVerifyCopySource", 404) => (NotFound, "there is no such object".to_owned()),
        ("BlobAlreadyExists", _) => (Exists, "it exists already".to_owned()),
        ("ContainerNotFound", _) => {
            (Failed, format!("{server} has no such container: create it, or correct remote.bucket"))
        }
        ("InvalidRange", _) | (_, 416) => (Damaged, "it is shorter than it should be".to_owned()),
        ("BlobArchived" | "BlobBeingRehydrated", _) => {
            (Denied, "it is in the archive tier: rehydrate it, and remove the lifecycle rule that moved it".to_owned())
        }
        ("BlobImmutableDueToPolicy" | "BlobImmutableDueToLegalHold", _) => {
            (Denied, "the container is immutable: use one with immutability for versions, or without".to_owned())
        }
        ("AuthorizationPermissionMismatch", _) => (
            Denied,
            format!(
                "{server} answered {said}; a SAS token needs the permissions racwdl, and an identity the role Storage Blob Data Contributor"
            ),
        ),
        (_, 401 | 403) | ("InvalidAuthenticationInfo", _) => (
            Denied,
            format!(
                "{server} answered {said}; check the key or the expiry of the SAS token, the account's firewall, and this host's clock"
            ),
        ),
        ("", 300..=499) => {
            (Failed, format!("{server} answered {status}; check that remote.endpoint is the URL of a storage account"))
        }
        _ => (Failed, format!("{server} answered {said}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failure(status: u16, name: &str, value: &str) -> Option<Failure> {
        let request = Request::put("https://shop.example/logs/a?sig=hush").header("x-ms-copy-source", "b");
        let answer = Response::builder().status(status).header(name, value).body(Bytes::new());
        AzureDialect.failure_of_bucket(&request.body(Bytes::new()).expect("a request"), &answer.expect("an answer"))
    }

    #[test]
    fn only_a_missing_blob_is_not_found() {
        for (status, code, kind) in [
            (404, "BlobNotFound", NotFound),
            (404, "CannotVerifyCopySource", NotFound),
            (404, "ContainerNotFound", Failed),
            (404, "", Failed),
            (416, "InvalidRange", Damaged),
            (403, "AuthenticationFailed", Denied),
            (503, "ServerBusy", Failed),
        ] {
            let failure = failure(status, "x-ms-error-code", code).expect(code);
            assert!(failure.kind == kind && !failure.text.contains("hush"), "{code}: {failure:?}");
        }
    }

    #[test]
    fn a_copy_that_has_only_begun_is_no_success() {
        assert!(failure(202, "x-ms-copy-status", "success").is_none());
        assert_eq!(failure(202, "x-ms-copy-status", "pending").expect("a failure").code, COPY_PENDING);
    }
}
