//! The reasons for which the Produce handler rejects a batch, and their error codes.

use std::sync::Arc;

use highwater_core::data::{self, DataMachine, Shortage};
use highwater_core::rejection::Rejection;
use highwater_node::Replica;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::produce_response::{BatchIndexAndErrorMessage, PartitionProduceResponse};
use highwater_protocol::queue::DELIVER_AT;
use highwater_protocol::records::batch::RecordsError;

use crate::api::records::record_check::BatchError;

/// Why a produced batch is rejected before it is appended.
pub(super) enum Rejected {
    /// The handler answers with this error.
    Error(ProduceError),
    /// A node lacks disk space or memory. The rejection is submitted to this replica's state machine, which has to
    /// record it and then sends the reply.
    Shortage(Arc<Replica<DataMachine>>, Shortage),
}

/// The error in the response for one partition.
pub(super) struct ProduceError {
    pub(super) code: ErrorCode,
    message: String,
    records: BadRecords,
    /// The log start, which Kafka reports for errors that it finds inside a batch. Else -1.
    log_start: i64,
}

/// The records that caused the rejection of their batch, by their positions in it.
enum BadRecords {
    /// The cause is the whole batch.
    None,
    /// One record, which the error's message describes.
    Described(i32),
    /// Records without a key, in a compacted topic.
    Keyless(Vec<i32>),
    /// Records whose timestamps are outside the topic's limits.
    BadTimestamps(Vec<i32>),
}

impl Rejected {
    /// Whether the rejection has to wait, because its replica has not yet sent earlier records to its followers.
    pub(super) fn has_backlog(&self) -> bool {
        matches!(self, Self::Shortage(replica, _) if replica.has_backlog())
    }
}

impl From<ProduceError> for Rejected {
    fn from(error: ProduceError) -> Self {
        Self::Error(error)
    }
}

impl From<Rejection> for ProduceError {
    fn from(Rejection { code, message }: Rejection) -> Self {
        Self::plain(code, message)
    }
}

impl ProduceError {
    /// Returns an error that names neither records nor the log start.
    pub(super) fn plain(code: ErrorCode, message: String) -> Self {
        Self { code, message, records: BadRecords::None, log_start: -1 }
    }

    /// Returns an error about the content of a batch, for which Kafka reports the log start.
    pub(super) fn invalid_record(message: String, log_start: i64) -> Self {
        Self { log_start, ..Self::plain(ErrorCode::InvalidRecord, message) }
    }

    /// Returns the error for a batch that the data machine has rejected.
    pub(super) fn from_machine(rejection: data::BatchRejection, log_start: impl Fn() -> i64) -> Self {
        let data::BatchRejection { code, message, records } = rejection;
        let omits_log_start = matches!(code, ErrorCode::MessageTooLarge | ErrorCode::NotEnoughReplicas);
        let log_start = if omits_log_start { -1 } else { log_start() };
        Self { code, message, records: BadRecords::of(records, BadRecords::BadTimestamps), log_start }
    }

    /// Returns the error for a batch whose records have failed their check.
    pub(super) fn from_batch_error(error: BatchError, log_start: i64) -> Self {
        let (message, records) = match error {
            BatchError::Records(error) => return Self::from_records_error(&error, log_start),
            BatchError::Keyless(records) => {
                let first = records.first().copied().unwrap_or_default();
                let message = format!("record {first} has no key, and the topic is compacted");
                (message, BadRecords::of(records, BadRecords::Keyless))
            }
            BatchError::Undeliverable(record, reason) => {
                (format!("the header {DELIVER_AT} of record {record} {reason}"), BadRecords::Described(record))
            }
        };
        Self { records, ..Self::invalid_record(message, log_start) }
    }

