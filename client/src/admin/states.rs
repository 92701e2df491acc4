//! The states and kinds that brokers report as text, as enums. A newer broker may report a name that this client does
//! not know, so each has a variant for unknown names.

use std::fmt;

/// The state of a group.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum GroupState {
    /// The group has no members.
    Empty,
    /// A classic group waits for its members to join.
    PreparingRebalance,
    /// A classic group waits for the assignment from its leader.
    CompletingRebalance,
    /// The coordinator has to compute a new assignment.
    Assigning,
    /// Some members do not have their target assignment yet.
    Reconciling,
    /// All members have their partitions.
    Stable,
    /// The group was deleted, or does not exist.
    Dead,
    /// A name that this release does not know.
    Unknown(String),
}

impl GroupState {
    /// Returns the name that brokers report, such as `PreparingRebalance`.
    pub fn name(&self) -> &str {
        match self {
            Self::Empty => "Empty",
            Self::PreparingRebalance => "PreparingRebalance",
            Self::CompletingRebalance => "CompletingRebalance",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
            Self::Stable => "Stable",
            Self::Dead => "Dead",
            Self::Unknown(name) => name,
        }
    }

    pub(super) fn from_name(name: &str) -> Self {
        match name {
            "Empty" => Self::Empty,
            "PreparingRebalance" => Self::PreparingRebalance,
            "CompletingRebalance" => Self::CompletingRebalance,
            "Assigning" => Self::Assigning,
            "Reconciling" => Self::Reconciling,
            "Stable" => Self::Stable,
            "Dead" => Self::Dead,
            _ => Self::Unknown(name.to_owned()),
        }
    }
}

impl fmt::Display for GroupState {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(self.name())
    }
}

/// The protocol of a group.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum GroupType {
    /// The members join, and one of them assigns the partitions.
    Classic,
    /// The coordinator assigns the partitions (KIP-848).
    Consumer,
    /// The members share partitions as a queue (KIP-932).
    Share,
    /// A name that this release does not know.
    Unknown(String),
}

impl GroupType {
    /// Returns the name that brokers report, such as `consumer`.
    pub fn name(&self) -> &str {
        match self {
            Self::Classic => "classic",
            Self::Consumer => "consumer",
            Self::Share => "share",
            Self::Unknown(name) => name,
        }
    }

    pub(super) fn from_name(name: &str) -> Self {
        match name.to_ascii_lowercase().as_str() {
            "classic" => Self::Classic,
            "consumer" => Self::Consumer,
            "share" => Self::Share,
            _ => Self::Unknown(name.to_owned()),
        }
    }
}

impl fmt::Display for GroupType {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(self.name())
    }
}

/// The state of a transactional id.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum TransactionState {
    /// The producer has not started a transaction.
    Empty,
    /// A transaction is open.
    Ongoing,
    /// The commit is decided, and its markers are being written.
    PrepareCommit,
    /// The abort is decided, and its markers are being written.
    PrepareAbort,
    /// The last transaction was committed.
    CompleteCommit,
    /// The last transaction was aborted.
    CompleteAbort,
    /// The coordinator is fencing the producer.
    PrepareEpochFence,
    /// The id has expired.
    Dead,
    /// A name that this release does not know.
    Unknown(String),
}

impl TransactionState {
    /// Returns the name that brokers report, such as `Ongoing`.
    pub fn name(&self) -> &str {
        match self {
            Self::Empty => "Empty",
            Self::Ongoing => "Ongoing",
            Self::PrepareCommit => "PrepareCommit",
            Self::PrepareAbort => "PrepareAbort",
            Self::CompleteCommit => "CompleteCommit",
            Self::CompleteAbort => "CompleteAbort",
            Self::PrepareEpochFence => "PrepareEpochFence",
            Self::Dead => "Dead",
            Self::Unknown(name) => name,
        }
    }

    pub(super) fn from_name(name: &str) -> Self {
        match name {
            "Empty" => Self::Empty,
            "Ongoing" => Self::Ongoing,
            "PrepareCommit" => Self::PrepareCommit,
            "PrepareAbort" => Self::PrepareAbort,
            "CompleteCommit" => Self::CompleteCommit,
            "CompleteAbort" => Self::CompleteAbort,
            "PrepareEpochFence" => Self::PrepareEpochFence,
            "Dead" => Self::Dead,
            _ => Self::Unknown(name.to_owned()),
        }
    }
}

impl fmt::Display for TransactionState {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(self.name())
    }
}

/// The state of a topic that a mirror has created.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum MirroredTopicState {
    /// The mirror copies the topic's records.
    Copying,
    /// Copying is paused.
    Paused,
    /// The topic's promotion has started.
    Promoting,
    /// The topic accepts records, and is no longer copied.
    Promoted,
    /// A name that this release does not know.
    Unknown,
}

impl MirroredTopicState {
    pub(super) fn from_name(name: &str) -> Self {
        match name {
            "copying" => Self::Copying,
            "paused" => Self::Paused,
            "promoting" => Self::Promoting,
            "promoted" => Self::Promoted,
            _ => Self::Unknown,
        }
    }
}

/// The state of a cluster whose backup is in the bucket.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum ClusterBackupState {
    /// The backup belongs to the cluster that has answered.
    Own,
    /// The cluster's backup is recent, so it may be running.
    Recent,
    /// The cluster's backup is not recent, so it has probably stopped.
    Stopped,
    /// Another cluster has taken over from this one.
    TakenOver,
    /// The cluster's own restore has not finished.
    HalfRestored,
    /// The bucket has no backup of the cluster's state.
    NoBackup,
    /// The cluster's backup cannot be read.
    Damaged,
    /// A name that this release does not know.
    Unknown(String),
}

impl ClusterBackupState {
    /// Returns the name that brokers report, such as `recent`.
    pub fn name(&self) -> &str {
        match self {
            Self::Own => "own",
            Self::Recent => "recent",
            Self::Stopped => "stopped",
            Self::TakenOver => "taken_over",
            Self::HalfRestored => "half_restored",
            Self::NoBackup => "no_backup",
            Self::Damaged => "damaged",
            Self::Unknown(name) => name,
        }
    }

    pub(super) fn from_name(name: &str) -> Self {
        match name {
            "own" => Self::Own,
            "recent" => Self::Recent,
            "stopped" => Self::Stopped,
            "taken_over" => Self::TakenOver,
            "half_restored" => Self::HalfRestored,
            "no_backup" => Self::NoBackup,
            "damaged" => Self::Damaged,
            _ => Self::Unknown(name.to_owned()),
        }
    }
}

impl fmt::Display for ClusterBackupState {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_keeps_the_name_that_the_broker_reported() {
        for name in ["Empty", "PreparingRebalance", "CompleteAbort", "taken_over", "share", "Future"] {
            assert_eq!(GroupState::from_name(name).to_string(), name);
            assert_eq!(GroupType::from_name(name).to_string(), name);
            assert_eq!(TransactionState::from_name(name).to_string(), name);
            assert_eq!(ClusterBackupState::from_name(name).to_string(), name);
        }
    }
}
