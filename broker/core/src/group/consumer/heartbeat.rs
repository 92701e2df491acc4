//! ConsumerGroupHeartbeat: a member joins or stays, reports changes, and learns its assignment.

use std::collections::BTreeSet;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::consumer_group_heartbeat_request::TopicPartitions as OwnedPartitions;
use highwater_protocol::message::consumer_group_heartbeat_response::{Assignment, TopicPartitions};
use highwater_protocol::message::describe_rebalances_response::DescribedCause;
use highwater_protocol::message::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use highwater_protocol::rebalance::CauseKind;

use super::member::{self, Member, MemberState, Owned, Partitions};
use super::reconcile::{MemberGoal, reconcile};
use super::target::{self, Membership};
use super::{ConsumerGroup, ConsumerRecords, ConsumerSoftState, GroupError, metadata_hash, regex};
use crate::config::group::Assignor;
use crate::controller::security::acls::Viewer;
use crate::group::Context;
use crate::record::Change;
use crate::time::millis;

/// The first version of ConsumerGroupHeartbeat in which members generate their own ids.
const CLIENT_MEMBER_ID_VERSION: i16 = 1;

/// A well-formed heartbeat, with what the broker knows about its client.
pub struct ConsumerHeartbeat {
    pub(in crate::group) request: ConsumerGroupHeartbeatRequest,
    client_id: String,
    client_host: String,
    /// The member id to use if the request has none.
    new_member_id: String,
    /// The client's identity for ACL checks. It is set only if there are topics that the client may not describe.
    pub viewer: Option<Viewer>,
}

impl ConsumerHeartbeat {
    /// Checks a heartbeat. Returns an error response if it is malformed.
    pub fn new(
        request: ConsumerGroupHeartbeatRequest,
        version: i16,
        (client_id, client_host): (String, String),
        new_member_id: String,
    ) -> Result<Self, ConsumerGroupHeartbeatResponse> {
        match check(&request, version) {
            Ok(()) => Ok(Self { request, client_id, client_host, new_member_id, viewer: None }),
            Err(message) => Err(rejection_response(GroupError::new(ErrorCode::InvalidRequest, message))),
        }
    }

    /// Returns what this accepted heartbeat of the member `id` changes that may start a rebalance, if anything. `group`
    /// is the consumer group before the heartbeat.
    pub(in crate::group) fn cause(&self, id: &str, group: Option<&ConsumerGroup>) -> Option<DescribedCause> {
        if self.request.member_epoch < 0 {
            return group?.cause(id, CauseKind::Left, None);
        }

        let known = group.and_then(|group| group.known_member(id, self.request.instance_id.as_deref()));
        let Some(before) = known else {
            return Some(self.applied_to(&Member::default()).actor(id).cause(CauseKind::Joined, None));
        };
        let member = self.applied_to(before);
        let has_changed =
            member.topics != before.topics || member.regex != before.regex || member.assignor != before.assignor;
        has_changed.then(|| member.actor(id).cause(CauseKind::SubscriptionChanged, None))
    }

    /// Returns a copy of the member `before`, updated from this heartbeat. Fields that the request omits keep their
    /// values.
    fn applied_to(&self, before: &Member) -> Member {
        let request = &self.request;
        let mut member = before.clone();
        if request.instance_id.is_some() {
            member.instance_id.clone_from(&request.instance_id);
        }
        if request.rack_id.is_some() {
            member.rack_id.clone_from(&request.rack_id);
        }
        if request.server_assignor.is_some() {
            member.assignor.clone_from(&request.server_assignor);
        }
        if request.rebalance_timeout_ms != -1 {
            member.rebalance_timeout_ms = request.rebalance_timeout_ms;
        }
        if let Some(topics) = &request.subscribed_topic_names {
            member.topics = topics.iter().cloned().collect();
        }
        if let Some(regex) = &request.subscribed_topic_regex {
            member.regex.clone_from(regex);
        }

        member.client_id.clone_from(&self.client_id);
        member.client_host.clone_from(&self.client_host);
        member.classic = None;
        member
    }
}

