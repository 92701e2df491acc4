//! A batch of records for one partition, from its first record to its result.

use bytes::BytesMut;
use highwater_protocol::records::batch::{Batch as EncodedBatch, RecordsError, sequence_after};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::record::{Record as Encoded, records};
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tokio::time::Instant;

use super::accumulator::{BatchSettings, Outcome, PartitionId, ProducerIdentity};
use crate::error::{Error, Kind, Result};
use crate::record::RecordMeta;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum State {
    /// Accepts records, unless closed.
    Waiting,
    /// Sent, without a response yet.
    InFlight,
    /// Has a result. The queue removes it later.
    Done,
}

#[derive(Debug)]
pub(super) struct Batch {
    pub(super) number: u64,
    pub(super) state: State,
    pub(super) is_closed: bool,
    pub(super) created: Instant,
    pub(super) builder: Option<BatchBuilder>,
    pub(super) bytes: BytesMut,
    pub(super) sequence: Option<i32>,
    /// The broker may have written the batch in an earlier attempt.
    pub(super) possibly_written: bool,
    /// This is half of a batch that was too large.
    pub(super) is_split: bool,
    /// Why the last attempt failed.
    pub(super) last_error: Option<Error>,
    pub(super) records: Vec<PendingRecord>,
    pub(super) flushed: Vec<oneshot::Sender<()>>,
}

#[derive(Debug)]
pub(super) struct PendingRecord {
    pub(super) timestamp: i64,
    pub(super) reply: oneshot::Sender<Result<RecordMeta>>,
    pub(super) _room: OwnedSemaphorePermit,
}

impl Batch {
    pub(super) fn new(number: u64, created: Instant, settings: &BatchSettings) -> Self {
        let builder = BatchBuilder::new(settings.compression);
        let builder = match settings.level {
            Some(level) => builder.level(level),
            None => builder,
        };
        let builder = if settings.transactional { builder.transactional() } else { builder };
        Self {
            number,
            state: State::Waiting,
            is_closed: false,
            created,
            builder: Some(builder),
            bytes: BytesMut::new(),
            sequence: None,
            possibly_written: false,
            is_split: false,
            last_error: None,
            records: Vec::new(),
            flushed: Vec::new(),
        }
    }

    /// Queues the batch to be sent again.
    pub(super) fn retry(&mut self, error: Error, possibly_written: bool) {
        (self.state, self.possibly_written, self.last_error) = (State::Waiting, possibly_written, Some(error));
    }

    /// Returns whether the batch may have been written with its sequence number, so that another number could create a
    /// duplicate.
    pub(super) fn may_be_written(&self) -> bool {
        self.possibly_written && self.sequence.is_some()
    }

    /// Returns the encoded batch with its current sequence number.
    pub(super) fn build(&mut self, identity: Option<ProducerIdentity>) -> Result<BytesMut> {
        if let Some(builder) = self.builder.take() {
            self.bytes = builder
                .build()
                .map_err(|error| Error::new(Kind::Corrupt, format!("cannot encode a batch: {error}")))?;
        }
        if let (Some(identity), Some(sequence)) = (identity, self.sequence) {
            stamp_identity(&mut self.bytes, identity, sequence);
        }
        Ok(self.bytes.clone())
    }

    /// Keeps the first half of the records and returns a batch with the second half.
    pub(super) fn split_off_half(&mut self, number: u64, settings: &BatchSettings) -> Result<Self> {
        let corrupt = |error: RecordsError| Error::new(Kind::Corrupt, error.to_string());
        let whole = EncodedBatch::split_off(&mut self.bytes.clone().freeze()).map_err(corrupt)?;
        let encoded: std::result::Result<Vec<Encoded>, RecordsError> =
            records(&whole, usize::MAX).map_err(corrupt)?.collect();
        let encoded = encoded.map_err(corrupt)?;
        let half = encoded.len() / 2;
        let (mut first, mut second) =
            (Self::new(self.number, self.created, settings), Self::new(number, self.created, settings));
        for (at, record) in encoded.iter().enumerate() {
            let builder = if at < half { &mut first.builder } else { &mut second.builder };
            builder.iter_mut().for_each(|builder| builder.push(record));
        }
        second.records = self.records.split_off(half.min(self.records.len()));
        first.records = std::mem::take(&mut self.records);
        first.sequence = self.sequence;
        second.sequence = self.sequence.map(|base| sequence_after(base, i32::try_from(half).unwrap_or(i32::MAX)));
        second.flushed = std::mem::take(&mut self.flushed);
        (first.is_closed, second.is_closed) = (true, true);
        (first.is_split, second.is_split) = (true, true);
        (first.possibly_written, second.possibly_written) = (self.possibly_written, self.possibly_written);
        (first.last_error, second.last_error) = (self.last_error.clone(), self.last_error.take());
        *self = first;
        Ok(second)
    }

    pub(super) fn finish(&mut self, target: &PartitionId, outcome: &Outcome) {
        self.state = State::Done;
        self.last_error = match outcome {
            Outcome::Failed(error) | Outcome::Unwritten(error) => Some(error.clone()),
            Outcome::Written { .. } => None,
        };
        for (at, record) in (0i64..).zip(self.records.drain(..)) {
            let result = match outcome {
                Outcome::Failed(error) | Outcome::Unwritten(error) => Err(error.clone()),
                Outcome::Written { base_offset, log_append_time } => Ok(RecordMeta {
                    topic: target.0.clone(),
                    partition: target.1,
                    offset: if *base_offset < 0 { -1 } else { base_offset.saturating_add(at) },
                    timestamp: if *log_append_time < 0 { record.timestamp } else { *log_append_time },
                }),
            };
            // The application may have dropped the delivery.
            let _gone = record.reply.send(result);
        }
        for flushed in self.flushed.drain(..) {
            let _gone = flushed.send(());
        }
    }
}

/// Writes producer id, epoch and sequence number into an encoded batch, and updates its CRC.
fn stamp_identity(bytes: &mut BytesMut, identity: ProducerIdentity, sequence: i32) {
    const PRODUCER: std::ops::Range<usize> = 43..57;
    let mut fields = [0u8; 14];
    fields[..8].copy_from_slice(&identity.id.to_be_bytes());
    fields[8..10].copy_from_slice(&identity.epoch.to_be_bytes());
    fields[10..].copy_from_slice(&sequence.to_be_bytes());
    if let Some(target) = bytes.get_mut(PRODUCER) {
        target.copy_from_slice(&fields);
        highwater_protocol::records::batch::stamp_crc(bytes);
    }
}
