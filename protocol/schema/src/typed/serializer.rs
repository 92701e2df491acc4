//! Turns a Rust value into the tree that the encoders take. It is the tree of `serde_json`'s text, except that it keeps
//! numbers that are not finite, and marks the variants of enums.

use std::fmt::Display;

use serde::ser::{self, Serialize};

use crate::json::{Json, Value};
use crate::{RecordError, limits};

/// A special position that marks a value as an enum variant, which would otherwise look like a string or a map.
/// Serialized values have no real position.
const VARIANT: usize = usize::MAX;
/// The prefix of the struct names with which `serde_json` passes raw JSON and exact numbers, as a struct with one
/// string.
const RAW_JSON: &str = "$serde_json::";
static NULL: Json = plain(Value::Null);

type Result<T = Json> = std::result::Result<T, RecordError>;

pub(crate) fn to_json<T: Serialize + ?Sized>(value: &T) -> Result {
    value.serialize(TreeSerializer { depth: 0 })
}

/// Returns name and content of a value that was the variant of an enum.
pub(crate) fn as_variant(json: &Json) -> Option<(&str, &Json)> {
    match &json.value {
        _ if json.position != VARIANT => None,
        Value::Object(members) => members.first().map(|(name, content)| (name.as_str(), content)),
        _ => Some((json.as_str()?, &NULL)),
    }
}

/// Converts an array of numbers to bytes, since serde passes a `Vec<u8>` as such an array. Returns `None` if an item is
/// not a byte.
pub(crate) fn as_bytes(items: &[Json]) -> Option<Vec<u8>> {
    items.iter().map(|item| item.as_number()?.parse().ok()).collect()
}

impl ser::Error for RecordError {
    fn custom<T: Display>(message: T) -> Self {
        RecordError(message.to_string())
    }
}

#[derive(Clone, Copy)]
struct TreeSerializer {
    depth: usize,
}

/// An array or an object that is being built.
struct Parts<T> {
    serializer: TreeSerializer,
    /// The enum variant whose content this is, if any.
    variant: Option<&'static str>,
    parts: Vec<T>,
}

type Items = Parts<Json>;
type Members = Parts<(String, Json)>;

impl TreeSerializer {
    fn deeper(self) -> Result<Self> {
        if self.depth == limits::JSON_NESTING {
            return Err(RecordError(format!("the value has more than {} levels; make it flatter", self.depth)));
        }
        Ok(Self { depth: self.depth + 1 })
    }

    fn open<T>(self, variant: Option<&'static str>, length: usize) -> Result<Parts<T>> {
        Ok(Parts { serializer: self.deeper()?, variant, parts: Vec::with_capacity(length) })
    }
}

impl<T> Parts<T> {
    fn close(self, kind: fn(Vec<T>) -> Value) -> Json {
        let content = plain(kind(self.parts));
        match self.variant {
            Some(name) => variant(name, content),
            None => content,
        }
    }
}

macro_rules! integers {
    ($($method:ident: $type:ty),*) => {$(
        fn $method(self, number: $type) -> Result {
            Ok(plain(Value::Number(number.to_string())))
        }
    )*};
}

impl ser::Serializer for TreeSerializer {
    type Ok = Json;
    type Error = RecordError;
    type SerializeSeq = Items;
    type SerializeTuple = Items;
    type SerializeTupleStruct = Items;
    type SerializeTupleVariant = Items;
    type SerializeMap = Members;
    type SerializeStruct = Members;
    type SerializeStructVariant = Members;

    integers!(serialize_i8: i8, serialize_i16: i16, serialize_i32: i32, serialize_i64: i64, serialize_i128: i128);
    integers!(serialize_u8: u8, serialize_u16: u16, serialize_u32: u32, serialize_u64: u64, serialize_u128: u128);

    fn serialize_bool(self, value: bool) -> Result {
        Ok(plain(Value::Bool(value)))
    }

    fn serialize_f32(self, number: f32) -> Result {
        Ok(float(number))
    }

    fn serialize_f64(self, number: f64) -> Result {
        Ok(float(number))
    }

    fn serialize_char(self, character: char) -> Result {
        Ok(plain(Value::String(character.into())))
    }

