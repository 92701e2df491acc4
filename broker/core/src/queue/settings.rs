//! The settings in force for the queues of one group.

use super::{Origin, QueueId};
use crate::cluster::Cluster;
use crate::config::Settings;
use crate::config::declared::group::{
    LETTER_COPY_RECORD, LETTER_ON_FAILURE, LETTER_TOPIC, SHARE_AUTO_OFFSET_RESET, SHARE_DELIVERY_COUNT_LIMIT,
    SHARE_ISOLATION_LEVEL, SHARE_ORDER, SHARE_RECORD_MAX_AGE_MS, SHARE_RENEW_ACKNOWLEDGE_ENABLE,
    SHARE_RETRY_BACKOFF_MS,
};
use crate::config::share::{DeliveryOrder, IsolationLevel, LetterFailure, OffsetReset, ShareConfig};
use crate::controller::image::ResourceType;
use crate::controller::subscriptions::{DeliverySettings, Exhausted, Owner, Subscription};

/// The first retry back-off of a group that Highwater's own client or HTTP API has created. With `TOOLS_ATTEMPTS`, the
/// last attempt comes 17 minutes after the first.
const TOOLS_BACKOFF_MS: i64 = 2_000;
const TOOLS_ATTEMPTS: i32 = 10;

impl Origin {
    /// Returns the defaults that differ from Kafka's in a group of this origin.
    pub fn defaults(self, broker: &ShareConfig) -> Settings {
        let mut defaults = Settings::new();
        let mut set = |name: &str, value: String| defaults.insert(name.to_owned(), value);

        // Users of our tools expect a queue: everything that was sent, and nothing that was taken back.
        if self.is_own_tool() {
            set(SHARE_AUTO_OFFSET_RESET.name(), "earliest".to_owned());
            set(SHARE_ISOLATION_LEVEL.name(), "read_committed".to_owned());
        }
        if self == Self::Tools {
            set(SHARE_RETRY_BACKOFF_MS.name(), TOOLS_BACKOFF_MS.to_string());
            if let Some(attempts) = broker.default_attempts(TOOLS_ATTEMPTS) {
                set(SHARE_DELIVERY_COUNT_LIMIT.name(), attempts.to_string());
            }
        }
        defaults
    }
}

/// How the queues of a group behave.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QueueSettings {
    /// Where a new queue begins.
    pub start: Start,
    /// Whether records of aborted transactions are left out, and those of open ones held back.
    pub reads_committed: bool,
    /// Whether a record is held back until the earlier ones with its key are finished. A push subscription orders its
    /// records itself, after it has locked them.
    pub keeps_key_order: bool,
    /// How long a lock lasts, unless the worker names a time.
    pub lock_ms: u64,
    /// The number of failed attempts after which a record is given up. `None` if the caller, such as a push
    /// subscription, decides that itself.
    pub attempt_limit: Option<u32>,
    /// Maximum number of unfinished records, not counting delayed records.
    pub window: usize,
    /// Whether share consumers may renew locks.
    pub may_renew: bool,
    /// How long a record waits after its first failed attempt. The time doubles with each further one.
    pub backoff_ms: u64,
    /// The age at which a record is given up.
    pub max_age_ms: Option<u64>,
    /// Where records go that are given up.
    pub dead_letters: Option<DeadLetterSettings>,
    /// Whether the queue keeps the offsets of records that were given up without a dead letter. Otherwise such records
    /// are dropped.
    pub keeps_failed: bool,
    /// Whether a rejected record may be given up if the group has no dead-letter topic. Otherwise the record is
    /// delivered again.
    pub may_drop: bool,
}

/// Where a queue begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Start {
    /// At the log start.
    Earliest,
    /// After the records that exist at its first use.
    Latest,
    /// At the first record that is at most this many ms old at its first use.
    Age(u64),
    /// At this offset.
    Offset(i64),
}

