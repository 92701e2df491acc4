//! The errors of a configuration.

use std::path::PathBuf;

use super::suggestion::did_you_mean;

/// Why a configuration is rejected.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// A file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Unreadable {
        /// The file's path.
        path: PathBuf,
        /// The I/O error from reading the file.
        source: std::io::Error,
    },
    /// A file is not valid TOML.
    #[error("{}: {reason}", path.display())]
    NotToml {
        /// The file's path.
        path: PathBuf,
        /// The TOML parser's error message.
        reason: String,
    },
    /// An unknown key.
    #[error("unknown configuration key {key}{}", did_you_mean(suggestion.as_ref()))]
    UnknownKey {
        /// The key as it was written.
        key: String,
        /// The most similar valid key.
        suggestion: Option<String>,
    },
    /// An unknown variable that begins with `HIGHWATER_`.
    #[error("unknown environment variable {name}{}", did_you_mean(suggestion.as_ref()))]
    UnknownVariable {
        /// The variable's name.
        name: String,
        /// The most similar valid variable.
        suggestion: Option<String>,
    },
    /// An invalid value.
    #[error("{0}")]
    BadValue(String),
}
