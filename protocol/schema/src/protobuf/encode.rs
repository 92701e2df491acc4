//! Turns Protobuf's standard JSON into a record. Fields are written in the order of their numbers, as generated code does.

use std::collections::HashMap;

use base64::Engine;
use prost::Message;
use prost_reflect::prost_types::{Duration, FieldMask, Timestamp};

use super::descriptor::{Type, keyword};
use super::record::{self, ANY_BYTES, ANY_TYPE, DECIMAL, DecimalMessage, Fault, some_of};
use super::source::BASE64;
use super::types::{EnumType, FieldType, MessageType, Shape, Types};
use super::wire;
use crate::avro::decimal::Decimal;
use crate::json::{Json, Value};
use crate::{RecordError, limits, typed};

pub(super) fn encode(types: &Types, json: &str, message: Option<&str>, out: &mut Vec<u8>) -> Result<(), RecordError> {
    let message = record::named(types, message)?;
    let json = Json::parse(json).map_err(|error| RecordError(format!("it is not JSON: {error}")))?;
    ProtobufEncoder { types, out, depth: 0, is_typed: false }.record(message, &json)
}

/// Encodes the JSON tree of a Rust value as a Protobuf record.
pub(super) fn encode_typed(
    types: &Types,
    json: &Json,
    message: Option<&str>,
    out: &mut Vec<u8>,
) -> Result<(), RecordError> {
    ProtobufEncoder { types, out, depth: 0, is_typed: true }.record(record::named(types, message)?, json)
}

struct ProtobufEncoder<'a> {
    types: &'a Types,
    out: &'a mut Vec<u8>,
    depth: usize,
    /// Whether the values come from a Rust type, which has more forms for bytes, times and decimals.
    is_typed: bool,
}

