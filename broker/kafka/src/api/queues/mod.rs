//! Taking and settling the records of queues: for share consumers, and for workers without a session.

mod acknowledgements;
pub(super) mod receive;
pub(super) mod settle;
pub(super) mod share_acknowledge;
pub(super) mod share_fetch;
mod taking;

use highwater_core::config::declared::group::SHARE_ORDER;
use highwater_core::config::share::DeliveryOrder;
use highwater_core::controller::image::{ResourceType, Topic};
use highwater_core::controller::topics::is_internal;
use highwater_core::queue::{MAX_GROUP_ID_BYTES, Origin, QueueError};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;
use highwater_services::queue::{QUEUES_OFF, Queue};
use highwater_services::security::access::Resource;
use uuid::Uuid;

use super::request::RequestContext;
use super::request::rights::Rights;

/// Checks that the cluster has queues, and that the client may use those of a group.
fn check_group(rights: &Rights<'_>, group: Option<&str>) -> Result<(), QueueError> {
    if rights.image.share_version() == 0 {
        return Err(QueueError::new(ErrorCode::UnsupportedVersion, QUEUES_OFF));
    }
    let wrong_id = || invalid(format!("a group id has 1 to {MAX_GROUP_ID_BYTES} bytes"));
    let group = group.ok_or_else(wrong_id)?;
    if let Err(code) = rights.require(Operation::Read, Resource::Group(group)) {
        return Err(QueueError::new(code, "the client may not read from the group"));
    }
    if (1..=MAX_GROUP_ID_BYTES).contains(&group.len()) { Ok(()) } else { Err(wrong_id()) }
}

/// Returns a queue on this node, if the client may read its topic.
fn open(
    rights: &Rights<'_>,
    group: &str,
    (topic_id, partition): PartitionId,
    origin: Origin,
) -> Result<Queue, QueueError> {
    let topic = readable_topic(rights, topic_id)?;
    if is_internal(&topic.name) {
        // Java's share consumer takes the codes that would fit better for its own failure.
        return Err(QueueError::new(
            ErrorCode::TopicAuthorizationFailed,
            format!("{} is internal, and is no queue", topic.name),
        ));
    }
    if rights.image.partition(topic_id, partition).is_none() {
        return Err(QueueError::new(
            ErrorCode::UnknownTopicOrPartition,
            format!("{} has no partition {partition}", topic.name),
        ));
    }
    let queue = Queue::open(rights.context.server.data().queues(), group, topic_id, partition, origin)?;
    Ok(queue.for_user(rights.context.session.user()))
}

fn readable_topic<'a>(rights: &Rights<'a>, topic_id: Uuid) -> Result<&'a Topic, QueueError> {
    let Some(topic) = rights.image.topic_by_id(topic_id) else {
        return Err(QueueError::new(ErrorCode::UnknownTopicId, "no topic has this id"));
    };
    if let Err(code) = rights.require(Operation::Read, Resource::Topic(&topic.name)) {
        return Err(QueueError::new(code, "the client may not read from the topic"));
    }
    Ok(topic)
}

/// Returns a share group's record lock duration in milliseconds.
fn lock_ms(context: &RequestContext, group: &str) -> i32 {
    let cluster = context.server.node().cluster();
    let own = cluster.image.settings(ResourceType::Group, group);
    i32::try_from(cluster.group_config.share.for_group(own).lock_ms).unwrap_or(i32::MAX)
}

/// Whether a share group keeps the order of keys.
fn keeps_key_order(context: &RequestContext, group: &str) -> bool {
    let image = context.server.image();
    SHARE_ORDER.get(image.settings(ResourceType::Group, group)) == DeliveryOrder::Key
}

fn invalid(message: impl Into<String>) -> QueueError {
    QueueError::new(ErrorCode::InvalidRequest, message)
}

/// Returns the code and the message of a result, as responses have them.
fn error_fields(result: Result<(), QueueError>) -> (i16, Option<String>) {
    result.map_or_else(|error| (error.code.number(), Some(error.message)), |()| (0, None))
}
