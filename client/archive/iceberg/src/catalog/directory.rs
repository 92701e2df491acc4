//! A table without a catalog. A commit creates `metadata/vN.metadata.json`, which fails if that exists.

use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::SystemTime;

use bytes::Bytes;
use highwater_bucket::folder::files::create_root;
use uuid::Uuid;

use super::Version;
use crate::files::folder_error;
use crate::format::metadata::{DaySpec, Metadata, Properties};
use crate::format::update::{self, Update};
use crate::limits::{COMMIT_TRIES, METADATA_VERSIONS};
use crate::{Error, Files, Result, S3Options, Schema, epoch_ms};

const HINT: &str = "version-hint.text";

pub(crate) struct Directory {
    pub files: Files,
}

/// A metadata file in a listing. The oldest sorts first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct VersionFile {
    number: u64,
    location: String,
}

impl Directory {
    pub(super) fn at(location: &str, options: &S3Options) -> Result<Self> {
        Ok(Self { files: Files::open(location, options, None, &Properties::new())? })
    }

    pub(super) fn in_folder(path: &Path) -> Result<Option<Self>> {
        let path = match path.canonicalize() {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            canonical => canonical.map_err(|error| unusable(path, error))?,
        };
        let Some(location) = path.to_str() else {
            return Err(Error::Invalid(format!("the path {} is not UTF-8: choose another one", path.display())));
        };
        Self::at(location, &S3Options::default()).map(Some)
    }

    pub(crate) fn create_folder(path: &Path) -> Result<()> {
        create_root(path).map(drop).map_err(|error| unusable(path, error))
    }

    /// Checks that the store lets only one of two writers create a file.
    pub(crate) async fn check_store(&self) -> Result<()> {
        let probe = self.files.in_metadata(&format!(".{}.probe", Uuid::new_v4()));
        self.files.create(&probe, Bytes::from_static(b"1")).await?;
        let is_overwritten = self.files.create(&probe, Bytes::from_static(b"2")).await?;
        self.files.delete(&[probe]).await?;
        if is_overwritten {
            return Err(Error::Invalid(format!(
                "the server of {} ignores If-None-Match, so one commit could overwrite another: use a REST catalog, or \
                 another server",
                self.files.location()
            )));
        }
        Ok(())
    }

    /// Fails if the location has metadata files of a catalog. Two writers that disagree on the current version would
    /// each delete files that the other needs.
    pub(crate) async fn check_no_catalog(&self) -> Result<()> {
        let names = self.files.list_metadata("").await?;
        let Some(name) = names.iter().find(|name| is_named_by_catalog(name)) else { return Ok(()) };
        Err(Error::Invalid(format!(
            "{} belongs to a table of a catalog: name that catalog, or choose another location",
            self.files.in_metadata(name)
        )))
    }

    /// Finds the newest version by listing, because the hint may be behind.
    pub(super) async fn load(&self) -> Result<Option<Version>> {
        let Some((location, bytes)) = self.read_newest().await? else { return Ok(None) };
        let metadata =
            Metadata::parse(&bytes).map_err(|why| Error::Invalid(format!("cannot use {location}: {why}")))?;
        // The expiry of a copy would delete the files of the original.
        if !self.files.is_at(&metadata.location) {
            return Err(Error::Invalid(format!(
                "the table in {} was created at {}, and names its files by that location: use it there, or choose a \
                 new table. For a folder, a symbolic link at the old path will do",
                self.files.location(),
                metadata.location
            )));
        }
        Ok(Some(Version { metadata, location, bytes, config: Properties::new(), is_restricted: false }))
    }

    pub(super) async fn create(&self, schema: &Schema, spec: &DaySpec, properties: &Properties) -> Result<()> {
        // In this order, because another archiver may just be creating the table.
        let other = self.files.other_file().await?;
        if !self.versions().await?.is_empty() {
            return Ok(());
        }
        self.check_no_catalog().await?;
        if let Some(other) = other {
            return Err(Error::Invalid(format!(
                "{} has no table, but it has {other}: choose an empty location. If a table was there, bring its folder \
                 `metadata` back",
                self.files.location()
            )));
        }

        self.check_store().await?;
        let metadata = Metadata::new(self.files.location(), schema, spec, properties, epoch_ms(SystemTime::now()));
        self.files.create(&self.location_of(1, &metadata), metadata.to_bytes().into()).await.map(drop)
    }