impl ProtobufEncoder<'_> {
    fn record(&mut self, message: &MessageType, json: &Json) -> Result<(), RecordError> {
        record::write_position(message, self.out);
        self.message(message, &json.value).map_err(|fault| fault.in_record(self.types, message))
    }

    fn message(&mut self, message: &MessageType, json: &Value) -> Result<(), Fault> {
        // Counted as the decoder does, so that it reads all that this writes.
        let levels = usize::from(message.shape != Shape::Value);
        self.depth += levels;
        if self.depth > limits::NESTING {
            return Err(wire::too_deep().into());
        }

        let is_object = matches!(json, Value::Object(_));
        match message.shape {
            Shape::Object if self.is_typed && !is_object && message.name == DECIMAL => {
                let decimal = decimal(json).ok_or_else(|| expected("a decimal such as \"12.50\"", json))?;
                self.out.extend(decimal.encode_to_vec());
            }
            Shape::Timestamp | Shape::Duration if self.is_typed && is_object => self.time_in_parts(message, json)?,
            Shape::Object | Shape::MapEntry => self.fields(message, members(json)?.iter())?,
            Shape::Bare => self.field(&message.fields[0], json)?,
            Shape::Value => self.field(&message.fields[kind_of_value(json)], json)?,
            Shape::Any => self.any(members(json)?)?,
            Shape::Timestamp => {
                let time = parse(json).filter(|&time: &Timestamp| record::is_valid_timestamp(time));
                // That parser takes a time without a zone for UTC.
                let has_zone =
                    string(json).is_ok_and(|text| text.parse::<jiff::Timestamp>().is_ok() || text.ends_with('Z'));
                let time = if has_zone { time } else { None };
                self.out.extend(
                    time.ok_or_else(|| expected("a time such as \"2026-01-31T12:00:00Z\"", json))?.encode_to_vec(),
                );
            }
            Shape::Duration => {
                let time = parse(json).filter(|&time: &Duration| record::is_valid_duration(time));
                self.out.extend(time.ok_or_else(|| expected("a duration such as \"1.5s\"", json))?.encode_to_vec());
            }
            Shape::FieldMask => {
                let paths = string(json)?.split(',').filter(|path| !path.is_empty()).map(snake_case).collect();
                self.out.extend(FieldMask { paths }.encode_to_vec());
            }
        }
        self.depth -= levels;
        Ok(())
    }

    fn time_in_parts(&mut self, message: &MessageType, json: &Value) -> Result<(), Fault> {
        let start = self.out.len();
        self.fields(message, members(json)?.iter())?;
        let is_valid = match message.shape {
            Shape::Timestamp => Timestamp::decode(&self.out[start..]).is_ok_and(record::is_valid_timestamp),
            _ => Duration::decode(&self.out[start..]).is_ok_and(record::is_valid_duration),
        };
        if is_valid { Ok(()) } else { Err(format!("seconds or nanos are out of the range of {}", message.name).into()) }
    }

    fn fields<'a>(
        &mut self,
        message: &MessageType,
        members: impl Iterator<Item = &'a (String, Json)>,
    ) -> Result<(), Fault> {
        let mut given = Vec::new();
        let mut unknown = Vec::new();
        for (key, json) in members {
            match message.by_name.get(key) {
                Some(&index) if matches!(json.value, Value::Null) && !self.takes_null(&message.fields[index]) => {}
                Some(&index) => given.push((index, &json.value)),
                None if self.is_typed && message.oneofs.contains(key) => {
                    given.extend(field_of_oneof(message, key, json).map_err(|fault| fault.in_field(key))?)
                }
                None => unknown.push(format!("{:?}", &key[..key.floor_char_boundary(60)])),
            }
        }
        if !unknown.is_empty() {
            let unknown = some_of(unknown.iter().map(String::as_str));
            let known = some_of(message.fields.iter().map(|field| field.name.as_str()));
            let known = if known.is_empty() { "it has none".to_owned() } else { format!("its fields are {known}") };
            return Err(format!("the message has no field {unknown}; {known}").into());
        }

        given.sort_by_key(|&(index, _)| index);
        check_fields(message, &given)?;
        for (index, json) in given {
            let field = &message.fields[index];
            self.field(field, json).map_err(|fault| fault.in_field(&field.name))?;
        }
        Ok(())
    }

    /// Whether JSON's null is a value of this field, as for `google.protobuf.Value`. For other fields, it means that
    /// they are not set.
    fn takes_null(&self, field: &FieldType) -> bool {
        match field.kind {
            _ if field.is_list() => false,
            Type::Message => self.types.messages[field.target].shape == Shape::Value,
            Type::Enum => self.types.enums[field.target].is_null(),
            _ => false,
        }
    }

    fn field(&mut self, field: &FieldType, json: &Value) -> Result<(), Fault> {
        if field.is_map {
            for (key, json) in members(json)? {
                self.map_entry(field, key, &json.value).map_err(|fault| fault.in_item(format!("{key:?}")))?;
            }
        } else if field.is_list() {
            self.list(field, json)?;
        } else {
            // Only the default of a type is all zeros.
            let start = self.out.len();
            let value_start = self.tagged(field, json)?;
            if !field.has_presence && self.out[value_start..].iter().all(|&byte| byte == 0) {
                self.out.truncate(start);
            }
        }
        Ok(())
    }

    fn list(&mut self, field: &FieldType, json: &Value) -> Result<(), Fault> {
        let Value::Array(items) = json else { return Err(expected("an array", json)) };
        if field.is_packed && !items.is_empty() {
            return self.delimited(field.number, |encoder| {
                let mut items = items.iter().enumerate();
                items.try_for_each(|(index, item)| {
                    encoder.value(field, &item.value).map_err(|fault| fault.in_item(index))
                })
            });
        }
        for (index, item) in items.iter().enumerate() {
            self.tagged(field, &item.value).map_err(|fault| fault.in_item(index))?;
        }
        Ok(())
    }

    fn map_entry(&mut self, field: &FieldType, key: &str, json: &Value) -> Result<(), Fault> {
        let entry = &self.types.messages[field.target];
        let key = match key.parse() {
            Ok(key) if entry.fields[0].kind == Type::Bool => Value::Bool(key),
            _ => Value::String(key.to_owned()),
        };
        self.delimited(field.number, |encoder| {
            encoder.tagged(&entry.fields[0], &key)?;
            encoder.tagged(&entry.fields[1], json).map(drop)
        })
    }

    /// Writes a field's tag and value. Returns where the value starts.
    fn tagged(&mut self, field: &FieldType, json: &Value) -> Result<usize, Fault> {
        wire::put_tag(self.out, field.number, field.wire_type());
        let start = self.out.len();
        self.value(field, json)?;
        match field.wire_type() {
            wire::BYTES => wire::insert_length(self.out, start),
            wire::START_GROUP => wire::put_tag(self.out, field.number, wire::END_GROUP),
            _ => {}
        }
        Ok(start)
    }

    fn value(&mut self, field: &FieldType, json: &Value) -> Result<(), Fault> {
        match field.kind {
            Type::Message | Type::Group => self.message(&self.types.messages[field.target], json)?,
            Type::String => self.out.extend_from_slice(string(json)?.as_bytes()),
            Type::Bytes
                if self.is_typed
                    && let Value::Array(items) = json =>
            {
                self.out.extend(typed::as_bytes(items).ok_or_else(|| expected("bytes", json))?)
            }
            Type::Bytes => self.out.extend(bytes(json)?),
            Type::Enum => wire::put_varint(self.out, enum_number(&self.types.enums[field.target], json)? as u64),
            kind => {
                let bits = bits(kind, json)
                    .ok_or_else(|| expected(&format!("a value of the type {}", keyword(kind)), json))?;
                match field.wire_type() {
                    wire::FIXED32 => self.out.extend((bits as u32).to_le_bytes()),
                    wire::FIXED64 => self.out.extend(bits.to_le_bytes()),
                    _ => wire::put_varint(self.out, bits),
                }
            }
        }
        Ok(())
    }

    fn any(&mut self, members: &[(String, Json)]) -> Result<(), Fault> {
        if members.is_empty() {
            return Ok(());
        }
        let url = members.iter().find(|(key, _)| key == ANY_TYPE);
        let url = string(
            &url.ok_or_else(|| format!("an Any needs the key \"{ANY_TYPE}\" with the URL of its type"))?.1.value,
        )?;
        let rest: Vec<&(String, Json)> = members.iter().filter(|(key, _)| key != ANY_TYPE).collect();

        let mut value = Vec::new();
        match (&rest[..], self.types.by_url(url)) {
            ([(key, json)], None) if key == ANY_BYTES => value = bytes(&json.value)?,
            (_, None) => {
                return Err(format!(
                    "the schema has no type {url:.200}; import it, or give its bytes in \"{ANY_BYTES}\""
                )
                .into());
            }
            (rest, Some((types, message))) => {
                let mut inner = ProtobufEncoder { types, out: &mut value, ..*self };
                match rest {
                    _ if matches!(message.shape, Shape::Object | Shape::MapEntry) => {
                        inner.fields(message, rest.iter().copied())?
                    }
                    [(key, json)] if key == "value" => inner.message(message, &json.value)?,
                    _ => {
                        return Err(
                            format!("an Any with a {} needs the key \"value\", and no other", message.name).into()
                        );
                    }
                }
            }
        }
        self.out.extend(prost_reflect::prost_types::Any { type_url: url.to_owned(), value }.encode_to_vec());
        Ok(())
    }

    fn delimited(&mut self, number: u32, write: impl FnOnce(&mut Self) -> Result<(), Fault>) -> Result<(), Fault> {
        wire::put_tag(self.out, number, wire::BYTES);
        let start = self.out.len();
        write(self)?;
        wire::insert_length(self.out, start);
        Ok(())
    }
}

