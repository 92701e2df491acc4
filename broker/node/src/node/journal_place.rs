//! Checks `log.journal.dir` against the place of the journal, before a start moves it there.

use std::sync::Arc;

use highwater_storage::disk::Disk;
use highwater_storage::journal::place::Place;

use crate::base::options::NodeOptions;
use crate::error::NodeError;
use crate::node::recover_cluster::StoppedNode;

/// Fails if the setting was forgotten, or if the cluster may still go back to a release that cannot find a moved journal.
pub(super) fn check_journal_place(
    disk: &Arc<dyn Disk>,
    options: &NodeOptions,
    random: &mut dyn FnMut() -> u64,
) -> Result<(), NodeError> {
    let root = &options.data_dir;
    let configured = options.storage.journal_dir.as_deref();
    let place = Place::find(disk.as_ref(), root, configured)?;
    match (place.other_dir(), configured) {
        (Some(other), None) => Err(NodeError::Identity(format!(
            "the journal of {root} is in {other}, but log.journal.dir is not set: set it to {other}, or to {root} to move the journal back",
            root = root.display(),
            other = other.display(),
        ))),
        (None, Some(configured)) if !place.is_at(disk.as_ref(), configured) => {
            // A new directory has no image. If another one cannot be read, the start says why.
            let found = StoppedNode::open(Arc::clone(disk), root, random).and_then(|node| node.image());
            if found.is_ok_and(|(image, _)| image.lacks_journal_links()) {
                return Err(NodeError::Identity(format!(
                    "the journal cannot move to {} before the upgrade of the cluster is finished: start without log.journal.dir, run `highwater cluster upgrade finish`, and then set it",
                    configured.display()
                )));
            }
            Ok(())
        }
        _ => Ok(()),
    }
}
