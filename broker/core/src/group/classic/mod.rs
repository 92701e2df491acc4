//! A classic group: its members join, one of them assigns the partitions, and all send heartbeats.
//!
//! This is soft state of the leader. The replicated part is the group's record, which is written by [`ClassicGroup::sync`]
//! and when the group becomes empty. A new leader starts from it ([`ClassicGroup::from_record`]).

mod join;
mod member;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use highwater_protocol::coordinator_record::GroupMetadataValue;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{Monotonic, Timestamp};
use highwater_protocol::message::leave_group_request::MemberIdentity;
use highwater_protocol::message::{JoinGroupResponse, SyncGroupRequest, SyncGroupResponse};
use highwater_protocol::rebalance::CauseKind;

pub use self::join::Join;
pub(super) use self::join::MEMBER_ID_REQUIRED_VERSION;
pub(super) use self::join::check_join;
pub(super) use self::member::ClassicMember;
use super::rebalances::Actor;
use super::{Context, Decision, Reply, embedded};
use crate::machine::Token;
use crate::record::Change;
use crate::time::millis;

/// The protocol type of consumers.
pub(super) const CONSUMER: &str = "consumer";

/// The state of a classic group.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum ClassicState {
    /// The group has no members.
    #[default]
    Empty,
    /// The group waits for its members to join.
    PreparingRebalance,
    /// The group waits for its leader's assignment.
    CompletingRebalance,
    /// All members have their assignment.
    Stable,
}

impl ClassicState {
    /// Returns the name that Kafka uses for this state.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::PreparingRebalance => "PreparingRebalance",
            Self::CompletingRebalance => "CompletingRebalance",
            Self::Stable => "Stable",
        }
    }
}

/// What a rebalance waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum RebalancePhase {
    /// The first rebalance of an empty group waits for more members to join. `remaining_ms` is how much longer this
    /// delay may be extended.
    Initial { remaining_ms: u64 },
    /// The rebalance waits for members that have not sent JoinGroup yet.
    Join,
    /// The rebalance waits for members that have not sent SyncGroup yet.
    Sync,
}

/// A group that uses the classic rebalance protocol (JoinGroup and SyncGroup).
#[derive(Debug)]
pub(super) struct ClassicGroup {
    id: String,
    state: ClassicState,
    state_since: Timestamp,
    generation: i32,
    protocol_type: Option<String>,
    protocol: Option<String>,
    leader: Option<String>,
    members: BTreeMap<String, ClassicMember>,
    /// The member id of each static member, by its group instance id.
    static_members: BTreeMap<String, String>,
    /// Member ids that were given out but have not joined yet, with their deadlines.
    pending_members: BTreeMap<String, Monotonic>,
    phase_deadline: Option<(Monotonic, RebalancePhase)>,
    /// Whether a new member joined during the initial rebalance delay.
    has_new_member: bool,
}

impl ClassicGroup {
    pub(super) fn new(id: &str, wall: Timestamp) -> Self {
        Self {
            id: id.to_owned(),
            state: ClassicState::Empty,
            state_since: wall,
            generation: 0,
            protocol_type: None,
            protocol: None,
            leader: None,
            members: BTreeMap::new(),
            static_members: BTreeMap::new(),
            pending_members: BTreeMap::new(),
            phase_deadline: None,
            has_new_member: false,
        }
    }

    /// Returns a group that has offsets, but never had members.
    pub(super) fn simple(id: &str) -> Self {
        Self::new(id, Timestamp(-1))
    }

    /// Restores a group from its record. Each member gets a full session timeout.
    pub(super) fn from_record(id: &str, record: &GroupMetadataValue, now: Monotonic) -> Self {
        let mut group = Self::new(id, Timestamp(record.current_state_timestamp));
        group.generation = record.generation;
        group.protocol_type = Some(record.protocol_type.clone()).filter(|kind| !kind.is_empty());
        group.protocol = record.protocol.clone();
        group.leader = record.leader.clone();
        for member in &record.members {
            if let Some(instance) = &member.group_instance_id {
                group.static_members.insert(instance.clone(), member.member_id.clone());
            }
            let restored = ClassicMember::from_record(member, group.protocol.as_deref(), now);
            group.members.insert(member.member_id.clone(), restored);
        }
        if !group.members.is_empty() {
            group.state = ClassicState::Stable;
        }
        group
    }

