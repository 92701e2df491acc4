//! What the client of a request may do.
//!
//! Each handler asks on its own, because only it can name what the client may not use in its response. It asks before it
//! checks anything else, so that errors reveal nothing either. [`Rights`] is the only way to a partition, and a debug build
//! panics if a handler responds without having asked, or asks for something that its route does not list.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use highwater_core::controller::image::{Image, Topic};
use highwater_core::controller::topics::is_internal;
use highwater_core::data::DataMachine;
use highwater_node::{Node, Partition, Replica};
use highwater_protocol::acl::{Operation, ResourceType};
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::security::Access;
use highwater_services::security::access::Resource;
use uuid::Uuid;

use super::RequestContext;
use super::context::RequestParts;
use super::route::Needs;

/// Tracks in debug builds whether a request's handler has checked the client's permissions.
#[derive(Clone)]
pub(crate) struct RightsChecked(Option<Arc<AtomicBool>>);

impl RightsChecked {
    pub(crate) fn not_yet() -> Self {
        Self(cfg!(debug_assertions).then(Arc::default))
    }

    fn note(&self) {
        if let Some(rights_checked) = &self.0 {
            rights_checked.store(true, Ordering::Relaxed);
        }
    }

    /// Panics if a handler responds without having checked the client's permissions.
    pub(crate) fn check(&self, key: ApiKey, needs: Needs) {
        if let Some(rights_checked) = &self.0 {
            assert!(rights_checked.load(Ordering::Relaxed) || needs.is_empty(), "{} asks for no rights", key.name());
        }
    }
}

/// Returns the error message that names the permission that a client lacks.
pub(crate) fn missing_right(operation: Operation) -> String {
    format!("the client lacks the permission {operation}")
}

/// A client's permissions, according to one metadata image.
#[derive(Clone, Copy)]
pub(crate) struct Rights<'a> {
    pub(crate) context: &'a RequestContext,
    pub(crate) image: &'a Image,
}

/// A topic that the client may use.
#[derive(Clone, Copy)]
pub(crate) struct AllowedTopic<'a> {
    node: &'a Node,
    topic: &'a Topic,
}

impl AllowedTopic<'_> {
    /// Returns this node's replica of one of the topic's partitions, for reading.
    pub(crate) fn partition(self, partition: i32) -> Result<Arc<dyn Partition>, ErrorCode> {
        self.check_partition(partition)?;
        self.node.partition(self.topic.id, partition).ok_or(ErrorCode::NotLeaderOrFollower)
    }

    fn check_partition(self, partition: i32) -> Result<(), ErrorCode> {
        let is_known = usize::try_from(partition).is_ok_and(|partition| partition < self.topic.partitions.len());
        if is_known { Ok(()) } else { Err(ErrorCode::UnknownTopicOrPartition) }
    }
}

impl RequestContext {
    /// Returns the client's permissions, for a handler that checks any number of resources.
    pub(crate) fn rights<'a>(&'a self, image: &'a Image) -> Rights<'a> {
        self.rights_checked.note();
        Rights { context: self, image }
    }

    /// Checks that the client has a permission. A denial for a resource that the client named is logged.
    pub(crate) fn require(&self, operation: Operation, resource: Resource<'_>) -> Result<(), ErrorCode> {
        self.rights_checked.note();
        if !self.is_limited && !self.server.config().security.reports_only {
            return Ok(());
        }
        self.rights(&self.server.image()).require(operation, resource)
    }
}

impl<'a> Rights<'a> {
    /// Checks that the client has a permission. A denial for a resource that the client named is logged.
    pub(crate) fn require(&self, operation: Operation, resource: Resource<'_>) -> Result<(), ErrorCode> {
        self.check_listed(operation, resource);
        let server = &self.context.server;
        self.context.requester().require(
            server.security().authorizer(),
            server.security().audit(),
            self.image,
            operation,
            resource,
        )
    }

    /// Whether the client may do this with a resource that it did not name, as in a listing. A denial is not audited.
    pub(crate) fn may(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.check_listed(operation, resource);
        self.decide(operation, resource) == Access::Allowed
    }

    /// Whether the client may perform an operation on at least one topic, existing or not.
    pub(crate) fn may_with_any_topic(&self, operation: Operation) -> bool {
        let RequestParts { server, session, .. } = &**self.context;
        !self.context.is_limited
            || server.security().authorizer().allows_any(self.image, session, operation, ResourceType::Topic)
    }

    /// Returns the operations that the client may do with a resource, one bit for each of Kafka's. There are none if the
    /// client may not see the resource.
    pub(crate) fn operations(&self, resource: Resource<'_>) -> i32 {
        if !self.context.is_limited {
            return resource.operations();
        }
        if self.decide(Operation::Describe, resource) != Access::Allowed {
            return 0;
        }

        let mut allowed = 0;
        for operation in Operation::ALL.iter() {
            if self.decide(*operation, resource) == Access::Allowed {
                allowed |= 1 << operation.number();
            }
        }
        allowed & resource.operations()
    }

    /// Returns a partition of any topic, for reading.
    pub(crate) fn partition(
        &self,
        operation: Operation,
        name: &str,
        id: Uuid,
        partition: i32,
    ) -> Result<Arc<dyn Partition>, ErrorCode> {
        self.topic(operation, name, id)?.partition(partition)
    }

    /// Returns the replica of a partition that clients may write to. They never write to internal topics.
    pub(crate) fn replica(
        &self,
        operation: Operation,
        name: &str,
        id: Uuid,
        partition: i32,
    ) -> Result<Arc<Replica<DataMachine>>, ErrorCode> {
        let allowed = self.topic(operation, name, id)?;
        allowed.check_partition(partition)?;
        if is_internal(&allowed.topic.name) {
            return Err(ErrorCode::InvalidTopicException);
        }
        allowed.node.data(allowed.topic.id, partition).ok_or(ErrorCode::NotLeaderOrFollower)
    }

    /// Finds a topic by its id, or by its name if the id is zero, and checks the permission. An error reveals whether
    /// an id exists, but not whether a name does.
    pub(crate) fn topic(&self, operation: Operation, name: &str, id: Uuid) -> Result<AllowedTopic<'a>, ErrorCode> {
        let topic = if id.is_nil() {
            self.require(operation, Resource::Topic(name))?;
            self.image.topic(name).ok_or(ErrorCode::UnknownTopicOrPartition)?
        } else {
            let topic = self.image.topic_by_id(id).ok_or(ErrorCode::UnknownTopicId)?;
            self.require(operation, Resource::Topic(&topic.name))?;
            topic
        };
        Ok(AllowedTopic { node: self.context.server.node(), topic })
    }

    fn check_listed(&self, operation: Operation, resource: Resource<'_>) {
        debug_assert!(
            self.context.needs.contains(&(operation, resource.kind())),
            "{} asks for {operation} on a {}, which its route does not list",
            self.context.key.name(),
            resource.kind()
        );
    }

    fn decide(&self, operation: Operation, resource: Resource<'_>) -> Access {
        let RequestParts { server, session, is_limited, .. } = &**self.context;
        if !is_limited {
            return Access::Allowed;
        }
        server.security().authorizer().decide(self.image, session, operation, resource.kind(), resource.name())
    }
}
