//! Estimates how much a mirror has to copy, and how much fits here.

use std::collections::{BTreeMap, HashMap};

use highwater_client::admin::OffsetQuery;
use highwater_client::internal::{self, Target, call};
use highwater_client::{Client, Error, StartFrom, Topic};
use highwater_core::config::declared::broker::{DEFAULT_REPLICATION_FACTOR, LOG_FREE_SPACE_FLOOR_BYTES};
use highwater_protocol::message::alter_mirrors_response::PlannedTopic;
use highwater_protocol::message::list_offsets_request::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};

use super::pass::Pass;
use crate::mirror::service::Mirrors;

/// The timestamp with which ListOffsets asks for the first offset on the broker's disk, as opposed to tiered storage.
const EARLIEST_LOCAL: i64 = -4;
/// The first version of ListOffsets that supports `EARLIEST_LOCAL`.
const WITH_EARLIEST_LOCAL: i16 = 8;
const EARLIEST: i64 = -2;
const UNKNOWN: i64 = -1;

/// A number for each topic and partition.
type ByPartition = HashMap<(String, i32), i64>;

/// The offsets and sizes that a mirror's source has reported for its partitions. Partitions without an answer are
/// missing.
struct Measurements {
    /// The offsets at which the mirror would begin to copy.
    starts: ByPartition,
    ends: ByPartition,
    /// The first offsets on the source's disks.
    local_starts: ByPartition,
    sizes: ByPartition,
}

impl Pass<'_> {
    pub(super) async fn measure(&self, client: &Client, topics: &[Topic]) -> Vec<PlannedTopic> {
        let from = self.source.settings.from_ms.map_or(StartFrom::Earliest, StartFrom::Timestamp);
        let starts = self.known("where partitions start", offsets(client, topics, from).await);
        let ends = self.known("where partitions end", offsets(client, topics, StartFrom::Latest).await);
        let local_starts = self.known("where partitions start", local_starts(client, topics).await);
        let sizes = self.known("the sizes of partitions", sizes(client).await);

        let measurements = Measurements { starts, ends, local_starts, sizes };
        topics.iter().map(|topic| measurements.plan(topic)).collect()
    }

    /// Returns the numbers in `result`. After an error, records a warning and returns an empty map.
    fn known(&self, what: &str, result: Result<ByPartition, Error>) -> ByPartition {
        self.optional(what, result.map_err(|error| error.to_string())).unwrap_or_default()
    }
}

impl Measurements {
    /// Estimates the records and bytes that a mirror would copy of a topic. A total is unknown if it is unknown for any
    /// partition.
    fn plan(&self, topic: &Topic) -> PlannedTopic {
        let mut records = Some(0);
        let mut bytes = Some(0);
        for partition in &topic.partitions {
            let key = (topic.name.clone(), partition.index);
            records = add(records, self.offsets_after(&self.starts, &key));
            bytes = add(bytes, self.bytes(&key));
        }

        PlannedTopic {
            name: topic.name.clone(),
            partitions: i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX),
            records: records.unwrap_or(UNKNOWN),
            bytes: bytes.unwrap_or(UNKNOWN),
        }
    }

    fn bytes(&self, key: &(String, i32)) -> Option<i64> {
        let offsets = self.offsets_after(&self.starts, key)?;
        let local_offsets = self.offsets_after(&self.local_starts, key)?;
        estimate(offsets, local_offsets, *self.sizes.get(key)?)
    }

    fn offsets_after(&self, starts: &ByPartition, key: &(String, i32)) -> Option<i64> {
        let start = *starts.get(key)?;
        let end = *self.ends.get(key)?;
        if start < 0 {
            // No record is as new as `--from`.
            return Some(0);
        }
        Some(end.saturating_sub(start).max(0))
    }
}

fn add(sum: Option<i64>, more: Option<i64>) -> Option<i64> {
    Some(sum?.saturating_add(more?))
}

/// Estimates the size of `offsets` offsets from the average size of those on the source's disks, because no source
/// reports the size of its tiered records.
fn estimate(offsets: i64, local_offsets: i64, local_bytes: i64) -> Option<i64> {
    if offsets == 0 {
        return Some(0);
    }
    let bytes = (i128::from(local_bytes) * i128::from(offsets)).checked_div(i128::from(local_offsets))?;
    i64::try_from(bytes).ok()
}

