//! `subscription list`: lists subscriptions, with their state and lag.

use futures_util::{StreamExt, stream};
use highwater_client::admin::Subscription;
use highwater_common::json::status::SubscriptionStatus;
use highwater_common::subscription::state;
use serde::Serialize;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// The maximum number of subscriptions whose offsets are requested concurrently.
const CONCURRENT_REQUESTS: usize = 16;

/// Arguments of `subscription list`.
#[derive(clap::Args, Clone, Debug)]
pub struct ListArguments {
    #[command(flatten)]
    connect: Connect,
    /// Print JSON, one object per subscription.
    #[arg(long)]
    json: bool,
}

/// A subscription in `subscription list --json`.
#[derive(Serialize)]
pub(super) struct SubscriptionSummary<'a> {
    subscription: &'a str,
    #[serde(flatten)]
    status: SubscriptionStatus,
    lag: Option<i64>,
}

impl<'a> SubscriptionSummary<'a> {
    pub(super) fn new(subscription: &'a Subscription, lag: Option<i64>) -> Self {
        Self { subscription: &subscription.name, status: subscription.into(), lag }
    }
}

/// Runs `subscription list`.
pub(super) async fn run(arguments: ListArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let subscriptions = admin.describe_subscriptions(None).await?;
    if let Some(subscription) = subscriptions.first() {
        super::describe::warn_of_silent_nodes(subscription);
    }

    let requests =
        stream::iter(&subscriptions).map(|subscription| super::describe::offsets(&admin, &subscription.name));
    let offsets: Vec<_> = requests.buffered(CONCURRENT_REQUESTS).collect().await;

    let mut rows = Vec::new();
    for (subscription, offsets) in subscriptions.iter().zip(offsets) {
        let lag = offsets.iter().filter_map(|offset| offset.lag).reduce(i64::saturating_add);
        if arguments.json {
            output::object(&SubscriptionSummary::new(subscription, lag))?;
        } else {
            rows.push(vec![
                subscription.name.clone(),
                state(subscription).name().to_owned(),
                output::or_dash(lag),
                subscription.topics().join(","),
                subscription.setting("url").unwrap_or("(secret)").to_owned(),
            ]);
        }
    }
    if arguments.json { Ok(()) } else { output::table(&["SUBSCRIPTION", "STATE", "LAG", "TOPICS", "URL"], &rows) }
}
