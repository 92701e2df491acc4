//! A schema that a client has sent: parsed, printed, and compared with those that are stored.

use highwater_core::controller::registry::{
    Code, Definition, Reference, Registry, RegistryError, SubjectName, Version,
};
use highwater_schema::limits::SCHEMA_BYTES;
use highwater_schema::{Checks, Form, Format, Guid, Schema};
use ring::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use uuid::Uuid;

use super::Reader;
use super::limits::BORROWED_REFERENCES;
use super::service::invalid_schema;
use super::sources;

/// The index of the digest of a schema as it is stored.
const STORED: usize = 0;
/// The index of the digest of a schema's normalized form.
const NORMALIZED: usize = 1;
/// The index of a schema's third digest. For Avro with references, it is the digest with those inlined; for Protobuf,
/// it ignores the positions of maps.
const THIRD: usize = 2;

/// What a client sends in order to register, look up or test a schema.
#[derive(Clone, Debug)]
pub struct Submission {
    pub subject: SubjectName,
    pub format: Format,
    pub text: String,
    /// The schemas that this one references. A version below 1 means the latest.
    pub references: Vec<Reference>,
    /// The metadata as JSON with sorted keys. It is empty if the client wants none, and `None` if the client does not
    /// say.
    pub metadata: Option<String>,
    /// The rule set as JSON with sorted keys. It is empty if the client wants none, and `None` if the client does not
    /// say.
    pub rule_set: Option<String>,
    pub id: Option<i32>,
    pub version: Option<i32>,
    pub guid: Option<Uuid>,
    pub normalize: bool,
    pub is_forced: bool,
}

impl Submission {
    /// Whether the schema is Protobuf as a `FileDescriptorProto` in base64.
    pub fn is_descriptor(&self) -> bool {
        self.format == Format::Protobuf && !self.text.contains([';', '{'])
    }
}

/// A parsed submission.
pub(super) struct Candidate<'a> {
    submission: &'a Submission,
    pub(super) schema: Schema,
    pub(super) references: Vec<Reference>,
    normalize: bool,
    /// The schema's text, in the form in which it would be stored.
    pub(super) printed: String,
    digests: Vec<u8>,
}

impl<'a> Candidate<'a> {
    /// Parses a submission that has been registered before, here or elsewhere. May take long.
    pub(super) fn parse_old(reader: &Reader, submission: &'a Submission) -> Result<Self, RegistryError> {
        Self::parse_with(reader, submission, resolve_all(reader, submission, true)?, Checks::Syntax)
    }

    /// Parses a submission that is to become a new version. May take long.
    pub(super) fn parse_new(reader: &Reader, submission: &'a Submission) -> Result<Self, RegistryError> {
        let registry = &reader.image.registry;
        let references = resolve_all(reader, submission, false)?;
        if submission.format == Format::Avro {
            sources::check_one_version_each(registry, &references)?;
        }

        // An imported subject may have names or defaults that are no longer allowed. Its producers have to go on.
        let error = match Self::parse_with(reader, submission, references.clone(), Checks::All) {
            Ok(candidate) => return Ok(candidate),
            Err(error) => error,
        };
        let latest = registry.live_versions(&submission.subject).next_back();
        if latest.is_some_and(|latest| is_irregular(registry, latest, submission.format)) {
            return Self::parse_with(reader, submission, references, Checks::Syntax);
        }
        Err(error)
    }

    /// Finds the registered version that matches a submitted schema, even if that would be invalid as a new schema or
    /// omits its references.
    pub(super) fn look_up(
        reader: &Reader,
        submission: &'a Submission,
        or_deleted: bool,
    ) -> Result<Option<Version>, RegistryError> {
        let error = match Self::parse_old(reader, submission) {
            Ok(candidate) => return Ok(candidate.find(reader, or_deleted)),
            Err(error) if submission.references.is_empty() => error,
            Err(error) => return Err(error),
        };

        let mut tried: Vec<&[Reference]> = vec![&[]];
        for version in reader.image.registry.versions(&submission.subject).rev() {
            let references = version.definition.references.as_slice();
            if tried.len() > BORROWED_REFERENCES || tried.contains(&references) {
                continue;
            }
            tried.push(references);
            if let Ok(candidate) = Self::parse_with(reader, submission, references.to_vec(), Checks::Syntax)
                && let Some(version) = candidate.find(reader, or_deleted)
            {
                return Ok(Some(version));
            }
        }
        Err(error)
    }

