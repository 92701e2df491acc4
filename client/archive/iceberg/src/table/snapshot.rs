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
        let removed: HashSet<_> = removed.into_iter().flatten().map(|file| file.location.as_str()).collect();

        let is_small = |manifest: &Manifest| {
            !manifest.has_deletes()
                && manifest.partition_spec_id == spec.id
                && manifest.live_files() < MANIFEST_ENTRIES / 2
        };
        let merges_manifests = current.iter().filter(|manifest| is_small(manifest)).count() >= SMALL_MANIFESTS;
        let (rewritten, kept): (Vec<_>, Vec<_>) = current
            .into_iter()
            .partition(|manifest| merges_manifests && is_small(manifest) || self.has_any(manifest, &removed));

        let mut manifests = Vec::new();
        let mut entries: Vec<_> = added.iter().map(|file| Entry::added(file, snapshot.snapshot_id)).collect();
        for manifest in &rewritten {
            for mut entry in self.read_entries(manifest).await? {
                entry.carry_over(removed.contains(&*entry.data_file.file_path).then_some(snapshot.snapshot_id));
                entries.push(entry);
            }
            let full = entries.len() - entries.len() % MANIFEST_ENTRIES;
            manifests.extend(self.write_manifests(&entries[..full], &snapshot, &spec).await?);
            entries.drain(..full);
        }
        manifests.extend(self.write_manifests(&entries, &snapshot, &spec).await?);
        manifests.extend(kept);

        let list =
            manifest::write_list(&manifests, &snapshot).map_err(|why| unwritable(&snapshot.manifest_list, why))?;
        self.files.write(&snapshot.manifest_list, list.into()).await?;
        // After the last write, which may have taken long: an older file may be deleted as an orphan.
        let is_old = |location: &str| self.files.stamp.is_older(location, UNCOMMITTED_TIME, SystemTime::now());
        if added.iter().any(|file| is_old(&file.location)) || is_old(&snapshot.manifest_list) {
            return Ok(Plan::Done(Outcome::Overtaken));
        }
        let properties = progress::record(&mut snapshot, offsets);
        Ok(Plan::Commit(vec![Update::Snapshot(snapshot), Update::Properties(properties)]))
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
            let location = self.files.in_metadata(&format!("{}-m0.avro", self.files.stamp.new_name(SystemTime::now())));
            let written = Manifest::write(location.clone(), entries, snapshot, self.schema(), spec);
            let (manifest, bytes) = written.map_err(|why| unwritable(&location, why))?;
            self.files.write(&location, bytes.into()).await?;
            manifests.push(manifest);
        }
        Ok(manifests)
    }

    fn next_snapshot(&self, added: &[DataFile], removed: Option<&[DataFile]>) -> Snapshot {
        let metadata = self.metadata();
        let uuid = Uuid::new_v4();
        let (high, low) = uuid.as_u64_pair();
        let snapshot_id = ((high ^ low) >> 1) as i64;
        Snapshot {
            snapshot_id,
            parent_snapshot_id: metadata.current_snapshot_id,
            sequence_number: metadata.last_sequence_number.saturating_add(1),
            timestamp_ms: epoch_ms(SystemTime::now()).max(metadata.last_updated_ms),
            manifest_list: self
                .files
                .in_metadata(&format!("snap-{snapshot_id}-1-{}.avro", self.files.stamp.new_name(SystemTime::now()))),
            summary: summary(metadata.current_snapshot(), added, removed),
            schema_id: Some(metadata.current_schema_id),
            other: Default::default(),
        }
    }
}

/// A total is left out if the parent lacks it.
fn summary(parent: Option<&Snapshot>, added: &[DataFile], removed: Option<&[DataFile]>) -> Properties {
    let operation = if removed.is_some() { "replace" } else { "append" };
    let mut summary = Properties::from([("operation".to_owned(), operation.to_owned())]);
    let total = |name: &str| parent.map_or(Some(0), |parent| parent.summary.get(name)?.parse::<u64>().ok());
    let mut set = |name: String, count: Option<u64>| summary.extend(count.map(|count| (name, count.to_string())));

    let sums = |files: &[DataFile]| {
        [files.len() as u64, files.iter().map(|file| file.records).sum(), files.iter().map(|file| file.bytes).sum()]
    };
    let plus = sums(added);
    let minus = sums(removed.unwrap_or_default());
    let names = [("data-files", "deleted"), ("records", "deleted"), ("files-size", "removed")];
    for (index, (name, verb)) in names.into_iter().enumerate() {
        let total_name = format!("total-{name}");
        let plus = plus[index];
        let minus = minus[index];
        let total = total(&total_name).and_then(|total| total.checked_add(plus)?.checked_sub(minus));
        set(format!("added-{name}"), Some(plus));
        set(format!("{verb}-{name}"), removed.map(|_| minus));
        set(total_name, total);
    }
    for name in ["total-delete-files", "total-position-deletes", "total-equality-deletes"] {
        set(name.to_owned(), total(name));
    }
    summary
}

fn damaged(location: &str, why: String) -> Error {
    Error::Invalid(format!("cannot read {location}: {why}; restore the file, or roll the table back"))
}

fn unwritable(location: &str, why: String) -> Error {
    Error::Invalid(format!("cannot write {location}: {why}"))
}
