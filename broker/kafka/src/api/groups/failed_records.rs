//! DescribeFailedRecords (key 32021, only Highwater has it), version 0: the records that the queues of a share group
//! have given up without a dead-letter topic. The oldest ranges of a queue are merged as far as `max_bytes` requires.
//!
//! Without a group id, it is about all groups that this node coordinates, and has one range for each queue.

use highwater_core::group::{ReportedFailures, requests};
use highwater_core::queue::FailedRange;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_failed_records_response::DescribedFailedRange;
use highwater_protocol::message::{DescribeFailedRecordsRequest, DescribeFailedRecordsResponse};
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;

use super::share::{message_of, submit_share};
use super::{PendingReply, coordinator_reply, submit_to};
use crate::api::limits::FAILED_RANGES_BYTES;
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn describe(context: &RequestContext, request: DescribeFailedRecordsRequest, _: &mut Actions) -> Answer {
    let owned_context = context.clone();
    context.respond_listing(async move {
        let mut response = DescribeFailedRecordsResponse::default();
        let mut reports = Vec::new();
        for waiting in submit(&owned_context, &request) {
            match coordinator_reply(waiting).await {
                Ok(more) => reports.extend(more),
                // Another node reports these groups.
                Err(ErrorCode::NotCoordinator) if request.group_id.is_empty() => {}
                Err(code) => {
                    response.error_code = code.number();
                    response.error_message = message_of(code);
                }
            }
        }

        let image = owned_context.server.image();
        let rights = owned_context.rights(&image);
        response.ranges = reports.iter().flat_map(|report| visible_ranges(&rights, report)).collect();
        response
    })
}

fn submit(
    context: &RequestContext,
    request: &DescribeFailedRecordsRequest,
) -> Vec<PendingReply<Vec<ReportedFailures>>> {
    let mut actions = Actions::default();
    let mut waiting = Vec::new();
    if request.group_id.is_empty() {
        for coordinator in context.server.node().groups() {
            waiting.push(submit_to(context, &coordinator, requests::SummarizeFailures, &mut actions));
        }
    } else {
        let max_bytes = usize::try_from(request.max_bytes).unwrap_or(0).min(FAILED_RANGES_BYTES);
        let describe = requests::DescribeFailures { group: request.group_id.clone(), max_bytes };
        waiting.push(submit_share(context, Operation::Describe, &request.group_id, describe, &mut actions));
    }
    actions.run(context.server.cluster().notifiers());
    waiting
}

/// Returns the failed record ranges of a queue, or none if the client may not describe its group and its topic. The
/// reasons are included only if the client may read the topic.
fn visible_ranges(rights: &Rights<'_>, report: &ReportedFailures) -> Vec<DescribedFailedRange> {
    let topic = || Resource::Topic(&report.topic);
    if !rights.may(Operation::Describe, Resource::Group(&report.group)) || !rights.may(Operation::Describe, topic()) {
        return Vec::new();
    }
    // A worker's reason may quote the record.
    let sees_reasons = rights.may(Operation::Read, topic());

    let describe = |range: &FailedRange, is_blocking| DescribedFailedRange {
        group_id: report.group.clone(),
        topic: report.topic.clone(),
        topic_id: report.partition.0,
        partition: report.partition.1,
        leader_epoch: report.leader_epoch,
        first_offset: range.first,
        last_offset: range.last,
        attempts: range.attempts,
        failed_at: range.failed_at,
        reason: if sees_reasons { range.reason.clone() } else { String::new() },
        merged_records: range.merged_records,
        is_blocking,
    };
    let kept = report.ranges.iter().map(|range| describe(range, false));
    kept.chain(report.blocking.iter().map(|range| describe(range, true))).collect()
}