    /// Finds the subject's newest version that has this schema, preferring one that is not deleted.
    pub(super) fn find(&self, reader: &Reader, or_deleted: bool) -> Option<Version> {
        let Submission { subject, format, text, id, version: number, .. } = self.submission;
        let mut forms = vec![self.own_form()];
        if *format == Format::Protobuf && id.is_none() {
            // Clients print a file again with its fields in another order. Only `map<…>` leaves open where its entry stands.
            forms.push(NORMALIZED);
            if !self.submission.is_descriptor() && !text.contains("map_entry") {
                forms.push(THIRD);
            }
        }

        let mut versions: Vec<&Version> = reader.image.registry.versions(subject).rev().collect();
        if let Some(number) = number {
            versions.retain(|version| version.number == *number);
        }

        let (deleted, live): (Vec<_>, Vec<_>) = versions.into_iter().partition(|version| version.is_deleted);
        match self.first_match(&live, &forms) {
            None if or_deleted => self.first_match(&deleted, &forms),
            version => version,
        }
    }

    /// Returns the first version that equals this schema in one of `forms`. The order of the forms takes precedence
    /// over that of the versions.
    fn first_match(&self, versions: &[&Version], forms: &[usize]) -> Option<Version> {
        for &form in forms {
            for &version in versions {
                if self.matches_in(&version.definition, form) {
                    return Some(version.clone());
                }
            }
        }
        None
    }

    /// Whether a stored schema equals this one. It may also have what the submission leaves out.
    pub(super) fn matches(&self, stored: &Definition) -> bool {
        self.matches_in(stored, self.own_form())
    }

    fn own_form(&self) -> usize {
        if self.normalize { NORMALIZED } else { STORED }
    }

    fn matches_in(&self, stored: &Definition, form: usize) -> bool {
        let has_text = |own, theirs| digest_of(&self.digests, own) == digest_of(&stored.digests, theirs);
        let is_same = if self.references.is_empty() && !stored.references.is_empty() {
            self.submission.format == Format::Avro && has_text(STORED, THIRD)
        } else if form == STORED {
            has_text(form, form) && stored.references == self.references
        } else {
            has_text(form, form) && sorted(stored.references.clone()) == sorted(self.references.clone())
        };

        let Submission { format, metadata, rule_set, .. } = self.submission;
        is_same
            && stored.format == format.name()
            && metadata.as_ref().is_none_or(|metadata| numbered(metadata, None) == numbered(&stored.metadata, None))
            && rule_set.as_ref().is_none_or(|rule_set| *rule_set == stored.rule_set)
    }

    /// Returns the schema definition to store. Unless it is imported, it inherits the latest version's metadata and
    /// rule set.
    pub(super) fn definition(&self, registry: &Registry) -> Definition {
        let Submission { subject, format, text, metadata, rule_set, id, guid, .. } = self.submission;
        let inherited = if id.is_none() { registry.live_versions(subject).next_back() } else { None };
        let before = inherited.map(|latest| &latest.definition);
        let text = if id.is_some() && !self.submission.is_descriptor() { text } else { &self.printed };
        let metadata = metadata.as_ref().or(before.map(|before| &before.metadata)).cloned().unwrap_or_default();
        let rule_set = rule_set.as_ref().or(before.map(|before| &before.rule_set)).cloned().unwrap_or_default();
        let next = registry.versions(subject).next_back().map_or(1, |version| version.number.saturating_add(1));
        let metadata = if id.is_some() { metadata } else { numbered(&metadata, Some(next)) };

        let mut computed = Guid::of_text(text);
        for Reference { name, target } in &self.references {
            computed.add_reference(name, &target.subject.to_string(), target.number);
        }
        computed.add_json(&metadata);
        computed.add_json(&rule_set);
        let guid = match guid {
            Some(guid) if id.is_some() => *guid,
            _ => computed.finish(),
        };
        Definition {
            format: format.name().to_owned(),
            text: text.clone(),
            references: self.references.clone(),
            metadata,
            rule_set,
            guid: guid.as_bytes().to_vec(),
            digests: self.digests.clone(),
        }
    }

