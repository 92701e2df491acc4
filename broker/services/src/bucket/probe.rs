//! The test of a bucket: writes, reads, lists and deletes a small object.

use std::sync::Arc;

use bytes::Bytes;
use highwater_node::bucket::{Bucket, BucketError};
use tokio::sync::Mutex;
use uuid::Uuid;

use super::requests::OpenBucket;
use crate::base::random;

const CONTENT: &[u8] = b"A node has tested this bucket. This object may be deleted.";

/// A bucket with its access test. All tests write the same object, so failed ones leave at most one behind.
pub(super) struct Probe {
    pub(super) bucket: Arc<OpenBucket>,
    /// The name of the test object. The lock is held during a test.
    name: Mutex<String>,
}

impl Probe {
    pub(super) fn new(bucket: OpenBucket) -> Self {
        Self { bucket: Arc::new(bucket), name: Mutex::new(format!("{:016x}", random())) }
    }

    /// Tests the bucket: writes, reads, lists and deletes a small object. Returns the first failure.
    pub(super) async fn run(&self, cluster_id: Uuid, node_id: i32) -> Result<(), BucketError> {
        let name = self.name.lock().await;
        let bucket = self.bucket.unpaced();
        let folder = format!("{cluster_id}/test-{node_id}");
        let key = format!("{folder}/{name}");
        bucket.put(&key, Bytes::from_static(CONTENT)).await?;

        let read = read_back(&bucket, &folder, &key).await;
        let deleted = bucket.delete(vec![key]).await;
        read.and(deleted)
    }
}

async fn read_back(bucket: &OpenBucket, folder: &str, key: &str) -> Result<(), BucketError> {
    let bytes = bucket.get(key, Some(1..CONTENT.len() as u64)).await?;
    if bytes != CONTENT[1..] {
        let reason = format!("{} returns other bytes for {key}, which was just written", bucket.url());
        return Err(BucketError::Failed(reason));
    }

    let objects = bucket.list(folder).await?;
    if !objects.iter().any(|object| object.key == key) {
        let reason = format!("{} does not list {key}, which was just written", bucket.url());
        return Err(BucketError::Failed(reason));
    }
    Ok(())
}