    fn serialize_str(self, text: &str) -> Result {
        Ok(plain(Value::String(text.to_owned())))
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Result {
        self.collect_seq(bytes)
    }

    fn serialize_none(self) -> Result {
        self.serialize_unit()
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result {
        Ok(plain(Value::Null))
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result {
        self.serialize_unit()
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, name: &'static str) -> Result {
        Ok(Json { position: VARIANT, value: Value::String(name.to_owned()) })
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> Result {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        name: &'static str,
        value: &T,
    ) -> Result {
        Ok(variant(name, value.serialize(self.deeper()?)?))
    }

    fn serialize_seq(self, length: Option<usize>) -> Result<Items> {
        self.open(None, length.unwrap_or_default())
    }

    fn serialize_tuple(self, length: usize) -> Result<Items> {
        self.open(None, length)
    }

    fn serialize_tuple_struct(self, _: &'static str, length: usize) -> Result<Items> {
        self.open(None, length)
    }

    fn serialize_tuple_variant(self, _: &'static str, _: u32, name: &'static str, length: usize) -> Result<Items> {
        self.open(Some(name), length)
    }

    fn serialize_map(self, length: Option<usize>) -> Result<Members> {
        self.open(None, length.unwrap_or_default())
    }

    fn serialize_struct(self, _: &'static str, length: usize) -> Result<Members> {
        self.open(None, length)
    }

    fn serialize_struct_variant(self, _: &'static str, _: u32, name: &'static str, length: usize) -> Result<Members> {
        self.open(Some(name), length)
    }
}

macro_rules! arrays {
    ($($trait:ident: $method:ident),*) => {$(
        impl ser::$trait for Items {
            type Ok = Json;
            type Error = RecordError;

            fn $method<T: Serialize + ?Sized>(&mut self, item: &T) -> Result<()> {
                self.parts.push(item.serialize(self.serializer)?);
                Ok(())
            }

            fn end(self) -> Result {
                Ok(self.close(Value::Array))
            }
        }
    )*};
}

arrays!(SerializeSeq: serialize_element, SerializeTuple: serialize_element);
arrays!(SerializeTupleStruct: serialize_field, SerializeTupleVariant: serialize_field);

impl ser::SerializeMap for Members {
    type Ok = Json;
    type Error = RecordError;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<()> {
        let key = match key.serialize(self.serializer)?.value {
            Value::String(text) | Value::Number(text) => text,
            Value::Bool(value) => value.to_string(),
            _ => return Err(RecordError("the key of a map must be text, a number or a boolean".to_owned())),
        };
        self.parts.push((key, plain(Value::Null)));
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<()> {
        let (_, place) = self.parts.last_mut().expect("serde passes a key before its value");
        *place = value.serialize(self.serializer)?;
        Ok(())
    }

    fn end(self) -> Result {
        Ok(self.close(Value::Object))
    }
}

impl ser::SerializeStruct for Members {
    type Ok = Json;
    type Error = RecordError;

    fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, value: &T) -> Result<()> {
        ser::SerializeMap::serialize_entry(self, name, value)
    }

    fn end(self) -> Result {
        if let [(name, content)] = self.parts.as_slice()
            && name.starts_with(RAW_JSON)
            && let Some(text) = content.as_str()
        {
            return Json::parse(text).map_err(ser::Error::custom);
        }
        Ok(self.close(Value::Object))
    }
}

impl ser::SerializeStructVariant for Members {
    type Ok = Json;
    type Error = RecordError;

    fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, value: &T) -> Result<()> {
        ser::SerializeMap::serialize_entry(self, name, value)
    }

    fn end(self) -> Result {
        Ok(self.close(Value::Object))
    }
}

const fn plain(value: Value) -> Json {
    Json { position: 0, value }
}

fn variant(name: &str, content: Json) -> Json {
    Json { position: VARIANT, value: Value::Object(vec![(name.to_owned(), content)]) }
}

fn float(number: impl Into<f64> + Serialize + Copy) -> Json {
    let text = match number.into() {
        f64::INFINITY => "Infinity".to_owned(),
        f64::NEG_INFINITY => "-Infinity".to_owned(),
        wide if wide.is_nan() => "NaN".to_owned(),
        _ => serde_json::to_string(&number).expect("a finite number is JSON"),
    };
    plain(Value::Number(text))
}
