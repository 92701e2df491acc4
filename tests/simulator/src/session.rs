//! One instance of a transactional producer, and its requests as the machines get them. Random clients and scripts use it.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::TryFutureExt;
use highwater_core::data::{self, Acks, BatchTransaction};
use highwater_core::effect::ListedPartition;
use highwater_core::group::{self, OffsetsTransaction};
use highwater_core::producer::ProducerIdAndEpoch;
use highwater_core::txn::{self, Connection};
use highwater_node::{Clock, Node};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::records::batch::validate;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::marker::Marker;
use highwater_protocol::records::record::Record;

use crate::committer::{commit_request, fetch_request};
use crate::host::Effects;
use crate::pending_request::FutureReply;

/// The topic in whose first partition offsets are committed.
const INPUT: &str = "topic0";

/// The protocol of transactions that a client follows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Protocol {
    /// The client adds partitions itself, and keeps its epoch.
    Older,
    /// Leaders add partitions, and each transaction has a new epoch.
    Newer,
}

/// A request. The group of a producer has the same name as its transactional id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Call {
    /// InitProducerId of a new instance.
    Init,
    /// InitProducerId that names the current producer id and epoch.
    Resume,
    /// AddPartitionsToTxn or AddOffsetsToTxn.
    Add(PartitionId),
    /// Produce, with a key and a value.
    Write(PartitionId, String, String),
    /// TxnOffsetCommit.
    SendOffset(i64),
    /// OffsetCommit, outside the transaction.
    CommitOffset(i64),
    /// OffsetFetch with `require_stable`.
    FetchOffset,
    /// EndTxn.
    End(Marker),
}

/// The response to a [`Call`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answer {
    /// Success.
    Done,
    /// The producer to use from now on.
    Producer(ProducerIdAndEpoch),
    /// The offset of the record, or of the group.
    Offset(i64),
    /// The coordinator has closed the connection.
    Disconnected,
    /// An error.
    Rejected(ErrorCode),
}

/// An instance of a producer. A copy is a zombie, or sends a delayed request.
#[derive(Clone, Debug)]
pub struct Session {
    /// The transactional id.
    pub id: Arc<str>,
    /// Its protocol.
    pub protocol: Protocol,
    /// `transaction.timeout.ms`
    pub timeout_ms: i32,
    /// `acks`
    pub acks: Acks,
    /// Producer id and epoch.
    pub producer: ProducerIdAndEpoch,
    /// Its connection to the coordinator, with the host and the process there.
    connection: Option<((usize, u64), Connection)>,
    sequences: BTreeMap<PartitionId, i32>,
}

impl Call {
    /// Whether a broker can tell a delayed copy from a new request. For offsets and InitProducerId, none can.
    pub(crate) fn may_be_delayed(&self) -> bool {
        matches!(self, Self::Add(_) | Self::Write(..) | Self::End(_))
    }
}

impl Answer {
    /// Whether a client repeats its request after this response.
    pub fn is_retriable(self) -> bool {
        matches!(
            self,
            Self::Disconnected
                | Self::Rejected(
                    ErrorCode::NotEnoughReplicas
                        | ErrorCode::LeaderNotAvailable
                        | ErrorCode::ConcurrentTransactions
                        | ErrorCode::CoordinatorNotAvailable
                        | ErrorCode::UnstableOffsetCommit
                        | ErrorCode::UnknownTopicOrPartition
                )
        )
    }

    fn of_txn(reply: txn::Reply) -> Self {
        match reply {
            txn::Reply::Producer(producer) | txn::Reply::Ended(producer) => Self::Producer(producer),
            txn::Reply::Verified(_) => Self::Done,
            txn::Reply::OutdatedConnection => Self::Disconnected,
            txn::Reply::Rejected(code) => Self::Rejected(code),
            other => unreachable!("response to another request: {other:?}"),
        }
    }

    fn of_data(reply: data::Reply) -> Self {
        match reply {
            data::Reply::Appended { base_offset, .. } => Self::Offset(base_offset.0),
            data::Reply::Rejected { code, .. } => Self::Rejected(code),
            other => unreachable!("response to another request: {other:?}"),
        }
    }

    fn of_group(reply: group::Reply) -> Self {
        let (code, answer) = match reply {
            group::Reply::CommitOffsets(response) => (response.topics[0].partitions[0].error_code, Self::Done),
            group::Reply::FetchOffsets(response) => {
                let found = &response.topics[0].partitions[0];
                (found.error_code, Self::Offset(found.committed_offset))
            }
            other => unreachable!("response to another request: {other:?}"),
        };
        if code == 0 { answer } else { Self::Rejected(ErrorCode::from_number(code)) }
    }
}

