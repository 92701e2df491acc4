//! ListOffsets (key 2), versions 0 to 11: finds the first offset for a timestamp, or one of the special offsets: -1
//! latest, -2 earliest, -3 highest timestamp (since version 7), -4 earliest on the broker's own disk (8), -5 last
//! tiered (9), -6 earliest not yet tiered (11). Since version 10, a search in a tiered partition has a timeout.
//!
//! As in Kafka, the replica id -2 asks any replica, not only the leader, for its own log, committed or not.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use highwater_node::Partition;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_protocol::message::list_offsets_request::ListOffsetsPartition;
use highwater_protocol::message::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use highwater_protocol::message::{ListOffsetsRequest, ListOffsetsResponse};
use highwater_services::base::actions::Actions;
use highwater_services::base::by_topic::by_topic;
use highwater_services::read::{self};
use highwater_services::security::access::Resource;
use highwater_storage::reader::{Isolation, TimedRecord};
use tokio::time::{Instant, timeout_at};
use uuid::Uuid;

use crate::api::limits::TIME_SEARCHES;
use crate::api::request::errors::not_serving_code;
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
const EARLIEST_PENDING_UPLOAD: i64 = -6;
/// Replica id for debugging: asks any replica for its own log.
const DEBUGGING: i32 = -2;

#[derive(Clone, Copy)]
struct FoundOffset {
    offset: i64,
    timestamp: i64,
    epoch: i32,
}

const NOTHING: FoundOffset = FoundOffset { offset: -1, timestamp: -1, epoch: -1 };

/// The answer for a partition, or the search that finds it.
enum OffsetLookup {
    Known(FoundOffset),
    /// A search by timestamp, or with `None` for the highest timestamp.
    Search(Arc<dyn Partition>, Range<Offset>, Option<Timestamp>),
}

pub(crate) fn handle(context: &RequestContext, request: ListOffsetsRequest, _: &mut Actions) -> Answer {
    let owned_context = context.clone();
    let image = context.server.image();
    let rights = context.rights(&image);
    let mut partitions = Vec::new();
    for (topic, requested) in requested_partitions(&request) {
        if let Ok(partition) = rights.partition(Operation::Describe, topic, Uuid::nil(), requested.partition_index) {
            partitions.push(partition);
        }
    }

    // Older versions have no timeout, which is 0 here.
    let timeout_ms = u64::try_from(request.timeout_ms).ok().filter(|ms| *ms > 0);
    let deadline = timeout_ms.map(|ms| Instant::now() + Duration::from_millis(ms));
    context.respond_later(async move {
        let reads = owned_context.server.data().reads();
        if request.replica_id != DEBUGGING {
            // With too low an end, a consumer would start again from the beginning.
            reads.confirm_leadership(&partitions).await;
        }
        let searches: Vec<_> = lookups(&owned_context, &request)
            .into_iter()
            .map(|lookup| search_in_time(&owned_context, lookup, deadline))
            .collect();
        let found: Vec<_> = stream::iter(searches).buffered(TIME_SEARCHES).collect().await;
        answer(owned_context.version, &request, found)
    })
}

/// Returns a lookup for each requested partition.
fn lookups(context: &RequestContext, request: &ListOffsetsRequest) -> Vec<Result<OffsetLookup, ErrorCode>> {
    let image = context.server.image();
    let rights = context.rights(&image);
    let mut mentions: BTreeMap<(&str, i32), usize> = BTreeMap::new();
    for (topic, partition) in requested_partitions(request) {
        *mentions.entry((topic, partition.partition_index)).or_default() += 1;
    }

    let mut lookups = Vec::new();
    for (topic, partition) in requested_partitions(request) {
        let is_repeated = mentions.get(&(topic, partition.partition_index)).is_some_and(|count| *count > 1);
        let lookup = if let Err(code) = rights.require(Operation::Describe, Resource::Topic(topic)) {
            Err(code)
        } else if is_repeated {
            // It is unclear which of the two counts.
            Err(ErrorCode::InvalidRequest)
        } else if request.replica_id == DEBUGGING {
            replica_offset(&rights, topic, partition).map(OffsetLookup::Known)
        } else {
            leader_offset(&rights, topic, partition, read::isolation(request.isolation_level))
        };
        lookups.push(lookup);
    }
    lookups
}

/// Runs an offset lookup. As in Kafka, only a search that may need the bucket has a deadline.
async fn search_in_time(
    context: &RequestContext,
    lookup: Result<OffsetLookup, ErrorCode>,
    deadline: Option<Instant>,
) -> Result<FoundOffset, ErrorCode> {
    let lookup = lookup?;
    let is_tiered = match &lookup {
        OffsetLookup::Known(_) => false,
        OffsetLookup::Search(partition, ..) => tiered_to(partition.as_ref()).is_some(),
    };
    let searching = search(context, lookup);
    match deadline {
        Some(deadline) if is_tiered => timeout_at(deadline, searching).await.unwrap_or(Err(ErrorCode::RequestTimedOut)),
        _ => searching.await,
    }
}

async fn search(context: &RequestContext, lookup: OffsetLookup) -> Result<FoundOffset, ErrorCode> {
    let reads = context.server.data().reads();
    let found = match lookup {
        OffsetLookup::Known(found) => return Ok(found),
        OffsetLookup::Search(partition, offsets, Some(timestamp)) => {
            reads.find_timestamp(context.caller_id(&partition.key().topic), &partition, offsets, timestamp).await?
        }
        OffsetLookup::Search(partition, offsets, None) => {
            reads.find_max_timestamp(context.caller_id(&partition.key().topic), &partition, offsets).await?
        }
    };
    let Some(TimedRecord { offset, timestamp, epoch }) = found else { return Ok(NOTHING) };
    Ok(FoundOffset { offset: offset.0, timestamp: timestamp.0, epoch: epoch.0 })
}

