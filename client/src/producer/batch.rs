//! A batch of records for one partition, from its first record to its result.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use highwater_protocol::records::batch::{Batch as EncodedBatch, RecordsError, sequence_after};
use highwater_protocol::records::record::records;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::Instant;

use super::accumulator::{NamedPartition, Outcome};
use super::delivery::{BatchResult, Delivery, Promise};
use super::encoder::{BatchEncoder, Contents};
use super::losses::Losses;
use crate::error::{Error, Kind, Result};
use crate::hooks::{FailedBatch, Hooks, TransferredBatch};
use crate::record::RecordRef;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum State {
    /// The batch waits to be sent, and accepts records unless it is closed.
    Waiting,
    /// The batch was sent, and has no response yet.
    InFlight,
    /// The batch has a result. The queue removes it later.
    Done,
}

#[derive(Debug)]
pub(super) struct Batch {
    pub(super) number: u64,
    pub(super) state: State,
    pub(super) is_closed: bool,
    /// Whether the batch is sent without lingering. It still accepts records until then.
    pub(super) is_urgent: bool,
    pub(super) created: Instant,
    /// The batch's bytes. Empty while the sender compresses them.
    pub(super) contents: Contents,
    pub(super) records: u32,
    /// The size before compression.
    pub(super) bytes: usize,
    /// The part of the producer's buffer that the records occupy.
    buffered_bytes: usize,
    pub(super) sequence: Option<i32>,
    /// The broker may have written the batch in an earlier attempt.
    pub(super) possibly_written: bool,
    /// Whether this batch is half of one that was too large.
    pub(super) is_split: bool,
    /// Why the last attempt failed.
    pub(super) last_error: Option<Error>,
    promise: Promise,
    pub(super) flushed: Vec<oneshot::Sender<()>>,
}

/// The producer's accounting that a finished batch updates: buffer space, hooks and counts of failures.
#[derive(Debug)]
pub(super) struct Ledger {
    /// The free bytes of the producer's buffer.
    pub(super) buffer_space: Arc<Semaphore>,
    /// Batches that the hooks have not seen yet; `None` without hooks.
    pub(super) finished: Option<Vec<FinishedBatch>>,
    /// The records that fail while the producer closes. `None` until `close_within` asks for them.
    pub(super) failures: Option<Failures>,
    pub(super) losses: Losses,
}

/// The records that have failed while the producer closes.
#[derive(Clone, Debug, Default)]
pub(super) struct Failures {
    pub(super) records: usize,
    pub(super) first: Option<Error>,
    /// Whether at least one of the failed records may be in the log.
    pub(super) possibly_written: bool,
}

/// The summary of an acknowledged or failed batch that is passed to the client's hooks.
#[derive(Debug)]
pub(super) struct FinishedBatch {
    partition: NamedPartition,
    records: usize,
    bytes: usize,
    compressed_bytes: usize,
    error: Option<Error>,
}

impl Batch {
    pub(super) fn new(number: u64, created: Instant, buffer: BytesMut) -> Self {
        Self {
            number,
            state: State::Waiting,
            is_closed: false,
            is_urgent: false,
            created,
            contents: Contents::Open(BatchEncoder::new(buffer)),
            records: 0,
            bytes: 0,
            buffered_bytes: 0,
            sequence: None,
            possibly_written: false,
            is_split: false,
            last_error: None,
            promise: Promise::default(),
            flushed: Vec::new(),
        }
    }

    /// Returns the encoder of a batch that was never sent.
    pub(super) fn encoder(&mut self) -> &mut BatchEncoder {
        let Contents::Open(encoder) = &mut self.contents else { unreachable!("a batch is closed before it is sealed") };
        encoder
    }

    /// Adds a record that occupies `buffered_bytes` bytes of the producer's buffer.
    #[inline]
    pub(super) fn push(&mut self, record: &RecordRef<'_>, timestamp: i64, buffered_bytes: usize) -> Delivery {
        let encoder = self.encoder();
        encoder.push(record, timestamp);
        self.bytes = encoder.len();
        self.buffered_bytes += buffered_bytes;
        self.records += 1;
        self.promise.delivery(self.records - 1, timestamp)
    }

