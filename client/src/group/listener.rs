//! The listener for changes of a consumer's assignment.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use super::{Group, OffsetAndMetadata, TopicPartition};
use crate::error::Result;

/// The future that a listener's method returns. The rebalance waits for it.
pub type ListenerFuture<'a> = Pin<Box<dyn Future<Output = ()> + Send + 'a>>;

/// The old name of [`ListenerFuture`].
#[deprecated(note = "use `ListenerFuture`")]
pub type Heard<'a> = ListenerFuture<'a>;

/// Is called when the partitions of a consumer change. It runs on the group's background task, which continues to send
/// heartbeats.
///
/// ```
/// use highwater_client::TopicPartition;
/// use highwater_client::group::{ListenerFuture, Rebalance, RebalanceListener};
///
/// struct FlushOnRevoke;
///
/// impl RebalanceListener for FlushOnRevoke {
///     fn revoked<'a>(&'a self, _: &'a Rebalance, partitions: &'a [TopicPartition]) -> ListenerFuture<'a> {
///         Box::pin(async move { println!("write out the results of {} partitions", partitions.len()) })
///     }
/// }
/// ```
pub trait RebalanceListener: Send + Sync + 'static {
    /// Partitions were assigned. No record of them was returned yet; [`Rebalance::seek`] changes where they start.
    fn assigned<'a>(&'a self, rebalance: &'a Rebalance, partitions: &'a [TopicPartition]) -> ListenerFuture<'a> {
        let _ignored = (rebalance, partitions);
        Box::pin(std::future::ready(()))
    }

    /// Partitions are revoked. No more of their records are returned. Commits are still accepted until this method
    /// returns.
    fn revoked<'a>(&'a self, rebalance: &'a Rebalance, partitions: &'a [TopicPartition]) -> ListenerFuture<'a> {
        let _ignored = (rebalance, partitions);
        Box::pin(std::future::ready(()))
    }

    /// Partitions were lost. Other members may already be reading them, so commits are rejected.
    fn lost<'a>(&'a self, partitions: &'a [TopicPartition]) -> ListenerFuture<'a> {
        let _ignored = partitions;
        Box::pin(std::future::ready(()))
    }
}

/// What a listener can do during a rebalance.
#[derive(Debug)]
pub struct Rebalance {
    pub(super) group: Arc<Group>,
}

impl Rebalance {
    /// Commits offsets and waits for the result.
    pub async fn commit(&self, offsets: BTreeMap<TopicPartition, OffsetAndMetadata>) -> Result<()> {
        self.group.commit(offsets, false).await
    }

    /// Sets the start offset of an assigned partition. A negative offset is an error.
    ///
    /// ```no_run
    /// # use highwater_client::{group::*, *};
    /// # fn saved_offset(_: &TopicPartition) -> i64 { 0 }
    /// # fn example(rebalance: &Rebalance, partitions: &[TopicPartition]) -> Result<()> {
    /// // In `assigned`: continue at the offsets that the program has saved with its results.
    /// for one in partitions {
    ///     rebalance.seek(&one.topic, one.partition, saved_offset(one))?;
    /// }
    /// # Ok(()) }
    /// ```
    pub fn seek(&self, topic: &str, partition: i32, offset: i64) -> Result<()> {
        self.group.shared.seek(topic, partition, offset)
    }

    /// Returns the offset after the last returned record of a partition; `None` if it is not assigned or its start is
    /// not known yet.
    pub fn position(&self, topic: &str, partition: i32) -> Option<i64> {
        let wanted = TopicPartition::new(topic, partition);
        self.group.delivered().get(&wanted).map(|position| position.offset)
    }
}
