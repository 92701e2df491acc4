//! Commits a group's offsets and looks them up.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use highwater_protocol::message::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use highwater_protocol::message::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
};
use highwater_protocol::message::{OffsetCommitRequest, OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse};
use tokio::sync::OwnedMutexGuard;
use tokio::task::JoinHandle;
use tokio::task::coop::unconstrained;
use tokio::time::Instant;

use super::{Commit, Group, GroupProtocol, Identity, PartitionSet, TopicPartition};
use crate::backoff::Backoff;
use crate::cluster::Needs;
use crate::denial::denied_name;
use crate::error::{Error, Kind, Result, check_code};
use crate::record::ConsumerRecord;

/// Time limit for a commit or a look-up, including retries.
pub(super) const TIMEOUT: Duration = Duration::from_secs(30);
/// Last version of OffsetCommit and OffsetFetch that uses topic names. Later ones use ids.
pub(crate) const LAST_VERSION_WITH_NAMES: i16 = 9;

/// An offset to commit, or one that was committed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OffsetAndMetadata {
    /// The offset that the group reads next.
    pub offset: i64,
    /// The leader epoch of the record before this offset, if known. It lets the next reader detect a truncated log.
    pub leader_epoch: Option<i32>,
    /// Any text to store with the offset.
    pub metadata: String,
}

impl OffsetAndMetadata {
    /// Creates an offset without epoch and metadata.
    pub fn new(offset: i64) -> Self {
        Self { offset, leader_epoch: None, metadata: String::new() }
    }

    /// Returns what to commit after processing a record.
    pub fn after(record: &ConsumerRecord) -> Self {
        let leader_epoch = (record.leader_epoch >= 0).then_some(record.leader_epoch);
        Self { offset: record.offset.saturating_add(1), leader_epoch, metadata: String::new() }
    }

    pub(super) fn of((offset, epoch): (i64, i32)) -> Self {
        Self { offset, leader_epoch: (epoch >= 0).then_some(epoch), metadata: String::new() }
    }
}

pub(crate) type Offsets = BTreeMap<TopicPartition, OffsetAndMetadata>;

impl Group {
    /// Returns the offsets after the last returned records.
    pub(crate) fn delivered(&self) -> Offsets {
        let mut offsets = Offsets::new();
        for state in self.shared.partitions.lock().iter() {
            if state.is_owned && state.delivered >= 0 {
                offsets.insert(state.name(), OffsetAndMetadata::of((state.delivered, state.delivered_epoch)));
            }
        }
        offsets
    }

    /// Returns the offsets of processed records that are not committed.
    pub(super) fn uncommitted(&self, of: &PartitionSet) -> Offsets {
        let mut offsets = Offsets::new();
        for state in self.shared.partitions.lock().iter() {
            let (processed, _) = state.processed;
            if state.is_owned && processed >= 0 && processed != state.committed {
                offsets.insert(state.name(), OffsetAndMetadata::of(state.processed));
            }
        }
        offsets.retain(|partition, _| of.contains(partition));
        offsets
    }

    /// Commits processed records at the interval of [`Commit::Auto`].
    pub(crate) async fn commit_by_interval(self: Arc<Self>) {
        let Commit::Auto(interval) = self.settings.commit else { return };
        loop {
            tokio::time::sleep(interval).await;
            if let Err(error) = self.commit(self.uncommitted(&self.owned()), true).await {
                tracing::warn!(%error, "failed to commit offsets");
            }
        }
    }

    /// Commits offsets, and retries transient errors. Skips partitions that were revoked meanwhile, because their new
    /// owners commit them. Skipping a partition is an error unless `lenient` is set.
    pub(crate) async fn commit(&self, offsets: Offsets, lenient: bool) -> Result<()> {
        self.commit_within(offsets, lenient, TIMEOUT).await
    }

    pub(super) async fn commit_within(&self, offsets: Offsets, lenient: bool, within: Duration) -> Result<()> {
        self.commit_in_order(self.queue_for_commit(), offsets, lenient, within).await
    }