    /// Returns a stable group with these members. The first one is the leader.
    pub(super) fn stable(id: &str, generation: i32, members: BTreeMap<String, ClassicMember>, wall: Timestamp) -> Self {
        let mut group = Self::new(id, wall);
        group.state = ClassicState::Stable;
        group.generation = generation;
        group.protocol_type = Some(CONSUMER.to_owned());
        group.leader = members.keys().next().cloned();
        for (id, member) in &members {
            if let Some(instance) = &member.group_instance_id {
                group.static_members.insert(instance.clone(), id.clone());
            }
        }
        group.members = members;
        group.protocol = group.selected_protocol();
        group
    }

    pub(super) fn state(&self) -> ClassicState {
        self.state
    }

    pub(super) fn state_since(&self) -> Timestamp {
        self.state_since
    }

    pub(super) fn protocol_type(&self) -> Option<&str> {
        self.protocol_type.as_deref()
    }

    pub(super) fn protocol(&self) -> Option<&str> {
        self.protocol.as_deref()
    }

    pub(super) fn members(&self) -> impl Iterator<Item = (&String, &ClassicMember)> {
        self.members.iter()
    }

    pub(super) fn generation(&self) -> i32 {
        self.generation
    }

    /// Finds a member by its instance id if it has one, and otherwise by its member id.
    pub(super) fn find_member(&self, id: &str, instance: Option<&str>) -> Option<&ClassicMember> {
        match instance {
            Some(instance) => self.members.get(self.static_members.get(instance)?),
            None => self.members.get(id),
        }
    }

    /// Whether the SyncGroup of this member completes the rebalance.
    pub(super) fn awaits_assignment_from(&self, id: &str) -> bool {
        self.state == ClassicState::CompletingRebalance && self.leader.as_deref() == Some(id)
    }

    /// Tells all waiting members to join again, because the group is being replaced.
    pub(super) fn reject_waiting_members(&mut self, out: &mut Decision) {
        for (id, member) in &mut self.members {
            if let Some(joining) = member.pending_join.take() {
                reject_join(id, ErrorCode::RebalanceInProgress, joining, out);
            }
            if let Some(syncing) = member.pending_sync.take() {
                reject_sync(ErrorCode::RebalanceInProgress, syncing, out);
            }
        }
    }

    /// Whether the group has no members, and none that are about to join.
    pub(super) fn is_unused(&self) -> bool {
        self.state == ClassicState::Empty && self.pending_members.is_empty()
    }

    pub(super) fn has_consumers(&self) -> bool {
        self.protocol_type() == Some(CONSUMER)
    }

    /// Returns the earliest time at which a member or the current rebalance phase times out.
    pub(super) fn deadline(&self) -> Option<Monotonic> {
        let members = self.members.values().filter_map(ClassicMember::deadline);
        let pending = self.pending_members.values().copied();
        members.chain(pending).chain(self.phase_deadline.map(|(at, _)| at)).min()
    }

    /// Returns the topics that the group's consumers subscribe to, or `None` if they are unknown.
    pub(super) fn subscribed_topics(&self) -> Option<BTreeSet<String>> {
        if !self.has_consumers() {
            return None;
        }
        if self.members.is_empty() {
            return Some(BTreeSet::new());
        }
        let protocol = self.protocol.as_deref()?;
        let mut topics = BTreeSet::new();
        for member in self.members.values() {
            let metadata = member.metadata(protocol)?;
            topics.extend(embedded::read_subscribed_topics(metadata).ok()?);
        }
        Some(topics)
    }

    // Syncing.

