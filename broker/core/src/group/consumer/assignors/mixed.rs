//! The uniform assignor for members with different subscriptions. Members first keep their partitions, free partitions go
//! to the member with the fewest, and then partitions move from members with more to members with fewer, topic by topic,
//! until that brings no improvement.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::{Spec, Target};

/// Maximum number of balancing passes over all topics. Each pass only evens out the imbalance that the previous pass
/// left.
const ROUNDS: usize = 16;

struct Balance<'a> {
    spec: &'a Spec,
    /// The subscribers of each topic.
    subscribers: BTreeMap<Uuid, Vec<&'a str>>,
    /// The member that each partition is assigned to, by topic id and partition number.
    owners: BTreeMap<Uuid, BTreeMap<i32, &'a str>>,
    /// The number of partitions of each member.
    loads: BTreeMap<&'a str, usize>,
}

pub(super) fn assign(spec: &Spec) -> Target {
    let mut balance = Balance::from_previous(spec);
    // Topics with many partitions per subscriber matter most, and those with few subscribers leave the least choice.
    let mut topics: Vec<Uuid> = balance.subscribers.keys().copied().collect();
    topics.sort_by(|topic, other| balance.compare_weights(*other, *topic).then(topic.cmp(other)));
    for topic in &topics {
        balance.assign_free(*topic);
    }

    for _ in 0..ROUNDS {
        let moved: usize = topics.iter().map(|topic| balance.even_out_topic(*topic)).sum();
        if moved == 0 {
            break;
        }
    }
    balance.target()
}

impl<'a> Balance<'a> {
    /// Starts from the last assignment, without partitions that no longer exist or that a member no longer subscribes to.
    fn from_previous(spec: &'a Spec) -> Self {
        let mut balance = Self { spec, subscribers: BTreeMap::new(), owners: BTreeMap::new(), loads: BTreeMap::new() };
        for (id, member) in &spec.members {
            balance.loads.insert(id, 0);
            for topic in member.topics.iter().filter(|topic| spec.topics.contains_key(*topic)) {
                balance.subscribers.entry(*topic).or_default().push(id);
            }
        }
        for (id, member) in &spec.members {
            for (topic, partitions) in &member.assigned {
                if !member.topics.contains(topic) {
                    continue;
                }
                let partition_count = spec.topics.get(topic).copied().unwrap_or(0);
                for partition in partitions.range(0..partition_count) {
                    let owner = *balance.owners.entry(*topic).or_default().entry(*partition).or_insert(id);
                    if owner == id {
                        *balance.loads.entry(id).or_default() += 1;
                    }
                }
            }
        }
        balance
    }

    /// Compares two topics by their number of partitions per subscriber, then by their number of subscribers.
    fn compare_weights(&self, topic: Uuid, other: Uuid) -> std::cmp::Ordering {
        let count = |topic: Uuid| u64::try_from(self.spec.topics.get(&topic).copied().unwrap_or(0)).unwrap_or(0);
        let subscribers = |topic: Uuid| self.subscribers.get(&topic).map_or(0, |all| all.len() as u64);

        // Compares the two fractions by cross-multiplying.
        let per_subscriber = (count(topic) * subscribers(other)).cmp(&(count(other) * subscribers(topic)));
        per_subscriber.then(subscribers(other).cmp(&subscribers(topic)))
    }

    /// Assigns the free partitions of a topic, each to the member with the fewest partitions.
    fn assign_free(&mut self, topic: Uuid) {
        let mut by_load = self.by_load(topic);
        let owners = self.owners.entry(topic).or_default();
        for partition in 0..self.spec.topics.get(&topic).copied().unwrap_or(0) {
            if owners.contains_key(&partition) {
                continue;
            }
            let Some((load, id)) = by_load.pop_first() else { return };
            owners.insert(partition, id);
            self.loads.insert(id, load + 1);
            by_load.insert((load + 1, id));
        }
    }

    /// Moves partitions of a topic from the members with the most partitions to the members with the fewest. Returns
    /// the number of moved partitions.
    fn even_out_topic(&mut self, topic: Uuid) -> usize {
        let subscribers = self.subscribers.get(&topic).into_iter().flatten();
        let loads = subscribers.map(|id| self.loads.get(id).copied().unwrap_or(0));
        let highest_load = loads.clone().max().unwrap_or(0);
        let lowest_load = loads.min().unwrap_or(0);
        if highest_load <= lowest_load + 1 {
            return 0;
        }

        let mut by_load = self.by_load(topic);
        let owners = self.owners.entry(topic).or_default();
        let mut owned: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
        for (partition, owner) in owners.iter() {
            owned.entry(owner).or_default().push(*partition);
        }

        // Members with partitions of this topic.
        let mut givers: BTreeSet<(usize, &str)> =
            by_load.iter().filter(|(_, id)| owned.contains_key(id)).copied().collect();
        let mut moved = 0;
        while let Some((most, giver)) = givers.pop_last() {
            let Some((least, taker)) = by_load.first().copied() else { break };
            if most <= least + 1 {
                break;
            }

            let Some(given) = owned.get_mut(giver) else { continue };
            let Some(partition) = given.pop() else { continue };
            let can_give_more = !given.is_empty();
            owners.insert(partition, taker);

            by_load.remove(&(most, giver));
            by_load.remove(&(least, taker));
            by_load.extend([(most - 1, giver), (least + 1, taker)]);
            self.loads.extend([(giver, most - 1), (taker, least + 1)]);

            if can_give_more {
                givers.insert((most - 1, giver));
            }
            // The partition that it has just got does not move on, but its load has changed.
            if givers.remove(&(least, taker)) {
                givers.insert((least + 1, taker));
            }
            moved += 1;
        }
        moved
    }

    fn by_load(&self, topic: Uuid) -> BTreeSet<(usize, &'a str)> {
        let subscribers = self.subscribers.get(&topic).into_iter().flatten();
        subscribers.map(|id| (self.loads.get(id).copied().unwrap_or(0), *id)).collect()
    }

    fn target(self) -> Target {
        let mut target = Target::new();
        for (topic, partitions) in self.owners {
            for (partition, owner) in partitions {
                target.entry(owner.to_owned()).or_default().entry(topic).or_default().insert(partition);
            }
        }
        target
    }
}
