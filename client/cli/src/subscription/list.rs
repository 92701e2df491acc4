//! `subscription list`: lists subscriptions, with their state and lag.

use futures_util::{StreamExt, stream};
use highwater_common::subscription::state;
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// Subscriptions whose offsets are requested at the same time.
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

/// Runs `subscription list`.
pub(super) async fn run(arguments: ListArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let subscriptions = admin.describe_subscriptions(None).await?;
    subscriptions.iter().take(1).for_each(super::describe::warn_of_silent_nodes);
    let requests =
        stream::iter(&subscriptions).map(|subscription| super::describe::offsets(&admin, &subscription.name));
    let offsets: Vec<_> = requests.buffered(CONCURRENT_REQUESTS).collect().await;

    let mut rows = Vec::new();
    for (subscription, offsets) in subscriptions.iter().zip(offsets) {
        let lag = offsets.iter().filter_map(|offset| offset.lag).reduce(i64::saturating_add);
        let state = state(subscription).name();
        let topics = subscription.topics();
        let url = subscription.setting("url");
        if arguments.json {
            output::object(&json!({
                "subscription": subscription.name, "state": state, "lag": lag, "topics": topics, "url": url,
                "owner": subscription.owner,
            }))?;
        }
        let url = url.unwrap_or_default().to_owned();
        rows.push(vec![subscription.name.clone(), state.to_owned(), output::or_dash(lag), topics.join(","), url]);
    }
    if arguments.json { Ok(()) } else { output::table(&["SUBSCRIPTION", "STATE", "LAG", "TOPICS", "URL"], &rows) }
}