/// Returns index and value of the field that a Rust enum sets in a oneof; `None` if it sets none.
fn field_of_oneof<'a>(message: &MessageType, oneof: &str, json: &'a Json) -> Result<Option<(usize, &'a Value)>, Fault> {
    if json.value == Value::Null {
        return Ok(None);
    }
    let (variant, content) = typed::as_variant(json).ok_or_else(|| expected("an enum", &json.value))?;
    for (index, field) in message.fields.iter().enumerate() {
        let is_in_oneof = field.oneof.is_some_and(|at| message.oneofs[at] == oneof);
        if is_in_oneof && typed::is_variant_of(variant, &field.name) {
            return Ok(Some((index, &content.value)));
        }
    }
    Err(format!("the oneof has no field {variant}; name each variant after one of its fields").into())
}

fn decimal(json: &Value) -> Option<DecimalMessage> {
    let (Value::Number(text) | Value::String(text)) = json else { return None };
    let decimal = Decimal::parse(text).filter(|decimal| decimal.precision() <= limits::DECIMAL_DIGITS)?;
    Some(DecimalMessage { value: decimal.to_bytes(0), precision: decimal.precision() as u32, scale: decimal.scale })
}

/// Rejects a field that is given twice, and two fields of one oneof. `given` is sorted by the index of the field.
fn check_fields(message: &MessageType, given: &[(usize, &Value)]) -> Result<(), Fault> {
    if let Some(pair) = given.windows(2).find(|pair| pair[0].0 == pair[1].0) {
        return Err(format!(
            "the field {} is there under both of its names; remove one",
            message.fields[pair[0].0].name
        )
        .into());
    }

    let mut oneofs = HashMap::new();
    for field in given.iter().map(|&(index, _)| &message.fields[index]) {
        if let Some((oneof, other)) = field.oneof.and_then(|oneof| Some((oneof, oneofs.insert(oneof, &field.name)?))) {
            return Err(format!(
                "{other} and {} are both in the oneof {}; set only one",
                field.name, message.oneofs[oneof]
            )
            .into());
        }
    }

    record::check_required(message, |index| given.binary_search_by_key(&index, |&(index, _)| index).is_ok())
}

