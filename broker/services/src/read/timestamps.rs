//! Searches by time, first in the bucket and then on the disk.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use highwater_node::Partition;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_storage::error::StorageError;
use highwater_storage::reader::{LogReader, TimedRecord};

use super::Reads;
use super::limits::TIME_SEARCH_BYTES;
use crate::base::sharing::CallerId;

impl Reads {
    /// Finds the first record with this timestamp or a later one.
    pub async fn find_timestamp(
        &self,
        caller_id: CallerId,
        partition: &Arc<dyn Partition>,
        offsets: Range<Offset>,
        timestamp: Timestamp,
    ) -> Result<Option<TimedRecord>, ErrorCode> {
        let Range { start: mut from, end } = offsets;
        loop {
            let local_start = partition.reader().first_offset();
            if from < local_start {
                let manifest = partition.manifest().unwrap_or_default();
                let search =
                    self.remote.find_timestamp(caller_id, partition.key(), &manifest, from..local_start, timestamp);
                if let Some(found) = self.within_timeout(search).await? {
                    return Ok(Some(found));
                }
                from = local_start;
            }
            let found =
                self.on_disk(caller_id, partition, move |reader| reader.find_timestamp(timestamp, from, end)).await?;
            // If files were trimmed meanwhile, the bucket has their records.
            if partition.reader().first_offset() <= from {
                return Ok(found);
            }
        }
    }

    /// Finds the first record with the highest timestamp.
    pub async fn find_max_timestamp(
        &self,
        caller_id: CallerId,
        partition: &Arc<dyn Partition>,
        offsets: Range<Offset>,
    ) -> Result<Option<TimedRecord>, ErrorCode> {
        let Range { start, end } = offsets;
        let local = self.on_disk(caller_id, partition, move |reader| reader.max_timestamp(start, end)).await?;
        let local_start = partition.reader().first_offset();
        let manifest = partition.manifest().unwrap_or_default();
        if start >= local_start {
            return Ok(local);
        }
        let remote = self
            .within_timeout(self.remote.max_timestamp(caller_id, partition.key(), &manifest, start..local_start))
            .await?;
        match remote.filter(|newest| local.is_none_or(|local| *newest >= local.timestamp)) {
            Some(newest) => self.find_timestamp(caller_id, partition, offsets, newest).await,
            None => Ok(local),
        }
    }

    /// Finds the first record with this timestamp or a later one on the local disk. Blocks the thread. `None` if the
    /// bucket may have the record.
    pub fn find_local_timestamp(
        &self,
        partition: &Arc<dyn Partition>,
        offsets: Range<Offset>,
        timestamp: Timestamp,
    ) -> Option<Option<TimedRecord>> {
        let found = partition.reader().find_timestamp(timestamp, offsets.start, offsets.end);
        let found = found.map_err(|error| self.report(partition, error)).ok()?;
        (partition.reader().first_offset() <= offsets.start).then_some(found)
    }

    async fn within_timeout<T>(&self, search: impl Future<Output = Result<T, ErrorCode>>) -> Result<T, ErrorCode> {
        let timeout = Duration::from_millis(self.remote.config().lookup_timeout_ms);
        tokio::time::timeout(timeout, search).await.unwrap_or(Err(ErrorCode::RequestTimedOut))
    }

    async fn on_disk<T: Send + 'static>(
        &self,
        caller_id: CallerId,
        partition: &Arc<dyn Partition>,
        search: impl FnOnce(&LogReader) -> Result<T, StorageError> + Send + 'static,
    ) -> Result<T, ErrorCode> {
        let _memory = self.cold_memory.take(caller_id, TIME_SEARCH_BYTES).await;
        let reader = partition.reader().clone();
        let found = tokio::task::spawn_blocking(move || search(&reader)).await;
        found.map_err(|_| ErrorCode::KafkaStorageError)?.map_err(|error| self.report(partition, error))
    }
}
