//! ShareGroupHeartbeat: a member joins, stays or leaves, and learns which partitions to read.
//!
//! A member gets its new partitions at once. Nothing is revoked first, because records are locked, not partitions.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::coordinator_record::share_member_value::AssignedTopic;
use highwater_protocol::coordinator_record::{ShareGroupValue, ShareMemberValue};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::share_group_heartbeat_response::{Assignment, TopicPartitions};
use highwater_protocol::message::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};

use super::assignor::{self, ShareSubscriber};
use super::queues::{GroupQueues, topic_record};
use super::{ShareGroup, ShareSoftState, check_id, taken_by_subscription};
use crate::controller::image::Image;
use crate::group::consumer::{GroupError, Partitions, is_blank, metadata_hash};
use crate::group::{Context, Decision, Group, GroupMachine, context};
use crate::machine::LeaderContext;
use crate::queue::{Generation, Origin};
use crate::record::Change;

/// The epoch with which a member leaves.
const LEAVE_EPOCH: i32 = -1;
/// Maximum number of characters in a member id, which is the length of a UUID with hyphens.
const MAX_MEMBER_ID_CHARS: usize = 36;
/// Size limit for all topic names in one member's subscription.
const MAX_SUBSCRIPTION_BYTES: usize = 1024 * 1024;

/// A well-formed heartbeat, with what the broker knows about its client.
pub struct ShareHeartbeat {
    request: ShareGroupHeartbeatRequest,
    client_id: String,
    client_host: String,
}

/// A group with the changes of one heartbeat.
struct Update<'a> {
    id: &'a str,
    value: ShareGroupValue,
    members: BTreeMap<&'a str, &'a ShareMemberValue>,
}

impl ShareHeartbeat {
    /// Checks a heartbeat. Returns an error response if it is malformed.
    pub fn new(
        mut request: ShareGroupHeartbeatRequest,
        (client_id, client_host): (String, String),
    ) -> Result<Self, ShareGroupHeartbeatResponse> {
        check(&request).map_err(rejection_response)?;
        if let Some(topics) = &mut request.subscribed_topic_names {
            topics.sort_unstable();
            topics.dedup();
        }
        Ok(Self { request, client_id, client_host })
    }

    /// Returns the member's state after this heartbeat. `before` is `None` for a new member.
    fn applied_to(&self, before: Option<&ShareMemberValue>) -> ShareMemberValue {
        let mut member = before.cloned().unwrap_or_else(|| ShareMemberValue { rack_id: None, ..Default::default() });
        member.rack_id = self.request.rack_id.clone().or(member.rack_id);
        member.client_id.clone_from(&self.client_id);
        member.client_host.clone_from(&self.client_host);
        if let Some(topics) = &self.request.subscribed_topic_names {
            member.subscribed_topic_names.clone_from(topics);
        }
        member
    }
}

impl GroupMachine {
    pub(in crate::group) fn share_heartbeat(
        &mut self,
        heartbeat: &ShareHeartbeat,
        at: &LeaderContext<'_>,
        out: &mut Decision,
    ) -> ShareGroupHeartbeatResponse {
        let ShareGroupHeartbeatRequest { group_id: id, member_id, member_epoch, .. } = &heartbeat.request;
        self.update_cluster(&at.cluster.image);
        if let Err(rejection) = self.check_share_member(&heartbeat.request, context(at)) {
            return rejection_response(rejection);
        }

        if let Err(rejection) = self.check_memory_for_member(id, member_id, at.memory) {
            return rejection_response(rejection);
        }

        let response = ShareGroupHeartbeatResponse { member_id: Some(member_id.clone()), ..Default::default() };
        if *member_epoch == LEAVE_EPOCH {
            self.remove_share_members(id, &[member_id.clone()].into(), &at.cluster.image, out);
            return ShareGroupHeartbeatResponse { member_epoch: LEAVE_EPOCH, ..response };
        }

        let generation = self.next_generation(at);
        let known = self.groups.get(id).and_then(Group::as_share);
        let origin = Origin::of_client(heartbeat.request.is_from_highwater, &at.cluster.image);
        let new = ShareGroup::new(id, origin, generation, &at.cluster.image);
        let group = known.unwrap_or(&new);
        let queues = self.queues.of(id, known);
        let soft = self.soft.shares.entry(id.clone()).or_default();
        let (value, member) = stay(heartbeat, group, queues, soft, generation, context(at), &mut out.changes);

        let before = group.members.get(member_id);
        if known.is_none() || value != group.value {
            out.changes.push(Change::share_group(id, Some(&value)));
        }
        if before != Some(&member) {
            out.changes.push(Change::share_member(id, member_id, Some(&member)));
        }

        // A member with another epoch may have missed the last response.
        let lacks_assignment = heartbeat.request.subscribed_topic_names.is_some()
            || *member_epoch != before.map_or(0, |before| before.epoch)
            || before.is_none_or(|before| before.assignment != member.assignment);
        let settings = context(at).share(id);
        soft.sessions.insert(member_id.clone(), at.now.after_ms(settings.session_timeout_ms));
        self.schedule(id);
        ShareGroupHeartbeatResponse {
            member_epoch: member.epoch,
            heartbeat_interval_ms: settings.heartbeat_interval_ms,
            assignment: lacks_assignment.then(|| assignment(member.assignment)),
            ..response
        }
    }

