//! Counts the bytes and records that clients write to each topic and read from it.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};

use highwater_node::Node;
use parking_lot::RwLock;
use uuid::Uuid;

use super::page::Page;

/// Name and help of the metrics, in the order of [`TrafficCounters`].
const METRICS: [(&str, &str); 4] = [
    ("highwater_topic_bytes_in_total", "Bytes of the batches that producers have written to a topic on this node."),
    ("highwater_topic_records_in_total", "Records that producers have written to a topic on this node."),
    ("highwater_topic_bytes_out_total", "Bytes of the batches that consumers have fetched from a topic on this node."),
    ("highwater_topic_records_out_total", "Offsets that consumers have fetched from a topic on this node."),
];

/// A topic's counters of bytes and records, for produced and for consumed data.
type TrafficCounters = [[AtomicU64; 2]; 2];

/// The direction of record traffic: produced or fetched.
#[derive(Clone, Copy)]
pub enum Direction {
    In,
    Out,
}

/// A number of records of one partition, and their size in bytes.
#[derive(Clone, Copy, Default)]
pub struct Volume {
    pub topic_id: Uuid,
    pub partition: i32,
    pub bytes: u64,
    pub records: u64,
}

/// The counters of the topics that have had traffic here. They outlive replicas, so that none falls when a partition moves away.
#[derive(Default)]
pub struct Traffic(RwLock<HashMap<Uuid, TrafficCounters>>);

impl Traffic {
    pub fn count(&self, node: &Node, direction: Direction, volume: Volume) {
        if let Some(counters) = self.0.read().get(&volume.topic_id) {
            return add(counters, direction, volume);
        }

        let image = node.image();
        let mut topics = self.0.write();
        if topics.len() == topics.capacity() {
            topics.retain(|topic_id, _| image.topic_by_id(*topic_id).is_some());
            // The next pass comes after as many new topics as this one has kept.
            let kept = topics.len();
            topics.reserve(kept);
        }
        add(topics.entry(volume.topic_id).or_default(), direction, volume);
    }

    /// Writes the counters of existing topics. Those with a replica here start at 0, so that a rate includes their first records.
    pub fn write(&self, page: &mut Page, node: &Node) {
        let image = node.image();
        let own = node.identity().node_id;
        let mut rows = Vec::new();
        for topic in image.topics() {
            let counted: Option<Vec<u64>> = self.0.read().get(&topic.id).map(load);
            if counted.is_some() || topic.partitions.iter().any(|partition| partition.has_replica_on(own)) {
                rows.push((format!("topic=\"{}\"", topic.name), counted.unwrap_or_else(|| vec![0; METRICS.len()])));
            }
        }
        for (at, (name, help)) in METRICS.into_iter().enumerate() {
            page.family(name, "counter", help);
            for (label, values) in &rows {
                page.sample(name, label, values[at]);
            }
        }
    }
}

fn add(counters: &TrafficCounters, direction: Direction, volume: Volume) {
    let [bytes, records] = &counters[direction as usize];
    bytes.fetch_add(volume.bytes, Ordering::Relaxed);
    records.fetch_add(volume.records, Ordering::Relaxed);
}

/// Returns the values in the order of [`METRICS`].
fn load(counters: &TrafficCounters) -> Vec<u64> {
    counters.as_flattened().iter().map(|counter| counter.load(Ordering::Relaxed)).collect()
}
