//! The consumer group of a table's archivers. It chooses the one that works, and shows the lag. The table is right without it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use highwater_client::admin::CommittedOffset;
use highwater_client::consumer::Fetch;
use highwater_client::internal::ConsumerExactExt;
use highwater_client::{Assignor, Commit, Consumer, Kind, OffsetAndMetadata, TopicPartition};
use highwater_iceberg::Offsets;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};

use crate::error::Result;
use crate::reader::Source;

/// The group's session timeout, after which another archiver takes over from a dead one.
const SESSION_TIMEOUT: Duration = Duration::from_secs(10);
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// How long an archiver must be without partition 0 before it counts as a standby. Every member is briefly without
/// partitions after it joins.
const STANDBY_DELAY: Duration = Duration::from_secs(2);
/// How long the group may delay the end of the archiver.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(3);

/// The handle of the task that talks to the group.
pub(super) struct Group {
    offsets: watch::Sender<Option<Offsets>>,
    is_standby: Arc<AtomicBool>,
    task: JoinHandle<()>,
}

struct Task {
    source: Source,
    name: String,
    member: Option<Consumer>,
    /// Since when this archiver has been a member of the group without being assigned partition 0.
    passed_over_since: Option<Instant>,
    /// The offsets of the last commit to the group, which is not repeated while they stay the same.
    shown: Option<Offsets>,
    has_warned: bool,
}

impl Group {
    /// Starts the task that talks to the consumer group. Without `joins`, the archiver never becomes a standby, and can
    /// commit offsets, which show its lag, only while the group has no members.
    pub(super) async fn start(source: &Source, name: String, joins: bool) -> Result<Self> {
        let member = if joins { Some(join(source, &name).await?) } else { None };
        let task =
            Task { source: source.clone(), name, member, passed_over_since: None, shown: None, has_warned: false };
        let (offsets, receiver) = watch::channel(None);
        let is_standby = Arc::new(AtomicBool::new(false));
        let task = tokio::spawn(task.run(receiver, Arc::clone(&is_standby)));
        Ok(Self { offsets, is_standby, task })
    }

    /// Whether the group has chosen another archiver as the active one. Until it has chosen, this one keeps working,
    /// because the rebalance may be waiting for a killed member.
    pub(super) fn is_standby(&self) -> bool {
        self.is_standby.load(Ordering::Relaxed)
    }

    /// Commits the table's offsets to the group, in the background.
    pub(super) fn show(&self, offsets: Option<Offsets>) {
        self.offsets.send_replace(offsets);
    }

    pub(super) async fn leave(self) {
        drop(self.offsets);
        // Otherwise the group removes the member after its session timeout.
        let _late = timeout(LEAVE_TIMEOUT, self.task).await;
    }
}

impl Task {
    async fn run(mut self, mut offsets: watch::Receiver<Option<Offsets>>, is_standby: Arc<AtomicBool>) {
        loop {
            let is_last = matches!(timeout(CHECK_INTERVAL, offsets.changed()).await, Ok(Err(_)));
            is_standby.store(self.is_standby().await, Ordering::Relaxed);
            self.commit_newest(&mut offsets).await;
            if is_last {
                break;
            }
        }

        if let Some(member) = self.member.take() {
            // Only a commit can make this fail, and it makes none.
            let _left = member.leave().await;
            // It may have ended before the group let it commit.
            self.commit_newest(&mut offsets).await;
        }
    }

    async fn is_standby(&mut self) -> bool {
        let Some(member) = &mut self.member else { return false };
        let polled = member.poll(1, Duration::ZERO).await;
        let is_passed_over = member.is_member() && member.assignment().iter().all(|assigned| assigned.partition != 0);
        if is_passed_over {
            self.passed_over_since.get_or_insert_with(Instant::now);
        } else {
            self.passed_over_since = None;
        }

        if let Err(error) = polled
            && member.is_ended()
        {
            self.member = None;
            self.warn(&error);
        }
        self.passed_over_since.is_some_and(|since| since.elapsed() >= STANDBY_DELAY)
    }

    async fn commit_newest(&mut self, offsets: &mut watch::Receiver<Option<Offsets>>) {
        let newest = offsets.borrow_and_update().clone();
        let Some(offsets) = newest else { return };
        if Some(&offsets) == self.shown.as_ref() {
            return;
        }

        match self.commit(&offsets).await {
            // A member is rejected until it has joined, so it tries again.
            Err(_) if self.member.is_some() => return,
            Err(error) if error.kind() == Kind::Denied => self.warn(&error),
            Err(error) => {
                let name = &self.name;
                self.source
                    .retry
                    .say(&format!("the group {name} shows an old lag until the next commit or start: {error}"));
            }
            Ok(()) => {}
        }
        self.shown = Some(offsets);
    }

    /// Commits offsets to the group: as a member if the archiver has joined it, and otherwise through the admin API.
    async fn commit(&mut self, offsets: &Offsets) -> highwater_client::Result<()> {
        let topic = &self.source.topic;
        let next = offsets.next.iter().map(|(partition, position)| (*partition, position.offset));

        if let Some(member) = &self.member {
            let commits =
                next.map(|(partition, offset)| (TopicPartition::new(topic, partition), OffsetAndMetadata::new(offset)));
            return member.commit_for_all(&commits.collect()).await;
        }

        let commits: Vec<_> =
            next.map(|(partition, offset)| CommittedOffset { topic: topic.clone(), partition, offset }).collect();
        self.source.client.admin().alter_group_offsets(&self.name, &commits).await
    }

    fn warn(&mut self, error: &highwater_client::Error) {
        if !self.has_warned {
            self.has_warned = true;
            self.source.retry.say(&format!(
                "archiving without the group {}, so its lag is not shown, and a second archiver would repeat the work: {error}",
                self.name
            ));
        }
    }
}

async fn join(source: &Source, name: &str) -> highwater_client::Result<Consumer> {
    let builder = source.client.consumer().group(name).topic(&source.topic).commit(Commit::Manual);
    let builder = builder.session_timeout(SESSION_TIMEOUT).heartbeat_interval(HEARTBEAT_INTERVAL);
    // This assignor leaves partition 0 with its owner, and without a buffer the member fetches nothing.
    builder
        .assignors([Assignor::CooperativeSticky])
        .fetch(Fetch { max_buffered_bytes: 0, ..Fetch::default() })
        .build()
        .await
}
