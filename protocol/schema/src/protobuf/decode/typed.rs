//! Turns a record into values for a Rust type.

use std::cell::Cell;

use super::{Entry, ProtobufDecoder, Purpose, bits, bytes, last, read_entries, text, time, values};
use crate::avro::decimal;
use crate::json::Json;
use crate::protobuf::descriptor::Type;
use crate::protobuf::record::{self, DECIMAL, Fault};
use crate::protobuf::types::{FieldType, MessageType, Shape, Types};
use crate::protobuf::wire::{self, Reader, Wire};
use crate::typed::{Budget, Datum, Member};
use crate::{RecordError, limits};

/// Decodes a Protobuf record into values for a Rust type. It uses the message type of the same name in `reader` if
/// there is one, and otherwise the writer's.
pub(in crate::protobuf) fn datum<'a>(
    types: &'a Types,
    payload: &'a [u8],
    reader: Option<&'a Types>,
) -> Result<Datum<'a>, RecordError> {
    let (written, bytes) = record::read_position(types, payload)?;
    let of_reader = reader.and_then(|reader| Some((reader, &*reader.messages[reader.message(&written.name)?])));
    let (types, message) = of_reader.unwrap_or((types, written));

    let mut builder = ProtobufDatums { types, depth: 0, budget: Budget::default() };
    let datum = builder.message(message, &[Entry { field: 0, value: Some(Wire::Bytes(bytes)) }]);
    datum.map_err(|fault| fault.in_record(types, message))
}

struct ProtobufDatums<'a> {
    types: &'a Types,
    depth: usize,
    budget: Budget,
}

