//! The cluster as a whole: its health and its events.

use highwater_client::admin::EventQuery;
use highwater_common::json::console::{ClusterHealth, EventList};

use super::limits::EVENTS;
use super::{Answer, Caller, answer};

pub(super) async fn health(caller: Caller) -> Answer<ClusterHealth> {
    let health = highwater_common::health::check(&caller.client().await?).await;
    answer(ClusterHealth {
        cluster_id: caller.server.image().cluster_id.to_string(),
        node_id: caller.server.node().identity().node_id,
        release: env!("CARGO_PKG_VERSION"),
        health,
    })
}

pub(super) async fn events(caller: Caller) -> Answer<EventList> {
    let found = caller.client().await?.admin().events(&EventQuery::default().limit(EVENTS)).await?;
    let missing = found.unanswered.iter().map(|(node, why)| format!("the events of node {node}: {why}"));
    answer(EventList { events: found.events.iter().rev().map(Into::into).collect(), missing: missing.collect() })
}
