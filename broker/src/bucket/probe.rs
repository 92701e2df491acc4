//! The test of a bucket: writes, reads, lists and deletes a small object.

use bytes::Bytes;
use highwater_node::bucket::{Bucket, BucketError};
use uuid::Uuid;

use super::requests::OpenBucket;
use crate::base::random;

/// Returns the first failure. Each node has one name for its object, so failed tests leave at most one behind.
pub(super) async fn run(bucket: &OpenBucket, cluster_id: Uuid, node_id: i32) -> Result<(), String> {
    let (bucket, folder) = (bucket.unpaced(), format!("{cluster_id}/test-{node_id}"));
    let key = format!("{folder}/object");
    let content = Bytes::from(format!("test {:016x}", random()));
    bucket.put(&key, content.clone()).await.map_err(|error| error.to_string())?;

    let read = read_back(&bucket, &folder, &key, content).await;
    let deleted = bucket.delete(vec![key]).await;
    read.and(deleted).map_err(|error| error.to_string())
}

async fn read_back(bucket: &OpenBucket, folder: &str, key: &str, content: Bytes) -> Result<(), BucketError> {
    let fault = |what| Err(BucketError::Failed(format!("{} {what} {key}, which was just written", bucket.url())));
    if bucket.get(key, Some(1..content.len() as u64)).await? != content[1..] {
        return fault("returns other bytes for");
    }
    if !bucket.list(folder).await?.iter().any(|listed| listed.key == key) {
        return fault("does not list");
    }
    Ok(())
}
