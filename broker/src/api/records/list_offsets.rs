//! ListOffsets (key 2), versions 0 to 11: finds the first offset for a timestamp, or one of the special offsets: -1
//! latest, -2 earliest, -3 highest timestamp (since version 7), -4 earliest on the broker's own disk (8), -5 last
//! tiered (9), -6 earliest not yet tiered (11). There is no tiered storage here, so -4 is the earliest, and -5 and -6
//! have no offset.
//!
//! As in Kafka, the replica id -2 asks any replica, not only the leader, for its own log, committed or not.

use std::collections::BTreeMap;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_protocol::message::list_offsets_request::ListOffsetsPartition;
use highwater_protocol::message::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use highwater_protocol::message::{ListOffsetsRequest, ListOffsetsResponse};
use highwater_storage::reader::{Isolation, TimedRecord};
use uuid::Uuid;

use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};
use crate::base::actions::Actions;
use crate::base::by_topic::by_topic;
use crate::read;
use crate::security::access::Resource;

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

pub(crate) fn handle(context: &RequestContext, request: ListOffsetsRequest, _: &mut Actions) -> Answer {
    let owned_context = context.clone();
    let image = context.shell.image();
    let rights = context.rights(&image);
    let partition = |(topic, partition): (&str, &ListOffsetsPartition)| {
        rights.partition(Operation::Describe, topic, Uuid::nil(), partition.partition_index).ok()
    };
    let partitions: Vec<_> = requested_partitions(&request).filter_map(partition).collect();
    if request.replica_id == DEBUGGING {
        return context.respond(&answer(context, &request));
    }
    context.respond_later(async move {
        // With too low an end, a consumer would start again from the beginning.
        owned_context.shell.reads.confirm_leadership(&partitions).await;
        // Searching for a timestamp reads batches, perhaps from the disk.
        let found = tokio::task::spawn_blocking(move || answer(&owned_context, &request)).await;
        found.unwrap_or_default()
    })
}

fn answer(context: &RequestContext, request: &ListOffsetsRequest) -> ListOffsetsResponse {
    let image = context.shell.image();
    let rights = context.rights(&image);
    let mut times: BTreeMap<(&str, i32), usize> = BTreeMap::new();
    for (topic, partition) in requested_partitions(request) {
        *times.entry((topic, partition.partition_index)).or_default() += 1;
    }
    let all = requested_partitions(request).map(|(topic, partition)| {
        let index = partition.partition_index;
        // It is unclear which of the two counts.
        let found = if let Err(code) = rights.require(Operation::Describe, Resource::Topic(topic)) {
            Err(code)
        } else if times.get(&(topic, index)).is_some_and(|times| *times > 1) {
            Err(ErrorCode::InvalidRequest)
        } else if request.replica_id == DEBUGGING {
            replica_offset(&rights, topic, partition)
        } else {
            leader_offset(&rights, topic, partition, read::isolation(request.isolation_level))
        };
        (topic.to_owned(), Uuid::nil(), index, response(context.version, index, found))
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

/// Returns the first version that knows a special timestamp.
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
fn replica_offset(rights: &Rights<'_>, topic: &str, wanted: &ListOffsetsPartition) -> Result<FoundOffset, ErrorCode> {
    let partition = rights.partition(Operation::Describe, topic, Uuid::nil(), wanted.partition_index)?;
    let reader = partition.reader();
    let offset = match wanted.timestamp {
        LATEST => reader.next_offset(),
        EARLIEST | EARLIEST_LOCAL => reader.first_offset(),
        _ => return Err(ErrorCode::UnsupportedVersion),
    };
    let newest = Offset(offset.0.saturating_sub(1).max(0));
    Ok(FoundOffset { offset: offset.0, timestamp: -1, epoch: reader.epoch_of(newest).map_or(-1, |epoch| epoch.0) })
}

fn leader_offset(
    rights: &Rights<'_>,
    topic: &str,
    wanted: &ListOffsetsPartition,
    isolation: Isolation,
) -> Result<FoundOffset, ErrorCode> {
    let context = rights.context;
    let partition = rights.partition(Operation::Describe, topic, Uuid::nil(), wanted.partition_index)?;
    let serving = partition.serving().ok_or(ErrorCode::NotLeaderOrFollower)?;
    let epoch = wanted.current_leader_epoch;
    if epoch != -1 && epoch < serving.epoch.0 {
        return Err(ErrorCode::FencedLeaderEpoch);
    }
    if epoch > serving.epoch.0 {
        return Err(ErrorCode::UnknownLeaderEpoch);
    }
    let reader = partition.reader();
    let (reads, offsets) = (&context.shell.reads, read::readable(&serving.view, isolation));
    let at = |offset: Offset| FoundOffset {
        offset: offset.0,
        timestamp: -1,
        epoch: reader.epoch_of(offset).unwrap_or(serving.epoch).0,
    };
    let nothing = FoundOffset { offset: -1, timestamp: -1, epoch: -1 };
    let timed = |found: Option<TimedRecord>| match found {
        None => nothing,
        Some(TimedRecord { offset, timestamp, epoch }) => {
            FoundOffset { offset: offset.0, timestamp: timestamp.0, epoch: epoch.0 }
        }
    };
    if context.version < first_version(wanted.timestamp) {
        return Err(ErrorCode::UnsupportedVersion);
    }
    match wanted.timestamp {
        LATEST => Ok(FoundOffset { epoch: serving.epoch.0, ..at(offsets.end) }),
        EARLIEST | EARLIEST_LOCAL => Ok(at(offsets.start)),
        LATEST_TIERED | EARLIEST_PENDING_UPLOAD => Ok(nothing),
        MAX_TIMESTAMP => reads.find_max_timestamp(&partition, offsets).map(timed),
        timestamp if timestamp < 0 => Err(ErrorCode::UnsupportedVersion),
        timestamp => reads.find_timestamp(&partition, offsets, Timestamp(timestamp)).map(timed),
    }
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
