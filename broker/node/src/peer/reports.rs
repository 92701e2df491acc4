//! What heartbeats say about the state of a node and of its links.

use bytes::Bytes;
use highwater_core::memory::MemoryPressure;
use prost::Message;

/// What a node's heartbeats say about its disk, its links and its memory. Release 0.3 uses tag 1.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct NodeReport {
    /// The nodes whose heartbeats the sender does not receive.
    #[prost(int32, repeated, tag = "2")]
    pub(crate) unheard: Vec<i32>,
    /// The nodes that receive the sender's heartbeats, but not its entries.
    #[prost(int32, repeated, tag = "3")]
    pub(crate) stalled: Vec<i32>,
    /// The nodes with which the sender has had no working link for seconds, while other nodes have one.
    #[prost(int32, repeated, tag = "4")]
    pub(crate) cut_from: Vec<i32>,
    /// Whether the sender's disk is much slower than those of most nodes.
    #[prost(bool, tag = "5")]
    pub(crate) has_slow_disk: bool,
    /// Whether the sender is demoted: it should lead nothing that another node can lead.
    #[prost(bool, tag = "6")]
    pub(crate) is_demoted: bool,
    /// Whether the sender receives no heartbeats, although its peers work.
    #[prost(bool, tag = "7")]
    pub(crate) is_send_only: bool,
    /// Whether the sender is above its limit of unsynced bytes.
    #[prost(bool, tag = "8")]
    pub(crate) is_congested: bool,
    #[prost(message, required, tag = "9")]
    pub(crate) flushes: Throughput,
    /// The throughput of the entries that the sender replicates to its followers.
    #[prost(message, required, tag = "10")]
    pub(crate) deliveries: Throughput,
    /// Whether the sender's deliveries are behind, so that nodes which send less should probe how much their links can
    /// carry.
    #[prost(bool, tag = "11")]
    pub(crate) asks_for_probes: bool,
    /// Whether the sender's entries arrive much more slowly than those of most nodes.
    #[prost(bool, tag = "12")]
    pub(crate) has_slow_links: bool,
    /// The size of a message that the sender has lately dropped for lack of memory, or 0.
    #[prost(uint64, tag = "13")]
    pub(crate) missing_memory_bytes: u64,
}

/// The bytes that a node has flushed or delivered in the last [`THROUGHPUT_TICKS`](crate::limits::THROUGHPUT_TICKS),
/// and how long they waited.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(crate) struct Throughput {
    /// The bytes that were flushed or delivered.
    #[prost(uint64, tag = "1")]
    pub(crate) bytes: u64,
    /// The ticks at which work had waited since an earlier one.
    #[prost(uint64, tag = "2")]
    pub(crate) late_ticks: u64,
    /// The mean age of the oldest work at those ticks.
    #[prost(uint64, tag = "3")]
    pub(crate) wait_ms: u64,
}

/// What a node has received over another node's connection for entries.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct LinkReport {
    /// All bytes received over the connection. Parts of frames count too, because one large entry may take long.
    #[prost(uint64, tag = "1")]
    pub(crate) received_bytes: u64,
    /// Whether the receiver is still handling what it has read, perhaps behind a slow disk, or waits for the memory to
    /// read more.
    #[prost(bool, tag = "2")]
    pub(crate) is_busy: bool,
    #[prost(fixed64, tag = "3")]
    pub(crate) last_probe: u64,
}

/// The wall clock of a node.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct ClockReport {
    /// The clock of the node's host, in ms since 1970.
    #[prost(int64, tag = "1")]
    pub(crate) host_ms: i64,
    /// The majority's time, if the node has itself compared enough clocks.
    #[prost(int64, optional, tag = "2")]
    pub(crate) majority_ms: Option<i64>,
    /// Whether the node's clock is too wrong to sign requests to the bucket.
    #[prost(bool, tag = "3")]
    pub(crate) cannot_sign: bool,
}

/// The memory of a node.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct MemoryReport {
    /// The memory that the node's process may use.
    #[prost(uint64, tag = "1")]
    pub(crate) bytes: u64,
    /// How short the node is of memory for each kind of state, indexed by the kind's number. Empty if all kinds have
    /// enough.
    #[prost(enumeration = "MemoryPressure", repeated, tag = "2")]
    pub(crate) pressures: Vec<i32>,
    /// The memory that is left for partitions, ACLs and similar state. Release 0.4 sends neither this field nor
    /// `max_replicas`.
    #[prost(uint64, optional, tag = "3")]
    pub(crate) free_bytes: Option<u64>,
    /// How many replicas fit into the node's memory, including those that it already has.
    #[prost(uint64, optional, tag = "4")]
    pub(crate) max_replicas: Option<u64>,
    /// Whether the node's segments have used up their memory, so that their leaders have to roll by size only. Release
    /// 0.5 does not send this.
    #[prost(bool, tag = "15")]
    pub(crate) has_too_many_segments: bool,
}

/// A frame that tests a connection. The receiver reports its arrival at once.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct LinkProbe {
    #[prost(fixed64, tag = "1")]
    pub(crate) number: u64,
    #[prost(bytes = "bytes", tag = "2")]
    pub(crate) padding: Bytes,
    /// The [number](crate::Lane::number) of its lane.
    #[prost(uint32, tag = "3")]
    pub(crate) lane: u32,
}

impl NodeReport {
    pub(crate) fn is_slow(&self) -> bool {
        self.has_slow_disk || self.has_slow_links
    }

    /// Whether the reporting node considers its link with `node_id` broken: it receives no heartbeats from that node,
    /// or its entries do not arrive there.
    pub(crate) fn misses(&self, node_id: i32) -> bool {
        self.unheard.contains(&node_id) || self.stalled.contains(&node_id)
    }
}
