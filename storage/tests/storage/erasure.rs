//! Old entries leave the files of the journal.

use highwater_storage::disk::sim::SimDisk;
use highwater_storage::entry::FrameKind;
use highwater_storage::log::Log;
use highwater_storage::store::Store;

use crate::common::{ROOT, append_internal, assert_same, entries, files, flush, fresh, internal, next, only, open};

const SECRET: &[u8] = b"a secret value";

fn write(store: &Store, log: &mut Log, payload: &[u8]) {
    let (id, offset) = next(log, 1);
    log.append(&[internal(FrameKind::Command, id, offset, payload)]).unwrap();
    flush(store, log);
}

fn journal_bytes(disk: &SimDisk) -> Vec<u8> {
    let journal = files(disk, ROOT).into_iter().filter(|(path, _)| path.extension() == Some("journal".as_ref()));
    journal.flat_map(|(_, bytes)| bytes).collect()
}

fn has_secret(disk: &SimDisk) -> bool {
    journal_bytes(disk).windows(SECRET.len()).any(|bytes| bytes == SECRET)
}

/// Erases the journal, with `writes` writes meanwhile. No power loss on the way may cost an entry.
fn check_erasure(disk: &SimDisk, store: &Store, log: &mut Log, writes: u64) {
    assert!(has_secret(disk));
    store.erase_journal_soon();
    for round in 0..20 {
        assert!(store.maintain().unwrap().is_empty());
        if round < writes {
            write(store, log, b"later");
        }
        let (_store, reopened, _) = only(open(&disk.after_power_cut(round), 2).unwrap());
        assert_same(&entries(&reopened), &entries(log), &format!("round {round}"));
    }
    assert!(!has_secret(&disk.after_power_cut(0)));
}

/// A deleted record stayed in the journal of a quiet node for good, and in the spare files of a busy one.
#[test]
fn entries_leave_the_current_and_the_free_files() {
    for (secrets, writes) in [(1, 0), (1, 3), (14, 0), (14, 2), (15, 20)] {
        let (disk, store, mut log) = fresh("one");
        append_internal(&mut log, FrameKind::Noop, 1);
        for _ in 0..secrets {
            write(&store, &mut log, SECRET);
            store.maintain().unwrap();
        }
        check_erasure(&disk, &store, &mut log, writes);
    }
}

#[test]
fn entries_of_an_earlier_process_are_erased_once() {
    let (disk, store, mut log) = fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    write(&store, &mut log, SECRET);
    let disk = disk.after_kill();
    let (store, mut log, _) = only(open(&disk, 3).unwrap());
    check_erasure(&disk, &store, &mut log, 0);

    let before = journal_bytes(&disk);
    store.erase_journal_soon();
    store.maintain().unwrap();
    assert!(journal_bytes(&disk) == before, "an idle journal is not written");
}
