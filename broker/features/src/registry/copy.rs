//! What a mirror needs to import the versions of another registry by the same way as a client.

use std::net::Ipv4Addr;
use std::sync::Arc;

use highwater_client::registry::SubjectVersion;
use highwater_core::controller::registry::{Reference, RegistryError, SubjectName, VersionName};
use highwater_core::controller::security::NODE_PRINCIPAL;
use highwater_services::security::Session;
use serde_json::Value;
use uuid::Uuid;

use super::candidate::Candidate;
use super::service::Schemas;
use super::service::invalid_schema;
use super::write::Writer;
use super::{Reader, Submission, contract, parse_with};

/// Returns a writer that acts for the node itself.
pub(crate) fn writer(schemas: &Arc<Schemas>) -> Writer {
    let session = Session::certified(Ipv4Addr::LOCALHOST.into(), NODE_PRINCIPAL.to_owned(), true);
    Writer { reader: Reader::new(schemas, &Arc::new(session), "mirror"), refusal: None }
}

/// Converts a source's version into an import. It may take an id whose schema was permanently deleted here, which
/// resolves a conflict.
pub(crate) fn submission(name: &VersionName, version: &SubjectVersion) -> Result<Submission, RegistryError> {
    let definition = &version.definition;
    let mut references = Vec::new();
    for reference in &definition.references {
        let target = SubjectName::parse(&reference.subject, &name.subject.context)?.version(reference.version);
        references.push(Reference { name: reference.name.clone(), target });
    }
    Ok(Submission {
        subject: name.subject.clone(),
        format: definition.format,
        text: definition.text.clone(),
        references,
        metadata: Some(stored_form(definition.metadata.as_ref(), contract::metadata)?),
        rule_set: Some(stored_form(definition.rule_set.as_ref(), contract::rule_set)?),
        id: Some(version.id),
        version: Some(name.number),
        guid: version.guid.as_deref().and_then(|guid| Uuid::parse_str(guid).ok()),
        normalize: false,
        is_forced: true,
    })
}

/// Returns metadata or a rule set as it is stored: empty if there is none.
fn stored_form(json: Option<&Value>, rewrite: fn(&str) -> Result<String, String>) -> Result<String, RegistryError> {
    let Some(json) = json else { return Ok(String::new()) };
    rewrite(&json.to_string()).map_err(invalid_schema)
}

/// Returns a local schema version that uses the id of an imported schema for a different schema.
pub(crate) async fn has_other_schema(
    schemas: &Arc<Schemas>,
    import: &Submission,
) -> Result<Option<VersionName>, RegistryError> {
    let reader = writer(schemas).reader;
    let stored = import.id.and_then(|id| reader.image.registry.schema(&import.subject.context, id)).cloned();
    let Some(stored) = stored else { return Ok(None) };
    let import = import.clone();
    parse_with(schemas, reader.caller_id_for(&import), move |_| {
        let is_same = Candidate::parse_old(&reader, &import).is_ok_and(|parsed| parsed.matches(&stored.definition));
        Ok(if is_same { None } else { stored.holders().next().cloned() })
    })
    .await
}
