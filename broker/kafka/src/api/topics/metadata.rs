//! Metadata (key 3), versions 0 to 13: lists brokers, topics and leaders. Version 10 added topic ids, version 12
//! requests by id.
//!
//! Missing topics are created if `auto.create.topics.enable` and the request allow it. The exception is a deleted topic
//! to which a consumer is still subscribed.
//!
//! New topics and partitions are left out until their leaders are known.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::config::declared::broker::{AUTO_CREATE_TOPICS_ENABLE, NUM_PARTITIONS};
use highwater_core::controller::image::{Image, Partition, Topic};
use highwater_core::controller::requests;
use highwater_core::controller::topics::{check_topic_name, is_internal};
use highwater_features::server::Server;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::create_topics_request::CreatableTopic;
use highwater_protocol::message::metadata_request::MetadataRequestTopic;
use highwater_protocol::message::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use highwater_protocol::message::{CreateTopicsRequest, CreateTopicsResponse, MetadataRequest, MetadataResponse};
use highwater_services::base::actions::Actions;
use highwater_services::base::broad_requests::{self, SharedRequest};
use highwater_services::security::access::Resource;
use uuid::Uuid;

use crate::api::leaders::changing::leadership_transfers;
use crate::api::leaders::current::{PartitionLeader, ReplicaNodes, controller};
use crate::api::leaders::listing::{Listing, first_leaders};
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext, changes};

/// First version that can request topics by id.
const BY_ID: i16 = 12;
/// How long a metadata request waits until a topic that it created has leaders.
const CREATE_WAIT: Duration = Duration::from_secs(5);

pub(crate) fn handle(context: &RequestContext, request: MetadataRequest, actions: &mut Actions) -> Answer {
    let server = &context.server;
    let image = server.image();
    let rights = context.rights(&image);
    if let Some(rejected) = reject_ids(context, &request) {
        return context.respond(&rejected);
    }
    let mut missing = missing_topics(&image, &request);
    missing.retain(|name| rights.may(Operation::Describe, Resource::Topic(name)) && may_create(&rights, name));
    if context.client.has_fetched {
        // Otherwise a consumer that is still subscribed would recreate a deleted topic.
        missing.retain(|name| !server.node().was_deleted(name));
    }
    if !missing.is_empty() && creates_topics(context, &request) && fits_quota(context, missing.len()) {
        return create_and_answer(context, request, missing, actions);
    }

    let topics = requested_topics(&image, &request, context.version).map(|topic| topic.id);
    let Some(elected) = first_leaders(server, topics) else {
        return answer_after_transfers(context, request);
    };
    let owned_context = context.clone();
    Answer::Preparing(Box::pin(async move {
        elected.await;
        answer_after_transfers(&owned_context, request)
    }))
}

fn answer_after_transfers(context: &RequestContext, request: MetadataRequest) -> Answer {
    let image = context.server.image();
    let partitions = requested_partitions(&image, &request, context.version);
    let Some(transferred) = leadership_transfers(&context.server, partitions) else {
        return answer_now(context, &image, request);
    };
    let owned_context = context.clone();
    context.respond_later(async move {
        transferred.await;
        answer(&owned_context, &owned_context.server.image(), &request)
    })
}

/// Charges automatically created topics to the client's mutation quota, and returns whether it allows them. If not, the
/// topics are reported as unknown, and the client asks again.
fn fits_quota(context: &RequestContext, topics: usize) -> bool {
    let partitions = context.server.node().setting(NUM_PARTITIONS).unsigned_abs() as usize;
    context.reject_mutations(topics.saturating_mul(partitions), 0).is_none()
}

fn create_and_answer(
    context: &RequestContext,
    request: MetadataRequest,
    missing: Vec<String>,
    actions: &mut Actions,
) -> Answer {
    let server = &context.server;
    let ids = missing.iter().map(|_| server.node().random_id()).collect();
    let mut create = CreateTopicsRequest::default();
    for name in missing {
        create.topics.push(CreatableTopic { name, num_partitions: -1, replication_factor: -1, ..Default::default() });
    }
    let fixed = Arc::clone(server.node().static_config());
    let created =
        server.cluster().ask_controller(requests::CreateTopics { request: create, ids, fixed }, CREATE_WAIT, actions);
    let owned_context = context.clone();
    context.respond_later(async move {
        let server = &owned_context.server;
        let mut at_limit = BTreeSet::new();
        if let Ok(created) = created.await {
            at_limit = rejected_by_limits(&server.image(), &created);
            server.cluster().notifiers().reconciler.notify();
            for topic in created.topics.iter().filter(|topic| topic.error_code == 0) {
                changes::report_created(&owned_context, topic);
                let serving = server.node().when_serving(topic.topic_id, topic.num_partitions);
                // A topic that lacks a leader by then is unknown in the response, and the client asks again.
                drop(tokio::time::timeout(CREATE_WAIT, serving).await);
            }
        }

        // Another client may have created a topic first.
        let image = server.image();
        let topics = requested_topics(&image, &request, owned_context.version).map(|topic| topic.id);
        let elected = first_leaders(server, topics);
        if let Some(elected) = elected {
            elected.await;
        }

        let mut response = answer(&owned_context, &server.image(), &request);
        for topic in &mut response.topics {
            // Clients would keep waiting for a topic that is only unknown.
            if topic.error_code != 0 && topic.name.as_ref().is_some_and(|name| at_limit.contains(name)) {
                topic.error_code = ErrorCode::PolicyViolation.number();
            }
        }
        response
    })
}

