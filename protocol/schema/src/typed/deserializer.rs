//! Gives a Rust type each value of a record in the form that it asks for.

use std::marker::PhantomData;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::de::value::{MapAccessDeserializer, SeqDeserializer};
use serde::de::{self, DeserializeOwned, DeserializeSeed, Deserializer, Expected, Visitor};

use super::{Datum, Member, ReadError, is_variant_of};

type Result<T> = std::result::Result<T, ReadError>;

pub(crate) fn from_datum<T: DeserializeOwned>(datum: &Datum<'_>) -> Result<T> {
    let read = |fallback| DatumReader { datum, variant: None, fallback }.read(PhantomData::<T>);
    read(Fallback::Json).or_else(|error| read(Fallback::Native).map_err(|_| error))
}

/// How values are represented for a Rust type that does not request a specific type, such as `serde_json::Value`, a
/// flattened struct or an untagged enum.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fallback {
    Json,
    /// Times, infinities and 64-bit numbers as numbers, bytes as a list, and decimals as text.
    Native,
}

#[derive(Clone, Copy)]
struct DatumReader<'de> {
    datum: &'de Datum<'de>,
    /// The name of the value's Protobuf field, used as the variant name if the Rust type reads its oneof as an enum.
    variant: Option<&'de str>,
    fallback: Fallback,
}

impl<'de> DatumReader<'de> {
    fn of(self, datum: &'de Datum<'de>) -> Self {
        Self { datum, variant: None, ..self }
    }

    fn read<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value> {
        seed.deserialize(self).map_err(|error| error.at(self.datum))
    }

    /// Returns the key and the value with which a record's field is passed to a Rust struct. The key is the field's
    /// alias or oneof if the struct's `fields` have that instead of the field's name.
    fn field(self, member: &'de Member<'de>, fields: &[&str]) -> (EntryKey<'de>, Self) {
        let name = member.name.as_ref();
        let value = self.of(&member.value);
        let is_used = |other: &&str| !fields.contains(&name) && fields.contains(other);
        match (member.alias.filter(is_used), member.oneof.filter(is_used)) {
            (Some(alias), _) => (EntryKey::Name(alias), value),
            (None, Some(oneof)) => (EntryKey::Name(oneof), Self { variant: Some(name), ..value }),
            (None, None) => (EntryKey::Name(name), value),
        }
    }

