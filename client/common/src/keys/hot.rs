//! Measures how the recent records of a topic are spread over its partitions and keys.
//!
//! The load of a partition comes from its offsets by time, without reading a record. Keys are counted in a sample of the
//! newest committed records, to which each partition contributes in proportion to its load.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hasher};

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use highwater_client::{Client, Error, StartFrom};
use highwater_protocol::records::batch::{BatchHeader, RecordsError};
use highwater_protocol::records::borrowed::BorrowedRecord;

use super::limits::{FETCH_BYTES, PARALLEL_FETCHES, SAMPLE_BYTES, SAMPLE_KEY_BYTES};
use super::log::{BlockingThreads, PartitionLog, RangeRead, TopicLogs, Visitor, list_offsets};
use crate::json::api::{UncommittedState, UnreadPartition};

/// The load of a topic's partitions, and the keys that cause it.
pub struct TopicLoad {
    /// The partitions whose offsets are known, the busiest first.
    pub partitions: Vec<PartitionLoad>,
    /// Whether no partition has a recent record. Shares and keys then describe all records of the topic.
    pub is_idle: bool,
    /// The keys of the sample, the most frequent first.
    pub keys: Vec<HotKey>,
    /// The number of records in the sample.
    pub sampled: u64,
    /// The partitions that are missing from `partitions` or from the sample.
    pub unread: Vec<UnreadPartition>,
}

/// The load of one partition, in offsets.
pub struct PartitionLoad {
    pub partition: i32,
    pub leader: i32,
    /// The offsets from the first recent record on.
    pub recent: i64,
    /// The offsets that the partition keeps.
    pub total: i64,
    /// The partition's part of the topic's load, from 0 to 1.
    pub share: f64,
}

/// A key of the sample.
#[derive(Default)]
pub struct HotKey {
    /// The first bytes of the key. `None` stands for all records without a key.
    pub key: Option<Bytes>,
    /// Whether the key is longer than `key`.
    pub is_cut: bool,
    /// The number of its records in the sample.
    pub records: u64,
    /// The size of their keys and values.
    pub bytes: u64,
    /// The key's estimated part of the topic's records, from 0 to 1.
    pub share: f64,
    /// The partitions in which the sample has the key, in ascending order.
    pub partitions: Vec<i32>,
}

/// Measures the load of a topic since a time in milliseconds, and counts the keys of about `sample` records.
pub async fn topic_load(client: &Client, topic: &str, since: i64, sample: usize) -> Result<TopicLoad, Error> {
    let TopicLogs { logs, mut unread, .. } = TopicLogs::open(client, topic, None).await?;
    let indexes: Vec<i32> = logs.iter().map(|log| log.index).collect();
    let firsts = list_offsets(client, topic, &indexes, StartFrom::Timestamp(since)).await?;

    let mut measured = Vec::new();
    for (log, first) in logs.into_iter().zip(firsts) {
        match first {
            Ok(first) => {
                let recent = if first.offset < 0 { 0 } else { (log.end - first.offset).max(0) };
                let total = log.end - log.start;
                measured
                    .push((PartitionLoad { partition: log.index, leader: log.leader, recent, total, share: 0.0 }, log));
            }
            Err(error) => unread.push(UnreadPartition { partition: log.index, reason: error.to_string() }),
        }
    }

    let is_idle = measured.iter().all(|(load, _)| load.recent == 0);
    let weight = |load: &PartitionLoad| if is_idle { load.total } else { load.recent };
    let sum: i64 = measured.iter().map(|(load, _)| weight(load)).sum();
    let mut partitions = Vec::new();
    let mut samples = Vec::new();
    for (mut load, log) in measured {
        load.share = weight(&load) as f64 / sum.max(1) as f64;
        let offsets = weight(&load).min((sample as f64 * load.share).ceil() as i64);
        samples.push(sample_partition(log, offsets, load.share));
        partitions.push(load);
    }

    let mut keys = HashMap::new();
    let mut sampled = 0;
    let mut samples = stream::iter(samples).buffered(PARALLEL_FETCHES);
    while let Some(counts) = samples.next().await {
        match counts {
            Ok(counts) => {
                sampled += counts.records;
                counts.add_to(&mut keys);
            }
            Err(partition) => unread.push(partition),
        }
    }

    let mut keys: Vec<HotKey> = keys.into_values().collect();
    keys.sort_by(|one, other| other.share.total_cmp(&one.share).then_with(|| one.key.cmp(&other.key)));
    partitions.sort_by(|one, other| other.share.total_cmp(&one.share));
    unread.sort_by_key(|unread| unread.partition);
    Ok(TopicLoad { partitions, is_idle, keys, sampled, unread })
}

/// Counts the keys in the last stable offsets of a partition that has this share of the topic's load.
async fn sample_partition(mut log: PartitionLog, offsets: i64, share: f64) -> Result<KeyCounts, UnreadPartition> {
    let partition = log.index;
    let floor = (log.stable - offsets).max(log.start);
    let max_bytes = ((SAMPLE_BYTES as f64 * share) as usize).max(1);
    let range = RangeRead { offsets: floor..log.stable, floor, fetch_bytes: FETCH_BYTES, max_bytes };
    let counts = KeyCounts { partition, share, records: 0, keys: HashMap::new() };
    let visited = log.read(range, &BlockingThreads, counts).await;
    visited.map(|visited| visited.visitor).map_err(|reason| UnreadPartition { partition, reason })
}

/// The keys in the sample of one partition.
struct KeyCounts {
    partition: i32,
    /// The partition's part of the topic's load.
    share: f64,
    records: u64,
    /// The keys by their hashes, so that long ones need not be kept whole.
    keys: HashMap<Option<u64>, HotKey>,
}

impl KeyCounts {
    /// Adds these counts to those of the topic. They are weighted, because large records make a sample shorter.
    fn add_to(self, all: &mut HashMap<Option<u64>, HotKey>) {
        for (hash, HotKey { key, is_cut, records, bytes, .. }) in self.keys {
            let sum = all.entry(hash).or_insert_with(|| HotKey { key, is_cut, ..HotKey::default() });
            sum.records += records;
            sum.bytes += bytes;
            sum.share += self.share * records as f64 / self.records as f64;
            sum.partitions.push(self.partition);
        }
    }
}

impl Visitor for KeyCounts {
    fn visit(
        &mut self,
        _: &BatchHeader,
        state: Option<UncommittedState>,
        record: BorrowedRecord<'_>,
    ) -> Result<(), RecordsError> {
        if state.is_some() {
            return Ok(());
        }
        let key_bytes = record.key.map_or(0, <[u8]>::len);
        let counted = self.keys.entry(record.key.map(hash)).or_insert_with(|| HotKey {
            key: record.key.map(|key| Bytes::copy_from_slice(&key[..key_bytes.min(SAMPLE_KEY_BYTES)])),
            is_cut: key_bytes > SAMPLE_KEY_BYTES,
            ..HotKey::default()
        });
        counted.records += 1;
        counted.bytes += (key_bytes + record.value.map_or(0, <[u8]>::len)) as u64;
        self.records += 1;
        Ok(())
    }
}

fn hash(key: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(key);
    hasher.finish()
}
