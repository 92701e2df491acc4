//! Consumer groups. A background task keeps the consumer in its group and handles assigned and revoked partitions.
//!
//! - A partition is revoked in this order: stop returning its records, commit its processed records, call the listener,
//!   tell the group.
//! - A partition is assigned in this order: look up the committed offset, call the listener, start returning records.
//!
//! So a rebalance skips no record, but may deliver the one that the application is working on again.

mod assignor;
mod classic;
mod consumer_protocol;
mod heartbeat;
mod kept;
mod listener;
mod losses;
mod member;
pub(crate) mod offsets;
mod settings;
pub(crate) mod subscription;
#[cfg(test)]
mod tests;
mod transactional;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::Instant;

pub use assignor::Assignor;
pub(crate) use kept::DrainRequest;
#[allow(deprecated, reason = "programs written for earlier versions use this name")]
pub use listener::Heard;
pub use listener::{ListenerFuture, Rebalance, RebalanceListener};
use losses::Loss;
pub(crate) use member::{Member, watch_member};
pub use offsets::OffsetAndMetadata;
pub(crate) use settings::GroupSettings;
pub use settings::{Commit, GroupProtocol};

use crate::cluster::Client;
use crate::coordinator::{Coordinator, KeyType};
use crate::error::{Error, Kind, Result};
use crate::fetched::partitions::{ConsumerEvent, PartitionState, Shared};
use crate::stall::Stall;
pub use crate::topic_partition::TopicPartition;

/// A set of partitions, usually those that a member owns.
pub(crate) type PartitionSet = BTreeSet<TopicPartition>;

/// How the group identifies this consumer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Identity {
    /// The member id; empty until the coordinator assigns one.
    pub(crate) member: String,
    /// The generation of a classic group, or the member epoch in the consumer protocol; -1 while the consumer is no
    /// member.
    pub(crate) epoch: i32,
}

impl Identity {
    pub(crate) fn none() -> Self {
        Self { member: String::new(), epoch: -1 }
    }
}

/// State of a group that the consumer and its tasks share.
#[derive(Debug)]
pub(crate) struct Group {
    pub(crate) client: Client,
    pub(crate) settings: GroupSettings,
    pub(crate) shared: Arc<Shared>,
    pub(crate) identity: Mutex<Identity>,
    /// Locked while the coordinator assigns a member id: leaving meanwhile needs that id.
    member_id_lock: tokio::sync::Mutex<()>,
    /// Connection for joins, heartbeats and leaving.
    pub(crate) membership: Coordinator,
    /// Connection for offsets, so that they do not wait for the response to a join.
    pub(crate) offsets: Coordinator,
    /// The partitions that were revoked or lost while they had returned but uncommitted records, each with the offset
    /// after those records. Lock this after the consumer's partitions.
    interrupted: Mutex<BTreeMap<TopicPartition, i64>>,
    /// Partitions that were taken away with returned but uncommitted records, for `commit` and `close`, which report
    /// each loss once. Locked after the partitions.
    losses: Mutex<BTreeMap<TopicPartition, Loss>>,
    /// Locked during a commit: in parallel, an older commit could overwrite a newer one.
    commit_lock: Arc<tokio::sync::Mutex<()>>,
    /// Tracks a lack of progress, which lasts until a heartbeat succeeds outside of a rebalance.
    pub(crate) stall: Stall,
    pub(crate) missing_topic: Stall,
    events: mpsc::UnboundedSender<ConsumerEvent>,
}

impl Group {
    pub(crate) fn new(
        client: Client,
        settings: GroupSettings,
        shared: Arc<Shared>,
        events: mpsc::UnboundedSender<ConsumerEvent>,
    ) -> Self {
        let membership = Coordinator::new(client.clone(), KeyType::Group, &settings.group);
        let offsets = Coordinator::new(client.clone(), KeyType::Group, &settings.group);
        let identity = Mutex::new(Identity::none());
        Self {
            client,
            settings,
            shared,
            identity,
            member_id_lock: tokio::sync::Mutex::default(),
            membership,
            offsets,
            interrupted: Mutex::default(),
            losses: Mutex::default(),
            commit_lock: Arc::default(),
            stall: Stall::default(),
            missing_topic: Stall::default(),
            events,
        }
    }

