//! Findings: items that a restore or a promotion could not carry over, and whose absence clients will notice.
//! `cluster health` shows each until it is resolved or dismissed.

pub(super) mod stored;

pub use self::stored::KeptFinding;
use super::holdings::Holding;
use super::image::{Image, ResourceType};

impl KeptFinding {
    fn is_cured(&self, image: &Image) -> bool {
        let Some(Ok(holding)) = self.holding.map(Holding::try_from) else { return false };
        match holding {
            Holding::Users => image.security.credentials.of_user(&self.name).is_some(),
            Holding::GroupSettings => !image.settings(ResourceType::Group, &self.name).is_empty(),
            Holding::Topics => image.topic(&self.name).is_some(),
            Holding::Subscriptions => {
                image.subscription(&self.name).is_some_and(|subscription| subscription.missing.is_empty())
            }
            Holding::UserGroups => image.security.user_groups.iter().any(|(group, _)| *group == self.name),
            Holding::Mirrors => image.mirrors.get(&self.name).is_some(),
            Holding::Limits => image.limits.get(&self.name).is_some(),
            Holding::Acls | Holding::Quotas | Holding::ClusterSettings | Holding::Schemas | Holding::Offsets => false,
        }
    }
}

impl Image {
    /// Returns the findings that are neither resolved nor dismissed.
    pub fn open_findings(&self) -> impl Iterator<Item = &KeptFinding> {
        self.findings.list.iter().filter(|finding| !finding.is_cured(self))
    }
}
