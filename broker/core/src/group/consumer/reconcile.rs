//! Moves a member towards its target assignment. It must revoke surplus partitions first, and wait for partitions that
//! other members hold, so that no partition ever has two members.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::consumer_group_heartbeat_request::TopicPartitions;
use uuid::Uuid;

use super::GroupError;
use super::member::{Member, MemberState, Owned, Partitions};

/// The input for reconciling one member: its target assignment, and the state that may delay reaching it.
pub(super) struct MemberGoal<'a> {
    /// The epoch of the target assignment.
    pub(super) epoch: i32,
    /// The member's partitions in the target assignment.
    pub(super) target: &'a Partitions,
    /// The existing topics that the member subscribes to.
    pub(super) subscribed: BTreeSet<Uuid>,
    /// Whether the member has just changed its subscription.
    pub(super) has_resubscribed: bool,
    /// Returns whether any member of the group holds a partition, given its topic id and number.
    pub(super) is_held: &'a dyn Fn(Uuid, i32) -> bool,
    /// The partitions that the member owns, if the request lists them.
    pub(super) owned: Option<&'a [TopicPartitions]>,
    /// Deleted topics. Their partitions need no revocation, because no other member can get them.
    pub(super) deleted: &'a BTreeSet<Uuid>,
}

/// Returns the member after one reconciliation step towards its target assignment, or unchanged if no step is possible.
pub(super) fn reconcile(member: &Member, goal: &MemberGoal<'_>) -> Result<Member, GroupError> {
    Ok(match member.state {
        MemberState::Stable if member.epoch != goal.epoch => next_step(member, member.epoch, goal),
        MemberState::Unrevoked if !goal.awaits_revocation(&member.revoking) => next_step(member, member.epoch, goal),
        MemberState::Stable | MemberState::Unrevoked if goal.has_resubscribed => without_unsubscribed(member, goal),
        MemberState::Stable | MemberState::Unrevoked => member.clone(),
        MemberState::Unreleased => next_step(member, member.epoch, goal),
        MemberState::Unknown if goal.owned.is_some_and(<[_]>::is_empty) => next_step(member, goal.epoch, goal),
        MemberState::Unknown => {
            let message =
                "The group's records have this member in a state that this version does not know: rejoin with epoch 0.";
            return Err(GroupError::new(ErrorCode::FencedMemberEpoch, message));
        }
    })
}

impl MemberGoal<'_> {
    /// Returns the member's target partitions in a topic. The set is empty if the member no longer subscribes to the
    /// topic.
    fn target_in(&self, topic: Uuid) -> &BTreeSet<i32> {
        static NONE: BTreeSet<i32> = BTreeSet::new();
        if !self.subscribed.contains(&topic) {
            return &NONE;
        }
        self.target.get(&topic).unwrap_or(&NONE)
    }

    /// Whether the member may still own some of these partitions, and another member could get them.
    fn awaits_revocation(&self, partitions: &Owned) -> bool {
        for (topic, revoking) in partitions {
            if self.deleted.contains(topic) {
                continue;
            }

            // A request without a list confirms nothing.
            let Some(owned) = self.owned else { return true };
            let mut still_owned =
                owned.iter().filter(|owned| owned.topic_id == *topic).flat_map(|owned| &owned.partitions);
            if still_owned.any(|partition| revoking.contains_key(partition)) {
                return true;
            }
        }
        false
    }
}

/// Returns the member after one reconciliation step. If it owns partitions outside its target assignment, it must
/// revoke them first and stays in `epoch`. Otherwise it moves to the target epoch, and gets the target partitions that
/// no other member holds.
fn next_step(member: &Member, epoch: i32, goal: &MemberGoal<'_>) -> Member {
    let mut kept = Owned::new();
    let mut revoked = Owned::new();
    for (topic, partitions) in &member.assigned {
        let target = goal.target_in(*topic);
        let (keep, revoke): (BTreeMap<i32, i32>, BTreeMap<i32, i32>) =
            partitions.iter().partition(|(partition, _)| target.contains(partition));
        put(&mut kept, *topic, keep);
        put(&mut revoked, *topic, revoke);
    }

    // Revoking comes first. The member gets neither the new epoch nor new partitions until it has confirmed that.
    let mut next = member.clone();
    if goal.awaits_revocation(&revoked) {
        next.state = MemberState::Unrevoked;
        next.advance_to(epoch);
        next.assigned = kept;
        next.revoking = revoked;
        return next;
    }

    let mut waits = false;
    for topic in goal.target.keys() {
        let mut added = kept.remove(topic).unwrap_or_default();
        for partition in goal.target_in(*topic) {
            if added.contains_key(partition) {
                continue;
            }
            let is_own = member.revoking.get(topic).is_some_and(|revoking| revoking.contains_key(partition));
            if (goal.is_held)(*topic, *partition) && !is_own {
                waits = true;
            } else {
                added.insert(*partition, goal.epoch);
            }
        }
        put(&mut kept, *topic, added);
    }

    next.state = if waits { MemberState::Unreleased } else { MemberState::Stable };
    next.advance_to(goal.epoch);
    next.assigned = kept;
    next.revoking = Owned::new();
    next
}

/// Revokes partitions of topics that the member no longer subscribes to, even if they are part of its target.
fn without_unsubscribed(member: &Member, goal: &MemberGoal<'_>) -> Member {
    let mut next = member.clone();
    let unsubscribed: Owned = next.assigned.extract_if(.., |topic, _| !goal.subscribed.contains(topic)).collect();
    if unsubscribed.is_empty() {
        return next;
    }

    for (topic, partitions) in unsubscribed {
        next.revoking.entry(topic).or_default().extend(partitions);
    }
    if goal.awaits_revocation(&next.revoking) {
        next.state = MemberState::Unrevoked;
    } else {
        next.revoking.clone_from(&member.revoking);
    }
    next.advance_to(member.epoch);
    next
}

fn put(owned: &mut Owned, topic: Uuid, partitions: BTreeMap<i32, i32>) {
    if !partitions.is_empty() {
        owned.insert(topic, partitions);
    }
}