fn answer(
    version: i16,
    request: &ListOffsetsRequest,
    found: Vec<Result<FoundOffset, ErrorCode>>,
) -> ListOffsetsResponse {
    let all = requested_partitions(request).zip(found).map(|((topic, partition), found)| {
        let index = partition.partition_index;
        (topic.to_owned(), Uuid::nil(), index, response(version, index, found))
    });
    let topics = by_topic(all).into_iter().map(|(name, _, partitions)| ListOffsetsTopicResponse {
        name,
        partitions: partitions.into_iter().map(|(_, partition)| partition).collect(),
    });
    ListOffsetsResponse { topics: topics.collect(), ..ListOffsetsResponse::default() }
}

/// Returns the requested partitions.
fn requested_partitions(request: &ListOffsetsRequest) -> impl Iterator<Item = (&str, &ListOffsetsPartition)> {
    request.topics.iter().flat_map(|topic| topic.partitions.iter().map(|partition| (topic.name.as_str(), partition)))
}

/// Returns the first version of ListOffsets that supports a special timestamp value, such as that for the record with
/// the highest timestamp.
fn first_version(timestamp: i64) -> i16 {
    match timestamp {
        MAX_TIMESTAMP => 7,
        EARLIEST_LOCAL => 8,
        LATEST_TIERED => 9,
        EARLIEST_PENDING_UPLOAD => 11,
        _ => 0,
    }
}

/// Returns the start or the end of the local replica's log.
fn replica_offset(
    rights: &Rights<'_>,
    topic: &str,
    requested: &ListOffsetsPartition,
) -> Result<FoundOffset, ErrorCode> {
    let partition = rights.partition(Operation::Describe, topic, Uuid::nil(), requested.partition_index)?;
    let reader = partition.reader();
    let offset = match requested.timestamp {
        LATEST => reader.next_offset(),
        EARLIEST => partition
            .manifest()
            .filter(|manifest| !manifest.rows().is_empty())
            .map_or(reader.first_offset(), |manifest| manifest.log_start),
        EARLIEST_LOCAL => reader.first_offset(),
        _ => return Err(ErrorCode::UnsupportedVersion),
    };
    let newest = Offset(offset.0.saturating_sub(1).max(0));
    Ok(FoundOffset { offset: offset.0, timestamp: -1, epoch: reader.epoch_of(newest).map_or(-1, |epoch| epoch.0) })
}

fn leader_offset(
    rights: &Rights<'_>,
    topic: &str,
    requested: &ListOffsetsPartition,
    isolation: Isolation,
) -> Result<OffsetLookup, ErrorCode> {
    let context = rights.context;
    let partition = rights.partition(Operation::Describe, topic, Uuid::nil(), requested.partition_index)?;
    let serving = partition.serving().ok_or_else(|| not_serving_code(partition.as_ref()))?;
    let epoch = requested.current_leader_epoch;
    if epoch != -1 && epoch < serving.epoch.0 {
        return Err(ErrorCode::FencedLeaderEpoch);
    }
    if epoch > serving.epoch.0 {
        return Err(ErrorCode::UnknownLeaderEpoch);
    }
    if context.version < first_version(requested.timestamp) {
        return Err(ErrorCode::UnsupportedVersion);
    }

    let offsets = read::readable(&serving.view, isolation);
    let at = |offset: Offset| FoundOffset {
        offset: offset.0,
        timestamp: -1,
        epoch: partition.epoch_of(offset).unwrap_or(serving.epoch).0,
    };
    Ok(OffsetLookup::Known(match requested.timestamp {
        LATEST => FoundOffset { offset: offsets.end.0, timestamp: -1, epoch: serving.epoch.0 },
        EARLIEST => at(offsets.start),
        EARLIEST_LOCAL => at(offsets.start.max(partition.reader().first_offset())),
        LATEST_TIERED => tiered_to(partition.as_ref()).map_or(NOTHING, |end| at(Offset(end.0 - 1))),
        EARLIEST_PENDING_UPLOAD if !rights.image.is_tiered(topic) => NOTHING,
        EARLIEST_PENDING_UPLOAD => at(tiered_to(partition.as_ref()).unwrap_or_default().max(offsets.start)),
        MAX_TIMESTAMP => return Ok(OffsetLookup::Search(partition, offsets, None)),
        timestamp if timestamp < 0 => return Err(ErrorCode::UnsupportedVersion),
        timestamp => return Ok(OffsetLookup::Search(partition, offsets, Some(Timestamp(timestamp)))),
    }))
}

/// Returns the offset up to which a partition is in tiered storage, if any of it is.
fn tiered_to(partition: &dyn Partition) -> Option<Offset> {
    let manifest = partition.manifest()?;
    if manifest.rows().is_empty() { None } else { Some(manifest.tiered_to) }
}

fn response(version: i16, partition_index: i32, found: Result<FoundOffset, ErrorCode>) -> ListOffsetsPartitionResponse {
    let mut response = ListOffsetsPartitionResponse { partition_index, ..ListOffsetsPartitionResponse::default() };
    match found {
        Ok(at) if version == 0 => {
            response.old_style_offsets = if at.offset >= 0 { vec![at.offset] } else { Vec::new() }
        }
        Ok(at) => {
            response.offset = at.offset;
            response.timestamp = at.timestamp;
            if version >= 4 {
                response.leader_epoch = at.epoch;
            }
        }
        Err(code) => response.error_code = code.number(),
    }
    response
}
