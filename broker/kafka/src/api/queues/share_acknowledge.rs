//! ShareAcknowledge (key 79), versions 1 and 2: settles the records that a share session has locked. Version 2 added the
//! renewal of locks (KIP-1222).

use highwater_core::queue::QueueError;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::share_acknowledge_response::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareAcknowledgeTopicResponse,
};
use highwater_protocol::message::{ShareAcknowledgeRequest, ShareAcknowledgeResponse};
use highwater_services::base::actions::Actions;
use tokio::time::Instant;

use super::acknowledgements::{AcknowledgedRange, Acknowledgements, check_member, leader_for, session_error};
use super::{error_fields, lock_ms};
use crate::api::leaders::changing::endpoints;
use crate::api::limits::NEW_LEADER_WAIT;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, request: ShareAcknowledgeRequest, _: &mut Actions) -> Answer {
    match submit(context, request) {
        Ok((acknowledgements, lock_ms)) => context.respond_later(answer(context.clone(), acknowledgements, lock_ms)),
        Err(error) => {
            let (error_code, error_message) = error_fields(Err(error));
            context.respond(&ShareAcknowledgeResponse {
                error_code,
                error_message,
                ..ShareAcknowledgeResponse::default()
            })
        }
    }
}

fn submit(context: &RequestContext, request: ShareAcknowledgeRequest) -> Result<(Acknowledgements, i32), QueueError> {
    let server = &context.server;
    let epoch = request.share_session_epoch;
    let image = server.image();
    let rights = context.rights(&image);
    let member = check_member(&rights, request.group_id.as_deref(), request.member_id.as_deref())?;
    if epoch == 0 {
        return Err(session_error(ErrorCode::InvalidShareSessionEpoch));
    }
    let session = server.data().queues().sessions.resume(member, epoch).map_err(session_error)?;

    let named = request.topics.into_iter().flat_map(|topic| {
        topic.partitions.into_iter().map(move |partition| {
            let batches = partition.acknowledgement_batches.into_iter().map(|batch| AcknowledgedRange {
                first: batch.first_offset,
                last: batch.last_offset,
                types: batch.acknowledge_types,
            });
            ((topic.topic_id, partition.partition_index), batches.collect())
        })
    });
    let acknowledgements = Acknowledgements::submit(&rights, &session, named, request.is_renew_ack);
    if epoch == -1 {
        server.data().queues().sessions.close(server.data().queues(), &session);
    }
    Ok((acknowledgements, lock_ms(context, &session.group)))
}

async fn answer(context: RequestContext, acknowledgements: Acknowledgements, lock_ms: i32) -> ShareAcknowledgeResponse {
    let mut response =
        ShareAcknowledgeResponse { acquisition_lock_timeout_ms: lock_ms, ..ShareAcknowledgeResponse::default() };
    let results = acknowledgements.results().await;
    let until = Instant::now() + NEW_LEADER_WAIT;
    for ((topic_id, partition_index), result) in results {
        let (error_code, error_message) = error_fields(result);
        let mut data = PartitionData { partition_index, error_code, error_message, ..PartitionData::default() };
        if let Some((leader_id, leader_epoch)) =
            leader_for(&context, (topic_id, partition_index), error_code, until).await
        {
            data.current_leader = LeaderIdAndEpoch { leader_id, leader_epoch };
            response.node_endpoints =
                endpoints(&context, |node_id, host, port, rack| NodeEndpoint { node_id, host, port, rack });
        }
        match response.responses.last_mut().filter(|topic| topic.topic_id == topic_id) {
            Some(topic) => topic.partitions.push(data),
            None => response.responses.push(ShareAcknowledgeTopicResponse { topic_id, partitions: vec![data] }),
        }
    }
    response
}
