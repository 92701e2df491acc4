//! Folds changes into the registry, and turns the registry back into changes for a snapshot.

use std::sync::Arc;

use prost::Message;
use rpds::RedBlackTreeSetSync;

use super::name::{SubjectName, VersionName};
use super::schema::Definition;
use super::settings::SubjectSettings;
use super::state::{Registry, SchemaContext, StoredSchema, Subject, Version};
use super::stored::{ContextHistory, Counters, Deletion, NewSettings, NewVersion, RegistryChange, RegistryStep};
use crate::controller::change::{Change, Kind};
use crate::controller::uuids::uuid_of;

/// The bytes that each version or setting counts against `registry.max.bytes`, in addition to the name of its subject.
const ENTRY_BYTES: usize = 256;

impl RegistryStep {
    pub(super) fn of(self, subject: &SubjectName) -> Change {
        Kind::Registry(RegistryChange { subject: subject.clone(), step: Some(self) }).into()
    }
}

impl Registry {
    /// Whether a change is one that [`Self::as_changes`] makes, and replaces no version.
    pub(in crate::controller) fn may_restore(&self, change: &RegistryChange) -> bool {
        match &change.step {
            Some(RegistryStep::Version(new)) => self.version(&change.subject.version(new.number)).is_none(),
            Some(RegistryStep::Deleted(_)) | None => false,
            Some(
                RegistryStep::Settings(_)
                | RegistryStep::IdFloor(_)
                | RegistryStep::Context(_)
                | RegistryStep::Counters(_),
            ) => true,
        }
    }

    /// Returns what a step adds to [`Self::bytes`].
    pub(super) fn cost(&self, subject: &SubjectName, step: &RegistryStep) -> u64 {
        let entry = entry_bytes(subject);
        let bytes = match step {
            RegistryStep::Version(new) => entry + new.definition.as_ref().map_or(0, Message::encoded_len),
            RegistryStep::Settings(_) if !self.subjects.contains_key(subject) => entry,
            _ => 0,
        };
        bytes as u64
    }

    pub(in crate::controller) fn fold(&mut self, change: RegistryChange) {
        let RegistryChange { subject, step: Some(step) } = change else { return };
        self.written_bytes += self.cost(&subject, &step);
        self.epoch += 1;
        match step {
            RegistryStep::Version(new) => self.add_version(subject, *new),
            RegistryStep::Deleted(deletion) => self.delete_versions(&subject, &deletion),
            RegistryStep::Settings(NewSettings { settings, revision }) => self.change_subject(&subject, |stored| {
                stored.settings = settings;
                stored.revision = revision.unwrap_or(stored.revision);
            }),
            RegistryStep::IdFloor(id) => self.id_floor = id,
            RegistryStep::Context(history) => {
                let mut context = self.contexts.get(&subject.context).cloned().unwrap_or_default();
                let guids = history.removed_guids.iter().map(|guid| uuid_of(guid));
                context.removed = history.removed_ids.into_iter().zip(guids).collect();
                context.highest_id = history.highest_id;
                self.contexts.insert_mut(subject.context, context);
            }
            RegistryStep::Counters(Counters { bytes, epoch }) => {
                self.written_bytes = bytes;
                self.epoch = epoch;
            }
        }
    }

    /// Returns the changes that turn an empty registry into this one.
    pub(in crate::controller) fn as_changes(&self) -> Vec<Change> {
        let mut changes = Vec::new();
        for (name, subject) in self.subjects.iter() {
            for &Version { number, id, time_ms, is_deleted, ref definition } in subject.versions() {
                let first_holder = self.schema(&name.context, id).and_then(|schema| schema.holders.first());
                let definition = (first_holder == Some(&name.version(number))).then(|| Definition::clone(definition));
                changes.push(
                    RegistryStep::Version(NewVersion { number, id, time_ms, definition, is_deleted }.into()).of(name),
                );
            }
            let settings = NewSettings { settings: subject.settings, revision: Some(subject.revision) };
            changes.push(RegistryStep::Settings(settings).of(name));
        }

        for (name, context) in self.contexts.iter() {
            let history = ContextHistory {
                highest_id: context.highest_id,
                removed_ids: context.removed.keys().copied().collect(),
                removed_guids: context.removed.values().map(|guid| guid.as_bytes().to_vec()).collect(),
            };
            changes.push(RegistryStep::Context(history).of(&SubjectName::new(name, "")));
        }
        if self.epoch > 0 {
            let counters = RegistryStep::Counters(Counters { bytes: self.written_bytes, epoch: self.epoch });
            changes
                .extend([RegistryStep::IdFloor(self.id_floor), counters].map(|step| step.of(&SubjectName::default())));
        }
        changes
    }

