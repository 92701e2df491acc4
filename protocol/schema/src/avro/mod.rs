//! Avro: schemas, their comparison, and the binary encoding of records.
//!
//! Printed text and verdicts are those of Apache Avro 1.12 for Java, which `tests/oracles/avro/run` checks. Types refer to each
//! other by their index in one list, so they may recurse.

mod branches;
mod compare;
pub(crate) mod decimal;
mod decode;
mod difference;
mod encode;
mod logical;
mod mismatch;
mod name;
mod outline;
mod parse;
mod print;
#[cfg(test)]
mod tests;
mod time;
mod types;

use std::sync::{Arc, OnceLock};

use self::encode::Defaults;
use self::parse::Parser;
use self::types::{Type, TypeId};
use crate::shared::{SharedTypes, part_of};
use crate::{Checks, SchemaError, Source};

static IMPORTED: SharedTypes<Type> = SharedTypes::new();

#[derive(Debug)]
pub(crate) struct AvroSchema {
    types: Vec<Arc<Type>>,
    /// The first type that the schema itself defines. Earlier types come from its references.
    first_own: TypeId,
    root: TypeId,
    /// The full name of the root type.
    name: Option<String>,
    text_bytes: usize,
    referenced_bytes: usize,
    has_unclear_unions: bool,
    /// The encoded default values. They are computed when this schema first reads a record of another schema.
    defaults: OnceLock<Defaults>,
}

pub(crate) fn needed_names(text: &str) -> Result<Vec<String>, SchemaError> {
    let mut types = Vec::new();
    let mut names = Default::default();
    Parser::new(text, Checks::Syntax, &mut types, &mut names).needed_names()
}

impl AvroSchema {
    pub(crate) fn parse(text: &str, references: &[Source<'_>], checks: Checks) -> Result<Self, SchemaError> {
        let mut types = Vec::new();
        let mut names = Default::default();
        for source in references {
            let parser = Parser::new(source.text, Checks::Syntax, &mut types, &mut names);
            parser.parse().map_err(|error| error.in_reference(source.name))?;
        }

        let first_own = types.len();
        let root = Parser::new(text, checks, &mut types, &mut names).parse()?;
        types::mark_wrappers(&mut types);
        types.shrink_to_fit();
        let first_reference = references.first().map(|source| source.name);
        for (id, imported) in types[..first_own].iter_mut().enumerate() {
            IMPORTED.share((first_reference, id), imported);
        }

        let name = types[root].named.as_ref().map(|named| named.name.to_string());
        let referenced_bytes = references.iter().map(|source| source.text.len()).sum();
        let has_unclear_unions = branches::has_unclear_unions(&types);
        Ok(AvroSchema {
            types,
            first_own,
            root,
            name,
            text_bytes: text.len(),
            referenced_bytes,
            has_unclear_unions,
            defaults: OnceLock::new(),
        })
    }

    pub(crate) fn name(&self) -> Option<&str> {
        self.name.as_deref()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        let (imported, own) = self.types.split_at(self.first_own);
        // The text does not tell which of its types are large, so the least shared one counts for all of it.
        let users = imported.iter().map(Arc::strong_count).min().unwrap_or(1);
        let type_bytes: usize = imported.iter().chain(own).map(|shared| part_of(shared, 0)).sum();
        type_bytes + 8 * (self.text_bytes + self.referenced_bytes / users)
    }
}
