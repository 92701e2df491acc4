//! Configures a share consumer.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use uuid::Uuid;

use super::ShareConsumer;
use super::membership::ShareMembership;
use crate::cluster::Client;
use crate::consumer::Fetch;
use crate::error::{Error, Kind, Result};
use crate::property::{self, keys};
use crate::supervision::{WorkerHandle, WorkerSettings};

/// Default of `max.poll.interval.ms`.
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(300);

/// How many records a fetch locks (`share.acquire.mode`).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum AcquireMode {
    /// Whole batches, from each leader. This is faster for quick work. Records beyond the limit of a poll wait for the
    /// next ones, while their locks run. A group with `share.order=key` locks no more than the limit on each leader.
    BatchOptimized = 0,
    /// No more than the limit of the poll, from all leaders together.
    #[default]
    RecordLimit = 1,
}

#[derive(Clone, Debug)]
pub(super) struct ShareSettings {
    pub(super) group: String,
    pub(super) member: String,
    pub(super) rack: Option<String>,
    pub(super) mode: AcquireMode,
    pub(super) min_bytes: i32,
    pub(super) max_bytes: i32,
    pub(super) fetch_wait: Duration,
    pub(super) max_decompressed_bytes: usize,
    pub(super) max_poll_interval: Duration,
}

/// Configures a [`ShareConsumer`]. Where a new group begins, the isolation and the duration of locks are
/// [settings of the group](crate::admin::Admin::alter_group_configs).
#[derive(Clone, Debug)]
#[must_use]
pub struct ShareConsumerBuilder {
    client: Client,
    pub(super) worker: WorkerSettings,
    topics: Vec<String>,
    pub(super) settings: ShareSettings,
}

impl Client {
    /// Configures a member of a share group.
    pub fn share_consumer(&self, group: impl Into<String>) -> ShareConsumerBuilder {
        let fetch = Fetch::default();
        let settings = ShareSettings {
            group: group.into(),
            member: String::new(),
            rack: None,
            mode: AcquireMode::default(),
            min_bytes: fetch.min_bytes,
            max_bytes: fetch.max_bytes,
            fetch_wait: fetch.max_wait,
            max_decompressed_bytes: fetch.max_decompressed_bytes,
            max_poll_interval: MAX_POLL_INTERVAL,
        };
        ShareConsumerBuilder { client: self.clone(), worker: WorkerSettings::default(), topics: Vec::new(), settings }
    }
}

impl ShareConsumerBuilder {
    /// Reads a topic. It need not exist yet.
    pub fn topic(mut self, topic: impl Into<String>) -> Self {
        self.topics.push(topic.into());
        self
    }

    /// Sets how many records a fetch locks. The default is [`AcquireMode::RecordLimit`].
    pub fn acquire_mode(mut self, mode: AcquireMode) -> Self {
        self.settings.mode = mode;
        self
    }

    /// Sets the longest time without a poll or commit. After that, others get this member's partitions until it polls again.
    pub fn max_poll_interval(mut self, interval: Duration) -> Self {
        self.settings.max_poll_interval = interval;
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

    /// Returns the property names that [`ShareConsumerBuilder::set`] accepts.
    pub fn properties() -> &'static [&'static str] {
        keys::SHARE_CONSUMER
    }

    /// Sets a property by its name in Java or librdkafka.
    pub fn set(mut self, key: &str, value: &str) -> Result<Self> {
        let settings = &mut self.settings;
        match property::javas_name(key) {
            "client.rack" => settings.rack = Some(value.to_owned()).filter(|rack| !rack.is_empty()),
            "fetch.max.bytes" => settings.max_bytes = property::number(key, value)?,
            "fetch.max.wait.ms" => settings.fetch_wait = property::milliseconds(key, value)?,
            "fetch.min.bytes" => settings.min_bytes = property::number(key, value)?,
            "max.poll.interval.ms" => settings.max_poll_interval = property::milliseconds(key, value)?,
            "share.acquire.mode" => {
                settings.mode = match value.trim().to_ascii_lowercase().as_str() {
                    "batch_optimized" => AcquireMode::BatchOptimized,
                    "record_limit" => AcquireMode::RecordLimit,
                    _ => return Err(property::invalid_value(key, value, "batch_optimized or record_limit")),
                }
            }
            _ => property::check_other(key, value, keys::SHARE_CONSUMER)?,
        }
        Ok(self)
    }

    /// Joins the group, and creates it if necessary. Fails if the group rejects the consumer.
    pub async fn build(self) -> Result<ShareConsumer> {
        let Self { client, topics, mut settings, .. } = self;
        if settings.group.trim().is_empty() {
            return Err(Error::new(Kind::Config, "the id of a share group must not be empty"));
        }
        property::limit_durations([&mut settings.fetch_wait, &mut settings.max_poll_interval]);
        // Some releases of Apache Kafka accept only a UUID in this form.
        settings.member = URL_SAFE_NO_PAD.encode(Uuid::new_v4());

        let membership = ShareMembership::join(&client, &settings, checked_topics(topics)?).await?;
        Ok(ShareConsumer::new(client, settings, membership))
    }
}

/// Returns the topics of a subscription, in order and without duplicates.
pub(super) fn checked_topics(mut topics: Vec<String>) -> Result<Vec<String>> {
    if topics.is_empty() {
        return Err(Error::new(Kind::Config, "a share consumer needs at least one topic"));
    }
    topics.sort();
    topics.dedup();
    Ok(topics)
}
