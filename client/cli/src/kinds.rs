//! The kinds that the client reports only as texts. Commands decide by these enums, and print the texts.

use highwater_client::admin::{ConfigEntry, RestoreWarning};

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
