//! The schemas and subjects in the image, and their lookups.

use std::ops::Bound;
use std::sync::Arc;

use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};
use uuid::Uuid;

use super::error::{Code, RegistryError};
use super::name::{SubjectName, VersionName};
use super::schema::Definition;
use super::settings::SubjectSettings;

/// All schemas and subjects. Clones share the data that has not changed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Registry {
    pub(super) contexts: RedBlackTreeMapSync<String, SchemaContext>,
    /// The subjects that have a version or a setting. The settings of a context are under its empty subject name.
    pub(super) subjects: RedBlackTreeMapSync<SubjectName, Subject>,
    /// The GUID, context and id of each schema. The GUID is stored as a `u128`, which compares faster than bytes.
    pub(super) guids: RedBlackTreeSetSync<(u128, String, i32)>,
    /// A referenced version, and a version that references it.
    pub(super) referrers: RedBlackTreeSetSync<(VersionName, VersionName)>,
    /// New ids of all contexts are above this one.
    pub(super) id_floor: i32,
    /// The bytes that are stored now. They are derived from the subjects and schemas.
    pub(super) bytes: u64,
    /// The bytes that were ever stored. The controller's log keeps what is removed.
    pub(super) written_bytes: u64,
    /// The number of changes so far.
    pub(super) epoch: u64,
    /// Whether a mirror copies schemas. It follows from the mirrors, and is not stored.
    pub(in crate::controller) is_mirrored: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct SchemaContext {
    pub(super) schemas: RedBlackTreeMapSync<i32, StoredSchema>,
    /// The GUIDs that removed ids had. Records may still carry those ids.
    pub(super) removed: RedBlackTreeMapSync<i32, Uuid>,
    pub(super) highest_id: i32,
}

/// The schema behind an id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredSchema {
    /// The schema.
    pub definition: Arc<Definition>,
    pub(super) holders: RedBlackTreeSetSync<VersionName>,
}

/// The versions and settings under one name.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Subject {
    /// The subject's own settings.
    pub settings: SubjectSettings,
    pub(super) versions: RedBlackTreeMapSync<i32, Version>,
    /// The registry's epoch at its last change.
    pub(super) revision: u64,
}

/// A version of a subject.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Version {
    /// The version's number, from 1.
    pub number: i32,
    /// The id of its schema, in the subject's context.
    pub id: i32,
    /// The version's schema.
    pub definition: Arc<Definition>,
    /// When the version was registered, in ms since 1970.
    pub time_ms: i64,
    /// Whether the version is soft-deleted. Otherwise it is live.
    pub is_deleted: bool,
}

impl Registry {
    /// Returns the names of the contexts that ever had a schema, sorted.
    pub fn contexts(&self) -> impl Iterator<Item = &str> {
        self.contexts.keys().map(String::as_str)
    }

    /// Finds a schema by its id.
    pub fn schema(&self, context: &str, id: i32) -> Option<&StoredSchema> {
        self.contexts.get(context)?.schemas.get(&id)
    }

    /// Returns the context and id of each schema that has a GUID.
    pub fn ids_of(&self, guid: Uuid) -> impl Iterator<Item = (&str, i32)> {
        let guid = guid.as_u128();
        let from = self.guids.range((guid, String::new(), 0)..);
        from.take_while(move |(of, ..)| *of == guid).map(|(_, context, id)| (context.as_str(), *id))
    }

    /// Returns the highest id that a context ever had, or 0.
    pub fn highest_id(&self, context: &str) -> i32 {
        self.contexts.get(context).map_or(0, |context| context.highest_id)
    }

    /// Returns the subjects whose names begin with that of `prefix`, in its context, sorted.
    pub fn subjects<'a>(&'a self, prefix: &'a SubjectName) -> impl Iterator<Item = (&'a SubjectName, &'a Subject)> {
        let from = self.subjects.range::<SubjectName, _>((Bound::Included(prefix), Bound::Unbounded));
        from.take_while(|(name, _)| name.context == prefix.context && name.name.starts_with(&prefix.name))
    }

    /// Returns the versions of a subject, the oldest first, deleted ones too.
    pub fn versions<'a>(&'a self, subject: &SubjectName) -> impl DoubleEndedIterator<Item = &'a Version> + use<'a> {
        self.subjects.get(subject).into_iter().flat_map(Subject::versions)
    }

    /// Returns the live versions of a subject, the oldest first.
    pub fn live_versions<'a>(
        &'a self,
        subject: &SubjectName,
    ) -> impl DoubleEndedIterator<Item = &'a Version> + use<'a> {
        self.versions(subject).filter(|version| !version.is_deleted)
    }

    /// Finds a version, even if it is soft-deleted.
    pub fn version(&self, name: &VersionName) -> Option<&Version> {
        self.subjects.get(&name.subject)?.versions.get(&name.number)
    }

    /// Whether a version is stored and not deleted.
    pub fn is_live(&self, name: &VersionName) -> bool {
        self.version(name).is_some_and(|version| !version.is_deleted)
    }

    /// Finds a version by its number, or else the latest.
    pub fn find(
        &self,
        subject: &SubjectName,
        number: Option<i32>,
        or_deleted: bool,
    ) -> Result<&Version, RegistryError> {
        let counts = |version: &&Version| or_deleted || !version.is_deleted;
        let latest = self.versions(subject).rfind(counts).ok_or_else(|| RegistryError::no_subject(subject))?;
        let Some(number) = number else { return Ok(latest) };
        let message = match self.version(&subject.version(number)) {
            Some(version) if counts(&version) => return Ok(version),
            Some(_) => format!("{} is soft-deleted: deleted=true still reads it", subject.version(number)),
            None => format!("subject {subject} has no version {number}; its latest is {}", latest.number),
        };
        Err(RegistryError::new(Code::NoVersion, message))
    }

    /// Whether an id is that of a live version of a subject.
    pub fn is_live_in(&self, subject: &SubjectName, id: i32) -> bool {
        let Some(schema) = self.schema(&subject.context, id) else { return false };
        let mut holders = schema.holders.range(subject.version(0)..).take_while(|holder| holder.subject == *subject);
        holders.any(|holder| self.is_live(holder))
    }

    /// Returns the versions that reference this one, deleted ones too.
    pub fn referrers<'a>(&'a self, target: &VersionName) -> impl Iterator<Item = &'a VersionName> + use<'a> {
        let target = target.clone();
        let from = self.referrers.range((target.clone(), VersionName::default())..);
        from.take_while(move |(of, _)| *of == target).map(|(_, referrer)| referrer)
    }

    /// Whether a mirror copies schemas into it. Then the default mode is IMPORT, because the source gives out the ids.
    pub fn is_mirrored(&self) -> bool {
        self.is_mirrored
    }

    /// Returns the bytes that count against `registry.max.bytes`.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns the number of schemas in all contexts.
    pub fn schema_count(&self) -> usize {
        self.guids.size()
    }
}

impl StoredSchema {
    /// Returns the versions that have this id, deleted ones too, sorted.
    pub fn holders(&self) -> impl Iterator<Item = &VersionName> {
        self.holders.iter()
    }
}

impl Subject {
    /// Returns the subject's versions, the oldest first, deleted ones too.
    pub fn versions(&self) -> impl DoubleEndedIterator<Item = &Version> {
        self.versions.values()
    }
}
