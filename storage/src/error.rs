//! Errors, divided by what the caller can do about them.

use std::io;
use std::path::{Path, PathBuf};

use highwater_protocol::records::batch::RecordsError;
use rustix::io::Errno;

use crate::entry::FrameError;

/// A failed disk operation, damaged data, or a wrong request. Never retried.
#[derive(Debug, thiserror::Error)]
pub enum StorageError {
    /// A disk operation failed.
    #[error("cannot {action} {}: {source}", path.display())]
    Io {
        /// The disk operation that failed.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// Stored data fails its check.
    #[error("{} is damaged at byte {position}: {reason}", path.display())]
    Corrupt {
        /// The damaged file.
        path: PathBuf,
        /// The position of the damage.
        position: u64,
        /// What is wrong with the data.
        reason: String,
    },
    /// The caller's request does not fit the log, for instance an entry that does not follow the last one. This is a
    /// bug of ours, found before anything is written.
    #[error("log {log}: {reason}")]
    Misuse {
        /// Which log.
        log: String,
        /// What is wrong with the request.
        reason: String,
    },
    /// The log, or the journal, is offline after an earlier failure. This process does not try again.
    #[error("{what} is offline after an earlier failure: {reason}")]
    Poisoned {
        /// The log, or the journal.
        what: String,
        /// The earlier failure.
        reason: String,
    },
    /// The journal is on another disk, and does not fit its data directory.
    #[error("the journal {} {reason}. If that is not possible, see \"A lost journal\" in docs/operate/journal.md", path.display())]
    WrongJournal {
        /// The journal's folder.
        path: PathBuf,
        /// What is wrong, and what to do.
        reason: String,
    },
    /// The process lacks the memory to decompress a batch now.
    #[error("cannot read a batch: {0}")]
    NoMemory(String),
    /// The caller stopped the operation.
    #[error("interrupted")]
    Interrupted,
    /// A frame was written by a newer version.
    #[error("{} has {what} at byte {position}: start the newer version that wrote it", path.display())]
    NewerFrame {
        /// The file that contains the frame.
        path: PathBuf,
        /// The position of the frame.
        position: u64,
        /// The field whose value this version does not know.
        what: String,
    },
    /// A file has a format that this version cannot read.
    #[error("{} has format version {found}; this version reads up to {known}", path.display())]
    UnknownFormat {
        /// The file with the unknown format.
        path: PathBuf,
        /// The file's format version.
        found: u8,
        /// The newest version that can be read.
        known: u8,
    },
}

impl StorageError {
    /// Whether the process only lacks file descriptors or memory. The log itself may be intact.
    pub fn is_lack_of_resources(&self) -> bool {
        let Self::Io { source, .. } = self else { return matches!(self, Self::NoMemory(_)) };
        lacks_descriptors(source) || source.raw_os_error() == Some(Errno::NOMEM.raw_os_error())
    }

    pub(crate) fn corrupt(path: &Path, position: u64, reason: impl Into<String>) -> Self {
        Self::Corrupt { path: path.to_owned(), position, reason: reason.into() }
    }

    /// Converts an invalid frame, or one of a newer version, into an error.
    pub(crate) fn frame(path: &Path, position: u64, error: &FrameError) -> Self {
        match error {
            FrameError::NewerVersion { .. } => {
                Self::NewerFrame { path: path.to_owned(), position, what: error.to_string() }
            }
            _ => Self::corrupt(path, position, error.to_string()),
        }
    }
}

/// Maps an error about malformed records to `None`, since only their producer is at fault. A lack of memory stays an
/// error.
pub(crate) fn if_readable<T>(read: Result<T, RecordsError>) -> Result<Option<T>, StorageError> {
    match read {
        Err(RecordsError::NoMemory(message)) => Err(StorageError::NoMemory(message)),
        read => Ok(read.ok()),
    }
}

/// Whether the process or the host has reached its limit for open files.
pub(crate) fn lacks_descriptors(error: &io::Error) -> bool {
    let lacking = [Errno::MFILE, Errno::NFILE].map(Errno::raw_os_error);
    error.raw_os_error().is_some_and(|code| lacking.contains(&code))
}

/// Adds the operation and the path to an I/O error.
pub(crate) trait Context<T> {
    fn context(self, action: &'static str, path: &Path) -> Result<T, StorageError>;
}

impl<T> Context<T> for io::Result<T> {
    fn context(self, action: &'static str, path: &Path) -> Result<T, StorageError> {
        self.map_err(|source| StorageError::Io { action, path: path.to_owned(), source })
    }
}