impl<'a> ProtobufDatums<'a> {
    fn message(&mut self, message: &'a MessageType, parts: &[Entry<'a>]) -> Result<Datum<'a>, Fault> {
        if matches!(message.shape, Shape::Value | Shape::Any | Shape::FieldMask) {
            return self.as_json(message, parts);
        }
        self.depth += 1;
        if self.depth > limits::NESTING {
            return Err(wire::too_deep().into());
        }

        let entries = read_entries(message, parts, &Cell::default())?;
        let datum = match message.shape {
            Shape::Bare => self.field(&message.fields[0], &entries)?,
            Shape::Timestamp | Shape::Duration => {
                Datum::two_forms(Datum::Text(time(message.shape, &entries)?.into()), self.fields(message, &entries)?)
            }
            _ if message.name == DECIMAL
                && let Some(digits) = digits(&entries) =>
            {
                Datum::two_forms(self.fields(message, &entries)?, Datum::Decimal(digits))
            }
            _ => self.fields(message, &entries)?,
        };
        self.depth -= 1;
        Ok(datum)
    }

    /// Reads a Protobuf message that is represented only by its JSON form.
    fn as_json(&mut self, message: &MessageType, parts: &[Entry<'_>]) -> Result<Datum<'a>, Fault> {
        let mut json = Vec::new();
        let mut decoder = ProtobufDecoder {
            types: self.types,
            out: &mut json,
            end: limits::JSON_BYTES,
            depth: self.depth,
            purpose: Purpose::Reading,
            knows_all: &Cell::default(),
        };
        decoder.message(message, parts)?;
        // A value takes at least two bytes of it.
        self.budget.add(json.len() / 2 * size_of::<Datum<'_>>())?;
        let json = Json::parse(&String::from_utf8_lossy(&json)).map_err(|error| error.to_string())?;
        Ok(Datum::of_json(json))
    }

    fn fields(&mut self, message: &'a MessageType, entries: &[Entry<'a>]) -> Result<Datum<'a>, Fault> {
        let mut members = Vec::with_capacity(message.fields.len().min(entries.len()));
        for entries in entries.chunk_by(|a, b| a.field == b.field) {
            let field = &message.fields[entries[0].field];
            self.budget.add(field.name.len())?;
            members.push(Member {
                name: field.name.as_str().into(),
                alias: field.json_name.as_deref(),
                oneof: field.oneof.map(|oneof| message.oneofs[oneof].as_str()),
                value: self.field(field, entries).map_err(|fault| fault.in_field(&field.name))?,
            });
        }
        Ok(Datum::Record { members, declared: Some(&message.by_name) })
    }

    fn field(&mut self, field: &FieldType, entries: &[Entry<'a>]) -> Result<Datum<'a>, Fault> {
        if field.is_map {
            self.map(&self.types.messages[field.target], entries)
        } else if field.is_list() {
            self.list(field, entries)
        } else if matches!(field.kind, Type::Message | Type::Group) {
            self.message(&self.types.messages[field.target], entries)
        } else {
            self.value(field, values(entries).last().unwrap_or(Wire::Bytes(&[])))
        }
    }

    fn list(&mut self, field: &FieldType, entries: &[Entry<'a>]) -> Result<Datum<'a>, Fault> {
        let mut items = Vec::new();
        for value in values(entries) {
            if value.wire_type() == field.wire_type() {
                items.push(self.value(field, value).map_err(|fault| fault.in_item(items.len()))?);
                continue;
            }
            let mut packed = Reader(bytes(value));
            while !packed.0.is_empty() {
                items.push(self.value(field, packed.value(field.wire_type())?)?);
            }
        }
        Ok(Datum::List(items))
    }

    fn map(&mut self, entry_type: &MessageType, entries: &[Entry<'a>]) -> Result<Datum<'a>, Fault> {
        let mut pairs = Vec::new();
        for entry in entries.iter().filter(|entry| entry.value.is_some()) {
            let parts = read_entries(entry_type, &[*entry], &Cell::default())?;
            let (key, value) = parts.split_at(parts.partition_point(|part| part.field == 0));
            let key = match self.field(&entry_type.fields[0], key)? {
                Datum::Text(text) => Datum::Key(text),
                Datum::Bool(value) => Datum::Key(value.to_string().into()),
                Datum::Integer(number) | Datum::Quoted(number) => Datum::Key(number.to_string().into()),
                other => other,
            };
            pairs.push((key, self.field(&entry_type.fields[1], value)?));
        }
        Ok(Datum::Map(pairs))
    }

    /// Reads one value of a field. Empty bytes stand for the default of any type.
    fn value(&mut self, field: &FieldType, value: Wire<'a>) -> Result<Datum<'a>, Fault> {
        self.budget.add(0)?;
        let bits = bits(value);
        Ok(match field.kind {
            Type::Int32 | Type::Sfixed32 => Datum::Integer((bits as i32).into()),
            Type::Uint32 | Type::Fixed32 => Datum::Integer((bits as u32).into()),
            Type::Sint32 => Datum::Integer(wire::from_zigzag((bits as u32).into()).into()),
            Type::Int64 | Type::Sfixed64 => Datum::Quoted((bits as i64).into()),
            Type::Uint64 | Type::Fixed64 => Datum::Quoted(bits.into()),
            Type::Sint64 => Datum::Quoted(wire::from_zigzag(bits).into()),
            Type::Bool => Datum::Bool(bits != 0),
            Type::Float => Datum::Float(f32::from_bits(bits as u32)),
            Type::Double => Datum::Double(f64::from_bits(bits)),
            Type::String => Datum::Text(text(value)?.into()),
            Type::Bytes => Datum::Bytes(bytes(value)),
            Type::Enum => self.symbol(field, bits as i32)?,
            Type::Message | Type::Group => {
                self.message(&self.types.messages[field.target], &[Entry { field: 0, value: Some(value) }])?
            }
        })
    }

    fn symbol(&mut self, field: &FieldType, number: i32) -> Result<Datum<'a>, Fault> {
        let enumeration = &self.types.enums[field.target];
        if enumeration.is_null() {
            return Ok(Datum::Null);
        }
        let Some(name) = enumeration.names.get(&number) else { return Ok(Datum::Integer(number.into())) };
        self.budget.add(name.len())?;
        Ok(Datum::two_forms(Datum::Symbol(name), Datum::Integer(number.into())))
    }
}

/// Returns the text of a [`DECIMAL`], unless it has too many digits.
fn digits(entries: &[Entry<'_>]) -> Option<String> {
    let unscaled = bytes(last(entries, 0));
    let scale = bits(last(entries, 2)) as i32;
    let mut digits = Vec::new();
    decimal::print(unscaled, scale, &mut digits)?;
    String::from_utf8(digits).ok()
}
