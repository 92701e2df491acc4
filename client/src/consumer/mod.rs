//! The consumer: reads configured partitions, or those that its group assigns, as a stream of records.

pub(crate) mod aborted;
pub(crate) mod ahead;
mod builder;
pub(crate) mod exact;
mod fetcher;
mod membership;
mod position;
#[cfg(test)]
mod tests;
mod whole_topics;
mod worker;

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_core::Stream;
use tokio::sync::mpsc;
use tokio::time::Instant;

pub use builder::ConsumerBuilder;
use membership::Membership;
pub use position::PartitionPosition;

use crate::error::{Error, Kind, Result};
pub use crate::fetched::batch::{BatchRecords, ConsumerBatch, ConsumerRecordRef};
use crate::fetched::partitions::{ConsumerEvent, FetchedRecords, Shared};
use crate::property::MAX_DURATION;
pub use crate::read_options::{Isolation, StartFrom};
use crate::record::ConsumerRecord;

/// How long a group member returns buffered records before it lets other tasks run. Its heartbeats and commits may need
/// the same thread. Tokio's budget does not help, because it counts calls, however long the work between them takes.
const YIELD_INTERVAL: Duration = Duration::from_millis(10);

/// Limits of fetch requests and of the consumer's buffer.
///
/// ```no_run
/// # use highwater_client::*;
/// # use std::time::Duration;
/// # async fn example(client: Client) -> Result<()> {
/// let fetch = consumer::Fetch { min_bytes: 64 << 10, max_wait: Duration::from_millis(100), ..Default::default() };
/// let consumer = client.consumer().topic("orders").fetch(fetch).build().await?;
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fetch {
    /// The broker waits for this many bytes before it responds (`fetch.min.bytes`).
    pub min_bytes: i32,
    /// The longest time that the broker waits for `min_bytes` (`fetch.max.wait.ms`).
    pub max_wait: Duration,
    /// Largest response, in bytes (`fetch.max.bytes`).
    pub max_bytes: i32,
    /// Largest part of a response for one partition, in bytes (`max.partition.fetch.bytes`).
    pub max_partition_bytes: i32,
    /// Size of the buffer in bytes (`queued.max.bytes`). It counts decompressed records, and one batch may exceed it.
    /// Responses that do not fit yet wait beside it, still compressed.
    pub max_buffered_bytes: usize,
    /// Largest decompressed size of a batch, in bytes.
    pub max_decompressed_bytes: usize,
}

impl Default for Fetch {
    fn default() -> Self {
        Self {
            min_bytes: 1,
            max_wait: Duration::from_millis(500),
            max_bytes: 50 << 20,
            max_partition_bytes: 1 << 20,
            max_buffered_bytes: 64 << 20,
            max_decompressed_bytes: 256 << 20,
        }
    }
}

/// Reads records.
///
/// The stream ends only if the group rejects the consumer. After an error, the consumer retries the partition or
/// continues where the error says. Without a group, just drop the consumer. In a group, call [`Consumer::close`], which
/// commits and leaves; the group removes a dropped consumer only after the session timeout.
///
/// ```no_run
/// # use highwater_client::*;
/// # async fn example(client: Client) -> Result<()> {
/// use futures_util::StreamExt;
///
/// let mut consumer = client.consumer().group("billing").topic("orders").build().await?;
/// while let Some(record) = consumer.next().await {
///     println!("{:?}", record?.value);
/// }
/// # Ok(()) }
/// ```
#[derive(Debug)]
pub struct Consumer {
    shared: Arc<Shared>,
    // Limited in bytes: the fetcher sends no requests while the buffer is full.
    events: mpsc::UnboundedReceiver<ConsumerEvent>,
    current: Option<FetchedRecords>,
    /// An error that the next call returns. It was held back so that the records received before it could be returned
    /// first.
    pending_error: Option<Error>,
    is_ended: bool,
    /// The slot numbers of the partitions whose records were returned since the application last asked for a record.
    unprocessed: Vec<usize>,
    /// Since when a group member has returned records without letting other tasks run.
    busy_since: Option<Instant>,
    group: Option<Membership>,
    task: tokio::task::AbortHandle,
}

