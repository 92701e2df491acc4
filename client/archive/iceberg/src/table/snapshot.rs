//! Writes the manifests and the manifest list of the next snapshot, and reads those of others.

use std::collections::HashSet;
use std::time::SystemTime;

use uuid::Uuid;

use super::survey::FOREIGN_CHANGE;
use super::{Outcome, Plan, Table, progress};
use crate::format::manifest::{self, Entry, Manifest};
use crate::format::metadata::{DaySpec, Properties, Snapshot};
use crate::format::update::Update;
use crate::limits::{MANIFEST_ENTRIES, SMALL_MANIFESTS, UNCOMMITTED_TIME};
use crate::{DataFile, Error, Offsets, Result, epoch_ms};

impl Table {
    /// Plans a snapshot that has the `current` manifests' files, with those `added` and without those `removed`.
    pub(super) async fn plan_snapshot(
        &self,
        current: Vec<Manifest>,
        added: &[DataFile],
        removed: Option<&[DataFile]>,
        offsets: &Offsets,
    ) -> Result<Plan> {
        self.state.version.check_settings()?;
        let spec = self.day_spec()?;
        let mut snapshot = self.next_snapshot(added, removed);
        if let Some(id) = self.foreign_change() {
            snapshot.summary.insert(FOREIGN_CHANGE.to_owned(), id.to_string());
        }

        let removed = removed.unwrap_or_default();
        let manifests = self.next_manifests(current, added, removed, &snapshot, &spec).await?;
        let list =
            manifest::write_list(&manifests, &snapshot).map_err(|why| unwritable(&snapshot.manifest_list, why))?;
        self.files.write(&snapshot.manifest_list, list.into()).await?;

        // After the last write, which may have taken long: an older file may be deleted as an orphan.
        let is_old = |location: &str| self.files.stamp.is_older(location, UNCOMMITTED_TIME, SystemTime::now());
        if added.iter().any(|file| is_old(&file.location)) || is_old(&snapshot.manifest_list) {
            return Ok(Plan::Done(Outcome::Overtaken));
        }

        // Rule 1: the files and their offsets are in one commit.
        let properties = progress::record(&mut snapshot, offsets);
        Ok(Plan::Commit(vec![Update::Snapshot(snapshot), Update::Properties(properties)]))
    }

    /// Writes the manifests that a new snapshot adds or changes, and returns them with those that it keeps.
    async fn next_manifests(
        &self,
        current: Vec<Manifest>,
        added: &[DataFile],
        removed: &[DataFile],
        snapshot: &Snapshot,
        spec: &DaySpec,
    ) -> Result<Vec<Manifest>> {
        let removed: HashSet<_> = removed.iter().map(|file| file.location.as_str()).collect();
        let merges_manifests = current.iter().filter(|manifest| is_small(manifest, spec)).count() >= SMALL_MANIFESTS;

        let mut manifests = Vec::new();
        let mut kept = Vec::new();
        let mut entries: Vec<_> = added.iter().map(|file| Entry::added(file, snapshot.snapshot_id)).collect();
        for manifest in current {
            let is_merged = merges_manifests && is_small(&manifest, spec);
            if !is_merged && !self.has_any(&manifest, &removed) {
                kept.push(manifest);
                continue;
            }

            for mut entry in self.read_entries(&manifest).await? {
                let is_removed = removed.contains(&*entry.data_file.file_path);
                entry.carry_over(is_removed.then_some(snapshot.snapshot_id));
                entries.push(entry);
            }
            let full = entries.len() - entries.len() % MANIFEST_ENTRIES;
            manifests.extend(self.write_manifests(&entries[..full], snapshot, spec).await?);
            entries.drain(..full);
        }

        manifests.extend(self.write_manifests(&entries, snapshot, spec).await?);
        manifests.extend(kept);
        Ok(manifests)
    }

    /// Returns the manifests of the current snapshot.
    pub(super) async fn manifests(&self) -> Result<Vec<Manifest>> {
        let Some(snapshot) = self.metadata().current_snapshot() else { return Ok(Vec::new()) };
        let mut manifests = self.read_list(snapshot).await?;
        manifests.retain(|manifest| manifest.live_files() > 0);
        Ok(manifests)
    }

    pub(super) async fn read_list(&self, snapshot: &Snapshot) -> Result<Vec<Manifest>> {
        let location = &snapshot.manifest_list;
        manifest::read_list(&self.files.read(location).await?).map_err(|why| damaged(location, why))
    }

