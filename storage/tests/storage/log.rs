//! A log compared with a simple model. Entries are found by offset, timestamp and index, from rows in memory and from
//! index files. Truncated and trimmed ones are not found. Damaged bytes are never returned.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use highwater_protocol::ids::{Index, LeaderEpoch, Offset, Timestamp};
use highwater_protocol::random::Random;
use highwater_storage::disk::os::OsDisk;
use highwater_storage::disk::sim::SimDisk;
use highwater_storage::disk::{Disk, OpenMode};
use highwater_storage::entry::{FrameKind, LogEntry};
use highwater_storage::error::StorageError;
use highwater_storage::journal::record::LogChanges;
use highwater_storage::log::{Batches, Log, Snapshot};
use highwater_storage::reader::Isolation::ReadUncommitted;
use highwater_storage::reader::Slice;
use highwater_storage::store::{Options, Store};
use proptest::prelude::*;

use crate::common::{
    self, append_batch, append_internal, assert_same, batch, content, entries, flush, flush_by_sync, fresh, id,
    internal, next, only, open, open_with, save_snapshot, small_options,
};

/// A step of the test.
#[derive(Clone, Debug)]
enum Step {
    Batch { records: usize, bytes: usize, timestamp: i64 },
    Own,
    Roll,
    NewTerm,
    Cut { back: u64 },
    Trim { segments: usize },
    Flush,
    Sync,
    Reopen,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        8 => (1..5_usize, prop_oneof![Just(40_usize), Just(700), Just(6_000)], 0..200_i64)
            .prop_map(|(records, bytes, timestamp)| Step::Batch { records, bytes, timestamp }),
        2 => Just(Step::Own),
        2 => Just(Step::Roll),
        1 => Just(Step::NewTerm),
        2 => (1..8_u64).prop_map(|back| Step::Cut { back }),
        1 => (1..3_usize).prop_map(|segments| Step::Trim { segments }),
        1 => Just(Step::Flush),
        2 => Just(Step::Sync),
        2 => Just(Step::Reopen),
    ]
}

/// An entry in the model.
#[derive(Clone, Debug)]
struct Known {
    entry: LogEntry,
    /// The offset of the next record at the entry's position.
    offset: i64,
    /// The timestamps of the entry's records; empty for an internal entry.
    timestamps: Vec<i64>,
    opens: bool,
}

struct Subject {
    disk: Arc<dyn Disk>,
    root: PathBuf,
    store: Arc<Store>,
    log: Log,
    term: i32,
    known: Vec<Known>,
    opened: u64,
    /// Whether a truncation is not durable yet. A restart would bring back the removed entries.
    is_cut: bool,
}

impl Subject {
    fn new(disk: Arc<dyn Disk>, root: PathBuf) -> Self {
        let store = start(&disk, &root, 1).store;
        let log = store.create_log("one", &Snapshot::default()).unwrap();
        let mut subject = Self { disk, root, store, log, term: 1, known: Vec::new(), opened: 1, is_cut: false };
        subject.internal(FrameKind::Noop);
        subject
    }

    fn carry_out(&mut self, step: &Step) {
        match step {
            Step::Batch { records, bytes, timestamp } => self.batch(*records, *bytes, *timestamp),
            Step::Own => self.internal(FrameKind::Command),
            Step::Roll if self.log.active_segment_has_records() => self.internal(FrameKind::Roll),
            Step::Roll => {}
            Step::NewTerm => self.term += 1,
            Step::Cut { back } => self.cut(*back),
            Step::Trim { segments } => self.trim(*segments),
            Step::Flush => flush(&self.store, &mut self.log),
            Step::Sync => flush_by_sync(&self.store, &mut self.log),
            Step::Reopen => self.reopen(),
        }
    }

