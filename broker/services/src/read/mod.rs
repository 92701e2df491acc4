//! The only way to the records of a replica on this node, for every entrance. It checks no rights, and charges no quotas.
//!
//! Invariants: bytes leave only after this process has written or verified them, and each failure of the disk is reported
//! to the replica, which goes offline. A failure of the bucket never is.

mod acknowledged;
mod ahead;
pub mod fetched;
mod leadership;
mod limits;
pub mod remote;
pub mod sessions;
mod timestamps;
mod waiting;

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use highwater_core::queue::Wanted;
use highwater_core::view::View;
use highwater_node::{Found, Partition};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Offset;
use highwater_protocol::message::fetch_response::AbortedTransaction;
use highwater_protocol::wire::Payload;
use highwater_storage::error::StorageError;
use highwater_storage::index::aborted::AbortedTransaction as Aborted;
use highwater_storage::reader::{Isolation, Slice};

pub use self::acknowledged::wait_until_readable;
use self::ahead::ReadAheads;
use self::limits::COLD_BYTES;
use self::remote::{RemoteReads, RemoteSlice, Unread};
use self::waiting::WaitingFetches;
use crate::base::actions::Actions;
use crate::base::counters::Metrics;
use crate::base::limits::{READ_BYTES, SENDFILE_BYTES};
use crate::base::memory;
use crate::base::notifiers::Notifiers;
use crate::base::sharing::{CallerId, Hold, Pool, Pools};

/// Reads from all replicas of a node.
pub struct Reads {
    notifiers: Arc<Notifiers>,
    metrics: Arc<Metrics>,
    /// Memory for reads that have to wait for the disk.
    cold_memory: Arc<Pool>,
    ahead: ReadAheads,
    pub remote: Arc<RemoteReads>,
    pub waiting: WaitingFetches,
}

/// Consecutive whole batches.
pub enum Records {
    /// Batches on the local disk that have not been read yet.
    Local(Slice),
    /// Batches from the bucket, which are already in memory.
    Remote(RemoteSlice),
}

impl Records {
    /// The offsets of the first record and of the next read.
    pub fn offsets(&self) -> Range<Offset> {
        match self {
            Self::Local(slice) => slice.first..slice.next,
            Self::Remote(slice) => slice.batches.first..slice.batches.next,
        }
    }

    /// The length of the batches in bytes.
    pub fn length(&self) -> usize {
        match self {
            Self::Local(slice) => slice.length,
            Self::Remote(slice) => slice.batches.bytes.len(),
        }
    }

    /// Returns how many bytes of the batches a response copies into memory. The rest stays in its file or block.
    pub fn copied_bytes(&self) -> usize {
        match self {
            Self::Local(slice) if slice.length < SENDFILE_BYTES => slice.length,
            Self::Local(_) | Self::Remote(_) => 0,
        }
    }

    /// For a read of committed records: the aborted transactions among them, ordered by first offset.
    pub fn aborted(&self) -> &[Aborted] {
        match self {
            Self::Local(slice) => &slice.aborted,
            Self::Remote(slice) => &slice.batches.aborted,
        }
    }
}

/// Returns the isolation that a request names by its number.
pub fn isolation(level: i8) -> Isolation {
    if level == 1 { Isolation::ReadCommitted } else { Isolation::ReadUncommitted }
}

/// Returns the offsets that a reader may see.
pub fn readable(view: &View, isolation: Isolation) -> Range<Offset> {
    match isolation {
        Isolation::ReadUncommitted => view.log_start..view.high_watermark,
        Isolation::ReadCommitted => view.log_start..view.last_stable_offset,
    }
}

/// Returns aborted transactions as a response to Fetch lists them.
pub fn aborted_transactions(aborted: &[Aborted]) -> Vec<AbortedTransaction> {
    aborted
        .iter()
        .map(|aborted| AbortedTransaction { producer_id: aborted.producer_id, first_offset: aborted.first_offset.0 })
        .collect()
}

impl Reads {
    pub fn new(notifiers: Arc<Notifiers>, metrics: Arc<Metrics>, remote: Arc<RemoteReads>, pools: &Pools) -> Self {
        let cold_memory = pools.add_buffers("disk_read_bytes", COLD_BYTES, Hold::Brief);
        Self {
            notifiers,
            metrics,
            cold_memory,
            ahead: ReadAheads::default(),
            remote,
            waiting: WaitingFetches::new(pools),
        }
    }

    /// Finds whole batches from the start of `offsets`, which must be [`readable`]. With `at_least_one`, the first batch
    /// may be larger than `max_bytes`. [`Self::bytes_later`] or [`Self::payload`] reads them. Never waits for the bucket.
    pub fn find(
        &self,
        caller_id: CallerId,
        partition: &Arc<dyn Partition>,
        offsets: Range<Offset>,
        max_bytes: usize,
        at_least_one: bool,
        isolation: Isolation,
    ) -> Result<Option<Records>, Unread> {
        self.records(caller_id, partition, partition.find(offsets, max_bytes, at_least_one, isolation))
    }

    /// Finds whole batches from the start of `offsets`, if they are on the local disk. [`Self::bytes`] reads them.
    pub fn find_local(
        &self,
        partition: &Arc<dyn Partition>,
        offsets: Range<Offset>,
        max_bytes: usize,
        isolation: Isolation,
    ) -> Option<Slice> {
        match partition.find(offsets, max_bytes, true, isolation) {
            Ok(Found::Local(slice)) => Some(slice),
            Ok(Found::Remote(_) | Found::Nothing | Found::NotYet) => None,
            Err(error) => {
                self.report(partition, error);
                None
            }
        }
    }

