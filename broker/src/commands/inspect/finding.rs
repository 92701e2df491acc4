//! Problems that `inspect` finds.

use std::path::{Path, PathBuf};

use highwater_storage::error::StorageError;

use super::line::Line;

/// How severe a problem is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Severity {
    /// Harmless: a start repairs it, and nothing is lost.
    Note,
    /// An unfinished write. It was never acknowledged as durable, and a start truncates it.
    Torn,
    /// Durable data is bad or missing.
    Damage,
}

/// A problem in a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct FileFinding {
    pub(super) severity: Severity,
    pub(super) path: PathBuf,
    pub(super) position: u64,
    pub(super) reason: String,
}

impl FileFinding {
    pub(super) fn new(severity: Severity, path: &Path, position: u64, reason: impl Into<String>) -> Self {
        Self { severity, path: path.to_owned(), position, reason: reason.into() }
    }

    pub(super) fn damage(path: &Path, position: u64, reason: impl Into<String>) -> Self {
        Self::new(Severity::Damage, path, position, reason)
    }

    /// Converts an error from reading `path`.
    pub(super) fn of(error: &StorageError, path: &Path) -> Self {
        match error {
            StorageError::Corrupt { path, position, reason } => Self::damage(path, *position, reason),
            StorageError::UnknownFormat { path, found, known } => {
                Self::damage(path, 0, format!("format version {found}; this version reads up to {known}"))
            }
            StorageError::NewerFrame { path, position, what } => {
                Self::damage(path, *position, format!("{what}, written by a later version"))
            }
            StorageError::Io { path, action, source } => Self::damage(path, 0, format!("cannot {action} it: {source}")),
            other => Self::damage(path, 0, other.to_string()),
        }
    }

    pub(super) fn line(&self) -> Line {
        Line::new(self.severity.name(), 0)
            .with("path", self.path.display().to_string())
            .with("position", self.position)
            .with("reason", self.reason.clone())
    }
}

impl Severity {
    fn name(self) -> &'static str {
        match self {
            Self::Note => "note",
            Self::Torn => "torn",
            Self::Damage => "damage",
        }
    }
}