    pub(crate) fn report(&self, found: ConsumerEvent) {
        // The consumer may have been dropped.
        let _gone = self.events.send(found);
    }

    /// Notes an error after which the member tries again.
    fn note_retry(&self, error: &Error) {
        let group = &self.settings.group;
        tracing::debug!(%error, group, "retrying a request to the group after an error");
        self.stall.note(&self.client, Instant::now(), format!("cannot take part in group {group}: {error}"));
    }

    /// Awaits a step of a rebalance, and warns if it takes long.
    async fn wait_for<T>(&self, what: &str, step: impl Future<Output = T>) -> T {
        let reason = || format!("a rebalance of group {} waits for {what}", self.settings.group);
        self.stall.during(&self.client, reason, Box::pin(step)).await
    }

    pub(crate) async fn warn_of_missing_topics(self: Arc<Self>) {
        let GroupSettings { group, topics, .. } = &self.settings;
        self.missing_topic.until_topics_exist(&self.client, group, || topics.clone()).await;
    }

    pub(crate) fn owned(&self) -> PartitionSet {
        self.shared.owned().into_iter().collect()
    }

    /// Returns when `max.poll.interval.ms` ends. The time runs only while the application has records to process.
    pub(crate) fn poll_deadline(&self) -> Instant {
        let is_starved = self.shared.buffered.load(std::sync::atomic::Ordering::Acquire) == 0;
        let mut user = self.shared.poll_activity.lock();
        if user.is_waiting && is_starved {
            user.last_poll = Instant::now();
        }
        user.last_poll + self.settings.max_poll_interval
    }

    /// Gives up all partitions because the application exceeded `max.poll.interval.ms`. Returns when it requests a
    /// record again.
    pub(crate) async fn suspend_until_poll(self: &Arc<Self>) {
        self.shared.poll_activity.lock().is_overdue = true;
        self.lose_all().await;
        let limit = self.settings.max_poll_interval;
        let message = format!(
            "this consumer left group {}: it requested no record for {limit:?}. It joins again with its next request; \
             raise max.poll.interval.ms, or request fewer records at once",
            self.settings.group
        );
        self.report(ConsumerEvent::Failed(Error::new(Kind::Lost, message)));
        let reason =
            || format!("this consumer has left group {} until the application asks for a record", self.settings.group);
        self.stall.during(&self.client, reason, self.shared.user_returned.notified()).await;
    }

    /// Starts reading assigned partitions.
    pub(crate) async fn assign(self: &Arc<Self>, added: &PartitionSet) -> Result<()> {
        if added.is_empty() {
            return Ok(());
        }
        let assigned_set = added;
        let added: Vec<TopicPartition> = added.iter().cloned().collect();
        let committed =
            self.wait_for("committed offsets, or a transaction that has some", self.committed(&added)).await?;
        self.set_start_offsets(&added, &committed);
        if let Some(listener) = &self.settings.listener.0 {
            let rebalance = Rebalance { group: Arc::clone(self) };
            self.wait_for("the listener's `assigned`", listener.assigned(&rebalance, &added)).await;
        }
        self.start_delivery(assigned_set);
        Ok(())
    }

