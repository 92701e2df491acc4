//! Producers that retry until they get a response, and readers.

use bytes::Bytes;
use highwater_core::data::{Acks, Reply as Answer, Request};
use highwater_core::view::View;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{Offset, PartitionId};
use highwater_protocol::queue::DELIVER_AT;
use highwater_protocol::records::batch::{Batch, validate};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Header, Record, records};

use crate::ledger::{Ledger, Violation};
use crate::pending_request::{Outcome, PendingRequest};

/// One in this many records is due some seconds later, for a queue.
const DELAYED_EVERY: i32 = 7;
/// Number of keys in a partition whose records share keys.
const SHARED_KEYS: i32 = 5;

/// The keys that a producer gives its records.
#[derive(Clone, Copy)]
pub enum RecordKeys {
    /// Each record has a key of its own, so compaction removes none.
    Unique,
    /// All producers of the partition use the same few keys.
    Shared,
}

/// An idempotent producer with one record in flight.
pub struct Producer {
    /// The partition that it writes to.
    pub place: PartitionId,
    /// The request in flight.
    pub pending: Option<PendingRequest<Answer>>,
    id: i64,
    sequence: i32,
}

impl Producer {
    /// Creates a producer with a unique id.
    pub fn new(id: i64, place: PartitionId) -> Self {
        Self { place, id, sequence: 0, pending: None }
    }

    fn value(&self) -> String {
        format!("{}-{}", self.id, self.sequence)
    }

    /// Returns the request for its next record. Until there is a response, this is the same record again.
    pub fn request(&self, now_ms: i64) -> Request {
        self.request_with_keys(now_ms, RecordKeys::Unique)
    }

    /// Like [`Self::request`], with a choice of keys.
    pub fn request_with_keys(&self, now_ms: i64, keys: RecordKeys) -> Request {
        let value = self.value();
        let mut builder = BatchBuilder::new(Compression::None).producer(self.id, 0, self.sequence);
        let key = match keys {
            RecordKeys::Unique => value.clone(),
            RecordKeys::Shared => (self.sequence % SHARED_KEYS).to_string(),
        };
        let mut record = Record::new(Some(key.as_str()), Some(value.as_str()), now_ms);
        if self.sequence % DELAYED_EVERY == 1 {
            let due = now_ms + i64::from(self.sequence % 8) * 1000;
            record.headers.push(Header { key: DELIVER_AT.into(), value: Some(due.to_string().into()) });
        }
        builder.push(&record);
        let batch = builder.build().expect("a small batch can be built");
        let header = validate(&batch).expect("a new batch is valid");
        Request::Produce {
            batch,
            header,
            acks: Acks::All,
            bad_timestamps: Vec::new(),
            objection: None,
            has_dead_letters: false,
            transaction: None,
        }
    }

    /// Handles a response. Returns the record that was acknowledged, if any.
    pub fn look(
        &mut self,
        lives: &[u64],
        now_us: u64,
        ledger: &mut Ledger,
    ) -> Result<Option<(Offset, String)>, Violation> {
        let Some(pending) = &mut self.pending else { return Ok(None) };
        let answer = match pending.look(lives, now_us) {
            Outcome::Waits => return Ok(None),
            Outcome::Lost | Outcome::Answered(Err(_)) => None,
            Outcome::Answered(Ok(answer)) => Some(answer),
        };
        self.pending = None;
        match answer {
            None => Ok(None),
            Some(Answer::Appended { base_offset, .. }) => {
                let value = self.value();
                ledger.acknowledge(self.place, base_offset.0, &value)?;
                self.sequence += 1;
                Ok(Some((base_offset, value)))
            }
            // Rejected for now. LeaderNotAvailable also comes from an old leader, which lacks records that were
            // acknowledged since.
            Some(Answer::Rejected { code: ErrorCode::NotEnoughReplicas | ErrorCode::LeaderNotAvailable, .. }) => {
                Ok(None)
            }
            Some(other) => {
                let value = self.value();
                Err(Violation(format!("{:?}: unexpected response to the produce of {value}: {other:?}", self.place)))
            }
        }
    }
}

/// Calls `see` for each batch from an offset to the high watermark. Returns where they end.
pub fn batches(
    place: PartitionId,
    view: View,
    from: Offset,
    bytes: Bytes,
    see: &mut dyn FnMut(&Batch) -> Result<(), Violation>,
) -> Result<Offset, Violation> {
    let broken = |what: String| Violation(format!("{place:?} from {from:?}: {what}"));
    let mut at = from;
    for batch in Batch::all(bytes).map_err(|error| broken(error.to_string()))? {
        at = batch.header.next_offset();
        if at > view.high_watermark {
            return Err(broken(format!("a batch ends at {at:?}, above the high watermark")));
        }
        see(&batch)?;
    }
    Ok(at)
}

/// Calls `see` for each record of a batch, with its offset and value. A transaction marker has none.
pub fn values(batch: &Batch, see: &mut dyn FnMut(i64, &str) -> Result<(), Violation>) -> Result<(), Violation> {
    if batch.header.is_control() {
        return Ok(());
    }
    let broken =
        |error: String| Violation(format!("a batch at {} cannot be decoded: {error}", batch.header.base_offset));
    for record in records(batch, usize::MAX).map_err(|error| broken(error.to_string()))? {
        let record = record.map_err(|error| broken(error.to_string()))?;
        see(record.offset, &String::from_utf8_lossy(&record.value.unwrap_or_default()))?;
    }
    Ok(())
}
