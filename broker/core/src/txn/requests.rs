//! Requests to the coordinator of a transactional id, each with the type of its reply.

use std::sync::Arc;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{DecisionNumber, Timestamp};
use highwater_protocol::records::marker::Marker;
use uuid::Uuid;

use super::Connection;
use super::state::TxnPhase;
use crate::effect::ListedPartition;
use crate::producer::ProducerIdAndEpoch;
use crate::typed_request::{ErasedRequest, FromReply, TypedRequest, declare_requests};

/// The error of a request that has to be repeated on a new connection. No client gets it.
pub const RECONNECT: ErrorCode = ErrorCode::NetworkException;

declare_requests! {
    /// A request to the coordinator of a transactional id.
    #[derive(Clone, PartialEq, Eq, Debug)]
    pub enum Request -> Reply {
        /// InitProducerId: get a producer id and epoch that nobody else has.
        Init {
            /// The transactional id.
            id: Arc<str>,
            /// `transaction.timeout.ms` of the producer.
            timeout_ms: i32,
            /// The producer that the client had before, if it names it.
            producer: Option<ProducerIdAndEpoch>,
            /// An unused producer id. Without it, the reply may be [`ProducerReply::NeedsProducerId`].
            unused_id: Option<i64>,
        } -> Result<ProducerReply, ErrorCode>,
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
        } -> Result<DecisionNumber, ErrorCode>,
        /// Check that a partition belongs to the open transaction.
        Verify {
            /// The transactional id.
            id: Arc<str>,
            /// The producer.
            producer: ProducerIdAndEpoch,
            /// Topic id and partition number.
            partition: (Uuid, i32),
        } -> Result<DecisionNumber, ErrorCode>,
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
            /// An unused producer id. Without it, the reply may be [`ProducerReply::NeedsProducerId`].
            unused_id: Option<i64>,
        } -> Result<ProducerReply, ErrorCode>,
        /// Partitions have the marker of a transaction, or no longer exist.
        MarkersWritten {
            /// The transactional id.
            id: Arc<str>,
            /// The decision that the marker belongs to.
            decision: DecisionNumber,
            /// Topic ids and partition numbers.
            partitions: Vec<(Uuid, i32)>,
        } -> (),
        /// DescribeTransactions, for one id.
        Describe(id: Arc<str>) -> Result<Description, ErrorCode>,
        /// ListTransactions.
        List -> Vec<Description>,
        /// List the transactions that are open, or wait for markers.
        ListUnfinished -> Vec<Description>,
        /// A client's request, with the connection on which it came. The reply may be [`Reply::OutdatedConnection`].
        /// [`on_connection`] keeps the type of the inner request's reply.
        OnConnection(connection: Connection, request: Box<Request>) -> Reply,
    }
}

/// Adds the connection on which a client's request came. The request fails with [`RECONNECT`] if it may be delayed.
pub fn on_connection<R, T>(connection: Connection, request: R) -> ErasedRequest<Request, R::Reply>
where
    R: TypedRequest<Request, Reply = Result<T, ErrorCode>>,
{
    let mut request = request.erase();
    request.any = Request::OnConnection(connection, Box::new(request.any));
    request
}

/// Any reply of the coordinator of a transactional id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reply {
    /// The producer to use from now on.
    Producer(ProducerIdAndEpoch),
    /// Nothing was done: repeat the request with an unused producer id.
    NeedsProducerId,
    /// The partitions belong to the open transaction. The number is that of the entry with which it began.
    Verified(DecisionNumber),
    /// The transaction's result is final. Contains the producer id and epoch to use from now on.
    Ended(ProducerIdAndEpoch),
    /// Nothing was done, because the request may be a delayed one: close its connection.
    OutdatedConnection,
    /// The answer was noted.
    Noted,
    /// A transactional id.
    Described(Box<Description>),
    /// All transactional ids of this partition.
    Listed(Vec<Description>),
    /// The request failed with this Kafka error code. A fenced producer always gets PRODUCER_FENCED here, which is
    /// replaced with another code for old clients.
    Rejected(ErrorCode),
}

/// The reply to a request that may give the client another producer id or epoch.
pub enum ProducerReply {
    /// The producer to use from now on.
    Producer(ProducerIdAndEpoch),
    /// Nothing was done: repeat the request with an unused producer id.
    NeedsProducerId,
}

impl<T: FromReply<Reply>> FromReply<Reply> for Result<T, ErrorCode> {
    fn from_reply(reply: Reply) -> Option<Self> {
        match reply {
            Reply::Rejected(code) => Some(Err(code)),
            Reply::OutdatedConnection => Some(Err(RECONNECT)),
            reply => T::from_reply(reply).map(Ok),
        }
    }
}

impl FromReply<Reply> for ProducerReply {
    fn from_reply(reply: Reply) -> Option<Self> {
        match reply {
            Reply::Producer(producer) | Reply::Ended(producer) => Some(Self::Producer(producer)),
            Reply::NeedsProducerId => Some(Self::NeedsProducerId),
            _ => None,
        }
    }
}

impl FromReply<Reply> for DecisionNumber {
    fn from_reply(reply: Reply) -> Option<Self> {
        let Reply::Verified(began) = reply else { return None };
        Some(began)
    }
}

impl FromReply<Reply> for Description {
    fn from_reply(reply: Reply) -> Option<Self> {
        let Reply::Described(description) = reply else { return None };
        Some(*description)
    }
}

impl FromReply<Reply> for Vec<Description> {
    fn from_reply(reply: Reply) -> Option<Self> {
        let Reply::Listed(descriptions) = reply else { return None };
        Some(descriptions)
    }
}

impl FromReply<Reply> for () {
    fn from_reply(reply: Reply) -> Option<Self> {
        matches!(reply, Reply::Noted).then_some(())
    }
}

impl FromReply<Reply> for Reply {
    fn from_reply(reply: Reply) -> Option<Self> {
        Some(reply)
    }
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
