//! The report about a log that has lost durable entries.

use std::path::{Path, PathBuf};

use highwater_protocol::ids::EntryId;

use crate::error::StorageError;

/// A log that has lost durable entries, or cannot be read.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{} is damaged at byte {position}: {reason}; entries up to index {} were durable, {} is the last valid one", path.display(), last_durable.index.0, last_good.index.0)]
pub struct Damage {
    /// The damaged file.
    pub path: PathBuf,
    /// The position of the first invalid byte.
    pub position: u64,
    /// What is wrong.
    pub reason: String,
    /// The last entry that was durable.
    pub last_durable: EntryId,
    /// The last entry that is valid.
    pub last_good: EntryId,
}

impl Damage {
    /// Describes a log that cannot be read, whether it is complete or not.
    pub(crate) fn unreadable(dir: &Path, error: StorageError, last_durable: EntryId) -> Self {
        let good = EntryId::default();
        match error {
            StorageError::Corrupt { path, position, reason } => {
                Self { path, position, reason, last_durable, last_good: good }
            }
            error => {
                Self { path: dir.to_owned(), position: 0, reason: error.to_string(), last_durable, last_good: good }
            }
        }
    }
}
