//! Chooses small data files to merge, and replaces them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, HashSet};

use super::{Change, Outcome, Plan, Table};
use crate::format::manifest::Manifest;
use crate::limits::{MERGE_BYTES, SMALL_FILE_BYTES, SMALL_FILES};
use crate::{DataFile, Error, Files, Result};

/// Files that [`Files::write_data`] has written for one day.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Merge {
    pub day: Option<i32>,
    /// The files to merge, the oldest first and without their `columns`.
    pub files: Vec<DataFile>,
}

/// What a manifest means for merges. A manifest never changes, so it is read once.
#[derive(Default)]
pub(super) struct Contents {
    small: Vec<SmallFile>,
    /// The days that have delete files. Merging their data files would bring deleted rows back.
    days_with_deletes: HashSet<Option<i32>>,
    /// Whether it has delete files of another partition spec, which may apply to any day.
    deletes_anywhere: bool,
}

struct SmallFile {
    file: DataFile,
    sequence_number: Option<i64>,
}

impl Table {
    /// Returns the merges that are due.
    pub async fn small_files(&mut self) -> Result<Vec<Merge>> {
        self.read_contents().await?;
        let mut days = BTreeMap::<_, Vec<_>>::new();
        for small in self.contents.values().flat_map(|contents| &contents.small) {
            days.entry(small.file.day).or_default().push(small);
        }
        // Rule 5: a merge of a day with delete files would bring its deleted rows back.
        days.retain(|day, files| files.len() >= SMALL_FILES && !self.has_deletes(*day));

        let mut merges = Vec::new();
        for mut files in days.into_values() {
            files.sort_by_key(|small| Reverse(small.file.bytes));
            merges.extend(merges_of(&files));
        }
        debug_assert!(
            !merges.iter().any(|merge| self.has_deletes(merge.day)),
            "a day with delete files would be merged (archive rule 5)"
        );
        Ok(merges)
    }

    /// Commits merged files in place of the files with the same rows. After [`Outcome::Overtaken`], the caller must
    /// skip these merges.
    pub async fn replace(&mut self, old: &[Merge], new: &[DataFile]) -> Result<Outcome> {
        if new.is_empty() || rows_by_day(old.iter().flat_map(|merge| &merge.files)) != rows_by_day(new.iter()) {
            return Err(Error::Invalid("cannot replace files by others with other numbers of rows".to_owned()));
        }
        self.commit(&Change::Replace { old, new }).await
    }

    pub(super) async fn plan_replace(&mut self, old: &[Merge], new: &[DataFile]) -> Result<Plan> {
        let manifests = self.read_contents().await?;
        let small = self.contents.values().flat_map(|contents| &contents.small);
        let live: HashSet<_> = small.map(|small| &small.file.location).collect();
        let files: Vec<_> = old.iter().flat_map(|merge| merge.files.clone()).collect();
        let has_old = files.iter().all(|file| live.contains(&file.location));

        // Rule 5 again, because delete files may have come since the merge was chosen.
        if let Some(offsets) = self.offsets()
            && has_old
            && !old.iter().any(|merge| self.has_deletes(merge.day))
        {
            return self.plan_snapshot(manifests, new, Some(&files), offsets).await;
        }

        // Rule 2: an earlier try of this commit may have replaced the old files.
        let has_new = self.has_file(&manifests, &new[0].location).await?;
        Ok(Plan::Done(if has_new { Outcome::Committed } else { Outcome::Overtaken }))
    }

    /// Whether a manifest has any of these small files.
    pub(super) fn has_any(&self, manifest: &Manifest, locations: &HashSet<&str>) -> bool {
        if locations.is_empty() {
            return false;
        }
        let contents = self.contents.get(&manifest.manifest_path);
        contents.is_some_and(|contents| contents.small.iter().any(|small| locations.contains(&*small.file.location)))
    }

    async fn has_file(&self, manifests: &[Manifest], location: &str) -> Result<bool> {
        for manifest in manifests {
            if self.read_entries(manifest).await?.iter().any(|entry| entry.data_file.file_path == location) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn has_deletes(&self, day: Option<i32>) -> bool {
        self.contents.values().any(|contents| contents.deletes_anywhere || contents.days_with_deletes.contains(&day))
    }

    /// Brings `contents` up to date, and returns the manifests of the current snapshot.
    async fn read_contents(&mut self) -> Result<Vec<Manifest>> {
        let spec_id = self.day_spec()?.id;
        let manifests = self.manifests().await?;
        let mut current = HashMap::new();
        for manifest in &manifests {
            let known = self.contents.remove(&manifest.manifest_path);
            let contents = if manifest.partition_spec_id != spec_id {
                Contents { deletes_anywhere: manifest.has_deletes(), ..Contents::default() }
            } else if let Some(contents) = known {
                contents
            } else {
                self.contents_of(manifest).await?
            };
            current.insert(manifest.manifest_path.clone(), contents);
        }
        self.contents = current;
        Ok(manifests)
    }

    async fn contents_of(&self, manifest: &Manifest) -> Result<Contents> {
        let mut contents = Contents::default();
        for entry in self.read_entries(manifest).await? {
            let day = entry.day();
            let listed = entry.data_file;
            let location = listed.file_path;
            let records = listed.record_count;
            let bytes = listed.file_size_in_bytes;
            if manifest.has_deletes() {
                contents.days_with_deletes.insert(day);
            } else if Files::is_own_data(&location) && bytes < SMALL_FILE_BYTES {
                let file = DataFile { location, day, records, bytes, columns: Vec::new() };
                contents.small.push(SmallFile { file, sequence_number: entry.sequence_number });
            }
        }
        Ok(contents)
    }
}

fn rows_by_day<'a>(files: impl Iterator<Item = &'a DataFile>) -> BTreeMap<Option<i32>, u64> {
    let mut rows = BTreeMap::new();
    for file in files {
        *rows.entry(file.day).or_default() += file.records;
    }
    rows
}

/// Groups the small files of one day into merges. `files` must be sorted with the largest first.
fn merges_of(files: &[&SmallFile]) -> Vec<Merge> {
    // A file waits until the smaller ones together have its size. So each rewrite of a row doubles its file.
    let mut smaller_bytes: u64 = files.iter().map(|small| small.file.bytes).sum();
    let mut waiting = 0;
    for small in files {
        smaller_bytes -= small.file.bytes;
        if small.file.bytes <= smaller_bytes {
            break;
        }
        waiting += 1;
    }
    let mut files = files[waiting..].to_vec();
    files.sort_by_key(|small| (small.sequence_number, &small.file.location));

    let mut merges = Vec::<Merge>::new();
    let mut bytes = 0;
    for SmallFile { file, .. } in files {
        bytes += file.bytes;
        match merges.last_mut() {
            Some(merge) if bytes <= MERGE_BYTES => merge.files.push(file.clone()),
            _ => {
                merges.push(Merge { day: file.day, files: vec![file.clone()] });
                bytes = file.bytes;
            }
        }
    }
    merges.retain(|merge| merge.files.len() > 1);
    merges
}
