//! Why a table cannot be read or changed.

pub type Result<T> = std::result::Result<T, Error>;

/// An error of a table, its storage or its catalog. Each message is meant for a person, and contains no secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The store or the catalog has failed, perhaps for a moment. The same call may be repeated, also a commit.
    #[error("{0}")]
    Unavailable(String),
    /// Access was denied. Somebody has to change the credentials or permissions.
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