    pub(super) fn sync(&mut self, request: SyncGroupRequest, token: Token, at: Context<'_>, out: &mut Decision) {
        if let Err(code) = self.check_sync(&request) {
            return reject_sync(code, token, out);
        }

        let id = request.member_id;
        if let Some(member) = self.members.get_mut(&id) {
            member.has_synced = true;
            if let Some(former) = member.pending_sync.replace(token) {
                reject_sync(ErrorCode::RebalanceInProgress, former, out);
            }
        }

        if self.awaits_assignment_from(&id) {
            for member in self.members.values_mut() {
                member.assignment = Bytes::new();
            }
            for given in request.assignments {
                if let Some(member) = self.members.get_mut(&given.member_id) {
                    member.assignment = given.assignment;
                }
            }
            self.set_state(ClassicState::Stable, at.wall);
            out.changes.push(self.record());
        }

        if self.state == ClassicState::Stable {
            self.send_assignments(at, out);
        }
    }

    fn check_sync(&self, request: &SyncGroupRequest) -> Result<(), ErrorCode> {
        self.check_member(&request.member_id, request.group_instance_id.as_deref())?;
        if request.generation_id != self.generation {
            return Err(ErrorCode::IllegalGeneration);
        }

        let has_other_type = request.protocol_type.is_some() && request.protocol_type != self.protocol_type;
        let has_other_protocol = request.protocol_name.is_some() && request.protocol_name != self.protocol;
        if has_other_type || has_other_protocol {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }

        match self.state {
            ClassicState::Empty => Err(ErrorCode::UnknownMemberId),
            ClassicState::PreparingRebalance => Err(ErrorCode::RebalanceInProgress),
            ClassicState::CompletingRebalance | ClassicState::Stable => Ok(()),
        }
    }

    /// Answers all members that wait for their assignment.
    fn send_assignments(&mut self, at: Context<'_>, out: &mut Decision) {
        let protocol_type = &self.protocol_type;
        let protocol_name = &self.protocol;
        for member in self.members.values_mut() {
            let Some(token) = member.pending_sync.take() else { continue };
            member.session_deadline = at.now.after_ms(member.session_ms());
            let response = SyncGroupResponse {
                protocol_type: protocol_type.clone(),
                protocol_name: protocol_name.clone(),
                assignment: member.assignment.clone(),
                ..SyncGroupResponse::default()
            };
            out.reply(token, Reply::Sync(response));
        }
        if self.members.values().all(|member| member.has_synced) {
            self.phase_deadline = None;
        }
    }

    // Heartbeats, leaving and timeouts.

    pub(super) fn heartbeat(&mut self, id: &str, instance: Option<&str>, generation: i32, now: Monotonic) -> ErrorCode {
        if let Err(code) = self.check_member(id, instance) {
            return code;
        }
        if generation != self.generation {
            return ErrorCode::IllegalGeneration;
        }
        match self.state {
            ClassicState::Empty => ErrorCode::UnknownMemberId,
            ClassicState::PreparingRebalance => {
                self.extend_session(id, now);
                ErrorCode::RebalanceInProgress
            }
            ClassicState::CompletingRebalance | ClassicState::Stable => {
                self.extend_session(id, now);
                ErrorCode::None
            }
        }
    }

    pub(super) fn leave(&mut self, member: &MemberIdentity, at: Context<'_>, out: &mut Decision) -> ErrorCode {
        let instance = member.group_instance_id.as_deref();
        let id = match instance.and_then(|instance| self.static_members.get(instance)) {
            Some(of_instance) if member.member_id.is_empty() => of_instance.clone(),
            _ => member.member_id.clone(),
        };
        if self.pending_members.remove(&id).is_some() {
            self.try_complete_join(at, out);
            return ErrorCode::None;
        }
        match self.check_member(&id, instance) {
            Ok(()) => {
                self.note_cause(&id, CauseKind::Left, member.reason.as_deref(), out);
                self.remove_and_rebalance(&id, at, out);
                ErrorCode::None
            }
            Err(code) => code,
        }
    }

    /// Checks the member that commits offsets in a transaction.
    pub(super) fn check_transactional_commit(
        &self,
        id: &str,
        instance: Option<&str>,
        generation: i32,
    ) -> Result<(), ErrorCode> {
        if generation < 0 && self.state == ClassicState::Empty {
            return Ok(());
        }
        self.check_member(id, instance)?;
        if generation == self.generation { Ok(()) } else { Err(ErrorCode::IllegalGeneration) }
    }

