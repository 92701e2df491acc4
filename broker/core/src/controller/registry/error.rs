//! Errors of the registry, with the numbers of its REST API.

/// Why a request to the registry fails.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{message}")]
pub struct RegistryError {
    /// The error code of the REST API, which clients act on.
    pub code: Code,
    /// What is wrong, and what to do.
    pub message: String,
}

/// An error code of the registry's REST API. Its first three digits are the HTTP status.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the names say it, and docs/reference/registry-api.md has the table")]
pub enum Code {
    Denied = 40301,
    NoSubject = 40401,
    NoVersion = 40402,
    NoSchema = 40403,
    SubjectIsDeleted = 40404,
    SubjectIsLive = 40405,
    VersionIsDeleted = 40406,
    VersionIsLive = 40407,
    NoConfig = 40408,
    NoMode = 40409,
    /// Newer registries send 40901, which franz-go does not know.
    Incompatible = 409,
    InvalidSchema = 42201,
    InvalidVersion = 42202,
    InvalidConfig = 42203,
    InvalidMode = 42204,
    NotPermitted = 42205,
    Referenced = 42206,
    OtherId = 42207,
    InvalidSubject = 42208,
    TooLarge = 42209,
    Failed = 50001,
    TimedOut = 50002,
    NoController = 50003,
}

impl Code {
    /// Returns the `error_code` of the REST API.
    pub fn number(self) -> u16 {
        self as u16
    }

    /// Returns the HTTP status.
    pub fn status(self) -> u16 {
        if self == Self::Incompatible { self.number() } else { self.number() / 100 }
    }
}

impl RegistryError {
    /// Makes an error.
    pub fn new(code: Code, message: impl Into<String>) -> Self {
        Self { code, message: message.into() }
    }

    /// Whether the same request may succeed later, without anybody changing the registry.
    pub fn is_temporary(&self) -> bool {
        matches!(self.code, Code::TimedOut | Code::NoController)
    }
}
