//! What must hold between the rows of partitions and the bucket: at any time, and once the cluster has settled.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use highwater_core::manifest::{Manifest, Row};
use highwater_node::tiering::{Ownership, SavedManifest};
use highwater_protocol::ids::{Index, Offset, PartitionId};
use uuid::Uuid;

use super::backup_checks::Arrivals;
use super::polls::Values;
use super::reads::blocks;
use super::{SECOND, World};
use crate::bucket::Operation;
use crate::client::values;
use crate::ledger::Violation;

/// Time in which the bucket has to be in order. Retention may make new garbage for a while.
const ORDER_US: u64 = 480 * SECOND;

/// What the checks remember.
#[derive(Default)]
pub(super) struct BucketWatch {
    /// The highest commit index that a replica has shown, and its manifest at that time.
    pub(super) newest: BTreeMap<PartitionId, (Index, Arc<Manifest>)>,
    /// When a committed row last named each object.
    named_at_us: BTreeMap<String, u64>,
    /// The objects that were compared with what clients know.
    compared: BTreeSet<String>,
    /// The partitions that have lost committed entries. The bucket may have objects of the earlier history.
    pub(super) rewritten: BTreeSet<PartitionId>,
    pub(super) arrivals: Arrivals,
    /// The objects that were deleted from outside. They may be missing.
    pub(super) lost: BTreeSet<String>,
}

impl World {
    /// Checks that `found` has all acknowledged records between two offsets, except those that may be gone.
    pub(super) fn check_acknowledged(
        &self,
        place: PartitionId,
        offsets: Range<Offset>,
        found: &Values,
    ) -> Result<(), Violation> {
        let from = offsets.start.max(self.given_up(place));
        if from >= offsets.end || self.is_forgotten(place) {
            return Ok(());
        }
        self.ledger.find_missing(place, from.0..offsets.end.0, found)
    }

    /// Checks the committed rows of the replicas that know most.
    pub(super) fn check_rows(&mut self) -> Result<(), Violation> {
        let nodes: Vec<_> = self.hosts.iter().filter_map(|host| host.node().cloned()).collect();
        let mut shown = BTreeMap::new();
        for (node, status) in nodes.iter().flat_map(|node| node.raft_statuses().into_iter().map(move |one| (node, one)))
        {
            let place = (status.topic_id, status.partition);
            let manifest = node.data(place.0, place.1).and_then(|replica| replica.manifest());
            let is_newest = self.bucket_watch.newest.get(&place).is_none_or(|(index, _)| *index <= status.committed);
            if let Some(manifest) = manifest.filter(|_| is_newest && !status.is_offline && !self.is_forgotten(place)) {
                self.bucket_watch.newest.insert(place, (status.committed, Arc::clone(&manifest)));
                shown.insert(place, (status.committed, manifest));
            }
        }

        for (place, (committed, manifest)) in shown {
            let rows = manifest.rows().iter().filter(|row| row.index <= committed.0);
            self.check_objects(place, manifest.log_start, rows.clone(), "a row")?;
            let folder = self.folder(place);
            self.bucket_watch.named_at_us.extend(rows.map(|row| (folder.key_of(row), self.now_us)));
        }
        Ok(())
    }

    /// Counts a change that has just reached the bucket, and checks it.
    pub(super) fn check_change(&mut self, host: usize, operation: &Operation) -> Result<(), Violation> {
        match operation {
            Operation::Put(key, _) if is_manifest(key) => {
                self.bucket_counts.manifests += 1;
                self.note_arrival(key);
                self.check_saved_manifest(key)
            }
            Operation::Put(key, _) => {
                self.bucket_counts.tokens += u64::from(is_owner(key));
                self.bucket_counts.uploads += u64::from(place_of(key).is_some());
                Ok(())
            }
            Operation::Delete(keys) => {
                self.bucket_counts.deletions += keys.len() as u64;
                // The leader's clock may be fast.
                let least_us = self.tiering_plan.as_ref().map_or(0, |plan| plan.delete_delay_ms * 1000 / 2);
                for key in keys {
                    let named_at_us = self.bucket_watch.named_at_us.remove(key);
                    if let Some(ago_us) = named_at_us.map(|at| self.now_us - at).filter(|ago| *ago < least_us) {
                        return Err(Violation(format!("host {host} deletes {key}, which had a row {ago_us} µs ago")));
                    }
                }
                if let Some(place) = keys.first().and_then(|key| place_of(key)) {
                    self.check_backups(place, keys)?;
                }
                keys.first().map_or(Ok(()), |key| self.check_saved_manifest(key))
            }
            _ => Ok(()),
        }
    }

