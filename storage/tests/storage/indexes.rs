//! Large indexes: what of them is read when, and what stays in memory.

use std::path::Path;
use std::sync::Arc;

use highwater_protocol::ids::{Index, Offset};
use highwater_protocol::records::batch::Batch;
use highwater_storage::disk::sim::SimDisk;
use highwater_storage::disk::{Disk, OpenMode};
use highwater_storage::entry::{FrameKind, LogEntry};
use highwater_storage::inspect;
use highwater_storage::limits::RECENT_INDEX_ITEMS;
use highwater_storage::log::Log;
use highwater_storage::reader::Isolation::{ReadCommitted, ReadUncommitted};

use crate::common::{append_batch, append_internal, content, flush_by_sync, fresh, only, open};

const INDEX: &str = "/data/logs/one/00000000000000000000.index";
const PAGE: usize = 4096;

/// Appends batches of one record, each with internal entries after it. Returns the batches.
fn fill(log: &mut Log, batches: usize, bytes: usize, internal: usize) -> Vec<LogEntry> {
    let append = |_| {
        let batch = append_batch(log, 1, 1, bytes, 0);
        (0..internal).for_each(|_| drop(append_internal(log, FrameKind::Command, 1)));
        batch
    };
    (0..batches).map(append).collect()
}

/// Reads two batches each from offsets far from each other, and then all at once.
fn check_reads(log: &Log, batches: &[LogEntry], case: &str) {
    let read = |from: usize, count: usize| {
        let expected: Vec<_> = batches[from..].iter().take(count).map(|entry| entry.frame.clone()).collect();
        let most = expected.iter().map(|frame| frame.len()).sum();
        let slice = log
            .reader()
            .read(Offset(from as i64), log.next_offset(), most, false, ReadUncommitted)
            .expect(case)
            .expect(case);
        let found = Batch::all(slice.read_verified().expect(case)).unwrap();
        assert!(found.iter().map(|batch| &batch.bytes).eq(&expected), "{case}: {count} from {from}");
    };
    (0..100).for_each(|step| read(step * 7919 % batches.len(), 2));
    read(0, batches.len());
}

/// A sealed segment whose index has five pages of rows and four of internal entries.
fn sealed() -> (SimDisk, Vec<LogEntry>) {
    let (disk, store, mut log) = fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    let batches = fill(&mut log, 600, 4_100, 2);
    append_internal(&mut log, FrameKind::Roll, 1);
    flush_by_sync(&store, &mut log);
    assert_eq!(content(&disk, Path::new(INDEX)).len(), (1 + 5 + 4 + 1) * PAGE);
    (disk, batches)
}

/// Every start read and checked every page of every index.
#[test]
fn page_is_checked_when_it_is_used_and_then_repaired() {
    let (disk, batches) = sealed();
    let (path, good) = (Path::new(INDEX), content(&disk, Path::new(INDEX)));
    for page in [1, 3, 5, 6, 9] {
        let (broken, case) = (disk.after_kill(), format!("page {page}"));
        broken.flip_bit(path, page * PAGE + 7);
        let (store, log, _) = only(open(&broken, 2).unwrap());
        assert!(content(&broken, path) != good, "{case}: the start has read it");
        check_reads(&log, &batches, &case);
        store.maintain().unwrap();
        store.compute_timestamps();
        assert!(content(&broken, path) == good, "{case}: it is not repaired");
        check_reads(&log, &batches, &case);
    }
}

#[test]
fn index_that_cannot_be_read_any_more_is_rebuilt() {
    let (disk, batches) = sealed();
    let cut: fn(&SimDisk) = |disk| disk.open(Path::new(INDEX), OpenMode::ReadWrite).unwrap().set_len(7_000).unwrap();
    for (case, spoil) in [("cut", cut), ("unreadable", |disk| disk.fail_reads_of(".index"))] {
        let disk = disk.after_kill();
        let (_store, log, _) = only(open(&disk, 2).unwrap());
        check_reads(&log, &batches, "before");
        spoil(&disk);
        check_reads(&log, &batches, case);
    }
}

/// Without a descriptor for the index file, a read reported damage, which takes a replica offline.
#[test]
fn index_that_cannot_be_opened_for_lack_of_descriptors_is_not_damaged() {
    let (disk, batches) = sealed();
    let (_store, log, _) = only(open(&disk, 2).unwrap());
    disk.set_lacks_resources(true);
    let error = log.reader().read(Offset(0), log.next_offset(), 1, true, ReadCommitted).err().expect("fails");
    assert!(error.is_lack_of_resources(), "{error}");
    disk.set_lacks_resources(false);
    check_reads(&log, &batches, "afterwards");
}

/// The whole index of the active segment was in memory, however long the segment.
#[test]
fn older_part_of_an_active_index_leaves_the_memory() {
    let (disk, store, mut log) = fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    let mut batches = Vec::new();
    for round in 0..2 {
        batches.extend(fill(&mut log, RECENT_INDEX_ITEMS / 100, 100, 100));
        batches.extend(fill(&mut log, 50, 100, 1));
        flush_by_sync(&store, &mut log);
        assert!(!log.reader().has_entries_in_memory(Index(2), 1), "round {round}");
        batches.extend(fill(&mut log, 50, 100, 1));
        assert!(log.reader().has_entries_in_memory(log.last().index, 1), "round {round}");
        check_reads(&log, &batches, "while it is written");
    }
    flush_by_sync(&store, &mut log);

    let disk = disk.after_kill();
    let (store, mut log, _) = only(open(&disk, 2).unwrap());
    assert!(!log.reader().has_entries_in_memory(Index(2), 1), "the start has read the rows");
    check_reads(&log, &batches, "after a start");
    let plan = log.plan_truncation(batches[300].id.index).unwrap();
    let changes = vec![plan.change()];
    store.write_journal(&[highwater_storage::journal::record::LogChanges { log: log.id(), changes }]).unwrap();
    assert!(log.truncate(&plan).unwrap());
    batches.truncate(300);
    batches.extend(fill(&mut log, 20, 300, 1));
    check_reads(&log, &batches, "after a truncation");

    append_internal(&mut log, FrameKind::Roll, 1);
    flush_by_sync(&store, &mut log);
    check_reads(&log, &batches, "sealed");
    let disk: Arc<dyn Disk> = Arc::new(disk);
    let report = inspect::segment(&disk, &Path::new(INDEX).with_extension("log"), None, &mut |_| {}).unwrap();
    assert!(
        matches!(report.index, inspect::IndexState::Agrees { covers, .. } if covers == report.length),
        "{report:?}"
    );
}
