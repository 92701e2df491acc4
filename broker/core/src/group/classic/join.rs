//! JoinGroup in a classic group: collecting members until they form the next generation.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_rebalances_response::DescribedCause;
use highwater_protocol::message::join_group_request::JoinGroupRequestProtocol;
use highwater_protocol::message::join_group_response::JoinGroupResponseMember;
use highwater_protocol::message::{JoinGroupRequest, JoinGroupResponse};
use highwater_protocol::rebalance::CauseKind;

use super::{ClassicGroup, ClassicMember, ClassicState, RebalancePhase, reject_join, reject_sync};
use crate::config::group::GroupConfig;
use crate::group::rebalances::{Actor, topics_of};
use crate::group::{Context, Decision, Reply};
use crate::machine::Token;
use crate::time::millis;

/// Maximum number of protocols that a member may list in a JoinGroup request. Real clients list only a few.
const MAX_PROTOCOLS: usize = 64;
/// Size limit for the names and metadata of all protocols of one member. The group's metadata record stores them for
/// each member.
const MAX_PROTOCOL_BYTES: usize = 1 << 20;
/// Session timeout of a new member until its first response.
const NEW_MEMBER_TIMEOUT_MS: u64 = 300_000;
/// Shortest wait for static members to rejoin, if none has. Their rebalance timeout may be shorter.
const MIN_REJOIN_WAIT_MS: u64 = 1_000;
/// From this version on, a new member must join again with the member id that it is given (KIP-394).
pub(in crate::group) const MEMBER_ID_REQUIRED_VERSION: i16 = 4;
/// From this version on, a returning static leader is told to skip the assignment (KIP-814).
const SKIP_ASSIGNMENT_VERSION: i16 = 9;

/// A JoinGroup request with what the broker knows about its client.
pub struct Join {
    /// The client's request.
    pub request: JoinGroupRequest,
    /// The request's API version.
    pub version: i16,
    /// Client id.
    pub client_id: String,
    /// Address of the client.
    pub client_host: String,
    /// The member id to use if the request has none.
    pub new_member_id: String,
}

impl Join {
    /// Returns the cause of a rebalance that this request of the member `id` starts or prolongs.
    pub(in crate::group) fn cause(&self, id: &str, kind: CauseKind) -> DescribedCause {
        let actor = Actor {
            member_id: id,
            instance_id: self.request.group_instance_id.as_deref(),
            client_id: &self.client_id,
            client_host: &self.client_host,
            rebalance_timeout_ms: self.request.rebalance_timeout_ms,
        };
        actor.cause(kind, self.request.reason.as_deref())
    }
}

/// Checks what does not depend on the group: the session timeout, and the size of the protocols.
pub(in crate::group) fn check_join(request: &JoinGroupRequest, config: &GroupConfig) -> Result<(), ErrorCode> {
    let session = request.session_timeout_ms;
    if session < config.min_session_timeout_ms || session > config.max_session_timeout_ms {
        return Err(ErrorCode::InvalidSessionTimeout);
    }
    let protocols = &request.protocols;
    let bytes: usize = protocols.iter().map(|protocol| protocol.name.len() + protocol.metadata.len()).sum();
    if protocols.len() > MAX_PROTOCOLS || bytes > MAX_PROTOCOL_BYTES {
        return Err(ErrorCode::InconsistentGroupProtocol);
    }
    Ok(())
}

impl ClassicGroup {
    pub(in crate::group) fn join(&mut self, join: Join, token: Token, at: Context<'_>, out: &mut Decision) {
        let id = join.request.member_id.clone();
        if !self.admits_member(&id, at.config.max_size) {
            if self.members.contains_key(&id) {
                self.note_cause(&id, CauseKind::GroupFull, None, out);
                self.remove_and_rebalance(&id, at, out);
            }
            return reject_join(&id, ErrorCode::GroupMaxSizeReached, token, out);
        }
        if !self.supports(&join.request.protocol_type, &join.request.protocols) {
            return reject_join(&id, ErrorCode::InconsistentGroupProtocol, token, out);
        }

        if id.is_empty() {
            self.join_as_new(join, token, at, out);
        } else if self.pending_members.contains_key(&id) {
            self.add(id, join, token, at, out);
        } else if let Err(code) = self.check_member(&id, join.request.group_instance_id.as_deref()) {
            reject_join(&id, code, token, out);
        } else {
            self.rejoin(&id, &join, token, at, out);
        }
    }

