//! Errors of a registry, sorted by what the caller can do about them.

use serde::Deserialize;

pub(super) type Result<T> = std::result::Result<T, RegistryError>;

/// What went wrong.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum RegistryErrorKind {
    /// A URL, a property or a login is invalid.
    Config,
    /// No URL has answered, or only with 408, 429 or a status from 500. Try again later.
    Unavailable,
    /// The registry wants a login, or has rejected this one.
    Login,
    /// This client may not do that.
    Denied,
    /// The registry says that the subject, version or id does not exist.
    NotFound,
    /// The registry has rejected the request for another reason: see [`RegistryError::code`].
    Rejected,
    /// The server does not have this route. It may be no registry at all.
    Unsupported,
    /// The answer is a redirect, too large, or not what a registry sends.
    Protocol,
    /// A stored schema does not parse, or is beyond a limit.
    Schema,
    /// A key or value names no schema, or does not fit it.
    Record,
    /// Your type does not fit the schema of a record, or that schema cannot be used. Its other records fail, too.
    Type,
}

/// Why a call to a registry has failed.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub struct RegistryError {
    kind: RegistryErrorKind,
    code: Option<i32>,
    message: String,
}

impl RegistryError {
    /// Returns what went wrong.
    pub fn kind(&self) -> RegistryErrorKind {
        self.kind
    }

    /// Returns the registry's `error_code`, such as 40403.
    pub fn code(&self) -> Option<i32> {
        self.code
    }

    /// After [`Codec::decode`](super::Codec::decode) or `deserialize`: whether this record cannot be decoded, while
    /// others can. Otherwise the error says nothing about the record, and the caller should not skip it.
    pub fn is_about_record(&self) -> bool {
        matches!(self.kind, RegistryErrorKind::NotFound | RegistryErrorKind::Schema | RegistryErrorKind::Record)
    }

    pub(super) fn new(kind: RegistryErrorKind, message: impl Into<String>) -> Self {
        Self { kind, code: None, message: message.into() }
    }

    /// Converts an unsuccessful HTTP response into an error. Status 404 means `NotFound` only together with a
    /// registry's error code, because a proxy or a wrong path also causes a 404.
    pub(super) fn of_answer(url: &str, status: http::StatusCode, body: &[u8]) -> Self {
        #[derive(Deserialize)]
        struct Body {
            error_code: i32,
            #[serde(default)]
            message: String,
        }

        let body = serde_json::from_slice::<Body>(body).ok();
        let code = body.as_ref().map(|body| body.error_code);
        let kind = match (status.as_u16(), code) {
            (408 | 429 | 500.., _) => RegistryErrorKind::Unavailable,
            (401, _) => RegistryErrorKind::Login,
            (403, _) => RegistryErrorKind::Denied,
            (404, Some(40401..=40499)) => RegistryErrorKind::NotFound,
            (404 | 405, _) => RegistryErrorKind::Unsupported,
            (400.., Some(_)) => RegistryErrorKind::Rejected,
            _ => RegistryErrorKind::Protocol,
        };
        let message = match (body, kind) {
            (_, RegistryErrorKind::Unsupported) => {
                format!("{url} answers {status}: it is no schema registry, or one without this route")
            }
            (Some(Body { error_code, message }), RegistryErrorKind::NotFound | RegistryErrorKind::Rejected) => {
                format!("{message} (error {error_code})")
            }
            (Some(Body { error_code, message }), _) => format!("{url} answers: {message} (error {error_code})"),
            (None, _) if status.is_redirection() => {
                format!("{url} answers {status}, and this client follows no redirect: name the registry's own URL")
            }
            (None, _) => format!("{url} answers {status}"),
        };
        Self { kind, code, message }
    }

    /// Prefixes the error message with `what`, which describes the failed operation.
    pub(super) fn about(self, what: impl std::fmt::Display) -> Self {
        Self { message: format!("{what}: {}", self.message), ..self }
    }
}
