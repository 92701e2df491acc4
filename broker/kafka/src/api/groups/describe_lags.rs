//! DescribeLags (key 32003, only Highwater has it), version 0: the lag of offsets in partitions that the node leads, as metrics and
//! the console show it. The response has one lag for each offset, in the same order.
//!
//! A request that names a share group goes to its coordinator instead, and asks for its delayed records, who has
//! created it, and perhaps the depths of its queues.

use std::sync::Arc;

use highwater_core::group::{ReportedQueue, requests};
use highwater_core::queue::Origin;
use highwater_features::server::Server;
use highwater_node::Node;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_lags_request::LagOffset;
use highwater_protocol::message::describe_lags_response::{DelayedRecords, DescribedLag, QueueDepth};
use highwater_protocol::message::{DescribeLagsRequest, DescribeLagsResponse};
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;
use tokio::task::spawn_blocking;
use uuid::Uuid;

use super::coordinator_reply;
use super::lag::{Lags, queue_positions};
use super::share::{message_of, submit_share};
use crate::api::limits::LAG_OFFSETS;
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};

/// An offset in a partition that this node leads.
struct LocalOffset {
    topic_id: Uuid,
    partition: i32,
    offset: i64,
}

pub(crate) fn describe(context: &RequestContext, request: DescribeLagsRequest, actions: &mut Actions) -> Answer {
    if !request.share_group.is_empty() {
        return describe_delayed(context, &request, actions);
    }

    let image = context.server.image();
    let rights = context.rights(&image);
    let count = request.offsets.len();
    if count > LAG_OFFSETS {
        return context.respond(&DescribeLagsResponse {
            error_code: ErrorCode::InvalidRequest.number(),
            error_message: Some(format!(
                "the request has {count} offsets, and the limit is {LAG_OFFSETS}: send several"
            )),
            ..DescribeLagsResponse::default()
        });
    }

    let offsets: Vec<_> = request.offsets.iter().map(|requested| look_up(&rights, requested)).collect();
    let node = Arc::clone(context.server.node());
    context.respond_later(async move {
        // Batch headers may have to be read from the disk.
        let measuring = spawn_blocking(move || offsets.into_iter().map(|offset| measure(&node, offset)).collect());
        let lags = measuring.await.expect("measuring lag must not panic");
        DescribeLagsResponse { lags, error_message: None, ..DescribeLagsResponse::default() }
    })
}

fn look_up(rights: &Rights<'_>, requested: &LagOffset) -> Result<LocalOffset, ErrorCode> {
    rights.require(Operation::Describe, Resource::Topic(&requested.topic))?;
    let partition = rights.partition(Operation::Describe, &requested.topic, Uuid::nil(), requested.partition)?;
    partition.serving().ok_or(ErrorCode::NotLeaderOrFollower)?;
    Ok(LocalOffset { topic_id: partition.key().topic_id, partition: requested.partition, offset: requested.offset })
}

fn measure(node: &Node, offset: Result<LocalOffset, ErrorCode>) -> DescribedLag {
    let lag = offset.and_then(|LocalOffset { topic_id, partition, offset }| {
        node.lag(topic_id, partition, offset).ok_or(ErrorCode::NotLeaderOrFollower)
    });
    match lag {
        Ok(lag) => DescribedLag { error_code: 0, records: lag.records },
        Err(code) => DescribedLag { error_code: code.number(), records: -1 },
    }
}

/// Answers with the partitions that have delayed records, of the topics that the client may see.
fn describe_delayed(context: &RequestContext, request: &DescribeLagsRequest, actions: &mut Actions) -> Answer {
    let group = &request.share_group;
    let wants_depths = request.wants_depths;
    let waiting =
        submit_share(context, Operation::Describe, group, requests::DescribeQueues(group.to_owned()), actions);
    let owned_context = context.clone();
    context.respond_later(async move {
        let mut response = DescribeLagsResponse { error_message: None, ..DescribeLagsResponse::default() };
        match coordinator_reply(waiting).await {
            Ok(mut queues) => {
                response.is_http_queue = queues.iter().any(|queue| queue.origin.is_own_tool());
                response.has_safe_defaults = queues.iter().any(|queue| queue.origin == Origin::Tools);
                retain_visible(&owned_context, &mut queues);
                if wants_depths {
                    response.depths = depths(&owned_context.server, queues.clone()).await;
                }
                for ReportedQueue { topic, partition, delayed, first_unfinished, .. } in queues {
                    if delayed > 0 {
                        response.delayed.push(DelayedRecords {
                            topic,
                            partition,
                            records: delayed,
                            first_offset: first_unfinished,
                        });
                    }
                }
            }
            Err(code) => {
                response.error_code = code.number();
                response.error_message = message_of(code);
            }
        }
        response
    })
}

fn retain_visible(context: &RequestContext, queues: &mut Vec<ReportedQueue>) {
    let image = context.server.image();
    let rights = context.rights(&image);
    queues.retain(|queue| rights.may(Operation::Describe, Resource::Topic(&queue.topic)));
}

/// Returns the depth of each queue: its lag plus the records that are backing off after a failed attempt. The depth is
/// -1 if the partition's leader does not report the lag.
async fn depths(server: &Arc<Server>, queues: Vec<ReportedQueue>) -> Vec<QueueDepth> {
    let positions = queues.iter().flat_map(queue_positions).collect();
    let lags = Lags::fetch(server, positions).await;
    let server = Arc::clone(server);
    // Batch headers may have to be read from the disk.
    let measuring = spawn_blocking(move || {
        let image = server.image();
        let mut depths = Vec::new();
        for queue in queues {
            let records = match lags.of_queue(&server, &image, &queue) {
                Some(lag) => lag.records.saturating_add(queue.backing_off),
                None if queue.start < 0 => 0,
                None => -1,
            };
            depths.push(QueueDepth { topic: queue.topic, partition: queue.partition, records });
        }
        depths
    });
    measuring.await.expect("measuring lag must not panic")
}
