//! Why a table cannot be read or changed.

pub type Result<T> = std::result::Result<T, Error>;

/// Each text is for a person, and has no secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The store or the catalog has failed, perhaps for a moment. The same call may be repeated, also a commit.
    #[error("{0}")]
    Unavailable(String),
    /// Somebody has to change credentials or rights.
    #[error("{0}")]
    Denied(String),
    /// A file does not exist.
    #[error("{0}")]
    Missing(String),
    /// Somebody has to change the table or the arguments.
    #[error("{0}")]
    Invalid(String),
}

impl Error {
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Unavailable(_))
    }
}
