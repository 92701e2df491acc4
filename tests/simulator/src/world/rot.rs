//! Flipped bits on disks: at most one replica of a partition at a time, and only if the partition can do without it.

use std::path::Path;

use highwater_core::controller::image::Image;
use highwater_protocol::ids::PartitionId;
use highwater_storage::disk::{Disk, OpenMode};

use super::{Event, World};
use crate::host::DATA;

impl World {
    /// Cuts the power of a host and flips a bit of one of its logs. Returns false if no partition can do without its
    /// replica there.
    pub(super) fn rot(&mut self, host: usize, after_us: u64) -> bool {
        if self.lost_disk.is_some() || self.old_directory.is_some() {
            return false;
        }
        let node_id = self.nodes[host];
        let image = self.newest_image().unwrap_or_default();
        let mut able: Vec<(PartitionId, u64)> = Vec::new();
        for place in self.all_places() {
            let Some(partition) = image.partition(place.0, place.1) else { continue };
            let is_settled =
                partition.reassigned_from.is_empty() && partition.joining.is_empty() && partition.leaving.is_empty();
            let is_whole = !self.rotten.contains_key(&place) && !self.lacks_page_cache(place, partition);
            if is_settled && partition.replicas.len() >= 3 && is_whole {
                able.extend(partition.raft_id_on(node_id).map(|raft_id| (place, raft_id)));
            }
        }
        let Some((place, raft_id)) = self.chance.pick(&able).copied() else { return false };
        self.fall(host, true);
        self.at(after_us, Event::Start(host));
        let folder = format!("{DATA}/logs/{}-{}", place.0, place.1);
        let disk = self.hosts[host].disk.clone();
        let names = disk.list(folder.as_ref()).unwrap_or_default().into_iter().map(|entry| entry.name);
        let files: Vec<String> = names.filter(|name| name.ends_with(".log")).collect();
        let Some(file) = self.chance.pick(&files) else { return false };
        let path = Path::new(&folder).join(file);
        let length = disk.open(&path, OpenMode::Read).and_then(|file| file.length()).unwrap_or_default();
        let position = self.chance.below(length);
        tracing::info!(host, path = %path.display(), position, length, "flipping a bit");
        disk.flip_bit(&path, usize::try_from(position).unwrap_or_default());
        self.rotten.insert(place, (host, raft_id));
        self.rotted.insert((host, place));
        true
    }

    /// Whether a host may find damage in a partition's log. After a power failure, a log that was already deleted may
    /// be back.
    pub(super) fn is_rotten(&self, host: usize, place: PartitionId) -> bool {
        self.rotted.contains(&(host, place))
    }

    /// Forgets flipped bits of replicas that no longer exist.
    pub(super) fn forget_rot(&mut self, image: &Image) {
        let Self { nodes, hosts, rotten, .. } = self;
        rotten.retain(|(topic, partition), (host, raft_id)| {
            let named = image.partition(*topic, *partition).and_then(|found| found.raft_id_on(nodes[*host]));
            let here = hosts[*host].node().map(|node| node.raft_statuses());
            named == Some(*raft_id) || here.is_none_or(|here| here.iter().any(|one| one.raft_id == *raft_id))
        });
    }
}
