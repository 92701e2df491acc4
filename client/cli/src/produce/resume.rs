//! `produce --resume`: continues a run that has failed halfway, without writing a record twice.
//!
//! Up to its first failure, a run knows that the topic has its records. Of the later ones, each partition has taken a different
//! share, and some acknowledgements are lost. So the next run looks for those records in the topic.

use std::collections::HashMap;
use std::fmt;
use std::hash::{BuildHasher, RandomState};
use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use highwater_client::admin::Admin;
use highwater_client::consumer::Fetch;
use highwater_client::{Client, Isolation, StartFrom};
use highwater_common::assignment::assign_from;
use highwater_common::record::CliRecord;
use tokio::time::Instant;

use crate::failure::Failure;

/// The most records of the topic that are compared with the input.
const MAX_COMPARED: u64 = 900_000;
const POLL_RECORDS: usize = 1_000;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const BUFFER_BYTES: usize = 4 << 20;
/// How long reading a partition may make no progress before it fails.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The progress of a `produce` run, from which a later run can resume. Its text form is `WRITTEN`, or
/// `WRITTEN:SENT:OFFSET,…`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ResumePoint {
    /// The number of records at the start of the input that are known to be in the topic.
    pub written: u64,
    /// The number of input records that may have been sent. No later record is in the topic.
    pub sent: u64,
    /// For each partition, the offset from which the input records between `written` and `sent` may appear. A partition
    /// without an entry was empty.
    pub offsets: Vec<i64>,
}

/// Determines which input records an earlier run has already written, so that a resumed run can skip them.
#[derive(Default)]
pub(super) struct EarlierRun {
    point: ResumePoint,
    /// How many copies of each key and value the topic has after the resume offsets, by their hash.
    in_topic: HashMap<u64, u32>,
    hasher: RandomState,
    /// The number of input records checked so far.
    count: u64,
}

impl ResumePoint {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        Self::from_text(text).ok_or_else(|| "copy it from the message of the run that has failed".to_owned())
    }

    fn from_text(text: &str) -> Option<Self> {
        let (written, sent, offsets) = match text.split(':').collect::<Vec<_>>()[..] {
            [written] => (written, written, ""),
            [written, sent, offsets] => (written, sent, offsets),
            _ => return None,
        };
        let offsets = offsets.split_terminator(',').map(|offset| offset.parse().ok().filter(|offset| *offset >= 0));
        let point =
            Self { written: written.parse().ok()?, sent: sent.parse().ok()?, offsets: offsets.collect::<Option<_>>()? };
        (point.written <= point.sent).then_some(point)
    }
}

impl fmt::Display for ResumePoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.written == self.sent {
            return write!(f, "{}", self.written);
        }
        let offsets: Vec<_> = self.offsets.iter().map(ToString::to_string).collect();
        write!(f, "{}:{}:{}", self.written, self.sent, offsets.join(","))
    }
}

impl EarlierRun {
    pub(super) async fn read(client: &Client, topic: &str, point: ResumePoint) -> Result<Self, Failure> {
        let mut run = Self { point, ..Self::default() };
        if run.point.written == run.point.sent {
            return Ok(run);
        }

        let starts = run.point.offsets.iter().copied().chain(std::iter::repeat(0));
        let ranges: Vec<_> =
            starts.zip(end_offsets(&client.admin(), topic).await?).map(|(start, end)| start..end).collect();
        if ranges.len() < run.point.offsets.len() || ranges.iter().any(|range| range.start > range.end) {
            return Err(Failure::Error(format!(
                "{topic} ends before the offsets of --resume: name the topic of the failed run"
            )));
        }
        let records: u64 = ranges.iter().map(|range| range.end.abs_diff(range.start)).sum();
        if records > MAX_COMPARED {
            let ResumePoint { written, sent, .. } = run.point;
            return Err(Failure::Error(format!(
                "{topic} has got {records} records since the failure, and --resume compares at most {MAX_COMPARED}: --resume \
                 {sent} writes nothing twice, but leaves out any of the records {} to {sent} that are missing",
                written + 1
            )));
        }

        for (partition, range) in (0..).zip(ranges).filter(|(_, range)| !range.is_empty()) {
            run.read_partition(client, topic, partition, range).await?;
        }
        Ok(run)
    }

    /// Returns whether the earlier run has written this record. Call it once for each input record, in order.
    pub(super) fn has_written(&mut self, record: &CliRecord) -> bool {
        self.count += 1;
        if self.count <= self.point.written {
            return true;
        }
        if self.count > self.point.sent {
            return false;
        }
        let hash = self.hash(&record.key, &record.value);
        let Some(copies @ 1..) = self.in_topic.get_mut(&hash) else { return false };
        *copies -= 1;
        true
    }