    /// Sets the start offsets of assigned partitions.
    fn set_start_offsets(&self, added: &[TopicPartition], committed: &BTreeMap<TopicPartition, OffsetAndMetadata>) {
        let mut partitions = self.shared.partitions.lock();
        let slots: HashMap<TopicPartition, usize> = partitions.iter().map(PartitionState::name).zip(0..).collect();

        for partition in added {
            let (offset, epoch) = match committed.get(partition) {
                Some(committed) => (committed.offset, committed.leader_epoch.unwrap_or(-1)),
                None => (-1, -1),
            };
            let mut state = PartitionState {
                is_active: false,
                committed: offset,
                position_epoch: epoch,
                delivered_epoch: epoch,
                processed: (offset, epoch),
                ..PartitionState::new(&partition.topic, partition.partition, self.settings.start, offset)
            };

            match slots.get(partition) {
                Some(&slot) => {
                    // A fetch of an earlier assignment may still be in flight. The new version drops its records.
                    state.position_version = partitions[slot].position_version.wrapping_add(1);
                    state.is_fetching = partitions[slot].is_fetching;
                    partitions[slot] = state;
                }
                None => partitions.push(state),
            }
        }
    }

    fn start_delivery(&self, added: &PartitionSet) {
        self.update_each(added, |known| {
            known.is_active = true;
            if known.position < 0 && known.start.is_none() {
                let message = format!(
                    "group {} has no committed offset for {}-{}, and auto.offset.reset is none: seek to a start offset",
                    self.settings.group, known.topic, known.partition
                );
                self.report(ConsumerEvent::Failed(Error::new(Kind::NoOffset, message)));
            }
        });
        self.shared.wake.notify_one();
    }

    /// Stops reading revoked partitions and commits their processed records. Returns the result of the commit.
    pub(crate) async fn revoke(self: &Arc<Self>, revoked: &PartitionSet, within: Duration) -> Result<()> {
        if revoked.is_empty() {
            return Ok(());
        }
        self.stop_delivery(revoked);
        let committed = match self.settings.commit {
            Commit::Auto(_) => self.commit_within(self.uncommitted(revoked), true, within).await,
            Commit::Manual => Ok(()),
        };
        if let Err(error) = &committed {
            tracing::warn!(%error, "failed to commit offsets of revoked partitions");
        }
        if let Some(listener) = &self.settings.listener.0 {
            let revoked: Vec<TopicPartition> = revoked.iter().cloned().collect();
            let rebalance = Rebalance { group: Arc::clone(self) };
            self.wait_for("the listener's `revoked`, or a worker's calls", listener.revoked(&rebalance, &revoked))
                .await;
        }
        self.release(revoked);
        committed
    }

    /// Drops all partitions without a commit, because the group has already assigned them to other members.
    pub(crate) async fn lose_all(self: &Arc<Self>) {
        let lost = self.owned();
        if lost.is_empty() {
            return;
        }
        self.stop_delivery(&lost);
        self.release(&lost);
        if let Some(listener) = &self.settings.listener.0 {
            let lost: Vec<TopicPartition> = lost.into_iter().collect();
            self.wait_for("the listener's `lost`", listener.lost(&lost)).await;
        }
    }

    /// Drops all partitions without calling the listener.
    fn abandon(&self) {
        let owned = self.owned();
        self.stop_delivery(&owned);
        self.release(&owned);
    }

    fn stop_delivery(&self, revoked_partitions: &PartitionSet) {
        self.update_each(revoked_partitions, PartitionState::stop_delivery);
    }

    fn release(&self, released: &PartitionSet) {
        self.update_each(released, |state| {
            state.is_owned = false;
            if let Some(loss) = Loss::of(state) {
                self.losses.lock().insert(state.name(), loss);
            }
            if state.first_uncommitted.take().is_some() {
                self.interrupted.lock().insert(state.name(), state.delivered);
            }
        });
    }

    fn update_each(&self, partitions: &PartitionSet, mut change: impl FnMut(&mut PartitionState)) {
        for state in self.shared.partitions.lock().iter_mut().filter(|state| state.is_owned) {
            if partitions.contains(&state.name()) {
                change(state);
            }
        }
    }
}

pub(crate) fn milliseconds(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}
