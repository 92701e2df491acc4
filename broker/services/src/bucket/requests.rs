//! Runs the requests of a store on the bucket's threads: paces them, counts them, and names the object in their errors.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use highwater_node::bucket::{Bucket, BucketError, BucketReply, Listed, Upload};
use tokio::runtime::{Builder, Runtime};

use super::counts::{Counts, Operation};
use super::limits::{BUCKET_FILE_THREADS, LEAST_BUCKET_THREADS};
use super::pacer::Pacer;
use super::store::{Parts, Result, Store};
use crate::base::limits::MAX_PARALLELISM;

/// The state that all buckets of a node share, and that outlives a change of the bucket. Dropping it ends running
/// requests.
pub(super) struct Shared {
    runtime: Option<Runtime>,
    counts: Arc<Counts>,
    pub(super) uploads: Arc<Pacer>,
    pub(super) downloads: Arc<Pacer>,
}

impl Shared {
    pub(super) fn new(counts: Arc<Counts>) -> std::result::Result<Arc<Self>, String> {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let runtime = Builder::new_multi_thread()
            .worker_threads((cores / 2).clamp(LEAST_BUCKET_THREADS, MAX_PARALLELISM))
            .max_blocking_threads(BUCKET_FILE_THREADS)
            .thread_name("bucket")
            .enable_all()
            .build()
            .map_err(|error| format!("cannot start the threads for the bucket: {error}"))?;
        let uploads = Arc::new(Pacer::new());
        let downloads = Arc::new(Pacer::new());
        Ok(Arc::new(Self { runtime: Some(runtime), counts, uploads, downloads }))
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        // A runtime that is simply dropped waits for its threads, which no task may do.
        self.runtime.take().expect("it is dropped once").shutdown_background();
    }
}

/// Adapts an async object store to the [`Bucket`] trait.
#[derive(Clone)]
pub(super) struct OpenBucket {
    url: Arc<str>,
    store: Arc<dyn Store>,
    shared: Arc<Shared>,
    is_paced: bool,
}

impl OpenBucket {
    pub(super) fn new(url: &str, store: Arc<dyn Store>, shared: Arc<Shared>) -> Self {
        Self { url: url.into(), store, shared, is_paced: true }
    }

    /// Returns a handle to the same bucket whose requests bypass the rate limits.
    pub(super) fn unpaced(&self) -> Self {
        Self { is_paced: false, ..self.clone() }
    }

    /// Starts a request to the bucket. `key` is only used in its error message.
    fn start<T: Send + 'static>(
        &self,
        operation: Operation,
        key: &str,
        request: impl Future<Output = Result<T>> + Send + 'static,
    ) -> BucketReply<T> {
        let counts = Arc::clone(&self.shared.counts);
        let task = self.shared.runtime.as_ref().expect("it is not dropped").spawn(async move {
            let result = request.await;
            counts.add(operation, result.as_ref().err());
            result
        });
        let url = Arc::clone(&self.url);
        let key = key.to_owned();
        Box::pin(async move {
            let result = task.await.unwrap_or_else(|_| Err(BucketError::Failed("the request was ended".to_owned())));
            result.map_err(|error| explained(error, operation, &format!("{}/{key}", url.trim_end_matches('/'))))
        })
    }

    fn upload(&self, operation: Operation, key: &str, bytes: usize, request: BucketReply<()>) -> BucketReply<()> {
        let pacer = self.is_paced.then(|| Arc::clone(&self.shared.uploads));
        let counts = Arc::clone(&self.shared.counts);
        self.start(operation, key, async move {
            if let Some(pacer) = pacer {
                pacer.admit(bytes as u64).await;
            }
            request.await?;
            counts.uploaded_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
            Ok(())
        })
    }
}

impl Bucket for OpenBucket {
    fn url(&self) -> &str {
        &self.url
    }

