//! Reads the committed records of some partitions in one cluster, one range after another.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::{Duration, Instant};

use highwater_client::consumer::Fetch;
use highwater_client::{Client, Consumer, ConsumerRecord, Error, ErrorCode, Isolation, StartFrom};
use highwater_common::wording;

use super::comparison::Side;

/// The most records of one poll.
const POLL_RECORDS: usize = 1000;
/// Size of the consumer's buffer.
const BUFFER_BYTES: usize = 4 << 20;
/// How often to check whether a range has ended without a record.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// How long a partition may give nothing.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The offsets of a partition.
#[derive(Clone, Copy, Default)]
pub(super) struct Log {
    pub(super) start: i64,
    pub(super) stable_end: i64,
    pub(super) end: i64,
}

pub(super) struct Reader<'a> {
    client: &'a Client,
    side: Side,
    topic: &'a str,
    /// The partitions that exist on this side.
    partitions: Range<i32>,
    /// One for all partitions, so that they share its connections. Only the current one is not paused.
    consumer: Option<Consumer>,
    partition: i32,
    /// What is not fetched yet.
    left: Range<i64>,
    fetched: VecDeque<ConsumerRecord>,
    /// Where the reader continued after retention had overtaken it, or 0.
    pub(super) log_start: i64,
}

impl<'a> Reader<'a> {
    pub(super) fn new(client: &'a Client, side: Side, topic: &'a str, partitions: Range<i32>) -> Self {
        let (partition, fetched) = (partitions.start, VecDeque::new());
        Self { client, side, topic, partitions, consumer: None, partition, left: 0..0, fetched, log_start: 0 }
    }

    /// Returns the offsets of some partitions. One that this side lacks is empty.
    pub(super) async fn logs(&self, partitions: Range<i32>) -> Result<Vec<Log>, String> {
        let existing = partitions.start..partitions.end.min(self.partitions.end);
        let list = async |isolation, start| {
            let wanted: Vec<_> = existing.clone().map(|partition| (self.topic.to_owned(), partition, start)).collect();
            self.client.admin().isolation(isolation).list_offsets(&wanted).await.map_err(|error| self.explain(&error))
        };
        let mut logs = vec![Log::default(); partitions.len()];
        if existing.is_empty() {
            return Ok(logs);
        }
        let starts = list(Isolation::ReadUncommitted, StartFrom::Earliest).await?;
        let stable_ends = list(Isolation::ReadCommitted, StartFrom::Latest).await?;
        let ends = list(Isolation::ReadUncommitted, StartFrom::Latest).await?;
        for (log, ((start, stable_end), end)) in logs.iter_mut().zip(starts.iter().zip(stable_ends).zip(ends)) {
            *log = Log { start: start.offset, stable_end: stable_end.offset, end: end.offset };
        }
        Ok(logs)
    }

    /// Continues with a range of a partition.
    pub(super) async fn open(&mut self, partition: i32, range: Range<i64>) -> Result<(), String> {
        self.seek(partition, range).await.map_err(|error| self.explain(&error))
    }

    async fn seek(&mut self, partition: i32, range: Range<i64>) -> Result<(), Error> {
        self.fetched.clear();
        (self.left, self.log_start) = (range, 0);
        if self.left.is_empty() {
            return Ok(());
        }
        let mut consumer = match self.consumer.take() {
            Some(consumer) => consumer,
            None => self.paused_consumer().await?,
        };
        consumer.pause(self.topic, self.partition)?;
        consumer.seek(self.topic, partition, self.left.start)?;
        consumer.resume(self.topic, partition)?;
        (self.consumer, self.partition) = (Some(consumer), partition);
        Ok(())
    }

    async fn paused_consumer(&self) -> Result<Consumer, Error> {
        let fetch = Fetch { max_wait: POLL_INTERVAL, max_buffered_bytes: BUFFER_BYTES, ..Fetch::default() };
        let builder = self.client.consumer().fetch(fetch).isolation(Isolation::ReadCommitted);
        let builder = builder.assign(self.topic, self.partitions.clone()).start_from(StartFrom::Earliest);
        let mut consumer = builder.build().await?;
        self.partitions.clone().try_for_each(|partition| consumer.pause(self.topic, partition))?;
        Ok(consumer)
    }

    /// Returns the next record of the range.
    pub(super) async fn next(&mut self) -> Result<Option<ConsumerRecord>, String> {
        while self.fetched.is_empty() && !self.left.is_empty() {
            self.fetch().await?;
        }
        Ok(self.fetched.pop_front())
    }

    /// Fetches until the position has moved.
    async fn fetch(&mut self) -> Result<(), String> {
        let (started, place, from) = (Instant::now(), self.side.place(), self.left.start);
        while started.elapsed() < TIMEOUT {
            let consumer = self.consumer.as_mut().expect("a range with offsets was opened");
            let polled = consumer.poll(POLL_RECORDS, POLL_INTERVAL).await;
            let position = consumer.positions().into_iter().find(|(_, partition, _)| *partition == self.partition);
            let position = position.map_or(from, |(.., position)| position);
            match polled {
                Ok(records) => self.fetched.extend(records.into_iter().filter(|record| record.offset < self.left.end)),
                Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) && position > from => {
                    self.log_start = position;
                }
                Err(error) => return Err(self.explain(&error)),
            }
            if position > from {
                self.left.start = position;
                return Ok(());
            }
        }
        Err(format!("{place}: nothing came from offset {from} on within {TIMEOUT:?}"))
    }

    fn explain(&self, error: &Error) -> String {
        format!("{}: {}", self.side.place(), wording::client_error(error))
    }
}
