//! Protobuf schemas, in proto2 and proto3.
//!
//! `protox` parses text, and `prost-reflect` resolves names and options. A schema keeps none of their data: only its printed
//! forms, and the [`Types`] for records and comparisons. A `.proto` file and its descriptor give the same schema.

mod builtin;
mod check;
mod compare;
mod decode;
mod descriptor;
mod encode;
mod link;
mod literal;
mod meaning;
mod options;
mod outline;
mod print;
mod record;
mod scope;
mod source;
#[cfg(test)]
mod tests;
mod text;
mod types;
mod wire;

use base64::Engine;
use prost::Message;

use self::decode::Purpose;
use self::descriptor::File;
use self::link::Linker;
use self::scope::Entries;
use self::source::SourceLocations;
use self::types::Types;
use crate::field_names::{FieldName, NamedFields};
use crate::json::Json;
use crate::outline::{Outline, Walk};
use crate::typed::Datum;
use crate::{Checks, Form, Problem, RecordError, Role, SchemaError, Source, Steps};

/// The name of the file in a descriptor. A schema has none, and Confluent's clients expect this one.
const FILE_NAME: &str = "default";

#[derive(Debug)]
pub(crate) struct ProtobufSchema {
    types: Types,
    /// The schema's stored form, or why it cannot be printed. An imported schema is kept as it came, so it is of use
    /// even then.
    stored: Result<String, SchemaError>,
    with_entries: Result<String, SchemaError>,
    normalized: Result<String, SchemaError>,
    unordered: Result<String, SchemaError>,
    descriptor: Vec<u8>,
}

pub(crate) fn needed_names(text: &str) -> Result<Vec<String>, SchemaError> {
    let (mut file, _) = source::read(text)?;
    file.imports.retain(|path| !builtin::FILES.contains_key(path));
    Ok(file.imports)
}

impl ProtobufSchema {
    pub(crate) fn parse(text: &str, references: &[Source<'_>], checks: Checks) -> Result<Self, SchemaError> {
        let mut linker = Linker::new(references);
        let (mut file, places) = source::read(text)?;
        linker.add_imports(&mut file, &places, 0)?;
        if places.is_text() {
            if checks == Checks::All {
                check::has_content(&file, text).map_err(SchemaError::new)?;
            }
            return Self::link(linker, file, &places, checks);
        }

        // A descriptor can hold much that no text can. Reading its text again rejects all of that.
        let schema = Self::link(linker.clone(), file, &places, checks)?;
        let Ok(text) = &schema.stored else { return Ok(schema) };
        let again = source::read(text).and_then(|(file, places)| Self::link(linker, file, &places, checks));
        again.map_err(|error| {
            let line = error.place.and_then(|(line, _)| text.lines().nth(line - 1)).unwrap_or_default().trim();
            SchemaError::new(format!("the descriptor is not valid as .proto text, at `{line:.200}`: {}", error.message))
        })
    }

    fn link(
        mut linker: Linker<'_>,
        file: File,
        places: &SourceLocations<'_>,
        checks: Checks,
    ) -> Result<Self, SchemaError> {
        linker.add(file, checks).map_err(|mistake| places.locate(mistake))?;
        let types = Types::new(&linker.files).map_err(SchemaError::new)?;

        let mut file = linker.files.last().expect("it was just added").file.clone();
        file.name = FILE_NAME.to_owned();
        let unified = options::unify(&mut file, &linker).map_err(|mistake| places.locate(mistake));
        let print = |file: &File, entries| {
            unified.clone().and_then(|()| print::print(file, &linker, entries).map_err(SchemaError::new))
        };
        let descriptor = file.encode_to_vec();
        let stored = print(&file, Entries::InPlace);
        if checks == Checks::All
            && let Err(error) = &stored
        {
            return Err(error.clone());
        }
        let with_entries = print(&file, Entries::AsBlocks);
        print::normalize(&mut file);
        let normalized = print(&file, Entries::InPlace);
        let unordered = print(&file, Entries::Anywhere);
        Ok(ProtobufSchema { types, stored, with_entries, normalized, unordered, descriptor })
    }

    pub(crate) fn print(&self, form: Form) -> Result<String, SchemaError> {
        match form {
            Form::Stored | Form::Resolved => self.stored.clone(),
            Form::WithEntries => self.with_entries.clone(),
            Form::Normalized => self.normalized.clone(),
            Form::Unordered => self.unordered.clone(),
            Form::Serialized => Ok(source::BASE64.encode(&self.descriptor)),
        }
    }

    pub(crate) fn compare(&self, old: &Self, role: Role, steps: &mut Steps) -> Result<Vec<Problem>, SchemaError> {
        compare::compare(&self.types, &old.types, role, steps)
    }

    pub(crate) fn outline(&self, payload: &[u8]) -> Result<Outline, RecordError> {
        let (message, _) = record::read_position(&self.types, payload)?;
        Walk::deepest(&|walk| outline::of_message(&self.types, message, walk))
    }

    /// Returns the names and numbers of the fields of each message.
    pub(crate) fn named_fields(&self) -> Vec<NamedFields<'_>> {
        let mut messages = Vec::new();
        for message in &self.types.messages {
            let fields = message.fields.iter().map(|field| FieldName {
                name: &field.name,
                aliases: &[],
                number: Some(field.number),
            });
            messages.push(NamedFields { message: &message.name, fields: fields.collect() });
        }
        messages
    }

    /// Appends a record as JSON. Returns whether the schema knows all its fields.
    pub(crate) fn decode(&self, payload: &[u8], json: &mut Vec<u8>) -> Result<bool, RecordError> {
        decode::decode(&self.types, payload, Purpose::Reading, json)
    }

    pub(crate) fn decode_outlined(&self, payload: &[u8], json: &mut Vec<u8>) -> Result<bool, RecordError> {
        decode::decode(&self.types, payload, Purpose::Table, json)
    }

    pub(crate) fn datum<'a>(&'a self, payload: &'a [u8], reader: Option<&'a Self>) -> Result<Datum<'a>, RecordError> {
        decode::typed::datum(&self.types, payload, reader.map(|reader| &reader.types))
    }

    pub(crate) fn validate(&self, payload: &[u8]) -> Result<(), RecordError> {
        decode::decode(&self.types, payload, Purpose::Validation, &mut Vec::with_capacity(2 * payload.len())).map(drop)
    }

    pub(crate) fn encode(&self, json: &str, message: Option<&str>, payload: &mut Vec<u8>) -> Result<(), RecordError> {
        encode::encode(&self.types, json, message, payload)
    }

    pub(crate) fn encode_typed(
        &self,
        json: &Json,
        message: Option<&str>,
        payload: &mut Vec<u8>,
    ) -> Result<(), RecordError> {
        encode::encode_typed(&self.types, json, message, payload)
    }

    pub(crate) fn write_position(&self, message: Option<&str>, payload: &mut Vec<u8>) -> Result<(), RecordError> {
        record::write_position(record::named(&self.types, message)?, payload);
        Ok(())
    }

    pub(crate) fn message_name(&self, payload: &[u8]) -> Result<String, RecordError> {
        record::read_position(&self.types, payload).map(|(message, _)| message.name.clone())
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        let texts: usize = [&self.stored, &self.with_entries, &self.normalized, &self.unordered]
            .into_iter()
            .flatten()
            .map(String::capacity)
            .sum();
        size_of::<Self>() + self.types.memory_bytes() + texts + self.descriptor.len()
    }
}