    /// Joins the queue for the commit lock at once, and returns a future for the guard. Commits therefore run in the
    /// order of these calls, regardless of when the futures are polled.
    fn queue_for_commit(&self) -> impl Future<Output = OwnedMutexGuard<()>> + Send + use<> {
        // Tokio's cooperative budget could otherwise return `Pending` before the call is in the lock's queue.
        let mut lock = Box::pin(unconstrained(Arc::clone(&self.commit_lock).lock_owned()));
        let first_poll = lock.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        async move {
            match first_poll {
                Poll::Ready(lock) => lock,
                Poll::Pending => lock.await,
            }
        }
    }

    /// Starts a commit, after all commits that were started before.
    pub(crate) fn start_commit(self: &Arc<Self>, offsets: Offsets) -> JoinHandle<Result<()>> {
        let group = Arc::clone(self);
        let lock = self.queue_for_commit();
        tokio::spawn(async move { group.commit_in_order(lock, offsets, false, TIMEOUT).await })
    }

    async fn commit_in_order(
        &self,
        lock: impl Future<Output = OwnedMutexGuard<()>>,
        mut offsets: Offsets,
        lenient: bool,
        within: Duration,
    ) -> Result<()> {
        let deadline = Instant::now() + within;
        let mut backoff = Backoff::new();
        let Ok(_lock) = tokio::time::timeout_at(deadline, lock).await else {
            let group = &self.settings.group;
            let message = format!("committing offsets of group {group}: earlier commits have not finished");
            return Err(Error::new(Kind::TimedOut, message));
        };

        loop {
            // Read the identity first: if it changes before the commit arrives, the coordinator rejects the commit.
            let identity = self.identity.lock().clone();
            let owned = self.owned();
            if let Some((revoked, _)) = offsets.iter().find(|(partition, _)| !owned.contains(partition))
                && !lenient
            {
                let group = &self.settings.group;
                let message = format!(
                    "{revoked} is not assigned to this consumer: only its owner in group {group} may commit it"
                );
                return Err(Error::new(Kind::Lost, message));
            }
            offsets.retain(|partition, _| owned.contains(partition));
            if offsets.is_empty() {
                return Ok(());
            }

            let Err(error) = self.commit_once(&identity, &offsets, within).await else { return Ok(()) };
            // The group has a new generation, which this consumer is about to learn or has just learned.
            let is_behind = match error.code() {
                Some(ErrorCode::StaleMemberEpoch | ErrorCode::RebalanceInProgress) => true,
                Some(ErrorCode::IllegalGeneration | ErrorCode::UnknownMemberId | ErrorCode::FencedMemberEpoch) => {
                    identity.epoch < 0 || identity != *self.identity.lock()
                }
                _ => false,
            };
            // A deleted topic does not come back with these records.
            let may_pass = error.is_retriable() && error.code() != Some(ErrorCode::UnknownTopicOrPartition);
            if !(is_behind || may_pass) || Instant::now() >= deadline {
                return Err(lost_if_removed(error));
            }
            tokio::time::sleep(backoff.next()).await;
        }
    }

    /// Tries once to commit offsets, whoever owns their partitions.
    pub(crate) async fn commit_for_all(&self, offsets: &Offsets) -> Result<()> {
        let identity = self.identity.lock().clone();
        self.commit_once(&identity, offsets, TIMEOUT).await
    }

