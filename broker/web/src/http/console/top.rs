//! Who uses the cluster, one topic, or the clients of one user, as `highwater top` shows it.

use highwater_client::admin::ActivityQuery;
use highwater_common::json::status::ActivityStatus;

use super::limits::TOP_ROWS;
use super::{Answer, Caller, Query, answer};

pub(super) async fn describe(caller: Caller, query: Query) -> Answer<ActivityStatus> {
    let mut selection = ActivityQuery::default();
    if let Some(topic) = query.get("topic") {
        selection = selection.topic(topic);
    }
    if let Some(user) = query.get("user") {
        selection = selection.user(user);
    }

    let admin = caller.client().await?.admin();
    let mut activity = admin.activity(&selection).await?;
    activity.truncate(TOP_ROWS);
    answer(ActivityStatus::from(&activity))
}
