//! A decoded value of any format, with each of the forms in which a Rust type may want it.

use std::borrow::Cow;
use std::collections::HashMap;

use crate::json::{Json, Value};
use crate::limits;

pub(crate) enum Datum<'a> {
    Null,
    Bool(bool),
    Integer(i128),
    /// An integer that JSON has in quotes.
    Quoted(i128),
    Float(f32),
    Double(f64),
    /// A number of JSON, with all its digits.
    Decimal(String),
    Text(Cow<'a, str>),
    /// A map key as text, which may also be read as a number or a boolean.
    Key(Cow<'a, str>),
    /// A value of an enum of the schema.
    Symbol(&'a str),
    Bytes(&'a [u8]),
    List(Vec<Datum<'a>>),
    Map(Vec<(Datum<'a>, Datum<'a>)>),
    Record {
        members: Vec<Member<'a>>,
        /// The names of all fields of the schema, if a record may leave some out.
        declared: Option<&'a HashMap<String, usize>>,
    },
    /// A value with two representations, its JSON form and another: for example a time as text and as a number.
    TwoForms(Box<[Datum<'a>; 2]>),
    /// A value of a union that has several branches beside null.
    Branch {
        /// The full name of the branch's type.
        label: String,
        /// Whether the JSON form wraps the value in an object that names the union branch.
        has_wrapper: bool,
        value: Box<Datum<'a>>,
    },
}

/// A field of a record.
pub(crate) struct Member<'a> {
    pub name: Cow<'a, str>,
    /// Another name under which a Rust struct may have this field.
    pub alias: Option<&'a str>,
    /// The field's oneof, which a Rust struct may have as an enum.
    pub oneof: Option<&'a str>,
    pub value: Datum<'a>,
}

/// Tracks the memory of a record's decoded values against a limit. The input size is no bound, because a null takes no
/// input bytes.
#[derive(Default)]
pub(crate) struct Budget(usize);

impl<'a> Datum<'a> {
    pub(crate) fn two_forms(of_json: Self, other: Self) -> Self {
        Datum::TwoForms(Box::new([of_json, other]))
    }

    pub(crate) fn of_json(json: Json) -> Self {
        match json.value {
            Value::Null => Datum::Null,
            Value::Bool(value) => Datum::Bool(value),
            Value::Number(text) => Datum::Decimal(text),
            Value::String(text) => Datum::Text(text.into()),
            Value::Array(items) => Datum::List(items.into_iter().map(Self::of_json).collect()),
            Value::Object(members) => {
                let members = members.into_iter().map(|(name, value)| Member::new(name, Self::of_json(value)));
                Datum::Record { members: members.collect(), declared: None }
            }
        }
    }

    /// Returns the result of `convert` for the first representation of this value that it accepts.
    pub(super) fn find<'s, T>(&'s self, convert: fn(&'s Self) -> Option<T>) -> Option<T> {
        match self {
            Datum::TwoForms(forms) => forms.iter().find_map(convert),
            Datum::Branch { value, .. } => value.find(convert),
            _ => convert(self),
        }
    }

    pub(super) fn as_integer(&self) -> Option<i128> {
        match self {
            Datum::Integer(number) | Datum::Quoted(number) => Some(*number),
            Datum::Key(text) => text.parse().ok(),
            Datum::Decimal(text) => {
                let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
                let is_whole = fraction.bytes().all(|digit| digit == b'0');
                if is_whole { whole.parse().ok() } else { None }
            }
            Datum::Float(number) => (number.fract() == 0.0).then_some(*number as i128),
            Datum::Double(number) => (number.fract() == 0.0).then_some(*number as i128),
            _ => None,
        }
    }

    pub(super) fn as_double(&self) -> Option<f64> {
        match self {
            Datum::Integer(number) | Datum::Quoted(number) => Some(*number as f64),
            // Through the digits that JSON has, so that 0.1 stays 0.1.
            Datum::Float(number) if number.is_finite() => serde_json::to_string(number).ok()?.parse().ok(),
            Datum::Float(number) => Some((*number).into()),
            Datum::Double(number) => Some(*number),
            Datum::Decimal(text) => text.parse().ok(),
            _ => None,
        }
    }

    pub(super) fn as_text(&self) -> Option<&str> {
        match self {
            Datum::Text(text) | Datum::Key(text) => Some(text),
            Datum::Symbol(text) => Some(text),
            _ => self.as_decimal(),
        }
    }

    pub(super) fn as_decimal(&self) -> Option<&str> {
        if let Datum::Decimal(text) = self { Some(text) } else { None }
    }

    pub(super) fn as_bytes(&self) -> Option<&[u8]> {
        if let Datum::Bytes(bytes) = self { Some(bytes) } else { None }
    }

    pub(super) fn as_members(&self) -> Option<&[Member<'a>]> {
        if let Datum::Record { members, .. } = self { Some(members) } else { None }
    }
}

impl<'a> Member<'a> {
    pub(crate) fn new(name: impl Into<Cow<'a, str>>, value: Datum<'a>) -> Self {
        Member { name: name.into(), alias: None, oneof: None, value }
    }
}

impl Budget {
    /// Counts one decoded value, plus `bytes` that it allocates instead of borrowing them from the input. Fails if the
    /// record exceeds its memory limit.
    pub(crate) fn add(&mut self, bytes: usize) -> Result<(), String> {
        self.0 += size_of::<Datum<'_>>() + bytes;
        if self.0 > limits::TYPED_BYTES {
            return Err(format!(
                "the values of the record take more than {} bytes; read it as bytes",
                limits::TYPED_BYTES
            ));
        }
        Ok(())
    }
}
