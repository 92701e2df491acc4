//! ShareFetch (key 78), versions 1 and 2: settles records, then locks and returns others. Version 2 added an exact limit on
//! the number of records (KIP-1206), and the renewal of locks (KIP-1222).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::queue::{Limits, LockTime, Mode, Origin, QueueError};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::share_fetch_response::{
    AcquiredRecords, LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareFetchableTopicResponse,
};
use highwater_protocol::message::{ShareFetchRequest, ShareFetchResponse};
use highwater_protocol::wire::Payload;
use highwater_services::base::actions::Actions;
use highwater_services::queue::{ShareSession, Taken};
use tokio::time::Instant;

use super::acknowledgements::{
    AcknowledgedRange, Acknowledgements, check_member, for_share_consumer, leader_for, session_error,
};
use super::taking::{Taking, Takings};
use super::{error_fields, invalid, keeps_key_order, lock_ms};
use crate::api::leaders::changing::endpoints;
use crate::api::limits::NEW_LEADER_WAIT;
use crate::api::request::{Answer, RequestContext};

/// The `record_limit` acquire mode of ShareFetch, in which MaxRecords is a strict limit.
const RECORD_LIMIT: i8 = 1;
/// The errors of a partition that the next ShareFetch would get, too.
const LASTING_ERRORS: [ErrorCode; 4] = [
    ErrorCode::UnknownTopicId,
    ErrorCode::TopicAuthorizationFailed,
    ErrorCode::GroupIdNotFound,
    ErrorCode::PolicyViolation,
];
/// How long a response with only [`LASTING_ERRORS`] is delayed, so that the client does not spin.
const LASTING_ERROR_WAIT: Duration = Duration::from_millis(100);

/// A ShareFetch request whose acknowledgements have already been applied.
struct Fetch {
    session: Arc<ShareSession>,
    acknowledgements: Acknowledgements,
    /// The partitions that are new in the session. Each is in the response.
    added: Vec<PartitionId>,
    /// The partitions to take records from.
    partitions: Vec<PartitionId>,
}

pub(crate) fn handle(context: &RequestContext, mut request: ShareFetchRequest, _: &mut Actions) -> Answer {
    let begun = begin(context, &mut request);
    let owned_context = context.clone();
    context.respond_later(async move {
        let error = match begun {
            Ok(fetch) => return answer(&owned_context, &request, fetch).await,
            Err(error) => error,
        };
        // Clients ask again at once.
        if error.code == ErrorCode::ShareSessionLimitReached {
            tokio::time::sleep(max_wait(&request)).await;
        }
        rejection(error)
    })
}

/// Checks a request, finds its session, and submits its acknowledgements.
fn begin(context: &RequestContext, request: &mut ShareFetchRequest) -> Result<Fetch, QueueError> {
    let server = &context.server;
    let epoch = request.share_session_epoch;
    let image = server.image();
    let rights = context.rights(&image);
    let member = check_member(&rights, request.group_id.as_deref(), request.member_id.as_deref())?;
    let amounts = [request.max_wait_ms, request.min_bytes, request.max_bytes, request.max_records];
    if request.is_renew_ack && amounts != [0; 4] {
        return Err(invalid("with IsRenewAck, MaxWaitMs, MinBytes, MaxBytes and MaxRecords must be 0"));
    }

    let mut named = Vec::new();
    let mut acknowledged = Vec::new();
    for topic in std::mem::take(&mut request.topics) {
        for partition in topic.partitions {
            let batches = partition.acknowledgement_batches.into_iter().map(|batch| AcknowledgedRange {
                first: batch.first_offset,
                last: batch.last_offset,
                types: batch.acknowledge_types,
            });
            let batches: Vec<_> = batches.collect();
            let id = (topic.topic_id, partition.partition_index);
            named.push(id);
            if !batches.is_empty() {
                acknowledged.push((id, batches));
            }
        }
    }

    let session = match epoch {
        0 if !acknowledged.is_empty() => {
            return Err(invalid("a request that opens a share session cannot acknowledge records"));
        }
        0 => server.data().queues().sessions.open(server.data().queues(), member, context.client.connection.number),
        _ => server.data().queues().sessions.resume(member, epoch),
    };
    let session = session.map_err(session_error)?;

    let acknowledgements = Acknowledgements::submit(&rights, &session, acknowledged.into_iter(), request.is_renew_ack);

    let forgotten = request.forgotten_topics_data.iter();
    let forgotten = forgotten.flat_map(|topic| topic.partitions.iter().map(|partition| (topic.topic_id, *partition)));
    let mut added: Vec<PartitionId> = named.into_iter().filter(|partition| !session.has(partition)).collect();
    let mut partitions = session.update(added.iter().copied(), forgotten, |(topic_id, partition)| {
        image.partition(topic_id, partition).is_some()
    });
    added.retain(|partition| partitions.binary_search(partition).is_ok());

    let is_last = epoch == -1;
    if is_last {
        // This releases the session's locks, so the acknowledgements were submitted first.
        server.data().queues().sessions.close(server.data().queues(), &session);
    }
    if is_last || request.is_renew_ack {
        added.clear();
    }
    if is_last || request.max_records <= 0 || request.max_bytes <= 0 {
        partitions.clear();
    }
    Ok(Fetch { session, acknowledgements, added, partitions })
}