    /// Whether the batch on the disk that contains an offset has fewer records than offsets.
    pub fn has_removed_records(&self, partition: &Arc<dyn Partition>, offset: Offset) -> bool {
        match partition.reader().header_at(offset) {
            Ok(header) => header.is_some_and(|header| header.count <= header.last_offset_delta),
            Err(error) => {
                self.report(partition, error);
                false
            }
        }
    }

    /// Finds the batches with the offsets that a queue wants to deliver, or else the next batch below `end`.
    pub(crate) fn find_wanted(
        &self,
        caller_id: CallerId,
        partition: &Arc<dyn Partition>,
        wanted: &Wanted,
        end: Offset,
        max_bytes: usize,
    ) -> Result<Option<Records>, Unread> {
        self.records(caller_id, partition, partition.find_wanted(wanted, end, max_bytes))
    }

    fn records(
        &self,
        caller_id: CallerId,
        partition: &Arc<dyn Partition>,
        found: Result<Found, StorageError>,
    ) -> Result<Option<Records>, Unread> {
        match found.map_err(|error| Unread::Failed(self.report(partition, error)))? {
            Found::Local(slice) => Ok(Some(Records::Local(slice))),
            Found::Remote(range) => Ok(self.remote.read(caller_id, partition.key(), &range)?.map(Records::Remote)),
            Found::Nothing => Ok(None),
            Found::NotYet => Err(Unread::Later(self.remote.change())),
        }
    }

    /// Reads and verifies a slice. Blocks the thread while it waits for the disk.
    pub fn bytes(&self, partition: &Arc<dyn Partition>, slice: &Slice) -> Result<Bytes, ErrorCode> {
        slice.read_verified().map_err(|error| self.report(partition, error))
    }

    /// Reads and verifies batches. Another thread waits for the disk, within the memory limit.
    pub async fn bytes_later(
        &self,
        caller_id: CallerId,
        partition: &Arc<dyn Partition>,
        records: Records,
    ) -> Result<Bytes, ErrorCode> {
        let slice = match records {
            Records::Local(slice) => slice,
            Records::Remote(slice) => return Ok(self.remote.deliver(slice).bytes),
        };
        let Ok(_reserved) = highwater_protocol::records::memory::reserve(slice.length) else {
            return Err(ErrorCode::KafkaStorageError);
        };
        if let Some(read) = slice.read_resident() {
            return read.map_err(|error| self.report(partition, error));
        }

        self.metrics.cold_reads.fetch_add(1, Ordering::Relaxed);
        let _memory = self.cold_memory.take(caller_id, slice.length).await;
        let Ok(read) = tokio::task::spawn_blocking(move || slice.read_verified()).await else {
            return Err(ErrorCode::KafkaStorageError);
        };
        read.map_err(|error| self.report(partition, error))
    }

    /// Returns batches as part of a response. A large slice that is verified and in the page cache joins `slices` instead of
    /// being read, and is sent by sendfile.
    pub async fn payload(
        &self,
        caller_id: CallerId,
        partition: &Arc<dyn Partition>,
        records: Records,
        slices: &mut Vec<Slice>,
    ) -> Result<Payload, ErrorCode> {
        let slice = match records {
            Records::Local(slice) => slice,
            Records::Remote(slice) => return Ok(Payload::Bytes(self.remote.deliver(slice).bytes)),
        };
        let failed = |error| self.report(partition, error);
        if slice.length < SENDFILE_BYTES
            && let Some(read) = slice.read_resident()
        {
            return read.map(Payload::Bytes).map_err(failed);
        }

        let mut is_ready = can_be_sent(&slice);
        if !is_ready {
            self.ahead.wait_for(partition.log_id(), &slice).await;
            is_ready = can_be_sent(&slice);
        }
        let (slice, bytes) = if is_ready {
            (slice, None)
        } else {
            let Some(read) = self.read_cold(caller_id, slice).await else { return Err(ErrorCode::KafkaStorageError) };
            read.map_err(failed)?
        };
        if let Some(bytes) = bytes {
            // Slow consumers would keep them. Without records, the consumer asks for them again.
            memory::expect(bytes.len());
            if bytes.len() > READ_BYTES && memory::current().is_full() {
                return Ok(Payload::default());
            }
            return Ok(Payload::Bytes(bytes));
        }

        let hole = Payload::Hole { id: u32::try_from(slices.len()).unwrap_or(u32::MAX), length: slice.length };
        slices.push(slice);
        Ok(hole)
    }

    /// Reads and verifies a slice from the disk, outside the async threads, within the memory limit. Returns the bytes only
    /// if they are still not in the page cache afterwards, because a slow client would keep them in memory. Returns `None`
    /// if the read panicked.
    async fn read_cold(
        &self,
        caller_id: CallerId,
        slice: Slice,
    ) -> Option<Result<(Slice, Option<Bytes>), StorageError>> {
        self.metrics.cold_reads.fetch_add(1, Ordering::Relaxed);
        let memory = self.cold_memory.take(caller_id, slice.length).await;
        let read = tokio::task::spawn_blocking(move || {
            let _memory = memory;
            // Another fetch at the same offset may have read it in the meantime.
            if can_be_sent(&slice) {
                return Ok((slice, None));
            }
            let bytes = slice.read_verified()?;
            if can_be_sent(&slice) {
                return Ok((slice, None));
            }
            Ok((slice, Some(bytes)))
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