    fn batch(&mut self, records: usize, bytes: usize, timestamp: i64) {
        let (id, offset) = next(&self.log, self.term);
        let entry = batch(id, offset, records, bytes, timestamp);
        self.log.append(std::slice::from_ref(&entry)).unwrap();
        let timestamps = (0..records).map(|number| timestamp + i64::try_from(number).unwrap()).collect();
        self.known.push(Known { entry, offset: offset.0, timestamps, opens: false });
    }

    fn internal(&mut self, kind: FrameKind) {
        let (id, offset) = next(&self.log, self.term);
        let entry = internal(kind, id, offset, b"payload");
        self.log.append(std::slice::from_ref(&entry)).unwrap();
        let opens = kind == FrameKind::Roll || self.known.is_empty();
        self.known.push(Known { entry, offset: offset.0, timestamps: Vec::new(), opens });
    }

    fn cut(&mut self, back: u64) {
        let last = self.log.last().index.0;
        let first = self.known[0].entry.id.index.0;
        if last < first + back {
            return;
        }
        let plan = self.log.plan_truncation(Index(last - back + 1)).unwrap();
        if plan.waits_for_record {
            flush(&self.store, &mut self.log);
            self.store.write_journal(&[LogChanges { log: self.log.id(), changes: vec![plan.change()] }]).unwrap();
        }
        assert!(self.log.truncate(&plan).unwrap());
        self.known.truncate(self.known.len() - usize::try_from(back).unwrap());
        self.term += 1;
        self.is_cut = true;
    }

    fn trim(&mut self, segments: usize) {
        let infos = self.log.segments();
        let Some(keep) = infos.get(segments.min(infos.len() - 1)) else { return };
        save_snapshot(&self.log, keep.first_index);
        for gone in self.log.trim(keep.base_offset, keep.first_index).unwrap() {
            let next = self.known.iter().skip(1).position(|known| known.opens).unwrap() + 1;
            assert_eq!(gone.first_index, self.known[0].entry.id.index);
            self.known.drain(..next);
        }
    }

    fn reopen(&mut self) {
        if std::mem::take(&mut self.is_cut) {
            flush(&self.store, &mut self.log);
        }
        self.opened += 1;
        let (store, log, _) = only(start(&self.disk, &self.root, self.opened));
        (self.store, self.log) = (store, log);
    }

    fn check(&self) {
        self.check_entries();
        self.check_offsets();
        self.check_timestamps();
        self.check_terms();
    }

    fn check_entries(&self) {
        let all: Vec<LogEntry> = self.known.iter().map(|known| known.entry.clone()).collect();
        assert_same(&entries(&self.log), &all, "all");
        for (place, known) in self.known.iter().enumerate() {
            let from = known.entry.id.index;
            let two = self.log.reader().entries(from, Index(from.0 + 2), u64::MAX).unwrap();
            assert_same(&two, &all[place..all.len().min(place + 2)], "by index");
            let mut seen = Vec::new();
            self.log.scan(from, from, Batches::Headers, &mut |id, _| seen.push(id)).unwrap();
            assert_eq!(seen, [known.entry.id]);
            assert_eq!(self.log.term_at(from), Some(known.entry.id.term));
        }
        let starts: Vec<Index> =
            self.known.iter().filter(|known| known.opens).map(|known| known.entry.id.index).collect();
        let found: Vec<Index> = self.log.segments().iter().map(|segment| segment.first_index).collect();
        assert_eq!(found, starts);
    }

    /// The expected result of a read: complete batches from the one that contains `from`, up to the given offset and
    /// size, or the end of the segment.
    fn expected(&self, from: i64, below: i64, most: usize) -> Option<Vec<u8>> {
        let next = |known: &Known| known.offset + i64::try_from(known.timestamps.len()).unwrap();
        let segment = self.known.iter().rposition(|known| known.opens && known.offset <= from).unwrap_or(0);
        let inside = || self.known.iter().skip(segment + 1).take_while(|known| !known.opens);
        let skipped = inside().position(|known| !known.timestamps.is_empty() && next(known) > from)?;
        let mut bytes: Vec<u8> = Vec::new();
        for known in inside().skip(skipped).filter(|known| !known.timestamps.is_empty()) {
            let fits = bytes.len() + known.entry.frame.len() <= most && next(known) <= below;
            if !(fits || bytes.is_empty()) {
                break;
            }
            bytes.extend_from_slice(&known.entry.frame);
        }
        Some(bytes)
    }

