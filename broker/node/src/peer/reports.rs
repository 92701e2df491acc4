//! What heartbeats say about the state of a node and of its links.

use bytes::Bytes;
use highwater_core::memory::MemoryRoom;
use prost::Message;

/// How a node is doing. Release 0.3 uses tag 1.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct NodeReport {
    /// The nodes whose heartbeats it does not get.
    #[prost(int32, repeated, tag = "2")]
    pub(crate) unheard: Vec<i32>,
    /// The nodes that get its heartbeats, but not its entries.
    #[prost(int32, repeated, tag = "3")]
    pub(crate) stalled: Vec<i32>,
    /// The nodes with which it has had no working link for seconds, while others have one.
    #[prost(int32, repeated, tag = "4")]
    pub(crate) cut_from: Vec<i32>,
    /// Its disk is much slower than those of most nodes.
    #[prost(bool, tag = "5")]
    pub(crate) has_slow_disk: bool,
    /// It should lead nothing that another node can lead.
    #[prost(bool, tag = "6")]
    pub(crate) is_demoted: bool,
    /// It hears no node, although they work.
    #[prost(bool, tag = "7")]
    pub(crate) is_send_only: bool,
    /// It is above its limit of unsynced bytes.
    #[prost(bool, tag = "8")]
    pub(crate) is_congested: bool,
    #[prost(message, required, tag = "9")]
    pub(crate) flushes: Throughput,
    /// Of the entries that it sends.
    #[prost(message, required, tag = "10")]
    pub(crate) deliveries: Throughput,
    /// Its deliveries are behind, so nodes that send less should show what their links can do.
    #[prost(bool, tag = "11")]
    pub(crate) asks_for_probes: bool,
    /// Its entries arrive much more slowly than those of most nodes.
    #[prost(bool, tag = "12")]
    pub(crate) has_slow_links: bool,
    /// The size of a message that it has lately given up for lack of memory, or 0.
    #[prost(uint64, tag = "13")]
    pub(crate) missing_memory_bytes: u64,
}

/// How a node has kept up in the last [`THROUGHPUT_TICKS`](crate::limits::THROUGHPUT_TICKS).
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(crate) struct Throughput {
    /// The bytes that were done.
    #[prost(uint64, tag = "1")]
    pub(crate) bytes: u64,
    /// The ticks at which work had waited since an earlier one.
    #[prost(uint64, tag = "2")]
    pub(crate) late_ticks: u64,
    /// The mean age of the oldest work at those ticks.
    #[prost(uint64, tag = "3")]
    pub(crate) wait_ms: u64,
}

/// What a node has got over another node's connection for entries.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct LinkReport {
    /// Parts of frames count too, because one large entry may take long.
    #[prost(uint64, tag = "1")]
    pub(crate) received_bytes: u64,
    /// It is still handling what it has read, perhaps behind a slow disk, or waits for the memory to read more.
    #[prost(bool, tag = "2")]
    pub(crate) is_busy: bool,
    #[prost(fixed64, tag = "3")]
    pub(crate) last_probe: u64,
}

/// The wall clock of a node.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct ClockReport {
    /// The clock of its host, in ms since 1970.
    #[prost(int64, tag = "1")]
    pub(crate) host_ms: i64,
    /// The majority's time, if the node has itself compared enough clocks.
    #[prost(int64, optional, tag = "2")]
    pub(crate) majority_ms: Option<i64>,
    /// Its clock is too wrong to sign requests to the bucket.
    #[prost(bool, tag = "3")]
    pub(crate) cannot_sign: bool,
}

/// The memory of a node.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct MemoryReport {
    /// What its process may use.
    #[prost(uint64, tag = "1")]
    pub(crate) bytes: u64,
    /// The room for each kind of state, by its number. Empty if all have enough.
    #[prost(enumeration = "MemoryRoom", repeated, tag = "2")]
    pub(crate) rooms: Vec<i32>,
    /// What is left for partitions, ACLs and the like. Release 0.4 sends neither this nor the next field.
    #[prost(uint64, optional, tag = "3")]
    pub(crate) free_bytes: Option<u64>,
    /// How many replicas fit, including those that it has.
    #[prost(uint64, optional, tag = "4")]
    pub(crate) max_replicas: Option<u64>,
    /// Its segments have used up their memory, so its leaders have to roll by size only. Release 0.5 does not send this.
    #[prost(bool, tag = "15")]
    pub(crate) has_too_many_segments: bool,
}

/// A frame whose arrival is reported at once.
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

    /// Whether this end finds its link with a node broken.
    pub(crate) fn misses(&self, node_id: i32) -> bool {
        self.unheard.contains(&node_id) || self.stalled.contains(&node_id)
    }
}
