//! Turns a record into Protobuf's standard JSON, with the field names of the schema and in the order of their numbers.
//!
//! A field without presence is printed even at its default, so that a filter finds `count=0`.

pub(super) mod typed;

use std::cell::Cell;
use std::collections::HashMap;
use std::io::Write;

use base64::Engine;
use prost_reflect::prost_types::{Duration, Timestamp};
use serde::Serialize;

use super::descriptor::{Type, camel_case};
use super::record::{self, ANY_BYTES, ANY_TYPE, Fault};
use super::source::BASE64;
use super::types::{FieldType, MessageType, Shape, Types};
use super::wire::{self, Reader, Wire};
use crate::{RecordError, limits};

/// What the JSON of a decoded Protobuf record is used for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Reading,
    /// Validation, which also rejects a record that lacks a required field.
    Validation,
    /// A table's row. A timestamp that is out of range becomes a text that says so, and only that field is lost.
    Table,
}

/// Appends a Protobuf record as JSON. Returns whether the schema knows all its fields.
pub(super) fn decode(types: &Types, payload: &[u8], purpose: Purpose, out: &mut Vec<u8>) -> Result<bool, RecordError> {
    let (message, bytes) = record::read_position(types, payload)?;
    let end = out.len() + limits::JSON_BYTES;
    let knows_all = &Cell::new(true);
    let mut decoder = ProtobufDecoder { types, out, end, depth: 0, purpose, knows_all };
    let decoded = decoder.message(message, &[Entry { field: 0, value: Some(Wire::Bytes(bytes)) }]);
    decoded.and_then(|()| decoder.check_length()).map_err(|fault| fault.in_record(types, message))?;
    Ok(knows_all.get())
}

/// One occurrence of a field in a Protobuf record. A field without explicit presence also gets an initial entry without
/// a value, which stands for its default.
#[derive(Clone, Copy)]
struct Entry<'a> {
    field: usize,
    value: Option<Wire<'a>>,
}

struct ProtobufDecoder<'a> {
    types: &'a Types,
    out: &'a mut Vec<u8>,
    /// The maximum length of `out`.
    end: usize,
    depth: usize,
    purpose: Purpose,
    knows_all: &'a Cell<bool>,
}

