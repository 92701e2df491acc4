//! The last hour of the cluster in a few numbers, for the charts. Like `/metrics`, it needs no ACL unless that is closed.
//!
//! All nodes take their samples at the same times of the clock, so that they can be added up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use highwater_client::internal::{Target, call};
use highwater_common::json::console::{LoadHistory, Sample};
use highwater_features::server::Server;
use highwater_protocol::acl::{CLUSTER, Operation, ResourceType};
use highwater_protocol::api::ApiKey;
use highwater_protocol::message::DescribeLoadRequest;
use highwater_protocol::message::describe_load_response::LoadSample;
use highwater_services::base::counters::Metrics;
use highwater_services::telemetry::LOAD_SAMPLES;
use tokio::time::timeout;

use super::limits::{HISTORY_INTERVAL, PART_WAIT};
use super::{Answer, Caller, HttpError, answer, note_missing, part};
use crate::http::Port;

const INTERVAL_MS: i64 = HISTORY_INTERVAL.as_millis() as i64;

/// The node's traffic counters since its start, as read at one time.
struct Totals {
    at: Instant,
    records: u64,
    bytes_in: u64,
    bytes_out: u64,
    produces: u64,
    produce_us: u64,
}

impl Totals {
    fn read(metrics: &Metrics) -> Self {
        let (produces, produce_us) = metrics.responses(ApiKey::Produce);
        Self {
            at: Instant::now(),
            records: metrics.records_in.load(Relaxed),
            bytes_in: metrics.bytes_in.load(Relaxed),
            bytes_out: metrics.bytes_out.load(Relaxed),
            produces,
            produce_us,
        }
    }
}

/// Returns the load history for the console's charts, summed over all nodes that answer.
pub(super) async fn of_cluster(caller: Caller) -> Answer<LoadHistory> {
    if caller.port.access.has_closed_metrics && !caller.allows(Operation::Describe, ResourceType::Cluster, CLUSTER) {
        return answer(LoadHistory::default());
    }

    let server = &caller.server;
    let client = server.cluster().own_client().await.map_err(HttpError::busy)?;
    let since_ms = server.clock().wall.0 - LOAD_SAMPLES as i64 * INTERVAL_MS;
    let deadline = tokio::time::Instant::now() + PART_WAIT;
    let ask = async |node_id: i32| {
        let request = call(&client, Target::Broker(node_id), 0, |_| DescribeLoadRequest { since_ms, group: None });
        part(deadline, &format!("the charts of node {node_id}"), request).await
    };

    let nodes: Vec<i32> = server.image().brokers.keys().copied().collect();
    let mut missing = BTreeSet::new();
    let mut histories = Vec::new();
    for answer in join_all(nodes.into_iter().map(ask)).await {
        histories.extend(note_missing(answer, &mut missing).map(|response| response.samples));
    }
    answer(LoadHistory { samples: sums(histories).iter().map(describe).collect(), missing })
}

fn sums(histories: Vec<Vec<LoadSample>>) -> Vec<LoadSample> {
    // Some nodes may not have taken the newest sample yet.
    let newest = histories.iter().filter_map(|samples| samples.last()).map(|sample| sample.time_ms);
    let complete_ms = newest.clone().min().max(newest.max().map(|time_ms| time_ms - INTERVAL_MS)).unwrap_or(0);

    let mut sums: BTreeMap<i64, LoadSample> = BTreeMap::new();
    for sample in histories.into_iter().flatten().filter(|sample| sample.time_ms <= complete_ms) {
        let sum = sums.entry(sample.time_ms).or_default();
        sum.time_ms = sample.time_ms;
        sum.records += sample.records;
        sum.bytes_in += sample.bytes_in;
        sum.bytes_out += sample.bytes_out;
        sum.produces += sample.produces;
        sum.produce_us += sample.produce_us;
        sum.connections += sample.connections;
        sum.free_bytes += sample.free_bytes;
    }
    sums.into_values().collect()
}

fn describe(sample: &LoadSample) -> Sample {
    let produce_ms = (sample.produces > 0).then(|| sample.produce_us as f32 / 1000.0 / sample.produces as f32);
    Sample {
        time: sample.time_ms,
        records: sample.records as f32,
        bytes_in: sample.bytes_in as f32,
        bytes_out: sample.bytes_out as f32,
        produce_ms,
        connections: sample.connections,
        free_bytes: sample.free_bytes,
    }
}

/// Samples this node's load for the console's charts at regular intervals, until the node stops.
pub(super) async fn record(mut port: Port) {
    let mut old = Totals { at: Instant::now(), records: 0, bytes_in: 0, bytes_out: 0, produces: 0, produce_us: 0 };
    loop {
        let now_ms = port.server().map_or(0, |server| server.clock().wall.0);
        let pause_ms = INTERVAL_MS - now_ms.rem_euclid(INTERVAL_MS);
        if timeout(Duration::from_millis(pause_ms.unsigned_abs()), port.stopping.changed()).await.is_ok() {
            return;
        }
        if let Ok(server) = port.server()
            && now_ms > 0
        {
            add_sample(server, now_ms + pause_ms, &mut old);
        }
    }
}

/// Adds a sample to the node's load history, and updates `old` to the current totals. Records and bytes are rates per
/// second since the previous sample.
fn add_sample(server: &Server, time_ms: i64, old: &mut Totals) {
    let new = Totals::read(server.telemetry().metrics());
    let seconds = (new.at - old.at).as_secs_f64();
    let sample = LoadSample {
        time_ms,
        records: (new.records - old.records) as f64 / seconds,
        bytes_in: (new.bytes_in - old.bytes_in) as f64 / seconds,
        bytes_out: (new.bytes_out - old.bytes_out) as f64 / seconds,
        produces: (new.produces - old.produces).cast_signed(),
        produce_us: (new.produce_us - old.produce_us).cast_signed(),
        connections: server.telemetry().metrics().connections.load(Relaxed),
        free_bytes: server.node().store().check_space().free.cast_signed(),
    };
    if server.telemetry().add_load(sample) {
        *old = new;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_are_added_up_until_the_last_time_that_all_have() {
        let history = |steps: &[i64]| {
            steps
                .iter()
                .map(|step| LoadSample { time_ms: step * INTERVAL_MS, connections: 1, ..Default::default() })
                .collect()
        };
        let connections = |histories| sums(histories).iter().map(|sum| sum.connections).collect::<Vec<_>>();
        assert_eq!(connections(vec![history(&[1, 2, 3]), history(&[2]), history(&[])]), [1, 2]);
        assert_eq!(connections(vec![history(&[1, 2, 3, 4]), history(&[1])]), [2, 1, 1]);
    }
}
