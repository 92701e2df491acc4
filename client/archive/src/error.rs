//! Why a topic cannot be read or archived.

use highwater_client::registry::{RegistryError, RegistryErrorKind};
use highwater_common::wording;

use crate::gap::Gap;

pub type Result<T> = std::result::Result<T, Error>;

#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// There is a gap between the table's offsets and the topic's log. A person has to decide how to continue.
    #[error("{0}")]
    Gap(Gap),
    /// Something was unavailable for longer than the caller waits.
    #[error("{0}")]
    TimedOut(String),
    /// The arguments contradict the table.
    #[error("{0}")]
    Contradiction(String),
    #[error("{}", wording::client_error(.0))]
    Client(#[from] highwater_client::Error),
    #[error("{0}")]
    Registry(#[from] RegistryError),
    #[error("{0}")]
    Table(#[from] highwater_iceberg::Error),
}

impl Error {
    /// Whether the same call may succeed later.
    pub(crate) fn is_transient(&self) -> bool {
        match self {
            Self::Client(error) => error.is_retriable(),
            Self::Registry(error) => error.kind() == RegistryErrorKind::Unavailable,
            Self::Table(error) => error.is_transient(),
            Self::Gap(_) | Self::TimedOut(_) | Self::Contradiction(_) => false,
        }
    }
}