/// Returns the ConsumerGroupHeartbeat response that reports an error.
pub(in crate::group) fn rejection_response(rejection: GroupError) -> ConsumerGroupHeartbeatResponse {
    ConsumerGroupHeartbeatResponse {
        error_code: rejection.code.number(),
        error_message: Some(rejection.message),
        ..ConsumerGroupHeartbeatResponse::default()
    }
}

fn check(request: &ConsumerGroupHeartbeatRequest, version: i16) -> Result<(), &'static str> {
    let epoch = request.member_epoch;

    let needs_member_id = version >= CLIENT_MEMBER_ID_VERSION || epoch > 0 || epoch == member::LEAVE_EPOCH;
    if needs_member_id && is_blank(&request.member_id) {
        return Err("The member id is empty: a member must generate a UUID and keep it.");
    }
    if is_blank(&request.group_id) {
        return Err("The group id must not be empty.");
    }
    if request.instance_id.as_deref().is_some_and(is_blank) {
        return Err("The instance id is empty: a dynamic member must send null.");
    }
    if request.rack_id.as_deref().is_some_and(is_blank) {
        return Err("The rack id is empty: a member without a rack must send null.");
    }
    match epoch {
        0 if request.rebalance_timeout_ms == -1 => Err("A join (epoch 0) requires a rebalance timeout."),
        0 if !request.topic_partitions.as_ref().is_some_and(Vec::is_empty) => {
            Err("A join (epoch 0) requires an empty list of owned partitions.")
        }
        0 if request.subscribed_topic_names.is_none() && request.subscribed_topic_regex.is_none() => {
            Err("A join (epoch 0) requires a subscription: topic names, a regular expression, or both.")
        }
        member::STATIC_LEAVE_EPOCH if request.instance_id.is_none() => {
            Err("Epoch -2 is for static members only, and the instance id is missing.")
        }
        ..member::STATIC_LEAVE_EPOCH => Err(
            "The member epoch is below -2: send -2 or -1 to leave, 0 to join, or else the epoch of the last response.",
        ),
        _ => Ok(()),
    }
}

/// Whether a string contains only spaces and ASCII control characters below U+0020.
pub(in crate::group) fn is_blank(text: &str) -> bool {
    text.chars().all(|character| character <= ' ')
}

/// Rejects an assignor that is not enabled.
pub(in crate::group) fn check_assignor(
    request: &ConsumerGroupHeartbeatRequest,
    assignors: &[Assignor],
) -> Result<(), GroupError> {
    let Some(requested) = &request.server_assignor else { return Ok(()) };
    if assignors.iter().any(|assignor| assignor.name() == requested) {
        return Ok(());
    }
    let known: Vec<&str> = assignors.iter().map(|assignor| assignor.name()).collect();
    let message =
        format!("Unknown assignor {requested}: choose one of {}, or send null for the first one.", known.join(", "));
    Err(GroupError::new(ErrorCode::UnsupportedAssignor, message))
}

/// A member with the changes of one request, before it is reconciled.
pub(super) struct MemberUpdate<'a> {
    pub(super) id: &'a str,
    /// The member before the request.
    pub(super) before: Member,
    /// The member with the request's changes.
    pub(super) member: Member,
    /// The id of the static member that this member replaces.
    pub(super) replaces: Option<String>,
    /// The partitions that the member owns, if the request lists them.
    pub(super) owned: Option<&'a [OwnedPartitions]>,
}

/// The result of recording a member's changes, which the assignment and reconciliation steps need.
struct RecordedUpdate {
    group_epoch: i32,
    /// Whether the member's subscription has changed.
    has_resubscribed: bool,
}

