//! Rule 24: a journal on another disk belongs to one data directory, at one time.

use highwater_storage::journal::location::JournalLocation;
use highwater_storage::store::OpenedStore;

use super::*;
use crate::common::{ROOT, files};

fn open_at(disk: &SimDisk, dir: &str, seed: u64) -> Result<OpenedStore, StorageError> {
    open_with(disk, seed, Options { journal_dir: Some(dir.into()), ..small_options() })
}

/// A store whose journal is in `dir`, and has the only durable copy of 40 entries and of a vote.
fn journalled_at(dir: &str) -> (SimDisk, std::sync::Arc<Store>, Log) {
    let disk = SimDisk::new();
    ["/first", "/second"].iter().for_each(|dir| disk.create_dir(Path::new(dir)).unwrap());
    let store = open_at(&disk, dir, 1).unwrap().store;
    let mut log = store.create_log("one", &Snapshot::default()).unwrap();
    fill_to(&mut log, 40, 4);
    flush(&store, &mut log);
    vote(&store, &log, 5, 2);
    (disk, store, log)
}

/// Puts back the files that a directory had on an earlier image.
fn restore(disk: &SimDisk, earlier: &SimDisk, dir: &str) {
    files(disk, dir).iter().for_each(|(path, _)| disk.remove_file(path).unwrap());
    for (path, _) in files(earlier, dir) {
        disk.open(&path, OpenMode::CreateNew).unwrap().write_at(&[&content(earlier, &path)], 0).unwrap();
    }
}

/// Returns an image, and one from after a further vote.
fn two_moments() -> (SimDisk, SimDisk) {
    let (disk, store, log) = journalled_at("/first");
    store.note_journal_progress();
    let earlier = disk.after_kill();
    vote(&store, &log, 6, 3);
    store.note_journal_progress();
    (earlier, disk.after_kill())
}

fn refusal(disk: &SimDisk) -> String {
    open_at(disk, "/first", 2).err().expect("the start is refused").to_string()
}

fn folder(disk: &SimDisk) -> String {
    format!("/first/{}", disk.list(Path::new("/first")).unwrap()[0].name)
}

/// The journal's volume is restored from a snapshot. The replica would forget its vote in term 6, and vote again.
#[test]
pub(super) fn rule_24_old_journal_is_refused() {
    let (earlier, disk) = two_moments();
    restore(&disk, &earlier, &folder(&disk));
    assert!(refusal(&disk).contains("ends at record"));
}

/// The data volume is restored from a snapshot. The start would write into the journal that all logs are damaged.
#[test]
pub(super) fn rule_24_old_directory_is_refused() {
    let (earlier, disk) = two_moments();
    restore(&disk, &earlier, "/data/journal");
    assert!(refusal(&disk).contains("the data directory is from the time of record"));
}

#[test]
fn a_missing_journal_is_refused_until_it_is_back_under_any_name() {
    let (_, disk) = two_moments();
    disk.rename(Path::new("/first"), Path::new("/elsewhere")).unwrap();
    assert!(refusal(&disk).contains("is missing"));
    let (_, log, state) = only(open_at(&disk, "/elsewhere", 3).unwrap());
    assert_eq!((runs(&log), state.term), (vec![(4, 1, 40)], 6));
}

#[test]
fn a_copy_of_the_data_directory_does_not_get_the_journal() {
    let (earlier, disk) = two_moments();
    disk.rename(Path::new(ROOT), Path::new("/copy")).unwrap();
    [ROOT, "/data/journal"].iter().for_each(|dir| disk.create_dir(Path::new(dir)).unwrap());
    restore(&disk, &earlier, "/data/journal");
    let error = JournalLocation::find(&disk, Path::new("/copy"), Some(Path::new("/first"))).unwrap_err();
    assert!(error.to_string().contains("belongs to /data"), "{error}");

    disk.remove_file(Path::new("/data/journal/link")).unwrap();
    assert!(JournalLocation::find(&disk, Path::new("/copy"), None).is_ok(), "the directory was only renamed");
    assert!(refusal(&disk).contains("`link` is missing"));
}

/// The original was on a volume that was not mounted, and never started again.
#[test]
fn a_move_leaves_the_journal_of_a_directory_that_is_not_in_sight() {
    let (_, disk) = two_moments();
    let before = files(&disk, &folder(&disk));
    disk.rename(Path::new(ROOT), Path::new("/copy")).unwrap();
    let options = Options { journal_dir: Some("/second".into()), ..small_options() };
    let mut random = highwater_protocol::random::Random(3);
    Store::open(std::sync::Arc::new(disk.clone()), Path::new("/copy"), options, &mut || random.draw()).unwrap();
    assert_eq!(files(&disk, &folder(&disk)), before);
}

/// The data volume was not mounted, and the node began a new cluster.
#[test]
fn a_new_data_directory_is_refused_beside_the_journal_of_an_old_one() {
    let (_, disk) = two_moments();
    let check = |root: &str| {
        let location = JournalLocation::find(&disk, Path::new(root), Some(Path::new("/first"))).unwrap();
        location.check_no_journal_waits(&disk, Path::new("/first"))
    };
    check(ROOT).unwrap();
    disk.rename(Path::new(ROOT), Path::new("/unmounted")).unwrap();
    assert!(check(ROOT).unwrap_err().to_string().contains("belongs to /data, which does not have its data"));
    check("/another").unwrap();
}

#[test]
fn a_move_may_be_interrupted_at_any_step() {
    for (from, to) in [(ROOT, "/first"), ("/first", "/second"), ("/first", ROOT)] {
        let (before, ..) = journalled_at(from);
        for operations in 0.. {
            let disk = before.after_power_cut(operations);
            disk.stop_at(disk.operations() + operations);
            let is_moved = open_at(&disk, to, 2).is_ok();
            // The operator tries again, or gives up.
            for (seed, dir) in (0..8).zip([from, to].into_iter().cycle()) {
                let image = if seed < 2 { disk.after_kill() } else { disk.after_power_cut(seed) };
                let (_, log, state) = only(open_at(&image, dir, 3).unwrap());
                assert_eq!((runs(&log), state.vote), (vec![(4, 1, 40)], 2), "{from} to {to}, {operations} operations");
            }
            if is_moved {
                let has_link = files(&disk, "/data/journal").iter().any(|(path, _)| path.ends_with("link"));
                assert_eq!(has_link, to != ROOT);
                break;
            }
        }
    }
}
