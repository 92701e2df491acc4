//! Waits for the records of a producer, and ends it.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::{Handle, Producer};
use crate::error::{Error, Kind, Result, count};
use crate::property;

/// How long `close` waits before it logs the reason.
const CLOSE_WARNING_DELAY: Duration = Duration::from_secs(2);
/// How long `close_within` waits after its limit, so that the hooks see the failed batches.
const HOOKS_TIMEOUT: Duration = Duration::from_millis(200);

/// The records that a producer still tries to write.
#[derive(Clone, Debug)]
pub struct Unacknowledged {
    /// The number of records without an acknowledgement.
    pub records: usize,
    /// Why the first of them is not written, if an attempt has failed already.
    pub cause: Option<Error>,
}

impl Producer {
    /// Waits for all records enqueued so far. Fails if any record has failed since the last such call, with their number and
    /// a reason.
    ///
    /// That includes records whose [`Delivery`](super::Delivery) has shown the error. Clones share this count, so a task that
    /// needs the results of its own records awaits their deliveries.
    pub async fn flush_checked(&self) -> Result<()> {
        let accumulator = &self.handle.shared.accumulator;
        let reported = accumulator.lock().losses().reported();
        self.flush().await;
        accumulator.lock().losses().report_since(reported)
    }

    /// Sends the remaining records, and stops the producer and its clones. Those that are left at the time limit fail.
    ///
    /// Fails if any record has failed since the last [`Producer::flush_checked`].
    pub async fn close_checked(self, limit: Duration) -> Result<()> {
        let accumulator = &self.handle.shared.accumulator;
        let reported = accumulator.lock().losses().reported();
        let closed = self.clone().close_within(limit).await;
        accumulator.lock().losses().report_since(reported).and(closed)
    }

    /// Waits until all records enqueued so far are acknowledged or have failed. [`Producer::flush_checked`] also says which.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # async fn example(producer: Producer) -> Result<()> {
    /// let delivery = producer.enqueue(Record::new("orders").value("paid")).await?;
    /// producer.flush().await;
    /// delivery.await?;
    /// # Ok(()) }
    /// ```
    pub async fn flush(&self) {
        self.handle.shared.flush().await;
    }

    /// Returns the number of records without an acknowledgement, and why the first of them fails to be written, if it
    /// has failed already. The producer continues to retry.
    pub fn unacknowledged(&self) -> Unacknowledged {
        let (records, cause) = self.handle.shared.accumulator.lock().unacknowledged();
        Unacknowledged { records, cause }
    }

    /// Sends the remaining records and stops the producer. Fails if any record has failed since the last
    /// [`Producer::flush_checked`], with their number and a reason.
    ///
    /// While no broker is reachable, this takes up to [`delivery_timeout`](super::ProducerBuilder::delivery_timeout), and a warning gives the
    /// reason. To wait no longer than a given time, use [`Producer::close_checked`].
    pub async fn close(self) -> Result<()> {
        let accumulator = &self.handle.shared.accumulator;
        let reported = accumulator.lock().losses().reported();
        if tokio::time::timeout(CLOSE_WARNING_DELAY, self.wait_until_ended()).await.is_err() {
            let Unacknowledged { records, cause } = self.unacknowledged();
            let cause = cause.map_or_else(|| "no response yet".to_owned(), |cause| cause.to_string());
            tracing::warn!(
                "closing the producer takes longer, because {} are not acknowledged: {cause}",
                count(records, "record")
            );
            self.wait_until_ended().await;
        }
        accumulator.lock().losses().report_since(reported)
    }

    /// Like [`Producer::close`], but with a time limit. Records that are not acknowledged by then fail.
    ///
    /// The error has the number of all records that failed during this call, and a reason. It is
    /// [`possibly_written`](Error::possibly_written) if one of them is. After the limit, the call waits up to 200 ms more
    /// for the hooks. A hook that blocks a thread of the runtime can delay it further.
    pub async fn close_within(self, time: Duration) -> Result<()> {
        self.handle.shared.accumulator.lock().failures();
        let _elapsed = tokio::time::timeout(time.min(property::MAX_DURATION), self.wait_until_ended()).await;
        let timed_out = self.abandon(time);
        if timed_out.is_some() {
            // The sender calls the hooks before it ends.
            let _elapsed = tokio::time::timeout(HOOKS_TIMEOUT, self.wait_until_ended()).await;
        }
        let failures = self.handle.shared.accumulator.lock().failures().clone();
        let Some(first) = &failures.first else { return Ok(()) };
        let error = timed_out.unwrap_or_else(|| {
            let records = count(failures.records, "record");
            let message = format!("the producer was closed without an acknowledgement for {records}");
            Error::with_cause(first.kind(), &message, Some(first))
        });
        Err(error.with_possibly_written(failures.possibly_written))
    }

    /// Fails the records that are unacknowledged after closing for `time`. Returns their error, if there are any.
    fn abandon(&self, time: Duration) -> Option<Error> {
        let mut accumulator = self.handle.shared.accumulator.lock();
        let (records, cause) = accumulator.unacknowledged();
        if records == 0 {
            return None;
        }
        let failures = accumulator.failures();
        let records = count(records + failures.records, "record");
        let message = format!("the producer was closed after {time:?} without an acknowledgement for {records}");
        let error = Error::with_cause(Kind::TimedOut, &message, cause.as_ref().or(failures.first.as_ref()));
        accumulator.abandon(&error);
        Some(error)
    }

    /// Stops accepting records and waits until the sender has stopped.
    async fn wait_until_ended(&self) {
        self.handle.shared.buffer_space.close();
        self.handle.shared.closing.store(true, Ordering::Release);
        let mut ended = self.handle.shared.ended.subscribe();
        self.handle.shared.wake.notify_one();
        // The sender signals this before it stops.
        let _ended = ended.wait_for(|ended| *ended).await;
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.shared.closing.store(true, Ordering::Release);
        self.shared.wake.notify_one();

        let (records, _) = self.shared.accumulator.lock().unacknowledged();
        // Inside a node, this only means that a caller has left without its answer.
        if records > 0 && !self.client.is_embedded() {
            tracing::warn!(
                records,
                "a producer was dropped with unsent records, which are lost if the program ends now; call close_checked"
            );
        }
    }
}
