//! The consumer's part in a group: assignment, commits, and leaving.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;

use tokio::sync::{mpsc, oneshot};

use super::Consumer;
use crate::cluster::Client;
use crate::error::{Error, Kind, Result};
use crate::fetched::partitions::{ConsumerEvent, Shared};
use crate::group::{Group, GroupSettings, Member, OffsetAndMetadata, TopicPartition, watch_member};
use crate::record::ConsumerRecord;

/// The tasks that keep a consumer in its group.
#[derive(Debug)]
pub(super) struct Membership {
    group: Arc<Group>,
    leave: oneshot::Sender<oneshot::Sender<Result<()>>>,
    tasks: Vec<tokio::task::AbortHandle>,
}

impl Drop for Membership {
    fn drop(&mut self) {
        self.tasks.iter().for_each(tokio::task::AbortHandle::abort);
    }
}

impl Membership {
    pub(super) fn start(
        client: Client,
        settings: GroupSettings,
        shared: Arc<Shared>,
        found: mpsc::UnboundedSender<ConsumerEvent>,
    ) -> Result<Self> {
        let group = Arc::new(Group::new(client, settings, shared, found));
        let (leave, leaving) = oneshot::channel();
        let member = tokio::spawn(Member::new(Arc::clone(&group))?.run(leaving));
        let committer = tokio::spawn(Arc::clone(&group).commit_by_interval());
        let topic_check = tokio::spawn(Arc::clone(&group).warn_of_missing_topics());
        let mut tasks = vec![member.abort_handle(), committer.abort_handle(), topic_check.abort_handle()];
        tasks.push(tokio::spawn(watch_member(Arc::clone(&group), member)).abort_handle());
        Ok(Self { group, leave, tasks })
    }
}

impl Consumer {
    /// Returns the partitions that the group has assigned, or, without a group, those that the consumer reads.
    pub fn assignment(&self) -> Vec<TopicPartition> {
        self.shared.owned()
    }

    /// Returns the offset that is read next in a partition; `None` if the partition is not assigned or its start is not
    /// known yet.
    pub fn position(&self, topic: &str, partition: i32) -> Option<i64> {
        let partitions = self.shared.partitions.lock();
        let state = partitions.iter().find(|state| state.is_owned && state.is(topic, partition))?;
        (state.delivered >= 0).then_some(state.delivered)
    }

    /// Commits the positions after all records that this consumer has returned, and waits for the result.
    ///
    /// Fails with [`Kind::Lost`] if a partition was revoked or lost with uncommitted records, even if it is assigned
    /// again. The group delivers those records again. The consumer stays usable: continue to read and to commit.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # use std::time::Duration;
    /// # async fn example(mut consumer: Consumer) -> Result<()> {
    /// let records = consumer.poll(500, Duration::from_secs(1)).await?;
    /// records.iter().for_each(|record| println!("{:?}", record.value));
    /// consumer.commit().await?;
    /// # Ok(()) }
    /// ```
    pub async fn commit(&self) -> Result<()> {
        self.group()?.commit_delivered().await
    }

    /// Commits these offsets and waits for the result. [`OffsetAndMetadata::after`] returns the offset to commit for a
    /// record.
    pub async fn commit_offsets(&self, offsets: BTreeMap<TopicPartition, OffsetAndMetadata>) -> Result<()> {
        self.group()?.commit(offsets, false).await
    }

    /// Commits a record and all records before it in its partition, and waits for the result.
    pub async fn commit_record(&self, record: &ConsumerRecord) -> Result<()> {
        let partition = TopicPartition::new(&*record.topic, record.partition);
        self.commit_offsets(BTreeMap::from([(partition, OffsetAndMetadata::after(record))])).await
    }

    /// Starts to commit these offsets, after all earlier commits. The returned future has the result; you need not wait
    /// for it.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # async fn example(consumer: Consumer, record: ConsumerRecord) -> Result<()> {
    /// let partition = TopicPartition::new(&*record.topic, record.partition);
    /// let commit = consumer.commit_async([(partition, OffsetAndMetadata::after(&record))].into())?;
    /// tokio::spawn(async move { println!("{:?}", commit.await) });
    /// # Ok(()) }
    /// ```
    pub fn commit_async(
        &self,
        offsets: BTreeMap<TopicPartition, OffsetAndMetadata>,
    ) -> Result<impl Future<Output = Result<()>> + Send + use<>> {
        let task = self.group()?.start_commit(offsets);
        Ok(async move {
            match task.await {
                Ok(committed) => committed,
                Err(_) => Err(Error::new(Kind::Closed, "the runtime stopped before the commit finished")),
            }
        })
    }

    /// Returns the offsets that the group has committed for these partitions. Partitions without one are left out.
    pub async fn committed(
        &self,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, OffsetAndMetadata>> {
        self.group()?.committed(partitions).await
    }

    /// Marks all returned records as processed, commits them unless commits are manual, and leaves the group.
    ///
    /// A static member stays in the group, because it is expected to restart. An error means that the commit failed;
    /// the consumer has left the group nevertheless. It is [`Kind::Lost`] if a partition with uncommitted records was
    /// revoked or lost after the last request for a record.
    pub async fn close(mut self) -> Result<()> {
        self.shared.mark_processed(&mut self.unprocessed);
        self.leave_and_check(true).await
    }

    /// Like [`Consumer::close`], but without marking as processed what the last call returned, be it a record, a batch
    /// or the records of a `poll`: the group delivers them again.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # async fn example(consumer: Consumer, record: ConsumerRecord) -> Result<()> {
    /// match std::fs::write("last-order", record.value.unwrap_or_default()) {
    ///     Ok(()) => consumer.close().await?,
    ///     Err(_) => consumer.leave().await?,
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn leave(self) -> Result<()> {
        self.leave_and_check(false).await
    }

    /// Leaves the group. `is_finished` says whether the application has processed the last returned records.
    async fn leave_and_check(mut self, is_finished: bool) -> Result<()> {
        let Some(mut group) = self.group.take() else { return Ok(()) };
        let (tell, left) = oneshot::channel();
        let (leave, _) = oneshot::channel();
        // The task has already ended if the group rejected the consumer.
        if std::mem::replace(&mut group.leave, leave).send(tell).is_ok() {
            let Ok(outcome) = left.await else {
                return Err(Error::new(Kind::Closed, "the consumer's group task stopped before it left the group"));
            };
            outcome?;
        }
        group.group.check_last_commit(is_finished)
    }

    /// Goes back to the first records that were returned but not committed. Call it after a transaction was aborted.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # async fn example(transaction: Transaction<'_>, mut consumer: Consumer) -> Result<()> {
    /// transaction.abort().await?;
    /// consumer.rewind()?;
    /// # Ok(()) }
    /// ```
    pub fn rewind(&mut self) -> Result<()> {
        self.group().map(|group| group.rewind())
    }

    pub(crate) fn group(&self) -> Result<&Arc<Group>> {
        match &self.group {
            Some(grouped) => Ok(&grouped.group),
            None => Err(Error::new(Kind::Config, "this consumer has no group: set one with group()")),
        }
    }
}