impl Session {
    /// Creates an instance that has no producer id yet.
    pub fn new(id: &str, protocol: Protocol, timeout_ms: i32) -> Self {
        Self {
            id: id.into(),
            protocol,
            timeout_ms,
            acks: Acks::All,
            producer: ProducerIdAndEpoch::default(),
            connection: None,
            sequences: BTreeMap::new(),
        }
    }

    /// Closes the connection to the coordinator, as a client does when it gives up a request.
    pub fn disconnect(&mut self) {
        self.connection = None;
    }

    /// Takes a new connection to a process, unless it has one.
    pub(crate) fn connect(&mut self, process: (usize, u64), new: Connection) {
        self.connection = self.connection.filter(|(to, _)| *to == process).or(Some((process, new)));
    }

    /// Takes over a new epoch, or counts an acknowledged record.
    pub fn note(&mut self, call: &Call, answer: Answer) {
        match (call, answer) {
            (_, Answer::Producer(producer)) if producer != self.producer => {
                self.producer = producer;
                self.sequences.clear();
            }
            (Call::Write(place, ..), Answer::Offset(_)) => *self.sequences.entry(*place).or_default() += 1,
            _ => {}
        }
    }

    /// Submits a request to a node's replica of a partition, as the broker's request handlers do.
    pub(crate) fn submit(
        &self,
        call: &Call,
        (topic, partition): PartitionId,
        unused_id: i64,
        node: &Node,
        clock: Clock,
        effects: &mut Effects,
    ) -> FutureReply<Answer> {
        let to_txn = |request, effects: &mut Effects| -> FutureReply<Answer> {
            let request = txn::Request::OnConnection(self.connection?.1, Box::new(request));
            Some(Box::pin(node.txn(topic, partition)?.submit(request, clock, effects).map_ok(Answer::of_txn)))
        };
        let to_group = |request, effects: &mut Effects| -> FutureReply<Answer> {
            Some(Box::pin(node.group(topic, partition)?.submit(request, clock, effects).map_ok(Answer::of_group)))
        };
        let (id, producer, unused_id) = (Arc::clone(&self.id), self.producer, Some(unused_id));
        let renews_epoch = self.protocol == Protocol::Newer;
        match *call {
            Call::Init | Call::Resume => {
                let producer = (*call == Call::Resume).then_some(producer);
                to_txn(txn::Request::Init { id, timeout_ms: self.timeout_ms, producer, unused_id }, effects)
            }
            Call::Add((topic_id, partition)) => {
                let topic = node.image().topic_by_id(topic_id)?.name.as_str().into();
                let partitions = vec![ListedPartition { topic, topic_id, partition, listed_at: node.image_index() }];
                to_txn(txn::Request::Add { id, producer, partitions, renews_epoch }, effects)
            }
            Call::End(result) => to_txn(txn::Request::End { id, producer, result, renews_epoch, unused_id }, effects),
            Call::Write(place, ref key, ref value) => {
                node.check_space().ok()?;
                let request = self.produce(place, &Record::new(Some(key), Some(value), clock.wall.0));
                Some(Box::pin(node.data(topic, partition)?.submit(request, clock, effects).map_ok(Answer::of_data)))
            }
            Call::SendOffset(offset) => {
                let transaction = OffsetsTransaction { transactional_id: id, producer, adds: renews_epoch };
                to_group(commit_request(&self.id, INPUT, offset, Some(transaction)), effects)
            }
            Call::CommitOffset(offset) => to_group(commit_request(&id, INPUT, offset, None), effects),
            Call::FetchOffset => to_group(fetch_request(&id, INPUT, true), effects),
        }
    }

    fn produce(&self, place: PartitionId, record: &Record) -> data::Request {
        let (ProducerIdAndEpoch { id, epoch }, sequence) =
            (self.producer, self.sequences.get(&place).copied().unwrap_or(0));
        let mut builder = BatchBuilder::new(Compression::None).producer(id, epoch, sequence).transactional();
        builder.push(record);
        let batch = builder.build().expect("a small batch can be built");
        let header = validate(&batch).expect("a new batch is valid");
        let adds = self.protocol == Protocol::Newer;
        let transaction = Some(BatchTransaction { transactional_id: Arc::clone(&self.id), adds, timeout_ms: 5_000 });
        data::Request::Produce {
            batch,
            header,
            acks: self.acks,
            bad_timestamps: Vec::new(),
            objection: None,
            has_dead_letters: false,
            transaction,
        }
    }
}
