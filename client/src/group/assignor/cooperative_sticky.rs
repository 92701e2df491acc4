//! `cooperative-sticky`: members keep their partitions, unless another subscriber of the topic has at least two fewer.
//! A partition that moves is assigned to nobody in this round: its owner revokes it first, and the group rebalances
//! again.

use std::collections::{BTreeMap, BTreeSet};

use super::{Assignments, Counts, Subscriber, empty_assignments};
use crate::group::TopicPartition;

pub(super) fn assign(members: &[Subscriber], counts: &Counts) -> Assignments {
    let mut assigned = keep_owned(members, counts);
    let wanting: BTreeMap<&str, Vec<&str>> = counts
        .keys()
        .map(|topic| {
            let takers = members.iter().filter(|member| member.wants(topic)).map(|member| member.id.as_str());
            (topic.as_str(), takers.collect())
        })
        .collect();
    assign_unowned(&mut assigned, counts, &wanting);
    while move_one(&mut assigned, &wanting) {}
    withhold_owned(members, &mut assigned);
    assigned
}

/// Returns an assignment in which each member keeps the partitions that it owns, as long as it still subscribes to
/// their topics. If several members claim a partition, the member with the newest generation keeps it; in a tie, none
/// does.
fn keep_owned(members: &[Subscriber], counts: &Counts) -> Assignments {
    let mut claims: BTreeMap<&TopicPartition, Vec<(i32, &str)>> = BTreeMap::new();
    for member in members {
        for partition in &member.subscription.owned {
            let is_there = counts.get(&partition.topic).is_some_and(|count| (0..*count).contains(&partition.partition));
            if is_there && member.wants(&partition.topic) {
                claims.entry(partition).or_default().push((member.subscription.generation, &member.id));
            }
        }
    }
    let mut kept = empty_assignments(members);
    for (partition, mut claims) in claims {
        claims.sort_unstable();
        match claims.as_slice() {
            [.., (before, _), (generation, _)] if before == generation => {}
            [.., (_, owner)] => {
                kept.entry((*owner).to_owned()).or_default().insert(partition.clone());
            }
            [] => {}
        }
    }
    kept
}

fn assign_unowned(assigned: &mut Assignments, counts: &Counts, wanting: &BTreeMap<&str, Vec<&str>>) {
    let taken: BTreeSet<TopicPartition> = assigned.values().flatten().cloned().collect();
    for (topic, count) in counts {
        for partition in 0..*count {
            let unowned = TopicPartition::new(topic.clone(), partition);
            if !taken.contains(&unowned)
                && let Some(taker) = least_loaded(assigned, wanting, topic)
            {
                assigned.entry(taker).or_default().insert(unowned);
            }
        }
    }
}

/// Returns the subscriber of a topic that has the fewest partitions.
fn least_loaded(assigned: &Assignments, wanting: &BTreeMap<&str, Vec<&str>>, topic: &str) -> Option<String> {
    let members = wanting.get(topic)?.iter().copied();
    members.min_by_key(|member| assigned.get(*member).map_or(0, BTreeSet::len)).map(str::to_owned)
}

/// Moves a partition from the member with the most to a subscriber with at least two fewer. Returns whether it did.
///
/// Each move reduces the sum of the squared counts, so the moves end.
fn move_one(assigned: &mut Assignments, wanting: &BTreeMap<&str, Vec<&str>>) -> bool {
    let mut by_wealth: Vec<(usize, &String)> = assigned.iter().map(|(id, owned)| (owned.len(), id)).collect();
    by_wealth.sort_unstable_by(|left, right| right.cmp(left));
    let found = by_wealth.into_iter().find_map(|(wealth, giver)| {
        let mut looked_at = None;
        assigned.get(giver)?.iter().rev().find_map(|partition| {
            // All partitions of a topic have the same subscribers, so one per topic is enough.
            if looked_at.replace(&partition.topic) == Some(&partition.topic) {
                return None;
            }
            let taker = least_loaded(assigned, wanting, &partition.topic)?;
            let has = assigned.get(&taker).map_or(0, BTreeSet::len);
            (has + 1 < wealth).then(|| (giver.clone(), taker, partition.clone()))
        })
    });
    let Some((giver, taker, partition)) = found else { return false };
    assigned.entry(giver).or_default().remove(&partition);
    assigned.entry(taker).or_default().insert(partition);
    true
}

/// Removes partitions that another member still owns from the assignment.
fn withhold_owned(members: &[Subscriber], assigned: &mut Assignments) {
    let mut owners: BTreeMap<&TopicPartition, BTreeSet<&str>> = BTreeMap::new();
    for member in members {
        for partition in &member.subscription.owned {
            owners.entry(partition).or_default().insert(&member.id);
        }
    }
    for (id, owned) in assigned {
        owned.retain(|partition| owners.get(partition).is_none_or(|owners| owners.contains(id.as_str())));
    }
}
