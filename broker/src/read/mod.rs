//! The only way to the records of a replica on this node, for every entrance. It checks no rights, and charges no quotas.
//!
//! Invariants: bytes leave only after this process has written or verified them, and each failure of the disk is reported
//! to the replica, which goes offline.

mod acknowledged;
mod ahead;
mod leadership;
pub(crate) mod sessions;

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use highwater_core::queue::Wanted;
use highwater_core::view::View;
use highwater_node::{Partition, find_wanted};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_protocol::message::fetch_response::AbortedTransaction;
use highwater_protocol::wire::Payload;
use highwater_storage::error::StorageError;
use highwater_storage::reader::{Isolation, Slice, TimedRecord};

pub(crate) use self::acknowledged::wait_until_readable;
use self::ahead::ReadAheads;
use crate::base::actions::Actions;
use crate::base::counters::Metrics;
use crate::base::limits::{COLD_BYTES, SENDFILE_BYTES};
use crate::base::memory::MemoryBudget;
use crate::base::notifiers::Notifiers;

/// Reads from all replicas of a node.
pub(crate) struct Reads {
    notifiers: Arc<Notifiers>,
    metrics: Arc<Metrics>,
    /// Memory for reads that have to wait for the disk.
    cold_memory: Arc<MemoryBudget>,
    ahead: ReadAheads,
}

/// Returns the isolation that a request names by its number.
pub(crate) fn isolation(level: i8) -> Isolation {
    if level == 1 { Isolation::ReadCommitted } else { Isolation::ReadUncommitted }
}

/// Returns the offsets that a reader may see.
pub(crate) fn readable(view: &View, isolation: Isolation) -> Range<Offset> {
    match isolation {
        Isolation::ReadUncommitted => view.log_start..view.high_watermark,
        Isolation::ReadCommitted => view.log_start..view.last_stable_offset,
    }
}

/// Returns the aborted transactions of a slice, as a response to Fetch lists them.
pub(crate) fn aborted_transactions(slice: &Slice) -> Vec<AbortedTransaction> {
    let all = slice.aborted.iter();
    all.map(|aborted| AbortedTransaction { producer_id: aborted.producer_id, first_offset: aborted.first_offset.0 })
        .collect()
}

impl Reads {
    pub(crate) fn new(notifiers: Arc<Notifiers>, metrics: Arc<Metrics>) -> Self {
        Self { notifiers, metrics, cold_memory: MemoryBudget::new(COLD_BYTES), ahead: ReadAheads::default() }
    }

    /// Finds whole batches from the start of `offsets`, which must be [`readable`]. With `at_least_one`, the first batch
    /// may be larger than `max_bytes`. [`Self::bytes`] or [`Self::payload`] reads them.
    pub(crate) fn find(
        &self,
        partition: &Arc<dyn Partition>,
        offsets: Range<Offset>,
        max_bytes: usize,
        at_least_one: bool,
        isolation: Isolation,
    ) -> Result<Option<Slice>, ErrorCode> {
        let found = partition.reader().read(offsets.start, offsets.end, max_bytes, at_least_one, isolation);
        found.map_err(|error| self.report(partition, error))
    }

    /// Finds the batches that a queue wants, or else the next one below `end`.
    pub(crate) fn find_wanted(
        &self,
        partition: &Arc<dyn Partition>,
        wanted: &Wanted,
        end: Offset,
        max_bytes: usize,
    ) -> Result<Option<Slice>, ErrorCode> {
        find_wanted(partition.reader(), wanted, end, max_bytes).map_err(|error| self.report(partition, error))
    }

    /// Finds the first record with this timestamp or a later one.
    pub(crate) fn find_timestamp(
        &self,
        partition: &Arc<dyn Partition>,
        offsets: Range<Offset>,
        timestamp: Timestamp,
    ) -> Result<Option<TimedRecord>, ErrorCode> {
        let found = partition.reader().find_timestamp(timestamp, offsets.start, offsets.end);
        found.map_err(|error| self.report(partition, error))
    }

