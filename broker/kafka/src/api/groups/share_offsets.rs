//! Where the queues of a share group start: DescribeShareGroupOffsets (key 90), AlterShareGroupOffsets (91) and
//! DeleteShareGroupOffsets (92). Version 1 of the first added lag.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::controller::image::Image;
use highwater_core::group::{ReportedQueue, requests};
use highwater_features::server::Server;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_share_group_offsets_request::AlterShareGroupOffsetsRequestTopic;
use highwater_protocol::message::alter_share_group_offsets_response::{
    AlterShareGroupOffsetsResponsePartition, AlterShareGroupOffsetsResponseTopic,
};
use highwater_protocol::message::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic;
use highwater_protocol::message::describe_share_group_offsets_request::{
    DescribeShareGroupOffsetsRequestGroup as RequestedGroup, DescribeShareGroupOffsetsRequestTopic as RequestedTopic,
};
use highwater_protocol::message::describe_share_group_offsets_response::{
    DescribeShareGroupOffsetsResponseGroup as DescribedGroup,
    DescribeShareGroupOffsetsResponsePartition as DescribedPartition,
    DescribeShareGroupOffsetsResponseTopic as DescribedTopic,
};
use highwater_protocol::message::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse, DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse,
};
use highwater_services::base::actions::Actions;
use highwater_services::base::memory::Growth;
use highwater_services::security::access::Resource;
use uuid::Uuid;

use super::lag::{Lags, queue_positions};
use super::share::{message_of, submit_share};
use super::{check_growth, coordinator_reply, distinct};
use crate::api::request::changes::{Change, ChangeRequest, change, codes};
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};

/// First version with lag.
const WITH_LAG: i16 = 1;
/// The start offset and the lag of a queue that has not begun.
const UNKNOWN: i64 = -1;

/// The partitions of a group, by topic name and number.
type Described = BTreeMap<String, BTreeMap<i32, DescribedPartition>>;

pub(crate) fn describe(
    context: &RequestContext,
    request: DescribeShareGroupOffsetsRequest,
    actions: &mut Actions,
) -> Answer {
    let image = context.server.image();
    // `submit_share` asks for the rights to each group, but a request may have none.
    context.rights(&image);
    let mut waiting = Vec::new();
    let mut growth = Growth::start();
    for group in distinct(request.groups, |group| group.group_id.clone()) {
        let describe = requests::DescribeQueues(group.group_id.clone());
        let reply = check_growth(&mut growth)
            .and_then(|()| submit_share(context, Operation::Describe, &group.group_id, describe, actions));
        waiting.push((reply, group));
    }
    let owned_context = context.clone();
    context.respond_later(async move {
        let mut groups = Vec::new();
        for (waiting, RequestedGroup { group_id, topics }) in waiting {
            let mut group = DescribedGroup { group_id, ..DescribedGroup::default() };
            match coordinator_reply(waiting).await {
                Ok(queues) => group.topics = describe_topics(&owned_context, topics, queues).await,
                Err(code) => {
                    group.error_code = code.number();
                    group.error_message = message_of(code);
                }
            }
            groups.push(group);
        }
        DescribeShareGroupOffsetsResponse { groups, ..DescribeShareGroupOffsetsResponse::default() }
    })
}

/// Describes the requested partitions, or else all that the client may see.
async fn describe_topics(
    context: &RequestContext,
    requested: Option<Vec<RequestedTopic>>,
    mut queues: Vec<ReportedQueue>,
) -> Vec<DescribedTopic> {
    let image = context.server.image();
    let rights = context.rights(&image);
    if let Some(requested) = &requested {
        let mut names: Vec<&String> = requested.iter().map(|topic| &topic.topic_name).collect();
        names.sort_unstable();
        queues.retain(|queue| names.binary_search(&&queue.topic).is_ok());
    }
    queues.retain(|queue| rights.may(Operation::Describe, Resource::Topic(&queue.topic)));
    let described = describe_queues(&context.server, queues, context.version >= WITH_LAG).await;

    let Some(requested) = requested else {
        let topics = described.into_iter().map(|(topic_name, partitions)| DescribedTopic {
            topic_id: id_of(&image, &topic_name),
            topic_name,
            partitions: partitions.into_values().collect(),
        });
        return topics.collect();
    };
    requested.into_iter().map(|topic| describe_requested(&rights, topic, &described)).collect()
}

fn describe_requested(rights: &Rights<'_>, topic: RequestedTopic, described: &Described) -> DescribedTopic {
    let topic_name = topic.topic_name;
    let denial = rights.require(Operation::Describe, Resource::Topic(&topic_name)).err();

    let mut partitions = Vec::with_capacity(topic.partitions.len());
    for partition_index in topic.partitions {
        let known = described.get(&topic_name).and_then(|partitions| partitions.get(&partition_index));
        partitions.push(known.cloned().unwrap_or(DescribedPartition {
            partition_index,
            start_offset: UNKNOWN,
            error_code: denial.map_or(0, ErrorCode::number),
            ..DescribedPartition::default()
        }));
    }

    let topic_id = if denial.is_none() { id_of(rights.image, &topic_name) } else { Uuid::nil() };
    DescribedTopic { partitions, topic_id, topic_name }
}

