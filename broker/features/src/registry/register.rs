//! Registers a schema, or finds the version that has it.

use std::sync::Arc;

use highwater_core::controller::registry::{Action, Code, Registration, RegistryError, Version};
use highwater_protocol::acl::Operation;

use super::candidate::Candidate;
use super::write::{EditPlan, Writer};
use super::{Reader, Submission, compatibility, parse_with, unless_stale};

/// Finds the version of a subject that has a schema.
pub async fn look_up(reader: &mut Reader, submission: Submission, or_deleted: bool) -> Result<Version, RegistryError> {
    reader.catch_up().await;
    let own = reader.clone();
    let version = parse_with(&reader.schemas, reader.caller_id_for(&submission), move |_| {
        let subject = &submission.subject;
        own.require(Operation::Describe, subject)?;
        own.image.registry.find(subject, None, or_deleted)?;
        Candidate::look_up(&own, &submission, or_deleted)?.ok_or_else(|| {
            let advice = "register it. With normalize=true the order of attributes does not count, but a doc or an attribute such as \
                          avro.java.string always does";
            RegistryError::new(Code::NoSchema, format!("no version of {subject} has this schema: {advice}"))
        })
    });
    unless_stale(reader.is_current, version.await)
}

/// Returns the version that has a schema, and adds one if there is none.
pub async fn register(writer: &mut Writer, submission: Submission) -> Result<Version, RegistryError> {
    let submission = Arc::new(submission);
    let subject = submission.subject.clone();
    let caller_id = writer.reader.caller_id_for(&submission);
    writer.change(&subject, caller_id, move |writer| plan(writer, &submission)).await
}

fn plan(writer: &Writer, submission: &Submission) -> Result<EditPlan<Version>, RegistryError> {
    let reader = &writer.reader;
    let subject = &submission.subject;
    let registry = &reader.image.registry;
    reader.require(Operation::Describe, subject)?;

    let parse = if submission.id.is_some() { Candidate::parse_old } else { Candidate::parse_new };
    let candidate = match parse(reader, submission) {
        Ok(candidate) => candidate,
        Err(error) if submission.id.is_some() || error.code == Code::Denied => return Err(error),
        Err(error) => {
            // A version that exists may break a rule for new schemas.
            let Ok(Some(version)) = Candidate::look_up(reader, submission, false) else { return Err(error) };
            return Ok(EditPlan::Done(version));
        }
    };

    let known = candidate.find(reader, false);
    if let Some(version) = &known
        && submission.id.is_none_or(|id| id == version.id)
    {
        return Ok(EditPlan::Done(version.clone()));
    }

    let definition = match submission.id {
        None => {
            reader.require(Operation::Write, subject)?;
            candidate.definition(registry)
        }
        Some(id) => {
            reader.require_cluster()?;
            // The same schema may be imported in another spelling.
            match registry.schema(&subject.context, id).filter(|stored| candidate.matches(&stored.definition)) {
                Some(stored) => stored.definition.as_ref().clone(),
                None => candidate.definition(registry),
            }
        }
    };
    let Submission { id, version, is_forced, .. } = *submission;
    let new = Registration { definition, id, version, time_ms: reader.schemas.cluster.clock().wall.0, is_forced };
    if let Some(deleted) = registry.registered(subject, &new).filter(|version| version.is_deleted) {
        let message = format!(
            "{} is soft-deleted, and an import does not bring it back: import it as a new version",
            subject.version(deleted.number)
        );
        return Err(RegistryError::new(Code::NotPermitted, message));
    }
    let edit = writer.edit(subject, Action::Register(Box::new(new.clone()))).map_err(|error| match (known, id) {
        (Some(version), Some(id)) if error.code == Code::NotPermitted => {
            let message =
                format!("{} has this schema with the id {}, not {id}", subject.version(version.number), version.id);
            RegistryError::new(Code::OtherId, message)
        }
        _ => error,
    })?;
    if id.is_none() {
        compatibility::check(reader, subject, &candidate)?;
    }

    let detail = format!("register the {} schema with GUID {}", submission.format, new.definition.guid());
    let subject = subject.clone();
    Ok(EditPlan::edit(edit, detail, move |registry| registry.registered(&subject, &new).cloned()))
}
