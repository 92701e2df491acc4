//! Deletes segments soon after a log start has moved, for example by DeleteRecords. Retention itself runs too rarely
//! for that.

use std::sync::Arc;

use highwater_core::data::DataMachine;
use highwater_protocol::ids::Offset;
use highwater_storage::error::StorageError;
use highwater_storage::store::Store;

use crate::base::outbox::Outbox;
use crate::limits::ROLL_FREE_BYTES;
use crate::node::local::LocalNode;
use crate::node::space::disk_limits::DiskAccounts;
use crate::node::space::full_disks;
use crate::replica::Replica;

/// Deletes the segments of partitions whose log start has moved past their first offset, for example by DeleteRecords.
/// Errors are left to the next regular run of retention.
pub(crate) fn trim_moved(local: &LocalNode, disk_accounts: &DiskAccounts, outbox: &mut dyn Outbox) {
    for replica in local.replicas.all_data() {
        let Some(view) = replica.committed() else { continue };
        if view.log_start <= replica.reader().first_offset() {
            continue;
        }
        let is_empty = view.log_start >= replica.reader().next_offset();
        if is_empty && replica.serving().is_some() && local.store.check_space().free >= ROLL_FREE_BYTES {
            // The active segment has only deleted records: close it, so that it can be deleted as well.
            replica.roll_expired(view.log_start, false, outbox);
        }
        drop(trim_replica(&local.store, disk_accounts, &replica, view.log_start));
    }
}

/// Deletes the segments below a committed log start. If the node or the prefix is short of space, none are kept for
/// other replicas, which then get the remaining files.
pub(super) fn trim_replica(
    store: &Store,
    disk_accounts: &DiskAccounts,
    replica: &Arc<Replica<DataMachine>>,
    log_start: Offset,
) -> Result<(), StorageError> {
    let needs_space = full_disks::is_short_of_space(store) || disk_accounts.is_at_limit(&replica.config());
    if needs_space { replica.trim_for_space(log_start) } else { replica.trim(log_start) }
}
