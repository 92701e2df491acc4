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
    /// The current mark of the sender's data directory.
    #[prost(message, optional, tag = "1")]
    pub sender: Option<Mark>,
    /// The newest mark of the receiver's data directory that the sender has seen.
    #[prost(message, optional, tag = "2")]
    pub receiver: Option<Mark>,
    /// A mark of an earlier process that the receiver remembers, and may replace by `sender`.
    #[prost(message, optional, tag = "3")]
    pub replaces: Option<Mark>,
    /// Whether the sender's directory is an old copy that never reached the mark `replaces`, and the cluster has
    /// continued with it. The receiver may have records that the cluster lacks.
    #[prost(bool, tag = "4")]
    pub is_old_copy: bool,
    /// Why the sender is about to exit.
    #[prost(enumeration = "Refusal", optional, tag = "5")]
    pub refusal: Option<i32>,
}

/// Why a node does not run with its data directory.
#[derive(Clone, Copy, PartialEq, Eq, Debug, prost::Enumeration)]
pub enum Refusal {
    /// The directory is an old copy: another node has seen it in a later state.
    OldCopy = 1,
    /// The cluster has continued without committed entries that the directory has.
    Conflict = 2,
    /// The controller does not accept the directory, for example because another one has replaced it.
    Excluded = 3,
}

impl Refusal {
    /// Returns the name of this reason in DescribeNodes and `highwater inspect`.
    pub fn name(self) -> &'static str {
        match self {
            Self::OldCopy => "old_copy",
            Self::Conflict => "conflict",
            Self::Excluded => "excluded",
        }
    }
}