    /// Finds the first record with the highest timestamp.
    pub(crate) fn find_max_timestamp(
        &self,
        partition: &Arc<dyn Partition>,
        offsets: Range<Offset>,
    ) -> Result<Option<TimedRecord>, ErrorCode> {
        let found = partition.reader().max_timestamp(offsets.start, offsets.end);
        found.map_err(|error| self.report(partition, error))
    }

    /// Reads and verifies a slice. Blocks the thread while it waits for the disk.
    pub(crate) fn bytes(&self, partition: &Arc<dyn Partition>, slice: &Slice) -> Result<Bytes, ErrorCode> {
        slice.read_verified().map_err(|error| self.report(partition, error))
    }

    /// Reads and verifies a slice. Another thread waits for the disk, within the memory limit.
    pub(crate) async fn bytes_later(&self, partition: &Arc<dyn Partition>, slice: Slice) -> Result<Bytes, ErrorCode> {
        if let Some(read) = slice.read_resident() {
            return read.map_err(|error| self.report(partition, error));
        }
        self.metrics.cold_reads.fetch_add(1, Ordering::Relaxed);
        let _memory = self.cold_memory.take(slice.length).await;
        let read = tokio::task::spawn_blocking(move || slice.read_verified()).await;
        read.map_err(|_| ErrorCode::KafkaStorageError)?.map_err(|error| self.report(partition, error))
    }

    /// Returns a slice as part of a response. A large one that is verified and in the page cache joins `slices` instead of
    /// being read, and is sent by sendfile.
    pub(crate) async fn payload(
        &self,
        partition: &Arc<dyn Partition>,
        slice: Slice,
        slices: &mut Vec<Slice>,
    ) -> Result<Payload, ErrorCode> {
        let failed = |error| self.report(partition, error);
        if slice.length < SENDFILE_BYTES
            && let Some(read) = slice.read_resident()
        {
            return read.map(Payload::Bytes).map_err(failed);
        }

        let is_ready = can_be_sent(&slice) || {
            self.ahead.wait_for(partition.log_id(), &slice).await;
            can_be_sent(&slice)
        };
        let (slice, bytes) = if is_ready {
            (slice, None)
        } else {
            self.read_cold(slice).await.ok_or(ErrorCode::KafkaStorageError)?.map_err(failed)?
        };
        if let Some(bytes) = bytes {
            return Ok(Payload::Bytes(bytes));
        }

        let hole = Payload::Hole { id: u32::try_from(slices.len()).unwrap_or(u32::MAX), length: slice.length };
        slices.push(slice);
        Ok(hole)
    }

    /// Reads and verifies a slice from the disk, outside the async threads, within the memory limit. Returns the bytes only
    /// if they are still not in the page cache afterwards, because a slow client would keep them in memory. Returns `None`
    /// if the read panicked.
    async fn read_cold(&self, slice: Slice) -> Option<Result<(Slice, Option<Bytes>), StorageError>> {
        self.metrics.cold_reads.fetch_add(1, Ordering::Relaxed);
        let memory = self.cold_memory.take(slice.length).await;
        let read = tokio::task::spawn_blocking(move || {
            let _memory = memory;
            // Another fetch at the same offset may have read it in the meantime.
            if can_be_sent(&slice) {
                return Ok((slice, None));
            }
            let bytes = slice.read_verified()?;
            let is_at_hand = can_be_sent(&slice);
            Ok((slice, (!is_at_hand).then_some(bytes)))
        });
        read.await.ok()
    }

    /// Reports a failed read to the replica. Returns the error code for the client.
    fn report(&self, partition: &Arc<dyn Partition>, error: StorageError) -> ErrorCode {
        let mut actions = Actions::default();
        Arc::clone(partition).read_failed(error, &mut actions);
        actions.run(&self.notifiers);
        ErrorCode::KafkaStorageError
    }
}

/// Whether a slice can be sent by sendfile, without reading it first.
fn can_be_sent(slice: &Slice) -> bool {
    slice.length >= SENDFILE_BYTES && slice.is_trusted_and_resident()
}
