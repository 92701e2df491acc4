//! Prepares the topic that a user has named for dead letters.

use highwater_client::admin::{Admin, ConfigChange, ConfigEntry, ConfigResource, NewTopic};
use highwater_client::{Error, ErrorCode};

use super::CONSENT_SETTING;

/// The group setting that makes dead letters include a copy of the failed record.
pub const COPY_SETTING: &str = "errors.deadletterqueue.copy.record.enable";

const MAX_BYTES: &str = "max.message.bytes";
const RETENTION: &str = "retention.ms";
/// The allowance for the headers that a dead letter adds to the size of the failed record.
const HEADER_BYTES: i64 = 64 * 1024;
/// The default of [`RETENTION`], one week. Dead letters wait for a person, so a source topic with a shorter retention
/// does not shorten theirs.
const WEEK_MS: i64 = 7 * 24 * 60 * 60 * 1000;

/// Returns the definition of a dead-letter topic whose maximum record size and retention are at least those of its
/// source topics. A source is ignored if it does not exist yet, or if the user may not read its settings.
async fn new_topic(admin: &Admin, topic: &str, mut sources: Vec<String>) -> Result<NewTopic, Error> {
    let mut new = NewTopic::new(topic);
    sources.sort();
    sources.dedup();
    if sources.is_empty() {
        return Ok(new);
    }
    let entries: Vec<_> = admin.describe_topic_configs(&sources).await?.into_iter().flatten().flatten().collect();
    if let Some(bytes) = largest(&entries, MAX_BYTES) {
        new = new.config(MAX_BYTES, bytes.saturating_add(HEADER_BYTES).min(i32::MAX.into()).to_string());
    }
    if let Some(retention_ms) = largest(&entries, RETENTION)
        && !(0..=WEEK_MS).contains(&retention_ms)
    {
        new = new.config(RETENTION, retention_ms.to_string());
    }
    Ok(new)
}

/// Returns the largest value of a setting. A negative one means that there is no limit.
fn largest(entries: &[ConfigEntry], name: &str) -> Option<i64> {
    let values = entries.iter().filter(|entry| entry.name == name);
    let numbers = values.filter_map(|entry| entry.value.as_deref()?.parse::<i64>().ok());
    numbers.max_by_key(|number| if *number < 0 { i64::MAX } else { *number })
}

fn is_missing(error: &Error) -> bool {
    error.code() == Some(ErrorCode::UnknownTopicOrPartition)
}

/// Creates or alters a topic so that it accepts the dead letters of share groups. Returns `created` or `changed`, or
/// `None` if it accepted them already.
pub async fn prepare_group_topic(
    admin: &Admin,
    group: &str,
    topic: &str,
    dry_run: bool,
) -> Result<Option<&'static str>, Error> {
    let resource = ConfigResource::Topic(topic.to_owned());
    match admin.describe_configs(&resource, Some(&[CONSENT_SETTING.to_owned()]), false).await {
        Ok(entries) if entries.iter().any(|entry| entry.value.as_deref() == Some("true")) => Ok(None),
        Ok(_) => {
            let consent = ConfigChange::Set(CONSENT_SETTING.to_owned(), "true".to_owned());
            admin.alter_configs(&resource, &[consent], dry_run).await?;
            Ok(Some("changed"))
        }
        Err(error) if is_missing(&error) => {
            // The group need not exist yet.
            let queues = admin.share_group_offsets(group).await.unwrap_or_default();
            let new = new_topic(admin, topic, queues.into_iter().map(|queue| queue.topic).collect()).await?;
            admin.create_topic(new.config(CONSENT_SETTING, "true"), dry_run).await?;
            Ok(Some("created"))
        }
        Err(error) => Err(error),
    }
}

/// Creates a subscription's dead-letter topic if it is missing, and returns whether it was missing. `check` is a dry
/// run of the subscription change, so that nothing is created if the change is invalid for another reason. `sources` is
/// the change's `topics` setting.
pub async fn prepare_subscription_topic<T>(
    admin: &Admin,
    name: &str,
    (topic, sources): (&str, Option<&str>),
    check: impl Future<Output = Result<T, Error>>,
    dry_run: bool,
) -> Result<bool, Error> {
    if topic.is_empty() {
        return Ok(false);
    }
    let must_create = admin.describe_topic(topic).await.is_err_and(|error| is_missing(&error));
    if !must_create {
        return Ok(false);
    }

    let named = sources.unwrap_or_default().split(',').map(str::trim).filter(|source| !source.is_empty());
    let mut sources: Vec<String> = named.map(str::to_owned).collect();

    if let Err(error) = check.await
        && !is_missing(&error)
    {
        return Err(error);
    }
    if sources.is_empty() {
        sources = admin.describe_subscription(name).await?.topics().into_iter().map(str::to_owned).collect();
    }
    admin.create_topic(new_topic(admin, topic, sources).await?, dry_run).await?;
    Ok(true)
}