    pub(super) async fn read_entries(&self, manifest: &Manifest) -> Result<Vec<Entry>> {
        let location = &manifest.manifest_path;
        manifest.read_live_entries(&self.files.read(location).await?).map_err(|why| damaged(location, why))
    }

    async fn write_manifests(&self, entries: &[Entry], snapshot: &Snapshot, spec: &DaySpec) -> Result<Vec<Manifest>> {
        let mut manifests = Vec::new();
        for entries in entries.chunks(MANIFEST_ENTRIES) {
            let stamp = self.files.stamp.new_name(SystemTime::now());
            let location = self.files.in_metadata(&format!("{stamp}-m0.avro"));
            let written = Manifest::write(location.clone(), entries, snapshot, self.schema(), spec);
            let (manifest, bytes) = written.map_err(|why| unwritable(&location, why))?;
            self.files.write(&location, bytes.into()).await?;
            manifests.push(manifest);
        }
        Ok(manifests)
    }

    fn next_snapshot(&self, added: &[DataFile], removed: Option<&[DataFile]>) -> Snapshot {
        let metadata = self.metadata();
        let (high, low) = Uuid::new_v4().as_u64_pair();
        let snapshot_id = ((high ^ low) >> 1) as i64;
        let timestamp_ms = epoch_ms(SystemTime::now()).max(metadata.last_updated_ms);
        let stamp = self.files.stamp.new_name(SystemTime::now());
        Snapshot {
            snapshot_id,
            parent_snapshot_id: metadata.current_snapshot_id,
            sequence_number: metadata.last_sequence_number.saturating_add(1),
            timestamp_ms,
            manifest_list: self.files.in_metadata(&format!("snap-{snapshot_id}-1-{stamp}.avro")),
            summary: summary(metadata.current_snapshot(), added, removed),
            schema_id: Some(metadata.current_schema_id),
            other: Default::default(),
        }
    }
}

/// Whether a manifest is one of those that are merged once there are enough of them.
fn is_small(manifest: &Manifest, spec: &DaySpec) -> bool {
    !manifest.has_deletes() && manifest.partition_spec_id == spec.id && manifest.live_files() < MANIFEST_ENTRIES / 2
}

/// A number that a summary counts: the names of its three properties, and what one file adds to it.
struct Measure {
    added: &'static str,
    removed: &'static str,
    total: &'static str,
    of_file: fn(&DataFile) -> u64,
}

const MEASURES: [Measure; 3] = [
    Measure { added: "added-data-files", removed: "deleted-data-files", total: "total-data-files", of_file: |_| 1 },
    Measure {
        added: "added-records",
        removed: "deleted-records",
        total: "total-records",
        of_file: |file| file.records,
    },
    Measure {
        added: "added-files-size",
        removed: "removed-files-size",
        total: "total-files-size",
        of_file: |file| file.bytes,
    },
];

/// Returns the summary of a new snapshot. A total is left out if the parent snapshot lacks it.
fn summary(parent: Option<&Snapshot>, added: &[DataFile], removed: Option<&[DataFile]>) -> Properties {
    let operation = if removed.is_some() { "replace" } else { "append" };
    let mut summary = Properties::from([("operation".to_owned(), operation.to_owned())]);

    for measure in MEASURES {
        let plus: u64 = added.iter().map(measure.of_file).sum();
        let minus: u64 = removed.unwrap_or_default().iter().map(measure.of_file).sum();
        summary.insert(measure.added.to_owned(), plus.to_string());
        if removed.is_some() {
            summary.insert(measure.removed.to_owned(), minus.to_string());
        }
        let before = total_of(parent, measure.total);
        if let Some(total) = before.and_then(|total| total.checked_add(plus)?.checked_sub(minus)) {
            summary.insert(measure.total.to_owned(), total.to_string());
        }
    }

    for name in ["total-delete-files", "total-position-deletes", "total-equality-deletes"] {
        if let Some(total) = total_of(parent, name) {
            summary.insert(name.to_owned(), total.to_string());
        }
    }
    summary
}

/// Reads a total from a snapshot's summary. Without a snapshot, as before the first one, each total is 0.
fn total_of(snapshot: Option<&Snapshot>, name: &str) -> Option<u64> {
    let Some(snapshot) = snapshot else { return Some(0) };
    snapshot.summary.get(name)?.parse().ok()
}

fn damaged(location: &str, why: String) -> Error {
    Error::Invalid(format!("cannot read {location}: {why}; restore the file, or roll the table back"))
}

fn unwritable(location: &str, why: String) -> Error {
    Error::Invalid(format!("cannot write {location}: {why}"))
}