impl Drop for Consumer {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Consumer {
    fn new(
        shared: Arc<Shared>,
        found: mpsc::UnboundedReceiver<ConsumerEvent>,
        group: Option<Membership>,
        task: tokio::task::AbortHandle,
    ) -> Self {
        Self {
            shared,
            events: found,
            current: None,
            pending_error: None,
            is_ended: false,
            unprocessed: Vec::new(),
            busy_since: None,
            group,
            task,
        }
    }

    /// Waits up to `wait` for a record, and returns it at once with those that are already fetched, up to `limit` in
    /// all. Fails with [`Kind::Closed`] once the consumer has ended.
    pub async fn poll(&mut self, limit: usize, wait: Duration) -> Result<Vec<ConsumerRecord>> {
        self.shared.mark_processed(&mut self.unprocessed);
        self.take_records(limit, wait).await
    }

    async fn take_records(&mut self, limit: usize, wait: Duration) -> Result<Vec<ConsumerRecord>> {
        let now = Instant::now();
        let deadline = now + wait.min(MAX_DURATION);
        let mut records = Vec::new();
        // Not under the time limit, which could end meanwhile although there are records.
        if self.take_yield_due(now) {
            self.shared.note_poll(now, false);
            tokio::task::yield_now().await;
        }

        while records.len() < limit {
            let next = if records.is_empty() {
                let first = poll_fn(|context| self.poll_with(context, false, Shared::next_record));
                tokio::time::timeout_at(deadline, first).await
            } else {
                // Return what is available instead of waiting for more.
                let available = poll_fn(|context| match self.poll_events(context, Shared::next_record) {
                    Poll::Pending => Poll::Ready(None),
                    ready => ready,
                });
                Ok(available.await)
            };
            match next {
                Ok(Some(Ok(record))) => records.push(record),
                Ok(Some(Err(error))) if records.is_empty() => {
                    self.shared.note_poll(Instant::now(), false);
                    return Err(error);
                }
                Ok(Some(Err(error))) => {
                    self.pending_error = Some(error);
                    break;
                }
                Ok(None) if records.is_empty() => {
                    return Err(Error::new(
                        Kind::Closed,
                        "the consumer has ended, for the reason in its last error: build a new one",
                    ));
                }
                _ => break,
            }
        }
        self.shared.note_poll(Instant::now(), false);
        Ok(records)
    }

    /// Returns the next records of one partition: those that a producer wrote as one batch. This is the fastest way to
    /// read, because the records borrow their bytes.
    ///
    /// Errors and the end are those of the stream. Asking for more means that you have processed the whole batch. No
    /// record is lost if you drop the future.
    ///
    /// ```no_run
    /// # async fn example(mut consumer: highwater_client::Consumer) -> highwater_client::Result<()> {
    /// while let Some(batch) = consumer.next_batch().await {
    ///     match batch {
    ///         Ok(batch) => batch.iter().for_each(|record| println!("offset {}: {:?}", record.offset, record.value)),
    ///         Err(error) => eprintln!("{error}"),
    ///     }
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn next_batch(&mut self) -> Option<Result<ConsumerBatch>> {
        self.shared.mark_processed(&mut self.unprocessed);
        poll_fn(|context| self.poll_with(context, true, Shared::next_batch)).await
    }

    /// Returns whether the consumer has ended because the group rejected it.
    pub fn is_ended(&self) -> bool {
        self.is_ended
    }

    /// Returns topic, partition and next offset of each partition.
    pub fn positions(&self) -> Vec<PartitionPosition> {
        let partitions = self.shared.partitions.lock();
        let known = partitions.iter().filter(|state| state.is_owned && state.delivered >= 0);
        known.map(|state| PartitionPosition::new(state.topic.to_string(), state.partition, state.delivered)).collect()
    }

    /// Returns topic, partition and lag of each partition: the records up to the end that the last fetch reported.
    /// Partitions whose lag is not known yet are left out.
    pub fn lag(&self) -> Vec<(String, i32, i64)> {
        let mut lags = Vec::new();
        for state in self.shared.partitions.lock().iter() {
            if state.is_owned
                && state.delivered >= 0
                && let Some(end) = state.end
            {
                let lag = end.saturating_sub(state.delivered).max(0);
                lags.push((state.topic.to_string(), state.partition, lag));
            }
        }
        lags
    }