    /// Queues the batch to be sent again.
    pub(super) fn retry(&mut self, error: Error, possibly_written: bool) {
        self.state = State::Waiting;
        self.possibly_written = possibly_written;
        self.last_error = Some(error);
    }

    /// Returns whether the broker may have written the batch with its current sequence number, so that resending it
    /// with another number could create a duplicate.
    pub(super) fn may_be_written(&self) -> bool {
        self.possibly_written && self.sequence.is_some()
    }

    /// Returns the bytes that were sent, if any.
    fn sealed(&self) -> Bytes {
        match &self.contents {
            Contents::Sealed(bytes) => bytes.clone(),
            Contents::Open(_) => Bytes::new(),
        }
    }

    /// Keeps the first half of the records and returns a batch with the second half.
    pub(super) fn split_off_half(&mut self, number: u64) -> Result<Self> {
        let corrupt = |error: RecordsError| Error::new(Kind::Corrupt, error.to_string()).with_source(error);
        let whole = EncodedBatch::split_off(&mut self.sealed()).map_err(corrupt)?;
        let half = self.records / 2;
        let [mut first, mut second] = [self.number, number].map(|number| Self {
            is_closed: true,
            is_split: true,
            possibly_written: self.possibly_written,
            last_error: self.last_error.clone(),
            ..Self::new(number, self.created, BytesMut::new())
        });
        for (at, record) in (0..).zip(records(&whole, usize::MAX).map_err(corrupt)?) {
            let record = record.map_err(corrupt)?;
            let borrowed = RecordRef::from_decoded(&record);
            let batch = if at < half { &mut first } else { &mut second };
            drop(batch.push(&borrowed, record.timestamp, borrowed.size()));
        }
        first.sequence = self.sequence;
        second.sequence = self.sequence.map(|base| sequence_after(base, i32::try_from(half).unwrap_or(i32::MAX)));
        second.flushed = std::mem::take(&mut self.flushed);
        self.promise.split(half, [&first.promise, &second.promise]);
        *self = first;
        Ok(second)
    }

    pub(super) fn finish(&mut self, target: &NamedPartition, outcome: Outcome, ledger: &mut Ledger) {
        self.state = State::Done;
        let (result, error) = match outcome {
            Outcome::Failed(error) | Outcome::Unwritten(error) => (BatchResult::Failed(error.clone()), Some(error)),
            Outcome::Written { base_offset, log_append_time } => {
                (BatchResult::Written { partition: target.clone(), base_offset, log_append_time }, None)
            }
        };
        if let Some(error) = &error
            && let Some(failures) = &mut ledger.failures
        {
            failures.records += self.records as usize;
            failures.first.get_or_insert_with(|| error.clone());
            failures.possibly_written |= error.possibly_written();
        }
        if let Some(error) = &error {
            ledger.losses.add(self.records as usize, error);
        }
        if let Some(finished) = &mut ledger.finished {
            finished.push(FinishedBatch {
                partition: target.clone(),
                records: self.records as usize,
                bytes: self.bytes,
                compressed_bytes: self.sealed().len(),
                error: error.clone(),
            });
        }
        self.last_error = error;
        // The next record may use the memory and the buffer space.
        self.contents = Contents::Sealed(Bytes::new());
        ledger.buffer_space.add_permits(std::mem::take(&mut self.buffered_bytes));
        self.promise.keep(|| result);
        for flushed in self.flushed.drain(..) {
            // The application may have stopped waiting.
            let _gone = flushed.send(());
        }
    }
}

impl FinishedBatch {
    pub(super) fn report(&self, hooks: &dyn Hooks) {
        let Self { partition: (ref topic, partition), records, bytes, compressed_bytes, ref error } = *self;
        match error {
            Some(error) => hooks.on_batch_failed(&FailedBatch { topic, partition, records, error }),
            None => hooks.on_batch_written(&TransferredBatch { topic, partition, records, bytes, compressed_bytes }),
        }
    }
}