    /// Checks whether a member may commit offsets, and extends its session.
    pub(super) fn check_commit(
        &mut self,
        id: &str,
        instance: Option<&str>,
        generation: i32,
        now: Monotonic,
    ) -> Result<(), ErrorCode> {
        if generation < 0 && self.state == ClassicState::Empty {
            return Ok(());
        }
        if generation < 0 && id.is_empty() && instance.is_none() {
            // A commit without a member is only allowed while the group is empty.
            return Err(ErrorCode::UnknownMemberId);
        }
        self.check_member(id, instance)?;
        if generation != self.generation {
            return Err(ErrorCode::IllegalGeneration);
        }
        if self.state == ClassicState::CompletingRebalance {
            return Err(ErrorCode::RebalanceInProgress);
        }
        self.extend_session(id, now);
        Ok(())
    }

    /// Removes members whose deadline has passed, and ends a phase of the rebalance that is due.
    pub(super) fn expire(&mut self, at: Context<'_>, out: &mut Decision) {
        let pending = self.pending_members.len();
        self.pending_members.retain(|_, until| *until > at.now);
        if self.pending_members.len() < pending {
            self.try_complete_join(at, out);
        }

        for id in self.ids_where(|member| member.deadline().is_some_and(|until| until <= at.now)) {
            self.note_cause(&id, CauseKind::SessionTimeout, None, out);
            self.remove_and_rebalance(&id, at, out);
        }

        // The removals above may have ended the phase, or begun another.
        let Some((until, phase)) = self.phase_deadline else { return };
        if until > at.now {
            return;
        }
        match phase {
            RebalancePhase::Initial { remaining_ms } if self.has_new_member && remaining_ms > 0 => {
                self.has_new_member = false;
                let delay = at.config.initial_rebalance_delay_ms.min(remaining_ms);
                let remaining_ms = remaining_ms.saturating_sub(delay);
                self.phase_deadline = Some((at.now.after_ms(delay), RebalancePhase::Initial { remaining_ms }));
            }
            RebalancePhase::Initial { .. } | RebalancePhase::Join => self.complete_join(at, out),
            RebalancePhase::Sync => {
                self.phase_deadline = None;
                let absent = self.ids_where(|member| !member.has_synced);
                if !absent.is_empty() {
                    for id in &absent {
                        self.note_cause(id, CauseKind::RebalanceTimeout, None, out);
                        self.remove_member(id);
                    }
                    self.prepare_rebalance(at, out);
                }
            }
        }
    }

    /// Returns the `__consumer_offsets` record that stores the group's current generation and members.
    pub(super) fn record(&self) -> Change {
        Change::group(&self.id, Some(&self.value()))
    }

    /// Returns a record without members, for a group that has not completed its next generation yet. A new coordinator then
    /// makes all members join again.
    pub(super) fn next_generation_record(&self) -> Change {
        let generation = self.generation.saturating_add(1);
        let value =
            GroupMetadataValue { generation, protocol: None, leader: None, members: Vec::new(), ..self.value() };
        Change::group(&self.id, Some(&value))
    }

    fn value(&self) -> GroupMetadataValue {
        let members = self.members.iter().map(|(id, member)| member.to_record(id, self.protocol()));
        GroupMetadataValue {
            protocol_type: self.protocol_type.clone().unwrap_or_default(),
            generation: self.generation,
            protocol: self.protocol.clone(),
            leader: self.leader.clone(),
            current_state_timestamp: self.state_since.0,
            members: members.collect(),
        }
    }

    fn ids_where(&self, condition: impl Fn(&ClassicMember) -> bool) -> Vec<String> {
        self.members.iter().filter(|(_, member)| condition(member)).map(|(id, _)| id.clone()).collect()
    }

    fn is_supported_by_all(&self, protocol: &str) -> bool {
        self.members.values().all(|member| member.metadata(protocol).is_some())
    }

    fn set_state(&mut self, state: ClassicState, wall: Timestamp) {
        self.state = state;
        self.state_since = wall;
    }

