//! The rules for the settings of tiered storage.

use highwater_protocol::error_code::ErrorCode;

use super::image::{Image, NO_NODE, ResourceType};
use crate::config::Settings;
use crate::config::declared::tiering::{REMOTE_BACKUP_MS, REMOTE_BUCKET, REMOTE_REGION};
use crate::config::declared::topic::CLEANUP_POLICY;
use crate::config::declared::topic_tiering::{REMOTE_LOG_DELETE_ON_DISABLE, REMOTE_STORAGE_ENABLE};
use crate::config::tiering::TieringConfig;
use crate::rejection::Rejection;

impl Image {
    /// Whether a topic has `remote.storage.enable=true`.
    pub fn is_tiered(&self, topic: &str) -> bool {
        REMOTE_STORAGE_ENABLE.get(self.settings(ResourceType::Topic, topic))
    }

    /// Returns the names of all topics with `remote.storage.enable=true`.
    pub fn tiered_topics(&self) -> impl Iterator<Item = &str> {
        self.configured_resources(ResourceType::Topic).filter(|name| self.is_tiered(name))
    }
}

/// Checks the tiering rules for a change of a topic's settings from `now` to `after`.
pub(super) fn check_topic(image: &Image, now: &Settings, after: &Settings, fixed: &Settings) -> Result<(), Rejection> {
    let invalid = |message: String| Err(Rejection::new(ErrorCode::InvalidConfig, message));
    let was_tiered = REMOTE_STORAGE_ENABLE.get(now);
    if !REMOTE_STORAGE_ENABLE.get(after) {
        if was_tiered && !REMOTE_LOG_DELETE_ON_DISABLE.get(after) {
            return invalid(format!(
                "switching {REMOTE_STORAGE_ENABLE} off deletes the records that only the bucket has. To keep them and \
                 stop uploads, set remote.log.copy.disable=true instead. To delete them, also set \
                 {REMOTE_LOG_DELETE_ON_DISABLE}=true"
            ));
        }
        return Ok(());
    }

    if !was_tiered && REMOTE_BUCKET.get(&image.broker_settings(NO_NODE, fixed)).is_none() {
        return invalid(format!(
            "{REMOTE_STORAGE_ENABLE}=true needs a bucket: set {REMOTE_BUCKET} to s3://NAME/PREFIX or file:///PATH"
        ));
    }
    let config = image.config_with(after, NO_NODE, fixed);
    // A node may have started with that default since. It does not apply to the topic, and must not block other
    // changes.
    if config.cleanup_policy.compact && (!was_tiered || CLEANUP_POLICY.is_set(after)) {
        return invalid(format!(
            "a compacted topic cannot be tiered: {REMOTE_STORAGE_ENABLE}=true needs cleanup.policy=delete. Backups \
             cover compacted topics, too"
        ));
    }
    let limits = [
        ("retention.ms", config.retention_ms, config.tiering.local_retention_ms),
        ("retention.bytes", config.retention_bytes, config.tiering.local_retention_bytes),
    ];
    for (name, total, local) in limits {
        if after.contains_key(&format!("local.{name}")) && total >= 0 && !(0..=total).contains(&local) {
            return invalid(format!(
                "local.{name} ({local}) must not be more than {name} ({total}), which covers disk and bucket together: raise \
                 {name}, or set local.{name} to -2"
            ));
        }
    }
    let TieringConfig { copy_lag_ms, copy_lag_bytes, local_retention_ms, local_retention_bytes, .. } = config.tiering;
    let lags = [("ms", copy_lag_ms, local_retention_ms), ("bytes", copy_lag_bytes, local_retention_bytes)];
    for (unit, lag, local) in lags {
        if after.contains_key(&format!("remote.copy.lag.{unit}")) && (0..lag).contains(&local) {
            return invalid(format!(
                "remote.copy.lag.{unit} ({lag}) must not be more than local.retention.{unit} ({local}), because the disks keep \
                 a segment until it is uploaded: lower it, or set it to -1"
            ));
        }
    }
    Ok(())
}

/// Checks the tiering rules for a change of broker settings from `now` to `after`. `resource` is a node id, or empty
/// for all nodes.
pub(super) fn check_nodes(
    image: &Image,
    resource: &str,
    now: &Settings,
    after: &Settings,
    fixed: &Settings,
) -> Result<(), Rejection> {
    let invalid = |message: String| Err(Rejection::new(ErrorCode::InvalidRequest, message));
    for name in [REMOTE_BUCKET.name(), REMOTE_REGION.name(), REMOTE_BACKUP_MS.name()] {
        if after.get(name).is_some_and(|value| now.get(name) != Some(value)) && !resource.is_empty() {
            return invalid(format!("{name} is a setting of the whole cluster, not of node {resource}"));
        }
    }
    if REMOTE_BUCKET.if_set(now) == REMOTE_BUCKET.if_set(after) {
        return Ok(());
    }

    if let Some(url) = REMOTE_BUCKET.if_set(after)
        && !url.unwrap_or_default().to_ascii_lowercase().starts_with("s3")
    {
        return invalid(format!(
            "{REMOTE_BUCKET} must be s3://NAME/PREFIX here; a folder can only be set in the configuration of each node"
        ));
    }

    // Whether another bucket has the records is for the node that takes the request to find out.
    if REMOTE_BUCKET.is_set(after) || REMOTE_BUCKET.get(fixed).is_some() {
        return Ok(());
    }
    match image.tiered_topics().next() {
        Some(topic) => invalid(format!(
            "{REMOTE_BUCKET} cannot be unset, because topic {topic} has records there ({REMOTE_STORAGE_ENABLE}=true)"
        )),
        None => Ok(()),
    }
}