    fn join_as_new(&mut self, join: Join, token: Token, at: Context<'_>, out: &mut Decision) {
        let id = join.new_member_id.clone();
        let known = join.request.group_instance_id.as_ref().and_then(|instance| self.static_members.get(instance));
        if let Some(old) = known.cloned() {
            return self.replace_static(&old, id, &join, token, at, out);
        }
        if join.request.group_instance_id.is_none() && join.version >= MEMBER_ID_REQUIRED_VERSION {
            self.pending_members.insert(id.clone(), at.now.after_ms(millis(join.request.session_timeout_ms)));
            return reject_join(&id, ErrorCode::MemberIdRequired, token, out);
        }
        self.add(id, join, token, at, out);
    }

    fn rejoin(&mut self, id: &str, join: &Join, token: Token, at: Context<'_>, out: &mut Decision) {
        let is_leader = self.leader.as_deref() == Some(id);
        let is_unchanged = self.members.get(id).is_some_and(|member| member.protocols == join.request.protocols);
        match self.state {
            // The group was emptied in the meantime.
            ClassicState::Empty => reject_join(id, ErrorCode::UnknownMemberId, token, out),
            ClassicState::CompletingRebalance if is_unchanged => {
                // The member has not received the last response.
                let response = self.join_response(id, is_leader);
                out.reply(token, Reply::Join(response));
            }
            ClassicState::Stable if is_unchanged && !is_leader => {
                let response = self.join_response(id, false);
                out.reply(token, Reply::Join(response));
            }
            _ => {
                self.note_rejoin(id, join, out);
                self.update(id, join, token, out);
                self.rebalance_or_complete(at, out);
            }
        }
    }

    /// Notes why the member `id` joins again, unless it only takes part in a rebalance that is being prepared.
    fn note_rejoin(&self, id: &str, join: &Join, out: &mut Decision) {
        let Some(member) = self.members.get(id) else { return };
        if self.has_consumers() && topics_of(&member.protocols) != topics_of(&join.request.protocols) {
            out.causes.push(join.cause(id, CauseKind::SubscriptionChanged));
        } else if self.state != ClassicState::PreparingRebalance {
            out.causes.push(join.cause(id, CauseKind::Rejoined));
        }
    }

    fn add(&mut self, id: String, join: Join, token: Token, at: Context<'_>, out: &mut Decision) {
        if self.state == ClassicState::PreparingRebalance && self.generation == 0 {
            self.has_new_member = true;
        }
        let JoinGroupRequest { protocol_type, group_instance_id, .. } = &join.request;
        if self.members.is_empty() {
            self.protocol_type = Some(protocol_type.clone());
        }
        if let Some(instance) = group_instance_id {
            self.static_members.insert(instance.clone(), id.clone());
        }
        self.pending_members.remove(&id);
        self.leader.get_or_insert_with(|| id.clone());

        out.causes.push(join.cause(&id, CauseKind::Joined));
        let mut member = ClassicMember::new(join);
        member.pending_join = Some(token);
        member.session_deadline = at.now.after_ms(NEW_MEMBER_TIMEOUT_MS);
        self.members.insert(id, member);
        self.rebalance_or_complete(at, out);
    }

    fn update(&mut self, id: &str, join: &Join, token: Token, out: &mut Decision) {
        let Some(member) = self.members.get_mut(id) else { return };
        member.update_from_join(&join.request);
        if let Some(former) = member.pending_join.replace(token) {
            // An earlier request of the same member must be repeated.
            reject_join(id, ErrorCode::RebalanceInProgress, former, out);
        }
    }

