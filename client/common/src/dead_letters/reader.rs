//! Reads the letters that a group keeps, and then ranges of the letters' topic, one partition after another.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use highwater_client::consumer::Fetch;
use highwater_client::{Consumer, ErrorCode, PartitionPosition, StartFrom};
use tokio::time::Instant;

use super::kept::{KeptLetters, add_contents};
use super::{DeadLetter, DeadLetterError, DeadLetterId, DeadLetters};
use crate::assignment::assign_from;

/// The maximum number of records that one step reads.
const STEP_RECORDS: usize = 1000;
/// Size of the consumer's buffer.
const BUFFER_BYTES: usize = 4 << 20;
/// How often to check whether a range has ended without a record.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// How long reading a partition may make no progress before it fails.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Returns the letters of a group, in steps.
#[derive(Debug)]
pub struct DeadLetterReader {
    letters: DeadLetters,
    pub(super) kept: KeptLetters,
    /// What is left to read in the topic, in order.
    ranges: VecDeque<(i32, Range<i64>)>,
    /// The consumer of the first range.
    consumer: Option<Consumer>,
    /// The number of records so far that are no letters, or letters of other groups.
    pub skipped: u64,
    /// A message about each merged range of failed records that is skipped because it also contains finished records.
    pub merged: Vec<String>,
}

impl DeadLetterReader {
    pub(super) fn new(letters: DeadLetters, kept: KeptLetters, ranges: Vec<(i32, Range<i64>)>) -> Self {
        let ranges = ranges.into_iter().filter(|(_, range)| !range.is_empty()).collect();
        Self { letters, kept, ranges, consumer: None, skipped: 0, merged: Vec::new() }
    }

    /// Returns the letters among the next records, which may be none; `None` at the end.
    pub async fn next(&mut self) -> Result<Option<Vec<DeadLetter>>, DeadLetterError> {
        if let Some(mut letters) = self.kept.step() {
            add_contents(&self.letters.client, &mut letters).await;
            return Ok(Some(letters));
        }
        Ok(self.step().await?.map(|(letters, _)| letters))
    }

    /// Returns where the next step begins.
    pub(super) fn start(&self) -> Option<DeadLetterId> {
        self.ranges.front().map(|(partition, range)| DeadLetterId {
            topic: None,
            partition: *partition,
            offset: range.start,
        })
    }

    /// Returns the letters among the next records of one partition, and the position after these records.
    pub(super) async fn step(&mut self) -> Result<Option<(Vec<DeadLetter>, DeadLetterId)>, DeadLetterError> {
        let Some((partition, range)) = self.ranges.front().cloned() else { return Ok(None) };
        let DeadLetters { client, group, topic: Some(topic), .. } = &self.letters else { return Ok(None) };
        let mut consumer = match self.consumer.take() {
            Some(consumer) => consumer,
            None => {
                let fetch = Fetch { max_wait: POLL_INTERVAL, max_buffered_bytes: BUFFER_BYTES, ..Fetch::default() };
                let builder = client.consumer().fetch(fetch).start_from(StartFrom::Earliest);
                assign_from(builder, topic, partition, range.start).build().await?
            }
        };

        let deadline = Instant::now() + TIMEOUT;
        let (records, next) = loop {
            let records = match consumer.poll(STEP_RECORDS, POLL_INTERVAL).await {
                // Retention has removed the oldest letters meanwhile.
                Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) => Vec::new(),
                records => records?,
            };
            if let Some(PartitionPosition { offset: next, .. }) = consumer.positions().pop()
                && next > range.start
            {
                break (records, next.min(range.end));
            }
            if Instant::now() >= deadline {
                return Err(DeadLetterError::TimedOut(format!(
                    "{topic}-{partition} gave no records within {TIMEOUT:?}: see `highwater cluster health`"
                )));
            }
        };

        let mut letters = Vec::new();
        for record in records.into_iter().filter(|record| range.contains(&record.offset)) {
            match DeadLetter::parse(record).filter(|letter| letter.group == *group) {
                Some(letter) => letters.push(letter),
                None => self.skipped += 1,
            }
        }
        self.ranges.pop_front();
        if next < range.end {
            self.ranges.push_front((partition, next..range.end));
            self.consumer = Some(consumer);
        } else if let Some(start) = self.start().filter(|start| start.partition == partition) {
            consumer.seek(topic, partition, start.offset)?;
            self.consumer = Some(consumer);
        }
        Ok(Some((letters, DeadLetterId { topic: None, partition, offset: next })))
    }
}
