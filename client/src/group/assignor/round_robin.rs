//! `roundrobin`: the partitions of all topics in order, each to the next member that subscribes to the topic.

use super::{Assignments, Counts, Subscriber, empty_assignments};
use crate::group::TopicPartition;

pub(super) fn assign(members: &[Subscriber], counts: &Counts) -> Assignments {
    let mut assigned = empty_assignments(members);
    let mut at = 0;
    for (topic, count) in counts {
        if !members.iter().any(|member| member.wants(topic)) {
            continue;
        }
        for partition in 0..*count {
            let rotated = members.iter().enumerate().cycle().skip(at).take(members.len());
            let Some((found, taker)) = rotated.into_iter().find(|(_, member)| member.wants(topic)) else { break };
            assigned.entry(taker.id.clone()).or_default().insert(TopicPartition::new(topic.clone(), partition));
            at = (found + 1) % members.len();
        }
    }
    assigned
}