    /// Replaces the member id of a restarted static member with `new`, and fences requests that use the `old` id.
    fn replace_static(
        &mut self,
        old: &str,
        new: String,
        join: &Join,
        token: Token,
        at: Context<'_>,
        out: &mut Decision,
    ) {
        let Some(mut member) = self.members.remove(old) else { return };
        if let Some(joining) = member.pending_join.take() {
            reject_join(old, ErrorCode::FencedInstanceId, joining, out);
        }
        if let Some(syncing) = member.pending_sync.take() {
            reject_sync(ErrorCode::FencedInstanceId, syncing, out);
        }

        let former_leader = self.leader.clone();
        let former_protocol = self.protocol.clone();
        if let Some(instance) = &member.group_instance_id {
            self.static_members.insert(instance.clone(), new.clone());
        }

        member.update_from_join(&join.request);
        member.client_id = join.client_id.clone();
        member.client_host = join.client_host.clone();
        member.pending_join = Some(token);
        member.session_deadline = at.now.after_ms(member.session_ms());
        self.members.insert(new.clone(), member);
        if self.leader.as_deref() == Some(old) {
            self.leader = Some(new.clone());
        }

        if self.state != ClassicState::Stable || self.selected_protocol() != former_protocol {
            out.causes.push(join.cause(&new, CauseKind::Joined));
            return self.rebalance_or_complete(at, out);
        }

        // The selected protocol stays the same, so no rebalance is necessary: the member gets the current generation and
        // assignment.
        let is_leader = self.leader.as_deref() == Some(&*new);
        let can_skip = join.version >= SKIP_ASSIGNMENT_VERSION;
        let mut response = self.join_response(&new, is_leader && can_skip);
        response.skip_assignment = is_leader && can_skip;
        if !can_skip {
            // These versions cannot skip the assignment. With the old leader id, the member does not consider itself the
            // leader.
            response.leader = former_leader.unwrap_or_default();
        }

        if let Some(member) = self.members.get_mut(&new) {
            member.pending_join = None;
        }
        out.changes.push(self.record());
        out.reply(token, Reply::Join(response));
    }

    fn rebalance_or_complete(&mut self, at: Context<'_>, out: &mut Decision) {
        if self.state == ClassicState::PreparingRebalance {
            self.try_complete_join(at, out);
        } else {
            self.prepare_rebalance(at, out);
        }
    }

    pub(in crate::group) fn prepare_rebalance(&mut self, at: Context<'_>, out: &mut Decision) {
        for member in self.members.values_mut() {
            if let Some(syncing) = member.pending_sync.take() {
                reject_sync(ErrorCode::RebalanceInProgress, syncing, out);
                member.session_deadline = at.now.after_ms(member.session_ms());
            }
        }

        let was_empty = self.state == ClassicState::Empty;
        self.set_state(ClassicState::PreparingRebalance, at.wall);
        if was_empty {
            let delay = at.config.initial_rebalance_delay_ms;
            let remaining_ms = self.rebalance_ms().saturating_sub(delay);
            self.has_new_member = false;
            self.phase_deadline = Some((at.now.after_ms(delay), RebalancePhase::Initial { remaining_ms }));
        } else {
            self.phase_deadline = Some((at.now.after_ms(self.rebalance_ms()), RebalancePhase::Join));
            self.try_complete_join(at, out);
        }
    }

    pub(super) fn try_complete_join(&mut self, at: Context<'_>, out: &mut Decision) {
        let is_initial = matches!(self.phase_deadline, Some((_, RebalancePhase::Initial { .. })));
        let have_all_joined =
            self.pending_members.is_empty() && self.members.values().all(|member| member.pending_join.is_some());
        if self.state == ClassicState::PreparingRebalance && have_all_joined && !is_initial {
            self.complete_join(at, out);
        }
    }

