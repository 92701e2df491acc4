//! Soft state of a consumer group, which only the leader has: deadlines of the members, and whether topics must be checked.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::ids::Monotonic;
use highwater_protocol::rebalance::CauseKind;
use uuid::Uuid;

use super::ConsumerGroup;
use super::member::MemberState;
use crate::controller::security::acls::Viewer;
use crate::group::Context;
use crate::time::millis;

/// The state of a consumer group that only the leader has and that is not replicated, such as the members' timeouts.
#[derive(Debug, Default)]
pub(in crate::group) struct ConsumerSoftState {
    members: BTreeMap<String, MemberDeadlines>,
    /// The client identity of each member that ACLs prevent from describing some topics, by member id.
    viewers: BTreeMap<String, Viewer>,
    /// Whether the group's metadata hash is up to date with the topics.
    pub(in crate::group) is_hash_current: bool,
    /// When to match the group's regular expressions against the topics next.
    pub(in crate::group) match_regexes_at: Option<Monotonic>,
    /// The regular expressions that still have to be matched against the topics.
    pub(in crate::group) unmatched_regexes: BTreeSet<String>,
    /// Whether the last match of the regular expressions is still complete: no topic was created and no permissions
    /// changed since.
    pub(in crate::group) has_matched_all: bool,
    /// Topics that were deleted, as this leader has seen, while members held partitions of them. It is not enough that the
    /// image lacks a topic: a new leader may not have learned of its creation yet.
    pub(super) deleted: BTreeSet<Uuid>,
}

/// Deadlines of one member.
#[derive(Debug, Default)]
struct MemberDeadlines {
    session: Option<Monotonic>,
    /// The deadline for revoking partitions, and the epoch in which the member was asked to revoke them.
    revoke: Option<(Monotonic, i32)>,
    /// The deadline by which a classic member must send JoinGroup.
    join: Option<Monotonic>,
    /// The deadline by which a classic member must send SyncGroup.
    sync: Option<Monotonic>,
}

impl ConsumerSoftState {
    /// Returns the state for a new leader, which restarts all timeouts.
    pub(in crate::group) fn of(group: &ConsumerGroup, at: Context<'_>) -> Self {
        let mut soft = Self::default();
        let session = at.consumer(&group.id).session_timeout_ms;
        for (id, member) in &group.members {
            soft.extend_session(id, at.now.after_ms(session));
            // A classic member confirms a revocation by joining again, which its next heartbeat tells it to do.
            if member.state == MemberState::Unrevoked && !member.is_classic() {
                let until = at.now.after_ms(millis(member.rebalance_timeout_ms));
                soft.set_revoke_deadline(id, Some((until, member.epoch)));
            }
        }
        soft
    }

    /// Returns the state for an upgraded classic group, whose members have their own session timeouts.
    pub(in crate::group) fn of_upgraded(group: &ConsumerGroup, now: Monotonic) -> Self {
        let mut soft = Self::default();
        for (id, member) in &group.members {
            soft.extend_session(id, member.session_end(now));
        }
        soft
    }

    /// Records which topics a member may see. If that has changed, its regular expressions are matched again.
    pub(super) fn note_viewer(&mut self, id: &str, viewer: Option<&Viewer>) {
        if self.viewers.get(id) != viewer {
            self.has_matched_all = false;
            self.viewers.remove(id);
            self.viewers.extend(viewer.map(|viewer| (id.to_owned(), viewer.clone())));
        }
    }

    /// Returns the client identities of the members that subscribe with `regex` and that ACLs prevent from describing
    /// some topics.
    pub(super) fn viewers_of(&self, group: &ConsumerGroup, regex: &str) -> BTreeSet<&Viewer> {
        let mut viewers = BTreeSet::new();
        for (id, viewer) in &self.viewers {
            if group.members.get(id).is_some_and(|member| member.regex == regex) {
                viewers.insert(viewer);
            }
        }
        viewers
    }

    pub(in crate::group) fn extend_session(&mut self, id: &str, until: Monotonic) {
        self.member(id).session = Some(until);
    }

    pub(super) fn set_revoke_deadline(&mut self, id: &str, until: Option<(Monotonic, i32)>) {
        self.member(id).revoke = until;
    }

    /// Sets the deadline for rejoining, unless the member already has one.
    pub(super) fn expect_join(&mut self, id: &str, until: Monotonic) {
        self.member(id).join.get_or_insert(until);
    }

    /// Removes the deadlines of the classic protocol, because the member uses the consumer protocol.
    pub(super) fn clear_classic_deadlines(&mut self, id: &str) {
        let deadlines = self.member(id);
        deadlines.join = None;
        deadlines.sync = None;
    }

    pub(super) fn note_joined(&mut self, id: &str, sync_until: Monotonic) {
        let deadlines = self.member(id);
        deadlines.join = None;
        deadlines.sync = Some(sync_until);
    }

    pub(super) fn note_synced(&mut self, id: &str) {
        self.member(id).sync = None;
    }

    /// Notes deleted topics that members still hold partitions of.
    pub(in crate::group) fn note_deleted(&mut self, group: &ConsumerGroup, deleted: &BTreeSet<Uuid>) {
        self.deleted.extend(deleted);
        self.deleted.retain(|topic| group.has_holder(*topic));
    }

    pub(in crate::group) fn remove_member(&mut self, id: &str) {
        self.members.remove(id);
        self.viewers.remove(id);
    }

    pub(in crate::group) fn deadline(&self) -> Option<Monotonic> {
        let members = self.members.values().filter_map(MemberDeadlines::first);
        members.chain(self.match_regexes_at).min()
    }

    /// Returns the earliest deadline of the member `id`, or the time for matching the group's regular expressions if
    /// that is earlier.
    pub(in crate::group) fn member_deadline(&self, id: &str) -> Option<Monotonic> {
        self.members.get(id).and_then(MemberDeadlines::first).into_iter().chain(self.match_regexes_at).min()
    }

    /// Returns the members whose deadline has passed.
    pub(in crate::group) fn expired_members(&mut self, group: &ConsumerGroup, now: Monotonic) -> BTreeSet<String> {
        let mut overdue = BTreeSet::new();
        self.members.retain(|id, _| group.members.contains_key(id));
        self.viewers.retain(|id, _| group.members.contains_key(id));
        for (id, deadlines) in &mut self.members {
            // The member has reached another epoch, or left temporarily.
            if let Some((_, epoch)) = deadlines.revoke
                && group.members.get(id).is_none_or(|member| member.epoch != epoch)
            {
                deadlines.revoke = None;
            }
            if deadlines.first().is_some_and(|until| until <= now) {
                overdue.insert(id.clone());
            }
        }
        overdue
    }

    /// Returns which timeout the expired member `id` has exceeded.
    pub(in crate::group) fn timeout_of(&self, id: &str, now: Monotonic) -> CauseKind {
        match self.members.get(id).and_then(|deadlines| deadlines.session) {
            Some(until) if until <= now => CauseKind::SessionTimeout,
            _ => CauseKind::RebalanceTimeout,
        }
    }

    fn member(&mut self, id: &str) -> &mut MemberDeadlines {
        self.members.entry(id.to_owned()).or_default()
    }
}

impl MemberDeadlines {
    fn first(&self) -> Option<Monotonic> {
        let revoke = self.revoke.map(|(until, _)| until);
        [self.session, revoke, self.join, self.sync].into_iter().flatten().min()
    }
}
