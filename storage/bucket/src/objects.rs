//! The objects below a prefix, in S3 or in Azure.
//!
//! Servers that speak S3 differ in the requests that they accept. If one rejects an upload or a bulk deletion as
//! unsupported, a second client with other options repeats the request, and is used from then on if it succeeds.
//!
//! Failed requests are retried, so every request may arrive more than once.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use object_store::path::Path;
use object_store::{GetOptions, MultipartUpload, ObjectMeta, ObjectStore, ObjectStoreExt, PutMode};
use tokio::time::Instant;

use crate::failure::{Failure, FailureKind};
use crate::limits::{BUCKET_COPY_CHECK, BUCKET_LISTED_OBJECTS, BUCKET_SLOW_TIME};

/// The error code for a copy that the server continues asynchronously after its response.
pub(crate) const COPY_PENDING: &str = "CopyPending";

pub(crate) type Client = Arc<dyn ObjectStore>;

/// A client for the objects below a prefix of a bucket. All keys are relative to the prefix.
pub struct Objects {
    pub(crate) client: Client,
    /// Adds a checksum to each upload, as a bucket with Object Lock demands.
    pub(crate) with_checksums: Fallback,
    /// Deletes one object with each request, for servers such as Google's that know no other way.
    pub(crate) single_deletes: Fallback,
    /// The prefix of all keys: empty, or ending with `/`.
    pub(crate) prefix: String,
}

/// A second client, for a server that rejects a kind of request from the first. After one success, it is used directly.
#[derive(Default)]
pub(crate) struct Fallback {
    client: Option<Client>,
    is_needed: AtomicBool,
}

impl Fallback {
    pub(crate) fn new(client: impl ObjectStore) -> Self {
        Self { client: Some(Arc::new(client)), is_needed: AtomicBool::new(false) }
    }

    fn if_needed(&self) -> Option<&Client> {
        if self.is_needed.load(Ordering::Relaxed) { self.client.as_ref() } else { None }
    }

    async fn run<F>(&self, first: &Client, request: impl Fn(Client) -> F) -> Result<(), Failure>
    where
        F: Future<Output = Result<(), Failure>>,
    {
        if let Some(client) = self.if_needed() {
            return request(Arc::clone(client)).await;
        }
        match (request(Arc::clone(first)).await, &self.client) {
            (Err(failure), Some(client)) if failure.is_unsupported() => request(Arc::clone(client)).await?,
            (result, _) => return result,
        }
        self.is_needed.store(true, Ordering::Relaxed);
        Ok(())
    }
}

impl Objects {
    /// Reads an object or a range of it. Returns fewer bytes if the object ends within the range.
    pub async fn get(&self, key: &str, range: Option<Range<u64>>) -> Result<Bytes, Failure> {
        let options = GetOptions { range: range.map(Into::into), ..GetOptions::default() };
        let object = self.client.get_opts(&self.path_of(key)?, options).await?;
        Ok(object.bytes().await?)
    }

    /// Returns the length of an object. The server's response does not distinguish a missing bucket from a missing
    /// object.
    pub async fn length(&self, key: &str) -> Result<u64, Failure> {
        Ok(self.client.head(&self.path_of(key)?).await?.size)
    }

    pub async fn put(&self, key: &str, bytes: Bytes) -> Result<(), Failure> {
        self.write(key, bytes, PutMode::Overwrite).await
    }

    /// Writes an object unless it exists. After [`FailureKind::Exists`], only reading it tells who wrote it: that may
    /// have been an earlier try of this call, or a writer that has failed since.
    pub async fn create(&self, key: &str, bytes: Bytes) -> Result<(), Failure> {
        self.write(key, bytes, PutMode::Create).await
    }

    async fn write(&self, key: &str, bytes: Bytes, mode: PutMode) -> Result<(), Failure> {
        let path = self.path_of(key)?;
        let put = |client: Client| {
            let path = path.clone();
            let payload = bytes.clone().into();
            let options = mode.clone().into();
            async move {
                client.put_opts(&path, payload, options).await?;
                Ok(())
            }
        };
        self.with_checksums.run(&self.client, put).await
    }

    pub async fn begin_upload(&self, key: &str) -> Result<Box<dyn MultipartUpload>, Failure> {
        // The first part would be too late to find out whether it needs a checksum. A node writes a whole object before.
        let client = self.with_checksums.if_needed().unwrap_or(&self.client);
        Ok(client.put_multipart(&self.path_of(key)?).await?)
    }

