//! Messages by which a backup reads the groups of a coordinator, and a restore or a mirror sets them.

use highwater_core::group::SavedGroup;
use prost::Message;

/// Asks a coordinator for all its groups, or sets the offsets of some.
#[derive(Clone, PartialEq, Message)]
pub struct GroupsRequest {
    /// The partition of `__consumer_offsets`.
    #[prost(int32, tag = "1")]
    pub partition: i32,
    /// The groups to restore. Without any to restore, copy or resume, the response has all groups.
    #[prost(message, repeated, tag = "2")]
    pub restored: Vec<SavedGroup>,
    /// The groups of a mirror's source.
    #[prost(message, repeated, tag = "3")]
    pub copied: Vec<SavedGroup>,
    /// The groups of a deleted topic that comes back.
    #[prost(message, repeated, tag = "4")]
    pub resumed: Vec<SavedGroup>,
    /// If not empty, limits the response to the offsets and whole queues of the topics with these ids.
    #[prost(bytes = "vec", repeated, tag = "5")]
    pub topic_ids: Vec<Vec<u8>>,
    /// If not empty, limits the response to the share groups with these ids, without offsets. This needs
    /// `highwater.version` 17.
    #[prost(string, repeated, tag = "6")]
    pub origins_of: Vec<String>,
}

/// A group coordinator's response to a request to back up or restore groups.
#[derive(Clone, PartialEq, Message)]
pub struct GroupsResponse {
    /// Whether the coordinator has done everything that the request asked for.
    #[prost(bool, tag = "1")]
    pub is_complete: bool,
    /// All groups of the coordinator, if they were asked for.
    #[prost(message, repeated, tag = "2")]
    pub groups: Vec<SavedGroup>,
    /// The groups that the coordinator cannot restore, because a group of another type has their id.
    #[prost(string, repeated, tag = "3")]
    pub taken: Vec<String>,
    /// The copied groups that keep an offset or a queue, because a client has used it here.
    #[prost(string, repeated, tag = "4")]
    pub moved: Vec<String>,
}
