//! Reads at the end of a log, which find their batches without a look into the file.

use highwater_protocol::ids::{Index, Offset};
use highwater_storage::entry::{FrameKind, LogEntry};
use highwater_storage::limits::TAIL_BATCHES;
use highwater_storage::log::Log;
use highwater_storage::reader::Isolation::ReadUncommitted;

use crate::common::{append_batch, append_internal, fresh};

/// Reads each range of these batches, which have two records each.
fn check_all_ranges(log: &Log, batches: &[LogEntry]) {
    for end in 1..=batches.len() {
        for start in 0..end {
            let [from, below] = [start, end].map(|number| Offset(2 * number as i64));
            let slice = log.reader().read(from, below, usize::MAX, true, ReadUncommitted).unwrap().unwrap();
            let expected: Vec<&[u8]> = batches[start..end].iter().map(|batch| &batch.frame[..]).collect();
            assert_eq!(slice.read_verified().unwrap(), expected.concat(), "batches {start}..{end}");
        }
    }
}

#[test]
fn the_last_batches_are_found_without_a_read() {
    let (disk, _store, mut log) = fresh("tail");
    append_internal(&mut log, FrameKind::Noop, 1);
    let batches: Vec<LogEntry> = (0..5).map(|_| append_batch(&mut log, 1, 2, 100, 0)).collect();

    disk.fail_reads_of("tail");
    let slice = log.reader().read(Offset(4), Offset(8), 1000, true, ReadUncommitted).unwrap().unwrap();
    assert_eq!(slice.length, batches[2].frame.len() + batches[3].frame.len());
}

#[test]
fn reads_stay_right_across_internal_entries_and_a_truncation() {
    let (_disk, _store, mut log) = fresh("tail");
    let mut batches = Vec::new();
    for count in [TAIL_BATCHES + 3, 4] {
        append_internal(&mut log, FrameKind::Noop, 1);
        batches.extend((0..count).map(|number| append_batch(&mut log, 1, 2, 10 + number, 0)));
        check_all_ranges(&log, &batches);
    }

    let truncation = log.plan_truncation(Index(log.last().index.0 - 1)).unwrap();
    assert!(log.truncate(&truncation).unwrap());
    batches.truncate(batches.len() - 2);
    check_all_ranges(&log, &batches);
    batches.extend((0..3).map(|_| append_batch(&mut log, 2, 2, 200, 0)));
    check_all_ranges(&log, &batches);
}