/// Handles the heartbeat of a member that joins the group or remains in it.
pub(in crate::group) fn heartbeat(
    group: &ConsumerGroup,
    soft: &mut ConsumerSoftState,
    heartbeat: &ConsumerHeartbeat,
    at: Context<'_>,
    out: &mut Vec<Change>,
) -> Result<ConsumerGroupHeartbeatResponse, GroupError> {
    let ConsumerHeartbeat { request, new_member_id, viewer, .. } = heartbeat;
    let instance = request.instance_id.as_deref();
    group.check_max_size(&request.member_id, instance, at.config.consumer.max_size)?;

    let id = if request.member_id.is_empty() { new_member_id } else { &request.member_id };
    let owned = request.topic_partitions.as_deref();
    let (before, replaces) = match instance {
        None => (group.find_dynamic_member(id, request, owned)?, None),
        Some(instance) => group.find_static_member(id, instance, request, owned)?,
    };

    let member = heartbeat.applied_to(&before);
    soft.note_viewer(id, viewer.as_ref());
    let member_update = MemberUpdate { id, before, member, replaces, owned };
    let member = group.update_member(soft, &member_update, at, out)?;

    let settings = at.consumer(&group.id);
    soft.extend_session(id, at.now.after_ms(settings.session_timeout_ms));
    soft.clear_classic_deadlines(id);

    let is_full_request = request.rebalance_timeout_ms != -1
        && (request.subscribed_topic_names.is_some() || request.subscribed_topic_regex.is_some())
        && request.topic_partitions.is_some();
    let sends_assignment =
        request.member_epoch == 0 || is_full_request || member.assigned != member_update.before.assigned;
    Ok(ConsumerGroupHeartbeatResponse {
        member_id: Some(id.clone()),
        member_epoch: member.epoch,
        heartbeat_interval_ms: settings.heartbeat_interval_ms,
        assignment: sends_assignment.then(|| assignment(&member.assigned)),
        ..ConsumerGroupHeartbeatResponse::default()
    })
}

fn assignment(owned: &Owned) -> Assignment {
    let mut topic_partitions = Vec::with_capacity(owned.len());
    for (topic_id, partitions) in owned {
        topic_partitions
            .push(TopicPartitions { topic_id: *topic_id, partitions: partitions.keys().copied().collect() });
    }
    Assignment { topic_partitions }
}

impl ConsumerGroup {
    fn find_dynamic_member(
        &self,
        id: &str,
        request: &ConsumerGroupHeartbeatRequest,
        owned: Option<&[OwnedPartitions]>,
    ) -> Result<Member, GroupError> {
        let member = match self.member(id) {
            Err(_) if request.member_epoch == 0 => Member::default(),
            known => known?.clone(),
        };
        check_epoch(&member, request.member_epoch, owned)?;
        Ok(member)
    }

    /// Finds a static member, and the id of the member that it replaces.
    fn find_static_member(
        &self,
        id: &str,
        instance: &str,
        request: &ConsumerGroupHeartbeatRequest,
        owned: Option<&[OwnedPartitions]>,
    ) -> Result<(Member, Option<String>), GroupError> {
        let known = self.static_member(instance).and_then(|known| Some((known, self.members.get(known)?)));
        if request.member_epoch == 0 {
            let Some((former, existing)) = known else {
                return Ok((self.members.get(id).cloned().unwrap_or_default(), None));
            };
            if !existing.is_classic() && existing.epoch != member::STATIC_LEAVE_EPOCH {
                let message = format!(
                    "Instance id {instance} is used by member {former} of group {}: member {id} can join once that member has left or \
                     its session has timed out.",
                    self.id
                );
                return Err(GroupError::new(ErrorCode::UnreleasedInstanceId, message));
            }
            return Ok((existing.rejoining(), Some(former.clone())));
        }

        let existing = self.check_instance(id, instance)?;
        check_epoch(existing, request.member_epoch, owned)?;
        Ok((existing.clone(), None))
    }