    /// Returns a map whose only entry is this value.
    fn wrapped(self, name: &'de str) -> impl de::MapAccess<'de, Error = ReadError> {
        EntryReader::new(std::iter::once((EntryKey::Name(name), self)))
    }

    /// Interprets this value as an enum variant: a field of a oneof, a union branch, or null. Returns the variant's
    /// name in the schema, and a reader for its content.
    fn as_variant(self) -> Option<(&'de str, Self)> {
        match (self.variant, self.datum) {
            (Some(field), datum) => Some((field, self.of(datum))),
            (None, Datum::Branch { label, value, .. }) => Some((label, self.of(value))),
            (None, Datum::Null) => Some(("null", self)),
            _ => None,
        }
    }
}

macro_rules! forward {
    ($target:ident: $($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            self.$target(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for DatumReader<'de> {
    type Error = ReadError;

    forward!(deserialize_i128: deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64);
    forward!(deserialize_i128: deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128);
    forward!(deserialize_str: deserialize_char deserialize_string deserialize_identifier);
    forward!(deserialize_bytes: deserialize_byte_buf);
    serde::forward_to_deserialize_any!(unit unit_struct map);

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if let Some(text) = self.datum.find(Datum::as_decimal)
            && expects_decimal(&visitor)
        {
            return visitor.visit_str(text);
        }

        let is_json = self.fallback == Fallback::Json;
        match self.datum {
            Datum::Null => visitor.visit_unit(),
            Datum::Bool(value) => visitor.visit_bool(*value),
            Datum::Quoted(number) if is_json => visitor.visit_string(number.to_string()),
            Datum::Integer(number) | Datum::Quoted(number) => visit_integer(*number, visitor),
            Datum::Float(_) | Datum::Double(_) => match self.datum.as_double().expect("it is a number") {
                f64::INFINITY if is_json => visitor.visit_str("Infinity"),
                f64::NEG_INFINITY if is_json => visitor.visit_str("-Infinity"),
                number if is_json && number.is_nan() => visitor.visit_str("NaN"),
                number => visitor.visit_f64(number),
            },
            Datum::Decimal(text) if is_json => {
                let expected = (&visitor as &dyn Expected).to_string();
                let read = serde_json::Deserializer::from_str(text).deserialize_any(visitor);
                read.map_err(|_| de::Error::invalid_type(de::Unexpected::Other(text), &expected.as_str()))
            }
            Datum::Decimal(text) => visitor.visit_str(text),
            Datum::Text(text) | Datum::Key(text) => visitor.visit_borrowed_str(text),
            Datum::Symbol(text) => visitor.visit_borrowed_str(text),
            Datum::Bytes(bytes) if is_json => visitor.visit_string(STANDARD.encode(bytes)),
            Datum::Bytes(_) => self.deserialize_seq(visitor),
            Datum::List(items) => {
                let mut unread = ItemReader { list: self, items };
                let value = visitor.visit_seq(&mut unread)?;
                if unread.items.is_empty() {
                    Ok(value)
                } else {
                    Err(de::Error::invalid_length(items.len(), &"fewer items"))
                }
            }
            Datum::Map(entries) => {
                let entries = entries.iter().map(|(key, value)| (EntryKey::Value(key), self.of(value)));
                visitor.visit_map(EntryReader::new(entries))
            }
            Datum::Record { .. } => self.deserialize_struct("", &[], visitor),
            Datum::TwoForms(forms) => match &**forms {
                // Serde would not take the number of a symbol for a variant.
                [of_json, _] if is_json || matches!(of_json, Datum::Symbol(_)) => {
                    self.of(of_json).deserialize_any(visitor)
                }
                [_, other] => self.of(other).deserialize_any(visitor),
            },
            Datum::Branch { label, has_wrapper: true, value } if is_json => {
                visitor.visit_map(self.of(value).wrapped(label))
            }
            Datum::Branch { value, .. } => self.of(value).deserialize_any(visitor),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.datum {
            Datum::Key(text) if let Ok(value) = text.parse() => visitor.visit_bool(value),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_i128<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.datum.find(Datum::as_integer) {
            Some(number) => visit_integer(number, visitor),
            None => self.deserialize_any(visitor),
        }
    }

    fn deserialize_f32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.datum {
            Datum::Float(number) => visitor.visit_f32(*number),
            _ => self.deserialize_f64(visitor),
        }
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.datum.find(Datum::as_double) {
            Some(number) => visitor.visit_f64(number),
            None => self.deserialize_any(visitor),
        }
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.datum.find(Datum::as_text) {
            Some(text) => visitor.visit_borrowed_str(text),
            None => Self { fallback: Fallback::Json, ..self }.deserialize_any(visitor),
        }
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.datum.find(Datum::as_bytes) {
            Some(bytes) => visitor.visit_borrowed_bytes(bytes),
            None => self.deserialize_any(visitor),
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.datum.find(Datum::as_bytes) {
            Some(bytes) => SeqDeserializer::new(bytes.iter().copied()).deserialize_any(visitor),
            None => self.deserialize_any(visitor),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(self, _: &'static str, _: usize, visitor: V) -> Result<V::Value> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if matches!(self.datum, Datum::Null) { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        let wants_wrapper =
            matches!(self.datum, Datum::Branch { label, has_wrapper: true, .. } if fields.contains(&&**label));
        match self.datum.find(Datum::as_members) {
            Some(members) if !wants_wrapper => {
                visitor.visit_map(EntryReader::new(members.iter().map(|member| self.field(member, fields))))
            }
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        if let Some((name, content)) = self.as_variant() {
            if let Some(variant) = find_variant(variants, name) {
                return visitor.visit_enum(MapAccessDeserializer::new(content.wrapped(variant)));
            }
            if self.variant.is_some() {
                return visitor.visit_enum(MapAccessDeserializer::new(content.wrapped(name)));
            }
        }
        if let Some(symbol) = self.datum.find(Datum::as_text) {
            return visitor.visit_enum(de::IntoDeserializer::into_deserializer(symbol));
        }
        match self.datum.find(Datum::as_members) {
            Some([only]) => visitor.visit_enum(MapAccessDeserializer::new(self.of(&only.value).wrapped(&only.name))),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }
}

struct ItemReader<'de> {
    list: DatumReader<'de>,
    items: &'de [Datum<'de>],
}

impl<'de> de::SeqAccess<'de> for ItemReader<'de> {
    type Error = ReadError;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        self.items.split_off_first().map(|item| self.list.of(item).read(seed)).transpose()
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.items.len())
    }
}

#[derive(Clone, Copy)]
enum EntryKey<'de> {
    Name(&'de str),
    Value(&'de Datum<'de>),
}

/// Reads the fields of a record, or the entries of a map.
struct EntryReader<'de, I> {
    entries: I,
    current: Option<(EntryKey<'de>, DatumReader<'de>)>,
}

impl<I> EntryReader<'_, I> {
    fn new(entries: I) -> Self {
        Self { entries, current: None }
    }
}

impl<'de, I: Iterator<Item = (EntryKey<'de>, DatumReader<'de>)>> de::MapAccess<'de> for EntryReader<'de, I> {
    type Error = ReadError;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        self.current = self.entries.next();
        match self.current {
            None => Ok(None),
            Some((EntryKey::Name(name), _)) => {
                seed.deserialize(de::value::BorrowedStrDeserializer::new(name)).map(Some)
            }
            Some((EntryKey::Value(key), value)) => value.of(key).read(seed).map(Some),
        }
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value> {
        let (key, value) = self.current.expect("serde asks for a key before its value");
        value.read(seed).map_err(|error| match key {
            EntryKey::Name(name) => error.in_field(name),
            EntryKey::Value(key) => error.in_field(key.as_text().unwrap_or_default()),
        })
    }
}

fn visit_integer<'de, V: Visitor<'de>>(number: i128, visitor: V) -> Result<V::Value> {
    match (u64::try_from(number), i64::try_from(number)) {
        (Ok(number), _) => visitor.visit_u64(number),
        (_, Ok(number)) => visitor.visit_i64(number),
        _ => visitor.visit_i128(number),
    }
}

/// Returns whether a serde visitor belongs to a decimal type, based on its description. The visitors of `rust_decimal`
/// and `bigdecimal` request no specific type, and would accept a double that has lost digits. Only their description
/// distinguishes them from `serde_json::Value`, which has to get a number.
fn expects_decimal(visitor: &dyn Expected) -> bool {
    visitor.to_string().to_ascii_lowercase().contains("decimal")
}

/// Finds the variant for a full name of the schema, or else for its last part.
fn find_variant(variants: &[&'static str], name: &str) -> Option<&'static str> {
    let simple = name.rsplit('.').next()?;
    let exact = variants.iter().find(|variant| **variant == name);
    exact.or_else(|| variants.iter().find(|variant| is_variant_of(variant, simple))).copied()
}
