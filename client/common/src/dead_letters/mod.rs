//! The dead letters of a share group or a subscription: reading them, and sending their records again.
//!
//! Letters are in the group's dead-letter topic. While it has none, its queues keep the offsets of the failed records
//! instead.
//!
//! Any client that may write to the topic of the letters can forge one. So a letter counts only if it names the group that
//! the user has named, and leads only to a topic that this group reads. All requests have the user's own rights.
//!
//! How far the letters have been sent again is kept as the offsets of a second share group, [`progress_group`], which
//! has no members. Unlike those of a consumer group, they do not expire.

mod dead_letter;
mod discard;
mod kept;
mod mirrored;
mod reader;
mod resend;
mod selection;
mod topic;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use highwater_client::admin::{Admin, FORMATS, FailedRecords, Operation};
use highwater_client::{Client, ErrorCode, Isolation, Kind};

pub use self::dead_letter::DeadLetter;
pub use self::discard::Discarded;
use self::kept::KeptLetters;
pub(crate) use self::kept::{failed_count, without_deleted};
pub(crate) use self::mirrored::MirroredTopics;
pub use self::reader::DeadLetterReader;
pub use self::resend::{Outcome, Resender};
pub use self::selection::{DeadLetterId, DeadLetterRange, Selection};
pub use self::topic::{COPY_SETTING, prepare_group_topic, prepare_subscription_topic};
use crate::position::{Position, resolve};
pub use crate::subscription::SUBSCRIPTION_TOPIC_SETTING;

/// The setting of a group that names the topic of its letters.
pub const GROUP_TOPIC_SETTING: &str = "errors.deadletterqueue.topic.name";
/// The topic setting that allows share groups to write their dead letters to a topic.
pub const CONSENT_SETTING: &str = "errors.deadletterqueue.group.enable";
/// The feature level from which on queues keep their failed records.
const KEPT_LETTERS_LEVEL: i16 = 17;

/// Why letters cannot be read or sent.
#[derive(Debug, thiserror::Error)]
pub enum DeadLetterError {
    /// A request failed.
    #[error(transparent)]
    Client(#[from] highwater_client::Error),
    /// The group has no topic for letters, or a chosen letter does not exist.
    #[error("{0}")]
    NotFound(String),
    /// The state of the cluster does not allow the command.
    #[error("{0}")]
    Rejected(String),
    /// The topic of the letters could not be read in time.
    #[error("{0}")]
    TimedOut(String),
}

/// The letters of one group.
#[derive(Clone, Debug)]
pub struct DeadLetters {
    client: Client,
    /// The share group or subscription.
    pub group: String,
    /// The topic of its letters, if it has one.
    pub topic: Option<String>,
    /// Whether it may have such a topic nevertheless, because the user may not see its settings.
    pub hides_topic: bool,
    /// The failed records that its queues keep.
    failed: Vec<FailedRecords>,
    /// Whether it is a paused subscription.
    is_paused: bool,
    /// The topics of the subscription, if it is one.
    subscribed: Option<BTreeSet<String>>,
}

/// Returns the id of the consumer group whose committed offsets record how far the dead letters of `group` have been
/// resent.
pub fn progress_group(group: &str) -> String {
    format!("{group}.resent-letters")
}

impl DeadLetters {
    /// Finds the letters of a share group or subscription: in `topic` alone, or else in its queues and in the topic
    /// that its settings name.
    pub async fn find(client: &Client, group: &str, topic: Option<&str>) -> Result<Self, DeadLetterError> {
        let admin = client.admin();
        let subscription = match admin.describe_subscription(group).await {
            Ok(subscription) => Some(subscription),
            Err(error) if crate::subscription::is_absent(&error) => None,
            Err(error) => return Err(error.into()),
        };
        let failed = if topic.is_some() { None } else { failed_records(&admin, group).await? };
        let has_failed = failed.as_ref().is_some_and(|failed| !failed.is_empty());

        if let Some(topic) = topic {
            // A mistyped name must not look like a topic without letters.
            admin.describe_topic(topic).await.map_err(|error| error.needing(Operation::Read))?;
        }

        let mut hides_topic = false;
        let topic = match (topic, &subscription) {
            (Some(topic), _) => Some(topic.to_owned()),
            (None, Some(subscription)) => subscription.setting(SUBSCRIPTION_TOPIC_SETTING).map(str::to_owned),
            (None, None) => {
                let settings = match admin.describe_group_configs(group).await {
                    Err(error) if error.kind() == Kind::Denied && has_failed => {
                        hides_topic = true;
                        Vec::new()
                    }
                    settings => settings?,
                };
                settings.into_iter().find(|entry| entry.name == GROUP_TOPIC_SETTING).and_then(|entry| entry.value)
            }
        };

        let topic = topic.map(|name| name.trim().to_owned()).filter(|name| !name.is_empty());

        if topic.is_none() && subscription.is_none() && !has_failed {
            admin.describe_share_group(group).await?;
        }
        if topic.is_none() && failed.is_none() {
            let noun = if subscription.is_some() { "subscription" } else { "group" };
            return Err(DeadLetterError::NotFound(format!(
                "{noun} {group} has no topic for dead letters: name one with `highwater {noun} alter --dead-letter`"
            )));
        }

        if topic.is_none() && !has_failed {
            check_level(&admin).await?;
        }

        let is_paused = subscription.as_ref().is_some_and(|subscription| subscription.is_paused);
        let subscribed =
            subscription.map(|subscription| subscription.topics().into_iter().map(str::to_owned).collect());
        Ok(Self {
            client: client.clone(),
            group: group.to_owned(),
            topic,
            hides_topic,
            failed: failed.unwrap_or_default(),
            is_paused,
            subscribed,
        })
    }

