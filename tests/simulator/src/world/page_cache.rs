//! Power failures and the topic with `flush.mode=os`, which acknowledges records from page caches. If one replica of
//! three loses its page cache, nothing is lost. If most do, acknowledged records may be gone. Then the earlier
//! acknowledgements no longer count, but the cluster has to continue.

use std::collections::BTreeSet;

use highwater_core::controller::image::{Partition, ReplicaId};
use highwater_protocol::ids::PartitionId;
use uuid::Uuid;

use super::World;
use crate::client::Producer;

/// What power failures took from a partition.
#[derive(Default)]
pub(super) struct Forgotten {
    /// Raft ids of replicas that may lack acknowledged records.
    by: BTreeSet<u64>,
    /// Most replicas may lack acknowledged records. Until all replicas agree again, the correct contents are unknown.
    by_most: bool,
}

impl World {
    /// Handles the loss of a host's page cache.
    pub(super) fn forget_page_cache(&mut self, host: usize) {
        let Some(topic) = self.in_page_cache else { return };
        let image = self.newest_image().unwrap_or_default();
        for (_, index) in self.places().into_iter().filter(|place| place.0 == topic) {
            let place = (topic, index);
            let forgotten = self.forgotten.entry(place).or_default();
            let Some(partition) = image.partition(topic, index) else { continue };
            let all: BTreeSet<u64> =
                partition.replicas.iter().chain(&partition.leaving).map(|replica| replica.raft_id).collect();
            forgotten.by.retain(|raft_id| all.contains(raft_id));
            forgotten.by.extend(partition.raft_id_on(self.nodes[host]));
            // During a move, either the old or the new replicas vote.
            let old = all.len() - partition.joining.len();
            forgotten.by_most |= forgotten.by.len() * 2 > old.min(partition.replicas.len());
            self.bucket_watch.rewritten.extend(forgotten.by_most.then_some(place));
        }
    }

    /// Whether a replica of a partition has lost its page cache, and is not yet replaced.
    pub(super) fn lacks_page_cache(&self, place: PartitionId, partition: &Partition) -> bool {
        let forgotten = self.forgotten.get(&place);
        forgotten.is_some_and(|forgotten| partition.replicas.iter().any(|one| forgotten.by.contains(&one.raft_id)))
    }

    /// Ignores what the clients of a partition were told.
    pub fn forget_told(&mut self, place: PartitionId) {
        self.forgotten.entry(place).or_default().by_most = true;
        self.bucket_watch.rewritten.insert(place);
    }

    /// Whether the correct contents of a partition are unknown.
    pub(super) fn is_forgotten(&self, place: PartitionId) -> bool {
        self.forgotten.get(&place).is_some_and(|forgotten| forgotten.by_most)
    }

    /// Takes the records on which all replicas agree as correct, whatever clients were told before.
    pub(super) fn remember_anew(&mut self) {
        for place in self.places().into_iter().filter(|place| self.is_forgotten(*place)).collect::<Vec<_>>() {
            if !self.is_well(place) {
                continue;
            }
            tracing::info!(?place, "clients of a partition forget what they were told");
            self.forgotten.remove(&place);
            self.ledger.forget(place);
            self.watch.forget(place);
            self.bucket_watch.newest.remove(&place);
            self.queue_history.forget(place);
            self.readers.remove(&place);
            for number in 0..self.producers.len() {
                if self.producers[number].place == place {
                    self.last_producer += 1;
                    self.producers[number] = Producer::new(self.last_producer, place);
                }
            }
            for lister in self.listers.iter_mut().filter(|lister| lister.place == place) {
                (lister.pending, lister.acknowledged) = (None, -1);
            }
        }
    }

    /// Whether a partition has a leader and no replica is offline.
    fn is_well(&self, place: PartitionId) -> bool {
        let image = self.newest_image().unwrap_or_default();
        let Some(partition) = image.partition(place.0, place.1) else { return false };
        let is_in_use = |replica: &ReplicaId| {
            let node = self.place_of(replica.node_id).and_then(|host| self.hosts[host].node());
            let standings = node.map(|node| node.raft_statuses()).unwrap_or_default();
            standings.iter().any(|one| one.raft_id == replica.raft_id && !one.is_offline)
        };
        let is_settled = partition.joining.is_empty() && partition.leaving.is_empty() && partition.log_ends.is_empty();
        is_settled && partition.replicas.iter().all(is_in_use) && self.serving(place).is_some()
    }

    /// Remembers the topic with `flush.mode=os`, if there is one.
    pub(super) fn note_page_cache(&mut self) {
        let first: Option<Uuid> = self.topics.first().copied();
        self.in_page_cache = first.filter(|_| self.has_page_cache);
    }
}
