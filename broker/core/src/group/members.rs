//! Requests of members, each dispatched by the type of its group.

use std::collections::BTreeSet;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::leave_group_response::MemberResponse;
use highwater_protocol::message::{
    ConsumerGroupHeartbeatResponse, HeartbeatRequest, LeaveGroupRequest, LeaveGroupResponse, OffsetCommitRequest,
    SyncGroupRequest,
};
use highwater_protocol::rebalance::CauseKind;

use super::classic::{self, ClassicGroup, Join, reject_join, reject_sync};
use super::consumer::{
    self, ConsumerGroup, ConsumerHeartbeat, ConsumerSoftState, GroupError, JoinOutcome, LeaveOutcome,
};
use super::migrate::ReturningMember;
use super::{Decision, Group, GroupMachine, Reply, TypeChange, context, migrate};
use crate::machine::{LeaderContext, Token};
use crate::record::Change;

/// From this version of OffsetCommit on, a group that does not exist gets GROUP_ID_NOT_FOUND.
const GROUP_ID_NOT_FOUND_VERSION: i16 = 9;

impl GroupMachine {
    pub(super) fn join(&mut self, join: Join, token: Token, at: &LeaderContext<'_>, out: &mut Decision) {
        let id = join.request.group_id.clone();
        let member = &join.request.member_id;
        if let Err(code) = classic::check_join(&join.request, &at.cluster.group_config) {
            return reject_join(member, code, token, out);
        }
        if self.is_share(&id, &at.cluster.image) {
            return reject_join(member, ErrorCode::InconsistentGroupProtocol, token, out);
        }
        if let Err(rejection) = self.check_memory_for_member(&id, member, at.memory) {
            return reject_join(member, rejection.code, token, out);
        }

        match self.groups.get_mut(&id) {
            Some(Group::Classic(group)) => group.join(join, token, context(at), out),
            Some(Group::Consumer(group, soft)) if !group.is_empty() => {
                match consumer::join(group, soft, &join, context(at), &mut out.changes) {
                    Ok(JoinOutcome::Answered(response)) => {
                        if !out.changes.is_empty() {
                            out.causes.extend(group.cause_of_join(&response.member_id, &join));
                        }
                        out.reply(token, Reply::Join(response));
                    }
                    Ok(JoinOutcome::Downgrades { replaced, member, response }) => {
                        out.causes.push(join.cause(&response.member_id, CauseKind::Rejoined));
                        out.reply(token, Reply::Join(response.clone()));
                        let returning =
                            Some(ReturningMember { replaces: &replaced, id: &response.member_id, member: &member });
                        let classic = migrate::downgrade(group, &BTreeSet::new(), returning, context(at), out);
                        self.soft.type_change = Some((id.clone(), TypeChange::ToClassic(classic)));
                    }
                    Err(code) => {
                        out.changes.clear();
                        soft.is_hash_current = false;
                        reject_join(member, code, token, out);
                    }
                }
            }
            _ if !member.is_empty() => reject_join(member, ErrorCode::UnknownMemberId, token, out),
            Some(Group::Consumer(empty, _)) => {
                out.changes.extend(empty.tombstones());
                let mut group = ClassicGroup::new(&id, at.wall);
                group.join(join, token, context(at), out);
                self.soft.type_change = Some((id.clone(), TypeChange::ToClassic(group)));
            }
            None | Some(Group::Share(_)) => {
                let mut group = ClassicGroup::new(&id, at.wall);
                group.join(join, token, context(at), out);
                self.groups.insert(id.clone(), Group::Classic(group));
            }
        }
        self.schedule(&id);
        self.trace(&id, at.wall, out);
    }

    pub(super) fn sync(&mut self, request: SyncGroupRequest, token: Token, at: &LeaderContext<'_>, out: &mut Decision) {
        let id = request.group_id.clone();
        match self.groups.get_mut(&id) {
            None | Some(Group::Share(_)) => reject_sync(ErrorCode::UnknownMemberId, token, out),
            Some(Group::Classic(group)) => group.sync(request, token, context(at), out),
            Some(Group::Consumer(group, soft)) => match consumer::sync(group, soft, &request, context(at)) {
                Ok(response) => out.reply(token, Reply::Sync(response)),
                Err(code) => reject_sync(code, token, out),
            },
        }
        self.schedule(&id);
        self.trace(&id, at.wall, out);
    }

