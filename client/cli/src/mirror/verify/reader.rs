//! Reads the committed records of some partitions in one cluster, one range after another.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::{Duration, Instant};

use highwater_client::admin::OffsetQuery;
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
/// How long reading a partition may make no progress before it fails.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A topic and the number of a partition.
pub(super) type PartitionName<'a> = (&'a str, i32);

/// The offsets of a partition.
#[derive(Clone, Copy, Default)]
pub(super) struct Log {
    pub(super) start: i64,
    pub(super) stable_end: i64,
    pub(super) end: i64,
}

pub(super) struct RangeReader<'a> {
    client: &'a Client,
    side: Side,
    /// The partitions that exist on this side, with their offsets when the reader was created.
    logs: BTreeMap<PartitionName<'a>, Result<Log, String>>,
    /// A single consumer for all partitions, so that they share its connections. All partitions but the current one are
    /// paused.
    consumer: Option<Consumer>,
    current: Option<PartitionName<'a>>,
    /// The offsets of the current range that are not fetched yet.
    left: Range<i64>,
    fetched: VecDeque<ConsumerRecord>,
    /// Where the reader continued after retention had overtaken it, or 0.
    pub(super) log_start: i64,
}

impl<'a> RangeReader<'a> {
    pub(super) async fn new(client: &'a Client, side: Side, places: Vec<PartitionName<'a>>) -> Self {
        let mut reader = Self {
            client,
            side,
            logs: BTreeMap::new(),
            consumer: None,
            current: None,
            left: 0..0,
            fetched: VecDeque::new(),
            log_start: 0,
        };
        let logs = reader.list(&places).await.unwrap_or_else(|reason| vec![Err(reason); places.len()]);
        reader.logs = places.into_iter().zip(logs).collect();
        reader
    }

    /// Returns the offsets that a partition had when the reader was created. One that this side lacks is empty.
    pub(super) fn first_log(&self, place: PartitionName<'a>) -> Result<Log, String> {
        self.logs.get(&place).cloned().unwrap_or(Ok(Log::default()))
    }

    /// Fetches the current offsets of a partition.
    pub(super) async fn present_log(&self, place: PartitionName<'a>) -> Result<Log, String> {
        if !self.logs.contains_key(&place) {
            return Ok(Log::default());
        }
        self.list(&[place]).await?.remove(0)
    }

    async fn list(&self, places: &[PartitionName<'_>]) -> Result<Vec<Result<Log, String>>, String> {
        let starts = self.offsets(places, Isolation::ReadUncommitted, StartFrom::Earliest).await?;
        let stable_ends = self.offsets(places, Isolation::ReadCommitted, StartFrom::Latest).await?;
        let ends = self.offsets(places, Isolation::ReadUncommitted, StartFrom::Latest).await?;

        let mut logs = Vec::new();
        for ((start, stable_end), end) in starts.into_iter().zip(stable_ends).zip(ends) {
            let log = start.and_then(|start| Ok(Log { start, stable_end: stable_end?, end: end? }));
            logs.push(log.map_err(|error| self.explain(&error)));
        }
        Ok(logs)
    }

    async fn offsets(
        &self,
        places: &[PartitionName<'_>],
        isolation: Isolation,
        start: StartFrom,
    ) -> Result<Vec<Result<i64, Error>>, String> {
        let queries: Vec<_> =
            places.iter().map(|&(topic, partition)| OffsetQuery::new(topic, partition, start)).collect();
        let listed = self.client.admin().isolation(isolation).list_offsets_each(&queries).await;
        let listed = listed.map_err(|error| self.explain(&error))?;
        Ok(listed.into_iter().map(|result| result.map(|listed| listed.offset)).collect())
    }

    /// Starts reading an offset range of a partition.
    pub(super) async fn open(&mut self, place: PartitionName<'a>, range: Range<i64>) -> Result<(), String> {
        self.seek(place, range).await.map_err(|error| self.explain(&error))
    }

    async fn seek(&mut self, (topic, partition): PartitionName<'a>, range: Range<i64>) -> Result<(), Error> {
        self.fetched.clear();
        self.left = range;
        self.log_start = 0;
        if self.left.is_empty() {
            return Ok(());
        }
        let mut consumer = match self.consumer.take() {
            Some(consumer) => consumer,
            None => self.paused_consumer().await?,
        };
        if let Some((topic, partition)) = self.current.take() {
            consumer.pause(topic, partition)?;
        }
        consumer.seek(topic, partition, self.left.start)?;
        consumer.resume(topic, partition)?;
        self.consumer = Some(consumer);
        self.current = Some((topic, partition));
        Ok(())
    }

    /// Stops reading a partition that has failed, and drops the consumer, which may have ended or may hold further
    /// errors that would hit the next partition.
    pub(super) fn abandon(&mut self, place: PartitionName<'a>) {
        self.logs.remove(&place);
        self.consumer = None;
        self.current = None;
    }

    async fn paused_consumer(&self) -> Result<Consumer, Error> {
        let readable: Vec<PartitionName<'_>> =
            self.logs.iter().filter(|(_, log)| log.is_ok()).map(|(place, _)| *place).collect();
        let fetch = Fetch { max_wait: POLL_INTERVAL, max_buffered_bytes: BUFFER_BYTES, ..Fetch::default() };
        let mut builder = self.client.consumer().fetch(fetch).isolation(Isolation::ReadCommitted);
        for &(topic, partition) in &readable {
            builder = builder.assign(topic, [partition]);
        }

        let mut consumer = builder.start_from(StartFrom::Earliest).build().await?;
        for (topic, partition) in readable {
            consumer.pause(topic, partition)?;
        }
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
        let started = Instant::now();
        let place = self.side.place();
        let from = self.left.start;
        while started.elapsed() < TIMEOUT {
            let consumer = self.consumer.as_mut().expect("a range with offsets was opened");
            let polled = consumer.poll(POLL_RECORDS, POLL_INTERVAL).await;
            let position = consumer
                .positions()
                .into_iter()
                .find(|next| self.current == Some((next.topic.as_str(), next.partition)));
            let position = position.map_or(from, |next| next.offset);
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