/// Returns the index of the field of `google.protobuf.Value` that holds this JSON value.
fn kind_of_value(json: &Value) -> usize {
    match json {
        Value::Null => 0,
        Value::Number(_) => 1,
        Value::String(_) => 2,
        Value::Bool(_) => 3,
        Value::Object(_) => 4,
        Value::Array(_) => 5,
    }
}

/// Converts a JSON boolean or number to the bits of its wire value for a scalar type. A number may be in quotes.
/// Returns `None` if the value does not fit the type.
fn bits(kind: Type, json: &Value) -> Option<u64> {
    let text = match json {
        Value::Bool(value) if kind == Type::Bool => return Some((*value).into()),
        Value::Number(text) | Value::String(text) => text.as_str(),
        _ => return None,
    };
    let is_word = matches!(text, "NaN" | "Infinity" | "-Infinity");
    Some(match kind {
        Type::Float => text.parse::<f32>().ok().filter(|value| is_word || value.is_finite())?.to_bits().into(),
        Type::Double => text.parse::<f64>().ok().filter(|value| is_word || value.is_finite())?.to_bits(),
        Type::Int32 | Type::Sfixed32 => integer::<i32>(text)? as u64,
        Type::Int64 | Type::Sfixed64 => integer::<i64>(text)? as u64,
        Type::Uint32 | Type::Fixed32 => integer::<u32>(text)?.into(),
        Type::Uint64 | Type::Fixed64 => integer(text)?,
        Type::Sint32 => wire::zigzag(integer::<i32>(text)?.into()),
        Type::Sint64 => wire::zigzag(integer(text)?),
        _ => return None,
    })
}

/// Parses an integer. Accepts forms such as `1.0` and `1e3`, too, as far as a double is exact.
fn integer<T: TryFrom<i128>>(text: &str) -> Option<T> {
    if let Ok(value) = text.parse::<i128>() {
        return T::try_from(value).ok();
    }

    let value: f64 = text.parse().ok()?;
    let is_exact = value.fract() == 0.0 && value.abs() < (1_u64 << f64::MANTISSA_DIGITS) as f64;
    if !is_exact {
        return None;
    }
    T::try_from(value as i128).ok()
}

fn enum_number(enumeration: &EnumType, json: &Value) -> Result<i32, Fault> {
    let number = match json {
        Value::Null if enumeration.is_null() => Some(0),
        Value::String(text) | Value::Number(text) => enumeration.numbers.get(text).copied().or_else(|| integer(text)),
        _ => None,
    };
    number.filter(|number| !enumeration.is_closed || enumeration.names.contains_key(number)).ok_or_else(|| {
        let mut values: Vec<(&i32, &String)> = enumeration.names.iter().collect();
        values.sort();
        expected(&format!("one of {}", some_of(values.iter().map(|(_, name)| name.as_str()))), json)
    })
}

/// Decodes bytes from either alphabet of base64.
fn bytes(json: &Value) -> Result<Vec<u8>, Fault> {
    BASE64.decode(string(json)?.replace('-', "+").replace('_', "/")).map_err(|_| expected("base64", json))
}

fn parse<T: std::str::FromStr>(json: &Value) -> Option<T> {
    string(json).ok()?.parse().ok()
}

fn string(json: &Value) -> Result<&str, Fault> {
    if let Value::String(text) = json { Ok(text) } else { Err(expected("a string", json)) }
}

fn members(json: &Value) -> Result<&[(String, Json)], Fault> {
    if let Value::Object(members) = json { Ok(members) } else { Err(expected("an object", json)) }
}

fn snake_case(path: &str) -> String {
    let mut snake = String::new();
    for character in path.chars() {
        snake.extend(character.is_ascii_uppercase().then_some('_'));
        snake.push(character.to_ascii_lowercase());
    }
    snake
}

fn expected(what: &str, json: &Value) -> Fault {
    let found = match json {
        Value::Null => "null".to_owned(),
        Value::Bool(value) => value.to_string(),
        Value::Number(text) => format!("{text:.60}"),
        Value::String(text) => format!("{:?}", &text[..text.floor_char_boundary(60)]),
        Value::Array(_) => "an array".to_owned(),
        Value::Object(_) => "an object".to_owned(),
    };
    format!("expected {what}, but found {found}").into()
}
