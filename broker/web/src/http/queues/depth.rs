//! Says how many records a group has not finished, for autoscalers.

use std::collections::BTreeMap;

use axum::extract::Path;
use highwater_protocol::error_code::ErrorCode;
use serde_json::{Value, json};

use crate::http::caller::Caller;
use crate::http::error::HttpError;
use crate::http::extract::{Json, Query};

/// `GET /v1/queues/{group}`
pub(in crate::http) async fn depth(
    caller: Caller,
    Path(group): Path<String>,
    query: Query,
) -> Result<Json<Value>, HttpError> {
    query.allow(&[])?;
    let admin = caller.client().await?.admin();
    // A group that does not exist has no offsets, and would pass for an empty queue.
    admin.describe_share_group(&group).await?;

    let mut topics: BTreeMap<String, i64> = BTreeMap::new();
    for queue in admin.share_group_offsets(&group).await? {
        if queue.start.is_some() && queue.lag.is_none() {
            let message =
                format!("the leader of {}-{} has not reported its records: try again", queue.topic, queue.partition);
            return Err(HttpError::new(ErrorCode::BrokerNotAvailable, message));
        }
        *topics.entry(queue.topic).or_default() += queue.lag.unwrap_or(0);
    }
    Ok(Json(json!({ "group": group, "depth": topics.values().sum::<i64>(), "topics": topics })))
}
