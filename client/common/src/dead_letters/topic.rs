//! Prepares the topic that a user has named for dead letters.

use highwater_client::admin::{Admin, ConfigChange, ConfigResource, NewTopic};
use highwater_client::{Error, ErrorCode};

use super::CONSENT_SETTING;

/// The setting by which a group's letters have the records themselves.
pub const COPY_SETTING: &str = "errors.deadletterqueue.copy.record.enable";

fn is_missing(error: &Error) -> bool {
    error.code() == Some(ErrorCode::UnknownTopicOrPartition)
}

/// Lets a topic take the letters of share groups. Returns `created` or `changed`, or nothing if it took them already.
pub async fn prepare_group_topic(admin: &Admin, topic: &str, dry_run: bool) -> Result<Option<&'static str>, Error> {
    let resource = ConfigResource::Topic(topic.to_owned());
    match admin.describe_configs(&resource, Some(&[CONSENT_SETTING.to_owned()]), false).await {
        Ok(entries) if entries.iter().any(|entry| entry.value.as_deref() == Some("true")) => Ok(None),
        Ok(_) => {
            let consent = ConfigChange::Set(CONSENT_SETTING.to_owned(), "true".to_owned());
            admin.alter_configs(&resource, &[consent], dry_run).await?;
            Ok(Some("changed"))
        }
        Err(error) if is_missing(&error) => {
            admin.create_topic(NewTopic::new(topic).config(CONSENT_SETTING, "true"), dry_run).await?;
            Ok(Some("created"))
        }
        Err(error) => Err(error),
    }
}

/// Creates the topic for a subscription's letters if it is missing, and returns whether it was.
///
/// `check` is a dry run of the change, and `sources` its setting `topics`: a change with another mistake creates nothing.
pub async fn prepare_subscription_topic<T>(
    admin: &Admin,
    (topic, sources): (&str, Option<&str>),
    check: impl Future<Output = Result<T, Error>>,
    dry_run: bool,
) -> Result<bool, Error> {
    if topic.is_empty() || !admin.describe_topic(topic).await.is_err_and(|error| is_missing(&error)) {
        return Ok(false);
    }
    for source in sources.unwrap_or_default().split(',') {
        if !source.trim().is_empty() {
            admin.describe_topic(source.trim()).await?;
        }
    }
    if let Some(error) = check.await.err().filter(|error| !is_missing(error)) {
        return Err(error);
    }
    admin.create_topic(NewTopic::new(topic), dry_run).await?;
    Ok(true)
}
