//! The files of a table, in a folder or in S3. They are named by their whole location, as Iceberg names them.
//!
//! Nothing outside the table's location is written or deleted, whatever a manifest says.

mod bucket;
pub(crate) mod settings;
pub(crate) mod stamp;

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::time::SystemTime;

use bytes::Bytes;
use highwater_bucket::folder::files;
use highwater_bucket::s3::S3;
use highwater_bucket::{Failure, FailureKind};
use jiff::civil::{Date, date};

use self::bucket::Bucket;
use self::stamp::Stamp;
use crate::format::metadata::Properties;
use crate::{Error, Result, S3Options};

/// What the names of our data files begin with. The id of their schema follows.
const DATA_PREFIX: &str = "highwater-";
/// The folder for rows without a timestamp.
const UNDATED: &str = "undated";

/// Asks a catalog again for the settings of a table's files, which have new keys if it hands out any.
pub(crate) type RenewConfig = Box<dyn Fn() -> ConfigFuture + Send + Sync>;
type ConfigFuture = Pin<Box<dyn Future<Output = Result<Properties>> + Send>>;

#[derive(Clone)]
pub struct Files {
    /// The table's location, without a trailing `/`.
    location: Arc<str>,
    /// The table's S3 bucket, or `None` if the table is in a local folder.
    bucket: Option<Arc<Bucket>>,
    pub(crate) stamp: Stamp,
}

/// A location, whichever way it was spelled.
#[derive(PartialEq, Eq)]
struct Address<'a> {
    bucket: Option<&'a str>,
    /// A key, or an absolute path.
    path: &'a str,
}

#[derive(Clone)]
enum Request {
    Read,
    Write(Bytes),
    Create(Bytes),
    List { after: String },
    Delete(Vec<String>),
}

enum Reply {
    Done,
    Exists,
    Bytes(Bytes),
    Names(Vec<String>),
}

impl Files {
    /// Writes a Parquet file under a new name, and returns its location. It is not yet part of the table.
    pub async fn write_data(&self, day: Option<i32>, schema_id: i32, bytes: Bytes) -> Result<String> {
        let folder = day.and_then(date_of).map_or(UNDATED.to_owned(), |date| date.to_string());
        let name = self.stamp.new_name(SystemTime::now());
        let location = format!("{}/data/{folder}/{DATA_PREFIX}{schema_id}-{name}.parquet", self.location);
        self.write(&location, bytes).await?;
        Ok(location)
    }

    pub async fn read(&self, location: &str) -> Result<Bytes> {
        let Reply::Bytes(bytes) = self.run(location, Request::Read).await? else { unreachable!("a read has bytes") };
        Ok(bytes)
    }

    /// Returns the client of a table in S3, which knows its server and its present keys.
    pub async fn s3(&self) -> Result<Option<Arc<S3>>> {
        let Some(bucket) = &self.bucket else { return Ok(None) };
        bucket.s3().await.map(Some)
    }

    /// Opens the files of the table at `location`. `config` may contain credentials from the catalog, and `renew`
    /// fetches new ones.
    pub(crate) fn open(
        location: &str,
        options: &S3Options,
        renew: Option<RenewConfig>,
        config: &Properties,
    ) -> Result<Self> {
        let Some(address) = Address::parse(location) else {
            return Err(Error::Invalid(format!(
                "the table is at {location}, but an archive must be in S3 or a folder"
            )));
        };
        let bucket = address.bucket.map(|name| Bucket::open(name, options, renew, config)).transpose()?;
        Ok(Self {
            location: location.trim_end_matches('/').into(),
            bucket: bucket.map(Arc::new),
            stamp: Stamp::default(),
        })
    }

    /// Whether [`Self::write_data`] has written a file.
    pub(crate) fn is_own_data(location: &str) -> bool {
        location.rsplit('/').next().is_some_and(|name| name.starts_with(DATA_PREFIX))
    }

