//! `subscription describe`: shows the settings of a subscription, and how far each partition is.

use std::collections::BTreeMap;

use highwater_client::ErrorCode;
use highwater_client::admin::{Admin, PartitionDelivery, ShareGroupOffset, Subscription};
use highwater_common::json::status::{PartitionPosition, SettingStatus};
use highwater_common::subscription::{advice, state};
use highwater_common::wording;
use serde::Serialize;

use super::list::SubscriptionSummary;
use super::oldest;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// Arguments of `subscription describe`.
#[derive(clap::Args, Clone, Debug)]
pub struct DescribeArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Name of the subscription.
    pub(crate) name: String,
    /// Show the settings that have their default, too.
    #[arg(short, long)]
    all: bool,
    /// Print a JSON object, with all settings.
    #[arg(long)]
    json: bool,
}

/// The output of `subscription describe --json`.
#[derive(Serialize)]
struct SubscriptionObject<'a> {
    #[serde(flatten)]
    summary: SubscriptionSummary<'a>,
    partitions: Vec<DeliveryObject<'a>>,
    configs: Vec<SettingStatus>,
}

/// A partition of a subscription. The fields from `node` on are null if its leader has not answered.
#[derive(Serialize)]
struct DeliveryObject<'a> {
    #[serde(flatten)]
    position: PartitionPosition<i64>,
    lag: Option<i64>,
    oldest_timestamp: Option<i64>,
    node: Option<i32>,
    state: Option<&'static str>,
    in_flight: Option<u32>,
    last_error: Option<&'a str>,
    last_error_timestamp: Option<i64>,
}

/// What is known of one partition.
#[derive(Default)]
struct Row<'a> {
    delivery: Option<&'a PartitionDelivery>,
    lag: Option<i64>,
    /// The first offset that is not finished.
    start: Option<i64>,
    /// The timestamp of the oldest unfinished record.
    oldest_ms: Option<i64>,
}

impl Row<'_> {
    fn object(&self, topic: &str, partition: i32) -> DeliveryObject<'_> {
        DeliveryObject {
            position: PartitionPosition::new(topic, partition, self.start),
            lag: self.lag,
            oldest_timestamp: self.oldest_ms,
            node: self.delivery.map(|delivery| delivery.node),
            state: self.delivery.map(|delivery| delivery.state.name()),
            in_flight: self.delivery.map(|delivery| delivery.in_flight),
            last_error: self.delivery.and_then(|delivery| delivery.last_error.as_deref()),
            last_error_timestamp: self.delivery.and_then(|delivery| delivery.last_error_ms),
        }
    }

    /// Returns the time and the text of the last error.
    fn last_error(&self) -> Option<String> {
        let delivery = self.delivery?;
        let error = delivery.last_error.as_ref()?;
        let time = output::time(delivery.last_error_ms?);
        Some(format!("{time} {error}"))
    }

    fn cells(&self, topic: &str, partition: i32) -> Vec<String> {
        vec![
            topic.to_owned(),
            partition.to_string(),
            self.delivery.map_or("-", |delivery| delivery.state.name()).to_owned(),
            output::or_dash(self.lag),
            output::or_dash(self.start),
            self.oldest_ms.map_or_else(|| "-".to_owned(), output::time),
            self.last_error().unwrap_or_else(|| "-".to_owned()),
        ]
    }
}

type Rows<'a> = BTreeMap<(&'a str, i32), Row<'a>>;

/// Runs `subscription describe`.
pub(super) async fn run(arguments: DescribeArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let subscription = client.admin().describe_subscription(&arguments.name).await?;
    warn_of_silent_nodes(&subscription);
    let mut offsets = offsets(&client.admin(), &arguments.name).await;
    let topics = subscription.topics();
    offsets.retain(|offset| topics.contains(&offset.topic.as_str()));
    let oldest = oldest::timestamps(&client, &offsets).await;

    let mut rows = Rows::new();
    for offset in &offsets {
        let oldest_ms = oldest.get(&(offset.topic.clone(), offset.partition)).copied();
        rows.insert(
            (&offset.topic, offset.partition),
            Row { delivery: None, lag: offset.lag, start: offset.start, oldest_ms },
        );
    }
    for delivery in &subscription.partitions {
        rows.entry((&delivery.topic, delivery.partition)).or_default().delivery = Some(delivery);
    }
    if arguments.json {
        output::object(&object(&subscription, &rows))
    } else {
        print(&subscription, &rows, arguments.all)
    }
}

pub(super) fn warn_of_silent_nodes(subscription: &Subscription) {
    for (node, error) in &subscription.unanswered {
        eprintln!("highwater: the state of the partitions on node {node} is unknown: {error}");
    }
}

/// Returns the offsets of a subscription. If they cannot be read, standard error says why: the rest is still worth showing.
pub(super) async fn offsets(admin: &Admin, name: &str) -> Vec<ShareGroupOffset> {
    admin.share_group_offsets(name).await.unwrap_or_else(|error| {
        // The group is created with its first queue.
        if error.code() != Some(ErrorCode::GroupIdNotFound) {
            eprintln!("highwater: the lag is unknown: {error}");
        }
        Vec::new()
    })
}

fn total_lag(rows: &Rows<'_>) -> Option<i64> {
    rows.values().filter_map(|row| row.lag).reduce(i64::saturating_add)
}

fn object<'a>(subscription: &'a Subscription, rows: &'a Rows<'_>) -> SubscriptionObject<'a> {
    SubscriptionObject {
        summary: SubscriptionSummary::new(subscription, total_lag(rows)),
        partitions: rows.iter().map(|(&(topic, partition), row)| row.object(topic, partition)).collect(),
        configs: subscription.settings.iter().map(Into::into).collect(),
    }
}

fn print(subscription: &Subscription, rows: &Rows<'_>, shows_defaults: bool) -> Result<(), Failure> {
    let Subscription { name, owner, .. } = subscription;
    let lag = total_lag(rows).map(|lag| format!(", {} behind", wording::count(lag, "record"))).unwrap_or_default();
    let headline = format!("{name}: {}{lag}, with the permissions of {owner}", state(subscription).name());
    output::line(&output::escaped(&headline))?;

    let partitions: Vec<_> = rows.iter().map(|(&(topic, partition), row)| row.cells(topic, partition)).collect();
    let names = ["TOPIC", "PARTITION", "STATE", "LAG", "OFFSET", "OLDEST", "LAST-ERROR"];
    output::table(&names, &partitions)?;

    let mut settings = Vec::new();
    for setting in subscription.settings.iter().map(SettingStatus::from) {
        if shows_defaults || !setting.is_default {
            settings.push(vec![setting.name.clone(), setting.text().unwrap_or("-").to_owned()]);
        }
    }
    output::table(&["SETTING", "VALUE"], &settings)?;

    if let Some(advice) = advice(subscription) {
        eprintln!("{advice}");
    }
    Ok(())
}
