//! Fixed limits of the bucket, which no setting changes.

use std::time::Duration;

use crate::base::backoff::Backoff;

/// The minimum number of threads that sign and send requests to the bucket.
pub(super) const LEAST_BUCKET_THREADS: usize = 2;
/// The number of threads that may block on the files of a folder.
pub(super) const BUCKET_FILE_THREADS: usize = 32;
/// How long a read or a write in a folder may take.
pub(super) const BUCKET_FILE_TIME: Duration = Duration::from_secs(30);
/// The first and the longest pause between two tests of a bucket that fails.
pub(super) const BUCKET_TEST_BACKOFF: Backoff =
    Backoff { first: Duration::from_secs(1), longest: Duration::from_secs(60) };
/// How often a node checks for changed bucket settings.
pub(super) const BUCKET_SETTINGS_CHECK: Duration = Duration::from_secs(1);
