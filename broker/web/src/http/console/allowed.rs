//! What ACLs allow the caller, so that pages can leave out the rest. Each request is still checked when it is made.

use highwater_client::admin::{CLUSTER, Operation, ResourceType};
use highwater_common::json::console::{Allowed, Operations, SubjectAccess};
use highwater_core::config::schema::DEFAULT_CONTEXT;
use highwater_core::controller::registry::SubjectName;

use super::{Answer, Caller, Query, answer, required};

/// Returns the names of the operations that the caller may do with a resource.
pub(super) fn operations(caller: &Caller, kind: ResourceType, name: &str) -> Operations {
    let allowed = Operation::ALL.iter().filter(|operation| caller.allows(**operation, kind, name));
    Operations(allowed.map(|operation| operation.name()).collect())
}

/// Returns the caller's permissions on the cluster, by which the console shows or hides its menu items and buttons.
pub(super) async fn overview(caller: Caller) -> Answer<Allowed> {
    let image = caller.server.image();
    let on_cluster = |operation| caller.allows(operation, ResourceType::Cluster, CLUSTER);
    let on_any =
        |operation, kind| caller.server.security().authorizer().allows_any(&image, &caller.session, operation, kind);
    answer(Allowed {
        backups: on_cluster(Operation::Describe) && caller.server.data().buckets().current().is_some(),
        cluster: operations(&caller, ResourceType::Cluster, CLUSTER),
        create_topics: on_cluster(Operation::Create) || on_any(Operation::Create, ResourceType::Topic),
        groups: on_cluster(Operation::Describe) || on_any(Operation::Describe, ResourceType::Group),
        create_subscriptions: on_any(Operation::AlterConfigs, ResourceType::Group)
            && on_any(Operation::Read, ResourceType::Group),
        mirrors: on_cluster(Operation::Describe) && image.mirrors.iter().next().is_some(),
        register_schemas: on_any(Operation::Write, ResourceType::Topic),
        transactions: on_any(Operation::Describe, ResourceType::TransactionalId),
    })
}

/// Returns what the caller may do with a subject, and the topic whose ACLs it has, if that exists.
pub(super) async fn subject(caller: Caller, query: Query) -> Answer<SubjectAccess> {
    let subject = SubjectName::parse(required(&query, "name")?, DEFAULT_CONTEXT)?;
    let topic = subject.topic();
    let exists =
        caller.allows(Operation::Describe, ResourceType::Topic, topic) && caller.server.image().topic(topic).is_some();
    answer(SubjectAccess {
        allowed: operations(&caller, ResourceType::Topic, topic),
        topic: exists.then(|| topic.to_owned()),
    })
}
