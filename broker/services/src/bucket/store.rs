//! What an S3 server and a folder have in common.

use std::ops::Range;

use async_trait::async_trait;
use bytes::Bytes;
use highwater_node::bucket::{BucketError, BucketReply, Listed};

/// The result of a bucket request. An error's text has only the cause; the caller adds what it was doing.
pub(super) type Result<T> = std::result::Result<T, BucketError>;

/// The requests of a [`Bucket`](highwater_node::bucket::Bucket), as futures that need a runtime.
#[async_trait]
pub(super) trait Store: Send + Sync {
    /// Reads an object or a range of it. Returns fewer bytes if the object ends within the range.
    async fn get(&self, key: &str, range: Option<Range<u64>>) -> Result<Bytes>;
    async fn put(&self, key: &str, bytes: Bytes) -> Result<()>;
    async fn begin_upload(&self, key: &str) -> Result<Box<dyn Parts>>;
    async fn copy(&self, from: &str, to: &str) -> Result<()>;
    async fn list(&self, folder: &str) -> Result<Vec<Listed>>;
    async fn list_folders(&self, folder: &str) -> Result<Vec<String>>;
    async fn delete(&self, keys: Vec<String>) -> Result<()>;
}

/// A multipart upload. A part gets its number when it is added, and is sent when its future is polled.
pub(super) trait Parts: Send {
    fn add(&mut self, bytes: Bytes) -> BucketReply<()>;
    fn complete(self: Box<Self>) -> BucketReply<()>;
    fn abort(self: Box<Self>) -> BucketReply<()>;
}