    pub(crate) fn location(&self) -> &str {
        &self.location
    }

    pub(crate) fn in_metadata(&self, name: &str) -> String {
        format!("{}/metadata/{name}", self.location)
    }

    /// Whether a location is that of the table, perhaps by a link or in another spelling.
    pub(crate) fn is_at(&self, location: &str) -> bool {
        let own = self.address();
        let Some(other) = Address::parse(location) else { return false };
        if own == other {
            return true;
        }
        let is_local = own.bucket.is_none() && other.bucket.is_none();
        is_local && Path::new(other.path).canonicalize().is_ok_and(|path| path == Path::new(own.path))
    }

    pub(crate) async fn write(&self, location: &str, bytes: Bytes) -> Result<()> {
        self.run(location, Request::Write(bytes)).await.map(drop)
    }

    /// Creates a file unless it exists, and returns false if it does. This very call may have created it, because a
    /// request may arrive twice.
    pub(crate) async fn create(&self, location: &str, bytes: Bytes) -> Result<bool> {
        Ok(matches!(self.run(location, Request::Create(bytes)).await?, Reply::Done))
    }

    /// Returns the names in the folder `metadata` that sort after this one.
    pub(crate) async fn list_metadata(&self, after: &str) -> Result<Vec<String>> {
        self.list(&self.in_metadata(""), after).await
    }

    /// Returns the locations of all files in the folders that we write to.
    pub(crate) async fn list_all(&self) -> Result<Vec<String>> {
        let data = format!("{}/data", self.location);
        let mut folders = vec![format!("{}/metadata", self.location)];
        // Only S3 lists at all depths.
        if self.bucket.is_some() {
            folders.push(data);
        } else {
            for name in self.list(&data, "").await? {
                if name == UNDATED || name.parse::<Date>().is_ok() {
                    folders.push(format!("{data}/{name}"));
                }
            }
        }

        let mut locations = Vec::new();
        for folder in folders {
            let names = self.list(&folder, "").await?;
            locations.extend(names.iter().map(|name| format!("{folder}/{name}")));
        }
        Ok(locations)
    }

    /// Returns a name that the location of a new table should not have. S3 lists at all depths, so only `data` counts there.
    pub(crate) async fn other_file(&self) -> Result<Option<String>> {
        if self.bucket.is_some() {
            let names = self.list(&format!("{}/data", self.location), "").await?;
            return Ok(names.into_iter().find(|name| !name.is_empty()).map(|name| format!("data/{name}")));
        }
        let mut names = self.list(&self.location, "").await?;
        names.retain(|name| !name.starts_with('.') && name != "metadata" && name != "lost+found");
        Ok(names.into_iter().min())
    }

    async fn list(&self, folder: &str, after: &str) -> Result<Vec<String>> {
        let reply = self.run(folder, Request::List { after: after.to_owned() }).await?;
        let Reply::Names(names) = reply else { unreachable!("a listing has names") };
        Ok(names)
    }

    /// Deletes those of the files that are below the table's location (rule 4), and returns their number.
    pub(crate) async fn delete(&self, locations: &[String]) -> Result<usize> {
        let names: Vec<_> = locations.iter().filter_map(|file| self.name_of(file)).map(str::to_owned).collect();
        let count = names.len();
        if count > 0 {
            self.run(&self.location, Request::Delete(names)).await?;
        }
        Ok(count)
    }