    /// Removes the members whose sessions have ended.
    pub(in crate::group) fn expire_share_members(&mut self, id: &str, at: &LeaderContext<'_>, out: &mut Decision) {
        let expired = self.soft.shares.get(id).map(|soft| soft.expired(at.now)).unwrap_or_default();
        if !expired.is_empty() {
            self.remove_share_members(id, &expired, &at.cluster.image, out);
        }
    }

    fn remove_share_members(&mut self, id: &str, leaving: &BTreeSet<String>, image: &Image, out: &mut Decision) {
        let Some(Group::Share(group)) = self.groups.get(id) else {
            // The entry that was to create the group could not be appended.
            self.soft.shares.remove(id);
            return;
        };
        let mut update = Update::of(id, group);
        update.members.retain(|member, _| !leaving.contains(*member));
        update.value.metadata_hash = metadata_hash(update.topics().into_iter(), image);
        update.value.epoch = update.value.epoch.saturating_add(1);
        out.changes.extend(leaving.iter().map(|member| Change::share_member(id, member, None)));
        out.changes.push(Change::share_group(id, Some(&update.value)));

        if update.members.is_empty() {
            self.soft.shares.remove(id);
        } else if let Some(soft) = self.soft.shares.get_mut(id) {
            soft.sessions.retain(|member, _| !leaving.contains(member));
        }
        self.schedule(id);
    }

    fn check_share_member(&self, request: &ShareGroupHeartbeatRequest, at: Context<'_>) -> Result<(), GroupError> {
        let ShareGroupHeartbeatRequest { group_id: id, member_id, member_epoch: epoch, .. } = request;
        let group = self.share_group(id)?;
        let is_subscription = match group {
            Some(group) => group.has_subscription(),
            None => at.image.subscription(id).is_some(),
        };
        if is_subscription {
            return Err(taken_by_subscription(id));
        }

        let Some(group) = group else {
            if *epoch == 0 {
                return Ok(());
            }
            let message = format!("Group {id} does not exist: join with epoch 0.");
            return Err(GroupError::new(ErrorCode::GroupIdNotFound, message));
        };

        let max_size = at.config.share.max_size;
        match group.members.get(member_id) {
            None if *epoch != LEAVE_EPOCH && group.members.len() >= max_size => {
                let message = format!("Group {id} is full: group.share.max.size is {max_size}.");
                Err(GroupError::new(ErrorCode::GroupMaxSizeReached, message))
            }
            None if *epoch != 0 => {
                let message = format!("Group {id} has no member {member_id}: join with epoch 0.");
                Err(GroupError::new(ErrorCode::UnknownMemberId, message))
            }
            Some(member) if ![0, LEAVE_EPOCH, member.epoch, member.previous_epoch].contains(epoch) => {
                let known = member.epoch;
                let message = format!("The member sent epoch {epoch}, but its epoch is {known}: rejoin with epoch 0.");
                Err(GroupError::new(ErrorCode::FencedMemberEpoch, message))
            }
            _ => Ok(()),
        }
    }
}

/// Returns the group and the member after the heartbeat of a member that joins the group or remains in it. Writes a
/// record for each topic that is new to the group.
fn stay(
    heartbeat: &ShareHeartbeat,
    group: &ShareGroup,
    queues: GroupQueues<'_>,
    soft: &mut ShareSoftState,
    generation: Generation,
    at: Context<'_>,
    out: &mut Vec<Change>,
) -> (ShareGroupValue, ShareMemberValue) {
    let ShareGroupHeartbeatRequest { group_id: id, member_id, .. } = &heartbeat.request;
    let before = group.members.get(member_id);
    let mut member = heartbeat.applied_to(before);
    let mut update = Update::of(id, group);
    update.members.insert(member_id, &member);

    let has_resubscribed = before.is_none_or(|before| before.subscribed_topic_names != member.subscribed_topic_names);
    if has_resubscribed || !soft.is_hash_current {
        let names = update.topics();
        for topic in names.iter().filter_map(|name| at.image.topic(name)) {
            if queues.topic(topic.id).is_none() {
                out.push(topic_record(id, topic, generation, at.image));
            }
        }

        let hash = metadata_hash(names.into_iter(), at.image);
        if has_resubscribed || hash != update.value.metadata_hash {
            update.value.epoch = update.value.epoch.saturating_add(1);
            update.value.metadata_hash = hash;
        }
        soft.is_hash_current = true;
    }
    update.assign_if_due(soft, at);

    let value = update.value;
    let target = soft.target.as_ref().and_then(|target| target.get(member_id));
    member.assignment = Vec::new();
    for (topic_id, partitions) in target.into_iter().flatten() {
        // The target may be older than the member's subscription.
        let Some(topic) = at.image.topic_by_id(*topic_id) else { continue };
        if member.subscribed_topic_names.binary_search(&topic.name).is_ok() {
            let partitions = partitions.iter().copied().collect();
            member.assignment.push(AssignedTopic { topic_id: *topic_id, partitions });
        }
    }

    if member.epoch != value.assignment_epoch {
        member.previous_epoch = member.epoch;
        member.epoch = value.assignment_epoch;
    }
    (value, member)
}

