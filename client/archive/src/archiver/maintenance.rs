//! Merges small files, and expires snapshots. A failure stops no archiver: it tries again after its next commit.

use std::time::SystemTime;

use highwater_iceberg::{DataFile, Error, Files, Merge, Outcome, Result, Table};

use super::{Archiver, Event};
use crate::files::{MergeError, Merger};

impl Archiver<'_> {
    pub(super) async fn maintain(&mut self) {
        if !self.options.maintains {
            return;
        }
        if let Err(error) = self.merge_small_files().await {
            self.source
                .patience
                .say(&format!("failed to merge small files; trying again after the next commit: {error}"));
        }
        if *self.stop.borrow() {
            return;
        }
        match self.table.expire(SystemTime::now()).await {
            Ok(expired) if expired.snapshots == 0 => {}
            Ok(expired) => (self.report)(Event::Expired { snapshots: expired.snapshots, files: expired.files }),
            Err(error) => {
                self.source
                    .patience
                    .say(&format!("failed to expire snapshots; trying again after the next commit: {error}"));
            }
        }
    }

    async fn merge_small_files(&mut self) -> Result<()> {
        let mut result = Ok(());
        for mut merge in self.table.small_files().await? {
            if *self.stop.borrow() {
                break;
            }
            match rewrite(&mut merge, &mut self.table).await {
                Ok(Some(written)) => (self.report)(Event::Merged { read: merge.files.len(), written }),
                Ok(None) => {}
                Err(error) if error.is_transient() => return Err(error),
                // One bad file does not keep the other days from being merged.
                Err(error) => result = Err(error),
            }
        }
        result
    }
}

/// Replaces the files of a merge, and leaves out those that it cannot merge. Returns the number of new files, if it has committed.
async fn rewrite(merge: &mut Merge, table: &mut Table) -> Result<Option<usize>> {
    let (store, mut merger, mut written) = (table.files(), Merger::new(merge.day), Vec::new());
    for file in std::mem::take(&mut merge.files) {
        match merger.add(store.read(&file.location).await?) {
            Ok(()) => merge.files.push(file),
            Err(MergeError::Foreign) => {}
            Err(MergeError::Damaged(why)) => return Err(Error::Invalid(format!("{}: {why}", file.location))),
        }
        write(&mut merger, merge, &store, &mut written).await?;
    }
    if merge.files.len() < 2 {
        return Ok(None);
    }
    merger.flush();
    write(&mut merger, merge, &store, &mut written).await?;

    Ok((table.replace(merge, &written).await? == Outcome::Committed).then_some(written.len()))
}

async fn write(merger: &mut Merger, merge: &Merge, store: &Files, written: &mut Vec<DataFile>) -> Result<()> {
    while let Some(file) = merger.take_file() {
        let location = store.write_data(merge.day, merge.schema_id, file.bytes.clone()).await?;
        written.push(file.data_file(location));
    }
    Ok(())
}
