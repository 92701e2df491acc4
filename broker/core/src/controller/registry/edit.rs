//! One change of the registry, and the rules that it has to keep. A node checks them against its image in order to name
//! the mistake, and the controller checks them again.

use highwater_protocol::error_code::ErrorCode;
use prost::{Message, Oneof};

use super::error::{Code, RegistryError};
use super::name::SubjectName;
use super::schema::Definition;
use super::settings::{Mode, SubjectSettings};
use super::state::{Registry, Version};
use super::stored::{Deletion, NewSettings, NewVersion, RegistryStep};
use super::usage::MAX_REFILLS;
use crate::controller::change::Change;
use crate::controller::errors::error_fields;
use crate::controller::image::Image;
use crate::controller::prefix_limits::state::Limits;
use crate::rejection::Rejection;

/// Most versions of a subject, soft-deleted ones included.
pub const VERSIONS: usize = 10_000;
/// The highest schema id or version number that an import may use. Higher numbers are reserved for later registrations.
const HIGHEST_IMPORTED: i32 = 2_000_000_000;
/// The error for an edit that conflicts with the controller's current state. The node retries with its newer image.
pub const CONFLICT: ErrorCode = ErrorCode::InvalidUpdateVersion;

/// A change of one subject or context.
#[derive(Clone, PartialEq, Message)]
pub struct Edit {
    /// The subject or context to change.
    #[prost(message, required, tag = "1")]
    pub subject: SubjectName,
    /// The revisions of the subjects that the node has read. The edit is rejected if one of them has changed since.
    #[prost(message, repeated, tag = "2")]
    read: Vec<Revision>,
    /// `registry.max.bytes` of the node that has made the edit.
    #[prost(uint64, tag = "3")]
    max_bytes: u64,
    /// The change. It is missing if it comes from a newer release.
    #[prost(oneof = "Action", tags = "4, 5, 6")]
    pub action: Option<Action>,
}

#[derive(Clone, PartialEq, Message)]
struct Revision {
    #[prost(message, required, tag = "1")]
    subject: SubjectName,
    /// The subject's revision, or 0 if there is no such subject.
    #[prost(uint64, tag = "2")]
    number: u64,
}

/// What an [`Edit`] does.
#[derive(Clone, PartialEq, Oneof)]
pub enum Action {
    /// Adds a version.
    #[prost(message, tag = "4")]
    Register(Box<Registration>),
    /// Deletes versions.
    #[prost(message, tag = "5")]
    Delete(Deletion),
    /// Replaces the settings.
    #[prost(message, tag = "6")]
    Configure(Configuration),
}

/// A new version.
#[derive(Clone, PartialEq, Message)]
pub struct Registration {
    /// The version's schema, which the node has checked.
    #[prost(message, required, tag = "1")]
    pub definition: Definition,
    /// The schema id to use, if the version is imported.
    #[prost(int32, optional, tag = "2")]
    pub id: Option<i32>,
    /// The version number to use, if the client names one.
    #[prost(int32, optional, tag = "3")]
    pub version: Option<i32>,
    /// The node's time, in ms since 1970.
    #[prost(int64, tag = "4")]
    pub time_ms: i64,
    /// Whether an import may take an id that another schema had.
    #[prost(bool, tag = "5")]
    pub is_forced: bool,
}

/// A request to replace the settings of a subject or context.
#[derive(Clone, Copy, PartialEq, Message)]
pub struct Configuration {
    /// The complete new settings.
    #[prost(message, required, tag = "1")]
    pub settings: SubjectSettings,
    /// Whether the mode may become IMPORT although there are live versions.
    #[prost(bool, tag = "2")]
    pub is_forced: bool,
}

pub(in crate::controller) fn decide(image: &Image, edit: &Edit) -> (Vec<Change>, Result<(), Rejection>) {
    if let Err(Rejection { message, .. }) = image.check_not_restoring() {
        return (Vec::new(), Err(Rejection::new(CONFLICT, message)));
    }
    match changes(image, edit) {
        Ok(changes) => (changes, Ok(())),
        Err(error) => {
            let message = error_fields(Rejection::new(CONFLICT, error.message)).1.unwrap_or_default();
            (Vec::new(), Err(Rejection::new(CONFLICT, message)))
        }
    }
}

fn changes(image: &Image, edit: &Edit) -> Result<Vec<Change>, RegistryError> {
    let Some(step) = image.registry.step(edit)? else { return Ok(Vec::new()) };
    image.registry.check_step(&edit.subject, &step, &image.limits)?;
    let picks_id = matches!(&edit.action, Some(Action::Register(new)) if new.id.is_none());
    let running_mirror = image.mirrors.iter().find(|mirror| !mirror.is_promoted);
    if let Some(mirror) = running_mirror
        && picks_id
        && !image.registry.has_own_range()
    {
        // The next ids are those that the source gives out. So they are skipped, and the id is picked again.
        let skip = image.registry.skip_ids(mirror.random_number());
        let mut skipped = image.clone();
        skipped.fold(skip.clone());

        let mut changes = vec![skip];
        if let Some(step) = skipped.registry.step(edit)? {
            changes.push(step.of(&edit.subject));
        }
        return Ok(changes);
    }

    let mut changes = image.registry.count_removal(&edit.subject, &step, &image.limits);
    changes.push(step.of(&edit.subject));
    Ok(changes)
}