    fn extend_session(&mut self, id: &str, now: Monotonic) {
        if let Some(member) = self.members.get_mut(id) {
            member.session_deadline = now.after_ms(member.session_ms());
        }
    }

    /// Notes that the member `id` starts or prolongs a rebalance, with the `reason` that its client has sent.
    fn note_cause(&self, id: &str, kind: CauseKind, reason: Option<&str>, out: &mut Decision) {
        let Some(member) = self.members.get(id) else { return };
        let actor = Actor {
            member_id: id,
            instance_id: member.group_instance_id.as_deref(),
            client_id: &member.client_id,
            client_host: &member.client_host,
            rebalance_timeout_ms: member.rebalance_timeout_ms,
        };
        out.causes.push(actor.cause(kind, reason));
    }

    /// Removes a member, and rebalances the group without it.
    fn remove_and_rebalance(&mut self, id: &str, at: Context<'_>, out: &mut Decision) {
        if let Some(member) = self.members.get_mut(id) {
            if let Some(joining) = member.pending_join.take() {
                reject_join(id, ErrorCode::UnknownMemberId, joining, out);
            }
            if let Some(syncing) = member.pending_sync.take() {
                reject_sync(ErrorCode::UnknownMemberId, syncing, out);
            }
        }
        self.remove_member(id);
        match self.state {
            ClassicState::Empty => {}
            ClassicState::PreparingRebalance => self.try_complete_join(at, out),
            ClassicState::CompletingRebalance | ClassicState::Stable => self.prepare_rebalance(at, out),
        }
    }

    fn remove_member(&mut self, id: &str) {
        let Some(member) = self.members.remove(id) else { return };
        if let Some(instance) = member.group_instance_id {
            self.static_members.remove(&instance);
        }
        if self.leader.as_deref() == Some(id) {
            self.leader = self.members.keys().next().cloned();
        }
    }

    fn check_member(&self, id: &str, instance: Option<&str>) -> Result<(), ErrorCode> {
        if let Some(instance) = instance {
            match self.static_members.get(instance) {
                None => return Err(ErrorCode::UnknownMemberId),
                Some(of_instance) if of_instance != id => return Err(ErrorCode::FencedInstanceId),
                Some(_) => {}
            }
        }
        if self.members.contains_key(id) { Ok(()) } else { Err(ErrorCode::UnknownMemberId) }
    }

    /// Selects a protocol. Each member votes for its first protocol that all members support. If there is a tie, the
    /// leader's preference decides.
    pub(super) fn selected_protocol(&self) -> Option<String> {
        let mut votes: BTreeMap<&str, usize> = BTreeMap::new();
        for member in self.members.values() {
            if let Some(first) = member.protocols.iter().find(|protocol| self.is_supported_by_all(&protocol.name)) {
                *votes.entry(&first.name).or_default() += 1;
            }
        }

        let most = votes.values().max()?;
        let leader = self.leader.as_ref().and_then(|id| self.members.get(id));
        let leader = leader.or_else(|| self.members.values().next())?;
        match leader.protocols.iter().find(|protocol| votes.get(protocol.name.as_str()) == Some(most)) {
            Some(chosen) => Some(chosen.name.clone()),
            None => votes.keys().next().map(|name| (*name).to_owned()),
        }
    }

    /// Returns the longest rebalance timeout of the members.
    fn rebalance_ms(&self) -> u64 {
        self.members.values().map(|member| millis(member.rebalance_timeout_ms)).max().unwrap_or(0)
    }
}

pub(super) fn reject_join(id: &str, code: ErrorCode, token: Token, out: &mut Decision) {
    let response = JoinGroupResponse {
        error_code: code.number(),
        member_id: id.to_owned(),
        protocol_name: None,
        protocol_type: None,
        ..JoinGroupResponse::default()
    };
    out.reply(token, Reply::Join(response));
}

pub(super) fn reject_sync(code: ErrorCode, token: Token, out: &mut Decision) {
    let response = SyncGroupResponse {
        error_code: code.number(),
        protocol_type: None,
        protocol_name: None,
        ..SyncGroupResponse::default()
    };
    out.reply(token, Reply::Sync(response));
}
