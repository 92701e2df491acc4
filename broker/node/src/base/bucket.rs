//! The bucket, as a node uses it. The process talks to S3 or to a folder, and the simulator has one that fails.
//!
//! The duties of an implementation:
//! 1. Start a request when it is made, and go on if its reply is dropped. Any thread may poll a reply, without a runtime.
//! 2. Answer each request within a limited time. After an error, a change may have happened, or may still happen.
//! 3. Confirm a change only once it is durable, and every later read and listing sees it.

use std::ops::Range;
use std::pin::Pin;

use bytes::Bytes;

/// The answer to a request.
pub type BucketReply<T> = Pin<Box<dyn Future<Output = Result<T, BucketError>> + Send>>;

/// Why a request has failed. Each text names the object and the cause, and never a secret.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum BucketError {
    /// The bucket exists, and lacks the object.
    #[error("{0}")]
    NotFound(String),
    /// The object is shorter than it should be, or fails its check.
    #[error("{0}")]
    Damaged(String),
    /// The credentials are wrong, or lack a right. It takes an operator to change that.
    #[error("{0}")]
    Denied(String),
    /// Any other failure of a request to the bucket. A retry may succeed.
    #[error("{0}")]
    Failed(String),
}

/// An object in a listing.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Listed {
    /// The object's key.
    pub key: String,
    /// The object's size in bytes.
    pub bytes: u64,
}

/// A store of objects. Keys are paths with `/` below the prefix of its URL.
pub trait Bucket: Send + Sync {
    /// Returns `remote.bucket`.
    fn url(&self) -> &str;
    /// Reads an object, or a range of it that is not empty.
    fn get(&self, key: &str, range: Option<Range<u64>>) -> BucketReply<Bytes>;
    /// Creates or replaces an object, all at once.
    fn put(&self, key: &str, bytes: Bytes) -> BucketReply<()>;
    /// Begins an object that is sent in parts.
    fn begin_upload(&self, key: &str) -> BucketReply<Box<dyn Upload>>;
    /// Creates or replaces an object with the bytes of another.
    fn copy(&self, from: &str, to: &str) -> BucketReply<()>;
    /// Lists the objects below a folder, at any depth, in any order. `folder` has no `/` at its end; an empty one is
    /// the whole bucket.
    fn list(&self, folder: &str) -> BucketReply<Vec<Listed>>;
    /// Lists the names of the folders directly below `folder`.
    fn list_folders(&self, folder: &str) -> BucketReply<Vec<String>>;
    /// Deletes objects. One that is missing counts as deleted.
    fn delete(&self, keys: Vec<String>) -> BucketReply<()>;
}

/// An object that is being sent. Nobody sees it before it is complete.
pub trait Upload: Send {
    /// Sends the next part. Several may be on their way. All but the last have the same length, of at least 5 MiB.
    fn put_part(&mut self, bytes: Bytes) -> BucketReply<()>;
    /// Makes the object visible, after all parts were confirmed.
    fn complete(self: Box<Self>) -> BucketReply<()>;
    /// Cancels the upload, and deletes the parts that were uploaded.
    fn abort(self: Box<Self>) -> BucketReply<()>;
}
