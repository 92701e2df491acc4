//! Finds the newest records of a key, without an index.
//!
//! All partitions are read backwards in growing windows. Those in which a common partitioner puts the key come first
//! and advance faster. A hit there proves nothing, because partitions may have been added, and a producer may choose any.
//! So once there are enough records, each other partition is still read down to its first offset with a later
//! timestamp, which ListOffsets finds. The cost is thus the records that the topic has received since the hit.
//!
//! Within a partition, the higher offset is newer. Between partitions, the higher timestamp is.

use std::ops::Range;
use std::time::Duration;

use futures_util::future::join_all;
use highwater_client::admin::ConfigResource;
use highwater_client::{Client, Error, Partitioner, StartFrom};

use super::history::KeyHistory;
use super::limits::{FETCH_BYTES, HISTORY_BYTES, PARALLEL_FETCHES};
use super::log::{PartitionLog, RangeRead, ScanThreads, TopicLogs, Visited, list_offsets};
use super::matches::{Key, NewestRecords, RangeMatches};
use crate::json::api::UnreadPartition;

/// The defaults of the Java client, librdkafka and Sarama.
const PARTITIONERS: [Partitioner; 3] = [Partitioner::Murmur2, Partitioner::Consistent, Partitioner::Fnv1a];
/// How many times as far as the others a partition is read if one of `PARTITIONERS` puts the key there.
const LIKELY_WEIGHT: i64 = 16;
/// The offsets in the first window of a partition.
const FIRST_WINDOW: i64 = 256;
const WINDOW_GROWTH: i64 = 4;
/// A window stops growing at about this many fetches.
const WINDOW_FETCHES: usize = 16;

/// What a lookup may use. The default is for a command, which reads as far as it has to.
#[derive(Clone, Copy, Debug)]
pub struct LookupLimits {
    /// How many partitions are read at the same time.
    pub parallel_fetches: usize,
    pub fetch_bytes: usize,
    /// The size of the key's records after which older ones are left out.
    pub history_bytes: usize,
    /// The size of the decompressed batches after which no further window is read.
    pub scan_bytes: usize,
    pub time: Duration,
}

impl Default for LookupLimits {
    fn default() -> Self {
        Self {
            parallel_fetches: PARALLEL_FETCHES,
            fetch_bytes: FETCH_BYTES,
            history_bytes: HISTORY_BYTES,
            scan_bytes: usize::MAX,
            time: Duration::MAX,
        }
    }
}

/// A request for the newest committed records of a key.
pub struct KeyLookup<'a> {
    pub client: &'a Client,
    pub topic: &'a str,
    pub key: Key,
    /// The partitions to read, or `None` for all.
    pub partitions: Option<&'a [i32]>,
    /// The most records to return, at least one.
    pub max: usize,
    pub limits: LookupLimits,
}

impl KeyLookup<'_> {
    /// Searches the topic as it is now. Fails only if the topic or its offsets cannot be looked up.
    pub async fn run(&self, threads: &impl ScanThreads) -> Result<KeyHistory, Error> {
        let TopicLogs { partition_count, logs, unread } =
            TopicLogs::open(self.client, self.topic, self.partitions).await?;
        let likely = PARTITIONERS.map(|partitioner| partitioner.partition(Some(&self.key.bytes), partition_count));
        let mut search = Search {
            lookup: self,
            partitions: logs.into_iter().map(|log| PartitionSearch::new(log, &likely)).collect(),
            newest: self.no_records(),
            history: KeyHistory { unread, ..KeyHistory::default() },
        };
        // Windows that are read at the timeout are dropped, and their partitions stay unfinished.
        let _timed_out = tokio::time::timeout(self.limits.time, search.run(threads)).await;

        let mut history = search.finish();
        if history.records.is_empty() {
            history.latest_start_time = self.latest_start_time(&history.trimmed).await;
            history.is_compacted = self.is_compacted().await;
        }
        Ok(history)
    }

    fn no_records(&self) -> NewestRecords {
        NewestRecords::new(self.max, self.limits.history_bytes)
    }

    /// Returns the latest of the timestamps with which these partitions begin.
    async fn latest_start_time(&self, partitions: &[i32]) -> Option<i64> {
        let listed = list_offsets(self.client, self.topic, partitions, StartFrom::Timestamp(0)).await.ok()?;
        listed.iter().flatten().filter(|first| first.offset >= 0).map(|first| first.timestamp).max()
    }

    /// Returns whether the topic is compacted, or `None` if its settings cannot be read.
    async fn is_compacted(&self) -> Option<bool> {
        let topic = ConfigResource::Topic(self.topic.to_owned());
        let settings = self.client.admin().describe_configs(&topic, None, false).await.ok()?;
        let policy = settings.into_iter().find(|setting| setting.name == "cleanup.policy")?.value?;
        Some(policy.contains("compact"))
    }
}

/// The state of a running lookup.
struct Search<'a> {
    lookup: &'a KeyLookup<'a>,
    partitions: Vec<PartitionSearch>,
    newest: NewestRecords,
    /// The result so far, without its records.
    history: KeyHistory,
}

