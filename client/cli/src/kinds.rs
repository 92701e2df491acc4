//! The kinds and states that the client reports as texts. Commands decide by these enums, and print the texts.

use highwater_client::admin::{ClusterBackup, ConfigEntry, RestoreWarning};

/// Where the value of a setting was set.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SettingSource {
    Topic,
    Group,
    Broker,
    Other,
}

impl SettingSource {
    pub(crate) fn of(setting: &ConfigEntry) -> Self {
        match setting.source {
            "topic" => Self::Topic,
            "group" => Self::Group,
            "broker" => Self::Broker,
            _ => Self::Other,
        }
    }
}

/// The protocol of a group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum GroupKind {
    Share,
    Other,
}

impl GroupKind {
    pub(crate) fn parse(kind: &str) -> Self {
        match kind {
            "share" => Self::Share,
            _ => Self::Other,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum GroupState {
    Stable,
    Other,
}

impl GroupState {
    pub(crate) fn parse(state: &str) -> Self {
        match state {
            "Stable" => Self::Stable,
            _ => Self::Other,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TransactionState {
    Ongoing,
    /// Its outcome is decided, but some of its partitions lack their markers.
    Prepared,
    Other,
}

impl TransactionState {
    pub(crate) fn parse(state: &str) -> Self {
        match state {
            "Ongoing" => Self::Ongoing,
            _ if state.starts_with("Prepare") => Self::Prepared,
            _ => Self::Other,
        }
    }
}

/// The state of a cluster that has backups in the bucket.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum BackupState {
    Own,
    Recent,
    Other,
}

impl BackupState {
    pub(crate) fn of(cluster: &ClusterBackup) -> Self {
        match cluster.state.as_str() {
            "own" => Self::Own,
            "recent" => Self::Recent,
            _ => Self::Other,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RestoreWarningKind {
    /// Nothing is left to change.
    Done,
    Other,
}

impl RestoreWarningKind {
    pub(crate) fn of(warning: &RestoreWarning) -> Self {
        match warning.kind.as_str() {
            "done" => Self::Done,
            _ => Self::Other,
        }
    }
}
