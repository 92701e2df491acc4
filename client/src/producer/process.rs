//! The read-process-write loop: the results of each record are committed exactly once.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::error_code::ErrorCode;
use tokio::time::Instant;

use super::record_limit::RecordLimit;
use super::{Transaction, TransactionalProducer};
use crate::cluster::RETRY_BACKOFF;
use crate::consumer::{Consumer, Isolation};
use crate::error::{Error, Kind};
use crate::group::Group;
use crate::record::ConsumerRecord;
use crate::stall::Stall;

impl TransactionalProducer {
    /// Reads up to `limit` records at a time, lets `work` write their results, and commits those together with the
    /// consumer's offsets. Once `stop` is ready, it finishes the current transaction and returns.
    ///
    /// After a rebalance, a timeout or the loss of a broker, `work` gets the uncommitted records again. An error of
    /// `work`, or one that retries do not solve, aborts the transaction and ends the loop. Another call continues with
    /// the same records, and so it does after this future was dropped. After a timeout, `work` gets fewer records
    /// at a time, until transactions are quick again.
    ///
    /// The consumer needs a group, [`Isolation::ReadCommitted`] and [`Commit::Manual`](crate::Commit::Manual).
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # async fn example(client: Client) -> Result<()> {
    /// let mut producer = client.producer().transactional("billing-0").build().await?;
    /// let orders = client.consumer().group("billing").topic("orders").start_from(StartFrom::Earliest);
    /// let mut consumer = orders.isolation(Isolation::ReadCommitted).commit(Commit::Manual).build().await?;
    /// producer
    ///     .process(&mut consumer, 500, tokio::signal::ctrl_c(), async |orders, transaction| {
    ///         for order in orders {
    ///             transaction.enqueue(Record::new("invoices").value(order.value.unwrap_or_default())).await?;
    ///         }
    ///         Ok::<(), Error>(())
    ///     })
    ///     .await?;
    /// consumer.close().await?;
    /// # Ok(()) }
    /// ```
    pub async fn process<E: From<Error>>(
        &mut self,
        consumer: &mut Consumer,
        limit: usize,
        stop: impl Future,
        mut work: impl AsyncFnMut(Vec<ConsumerRecord>, &Transaction<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        check(consumer, limit)?;
        let mut limit = RecordLimit::new(limit, self.timeout);
        let mut stop = pin!(stop);
        let group = Arc::clone(consumer.group()?);
        loop {
            let next = tokio::select! {
                biased;
                _ = &mut stop => return Ok(()),
                next = self.begin_with_records(consumer, limit.current()) => next,
            };
            let result = match next {
                Err(error) => Err(error),
                Ok((transaction, records)) => {
                    let count = records.len();
                    let begun = Instant::now();
                    let worked = warn_if_slow(&group, work(records, &transaction)).await;
                    let committed = finish(transaction, consumer, worked).await?;
                    match &committed {
                        Ok(()) => limit.note_commit(count, begun.elapsed()),
                        Err(_) => limit.note_failure(count, begun.elapsed()),
                    }
                    committed
                }
            };
            match result {
                Ok(()) => {}
                Err(error) if is_transient(&error) => {
                    tracing::warn!(%error, "continuing at the last committed transaction");
                    tokio::time::sleep(RETRY_BACKOFF).await;
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Waits for the first records that no transaction has committed.
    async fn begin_with_records(
        &mut self,
        consumer: &mut Consumer,
        limit: usize,
    ) -> Result<(Transaction<'_>, Vec<ConsumerRecord>), Error> {
        // This comes first, because the result of the last commit decides where to rewind to. An empty transaction has no timeout.
        let transaction = self.begin().await?;
        consumer.rewind()?;
        loop {
            let records = consumer.poll(limit, Duration::MAX).await?;
            if !records.is_empty() {
                return Ok((transaction, records));
            }
        }
    }
}

/// Commits a transaction with the consumer's offsets if its work succeeded, and aborts it otherwise. The outer error is
/// the application's, and the inner error is the transaction's.
async fn finish<E>(
    transaction: Transaction<'_>,
    consumer: &Consumer,
    worked: Result<(), E>,
) -> Result<Result<(), Error>, E> {
    let Err(error) = worked else {
        // The commit reports a failure.
        let _failed = tokio::join!(transaction.flush(), transaction.add_offsets(consumer));
        return Ok(transaction.commit().await);
    };
    if let Some(failure) = transaction.failure().filter(|failure| failure.kind() == Kind::Aborted) {
        return Ok(Err(failure));
    }

    // The error of the work says more. A failed abort continues in the background.
    let _failed = transaction.abort().await;
    Err(error)
}

async fn warn_if_slow<T>(group: &Group, call: impl Future<Output = T>) -> T {
    let reason = || format!("the function of `process` in group {} has not returned", group.settings.group);
    Stall::default().during(&group.client, reason, call).await
}

fn check(consumer: &Consumer, limit: usize) -> Result<(), Error> {
    let group = consumer.group()?;
    group.check_manual_commits()?;
    if group.settings.isolation != Isolation::ReadCommitted {
        let name = &group.settings.group;
        let message = format!("the consumer of group {name} reads aborted records: use Isolation::ReadCommitted");
        return Err(Error::new(Kind::Config, message));
    }
    if limit == 0 {
        return Err(Error::new(Kind::Config, "the limit of records in a transaction is 0: use 1 or more"));
    }
    Ok(())
}

/// Returns whether producer and consumer recover from an error by themselves.
fn is_transient(error: &Error) -> bool {
    match error.code() {
        Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId) => false,
        Some(ErrorCode::OffsetOutOfRange | ErrorCode::UnreleasedInstanceId) => true,
        _ => error.is_retriable() || error.kind() == Kind::Lost,
    }
}