    /// Returns the batches of a slice, which must be the same in each way to get them.
    fn sent(&self, slice: &Slice) -> Vec<u8> {
        let verified = slice.read_verified().unwrap().to_vec();
        let (mut copied, mut at) = (Vec::new(), slice.position);
        while at < slice.end {
            at = slice.copy(at, 1_111, &mut copied).unwrap();
        }
        let in_ranges: u64 = slice.ranges().map(|range| range.end - range.start).sum();
        assert!(copied == verified && slice.length == verified.len() && in_ranges == verified.len() as u64);
        verified
    }

    fn check_offsets(&self) {
        let reader = self.log.reader();
        let end = self.log.next_offset().0;
        let first = reader.first_offset().0;
        assert_eq!(first, self.known[0].offset);
        for from in first..end {
            for below in [from, from + 1, from + 3, end] {
                for most in [1, 1_500, 20_000] {
                    let found = reader.read(Offset(from), Offset(below), most, true, ReadUncommitted).unwrap();
                    let found = found.map(|slice| self.sent(&slice));
                    let expected = if from < below { self.expected(from, below, most) } else { None };
                    let lengths = (found.as_ref().map(Vec::len), expected.as_ref().map(Vec::len));
                    assert!(found == expected, "from {from} below {below} at most {most}: {lengths:?}");
                }
            }
            let none = reader.read(Offset(from), Offset(end), 1, false, ReadUncommitted).unwrap();
            assert!(none.is_none(), "one byte holds no batch");
        }
        assert!(reader.read(Offset(end), Offset(end + 1), 100, true, ReadUncommitted).unwrap().is_none());
    }

    fn check_timestamps(&self) {
        let reader = self.log.reader();
        let records: Vec<(i64, i64, LeaderEpoch)> = self
            .known
            .iter()
            .flat_map(|known| {
                let record = |(offset, timestamp): (i64, &i64)| (offset, *timestamp, known.entry.id.term);
                (known.offset..).zip(&known.timestamps).map(record)
            })
            .collect();
        let (first, end) = (reader.first_offset().0, self.log.next_offset().0);
        let bounds = |known: &Known| known.offset;
        for below in [end].into_iter().chain(self.known.iter().map(bounds).filter(|bound| *bound > first).step_by(5)) {
            let within = |record: &&(i64, i64, LeaderEpoch)| record.0 < below;
            for wanted in (-1..206).step_by(3) {
                let found = reader.find_timestamp(Timestamp(wanted), Offset(first), Offset(below)).unwrap();
                let found = found.map(|timed| (timed.offset.0, timed.timestamp.0, timed.epoch));
                let expected = records.iter().filter(within).find(|record| record.1 >= wanted).copied();
                assert_eq!(found, expected, "timestamp {wanted} below {below}");
            }
            let newest = records.iter().filter(within).map(|record| record.1).max();
            let expected = records.iter().filter(within).find(|record| Some(record.1) == newest).map(|record| record.0);
            let found = reader.max_timestamp(Offset(first), Offset(below)).unwrap().map(|timed| timed.offset.0);
            assert_eq!(found, expected, "the newest below {below}");
        }
    }

    fn check_terms(&self) {
        let reader = self.log.reader();
        for known in self.known.iter().filter(|known| !known.timestamps.is_empty()) {
            assert_eq!(reader.epoch_of(Offset(known.offset)), Some(known.entry.id.term));
        }
        let end = self.log.next_offset();
        for epoch in 0..=self.term + 1 {
            let is_up_to = |known: &&Known| known.entry.id.term.0 <= epoch;
            let newest = self.known.iter().rfind(is_up_to);
            let behind = self.known.iter().find(|known| known.entry.id.term.0 > epoch);
            let expected =
                newest.map(|known| (known.entry.id.term, behind.map_or(end, |behind| Offset(behind.offset))));
            assert_eq!(reader.epoch_end(LeaderEpoch(epoch), end), expected, "the end of term {epoch}");
        }
    }
}