    /// Finds the member with an instance id, and checks its member id.
    pub(super) fn check_instance(&self, id: &str, instance: &str) -> Result<&Member, GroupError> {
        let known = self.static_member(instance).and_then(|known| Some((known, self.members.get(known)?)));
        let Some((known, member)) = known else {
            let message =
                format!("Group {} has no static member with instance id {instance}: join with epoch 0.", self.id);
            return Err(GroupError::new(ErrorCode::UnknownMemberId, message));
        };
        if known != id {
            let message = format!("Instance id {instance} now belongs to member {known}, not to {id}.");
            return Err(GroupError::new(ErrorCode::FencedInstanceId, message));
        }
        Ok(member)
    }

    /// Records a member's changes. If necessary, starts a new group epoch and computes a new target assignment. Then
    /// reconciles the member with that assignment.
    pub(super) fn update_member(
        &self,
        soft: &mut ConsumerSoftState,
        member_update: &MemberUpdate<'_>,
        at: Context<'_>,
        out: &mut Vec<Change>,
    ) -> Result<Member, GroupError> {
        let RecordedUpdate { group_epoch: epoch, has_resubscribed } =
            self.record_update(soft, member_update, at, out)?;

        let replaces = member_update.replaces.as_deref();
        let settings = at.consumer(&self.id);
        let is_due = epoch > self.assignment_epoch && self.may_assign(at.wall.0, settings.assignment_interval_ms);
        let (target_epoch, target) = if is_due {
            let membership = Membership::with(self, member_update.id, &member_update.member, replaces);
            let mut all = target::compute(self, &membership, epoch, at, out);
            (epoch, all.remove(member_update.id))
        } else {
            (self.assignment_epoch, self.target.get(replaces.unwrap_or(member_update.id)).cloned())
        };
        let target = target.unwrap_or_default();
        self.reconcile_member(soft, member_update, (target_epoch, &target), has_resubscribed, at, out)
    }

    /// Records a member's changes. Starts a new group epoch if they affect the assignment.
    fn record_update(
        &self,
        soft: &mut ConsumerSoftState,
        member_update: &MemberUpdate<'_>,
        at: Context<'_>,
        out: &mut Vec<Change>,
    ) -> Result<RecordedUpdate, GroupError> {
        let records = ConsumerRecords(&self.id);
        let MemberUpdate { id, before, member, replaces, .. } = member_update;
        let regex_change = regex::check_change(self, before, member)?;

        if let Some(former) = replaces {
            records.remove_member(former, out);
            soft.remove_member(former);
            out.push(records.member(id, Some(before)));
            out.push(records.target_member(id, Some(self.target.get(former).unwrap_or(&Partitions::new()))));
            out.push(records.assignment(id, Some(before)));
        }
        if member != before {
            out.push(records.member(id, Some(member)));
        }
        regex::note_change(self, soft, before, member, at, out);

        let has_new_topics = member.topics != before.topics;
        // Most heartbeats change nothing, so the other members need not be checked.
        if soft.is_hash_current && member == before && replaces.is_none() {
            return Ok(RecordedUpdate { group_epoch: self.epoch, has_resubscribed: false });
        }

        let membership = Membership::with(self, id, member, replaces.as_deref());
        let has_changed = has_new_topics
            || regex_change == regex::RegexChange::Resolved
            || self.changes_assignor(before, member, &membership, at.config.consumer.default_assignor().name());
        let mut epoch = self.epoch;
        if has_changed || !soft.is_hash_current {
            let hash = self.metadata_hash_with(&membership, at);
            if has_changed || hash != self.metadata_hash {
                epoch += 1;
                out.push(records.metadata(Some((epoch, hash))));
            }
            soft.is_hash_current = true;
        }

        debug_assert!(!has_new_topics || epoch > self.epoch, "new topics in the old epoch (heartbeat step 1)");

        let has_resubscribed = has_new_topics || regex_change != regex::RegexChange::No;
        Ok(RecordedUpdate { group_epoch: epoch, has_resubscribed })
    }