    async fn commit_once(&self, identity: &Identity, offsets: &Offsets, within: Duration) -> Result<()> {
        if identity.epoch < 0 {
            // A group without members accepts a commit from anybody. This consumer is about to lose its partitions.
            let what = format!("committing offsets of group {}", self.settings.group);
            return Err(Error::broker(ErrorCode::UnknownMemberId, &what, None));
        }

        let mut topics: BTreeMap<&str, Vec<OffsetCommitRequestPartition>> = BTreeMap::new();
        for (partition, offset) in offsets {
            topics.entry(&partition.topic).or_default().push(OffsetCommitRequestPartition {
                partition_index: partition.partition,
                committed_offset: offset.offset,
                committed_leader_epoch: offset.leader_epoch.unwrap_or(-1),
                committed_metadata: Some(offset.metadata.clone()),
                ..OffsetCommitRequestPartition::default()
            });
        }
        let topics = topics.into_iter().map(|(name, partitions)| OffsetCommitRequestTopic {
            name: name.to_owned(),
            partitions,
            ..OffsetCommitRequestTopic::default()
        });
        let request = OffsetCommitRequest {
            group_id: self.settings.group.clone(),
            generation_id_or_member_epoch: identity.epoch,
            member_id: identity.member.clone(),
            group_instance_id: self.settings.instance.clone(),
            topics: topics.collect(),
            ..OffsetCommitRequest::default()
        };
        let response = self.offsets.call(&request, LAST_VERSION_WITH_NAMES, Some(within), offset_commit_code).await?;

        let group = &self.settings.group;
        for topic in &response.topics {
            for partition in &topic.partitions {
                let code = partition.error_code;
                let index = partition.partition_index;
                let checked = check_code(code, || format!("committing {}-{index} of group {group}", topic.name), None);
                checked.needs(&self.client, Operation::Read, denied_name(code, group, &topic.name))?;
            }
        }
        self.mark_committed(offsets);
        Ok(())
    }

    /// Notes that offsets were committed, alone or with a transaction.
    pub(crate) fn mark_committed(&self, offsets: &Offsets) {
        for state in self.shared.partitions.lock().iter_mut() {
            let partition = state.name();
            let Some(offset) = offsets.get(&partition) else { continue };
            if state.is_owned {
                state.committed = offset.offset;
                if state.first_uncommitted.is_some() {
                    state.first_uncommitted = (offset.offset < state.delivered).then_some(offset.offset);
                }
            }
            // If the partition is back at an earlier position, its records come again in spite of the commit.
            let mut losses = self.losses.lock();
            if losses.get(&partition).is_some_and(|loss| loss.end <= offset.offset.min(state.delivered)) {
                losses.remove(&partition);
            }
        }
        self.interrupted
            .lock()
            .retain(|partition, end| offsets.get(partition).is_none_or(|committed| committed.offset < *end));
    }

    /// Returns the group's committed offsets of these partitions.
    pub(crate) async fn committed(&self, partitions: &[TopicPartition]) -> Result<Offsets> {
        let deadline = Instant::now() + TIMEOUT;
        let mut backoff = Backoff::new();
        loop {
            let error = match self.committed_once(partitions).await {
                Err(error) => error,
                found => return found,
            };
            let may_pass = error.is_retriable() || error.code() == Some(ErrorCode::StaleMemberEpoch);
            if !may_pass || Instant::now() >= deadline {
                return Err(error);
            }
            tokio::time::sleep(backoff.next()).await;
        }
    }

    async fn committed_once(&self, partitions: &[TopicPartition]) -> Result<Offsets> {
        let identity = self.identity.lock().clone();
        let is_reconciled = self.settings.protocol == GroupProtocol::Consumer && identity.epoch > 0;
        let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
        for partition in partitions {
            topics.entry(&partition.topic).or_default().push(partition.partition);
        }
        let topics = topics.into_iter().map(|(name, partition_indexes)| OffsetFetchRequestTopics {
            name: name.to_owned(),
            partition_indexes,
            ..OffsetFetchRequestTopics::default()
        });
        let group = OffsetFetchRequestGroup {
            group_id: self.settings.group.clone(),
            member_id: is_reconciled.then_some(identity.member),
            member_epoch: if is_reconciled { identity.epoch } else { -1 },
            topics: Some(topics.collect()),
        };
        let call = self.offsets.call_versioned(
            |version| offset_fetch_request(&group, version),
            LAST_VERSION_WITH_NAMES,
            None,
            offset_fetch_code,
        );
        let response = call.await?;

        let what = || format!("looking up the offsets of group {}", self.settings.group);
        let mut committed = Offsets::new();
        let group = offset_fetch_group(response);
        check_code(group.error_code, what, None).needs(&self.client, Operation::Read, &self.settings.group)?;
        for topic in group.topics {
            for partition in topic.partitions {
                check_code(partition.error_code, what, None).needs(&self.client, Operation::Read, &topic.name)?;
                if partition.committed_offset >= 0 {
                    let mut offset =
                        OffsetAndMetadata::of((partition.committed_offset, partition.committed_leader_epoch));
                    offset.metadata = partition.metadata.unwrap_or_default();
                    committed.insert(TopicPartition::new(topic.name.clone(), partition.partition_index), offset);
                }
            }
        }
        Ok(committed)
    }
}