async fn describe_queues(server: &Arc<Server>, queues: Vec<ReportedQueue>, with_lag: bool) -> Described {
    let positions = if with_lag { queues.iter().flat_map(queue_positions).collect() } else { Default::default() };
    let lags = Lags::fetch(server, positions).await;
    let server = Arc::clone(server);
    let image = server.image();
    // Batch headers may have to be read from the disk.
    let describing = tokio::task::spawn_blocking(move || {
        let mut described = Described::new();
        for queue in queues {
            let lag = if with_lag { lags.of_queue(&server, &image, &queue) } else { None };
            let partition = DescribedPartition {
                partition_index: queue.partition,
                start_offset: queue.start,
                leader_epoch: queue.leader_epoch,
                lag: lag.map_or(UNKNOWN, |lag| lag.records),
                ..DescribedPartition::default()
            };
            described.entry(queue.topic).or_default().insert(queue.partition, partition);
        }
        described
    });
    describing.await.expect("measuring lag must not panic")
}

fn id_of(image: &Image, topic: &str) -> Uuid {
    image.topic(topic).map_or(Uuid::nil(), |topic| topic.id)
}

pub(crate) fn alter(
    context: &RequestContext,
    mut request: AlterShareGroupOffsetsRequest,
    actions: &mut Actions,
) -> Answer {
    let denied = request.topics.extract_if(.., |topic| !may_read(context, &topic.topic_name));
    let denied: Vec<_> = denied.map(reset_denied).collect();
    let group = request.group_id.clone();
    let epochs = leader_epochs(&context.server, &request);
    let waiting = submit_share(context, Operation::Read, &group, requests::ResetQueues(request, epochs), actions);
    context.respond_later(async move {
        let mut response = match coordinator_reply(waiting).await {
            Ok(response) => response,
            Err(code) => AlterShareGroupOffsetsResponse {
                error_code: code.number(),
                error_message: message_of(code),
                ..AlterShareGroupOffsetsResponse::default()
            },
        };
        if response.error_code == 0 {
            response.responses.extend(denied);
        }
        response
    })
}

fn reset_denied(topic: AlterShareGroupOffsetsRequestTopic) -> AlterShareGroupOffsetsResponseTopic {
    let partitions = topic.partitions.iter().map(|partition| AlterShareGroupOffsetsResponsePartition {
        partition_index: partition.partition_index,
        error_code: ErrorCode::TopicAuthorizationFailed.number(),
        error_message: None,
    });
    let partitions = partitions.collect();
    AlterShareGroupOffsetsResponseTopic { topic_name: topic.topic_name, topic_id: Uuid::nil(), partitions }
}

fn leader_epochs(server: &Server, request: &AlterShareGroupOffsetsRequest) -> BTreeMap<(Uuid, i32), i32> {
    let image = server.image();
    let mut epochs = BTreeMap::new();
    for topic in &request.topics {
        let Some(id) = image.topic(&topic.topic_name).map(|topic| topic.id) else { continue };
        for index in topic.partitions.iter().map(|partition| partition.partition_index) {
            epochs.extend(server.node().leader(id, index).map(|leader| ((id, index), leader.epoch.0)));
        }
    }
    epochs
}

pub(crate) fn delete(
    context: &RequestContext,
    mut request: DeleteShareGroupOffsetsRequest,
    actions: &mut Actions,
) -> Answer {
    let denied = request.topics.extract_if(.., |topic| !may_read(context, &topic.topic_name));
    let denied = denied.map(|topic| DeleteShareGroupOffsetsResponseTopic {
        topic_name: topic.topic_name,
        error_code: ErrorCode::TopicAuthorizationFailed.number(),
        ..DeleteShareGroupOffsetsResponseTopic::default()
    });
    let denied: Vec<_> = denied.collect();
    let group = request.group_id.clone();
    let waiting = submit_share(context, Operation::Delete, &group, requests::DeleteQueues(request), actions);
    context.respond_later(async move {
        let mut response = match coordinator_reply(waiting).await {
            Ok(response) => response,
            Err(code) => DeleteShareGroupOffsetsResponse {
                error_code: code.number(),
                error_message: message_of(code),
                ..DeleteShareGroupOffsetsResponse::default()
            },
        };
        if response.error_code == 0 {
            response.responses.extend(denied);
        }
        response
    })
}

fn may_read(context: &RequestContext, topic: &str) -> bool {
    context.require(Operation::Read, Resource::Topic(topic)).is_ok()
}

impl ChangeRequest for AlterShareGroupOffsetsRequest {
    /// Returns the changes for the audit log. The partitions of a topic that have the same outcome are combined into
    /// one change.
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        let codes = codes(response, |all| {
            all.responses.iter().flat_map(|topic| {
                topic
                    .partitions
                    .iter()
                    .map(|partition| ((&topic.topic_name, partition.partition_index), partition.error_code))
            })
        });
        let request_error = response.map(|response| response.error_code).filter(|code| *code != 0);
        let mut by_outcome: BTreeMap<(&String, Option<i16>), Vec<String>> = BTreeMap::new();
        for topic in &self.topics {
            for partition in &topic.partitions {
                let index = partition.partition_index;
                let code = request_error.or_else(|| codes.get(&(&topic.topic_name, index)).copied());
                by_outcome
                    .entry((&topic.topic_name, code))
                    .or_default()
                    .push(format!("{index}:{}", partition.start_offset));
            }
        }

        by_outcome.into_iter().map(move |((topic, code), starts)| {
            let detail = format!("set offsets of {topic} to {}", starts.join(" "));
            change(format!("group:{}", self.group_id), detail, code)
        })
    }
}

impl ChangeRequest for DeleteShareGroupOffsetsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        let codes = codes(response, |all| all.responses.iter().map(|topic| (&topic.topic_name, topic.error_code)));
        let request_error = response.map(|response| response.error_code).filter(|code| *code != 0);
        self.topics.iter().map(|topic| &topic.topic_name).map(move |name| {
            let code = request_error.or_else(|| codes.get(name).copied());
            change(format!("group:{}", self.group_id), format!("delete the offsets of {name}"), code)
        })
    }
}
