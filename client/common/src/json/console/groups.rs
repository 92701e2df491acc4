//! Groups, their lag, and transactions.

use std::collections::BTreeSet;

use highwater_client::admin::MemberDescription;
use serde::Serialize;

use super::access::Operations;
use crate::json::OffsetText;
use crate::json::status::{GroupStatus, MemberStatus, PartitionPosition, RebalanceHistoryStatus, TransactionStatus};

/// How far a group is behind in some partitions. Partitions whose lag is unknown are left out.
#[derive(Clone, Copy, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Lag {
    pub records: Option<i64>,
    /// The age of the oldest unread record.
    pub ms: Option<i64>,
}

/// All groups that the user may list.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GroupList {
    pub groups: Vec<Group>,
    pub missing: BTreeSet<String>,
}

/// A group in the list of all groups.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Group {
    pub name: String,
    /// Without this permission, the user sees neither members nor topics.
    pub may_describe: bool,
    pub state: String,
    pub is_share: bool,
    pub is_subscription: bool,
    pub members: Option<usize>,
    pub topics: Vec<TopicLag>,
}

/// The lag of a group in one topic.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TopicLag {
    pub topic: String,
    #[serde(flatten)]
    pub lag: Lag,
    /// The number of partitions whose lag is unknown.
    pub unknown_partitions: usize,
}

/// A group with its members and partitions.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GroupDetails {
    #[serde(flatten)]
    pub status: GroupStatus,
    /// Kafka's name of the group's type.
    pub kind: String,
    pub is_subscription: bool,
    pub assignor: String,
    pub members: Vec<Member>,
    pub partitions: Vec<GroupPartition>,
    pub allowed: Operations,
    /// The latest rebalances, or null for a share group and if the coordinator does not report them.
    pub rebalances: Option<RebalanceHistoryStatus>,
    pub missing: BTreeSet<String>,
}

/// A member of a group.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Member {
    id: String,
    #[serde(flatten)]
    status: MemberStatus,
    /// The assigned partitions, by topic.
    partitions: Vec<(String, Vec<i32>)>,
}

impl From<&MemberDescription> for Member {
    fn from(member: &MemberDescription) -> Self {
        Self { id: member.member.clone(), status: member.into(), partitions: member.partitions.clone() }
    }
}

/// The position and the lag of a group in one partition.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GroupPartition {
    #[serde(flatten)]
    pub position: PartitionPosition<OffsetText>,
    #[serde(flatten)]
    pub lag: Lag,
}

/// The offset that a reset or a replay would set in one partition.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NewOffset {
    pub topic: String,
    pub partition: i32,
    /// The current offset, if the group has one.
    pub old: Option<OffsetText>,
    pub offset: OffsetText,
}

/// The lag of a group over the last hour.
#[derive(Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LagHistory {
    pub samples: Vec<TimedLag>,
    pub missing: BTreeSet<String>,
}

/// The lag of a group at one time.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TimedLag {
    /// Milliseconds since 1970.
    pub time: i64,
    #[serde(flatten)]
    pub lag: Lag,
}

/// All transactional ids that the user may describe.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TransactionList {
    pub transactions: Vec<Transaction>,
    pub missing: BTreeSet<String>,
}

/// A transactional id in the list of all ids.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Transaction {
    pub id: String,
    #[serde(flatten)]
    pub status: TransactionStatus,
    /// The topics of an unfinished transaction.
    pub topics: Vec<String>,
}

/// A transactional id with its producer and its partitions.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TransactionDetails {
    #[serde(flatten)]
    pub status: TransactionStatus,
    pub producer_id: String,
    pub epoch: i16,
    pub timeout_ms: u128,
    /// The partitions that have no marker yet, by topic.
    pub partitions: Vec<(String, Vec<i32>)>,
    /// The groups whose offsets the transaction holds.
    pub groups: Vec<String>,
    pub allowed: Operations,
    pub missing: Vec<String>,
}