    pub(super) async fn commit(&self, base: &Version, updates: &[Update]) -> Result<Option<Version>> {
        // Old versions are deleted, and so are whole tables. A free name does not prove that `base` is the newest.
        if self.read_newest().await?.is_none_or(|(_, bytes)| bytes != base.bytes) {
            return Ok(None);
        }
        self.check_no_catalog().await?;

        // Rule 1: of all writers that have loaded `base`, only one creates the next version.
        let number = base.number() + 1;
        let metadata = next_metadata(base, updates);
        let location = self.location_of(number, &metadata);
        let bytes = Bytes::from(metadata.to_bytes());
        if !self.files.create(&location, bytes.clone()).await? {
            return Ok(None);
        }

        // This process may have paused before it created the file, for so long that the name was free again.
        let versions = self.versions().await?;
        if versions.last().is_none_or(|newest| newest.location != location) {
            return Ok(None);
        }

        if metadata.has_property("write.metadata.delete-after-commit.enabled", "true") {
            let surplus = versions.len().saturating_sub(kept_versions(&metadata) + 1);
            let old: Vec<_> = versions.into_iter().take(surplus).map(|version| version.location).collect();
            self.files.delete(&old).await?;
        }
        Ok(Some(Version { metadata, location, bytes, config: Properties::new(), is_restricted: false }))
    }

    /// Writes the version hint file, from which readers that do not list the folder learn the current version.
    pub(crate) async fn write_hint(&self, version: &Version) -> Result<()> {
        self.files.write(&self.files.in_metadata(HINT), version.number().to_string().into()).await
    }

    async fn read_newest(&self) -> Result<Option<(String, Bytes)>> {
        let mut tries = 1;
        loop {
            let Some(VersionFile { location, .. }) = self.versions().await?.pop() else { return Ok(None) };
            match self.files.read(&location).await {
                Err(Error::Missing(_)) if tries < COMMIT_TRIES => tries += 1,
                bytes => return Ok(Some((location, bytes?))),
            }
        }
    }

    /// Returns all versions, the oldest first.
    async fn versions(&self) -> Result<Vec<VersionFile>> {
        let mut versions = Vec::new();
        for name in self.files.list_metadata("v").await? {
            if let Some(number) = number_of(&name) {
                versions.push(VersionFile { number, location: self.files.in_metadata(&name) });
            }
        }
        versions.sort();
        Ok(versions)
    }

    /// Returns the location of the metadata file for a version number. All writers must choose the same name, or
    /// concurrent commits would not conflict.
    fn location_of(&self, number: u64, metadata: &Metadata) -> String {
        let codec = if metadata.is_compressed() { ".gz" } else { "" };
        self.files.in_metadata(&format!("v{number}{codec}.metadata.json"))
    }
}

impl Version {
    fn number(&self) -> u64 {
        self.location.rsplit('/').next().and_then(number_of).expect("a directory has named it")
    }
}

fn next_metadata(base: &Version, updates: &[Update]) -> Metadata {
    let mut metadata = update::apply(&base.metadata, updates, epoch_ms(SystemTime::now()));
    let logged = serde_json::json!({"metadata-file": base.location, "timestamp-ms": base.metadata.last_updated_ms});
    metadata.metadata_log.push(logged);
    let surplus = metadata.metadata_log.len().saturating_sub(kept_versions(&metadata));
    metadata.metadata_log.drain(..surplus);
    metadata
}

fn kept_versions(metadata: &Metadata) -> usize {
    metadata
        .number_property("write.metadata.previous-versions-max")
        .map_or(METADATA_VERSIONS, |count| count.max(1) as usize)
}

/// Whether a metadata file was named by a catalog. Such names begin with their number, while Highwater's begin with
/// `v`.
fn is_named_by_catalog(name: &str) -> bool {
    name.contains(".metadata.json") && name.starts_with(|first: char| first.is_ascii_digit())
}

fn number_of(name: &str) -> Option<u64> {
    let (number, ending) = name.strip_prefix('v')?.split_once('.')?;
    let number = number.parse::<u32>().ok()?;
    ["metadata.json", "gz.metadata.json", "metadata.json.gz"].contains(&ending).then_some(number.into())
}

fn unusable(path: &Path, error: io::Error) -> Error {
    folder_error(&error, format!("cannot use the folder {}: {error}", path.display()))
}