impl<'a> Update<'a> {
    fn of(id: &'a str, group: &'a ShareGroup) -> Self {
        let members = group.members.iter().map(|(id, member)| (id.as_str(), member)).collect();
        Self { id, value: group.value.clone(), members }
    }

    /// Returns the names of all subscribed topics.
    fn topics(&self) -> BTreeSet<&'a String> {
        self.members.values().flat_map(|member| &member.subscribed_topic_names).collect()
    }

    /// Computes a target assignment if this leader has none, or if the group has changed and the assignment interval
    /// has passed.
    fn assign_if_due(&mut self, soft: &mut ShareSoftState, at: Context<'_>) {
        let last = self.value.assignment_timestamp;
        let interval_ms = at.share(self.id).assignment_interval_ms;
        let is_waiting = (last..last.saturating_add(interval_ms)).contains(&at.wall.0);
        let has_changed = self.value.epoch > self.value.assignment_epoch;
        if soft.target.is_some() && (!has_changed || is_waiting) {
            return;
        }

        let mut subscribers = Vec::with_capacity(self.members.len());
        for (id, member) in &self.members {
            let topics = member.subscribed_topic_names.iter().filter_map(|name| at.image.topic(name));
            let topics = topics.map(|topic| (topic.id, i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX)));
            let former = soft.target.as_ref().and_then(|target| target.get(*id));
            let assigned = former.cloned().unwrap_or_else(|| partitions(member));
            subscribers.push(ShareSubscriber { topics: topics.collect(), assigned });
        }
        let target = assignor::assign(&subscribers);

        // The previous leader's target may have been another one, and an epoch must mean one assignment.
        if !has_changed && !subscribers.iter().map(|member| &member.assigned).eq(&target) {
            self.value.epoch = self.value.epoch.saturating_add(1);
        }
        if self.value.assignment_epoch != self.value.epoch {
            self.value.assignment_epoch = self.value.epoch;
            self.value.assignment_timestamp = at.wall.0;
        }
        soft.target = Some(self.members.keys().map(|id| (*id).to_owned()).zip(target).collect());
    }
}

fn partitions(member: &ShareMemberValue) -> Partitions {
    member.assignment.iter().map(|topic| (topic.topic_id, topic.partitions.iter().copied().collect())).collect()
}

fn assignment(topics: Vec<AssignedTopic>) -> Assignment {
    let topics =
        topics.into_iter().map(|AssignedTopic { topic_id, partitions }| TopicPartitions { topic_id, partitions });
    Assignment { topic_partitions: topics.collect() }
}

fn rejection_response(rejection: GroupError) -> ShareGroupHeartbeatResponse {
    ShareGroupHeartbeatResponse {
        error_code: rejection.code.number(),
        error_message: Some(rejection.message),
        ..ShareGroupHeartbeatResponse::default()
    }
}

fn check(request: &ShareGroupHeartbeatRequest) -> Result<(), GroupError> {
    let subscription_bytes: usize = request.subscribed_topic_names.iter().flatten().map(String::len).sum();
    let message = if is_blank(&request.member_id) || request.member_id.chars().count() > MAX_MEMBER_ID_CHARS {
        format!("The member id must have 1 to {MAX_MEMBER_ID_CHARS} characters: generate a UUID and keep it.")
    } else if is_blank(&request.group_id) {
        "The group id must not be empty.".to_owned()
    } else if request.rack_id.as_deref().is_some_and(is_blank) {
        "The rack id is empty: a member without a rack must send null.".to_owned()
    } else if request.member_epoch < LEAVE_EPOCH {
        "The member epoch is below -1: send -1 to leave, 0 to join, or else the epoch of the last response.".to_owned()
    } else if request.member_epoch == 0 && request.subscribed_topic_names.as_ref().is_none_or(Vec::is_empty) {
        "A join (epoch 0) requires the names of the subscribed topics.".to_owned()
    } else if subscription_bytes > MAX_SUBSCRIPTION_BYTES {
        format!(
            "The topic names have {subscription_bytes} bytes, and the limit is {MAX_SUBSCRIPTION_BYTES}: subscribe to fewer."
        )
    } else {
        return check_id(&request.group_id);
    };
    Err(GroupError::new(ErrorCode::InvalidRequest, message))
}
