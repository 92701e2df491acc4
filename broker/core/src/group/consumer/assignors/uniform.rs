//! The uniform assignor for members with the same subscription: all get the same number of partitions, give or take one,
//! and keep as many of their last ones as possible.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::{Spec, Target};

pub(super) fn assign(spec: &Spec) -> Target {
    let mut free: BTreeSet<(Uuid, i32)> = BTreeSet::new();
    for (topic, partitions) in &spec.topics {
        free.extend((0..*partitions).map(|partition| (*topic, partition)));
    }
    let members = spec.members.len().max(1);
    let quota = free.len() / members;
    let mut extra = free.len() % members;

    // Members that had more than the quota are the first to get an extra partition, so that as few as possible move.
    let mut target = Target::new();
    let mut unfilled: Vec<(String, usize)> = Vec::new();
    for (id, member) in &spec.members {
        let assigned = target.entry(id.clone()).or_default();
        let mut count = 0;
        let limit = quota + usize::from(extra > 0);
        for (topic, partitions) in &member.assigned {
            for partition in partitions {
                if count < limit && free.remove(&(*topic, *partition)) {
                    assigned.entry(*topic).or_default().insert(*partition);
                    count += 1;
                }
            }
        }

        if count > quota {
            extra -= 1;
        } else {
            unfilled.push((id.clone(), count));
        }
    }

    let mut free = free.into_iter();
    for (id, count) in unfilled {
        let mut capacity = quota - count;
        if extra > 0 {
            capacity += 1;
            extra -= 1;
        }
        let Some(assigned) = target.get_mut(&id) else { continue };
        for (topic, partition) in free.by_ref().take(capacity) {
            assigned.entry(topic).or_default().insert(partition);
        }
    }
    target
}
