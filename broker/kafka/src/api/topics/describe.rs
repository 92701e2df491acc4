//! DescribeTopicPartitions (key 75): the partitions of topics, a page at a time. New ones are left out until their leaders are known.

use std::collections::BTreeSet;

use highwater_core::controller::image::{Partition, Topic};
use highwater_core::controller::topics::{check_topic_name, is_internal};
use highwater_core::rejection::Rejection;
use highwater_features::server::Server;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_topic_partitions_response::{
    Cursor, DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use highwater_protocol::message::{DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse};
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;

use crate::api::leaders::current::{PartitionLeader, ReplicaNodes};
use crate::api::leaders::listing::{Listing, first_leaders};
use crate::api::request::{Answer, RequestContext};

/// Maximum number of partitions in one response of DescribeTopicPartitions, as in Kafka.
const PARTITIONS: usize = 2000;

pub(crate) fn handle(context: &RequestContext, request: DescribeTopicPartitionsRequest, _: &mut Actions) -> Answer {
    let image = context.server.image();
    let all = request.topics.is_empty().then(|| image.topics()).into_iter().flatten();
    let named = request.topics.iter().filter_map(|topic| image.topic(&topic.name));
    let Some(elected) = first_leaders(&context.server, all.chain(named).map(|topic| topic.id)) else {
        return answer(context, &request);
    };
    let owned_context = context.clone();
    Answer::Preparing(Box::pin(async move {
        elected.await;
        answer(&owned_context, &request)
    }))
}

fn answer(context: &RequestContext, request: &DescribeTopicPartitionsRequest) -> Answer {
    let image = context.server.image();
    let rights = context.rights(&image);
    let listing = Listing::now(&context.server);

    let is_named = !request.topics.is_empty();
    let names: BTreeSet<String> = if is_named {
        request.topics.iter().map(|topic| topic.name.clone()).collect()
    } else {
        let visible = image.topics().filter(|topic| rights.may(Operation::Describe, Resource::Topic(&topic.name)));
        visible.filter(|topic| listing.partitions(topic).is_some()).map(|topic| topic.name.clone()).collect()
    };

    let mut body = DescribeTopicPartitionsResponse::default();
    if let Some(cursor) = &request.cursor
        && (cursor.partition_index < 0 || (is_named && !names.contains(&cursor.topic_name)))
    {
        if is_named {
            body.topics = names.into_iter().map(|name| failed(name, ErrorCode::InvalidRequest)).collect();
        }
        return context.respond(&body);
    }

    let (from_name, from_index) = match &request.cursor {
        Some(cursor) => (cursor.topic_name.clone(), usize::try_from(cursor.partition_index).unwrap_or(0)),
        None => (String::new(), 0),
    };
    let mut partitions_left = usize::try_from(request.response_partition_limit).unwrap_or(0).clamp(1, PARTITIONS);
    for name in names.into_iter().filter(|name| *name >= from_name) {
        let first = if name == from_name { from_index } else { 0 };
        if partitions_left == 0 {
            body.next_cursor = Some(cursor_at(name, first));
            break;
        }

        if is_named && let Err(code) = rights.require(Operation::Describe, Resource::Topic(&name)) {
            body.topics.push(failed(name, code));
            continue;
        }

        let topic_authorized_operations = rights.operations(Resource::Topic(&name));
        let Some((topic, listed)) = image.topic(&name).and_then(|topic| Some((topic, listing.partitions(topic)?)))
        else {
            let code = match check_topic_name(&name) {
                Ok(()) => ErrorCode::UnknownTopicOrPartition,
                Err(Rejection { code, .. }) => code,
            };
            let unknown = DescribeTopicPartitionsResponseTopic { topic_authorized_operations, ..failed(name, code) };
            body.topics.push(unknown);
            continue;
        };

        let page = listed.iter().skip(first).take(partitions_left);
        let partitions: Vec<_> = page.map(|partition| described(&context.server, topic, partition)).collect();
        let next = first + partitions.len();
        partitions_left -= partitions.len();
        body.topics.push(DescribeTopicPartitionsResponseTopic {
            error_code: 0,
            name: Some(name.clone()),
            topic_id: topic.id,
            is_internal: is_internal(&name),
            partitions,
            topic_authorized_operations,
        });
        if next < listed.len() {
            body.next_cursor = Some(cursor_at(name, next));
            break;
        }
    }
    context.respond(&body)
}

fn cursor_at(topic_name: String, partition: usize) -> Cursor {
    Cursor { topic_name, partition_index: i32::try_from(partition).unwrap_or(0) }
}

fn described(server: &Server, topic: &Topic, partition: &Partition) -> DescribeTopicPartitionsResponsePartition {
    let leader = PartitionLeader::of(server, topic, partition.index);
    let ReplicaNodes { replicas, in_sync, offline } = ReplicaNodes::of(server, partition, &leader);
    DescribeTopicPartitionsResponsePartition {
        error_code: leader.error.number(),
        partition_index: partition.index,
        leader_id: leader.node_id,
        leader_epoch: leader.epoch,
        isr_nodes: in_sync,
        eligible_leader_replicas: Some(Vec::new()),
        last_known_elr: Some(Vec::new()),
        offline_replicas: offline,
        replica_nodes: replicas,
    }
}

fn failed(name: String, code: ErrorCode) -> DescribeTopicPartitionsResponseTopic {
    DescribeTopicPartitionsResponseTopic {
        error_code: code.number(),
        name: Some(name),
        ..DescribeTopicPartitionsResponseTopic::default()
    }
}