    fn parse_with(
        reader: &Reader,
        submission: &'a Submission,
        references: Vec<Reference>,
        checks: Checks,
    ) -> Result<Self, RegistryError> {
        let registry = &reader.image.registry;
        let normalize =
            submission.id.is_none() && (submission.normalize || registry.config(&submission.subject).normalize());
        let sources = sources::collect(registry, &references)?;
        let schema = Schema::parse(submission.format, &submission.text, &sources, checks).map_err(|error| {
            // Avro is the default, so the client may have forgotten schemaType.
            let format = submission.format;
            RegistryError::new(Code::InvalidSchema, format!("invalid schema of the schemaType {format}: {error}"))
        })?;

        let print = |form| schema.print(form).map_err(invalid_schema);
        let stored = print(Form::Stored)?;
        let normalized = print(Form::Normalized)?;
        let third = match submission.format {
            Format::Avro if !references.is_empty() => print(Form::Resolved).ok(),
            Format::Protobuf => Some(print(Form::Unordered)?),
            _ => None,
        };
        // Clients look up the text that they have got, without `normalize`. So it has to be in the stored form, too.
        let printed = if normalize && stored != normalized {
            let reparsed = Schema::parse(submission.format, &normalized, &sources, Checks::Syntax);
            reparsed.and_then(|schema| schema.print(Form::Stored)).map_err(invalid_schema)?
        } else {
            stored
        };
        if printed.len() > SCHEMA_BYTES {
            let message = format!("the printed schema has {} bytes, and the limit is {SCHEMA_BYTES}", printed.len());
            return Err(RegistryError::new(Code::TooLarge, message));
        }

        let texts = [&printed, &normalized].into_iter().chain(&third);
        let digests = texts.flat_map(|text| digest(&SHA256, text.as_bytes()).as_ref().to_vec()).collect();
        let references = if normalize { sorted(references) } else { references };
        Ok(Self { submission, schema, references, normalize, printed, digests })
    }
}

/// Whether a stored schema version has this format, and would be rejected as a new schema today.
fn is_irregular(registry: &Registry, version: &Version, format: Format) -> bool {
    let definition = &version.definition;
    let sources = sources::collect(registry, &definition.references).unwrap_or_default();
    definition.format == format.name() && Schema::parse(format, &definition.text, &sources, Checks::All).is_err()
}

/// Resolves all references of a submission. Only a schema that was registered before (`is_old`) may reference a
/// soft-deleted version.
fn resolve_all(reader: &Reader, submission: &Submission, is_old: bool) -> Result<Vec<Reference>, RegistryError> {
    submission.references.iter().map(|reference| resolve(reader, submission, reference, is_old)).collect()
}

/// Checks a schema reference, and replaces the version "latest" by its number.
fn resolve(
    reader: &Reader,
    submission: &Submission,
    reference: &Reference,
    is_old: bool,
) -> Result<Reference, RegistryError> {
    let Reference { name, target } = reference;
    let number = Some(target.number).filter(|number| *number > 0);
    let stored = reader.image.registry.find(&target.subject, number, number.is_some() && is_old);
    let target = target.subject.version(stored.as_ref().map_or(target.number, |version| version.number));
    // Otherwise a user could read any schema by referencing it.
    reader.require_version(&target)?;

    let version = stored.map_err(|error| invalid_schema(format!("the reference {name:?}: {error}")))?;
    if version.definition.format != submission.format.name() {
        let theirs = &version.definition.format;
        let ours = submission.format;
        return Err(invalid_schema(format!("the reference {name:?} is {theirs}, and the schema is {ours}")));
    }
    Ok(Reference { name: name.clone(), target })
}

/// Returns schema metadata with its version property set to this number, or to null. Clients look versions up by that
/// property.
fn numbered(metadata: &str, number: Option<i32>) -> String {
    let mut json: serde_json::Value = serde_json::from_str(metadata).unwrap_or_default();
    let Some(property) = json.pointer_mut("/properties/confluent:version") else { return metadata.to_owned() };
    *property = number.map(|number| number.to_string()).into();
    json.to_string()
}

fn digest_of(digests: &[u8], form: usize) -> Option<&[u8]> {
    digests.chunks(SHA256_OUTPUT_LEN).nth(form)
}

fn sorted(mut references: Vec<Reference>) -> Vec<Reference> {
    references.sort();
    references
}
