//! Log lines about topics and replicas. Events that happen together share one line, so that starting with 10,000
//! partitions does not write 10,000 lines.

use std::collections::BTreeMap;
use std::fmt::Display;

use highwater_core::config::Settings;
use highwater_core::controller::image::{Image, ResourceType, Topic};
use highwater_protocol::ids::Monotonic;
use parking_lot::Mutex;
use tracing::Level;

/// Largest number of topics or partitions that one line names.
const NAMED: usize = 5;

/// A line is written once no new event has come between two checks, or after this time at the latest.
const GATHERING_MS: u64 = 5_000;

/// Events that share one log line.
#[derive(Default)]
struct EventGroup {
    count: usize,
    named: Vec<String>,
}

impl EventGroup {
    fn add(&mut self, name: impl FnOnce() -> String) {
        self.count += 1;
        if self.named.len() < NAMED {
            self.named.push(name());
        }
    }

    fn listed(&self) -> String {
        let more = if self.count > self.named.len() { ", ..." } else { "" };
        format!("{}{more}", self.named.join(", "))
    }
}

/// Replicas with the same event that have not been logged yet.
#[derive(Default)]
pub(crate) struct GatheredReplicas {
    replicas: EventGroup,
    /// Number of replicas at the last check, and the time of the first check.
    seen: Option<(usize, Monotonic)>,
}

impl GatheredReplicas {
    pub(crate) fn add(&mut self, replica: impl Display) {
        self.replicas.add(|| replica.to_string());
    }

    /// Returns the replicas if their log line is due.
    pub(crate) fn take_due(&mut self, now: Monotonic) -> Option<Self> {
        if self.replicas.count == 0 {
            return None;
        }
        let (seen, since) = self.seen.unwrap_or((0, now));
        self.seen = Some((self.replicas.count, since));
        let is_due = seen == self.replicas.count || since.after_ms(GATHERING_MS) <= now;
        is_due.then(|| std::mem::take(self))
    }

    pub(crate) fn log_leaderships(&self) {
        let count = self.replicas.count;
        let partitions = self.replicas.listed();
        tracing::info!(count, partitions, "this node now leads more partitions");
    }
}

/// Problems of replicas. Those with the same cause share one log line: a lost node concerns thousands of replicas.
#[derive(Default)]
pub(crate) struct ReplicaProblems(Mutex<BTreeMap<Problem, GatheredReplicas>>);

/// A panic leaves at most one replica uncounted. Raft's logger asks for this.
impl std::panic::RefUnwindSafe for ReplicaProblems {}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Problem {
    level: Level,
    message: String,
    reason: Option<String>,
}

impl ReplicaProblems {
    pub(crate) fn warn(&self, replica: impl Display, message: impl Into<String>) {
        self.add(replica, Problem { level: Level::WARN, message: message.into(), reason: None });
    }

    pub(crate) fn error(&self, replica: impl Display, message: impl Into<String>, reason: Option<String>) {
        self.add(replica, Problem { level: Level::ERROR, message: message.into(), reason });
    }

    fn add(&self, replica: impl Display, problem: Problem) {
        self.0.lock().entry(problem).or_default().add(replica);
    }

    /// Logs the problems that are due.
    pub(crate) fn log_due(&self, now: Monotonic) {
        self.0.lock().retain(|problem, gathered| {
            let due = gathered.take_due(now);
            due.iter().for_each(|due| problem.log(&due.replicas));
            due.is_none()
        });
    }

    /// Logs all problems, before the process ends.
    pub(crate) fn log_all(&self) {
        for (problem, gathered) in std::mem::take(&mut *self.0.lock()) {
            problem.log(&gathered.replicas);
        }
    }
}

impl Problem {
    fn log(&self, replicas: &EventGroup) {
        let message = &self.message;
        let reason = self.reason.as_deref();
        let count = replicas.count;
        let replicas = replicas.listed();
        if self.level == Level::ERROR {
            tracing::error!(count, replicas, reason, "{message}");
        } else {
            tracing::warn!(count, replicas, reason, "{message}");
        }
    }
}

/// Logs which topics, partitions and topic settings a new image changes.
pub(crate) fn log_topic_changes(before: &Image, image: &Image) {
    let mut created = EventGroup::default();
    let mut deleted = EventGroup::default();
    let mut grown = EventGroup::default();
    let mut reconfigured = EventGroup::default();
    for versions in image.topics_changed_since(before) {
        match versions {
            (Some(old), Some(new)) if old.id == new.id => {
                if old.partitions.len() != new.partitions.len() {
                    grown.add(|| describe_topic(new));
                }
            }
            // With both versions, the topic was deleted and created again.
            (old, new) => {
                if let Some(old) = old {
                    deleted.add(|| old.name.clone());
                }
                if let Some(new) = new {
                    created.add(|| describe_topic(new));
                }
            }
        }
    }

    for name in image.settings_changed_since(before, ResourceType::Topic) {
        let old_id = before.topic(name).map(|topic| topic.id);
        let new_id = image.topic(name).map(|topic| topic.id);
        // A new topic's settings belong to its creation.
        if old_id == new_id {
            let old_settings = before.settings(ResourceType::Topic, name);
            let new_settings = image.settings(ResourceType::Topic, name);
            reconfigured.add(|| format!("{name} ({})", difference(old_settings, new_settings)));
        }
    }

    for (topics, event) in [
        (created, "topics created"),
        (deleted, "topics deleted"),
        (grown, "partitions added to topics"),
        (reconfigured, "topic settings changed"),
    ] {
        if topics.count > 0 {
            tracing::info!(count = topics.count, topics = topics.listed(), "{event}");
        }
    }
}

fn describe_topic(topic: &Topic) -> String {
    match topic.partitions.len() {
        1 => format!("{} (1 partition)", topic.name),
        count => format!("{} ({count} partitions)", topic.name),
    }
}

fn difference(before: &Settings, now: &Settings) -> String {
    let mut changes = Vec::new();
    for (name, value) in now {
        if before.get(name) != Some(value) {
            changes.push(format!("{name}={value}"));
        }
    }
    for name in before.keys() {
        if !now.contains_key(name) {
            changes.push(format!("{name} reset to its default"));
        }
    }
    changes.join(", ")
}
