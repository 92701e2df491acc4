//! Why a record was not read into a type, and whether other records can be.

use std::fmt;

use serde::de::{self, Expected, Unexpected};

use super::Datum;
use crate::RecordError;

/// A record that was not read into a type. The text names the field.
#[derive(Debug)]
pub struct ReadError {
    /// The path of the field within the record, such as `.items.price`.
    path: String,
    message: String,
    complaint: Complaint,
    /// Whether the record or the type is at fault. The innermost failing value decides that.
    kind: Option<ReadErrorKind>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadErrorKind {
    /// The record is damaged, or has a value that the Rust type cannot hold. Other records of its schema may still fit.
    Record,
    /// The Rust type does not fit the schema.
    Type,
    /// The Rust type has other fields or enum symbols than the schema, so it may be meant for another schema version.
    Version,
}

/// The kind of error that the Rust type's `Deserialize` has reported.
#[derive(Clone, Copy, Debug)]
enum Complaint {
    WrongType,
    MissingField(&'static str),
    UnknownVariant,
    Other,
}

impl ReadError {
    pub fn kind(&self) -> ReadErrorKind {
        self.kind.unwrap_or(ReadErrorKind::Type)
    }

    /// Decides whether the record or the Rust type is at fault, based on the value that was being read. Unclear cases
    /// are blamed on the type, because applications skip bad records.
    pub(super) fn at(self, datum: &Datum<'_>) -> Self {
        let kind = match (self.complaint, datum) {
            (_, Datum::Branch { value, .. }) => return self.at(value),
            (Complaint::MissingField(name), Datum::Record { declared: Some(names), .. })
                if names.contains_key(name) =>
            {
                ReadErrorKind::Record
            }
            (Complaint::MissingField(_), Datum::Record { .. })
            | (Complaint::UnknownVariant, Datum::Symbol(_) | Datum::TwoForms(_)) => ReadErrorKind::Version,
            (_, Datum::Null) => ReadErrorKind::Record,
            (Complaint::WrongType, _) | (_, Datum::Record { .. } | Datum::Symbol(_) | Datum::TwoForms(_)) => {
                ReadErrorKind::Type
            }
            _ => ReadErrorKind::Record,
        };
        Self { kind: self.kind.or(Some(kind)), ..self }
    }

    pub(super) fn in_field(self, name: &str) -> Self {
        Self { path: format!(".{name:.80}{}", self.path), ..self }
    }

    fn new(complaint: Complaint, message: String) -> Self {
        Self { path: String::new(), message, complaint, kind: None }
    }
}

impl From<RecordError> for ReadError {
    fn from(error: RecordError) -> Self {
        Self { kind: Some(ReadErrorKind::Record), ..Self::new(Complaint::Other, error.0) }
    }
}

impl de::Error for ReadError {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self::new(Complaint::Other, message.to_string())
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        let found = if found == Unexpected::Unit { "null".to_owned() } else { found.to_string() };
        Self::new(Complaint::WrongType, format!("the record has {found:.100}, and the type expects {expected}"))
    }

    fn missing_field(name: &'static str) -> Self {
        Self::new(Complaint::MissingField(name), format!("missing field `{name}`"))
    }

    fn unknown_variant(name: &str, variants: &'static [&'static str]) -> Self {
        Self::new(
            Complaint::UnknownVariant,
            format!("unknown variant `{name:.80}`, the type has {}", variants.join(", ")),
        )
    }
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(path) = self.path.strip_prefix('.') {
            write!(f, "{path}: ")?;
        }
        f.write_str(&self.message)
    }
}

impl std::error::Error for ReadError {}
