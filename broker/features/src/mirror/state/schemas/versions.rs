//! Copies one version of a subject, after those that it references.

use futures_util::future::BoxFuture;
use highwater_client::internal::RegistrySourcesExt;
use highwater_client::registry::{RegistryErrorKind, SoftDeleted, SubjectVersion, context_of};
use highwater_core::controller::registry::{Code, RegistryError, VersionName};
use highwater_protocol::mirror::Severity;
use highwater_schema::limits::NESTING;
use highwater_schema::{Checks, Schema, Source};
use highwater_services::base::sharing::CallerId;

use super::SchemaPass;
use crate::mirror::findings::FindingKind;
use crate::registry::copy::{has_other_schema, submission, writer};
use crate::registry::register::register;
use crate::registry::{Submission, parse_with};

const WAYS_OUT: &str =
    "delete it here permanently if no record of this cluster uses it, or mirror without --source-registry";

/// Why a schema version cannot be copied from a mirror's source.
enum Obstacle {
    /// The failure is temporary, so the next sync pass may succeed.
    Passing(String),
    /// Records would be read with the wrong schema, or this registry does not accept imports.
    Conflict(String),
    /// This registry cannot store such a schema.
    Unsupported(String),
}

impl From<RegistryError> for Obstacle {
    fn from(error: RegistryError) -> Self {
        match error.code {
            _ if error.is_temporary() => Self::Passing(error.message),
            Code::InvalidSchema | Code::InvalidSubject => Self::Unsupported(error.message),
            _ => Self::Conflict(error.message),
        }
    }
}

impl From<highwater_client::registry::RegistryError> for Obstacle {
    fn from(error: highwater_client::registry::RegistryError) -> Self {
        match error.kind() {
            // A format that only the source knows ends here, too.
            RegistryErrorKind::Protocol | RegistryErrorKind::Schema => Self::Unsupported(error.to_string()),
            _ => Self::Passing(error.to_string()),
        }
    }
}

impl SchemaPass<'_> {
    pub(super) async fn copy_or_note(&self, name: &VersionName) {
        let (severity, message) = match self.copy_version(name, 0).await {
            Ok(()) => return,
            Err(Obstacle::Passing(why)) => return self.pass.fail(format_args!("{name}: {why}")),
            Err(Obstacle::Conflict(why)) => (Severity::Blocking, format!("{name} cannot be copied: {why}")),
            Err(Obstacle::Unsupported(why)) => {
                (Severity::Warning, format!("{name} is not copied, so its records cannot be decoded here: {why}"))
            }
        };
        self.pass.note(severity, FindingKind::Schema, &name.subject.to_string(), &message);
    }

    fn copy_version<'b>(&'b self, name: &'b VersionName, depth: usize) -> BoxFuture<'b, Result<(), Obstacle>> {
        Box::pin(async move {
            let is_here = self.is_dry_run || self.pass.mirrors.cluster.image().registry.version(name).is_some();
            if is_here && self.compared.0.lock().contains(name) {
                return Ok(());
            }
            if depth > NESTING {
                return Err(Obstacle::Unsupported(format!("{name} is more than {NESTING} references away")));
            }

            let version = self
                .registry
                .version(&self.source_name(&name.subject), Some(name.number), SoftDeleted::Include)
                .await?;
            let submission = submission(name, &version)?;
            for reference in &submission.references {
                self.copy_version(&reference.target, depth + 1).await?;
            }
            self.check_free(name, &submission).await?;
            if self.is_dry_run {
                self.check_syntax(version).await?;
            } else {
                register(&mut writer(&self.pass.mirrors.schemas), submission).await?;
            }
            self.compared.0.lock().insert(name.clone());
            Ok(())
        })
    }

    /// Checks that neither the schema id nor the version number of an imported version is used for another schema in
    /// this cluster.
    async fn check_free(&self, name: &VersionName, submission: &Submission) -> Result<(), Obstacle> {
        let image = self.pass.mirrors.cluster.image();
        let id = submission.id.unwrap_or_default();
        match image.registry.version(name) {
            Some(own) if own.id != id => {
                return Err(Obstacle::Conflict(format!(
                    "it has the id {id} on the source, and {} here: {WAYS_OUT}",
                    own.id
                )));
            }
            Some(_) => {}
            None => image.registry.check_mode_for_copies(&name.subject)?,
        }
        match has_other_schema(&self.pass.mirrors.schemas, submission).await? {
            Some(holder) => {
                Err(Obstacle::Conflict(format!("its id {id} is that of another schema here, {holder}: {WAYS_OUT}")))
            }
            None => Ok(()),
        }
    }

    /// Parses a version as an import would, but with the source's references.
    async fn check_syntax(&self, SubjectVersion { subject, definition, .. }: SubjectVersion) -> Result<(), Obstacle> {
        let texts = self.registry.sources(context_of(&subject), &definition.references, |_, _| None).await?;
        let parsed = parse_with(&self.pass.mirrors.schemas, CallerId::new("", "mirror", ()), move |_| {
            let sources: Vec<_> = texts.iter().map(|(name, text)| Source { name, text }).collect();
            Ok(Schema::parse(definition.format, &definition.text, &sources, Checks::Syntax).err())
        });
        match parsed.await? {
            Some(error) => Err(Obstacle::Unsupported(error.to_string())),
            None => Ok(()),
        }
    }
}
