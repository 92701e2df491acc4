//! Messages that nodes send each other without expecting a response, and their encoding.
//!
//! ```text
//!  0  length of the rest   u32
//!  4  header length        u32
//!  8  header               protobuf
//!     entries              as they are in the log, one after the other; the header has their terms and lengths
//! ```

use bytes::{Buf, BufMut, Bytes};
use highwater_protocol::ids::{Index, PartitionId};
use highwater_storage::entry::{FrameError, parse};
use prost::{Message as _, Oneof};
use raft::eraftpb::{Entry, EntryType, Message, MessageType};
use uuid::Uuid;

use crate::limits::PEER_FRAME_BYTES;
use crate::peer::directories::DirectoryReport;
use crate::peer::reports::{ClockReport, LinkProbe, LinkReport, MemoryReport, NodeReport};

/// Size of the length field, which does not count itself.
pub const LENGTH_BYTES: usize = 4;

/// An encoded frame in pieces, so that entries are not copied.
#[derive(Clone, Debug)]
pub struct Frame {
    /// The encoded header, preceded by the lengths of the frame and of the header.
    header: Bytes,
    entries: Vec<Bytes>,
}

impl Frame {
    /// The pieces, in order.
    pub fn into_pieces(self) -> impl Iterator<Item = Bytes> {
        std::iter::once(self.header).chain(self.entries)
    }

    /// The total number of bytes.
    pub fn length(&self) -> usize {
        self.header.len() + self.entries.iter().map(Bytes::len).sum::<usize>()
    }

    pub(crate) fn has_entries(&self) -> bool {
        !self.entries.is_empty()
    }

    /// Encodes a [`PeerMessage::Raft`].
    pub(crate) fn of_raft((topic_id, partition): PartitionId, held_by_all: Index, message: &Message) -> Self {
        let header = RaftHeader { held_by_all: held_by_all.0, ..RaftHeader::of(topic_id, partition, message) };
        Self::new(Body::Raft(header), message.get_entries())
    }

    fn new(body: Body, entries: &[Entry]) -> Self {
        let header = Header { body: Some(body) };
        let header_length = header.encoded_len();
        let behind = header_length + LENGTH_BYTES + entries.iter().map(|entry| entry.data.len()).sum::<usize>();
        let mut start = Vec::with_capacity(2 * LENGTH_BYTES + header_length);
        start.put_u32(u32::try_from(behind).expect("a frame fits the limit"));
        start.put_u32(u32::try_from(header_length).expect("a header fits the limit"));
        header.encode(&mut start).expect("a buffer in memory grows");
        let entries = entries.iter().map(|entry| entry.data.clone()).filter(|data| !data.is_empty());
        Self { header: start.into(), entries: entries.collect() }
    }
}

