//! The promise of backups: a record that one had can be restored until a delay after a later one has replaced it, whatever happens
//! to the cluster. These checks compare records, and trust no leader's word on which backup continues which.

use std::collections::{BTreeMap, BTreeSet};

use highwater_node::tiering::{Contents, SavedManifest, unseal};
use highwater_protocol::ids::{Offset, PartitionId};

use super::World;
use super::tiering_checks::is_manifest;
use crate::ledger::Violation;

/// The manifests that have reached the bucket and are not deleted, by key, each with the time of its arrival.
pub(super) type Arrivals = BTreeMap<String, (u64, SavedManifest)>;

impl World {
    /// Returns what the folder of a partition has.
    pub fn contents(&self, place: PartitionId) -> Contents {
        Contents::of(self.folder(place), self.objects_of(place))
    }

    /// Returns the values in the newest backup of a partition, and in those that are held.
    pub fn restorable_values(&self, place: PartitionId) -> Result<BTreeSet<String>, Violation> {
        let Contents { folder, holds, manifests, .. } = self.contents(place);
        let held = holds.iter().map(|(name, _)| name);
        let mut values = BTreeSet::new();
        for name in manifests.iter().max().into_iter().chain(held) {
            let saved = self.read_manifest(&folder.manifest_key(*name)).expect("it is listed");
            values.extend(self.values_of(place, saved.objects(), Offset(saved.log_start))?.into_values());
        }
        Ok(values)
    }

    pub(super) fn read_manifest(&self, key: &str) -> Option<SavedManifest> {
        let bytes = self.bucket.objects.borrow().0.get(key)?.clone();
        Some(unseal(key, bytes).expect("the bucket keeps what it gets"))
    }

    pub(super) fn note_arrival(&mut self, key: &str) {
        if let Some(saved) = self.read_manifest(key) {
            self.bucket_watch.arrivals.entry(key.to_owned()).or_insert((self.now_us, saved));
        }
    }

    /// Checks the backups of a partition after a deletion in its folder.
    pub(super) fn check_backups(&mut self, place: PartitionId, deleted: &[String]) -> Result<(), Violation> {
        if !self.bucket_watch.lost.is_empty() {
            return Ok(());
        }

        let keys = BTreeSet::from_iter(self.objects_of(place));
        let mut remaining = Vec::new();
        for key in keys.iter().filter(|key| is_manifest(key)) {
            let saved = self.read_manifest(key).expect("it is listed");
            if let Some(gone) =
                saved.objects().map(|row| self.folder(place).key_of(row)).find(|key| !keys.contains(key))
            {
                return Err(Violation(format!("{key} names {gone}, which is missing")));
            }
            remaining.push(saved);
        }

        // The operator has deleted a topic by its name. Without backups, only the rows are promised.
        let Some(plan) = self.tiering_plan.as_ref().filter(|plan| plan.backup_ms.is_some()) else { return Ok(()) };
        if self.newest_image().is_none_or(|image| image.topic_by_id(place.0).is_none()) {
            return Ok(());
        }
        // The leader's clock may be fast.
        let replaced_by_us = self.now_us.saturating_sub(plan.delete_delay_ms * 1000 / 2);
        for key in deleted.iter().collect::<BTreeSet<_>>() {
            let Some((_, saved)) = self.bucket_watch.arrivals.remove(key) else { continue };
            let mut later = keys.iter().chain(deleted).filter(|other| *other > key);
            if !later
                .any(|other| self.bucket_watch.arrivals.get(other).is_some_and(|(at_us, _)| *at_us <= replaced_by_us))
            {
                return Err(Violation(format!("{key} is deleted, and nothing has replaced it for the delay")));
            }
            if self.topics.last() != Some(&place.0) && !self.has_last_record(place, &saved, &remaining)? {
                return Err(Violation(format!("{key} is deleted, and no other backup has its last record")));
            }
        }
        Ok(())
    }

    /// Whether one of the other manifests has the last record of a deleted one, or begins after it.
    fn has_last_record(
        &self,
        place: PartitionId,
        deleted: &SavedManifest,
        others: &[SavedManifest],
    ) -> Result<bool, Violation> {
        let Some(last) = deleted.objects().last() else { return Ok(true) };
        let Some((offset, value)) = self.values_of(place, [last].into_iter(), last.offsets().start)?.pop_last() else {
            return Ok(true);
        };
        for other in others {
            if offset < other.log_start.max(deleted.log_start).max(self.given_up(place).0) {
                return Ok(true);
            }
            let rows = other.objects().filter(|row| row.offsets().contains(&Offset(offset)));
            if self.values_of(place, rows, Offset(offset))?.get(&offset) == Some(&value) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the keys that stay beside the newest backup. Fails if a backup is held although no log has gone back.
    pub(super) fn held_keys(&self, place: PartitionId) -> Result<Vec<String>, Violation> {
        let Contents { folder, holds, .. } = self.contents(place);
        let mut keys = vec![format!("{}/restore", folder.key())];
        for (name, holder) in holds {
            let key = folder.manifest_key(name);
            if self.bucket_watch.rewritten.is_empty() {
                return Err(Violation(format!("{key} is held for {holder}, and no log has gone back")));
            }
            keys.extend(self.read_manifest(&key).expect("it is listed").objects().map(|row| folder.key_of(row)));
            keys.extend([key, holder.key(folder, name)]);
        }
        Ok(keys)
    }
}
