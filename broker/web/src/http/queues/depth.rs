//! Says how many records a group has not finished, for autoscalers.

use std::collections::BTreeMap;

use axum::extract::Path;
use highwater_client::TopicPartition;
use highwater_common::json::api::QueueDepth;
use highwater_protocol::error_code::ErrorCode;

use crate::http::caller::Caller;
use crate::http::error::HttpError;
use crate::http::extract::{Json, Query, Sorted};

/// Handles `GET /v1/queues/{group}`: returns how many records a share group has not finished, by topic.
pub(in crate::http) async fn depth(
    caller: Caller,
    Path(group): Path<String>,
    query: Query,
) -> Result<Json<Sorted<QueueDepth>>, HttpError> {
    query.allow(&[])?;
    let admin = caller.client().await?.admin();
    // A group that does not exist has no offsets, and would pass for an empty queue.
    admin.describe_share_group(&group).await?;

    let mut topics: BTreeMap<String, i64> = BTreeMap::new();
    for (TopicPartition { topic, partition }, depth) in admin.queue_depths(&group).await? {
        let Some(depth) = depth else {
            let message = format!("the leader of {topic}-{partition} has not reported its records: try again");
            return Err(HttpError::new(ErrorCode::BrokerNotAvailable, message));
        };
        *topics.entry(topic).or_default() += depth;
    }
    Ok(Json(Sorted(QueueDepth { group, depth: topics.values().sum(), topics })))
}
