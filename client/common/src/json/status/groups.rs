//! Consumer groups, share groups, push subscriptions and transactions.

use highwater_client::admin::{GroupDescription, MemberDescription, Subscription, TransactionDescription};
use serde::Serialize;

use crate::subscription;

/// A consumer group or a share group.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GroupStatus {
    /// Kafka's name of the group's state.
    state: String,
    /// The node that coordinates the group.
    coordinator: i32,
}

impl From<&GroupDescription> for GroupStatus {
    fn from(group: &GroupDescription) -> Self {
        Self { state: group.state.to_string(), coordinator: group.coordinator }
    }
}

/// A member of a group.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MemberStatus {
    /// The instance id of a static member.
    instance: Option<String>,
    /// The client id.
    client: String,
    host: String,
}

impl From<&MemberDescription> for MemberStatus {
    fn from(member: &MemberDescription) -> Self {
        Self { instance: member.instance.clone(), client: member.client.clone(), host: member.host.clone() }
    }
}

/// The position of a group or a subscription in one partition.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PartitionPosition<Offset> {
    topic: String,
    partition: i32,
    /// The committed offset, or the first unfinished offset of a queue.
    offset: Option<Offset>,
}

impl<Offset: From<i64>> PartitionPosition<Offset> {
    pub fn new(topic: &str, partition: i32, offset: Option<i64>) -> Self {
        Self { topic: topic.to_owned(), partition, offset: offset.map(Offset::from) }
    }
}

/// A push subscription.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SubscriptionStatus {
    /// The state of the partition that is worst off.
    #[cfg_attr(test, schemars(with = "crate::json::generated::names::DeliveryStateName"))]
    state: &'static str,
    topics: Vec<String>,
    /// The address of the endpoint, unless it is a secret.
    url: Option<String>,
    /// The principal whose permissions the subscription has.
    owner: String,
}

impl From<&Subscription> for SubscriptionStatus {
    fn from(subscription: &Subscription) -> Self {
        Self {
            state: subscription::state(subscription).name(),
            topics: subscription.topics().into_iter().map(str::to_owned).collect(),
            url: subscription.setting("url").map(str::to_owned),
            owner: subscription.owner.clone(),
        }
    }
}

/// The current or last transaction of a transactional id.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TransactionStatus {
    /// Kafka's name of the transaction's state.
    pub state: String,
    /// The node that coordinates the transaction.
    pub coordinator: i32,
    /// The age of the transaction, if it is unfinished.
    pub open_ms: Option<i64>,
}

impl TransactionStatus {
    /// The caller measures `open_ms`, because a command and a node have different clocks.
    pub fn new(transaction: &TransactionDescription, open_ms: Option<i64>) -> Self {
        Self { state: transaction.state.to_string(), coordinator: transaction.coordinator, open_ms }
    }
}
