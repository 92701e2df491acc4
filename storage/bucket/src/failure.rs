//! Why a request to a bucket has failed.

use std::error::Error;

use hyper::StatusCode;

use self::FailureKind::{Failed, NotFound};

/// The largest number of characters of a server's error message that our error quotes.
const QUOTED_CHARS: usize = 300;

/// Why a request has failed. It travels through `object_store` as the source of its error.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{text}")]
pub struct Failure {
    pub kind: FailureKind,
    /// The cause of the failure. The caller adds what it was doing.
    pub text: String,
    /// The server's error code, or empty.
    pub code: String,
    /// The HTTP status; `None` if there was no response.
    pub(crate) status: Option<StatusCode>,
}

/// What the caller can do about a failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FailureKind {
    /// The object is missing.
    NotFound,
    /// The object that should be created exists, or another request is writing it.
    Exists,
    /// The object is shorter than it should be.
    Damaged,
    /// The credentials are wrong, or lack a permission.
    Denied,
    /// Anything else. The request may have had its effect, and another try may succeed.
    Failed,
}

impl From<object_store::Error> for Failure {
    fn from(error: object_store::Error) -> Self {
        let mut next_cause = error.source();
        while let Some(cause) = next_cause {
            if let Some(failure) = cause.downcast_ref::<Self>() {
                return failure.clone();
            }
            next_cause = cause.source();
        }
        // One blob of a batch that Azure deletes has no answer of its own.
        let kind = if matches!(error, object_store::Error::NotFound { .. }) { NotFound } else { Failed };
        Self { kind, ..Self::unanswered(error.to_string()) }
    }
}

impl Failure {
    pub(crate) fn unanswered(text: String) -> Self {
        Self { kind: Failed, text, status: None, code: String::new() }
    }

    /// Whether the same request may succeed a moment later.
    pub(crate) fn may_pass(&self) -> bool {
        let Some(status) = self.status else { return true };
        let is_busy = matches!(status.as_u16(), 408 | 429 | 500 | 502..);
        let codes = ["InternalError", "SlowDown", "RequestTimeout", "ConditionalRequestConflict"];
        is_busy || codes.contains(&self.code.as_str())
    }

    /// Whether the server may not know this kind of request.
    pub(crate) fn is_unsupported(&self) -> bool {
        self.status.is_some_and(|status| matches!(status.as_u16(), 400 | 405 | 501))
    }
}

/// Returns the text of the first XML element with this name, or an empty string if there is none.
pub(crate) fn element<'a>(xml: &'a str, name: &str) -> &'a str {
    xml.split_once(&format!("<{name}>")).and_then(|(_, rest)| rest.split('<').next()).unwrap_or_default()
}

pub(crate) fn quoted(text: &str) -> String {
    text.trim().chars().filter(|character| !character.is_control()).take(QUOTED_CHARS).collect()
}
