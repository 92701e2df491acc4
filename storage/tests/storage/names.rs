//! After a step has failed, the name of a log is still free for its successor.

use highwater_storage::disk::{Disk, OpenMode};
use highwater_storage::entry::FrameKind;
use highwater_storage::log::Snapshot;

use crate::common::{append_internal, fresh};

/// The log stayed in the store without an owner, and its partition lacked this replica until the next start.
#[test]
fn a_log_that_cannot_be_synced_for_its_next_replica_is_damaged() {
    let (disk, store, mut log) = fresh("taken");
    append_internal(&mut log, FrameKind::Noop, 1);
    disk.fail_sync_of("taken");

    let reused = store.reuse_log(&log.handle()).unwrap();
    assert!(reused.damage.is_some());
    store.delete_log(reused.log.id()).unwrap();
    store.create_log("taken", &Snapshot::default()).unwrap();
}

#[test]
fn what_a_failed_deletion_has_left_does_not_stop_the_next_one() {
    let (disk, store, log) = fresh("twice");
    disk.create_dir("/data/logs/twice.gone".as_ref()).unwrap();
    disk.open("/data/logs/twice.gone/log.meta".as_ref(), OpenMode::CreateNew).unwrap();

    store.delete_log(log.id()).unwrap();
    assert!(disk.list("/data/logs".as_ref()).unwrap().is_empty());
}
