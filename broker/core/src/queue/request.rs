//! Requests to the queues of a partition's leader, and its replies.

use std::ops::Range;
use std::sync::Arc;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{LeaderEpoch, Offset, Timestamp};

use super::read::Read;
use super::stored::{Fence, Generation, Origin, QueueId, StoreAnswer};
use crate::cluster::Cluster;
use crate::view::View;

/// A request about one queue. Its first use loads the queue.
pub struct QueueRequest {
    /// The queue.
    pub id: Arc<QueueId>,
    /// What kind of caller asks.
    pub origin: Origin,
    /// The topics and settings in force. A data machine does not have them.
    pub cluster: Arc<Cluster>,
    /// What to do.
    pub action: Action,
}

/// The kinds of [`QueueRequest`]. To take records: `Peek`, read them without the replica's lock, then `Lock`.
pub enum Action {
    /// Asks which offsets to read in order to take at most this number of records. The view is the published one.
    Peek(View, usize),
    /// Begins a queue at this offset, after [`QueueReply::FindStart`].
    Begin(Offset),
    /// Locks what is still available of the records that were read, and finishes the offsets that have none.
    Lock(Holder, Limits, Read),
    /// Waits until the queue is loaded and, if `for_records`, until a `Peek` may find something.
    Wait {
        /// Identifies the wait for `EndWait`.
        waiter: u64,
        /// Whether to wait for records, too.
        for_records: bool,
    },
    /// Ends a wait.
    EndWait(u64),
    /// Acknowledges records that a holder has locked, either all or none. The ranges must be in ascending order. The
    /// reply waits until the coordinator has stored the change.
    Settle(Holder, Vec<Settlement>),
    /// Acknowledges single records, each with its own result. The reply waits until the coordinator has stored the
    /// change.
    SettleEach(Vec<(Offset, Claim)>),
    /// Ends all locks of a holder.
    Release(Holder),
    /// Makes all records due that wait for a retry.
    EndBackoffs,
    /// Asks which records wait for their dead letters. The reply waits until that is saved.
    DeadLetters,
    /// Finishes records whose dead letters were written, or given up.
    DeadLettersDone {
        /// The generation of [`DeadLetters`].
        generation: Generation,
        /// The records.
        offsets: Vec<i64>,
        /// Whether the letters were given up.
        are_dropped: bool,
    },
    /// The coordinator's answer to the message with this fence.
    Stored(Fence, StoreAnswer, LogState),
    /// The coordinator says that the queue was reset or deleted.
    Replaced,
}

/// What the log holds when the answer to a load arrives.
#[derive(Clone, Copy, Debug)]
pub struct LogState {
    /// The published view.
    pub view: View,
    /// Where the loaded queue's epoch ends in the log. Later offsets belong to other records (queue rule 5).
    pub epoch_end: Offset,
}

/// The owner of locks: a share session, one request over HTTP, or a subscription's task. Unique within a process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Holder(pub u64);

/// How many records one request may lock, and for how long.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// Most records. [`Mode::Batches`] may exceed it.
    pub max_records: usize,
    /// Most bytes to read. The first batch is read however large it is.
    pub max_bytes: usize,
    /// How to choose records.
    pub mode: Mode,
    /// How long the locks last.
    pub lock: LockTime,
    /// Whether the same response also has records of other queues. If so, it gets no records that have failed often,
    /// because those must be delivered alone.
    pub has_others: bool,
}

/// How to choose records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mode {
    /// Whole batches, in ranges of about this many records, unless it is 0 (Kafka's `batch_optimized`).
    Batches(usize),
    /// No more than asked for (Kafka's `record_limit`).
    Records,
    /// No more records than asked for, for a caller that isolates failing records itself.
    Driver,
}

/// How long a lock lasts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LockTime {
    /// The lock lasts as long as the group's settings say.
    OfGroup,
    /// The lock lasts this number of milliseconds.
    Millis(u64),
    /// The lock lasts until the record is settled or released. A release does not count as a failed attempt.
    Unlimited,
}

/// A lock holder's acknowledgement of a range of records.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Settlement {
    /// First offset.
    pub first: i64,
    /// Last offset.
    pub last: i64,
    /// The verdict on all records from `first` to `last`.
    pub verdict: Verdict,
}

/// The outcome that a lock holder reports for a record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The record was processed.
    Done,
    /// The client found no record at its offset.
    Gap,
    /// The attempt has failed. It is delivered again if it has attempts left.
    Release {
        /// After how long; `None` for the group's back-off.
        delay_ms: Option<u64>,
        /// Why, for the dead letter. May be empty.
        reason: String,
    },
    /// The attempt has failed, and the holder keeps the lock to try again at this time, in ms since 1970.
    Failed {
        /// The end of the back-off.
        not_before: i64,
    },
    /// The record is given up, for this reason.
    Reject(String),
    /// The record is given up because it is too old.
    Expired,
    /// The holder returns the record without having attempted it.
    Return,
    /// The lock is renewed for this duration.
    Renew(LockTime),
}

