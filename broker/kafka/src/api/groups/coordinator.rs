//! FindCoordinator (key 10), versions 0 to 6: returns a group's coordinator, which is the leader of the group's
//! partition of `__consumer_offsets`. Version 4 added several groups per request. The first request creates the topic.

use std::sync::Arc;
use std::time::Duration;

use highwater_core::controller::image::Image;
use highwater_core::controller::requests;
use highwater_core::internal_topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use highwater_core::rejection::Rejection;
use highwater_core::typed_request::TypedRequest;
use highwater_features::server::Server;
use highwater_node::coordinator_partition;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::find_coordinator_response::Coordinator;
use highwater_protocol::message::{FindCoordinatorRequest, FindCoordinatorResponse};
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::security::access::Resource;
use uuid::Uuid;

use crate::api::leaders::changing::leadership_transfers;
use crate::api::leaders::current::PartitionLeader;
use crate::api::leaders::leaderless::has_majority;
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};

/// First version with several keys per request.
const BATCHED: i16 = 4;
/// Key type of group ids.
const GROUP: i8 = 0;
/// Key type of transactional ids.
const TRANSACTION: i8 = 1;
/// The FindCoordinator key type with which Apache Kafka's brokers look up the share coordinator of a share partition.
const SHARE: i8 = 2;
/// How long a request waits until the topic that it created has leaders.
const CREATE_WAIT: Duration = Duration::from_secs(5);

pub(crate) fn find(context: &RequestContext, request: FindCoordinatorRequest, _: &mut Actions) -> Answer {
    let owned_context = context.clone();
    context.respond_later(async move {
        let server = &owned_context.server;
        if let Some(topic) = missing_topic(&owned_context, &request) {
            create_topic(server, topic).await;
        }
        if let Some(transferred) =
            leadership_transfers(server, coordinator_partitions(&server.image(), &request, owned_context.version))
        {
            transferred.await;
        }
        answer(&owned_context, &request)
    })
}

/// Returns the name of the internal coordinator topic that a FindCoordinator request needs, if it does not exist yet
/// and the client may describe at least one of the requested keys.
fn missing_topic(context: &RequestContext, request: &FindCoordinatorRequest) -> Option<&'static str> {
    let image = context.server.image();
    let topic = coordinator_topic(request.key_type).filter(|topic| image.topic(topic).is_none())?;
    let rights = context.rights(&image);
    let mut keys = keys(request, context.version);
    let may_see_any = keys.any(|key| rights.may(Operation::Describe, resource(request.key_type, key)));
    may_see_any.then_some(topic)
}

/// Returns the ACL resource for a FindCoordinator key: a transactional id or a group.
fn resource(key_type: i8, key: &str) -> Resource<'_> {
    if key_type == TRANSACTION { Resource::TransactionalId(key) } else { Resource::Group(key) }
}

/// Returns the topic whose partition leaders are the coordinators of this type, if the cluster has such coordinators.
fn coordinator_topic(key_type: i8) -> Option<&'static str> {
    match key_type {
        GROUP => Some(OFFSETS_TOPIC),
        TRANSACTION => Some(TRANSACTIONS_TOPIC),
        _ => None,
    }
}

/// Creates the topic of the coordinators. On success, it is in the image afterwards.
pub(in crate::api) async fn create_topic(server: &Arc<Server>, topic: &'static str) {
    let mut actions = Actions::default();
    let id = server.node().random_id();
    let fixed = Arc::clone(server.node().static_config());
    let request = if topic == OFFSETS_TOPIC {
        requests::CreateOffsetsTopic { id, fixed }.erase()
    } else {
        requests::CreateTransactionsTopic { id, fixed }.erase()
    };
    let created = server.cluster().ask_controller(request, CONTROLLER_WAIT, &mut actions);
    actions.run(server.cluster().notifiers());
    match created.await {
        Ok(created) => {
            server.cluster().notifiers().reconciler.notify();
            for topic in created.topics.iter().filter(|topic| topic.error_code == 0) {
                let serving = server.node().when_serving(topic.topic_id, topic.num_partitions);
                // Clients will learn later that a partition has no leader yet.
                drop(tokio::time::timeout(CREATE_WAIT, serving).await);
            }
            let failed = created
                .topics
                .iter()
                .find(|topic| topic.error_code != 0 && topic.error_code != ErrorCode::TopicAlreadyExists.number());
            if let Some(failed) = failed {
                tracing::error!(topic, reason = failed.error_message, "failed to create the topic of the coordinators");
            }
        }
        Err(refusal) => {
            tracing::warn!(topic, %refusal, "the controller rejected the creation of the topic of the coordinators")
        }
    }
}

fn keys(request: &FindCoordinatorRequest, version: i16) -> impl Iterator<Item = &String> {
    request.coordinator_keys.iter().chain((version < BATCHED).then_some(&request.key))
}

