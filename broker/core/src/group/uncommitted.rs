//! Partitions that are assigned to a member, and in which its group has no committed offset.

use std::collections::BTreeMap;

use super::{Group, GroupMachine, embedded};
use crate::controller::image::Image;

/// A checksum of a client's id and host. A Fetch request names no group, so this is the only way to match it to a group
/// member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClientDigest(pub u32);

/// A partition that is assigned, and has no committed offset.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UncommittedPartition {
    /// Topic name.
    pub topic: String,
    /// Partition number.
    pub partition: i32,
    /// Identifies the client of the member that the partition is assigned to.
    pub client: ClientDigest,
}

impl ClientDigest {
    /// Returns the checksum of a client. `client_host` must be in the form that DescribeGroups shows.
    pub fn of(client_id: &str, client_host: &str) -> Self {
        Self(crc32fast::hash(format!("{client_id}{client_host}").as_bytes()))
    }
}

impl GroupMachine {
    pub(super) fn uncommitted_partitions(&self, id: &str, group: &Group, image: &Image) -> Vec<UncommittedPartition> {
        let mut uncommitted = Vec::new();
        for ((topic, partition), client) in assigned_partitions(group, image) {
            if !self.offsets.has(id, topic, partition) {
                uncommitted.push(UncommittedPartition { topic: topic.to_owned(), partition, client });
            }
        }
        uncommitted
    }
}

/// Returns the existing partitions that are assigned to the members of a consumer group, each with a checksum of its
/// member's client.
pub(super) fn assigned_partitions<'a>(group: &Group, image: &'a Image) -> BTreeMap<(&'a str, i32), ClientDigest> {
    let mut assigned = BTreeMap::new();
    match group {
        Group::Classic(group) if group.has_consumers() => {
            for (_, member) in group.members() {
                let Ok(assignment) = embedded::read_assignment(&member.assignment) else { continue };
                let client = ClientDigest::of(&member.client_id, &member.client_host);
                for (name, partitions) in assignment.partitions {
                    let Some(topic) = image.topic(&name) else { continue };
                    let existing = partitions.into_iter().filter(|index| image.partition(topic.id, *index).is_some());
                    assigned.extend(existing.map(|index| ((topic.name.as_str(), index), client)));
                }
            }
        }
        Group::Consumer(group, _) => {
            for member in group.members.values() {
                let client = ClientDigest::of(&member.client_id, &member.client_host);
                for (topic_id, partitions) in member.assigned.iter().chain(&member.revoking) {
                    let Some(topic) = image.topic_by_id(*topic_id) else { continue };
                    assigned.extend(partitions.keys().map(|index| ((topic.name.as_str(), *index), client)));
                }
            }
        }
        Group::Classic(_) | Group::Share(_) => {}
    }
    assigned
}
