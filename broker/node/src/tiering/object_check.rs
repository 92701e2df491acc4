//! Finds out whether the bucket has an object as it was uploaded.

use highwater_core::manifest::Row;
use highwater_storage::object::{Block, Trailer};

use super::files::Folder;
use super::job::Job;
use crate::base::bucket::BucketError;

/// How much of an object a check reads: only its trailer, or all blocks.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Depth {
    Trailer,
    AllBlocks,
}

/// Whether the object of `row` exists in the bucket and has the right CRCs, as far as `depth` reads it. A missing or
/// damaged object gives `false`; any other failure of the bucket is an error.
pub(super) async fn is_intact(job: &Job, folder: Folder, row: &Row, depth: Depth) -> Result<bool, BucketError> {
    match has_right_crcs(job, &folder.key_of(row), row, depth).await {
        Err(BucketError::NotFound(_) | BucketError::Damaged(_)) => Ok(false),
        checked => checked,
    }
}

async fn has_right_crcs(job: &Job, key: &str, row: &Row, depth: Depth) -> Result<bool, BucketError> {
    let bytes = job.bucket.get(key, Some(row.trailer())).await?;
    let Ok(trailer) = Trailer::decode(&bytes, row.crc) else { return Ok(false) };
    if depth == Depth::Trailer {
        return Ok(true);
    }

    for info in trailer.blocks_from(row.offsets().start) {
        let bytes = job.bucket.get(key, Some(info.range())).await?;
        if Block::decode(bytes, info).is_err() {
            return Ok(false);
        }
    }
    Ok(true)
}