fn start(disk: &Arc<dyn Disk>, root: &Path, seed: u64) -> highwater_storage::store::OpenedStore {
    let mut random = Random(seed);
    Store::open(Arc::clone(disk), root, small_options(), &mut || random.draw()).unwrap()
}

fn agree(mut subject: Subject, steps: &[Step]) {
    for (place, step) in steps.iter().enumerate() {
        subject.carry_out(step);
        if place % 16 == 15 {
            subject.check();
        }
    }
    subject.check();
    subject.reopen();
    subject.check();
}

/// Always the same cases, unless `PROPTEST_RNG_SEED` or `PROPTEST_CASES` is changed.
fn config(cases: u32) -> ProptestConfig {
    ProptestConfig { cases, failure_persistence: None, ..ProptestConfig::default() }
}

proptest! {
    #![proptest_config(config(64))]

    #[test]
    fn log_matches_a_simple_model(steps in proptest::collection::vec(step(), 1..70)) {
        agree(Subject::new(Arc::new(SimDisk::new()), PathBuf::from(common::ROOT)), &steps);
    }
}

proptest! {
    #![proptest_config(config(8))]

    #[test]
    fn log_on_the_real_disk_matches_a_simple_model(steps in proptest::collection::vec(step(), 1..70)) {
        let dir = tempfile::tempdir().unwrap();
        agree(Subject::new(Arc::new(OsDisk), dir.path().join("data")), &steps);
    }
}

/// Writes three segments in terms 1 to 4, all below the checkpoint. The first two are sealed and have an index.
fn three_segments() -> (SimDisk, Vec<LogEntry>) {
    let (disk, store, mut log) = fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    for segment in 0..3 {
        for number in 0..12 {
            append_batch(&mut log, 1 + segment + i32::from(number > 5), 3, 300, 100 * i64::from(segment) + number);
            if number > 5 {
                append_internal(&mut log, FrameKind::Command, 2 + segment);
            }
        }
        if segment < 2 {
            append_internal(&mut log, FrameKind::Roll, 2 + segment);
        }
    }
    flush_by_sync(&store, &mut log);
    (disk, entries(&log))
}

/// Reads all records from all offsets. Returns their bytes and all errors.
fn served(log: &Log) -> (Bytes, Vec<StorageError>) {
    let reader = log.reader();
    let end = log.next_offset();
    let (mut bytes, mut errors) = (Vec::new(), Vec::new());
    let mut from = reader.first_offset();
    while from < end {
        let slice = reader
            .read(from, end, 1, true, ReadUncommitted)
            .and_then(|slice| slice.map(|slice| slice.read_verified()).transpose());
        match slice {
            Ok(Some(batch)) => {
                let header = highwater_protocol::records::batch::BatchHeader::decode(&batch).unwrap();
                assert!(header.base_offset <= from.0 && from < header.next_offset(), "the requested batch");
                from = header.next_offset();
                bytes.extend_from_slice(&batch);
            }
            Ok(None) => from = Offset(from.0 + 1),
            Err(error) => {
                errors.push(error);
                from = Offset(from.0 + 1);
            }
        }
    }
    (Bytes::from(bytes), errors)
}

#[test]
fn terms_inside_a_sealed_segment_survive_a_start() {
    let (disk, written) = three_segments();
    let (_, log, _) = only(open(&disk, 3).unwrap());
    assert_eq!(log.segments().len(), 3);
    for entry in written {
        assert_eq!(log.term_at(entry.id.index), Some(entry.id.term), "{:?}", entry.id);
    }
}

