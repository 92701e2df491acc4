//! A start reads only the beginning of the journal files that it does not need.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use highwater_storage::disk::sim::SimDisk;
use highwater_storage::disk::{Disk, OpenMode};
use highwater_storage::entry::FrameKind;
use highwater_storage::journal::{Replay, replay};
use highwater_storage::limits::{BLOCK, UNUSED_JOURNAL_CHECK_BYTES};
use highwater_storage::log::{Log, Snapshot};
use highwater_storage::policy::LeastSizes;
use highwater_storage::store::{Options, Store};

use crate::common::{append_batch, append_internal, content, flush, open_with, small_options};

const JOURNAL: &str = "/data/journal";
const FILE_BYTES: u64 = 6 * UNUSED_JOURNAL_CHECK_BYTES;
const BATCH_BYTES: usize = 100_000;

/// A store whose journal has reused its files.
struct BusyStore {
    disk: SimDisk,
    store: Arc<Store>,
    log: Log,
}

impl BusyStore {
    fn new() -> Self {
        let disk = SimDisk::new();
        let least_sizes = LeastSizes { window_bytes: FILE_BYTES, ..LeastSizes::default() };
        let options = Options { journal_file_bytes: FILE_BYTES, least_sizes, ..small_options() };
        let store = open_with(&disk, 1, options).unwrap().store;
        let mut log = store.create_log("one", &Snapshot::default()).unwrap();
        append_internal(&mut log, FrameKind::Noop, 1);

        let mut busy = Self { disk, store, log };
        busy.write(4 * FILE_BYTES);
        busy
    }

    fn write(&mut self, bytes: u64) {
        for _ in 0..bytes.div_ceil(BATCH_BYTES as u64) {
            append_batch(&mut self.log, 1, 1, BATCH_BYTES, 0);
            flush(&self.store, &mut self.log);
            self.store.maintain().unwrap();
        }
    }

    /// The beginning of each journal file.
    fn beginnings(&self, bytes: usize) -> BTreeMap<PathBuf, Vec<u8>> {
        let mut beginnings = BTreeMap::new();
        for entry in self.disk.list(Path::new(JOURNAL)).unwrap() {
            let path = Path::new(JOURNAL).join(entry.name);
            let mut beginning = vec![0; bytes];
            self.disk.open(&path, OpenMode::Read).unwrap().read_at(&mut beginning, 0).unwrap();
            beginnings.insert(path, beginning);
        }
        beginnings
    }

    /// Writes until the journal goes on in another file, and returns that.
    fn write_until_next_file(&mut self) -> PathBuf {
        let before = self.beginnings(BLOCK);
        loop {
            self.write(1);
            let now = self.beginnings(BLOCK);
            if let Some(path) = before.keys().find(|path| now.get(*path).is_some_and(|block| *block != before[*path])) {
                return path.clone();
            }
        }
    }
}

fn replayed(disk: &SimDisk) -> Replay {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    replay(&disk, Path::new(JOURNAL)).unwrap()
}

/// After a reboot, a node with a disk of 25 MB/s read four files of 64 MiB for 10 s, and needed one of them.
#[test]
fn start_skips_most_of_the_files_that_it_does_not_need() {
    let mut busy = BusyStore::new();
    busy.write_until_next_file();
    assert!(busy.store.checkpoint_all().unwrap().is_empty());
    busy.write(2 * BATCH_BYTES as u64);

    let disk = busy.disk.after_kill();
    let replay = replayed(&disk);
    let read_bytes = disk.read_bytes();
    let unused_bytes: usize = replay.unused_files.iter().map(|path| content(&disk, path).len()).sum();

    assert!(replay.gaps.is_empty());
    assert_eq!(replay.logs[&busy.log.id()].state.last, busy.log.last());
    assert!(unused_bytes as u64 >= 2 * FILE_BYTES, "{unused_bytes} bytes are unused");
    assert!(
        read_bytes < FILE_BYTES + unused_bytes as u64 * 2 / 3,
        "read {read_bytes} bytes, with {unused_bytes} unused"
    );
}

#[test]
fn reused_file_whose_first_writes_were_lost_is_damage() {
    let mut busy = BusyStore::new();
    let old_beginnings = busy.beginnings(UNUSED_JOURNAL_CHECK_BYTES as usize);
    let reused = busy.write_until_next_file();
    busy.write(2 * UNUSED_JOURNAL_CHECK_BYTES);

    let old = &old_beginnings[&reused];
    for lost_bytes in [BLOCK, old.len() / 2, old.len() - BLOCK] {
        let disk = busy.disk.after_kill();
        disk.open(&reused, OpenMode::ReadWrite).unwrap().write_at(&[&old[..lost_bytes]], 0).unwrap();
        assert!(replayed(&disk).all_damaged, "{lost_bytes} bytes were lost");
    }
}
