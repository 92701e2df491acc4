//! Estimates the memory that the image takes on each node, so that health can say what fills a node.

use super::image::{Image, ResourceType};
use super::limits::MAP_ENTRY_BYTES;

/// Estimated memory of one user. Like a quota and the settings of a resource, a user has a small B-tree map whose only
/// node is mostly empty.
const USER_BYTES: usize = 1280;
const QUOTA_BYTES: usize = 320;
const SETTINGS_BYTES: usize = 896;
/// Estimated memory of one topic in the image, whether or not this node has a replica. Each partition adds
/// `PARTITION_BYTES`.
const TOPIC_BYTES: usize = 512;
const PARTITION_BYTES: usize = 288;
/// Estimated memory of the index entries of one schema, in addition to the bytes that count against
/// `registry.max.bytes`.
const SCHEMA_BYTES: usize = 768;

/// The estimated memory of the parts of an image that clients can enlarge, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct Footprint {
    /// Topics and their partitions, without replicas.
    pub topics: usize,
    /// ACLs.
    pub acls: usize,
    /// Users, and the members of user groups.
    pub users: usize,
    /// Quotas.
    pub quotas: usize,
    /// The settings of topics, groups and nodes.
    pub settings: usize,
    /// Schemas and their subjects.
    pub schemas: usize,
}

impl Image {
    /// Estimates the memory of this image. It reads the whole image, which may take some milliseconds.
    pub fn footprint(&self) -> Footprint {
        let topics = self.topics().map(|topic| TOPIC_BYTES + topic.partitions.len() * PARTITION_BYTES);
        Footprint {
            topics: topics.sum(),
            acls: self.security.acls.estimated_bytes(),
            users: self.user_bytes(),
            quotas: self.quota_bytes(),
            settings: self.settings_bytes(),
            schemas: self.registry.bytes() as usize + self.registry.schema_count() * SCHEMA_BYTES,
        }
    }

    fn user_bytes(&self) -> usize {
        let mut bytes = 0;
        let old_passwords = self.security.rotations.iter().map(|(name, rotation)| (name, &rotation.old));
        for (name, credentials) in self.security.credentials.users().chain(old_passwords) {
            bytes += USER_BYTES + name.len();
            bytes += credentials.values().map(|credential| credential.salt.len()).sum::<usize>();
        }
        for (group, members) in self.security.user_groups.iter() {
            bytes += MAP_ENTRY_BYTES + group.len();
            bytes += members.map(|member| MAP_ENTRY_BYTES + member.len()).sum::<usize>();
        }
        bytes
    }

    fn quota_bytes(&self) -> usize {
        let mut bytes = 0;
        for (entity, _) in self.security.quotas.iter() {
            let names = entity.parts().filter_map(|(_, name)| name.as_option());
            bytes += QUOTA_BYTES + names.map(|name| name.len()).sum::<usize>();
        }
        bytes
    }

    fn settings_bytes(&self) -> usize {
        let mut bytes = 0;
        for kind in [ResourceType::Topic, ResourceType::Broker, ResourceType::ClientMetrics, ResourceType::Group] {
            for resource in self.configured_resources(kind) {
                // The map also remembers the keys of its last changes.
                bytes += SETTINGS_BYTES + 2 * resource.len();
                bytes +=
                    self.settings(kind, resource).iter().map(|(name, value)| name.len() + value.len()).sum::<usize>();
            }
        }
        bytes
    }
}
