//! What the tasks of one subscription and one topic are to do, as of one revision and the rights of its owner.

use std::sync::Arc;
use std::sync::atomic::AtomicI64;
use std::time::Duration;

use highwater_client::internal::explain_denial;
use highwater_core::controller::image::Image;
use highwater_core::controller::security::quotas::QuotaKey;
use highwater_core::controller::subscriptions::{DeliverySettings, SigningKey, Subscription};
use highwater_filter::Filter;
use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_services::base::budget::Budget;
use highwater_services::base::heavy_tasks::HeavyTasks;
use highwater_services::base::sharing::{CallerId, Hold, Pool};
use highwater_services::security::access::{Requester, Resource};
use highwater_services::security::{Access, Session};
use uuid::Uuid;

use super::limits::{PUSH_BYTES, PUSH_READING_BYTES, PUSH_WAITING_BYTES};
use super::service::Push;
use crate::push::deliveries::TopicDelivery;

/// The client id of all subscriptions, in quotas and in the audit log.
pub(super) const CLIENT_ID: &str = "push";

/// What the supervisor wants a partition's delivery task to do.
#[derive(Clone)]
pub(super) enum Instruction {
    Deliver(Arc<Plan>),
    Pause,
    /// Stop delivering, for the given reason, until somebody has fixed it.
    Stop(String),
}

/// Everything that delivery tasks need to push one topic's records for one revision of a subscription.
pub(super) struct Plan {
    pub(super) subscription: Arc<Subscription>,
    pub(super) settings: DeliverySettings,
    pub(super) filter: Filter,
    /// The signing key of the previous secret, and the time until which requests are also signed with it.
    pub(super) replaced_key: Option<(SigningKey, i64)>,
    pub(super) cluster_id: Uuid,
    pub(super) topic: String,
    pub(super) topic_id: Uuid,
    pub(super) owner: Arc<Session>,
    /// The identity under which the subscription gets its fair share of the node's resources: its owner, the host of
    /// its endpoint, and its id.
    pub(super) caller_id: CallerId,
    pub(super) resources: Arc<Resources>,
    pub(super) delivery: Arc<TopicDelivery>,
    /// When the endpoint last accepted a record of any partition, in monotonic milliseconds.
    pub(super) succeeded_at: AtomicI64,
}

/// The memory, request and thread budgets that all push subscriptions of a node share.
pub(super) struct Resources {
    pub(super) requests: Arc<Pool>,
    /// The memory budget for the records of requests in flight.
    pub(super) bytes: Arc<Pool>,
    /// The memory budget for reads from logs. No request holds any of it, so endpoints that hang do not block reads.
    pub(super) reading: Arc<Pool>,
    /// The memory budget for records that wait for their requests.
    pub(super) waiting_bytes: Arc<Pool>,
    /// The threads that decode records. Producers have their own threads for that, and never wait behind subscriptions.
    pub(super) decoding: HeavyTasks,
}

impl Resources {
    pub(super) fn new(budget: &Budget) -> Self {
        let pools = &budget.pools;
        Self {
            requests: pools.add("push_requests", budget.push_limit(), Hold::Long),
            bytes: pools.add_buffers("push_request_bytes", PUSH_BYTES, Hold::Long),
            reading: pools.add("push_read_bytes", PUSH_READING_BYTES, Hold::Long),
            waiting_bytes: pools.add_buffers("push_waiting_bytes", PUSH_WAITING_BYTES, Hold::Long),
            decoding: HeavyTasks::new(budget, "push_threads"),
        }
    }
}

impl Plan {
    /// Whether the newest metadata image still has this revision of the subscription, and still lets its owner read.
    /// This is checked because the supervisor learns of a change slightly later than clients do.
    pub(super) fn is_in_force(&self, push: &Push) -> bool {
        let image = push.cluster.image();
        let own = &self.subscription;
        let Some(newest) = image.subscription(&own.name) else { return false };
        newest.id == own.id
            && newest.revision == own.revision
            && self.may_read(push, &image, Resource::Topic(&self.topic))
            && self.may_read(push, &image, Resource::Group(&own.name))
    }

    fn may_read(&self, push: &Push, image: &Image, resource: Resource<'_>) -> bool {
        let access =
            push.security.authorizer().decide(image, &self.owner, Operation::Read, resource.kind(), resource.name());
        access == Access::Allowed
    }

    /// Charges bytes that were read against the consumer quota of the subscription's owner. If there is a quota,
    /// returns the throttle time and the quota's rate.
    pub(super) fn charge(&self, push: &Push, bytes: usize) -> Option<(Duration, f64)> {
        let client = (self.owner.user(), CLIENT_ID);
        push.limits.charge_client(client, QuotaKey::ConsumerByteRate, bytes as f64)
    }
}

/// Returns why a subscription may not deliver a topic, or `None` if it may. The permission checks are audited like
/// those of a ShareFetch.
pub(super) fn obstacle(push: &Push, image: &Image, subscription: &Subscription, topic: &str) -> Option<String> {
    let settings = match &subscription.settings {
        Ok(settings) => settings,
        Err(why) => return Some(format!("this release cannot use the settings: {why}")),
    };
    if image.share_version() == 0 {
        return Some("share.version is 0: run `highwater cluster upgrade finish`".to_owned());
    }

    let owner = Session::of_owner(&subscription.owner);
    let requester = Requester { session: &owner, client_id: CLIENT_ID, key: ApiKey::ShareFetch };
    let mut rights =
        vec![(Operation::Read, Resource::Group(&subscription.name)), (Operation::Read, Resource::Topic(topic))];
    if let Some(dead_letter_topic) = &settings.dead_letter {
        rights.push((Operation::Write, Resource::Topic(dead_letter_topic)));
    }

    for (operation, resource) in rights {
        if requester.require(push.security.authorizer(), push.security.audit(), image, operation, resource).is_err() {
            return Some(format!(
                "its owner lacks a permission. Grant it again, or take the subscription over with `highwater subscription alter`: {}",
                explain_denial(owner.user(), operation, resource.kind(), resource.name())
            ));
        }
    }
    None
}