    /// Begins to read letters, partition by partition and the oldest first. Those that are written from now on are left out.
    pub async fn read(&self, selection: &Selection) -> Result<DeadLetterReader, DeadLetterError> {
        let mut kept = KeptLetters::select(&self.failed, selection, self.topic.is_some())?;
        let merged = if matches!(selection, Selection::Chosen(_)) { Vec::new() } else { kept.take_merged() };
        let ranges = match &self.topic {
            Some(topic) => self.topic_ranges(topic, selection).await?,
            None => Vec::new(),
        };

        let mut reader = DeadLetterReader::new(self.clone(), kept, ranges);
        reader.merged = merged;
        Ok(reader)
    }

    /// Returns the selected offsets of the letters' topic.
    async fn topic_ranges(
        &self,
        topic: &str,
        selection: &Selection,
    ) -> Result<Vec<(i32, Range<i64>)>, DeadLetterError> {
        let logs = self.logs(topic).await?;
        let ranges = match selection {
            Selection::All => logs.into_iter().collect(),
            Selection::Waiting => {
                let progress = self.progress().await?;
                let mut waiting = Vec::new();
                for (partition, log) in logs {
                    let start = match progress.get(&partition) {
                        Some(&next) if next <= log.end => next,
                        // Progress beyond the end is from records that the log has lost.
                        _ => 0,
                    };
                    waiting.push((partition, start.max(log.start)..log.end));
                }
                waiting
            }
            Selection::Chosen(chosen) => Self::chosen_ranges(topic, chosen, &logs)?,
        };
        Ok(ranges)
    }

    /// Returns the first `limit` letters of [`Self::read`].
    pub async fn list(&self, selection: &Selection, limit: usize) -> Result<Vec<DeadLetter>, DeadLetterError> {
        let mut reader = self.read(selection).await?;
        let mut letters = Vec::new();
        while letters.len() < limit
            && let Some(more) = reader.next().await?
        {
            letters.extend(more);
        }
        letters.truncate(limit);
        Ok(letters)
    }