    /// Adds a version. It changes the maps in place: if they were copied, each insertion would copy its path, also
    /// while a start folds the whole log.
    fn add_version(&mut self, subject: SubjectName, new: NewVersion) {
        let NewVersion { number, id, time_ms, definition, is_deleted } = new;
        let known = self.schema(&subject.context, id).map(|schema| Arc::clone(&schema.definition));
        let is_new = known.is_none();
        let Some(definition) = known.or(definition.map(Arc::new)) else { return };

        let version = Version { number, id, definition: Arc::clone(&definition), time_ms, is_deleted };
        self.change_subject(&subject, |stored| stored.versions.insert_mut(number, version));
        let name = VersionName { subject, number };
        for reference in &definition.references {
            self.referrers.insert_mut((reference.target.clone(), name.clone()));
        }

        if !self.contexts.contains_key(&name.subject.context) {
            self.contexts.insert_mut(name.subject.context.clone(), SchemaContext::default());
        }
        let context = self.contexts.get_mut(&name.subject.context).expect("it exists by now");
        if !is_new {
            return context.schemas.get_mut(&id).expect("it was found").holders.insert_mut(name);
        }

        self.bytes += definition.encoded_len() as u64;
        self.guids.insert_mut((definition.guid().as_u128(), name.subject.context.clone(), id));
        context.removed.remove_mut(&id);
        context.highest_id = context.highest_id.max(id);
        context.schemas.insert_mut(id, StoredSchema { definition, holders: RedBlackTreeSetSync::from_iter([name]) });
    }

    fn delete_versions(&mut self, subject: &SubjectName, deletion: &Deletion) {
        for name in deletion.numbers.iter().map(|number| subject.version(*number)) {
            let Some(version) = self.version(&name).cloned() else { continue };
            if deletion.is_permanent {
                self.remove_version(&name, &version);
            } else {
                let deleted = Version { is_deleted: true, ..version };
                self.change_subject(subject, |stored| stored.versions.insert_mut(name.number, deleted));
            }
        }
    }

    /// Removes a version permanently. A schema id is removed with its last version, and so are the settings of a
    /// subject.
    fn remove_version(&mut self, name: &VersionName, version: &Version) {
        let Version { id, definition, .. } = version;
        for reference in &definition.references {
            self.referrers.remove_mut(&(reference.target.clone(), name.clone()));
        }

        let context = self.contexts.get_mut(&name.subject.context).expect("a version has a context");
        let schema = context.schemas.get_mut(id).expect("a version has a schema");
        schema.holders.remove_mut(name);
        if schema.holders.is_empty() {
            context.schemas.remove_mut(id);
            self.bytes -= definition.encoded_len() as u64;
            context.removed.insert_mut(*id, definition.guid());
            self.guids.remove_mut(&(definition.guid().as_u128(), name.subject.context.clone(), *id));
        }

        self.change_subject(&name.subject, |stored| {
            stored.versions.remove_mut(&name.number);
            if stored.versions.is_empty() {
                stored.settings = SubjectSettings::default();
            }
        });
    }

    fn change_subject(&mut self, name: &SubjectName, change: impl FnOnce(&mut Subject)) {
        self.bytes -= self.bytes_of_entries(name);
        let subject = match self.subjects.get_mut(name) {
            Some(subject) => subject,
            None => {
                self.subjects.insert_mut(name.clone(), Subject::default());
                self.subjects.get_mut(name).expect("it was just added")
            }
        };
        subject.revision = self.epoch;
        change(subject);
        if subject.versions.is_empty() && subject.settings == SubjectSettings::default() {
            self.subjects.remove_mut(name);
        }
        self.bytes += self.bytes_of_entries(name);
    }

    /// Returns the bytes that a subject counts against `registry.max.bytes`, without its schemas. Its settings count
    /// only while it has no version.
    pub(super) fn bytes_of_entries(&self, name: &SubjectName) -> u64 {
        let entries = self.subjects.get(name).map_or(0, |subject| subject.versions.size().max(1));
        (entries * entry_bytes(name)) as u64
    }
}

/// Returns the bytes that each version of a subject counts against `registry.max.bytes`, in addition to its schema.
pub(super) fn entry_bytes(subject: &SubjectName) -> usize {
    ENTRY_BYTES + subject.context.len() + subject.name.len()
}
