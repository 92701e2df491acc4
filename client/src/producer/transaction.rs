//! Transactions: records and offsets that are committed together or not at all.

use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::task::JoinHandle;

use super::session::Session;
use super::{Delivery, Producer, ProducerBuilder};
use crate::consumer::Consumer;
use crate::error::{Error, Kind, Result};
use crate::record::{Record, RecordMeta, RecordRef};

/// Configures a [`TransactionalProducer`].
#[derive(Clone, Debug)]
#[must_use]
pub struct TransactionalProducerBuilder {
    producer: ProducerBuilder,
    id: String,
    timeout: Duration,
}

impl TransactionalProducerBuilder {
    pub(super) fn new(producer: ProducerBuilder, id: String) -> Self {
        Self { producer, id, timeout: Duration::from_secs(60) }
    }

    /// Sets how long a transaction may be open before the coordinator aborts it. The default is one minute.
    pub fn transaction_timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Takes over the transactional id: fences the last producer that had it, and aborts its open transaction.
    pub async fn build(mut self) -> Result<TransactionalProducer> {
        if self.id.is_empty() {
            return Err(Error::new(Kind::Config, "the transactional id is empty: use a name that outlives a restart"));
        }
        if !self.producer.batch_settings.idempotent {
            let message = format!("transactional id {} needs acks=all and enable.idempotence=true", self.id);
            return Err(Error::new(Kind::Config, message));
        }
        let shared = self.producer.prepare();
        let session = Arc::new(Session::start(&self.producer, Arc::clone(&shared), self.id, self.timeout).await?);
        let producer = self.producer.start(shared, Some(Arc::clone(&session)));
        Ok(TransactionalProducer {
            producer,
            session,
            timeout: self.timeout,
            runtime: Handle::current(),
            finishing: None,
        })
    }
}

/// Writes transactions, one at a time.
///
/// ```no_run
/// # use highwater_client::*;
/// # async fn example(client: Client) -> Result<()> {
/// let mut producer = client.producer().transactional("transfers-0").build().await?;
/// let transaction = producer.begin().await?;
/// transaction.enqueue(Record::new("debits").key("ann").value("10")).await?;
/// transaction.enqueue_ref(RecordRef::new("credits").key("bob").value("10")).await?;
/// transaction.commit().await?;
/// producer.close().await?;
/// # Ok(()) }
/// ```
#[derive(Debug)]
pub struct TransactionalProducer {
    producer: Producer,
    session: Arc<Session>,
    pub(super) timeout: Duration,
    runtime: Handle,
    /// The task that ends a dropped transaction.
    finishing: Option<JoinHandle<()>>,
}

impl TransactionalProducer {
    /// Begins a transaction, once the last one has ended.
    pub async fn begin(&mut self) -> Result<Transaction<'_>> {
        self.finish_last().await?;
        self.session.begin().await?;
        Ok(Transaction { owner: self })
    }

    /// Waits until the last transaction has ended, and stops the producer.
    pub async fn close(mut self) -> Result<()> {
        let finished = self.finish_last().await;
        // A record that failed has failed its transaction.
        drop(self.producer.close().await);
        finished
    }

    async fn finish_last(&mut self) -> Result<()> {
        if let Some(task) = &mut self.finishing {
            // Whatever the task has left undone follows below.
            let _cancelled = task.await;
            self.finishing = None;
        }
        self.session.finish().await.map(drop)
    }
}

/// An open transaction. If it is dropped, a background task aborts it.
///
/// If any of its records or offsets fails, so does the commit. So it is enough to check that result.
#[derive(Debug)]
#[must_use = "a transaction is aborted unless it is committed"]
pub struct Transaction<'a> {
    owner: &'a mut TransactionalProducer,
}

impl Transaction<'_> {
    /// Adds a record, and waits only for buffer space.
    pub async fn enqueue(&self, record: Record) -> Result<()> {
        self.enqueue_ref(record.borrowed()).await
    }

    /// Like [`Transaction::enqueue`], for a record that borrows its bytes.
    pub async fn enqueue_ref(&self, record: RecordRef<'_>) -> Result<()> {
        self.delivery(record).await.map(drop)
    }

    /// Adds a record, and waits until its partition has it. Use [`Transaction::enqueue`] unless you need the offset.
    pub async fn send(&self, record: Record) -> Result<RecordMeta> {
        self.delivery(record.borrowed()).await?.await
    }

    /// Waits until the partitions have all records that were added so far.
    pub async fn flush(&self) -> Result<()> {
        self.owner.producer.flush().await;
        self.failure().map_or(Ok(()), Err)
    }

    /// Adds the offsets after all records that a consumer has returned. It must be in a group, with manual commits.
    ///
    /// This fails if a rebalance has revoked the partition of one of these records. Whenever the transaction is not
    /// committed, call [`Consumer::rewind`].
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # use std::time::Duration;
    /// # async fn example(mut transactional: TransactionalProducer, mut consumer: Consumer) -> Result<()> {
    /// let orders = consumer.poll(500, Duration::from_secs(1)).await?;
    /// let transaction = transactional.begin().await?;
    /// transaction.enqueue(Record::new("counts").value(orders.len().to_string())).await?;
    /// transaction.add_offsets(&consumer).await?;
    /// transaction.commit().await?;
    /// # Ok(()) }
    /// ```
    pub async fn add_offsets(&self, consumer: &Consumer) -> Result<()> {
        let session = &self.owner.session;
        let added = async { session.add_offsets(consumer.group()?).await };
        added.await.inspect_err(|error| session.fail(error))
    }

    /// Sends the remaining records and commits.
    ///
    /// After an error nothing is committed, unless [`Error::possibly_written`] is true. Then the result is unknown: the
    /// producer continues to commit, and [`TransactionalProducer::begin`] waits for that.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # async fn example(transaction: Transaction<'_>) -> Result<()> {
    /// match transaction.commit().await {
    ///     Err(error) if error.kind() == Kind::Aborted => eprintln!("repeat the work: {error}"),
    ///     result => result?,
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn commit(self) -> Result<()> {
        self.owner.session.commit().await
    }

    /// Aborts, and waits until the coordinator has confirmed it.
    pub async fn abort(self) -> Result<()> {
        self.owner.session.finish().await.map(drop)
    }

    pub(super) fn failure(&self) -> Option<Error> {
        self.owner.session.failure()
    }

    async fn delivery(&self, record: RecordRef<'_>) -> Result<Delivery> {
        self.owner.producer.enqueue_ref(record).await.inspect_err(|error| self.owner.session.fail(error))
    }
}

impl Drop for Transaction<'_> {
    fn drop(&mut self) {
        // Consumers of committed records wait for an open transaction, so this cannot be left to the next `begin`.
        if self.owner.session.abandon() {
            let session = Arc::clone(&self.owner.session);
            self.owner.finishing = Some(self.owner.runtime.spawn(async move {
                if let Err(error) = session.finish().await {
                    tracing::warn!(%error, "failed to end a transaction");
                }
            }));
        }
    }
}