/// A request about one record, from a caller without a session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Claim {
    /// An acknowledgement under a lock. [`Verdict::Done`] is accepted even after the lock has ended, because the caller
    /// has checked that the log still has the same record as in the lock's term.
    Locked(LockId, Verdict),
    /// Deliver the finished record once more. The caller has checked that the log has it, and has had it since this
    /// epoch.
    Resend(Option<LeaderEpoch>),
    /// Forget the failed records from this one up to a last offset.
    Discard(Offset),
}

/// Names the locks of one holder in one queue, on any leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LockId {
    /// The queue's generation.
    pub generation: Generation,
    /// The leader's term.
    pub term: LeaderEpoch,
    /// The holder.
    pub holder: Holder,
}

/// Consecutive locked records with the same delivery history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LockedRange {
    /// First offset.
    pub first: i64,
    /// Last offset. Each offset from the first to this one has a record.
    pub last: i64,
    /// Number of attempts that have failed before this one.
    pub attempts: u32,
    /// The time of the last [`Verdict::Failed`], or 0.
    pub not_before: i64,
    /// Whether the records were sent again by hand, so that their age does not count.
    pub is_resent: bool,
}

/// The result of [`Action::Lock`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Locked {
    /// The records, in ascending order. There may be none.
    pub ranges: Vec<LockedRange>,
    /// The id with which the records are settled.
    pub lock: LockId,
    /// Whether the records have failed often, so that the response must contain no others.
    pub is_isolated: bool,
}

/// Records that wait for their dead letters.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeadLetters {
    /// The queue's generation.
    pub generation: Generation,
    /// The leader's term.
    pub term: LeaderEpoch,
    /// The records, in ascending order.
    pub records: Vec<DeadRecord>,
}

/// A record that was given up.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeadRecord {
    /// The record's offset.
    pub offset: i64,
    /// How often the record was delivered.
    pub attempts: u32,
    /// Why the record was given up.
    pub reason: Arc<str>,
}

/// The answer to a [`QueueRequest`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum QueueReply {
    /// The request is done, or the wait is over.
    Done,
    /// The queue cannot be used yet: wait, and ask again.
    Loading,
    /// The queue has not begun: find the first record from this time on, and send [`Action::Begin`].
    FindStart(Timestamp),
    /// No record is available.
    Nothing,
    /// Read these offsets.
    Read(Wanted),
    /// The locks.
    Locked(Locked),
    /// The result for each record of [`Action::SettleEach`].
    Settled(Vec<Result<(), QueueError>>),
    /// The records that wait for their letters.
    DeadLetters(DeadLetters),
    /// The request has failed.
    Failed(QueueError),
}

/// The offsets that a caller has to read before it can lock records.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Wanted {
    /// The offsets. The first is available.
    pub offsets: Range<Offset>,
    /// Whether aborted records are left out.
    pub reads_committed: bool,
    /// Whether the age of each record matters.
    pub needs_timestamps: bool,
    /// The offset from which on the queue needs the keys of the records, if it needs any.
    pub keys_from: Option<Offset>,
}

/// Why a request to a queue has failed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{message}")]
pub struct QueueError {
    /// Kafka's error code.
    pub code: ErrorCode,
    /// What has happened, and what to do.
    pub message: String,
}

/// Why records have left a queue without being processed, and without being written to a dead-letter topic.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum DropReason {
    /// A worker has rejected the records.
    Rejected,
    /// The records had no attempts left.
    Attempts,
    /// The records were older than the maximum age.
    Age,
    /// Retention or DeleteRecords removed the records before they were finished.
    Retention,
    /// A client has reported the offsets as a gap without records.
    Gap,
    /// The dead letters of the records could not be written.
    DeadLetter,
}

impl QueueError {
    /// Returns an error.
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { code, message: message.into() }
    }
}

impl DropReason {
    /// Returns the reason's name in metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Rejected => "rejected",
            Self::Attempts => "attempts",
            Self::Age => "age",
            Self::Retention => "retention",
            Self::Gap => "gap",
            Self::DeadLetter => "letter",
        }
    }
}

impl LockId {
    /// Returns the bytes that a worker gets.
    pub fn to_bytes(self) -> Vec<u8> {
        let Generation { term, offset } = self.generation;
        [&term.to_be_bytes()[..], &offset.to_be_bytes(), &self.term.0.to_be_bytes(), &self.holder.0.to_be_bytes()]
            .concat()
    }

    /// Reads what [`Self::to_bytes`] has written.
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (coordinator_term, rest) = bytes.split_first_chunk()?;
        let (offset, rest) = rest.split_first_chunk()?;
        let (term, holder) = rest.split_first_chunk()?;
        Some(Self {
            generation: Generation { term: i32::from_be_bytes(*coordinator_term), offset: i64::from_be_bytes(*offset) },
            term: LeaderEpoch(i32::from_be_bytes(*term)),
            holder: Holder(u64::from_be_bytes(holder.try_into().ok()?)),
        })
    }
}
