//! Searches by time in the bucket. Rows and trailers know their newest records, so a search reads one block.

use std::ops::Range;
use std::sync::Arc;

use highwater_core::manifest::{Manifest, Row};
use highwater_node::ReplicaKey;
use highwater_node::tiering::Folder;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_storage::error::StorageError;
use highwater_storage::object::{Block, BlockInfo};
use highwater_storage::reader::TimedRecord;

use super::downloads::ObjectPart;
use super::{RemoteReads, retry_until_read};
use crate::base::sharing::CallerId;

impl RemoteReads {
    /// Finds the first record with this timestamp or a later one, in the objects that have some of the offsets.
    pub(in crate::read) async fn find_timestamp(
        self: &Arc<Self>,
        caller_id: CallerId,
        of: &ReplicaKey,
        manifest: &Manifest,
        offsets: Range<Offset>,
        timestamp: Timestamp,
    ) -> Result<Option<TimedRecord>, ErrorCode> {
        let folder = self.folder(of);
        let from = offsets.start;
        for row in rows(manifest, &offsets).into_iter().filter(|row| row.newest >= timestamp.0) {
            let trailer = retry_until_read(|| self.trailer(caller_id, folder, row)).await?;
            for info in trailer.blocks_from(from).iter().filter(|info| info.newest >= timestamp) {
                let found = self
                    .search(caller_id, folder, row, info, move |block| block.find_timestamp(timestamp, from))
                    .await?;
                if found.is_some() {
                    return Ok(found);
                }
            }
        }
        Ok(None)
    }

    /// Returns the highest timestamp in the bucket's objects that have some of the offsets.
    pub(in crate::read) async fn max_timestamp(
        self: &Arc<Self>,
        caller_id: CallerId,
        of: &ReplicaKey,
        manifest: &Manifest,
        offsets: Range<Offset>,
    ) -> Result<Option<Timestamp>, ErrorCode> {
        let folder = self.folder(of);
        let from = offsets.start;
        let rows = rows(manifest, &offsets);
        let newest = rows.iter().filter(|row| row.base_offset >= from.0).map(|row| Timestamp(row.newest)).max();
        // The newest record of the first object may be below the log start.
        let Some(cut) = rows.first().filter(|row| row.base_offset < from.0 && Some(Timestamp(row.newest)) > newest)
        else {
            return Ok(newest);
        };
        let trailer = retry_until_read(|| self.trailer(caller_id, folder, cut)).await?;
        let (first, later) = trailer.blocks_from(from).split_first().expect("a row ends with its last block");
        let in_first = self.search(caller_id, folder, cut, first, move |block| block.max_timestamp(from)).await?;
        Ok(newest.max(in_first).max(later.iter().map(|info| info.newest).max()))
    }

    /// Looks into a block on another thread, because its batches may have to be decompressed.
    async fn search<T: Send + 'static>(
        self: &Arc<Self>,
        caller_id: CallerId,
        folder: Folder,
        row: &Row,
        info: &BlockInfo,
        look: impl FnOnce(&Block) -> Result<T, StorageError> + Send + 'static,
    ) -> Result<T, ErrorCode> {
        let block = retry_until_read(|| self.block(caller_id, folder, row, info)).await?;
        let found = tokio::task::spawn_blocking(move || look(&block)).await;
        // A search of many partitions must not hold the cache for a consumer that may never come.
        self.cache.lock().finish(&ObjectPart { caller_id, folder, row, block: Some(info) }.key());
        found.ok().and_then(Result::ok).ok_or(ErrorCode::KafkaStorageError)
    }
}

fn rows<'a>(manifest: &'a Manifest, offsets: &Range<Offset>) -> Vec<&'a Row> {
    manifest.rows_from(offsets.start).take_while(|row| row.base_offset < offsets.end.0).collect()
}
