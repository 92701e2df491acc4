//! The limits of requests to a bucket.

use std::time::Duration;

/// Timeout of a bucket request with all its retries. It grows with each MiB of the request or response.
pub(crate) const BUCKET_REQUEST_TIME: Duration = Duration::from_secs(20);
pub(crate) const BUCKET_TIME_PER_MIB: Duration = Duration::from_secs(2);
/// The backoff before each retry of a bucket request. Some stores accept only one write a second for each key.
pub(crate) const BUCKET_RETRY_PAUSES: [Duration; 2] = [Duration::from_millis(100), Duration::from_secs(1)];
/// How long the bucket may take for work on a whole object or folder, such as a copy.
pub const BUCKET_SLOW_TIME: Duration = Duration::from_secs(300);
/// How often to poll whether an asynchronous copy on the server is complete.
pub(crate) const BUCKET_COPY_CHECK: Duration = Duration::from_secs(1);
/// The largest number of objects in one listing. Without it, a server that repeats its pages would make a listing
/// endless.
pub(crate) const BUCKET_LISTED_OBJECTS: usize = 10_000_000;
/// Most bytes of one read from the bucket.
pub const BUCKET_OBJECT_BYTES: usize = 1 << 30;
/// The minimum limit for the size of the response to a range read. The response for a small range may be an error
/// message, which is longer than the range.
pub(crate) const BUCKET_ERROR_BYTES: usize = 64 * 1024;
/// A file of an upload to a folder is deleted once nobody has written to it for this long.
pub(crate) const BUCKET_STAGING_TIME: Duration = Duration::from_secs(3600);
/// How often to try renaming a staged file into a folder that concurrent deletions keep removing.
pub(crate) const BUCKET_RENAME_TRIES: usize = 5;