async fn answer(context: &RequestContext, request: &ShareFetchRequest, fetch: Fetch) -> ShareFetchResponse {
    let Fetch { session, mut acknowledgements, added, partitions } = fetch;
    let size = |number: i32| usize::try_from(number).unwrap_or(0);
    let mode = if request.share_acquire_mode == RECORD_LIMIT {
        Mode::Records
    } else {
        Mode::Batches(size(request.batch_size))
    };

    let is_ordered = keeps_key_order(context, &session.group);
    let mut min_bytes = size(request.min_bytes);
    if is_ordered {
        // The save frees the next records of these keys, and the response has to wait for it anyway.
        acknowledgements.wait().await;
        // Only new batches end the wait for bytes, so it would miss the records that a save frees.
        min_bytes = 0;
    }

    let taking = Taking {
        context,
        group: &session.group,
        origin: Origin::Members,
        partitions,
        holder: session.holder,
        limits: Limits {
            max_records: size(request.max_records),
            max_bytes: size(request.max_bytes),
            mode,
            lock: LockTime::OfGroup,
            has_others: false,
        },
        min_bytes,
        max_wait: if is_ordered { session.limit_wait(max_wait(request)) } else { max_wait(request) },
        session: Some(&session),
    };
    let Takings { partitions: taken, throttle_time_ms, .. } = match taking.run().await {
        Ok(takings) => takings,
        Err(error) => return rejection(error),
    };
    if is_ordered {
        for locked in taken.iter().filter_map(|(_, result)| result.as_ref().ok()) {
            session.note_ordered_records(locked.count() as u64);
        }
    }

    // librdkafka asks again at once, also after errors that will stay.
    if !taken.is_empty() && taken.iter().all(|(_, result)| is_lasting_error(result)) {
        tokio::time::sleep(max_wait(request).min(LASTING_ERROR_WAIT)).await;
    }

    let mut all: BTreeMap<PartitionId, PartitionData> =
        added.into_iter().map(|partition| (partition, without_records())).collect();
    all.extend(taken.into_iter().map(|(partition, result)| (partition, partition_data(result))));
    for (partition, result) in acknowledgements.results().await {
        let data = all.entry(partition).or_insert_with(without_records);
        (data.acknowledge_error_code, data.acknowledge_error_message) = error_fields(result);
    }

    let acquisition_lock_timeout_ms = lock_ms(context, &session.group);
    let mut response =
        ShareFetchResponse { throttle_time_ms, acquisition_lock_timeout_ms, ..ShareFetchResponse::default() };
    let until = Instant::now() + NEW_LEADER_WAIT;
    for ((topic_id, partition_index), mut data) in all {
        data.partition_index = partition_index;
        let leader = leader_for(context, (topic_id, partition_index), data.error_code, until).await;
        if let Some((leader_id, leader_epoch)) = leader {
            data.current_leader = LeaderIdAndEpoch { leader_id, leader_epoch };
            response.node_endpoints =
                endpoints(context, |node_id, host, port, rack| NodeEndpoint { node_id, host, port, rack });
        }

        match response.responses.last_mut() {
            Some(topic) if topic.topic_id == topic_id => topic.partitions.push(data),
            _ => response.responses.push(ShareFetchableTopicResponse { topic_id, partitions: vec![data] }),
        }
    }
    response
}

fn is_lasting_error(result: &Result<Taken, QueueError>) -> bool {
    result.as_ref().is_err_and(|error| LASTING_ERRORS.contains(&error.code))
}

fn partition_data(result: Result<Taken, QueueError>) -> PartitionData {
    match result {
        Ok(Taken { records, ranges, .. }) => {
            let acquired = ranges.iter().map(|range| AcquiredRecords {
                first_offset: range.first,
                last_offset: range.last,
                delivery_count: i16::try_from(range.attempts.saturating_add(1)).unwrap_or(i16::MAX),
            });
            PartitionData {
                records: Some(Payload::Bytes(records)),
                acquired_records: acquired.collect(),
                ..PartitionData::default()
            }
        }
        // The queue is still loading, and the client asks again.
        Err(error) if error.code == ErrorCode::CoordinatorNotAvailable => without_records(),
        Err(error) => {
            let (error_code, error_message) = error_fields(Err(for_share_consumer(error)));
            PartitionData { error_code, error_message, ..without_records() }
        }
    }
}

fn without_records() -> PartitionData {
    PartitionData { records: Some(Payload::default()), ..PartitionData::default() }
}

fn rejection(error: QueueError) -> ShareFetchResponse {
    let (error_code, error_message) = error_fields(Err(error));
    ShareFetchResponse { error_code, error_message, ..ShareFetchResponse::default() }
}

fn max_wait(request: &ShareFetchRequest) -> Duration {
    Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0))
}