    /// Returns for each partition of the letters' topic the offset before which all have been sent again.
    pub async fn progress(&self) -> Result<BTreeMap<i32, i64>, DeadLetterError> {
        let offsets = match self.client.admin().share_group_offsets(&progress_group(&self.group)).await {
            Err(error) if error.kind() == Kind::Broker(ErrorCode::GroupIdNotFound) => Vec::new(),
            offsets => offsets?,
        };
        let own = offsets.into_iter().filter(|offset| Some(&offset.topic) == self.topic.as_ref());
        Ok(own.filter_map(|offset| Some((offset.partition, offset.start?))).collect())
    }

    /// Returns the offsets that each partition has now. A topic that does not exist has no letters.
    async fn logs(&self, name: &str) -> Result<BTreeMap<i32, Range<i64>>, DeadLetterError> {
        // The reader of these offsets stops before an open transaction.
        let admin = self.client.admin().isolation(Isolation::ReadCommitted);
        let topic = match admin.describe_topic(name).await {
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => return Ok(BTreeMap::new()),
            topic => topic.map_err(|error| error.needing(Operation::Read))?,
        };
        let partitions: Vec<i32> = topic.partitions.iter().map(|partition| partition.index).collect();
        let ends = resolve(&admin, name, &partitions, [Position::Earliest, Position::Latest]).await?;
        let mut logs = BTreeMap::new();
        for (partition, ends) in partitions.into_iter().zip(ends) {
            let [start, end] = ends?;
            logs.insert(partition, start..end);
        }
        Ok(logs)
    }

    /// Returns the chosen offsets in order, each once.
    fn chosen_ranges(
        topic: &str,
        chosen: &[DeadLetterRange],
        logs: &BTreeMap<i32, Range<i64>>,
    ) -> Result<Vec<(i32, Range<i64>)>, DeadLetterError> {
        let mut chosen: Vec<_> = chosen.iter().filter(|choice| choice.topic.is_none()).collect();
        chosen.sort();
        let mut ranges: Vec<(i32, Range<i64>)> = Vec::new();
        for choice in chosen {
            let log = logs.get(&choice.partition).cloned().unwrap_or_default();
            let range = choice.first.max(log.start)..choice.last.saturating_add(1).min(log.end);
            if range.is_empty() {
                return Err(DeadLetterError::NotFound(format!("topic {topic} has no letter {choice}")));
            }
            match ranges.last_mut() {
                Some((partition, last)) if *partition == choice.partition && range.start <= last.end => {
                    last.end = last.end.max(range.end);
                }
                _ => ranges.push((choice.partition, range)),
            }
        }
        Ok(ranges)
    }
}

/// Returns the failed records that the queues of a group keep, or `None` if the cluster keeps none.
async fn failed_records(admin: &Admin, group: &str) -> Result<Option<Vec<FailedRecords>>, DeadLetterError> {
    match admin.failed_records(group).await {
        Ok(failed) => Ok(Some(without_deleted(admin, failed).await)),
        Err(error) if error.kind() == Kind::Protocol => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// Checks that the cluster's feature level lets queues keep their failed records.
async fn check_level(admin: &Admin) -> Result<(), DeadLetterError> {
    let features = admin.describe_features().await?;
    if features.get(FORMATS).is_some_and(|feature| feature.level < KEPT_LETTERS_LEVEL) {
        return Err(DeadLetterError::Rejected(format!(
            "without a dead-letter topic, failed records are not kept below {FORMATS} {KEPT_LETTERS_LEVEL}: upgrade all \
             nodes, then run `highwater cluster upgrade finish`"
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The console works on a task of its HTTP server.
    #[test]
    fn the_work_can_move_between_threads() {
        fn is_send(_: impl Send) {}
        let _compiles = |letters: &DeadLetters, resender: &mut Resender| {
            is_send(DeadLetters::find(&letters.client, "", None));
            is_send(letters.list(&Selection::All, 1));
            is_send(letters.resend(&Selection::All, false));
            is_send(letters.discard(&Selection::All));
            is_send(resender.next());
        };
    }
}
