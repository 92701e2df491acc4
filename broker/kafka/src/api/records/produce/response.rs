//! Waits for the replies of the replicas, and builds the response to a Produce.

use std::time::Duration;

use bytes::BytesMut;
use highwater_core::data::{self, Appended, BatchRejection};
use highwater_node::{DiskReservation, Leader, ReplicaError, Reply, narrow_reply};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::produce_response::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, TopicProduceResponse,
};
use highwater_protocol::message::{ProduceResponse, ResponseError};
use highwater_services::base::by_topic::ByTopic;
use highwater_services::base::traffic::{Direction, Volume};
use tokio::time::Instant;
use uuid::Uuid;

use super::error::ProduceError;
use crate::api::leaders::changing::{endpoints, new_leader};
use crate::api::limits::NEW_LEADER_WAIT;
use crate::api::records::commit_deadline::CommitDeadline;
use crate::api::request::RequestContext;
use crate::api::request::errors::replica_error_code;

/// First version whose response names the current leader of a partition that is led elsewhere (KIP-951).
const NAMES_LEADERS: i16 = 10;
/// First version whose clients know TRANSACTION_ABORTABLE.
const KNOWS_ABORTABLE: i16 = 11;

/// The partitions of a request, by topic. Their records have been taken out.
pub(super) type Partitions = ByTopic<Option<BytesMut>>;

/// A batch that was submitted to its replica. The replica's reply may still be waiting for the commit.
pub(super) struct Submitted {
    pub(super) reply: Reply<data::Reply>,
    /// The traffic to count if the batch is written.
    pub(super) volume: Volume,
    /// The batch's disk space within the limits of its prefixes, which is released after the reply.
    pub(super) _reservations: Vec<DiskReservation>,
}

/// Returns the response to a request. `batches` has one item for each of the `partitions`, in their order.
pub(super) async fn answer(
    context: RequestContext,
    partitions: Partitions,
    batches: Vec<Result<Submitted, ProduceError>>,
    timeout: Duration,
    throttle_time_ms: i32,
) -> ProduceResponse {
    let deadline = CommitDeadline::after(timeout);
    let mut batches = batches.into_iter();
    let mut responses = Vec::new();
    // Set at the first partition that is led elsewhere. All of them share one wait for new leaders.
    let mut leader_deadline = None;
    for (name, topic_id, indexes) in partitions {
        let mut partition_responses = Vec::new();
        for ((index, _), batch) in indexes.into_iter().zip(&mut batches) {
            let written = match batch {
                Err(error) => Err(error),
                Ok(Submitted { reply, volume, _reservations }) => {
                    match deadline.wait(&context, (&name, topic_id, index), reply).await {
                        None => Err(not_yet_durable()),
                        Some(reply) => outcome(&context, reply, volume, || log_start(&context, &name, topic_id, index)),
                    }
                }
            };
            let mut response = partition_response(index, written);

            if response.error_code == ErrorCode::TransactionAbortable.number() && context.version < KNOWS_ABORTABLE {
                response.error_code = ErrorCode::InvalidTxnState.number();
            }
            if response.error_code == ErrorCode::NotLeaderOrFollower.number() {
                let until = *leader_deadline.get_or_insert_with(|| Instant::now() + NEW_LEADER_WAIT);
                // Boxed, because this is rare and would make each response larger.
                let successor = Box::pin(new_leader(&context.server, &name, topic_id, index, until)).await;
                if let Some(Leader { node_id: leader_id, epoch }) = successor
                    && context.version >= NAMES_LEADERS
                {
                    response.current_leader = LeaderIdAndEpoch { leader_id, leader_epoch: epoch.0 };
                }
            }
            partition_responses.push(response);
        }
        responses.push(TopicProduceResponse { name, topic_id, partition_responses });
    }

    let node_endpoints = if leader_deadline.is_some() && context.version >= NAMES_LEADERS {
        endpoints(&context, |node_id, host, port, rack| NodeEndpoint { node_id, host, port, rack })
    } else {
        Vec::new()
    };
    ProduceResponse { responses, throttle_time_ms, node_endpoints }
}

/// Waits for the batches of a produce request with `acks=0`, and returns the first error code, if any.
pub(super) async fn first_error(
    context: RequestContext,
    partitions: Partitions,
    batches: Vec<Result<Submitted, ProduceError>>,
) -> Option<ErrorCode> {
    let mut batches = batches.into_iter();
    for (name, topic_id, indexes) in partitions {
        for ((index, _), batch) in indexes.into_iter().zip(&mut batches) {
            let written = match batch {
                Err(error) => Err(error),
                Ok(Submitted { reply, volume, _reservations }) => {
                    let reply = reply.await;
                    outcome(&context, reply, volume, || -1)
                }
            };
            if let Err(error) = written {
                let code = error.code.number();
                context.count_errors(&[ResponseError { code, topic: &name, topic_id, partition: Some(index) }]);
                return Some(error.code);
            }
        }
    }
    None
}

/// Interprets a replica's reply to a batch, and counts a written batch as traffic of its topic.
fn outcome(
    context: &RequestContext,
    reply: Result<data::Reply, ReplicaError>,
    volume: Volume,
    log_start: impl Fn() -> i64,
) -> Result<Appended, ProduceError> {
    match reply.and_then(narrow_reply::<_, Result<Appended, BatchRejection>>) {
        Ok(Ok(appended)) => {
            context.count_traffic(Direction::In, volume);
            Ok(appended)
        }
        Ok(Err(rejection)) => Err(ProduceError::from_machine(rejection, log_start)),
        Err(error) => Err(ProduceError::plain(replica_error_code(&error), error.to_string())),
    }
}

fn partition_response(index: i32, written: Result<Appended, ProduceError>) -> PartitionProduceResponse {
    match written {
        Ok(Appended { base_offset, log_append_time, log_start }) => PartitionProduceResponse {
            index,
            base_offset: base_offset.0,
            log_append_time_ms: log_append_time.0,
            log_start_offset: log_start.0,
            ..PartitionProduceResponse::default()
        },
        Err(error) => error.into_response(index),
    }
}

fn not_yet_durable() -> ProduceError {
    let message = "the records are written, but not yet durable on enough replicas".to_owned();
    ProduceError::plain(ErrorCode::RequestTimedOut, message)
}

/// Returns the log start of a partition, or -1.
fn log_start(context: &RequestContext, name: &str, id: Uuid, partition: i32) -> i64 {
    let image = context.server.image();
    let replica = context.rights(&image).replica(Operation::Write, name, id, partition).ok();
    replica.and_then(|replica| replica.serving()).map_or(-1, |serving| serving.view.log_start.0)
}
