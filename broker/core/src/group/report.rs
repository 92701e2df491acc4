//! What metrics show of groups. It is read from the leader's folded state, and waits for no commit.

use highwater_protocol::ids::Timestamp;

use super::{Group, GroupMachine, GroupReport};
use crate::controller::image::Image;

/// When a group was last used. Values sort from the least recently used to the most recently used.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum LastUse {
    /// The time at which the group's last member left, or the group last got a commit.
    At(Timestamp),
    /// The time is unknown, because the group is used by HTTP workers, which do not join it as members.
    Unknown,
    /// The group has members, or belongs to a subscription.
    Now,
}

/// The facts about a group that decide whether metrics report it.
pub struct GroupSummary<'a> {
    /// Group id.
    pub id: &'a str,
    /// When the group was last used.
    pub last_use: LastUse,
    /// The group's topics, each with the number of its offsets or queues.
    pub topics: Vec<(&'a str, usize)>,
}

impl GroupMachine {
    /// Returns a summary of each group.
    pub fn summaries<'a>(&'a self, image: &'a Image) -> impl Iterator<Item = GroupSummary<'a>> {
        self.groups.iter().map(move |(id, group)| GroupSummary {
            id,
            last_use: self.last_use(id, group),
            topics: self.offsets.topics(id).chain(self.queue_topics(id, image)).collect(),
        })
    }

    /// Returns the members and positions of a group, if it exists.
    pub fn report(&self, id: &str, image: &Image, wall: Timestamp) -> Option<GroupReport> {
        let group = self.groups.get(id)?;
        let uncommitted = self.uncommitted_partitions(id, group, image);
        let offsets = self.offsets.report(id, image);
        let queues = self.report_queues(id, image, wall);
        let rebalances = self.soft.rebalances.counts(id, wall);
        Some(GroupReport { id: id.to_owned(), members: group.member_count(), offsets, uncommitted, queues, rebalances })
    }

    fn last_use(&self, id: &str, group: &Group) -> LastUse {
        if group.member_count() > 0 {
            return LastUse::Now;
        }
        let emptied_ms = match group {
            Group::Classic(group) => group.state_since().0,
            Group::Consumer(group, _) => group.assignment_timestamp,
            Group::Share(group) => return group.last_use_without_members(),
        };
        LastUse::At(Timestamp(self.offsets.commit_times(id).fold(emptied_ms, i64::max)))
    }
}
