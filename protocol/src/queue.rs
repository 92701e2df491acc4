//! The numbers and names that nodes and clients share about queues: outcomes, and the headers of records.

pub use crate::records::record::DELIVER_AT;
use crate::records::record::Header;

/// What a worker says about a record. The numbers up to [`Self::Renew`] are Kafka's acknowledgement types.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AcknowledgeType {
    /// The offset has no record. Only share consumers say this.
    Gap = 0,
    /// The record is done.
    Accept = 1,
    /// Deliver the record again.
    Release = 2,
    /// Do not deliver the record again. It becomes a dead letter.
    Reject = 3,
    /// Keep the lock for longer.
    Renew = 4,
    /// Deliver a finished record once more, with all its attempts. Only SettleRecords has this. In place of a lock, it
    /// may have the four bytes of a leader epoch in which the record had its offset.
    Resend = 100,
    /// The record was not attempted: deliver it again at once, and count no attempt. Only Highwater has this, in the
    /// releases that have DescribeFailedRecords.
    GiveBack = 101,
    /// Forget the failed records from an offset up to a last one. Only SettleRecords has this.
    Discard = 102,
}

impl AcknowledgeType {
    /// Returns the type's number in a request.
    pub fn number(self) -> i8 {
        self as i8
    }

    /// Finds a type by its number.
    pub fn from_number(number: i8) -> Option<Self> {
        let all = [
            Self::Gap,
            Self::Accept,
            Self::Release,
            Self::Reject,
            Self::Renew,
            Self::Resend,
            Self::GiveBack,
            Self::Discard,
        ];
        all.into_iter().find(|kind| kind.number() == number)
    }
}

/// The headers of a dead letter (KIP-1191). All values are text.
pub mod letter {
    /// The prefix of the names of all dead letter headers.
    pub const PREFIX: &str = "__dlq.errors.";
    /// Dead letter header with the name of the failed record's topic.
    pub const TOPIC: &str = "__dlq.errors.topic";
    /// Id of the record's topic, as a UUID with hyphens. Kafka does not write it.
    pub const TOPIC_ID: &str = "__dlq.errors.topic.id";
    /// A leader epoch in which the record had its offset. Kafka does not write it.
    pub const LEADER_EPOCH: &str = "__dlq.errors.leader.epoch";
    /// Dead letter header with the failed record's partition.
    pub const PARTITION: &str = "__dlq.errors.partition";
    /// Dead letter header with the failed record's offset.
    pub const OFFSET: &str = "__dlq.errors.offset";
    /// Dead letter header with the group or subscription that gave up on the record.
    pub const GROUP: &str = "__dlq.errors.group";
    /// Dead letter header with the number of times that the record was delivered.
    pub const DELIVERY_COUNT: &str = "__dlq.errors.delivery.count";
    /// Why the record failed.
    pub const MESSAGE: &str = "__dlq.errors.message";
    /// `true` if the letter has the record's key, value and headers. Kafka does not write it.
    pub const IS_COPY: &str = "__dlq.errors.copy";
}

/// Returns the time at which a record is due, if it has one. The error is the value of a header that is no such time.
pub fn deliver_at(headers: &[Header]) -> Result<Option<i64>, String> {
    let Some(header) = headers.iter().rfind(|header| header.key.eq_ignore_ascii_case(DELIVER_AT.as_bytes())) else {
        return Ok(None);
    };
    let value = header.value.as_deref().unwrap_or_default();
    let time = std::str::from_utf8(value).ok().and_then(|text| text.trim().parse().ok()).filter(|time| *time >= 0);
    time.map(Some).ok_or_else(|| String::from_utf8_lossy(value.get(..40).unwrap_or(value)).into_owned())
}
