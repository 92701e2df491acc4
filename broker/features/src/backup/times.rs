//! Finds the time before which a restore has all that was acknowledged.
//!
//! A manifest has the time of its last upload, which cannot tell an idle partition from one whose uploads have failed since. Later
//! evidence can: the next manifest, the heartbeat, or the last backup of a deleted topic. It counts only if it names the same end.

use std::collections::BTreeMap;

use highwater_common::wording::ranges;
use highwater_core::controller::backup::SavedTopic;
use highwater_node::peer::backups::Reach;
use highwater_protocol::ids::PartitionId;
use prost::Message;
use uuid::Uuid;

use super::objects::{StateObject, overdue_ms};
use super::partitions::{PartitionBackup, Survey, TopicSource};
use super::report::{Report, time};
use super::tasks::Reports;

/// The backup progress of each partition, as its leader has reported it.
#[derive(Clone, Default)]
pub(super) struct Reaches(pub(super) BTreeMap<PartitionId, Reach>);

/// The backup progress of one partition, as stored in the bucket. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Message)]
pub(super) struct SavedReach {
    #[prost(bytes = "vec", tag = "1")]
    topic_id: Vec<u8>,
    #[prost(int32, tag = "2")]
    partition: i32,
    #[prost(message, required, tag = "3")]
    reach: Reach,
}

/// The information besides the manifests that shows up to which time a backup has all acknowledged records.
pub(super) struct Evidence<'a> {
    pub(super) reaches: Reaches,
    /// The last state backup of the cluster that wrote the backup.
    pub(super) state: Option<&'a StateObject>,
    /// The requested restore time, or the time at which the cluster stopped or the topic was deleted.
    pub(super) at_ms: i64,
}

impl Reaches {
    pub(super) fn add_reported(&mut self, reports: &Reports) {
        self.0.extend(reports.iter().filter_map(|(id, report)| Some((*id, report.reach?))));
    }

    pub(super) fn add_saved(&mut self, saved: &[SavedReach]) {
        for SavedReach { topic_id, partition, reach } in saved {
            self.0.insert((Uuid::from_slice(topic_id).unwrap_or_default(), *partition), *reach);
        }
    }

    pub(super) fn to_saved(&self) -> Vec<SavedReach> {
        let mut saved = Vec::new();
        for (&(topic_id, partition), &reach) in &self.0 {
            saved.push(SavedReach { topic_id: topic_id.as_bytes().to_vec(), partition, reach });
        }
        saved
    }
}

impl Evidence<'_> {
    /// Warns of partitions whose backups are much older than the rest, and reports the time before which the other
    /// partitions have all acknowledged records.
    pub(super) fn report(&self, survey: &Survey, topics: &[(TopicSource, &SavedTopic)], report: &mut Report) {
        let old_ms = self.state.map_or(0, |state| self.at_ms.min(state.saved_at).saturating_sub(usual_age_ms(state)));
        let mut complete_ms = None;
        let mut old = Vec::new();
        for (source, topic) in topics {
            let mut old_partitions = Vec::new();
            let mut oldest_ms = i64::MAX;
            for (partition, backup) in survey.finished(topic) {
                let time_ms = self.complete_ms((source.topic_id, partition), backup).min(self.at_ms);
                if time_ms < old_ms {
                    old_partitions.push(partition);
                    oldest_ms = oldest_ms.min(time_ms);
                } else {
                    complete_ms = Some(time_ms.min(complete_ms.unwrap_or(i64::MAX)));
                }
            }

            if old_partitions.len() == topic.partitions as usize {
                old.push(format!("{} ({})", topic.name, time(oldest_ms)));
            } else if !old_partitions.is_empty() {
                old.push(format!("{} [{}] ({})", topic.name, ranges(&old_partitions), time(oldest_ms)));
            }
        }

        let message = match complete_ms {
            Some(time_ms) => format!(
                "The backup has all records that were acknowledged before {}, unless retention or a trim had deleted them, or another warning names their topic",
                time(time_ms)
            ),
            None => format!("No topic is known to have all its records up to {}", time(self.at_ms)),
        };
        report.warn("time", message);
        report.warn_until_dismissed(
            "old_backup",
            "The backups of these are older, and may lack the records since that time",
            old,
        );
    }

    fn complete_ms(&self, id: PartitionId, backup: &PartitionBackup) -> i64 {
        let of_manifests = backup.saved_at.max(backup.confirmed_until.unwrap_or(0));
        if let Some(reach) = self.reaches.0.get(&id)
            && reach.next_offset == backup.offsets.end
        {
            return of_manifests.max(reach.complete_at);
        }

        // Earlier releases have only noted which topics were overdue.
        if self.reaches.0.is_empty()
            && backup.confirmed_until.is_none()
            && let Some(state) = self.state
            && !state.overdue.iter().any(|topic_id| topic_id == id.0.as_bytes())
            && state.state.topics.iter().any(|topic| topic.id == id.0.as_bytes())
        {
            return of_manifests.max(state.saved_at.saturating_sub(usual_age_ms(state)));
        }
        of_manifests
    }
}

/// Returns how much older than a state backup the backup of a partition may be without being overdue. It includes one
/// more backup interval, because overdue partitions are detected only once per interval.
fn usual_age_ms(state: &StateObject) -> i64 {
    overdue_ms(state.interval_ms).saturating_add(state.interval_ms)
}
