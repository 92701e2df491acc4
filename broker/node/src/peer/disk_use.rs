//! What a node tells others about the disk that prefixes with a limit use.

use std::collections::BTreeMap;

use prost::Message;

/// The disk space that the topics under a prefix limit use on one node.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct DiskUse {
    /// The bytes that the node has admitted or is about to admit, and that may be in no log yet, by prefix.
    #[prost(btree_map = "string, uint64", tag = "1")]
    pub(crate) reserved_bytes: BTreeMap<String, u64>,
    #[prost(message, repeated, tag = "2")]
    pub(crate) topics: Vec<TopicSizes>,
}

/// The replicas of one topic on a node.
#[derive(Clone, PartialEq, Eq, Message)]
pub(crate) struct TopicSizes {
    #[prost(bytes = "vec", tag = "1")]
    pub(crate) topic_id: Vec<u8>,
    /// The bytes of each replica, by partition number.
    #[prost(btree_map = "int32, uint64", tag = "2")]
    pub(crate) bytes: BTreeMap<i32, u64>,
}