    pub async fn copy(&self, from: &str, to: &str) -> Result<(), Failure> {
        match self.client.copy(&self.path_of(from)?, &self.path_of(to)?).await.map_err(Failure::from) {
            Err(failure) if failure.code == COPY_PENDING => self.wait_for_copy(from, to).await,
            copied => copied,
        }
    }

    /// Polls until the target of an asynchronous copy has the length of its source. It is empty until then.
    async fn wait_for_copy(&self, from: &str, to: &str) -> Result<(), Failure> {
        let deadline = Instant::now() + BUCKET_SLOW_TIME;
        let bytes = self.length(from).await?;
        while self.length(to).await? != bytes {
            if Instant::now() >= deadline {
                return Err(Failure::unanswered(format!("the copy was not complete after {BUCKET_SLOW_TIME:?}")));
            }
            tokio::time::sleep(BUCKET_COPY_CHECK).await;
        }
        Ok(())
    }

    /// Returns the key and the length of each object below a folder.
    pub async fn list(&self, folder: &str) -> Result<Vec<(String, u64)>, Failure> {
        let listed = |object: ObjectMeta| self.key_of(&object.location).map(|key| (key, object.size));
        let objects = self.client.list(Some(&self.path_of(folder)?));
        all_pages(objects, listed).await
    }

    /// Returns the keys below a folder that sort after `key`.
    pub async fn list_after(&self, folder: &str, key: &str) -> Result<Vec<String>, Failure> {
        let objects = self.client.list_with_offset(Some(&self.path_of(folder)?), &self.path_of(key)?);
        all_pages(objects, |object| self.key_of(&object.location)).await
    }

    /// Returns the names of the folders directly below `folder`.
    pub async fn list_folders(&self, folder: &str) -> Result<Vec<String>, Failure> {
        let listing = in_time(self.client.list_with_delimiter(Some(&self.path_of(folder)?))).await?;
        Ok(listing.common_prefixes.iter().filter_map(Path::filename).map(str::to_owned).collect())
    }

    /// Deletes objects. A missing one counts as deleted.
    pub async fn delete(&self, keys: &[String]) -> Result<(), Failure> {
        let paths = keys.iter().map(|key| self.path_of(key)).collect::<Result<Vec<_>, _>>()?;
        self.single_deletes.run(&self.client, |client| delete(client, paths.clone())).await
    }

    fn path_of(&self, key: &str) -> Result<Path, Failure> {
        Path::parse(format!("{}{key}", self.prefix)).map_err(|error| Failure::unanswered(error.to_string()))
    }

    fn key_of(&self, path: &Path) -> Option<String> {
        path.as_ref().strip_prefix(&self.prefix).map(str::to_owned)
    }
}

/// Reads a listing. Each page has its own deadline.
async fn all_pages<T>(
    mut objects: stream::BoxStream<'_, object_store::Result<ObjectMeta>>,
    describe: impl Fn(ObjectMeta) -> Option<T>,
) -> Result<Vec<T>, Failure> {
    let mut listed = Vec::new();
    for _ in 0..=BUCKET_LISTED_OBJECTS {
        let Some(object) = in_time(objects.try_next()).await? else { return Ok(listed) };
        listed.extend(describe(object));
    }
    Err(Failure::unanswered(format!("the folder has more than {BUCKET_LISTED_OBJECTS} objects, which is the limit")))
}

async fn in_time<T>(listing: impl Future<Output = object_store::Result<T>>) -> Result<T, Failure> {
    let Ok(listed) = tokio::time::timeout(BUCKET_SLOW_TIME, listing).await else {
        return Err(Failure::unanswered(format!("the listing has not gone on for {BUCKET_SLOW_TIME:?}")));
    };
    Ok(listed?)
}

async fn delete(client: Client, paths: Vec<Path>) -> Result<(), Failure> {
    let mut results = client.delete_stream(stream::iter(paths).map(Ok).boxed());
    while let Some(result) = results.next().await {
        let Err(failure) = result.map_err(Failure::from) else { continue };
        // For one key among many, only the text has the code: `object_store` does not export the type of that error.
        let is_missing = failure.kind == FailureKind::NotFound || failure.text.contains("NoSuchKey");
        if !is_missing {
            return Err(failure);
        }
    }
    Ok(())
}
