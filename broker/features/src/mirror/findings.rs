//! What a mirror tells its operator about things that it does not copy, or that will not work here.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use highwater_core::controller::holdings::Holding;
use highwater_protocol::mirror::Severity;

use super::limits::{MIRROR_FINDING_BYTES, MIRROR_FINDINGS};

/// A problem that a mirror reports to its operator. The most severe ones sort first.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    pub severity: Severity,
    pub kind: FindingKind,
    /// The name of the affected resource; empty if the finding is about several.
    pub name: String,
    /// A complete sentence that can be shown without the kind and the name.
    pub message: String,
    /// The kind of the named resource, if this report says that the mirror did not copy it.
    pub left_out: Option<Holding>,
}

/// The kind of resource that a mirror's warning is about. Lists are sorted in this order, which is alphabetical.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum FindingKind {
    Acl,
    Feature,
    Group,
    Limit,
    LocalAcl,
    Pattern,
    Quota,
    Retention,
    Right,
    Schema,
    Setting,
    Source,
    Space,
    Subscription,
    Topic,
    User,
}

impl FindingKind {
    /// Returns the name of this kind of finding in a response.
    pub fn name(self) -> &'static str {
        match self {
            Self::Acl => "acl",
            Self::Feature => "feature",
            Self::Group => "group",
            Self::Limit => "limit",
            Self::LocalAcl => "local acl",
            Self::Pattern => "pattern",
            Self::Quota => "quota",
            Self::Retention => "retention",
            Self::Right => "right",
            Self::Schema => "schema",
            Self::Setting => "setting",
            Self::Source => "source",
            Self::Space => "space",
            Self::Subscription => "subscription",
            Self::Topic => "topic",
            Self::User => "user",
        }
    }
}

impl Finding {
    pub fn new(severity: Severity, kind: FindingKind, name: &str, message: &str) -> Self {
        let cut = |text: &str| text[..text.floor_char_boundary(MIRROR_FINDING_BYTES)].to_owned();
        Self { severity, kind, name: cut(name), message: cut(message), left_out: None }
    }
}

impl Ord for Finding {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        let own = (Reverse(self.severity), self.kind, &self.name, &self.message);
        own.cmp(&(Reverse(other.severity), other.kind, &other.name, &other.message))
    }
}

impl PartialOrd for Finding {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

/// Whether a finding about the topic `name` is relevant to `topics`. An empty list stands for all topics.
pub fn concerns_topics(name: &str, topics: &[String]) -> bool {
    topics.is_empty() || topics.iter().any(|topic| topic == name)
}

/// The problems that one sync pass of a mirror found. Keeps the first few of each severity and kind, and counts the
/// others.
#[derive(Default)]
pub struct Findings(BTreeMap<(Severity, FindingKind), FindingsOfKind>);

#[derive(Default)]
struct FindingsOfKind {
    kept: BTreeSet<Finding>,
    unlisted: usize,
}

impl Findings {
    pub fn add(&mut self, finding: Finding) {
        let FindingsOfKind { kept, unlisted } = self.0.entry((finding.severity, finding.kind)).or_default();
        kept.insert(finding);
        if kept.len() > MIRROR_FINDINGS {
            kept.pop_last();
            *unlisted += 1;
        }
    }

    pub fn list(&self) -> Vec<Finding> {
        let mut list = Vec::new();
        for (&(severity, kind), FindingsOfKind { kept, unlisted }) in &self.0 {
            list.extend(kept.iter().cloned());
            if *unlisted > 0 {
                let message = format!("{unlisted} more findings of the kind {} are not listed", kind.name());
                list.push(Finding::new(severity, kind, "", &message));
            }
        }
        list.sort();
        list
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_warnings_hide_no_blocking_finding() {
        let mut findings = Findings::default();
        for number in 0..MIRROR_FINDINGS + 7 {
            findings.add(Finding::new(
                Severity::Warning,
                FindingKind::Topic,
                &number.to_string(),
                &"é".repeat(MIRROR_FINDING_BYTES),
            ));
        }
        findings.add(Finding::new(Severity::Blocking, FindingKind::Topic, "z", "conflict"));

        let list = findings.list();
        assert_eq!((list.len(), list[0].name.as_str()), (MIRROR_FINDINGS + 2, "z"));
        assert_eq!(list[1].message, "7 more findings of the kind topic are not listed");
        assert_eq!(list[2].message.len(), MIRROR_FINDING_BYTES);
    }
}
