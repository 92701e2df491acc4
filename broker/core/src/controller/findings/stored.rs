//! Findings in the controller's log. Fields may be added, but never changed or removed.

use prost::Message;

use crate::controller::holdings::Holding;

/// Maximum number of findings that the controller keeps. The message of each has a length limit too.
const KEPT_FINDINGS: usize = 200;

const MESSAGE_BYTES: usize = 1000;

/// Something that a restore or a promotion could not carry over, such as the password of a user.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct KeptFinding {
    /// The sentence that `cluster health` shows.
    #[prost(string, tag = "1")]
    pub message: String,
    /// The [`Holding`] of the missing item called `name`, if the cluster can detect that the item exists again.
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
    /// Returns a finding, which counts as resolved once the cluster has the item that `missing` names.
    pub fn new(message: &str, missing: Option<(Holding, &str)>) -> Self {
        Self {
            message: message[..message.floor_char_boundary(MESSAGE_BYTES)].to_owned(),
            holding: missing.map(|(holding, _)| holding.into()),
            name: missing.map(|(_, name)| name.to_owned()).unwrap_or_default(),
        }
    }
}

impl KeptFindings {
    /// Collects findings without duplicates. If there are too many, the last one reports that others were dropped.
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
