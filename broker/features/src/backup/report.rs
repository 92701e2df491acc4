//! What a restore tells its operator. It is stored in the bucket with the `Script` of the restore. So
//! fields may be added, but never changed or removed.

use highwater_core::controller::findings::KeptFinding;
use highwater_core::controller::holdings::Holding;
use highwater_protocol::message::restore_backup_response::{BackedUpTopic, RestoreWarning};
use prost::Message;
use uuid::Uuid;

use super::limits::RESTORE_SUBJECTS;

/// The report of a restore or backup command: the topics that it covers, and warnings about what is missing.
#[derive(Clone, PartialEq, Message)]
pub struct Report {
    #[prost(message, repeated, tag = "1")]
    pub(super) topics: Vec<ReportedTopic>,
    #[prost(message, repeated, tag = "2")]
    warnings: Vec<Warning>,
    /// The warnings about what clients will miss. `cluster health` keeps showing them after the restore of a cluster.
    #[prost(message, repeated, tag = "3")]
    pub(super) findings: Vec<KeptFinding>,
}

/// A topic in the report of a restore or backup command. A restored topic is listed under its new name.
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
    /// When any partition of the topic last uploaded something, or when the topic was deleted.
    #[prost(int64, optional, tag = "6")]
    pub(super) saved_at: Option<i64>,
    #[prost(bool, tag = "7")]
    pub(super) is_deleted: bool,
    /// The earliest time to which a deleted topic can be restored. It is `None` for other topics.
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

    /// Adds a warning that lists `subjects`, such as topics or groups. Does nothing if there are none.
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

    /// Adds a warning that lists `subjects`, and that `cluster health` shows until it is dismissed. Does nothing if
    /// there are no subjects.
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

    /// Adds a warning about missing resources of the kind `holding`, which `cluster health` shows until the cluster has
    /// them again. `things` yields the name and the display text of each resource.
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

    /// Converts the report into the topics and warnings of a response.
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