impl Search<'_> {
    async fn run(&mut self, threads: &impl ScanThreads) {
        let lookup = self.lookup;
        while self.history.bytes < lookup.limits.scan_bytes {
            self.partitions.sort_by_key(PartitionSearch::rank);
            let unfinished = self.partitions.iter_mut().take_while(|partition| !partition.left.is_empty());
            let next = unfinished.take(lookup.limits.parallel_fetches);
            let windows = join_all(next.map(|partition| partition.read_window(lookup, threads))).await;
            if windows.is_empty() {
                return;
            }

            let old_threshold = self.newest.threshold();
            for (position, window) in windows.into_iter().enumerate() {
                self.add(position, window);
            }
            let threshold = self.newest.threshold();
            if let Some(time) = threshold {
                self.finish_older_partitions(time);
                if threshold != old_threshold {
                    self.skip_older_offsets(time).await;
                }
            }
        }
    }

    /// Adds what a window of the partition at this position in `partitions` has found.
    fn add(&mut self, position: usize, window: Result<Visited<RangeMatches>, String>) {
        let partition = &mut self.partitions[position];
        let Visited { visitor: matches, from, bytes } = match window {
            Ok(window) => window,
            Err(reason) => {
                self.history.unread.push(UnreadPartition { partition: partition.log.index, reason });
                partition.left.start = partition.left.end;
                return;
            }
        };

        self.history.scanned += partition.left.end - from;
        self.history.bytes += bytes;
        self.history.has_encoded_keys |= matches.has_encoded_keys;
        partition.left = partition.left.start.max(partition.log.start)..from;
        if !partition.has_uncommitted {
            partition.has_uncommitted = matches.uncommitted.is_some();
            self.history.uncommitted.extend(matches.uncommitted);
        }
        for mut record in matches.committed.records {
            partition.order_time = partition.order_time.min(record.order_time);
            record.order_time = partition.order_time;
            self.newest.merge(record);
        }
    }

    /// Ends the search of the partitions that have already had a record of the key at this time or before it.
    fn finish_older_partitions(&mut self, time: i64) {
        for partition in self.partitions.iter_mut().filter(|partition| partition.order_time <= time) {
            partition.left.start = partition.left.end;
        }
    }

    /// Leaves out the offsets before each partition's first record after `time`. If that lookup fails, they are read.
    async fn skip_older_offsets(&mut self, time: i64) {
        let unfinished: Vec<_> = self.partitions.iter_mut().filter(|partition| !partition.left.is_empty()).collect();
        let indexes: Vec<i32> = unfinished.iter().map(|partition| partition.log.index).collect();
        let after = StartFrom::Timestamp(time.saturating_add(1));
        let Ok(listed) = list_offsets(self.lookup.client, self.lookup.topic, &indexes, after).await else { return };
        for (partition, first) in unfinished.into_iter().zip(listed) {
            let Ok(first) = first else { continue };
            let start = if first.offset < 0 { partition.left.end } else { first.offset };
            partition.left.start = partition.left.start.max(start);
        }
    }

    fn finish(self) -> KeyHistory {
        let Self { mut partitions, newest, mut history, .. } = self;
        partitions.sort_by_key(|partition| partition.log.index);
        let trimmed = partitions.iter().filter(|partition| partition.log.start > 0);
        history.trimmed = trimmed.map(|partition| partition.log.index).collect();
        history.stopped_early = partitions.iter().any(|partition| !partition.left.is_empty());
        history.limit_reached = newest.threshold().is_some();
        history.records = newest.records.into();
        history.unread.sort_by_key(|unread| unread.partition);

        if let Some(newest) = history.records.first() {
            history.uncommitted.retain(|other| {
                if other.partition == newest.partition {
                    other.offset.0 > newest.record.offset
                } else {
                    other.timestamp > newest.record.timestamp
                }
            });
        }
        history.uncommitted.sort_by_key(|record| std::cmp::Reverse(record.timestamp));
        history
    }
}

struct PartitionSearch {
    log: PartitionLog,
    is_likely: bool,
    /// The offsets that are still to be read. The search takes them from the end.
    left: Range<i64>,
    /// How many offsets the next window has.
    window: i64,
    /// The lowest timestamp of the key's records so far.
    order_time: i64,
    /// Whether the newest uncommitted record of the key was found.
    has_uncommitted: bool,
}

impl PartitionSearch {
    fn new(log: PartitionLog, likely: &[Option<i32>]) -> Self {
        Self {
            is_likely: likely.contains(&Some(log.index)),
            left: log.start..log.end,
            window: FIRST_WINDOW,
            order_time: i64::MAX,
            has_uncommitted: false,
            log,
        }
    }

    /// Returns the sort key by which partitions take turns, smallest first. Finished partitions come last.
    fn rank(&self) -> (bool, i64) {
        let depth = self.log.end - self.left.end + FIRST_WINDOW;
        (self.left.is_empty(), if self.is_likely { depth / LIKELY_WEIGHT } else { depth })
    }

    /// Reads the last offsets of `left`, which it does not change.
    async fn read_window(
        &mut self,
        lookup: &KeyLookup<'_>,
        threads: &impl ScanThreads,
    ) -> Result<Visited<RangeMatches>, String> {
        let Range { start, end } = self.left;
        let floor = if end > self.log.stable { start.max(self.log.stable) } else { start };
        let fetch_bytes = lookup.limits.fetch_bytes;
        let offsets = (end - self.window).max(floor)..end;
        let range = RangeRead { offsets, floor, fetch_bytes, max_bytes: usize::MAX };
        let matches = RangeMatches::new(lookup.key.clone(), self.log.index, lookup.no_records());
        let visited = self.log.read(range, threads, matches).await?;

        let largest = ((WINDOW_FETCHES * fetch_bytes) as f64 / self.log.bytes_per_offset) as i64;
        self.window = largest.clamp(1, self.window.saturating_mul(WINDOW_GROWTH));
        Ok(visited)
    }
}
