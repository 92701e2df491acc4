//! Configures a consumer.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;

use super::fetcher::Fetcher;
use super::membership::Membership;
use super::whole_topics::WholeTopics;
use super::{Consumer, Fetch, Isolation, StartFrom};
use crate::cluster::Client;
use crate::error::{Error, Kind, Result};
use crate::fetched::partitions::{PartitionState, Shared};
use crate::group::{Assignor, Commit, GroupProtocol, GroupSettings, RebalanceListener};
use crate::property::{self, keys};
use crate::supervision::{WorkerHandle, WorkerSettings};

/// Time limit for looking up a topic.
const TOPIC_TIMEOUT: Duration = Duration::from_secs(10);
/// Default of `auto.commit.interval.ms`.
const COMMIT_INTERVAL: Duration = Duration::from_secs(5);

/// Configures a [`Consumer`].
///
/// ```no_run
/// # use highwater_client::*;
/// # use std::time::Duration;
/// # async fn example(client: Client) -> Result<()> {
/// let consumer = client
///     .consumer()
///     .group("billing")
///     .topic("orders")
///     .instance_id("billing-0")
///     .start_from(StartFrom::Earliest)
///     .session_timeout(Duration::from_secs(20))
///     .max_poll_interval(Duration::from_secs(60))
///     .build()
///     .await?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct ConsumerBuilder {
    client: Client,
    pub(super) worker: WorkerSettings,
    assigned: Vec<(String, Option<Vec<i32>>)>,
    start_from: Option<StartFrom>,
    starts: Vec<(String, i32, StartFrom)>,
    pub(super) fetch: Fetch,
    isolation: Isolation,
    pub(super) group: Option<String>,
    pub(super) commit_interval: Duration,
    pub(super) settings: GroupSettings,
}

impl Client {
    /// Configures a consumer.
    pub fn consumer(&self) -> ConsumerBuilder {
        ConsumerBuilder::new(self.clone())
    }
}

impl ConsumerBuilder {
    pub(crate) fn new(client: Client) -> Self {
        Self {
            client,
            worker: WorkerSettings::default(),
            assigned: Vec::new(),
            start_from: Some(StartFrom::Earliest),
            starts: Vec::new(),
            fetch: Fetch::default(),
            isolation: Isolation::default(),
            group: None,
            commit_interval: COMMIT_INTERVAL,
            settings: GroupSettings::new(Commit::Auto(COMMIT_INTERVAL)),
        }
    }

    /// Reads a topic: all its partitions, or, in a group, those that the group assigns. Without a group, the consumer
    /// finds added partitions within five seconds, and reads them from their first record.
    pub fn topic(mut self, topic: impl Into<String>) -> Self {
        self.assigned.push((topic.into(), None));
        self
    }

    /// Reads some partitions of a topic. Not available in a group.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # async fn example(client: Client) -> Result<()> {
    /// let builder = client.consumer().assign("orders", 0..3).start_partition_from("orders", 2, StartFrom::Offset(42));
    /// let consumer = builder.build().await?;
    /// # Ok(()) }
    /// ```
    pub fn assign(mut self, topic: impl Into<String>, partitions: impl IntoIterator<Item = i32>) -> Self {
        self.assigned.push((topic.into(), Some(partitions.into_iter().collect())));
        self
    }

    /// Subscribes to all topics whose whole name matches a regular expression, including future ones. Only in a group.
    pub fn pattern(mut self, pattern: impl Into<String>) -> Self {
        self.settings.pattern = Some(pattern.into());
        self
    }

    /// Joins a consumer group. It assigns the partitions, which start at the offsets that the group has committed.
    pub fn group(mut self, group: impl Into<String>) -> Self {
        self.group = Some(group.into());
        self
    }

    /// Makes the consumer a static member (`group.instance.id`): if it restarts within the session timeout, it keeps
    /// its partitions and the group does not rebalance.
    pub fn instance_id(mut self, id: impl Into<String>) -> Self {
        self.settings.instance = Some(id.into());
        self
    }

