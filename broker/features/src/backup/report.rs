//! What a restore tells its operator. It is stored in the bucket with the `Script` of the restore. So
//! fields may be added, but never changed or removed.

use highwater_core::controller::findings::KeptFinding;
use highwater_core::controller::holdings::Holding;
use highwater_protocol::message::restore_backup_response::{BackedUpTopic, RestoreWarning};
use prost::Message;
use uuid::Uuid;

use super::limits::RESTORE_SUBJECTS;

/// What comes back, and what does not.
#[derive(Clone, PartialEq, Message)]
pub struct Report {
    #[prost(message, repeated, tag = "1")]
    pub(super) topics: Vec<ReportedTopic>,
    #[prost(message, repeated, tag = "2")]
    warnings: Vec<Warning>,
    /// The warnings about what clients will miss, which health keeps after the restore of a cluster.
    #[prost(message, repeated, tag = "3")]
    pub(super) findings: Vec<KeptFinding>,
}

/// A topic that comes back, under the name that it gets.
#[derive(Clone, PartialEq, Message)]
pub(super) struct ReportedTopic {
    #[prost(bytes = "vec", tag = "1")]
    pub(super) cluster_id: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    pub(super) id: Vec<u8>,
    #[prost(string, tag = "3")]
    pub(super) name: String,
    #[prost(uint32, tag = "4")]
    pub(super) partitions: u32,
    #[prost(uint64, optional, tag = "5")]
    pub(super) bytes: Option<u64>,
    /// When any of its partitions last uploaded something, or when it was deleted.
    #[prost(int64, optional, tag = "6")]
    pub(super) saved_at: Option<i64>,
    #[prost(bool, tag = "7")]
    pub(super) is_deleted: bool,
    /// Of a deleted topic: the earliest time that can be restored.
    #[prost(int64, optional, tag = "8")]
    pub(super) earliest: Option<i64>,
}

#[derive(Clone, PartialEq, Message)]
struct Warning {
    #[prost(string, tag = "1")]
    kind: String,
    #[prost(string, tag = "2")]
    message: String,
    #[prost(string, repeated, tag = "3")]
    subjects: Vec<String>,
}

impl Report {
    /// Adds a warning. `kind` is for scripts, and `docs/reference/backups.md` lists it.
    pub(super) fn warn(&mut self, kind: &str, message: impl Into<String>) {
        self.warnings.push(Warning { kind: kind.to_owned(), message: message.into(), subjects: Vec::new() });
    }

    /// Adds a warning if it is about anything.
    pub(super) fn warn_about(&mut self, kind: &str, message: &str, subjects: impl IntoIterator<Item = String>) {
        let mut all = subjects.into_iter();
        let mut subjects: Vec<String> =
            all.by_ref().take(RESTORE_SUBJECTS).map(|subject| format!("{subject:.500}")).collect();
        let more = all.count();
        if more > 0 {
            subjects.push(format!("and {more} more"));
        }
        if !subjects.is_empty() {
            self.warnings.push(Warning { kind: kind.to_owned(), message: message.to_owned(), subjects });
        }
    }

    /// Adds a warning that health keeps until it is dismissed, if it is about anything.
    pub(super) fn warn_until_dismissed(
        &mut self,
        kind: &str,
        message: &str,
        subjects: impl IntoIterator<Item = String>,
    ) {
        let subjects: Vec<String> = subjects.into_iter().collect();
        if !subjects.is_empty() {
            self.findings.push(KeptFinding::new(&finding(message, &subjects.join(", ")), None));
        }
        self.warn_about(kind, message, subjects);
    }

    /// Adds a warning that health keeps until the cluster has these things again. Each has its name, and how it is shown.
    pub(super) fn warn_until_back(
        &mut self,
        kind: &str,
        message: &str,
        holding: Holding,
        things: impl Iterator<Item = (String, String)>,
    ) {
        let mut subjects = Vec::new();
        for (name, subject) in things {
            self.findings.push(KeptFinding::new(&finding(message, &subject), Some((holding, &name))));
            subjects.push(subject);
        }
        self.warn_about(kind, message, subjects);
    }

    /// Returns the fields of a response.
    pub fn into_fields(self) -> (Vec<BackedUpTopic>, Vec<RestoreWarning>) {
        let topics = self.topics.into_iter().map(|topic| BackedUpTopic {
            cluster_id: Uuid::from_slice(&topic.cluster_id).unwrap_or_default(),
            topic_id: Uuid::from_slice(&topic.id).unwrap_or_default(),
            name: topic.name,
            is_deleted: topic.is_deleted,
            partitions: topic.partitions.cast_signed(),
            bytes: topic.bytes.map_or(-1, u64::cast_signed),
            saved_at_ms: topic.saved_at.unwrap_or(-1),
            earliest_ms: topic.earliest.unwrap_or(-1),
        });
        let mut warnings = Vec::new();
        for Warning { kind, message, subjects } in self.warnings {
            warnings.push(RestoreWarning { kind, message, subjects });
        }
        (topics.collect(), warnings)
    }
}

fn finding(message: &str, subjects: &str) -> String {
    format!("the restore of this cluster has reported: {message}: {subjects}")
}

/// Formats milliseconds since the epoch as a time in UTC, to the second.
pub(super) fn time(ms: i64) -> String {
    jiff::Timestamp::from_millisecond(ms).map_or_else(|_| ms.to_string(), |time| format!("{time:.0}"))
}
