//! Merges small files, deletes orphans, and expires snapshots. A failure stops no archiver: it tries again after its next commit.

use std::time::SystemTime;

use highwater_iceberg::{DataFile, Error, Files, Merge, Outcome, Result, Schema};

use super::{Archiver, Event};
use crate::files::{MergeError, Merger};
use crate::limits::MERGE_COMMIT_BYTES;

impl Archiver<'_> {
    pub(super) async fn maintain(&mut self) {
        if !self.options.maintains {
            return;
        }
        if let Err(error) = self.merge_small_files().await {
            self.source.retry.say(&format!("failed to merge small files; trying again after the next commit: {error}"));
        }
        if *self.stop.borrow() {
            return;
        }

        match self.table.delete_orphans(SystemTime::now()).await {
            Ok(0) => {}
            Ok(files) => (self.report)(Event::OrphansDeleted { files }),
            Err(error) => {
                self.source.retry.say(&format!("failed to delete orphan files; trying again in a day: {error}"))
            }
        }

        match self.table.expire(SystemTime::now()).await {
            Ok(expired) if expired.snapshots == 0 => {}
            Ok(expired) => (self.report)(Event::Expired { snapshots: expired.snapshots, files: expired.files }),
            Err(error) => {
                self.source
                    .retry
                    .say(&format!("failed to expire snapshots; trying again after the next commit: {error}"));
            }
        }
    }

    /// Merges the table's small data files. Many merges share one commit, because a commit rewrites every manifest that
    /// lists one of its files.
    async fn merge_small_files(&mut self) -> Result<()> {
        let mut result = Ok(());
        let mut replacement = Replacement::default();
        let mut merges = self.table.small_files().await?.into_iter();
        loop {
            let merge = if *self.stop.borrow() { None } else { merges.next() };
            let is_due = merge.is_none() || replacement.bytes >= MERGE_COMMIT_BYTES;
            if is_due && !replacement.old.is_empty() {
                self.commit_merges(&replacement).await?;
                replacement = Replacement::default();
            }

            let Some(mut merge) = merge else { return result };
            match rewrite(&mut merge, self.table.schema(), &self.table.files()).await {
                Ok(None) => {}
                Ok(Some(written)) => {
                    replacement.bytes += written.bytes;
                    replacement.new.push(written);
                    replacement.old.push(merge);
                }
                Err(error) if error.is_transient() => return Err(error),
                // One bad file does not keep the other days from being merged.
                Err(error) => result = Err(error),
            }
        }
    }

    /// Commits merged files in place of their inputs. The new files are not deleted even if the commit fails (rule 3).
    async fn commit_merges(&mut self, Replacement { old, new, .. }: &Replacement) -> Result<()> {
        if self.table.replace(old, new).await? == Outcome::Committed {
            let read = old.iter().map(|merge| merge.files.len()).sum();
            (self.report)(Event::Merged { read, written: new.len() });
        }
        Ok(())
    }
}

/// The merges of one commit.
#[derive(Default)]
struct Replacement {
    old: Vec<Merge>,
    new: Vec<DataFile>,
    /// The total size of the new files.
    bytes: u64,
}

/// Writes the rows of a merge's files to one new file, and removes from `merge` the files that cannot be merged.
/// Returns `None` if fewer than two remain.
async fn rewrite(merge: &mut Merge, schema: &Schema, store: &Files) -> Result<Option<DataFile>> {
    let mut merger = Merger::new(schema).map_err(Error::Invalid)?;
    for file in std::mem::take(&mut merge.files) {
        match merger.add(&store.read(&file.location).await?) {
            Ok(()) => merge.files.push(file),
            Err(MergeError::Foreign) => {}
            Err(MergeError::Damaged(why)) => return Err(Error::Invalid(format!("{}: {why}", file.location))),
        }
    }
    if merge.files.len() < 2 {
        return Ok(None);
    }

    let file = merger.finish(merge.day);
    let location = store.write_data(merge.day, schema.id, file.bytes.clone()).await?;
    Ok(Some(file.data_file(location)))
}