async fn offsets(client: &Client, topics: &[Topic], at: StartFrom) -> Result<ByPartition, Error> {
    let mut lookups = Vec::new();
    for topic in topics {
        lookups.extend(topic.partitions.iter().map(|partition| OffsetQuery::new(&topic.name, partition.index, at)));
    }
    let listed = client.admin().list_offsets_each(&lookups).await?;
    Ok(listed.into_iter().flatten().map(|listed| ((listed.topic, listed.partition), listed.offset)).collect())
}

async fn local_starts(client: &Client, topics: &[Topic]) -> Result<ByPartition, Error> {
    let mut led: BTreeMap<i32, BTreeMap<&str, Vec<i32>>> = BTreeMap::new();
    for topic in topics {
        for partition in topic.partitions.iter().filter(|partition| partition.leader >= 0) {
            led.entry(partition.leader).or_default().entry(&topic.name).or_default().push(partition.index);
        }
    }

    let mut starts = ByPartition::new();
    for (leader, topics) in led {
        let request = |version| local_starts_request(&topics, version);
        let response = call(client, Target::Broker(leader), i16::MAX, request).await?;
        for topic in response.topics {
            for partition in topic.partitions.iter().filter(|partition| partition.error_code == 0) {
                starts.insert((topic.name.clone(), partition.partition_index), partition.offset);
            }
        }
    }
    Ok(starts)
}

fn local_starts_request(topics: &BTreeMap<&str, Vec<i32>>, version: i16) -> ListOffsetsRequest {
    let timestamp = if version >= WITH_EARLIEST_LOCAL { EARLIEST_LOCAL } else { EARLIEST };
    let mut request = ListOffsetsRequest { replica_id: -1, ..ListOffsetsRequest::default() };
    for (&name, indexes) in topics {
        let partitions = indexes.iter().map(|&partition_index| ListOffsetsPartition {
            partition_index,
            timestamp,
            ..Default::default()
        });
        request.topics.push(ListOffsetsTopic { name: name.to_owned(), partitions: partitions.collect() });
    }
    request
}

/// Returns the size of each partition's largest replica.
async fn sizes(client: &Client) -> Result<ByPartition, Error> {
    let mut sizes = ByPartition::new();
    let (metadata, _) = internal::metadata(client, Some(&[])).await?;
    for broker in metadata.brokers {
        let dirs = client.admin().describe_log_dirs(broker.id).await?;
        for replica in dirs.into_iter().flat_map(|dir| dir.replicas) {
            let size = sizes.entry((replica.topic, replica.partition)).or_default();
            *size = replica.bytes.max(*size);
        }
    }
    Ok(sizes)
}

/// Returns the free disk space of all nodes, divided by the replication factor of a new topic.
pub(super) async fn free_bytes(mirrors: &Mirrors) -> Result<i64, String> {
    let image = mirrors.cluster.image();
    let admin = mirrors.cluster.own_client().await?.admin();
    let floor = mirrors.cluster.node().setting(LOG_FREE_SPACE_FLOOR_BYTES);
    let mut free = 0_i64;
    let mut nodes = 0;
    for broker in image.brokers.values().filter(|broker| !broker.is_fenced) {
        let dirs = admin.describe_log_dirs(broker.node_id).await.map_err(|error| error.to_string())?;
        for usable_bytes in dirs.iter().filter_map(|dir| dir.usable_bytes) {
            free = free.saturating_add((usable_bytes - floor).max(0));
        }
        nodes += 1;
    }
    Ok(free / replicas(mirrors).min(nodes).max(1) as i64)
}

/// Returns the replication factor that a new topic gets if there are enough nodes.
pub(super) fn replicas(mirrors: &Mirrors) -> usize {
    const DEFAULT_REPLICAS: usize = 3;
    mirrors
        .cluster
        .node()
        .setting_if_set(DEFAULT_REPLICATION_FACTOR)
        .map_or(DEFAULT_REPLICAS, |count| count.unsigned_abs() as usize)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tiered_records_count_like_local_ones() {
        assert_eq!(estimate(1_000_000, 1000, 5000), Some(5_000_000));
        assert_eq!(estimate(10, 1000, 5000), Some(50));
        assert_eq!((estimate(0, 0, 61), estimate(10, 0, 0)), (Some(0), None));
    }
}
