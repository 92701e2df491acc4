//! Makes the changes of a plan.

use highwater_client::registry::{
    Config, Deletion, ExistingVersions, Inherited, Registry, RegistryErrorKind, SubjectVersion,
};
use highwater_common::wording;

use super::SchemaPlan;
use super::contents::scope;
use super::review::Candidate;
use crate::failure::Failure;
use crate::{acl, output};

pub(super) const IMPORT: &str = "IMPORT";
pub(super) const READWRITE: &str = "READWRITE";

/// The registry operation that carries out one change of a schema plan.
pub(crate) enum SchemaStep {
    /// Imports a schema version. Its subject has the mode `IMPORT` only while its versions are imported, and
    /// `mode_after` from then on.
    Import {
        version: Box<SubjectVersion>,
        mode_after: Option<String>,
    },
    Delete {
        subject: String,
        version: i32,
    },
    Register(Box<Candidate>),
    SetConfig(String, Config),
    SetMode(String, Option<String>),
}

impl SchemaPlan {
    /// Applies the plan's changes to the registry. They are the first of the `total` changes that an error message
    /// counts.
    pub(crate) async fn make(&self, registry: &Registry, total: usize) -> Result<(), Failure> {
        for (done, change) in self.changes.iter().enumerate() {
            let subject = self.imported_subject(done);
            let previous = done.checked_sub(1).and_then(|position| self.imported_subject(position));
            let is_first = previous != subject;
            let is_last = self.imported_subject(done + 1) != subject;
            if let Err(why) = change.step.make(registry, is_first, is_last).await {
                let count = wording::count(total, "change");
                let name = output::escaped(&change.name);
                return Err(Failure::error(format!(
                    "made {done} of {count}; run this again for the rest: {name}: {why}"
                )));
            }
        }
        Ok(())
    }

    /// Returns the subject of the change at this position, if that is an import.
    fn imported_subject(&self, position: usize) -> Option<&str> {
        match &self.changes.get(position)?.step {
            SchemaStep::Import { version, .. } => Some(&version.subject),
            _ => None,
        }
    }
}

impl SchemaStep {
    /// Applies this step to the registry. `is_first` and `is_last` mark the ends of a run of imports into one subject,
    /// where the subject enters and leaves the mode `IMPORT`.
    async fn make(&self, registry: &Registry, is_first: bool, is_last: bool) -> Result<(), Failure> {
        match self {
            Self::Import { version, mode_after } => {
                let subject = Some(version.subject.as_str());
                if is_first {
                    registry.set_mode(subject, Some(IMPORT), ExistingVersions::Allow).await?;
                }
                let imported = registry.import(version).await;
                if is_last || imported.is_err() {
                    let restored = registry.set_mode(subject, mode_after.as_deref(), ExistingVersions::Allow).await;
                    let note = "the subject stays in the mode IMPORT";
                    restored.map_err(|error| Failure::from(imported.clone().err().unwrap_or(error)).about(note))?;
                }
                imported?;
            }
            Self::Delete { subject, version } => drop(registry.delete(subject, Some(*version), Deletion::Soft).await?),
            Self::Register(candidate) => drop(candidate.register(registry).await?),
            Self::SetConfig(name, config) => registry.set_config(scope(name), Some(config)).await?,
            Self::SetMode(name, mode) => {
                registry.set_mode(scope(name), mode.as_deref(), ExistingVersions::Allow).await?
            }
        }
        Ok(())
    }
}

/// Says why a subject's mode forbids a registration, or with `is_import` an import. A mode that may not be read is left to the
/// registry to enforce.
pub(super) async fn obstacle(registry: &Registry, subject: &str, is_import: bool) -> Result<Option<String>, Failure> {
    let mode = match registry.mode(Some(subject), Inherited::Include).await {
        Err(error) if matches!(error.kind(), RegistryErrorKind::Denied | RegistryErrorKind::Unsupported) => None,
        mode => mode?,
    };
    let Some(mode) = mode else { return Ok(None) };
    let forbids = mode.starts_with("READONLY") || (mode == IMPORT && !is_import);
    if !forbids {
        return Ok(None);
    }

    let command = format!("highwater schema mode {}", acl::quoted(subject));
    let advice = "If a mirror copies this registry, use its source";
    let text = format!("{subject} has the mode {mode}: `{command}` shows and changes that. {advice}");
    Ok(Some(output::escaped(&text)))
}