/// Every changed bit below the checkpoint is noticed, at the start or when it is read, and the error names the file and
/// position.
#[test]
fn damaged_bytes_are_never_returned() {
    let (disk, written) = three_segments();
    let records: Vec<&LogEntry> = written.iter().filter(|entry| entry.frame[16] == 2).collect();
    let whole: Vec<u8> = records.iter().flat_map(|entry| entry.frame.to_vec()).collect();
    let mut flips = 0;
    for (path, bytes) in common::files(&disk, "/data/logs/one").into_iter().filter(|(path, _)| path.ends_with_log()) {
        for position in (0..bytes.len()).filter(|position| position % 53 == 0 || *position < 200) {
            flips += 1;
            let frame_at = frame_start(&bytes, position);
            let rotten = disk.after_kill();
            rotten.flip_bit(&path, position);
            let case = format!("{}, byte {position}", path.display());
            let mut opened = open(&rotten, 5).unwrap();
            let found = opened.logs.remove(0);
            if let Some(damage) = found.damage {
                assert_eq!(damage.path, path, "{case}: {damage}");
                assert!(damage.position >= frame_at, "{case}: {damage}");
                continue;
            }
            let (served, errors) = served(&found.log);
            let is_part = records_of(&served).iter().all(|frame| records.iter().any(|entry| entry.frame == *frame));
            assert!(is_part, "{case}: a read returned bytes that were never written");
            let by_index = found.log.reader().entries(written[0].id.index, found.log.last().index.next(), u64::MAX);
            let errors: Vec<StorageError> = errors.into_iter().chain(by_index.err()).collect();
            assert!(!errors.is_empty() && served.len() < whole.len(), "{case}: the damage was not noticed");
            for error in errors {
                let StorageError::Corrupt { path: named, position: at, .. } = &error else { panic!("{case}: {error}") };
                assert!(*named == path && *at >= frame_at, "{case}: {error}");
            }
        }
    }
    println!("{flips} flipped bits");
    assert!(flips > 500);
}

/// A producer sent a batch that claims to be compressed with gzip and is not, with a valid CRC. Looking for a timestamp
/// took that for damage to the log.
#[test]
fn unreadable_batch_counts_as_one_record() {
    let (_, store, mut log) = fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    append_batch(&mut log, 1, 3, 100, 1_000);
    let (at, offset) = next(&log, 1);
    let mut frame = batch(at, offset, 3, 100, 2_000).frame.to_vec();
    frame[22] = 1;
    highwater_protocol::records::batch::stamp_crc(&mut frame);
    log.append(&[LogEntry { id: at, frame: frame.into() }]).unwrap();
    flush(&store, &mut log);
    let found = log.reader().find_timestamp(Timestamp(2_001), Offset(0), Offset(6)).unwrap().expect("found");
    assert_eq!((found.offset, found.timestamp), (Offset(3), Timestamp(2_002)));
    assert_eq!(log.reader().max_timestamp(Offset(0), Offset(6)).unwrap().expect("found").offset, Offset(3));
}

/// Returns where the frame that contains a byte begins. A changed length is only noticed at the next frame.
fn frame_start(bytes: &[u8], position: usize) -> u64 {
    let mut at = 0;
    loop {
        let length = u32::from_be_bytes(bytes[at + 8..at + 12].try_into().unwrap());
        let end = at + 12 + usize::try_from(length).unwrap();
        if end > position {
            return at as u64;
        }
        at = end;
    }
}

trait EndsWithLog {
    fn ends_with_log(&self) -> bool;
}

impl EndsWithLog for PathBuf {
    fn ends_with_log(&self) -> bool {
        self.extension().is_some_and(|extension| extension == "log")
    }
}

fn records_of(bytes: &Bytes) -> Vec<Bytes> {
    let batches = highwater_protocol::records::batch::Batch::all(bytes.clone()).unwrap();
    batches.into_iter().map(|batch| batch.bytes).collect()
}