    /// Returns the key and the contents of the manifest that a restore would take.
    pub fn saved_manifest(&self, place: PartitionId) -> Option<(String, SavedManifest)> {
        let key = self.objects_of(place).into_iter().rfind(|key| is_manifest(key))?;
        let saved = self.read_manifest(&key)?;
        Some((key, saved))
    }

    /// Returns the keys in a partition's folder, in order.
    pub fn objects_of(&self, place: PartitionId) -> Vec<String> {
        self.bucket.objects.borrow().list(&self.folder(place).key()).into_iter().rev().map(|one| one.key).collect()
    }

    /// Checks the newest manifest in the folder that has a key.
    fn check_saved_manifest(&mut self, key: &str) -> Result<(), Violation> {
        let Some(place) = place_of(key) else { return Ok(()) };
        let Some((key, saved)) = self.saved_manifest(place) else { return Ok(()) };
        if self.bucket_watch.rewritten.contains(&place) {
            return Ok(());
        }
        let end = self.check_objects(place, Offset(saved.log_start), saved.objects(), &key)?;
        let cut_short = |violation: Violation| Violation(format!("{key} ends early: {}", violation.0));
        self.check_acknowledged(place, end..Offset(saved.next_offset), &Values::new()).map_err(cut_short)
    }

    /// Checks that objects exist, follow each other, and have what clients know. Returns where they end.
    fn check_objects<'a>(
        &mut self,
        place: PartitionId,
        log_start: Offset,
        rows: impl Iterator<Item = &'a Row>,
        named_by: &str,
    ) -> Result<Offset, Violation> {
        let mut end = None;
        for row in rows {
            let key = self.folder(place).key_of(row);
            let wrong = |what: &str| Violation(format!("{named_by} names {key}, which {what}"));
            if !self.bucket.objects.borrow().0.contains_key(&key) {
                if !self.bucket_watch.lost.contains(&key) {
                    return Err(wrong("is missing"));
                }
                end = Some(row.offsets().end);
                continue;
            }
            if end.is_some_and(|end| end > row.offsets().start) {
                return Err(wrong("overlaps the object before it"));
            }
            let gap = end.unwrap_or(log_start).max(log_start)..row.offsets().start;
            let follows_gap = |violation: Violation| wrong(&format!("follows a gap: {}", violation.0));
            self.check_acknowledged(place, gap, &Values::new()).map_err(follows_gap)?;
            if !self.is_forgotten(place) && self.bucket_watch.compared.insert(key.clone()) {
                self.compare_object(place, row).map_err(|violation| wrong(&format!("is wrong: {}", violation.0)))?;
            }
            end = Some(row.offsets().end);
        }
        Ok(end.unwrap_or(log_start))
    }

    fn compare_object(&mut self, place: PartitionId, row: &Row) -> Result<(), Violation> {
        let found = self.values_of(place, std::iter::once(row), row.offsets().start)?;
        if self.is_transactional(place) {
            self.history.poll(place, row.base_offset..row.next_offset, &found)?;
        }
        self.check_acknowledged(place, row.offsets(), &found)
    }

    /// Returns the values from an offset on that a restore would get out of objects.
    pub fn values_of<'a>(
        &self,
        place: PartitionId,
        rows: impl Iterator<Item = &'a Row>,
        from: Offset,
    ) -> Result<Values, Violation> {
        let mut found = Values::new();
        for row in rows {
            let blocks = blocks(&self.bucket.objects.borrow(), self.folder(place), row, from)?;
            for batch in blocks.iter().flat_map(|block| block.committed_batches(from)) {
                values(&batch, &mut |offset, value| {
                    found.insert(offset, value.to_owned());
                    Ok(())
                })?;
            }
        }
        Ok(found)
    }

    /// Waits until the bucket has all that it should have and nothing else, and compares its backups with the logs.
    pub fn settle_bucket(&mut self) -> Result<(), Violation> {
        let until = self.now_us + ORDER_US;
        while let Err(violation) = self.find_disorder() {
            if self.now_us >= until {
                return Err(Violation(format!("{}, {} s after the last fault", violation.0, ORDER_US / SECOND)));
            }
            self.pass(self.now_us + 2 * SECOND)?;
        }

        for place in self.user_places().into_iter().filter(|place| !self.rotten.contains_key(place)).collect::<Vec<_>>()
        {
            let Some((key, saved)) = self.saved_manifest(place) else { continue };
            let from = Offset(saved.log_start).max(self.given_up(place));
            let backup = self.values_of(place, saved.objects(), from)?;
            let leader = self.led(place)?;
            let mut log = self.records(leader, place, super::Meanwhile::Idle)?;
            log.retain(|offset, _| (from.0..saved.next_offset).contains(offset));
            if backup != log {
                return Err(Violation(format!("{key} has other records than the log: {backup:?}, and not {log:?}")));
            }
        }
        Ok(())
    }

    /// The partitions of all topics that are not internal.
    fn user_places(&self) -> Vec<PartitionId> {
        let image = self.image();
        let topics = image.topics().filter(|topic| !highwater_core::controller::topics::is_internal(&topic.name));
        topics.flat_map(|topic| topic.partitions.iter().map(|one| (topic.id, one.index))).collect()
    }

    fn find_disorder(&self) -> Result<(), Violation> {
        for node in self.hosts.iter().filter_map(|host| host.node()) {
            let status = node.bucket_status();
            if status.ownership != Ownership::Ours || status.failure.is_some() {
                return Err(Violation(format!("node {} does not use the bucket: {status:?}", node.identity().node_id)));
            }
        }
        self.user_places().into_iter().try_for_each(|place| self.find_disorder_in(place))
    }

    fn find_disorder_in(&self, place: PartitionId) -> Result<(), Violation> {
        let wrong = |what: String| Err(Violation(format!("{place:?} {what}")));
        let Some(node) = self.serving(place).map(|host| self.node(host)) else {
            return wrong("has no leader".to_owned());
        };
        let replica = node.data(place.0, place.1).expect("it serves");
        let (status, manifest) = (node.remote_status(&replica), replica.manifest().unwrap_or_default());
        if status.waiting_bytes > 0 || status.failure.is_some() || status.is_restoring {
            return wrong(format!("has work left: {status:?}"));
        }

        let is_backed_up = self.tiering_plan.as_ref().is_some_and(|plan| plan.backup_ms.is_some());
        let mut garbage = self.objects_of(place);
        let held = self.held_keys(place)?;
        garbage.retain(|key| !held.contains(key));
        match self.saved_manifest(place) {
            Some((key, saved)) => {
                let end = replica.committed().filter(|_| is_backed_up).map(|view| view.high_watermark.0);
                let is_current = saved.rows.iter().eq(manifest.rows()) && saved.log_start == manifest.log_start.0;
                if !is_current || end.is_some_and(|end| end != saved.next_offset) {
                    return wrong(format!(
                        "ends at {end:?} and has {manifest:?}, but the bucket an old manifest: {saved:?}"
                    ));
                }
                let named: BTreeSet<String> = saved.objects().map(|row| self.folder(place).key_of(row)).collect();
                garbage.retain(|other| *other != key && !named.contains(other));
            }
            None if is_backed_up || !manifest.rows().is_empty() => return wrong("has no manifest".to_owned()),
            None => {}
        }
        if garbage.is_empty() { Ok(()) } else { wrong(format!("has garbage: {garbage:?}")) }
    }
}

pub(super) fn is_owner(key: &str) -> bool {
    key.ends_with("/owner")
}

pub(super) fn is_manifest(key: &str) -> bool {
    key.contains("/manifest-") && !key.contains('.')
}

/// Returns the partition in whose folder a key is.
fn place_of(key: &str) -> Option<PartitionId> {
    let [_, topic_id, partition, _] = key.split('/').collect::<Vec<_>>()[..] else { return None };
    Some((Uuid::parse_str(topic_id).ok()?, partition.parse().ok()?))
}
