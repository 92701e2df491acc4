//! The range assignor: each subscriber of a topic gets a range of its partitions, and the first ones get the longer ranges.
//!
//! Members are sorted by instance id, then by member id. So members with the same subscription get the same partition
//! numbers of all topics, and a static member that comes back gets its former partitions.

use std::collections::BTreeMap;

use uuid::Uuid;

use super::{Spec, Subscriber, Target};

/// The partitions of a topic that the range assignor has not assigned yet.
struct UnassignedRange {
    next: i32,
    quota: i32,
    /// Number of remaining members that get one partition more than `quota`, because the partitions do not divide
    /// evenly.
    extra: i32,
}

pub(super) fn assign(spec: &Spec) -> Target {
    let mut members: Vec<(&String, &Subscriber)> = spec.members.iter().collect();
    members.sort_by_key(|(id, member)| (member.instance_id.is_none(), member.instance_id.as_ref(), *id));

    let mut subscribers: BTreeMap<Uuid, i32> = BTreeMap::new();
    for topic in members.iter().flat_map(|(_, member)| &member.topics) {
        *subscribers.entry(*topic).or_default() += 1;
    }

    let mut unassigned: BTreeMap<Uuid, UnassignedRange> = BTreeMap::new();
    for (topic, count) in subscribers {
        let partitions = spec.topics.get(&topic).copied().unwrap_or(0);
        unassigned.insert(topic, UnassignedRange { next: 0, quota: partitions / count, extra: partitions % count });
    }

    let mut target = Target::new();
    for (id, member) in members {
        let assigned = target.entry(id.clone()).or_default();
        for topic in &member.topics {
            let Some(rest) = unassigned.get_mut(topic) else { continue };
            let begin = rest.next;
            rest.next += rest.quota + i32::from(rest.extra > 0);
            rest.extra -= 1;
            assigned.insert(*topic, (begin..rest.next).collect());
        }
    }
    target
}
