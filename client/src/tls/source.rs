//! Where certificates, keys and their passwords come from.

use std::fmt::{Debug, Display, Formatter};
use std::path::PathBuf;

use highwater_keystore::KeyStore;

use crate::error::{Error, Kind, Result};

/// A file, or the text of a property.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Source {
    File(PathBuf),
    Text(String),
}

impl Source {
    pub(super) fn read(&self) -> Result<KeyStore> {
        match self {
            Self::File(file) => highwater_text::file::read_bytes(file)
                .map(KeyStore::new)
                .map_err(|error| Error::new(Kind::Config, format!("cannot read {self}: {error}")).with_source(error)),
            Self::Text(text) => Ok(KeyStore::new(text.as_str())),
        }
    }
}

/// Names the source without showing its text, which may be a private key.
impl Display for Source {
    fn fmt(&self, to: &mut Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::File(file) if file.to_string_lossy().contains("-----BEGIN") => {
                to.write_str("the PEM text in a property for a file's name (it belongs into one that ends in .pem)")
            }
            Self::File(file) => Display::fmt(&file.display(), to),
            Self::Text(_) => to.write_str("the PEM text in a property"),
        }
    }
}

impl Debug for Source {
    fn fmt(&self, to: &mut Formatter<'_>) -> std::fmt::Result {
        Display::fmt(self, to)
    }
}

/// A password, which is never shown.
#[derive(Clone, Default)]
pub(super) struct Password(Option<String>);

impl Password {
    pub(super) fn new(text: &str) -> Self {
        Self(Some(text.to_owned()).filter(|text| !text.is_empty()))
    }

    pub(super) fn text(&self) -> Option<&str> {
        self.0.as_deref()
    }
}

impl Debug for Password {
    fn fmt(&self, to: &mut Formatter<'_>) -> std::fmt::Result {
        to.write_str(if self.0.is_some() { "(hidden)" } else { "none" })
    }
}