    /// Sets the group protocol. The default is classic. A group uses one protocol at a time.
    pub fn protocol(mut self, protocol: GroupProtocol) -> Self {
        self.settings.protocol = protocol;
        self
    }

    /// Sets the assignors of a classic group. The group uses the first one that all members support.
    pub fn assignors(mut self, assignors: impl IntoIterator<Item = Assignor>) -> Self {
        self.settings.assignors = assignors.into_iter().collect();
        self
    }

    /// Sets the coordinator's assignor in the consumer protocol: `uniform` or `range`.
    pub fn remote_assignor(mut self, name: impl Into<String>) -> Self {
        self.settings.remote_assignor = Some(name.into());
        self
    }

    /// Sets when offsets are committed. The default is every five seconds.
    pub fn commit(mut self, commit: Commit) -> Self {
        self.settings.commit = commit;
        self
    }

    /// Sets how long a member of a classic group may be silent before the group removes it.
    pub fn session_timeout(mut self, timeout: Duration) -> Self {
        self.settings.session_timeout = timeout;
        self
    }

    /// Sets the time between heartbeats in a classic group.
    pub fn heartbeat_interval(mut self, interval: Duration) -> Self {
        self.settings.heartbeat_interval = interval;
        self
    }

    /// Sets the longest time between two requests for a record. After that the group continues without this consumer.
    pub fn max_poll_interval(mut self, interval: Duration) -> Self {
        self.settings.max_poll_interval = interval;
        self
    }

    /// Sets the listener that is called when partitions are assigned, revoked or lost.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # async fn example(client: Client, flush_on_revoke: impl group::RebalanceListener) -> Result<()> {
    /// let consumer = client.consumer().group("billing").topic("orders").listener(flush_on_revoke).build().await?;
    /// # Ok(()) }
    /// ```
    pub fn listener(mut self, listener: impl RebalanceListener) -> Self {
        self.settings.listener.0 = Some(Arc::new(listener));
        self
    }

    /// Sets where the consumer starts reading. The default is the first record. In a group, this applies only to
    /// partitions without a committed offset.
    pub fn start_from(mut self, start_from: StartFrom) -> Self {
        self.start_from = Some(start_from);
        self
    }

    /// Reports an error for a partition without a committed offset, and waits for a seek, instead of choosing a start.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # use std::time::Duration;
    /// # async fn example(client: Client) -> Result<()> {
    /// let mut consumer = client.consumer().group("billing").topic("orders").require_committed().build().await?;
    /// match consumer.poll(500, Duration::from_secs(10)).await {
    ///     Err(error) if error.kind() == Kind::NoOffset => eprintln!("set the offsets of the group first: {error}"),
    ///     result => println!("{} records", result?.len()),
    /// }
    /// # Ok(()) }
    /// ```
    pub fn require_committed(mut self) -> Self {
        self.start_from = None;
        self
    }

    /// Sets the start for one partition.
    pub fn start_partition_from(mut self, topic: impl Into<String>, partition: i32, start_from: StartFrom) -> Self {
        self.starts.push((topic.into(), partition, start_from));
        self
    }

    /// Sets whether records of open and aborted transactions are returned. By default they are not.
    pub fn isolation(mut self, isolation: Isolation) -> Self {
        self.isolation = isolation;
        self
    }

    /// Sets the limits of fetch requests and of the buffer.
    pub fn fetch(mut self, fetch: Fetch) -> Self {
        self.fetch = fetch;
        self
    }

    /// Sets the time limit for a call in [`work`](Self::work). A call that reaches it is dropped at its next `await`, and
    /// counts as a failed attempt. By default there is no limit.
    pub fn call_timeout(mut self, timeout: Duration) -> Self {
        self.worker.call_timeout = Some(timeout);
        self
    }

    /// Sets how long [`work`](Self::work) waits for calls when it stops. It then cancels them, takes up to 5 s to store its
    /// results, and fails with [`TimedOut`](crate::Kind::TimedOut). By default there is no limit.
    pub fn stop_timeout(mut self, timeout: Duration) -> Self {
        self.worker.stop_timeout = Some(timeout);
        self
    }

