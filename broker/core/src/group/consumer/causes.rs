//! Why a consumer group rebalances. A cause is recorded only if its decision starts a new group epoch.

use highwater_protocol::message::describe_rebalances_response::DescribedCause;
use highwater_protocol::rebalance::CauseKind;

use super::ConsumerGroup;
use super::member::Member;
use crate::group::classic::Join;
use crate::group::rebalances::{Actor, topics_of};

impl Member {
    /// Returns this member, whose id is `id`, as the one that causes a rebalance.
    pub(super) fn actor<'a>(&'a self, id: &'a str) -> Actor<'a> {
        Actor {
            member_id: id,
            instance_id: self.instance_id.as_deref(),
            client_id: &self.client_id,
            client_host: &self.client_host,
            rebalance_timeout_ms: self.rebalance_timeout_ms,
        }
    }
}

impl ConsumerGroup {
    /// Returns a cause that names the member `id`, if the group has that member.
    pub(in crate::group) fn cause(&self, id: &str, kind: CauseKind, reason: Option<&str>) -> Option<DescribedCause> {
        Some(self.members.get(id)?.actor(id).cause(kind, reason))
    }

    /// Returns what the accepted JoinGroup of the classic member `id` changes in this group, if anything.
    pub(in crate::group) fn cause_of_join(&self, id: &str, join: &Join) -> Option<DescribedCause> {
        let kind = match self.known_member(id, join.request.group_instance_id.as_deref()) {
            None => CauseKind::Joined,
            Some(known) if topics_of(&join.request.protocols)? != known.topics => CauseKind::SubscriptionChanged,
            Some(_) => return None,
        };
        Some(join.cause(id, kind))
    }

    /// Finds a member by its id, or else by its instance id.
    pub(super) fn known_member(&self, id: &str, instance: Option<&str>) -> Option<&Member> {
        self.members.get(id).or_else(|| self.members.get(self.static_member(instance?)?))
    }
}
