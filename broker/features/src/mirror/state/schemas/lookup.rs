//! Looks for one schema on the sources. Records arrive before their schemas, so an id is unknown only after such a look.

use std::sync::Arc;

use highwater_client::internal::RegistryExt;
use highwater_client::registry::{RegistryError as SourceError, RegistryErrorKind, in_context};
use highwater_core::controller::registry::{Code, RegistryError};
use highwater_schema::frame::SchemaId;
use tokio::time::timeout;

use super::super::pass::Pass;
use super::SchemaPass;
use crate::mirror::limits::MIRROR_SCHEMA_WAIT;
use crate::mirror::service::Mirrors;
use crate::mirror::source::Source;
use crate::registry::Reader;

/// Copies a missing schema from the source of a mirror, if a source has it, and updates the reader's metadata image.
pub async fn fetch_from_source(
    mirrors: &Arc<Mirrors>,
    reader: &mut Reader,
    context: &str,
    schema_id: SchemaId,
) -> Result<(), RegistryError> {
    let registry = &reader.image.registry;
    let is_here = match schema_id {
        SchemaId::Id(id) => registry.schema(context, id).is_some(),
        SchemaId::Guid(guid) => registry.ids_of(guid).next().is_some(),
    };
    if !is_here && registry.is_mirrored() {
        fetch_schema(mirrors, context, schema_id).await?;
        reader.image = mirrors.cluster.image();
    }
    Ok(())
}

/// Copies a schema if the source of a mirror has it. A failure returns a retriable error, because it says nothing about
/// the reader's record.
async fn fetch_schema(mirrors: &Arc<Mirrors>, context: &str, schema_id: SchemaId) -> Result<(), RegistryError> {
    let reason = match timeout(MIRROR_SCHEMA_WAIT, look_in_sources(mirrors, context, schema_id)).await {
        Ok(Ok(())) => return Ok(()),
        Ok(Err(reason)) => reason,
        Err(_) => "no answer in time".to_owned(),
    };

    // The reason names the source, which the reader need not know.
    tracing::debug!(reason, "failed to look for a schema on the source of a mirror");
    let message = format!(
        "the schema with {schema_id} is not here, and a mirror cannot tell whether its source has it: try again, and see `highwater \
         mirror status` if that lasts"
    );
    Err(RegistryError::new(Code::NoController, message))
}

async fn look_in_sources(mirrors: &Arc<Mirrors>, context: &str, schema_id: SchemaId) -> Result<(), String> {
    let _permit = mirrors.lookups.acquire().await;
    let image = mirrors.cluster.image();
    for mirror in image.mirrors.iter().filter(|mirror| mirror.copies_schemas()) {
        let source = Source::new(mirrors, mirror)?;
        // At the registry's pace, there is no time to read all versions of a subject again.
        let compared = mirrors.compared(&image, mirror);
        let pass = Pass::new(mirrors, mirror, &source);
        let Some(schemas) = SchemaPass::new(&pass, &compared, false) else { continue };

        if let Err(error) = schemas.copy_holders(context, schema_id).await
            && error.kind() != RegistryErrorKind::NotFound
        {
            return Err(error.to_string());
        }
        if let Some(why) = pass.take_failure() {
            return Err(why);
        }
    }
    Ok(())
}

impl SchemaPass<'_> {
    /// Copies all subjects of the source that have this schema, because a reader may have permissions for only one of
    /// them.
    async fn copy_holders(&self, context: &str, schema_id: SchemaId) -> Result<(), SourceError> {
        let (context, id) = match schema_id {
            SchemaId::Id(id) => (context.to_owned(), id),
            SchemaId::Guid(guid) => {
                let found = self.registry.id_of_guid(&guid.to_string(), Some(context)).await?;
                (found.context, found.id)
            }
        };
        if context != self.context && self.registry.context().is_some() {
            return Ok(());
        }

        let named = if context == self.context { None } else { Some(context.as_str()) };
        // Every registry has this route, and says "not found" in it.
        self.registry.schema(named, id).await?;

        let holders = self.registry.subjects_of(named, id).await?;
        let holders: Vec<String> = holders.iter().map(|subject| in_context(named, subject)).collect();
        let subjects = self.copy_subjects(&holders).await;
        self.copy_deletions(&subjects).await;
        Ok(())
    }
}
