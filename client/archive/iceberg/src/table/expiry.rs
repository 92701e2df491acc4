//! Removes old snapshots from the metadata, and then deletes the files that only they named.

use std::collections::{HashMap, HashSet};
use std::time::SystemTime;

use super::progress::{OFFSETS, is_ours};
use super::{Change, Outcome, Plan, Table};
use crate::format::metadata::{Metadata, Snapshot};
use crate::format::update::Update;
use crate::limits::{EXPIRY_BATCH, READER_TIME, SNAPSHOT_TIME, SNAPSHOTS_BYTES};
use crate::{Error, Result, epoch_ms};

/// What a snapshot takes in the metadata beside its offsets, roughly.
const SNAPSHOT_BYTES: usize = 700;

/// What an expiry has removed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Expired {
    pub snapshots: usize,
    /// Data files, manifests and manifest lists.
    pub files: usize,
}

/// Snapshots that a commit is to remove.
#[derive(Clone)]
pub(super) struct Expiry {
    snapshots: Vec<Snapshot>,
    /// Whether all are ancestors of the current snapshot.
    is_linear: bool,
}

impl Table {
    /// Expires the snapshots that are due, if they are worth a commit. Otherwise it sends no request.
    pub async fn expire(&mut self, now: SystemTime) -> Result<Expired> {
        let now_ms = epoch_ms(now);
        let Some(expiry) = self.expiry.take().or_else(|| Expiry::due(self.metadata(), now_ms)) else {
            return Ok(Expired::default());
        };
        let expired = self.carry_out(&expiry, now_ms).await;
        if expired.as_ref().is_err_and(Error::is_transient) {
            self.expiry = Some(expiry);
        }
        expired
    }

    pub(super) fn plan_expiry(&self, ids: &[i64], now_ms: i64) -> Plan {
        let due = due_snapshots(self.metadata(), now_ms);
        let still_due: Vec<_> = due.iter().map(|snapshot| snapshot.snapshot_id).filter(|id| ids.contains(id)).collect();
        if still_due.is_empty() {
            return Plan::Done(Outcome::Committed);
        }
        Plan::Commit(vec![Update::RemoveSnapshots(still_due)])
    }

    async fn carry_out(&mut self, expiry: &Expiry, now_ms: i64) -> Result<Expired> {
        let ids: Vec<_> = expiry.snapshots.iter().map(|snapshot| snapshot.snapshot_id).collect();
        // No requirement of a commit to a catalog notices a new tag.
        self.refresh().await?;
        let _: Outcome = self.commit(&Change::Expire { ids: &ids, now_ms }).await?;

        // Rule 4: only the table as it is now says what has expired.
        let kept = ids_of(&self.metadata().snapshots);
        let gone: Vec<_> = expiry.snapshots.iter().filter(|snapshot| !kept.contains(&snapshot.snapshot_id)).collect();
        let newest_gone = gone.iter().map(|snapshot| snapshot.sequence_number).max();

        // A snapshot of ours names only its parent's files and new ones. A long run of them needs no reading.
        let mut keepers = Vec::new();
        for snapshot in &self.metadata().snapshots {
            let adds_nothing = expiry.is_linear
                && is_ours(snapshot)
                && snapshot.parent_snapshot_id.is_some_and(|parent| kept.contains(&parent))
                && Some(snapshot.sequence_number) > newest_gone;
            if !adds_nothing {
                keepers.push(snapshot);
            }
        }

        let garbage = self.files_only_in(&gone, &keepers).await?;
        let files = self.files.delete(&garbage).await?;
        Ok(Expired { snapshots: gone.len(), files })
    }

    /// Returns the files that only the `gone` snapshots refer to, and none of the `keepers`. Each file comes before the
    /// files that refer to it, so that a failed deletion can be retried.
    async fn files_only_in(&self, gone: &[&Snapshot], keepers: &[&Snapshot]) -> Result<Vec<String>> {
        debug_assert!(
            ids_of(gone.iter().copied()).is_disjoint(&ids_of(&self.metadata().snapshots)),
            "the table still has a snapshot whose files would be deleted (archive rule 4)"
        );

        let mut gone_manifests = HashMap::new();
        let mut kept_manifests = HashMap::new();
        for snapshot in gone {
            for manifest in unless_missing(self.read_list(snapshot).await)? {
                gone_manifests.insert(self.name(&manifest.manifest_path), manifest);
            }
        }
        for snapshot in keepers {
            for manifest in self.read_list(snapshot).await? {
                kept_manifests.insert(self.name(&manifest.manifest_path), manifest);
            }
        }
        gone_manifests.retain(|name, _| !kept_manifests.contains_key(name));

        let mut files = HashMap::new();
        for manifest in gone_manifests.values() {
            for entry in unless_missing(self.read_entries(manifest).await)? {
                files.insert(self.name(&entry.data_file.file_path), entry.data_file.file_path);
            }
        }
        for manifest in kept_manifests.values() {
            if files.is_empty() {
                break;
            }
            for entry in self.read_entries(manifest).await? {
                files.remove(&self.name(&entry.data_file.file_path));
            }
        }

        let mut garbage: Vec<_> = files.into_values().collect();
        garbage.extend(gone_manifests.into_values().map(|manifest| manifest.manifest_path));
        for snapshot in gone {
            if keepers.iter().all(|keeper| keeper.manifest_list != snapshot.manifest_list) {
                garbage.push(snapshot.manifest_list.clone());
            }
        }
        Ok(garbage)
    }