/// Returns the partitions that the requested groups or transactional ids belong to.
fn coordinator_partitions<'a>(
    image: &'a Image,
    request: &'a FindCoordinatorRequest,
    version: i16,
) -> impl Iterator<Item = (Uuid, i32)> + 'a {
    let topic = coordinator_topic(request.key_type).and_then(|topic| image.topic(topic));
    keys(request, version).filter_map(move |key| topic.map(|topic| (topic.id, coordinator_partition(topic, key))))
}

fn answer(context: &RequestContext, request: &FindCoordinatorRequest) -> FindCoordinatorResponse {
    let image = context.server.image();
    let rights = context.rights(&image);
    if context.version >= BATCHED {
        let keys = request.coordinator_keys.iter();
        let coordinators = keys.map(|key| describe_coordinator(&rights, request.key_type, key)).collect();
        return FindCoordinatorResponse { coordinators, ..FindCoordinatorResponse::default() };
    }

    let coordinator = describe_coordinator(&rights, request.key_type, &request.key);
    let Coordinator { node_id, host, port, error_code, error_message, .. } = coordinator;
    // Kafka sends this text in these versions.
    let error_message = if error_code == 0 { Some("NONE".to_owned()) } else { error_message };
    FindCoordinatorResponse { node_id, host, port, error_code, error_message, ..FindCoordinatorResponse::default() }
}

fn describe_coordinator(rights: &Rights<'_>, key_type: i8, key: &str) -> Coordinator {
    match look_up_coordinator(rights, key_type, key) {
        Ok(coordinator) => Coordinator { key: key.to_owned(), ..coordinator },
        Err(Rejection { code, message }) => Coordinator {
            key: key.to_owned(),
            node_id: -1,
            port: -1,
            error_code: code.number(),
            error_message: Some(message),
            ..Coordinator::default()
        },
    }
}

/// Checks that the client may see a key, and that the cluster has coordinators for it.
fn check_key(rights: &Rights<'_>, key_type: i8, key: &str) -> Result<(), Rejection> {
    if matches!(key_type, GROUP | TRANSACTION)
        && let Err(code) = rights.require(Operation::Describe, resource(key_type, key))
    {
        return Err(Rejection::new(code, "the client may not see it".to_owned()));
    }
    match key_type {
        GROUP => {}
        TRANSACTION => {
            if key.is_empty() {
                return Err(Rejection::new(
                    ErrorCode::InvalidRequest,
                    "a transactional id must not be empty".to_owned(),
                ));
            }
        }
        SHARE => {
            let message = "there are no share coordinators: a group's coordinator stores its queues, so use key type 0";
            return Err(Rejection::new(ErrorCode::InvalidRequest, message.to_owned()));
        }
        other => return Err(Rejection::new(ErrorCode::InvalidRequest, format!("unknown coordinator type {other}"))),
    }
    Ok(())
}

fn look_up_coordinator(rights: &Rights<'_>, key_type: i8, key: &str) -> Result<Coordinator, Rejection> {
    check_key(rights, key_type, key)?;

    let Rights { context, image } = rights;
    let name = coordinator_topic(key_type).unwrap_or(OFFSETS_TOPIC);
    let Some(topic) = image.topic(name) else {
        return Err(Rejection::new(ErrorCode::CoordinatorNotAvailable, format!("the topic {name} does not exist yet")));
    };
    let partition = coordinator_partition(topic, key);
    let mut node_id = PartitionLeader::of(&context.server, topic, partition).node_id;
    if node_id < 0 {
        node_id = substitute(&context.server, image, topic.id, partition).unwrap_or(node_id);
    }

    let Some(listener) = image.brokers.get(&node_id).and_then(|broker| context.listener(broker)) else {
        return Err(Rejection::new(ErrorCode::CoordinatorNotAvailable, format!("{name}-{partition} has no leader")));
    };
    Ok(Coordinator { node_id, host: listener.host.clone(), port: i32::from(listener.port), ..Coordinator::default() })
}

/// Returns the node of another replica to report as the coordinator during an election, or while this node is isolated.
/// If that node is not the leader, it answers with an error, and clients look up the coordinator again.
///
/// Returning an error here would be worse: after three errors, librdkafka waits forever to commit a transaction's
/// offsets.
fn substitute(server: &Server, image: &Image, topic: Uuid, partition: i32) -> Option<i32> {
    let is_offline = has_majority(server, image, Uuid::nil(), 0) && !has_majority(server, image, topic, partition);
    if is_offline {
        return None;
    }
    let nodes = image.partition(topic, partition)?.replicas.iter().map(|replica| replica.node_id);
    nodes
        .filter(|node_id| *node_id != server.node().identity().node_id)
        .max_by_key(|node_id| server.node().is_alive(*node_id))
}
