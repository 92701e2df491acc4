//! Moving partitions to other brokers: AlterPartitionReassignments (key 45) starts or cancels a move,
//! ListPartitionReassignments (46) lists moves in progress.

use std::collections::BTreeSet;

use highwater_core::config::topic::DiskLimit;
use highwater_core::controller::prefix_limits::PrefixLimits;
use highwater_core::controller::{reassignment, requests};
use highwater_core::rejection::Rejection;
use highwater_features::server::Server;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_partition_reassignments_response::{
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use highwater_protocol::message::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse,
};
use highwater_services::base::actions::Actions;
use highwater_services::prefix_limits::{check_growth, measure};
use highwater_services::security::access::Resource;

use crate::api::request::changes::{Change, ChangeRequest, change, codes, topic_resource};
use crate::api::request::errors::{controller_error_code, reserve_list};
use crate::api::request::rights::missing_right;
use crate::api::request::timeouts::{has_time, request_timeout};
use crate::api::request::{Answer, RequestContext};

/// The memory of one partition reassignment in a response, counting both its decoded and its encoded form.
const LISTED_MOVE_BYTES: usize = 256;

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

    let image = context.server.image();
    let of_topics = request.topics.iter().flat_map(|topic| image.limits.of_topic(&topic.name));
    let limits: BTreeSet<DiskLimit> = of_topics.filter_map(PrefixLimits::disk).collect();
    if limits.is_empty() {
        return forward(context, request, actions);
    }

    let context = context.clone();
    Answer::Preparing(Box::pin(async move {
        measure(context.server.cluster(), &Vec::from_iter(limits)).await;
        if let Err(Rejection { code, message }) = check_added_replicas(&context.server, &request).await {
            return context.respond(&rejected(&request, code, Some(message)));
        }
        context.server.cluster().act(|actions| forward(&context, request, actions))
    }))
}

/// Checks that the replicas which a reassignment adds fit within the disk limits. Disk use must have been measured.
async fn check_added_replicas(server: &Server, request: &AlterPartitionReassignmentsRequest) -> Result<(), Rejection> {
    let image = server.image();
    let mut growth = Vec::new();
    for requested in &request.topics {
        let Some(topic) = image.topic(&requested.name) else { continue };
        for partition in &requested.partitions {
            if let Some(nodes) = &partition.replicas
                && let Some(now) = image.partition(topic.id, partition.partition_index)
                && let Some(bytes) = server.node().measured_bytes(topic.id, now.index)
            {
                let added = nodes.len().saturating_sub(now.replicas.len());
                growth.push((topic.name.as_str(), bytes * added as u64));
            }
        }
    }
    check_growth(server.cluster(), &growth).await
}

fn forward(context: &RequestContext, request: AlterPartitionReassignmentsRequest, actions: &mut Actions) -> Answer {
    let within = request_timeout(request.timeout_ms);
    let reply =
        context.server.cluster().ask_controller(requests::AlterPartitionReassignments(request), within, actions);
    let server = context.server.clone();
    context.respond_later(async move {
        match reply.await {
            Ok(response) => {
                server.cluster().notifiers().reconciler.notify();
                response
            }
            Err(error) => failed(controller_error_code(&error)),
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

    // A request may name a partition any number of times.
    let named: usize = request.topics.iter().flatten().map(|topic| topic.partition_indexes.len()).sum();
    match reserve_list(named * LISTED_MOVE_BYTES, "too many partitions for one request: name fewer") {
        Ok(_reserved) => context.respond(&reassignment::list(&context.server.image(), &request)),
        Err(Rejection { code, message }) => context.respond(&ListPartitionReassignmentsResponse {
            error_code: code.number(),
            error_message: Some(message),
            ..Default::default()
        }),
    }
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
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        let codes = codes(response, |all| {
            all.responses.iter().flat_map(|topic| {
                topic
                    .partitions
                    .iter()
                    .map(|partition| ((&topic.name, partition.partition_index), partition.error_code))
            })
        });
        let request_code = response.map(|response| response.error_code);

        let partitions =
            self.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (&topic.name, partition)));
        partitions.map(move |(topic, partition)| {
            let index = partition.partition_index;
            let detail = match &partition.replicas {
                Some(replicas) => format!("move partition {index}: to {replicas:?}"),
                None => format!("move partition {index}: cancel"),
            };
            let code = codes.get(&(topic, index)).copied().or(request_code);
            change(topic_resource(topic), detail, code)
        })
    }
}