    /// Continues at another offset. A negative offset is an error.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # async fn example(mut consumer: Consumer, record: ConsumerRecord) -> Result<()> {
    /// // Read this record again.
    /// consumer.seek(&record.topic, record.partition, record.offset)?;
    /// # Ok(()) }
    /// ```
    pub fn seek(&mut self, topic: &str, partition: i32, offset: i64) -> Result<()> {
        self.shared.seek(topic, partition, offset)
    }

    /// Pauses a partition. Records that were fetched but not returned are fetched again after [`Consumer::resume`].
    ///
    /// As in the Java client, the pause ends when the partition is revoked. An eager rebalance revokes all partitions,
    /// including those that this consumer gets again.
    pub fn pause(&mut self, topic: &str, partition: i32) -> Result<()> {
        self.shared.update(topic, partition, |state| {
            state.is_paused = true;
            state.set_position(state.delivered);
        })
    }

    /// Resumes a paused partition.
    pub fn resume(&mut self, topic: &str, partition: i32) -> Result<()> {
        self.shared.update(topic, partition, |state| state.is_paused = false)
    }

    /// Polls for fetched records, and returns the item that `take` extracts from them. In a group, this counts as a
    /// poll for `max.poll.interval.ms`.
    fn poll_with<T>(
        &mut self,
        context: &mut Context<'_>,
        may_yield: bool,
        take: impl Fn(&Shared, &mut FetchedRecords) -> Option<T>,
    ) -> Poll<Option<Result<T>>> {
        if self.group.is_none() {
            return self.poll_events(context, take);
        }
        let now = Instant::now();
        // Unlike waking this task directly, `yield_now` lets the runtime look at its timers and sockets first.
        if may_yield && self.take_yield_due(now) && pin!(tokio::task::yield_now()).poll(context).is_pending() {
            self.shared.note_poll(now, false);
            return Poll::Pending;
        }
        let found = self.poll_events(context, take);
        self.busy_since = found.is_ready().then(|| self.busy_since.unwrap_or(now));
        self.shared.note_poll(now, found.is_pending());
        found
    }

    /// Returns whether the caller must let other tasks run now.
    fn take_yield_due(&mut self, now: Instant) -> bool {
        self.busy_since.take_if(|since| now >= *since + YIELD_INTERVAL).is_some()
    }

    fn poll_events<T>(
        &mut self,
        context: &mut Context<'_>,
        take: impl Fn(&Shared, &mut FetchedRecords) -> Option<T>,
    ) -> Poll<Option<Result<T>>> {
        if let Some(error) = self.pending_error.take() {
            return Poll::Ready(Some(Err(error)));
        }
        if self.is_ended {
            return Poll::Ready(None);
        }
        loop {
            if let Some(waiting) = &mut self.current {
                if self.unprocessed.last() != Some(&waiting.slot) {
                    self.unprocessed.push(waiting.slot);
                }
                if let Some(taken) = take(&self.shared, waiting) {
                    return Poll::Ready(Some(Ok(taken)));
                }
                self.shared.free_buffer(waiting);
                self.current = None;
            }
            match self.events.poll_recv(context) {
                Poll::Pending => return Poll::Pending,
                Poll::Ready(None) => return Poll::Ready(None),
                Poll::Ready(Some(ConsumerEvent::Failed(error))) => return Poll::Ready(Some(Err(error))),
                Poll::Ready(Some(ConsumerEvent::Ended(error))) => {
                    self.is_ended = true;
                    return Poll::Ready(Some(Err(error)));
                }
                Poll::Ready(Some(ConsumerEvent::Records(records))) => self.current = Some(records),
            }
        }
    }
}

impl Stream for Consumer {
    type Item = Result<ConsumerRecord>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = &mut *self;
        this.shared.mark_processed(&mut this.unprocessed);
        this.poll_with(context, true, Shared::next_record)
    }
}