impl ProtobufDecoder<'_> {
    /// Writes a message as JSON. `parts` are its occurrences in the record, which are merged if there are several.
    fn message(&mut self, message: &MessageType, parts: &[Entry<'_>]) -> Result<(), Fault> {
        // In JSON, a `Value` is no level of its own.
        let levels = usize::from(message.shape != Shape::Value);
        self.depth += levels;
        if self.depth > limits::NESTING {
            return Err(wire::too_deep().into());
        }

        let entries = read_entries(message, parts, self.knows_all)?;
        match message.shape {
            Shape::Object | Shape::MapEntry => {
                self.out.push(b'{');
                self.fields(message, &entries)?;
                self.close(b'}');
            }
            Shape::Bare | Shape::Value => match entries.first() {
                Some(first) => self.field(&message.fields[first.field], &entries)?,
                None => self.out.extend_from_slice(b"null"),
            },
            Shape::Any => self.any(&entries)?,
            Shape::Timestamp if self.purpose == Purpose::Table => {
                self.json(&time(message.shape, &entries).unwrap_or_else(|reason| reason))
            }
            Shape::Timestamp | Shape::Duration => self.json(&time(message.shape, &entries)?),
            Shape::FieldMask => {
                let paths = values(&entries).map(|path| text(path).map(camel_case));
                self.json(&paths.collect::<Result<Vec<String>, Fault>>()?.join(","));
            }
        }
        self.depth -= levels;
        Ok(())
    }

    /// Writes the fields of a message, each followed by a comma.
    fn fields(&mut self, message: &MessageType, entries: &[Entry<'_>]) -> Result<(), Fault> {
        if self.purpose == Purpose::Validation {
            record::check_required(message, |index| entries.binary_search_by_key(&index, |entry| entry.field).is_ok())?;
        }
        for entries in entries.chunk_by(|a, b| a.field == b.field) {
            let field = &message.fields[entries[0].field];
            self.out.push(b'"');
            self.out.extend_from_slice(field.name.as_bytes());
            self.out.extend_from_slice(b"\":");
            self.field(field, entries).map_err(|fault| fault.in_field(&field.name))?;
            self.out.push(b',');
        }
        Ok(())
    }

    fn field(&mut self, field: &FieldType, entries: &[Entry<'_>]) -> Result<(), Fault> {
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

    fn list(&mut self, field: &FieldType, entries: &[Entry<'_>]) -> Result<(), Fault> {
        let mut index = 0;
        self.out.push(b'[');
        for value in values(entries) {
            if value.wire_type() == field.wire_type() {
                self.item(field, value, index)?;
                index += 1;
                continue;
            }
            let mut packed = Reader(bytes(value));
            while !packed.0.is_empty() {
                let value = packed.value(field.wire_type()).map_err(|reason| Fault::from(reason).in_item(index))?;
                self.item(field, value, index)?;
                index += 1;
            }
        }
        self.close(b']');
        Ok(())
    }

    /// Writes one item of a list, and the comma after it.
    fn item(&mut self, field: &FieldType, value: Wire<'_>, index: usize) -> Result<(), Fault> {
        self.value(field, value).map_err(|fault| fault.in_item(index))?;
        self.out.push(b',');
        Ok(())
    }

    /// Writes a map. A duplicate key keeps its first position and its last value.
    fn map(&mut self, entry_type: &MessageType, entries: &[Entry<'_>]) -> Result<(), Fault> {
        let mut places = HashMap::new();
        let mut pairs = Vec::new();
        for entry in entries.iter().filter(|entry| entry.value.is_some()) {
            let mut key = read_entries(entry_type, &[*entry], self.knows_all)?;
            let value = key.split_off(key.partition_point(|entry| entry.field == 0));
            let start = self.out.len();
            self.field(&entry_type.fields[0], &key)?;
            let key = self.out.split_off(start);
            match *places.entry(key.clone()).or_insert(pairs.len()) {
                place if place == pairs.len() => pairs.push((key, value)),
                place => pairs[place].1 = value,
            }
        }

        self.out.push(b'{');
        for (key, value) in pairs {
            let quote: &[u8] = if key.starts_with(b"\"") { b"" } else { b"\"" };
            self.out.extend([quote, &key, quote, b":"].into_iter().flatten());
            self.field(&entry_type.fields[1], &value).map_err(|fault| fault.in_item(String::from_utf8_lossy(&key)))?;
            self.out.push(b',');
            self.check_length()?;
        }
        self.close(b'}');
        Ok(())
    }

    /// Writes one value of a field. Empty bytes stand for the default of any type.
    fn value(&mut self, field: &FieldType, value: Wire<'_>) -> Result<(), Fault> {
        let bits = bits(value);
        match field.kind {
            Type::Int32 | Type::Sfixed32 => self.json(&(bits as i32)),
            Type::Uint32 | Type::Fixed32 => self.json(&(bits as u32)),
            Type::Sint32 => self.json(&wire::from_zigzag((bits as u32).into())),
            Type::Int64 | Type::Sfixed64 => self.quoted(bits as i64),
            Type::Uint64 | Type::Fixed64 => self.quoted(bits),
            Type::Sint64 => self.quoted(wire::from_zigzag(bits)),
            Type::Bool => self.json(&(bits != 0)),
            Type::Float => self.float(f32::from_bits(bits as u32)),
            Type::Double => self.float(f64::from_bits(bits)),
            Type::String => self.json(text(value)?),
            Type::Bytes => self.json(&BASE64.encode(bytes(value))),
            Type::Enum => {
                let enumeration = &self.types.enums[field.target];
                match enumeration.names.get(&(bits as i32)) {
                    _ if enumeration.is_null() => self.json(&()),
                    Some(name) => self.json(name),
                    None => self.json(&(bits as i32)),
                }
            }
            Type::Message | Type::Group => {
                self.message(&self.types.messages[field.target], &[Entry { field: 0, value: Some(value) }])?;
            }
        }
        self.check_length()
    }

    fn any(&mut self, entries: &[Entry<'_>]) -> Result<(), Fault> {
        let url = text(last(entries, 0))?;
        let value = last(entries, 1);
        if url.is_empty() && bytes(value).is_empty() {
            self.out.extend_from_slice(b"{}");
            return Ok(());
        }

        let _ = write!(self.out, "{{\"{ANY_TYPE}\":");
        self.json(url);
        self.out.push(b',');
        let parts = [Entry { field: 0, value: Some(value) }];
        match self.types.by_url(url) {
            None => _ = write!(self.out, "\"{ANY_BYTES}\":\"{}\"", BASE64.encode(bytes(value))),
            Some((types, message)) => {
                let mut inner = ProtobufDecoder { types, out: self.out, ..*self };
                if matches!(message.shape, Shape::Object | Shape::MapEntry) {
                    inner.fields(message, &read_entries(message, &parts, self.knows_all)?)?;
                } else {
                    inner.out.extend_from_slice(b"\"value\":");
                    inner.message(message, &parts)?;
                }
            }
        }
        self.close(b'}');
        Ok(())
    }

    fn float(&mut self, value: impl Into<f64> + Serialize + Copy) {
        match value.into() {
            f64::INFINITY => self.json("Infinity"),
            f64::NEG_INFINITY => self.json("-Infinity"),
            wide if wide.is_nan() => self.json("NaN"),
            _ => self.json(&value),
        }
    }

    fn quoted(&mut self, number: impl Serialize) {
        self.out.push(b'"');
        self.json(&number);
        self.out.push(b'"');
    }

    fn json(&mut self, value: &(impl Serialize + ?Sized)) {
        serde_json::to_writer(&mut *self.out, value).expect("a number or a string can be written to memory");
    }

    /// Ends an object or an array, replacing its trailing comma.
    fn close(&mut self, bracket: u8) {
        self.out.pop_if(|last| *last == b',');
        self.out.push(bracket);
    }

    fn check_length(&self) -> Result<(), Fault> {
        if self.out.len() <= self.end {
            return Ok(());
        }
        Err(format!("the record has more than {} bytes as JSON", limits::JSON_BYTES).into())
    }
}

/// Reads the occurrences of a message's known fields, sorted by field index and then in the order of the record. For a
/// oneof, only the field that was set last is kept.
fn read_entries<'a>(
    message: &MessageType,
    parts: &[Entry<'a>],
    knows_all: &Cell<bool>,
) -> Result<Vec<Entry<'a>>, Fault> {
    let mut entries = Vec::with_capacity(2 * message.always.len() + 4);
    entries.extend(message.always.iter().map(|&field| Entry { field, value: None }));
    let mut in_oneofs = 0;
    for part in values(parts) {
        let mut reader = Reader(bytes(part));
        while let Some((number, value)) = reader.field()? {
            let Some(index) = message.field_index(number) else {
                knows_all.set(false);
                continue;
            };
            let field = &message.fields[index];
            let actual = value.wire_type();
            let expected = field.wire_type();
            let is_packed = field.is_list() && actual == wire::BYTES && expected != wire::START_GROUP;
            if actual != expected && !is_packed {
                let reason = format!("the record has the wire type {actual}, and the schema has {expected}");
                return Err(Fault::from(reason).in_field(&field.name));
            }
            in_oneofs += usize::from(field.oneof.is_some());
            entries.push(Entry { field: index, value: Some(value) });
        }
    }

    if in_oneofs > 1 {
        drop_replaced(message, &mut entries);
    }
    entries.sort_by_key(|entry| entry.field);
    Ok(entries)
}

/// Discards the values of a oneof that come before the last switch to another of its fields, as the last one wins.
fn drop_replaced(message: &MessageType, entries: &mut Vec<Entry<'_>>) {
    let mut winners = HashMap::new();
    entries.reverse();
    entries.retain(|entry| {
        let Some(oneof) = message.fields[entry.field].oneof else { return true };
        let winner = winners.entry(oneof).or_insert(Some(entry.field));
        *winner = winner.filter(|&field| field == entry.field);
        winner.is_some()
    });
    entries.reverse();
}

fn time(shape: Shape, entries: &[Entry<'_>]) -> Result<String, String> {
    let seconds = bits(last(entries, 0)) as i64;
    let nanos = bits(last(entries, 1)) as i32;
    let timestamp = Timestamp { seconds, nanos };
    let duration = Duration { seconds, nanos };
    match shape {
        Shape::Timestamp if record::is_valid_timestamp(timestamp) => Ok(timestamp.to_string()),
        Shape::Duration if record::is_valid_duration(duration) => Ok(duration.to_string()),
        _ => Err(format!("{seconds} seconds and {nanos} nanoseconds are out of the range of a {shape:?}")),
    }
}

fn values<'a>(entries: &[Entry<'a>]) -> impl Iterator<Item = Wire<'a>> {
    entries.iter().filter_map(|entry| entry.value)
}

fn last<'a>(entries: &[Entry<'a>], field: usize) -> Wire<'a> {
    entries.iter().rfind(|entry| entry.field == field).and_then(|entry| entry.value).unwrap_or(Wire::Bytes(&[]))
}

fn bits(value: Wire<'_>) -> u64 {
    match value {
        Wire::Varint(bits) | Wire::Fixed64(bits) => bits,
        Wire::Fixed32(bits) => bits.into(),
        Wire::Bytes(_) | Wire::Group(_) => 0,
    }
}

fn bytes(value: Wire<'_>) -> &[u8] {
    match value {
        Wire::Bytes(bytes) | Wire::Group(bytes) => bytes,
        _ => &[],
    }
}

fn text(value: Wire<'_>) -> Result<&str, Fault> {
    str::from_utf8(bytes(value)).map_err(|_| "the string is not UTF-8".to_owned().into())
}
