//! SettleRecords (key 32005), version 0: settles single records by the locks that ReceiveRecords has named, or sends
//! finished ones again, or discards failed ones. Each record has its own result.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use highwater_core::queue::{Claim, LockId, LockTime, MAX_REASON_BYTES, Origin, QueueError, Verdict};
use highwater_protocol::acl::Operation;
use highwater_protocol::ids::{LeaderEpoch, Offset, PartitionId};
use highwater_protocol::message::settle_records_request::RecordToSettle;
use highwater_protocol::message::settle_records_response::SettleResult;
use highwater_protocol::message::{SettleRecordsRequest, SettleRecordsResponse};
use highwater_protocol::queue::AcknowledgeType;
use highwater_services::base::actions::Actions;
use highwater_services::security::EventKind;
use highwater_services::security::access::Resource;

use super::receive::lock_time;
use super::{check_group, error_fields, invalid, open};
use crate::api::limits::{SETTLE_DELAY_MS, SETTLE_RECORDS};
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};

/// The acknowledgements of one partition's records in a request.
#[derive(Default)]
struct PartitionClaims {
    /// The position of each claim in the request.
    positions: Vec<usize>,
    claims: Vec<(Offset, Claim)>,
}

pub(crate) fn handle(context: &RequestContext, request: SettleRecordsRequest, _: &mut Actions) -> Answer {
    let owned_context = context.clone();
    context.respond_later(async move {
        let mut response = SettleRecordsResponse::default();
        match settle(&owned_context, &request).await {
            Ok(results) => {
                for result in results {
                    let (error_code, error_message) = error_fields(result);
                    response.results.push(SettleResult { error_code, error_message });
                }
            }
            Err(error) => (response.error_code, response.error_message) = error_fields(Err(error)),
        }
        response
    })
}

async fn settle(
    context: &RequestContext,
    request: &SettleRecordsRequest,
) -> Result<Vec<Result<(), QueueError>>, QueueError> {
    let image = context.server.image();
    let group = request.group_id.as_str();
    let rights = context.rights(&image);
    check_group(&rights, Some(group))?;
    if request.records.len() > SETTLE_RECORDS {
        return Err(invalid(format!(
            "a request settles at most {SETTLE_RECORDS} records, not {}",
            request.records.len()
        )));
    }
    let origin = origin(&rights, request)?;

    let mut results = vec![Ok(()); request.records.len()];
    let mut by_partition: BTreeMap<PartitionId, PartitionClaims> = BTreeMap::new();
    for (position, record) in request.records.iter().enumerate() {
        match claim(record) {
            Ok(claim) => {
                let partition = by_partition.entry((record.topic_id, record.partition)).or_default();
                partition.positions.push(position);
                partition.claims.push((Offset(record.offset), claim));
            }
            Err(error) => results[position] = Err(error),
        }
    }

    let mut settling = Vec::new();
    for (partition, PartitionClaims { positions, claims }) in by_partition {
        let queue = open(&rights, group, partition, origin);
        settling.push(async move {
            let settled = match queue {
                Ok(queue) => queue.settle_each(claims).await,
                Err(error) => Err(error),
            };
            // An error of the queue is the result of each of its records.
            let settled = settled.unwrap_or_else(|error| vec![Err(error); positions.len()]);
            settled.into_iter().zip(positions)
        });
    }
    for (result, position) in join_all(settling).await.into_iter().flatten() {
        results[position] = result;
    }

    let succeeded = |kind: AcknowledgeType| {
        let settled = request.records.iter().zip(&results);
        settled.filter(|(record, result)| record.outcome == kind.number() && result.is_ok()).count()
    };
    let resent = succeeded(AcknowledgeType::Resend);
    if resent > 0 {
        audit(context, group, format!("resend {resent} records"));
    }
    let discarded = succeeded(AcknowledgeType::Discard);
    if discarded > 0 {
        audit(context, group, format!("discard {discarded} ranges of failed records"));
    }
    Ok(results)
}

fn audit(context: &RequestContext, group: &str, detail: String) {
    let event = context.requester().event(EventKind::Change).with("resource", format!("group:{group}"));
    context.server.security().audit().record(event.with("detail", detail).with_outcome(None::<&str>));
}

/// Returns whether the client acts as a group member or for a subscription. Only a user who may change a subscription
/// may resend or discard its records.
fn origin(rights: &Rights<'_>, request: &SettleRecordsRequest) -> Result<Origin, QueueError> {
    let group = request.group_id.as_str();
    if rights.image.subscription(group).is_none() || !request.records.iter().all(needs_no_lock) {
        // Unlike a receive, this creates no group.
        return Ok(Origin::Members);
    }
    if let Err(code) = rights.require(Operation::AlterConfigs, Resource::Group(group)) {
        return Err(QueueError::new(code, "the client may not change the subscription"));
    }
    Ok(Origin::Subscription)
}

fn needs_no_lock(record: &RecordToSettle) -> bool {
    matches!(AcknowledgeType::from_number(record.outcome), Some(AcknowledgeType::Resend | AcknowledgeType::Discard))
}

fn claim(record: &RecordToSettle) -> Result<Claim, QueueError> {
    let RecordToSettle { duration_ms, reason, .. } = record;
    if reason.len() > MAX_REASON_BYTES {
        return Err(invalid(format!("a reason has at most {MAX_REASON_BYTES} bytes, not {}", reason.len())));
    }
    let explained = |what: &str| if reason.is_empty() { what.to_owned() } else { format!("{what}: {reason}") };
    let verdict = match AcknowledgeType::from_number(record.outcome) {
        Some(AcknowledgeType::Resend) => {
            let epoch = record.lock.as_ref().try_into().ok().map(i32::from_be_bytes);
            return Ok(Claim::Resend(epoch.map(LeaderEpoch)));
        }
        Some(AcknowledgeType::Discard) => {
            let RecordToSettle { offset, last_offset, .. } = record;
            if !(0..=*last_offset).contains(offset) {
                return Err(invalid(format!("offsets {offset} to {last_offset} are not in ascending order")));
            }
            return Ok(Claim::Discard(Offset(*last_offset)));
        }
        Some(AcknowledgeType::Accept) => Verdict::Done,
        Some(AcknowledgeType::GiveBack) => Verdict::Return,
        Some(AcknowledgeType::Release) => {
            let delay_ms = u64::try_from(*duration_ms).ok();
            if *duration_ms < -1 || delay_ms.is_some_and(|ms| ms > SETTLE_DELAY_MS) {
                return Err(invalid(format!("a delay lasts 0 to {SETTLE_DELAY_MS} ms, not {duration_ms}")));
            }
            Verdict::Release { delay_ms, reason: explained("released") }
        }
        Some(AcknowledgeType::Reject) => Verdict::Reject(explained("rejected")),
        Some(AcknowledgeType::Renew) if *duration_ms == -1 => Verdict::Renew(LockTime::OfGroup),
        Some(AcknowledgeType::Renew) => Verdict::Renew(lock_time(*duration_ms)?),
        Some(AcknowledgeType::Gap) | None => return Err(invalid(format!("unknown outcome {}", record.outcome))),
    };
    let lock =
        LockId::from_bytes(&record.lock).ok_or_else(|| invalid("this is not a lock that a node has handed out"))?;
    Ok(Claim::Locked(lock, verdict))
}