    pub(super) fn heartbeat(&mut self, request: &HeartbeatRequest, at: &LeaderContext<'_>) -> ErrorCode {
        let HeartbeatRequest { group_id, generation_id, member_id, group_instance_id, .. } = request;
        match self.groups.get_mut(group_id) {
            None | Some(Group::Share(_)) => ErrorCode::UnknownMemberId,
            // A longer session needs no earlier deadline.
            Some(Group::Classic(group)) => {
                group.heartbeat(member_id, group_instance_id.as_deref(), *generation_id, at.now)
            }
            Some(Group::Consumer(group, soft)) => {
                let code = consumer::classic_heartbeat(group, soft, request, context(at));
                self.schedule_member(group_id, member_id);
                code
            }
        }
    }

    pub(super) fn leave(
        &mut self,
        request: &LeaveGroupRequest,
        at: &LeaderContext<'_>,
        out: &mut Decision,
    ) -> LeaveGroupResponse {
        let mut members = Vec::new();
        let mut leaving = BTreeSet::new();
        for member in &request.members {
            let code = match self.groups.get_mut(&request.group_id) {
                None | Some(Group::Share(_)) => ErrorCode::UnknownMemberId,
                Some(Group::Classic(group)) => group.leave(member, context(at), out),
                Some(Group::Consumer(group, _)) => match consumer::find_leaving_member(group, member) {
                    Ok(id) => {
                        if !leaving.contains(&id) {
                            out.causes.extend(group.cause(&id, CauseKind::Left, member.reason.as_deref()));
                        }
                        leaving.insert(id);
                        ErrorCode::None
                    }
                    Err(code) => code,
                },
            };
            members.push(MemberResponse {
                member_id: member.member_id.clone(),
                group_instance_id: member.group_instance_id.clone(),
                error_code: code.number(),
            });
        }

        if !leaving.is_empty() {
            self.remove_consumers(&request.group_id, &leaving, at, out);
        }
        self.schedule(&request.group_id);
        self.trace(&request.group_id, at.wall, out);
        LeaveGroupResponse { members, ..LeaveGroupResponse::default() }
    }

    pub(super) fn consumer_heartbeat(
        &mut self,
        heartbeat: &ConsumerHeartbeat,
        at: &LeaderContext<'_>,
        out: &mut Decision,
    ) -> ConsumerGroupHeartbeatResponse {
        // Without this, a topic that is created and deleted between two updates would go unnoticed.
        self.update_cluster(&at.cluster.image);
        let answer = if heartbeat.request.member_epoch < 0 {
            self.leave_consumer_group(heartbeat, at, out)
        } else {
            self.join_or_stay(heartbeat, at, out)
        };

        let id = &heartbeat.request.group_id;
        if out.changes.is_empty() {
            self.schedule_member(id, &heartbeat.request.member_id);
        } else {
            self.schedule(id);
            let member = answer.as_ref().ok().and_then(|response| response.member_id.as_deref());
            let group = self.groups.get(id).and_then(Group::as_consumer);
            out.causes.extend(member.and_then(|member| heartbeat.cause(member, group)));
            self.trace(id, at.wall, out);
        }
        answer.unwrap_or_else(consumer::rejection_response)
    }

    fn join_or_stay(
        &mut self,
        heartbeat: &ConsumerHeartbeat,
        at: &LeaderContext<'_>,
        out: &mut Decision,
    ) -> Result<ConsumerGroupHeartbeatResponse, GroupError> {
        consumer::check_assignor(&heartbeat.request, &at.cluster.group_config.consumer.assignors)?;
        let id = &heartbeat.request.group_id;
        if self.is_share(id, &at.cluster.image) {
            let message = format!("Group {id} is a share group or a subscription: use another group id.");
            return Err(GroupError::new(ErrorCode::GroupIdNotFound, message));
        }

        let is_joining = heartbeat.request.member_epoch == 0;
        if is_joining {
            self.check_memory_for_member(id, &heartbeat.request.member_id, at.memory)?;
        }

        let mut changes = Vec::new();
        let classic = match self.groups.get_mut(id) {
            Some(Group::Consumer(group, soft)) => {
                let answer = consumer::heartbeat(group, soft, heartbeat, context(at), &mut changes);
                if answer.is_err() {
                    // The rejected heartbeat recorded nothing, so the next one must compare the hash again.
                    soft.is_hash_current = false;
                }
                let response = answer?;
                out.changes.append(&mut changes);
                return Ok(response);
            }
            Some(Group::Classic(classic)) => Some(classic),
            None | Some(Group::Share(_)) => None,
        };

        if self.generations.contains_key(id) {
            changes.push(Change::group(id, None));
        }
        let group = migrate::new_consumer_group(id, classic.as_deref(), is_joining, context(at), &mut changes)?;
        let mut soft = ConsumerSoftState::of_upgraded(&group, at.now);
        let response = consumer::heartbeat(&group, &mut soft, heartbeat, context(at), &mut changes)?;

        // Only now is the heartbeat accepted. A rejected one must leave the classic group as it is.
        if let Some(classic) = classic {
            classic.reject_waiting_members(out);
        }
        out.changes.append(&mut changes);
        self.soft.type_change = Some((id.clone(), TypeChange::ToConsumer(soft)));
        Ok(response)
    }

