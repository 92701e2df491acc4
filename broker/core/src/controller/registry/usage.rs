//! What subjects count against the limits of their prefixes, in all contexts together.
//!
//! Each version counts its whole schema, also if others share it. So what one team deletes changes nothing for another.

use highwater_protocol::limit::Amount;
use prost::Message;

use super::error::{Code, RegistryError};
use super::fold::entry_bytes;
use super::name::SubjectName;
use super::state::Registry;
use super::stored::{Deletion, RegistryStep};
use crate::controller::change::{Change, Kind};
use crate::controller::prefix_limits::state::Limits;

/// How many times a prefix or the registry may fill and empty its byte limit. The controller's log keeps deleted
/// schemas, so without this limit they could fill all disks.
pub(super) const MAX_REFILLS: u64 = 100;

impl Registry {
    /// Returns the stored bytes of the subjects that belong to topics with this name prefix. A subject belongs to the
    /// topic whose ACLs apply to it.
    pub fn bytes_with_prefix(&self, prefix: &str) -> u64 {
        let mut bytes = 0;
        for context in self.contexts_with_subjects() {
            let first = SubjectName::new(context, prefix);
            for (name, subject) in self.subjects(&first).filter(|(name, _)| name.topic().starts_with(prefix)) {
                bytes += self.bytes_of_entries(name);
                bytes += subject.versions().map(|version| version.definition.encoded_len() as u64).sum::<u64>();
            }
        }
        bytes
    }

    pub(super) fn check_step(
        &self,
        subject: &SubjectName,
        step: &RegistryStep,
        limits: &Limits,
    ) -> Result<(), RegistryError> {
        let mut added = self.cost(subject, step);
        if let RegistryStep::Version(new) = step
            && let Some(shared) = self.schema(&subject.context, new.id)
        {
            added += shared.definition.encoded_len() as u64;
        }
        if added == 0 {
            return Ok(());
        }

        for limits in limits.of_topic(subject.topic()) {
            let Some(limit) = limits.amount(Amount::Schemas) else { continue };
            let prefix = &limits.prefix;
            if limits.removed_schema_bytes > limit.saturating_mul(MAX_REFILLS) {
                let message = format!(
                    "the prefix \"{prefix}\" has deleted more than {MAX_REFILLS} times its limit of {limit} bytes of schemas, \
                     which stay in the controller's log: ask an administrator for a higher limit"
                );
                return Err(RegistryError::new(Code::TooLarge, message));
            }

            let total = self.bytes_with_prefix(prefix) + added;
            if total > limit {
                let message = format!(
                    "the prefix \"{prefix}\" would have {total} bytes of schemas, and its limit is {limit}: permanently delete \
                     versions that no record uses, or ask an administrator for more"
                );
                return Err(RegistryError::new(Code::TooLarge, message));
            }
        }
        Ok(())
    }

    /// Returns the changes that add the bytes of permanently deleted versions to the counters of the prefixes that
    /// limit their subject.
    pub(super) fn count_removal(&self, subject: &SubjectName, step: &RegistryStep, limits: &Limits) -> Vec<Change> {
        let RegistryStep::Deleted(Deletion { numbers, is_permanent: true }) = step else { return Vec::new() };
        let versions = numbers.iter().filter_map(|number| self.version(&subject.version(*number)));
        let bytes: usize = versions.map(|version| entry_bytes(subject) + version.definition.encoded_len()).sum();

        let mut changes = Vec::new();
        for limits in limits.of_topic(subject.topic()).filter(|limits| limits.amount(Amount::Schemas).is_some()) {
            let mut counted = limits.clone();
            counted.removed_schema_bytes += bytes as u64;
            changes.push(Kind::Limits(counted).into());
        }
        changes
    }

    /// Returns the names of the contexts that have a subject. Unlike [`Self::contexts`], this includes those with only
    /// settings.
    fn contexts_with_subjects(&self) -> impl Iterator<Item = &str> {
        let firsts = std::iter::successors(self.subjects.first(), |(name, _)| {
            let after_context = SubjectName::new(&format!("{}\0", name.context), "");
            self.subjects.range(after_context..).next()
        });
        firsts.map(|(name, _)| name.context.as_str())
    }
}
