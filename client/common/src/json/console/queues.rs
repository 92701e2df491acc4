//! Push subscriptions and dead letters.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::admin::PartitionDelivery;
use serde::Serialize;
use serde_json::Value;

use super::access::Operations;
use super::groups::{GroupPartition, Lag};
use super::topics::Setting;
use crate::json::OffsetText;
use crate::json::status::SubscriptionStatus;

/// All subscriptions that the user may see.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SubscriptionList {
    pub subscriptions: Vec<Subscription>,
    pub missing: BTreeSet<String>,
}

/// A subscription in the list of all subscriptions.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Subscription {
    pub name: String,
    #[serde(flatten)]
    pub status: SubscriptionStatus,
    #[serde(flatten)]
    pub lag: Lag,
}

/// A subscription with its partitions and settings.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SubscriptionDetails {
    pub name: String,
    #[serde(flatten)]
    pub status: SubscriptionStatus,
    pub partitions: Vec<SubscriptionPartition>,
    pub settings: Vec<Setting>,
    pub allowed: Operations,
    pub missing: BTreeSet<String>,
}

/// What the coordinator and the leader know about one partition of a subscription.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SubscriptionPartition {
    #[serde(flatten)]
    pub progress: GroupPartition,
    /// Null if the leader has not answered.
    pub delivery: Option<Delivery>,
}

/// How a leader delivers the records of one partition to the endpoint.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Delivery {
    node: i32,
    #[cfg_attr(test, schemars(with = "crate::json::generated::names::DeliveryStateName"))]
    state: &'static str,
    in_flight: u32,
    last_error: Option<String>,
    /// Milliseconds since 1970.
    last_error_time: Option<i64>,
}

impl From<&PartitionDelivery> for Delivery {
    fn from(delivery: &PartitionDelivery) -> Self {
        Self {
            node: delivery.node,
            state: delivery.state.name(),
            in_flight: delivery.in_flight,
            last_error: delivery.last_error.clone(),
            last_error_time: delivery.last_error_ms,
        }
    }
}

/// The response to a change of a subscription.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NewSecret {
    /// The secret for signatures, if this request has created it.
    pub secret: Option<String>,
}

/// The oldest dead letters of a share group or a subscription.
#[derive(Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LetterList {
    /// The topic of the dead letters, if there is one.
    pub topic: Option<String>,
    pub letters: Vec<Letter>,
    pub has_more: bool,
    /// What the user may do with the group that remembers which letters were sent again.
    pub allowed_on_progress: Operations,
    pub missing: Vec<String>,
}

/// A dead letter. `topic`, `partition` and `offset` are those of the record that failed.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Letter {
    pub id: String,
    pub topic: String,
    pub partition: i32,
    pub offset: OffsetText,
    pub attempts: Option<u32>,
    pub reason: String,
    /// Whether the letter has the key and value of the record that failed.
    pub is_copy: bool,
    /// Whether the queue keeps the letter, in place of a topic for dead letters.
    pub is_kept: bool,
    /// The letter itself.
    #[cfg_attr(test, schemars(with = "crate::json::http::RecordObject<'static>"))]
    pub record: Value,
}

/// The outcome of sending dead letters again.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Resent {
    /// The number of letters with each outcome: `resent`, `copied`, `needs_copy`, `impossible` or `failed`.
    pub counts: BTreeMap<&'static str, u64>,
    /// The first letters that were not sent.
    pub unsent: Vec<UnsentLetter>,
    /// Why the request ended before the last letter.
    pub stopped: Option<String>,
}

/// A dead letter that was not sent again, with the reason.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UnsentLetter {
    pub id: String,
    pub reason: String,
}
