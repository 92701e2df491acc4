//! Lost disks, one at a time, and only while every Raft group can do without it. The host comes back with an empty disk
//! and the same node id.

use highwater_core::controller::image::{Image, Partition};
use highwater_storage::disk::sim::SimDisk;

use super::{COPIES, Event, World};

impl World {
    /// Replaces a host's disk by an empty one. Returns false if the cluster cannot do without the disk now.
    pub(super) fn lose_disk(&mut self, host: usize, after_us: u64) -> bool {
        let image = self.newest_image().unwrap_or_default();
        let Some(broker) = image.brokers.get(&self.nodes[host]).filter(|_| self.has_all_copies(&image)) else {
            return false;
        };
        self.lost_disk = Some((host, broker.directory_id));
        self.fall(host, true);
        self.hosts[host].insert(SimDisk::new());
        self.at(after_us, Event::Start(host));
        true
    }

    /// Whether every Raft group has all its replicas with good logs.
    pub(super) fn has_all_copies(&self, image: &Image) -> bool {
        let is_whole = |partition: &Partition| {
            let Partition { joining, leaving, lost, reassigned_from: before, replicas, .. } = partition;
            joining.is_empty() && leaving.is_empty() && lost.is_empty() && before.is_empty() && replicas.len() >= COPIES
        };
        let mut all = image.topics().flat_map(|topic| &topic.partitions).chain(&image.controllers);
        self.lost_disk.is_none()
            && self.old_directory.is_none()
            && self.rotten.is_empty()
            && all.all(is_whole)
            && (0..self.hosts.len()).all(|host| self.broken_on(host).is_empty())
    }

    /// Notices when the cluster has registered the host's new directory.
    pub(super) fn forget_lost_disk(&mut self, image: &Image) {
        let Some((host, directory_id)) = self.lost_disk else { return };
        if image.brokers.get(&self.nodes[host]).is_some_and(|broker| broker.directory_id != directory_id) {
            self.lost_disk = None;
        }
    }
}
