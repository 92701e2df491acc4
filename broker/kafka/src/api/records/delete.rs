//! DeleteRecords (key 21): moves the log start of partitions. Their leaders decide.

use highwater_core::data;
use highwater_core::rejection::Rejection;
use highwater_node::{ReplicaError, Reply as Pending, narrow_reply};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Offset;
use highwater_protocol::message::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use highwater_protocol::message::{DeleteRecordsRequest, DeleteRecordsResponse};
use highwater_services::base::actions::Actions;
use highwater_services::base::by_topic::by_topic;
use uuid::Uuid;

use super::commit_deadline::CommitDeadline;
use crate::api::request::changes::{Change, ChangeRequest, change, codes, topic_resource};
use crate::api::request::errors::{not_serving_code, replica_error_code};
use crate::api::request::rights::Rights;
use crate::api::request::timeouts::request_timeout;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, request: DeleteRecordsRequest, actions: &mut Actions) -> Answer {
    let deadline = CommitDeadline::after(request_timeout(request.timeout_ms));
    let image = context.server.image();
    let rights = context.rights(&image);
    let named = request.topics.into_iter().flat_map(|topic| {
        let name = topic.name;
        topic
            .partitions
            .into_iter()
            .map(move |partition| (name.clone(), Uuid::nil(), partition.partition_index, partition.offset))
    });
    let mut topics = Vec::new();
    for (name, _, offsets) in by_topic(named) {
        let mut partitions = Vec::new();
        for (index, offset) in offsets {
            let waiting = submit(&rights, &name, index, Offset(offset), actions);
            partitions.push((index, waiting));
        }
        topics.push((name, partitions));
    }
    let owned_context = context.clone();
    context.respond_later(async move {
        let mut results = Vec::new();
        for (name, waiting) in topics {
            let mut partitions = Vec::new();
            for (partition_index, waiting) in waiting {
                let moved = match waiting {
                    Err(code) => Err(code),
                    Ok(reply) => {
                        match deadline.wait(&owned_context, (&name, Uuid::nil(), partition_index), reply).await {
                            None => Err(ErrorCode::RequestTimedOut),
                            Some(reply) => new_log_start(reply),
                        }
                    }
                };
                partitions.push(DeleteRecordsPartitionResult {
                    partition_index,
                    low_watermark: moved.as_ref().map_or(-1, |offset| offset.0),
                    error_code: moved.err().unwrap_or(ErrorCode::None).number(),
                });
            }
            results.push(DeleteRecordsTopicResult { name, partitions });
        }
        owned_context.server.cluster().notifiers().retention.notify();
        DeleteRecordsResponse { topics: results, ..DeleteRecordsResponse::default() }
    })
}

/// Asks the replica of a partition to delete its records before an offset.
fn submit(
    rights: &Rights<'_>,
    topic: &str,
    partition: i32,
    before: Offset,
    actions: &mut Actions,
) -> Result<Pending<data::Reply>, ErrorCode> {
    let replica = rights.replica(Operation::Delete, topic, Uuid::nil(), partition)?;
    let serving = replica.serving().ok_or_else(|| not_serving_code(replica.as_ref()))?;
    if !replica.config().deletes() {
        return Err(ErrorCode::PolicyViolation);
    }

    // Acknowledged records are committed before this request is.
    let high_watermark = serving.view.high_watermark.max(replica.acknowledged_end());
    let request = data::Request::DeleteRecords { before, high_watermark };
    Ok(replica.submit(request, rights.context.server.clock(), actions))
}

fn new_log_start(reply: Result<data::Reply, ReplicaError>) -> Result<Offset, ErrorCode> {
    match reply.and_then(narrow_reply::<_, Result<Offset, Rejection>>) {
        Ok(moved) => moved.map_err(|rejection| rejection.code),
        Err(error) => Err(replica_error_code(&error)),
    }
}

impl ChangeRequest for DeleteRecordsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        let codes = codes(response, |all| {
            all.topics.iter().flat_map(|topic| {
                topic
                    .partitions
                    .iter()
                    .map(|partition| ((&topic.name, partition.partition_index), partition.error_code))
            })
        });
        let partitions =
            self.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (&topic.name, partition)));
        partitions.map(move |(name, partition)| {
            let detail =
                format!("delete records of partition {} before {}", partition.partition_index, partition.offset);
            change(topic_resource(name), detail, codes.get(&(name, partition.partition_index)).copied())
        })
    }
}