    fn leave_consumer_group(
        &mut self,
        heartbeat: &ConsumerHeartbeat,
        at: &LeaderContext<'_>,
        out: &mut Decision,
    ) -> Result<ConsumerGroupHeartbeatResponse, GroupError> {
        let id = &heartbeat.request.group_id;
        match consumer::leave(self.consumer_group(id)?, &heartbeat.request, &mut out.changes)? {
            LeaveOutcome::Temporary(response) => Ok(response),
            LeaveOutcome::Permanent(member, response) => {
                self.remove_consumers(id, &[member].into(), at, out);
                Ok(response)
            }
        }
    }

    /// Finds a consumer group.
    pub(super) fn consumer_group(&self, id: &str) -> Result<&ConsumerGroup, GroupError> {
        let message = match self.groups.get(id) {
            Some(Group::Consumer(group, _)) => return Ok(group),
            Some(Group::Classic(_)) => format!("Group {id} is a classic group: use DescribeGroups."),
            Some(Group::Share(_)) => format!("Group {id} is a share group: use ShareGroupDescribe."),
            None => format!("Group {id} does not exist."),
        };
        Err(GroupError::new(ErrorCode::GroupIdNotFound, message))
    }

    /// Removes members of a consumer group. If only classic members remain, the group is downgraded.
    fn remove_consumers(&mut self, id: &str, members: &BTreeSet<String>, at: &LeaderContext<'_>, out: &mut Decision) {
        let Some(Group::Consumer(group, soft)) = self.groups.get_mut(id) else { return };
        if migrate::downgrades(group, members, context(at)) {
            let classic = migrate::downgrade(group, members, None, context(at), out);
            self.soft.type_change = Some((id.to_owned(), TypeChange::ToClassic(classic)));
        } else {
            consumer::fence(group, soft, members, context(at), &mut out.changes);
        }
    }

    pub(super) fn check_commit(
        &mut self,
        request: &OffsetCommitRequest,
        version: i16,
        at: &LeaderContext<'_>,
    ) -> Result<(), ErrorCode> {
        self.check_memory_for_commit(request, at.memory)?;

        let OffsetCommitRequest { group_id, member_id, group_instance_id, .. } = request;
        let generation = request.generation_id_or_member_epoch;
        match self.groups.get_mut(group_id) {
            Some(Group::Classic(group)) => {
                group.check_commit(member_id, group_instance_id.as_deref(), generation, at.now)
            }
            Some(Group::Consumer(group, _)) => group.check_commit(request, version),
            Some(Group::Share(_)) => Err(ErrorCode::GroupIdNotFound),
            None if at.cluster.image.subscription(group_id).is_some() => Err(ErrorCode::GroupIdNotFound),
            None if generation < 0 => {
                self.groups.insert(group_id.clone(), Group::Classic(ClassicGroup::simple(group_id)));
                Ok(())
            }
            None if version >= GROUP_ID_NOT_FOUND_VERSION => Err(ErrorCode::GroupIdNotFound),
            None => Err(ErrorCode::IllegalGeneration),
        }
    }

    /// Removes the members of a group that have timed out, and runs the group's other timed work that is due.
    pub(super) fn expire_group(&mut self, id: &str, at: &LeaderContext<'_>, out: &mut Decision) {
        self.expire_share_members(id, at, out);
        match self.groups.get_mut(id) {
            None | Some(Group::Share(_)) => {}
            Some(Group::Classic(group)) => group.expire(context(at), out),
            Some(Group::Consumer(group, soft)) => {
                let expired = soft.expired_members(group, at.now);
                for member in &expired {
                    out.causes.extend(group.cause(member, soft.timeout_of(member, at.now), None));
                }
                if !expired.is_empty() {
                    self.remove_consumers(id, &expired, at, out);
                } else if soft.match_regexes_at.is_some_and(|due| due <= at.now) {
                    consumer::resolve(group, soft, context(at), &mut out.changes);
                }
            }
        }
        self.schedule(id);
        self.trace(id, at.wall, out);
    }
}