    /// Returns the error for a batch that cannot be decoded.
    pub(super) fn from_records_error(error: &RecordsError, log_start: i64) -> Self {
        let (code, tells_log_start) = match error {
            RecordsError::BadCrc { .. } | RecordsError::BadLength(_) | RecordsError::BadMagic(_) => {
                (ErrorCode::CorruptMessage, false)
            }
            // The CRC is right, so a retry would fail too. Clients retry after CORRUPT_MESSAGE.
            RecordsError::Decompression(_) | RecordsError::BadRecord { .. } => (ErrorCode::InvalidRecord, true),
            RecordsError::OldMagic(_) | RecordsError::NotOneBatch(_) | RecordsError::Truncated { .. } => {
                (ErrorCode::InvalidRecord, false)
            }
            RecordsError::TooLarge(_) | RecordsError::TooLong(_) => (ErrorCode::MessageTooLarge, false),
            RecordsError::NoMemory(_) => (ErrorCode::KafkaStorageError, false),
            RecordsError::UnknownCodec(_) => (ErrorCode::UnsupportedCompressionType, true),
            RecordsError::BadProducer { base_sequence: 0.., .. } => (ErrorCode::InvalidProducerEpoch, true),
            RecordsError::BadCount { .. } | RecordsError::BadProducer { .. } => (ErrorCode::InvalidRecord, true),
        };
        let log_start = if tells_log_start { log_start } else { -1 };
        Self { code, message: error.to_string(), records: BadRecords::None, log_start }
    }

    /// Returns the response for the partition with this number.
    pub(super) fn into_response(self, index: i32) -> PartitionProduceResponse {
        // Java's producer shows this text instead of the message. Keep it short if each of many records has one.
        let (positions, reason) = match &self.records {
            BadRecords::None => (&[][..], ""),
            BadRecords::Described(position) => (std::slice::from_ref(position), self.message.as_str()),
            BadRecords::Keyless(positions) => (&positions[..], "no key"),
            BadRecords::BadTimestamps(positions) => (&positions[..], "time out of bounds"),
        };
        let record_errors = positions.iter().map(|&batch_index| BatchIndexAndErrorMessage {
            batch_index,
            batch_index_error_message: Some(reason.to_owned()),
        });
        PartitionProduceResponse {
            index,
            error_code: self.code.number(),
            base_offset: -1,
            log_append_time_ms: -1,
            log_start_offset: self.log_start,
            record_errors: record_errors.collect(),
            error_message: Some(self.message),
            ..PartitionProduceResponse::default()
        }
    }
}

impl BadRecords {
    /// Returns the variant for the records at these positions: `None` for no record, `Described` for one, and `several`
    /// for more.
    fn of(positions: Vec<i32>, several: fn(Vec<i32>) -> Self) -> Self {
        match positions[..] {
            [] => Self::None,
            [position] => Self::Described(position),
            _ => several(positions),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn from_machine(code: ErrorCode, records: Vec<i32>) -> ProduceError {
        ProduceError::from_machine(data::BatchRejection { code, message: "the message".to_owned(), records }, || 0)
    }

    #[test]
    fn each_of_several_rejected_records_has_its_own_reason() {
        for (rejected, reason) in [
            (ProduceError::from_batch_error(BatchError::Keyless(vec![0, 2]), 0), "no key"),
            (from_machine(ErrorCode::InvalidTimestamp, vec![0, 2]), "time out of bounds"),
            (from_machine(ErrorCode::MessageTooLarge, vec![0, 2]), "time out of bounds"),
        ] {
            let response = rejected.into_response(0);
            assert_eq!(response.record_errors[1].batch_index_error_message.as_deref(), Some(reason));
        }
    }

    #[test]
    fn a_single_rejected_record_has_the_whole_message() {
        for rejected in [
            ProduceError::from_batch_error(BatchError::Keyless(vec![2]), 0),
            from_machine(ErrorCode::InvalidRecord, vec![2]),
        ] {
            let response = rejected.into_response(0);
            let [record] = &response.record_errors[..] else { panic!("{response:?}") };
            assert_eq!((record.batch_index, &record.batch_index_error_message), (2, &response.error_message));
        }
    }
}