/// Why a peer's frame was rejected.
#[derive(Debug, thiserror::Error)]
pub enum PeerFrameError {
    /// The frame is longer than the limit.
    #[error("a frame has {0} bytes, more than the limit of {PEER_FRAME_BYTES}")]
    TooLong(usize),
    /// The frame ends within its header or its entries.
    #[error("the frame is incomplete")]
    Incomplete,
    /// The header cannot be decoded.
    #[error("the frame header cannot be decoded: {0}")]
    Header(#[from] prost::DecodeError),
    /// This version does not know the kind of message.
    #[error("unknown kind of frame")]
    Unknown,
    /// The frame is for a replica on another node.
    #[error("the frame is for node {0}")]
    Misdirected(i32),
    /// An entry is damaged.
    #[error("entry {index}: {error}")]
    Entry {
        /// The entry's index.
        index: u64,
        /// What is wrong with the entry.
        error: FrameError,
    },
}

/// A decoded message.
#[derive(Clone, Debug)]
pub enum PeerMessage {
    /// A Raft message from one replica of a partition to another.
    Raft {
        /// The topic; nil for the controller.
        topic_id: Uuid,
        /// The partition.
        partition: i32,
        /// The last entry that all replicas store, if the leader sends it.
        held_by_all: Index,
        /// The message itself.
        message: Box<Message>,
    },
    /// The Raft group is idle and hibernates.
    Hibernate(Hibernate),
    /// The receiver lacks entries that its leader no longer has.
    TransferNeeded(TransferNeeded),
    /// The sender is alive.
    Heartbeat(Box<Heartbeat>),
    /// The partitions that the sender leads.
    Leaders(LeaderAnnouncement),
    /// A probe that shows whether large frames arrive. Only releases that send a [`NodeReport`] understand it.
    LinkProbe(LinkProbe),
}

/// The leader of an idle Raft group lets a follower hibernate. The follower has the whole log, which is committed.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Hibernate {
    /// The topic; nil for the controller.
    #[prost(bytes = "vec", tag = "1")]
    pub topic_id: Vec<u8>,
    /// The partition.
    #[prost(int32, tag = "2")]
    pub partition: i32,
    /// Raft id of the follower.
    #[prost(uint64, tag = "3")]
    pub to: u64,
    /// Raft id of the leader.
    #[prost(uint64, tag = "4")]
    pub from: u64,
    /// The leader's term.
    #[prost(uint64, tag = "5")]
    pub term: u64,
    /// Index of the last entry.
    #[prost(uint64, tag = "6")]
    pub last: u64,
}

/// The leader tells a replica that it no longer has the entries that the replica lacks.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct TransferNeeded {
    /// The topic.
    #[prost(bytes = "vec", tag = "1")]
    pub topic_id: Vec<u8>,
    /// The partition.
    #[prost(int32, tag = "2")]
    pub partition: i32,
    /// Raft id of the leader.
    #[prost(uint64, tag = "3")]
    pub from: u64,
    /// The leader can only send entries after this index.
    #[prost(uint64, tag = "4")]
    pub base: u64,
    /// The log start of a partition with records. Older releases send none.
    #[prost(int64, optional, tag = "5")]
    pub log_start: Option<i64>,
    /// Whether producers have to wait for this replica.
    #[prost(bool, tag = "6")]
    pub is_urgent: bool,
}

/// A node's heartbeat.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Heartbeat {
    /// Random number that identifies the sender's process.
    #[prost(uint64, tag = "1")]
    pub incarnation: u64,
    /// Number of the sender's last leader announcement to this receiver. A receiver that missed one asks for all.
    #[prost(uint64, tag = "2")]
    pub announcements: u64,
    /// The sender missed an announcement and asks the receiver for all its leaderships.
    #[prost(bool, tag = "3")]
    pub asks_for_leaders: bool,
    /// The sender is about to stop: other nodes take over its leaderships and transfer none to it.
    #[prost(bool, tag = "4")]
    pub is_stopping: bool,
    /// Time until the next heartbeat to this receiver, if it is longer than usual.
    #[prost(uint64, tag = "5")]
    pub next_in_ms: u64,
    /// A node that the sender watches has fallen silent. The receiver checks that for itself.
    #[prost(int32, optional, tag = "6")]
    pub silent_node: Option<i32>,
    /// The sender wants a heartbeat at once.
    #[prost(bool, tag = "7")]
    pub asks_for_heartbeat: bool,
    /// How much space the sender's disk has. Older releases ignore this field and `follower_rate`, so neither needs a
    /// feature level.
    #[prost(enumeration = "DiskSpace", tag = "8")]
    pub disk_space: i32,
    /// The `follower.replication.throttled.rate` that the sender was started with.
    #[prost(uint64, optional, tag = "9")]
    pub follower_rate: Option<u64>,
    /// What the sender knows about its own data directory and the receiver's. Older releases send nothing.
    #[prost(message, optional, tag = "10")]
    pub directories: Option<DirectoryReport>,
    /// A disk of the sender does not respond. Older releases ignore this.
    #[prost(bool, tag = "11")]
    pub has_stuck_disk: bool,
    /// The health of the sender's disk, links and memory. Older releases neither send nor read this field and `link`.
    #[prost(message, optional, boxed, tag = "12")]
    pub report: Option<Box<NodeReport>>,
    /// What the sender has received from the receiver on lane 0.
    #[prost(message, optional, tag = "13")]
    pub link: Option<LinkReport>,
    /// What the sender has received on each further lane for entries, up to the last one that was used. Release 0.3
    /// sends none, and later ones at least one.
    #[prost(message, repeated, tag = "14")]
    pub other_links: Vec<LinkReport>,
    /// The latency of the sender's responses. Older releases neither send nor read this.
    #[prost(message, optional, tag = "15")]
    pub delays: Option<DelayReport>,
    /// The sender's wall clock. Older releases neither send nor read this field and `memory`.
    #[prost(message, optional, boxed, tag = "16")]
    pub clock: Option<Box<ClockReport>>,
    /// How much memory the sender has left for the state of its replicas.
    #[prost(message, optional, boxed, tag = "17")]
    pub memory: Option<Box<MemoryReport>>,
    /// The bytes of records that the receiver may add to the sender's disk. Release 0.4 neither sends nor reads this
    /// field and those after it.
    #[prost(uint64, optional, tag = "40")]
    pub disk_share: Option<u64>,
    /// The bytes of entries that the sender has for the receiver, and that the receiver has not confirmed.
    #[prost(uint64, tag = "41")]
    pub pending_bytes: u64,
    /// The sender is drained or leaving. A receiver whose copy of the controller's log lags may not know that yet.
    #[prost(bool, tag = "42")]
    pub is_inactive: bool,
}

