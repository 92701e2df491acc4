//! The `simple` assignor: every partition gets the same number of members, and as few as possible change.
//!
//! It is a greedy, sticky assignment with a quota on both sides:
//!
//! 1. Each partition gets `ceil(members / partitions)` places. That is the least number with a place for every member.
//! 2. The places are divided among the members, whose quotas differ by at most one.
//! 3. Members keep their partitions as far as both quotas allow.
//! 4. The free places are dealt round-robin.
//!
//! There is no backtracking, so a place can stay free. Its partition then already has a member, and none is left
//! unread.

use std::collections::{BTreeMap, VecDeque};

use highwater_protocol::ids::PartitionId;
use uuid::Uuid;

use crate::group::consumer::Partitions;

/// A member, as the assignor sees it.
pub(super) struct ShareSubscriber {
    /// The topics that the member subscribes to, each with its number of partitions.
    pub(super) topics: BTreeMap<Uuid, i32>,
    /// The member's current partitions, which it keeps if possible.
    pub(super) assigned: Partitions,
}

/// Computes a share group's assignment, and returns the partitions of each member in the order of `members`. If the
/// members' subscriptions differ, each topic is distributed on its own.
pub(super) fn assign(members: &[ShareSubscriber]) -> Vec<Partitions> {
    let mut target = vec![Partitions::new(); members.len()];
    let Some(first) = members.first() else { return target };
    if members.iter().all(|member| member.topics == first.topics) {
        distribute(&first.topics, members.iter().zip(&mut target).collect());
        return target;
    }

    let topics: BTreeMap<Uuid, i32> = members.iter().flat_map(|member| member.topics.clone()).collect();
    for (topic_id, count) in topics {
        let subscribers = members.iter().zip(&mut target).filter(|(member, _)| member.topics.contains_key(&topic_id));
        distribute(&[(topic_id, count)].into(), subscribers.collect());
    }
    target
}

/// Distributes the partitions of topics among members that subscribe to all of them.
fn distribute(topics: &BTreeMap<Uuid, i32>, mut members: Vec<(&ShareSubscriber, &mut Partitions)>) {
    let partitions: Vec<PartitionId> =
        topics.iter().flat_map(|(topic_id, count)| (0..*count).map(|index| (*topic_id, index))).collect();
    if partitions.is_empty() {
        return;
    }

    // A place is one member's share of one partition. `free` counts the open places of each partition.
    let sharing = members.len().div_ceil(partitions.len());
    let mut free: BTreeMap<PartitionId, usize> = partitions.iter().map(|partition| (*partition, sharing)).collect();

    // `capacity` counts the places that each member can still take. They are spread evenly.
    let places = sharing * partitions.len();
    let count = members.len();
    let mut capacity: Vec<usize> = Vec::with_capacity(count);
    for member in 0..count {
        let first_slot = (places * member).div_ceil(count);
        let end_slot = (places * (member + 1)).div_ceil(count);
        capacity.push(end_slot - first_slot);
    }

    // Members first keep the partitions that they have.
    for ((member, target), capacity) in members.iter_mut().zip(&mut capacity) {
        for topic_id in topics.keys() {
            for index in member.assigned.get(topic_id).into_iter().flatten() {
                let Some(free) = free.get_mut(&(*topic_id, *index)) else { continue };
                if *free > 0 && *capacity > 0 {
                    target.entry(*topic_id).or_default().insert(*index);
                    *free -= 1;
                    *capacity -= 1;
                }
            }
        }
    }

    // The members take turns. A place stays free if all members with room have its partition already.
    let mut waiting: VecDeque<usize> = (0..count).filter(|member| capacity[*member] > 0).collect();
    for ((topic_id, index), free) in free {
        for _ in 0..free {
            let next = waiting.iter().position(|member| {
                let (_, target) = &members[*member];
                target.get(&topic_id).is_none_or(|own| !own.contains(&index))
            });
            let Some(member) = next.and_then(|next| waiting.remove(next)) else { break };

            let (_, target) = &mut members[member];
            target.entry(topic_id).or_default().insert(index);
            capacity[member] -= 1;
            if capacity[member] > 0 {
                waiting.push_back(member);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn assign_again(before: &[Partitions], members: usize, partitions: i32) -> Vec<Partitions> {
        let subscriber = |index: usize| ShareSubscriber {
            topics: [(Uuid::nil(), partitions)].into(),
            assigned: before.get(index).cloned().unwrap_or_default(),
        };
        assign(&(0..members).map(subscriber).collect::<Vec<_>>())
    }

    #[test]
    fn every_member_and_every_partition_is_used() {
        for partitions in 1..=9 {
            let mut target = Vec::new();
            for members in (1..=20).chain((1..20).rev()) {
                target = assign_again(&target, members, partitions);
                let counts = || target.iter().map(|own| own.values().flatten().count());
                let used: BTreeSet<&i32> = target.iter().flat_map(|own| own.values().flatten()).collect();
                let (least, most) = (counts().min().unwrap_or(0), counts().max().unwrap_or(0));
                assert!(least >= 1 && most - least <= 1, "{members} members: {target:?}");
                assert!(used.into_iter().copied().eq(0..partitions), "{members} members: {target:?}");
            }
        }
    }

    #[test]
    fn an_assignment_that_fits_stays() {
        for (members, partitions) in [(1, 4), (3, 7), (7, 3), (6, 6)] {
            let first = assign_again(&[], members, partitions);
            assert_eq!(assign_again(&first, members, partitions), first);
        }
    }
}