    fn get(&self, key: &str, range: Option<Range<u64>>) -> BucketReply<Bytes> {
        let store = Arc::clone(&self.store);
        let name = key.to_owned();
        let pacer = self.is_paced.then(|| Arc::clone(&self.shared.downloads));
        let counts = Arc::clone(&self.shared.counts);
        self.start(Operation::Get, key, async move {
            if let Some(pacer) = pacer
                && let Some(range) = &range
            {
                pacer.admit(range.end - range.start).await;
            }
            let bytes = store.get(&name, range.clone()).await?;
            counts.downloaded_bytes.fetch_add(bytes.len() as u64, Ordering::Relaxed);
            match range {
                Some(Range { start, end }) if end - start != bytes.len() as u64 => Err(BucketError::Damaged(format!(
                    "it has {} of the {} bytes from position {start}",
                    bytes.len(),
                    end - start
                ))),
                _ => Ok(bytes),
            }
        })
    }

    fn put(&self, key: &str, bytes: Bytes) -> BucketReply<()> {
        let store = Arc::clone(&self.store);
        let name = key.to_owned();
        self.upload(Operation::Put, key, bytes.len(), Box::pin(async move { store.put(&name, bytes).await }))
    }

    fn begin_upload(&self, key: &str) -> BucketReply<Box<dyn Upload>> {
        let store = Arc::clone(&self.store);
        let name = key.to_owned();
        let parts = self.start(Operation::Begin, key, async move { store.begin_upload(&name).await });
        let bucket = self.clone();
        let key = key.to_owned();
        Box::pin(async move { Ok(Box::new(OpenUpload { bucket, key, parts: parts.await? }) as Box<dyn Upload>) })
    }

    fn copy(&self, from: &str, to: &str) -> BucketReply<()> {
        let store = Arc::clone(&self.store);
        let source = from.to_owned();
        let target = to.to_owned();
        self.start(Operation::Copy, from, async move { store.copy(&source, &target).await })
    }

    fn list(&self, folder: &str) -> BucketReply<Vec<Listed>> {
        let store = Arc::clone(&self.store);
        let name = folder.to_owned();
        self.start(Operation::List, folder, async move { store.list(&name).await })
    }

    fn list_folders(&self, folder: &str) -> BucketReply<Vec<String>> {
        let store = Arc::clone(&self.store);
        let name = folder.to_owned();
        self.start(Operation::List, folder, async move { store.list_folders(&name).await })
    }

    fn delete(&self, keys: Vec<String>) -> BucketReply<()> {
        let named = match keys.as_slice() {
            [] => return Box::pin(async { Ok(()) }),
            [key] => key.clone(),
            [key, others @ ..] => format!("{key} and {} more", others.len()),
        };
        let store = Arc::clone(&self.store);
        self.start(Operation::Delete, &named, async move { store.delete(keys).await })
    }
}

struct OpenUpload {
    bucket: OpenBucket,
    key: String,
    parts: Box<dyn Parts>,
}

impl Upload for OpenUpload {
    fn put_part(&mut self, bytes: Bytes) -> BucketReply<()> {
        self.bucket.upload(Operation::Part, &self.key, bytes.len(), self.parts.add(bytes))
    }

    fn complete(self: Box<Self>) -> BucketReply<()> {
        self.bucket.start(Operation::Complete, &self.key, self.parts.complete())
    }

    fn abort(self: Box<Self>) -> BucketReply<()> {
        self.bucket.start(Operation::Abort, &self.key, self.parts.abort())
    }
}

fn explained(mut error: BucketError, operation: Operation, object: &str) -> BucketError {
    let verb = match operation {
        Operation::Get => "read",
        Operation::Put | Operation::Begin | Operation::Part | Operation::Complete => "write",
        Operation::Abort => "abort the upload of",
        Operation::Copy => "copy",
        Operation::List => "list",
        Operation::Delete => "delete",
    };
    let (BucketError::NotFound(text)
    | BucketError::Damaged(text)
    | BucketError::Denied(text)
    | BucketError::Failed(text)) = &mut error;
    *text = format!("cannot {verb} {object}: {text}");
    error
}
