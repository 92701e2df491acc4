//! Subscriptions that wait for a person. They are warnings: a broken endpoint must not hold up a rolling restart.

use highwater_client::admin::Admin;
use highwater_text::terminal::escaped;
use tokio::time::timeout;

use super::LISTS_WITHIN;
use crate::subscription::advice;

/// The most subscriptions that are named.
const NAMED: usize = 10;

/// Returns a sentence for each subscription that is stopped or blocked, as far as the client may see them.
pub(super) async fn warnings(admin: &Admin) -> Vec<String> {
    let subscriptions = timeout(LISTS_WITHIN, admin.describe_subscriptions(None)).await.into_iter().flatten().flatten();
    let mut warnings: Vec<String> =
        subscriptions.filter_map(|subscription| advice(&subscription)).map(|text| escaped(&text)).collect();
    if warnings.len() > NAMED {
        let more = warnings.split_off(NAMED).len();
        warnings.push(format!("{more} more are stopped or blocked: see `highwater subscription list`"));
    }
    warnings
}
