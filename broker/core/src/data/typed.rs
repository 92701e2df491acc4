//! The replies of the data machine in the types that its callers expect.
//!
//! The reply to a request of tiering or of a mirror depends on the request inside it, so this machine does not
//! declare one type for each variant, as the others do. Callers convert the reply with [`FromReply`].

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{Offset, Timestamp};

use super::Reply;
use crate::rejection::Rejection;
use crate::typed_request::FromReply;

/// The reply to a batch that is in the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Appended {
    /// Offset of the first record.
    pub base_offset: Offset,
    /// The broker's timestamp, or -1 if the producer's were kept.
    pub log_append_time: Timestamp,
    /// The log start of the partition.
    pub log_start: Offset,
}

/// The reply to a batch that was not appended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BatchRejection {
    /// Kafka's error code.
    pub code: ErrorCode,
    /// The message for the producer.
    pub message: String,
    /// The positions of the records that caused the rejection, if it was not the whole batch. Several records are
    /// listed only for their timestamps.
    pub records: Vec<i32>,
}

/// The reply to a batch.
impl FromReply<Reply> for Result<Appended, BatchRejection> {
    fn from_reply(reply: Reply) -> Option<Self> {
        match reply {
            Reply::Appended { base_offset, log_append_time, log_start } => {
                Some(Ok(Appended { base_offset, log_append_time, log_start }))
            }
            Reply::Rejected { code, message, records } => Some(Err(BatchRejection { code, message, records })),
            _ => None,
        }
    }
}

/// The reply to a request that moves the log start.
impl FromReply<Reply> for Result<Offset, Rejection> {
    fn from_reply(reply: Reply) -> Option<Self> {
        match reply {
            Reply::LogStart(log_start) => Some(Ok(log_start)),
            Reply::Rejected { code, message, .. } => Some(Err(Rejection::new(code, message))),
            _ => None,
        }
    }
}