    /// Fails if the input was shorter than that of the earlier run.
    pub(super) fn finish(&self) -> Result<(), Failure> {
        let count = self.count;
        let written = self.point.written;
        if count < written {
            return Err(Failure::Error(format!(
                "--resume skips {written} records, but the input has {count}: give all of it"
            )));
        }
        Ok(())
    }

    async fn read_partition(
        &mut self,
        client: &Client,
        topic: &str,
        partition: i32,
        range: Range<i64>,
    ) -> Result<(), Failure> {
        let fetch = Fetch { max_wait: POLL_INTERVAL, max_buffered_bytes: BUFFER_BYTES, ..Fetch::default() };
        let builder =
            client.consumer().fetch(fetch).isolation(Isolation::ReadUncommitted).start_from(StartFrom::Earliest);
        let mut consumer = assign_from(builder, topic, partition, range.start).build().await?;

        let mut deadline = Instant::now() + TIMEOUT;
        while consumer.positions().pop().is_none_or(|next| next.offset < range.end) {
            for record in consumer.poll(POLL_RECORDS, POLL_INTERVAL).await? {
                let hash = self.hash(&record.key, &record.value);
                *self.in_topic.entry(hash).or_default() += 1;
                deadline = Instant::now() + TIMEOUT;
            }
            if Instant::now() >= deadline {
                return Err(Failure::TimedOut(format!(
                    "{topic}-{partition} gave no records within {TIMEOUT:?}: see `highwater cluster health`"
                )));
            }
        }
        Ok(())
    }

    fn hash(&self, key: &Option<Bytes>, value: &Option<Bytes>) -> u64 {
        self.hasher.hash_one((key, value))
    }
}

/// Returns the high watermark of each partition.
pub(super) async fn end_offsets(admin: &Admin, topic: &str) -> Result<Vec<i64>, Failure> {
    let partitions = admin.describe_topic(topic).await?.partitions;
    let queries: Vec<_> =
        partitions.iter().map(|partition| (topic.to_owned(), partition.index, StartFrom::Latest)).collect();
    let mut ends = admin.clone().isolation(Isolation::ReadUncommitted).list_offsets(&queries).await?;
    ends.sort_by_key(|end| end.partition);
    Ok(ends.into_iter().map(|end| end.offset).collect())
}

/// Follows the results of a run's records, in the order of the input.
#[derive(Default)]
pub(super) struct ResumeTracker {
    earlier: ResumePoint,
    point: ResumePoint,
    has_offsets: bool,
    /// Whether records were sent without acknowledgement, as with `--acks 0`.
    lacks_acknowledgements: bool,
}

impl ResumeTracker {
    /// Creates a tracker for a run that resumes at `earlier`. `ends` are the end offsets of the topic's partitions
    /// before this run, if known.
    pub(super) fn new(earlier: ResumePoint, ends: Option<Vec<i64>>) -> Self {
        let has_offsets = ends.is_some();
        let point = ResumePoint { offsets: ends.unwrap_or_default(), ..ResumePoint::default() };
        Self { earlier, point, has_offsets, lacks_acknowledgements: false }
    }

    pub(super) fn add_failed(&mut self) {
        self.point.sent += 1;
    }

    /// Counts a record that was skipped because the earlier run has written it.
    pub(super) fn add_skipped(&mut self) {
        self.point.written += u64::from(self.point.written == self.point.sent);
        self.point.sent += 1;
    }

    pub(super) fn add_written(&mut self, partition: i32, offset: i64) {
        self.add_skipped();
        self.lacks_acknowledgements |= offset < 0;
        if self.point.written == self.point.sent {
            let index = usize::try_from(partition).expect("the producer has chosen a partition");
            let offsets = &mut self.point.offsets;
            offsets.resize(offsets.len().max(index + 1), 0);
            offsets[index] = offset + 1;
        }
    }

    /// Says how to continue after a failure.
    pub(super) fn advice(&self) -> String {
        let mut point = self.point.clone();
        let mut has_offsets = self.has_offsets;
        if point.written < self.earlier.sent {
            // Records that are still in doubt may be anywhere after the offsets of the earlier run.
            point = ResumePoint { sent: point.sent.max(self.earlier.sent), ..self.earlier.clone() };
            has_offsets = true;
        }

        let ResumePoint { written, sent, .. } = point;
        let can_compare = has_offsets && sent - written <= MAX_COMPARED;
        if !self.lacks_acknowledgements && (written == sent || can_compare) {
            return format!(
                "to send only the missing records, run the command again on the whole input, with --resume {point}"
            );
        }
        let first = if self.lacks_acknowledgements { 1 } else { written + 1 };
        format!(
            "the records {first} to {sent} may be written only in part: look for them in the topic. To continue after them, run \
             the command again on the whole input, with --resume {sent}"
        )
    }
}
