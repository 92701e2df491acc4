//! Moving partitions to other brokers: AlterPartitionReassignments (key 45) starts or cancels a move,
//! ListPartitionReassignments (46) lists moves in progress.

use highwater_core::controller::{Reply, Request, reassignment};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_partition_reassignments_response::{
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use highwater_protocol::message::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse,
};

use crate::api::request::changes::{Change, ChangeRequest, change, codes, topic_resource};
use crate::api::request::errors::controller_code;
use crate::api::request::rights::missing_right;
use crate::api::request::timeouts::{has_time, request_timeout};
use crate::api::request::{Answer, RequestContext};
use crate::base::actions::Actions;
use crate::security::access::Resource;

pub(crate) fn alter(
    context: &RequestContext,
    request: AlterPartitionReassignmentsRequest,
    actions: &mut Actions,
) -> Answer {
    if let Err(code) = context.require(Operation::Alter, Resource::Cluster) {
        return context.respond(&rejected(&request, code, Some(missing_right(Operation::Alter))));
    }
    if !has_time(request.timeout_ms) {
        return context.respond(&rejected(&request, ErrorCode::RequestTimedOut, None));
    }
    let within = request_timeout(request.timeout_ms);
    let reply = context.shell.ask_controller(Request::AlterPartitionReassignments(request), within, actions);
    let shell = context.shell.clone();
    context.respond_later(async move {
        match reply.await {
            Ok(Reply::AlterPartitionReassignments(response)) => {
                shell.notifiers.reconciler.notify();
                response
            }
            other => failed(controller_code(other)),
        }
    })
}

pub(crate) fn list(context: &RequestContext, request: ListPartitionReassignmentsRequest, _: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::Describe, Resource::Cluster) {
        let error_code = code.number();
        let error_message = Some(missing_right(Operation::Describe));
        return context.respond(&ListPartitionReassignmentsResponse {
            error_code,
            error_message,
            ..Default::default()
        });
    }
    context.respond(&reassignment::list(&context.shell.image(), &request))
}

/// Returns the response to a request that is rejected as a whole. Each partition has the error, too.
fn rejected(
    request: &AlterPartitionReassignmentsRequest,
    code: ErrorCode,
    error_message: Option<String>,
) -> AlterPartitionReassignmentsResponse {
    let error_code = code.number();
    let mut responses = Vec::new();
    for topic in &request.topics {
        let partitions = topic.partitions.iter().map(|partition| ReassignablePartitionResponse {
            partition_index: partition.partition_index,
            error_code,
            error_message: error_message.clone(),
        });
        responses.push(ReassignableTopicResponse { name: topic.name.clone(), partitions: partitions.collect() });
    }
    AlterPartitionReassignmentsResponse { responses, error_message, ..failed(code) }
}

fn failed(code: ErrorCode) -> AlterPartitionReassignmentsResponse {
    AlterPartitionReassignmentsResponse { error_code: code.number(), ..AlterPartitionReassignmentsResponse::default() }
}

impl ChangeRequest for AlterPartitionReassignmentsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let codes = codes(response, |all| {
            all.responses.iter().flat_map(|topic| {
                topic
                    .partitions
                    .iter()
                    .map(|partition| ((&topic.name, partition.partition_index), partition.error_code))
            })
        });
        let request_code = response.map(|response| response.error_code);

        let mut changes = Vec::new();
        for topic in &self.topics {
            for partition in &topic.partitions {
                let index = partition.partition_index;
                let detail = match &partition.replicas {
                    Some(replicas) => format!("move partition {index}: to {replicas:?}"),
                    None => format!("move partition {index}: cancel"),
                };
                let code = codes.get(&(&topic.name, index)).copied().or(request_code);
                changes.push(change(topic_resource(&topic.name), detail, code));
            }
        }
        changes
    }
}