impl Registry {
    /// Returns an edit that the controller accepts only if the subject, its context, the global context and the
    /// referenced subjects are unchanged since this state (optimistic concurrency). Fails if the controller would
    /// reject the edit.
    pub fn edit(&self, subject: &SubjectName, action: Action, max_bytes: u64) -> Result<Edit, RegistryError> {
        let mut read = subject.with_parents().to_vec();
        if let Action::Register(new) = &action {
            read.extend(new.definition.references.iter().map(|reference| reference.target.subject.clone()));
        }
        let read = read.into_iter().map(|subject| Revision { number: self.revision(&subject), subject }).collect();
        let edit = Edit { subject: subject.clone(), read, max_bytes, action: Some(action) };
        self.step(&edit)?;
        Ok(edit)
    }

    /// Finds the existing version that matches a registration, if there is one. Repeating the registration then creates
    /// no new version.
    pub fn registered(&self, subject: &SubjectName, new: &Registration) -> Option<&Version> {
        let fits = |version: &&Version| {
            // An import that is run again does not bring back what was deleted since.
            let counts = !version.is_deleted || new.id.is_some() && new.version.is_some();
            counts
                && new.id.is_none_or(|id| id == version.id)
                && new.version.is_none_or(|number| number == version.number)
                && (version.definition.guid == new.definition.guid || new.id.is_some())
                && version.definition.is_same(&new.definition)
        };
        self.versions(subject).rfind(fits)
    }

    fn revision(&self, subject: &SubjectName) -> u64 {
        self.subjects.get(subject).map_or(0, |subject| subject.revision)
    }

    /// Checks an edit, and returns the step that carries it out. Returns `None` if the edit was made before, so that a
    /// repeated request changes nothing.
    pub(super) fn step(&self, edit: &Edit) -> Result<Option<RegistryStep>, RegistryError> {
        let subject = &edit.subject;
        let action = edit.action.as_ref().ok_or_else(|| not_permitted("the controller has an older release".into()))?;
        let is_done = match action {
            Action::Register(new) => self.registered(subject, new).is_some(),
            Action::Delete(deletion) => self.has_deleted(subject, deletion),
            Action::Configure(new) => self.settings(subject) == new.settings,
        };
        if is_done {
            return Ok(None);
        }

        let mut changed = edit.read.iter().find(|read| self.revision(&read.subject) != read.number);
        if planted!(StaleSchemaEditStored) {
            changed = None;
        }
        if let Some(Revision { subject, .. }) = changed {
            return Err(RegistryError::new(Code::TimedOut, format!("{subject} was changed at the same time")));
        }

        let step = match action {
            Action::Register(new) => RegistryStep::Version(self.new_version(subject, new)?.into()),
            Action::Delete(deletion) => {
                self.check_deletion(subject, deletion)?;
                RegistryStep::Deleted(deletion.clone())
            }
            Action::Configure(new) => {
                self.check_import_mode(subject, new)?;
                RegistryStep::Settings(NewSettings { settings: new.settings, revision: None })
            }
        };

        let cost = self.cost(subject, &step);
        // An administrator can still make a full registry read-only.
        if cost > 0 && !subject.is_context() && self.bytes + cost > edit.max_bytes {
            let message = format!(
                "the registry has stored {} bytes, and {cost} more exceed registry.max.bytes={}: raise that with `highwater \
                 cluster config`, or permanently delete versions that no record uses",
                self.bytes, edit.max_bytes
            );
            return Err(RegistryError::new(Code::TooLarge, message));
        }
        if cost > 0 && !subject.is_context() && self.written_bytes > edit.max_bytes.saturating_mul(MAX_REFILLS) {
            let message = format!(
                "the controller's log has deleted schemas of about {MAX_REFILLS} times registry.max.bytes={}: stop the client that \
                 keeps registering and deleting, and raise that with `highwater cluster config`",
                edit.max_bytes
            );
            return Err(RegistryError::new(Code::TooLarge, message));
        }
        Ok(Some(step))
    }

    fn new_version(&self, subject: &SubjectName, new: &Registration) -> Result<NewVersion, RegistryError> {
        let id = match new.id {
            Some(id) => self.imported_id(subject, id, new)?,
            None => self.picked_id(subject, &new.definition)?,
        };
        let number = self.new_number(subject, new)?;
        let is_new = self.schema(&subject.context, id).is_none();
        if is_new {
            self.check_guid(&new.definition)?;
        }
        let definition = is_new.then(|| new.definition.clone());
        Ok(NewVersion { number, id, time_ms: new.time_ms, definition, is_deleted: false })
    }

