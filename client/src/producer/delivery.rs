//! The results of records. All records of a batch share one result, so that a record needs no channel of its own.

use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;

use super::accumulator::NamedPartition;
use crate::error::{Error, Kind, Result};
use crate::record::RecordMeta;

/// A future with the result of sending a record.
///
/// ```no_run
/// # async fn example(producer: highwater_client::Producer) -> highwater_client::Result<()> {
/// # use highwater_client::Record;
/// let first = producer.enqueue(Record::new("orders").value("paid")).await?;
/// let second = producer.enqueue(Record::new("orders").value("shipped")).await?;
/// println!("offsets {} and {}", first.await?.offset, second.await?.offset);
/// # Ok(()) }
/// ```
#[derive(Debug)]
#[must_use = "dropping a delivery hides its failure"]
pub struct Delivery {
    receipt: Arc<BatchReceipt>,
    /// The number of records before this one in its batch.
    index: u32,
    /// The slot of this future in the receipt's wakers, once it was polled.
    waker: Option<u32>,
    timestamp: i64,
}

/// The sending side of a batch's result, which all its records share. If it is dropped without a result, they fail.
#[derive(Debug, Default)]
pub(super) struct Promise(Arc<BatchReceipt>);

/// How a batch has ended.
#[derive(Debug)]
pub(super) enum BatchResult {
    Written {
        partition: NamedPartition,
        base_offset: i64,
        log_append_time: i64,
    },
    Failed(Error),
    /// The batch was split into two. The first has `at` records.
    Split {
        at: u32,
        halves: [Arc<BatchReceipt>; 2],
    },
}

#[derive(Debug, Default)]
pub(super) struct BatchReceipt {
    result: OnceLock<BatchResult>,
    /// The wakers of the records' futures, at most one for each record.
    wakers: Mutex<Vec<Waker>>,
}

impl Promise {
    pub(super) fn delivery(&self, index: u32, timestamp: i64) -> Delivery {
        Delivery { receipt: Arc::clone(&self.0), index, waker: None, timestamp }
    }

    /// Sets the batch's result, unless it already has one.
    pub(super) fn keep(&self, result: impl FnOnce() -> BatchResult) {
        self.0.result.get_or_init(result);
        let wakers = std::mem::take(&mut *self.0.wakers.lock());
        wakers.into_iter().for_each(Waker::wake);
    }

    /// Splits the pending result when a batch is split: the first `at` records go to one batch, the others to another.
    pub(super) fn split(&self, at: u32, halves: [&Self; 2]) {
        self.keep(|| BatchResult::Split { at, halves: halves.map(|half| Arc::clone(&half.0)) });
    }
}

impl Drop for Promise {
    fn drop(&mut self) {
        self.keep(|| BatchResult::Failed(Error::new(Kind::Closed, "the producer ended before the record was sent")));
    }
}

impl Future for Delivery {
    type Output = Result<RecordMeta>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let this = &mut *self;
        loop {
            match this.receipt.result.get() {
                Some(BatchResult::Written { partition, base_offset, log_append_time }) => {
                    return Poll::Ready(Ok(RecordMeta {
                        topic: partition.0.clone(),
                        partition: partition.1,
                        offset: if *base_offset < 0 { -1 } else { base_offset.saturating_add(this.index.into()) },
                        timestamp: if *log_append_time < 0 { this.timestamp } else { *log_append_time },
                    }));
                }
                Some(BatchResult::Failed(error)) => return Poll::Ready(Err(error.clone())),
                Some(BatchResult::Split { at, halves: [first, second] }) => {
                    let (half, index) = if this.index < *at { (first, this.index) } else { (second, this.index - *at) };
                    this.receipt = Arc::clone(half);
                    this.index = index;
                    this.waker = None;
                }
                None => {
                    let mut wakers = this.receipt.wakers.lock();
                    // The wakers are taken after the result is set, so this one would be too late.
                    if this.receipt.result.get().is_some() {
                        continue;
                    }
                    match this.waker {
                        Some(slot) => wakers[slot as usize].clone_from(context.waker()),
                        None => {
                            this.waker = Some(wakers.len() as u32);
                            wakers.push(context.waker().clone());
                        }
                    }
                    return Poll::Pending;
                }
            }
        }
    }
}