    /// Returns a name for a file that is the same for every spelling of its location, such as `s3://` and `s3a://`.
    fn name(&self, location: &str) -> String {
        self.files.name_of(location).unwrap_or(location).to_owned()
    }
}

impl Expiry {
    fn due(metadata: &Metadata, now_ms: i64) -> Option<Self> {
        let due = due_snapshots(metadata, now_ms);
        let oldest = due.first()?;

        // A few wait for more, but not for longer than a hundredth of their time.
        let age_ms = max_age_ms(metadata).unwrap_or(SNAPSHOT_TIME.as_millis() as i64);
        let is_overdue = now_ms.saturating_sub(oldest.timestamp_ms) > age_ms.saturating_add(age_ms / 100);
        if due.len() < *EXPIRY_BATCH.start() && !is_overdue {
            return None;
        }

        let snapshots: Vec<_> = due.into_iter().take(*EXPIRY_BATCH.end()).cloned().collect();
        let main = ids_of(metadata.ancestry(metadata.current_snapshot_id));
        Some(Self { is_linear: ids_of(&snapshots).is_subset(&main), snapshots })
    }
}

/// Returns the snapshots that may expire, the oldest first.
fn due_snapshots(metadata: &Metadata, now_ms: i64) -> Vec<&Snapshot> {
    if metadata.has_property("gc.enabled", "false") {
        return Vec::new();
    }
    let age_ms = max_age_ms(metadata).unwrap_or(SNAPSHOT_TIME.as_millis() as i64);
    let protected = protected_snapshots(metadata, now_ms, age_ms.min(READER_TIME.as_millis() as i64));

    let mut surplus = HashSet::new();
    let mut bytes = 0;
    for snapshot in metadata.ancestry(metadata.current_snapshot_id) {
        bytes += SNAPSHOT_BYTES + snapshot.summary.get(OFFSETS).map_or(0, String::len);
        if bytes > SNAPSHOTS_BYTES && max_age_ms(metadata).is_none() {
            surplus.insert(snapshot.snapshot_id);
        }
    }

    let mut due = Vec::from_iter(&metadata.snapshots);
    due.retain(|snapshot| {
        now_ms.saturating_sub(snapshot.timestamp_ms) > age_ms || surplus.contains(&snapshot.snapshot_id)
    });
    due.retain(|snapshot| !protected.contains(&snapshot.snapshot_id));
    due.sort_by_key(|snapshot| snapshot.sequence_number);
    due
}

/// Returns the snapshots that stay at any age.
fn protected_snapshots(metadata: &Metadata, now_ms: i64, reader_ms: i64) -> HashSet<i64> {
    let is_within = |time_ms: i64, age_ms: i64| now_ms.saturating_sub(time_ms) <= age_ms;
    // The way from the current snapshot to its offsets.
    let main = metadata.ancestry(metadata.current_snapshot_id);
    let with_offsets = main.iter().position(|snapshot| is_ours(snapshot));
    let mut protected = ids_of(main.into_iter().take(with_offsets.unwrap_or(0) + 1));

    // What was the current snapshot a moment ago.
    let replaced = metadata.snapshot_log.windows(2).filter(|pair| is_within(pair[1].timestamp_ms, reader_ms));
    protected.extend(replaced.map(|pair| pair[0].snapshot_id));

    for reference in metadata.refs.values() {
        let id = reference["snapshot-id"].as_i64();
        protected.extend(id);
        if reference["type"] != "branch" {
            continue;
        }

        let own_count = reference["min-snapshots-to-keep"].as_i64();
        let count = own_count.or(metadata.number_property("history.expire.min-snapshots-to-keep")).unwrap_or(1);
        let age_ms = reference["max-snapshot-age-ms"].as_i64();
        for (snapshot, index) in metadata.ancestry(id).into_iter().zip(0..) {
            let is_young = age_ms.is_some_and(|age_ms| is_within(snapshot.timestamp_ms, age_ms));
            if index >= count && !is_young {
                break;
            }
            protected.insert(snapshot.snapshot_id);
        }
    }
    protected
}

fn max_age_ms(metadata: &Metadata) -> Option<i64> {
    metadata.number_property("history.expire.max-snapshot-age-ms").filter(|age_ms| *age_ms >= 0)
}

fn ids_of<'a>(snapshots: impl IntoIterator<Item = &'a Snapshot>) -> HashSet<i64> {
    snapshots.into_iter().map(|snapshot| snapshot.snapshot_id).collect()
}

/// Treats a missing file as an empty list, because another program may be deleting the same files.
fn unless_missing<T>(listed: Result<Vec<T>>) -> Result<Vec<T>> {
    match listed {
        Err(Error::Missing(_)) => Ok(Vec::new()),
        listed => listed,
    }
}