/// A damaged, truncated or wrong index file is rebuilt, with the same content.
#[test]
fn damaged_index_is_rebuilt() {
    let (disk, written) = three_segments();
    let index = Path::new("/data/logs/one/00000000000000000000.index");
    let good = content(&disk, index);
    assert_eq!(good.len() % 4096, 0);
    let check = |disk: &SimDisk, case: &str| {
        let (store, log, _) = only(open(disk, 6).unwrap());
        assert_same(&entries(&log), &written, case);
        // Finds damage in the pages that no read has needed.
        assert!(store.scrub(u64::MAX).damaged.is_none(), "{case}");
        store.maintain().unwrap();
        store.compute_timestamps();
        assert!(content(disk, index) == good, "{case}");
    };
    for position in (0..good.len()).step_by(997) {
        let broken = disk.after_kill();
        broken.flip_bit(index, position);
        check(&broken, &format!("byte {position}"));
    }
    for length in [0, 100, 4096] {
        let broken = disk.after_kill();
        broken.open(index, OpenMode::ReadWrite).unwrap().set_len(length).unwrap();
        check(&broken, &format!("length {length}"));
    }
    let broken = disk.after_kill();
    broken.rename(Path::new("/data/logs/one/00000000000000000050.index"), index).unwrap_or_default();
    broken.remove_file(index).unwrap();
    check(&broken, "not there");
}

#[test]
fn entries_that_do_not_continue_the_log_are_rejected() {
    let (_, _, mut log) = fresh("one");
    let first = batch(id(1, 1), Offset(0), 1, 10, 0);
    assert!(matches!(log.append(&[first]), Err(StorageError::Misuse { .. })), "a log begins with an internal entry");
    append_internal(&mut log, FrameKind::Noop, 2);
    append_batch(&mut log, 2, 2, 10, 0);
    let good = batch(id(3, 2), Offset(2), 1, 10, 0);
    let mut short = good.clone();
    short.frame = short.frame.slice(..short.frame.len() - 1);
    let wrong = [
        batch(id(4, 2), Offset(2), 1, 10, 0),
        batch(id(3, 1), Offset(2), 1, 10, 0),
        batch(id(3, 2), Offset(3), 1, 10, 0),
        LogEntry { id: id(3, 3), frame: good.frame.clone() },
        LogEntry { id: id(3, 2), frame: internal(FrameKind::Noop, id(4, 2), Offset(2), b"").frame },
        internal(FrameKind::Noop, id(3, 2), Offset(1), b""),
        short,
    ];
    for entry in wrong {
        let error = log.append(std::slice::from_ref(&entry)).unwrap_err();
        assert!(matches!(&error, StorageError::Misuse { .. }), "{error}");
        assert_eq!((log.last(), log.next_offset()), (id(2, 2), Offset(2)));
    }
    log.append(&[good]).unwrap();
}

/// Twelve logs with three segments each, and only four files may be open: closed files are opened again when needed.
#[test]
fn closed_files_are_opened_again() {
    let disk = SimDisk::new();
    let store = open(&disk, 1).unwrap().store;
    let mut logs = Vec::new();
    for number in 0..12 {
        let mut log = store.create_log(&format!("log-{number}"), &Snapshot::default()).unwrap();
        append_internal(&mut log, FrameKind::Noop, 1);
        for _ in 0..2 {
            append_batch(&mut log, 1, 4, 500, number);
            append_internal(&mut log, FrameKind::Roll, 1);
        }
        append_batch(&mut log, 1, 4, 500, number);
        flush_by_sync(&store, &mut log);
        logs.push((entries(&log), log));
    }
    for _ in 0..2 {
        for (written, log) in &mut logs {
            assert_same(&entries(log), written, log.name());
            let slice =
                log.reader().read(Offset(4), Offset(8), 10_000, true, ReadUncommitted).unwrap().expect("records");
            written.push(append_batch(log, 1, 1, 10, 0));
            assert_eq!(slice.read_verified().unwrap(), written[3].frame);
        }
    }
    for (written, log) in &mut logs {
        flush(&store, log);
        assert_same(&entries(log), written, log.name());
    }
}