    /// Makes [`work`](Self::work) show its status in this handle.
    pub fn report_to(mut self, handle: &WorkerHandle) -> Self {
        self.worker.handle = Some(handle.clone());
        self
    }

    /// Returns the property names that [`ConsumerBuilder::set`] accepts.
    pub fn properties() -> &'static [&'static str] {
        keys::CONSUMER
    }

    /// Sets a property by its name in Java or librdkafka.
    pub fn set(mut self, key: &str, value: &str) -> Result<Self> {
        match property::javas_name(key) {
            "auto.commit.interval.ms" => {
                self.commit_interval = property::milliseconds(key, value)?;
                if let Commit::Auto(interval) = &mut self.settings.commit {
                    *interval = self.commit_interval;
                }
            }
            "auto.offset.reset" => {
                self.start_from = match value.to_ascii_lowercase().as_str() {
                    "earliest" | "smallest" | "beginning" => Some(StartFrom::Earliest),
                    "latest" | "largest" | "end" => Some(StartFrom::Latest),
                    "none" | "error" => None,
                    _ => return Err(property::invalid_value(key, value, "earliest, latest or none")),
                }
            }
            "client.rack" => self.settings.rack = Some(value.to_owned()),
            "enable.auto.commit" => {
                let is_auto = property::boolean(key, value)?;
                self.settings.commit = if is_auto { Commit::Auto(self.commit_interval) } else { Commit::Manual };
            }
            "fetch.max.bytes" => self.fetch.max_bytes = property::number(key, value)?,
            "fetch.max.wait.ms" => self.fetch.max_wait = property::milliseconds(key, value)?,
            "fetch.min.bytes" => self.fetch.min_bytes = property::number(key, value)?,
            "group.id" => self.group = Some(value.to_owned()),
            "group.instance.id" => self.settings.instance = Some(value.to_owned()),
            "group.protocol" => self.settings.protocol = value.parse()?,
            "group.remote.assignor" => self.settings.remote_assignor = Some(value.to_owned()),
            "heartbeat.interval.ms" => self.settings.heartbeat_interval = property::milliseconds(key, value)?,
            "isolation.level" => self.isolation = value.parse()?,
            "max.partition.fetch.bytes" => self.fetch.max_partition_bytes = property::number(key, value)?,
            "max.poll.interval.ms" => self.settings.max_poll_interval = property::milliseconds(key, value)?,
            "metadata.max.age.ms" => self.settings.metadata_max_age = property::milliseconds(key, value)?,
            "partition.assignment.strategy" => {
                let names = value.split(',').map(str::trim);
                self.settings.assignors = names.map(str::parse).collect::<Result<_>>()?;
            }
            "queued.max.bytes" => self.fetch.max_buffered_bytes = property::number(key, value)?,
            "queued.max.messages.kbytes" => self.fetch.max_buffered_bytes = property::kibibytes(key, value)?,
            "topic.metadata.refresh.interval.ms" => {
                self.settings.metadata_max_age = property::refresh_interval(key, value)?
            }
            "session.timeout.ms" => self.settings.session_timeout = property::milliseconds(key, value)?,
            _ => property::check_other(key, value, keys::CONSUMER)?,
        }
        Ok(self)
    }

    /// Looks up the start offsets and starts reading. In a group, starts to join and returns at once.
    pub async fn build(self) -> Result<Consumer> {
        if self.group.is_some() {
            return self.build_member();
        }
        let partitions = self.start_positions().await?;
        let shared = Arc::new(Shared::new(partitions));
        let (sender, found) = mpsc::unbounded_channel();
        let fetcher = Fetcher::new(self.client.clone(), Arc::clone(&shared), self.fetch, self.isolation, sender);

        let whole = self.assigned.into_iter().filter(|(_, partitions)| partitions.is_none());
        let names = whole.map(|(name, _)| name).collect();
        let topics = WholeTopics { client: self.client, shared: Arc::clone(&shared), names, starts: self.starts };
        let following = topics.follow(self.settings.metadata_max_age);
        let task = tokio::spawn(async { tokio::join!(fetcher.run(), following) });
        Ok(Consumer::new(shared, found, None, task.abort_handle()))
    }

    fn build_member(self) -> Result<Consumer> {
        let mut settings = self.settings;
        settings.group = self.group.unwrap_or_default();
        settings.start = self.start_from;
        settings.isolation = self.isolation;
        settings.topics = self.assigned.iter().map(|(topic, _)| topic.clone()).collect();
        if !self.starts.is_empty() || self.assigned.iter().any(|(_, partitions)| partitions.is_some()) {
            let message =
                "a group assigns the partitions and their start offsets: use topic() and start_from(), or no group";
            return Err(Error::new(Kind::Config, message));
        }
        settings.check()?;
        settings.warn_of_contradictions();
        let shared = Arc::new(Shared::new(Vec::new()));
        let (sender, found) = mpsc::unbounded_channel();
        let group = Membership::start(self.client.clone(), settings, Arc::clone(&shared), sender.clone())?;
        let task =
            tokio::spawn(Fetcher::new(self.client, Arc::clone(&shared), self.fetch, self.isolation, sender).run());
        Ok(Consumer::new(shared, found, Some(group), task.abort_handle()))
    }

    /// Refreshes the cached metadata of the topics whose partitions are all read. The cache may be arbitrarily old, and
    /// lack partitions that were added since.
    async fn refresh_whole_topics(&self) -> Result<()> {
        let mut names = Vec::new();
        for (name, partitions) in &self.assigned {
            if partitions.is_none() && self.client.cached_partition_count(name).is_some() {
                names.push(name.as_str());
            }
        }
        if !names.is_empty() {
            self.client.refresh_metadata(Some(&names), false).await?;
        }
        Ok(())
    }

    /// Returns all partitions of a topic, or checks that it has the named ones.
    async fn partitions_to_read(&self, name: &str, named: Option<&[i32]>) -> Result<Vec<i32>> {
        // This saves a copy of the topic, which may be much larger than its named part.
        if let Some((named, count)) = named.zip(self.client.cached_partition_count(name))
            && named.iter().all(|index| (0..count).contains(index))
        {
            return Ok(named.to_vec());
        }

        let mut topic = self.client.topic(name, false, TOPIC_TIMEOUT).await?;
        let Some(named) = named else { return Ok(topic.partitions.iter().map(|partition| partition.index).collect()) };
        for index in named {
            topic = self.client.topic_with_partition(topic, *index).await?;
        }
        Ok(named.to_vec())
    }

    async fn start_positions(&self) -> Result<Vec<PartitionState>> {
        let Some(start_from) = self.start_from else {
            let message = "auto.offset.reset is none, which needs committed offsets: set a group, or choose a start";
            return Err(Error::new(Kind::Config, message));
        };
        self.refresh_whole_topics().await?;
        let mut assigned = Vec::new();
        let starts: HashMap<(&str, i32), StartFrom> =
            self.starts.iter().rev().map(|(topic, partition, start)| ((topic.as_str(), *partition), *start)).collect();
        for (name, partitions) in &self.assigned {
            for index in self.partitions_to_read(name, partitions.as_deref()).await? {
                let start = starts.get(&(name.as_str(), index)).copied().unwrap_or(start_from);
                assigned.push((name.clone(), index, start));
            }
        }
        if assigned.is_empty() {
            return Err(Error::new(Kind::Config, "a consumer needs a topic: use topic() or assign()"));
        }
        let positions = self.client.admin().isolation(self.isolation).start_offsets(&assigned).await?;
        let placed = assigned.into_iter().zip(positions);
        Ok(placed
            .map(|((topic, partition, start), at)| PartitionState::new(&topic, partition, Some(start), at))
            .collect())
    }
}
