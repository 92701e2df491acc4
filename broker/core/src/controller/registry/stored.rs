//! The registry in the controller's log. Fields may be added, but never changed or removed.

use prost::{Message, Oneof};

use super::name::SubjectName;
use super::schema::Definition;
use super::settings::SubjectSettings;

#[derive(Clone, PartialEq, Message)]
pub(in crate::controller) struct RegistryChange {
    #[prost(message, required, tag = "1")]
    pub(super) subject: SubjectName,
    #[prost(oneof = "RegistryStep", tags = "2, 3, 4, 5, 6, 7")]
    pub(super) step: Option<RegistryStep>,
}

#[derive(Clone, PartialEq, Oneof)]
pub(super) enum RegistryStep {
    #[prost(message, tag = "2")]
    Version(Box<NewVersion>),
    #[prost(message, tag = "3")]
    Deleted(Deletion),
    #[prost(message, tag = "4")]
    Settings(NewSettings),
    #[prost(int32, tag = "5")]
    IdFloor(i32),
    /// The highest id and the removed ids of a context. Only snapshots have this, because they omit removed versions.
    #[prost(message, tag = "6")]
    Context(ContextHistory),
    /// Sets the registry's counters. Only snapshots contain this step.
    #[prost(message, tag = "7")]
    Counters(Counters),
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct NewVersion {
    #[prost(int32, tag = "1")]
    pub(super) number: i32,
    #[prost(int32, tag = "2")]
    pub(super) id: i32,
    #[prost(int64, tag = "3")]
    pub(super) time_ms: i64,
    /// The schema, unless the registry already has its id.
    #[prost(message, optional, tag = "4")]
    pub(super) definition: Option<Definition>,
    /// Whether the version is soft-deleted. Only snapshots and restores set this.
    #[prost(bool, tag = "5")]
    pub(super) is_deleted: bool,
}

/// Versions of one subject to delete.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Deletion {
    /// The numbers of the versions, sorted.
    #[prost(int32, repeated, tag = "1")]
    pub numbers: Vec<i32>,
    /// Whether to remove the versions permanently. Otherwise they are soft-deleted.
    #[prost(bool, tag = "2")]
    pub is_permanent: bool,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct NewSettings {
    #[prost(message, required, tag = "1")]
    pub(super) settings: SubjectSettings,
    /// The subject's revision. Only snapshots set this.
    #[prost(uint64, optional, tag = "2")]
    pub(super) revision: Option<u64>,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct ContextHistory {
    #[prost(int32, tag = "1")]
    pub(super) highest_id: i32,
    #[prost(int32, repeated, tag = "2")]
    pub(super) removed_ids: Vec<i32>,
    #[prost(bytes = "vec", repeated, tag = "3")]
    pub(super) removed_guids: Vec<Vec<u8>>,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Counters {
    #[prost(uint64, tag = "1")]
    pub(super) bytes: u64,
    #[prost(uint64, tag = "2")]
    pub(super) epoch: u64,
}

impl RegistryChange {
    /// Returns the subject and what happens to it, for the audit log. Internal bookkeeping gives `None`.
    pub(in crate::controller) fn describe(&self) -> Option<(&SubjectName, String)> {
        let detail = match self.step.as_ref()? {
            RegistryStep::Version(new) => format!("register version {} with id {}", new.number, new.id),
            RegistryStep::Settings(_) => "change the settings".to_owned(),
            _ => return None,
        };
        Some((&self.subject, detail))
    }

    /// Whether the change only updates counters, and neither a schema nor a setting.
    pub(in crate::controller) fn is_counter(&self) -> bool {
        matches!(self.step, Some(RegistryStep::IdFloor(_) | RegistryStep::Counters(_)))
    }
}
