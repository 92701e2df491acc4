//! Settings of a group member.

use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;

use super::assignor::Assignor;
use super::kept::DrainRequest;
use super::listener::RebalanceListener;
use crate::error::{Error, Kind, Result};
use crate::property;
use crate::read_options::{Isolation, StartFrom};

const DEFAULT_ASSIGNORS: [Assignor; 2] = [Assignor::Range, Assignor::CooperativeSticky];

/// The protocol between members and coordinator.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum GroupProtocol {
    /// JoinGroup and SyncGroup: one of the members assigns the partitions.
    #[default]
    Classic,
    /// ConsumerGroupHeartbeat (KIP-848): the coordinator assigns the partitions, and a rebalance interrupts only those
    /// that move.
    Consumer,
}

impl FromStr for GroupProtocol {
    type Err = Error;

    fn from_str(name: &str) -> Result<Self> {
        match name.to_ascii_lowercase().as_str() {
            "classic" => Ok(Self::Classic),
            "consumer" => Ok(Self::Consumer),
            _ => Err(property::invalid_value("group.protocol", name, "classic or consumer")),
        }
    }
}

/// When to commit offsets.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Commit {
    /// Commit processed records at this interval, before partitions are revoked, and when the consumer is closed. A
    /// record counts as processed once the application requests the next one.
    Auto(Duration),
    /// Commit only when the application calls a `commit` method.
    Manual,
}

/// The listener, if there is one.
#[derive(Clone, Default)]
pub(crate) struct Listener(pub(crate) Option<Arc<dyn RebalanceListener>>);

impl std::fmt::Debug for Listener {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(if self.0.is_some() { "a listener" } else { "none" })
    }
}

/// Settings of a group member.
#[derive(Clone, Debug)]
pub(crate) struct GroupSettings {
    pub(crate) group: String,
    pub(crate) instance: Option<String>,
    pub(crate) protocol: GroupProtocol,
    pub(crate) assignors: Vec<Assignor>,
    pub(crate) remote_assignor: Option<String>,
    pub(crate) topics: Vec<String>,
    pub(crate) pattern: Option<String>,
    pub(crate) start: Option<StartFrom>,
    pub(crate) isolation: Isolation,
    pub(crate) commit: Commit,
    pub(crate) session_timeout: Duration,
    pub(crate) heartbeat_interval: Duration,
    pub(crate) max_poll_interval: Duration,
    pub(crate) metadata_max_age: Duration,
    pub(crate) rack: Option<String>,
    pub(crate) listener: Listener,
    /// The channel to the worker that runs this member, if there is one.
    pub(crate) worker: Option<mpsc::Sender<DrainRequest>>,
}

impl GroupSettings {
    /// Returns Kafka's defaults.
    pub(crate) fn new(commit: Commit) -> Self {
        Self {
            group: String::new(),
            instance: None,
            protocol: GroupProtocol::default(),
            assignors: DEFAULT_ASSIGNORS.to_vec(),
            remote_assignor: None,
            topics: Vec::new(),
            pattern: None,
            start: None,
            isolation: Isolation::default(),
            commit,
            session_timeout: Duration::from_secs(45),
            heartbeat_interval: Duration::from_secs(3),
            max_poll_interval: Duration::from_secs(300),
            metadata_max_age: Duration::from_secs(300),
            rack: None,
            listener: Listener::default(),
            worker: None,
        }
    }

    /// Checks the settings before the first request, and limits durations.
    pub(crate) fn check(&mut self) -> Result<()> {
        let wrong = |message: &str| Err(Error::new(Kind::Config, message));
        self.topics.sort_unstable();
        self.topics.dedup();
        if self.group.is_empty() {
            return wrong("group.id is empty: set the name of a group");
        }
        if self.topics.is_empty() == self.pattern.is_none() {
            return wrong("a member of a group subscribes either to topics or to a pattern: use topic() or pattern()");
        }
        if self.assignors.is_empty() {
            return wrong("partition.assignment.strategy is empty: a classic group needs at least one assignor");
        }
        property::limit_durations([
            &mut self.session_timeout,
            &mut self.heartbeat_interval,
            &mut self.max_poll_interval,
            &mut self.metadata_max_age,
        ]);
        if let Commit::Auto(interval) = &mut self.commit {
            property::limit_durations([interval]);
            if interval.is_zero() {
                return wrong("auto.commit.interval.ms is 0: use 1 or more, or set enable.auto.commit=false");
            }
        }
        if self.heartbeat_interval.is_zero() {
            return wrong("heartbeat.interval.ms is 0: use a third of session.timeout.ms");
        }
        let is_classic = self.protocol == GroupProtocol::Classic;
        if is_classic && self.heartbeat_interval >= self.session_timeout {
            return wrong("heartbeat.interval.ms must be less than session.timeout.ms: use a third of it");
        }
        Ok(())
    }

    pub(crate) fn warn_of_contradictions(&self) {
        if self.protocol == GroupProtocol::Classic && self.remote_assignor.is_some() {
            property::warn_of_override("group.remote.assignor", "group.protocol=classic");
        }
        if self.protocol == GroupProtocol::Consumer && self.assignors != DEFAULT_ASSIGNORS {
            property::warn_of_override("partition.assignment.strategy", "group.protocol=consumer");
        }
    }

    /// Returns whether the member keeps its partitions during a rebalance. Every assignor that the group may choose
    /// must support that.
    pub(crate) fn is_cooperative(&self) -> bool {
        self.assignors.iter().all(|assignor| *assignor == Assignor::CooperativeSticky)
    }
}