/// What a heartbeat says about the time that responses take.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct DelayReport {
    /// The sender's monotonic clock.
    #[prost(uint64, tag = "1")]
    pub(crate) clock_ms: u64,
    /// The `clock_ms` of the receiver's last heartbeat, plus the time since it arrived. The receiver subtracts this
    /// from its clock to get the round trip time.
    #[prost(uint64, optional, tag = "2")]
    pub(crate) echo_ms: Option<u64>,
    /// The longest time for which a replica of the sender has been waiting for a flush.
    #[prost(uint64, tag = "3")]
    pub(crate) flush_wait_ms: u64,
}

/// How much space a node's disk has.
#[derive(Clone, Copy, PartialEq, Eq, Debug, prost::Enumeration)]
#[repr(i32)]
pub enum DiskSpace {
    /// The disk's free space is above its floor.
    Enough = 0,
    /// The disk's free space is below its floor: the node's leaders reject records.
    OnlyForFollowers = 1,
    /// The disk is too full even for followers: they are about to go offline, or have done so.
    Exhausted = 2,
}

/// Partitions that the sender leads.
#[derive(Clone, PartialEq, prost::Message)]
pub struct LeaderAnnouncement {
    /// Number of this announcement.
    #[prost(uint64, tag = "1")]
    pub sequence: u64,
    /// The list is complete: the sender leads nothing else.
    #[prost(bool, tag = "2")]
    pub is_complete: bool,
    /// The partitions.
    #[prost(message, repeated, tag = "3")]
    pub leaderships: Vec<AnnouncedLeadership>,
}

