//! Deleting versions: soft at first, so that records can still be read, and then for good.

use super::error::{Code, RegistryError};
use super::name::SubjectName;
use super::settings::Mode;
use super::state::{Registry, Version};
use super::stored::Deletion;

impl Registry {
    /// Returns the deletion of all versions of a subject.
    pub fn subject_deletion(&self, subject: &SubjectName, is_permanent: bool) -> Result<Deletion, RegistryError> {
        self.find(subject, None, true)?;
        let has_live = self.live_versions(subject).next().is_some();
        check_order(
            &format!("subject {subject}"),
            has_live,
            is_permanent,
            [Code::SubjectIsLive, Code::SubjectIsDeleted],
        )?;
        let versions = self.versions(subject).filter(|version| version.is_deleted == is_permanent);
        Ok(Deletion { numbers: versions.map(|version| version.number).collect(), is_permanent })
    }

    /// Returns the deletion of one version, or else of the latest.
    pub fn version_deletion(
        &self,
        subject: &SubjectName,
        number: Option<i32>,
        is_permanent: bool,
    ) -> Result<Deletion, RegistryError> {
        let &Version { number, is_deleted, .. } = self.find(subject, number, number.is_some() || is_permanent)?;
        let name = subject.version(number).to_string();
        check_order(&name, !is_deleted, is_permanent, [Code::VersionIsLive, Code::VersionIsDeleted])?;
        Ok(Deletion { numbers: vec![number], is_permanent })
    }

    pub(super) fn has_deleted(&self, subject: &SubjectName, deletion: &Deletion) -> bool {
        let mut left = deletion.numbers.iter().filter_map(|number| self.version(&subject.version(*number)));
        left.all(|version| version.is_deleted && !deletion.is_permanent)
    }

    /// Checks that the mode allows a deletion, and that it breaks no reference. A live version needs its references
    /// live, and a soft-deleted one needs them stored.
    pub(super) fn check_deletion(&self, subject: &SubjectName, deletion: &Deletion) -> Result<(), RegistryError> {
        self.check_mode(subject, &[Mode::ReadWrite, Mode::Import], "deletion")?;
        if planted!(ReferencedVersionDeleted) {
            return Ok(());
        }
        for name in deletion.numbers.iter().map(|number| subject.version(*number)) {
            for referrer in self.referrers(&name) {
                let is_deleted_too =
                    referrer.subject == *subject && deletion.numbers.binary_search(&referrer.number).is_ok();
                if is_deleted_too {
                    continue;
                }
                if deletion.is_permanent || self.is_live(referrer) {
                    let how = if deletion.is_permanent { " permanently" } else { "" };
                    let message = format!("{name} is referenced by {referrer}: keep it, or delete that{how} first");
                    return Err(RegistryError::new(Code::Referenced, message));
                }
            }
        }
        Ok(())
    }
}

/// Checks that a soft deletion comes once, and before the permanent one.
fn check_order(name: &str, is_live: bool, is_permanent: bool, [live, deleted]: [Code; 2]) -> Result<(), RegistryError> {
    match (is_live, is_permanent) {
        (true, true) => {
            Err(RegistryError::new(live, format!("{name} is live: delete it without permanent=true first")))
        }
        (false, false) => Err(RegistryError::new(deleted, format!("{name} is soft-deleted already"))),
        _ => Ok(()),
    }
}
