//! Segments and journal files are written in the background, so that syncs have little to do.

use highwater_storage::disk::sim::SimDisk;
use highwater_storage::entry::FrameKind;
use highwater_storage::limits::DIRTY_PIECES;
use highwater_storage::log::Snapshot;
use highwater_storage::store::Options;

use crate::common::{
    ROOT, append_batch, append_internal, entries, files, flush, fresh, only, open_with, small_options,
};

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

    assert!(!store.write_back(unsynced), "the flush of these bytes may sync them");
    assert!(store.write_back(0));
    assert_eq!(dirty(), [before[0], before[1] - piece]);

    while store.write_back(0) {}
    assert!(dirty().iter().sum::<u64>() <= DIRTY_PIECES * piece);
    assert_eq!(store.unsynced_bytes(), unsynced);

    let synced = store.sync_in_background(&[small.handle(), large.handle()]);
    assert!(synced.into_iter().map(|checkpoint| checkpoint.unwrap().last).eq([small.last(), large.last()]));
    assert_eq!((dirty(), store.unsynced_bytes()), ([0, 0], 0));
}

/// A burst filled the first file before a spare was ready. The next 64 MiB of records each made their file longer.
#[test]
fn the_journal_leaves_a_growing_file_once_spares_are_ready() {
    let disk = SimDisk::new();
    let options = Options { journal_file_bytes: 4 << 20, ..small_options() };
    let store = open_with(&disk, 1, options.clone()).unwrap().store;
    let mut log = store.create_log("one", &Snapshot::default()).unwrap();
    append_internal(&mut log, FrameKind::Noop, 1);
    let mut journal_bytes_after = |bytes| {
        append_batch(&mut log, 1, 1, bytes, 0);
        flush(&store, &mut log);
        files(&disk, &format!("{ROOT}/journal")).iter().map(|(_, content)| content.len()).sum::<usize>()
    };
    assert!(journal_bytes_after(600_000) < journal_bytes_after(600_000));

    (0..2).for_each(|_| assert!(store.maintain().unwrap().is_empty()));
    assert_eq!(journal_bytes_after(100), journal_bytes_after(100));
    drop((store, log));
    assert_eq!(entries(&only(open_with(&disk, 2, options).unwrap()).1).len(), 5);
}