    /// Moves a member towards its part of the target assignment.
    fn reconcile_member(
        &self,
        soft: &mut ConsumerSoftState,
        member_update: &MemberUpdate<'_>,
        (epoch, target): (i32, &Partitions),
        has_resubscribed: bool,
        at: Context<'_>,
        out: &mut Vec<Change>,
    ) -> Result<Member, GroupError> {
        let MemberUpdate { id, member, owned, .. } = member_update;
        if !has_resubscribed && member.is_reconciled_to(epoch) {
            return Ok(member.clone());
        }

        let goal = MemberGoal {
            epoch,
            target,
            subscribed: self.subscribed_ids(member, at.image),
            has_resubscribed,
            is_held: &|topic, partition| self.is_held(topic, partition),
            owned: *owned,
            deleted: &soft.deleted,
        };
        let next = reconcile(member, &goal)?;
        debug_assert!(
            next.held().all(|(topic, partition)| member.assigned_in_epoch(topic, partition).is_some()
                || !self.is_held(topic, partition)),
            "member {id} gets a partition that another may still have (heartbeat step 3)"
        );

        if next != *member {
            out.push(ConsumerRecords(&self.id).assignment(id, Some(&next)));
            if !next.is_classic() {
                let until = at.now.after_ms(millis(next.rebalance_timeout_ms));
                soft.set_revoke_deadline(id, (next.state == MemberState::Unrevoked).then_some((until, next.epoch)));
            }
        }
        Ok(next)
    }

    fn changes_assignor(&self, before: &Member, member: &Member, with: &Membership<'_>, default: &str) -> bool {
        if before.assignor == member.assignor {
            return false;
        }
        let current = Self::preferred_assignor(self.members.values());
        let updated = Self::preferred_assignor(with.members());
        current.as_deref().unwrap_or(default) != updated.as_deref().unwrap_or(default)
    }

    fn metadata_hash_with(&self, membership: &Membership<'_>, at: Context<'_>) -> i64 {
        let mut topics: BTreeSet<&String> = membership.members().flat_map(|member| &member.topics).collect();
        let regexes: BTreeSet<&String> = membership.members().map(|member| &member.regex).collect();
        let resolved = self.resolved_regexes.iter().filter(|(regex, _)| regexes.contains(regex));
        topics.extend(resolved.flat_map(|(_, resolved)| &resolved.topics));
        metadata_hash(topics.into_iter(), at.image)
    }
}

impl Member {
    /// Returns a copy of this member with its epochs reset to 0, for a rejoin under another member id.
    pub(super) fn rejoining(&self) -> Self {
        Self { epoch: 0, previous_epoch: 0, ..self.clone() }
    }
}

fn check_epoch(member: &Member, epoch: i32, owned: Option<&[OwnedPartitions]>) -> Result<(), GroupError> {
    let known = member.epoch;
    if epoch == 0 || epoch == known {
        return Ok(());
    }

    // The last response was lost, and the member owns nothing beyond that response.
    let is_previous = epoch < known && epoch == member.previous_epoch;
    if is_previous && owned.is_some_and(|owned| is_all_assigned(member, owned)) {
        return Ok(());
    }

    let message = format!(
        "The member sent epoch {epoch}, but its epoch is {known}: it must give up all partitions and rejoin with epoch 0."
    );
    Err(GroupError::new(ErrorCode::FencedMemberEpoch, message))
}

fn is_all_assigned(member: &Member, owned: &[OwnedPartitions]) -> bool {
    owned.iter().all(|topic| {
        let Some(assigned) = member.assigned.get(&topic.topic_id) else { return false };
        topic.partitions.iter().all(|partition| assigned.contains_key(partition))
    })
}
