//! What a read of the log has found, as far as a queue needs to know: which offsets have records, when they are
//! due, and their keys.

use std::ops::Range;

use bytes::Bytes;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_protocol::queue::deliver_at;
use highwater_protocol::records::batch::{Batch, BatchHeader, RecordsError};
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::stream::RecordStream;

use super::key::{KeyHasher, RecordKey};
use super::request::{LockedRange, Wanted};
use crate::config::topic::TopicConfig;

/// Maximum number of runs of consecutive records in one read. The limit is needed because a batch may have millions of
/// records.
const MAX_RUNS: usize = 10_000;
/// Most headers that are decoded in one batch.
pub const MAX_HEADERS: usize = 1_000_000;

/// The records between two offsets. Offsets without a run are markers, aborted records, or holes of compaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Read {
    /// The offsets that were read.
    pub offsets: Range<i64>,
    /// The term in which the read began.
    pub term: LeaderEpoch,
    /// The committed log start after the read.
    pub log_start: Offset,
    /// The records, in ascending order.
    pub runs: Vec<Run>,
}

/// Consecutive records of one batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Run {
    /// First offset.
    pub first: i64,
    /// Last offset.
    pub last: i64,
    /// Base offset of the batch.
    pub batch: i64,
    /// Number of records in the batch.
    pub batch_records: usize,
    /// The timestamp of the records, if it was asked for and they have one. Otherwise 0 or less.
    pub timestamp: i64,
    /// When the records are due, or 0.
    pub deliver_at: i64,
    /// The key of the records.
    pub key: RecordKey,
}

/// Verified batches of the log.
pub struct Batches {
    /// Whole batches.
    pub bytes: Bytes,
    /// The offset at which the next read continues.
    pub next: Offset,
    /// The producers and offsets of the aborted transactions among them.
    pub aborted: Vec<(i64, Range<Offset>)>,
}

impl Batches {
    /// Returns the batches, which share the memory.
    pub fn all(&self) -> impl Iterator<Item = Batch> + use<> {
        let mut rest = self.bytes.clone();
        std::iter::from_fn(move || Batch::split_off(&mut rest).ok())
    }

    /// Whether [`Read::of`] has to decompress any of these batches.
    pub fn are_costly(&self, wanted: &Wanted, config: &TopicConfig) -> bool {
        self.all().any(|batch| is_compressed(&batch.header) && needs_records(&batch.header, wanted, config))
    }

    /// Returns the batches from the first to the last one that has locked records.
    pub fn of_ranges(&self, ranges: &[LockedRange]) -> Bytes {
        let Some(lowest) = ranges.first() else { return Bytes::new() };
        let highest = ranges.last().unwrap_or(lowest);

        let mut start = 0;
        let mut end = 0;
        for batch in self.all().take_while(|batch| batch.header.base_offset <= highest.last) {
            end += batch.bytes.len();
            if batch.header.next_offset().0 <= lowest.first {
                start = end;
            }
        }
        self.bytes.slice(start..end)
    }

    fn is_aborted(&self, header: &BatchHeader) -> bool {
        if !header.is_transactional() {
            return false;
        }
        let offset = Offset(header.base_offset);
        self.aborted.iter().any(|(producer, offsets)| *producer == header.producer_id && offsets.contains(&offset))
    }
}

