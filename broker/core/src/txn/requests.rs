//! Requests of the txn machine, and their replies.

use std::sync::Arc;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{DecisionNumber, Timestamp};
use highwater_protocol::records::marker::Marker;
use uuid::Uuid;

use super::Connection;
use super::state::TxnPhase;
use crate::effect::ListedPartition;
use crate::producer::ProducerIdAndEpoch;

/// A request to the coordinator of a transactional id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Request {
    /// InitProducerId: get a producer id and epoch that nobody else has.
    Init {
        /// The transactional id.
        id: Arc<str>,
        /// `transaction.timeout.ms` of the producer.
        timeout_ms: i32,
        /// The producer that the client had before, if it names it.
        producer: Option<ProducerIdAndEpoch>,
        /// An unused producer id. Without it, the reply may be [`Reply::NeedsProducerId`].
        unused_id: Option<i64>,
    },
    /// Add partitions to the transaction, and begin one if none is open.
    Add {
        /// The transactional id.
        id: Arc<str>,
        /// The producer.
        producer: ProducerIdAndEpoch,
        /// The partitions.
        partitions: Vec<ListedPartition>,
        /// Whether the client gets a new epoch with every transaction.
        renews_epoch: bool,
    },
    /// Check that a partition belongs to the open transaction.
    Verify {
        /// The transactional id.
        id: Arc<str>,
        /// The producer.
        producer: ProducerIdAndEpoch,
        /// Topic id and partition number.
        partition: (Uuid, i32),
    },
    /// EndTxn: commit or abort the transaction.
    End {
        /// The transactional id.
        id: Arc<str>,
        /// The producer.
        producer: ProducerIdAndEpoch,
        /// The result.
        result: Marker,
        /// Whether the client gets a new epoch with the reply.
        renews_epoch: bool,
        /// An unused producer id. Without it, the reply may be [`Reply::NeedsProducerId`].
        unused_id: Option<i64>,
    },
    /// Partitions have the marker of a transaction, or no longer exist.
    MarkersWritten {
        /// The transactional id.
        id: Arc<str>,
        /// The decision that the marker belongs to.
        decision: DecisionNumber,
        /// Topic ids and partition numbers.
        partitions: Vec<(Uuid, i32)>,
    },
    /// DescribeTransactions, for one id.
    Describe(Arc<str>),
    /// ListTransactions.
    List,
    /// List the transactions that are open, or wait for markers.
    ListUnfinished,
    /// A client's request, with the connection on which it came. The reply may be [`Reply::OutdatedConnection`].
    OnConnection(Connection, Box<Request>),
}

/// The reply to a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reply {
    /// The producer to use from now on.
    Producer(ProducerIdAndEpoch),
    /// Nothing was done: repeat the request with an unused producer id.
    NeedsProducerId,
    /// The partitions belong to the open transaction. The number is that of the entry with which it began.
    Verified(DecisionNumber),
    /// The result is final. The producer to use from now on.
    Ended(ProducerIdAndEpoch),
    /// Nothing was done, because the request may be a delayed one: close its connection.
    OutdatedConnection,
    /// The answer was noted.
    Noted,
    /// A transactional id.
    Described(Box<Description>),
    /// All transactional ids of this partition.
    Listed(Vec<Description>),
    /// Kafka's error code. Of the producer errors, this is always PRODUCER_FENCED; old clients get another one.
    Rejected(ErrorCode),
}

/// A transactional id, for tools.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Description {
    /// The transactional id.
    pub id: String,
    /// Kafka's name of its state.
    pub state: &'static str,
    /// The producer.
    pub producer: ProducerIdAndEpoch,
    /// The timeout of its transactions.
    pub timeout_ms: i32,
    /// When the open transaction began.
    pub started: Option<Timestamp>,
    /// The partitions that have no marker yet.
    pub partitions: Vec<ListedPartition>,
}

impl Description {
    /// Whether a transaction is open, and its result is not decided yet.
    pub fn is_ongoing(&self) -> bool {
        self.state == TxnPhase::Ongoing.name()
    }

    /// All states of a transactional id, by Kafka's names.
    pub const STATES: &[&str] = &[
        "Empty",
        "Ongoing",
        "PrepareCommit",
        "PrepareAbort",
        "CompleteCommit",
        "CompleteAbort",
        "Dead",
        "PrepareEpochFence",
    ];
}