    /// Forms the next generation from the members that have joined.
    pub(super) fn complete_join(&mut self, at: Context<'_>, out: &mut Decision) {
        self.phase_deadline = None;

        for id in self.ids_where(|member| member.pending_join.is_none()) {
            self.note_cause(&id, CauseKind::RebalanceTimeout, None, out);
        }

        // Static members stay until their sessions end, even if they have not rejoined.
        for id in self.ids_where(|member| member.pending_join.is_none() && member.group_instance_id.is_none()) {
            self.remove_member(&id);
        }
        if !self.members.is_empty() && !self.elect_leader() {
            // There are only static members, and none of them has rejoined.
            let wait_ms = self.rebalance_ms().max(MIN_REJOIN_WAIT_MS);
            self.phase_deadline = Some((at.now.after_ms(wait_ms), RebalancePhase::Join));
            return;
        }

        self.generation += 1;
        if self.members.is_empty() {
            self.protocol = None;
            self.set_state(ClassicState::Empty, at.wall);
            out.changes.push(self.record());
            return;
        }

        self.protocol = self.selected_protocol();
        self.set_state(ClassicState::CompletingRebalance, at.wall);
        let ids: Vec<String> = self.members.keys().cloned().collect();
        for id in ids {
            let is_leader = self.leader.as_deref() == Some(&*id);
            let response = self.join_response(&id, is_leader);
            let Some(member) = self.members.get_mut(&id) else { continue };
            member.is_new = false;
            member.has_synced = false;
            member.session_deadline = at.now.after_ms(member.session_ms());
            if let Some(token) = member.pending_join.take() {
                out.reply(token, Reply::Join(response));
            }
        }
        self.phase_deadline = Some((at.now.after_ms(self.rebalance_ms()), RebalancePhase::Sync));
    }

    /// Makes sure that the group leader is a member that has rejoined in this rebalance, and picks another leader if
    /// not. Returns `false` if no member has rejoined.
    fn elect_leader(&mut self) -> bool {
        let leader = self.leader.as_ref().and_then(|id| self.members.get(id));
        if leader.is_some_and(|leader| leader.pending_join.is_some()) {
            return true;
        }

        let Some((id, _)) = self.members.iter().find(|(_, member)| member.pending_join.is_some()) else {
            return false;
        };
        self.leader = Some(id.clone());
        true
    }

    /// Returns a member's JoinGroup response for the current generation.
    fn join_response(&self, id: &str, with_members: bool) -> JoinGroupResponse {
        let mut members = Vec::new();
        if with_members {
            for (member_id, member) in &self.members {
                let metadata = self.protocol.as_deref().and_then(|protocol| member.metadata(protocol));
                members.push(JoinGroupResponseMember {
                    member_id: member_id.clone(),
                    group_instance_id: member.group_instance_id.clone(),
                    metadata: metadata.cloned().unwrap_or_default(),
                });
            }
        }

        JoinGroupResponse {
            generation_id: self.generation,
            protocol_type: self.protocol_type.clone(),
            protocol_name: self.protocol.clone(),
            leader: self.leader.clone().unwrap_or_default(),
            member_id: id.to_owned(),
            members,
            ..JoinGroupResponse::default()
        }
    }

    fn admits_member(&self, id: &str, max_size: usize) -> bool {
        let is_here = self.members.contains_key(id);
        match self.state {
            ClassicState::Empty => true,
            ClassicState::PreparingRebalance => {
                let joining = self.members.values().filter(|member| member.pending_join.is_some()).count();
                self.members.get(id).is_some_and(|member| member.pending_join.is_some()) || joining < max_size
            }
            ClassicState::CompletingRebalance | ClassicState::Stable => is_here || self.members.len() < max_size,
        }
    }

    fn supports(&self, kind: &str, protocols: &[JoinGroupRequestProtocol]) -> bool {
        if self.state == ClassicState::Empty {
            return !kind.is_empty() && !protocols.is_empty();
        }
        self.protocol_type() == Some(kind) && protocols.iter().any(|protocol| self.is_supported_by_all(&protocol.name))
    }
}