/// Converts a commit error to [`Kind::Lost`] if its code means that the group has removed or fenced this member.
fn lost_if_removed(error: Error) -> Error {
    match error.code() {
        Some(
            ErrorCode::IllegalGeneration
            | ErrorCode::UnknownMemberId
            | ErrorCode::FencedMemberEpoch
            | ErrorCode::FencedInstanceId,
        ) => Error::with_cause(Kind::Lost, "the group has removed this consumer", Some(&error)),
        _ => error,
    }
}

/// First version of OffsetFetch for several groups.
const MULTIPLE_GROUPS_VERSION: i16 = 8;
/// First version of OffsetFetch that can wait for open transactions.
const REQUIRE_STABLE_VERSION: i16 = 7;

/// Builds an OffsetFetch request. It excludes offsets of open transactions if the version supports that.
pub(crate) fn offset_fetch_request(group: &OffsetFetchRequestGroup, version: i16) -> OffsetFetchRequest {
    let require_stable = version >= REQUIRE_STABLE_VERSION;
    if version >= MULTIPLE_GROUPS_VERSION {
        return OffsetFetchRequest { groups: vec![group.clone()], require_stable, ..OffsetFetchRequest::default() };
    }
    OffsetFetchRequest {
        group_id: group.group_id.clone(),
        topics: group.topics.as_ref().map(|topics| topics.iter().map(single_group_topic).collect()),
        require_stable,
        ..OffsetFetchRequest::default()
    }
}

/// Converts a topic for the versions of OffsetFetch that name a single group.
fn single_group_topic(topic: &OffsetFetchRequestTopics) -> OffsetFetchRequestTopic {
    OffsetFetchRequestTopic { name: topic.name.clone(), partition_indexes: topic.partition_indexes.clone() }
}

/// Returns the error code of the first partition.
pub(crate) fn offset_commit_code(response: &OffsetCommitResponse) -> Option<i16> {
    Some(response.topics.first()?.partitions.first()?.error_code)
}

/// Returns the error code of the whole group.
pub(crate) fn offset_fetch_code(response: &OffsetFetchResponse) -> Option<i16> {
    Some(response.groups.first().map_or(response.error_code, |group| group.error_code))
}

/// Returns the only group of a response, from whichever fields the version uses.
pub fn offset_fetch_group(mut response: OffsetFetchResponse) -> OffsetFetchResponseGroup {
    if let Some(group) = response.groups.pop() {
        return group;
    }
    let topics = response.topics.into_iter().map(|topic| OffsetFetchResponseTopics {
        name: topic.name,
        partitions: topic
            .partitions
            .into_iter()
            .map(|partition| OffsetFetchResponsePartitions {
                partition_index: partition.partition_index,
                committed_offset: partition.committed_offset,
                committed_leader_epoch: partition.committed_leader_epoch,
                metadata: partition.metadata,
                error_code: partition.error_code,
            })
            .collect(),
        ..OffsetFetchResponseTopics::default()
    });
    OffsetFetchResponseGroup {
        topics: topics.collect(),
        error_code: response.error_code,
        ..OffsetFetchResponseGroup::default()
    }
}