/// Returns the names of the topics that the controller has refused to create because of a prefix limit.
fn rejected_by_limits(image: &Image, created: &CreateTopicsResponse) -> BTreeSet<String> {
    let rejected = created.topics.iter().filter(|topic| topic.error_code == ErrorCode::PolicyViolation.number());
    rejected.map(|topic| topic.name.clone()).filter(|name| image.limits.of_topic(name).next().is_some()).collect()
}

/// Answers a Metadata request from the current image. A response with many partitions is computed off the network
/// threads and shared between equal requests, because all clients that have lost a node ask at once.
fn answer_now(context: &RequestContext, image: &Image, request: MetadataRequest) -> Answer {
    if requested_partitions(image, &request, context.version).nth(broad_requests::BROAD).is_none() {
        return context.respond(&answer(context, image, &request));
    }
    let is_for_all = is_for_all(&request, context.version);
    let named = request.topics.iter().flatten().map(|topic| (topic.name.clone(), topic.topic_id));
    let question = SharedRequest {
        version: context.version,
        listener: context.client.listener,
        topics: (!is_for_all).then(|| named.collect()),
        creates_topics: request.allow_auto_topic_creation,
        includes_topic_operations: request.include_topic_authorized_operations,
        includes_cluster_operations: request.include_cluster_authorized_operations,
        viewer: context.viewer(),
    };
    // While ACLs are only reported, clients have no viewer, but each one's denials have to reach the audit log.
    let may_share = is_for_all || !context.server.config().security.reports_only;
    let body = move |context: &RequestContext| answer(context, &context.server.image(), &request);
    if may_share { context.respond_shared(question, body) } else { context.respond_broad(body) }
}

/// Whether a request creates the topics that it names and that do not exist.
fn creates_topics(context: &RequestContext, request: &MetadataRequest) -> bool {
    (request.allow_auto_topic_creation || context.version < 4)
        && context.server.node().setting(AUTO_CREATE_TOPICS_ENABLE)
}

fn may_create(rights: &Rights<'_>, name: &str) -> bool {
    rights.may(Operation::Create, Resource::Cluster) || rights.may(Operation::Create, Resource::Topic(name))
}

/// Rejects requests by id in versions 10 and 11. They have a field for the id, but Kafka rejects the whole request.
fn reject_ids(context: &RequestContext, request: &MetadataRequest) -> Option<MetadataResponse> {
    let topics = request.topics.as_ref()?;
    if context.version >= BY_ID || topics.iter().all(|topic| topic.name.is_some() && topic.topic_id.is_nil()) {
        return None;
    }
    let rejected = topics.iter().map(|topic| MetadataResponseTopic {
        error_code: ErrorCode::InvalidRequest.number(),
        name: Some(topic.name.clone().unwrap_or_default()),
        topic_id: topic.topic_id,
        ..MetadataResponseTopic::default()
    });
    Some(MetadataResponse { topics: rejected.collect(), ..MetadataResponse::default() })
}

/// Returns the requested names of topics that do not exist. If a request has an id, its name is ignored.
fn missing_topics(image: &Image, request: &MetadataRequest) -> Vec<String> {
    let named = request.topics.iter().flatten().filter(|topic| topic.topic_id.is_nil());
    let names: BTreeSet<&String> = named.filter_map(|topic| topic.name.as_ref()).collect();
    names.into_iter().filter(|name| image.topic(name).is_none()).cloned().collect()
}

/// Whether a request asks for all topics. In version 0, which has no null, an empty list means all.
fn is_for_all(request: &MetadataRequest, version: i16) -> bool {
    request.topics.as_ref().is_none_or(|topics| topics.is_empty() && version == 0)
}

/// Returns the requested topics that exist.
fn requested_topics<'a>(
    image: &'a Image,
    request: &'a MetadataRequest,
    version: i16,
) -> impl Iterator<Item = &'a Arc<Topic>> + 'a {
    let all = is_for_all(request, version).then(|| image.topics()).into_iter().flatten();
    let named = request.topics.iter().flatten().filter_map(|topic| match &topic.name {
        Some(name) if topic.topic_id.is_nil() => image.topic(name),
        _ => image.topic_by_id(topic.topic_id),
    });
    all.chain(named)
}

/// Returns the partitions of the requested topics.
fn requested_partitions<'a>(
    image: &'a Image,
    request: &'a MetadataRequest,
    version: i16,
) -> impl Iterator<Item = (Uuid, i32)> + 'a {
    let topics = requested_topics(image, request, version);
    topics.flat_map(|topic| topic.partitions.iter().map(|partition| (topic.id, partition.index)))
}

