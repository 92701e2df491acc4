//! Deletes the files that an archiver of this table has written, and that no snapshot names.

use std::collections::{HashMap, HashSet};
use std::time::SystemTime;

use super::{Outcome, Table};
use crate::limits::{ORPHAN_INTERVAL, ORPHAN_TIME};
use crate::{Result, epoch_ms};

/// The property with the time of the last search, so that not each short run reads all manifests.
const SEARCHED: &str = "highwater.orphans.searched-ms";

impl Table {
    /// Deletes old files of Highwater that no snapshot refers to, and returns their number. Unless a search is due, it
    /// sends no request.
    pub async fn delete_orphans(&mut self, now: SystemTime) -> Result<usize> {
        let now_ms = epoch_ms(now);
        let searched_ms = self.searched_ms.max(self.metadata().number_property(SEARCHED));
        let is_due =
            searched_ms.is_none_or(|time_ms| u128::from(now_ms.abs_diff(time_ms)) >= ORPHAN_INTERVAL.as_millis());
        if !is_due || self.keeps_garbage() {
            return Ok(0);
        }
        self.searched_ms = Some(now_ms);

        let mut old = self.files.list_all().await?;
        old.retain(|location| self.files.stamp.is_older(location, ORPHAN_TIME, now));
        if old.is_empty() {
            return Ok(0);
        }

        // Rule 4: these files are too old for any commit, so the table as it is after the listing decides.
        self.refresh().await?;
        self.check_no_catalog().await?;
        if self.keeps_garbage() {
            return Ok(0);
        }

        let orphans = self.unnamed(&old).await?;
        let deleted = self.files.delete(&orphans).await?;
        let _: Outcome = self.set_property(SEARCHED, &now_ms.to_string()).await?;
        Ok(deleted)
    }

    /// Whether unreferenced files must be kept: with `gc.enabled=false`, or in a Nessie catalog, which shows only the
    /// newest snapshot of one branch.
    fn keeps_garbage(&self) -> bool {
        self.metadata().has_property("gc.enabled", "false")
            || self.properties().keys().any(|name| name.starts_with("nessie."))
    }

    /// Returns the locations that no snapshot refers to. It compares only the file names, which are unique and have
    /// only one spelling.
    async fn unnamed(&self, locations: &[String]) -> Result<Vec<String>> {
        let mut left: HashMap<_, _> = locations.iter().map(|location| (last_part(location), location)).collect();
        let mut seen = HashSet::new();
        for snapshot in &self.metadata().snapshots {
            left.remove(last_part(&snapshot.manifest_list));
            for manifest in self.read_list(snapshot).await? {
                left.remove(last_part(&manifest.manifest_path));
                if seen.insert(manifest.manifest_path.clone()) {
                    for entry in self.read_entries(&manifest).await? {
                        left.remove(last_part(&entry.data_file.file_path));
                    }
                }
            }
        }
        Ok(left.into_values().cloned().collect())
    }
}

fn last_part(location: &str) -> &str {
    location.rsplit('/').next().unwrap_or(location)
}
