//! Segments go to the device piece by piece, ahead of their syncs.

use highwater_storage::entry::FrameKind;
use highwater_storage::limits::DIRTY_PIECES;
use highwater_storage::log::Snapshot;

use crate::common::{append_batch, append_internal, flush, fresh};

#[test]
fn write_back_takes_pieces_of_the_largest_log_and_makes_nothing_durable() {
    let (_disk, store, mut small) = fresh("small");
    let mut large = store.create_log("large", &Snapshot::default()).unwrap();
    for (log, bytes) in [(&mut small, 2000), (&mut large, 9000)] {
        append_internal(log, FrameKind::Noop, 1);
        append_batch(log, 1, 1, bytes, 0);
        flush(&store, log);
    }
    let dirty = || [&small, &large].map(|log| log.handle().dirty_bytes());
    let before = dirty();
    let unsynced = store.unsynced_bytes();
    let piece = store.disk_queue().window_bytes() / 2;

    assert!(!store.write_back(unsynced, 1), "the flush of these bytes may sync them");
    assert!(store.write_back(0, 1));
    assert_eq!(dirty(), [before[0], before[1] - piece]);

    while store.write_back(0, 1) {}
    assert!(dirty().iter().sum::<u64>() <= DIRTY_PIECES * piece);
    assert_eq!(store.unsynced_bytes(), unsynced);

    let synced = store.sync_in_background(&[small.handle(), large.handle()]);
    assert!(synced.into_iter().map(|checkpoint| checkpoint.unwrap().last).eq([small.last(), large.last()]));
    assert_eq!((dirty(), store.unsynced_bytes()), ([0, 0], 0));
}
