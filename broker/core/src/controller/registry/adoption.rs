//! Brings the schemas of a topic along when it is restored from another registry's cluster. Its records name them by
//! their ids.

use std::collections::BTreeSet;

use prost::Message;

use super::name::{SubjectName, VersionName};
use super::schema::Definition;
use super::state::Registry;
use super::stored::{NewVersion, RegistryStep};
use crate::config::schema::DEFAULT_CONTEXT;
use crate::controller::change::Change;
use crate::controller::prefix_limits::state::Limits;

/// The schemas that a restored topic needs from the registry of its original cluster.
#[derive(Default)]
pub struct Adoption {
    /// The versions of the topic's subjects, each listed after the versions that it references.
    pub(in crate::controller) versions: Vec<AdoptedVersion>,
    /// The subjects of the original registry whose schema ids are missing here or mean a different schema. The topic's
    /// records may use any of these ids.
    pub other_subjects: BTreeSet<String>,
}

/// A version of another registry, with the subject that it gets in this one.
#[derive(Clone, PartialEq, Message)]
pub(in crate::controller) struct AdoptedVersion {
    #[prost(message, required, tag = "1")]
    subject: SubjectName,
    /// The version. Its `definition` is always set.
    #[prost(message, required, tag = "2")]
    version: NewVersion,
}

impl Registry {
    /// Finds the schemas that the topic `old` uses in the registry `theirs`, for its copy called `new` in this one.
    pub fn adoption(&self, theirs: &Self, old: &str, new: &str) -> Adoption {
        let mut adoption = Adoption::default();
        let mut referenced = BTreeSet::new();
        for part in ["key", "value"] {
            let renamed = SubjectName::new(DEFAULT_CONTEXT, &format!("{new}-{part}"));
            let subject = SubjectName::new(DEFAULT_CONTEXT, &format!("{old}-{part}"));
            for version in theirs.versions(&subject) {
                for name in theirs.references_in_order(&version.definition, &mut referenced) {
                    adoption.versions.extend(theirs.adopted(&name, &name.subject));
                }
                adoption.versions.extend(theirs.adopted(&subject.version(version.number), &renamed));
            }
        }

        let adopted: BTreeSet<_> = adoption.versions.iter().map(|new| (&new.subject.context, new.version.id)).collect();
        for (name, subject) in theirs.subjects.iter() {
            for version in subject.versions().filter(|version| !adopted.contains(&(&name.context, version.id))) {
                if self.schema(&name.context, version.id).is_none_or(|own| !own.definition.is_same(&version.definition))
                {
                    adoption.other_subjects.insert(name.to_string());
                }
            }
        }
        adoption
    }

    /// Returns the change that adds a version, unless it is there. Fails if its id or its number means something else.
    pub(in crate::controller) fn adopt(
        &self,
        adopted: AdoptedVersion,
        limits: &Limits,
    ) -> Result<Option<Change>, String> {
        let AdoptedVersion { subject, mut version } = adopted;
        let id = version.id;
        let definition = version.definition.take().unwrap_or_default();
        let removed = self.contexts.get(&subject.context).and_then(|context| context.removed.get(&id));
        match self.schema(&subject.context, id) {
            Some(own) if own.definition.is_same(&definition) => {}
            Some(_) => return Err(format!("schema id {id} means another schema here")),
            None if removed.is_some_and(|guid| *guid != definition.guid()) => {
                return Err(format!("schema id {id} has meant another schema here"));
            }
            None if self.is_mirrored => {
                return Err(format!("the source of a mirror may give schema id {id} to another schema"));
            }
            None => version.definition = Some(definition),
        }

        let name = subject.version(version.number);
        match self.version(&name) {
            Some(own) if own.id == id => Ok(None),
            Some(own) => Err(format!("{name} has schema id {} here, and not {id}", own.id)),
            None => {
                let step = RegistryStep::Version(version.into());
                self.check_step(&subject, &step, limits).map_err(|error| error.message)?;
                Ok(Some(step.of(&subject)))
            }
        }
    }

    fn adopted(&self, name: &VersionName, subject: &SubjectName) -> Option<AdoptedVersion> {
        let stored = self.version(name)?;
        let version = NewVersion {
            number: stored.number,
            id: stored.id,
            time_ms: stored.time_ms,
            definition: Some(Definition::clone(&stored.definition)),
            is_deleted: stored.is_deleted,
        };
        Some(AdoptedVersion { subject: subject.clone(), version })
    }

    /// Returns the versions that a schema needs and that are not in `seen` yet, each after those that it needs itself.
    fn references_in_order(&self, definition: &Definition, seen: &mut BTreeSet<VersionName>) -> Vec<VersionName> {
        let mut ordered = Vec::new();
        // A chain of references may be too long for recursion.
        let mut path = vec![(None, definition.references.iter())];
        while let Some((name, references)) = path.last_mut() {
            let Some(reference) = references.next() else {
                ordered.extend(name.take());
                path.pop();
                continue;
            };
            if let Some(version) = self.version(&reference.target)
                && seen.insert(reference.target.clone())
            {
                path.push((Some(reference.target.clone()), version.definition.references.iter()));
            }
        }
        ordered
    }
}
