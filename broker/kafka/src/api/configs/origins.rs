//! Finds out who has created the share groups whose settings a client describes. That decides about their defaults, and
//! only their coordinators know it.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use highwater_core::controller::image::{Image, ResourceType};
use highwater_core::internal_topics::OFFSETS_TOPIC;
use highwater_core::queue::Origin;
use highwater_core::rejection::Rejection;
use highwater_features::server::Server;
use highwater_node::{GroupsRequest, GroupsResponse, coordinator_partition};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::DescribeConfigsRequest;
use highwater_services::security::access::Resource;
use tokio::time::{sleep, timeout};

use crate::api::limits::{ORIGIN_CHECK, ORIGIN_WAIT};
use crate::api::request::RequestContext;

/// The ids of groups, by the partition of their coordinator.
pub(super) type GroupsByCoordinator = BTreeMap<i32, Vec<String>>;

/// Which kind of client created each share group, by group id, with `None` where the coordinator has not answered.
#[derive(Default)]
pub(super) struct Origins(BTreeMap<String, Option<Origin>>);

/// Returns the groups in a DescribeConfigs request whose coordinators have to be asked which kind of client created
/// them, since that decides their default settings.
pub(super) fn groups_to_ask_about(context: &RequestContext, request: &DescribeConfigsRequest) -> GroupsByCoordinator {
    let image = context.server.image();
    let mut groups = GroupsByCoordinator::new();
    // The coordinators of an older release would answer with a whole backup.
    let Some(offsets) = image.topic(OFFSETS_TOPIC).filter(|_| image.has_safe_queues()) else { return groups };

    let rights = context.rights(&image);
    for resource in &request.resources {
        let name = &resource.resource_name;
        if is_group(&image, resource.resource_type, name)
            && rights.may(Operation::DescribeConfigs, Resource::Group(name))
        {
            groups.entry(coordinator_partition(offsets, name)).or_default().push(name.clone());
        }
    }
    groups
}

fn is_group(image: &Image, resource_type: i8, name: &str) -> bool {
    resource_type == ResourceType::Group.number() && !name.is_empty() && image.subscription(name).is_none()
}

impl Origins {
    pub(super) async fn fetch(server: &Server, groups: GroupsByCoordinator) -> Self {
        let requests = groups.iter().map(|(partition, ids)| timeout(ORIGIN_WAIT, ask(server, *partition, ids)));
        let answers = join_all(requests).await;

        let mut origins = BTreeMap::new();
        for (ids, answer) in groups.into_values().zip(answers) {
            let Ok(response) = answer else {
                origins.extend(ids.into_iter().map(|id| (id, None)));
                continue;
            };
            for group in response.groups {
                let origin = group.share_origin.and_then(|origin| Origin::try_from(origin).ok());
                origins.insert(group.id, Some(origin.unwrap_or_default()));
            }
        }
        Self(origins)
    }

    /// Returns which kind of client created a group, which decides its default settings. Other groups get Kafka's
    /// defaults.
    pub(super) fn of(&self, group: &str) -> Result<Origin, Rejection> {
        self.0.get(group).copied().unwrap_or(Some(Origin::Members)).ok_or_else(|| {
            let message =
                format!("the coordinator of group {group}, which knows its defaults, did not answer: try again");
            Rejection::new(ErrorCode::CoordinatorNotAvailable, message)
        })
    }
}

/// Asks the coordinator of a `__consumer_offsets` partition which kind of client created these groups. Retries until it
/// answers.
async fn ask(server: &Server, partition: i32, ids: &[String]) -> GroupsResponse {
    loop {
        let request = GroupsRequest { partition, origins_of: ids.to_vec(), ..GroupsRequest::default() };
        let response = server.cluster().act(|actions| server.node().ask_about_groups(request, server.clock(), actions));
        match response.await {
            Some(response) => return response,
            None => sleep(ORIGIN_CHECK).await,
        }
    }
}
