//! DescribeSubscriptions (key 32007): returns subscriptions without their secrets, and what this node does for the partitions
//! that it leads. On request, it lists the subscriptions and dead-letter queues that depend on a user instead.

use highwater_core::config::declared::group::LETTER_TOPIC;
use highwater_core::controller::image::ResourceType;
use highwater_core::controller::subscriptions::{Owner, SettingValue, Subscription, not_found};
use highwater_core::queue::QueueId;
use highwater_core::rejection::Rejection;
use highwater_features::push::deliveries::PartitionStatus;
use highwater_features::server::Server;
use highwater_protocol::acl::Operation::Describe;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_subscriptions_response::{
    DescribedDelivery, DescribedDependent, DescribedSetting, DescribedSubscription,
};
use highwater_protocol::message::{DescribeSubscriptionsRequest, DescribeSubscriptionsResponse};
use highwater_protocol::subscription::DeliveryState;
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;

use crate::api::limits::DESCRIBED_SUBSCRIPTIONS;
use crate::api::request::rights::{Rights, missing_right};
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, request: DescribeSubscriptionsRequest, _: &mut Actions) -> Answer {
    context.respond_broad(move |context| {
        let image = context.server.image();
        let rights = context.rights(&image);
        if request.include_dependents {
            return dependents(&rights);
        }

        let leader = request.include_partitions.then_some(&*context.server);
        let subscriptions = match request.names {
            Some(names) if names.len() > DESCRIBED_SUBSCRIPTIONS => return too_many(names.len()),
            Some(names) => names.into_iter().map(|name| named(&rights, name, leader)).collect(),
            None => {
                let visible = image
                    .subscriptions()
                    .filter(|subscription| rights.may(Describe, Resource::Group(&subscription.name)));
                visible.map(|subscription| described(subscription, leader)).collect()
            }
        };
        DescribeSubscriptionsResponse { subscriptions, ..Default::default() }
    })
}

/// Lists the subscriptions and dead-letter queues that run with a user's permissions. This needs a permission on the
/// cluster, because an administrator of users need not have one on their groups.
fn dependents(rights: &Rights<'_>) -> DescribeSubscriptionsResponse {
    if let Err(code) = rights.require(Describe, Resource::Cluster) {
        return DescribeSubscriptionsResponse {
            error_code: code.number(),
            error_message: Some(missing_right(Describe)),
            ..Default::default()
        };
    }

    let image = rights.image;
    let mut dependents = Vec::new();
    for subscription in image.subscriptions() {
        if !subscription.owner.is_administrator {
            let owner = subscription.owner.principal.clone();
            dependents.push(DescribedDependent { owner, group: subscription.name.clone(), is_subscription: true });
        }
    }
    for group in image.configured_resources(ResourceType::Group) {
        let settings = image.settings(ResourceType::Group, group);
        if LETTER_TOPIC.get(settings).is_some()
            && let Some(Owner { principal, is_administrator: false, .. }) = Owner::of_group(settings)
        {
            dependents.push(DescribedDependent { owner: principal, group: group.to_owned(), is_subscription: false });
        }
    }
    DescribeSubscriptionsResponse { lists_dependents: true, dependents, ..Default::default() }
}

fn too_many(names: usize) -> DescribeSubscriptionsResponse {
    DescribeSubscriptionsResponse {
        error_code: ErrorCode::InvalidRequest.number(),
        error_message: Some(format!("the request has {names} names, and the limit is {DESCRIBED_SUBSCRIPTIONS}")),
        ..Default::default()
    }
}

fn named(rights: &Rights<'_>, name: String, leader: Option<&Server>) -> DescribedSubscription {
    let allowed =
        rights.require(Describe, Resource::Group(&name)).map_err(|code| Rejection::new(code, missing_right(Describe)));
    match allowed.and_then(|()| rights.image.subscription(&name).ok_or_else(|| not_found(&name))) {
        Ok(subscription) => described(subscription, leader),
        Err(Rejection { code, message }) => DescribedSubscription {
            name,
            error_code: code.number(),
            error_message: Some(message),
            ..Default::default()
        },
    }
}

fn described(subscription: &Subscription, leader: Option<&Server>) -> DescribedSubscription {
    let setting =
        |SettingValue { name, value, is_default, is_secret }| DescribedSetting { name, value, is_default, is_secret };
    DescribedSubscription {
        name: subscription.name.clone(),
        id: subscription.id,
        owner: subscription.owner.principal.clone(),
        is_paused: subscription.is_paused,
        is_paused_by_deletion: subscription.is_paused_by_deletion,
        settings: subscription.describe().into_iter().map(setting).collect(),
        partitions: leader.map(|server| partitions(server, subscription)).unwrap_or_default(),
        ..Default::default()
    }
}

fn partitions(server: &Server, subscription: &Subscription) -> Vec<DescribedDelivery> {
    let image = server.image();
    let mut partitions = Vec::new();
    for topic in subscription.topics.iter().filter_map(|name| image.topic(name)) {
        for (partition, mut status) in server.push().deliveries().partitions(&subscription.name, &topic.name) {
            // Records that wait for their letters fill the window, as blocked ones do.
            let queue = QueueId { group: subscription.name.clone(), topic_id: topic.id, partition };
            let unwritten = server.data().queues().unwritten_dead_letters.lock().get(&queue).cloned();
            if let Some((_, why)) = unwritten
                && status.state < DeliveryState::Blocked
                && !subscription.is_paused
            {
                status.state = DeliveryState::Blocked;
                status.last_error = Some((format!("cannot write dead letters: {why}"), server.clock().wall.0));
            }
            partitions.push(delivery(&topic.name, partition, status));
        }
    }
    partitions
}

fn delivery(topic: &str, partition: i32, status: PartitionStatus) -> DescribedDelivery {
    let (last_error, last_error_ms) = status.last_error.unzip();
    DescribedDelivery {
        topic: topic.to_owned(),
        partition,
        state: status.state.name().to_owned(),
        since_ms: status.since_ms,
        in_flight: i32::try_from(status.in_flight).expect("a partition has few lanes"),
        last_error,
        last_error_ms: last_error_ms.unwrap_or(-1),
    }
}
