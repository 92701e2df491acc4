//! What a table can tell a reader about its rows, without a query.

use std::collections::BTreeSet;

use super::Table;
use super::progress::is_ours;
use crate::Result;

const NEWEST_FILES: usize = 24;
/// The summary key with the id of the newest snapshot in which another program changed rows. Each archiver snapshot
/// copies it forward, because that program's snapshot expires.
pub(super) const FOREIGN_CHANGE: &str = "highwater.foreign-snapshot-id";

/// Statistics about the data files of the current snapshot.
#[derive(Default)]
pub struct Survey {
    /// The values of one column that are not null, as far as the manifests count them.
    pub values: u64,
    /// The locations of the newest files of the newest days, the oldest first.
    pub newest_files: Vec<String>,
}

impl Table {
    /// Reads all manifests of the current snapshot.
    pub async fn survey(&self, column: &str) -> Result<Survey> {
        let field = self.schema().fields.iter().find(|field| field.name == column);
        let mut survey = Survey::default();
        let mut newest = BTreeSet::new();
        for manifest in self.manifests().await?.iter().filter(|manifest| !manifest.has_deletes()) {
            for entry in self.read_entries(manifest).await? {
                let nulls = field.and_then(|field| entry.nulls(field.id));
                survey.values += nulls.map_or(0, |nulls| entry.data_file.record_count.saturating_sub(nulls));
                newest.insert((entry.day(), entry.sequence_number, entry.data_file.file_path));
                if newest.len() > NEWEST_FILES {
                    newest.pop_first();
                }
            }
        }
        survey.newest_files = newest.into_iter().map(|(.., location)| location).collect();
        Ok(survey)
    }

    /// Returns the newest snapshot by which another program has changed rows.
    pub fn foreign_change(&self) -> Option<i64> {
        self.metadata().ancestry(self.snapshot_id()).into_iter().find_map(|snapshot| {
            if is_ours(snapshot) {
                return snapshot.summary.get(FOREIGN_CHANGE)?.parse().ok();
            }
            let changes_rows = snapshot.summary.get("operation").is_none_or(|name| name != "replace");
            changes_rows.then_some(snapshot.snapshot_id)
        })
    }

    /// Returns the id of the schema that the first rows had. Once their snapshot has expired, that is the table's first.
    pub fn first_schema_id(&self) -> Option<i32> {
        let ancestry = self.metadata().ancestry(self.snapshot_id());
        let with_rows = ancestry.into_iter().rfind(|snapshot| snapshot.may_have_rows())?;
        let is_first = with_rows.summary.get("total-records") == with_rows.summary.get("added-records");
        if is_first { with_rows.schema_id } else { Some(0) }
    }
}
