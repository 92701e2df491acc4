//! Aborted transactions, whose records consumers of committed records skip.
//!
//! An abort marker says which transaction it ends, so this list follows from the markers of a segment alone.

use highwater_protocol::ids::Offset;
use highwater_protocol::records::marker::{Marker, TransactionMarker};

use crate::entry::Frame;

/// An aborted transaction, as its abort marker in the log describes it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AbortedTransaction {
    /// The id of the producer whose transaction was aborted.
    pub producer_id: i64,
    /// The first offset of the transaction in this log.
    pub first_offset: Offset,
    /// The offset of the marker.
    pub marker: Offset,
    /// The last stable offset after the marker: all transactions that began below it have ended.
    pub last_stable_offset: Offset,
}

/// Length of an aborted transaction in an index file.
pub(crate) const ABORTED_BYTES: usize = 32;

impl AbortedTransaction {
    /// Returns the transaction that a frame aborts, if it is a marker of one with records in this log.
    pub(crate) fn by(frame: &Frame<'_>) -> Option<Self> {
        let Frame::Batch(header, bytes) = frame else { return None };
        if !header.is_control() {
            return None;
        }
        let marker = TransactionMarker::read(bytes).filter(|marker| marker.result == Marker::Abort)?;
        let ended = marker.ended?;
        Some(Self {
            producer_id: marker.producer_id,
            first_offset: ended.first_offset?,
            marker: Offset(header.base_offset),
            last_stable_offset: ended.last_stable_offset,
        })
    }

    /// Whether a batch of this producer at this offset belongs to the transaction.
    pub(crate) fn contains(&self, producer_id: i64, offset: Offset) -> bool {
        self.producer_id == producer_id && (self.first_offset..self.marker).contains(&offset)
    }

    pub(crate) fn encode(&self) -> [u8; ABORTED_BYTES] {
        let mut bytes = [0; ABORTED_BYTES];
        let fields = [self.producer_id, self.first_offset.0, self.marker.0, self.last_stable_offset.0];
        let (chunks, _) = bytes.as_chunks_mut();
        for (chunk, field) in chunks.iter_mut().zip(fields) {
            *chunk = field.to_be_bytes();
        }
        bytes
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let (fields, _) = bytes.as_chunks();
        let mut fields = fields.iter().copied().map(i64::from_be_bytes);
        Some(Self {
            producer_id: fields.next()?,
            first_offset: Offset(fields.next()?),
            marker: Offset(fields.next()?),
            last_stable_offset: Offset(fields.next()?),
        })
    }
}
