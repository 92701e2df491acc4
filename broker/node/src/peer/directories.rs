//! What nodes tell each other about their data directories, in every heartbeat.

/// A point in the history of a data directory.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Mark {
    /// The lower half of the directory's id.
    #[prost(fixed64, tag = "1")]
    pub directory: u64,
    /// The process that used the directory.
    #[prost(fixed64, tag = "2")]
    pub incarnation: u64,
    /// The sequence number of the newest durable record in its journal.
    #[prost(uint64, tag = "3")]
    pub sequence: u64,
}

/// What the sender of a heartbeat knows about its own data directory and the receiver's.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct DirectoryReport {
    /// How far the sender's directory has come.
    #[prost(message, optional, tag = "1")]
    pub sender: Option<Mark>,
    /// How far the sender has seen the receiver's directory come.
    #[prost(message, optional, tag = "2")]
    pub receiver: Option<Mark>,
    /// A mark of an earlier process that the receiver remembers, and may replace by `sender`.
    #[prost(message, optional, tag = "3")]
    pub replaces: Option<Mark>,
    /// The sender's directory never came to that mark, and the cluster has continued with it. The receiver may have
    /// records that the cluster lacks.
    #[prost(bool, tag = "4")]
    pub is_old_copy: bool,
    /// Why the sender is about to exit.
    #[prost(enumeration = "Refusal", optional, tag = "5")]
    pub refusal: Option<i32>,
}

/// Why a node does not run with its data directory.
#[derive(Clone, Copy, PartialEq, Eq, Debug, prost::Enumeration)]
pub enum Refusal {
    /// Another node has seen the directory come further.
    OldCopy = 1,
    /// The cluster has continued without committed entries that the directory has.
    Conflict = 2,
    /// The controller does not accept the directory, for example because another one has replaced it.
    Excluded = 3,
}

impl Refusal {
    /// Returns the word for it in DescribeNodes and `highwater inspect`.
    pub fn name(self) -> &'static str {
        match self {
            Self::OldCopy => "old_copy",
            Self::Conflict => "conflict",
            Self::Excluded => "excluded",
        }
    }
}