/// How a group's dead letters are written.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeadLetterSettings {
    /// The name of the dead-letter topic.
    pub topic: String,
    /// Whether a letter has the record's key, value and headers.
    pub copies: bool,
    /// Whether a letter that cannot be written is given up after five tries.
    pub drops_on_failure: bool,
    /// The user with whose rights the dead letters are written. Without one, the node writes with its own rights.
    pub owner: Option<Owner>,
    /// Whether the topic has to have `errors.deadletterqueue.group.enable=true`.
    pub needs_consent: bool,
}

impl QueueSettings {
    /// Returns the settings of a queue. `origin` is the kind of client that created its group.
    pub fn of(cluster: &Cluster, id: &QueueId, origin: Origin) -> Self {
        match origin {
            Origin::Members | Origin::Http | Origin::Tools => Self::of_group(cluster, &id.group, origin),
            Origin::Subscription => Self::of_subscription(cluster, id),
        }
    }

    /// Returns the settings of a subscription's queue, to which the group's settings do not apply. If the subscription
    /// is missing or unusable, the queue never gives up a record.
    fn of_subscription(cluster: &Cluster, id: &QueueId) -> Self {
        let subscription = cluster.image.subscription(&id.group);
        let settings = subscription.and_then(|subscription| subscription.settings.as_ref().ok());
        let dead_letter_topic = settings.and_then(|settings| settings.dead_letter.clone());
        let dead_letters =
            dead_letter_topic.zip(subscription).map(|(topic, Subscription { owner, .. })| DeadLetterSettings {
                topic,
                copies: true,
                drops_on_failure: false,
                owner: Some(owner.clone()),
                needs_consent: false,
            });
        let drops = settings.is_some_and(|settings| settings.exhausted == Exhausted::Drop);

        Self {
            start: Start::Offset(subscription.map_or(0, |subscription| subscription.start(id.topic_id, id.partition))),
            reads_committed: settings.is_none_or(|settings| settings.reads_committed),
            keeps_key_order: false,
            lock_ms: 0,
            attempt_limit: None,
            window: settings.map_or(1, DeliverySettings::window),
            may_renew: false,
            backoff_ms: 0,
            max_age_ms: settings.and_then(|settings| settings.max_age_ms).map(i64::unsigned_abs),
            dead_letters,
            keeps_failed: !drops && cluster.image.has_safe_queues(),
            may_drop: drops,
        }
    }

    fn of_group(cluster: &Cluster, group: &str, origin: Origin) -> Self {
        let mut with_defaults = origin.defaults(&cluster.group_config.share);
        with_defaults.extend(cluster.image.settings(ResourceType::Group, group).clone());
        let own = &with_defaults;
        let limited = cluster.group_config.share.for_group(own);

        let start = match SHARE_AUTO_OFFSET_RESET.get(own) {
            OffsetReset::Earliest => Start::Earliest,
            OffsetReset::Age(age_ms) => Start::Age(age_ms),
            OffsetReset::Latest => Start::Latest,
        };

        let mut dead_letters = None;
        if let Some(topic) = LETTER_TOPIC.get(own)
            && cluster.image.share_version() >= 2
        {
            dead_letters = Some(DeadLetterSettings {
                topic,
                copies: LETTER_COPY_RECORD.get(own),
                drops_on_failure: LETTER_ON_FAILURE.get(own) == LetterFailure::Drop,
                owner: Owner::of_group(own),
                needs_consent: true,
            });
        }

        Self {
            start,
            reads_committed: SHARE_ISOLATION_LEVEL.get(own) == IsolationLevel::ReadCommitted,
            keeps_key_order: SHARE_ORDER.get(own) == DeliveryOrder::Key,
            lock_ms: limited.lock_ms,
            attempt_limit: Some(limited.attempt_limit),
            window: limited.window,
            may_renew: SHARE_RENEW_ACKNOWLEDGE_ENABLE.get(own),
            backoff_ms: SHARE_RETRY_BACKOFF_MS.unsigned(own),
            max_age_ms: Some(SHARE_RECORD_MAX_AGE_MS.unsigned(own)).filter(|age| *age > 0),
            dead_letters,
            keeps_failed: cluster.image.has_safe_queues(),
            may_drop: true,
        }
    }
}
