//! The lag of a group over the last hour. Each node measures the groups that it coordinates, at the same times of the clock.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use highwater_client::internal::{Target, call};
use highwater_common::json::console::{Lag, LagHistory, TimedLag};
use highwater_protocol::acl::{Operation, ResourceType};
use highwater_protocol::message::DescribeLoadRequest;
use highwater_protocol::message::describe_load_response::LagSample;
use highwater_services::base::lag_history::INTERVAL;
use tokio::time::{Instant, timeout};

use super::limits::PART_WAIT;
use super::{Answer, Caller, HttpError, Query, answer, note_missing, part, required};
use crate::http::Port;
use crate::metrics::lag_samples;

const INTERVAL_MS: i64 = INTERVAL.as_millis() as i64;

/// Returns a group's lag history in the topics that the caller may describe. It asks all nodes, because the coordinator
/// may have moved.
pub(super) async fn of_group(caller: Caller, query: Query) -> Answer<LagHistory> {
    let group = required(&query, "group")?;
    if !caller.allows(Operation::Describe, ResourceType::Group, group) {
        return answer(LagHistory::default());
    }

    let client = caller.server.cluster().own_client().await.map_err(HttpError::busy)?;
    let deadline = Instant::now() + PART_WAIT;
    let ask = async |node_id: i32| {
        let request = |_| DescribeLoadRequest { since_ms: i64::MAX, group: Some(group.to_owned()) };
        part(deadline, &format!("the charts of node {node_id}"), call(&client, Target::Broker(node_id), 0, request))
            .await
    };
    let image = caller.server.image();
    let nodes: Vec<i32> = image.brokers.keys().copied().collect();

    // While a coordinator moves, two nodes may measure the same topic.
    let mut samples = BTreeMap::new();
    let mut missing = BTreeSet::new();
    for answer in join_all(nodes.into_iter().map(ask)).await {
        let lags = note_missing(answer, &mut missing).into_iter().flat_map(|response| response.lags);
        samples.extend(lags.map(|sample| ((sample.time_ms, sample.topic_id), sample)));
    }
    let visible = samples.into_values().filter(|sample| {
        let topic = image.topic_by_id(sample.topic_id);
        topic.is_some_and(|topic| caller.allows(Operation::Describe, ResourceType::Topic, &topic.name))
    });
    answer(LagHistory { samples: sums(&visible.collect::<Vec<_>>()), missing })
}

/// Sums the lag of all topics for each sample time.
fn sums(samples: &[LagSample]) -> Vec<TimedLag> {
    let mut sums = Vec::new();
    for topics in samples.chunk_by(|one, other| one.time_ms == other.time_ms) {
        let records = topics.iter().fold(0_i64, |sum, topic| sum.saturating_add(topic.records));
        let age_ms = topics.iter().map(|topic| topic.age_ms).max().filter(|age_ms| *age_ms >= 0);
        sums.push(TimedLag { time: topics[0].time_ms, lag: Lag { records: Some(records), ms: age_ms } });
    }
    sums
}

/// Samples the lag of the groups that this node coordinates at regular intervals, until the node stops.
pub(super) async fn record(mut port: Port) {
    loop {
        let now_ms = port.server().map_or(0, |server| server.clock().wall.0);
        let pause_ms = INTERVAL_MS - now_ms.rem_euclid(INTERVAL_MS);
        if timeout(Duration::from_millis(pause_ms.unsigned_abs()), port.stopping.changed()).await.is_ok() {
            return;
        }
        if let Ok(server) = port.server()
            && now_ms > 0
            && let Ok(samples) = lag_samples::measure(server, now_ms + pause_ms).await
        {
            server.telemetry().add_lags(samples);
        }
    }
}
