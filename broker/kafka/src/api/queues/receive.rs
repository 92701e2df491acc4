//! ReceiveRecords (key 32004), version 0: locks and returns records for a worker without a session, and creates its group.
//! With MaxRecords 0, it only waits until there are records.

use std::time::Duration;

use highwater_core::internal_topics::OFFSETS_TOPIC;
use highwater_core::queue::{Limits, LockTime, Mode, Origin, QueueError};
use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::receive_records_response::{LockedRange, ReceivedPartition};
use highwater_protocol::message::{ReceiveRecordsRequest, ReceiveRecordsResponse};
use highwater_services::base::actions::Actions;
use highwater_services::queue::Taken;

use super::taking::Taking;
use super::{check_group, error_fields, invalid, lock_ms};
use crate::api::groups::coordinator::create_topic;
use crate::api::limits::{QUEUE_LOCK_MS, RECEIVE_WAIT_MS};
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, request: ReceiveRecordsRequest, _: &mut Actions) -> Answer {
    let owned_context = context.clone();
    context.respond_later(async move {
        receive(&owned_context, &request).await.unwrap_or_else(|error| {
            let (error_code, error_message) = error_fields(Err(error));
            ReceiveRecordsResponse { error_code, error_message, ..ReceiveRecordsResponse::default() }
        })
    })
}

/// Validates the record lock duration that a request asks for.
pub(super) fn lock_time(ms: i64) -> Result<LockTime, QueueError> {
    let allowed = QUEUE_LOCK_MS;
    match u64::try_from(ms) {
        Ok(ms) if allowed.contains(&ms) => Ok(LockTime::Millis(ms)),
        _ => Err(invalid(format!("a lock lasts {} to {} ms, not {ms}", allowed.start(), allowed.end()))),
    }
}

async fn receive(
    context: &RequestContext,
    request: &ReceiveRecordsRequest,
) -> Result<ReceiveRecordsResponse, QueueError> {
    let server = &context.server;
    let group = request.group_id.as_str();
    let image = server.image();
    check_group(&context.rights(&image), Some(group))?;

    let lock = if request.lock_ms == 0 { LockTime::OfGroup } else { lock_time(request.lock_ms.into())? };
    let wait_ms = match u64::try_from(request.max_wait_ms) {
        Ok(wait_ms) if wait_ms <= RECEIVE_WAIT_MS => wait_ms,
        _ => return Err(invalid(format!("a wait lasts 0 to {RECEIVE_WAIT_MS} ms, not {}", request.max_wait_ms))),
    };
    let size = |number: i32| usize::try_from(number).map_err(|_| invalid(format!("a limit cannot be {number}")));
    let limits = Limits {
        max_records: size(request.max_records)?,
        max_bytes: size(request.max_bytes)?,
        mode: Mode::Records,
        lock,
        has_others: request.has_others,
    };

    if image.topic(OFFSETS_TOPIC).is_none() {
        create_topic(server, OFFSETS_TOPIC).await;
    }

    let mut partitions: Vec<PartitionId> = Vec::new();
    for topic in &request.topics {
        for partition in &topic.partitions {
            partitions.push((topic.topic_id, *partition));
        }
    }
    partitions.sort_unstable();
    partitions.dedup();

    let taking = Taking {
        context,
        group,
        origin: Origin::of_receive(&image),
        partitions,
        holder: server.data().queues().new_holder(),
        limits,
        min_bytes: 0,
        max_wait: Duration::from_millis(wait_ms),
        session: None,
    };
    let takings = taking.run().await?;
    Ok(ReceiveRecordsResponse {
        throttle_time_ms: takings.throttle_time_ms,
        lock_ms: if request.lock_ms == 0 { lock_ms(context, group) } else { request.lock_ms },
        has_records: takings.has_records,
        is_isolated: takings.is_isolated,
        partitions: takings.partitions.into_iter().map(received).collect(),
        ..ReceiveRecordsResponse::default()
    })
}

fn received(((topic_id, partition), result): (PartitionId, Result<Taken, QueueError>)) -> ReceivedPartition {
    let mut received = ReceivedPartition { topic_id, partition, ..ReceivedPartition::default() };
    match result {
        Ok(Taken { records, ranges, lock, .. }) => {
            let locked = ranges.iter().map(|range| LockedRange {
                first_offset: range.first,
                last_offset: range.last,
                attempt: i32::try_from(range.attempts.saturating_add(1)).unwrap_or(i32::MAX),
            });
            received.lock = lock.to_bytes().into();
            received.records = records;
            received.locked = locked.collect();
        }
        Err(error) => (received.error_code, received.error_message) = error_fields(Err(error)),
    }
    received
}
