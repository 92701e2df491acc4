//! Avro: schemas, their comparison, and the binary encoding of records.
//!
//! Printed text and verdicts are those of Apache Avro 1.12 for Java, which `tests/oracles/avro/run` checks. Types refer to each
//! other by their index in one list, so they may recurse.

mod compare;
mod decimal;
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

use self::parse::Parser;
use self::types::{Type, TypeId};
use crate::{Checks, SchemaError, Source};

#[derive(Debug)]
pub(crate) struct AvroSchema {
    types: Vec<Type>,
    /// The types before this one are those of the references.
    first_own: TypeId,
    root: TypeId,
    /// The full name of the root.
    name: Option<String>,
    text_bytes: usize,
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
        let name = types[root].named.as_ref().map(|named| named.name.to_string());
        let text_bytes = text.len() + references.iter().map(|source| source.text.len()).sum::<usize>();
        Ok(AvroSchema { types, first_own, root, name, text_bytes })
    }

    pub(crate) fn name(&self) -> Option<&str> {
        self.name.as_deref()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.types.capacity() * size_of::<Type>() + 8 * self.text_bytes
    }
}
