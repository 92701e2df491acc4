//! Rule 23: a flush may sync segments beside its record, and leave their checkpoints to the next one.

use highwater_storage::store::{LogFlush, Route};

use super::*;

/// Flushes a log by syncing its segments. The commit index gives the flush a record.
fn flush_beside(store: &Store, log: &mut Log) -> Result<(), StorageError> {
    let mut changes = log.take_changes();
    changes.push(Change::HardState(HardState { term: 9, vote: 0, commit: 1 }));
    let failed = store.flush(vec![LogFlush { log: log.handle(), changes, route: Route::Segments }])?;
    failed.into_iter().next().map_or(Ok(()), |(_, error)| Err(error))
}

/// A log with entries 1..40 below a checkpoint.
fn checkpointed() -> (SimDisk, std::sync::Arc<Store>, Log) {
    let (disk, store, mut log) = fresh("one");
    fill_to(&mut log, 40, 4);
    flush_by_sync(&store, &mut log);
    (disk, store, log)
}

/// The record is durable, and the power fails before the segment is. If that record had the checkpoint, a healthy log
/// would look damaged.
#[test]
pub(super) fn rule_23_record_does_not_claim_the_sync_beside_it() {
    for operations in 0.. {
        let (disk, store, mut log) = checkpointed();
        fill_to(&mut log, 60, 4);
        disk.stop_at(disk.operations() + operations);
        let is_flushed = flush_beside(&store, &mut log).is_ok();
        for seed in 0..CUTS / 4 {
            let opened = open(&disk.after_power_cut(seed), 2).unwrap();
            assert_eq!(opened.logs[0].damage, None, "after {operations} operations");
            assert!(opened.logs[0].log.last().index >= Index(if is_flushed { 60 } else { 40 }));
        }
        if is_flushed {
            return;
        }
    }
}

/// Without a checkpoint, damage to the synced entries would count as a torn tail for ever. So an idle store writes it.
#[test]
pub(super) fn rule_23_checkpoint_follows_in_the_next_record() {
    let (disk, store, mut log) = checkpointed();
    fill_to(&mut log, 60, 4);
    let sequence = store.durable_sequence();
    flush_beside(&store, &mut log).unwrap();
    assert!(store.durable_sequence() <= sequence + 2, "one record, and perhaps the first one of a new file");
    assert_eq!(log.handle().checkpointed_index(), Index(40));

    (0..2).for_each(|_| assert!(store.maintain().unwrap().is_empty()));
    assert_eq!(log.handle().checkpointed_index(), Index(60));
    let image = disk.after_power_cut(1);
    let segment = image.open(Path::new("/data/logs/one/00000000000000000000.log"), OpenMode::ReadWrite).unwrap();
    segment.set_len(segment.length().unwrap() - 10).unwrap();
    assert!(open(&image, 2).unwrap().logs[0].damage.is_some());
}

/// The journal has a truncation at 50, and no checkpoint after it. Entries 50..70 of term 6 are only in the segment, so a
/// replay of the truncation would remove them.
#[test]
pub(super) fn rule_23_truncated_log_waits_for_its_checkpoint() {
    let (disk, store, mut log) = checkpointed();
    fill_to(&mut log, 60, 4);
    truncate_at(&mut log, 50);
    flush(&store, &mut log);
    fill_to(&mut log, 70, 6);
    flush_beside(&store, &mut log).unwrap();
    for image in (0..CUTS).map(|seed| disk.after_power_cut(seed)).chain([disk.after_kill()]) {
        let (_, log, _) = reopen(&image);
        assert_eq!(runs(&log), [(4, 1, 49), (6, 50, 70)]);
    }
}

/// The logs of a flush are written back before they are synced. The kernel reports an error to the first of the two calls only.
#[test]
pub(super) fn rule_23_failed_write_back_fails_the_sync() {
    for route in [Route::Segments, Route::SegmentsFirst] {
        let (disk, store, mut log) = checkpointed();
        let mut other = store.create_log("other", &Snapshot::default()).unwrap();
        fill_to(&mut other, 40, 4);
        flush_by_sync(&store, &mut other);
        let flushes = [&mut log, &mut other].map(|log| {
            fill_to(log, 41, 4);
            LogFlush { log: log.handle(), changes: log.take_changes(), route }
        });
        disk.lose_writeback_of("/one/");

        let failed: Vec<_> = store.flush(flushes.into()).unwrap().into_iter().map(|(id, _)| id).collect();
        assert_eq!(failed, [log.handle().id()]);
    }
}

/// The write-back in the background gets the error, long before the sync. A checkpoint would release the journal's copy.
#[test]
pub(super) fn rule_23_failed_write_back_in_the_background_makes_no_checkpoint() {
    let (disk, store, mut log) = checkpointed();
    fill_to(&mut log, 80, 4);
    flush(&store, &mut log);
    disk.lose_writeback_of("/one/");
    assert!(store.write_back(0));

    store.sync_soon(log.handle());
    let failed: Vec<_> = store.maintain().unwrap().into_iter().map(|(id, _)| id).collect();
    assert_eq!(failed, [log.id()]);
    assert_eq!(log.handle().checkpointed_index().0, 40);
}
