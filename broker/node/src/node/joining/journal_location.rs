//! Checks `log.journal.dir` against the location of the journal, before a start moves it there.

use highwater_storage::disk::Disk;
use highwater_storage::journal::location::JournalLocation;

use crate::base::options::NodeOptions;
use crate::error::NodeError;

/// Fails if the journal is in another directory, but `log.journal.dir` is not set.
pub(crate) fn check_journal_location(disk: &dyn Disk, options: &NodeOptions) -> Result<(), NodeError> {
    let root = &options.data_dir;
    let configured = options.storage.journal_dir.as_deref();
    let location = JournalLocation::find(disk, root, configured)?;
    match (location.other_dir(), configured) {
        (Some(other), None) => Err(NodeError::Identity(format!(
            "the journal of {root} is in {other}, but log.journal.dir is not set: set it to {other}, or to {root} to move the journal back",
            root = root.display(),
            other = other.display(),
        ))),
        _ => Ok(()),
    }
}
