//! Findings in the controller's log. Fields may be added, but never changed or removed.

use prost::Message;

use crate::controller::holdings::Holding;

/// Most findings that are kept, and most bytes of the message of each.
const KEPT_FINDINGS: usize = 200;

const MESSAGE_BYTES: usize = 1000;

/// One thing that was left behind.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct KeptFinding {
    /// A whole statement.
    #[prost(string, tag = "1")]
    pub message: String,
    /// The kind and the name of the thing, if the cluster can tell that it is back.
    #[prost(enumeration = "Holding", optional, tag = "2")]
    pub(super) holding: Option<i32>,
    #[prost(string, tag = "3")]
    pub(super) name: String,
}

/// Findings, the oldest first.
#[derive(Clone, PartialEq, Eq, Message)]
pub(in crate::controller) struct KeptFindings {
    #[prost(message, repeated, tag = "1")]
    pub(in crate::controller) list: Vec<KeptFinding>,
}

impl KeptFinding {
    /// Returns a finding. It is cured once the cluster has the thing that is `missing`.
    pub fn new(message: &str, missing: Option<(Holding, &str)>) -> Self {
        Self {
            message: message[..message.floor_char_boundary(MESSAGE_BYTES)].to_owned(),
            holding: missing.map(|(holding, _)| holding.into()),
            name: missing.map(|(_, name)| name.to_owned()).unwrap_or_default(),
        }
    }
}

impl KeptFindings {
    /// Keeps each finding once. If there are too many, the last one says so.
    pub(in crate::controller) fn of(findings: impl IntoIterator<Item = KeptFinding>) -> Self {
        let mut list = Vec::new();
        for finding in findings {
            if list.len() == KEPT_FINDINGS {
                list.push(KeptFinding::new("a restore or a promotion has printed more findings than are kept", None));
                break;
            }
            if !list.contains(&finding) {
                list.push(finding);
            }
        }
        Self { list }
    }
}
