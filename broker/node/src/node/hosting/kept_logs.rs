//! Logs that the cluster no longer uses, but that may hold the last copy of acknowledged records. Their files are kept
//! (rule 22).

use std::sync::Arc;

use highwater_core::controller::image::{Image, Partition};
use highwater_core::machine::Machine;
use highwater_protocol::ids::Offset;
use highwater_storage::error::StorageError;
use highwater_storage::journal::record::LogId;
use highwater_storage::store::OpenedLog;

use crate::node::local::LocalNode;
use crate::replica::Replica;

/// Deletes a log, and keeps its files in a folder whose name begins with `label`. If they cannot be kept, the log
/// stays.
pub(super) fn archive_log(local: &LocalNode, log: LogId, label: &str) -> Result<(), StorageError> {
    if let Some(folder) = local.store.keep_files(log, label)? {
        let message = "kept the files of a log that the cluster continues without. `highwater inspect FOLDER --records` prints its records; delete the folder when you no longer need them";
        local.context.problems.warn(folder.display().to_string(), message);
    }
    local.store.delete_log(log)
}

/// Whether a log has ever had records. A damaged log counts as if it had.
pub(crate) fn has_records(opened: &OpenedLog) -> bool {
    opened.damage.is_some() || opened.log.next_offset() > Offset(0)
}

/// Whether a replica that is being removed may have records that its partition lacks, because another replica has
/// continued alone without it.
pub(crate) fn was_left_out_with_records<M: Machine>(replica: &Arc<Replica<M>>, partition: &Partition) -> bool {
    let status = replica.raft_status();
    let alone_in_term = partition.sole_voter.map_or(0, |alone| alone.term);
    let is_left_out = status.term < alone_in_term.max(partition.recovered_in_term);
    let has_records = status.is_offline || replica.reader().next_offset() > Offset(0);
    is_left_out && has_records
}

/// Whether a replica has records although a restore has replaced its topic as empty. That happens if a client's write
/// races with the restore.
pub(crate) fn was_replaced_with_records<M: Machine>(replica: &Replica<M>, image: &Image) -> bool {
    let is_replaced = image.bucket.deleted.get(&replica.key().topic_id).is_some_and(|topic| topic.name.is_empty());
    is_replaced && replica.reader().next_offset() > Offset(0)
}