/// A partition and the term in which the sender leads it.
#[derive(Clone, PartialEq, prost::Message)]
pub struct AnnouncedLeadership {
    /// The topic.
    #[prost(bytes = "vec", tag = "1")]
    pub topic_id: Vec<u8>,
    /// The partition.
    #[prost(int32, tag = "2")]
    pub partition: i32,
    /// The term.
    #[prost(int32, tag = "3")]
    pub epoch: i32,
    /// The sender no longer leads the partition.
    #[prost(bool, tag = "4")]
    pub has_ended: bool,
    /// Nodes whose replicas are not in sync.
    #[prost(int32, repeated, tag = "5")]
    pub out_of_sync: Vec<i32>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Header {
    #[prost(oneof = "Body", tags = "1, 2, 3, 4, 5, 6")]
    body: Option<Body>,
}

#[derive(Clone, PartialEq, Oneof)]
enum Body {
    #[prost(message, tag = "1")]
    Raft(RaftHeader),
    #[prost(message, tag = "2")]
    Heartbeat(Heartbeat),
    #[prost(message, tag = "3")]
    Leaders(LeaderAnnouncement),
    #[prost(message, tag = "4")]
    Hibernate(Hibernate),
    #[prost(message, tag = "5")]
    TransferNeeded(TransferNeeded),
    #[prost(message, tag = "6")]
    LinkProbe(LinkProbe),
}

#[derive(Clone, PartialEq, prost::Message)]
struct RaftHeader {
    #[prost(bytes = "vec", tag = "1")]
    topic_id: Vec<u8>,
    #[prost(int32, tag = "2")]
    partition: i32,
    #[prost(int32, tag = "3")]
    kind: i32,
    #[prost(uint64, tag = "4")]
    to: u64,
    #[prost(uint64, tag = "5")]
    from: u64,
    #[prost(uint64, tag = "6")]
    term: u64,
    #[prost(uint64, tag = "7")]
    log_term: u64,
    #[prost(uint64, tag = "8")]
    index: u64,
    #[prost(uint64, tag = "9")]
    commit: u64,
    #[prost(uint64, tag = "10")]
    commit_term: u64,
    #[prost(bool, tag = "11")]
    reject: bool,
    #[prost(uint64, tag = "12")]
    reject_hint: u64,
    #[prost(uint64, tag = "13")]
    request_snapshot: u64,
    #[prost(bytes = "bytes", tag = "14")]
    context: Bytes,
    #[prost(message, repeated, tag = "15")]
    entries: Vec<EntryHeader>,
    #[prost(uint64, tag = "16")]
    held_by_all: u64,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct EntryHeader {
    #[prost(uint64, tag = "1")]
    term: u64,
    #[prost(uint32, tag = "2")]
    length: u32,
    #[prost(bool, tag = "3")]
    is_membership: bool,
}

impl PeerMessage {
    /// Encodes the message.
    pub fn encode(&self) -> Frame {
        let body = match self {
            Self::Raft { topic_id, partition, held_by_all, message } => {
                return Frame::of_raft((*topic_id, *partition), *held_by_all, message);
            }
            Self::Hibernate(rest) => Body::Hibernate(rest.clone()),
            Self::TransferNeeded(behind) => Body::TransferNeeded(behind.clone()),
            Self::Heartbeat(heartbeat) => Body::Heartbeat(Heartbeat::clone(heartbeat)),
            Self::LinkProbe(probe) => Body::LinkProbe(probe.clone()),
            Self::Leaders(leaders) => Body::Leaders(leaders.clone()),
        };
        Frame::new(body, &[])
    }

