//! Measures the lag of the groups that this node coordinates, by topic, for their history in the console.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use highwater_core::controller::image::Image;
use highwater_core::group::GroupReport;
use highwater_features::server::Server;
use highwater_kafka::api::groups::lag::{Lags, offset_position};
use highwater_node::Lag;
use highwater_protocol::message::describe_load_response::LagSample;
use highwater_services::base::lag_history::MOST_SAMPLES;
use tokio::task::{JoinError, spawn_blocking};

use super::coordinators::Coordinated;
use super::lag;
use super::limits::LAG_TIME;

/// Limits one lag measurement to the groups that would fill this many bytes of the metrics page, which is about 3,000
/// partitions.
const PAGE_BYTES: usize = 1 << 20;
/// The value that stands for an unknown age, as of records without a timestamp.
const UNKNOWN_AGE_MS: i64 = -1;

/// Returns a sample for each topic of each group. The groups that were used last come first.
pub(crate) async fn measure(server: &Arc<Server>, time_ms: i64) -> Result<Vec<(String, LagSample)>, JoinError> {
    let reading = Arc::clone(server);
    let groups = spawn_blocking(move || Coordinated::read_at_most(&reading, PAGE_BYTES).groups).await?;
    let lags = lag::fetch(server, &groups).await;

    // The age of a record may have to be read from the disk.
    let server = Arc::clone(server);
    spawn_blocking(move || {
        let image = server.image();
        let started = Instant::now();
        let mut samples = Vec::new();
        for group in &groups {
            let of_group = samples_of(group, &server, &image, &lags, time_ms);
            // A part of a group's topics would look like less lag.
            if samples.len() + of_group.len() <= MOST_SAMPLES {
                samples.extend(of_group.into_iter().map(|sample| (group.id.clone(), sample)));
            }
            if samples.len() == MOST_SAMPLES || started.elapsed() >= LAG_TIME {
                break;
            }
        }
        samples
    })
    .await
}

/// Returns a group's lag sample for each of its topics. Partitions whose lag is unknown are left out, as on the group's
/// page in the console.
fn samples_of(group: &GroupReport, server: &Server, image: &Image, lags: &Lags, time_ms: i64) -> Vec<LagSample> {
    let offsets = group.offsets.iter().map(|offset| (&offset.topic, lags.of(server, image, offset_position(offset))));
    let queues = group.queues.iter().map(|queue| (&queue.topic, lags.of_queue(server, image, queue)));

    let mut samples = BTreeMap::new();
    for (name, lag) in offsets.chain(queues) {
        let (Some(topic), Some(Lag { records, since, .. })) = (image.topic(name), lag) else { continue };
        let empty = LagSample { time_ms, topic_id: topic.id, records: 0, age_ms: UNKNOWN_AGE_MS };
        let sample = samples.entry(topic.id).or_insert(empty);
        let age_ms = if records == 0 { Some(0) } else { since.map(|since| time_ms.saturating_sub(since).max(0)) };
        sample.records = sample.records.saturating_add(records);
        sample.age_ms = sample.age_ms.max(age_ms.unwrap_or(UNKNOWN_AGE_MS));
    }
    samples.into_values().collect()
}
