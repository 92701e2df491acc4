//! Push subscriptions of a Highwater cluster, which send records to HTTP endpoints.
//!
//! A subscription is a name and settings as text. Only the cluster parses them.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use highwater_protocol::message::alter_subscriptions_request::{AlterSubscriptionsRequest, AlteredSetting};
use highwater_protocol::message::describe_subscriptions_response::{
    DescribedDelivery, DescribedSetting, DescribedSubscription,
};
use highwater_protocol::message::{DescribeSubscriptionsRequest, DescribeSubscriptionsResponse};
use highwater_protocol::subscription::{DeliveryState, SubscriptionOperation};
use tokio::task::JoinSet;

use super::results::answer_within;
use super::{Admin, ChangeMode, SettingChange};
use crate::error::{Error, Kind, Result, check_code};

/// How long a node may take to describe its partitions.
const NODE_TIMEOUT: Duration = Duration::from_secs(3);

/// A push subscription. Its name is also the id of a share group, which has its offsets and its lag.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Subscription {
    /// The name.
    pub name: String,
    /// The principal that last changed its settings, such as `User:billing`. Delivery has this principal's rights.
    pub owner: String,
    /// Whether the subscription is paused.
    pub is_paused: bool,
    /// Whether the subscription is paused only because its owner was deleted, and not because somebody has paused it.
    pub is_paused_by_deletion: bool,
    /// All settings in force, defaults included.
    pub settings: Vec<SubscriptionSetting>,
    /// The delivery status of each partition, ordered by topic and partition. A partition whose leader did not answer
    /// is missing.
    pub partitions: Vec<PartitionDelivery>,
    /// The nodes whose partitions are missing, each with the reason.
    pub unanswered: BTreeMap<i32, Error>,
}

impl Subscription {
    /// Returns the value of a setting, unless it has none or is secret.
    pub fn setting(&self, name: &str) -> Option<&str> {
        self.settings.iter().find(|setting| setting.name == name)?.value.as_deref()
    }

    /// Returns the names of the subscription's topics.
    pub fn topics(&self) -> Vec<&str> {
        self.setting("topics").into_iter().flat_map(|names| names.split(',')).collect()
    }
}

/// A setting of a subscription.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct SubscriptionSetting {
    /// The name, such as `batch.max_records`.
    pub name: String,
    /// The value. `None` if there is none, or if it is secret.
    pub value: Option<String>,
    /// Whether the setting has its default, because nobody has set it.
    pub is_default: bool,
    /// Whether the setting can be replaced but never read, as `secret`, `secret_url` and `headers.NAME`.
    pub is_secret: bool,
}

/// The delivery status of a push subscription in one partition, as the partition's leader reports it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PartitionDelivery {
    /// Topic name.
    pub topic: String,
    /// Partition number.
    pub partition: i32,
    /// Node id of the leader.
    pub node: i32,
    /// The state of delivery in this partition.
    pub state: DeliveryState,
    /// Since when the partition has had this state on this node, in milliseconds since the Unix epoch.
    pub since_ms: i64,
    /// Number of requests that wait for an answer.
    pub in_flight: u32,
    /// Why the last failed request on this node failed, or why delivery has stopped.
    pub last_error: Option<String>,
    /// The time of the last error, in milliseconds since the Unix epoch.
    pub last_error_ms: Option<i64>,
}

/// The result of creating or altering a subscription.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct AlteredSubscription {
    /// The secret for signatures, if the cluster has just made it. No call returns it again.
    pub secret: Option<String>,
    /// The names of the settings that have changed, or that would in a dry run.
    pub changed: Vec<String>,
}

impl fmt::Debug for AlteredSubscription {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_struct("AlteredSubscription").field("changed", &self.changed).finish_non_exhaustive()
    }
}

impl Admin {
    /// Creates a subscription, or with `dry_run` only checks it. It needs the settings `topics`, separated by commas, and
    /// `url`, or `secret_url` for a URL that nobody may read.
    /// Fails with [`ErrorCode::DuplicateResource`](crate::ErrorCode) if a subscription or a group has the name.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// let settings = [("topics", "orders"), ("url", "https://billing.example/orders"), ("retry.max", "5")];
    /// let secret = admin.create_subscription("billing", &settings, false).await?.secret;
    /// # Ok(()) }
    /// ```
    pub async fn create_subscription(
        &self,
        name: &str,
        settings: &[(&str, &str)],
        dry_run: bool,
    ) -> Result<AlteredSubscription> {
        let settings: Vec<_> = settings.iter().map(|(name, value)| SettingChange::set(name, value)).collect();
        self.change_subscription(name, SubscriptionOperation::Create, &settings, dry_run).await
    }

