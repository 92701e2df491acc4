//! `range`: each member gets consecutive partitions of a topic. If they do not divide evenly, the first members get one
//! more.

use super::{Assignments, Counts, Subscriber, empty_assignments};
use crate::group::TopicPartition;

pub(super) fn assign(members: &[Subscriber], counts: &Counts) -> Assignments {
    let mut assigned = empty_assignments(members);
    for (topic, count) in counts {
        let takers: Vec<&Subscriber> = members.iter().filter(|member| member.wants(topic)).collect();
        let mut left = i32::try_from(takers.len()).unwrap_or(i32::MAX);
        let mut next = 0;
        for taker in takers {
            let share = count.saturating_sub(next).div_euclid(left) + i32::from((count - next) % left != 0);
            let end = next.saturating_add(share).min(*count);
            let mine = (next..end).map(|partition| TopicPartition::new(topic.clone(), partition));
            assigned.entry(taker.id.clone()).or_default().extend(mine);
            next = end;
            left = left.saturating_sub(1);
        }
    }
    assigned
}
