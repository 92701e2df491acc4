//! OffsetForLeaderEpoch (key 23), versions 0 to 4: returns where a leader epoch ended, so that a reader notices
//! truncation (KIP-320).

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::LeaderEpoch;
use highwater_protocol::message::offset_for_leader_epoch_request::OffsetForLeaderPartition;
use highwater_protocol::message::offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
use highwater_protocol::message::{OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse};
use highwater_services::base::actions::Actions;
use uuid::Uuid;

use crate::api::request::errors::not_serving_code;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, request: OffsetForLeaderEpochRequest, _: &mut Actions) -> Answer {
    let owned_context = context.clone();
    let image = context.server.image();
    let rights = context.rights(&image);
    // The end of a past epoch no longer changes, because later entries are committed, so it needs no confirmation.
    // librdkafka needs this answer fast: if it fetches more records in the meantime, it compares the end with its new
    // position, and drops records that the application has not read yet.
    let mut growing = Vec::new();
    for topic in &request.topics {
        for wanted in &topic.partitions {
            if let Ok(partition) = rights.partition(Operation::Describe, &topic.topic, Uuid::nil(), wanted.partition)
                && partition.serving().is_none_or(|serving| wanted.leader_epoch >= serving.epoch.0)
            {
                growing.push(partition);
            }
        }
    }

    context.respond_later(async move {
        // With too low an end, a consumer would believe that records it has read were truncated.
        owned_context.server.data().reads().confirm_leadership(&growing).await;
        let topics = request.topics.iter().map(|topic| OffsetForLeaderTopicResult {
            topic: topic.topic.clone(),
            partitions: topic
                .partitions
                .iter()
                .map(|partition| answer(&owned_context, &topic.topic, partition))
                .collect(),
        });
        OffsetForLeaderEpochResponse { topics: topics.collect(), ..OffsetForLeaderEpochResponse::default() }
    })
}

fn answer(context: &RequestContext, topic: &str, wanted: &OffsetForLeaderPartition) -> EpochEndOffset {
    let mut answer = EpochEndOffset { partition: wanted.partition, ..EpochEndOffset::default() };
    match end(context, topic, wanted) {
        Ok(Some((epoch, offset))) => {
            answer.leader_epoch = epoch;
            answer.end_offset = offset;
        }
        Ok(None) => {}
        Err(code) => answer.error_code = code.number(),
    }
    answer
}

fn end(
    context: &RequestContext,
    topic: &str,
    wanted: &OffsetForLeaderPartition,
) -> Result<Option<(i32, i64)>, ErrorCode> {
    let image = context.server.image();
    let partition = context.rights(&image).partition(Operation::Describe, topic, Uuid::nil(), wanted.partition)?;
    let serving = partition.serving().ok_or_else(|| not_serving_code(partition.as_ref()))?;
    if wanted.current_leader_epoch != -1 && wanted.current_leader_epoch < serving.epoch.0 {
        return Err(ErrorCode::FencedLeaderEpoch);
    }
    if wanted.current_leader_epoch > serving.epoch.0 {
        return Err(ErrorCode::UnknownLeaderEpoch);
    }
    if wanted.leader_epoch > serving.epoch.0 {
        return Ok(None);
    }
    let end = serving.view.high_watermark;
    let found = partition.epoch_end(LeaderEpoch(wanted.leader_epoch), end);
    Ok(match found {
        Some((epoch, offset)) => Some((epoch.0, offset.0.min(end.0))),
        None if wanted.leader_epoch == -1 => None,
        // The epoch is older than the log, so it ended at the log start or before.
        None => Some((wanted.leader_epoch, serving.view.log_start.0)),
    })
}