impl Read {
    /// Finds the records in the batches that were read for `wanted`. Fails only for lack of memory.
    pub fn of(
        batches: &Batches,
        wanted: &Wanted,
        config: &TopicConfig,
        term: LeaderEpoch,
        log_start: Offset,
    ) -> Result<Self, RecordsError> {
        let mut read = Self { offsets: wanted.offsets.start.0..batches.next.0, term, log_start, runs: Vec::new() };
        for batch in batches.all() {
            let header = &batch.header;
            if header.is_control() || header.count == 0 || batches.is_aborted(header) {
                continue;
            }

            let whole = Run {
                first: header.base_offset.max(read.offsets.start),
                last: header.next_offset().0 - 1,
                batch: header.base_offset,
                batch_records: header.count.unsigned_abs() as usize,
                timestamp: 0,
                deliver_at: 0,
                key: if needs_keys(header, wanted) { RecordKey::Absent } else { RecordKey::Unread },
            };
            let before = read.runs.len();
            let added = needs_records(header, wanted, config).then(|| read.add_records(&batch, whole, wanted, config));
            match added {
                Some(Ok(())) => {}
                Some(Err(error @ RecordsError::NoMemory(_))) => return Err(error),
                // A batch that does not decode is handed out as it is, and fails where everybody can see it.
                Some(Err(_)) | None => {
                    read.runs.truncate(before);
                    read.runs.push(whole);
                }
            }

            if let Some(last) = read.runs.get(MAX_RUNS - 1) {
                read.offsets.end = last.last + 1;
                read.runs.truncate(MAX_RUNS);
                break;
            }
        }
        Ok(read)
    }

    /// Returns what the read tells about the key at an offset. An offset without a record has no key.
    pub(crate) fn key_at(&self, offset: i64) -> RecordKey {
        if !self.offsets.contains(&offset) {
            return RecordKey::Unread;
        }
        match self.runs.get(self.runs.partition_point(|run| run.last < offset)) {
            Some(run) if run.first <= offset => run.key,
            _ => RecordKey::Absent,
        }
    }

    /// Adds a run for each record of a batch.
    fn add_records(
        &mut self,
        batch: &Batch,
        whole: Run,
        wanted: &Wanted,
        config: &TopicConfig,
    ) -> Result<(), RecordsError> {
        let reads_keys = needs_keys(&batch.header, wanted);
        let mut next = whole.first;
        let payload = batch.payload();
        let stream = RecordStream::new(&batch.header, &payload, config.max_decompressed_bytes)?;
        let mut stream = stream.with_header_limit(MAX_HEADERS);
        while let Some(record) = stream.advance()? {
            let mut key = whole.key;
            let mut header = None;
            // The length of a null key is negative.
            if reads_keys && let Ok(length) = usize::try_from(stream.key_length()) {
                let mut hasher = KeyHasher::new(length);
                header = stream.summary(|piece| hasher.add(piece))?.deliver_at;
                key = RecordKey::Hash(hasher.finish());
            } else if config.delays_delivery {
                header = stream.summary(|_| ())?.deliver_at;
            }

            // Produce has checked the header, unless the record is older than the setting.
            let due = deliver_at(header.as_slice()).ok().flatten().unwrap_or(0);
            let run = Run {
                first: record.offset,
                last: record.offset,
                timestamp: record.timestamp,
                deliver_at: if config.delays_delivery { due } else { 0 },
                key,
                ..whole
            };
            if !self.add_record(run, &mut next, whole.last) {
                break;
            }
        }
        Ok(())
    }

    /// Adds the run of one record if its offset is between `next` and `last`, and advances `next` past it. Returns
    /// whether the read may hold more runs.
    fn add_record(&mut self, run: Run, next: &mut i64, last: i64) -> bool {
        // The offsets inside a batch are the producer's word.
        if (*next..=last).contains(&run.first) {
            self.runs.push(run);
            *next = run.first + 1;
        }
        self.runs.len() < MAX_RUNS
    }
}

fn is_compressed(header: &BatchHeader) -> bool {
    header.compression().is_ok_and(|codec| codec != Compression::None)
}

/// Whether the records of a batch have to be decoded, because its header does not tell their offsets, times or keys.
fn needs_records(header: &BatchHeader, wanted: &Wanted, config: &TopicConfig) -> bool {
    let has_holes = header.next_offset().0 - header.base_offset != i64::from(header.count);
    has_holes || wanted.needs_timestamps || config.delays_delivery || needs_keys(header, wanted)
}

/// Whether a batch has records whose keys the queue needs.
fn needs_keys(header: &BatchHeader, wanted: &Wanted) -> bool {
    wanted.keys_from.is_some_and(|first| first < header.next_offset())
}