/// There is room for four of six indexes. They are mapped again when needed, and if a file is missing or has become
/// shorter under its map, its segment is read instead.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's safe reads of mapped files")]
fn indexes_are_mapped_within_a_limit() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("data");
    let disk: Arc<dyn Disk> = Arc::new(OsDisk);
    let mut log = start(&disk, &root, 1).store.create_log("one", &Snapshot::default()).unwrap();
    append_internal(&mut log, FrameKind::Noop, 1);
    for number in 0..24 {
        append_batch(&mut log, 1, 4, 2_000, number);
        if number % 4 == 3 {
            append_internal(&mut log, FrameKind::Roll, 1);
        }
    }
    log.handle().sync().unwrap();
    let mapped = || {
        let maps = std::fs::read_to_string("/proc/self/maps").unwrap();
        let of_ours = |line: &&str| line.contains(".index") && line.contains(root.to_str().unwrap());
        maps.lines().filter(of_ours).count()
    };
    let written = entries(&log);
    assert_eq!(log.segments().len(), 7);
    let read_backwards = |case: &str| {
        for number in (0..24).rev() {
            let slice =
                log.reader().read(Offset(4 * number), Offset(96), 1, true, ReadUncommitted).unwrap().expect(case);
            assert!(slice.read_verified().unwrap().len() > 2_000);
            assert!(mapped() <= 4, "{case}: {} indexes are mapped", mapped());
        }
    };
    read_backwards("all there");
    assert_eq!(mapped(), 4);
    let first = std::fs::File::options().write(true).open(root.join("logs/one/00000000000000000000.index")).unwrap();
    first.set_len(0).unwrap();
    assert_same(&entries(&log), &written, "one is cut");
    std::fs::remove_file(root.join("logs/one/00000000000000000016.index")).unwrap();
    read_backwards("one is gone");
    assert_same(&entries(&log), &written, "one is gone");
    drop(log);
    assert_eq!(mapped(), 0, "a map keeps the space of a deleted file");
}

/// Truncated bytes used to count as unsynced forever. In the end the node would have stopped reading from its sockets.
#[test]
fn truncated_bytes_do_not_count_as_unsynced() {
    let (_, store, mut log) = fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    for term in 1..20 {
        append_batch(&mut log, term, 1, 5_000, 0);
        let plan = log.plan_truncation(Index(2)).unwrap();
        assert!(log.truncate(&plan).unwrap());
        flush(&store, &mut log);
    }
    assert!(store.unsynced_bytes() < 100, "{}", store.unsynced_bytes());
    append_batch(&mut log, 20, 1, 100, 0);
    flush_by_sync(&store, &mut log);
    assert_eq!(store.unsynced_bytes(), 0);
}

/// An idle log kept its open file and a journal file forever.
#[test]
fn idle_log_is_synced_after_a_while() {
    let (_disk, store, mut log) = fresh("one");
    append_internal(&mut log, FrameKind::Noop, 1);
    flush(&store, &mut log);
    store.mark_idle_logs();
    store.maintain().unwrap();
    assert!(store.unsynced_bytes() > 0, "new writes may follow");
    append_batch(&mut log, 1, 1, 10, 0);
    store.mark_idle_logs();
    store.maintain().unwrap();
    assert!(store.unsynced_bytes() > 0, "new writes did follow");
    store.mark_idle_logs();
    store.maintain().unwrap();
    assert_eq!(store.unsynced_bytes(), 0);
    assert_eq!(store.journal_state(log.id()).unwrap().checkpoint.last, log.last());
}