fn answer(context: &RequestContext, image: &Image, request: &MetadataRequest) -> MetadataResponse {
    let server = &context.server;
    let rights = context.rights(image);
    let listing = Listing::now(server);
    let mut topics: Vec<MetadataResponseTopic> = if is_for_all(request, context.version) {
        let visible = image.topics().filter(|topic| rights.may(Operation::Describe, Resource::Topic(&topic.name)));
        visible.filter_map(|topic| describe_topic(server, &listing, topic)).collect()
    } else {
        let mut seen = BTreeSet::new();
        let wanted = request.topics.iter().flatten().map(|wanted| look_up_topic(&rights, &listing, request, wanted));
        // List each topic once, even if it is requested by name and by id.
        wanted.filter(|topic| seen.insert((topic.name.clone(), topic.topic_id))).collect()
    };
    if request.include_topic_authorized_operations {
        for topic in topics.iter_mut().filter(|topic| topic.error_code == 0) {
            let name = topic.name.as_deref().unwrap_or_default();
            topic.topic_authorized_operations = rights.operations(Resource::Topic(name));
        }
    }
    MetadataResponse {
        brokers: brokers(context, image),
        cluster_id: Some(image.cluster_id.to_string()),
        controller_id: controller(server),
        topics,
        cluster_authorized_operations: if request.include_cluster_authorized_operations {
            rights.operations(Resource::Cluster)
        } else {
            MetadataResponse::default().cluster_authorized_operations
        },
        ..MetadataResponse::default()
    }
}

fn brokers(context: &RequestContext, image: &Image) -> Vec<MetadataResponseBroker> {
    let mut brokers = Vec::new();
    for broker in image.brokers.values() {
        // A fenced broker may still lead partitions, if only the controller's leader does not hear from it.
        if broker.is_fenced && !context.server.node().is_reachable(broker.node_id) {
            continue;
        }
        if !context.server.node().has_current_addresses(broker) {
            continue;
        }
        let Some(listener) = context.listener(broker) else { continue };
        brokers.push(MetadataResponseBroker {
            node_id: broker.node_id,
            host: listener.host.clone(),
            port: i32::from(listener.port),
            rack: broker.rack.clone(),
        });
    }
    brokers
}

/// Describes a topic, or says why not. Only a client that may see a topic learns whether a name exists, or which name an id
/// has.
fn look_up_topic(
    rights: &Rights<'_>,
    listing: &Listing,
    request: &MetadataRequest,
    wanted: &MetadataRequestTopic,
) -> MetadataResponseTopic {
    let (name, found) = match &wanted.name {
        Some(name) if wanted.topic_id.is_nil() => (Some(name), find_topic(rights, request, name)),
        _ => {
            let found = rights.image.topic_by_id(wanted.topic_id).ok_or(ErrorCode::UnknownTopicId);
            let seen = found.and_then(|topic| {
                rights.require(Operation::Describe, Resource::Topic(&topic.name))?;
                Ok(topic)
            });
            (None, seen)
        }
    };
    let unknown = if name.is_some() { ErrorCode::UnknownTopicOrPartition } else { ErrorCode::UnknownTopicId };
    match found.and_then(|topic| describe_topic(&rights.context.server, listing, topic).ok_or(unknown)) {
        Ok(described) => described,
        Err(code) => MetadataResponseTopic {
            error_code: code.number(),
            topic_id: wanted.topic_id,
            name: name.cloned(),
            ..MetadataResponseTopic::default()
        },
    }
}

fn find_topic<'a>(rights: &Rights<'a>, request: &MetadataRequest, name: &str) -> Result<&'a Arc<Topic>, ErrorCode> {
    rights.require(Operation::Describe, Resource::Topic(name))?;
    rights.image.topic(name).ok_or_else(|| {
        if !may_create(rights, name) && creates_topics(rights.context, request) {
            return ErrorCode::TopicAuthorizationFailed;
        }
        check_topic_name(name).err().map_or(ErrorCode::UnknownTopicOrPartition, |rejection| rejection.code)
    })
}

/// Describes a topic for a Metadata response. Returns `None` if the topic is new and still omitted from Metadata.
fn describe_topic(server: &Server, listing: &Listing, topic: &Topic) -> Option<MetadataResponseTopic> {
    let partitions = listing.partitions(topic)?;
    Some(MetadataResponseTopic {
        error_code: 0,
        name: Some(topic.name.clone()),
        topic_id: topic.id,
        is_internal: is_internal(&topic.name),
        partitions: partitions.iter().map(|partition| describe_partition(server, topic, partition)).collect(),
        ..MetadataResponseTopic::default()
    })
}

fn describe_partition(server: &Server, topic: &Topic, partition: &Partition) -> MetadataResponsePartition {
    let leader = PartitionLeader::of(server, topic, partition.index);
    let ReplicaNodes { replicas, in_sync, offline } = ReplicaNodes::of(server, partition, &leader);
    MetadataResponsePartition {
        error_code: leader.error.number(),
        partition_index: partition.index,
        leader_id: leader.node_id,
        leader_epoch: leader.epoch,
        isr_nodes: in_sync,
        offline_replicas: offline,
        replica_nodes: replicas,
    }
}