    /// Decodes a frame without its length field, and checks the CRC of each entry.
    pub fn decode(mut frame: Bytes) -> Result<Self, PeerFrameError> {
        let header_length = frame.try_get_u32().map_err(|_| PeerFrameError::Incomplete)? as usize;
        if header_length > frame.len() {
            return Err(PeerFrameError::Incomplete);
        }
        let header = Header::decode(frame.split_to(header_length))?;
        match header.body.ok_or(PeerFrameError::Unknown)? {
            Body::Raft(header) => header.into_message(frame),
            Body::Hibernate(rest) => Ok(Self::Hibernate(rest)),
            Body::TransferNeeded(behind) => Ok(Self::TransferNeeded(behind)),
            Body::Heartbeat(heartbeat) => Ok(Self::Heartbeat(Box::new(heartbeat))),
            Body::LinkProbe(probe) => Ok(Self::LinkProbe(probe)),
            Body::Leaders(leaders) => Ok(Self::Leaders(leaders)),
        }
    }
}

/// Returns the total length of a frame, including the length field.
pub fn frame_length(prefix: [u8; LENGTH_BYTES]) -> Result<usize, PeerFrameError> {
    let length = u32::from_be_bytes(prefix) as usize;
    if length > PEER_FRAME_BYTES { Err(PeerFrameError::TooLong(length)) } else { Ok(LENGTH_BYTES + length) }
}

impl EntryHeader {
    fn of(entry: &Entry) -> Self {
        Self {
            term: entry.term,
            length: u32::try_from(entry.data.len()).expect("an entry fits the limit"),
            is_membership: entry.get_entry_type() != EntryType::EntryNormal,
        }
    }
}

impl RaftHeader {
    fn of(topic_id: Uuid, partition: i32, message: &Message) -> Self {
        Self {
            topic_id: topic_id.as_bytes().to_vec(),
            partition,
            kind: message.get_msg_type() as i32,
            to: message.to,
            from: message.from,
            term: message.term,
            log_term: message.log_term,
            index: message.index,
            commit: message.commit,
            commit_term: message.commit_term,
            reject: message.reject,
            reject_hint: message.reject_hint,
            request_snapshot: message.request_snapshot,
            context: message.context.clone(),
            entries: message.get_entries().iter().map(EntryHeader::of).collect(),
            held_by_all: 0,
        }
    }

    fn into_message(self, mut payload: Bytes) -> Result<PeerMessage, PeerFrameError> {
        let topic_id = Uuid::from_slice(&self.topic_id).map_err(|_| PeerFrameError::Unknown)?;
        let mut message = Message::default();
        message.set_msg_type(peer_message_type(self.kind).ok_or(PeerFrameError::Unknown)?);
        let mut entries = Vec::with_capacity(self.entries.len());
        for (index, header) in (self.index.saturating_add(1)..).zip(&self.entries) {
            let length = header.length as usize;
            if length > payload.len() {
                return Err(PeerFrameError::Incomplete);
            }
            let mut entry = Entry { index, term: header.term, data: payload.split_to(length), ..Entry::default() };
            if header.is_membership {
                entry.set_entry_type(EntryType::EntryConfChangeV2);
            } else if !entry.data.is_empty() {
                parse(&entry.data).map_err(|error| PeerFrameError::Entry { index, error })?;
            }
            entries.push(entry);
        }
        message.set_entries(entries.into());
        message.to = self.to;
        message.from = self.from;
        message.term = self.term;
        message.log_term = self.log_term;
        message.index = self.index;
        message.commit = self.commit;
        message.commit_term = self.commit_term;
        message.reject = self.reject;
        message.reject_hint = self.reject_hint;
        message.request_snapshot = self.request_snapshot;
        message.context = self.context;
        let held_by_all = Index(self.held_by_all);
        Ok(PeerMessage::Raft { topic_id, partition: self.partition, held_by_all, message: Box::new(message) })
    }
}

/// The kinds of messages that replicas send each other. Proposals are not among them, because Raft would forward them
/// with the wrong leader's term.
fn peer_message_type(kind: i32) -> Option<MessageType> {
    use MessageType::{
        MsgAppend, MsgAppendResponse, MsgHeartbeat, MsgHeartbeatResponse, MsgRequestPreVote, MsgRequestPreVoteResponse,
        MsgRequestVote, MsgRequestVoteResponse, MsgTimeoutNow,
    };
    if planted!(ProposalsPassedOn) && kind == MessageType::MsgPropose as i32 {
        return Some(MessageType::MsgPropose);
    }
    [
        MsgAppend,
        MsgAppendResponse,
        MsgHeartbeat,
        MsgHeartbeatResponse,
        MsgRequestVote,
        MsgRequestVoteResponse,
        MsgRequestPreVote,
        MsgRequestPreVoteResponse,
        MsgTimeoutNow,
    ]
    .into_iter()
    .find(|known| *known as i32 == kind)
}