    /// Changes these settings, or in a dry run only checks them. The caller becomes the owner.
    /// A new `url` drops the `headers.NAME` that the same call does not set. `start` cannot be changed.
    pub async fn alter_subscription(
        &self,
        name: &str,
        settings: &[SettingChange<'_>],
        mode: ChangeMode,
    ) -> Result<AlteredSubscription> {
        self.change_subscription(name, SubscriptionOperation::Alter, settings, mode.is_dry_run()).await
    }

    /// Pauses delivery. Requests in flight get another 5 s to finish, after which their partition has the state
    /// [`DeliveryState::Paused`].
    pub async fn pause_subscription(&self, name: &str) -> Result<()> {
        self.change_subscription(name, SubscriptionOperation::Pause, &[], false).await.map(drop)
    }

    /// Continues delivery. Records that wait for their next attempt are sent at once, also if it was not paused.
    pub async fn resume_subscription(&self, name: &str) -> Result<()> {
        self.change_subscription(name, SubscriptionOperation::Resume, &[], false).await.map(drop)
    }

    /// Deletes a subscription. The cluster then deletes its group.
    pub async fn delete_subscription(&self, name: &str) -> Result<()> {
        self.change_subscription(name, SubscriptionOperation::Delete, &[], false).await.map(drop)
    }

    /// Returns the subscriptions that the client may see, by name, without their partitions. Asks one node.
    pub async fn list_subscriptions(&self) -> Result<Vec<Subscription>> {
        subscriptions_of(self.client.call_any(&DescribeSubscriptionsRequest::default()).await?)
    }

    /// Returns a subscription with its partitions. Fails with [`ErrorCode::ResourceNotFound`](crate::ErrorCode) if there
    /// is none.
    pub async fn describe_subscription(&self, name: &str) -> Result<Subscription> {
        let subscription = self.describe_subscriptions(Some(&[name])).await?.pop();
        subscription.ok_or_else(|| Error::new(Kind::Protocol, format!("the answer lacks subscription {name}")))
    }

    /// Returns these subscriptions, or all that the client may see, with their partitions. Asks all nodes.
    pub async fn describe_subscriptions(&self, names: Option<&[&str]>) -> Result<Vec<Subscription>> {
        let names = names.map(|names| names.iter().map(|name| (*name).to_owned()).collect());
        let request = DescribeSubscriptionsRequest { names, ..DescribeSubscriptionsRequest::default() };
        let mut subscriptions = subscriptions_of(self.client.call_any(&request).await?)?;
        if subscriptions.is_empty() {
            return Ok(subscriptions);
        }

        let mut answers = JoinSet::new();
        for node in self.client.metadata(Some(&[])).await?.brokers.iter().map(|broker| broker.id) {
            let client = self.client.clone();
            let request = DescribeSubscriptionsRequest { include_partitions: true, ..request.clone() };
            answers.spawn(async move { (node, answer_within(NODE_TIMEOUT, client.call(node, &request)).await) });
        }
        for (node, answer) in answers.join_all().await {
            add_partitions(&mut subscriptions, node, answer.and_then(checked));
        }
        for subscription in &mut subscriptions {
            subscription.partitions.sort_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
        }
        Ok(subscriptions)
    }

    async fn change_subscription(
        &self,
        name: &str,
        operation: SubscriptionOperation,
        settings: &[SettingChange<'_>],
        dry_run: bool,
    ) -> Result<AlteredSubscription> {
        let mut altered = Vec::new();
        for &SettingChange { name, value } in settings {
            altered.push(AlteredSetting { name: name.to_owned(), value: value.map(str::to_owned) });
        }
        let request = AlterSubscriptionsRequest {
            name: name.to_owned(),
            operation: operation.number(),
            validate_only: dry_run,
            settings: altered,
        };
        let response = self.client.call_controller(&request).await?;

        let verb = match operation {
            SubscriptionOperation::Create => "creating",
            SubscriptionOperation::Alter => "altering",
            SubscriptionOperation::Pause => "pausing",
            SubscriptionOperation::Resume => "resuming",
            SubscriptionOperation::Delete => "deleting",
        };
        check_code(response.error_code, || format!("{verb} subscription {name}"), response.error_message.as_deref())?;
        Ok(AlteredSubscription { secret: response.secret, changed: response.changed })
    }
}

fn checked(response: DescribeSubscriptionsResponse) -> Result<Vec<DescribedSubscription>> {
    check_code(response.error_code, || "describing subscriptions".to_owned(), response.error_message.as_deref())?;
    Ok(response.subscriptions)
}

fn subscriptions_of(response: DescribeSubscriptionsResponse) -> Result<Vec<Subscription>> {
    let mut subscriptions = Vec::new();
    for described in checked(response)? {
        let action = || format!("describing subscription {}", described.name);
        check_code(described.error_code, action, described.error_message.as_deref())?;
        subscriptions.push(Subscription {
            name: described.name,
            owner: described.owner,
            is_paused: described.is_paused,
            is_paused_by_deletion: described.is_paused_by_deletion,
            settings: described.settings.into_iter().map(setting).collect(),
            partitions: Vec::new(),
            unanswered: BTreeMap::new(),
        });
    }
    Ok(subscriptions)
}

fn add_partitions(subscriptions: &mut [Subscription], node: i32, answer: Result<Vec<DescribedSubscription>>) {
    let mut by_name: BTreeMap<String, Vec<DescribedDelivery>> = match answer {
        Ok(described) => described.into_iter().map(|described| (described.name, described.partitions)).collect(),
        Err(error) => {
            for subscription in subscriptions {
                subscription.unanswered.insert(node, error.clone());
            }
            return;
        }
    };
    for subscription in subscriptions {
        let partitions = by_name.remove(&subscription.name).unwrap_or_default();
        subscription.partitions.extend(partitions.into_iter().map(|described| delivery(node, described)));
    }
}

fn setting(DescribedSetting { name, value, is_default, is_secret }: DescribedSetting) -> SubscriptionSetting {
    SubscriptionSetting { name, value, is_default, is_secret }
}

fn delivery(node: i32, described: DescribedDelivery) -> PartitionDelivery {
    PartitionDelivery {
        topic: described.topic,
        partition: described.partition,
        node,
        // A state of a later release must not look healthy.
        state: DeliveryState::from_name(&described.state).unwrap_or(DeliveryState::Stopped),
        since_ms: described.since_ms,
        in_flight: described.in_flight.unsigned_abs(),
        last_error: described.last_error,
        last_error_ms: Some(described.last_error_ms).filter(|time| *time >= 0),
    }
}