    /// Returns the id that the schema has in the subject's context, or else the next one.
    fn picked_id(&self, subject: &SubjectName, definition: &Definition) -> Result<i32, RegistryError> {
        self.check_mode(subject, &[Mode::ReadWrite], "registration without an id")?;
        let context = subject.context.as_str();
        for (other_context, id) in self.ids_of(definition.guid()) {
            if other_context == context
                && self.schema(context, id).is_some_and(|schema| schema.definition.is_same(definition))
            {
                return Ok(id);
            }
        }

        let last_id = self.highest_id(context).max(self.id_floor);
        last_id.checked_add(1).ok_or_else(|| {
            RegistryError::new(Code::TooLarge, format!("context {context} has used all ids: import with a free one"))
        })
    }

    fn imported_id(&self, subject: &SubjectName, id: i32, new: &Registration) -> Result<i32, RegistryError> {
        self.check_mode(subject, &[Mode::Import], "registration with an id")?;
        if !(1..=HIGHEST_IMPORTED).contains(&id) {
            return Err(RegistryError::new(
                Code::InvalidSchema,
                format!("id {id} is not from 1 to {HIGHEST_IMPORTED}"),
            ));
        }
        if planted!(ImportTakesUsedId) {
            return Ok(id);
        }

        let Some(context) = self.contexts.get(&subject.context) else { return Ok(id) };
        let elsewhere = "import into a context of its own, as in :.imported:SUBJECT";
        if context.schemas.get(&id).is_some_and(|schema| !schema.definition.is_same(&new.definition)) {
            return Err(not_permitted(format!("id {id} holds another schema: {elsewhere}")));
        }
        if !new.is_forced && context.removed.get(&id).is_some_and(|guid| *guid != new.definition.guid()) {
            return Err(not_permitted(format!(
                "id {id} held another schema, which records and running clients may still use: {elsewhere}, or add \
                 force=true if none do"
            )));
        }
        Ok(id)
    }

    fn new_number(&self, subject: &SubjectName, new: &Registration) -> Result<i32, RegistryError> {
        if self.subjects.get(subject).is_some_and(|subject| subject.versions.size() >= VERSIONS) {
            let message = format!(
                "subject {subject} has {VERSIONS} versions, which is the limit: permanently delete some that no record uses"
            );
            return Err(RegistryError::new(Code::TooLarge, message));
        }

        let next = self.versions(subject).next_back().map_or(1, |version| version.number.saturating_add(1));
        let number = new.version.unwrap_or(next);
        let is_import = new.id.is_some();
        if is_import && let Some(Version { id, .. }) = self.version(&subject.version(number)) {
            return Err(not_permitted(format!("{} has the id {id}: import another version", subject.version(number))));
        }
        if is_import && !(1..=HIGHEST_IMPORTED).contains(&number) {
            let message = format!("version {number} is not from 1 to {HIGHEST_IMPORTED}");
            return Err(RegistryError::new(Code::InvalidSchema, message));
        }
        if !is_import && number != next {
            let message = format!("the next version of {subject} is {next}, not {number}: leave the version out");
            return Err(RegistryError::new(Code::InvalidSchema, message));
        }
        Ok(number)
    }

    /// Checks that no different schema has the GUID of this one. An import can name any GUID, and MD5 has collisions.
    fn check_guid(&self, definition: &Definition) -> Result<(), RegistryError> {
        let guid = definition.guid();
        let Some((context, id)) = self.ids_of(guid).next() else { return Ok(()) };
        let Some(stored) = self.schema(context, id) else { return Ok(()) };

        // In another context, the same references have other subjects. So they are compared by the GUIDs of their
        // targets.
        let references_by_guid = |definition: &Definition| {
            let mut references = Vec::new();
            for reference in &definition.references {
                let target_guid = self.version(&reference.target).map(|version| version.definition.guid());
                references.push((reference.name.clone(), target_guid));
            }
            references
        };
        let is_alike = stored.definition.has_text_of(definition)
            && references_by_guid(&stored.definition) == references_by_guid(definition);
        if !is_alike {
            let advice = "import it without a guid, or change its text or metadata";
            return Err(not_permitted(format!("GUID {guid} holds another schema: {advice}")));
        }
        Ok(())
    }

    fn check_import_mode(&self, subject: &SubjectName, new: &Configuration) -> Result<(), RegistryError> {
        if new.is_forced || new.settings.mode() != Mode::Import || self.settings(subject).mode() == Mode::Import {
            return Ok(());
        }

        for name in self.subjects.keys() {
            let is_in_context = name.context == subject.context;
            let is_below = subject.is_global() || (is_in_context && (subject.is_context() || name == subject));
            if is_below && self.live_versions(name).next().is_some() {
                return Err(not_permitted(format!(
                    "subject {name} has live versions, and its producers cannot register in the mode IMPORT: add force=true to \
                     enter it anyway"
                )));
            }
        }
        Ok(())
    }

    /// Checks that an edit keeps its subject within the limits of its prefixes.
    pub fn check_limits(&self, edit: &Edit, limits: &Limits) -> Result<(), RegistryError> {
        match self.step(edit)? {
            Some(step) => self.check_step(&edit.subject, &step, limits),
            None => Ok(()),
        }
    }
}

fn not_permitted(message: String) -> RegistryError {
    RegistryError::new(Code::NotPermitted, message)
}
