//! Who says which metadata of a table is the current one: a REST catalog, or the names of its files.

mod directory;
mod login;
mod rest;

use std::sync::Arc;

use bytes::Bytes;

pub(crate) use self::directory::Directory;
use self::rest::Rest;
use crate::files::{RenewConfig, settings};
use crate::format::metadata::{DaySpec, Metadata, Properties};
use crate::format::update::Update;
use crate::{Files, Result, Schema, TableAddress};

pub(crate) enum Catalog {
    Directory(Directory),
    Rest(Arc<Rest>),
}

/// The metadata as it was loaded.
pub(crate) struct Version {
    pub metadata: Metadata,
    pub location: String,
    /// The file, where there is no catalog.
    bytes: Bytes,
    /// The catalog's configuration for the table's files. It may contain S3 credentials.
    config: Properties,
    /// Whether a catalog wants to choose the rows and columns that a reader sees.
    pub is_restricted: bool,
}

impl Version {
    /// Checks that we can write files as the catalog and the table demand.
    pub(crate) fn check_settings(&self) -> Result<()> {
        let location = Some(self.metadata.location.trim_end_matches('/'));
        settings::check(&self.config, location)?;
        settings::check(&self.metadata.properties, location)
    }
}

impl Catalog {
    /// Opens the catalog or the directory that holds a table. Returns `None` for a local folder that does not exist.
    pub(crate) async fn open(address: &TableAddress) -> Result<Option<Self>> {
        Ok(match address {
            TableAddress::Folder(path) => Directory::in_folder(path)?.map(Self::Directory),
            TableAddress::S3 { url, options } => Some(Self::Directory(Directory::at(url, options)?)),
            TableAddress::Catalog(address) => Some(Self::Rest(Arc::new(Rest::connect(address).await?))),
        })
    }

    pub(crate) fn files(&self, version: &Version) -> Result<Files> {
        match self {
            Self::Directory(directory) => Ok(directory.files.clone()),
            Self::Rest(rest) => {
                Files::open(&version.metadata.location, &rest.options, Some(renewal(Arc::clone(rest))), &version.config)
            }
        }
    }

    pub(crate) async fn load(&self) -> Result<Option<Version>> {
        match self {
            Self::Directory(directory) => directory.load().await,
            Self::Rest(rest) => rest.load().await,
        }
    }

    /// Creates the table, unless it exists.
    pub(crate) async fn create(&self, schema: &Schema, spec: &DaySpec, properties: &Properties) -> Result<()> {
        match self {
            Self::Directory(directory) => directory.create(schema, spec, properties).await,
            Self::Rest(rest) => rest.create(schema, spec, properties).await,
        }
    }

    /// Returns the next version, or `None` if the table has changed. After `None` or an error, the updates may still have
    /// had their effect, because a request may arrive twice.
    pub(crate) async fn commit(&self, base: &Version, updates: &[Update]) -> Result<Option<Version>> {
        match self {
            Self::Directory(directory) => directory.commit(base, updates).await,
            Self::Rest(rest) => rest.commit(base, updates).await,
        }
    }
}

fn renewal(rest: Arc<Rest>) -> RenewConfig {
    Box::new(move || {
        let rest = Arc::clone(&rest);
        Box::pin(async move { rest.storage_config().await })
    })
}
