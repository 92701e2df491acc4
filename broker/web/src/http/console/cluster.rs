//! The cluster as a whole: its health and its events.

use highwater_client::admin::EventQuery;
use serde_json::json;

use super::limits::EVENTS;
use super::{Answer, Caller, Json};

pub(super) async fn health(caller: Caller) -> Answer {
    let health = highwater_common::health::check(&caller.client().await?).await;
    Ok(Json(json!({
        "cluster_id": caller.shell.image().cluster_id.to_string(),
        "node_id": caller.shell.node.identity().node_id,
        "release": env!("CARGO_PKG_VERSION"),
        "problems": health.problems,
        "warnings": health.warnings,
        "bucket": health.bucket,
    })))
}

pub(super) async fn events(caller: Caller) -> Answer {
    let found = caller.client().await?.admin().events(&EventQuery::default().limit(EVENTS)).await?;
    let events = found.events.iter().rev().map(|event| {
        json!({
            "time": event.timestamp_ms, "nodes": event.nodes, "level": event.level.name(), "message": event.message,
            "fields": event.fields,
        })
    });
    let missing = found.unanswered.iter().map(|(node, why)| format!("the events of node {node}: {why}"));
    Ok(Json(json!({ "events": events.collect::<Vec<_>>(), "missing": missing.collect::<Vec<_>>() })))
}