    /// Returns what follows the table's location in that of a file.
    pub(crate) fn name_of<'a>(&self, location: &'a str) -> Option<&'a str> {
        let own = self.address();
        let file = Address::parse(location)?;
        let name = file.path.strip_prefix(own.path)?;
        let name = if own.path.is_empty() { name } else { name.strip_prefix('/')? };
        let is_plain = name.split('/').all(|part| !["", ".", ".."].contains(&part));
        (own.bucket == file.bucket && is_plain).then_some(name)
    }

    fn address(&self) -> Address<'_> {
        Address::parse(&self.location).expect("`open` has parsed it")
    }

    async fn run(&self, location: &str, request: Request) -> Result<Reply> {
        let verb = match request {
            Request::Read => "read",
            Request::Write(_) | Request::Create(_) => "write",
            Request::List { .. } => "list",
            Request::Delete(_) => "delete files in",
        };
        let failed = |why: &str| format!("cannot {verb} {location}: {why}");
        let Some(address) = Address::parse(location).filter(|address| address.bucket == self.address().bucket) else {
            return Err(Error::Invalid(failed(&format!("it is not in the same store as {}", self.location))));
        };

        if let Some(bucket) = &self.bucket {
            let reply = bucket.run(address.path, request).await?;
            return reply.map_err(|failure| bucket_error(&failure, failed(&failure.text)));
        }
        let root = PathBuf::from(self.address().path);
        let path = PathBuf::from(address.path);
        let task = tokio::task::spawn_blocking(move || run_in_folder(&root, &path, request));
        let reply = task.await.unwrap_or_else(|error| Err(io::Error::other(error)));
        reply.map_err(|error| folder_error(&error, failed(&error.to_string())))
    }
}

impl<'a> Address<'a> {
    fn parse(location: &'a str) -> Option<Self> {
        let location = location.trim_end_matches('/');
        if let Some(rest) = ["s3://", "s3a://", "s3n://"].iter().find_map(|scheme| location.strip_prefix(scheme)) {
            let (bucket, path) = rest.split_once('/').unwrap_or((rest, ""));
            let is_name =
                bucket.chars().all(|character| character.is_ascii_alphanumeric() || ".-_".contains(character));
            return (is_name && !bucket.is_empty()).then_some(Self { bucket: Some(bucket), path });
        }
        let path = location.strip_prefix("file://").or(location.strip_prefix("file:")).unwrap_or(location);
        path.starts_with('/').then_some(Self { bucket: None, path })
    }
}

/// Runs a file request on the local file system, with blocking I/O. `root` is the table's folder.
fn run_in_folder(root: &Path, path: &Path, request: Request) -> io::Result<Reply> {
    match request {
        Request::Read => files::read(path).map(Reply::Bytes),
        Request::Write(bytes) => files::write(root, path, &bytes).map(|()| Reply::Done),
        Request::Create(bytes) => match files::create(root, path, &bytes) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(Reply::Exists),
            created => created.map(|()| Reply::Done),
        },
        Request::List { after } => files::list(path, &after).map(Reply::Names),
        Request::Delete(names) => files::delete(path, &names).map(|()| Reply::Done),
    }
}

/// Returns the date of a day since 1970.
fn date_of(day: i32) -> Option<Date> {
    let days = jiff::Span::new().try_days(day).ok()?;
    date(1970, 1, 1).checked_add(days).ok()
}

/// Returns the kind of error that fits the failure, with this text.
fn bucket_error(failure: &Failure, text: String) -> Error {
    match failure.kind {
        FailureKind::NotFound => Error::Missing(text),
        FailureKind::Denied => Error::Denied(text),
        _ if ["NoSuchBucket", "NotImplemented", "PermanentRedirect"].contains(&failure.code.as_str()) => {
            Error::Invalid(text)
        }
        _ => Error::Unavailable(text),
    }
}

/// Returns the kind of error that fits the cause, with this text.
pub(crate) fn folder_error(cause: &io::Error, text: String) -> Error {
    match cause.kind() {
        ErrorKind::NotFound => Error::Missing(text),
        ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem => Error::Denied(text),
        ErrorKind::NotADirectory
        | ErrorKind::IsADirectory
        | ErrorKind::InvalidInput
        | ErrorKind::InvalidFilename
        | ErrorKind::Unsupported => Error::Invalid(text),
        _ => Error::Unavailable(text),
    }
}