/// After 3,000 topics were created, a node spent five times its usual processor time on syncing their empty logs.
#[test]
fn idle_logs_without_records_are_synced_a_few_at_a_time() {
    let store = Store::open(Arc::new(SimDisk::new()), Path::new("/data"), Options::default(), &mut || 1).unwrap().store;
    let mut logs: Vec<_> =
        (0..300).map(|number| store.create_log(&format!("log-{number}"), &Default::default()).unwrap()).collect();
    for (number, log) in logs.iter_mut().enumerate() {
        append_internal(log, FrameKind::Noop, 1);
        if number >= 290 {
            append_batch(log, 1, 1, 10, 0);
        }
    }
    let synced_after_a_mark = || {
        store.mark_idle_logs();
        (0..20).for_each(|_| drop(store.maintain().unwrap()));
        logs.iter().filter(|log| log.handle().unsynced_bytes() == 0).count()
    };
    assert_eq!([(); 4].map(|()| synced_after_a_mark()), [0, 138, 266, 300]);
}

#[test]
fn membership_changes_are_found_without_reading_records() {
    let (disk, store, mut log) = fresh("one");
    let mut changes = Vec::new();
    for _ in 0..3 {
        append_internal(&mut log, FrameKind::Roll, 1);
        append_batch(&mut log, 1, 3, 6_000, 1_000);
        changes.push(append_internal(&mut log, FrameKind::Membership, 1).id);
        append_internal(&mut log, FrameKind::Command, 1);
    }
    flush_by_sync(&store, &mut log);
    let check = |log: &Log| {
        for from in 0..=log.last().index.next().0 {
            let found = log.memberships(Index(from)).unwrap();
            assert!(found.iter().all(|(_, payload)| payload == "payload"), "from {from}");
            let found: Vec<_> = found.into_iter().map(|(id, _)| id).collect();
            let expected: Vec<_> = changes.iter().copied().filter(|id| id.index.0 >= from).collect();
            assert_eq!(found, expected, "from {from}");
        }
    };
    check(&log);
    drop((store, log));
    check(&only(open(&disk, 2).unwrap()).1);
}

/// A consumer held a slice of the oldest segment when retention deleted it. The file had been closed to open another
/// one, and opening it again failed, which took the partition offline.
#[test]
fn slice_can_be_read_after_its_file_was_deleted() {
    let disk = SimDisk::new();
    let store = open_with(&disk, 1, Options { open_files: 1, ..small_options() }).unwrap().store;
    let mut log = store.create_log("one", &Snapshot::default()).unwrap();
    append_internal(&mut log, FrameKind::Noop, 1);
    let mut slices = Vec::new();
    for number in 0..4 {
        let written = append_batch(&mut log, 1, 1, 100, 0);
        append_internal(&mut log, FrameKind::Roll, 1);
        flush_by_sync(&store, &mut log);
        let slice =
            log.reader().read(Offset(number), Offset(number + 1), 1000, true, ReadUncommitted).unwrap().unwrap();
        slices.push((slice, written));
    }
    let check = |case: &str| {
        for (slice, written) in &slices {
            assert_eq!(slice.read_verified().expect(case), written.frame, "{case}");
        }
    };
    let keep = log.segments()[2];
    save_snapshot(&log, keep.first_index);
    assert_eq!(log.trim(keep.base_offset, keep.first_index).unwrap().len(), 2);
    check("trimmed");
    store.delete_log(log.id()).unwrap();
    check("removed");
}

/// An unfinished snapshot file stayed for ever unless a snapshot of the same entry followed.
#[test]
fn a_snapshot_deletes_old_ones_and_those_that_a_crash_left_unfinished() {
    let (disk, _store, mut log) = fresh("one");
    let dir = Path::new(common::ROOT).join("logs/one");
    disk.open(&dir.join("00000000000000000007.snapshot.tmp"), OpenMode::CreateNew).unwrap();
    for _ in 0..3 {
        append_internal(&mut log, FrameKind::Noop, 1);
        save_snapshot(&log, log.last().index);
    }
    let names = disk.list(&dir).unwrap().into_iter().map(|entry| entry.name);
    let snapshots: Vec<String> = names.filter(|name| name.contains("snapshot")).collect();
    assert_eq!(snapshots, ["00000000000000000002.snapshot", "00000000000000000003.snapshot"]);
}
