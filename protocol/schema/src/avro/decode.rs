//! Turns the binary encoding of a record into JSON, or only checks that it could.

mod typed;

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Serialize;
use uuid::Uuid;

use super::logical::Logical;
use super::mismatch::Mismatch;
use super::types::{Kind, Record, Type, TypeId, has_choice};
use super::{AvroSchema, decimal};
use crate::avro_long::{LongError, take_long};
use crate::{RecordError, limits};

impl AvroSchema {
    pub(crate) fn decode(&self, payload: &[u8], json: &mut Vec<u8>) -> Result<(), RecordError> {
        Ok(Decoder::<true>::new(&self.types, payload, json).record_of(self.root)?)
    }

    pub(crate) fn decode_outlined(&self, payload: &[u8], json: &mut Vec<u8>) -> Result<(), RecordError> {
        Ok(Decoder::<true> { names_branches: true, ..Decoder::new(&self.types, payload, json) }.record_of(self.root)?)
    }

    pub(crate) fn validate(&self, payload: &[u8]) -> Result<(), RecordError> {
        Ok(Decoder::<false>::new(&self.types, payload, &mut Vec::new()).record_of(self.root)?)
    }
}

struct Decoder<'a, 'out, const PRINTS: bool> {
    types: &'a [Arc<Type>],
    input: &'a [u8],
    out: &'out mut Vec<u8>,
    /// Where this record starts in `out`.
    start: usize,
    /// When only validating, a lower bound for the length of the JSON: a number counts as one digit, and escapes do not
    /// count.
    unprinted_bytes: usize,
    /// How many more fields may be decoded. A null and a record take no input, so the input alone does not limit the
    /// work.
    fields_left: usize,
    /// Whether every value of a union with several non-null branches is wrapped in an object that names its branch, and
    /// not only records and maps.
    names_branches: bool,
}

impl<'a, 'out, const PRINTS: bool> Decoder<'a, 'out, PRINTS> {
    fn new(types: &'a [Arc<Type>], input: &'a [u8], out: &'out mut Vec<u8>) -> Self {
        let fields_left = limits::AVRO_FIELDS_PER_BYTE * (input.len() + 10);
        Decoder { types, input, start: out.len(), out, unprinted_bytes: 0, fields_left, names_branches: false }
    }

    fn record_of(mut self, root: TypeId) -> Result<(), Mismatch> {
        if let Type { kind: Kind::Bytes, logical, .. } = *self.types[root] {
            // Serialisers write the schema "bytes" without a length.
            let bytes = std::mem::take(&mut self.input);
            self.print_bytes(bytes, logical)?;
        } else {
            self.value(root, 0)?;
        }
        self.check_end()
    }

    fn check_end(&self) -> Result<(), Mismatch> {
        if !self.input.is_empty() {
            let count = self.input.len();
            return Err(Mismatch::new(format!(
                "{count} bytes are left after the last value; check that the record was written with this schema"
            )));
        }
        self.check_output_limit(0)
    }

    fn value(&mut self, id: TypeId, depth: usize) -> Result<(), Mismatch> {
        let mut current = &self.types[id];
        if let Kind::Union(branches) = &current.kind {
            let branch = *self.choice(branches, "branches of the union")?;
            let has_wrapper = if self.names_branches {
                has_choice(self.types, branches) && !matches!(self.types[branch].kind, Kind::Null)
            } else {
                current.has_wrappers && self.types[branch].is_object()
            };
            if has_wrapper {
                return self.wrapped(branch, depth);
            }
            current = &self.types[branch];
        }
        match &current.kind {
            Kind::Null => self.put(b"null"),
            Kind::Boolean => self.boolean().map(|value| self.put(if value { b"true" } else { b"false" }))?,
            Kind::Int => self.int().map(|number| self.print_integer(number.into(), current.logical))?,
            Kind::Long => self.long().map(|number| self.print_integer(number, current.logical))?,
            Kind::Float => self.array().map(|bytes| self.print_float(f32::from_le_bytes(bytes)))?,
            Kind::Double => self.array().map(|bytes| self.print_float(f64::from_le_bytes(bytes)))?,
            Kind::String => self.string().map(|string| self.print_string(string))?,
            Kind::Enum(enumeration) => {
                let symbol = self.choice(&enumeration.symbols, "symbols of the enum")?;
                self.print_string(symbol);
            }
            Kind::Bytes => self.bytes().and_then(|bytes| self.print_bytes(bytes, current.logical))?,
            Kind::Fixed(size) => self.take(*size).and_then(|bytes| self.print_bytes(bytes, current.logical))?,
            _ if depth == limits::NESTING => return Err(Mismatch::too_deep()),
            Kind::Record(record) => self.fields(record, depth + 1)?,
            Kind::Array(items) => self.items(*items, depth + 1)?,
            Kind::Map(values) => self.entries(*values, depth + 1)?,
            Kind::Union(_) => unreachable!("the parser rejects a union in a union"),
        }
        self.check_output_limit(0)
    }

    fn wrapped(&mut self, branch: TypeId, depth: usize) -> Result<(), Mismatch> {
        let label = self.types[branch].label();
        self.put(b"{");
        self.print_string(&label);
        self.put(b":");
        self.value(branch, depth).map_err(|mismatch| mismatch.in_entry(&label))?;
        self.put(b"}");
        self.check_output_limit(0)
    }

    fn fields(&mut self, record: &Record, depth: usize) -> Result<(), Mismatch> {
        self.put(b"{");
        for field in &record.fields {
            self.fields_left = self.fields_left.checked_sub(1).ok_or_else(too_many_fields)?;
            self.put(field.json_key.as_bytes());
            self.value(field.type_id, depth).map_err(|mismatch| mismatch.in_field(&field.name))?;
        }
        self.put(b"}");
        Ok(())
    }

    fn items(&mut self, id: TypeId, depth: usize) -> Result<(), Mismatch> {
        self.put(b"[");
        let mut index = 0;
        while let count @ 1.. = self.block_count()? {
            let end = count.saturating_add(index);
            while index < end {
                self.put(if index == 0 { b"" } else { b"," });
                let input_bytes = self.input.len();
                let item_start = self.json_bytes();
                self.value(id, depth).map_err(|mismatch| mismatch.in_item(index))?;
                index += 1;
                if self.input.len() == input_bytes {
                    self.repeat(item_start, end - index)?;
                    index = end;
                }
            }
        }
        self.put(b"]");
        Ok(())
    }

    /// Appends `count` more copies of the JSON of an array item that takes no input bytes, such as a null. The output
    /// limit is checked first, because a few input bytes can request any number of such items.
    fn repeat(&mut self, item_start: usize, count: usize) -> Result<(), Mismatch> {
        let item_bytes = self.json_bytes() - item_start;
        let all_bytes = count.saturating_mul(item_bytes + 1);
        self.check_output_limit(all_bytes)?;
        if !PRINTS {
            self.unprinted_bytes += all_bytes;
            return Ok(());
        }
        let item = self.start + item_start..self.out.len();
        for _ in 0..count {
            self.out.push(b',');
            self.out.extend_from_within(item.clone());
        }
        Ok(())
    }

    fn entries(&mut self, id: TypeId, depth: usize) -> Result<(), Mismatch> {
        self.put(b"{");
        let mut separator = b"".as_slice();
        while let count @ 1.. = self.block_count()? {
            for _ in 0..count {
                let key = self.string()?;
                self.put(std::mem::replace(&mut separator, b","));
                self.print_string(key);
                self.put(b":");
                self.value(id, depth).map_err(|mismatch| mismatch.in_entry(key))?;
            }
        }
        self.put(b"}");
        Ok(())
    }

    /// Reads the item count of a block of an array or map. A negative count is followed by the block's size, for
    /// readers that skip it.
    fn block_count(&mut self) -> Result<usize, Mismatch> {
        let count = self.long()?;
        if count < 0 {
            self.long()?;
        }
        Ok(count.unsigned_abs() as usize)
    }

    fn choice<T>(&mut self, choices: &'a [T], what: &str) -> Result<&'a T, Mismatch> {
        let index = self.long()?;
        let choice = usize::try_from(index).ok().and_then(|index| choices.get(index));
        choice.ok_or_else(|| corrupt(format_args!("{index} is no index of the {} {what}", choices.len())))
    }

    fn boolean(&mut self) -> Result<bool, Mismatch> {
        match self.array()? {
            [0] => Ok(false),
            [1] => Ok(true),
            [byte] => Err(corrupt(format_args!("the byte {byte} is no boolean"))),
        }
    }

    fn int(&mut self) -> Result<i32, Mismatch> {
        let number = self.long()?;
        i32::try_from(number).map_err(|_| corrupt(format_args!("{number} is too large for an int")))
    }

    fn long(&mut self) -> Result<i64, Mismatch> {
        take_long(&mut self.input).map_err(|error| match error {
            LongError::EndsEarly => ends_early(),
            LongError::TooLarge => corrupt(format_args!("a number has more than 64 bits")),
        })
    }

    fn string(&mut self) -> Result<&'a str, Mismatch> {
        str::from_utf8(self.bytes()?).map_err(|_| corrupt(format_args!("the string is not UTF-8")))
    }

    fn bytes(&mut self) -> Result<&'a [u8], Mismatch> {
        let length = self.long()?;
        self.take(usize::try_from(length).map_err(|_| corrupt(format_args!("the length {length} is negative")))?)
    }

    fn take(&mut self, length: usize) -> Result<&'a [u8], Mismatch> {
        self.input.split_off(..length).ok_or_else(ends_early)
    }

    fn array<const LENGTH: usize>(&mut self) -> Result<[u8; LENGTH], Mismatch> {
        Ok(self.take(LENGTH)?.try_into().expect("it has that length"))
    }

    fn print_integer(&mut self, number: i64, logical: Option<Logical>) {
        if PRINTS
            && let Some(Logical::Time(time)) = logical
            && let Some(text) = time.print(number, &mut [0; 32])
        {
            return self.put(text);
        }
        self.print(&number, 1);
    }

    fn print_float(&mut self, number: impl Into<f64> + Serialize + Copy) {
        match number.into() {
            f64::INFINITY => self.put(b"\"Infinity\""),
            f64::NEG_INFINITY => self.put(b"\"-Infinity\""),
            wide if wide.is_nan() => self.put(b"\"NaN\""),
            _ => self.print(&number, 1),
        }
    }

    fn print_string(&mut self, string: &str) {
        self.print(string, string.len() + 2);
    }

    fn print_bytes(&mut self, bytes: &'a [u8], logical: Option<Logical>) -> Result<(), Mismatch> {
        match logical {
            Some(Logical::Decimal { scale, .. }) => self.print_decimal(bytes, scale)?,
            Some(Logical::BigDecimal) => {
                let rest = std::mem::replace(&mut self.input, bytes);
                let digits = self.bytes()?;
                let scale = self.int()?;
                self.input = rest;
                self.print_decimal(digits, scale)?;
            }
            Some(Logical::Uuid) => {
                let uuid = Uuid::from_slice(bytes).expect("only a fixed of 16 bytes is a UUID");
                self.print_string(uuid.hyphenated().encode_lower(&mut Uuid::encode_buffer()));
            }
            _ => self.print_base64(bytes)?,
        }
        Ok(())
    }

    fn print_decimal(&mut self, bytes: &[u8], scale: i32) -> Result<(), Mismatch> {
        // Only a long one can be beyond the limit, and printing it is the way to tell.
        if PRINTS || bytes.len() > limits::DECIMAL_DIGITS / 3 {
            decimal::print(bytes, scale, self.out).ok_or_else(|| {
                Mismatch::new(format!(
                    "the decimal has more than {} digits, which is the limit",
                    limits::DECIMAL_DIGITS
                ))
            })?;
        }
        Ok(())
    }

    fn print_base64(&mut self, bytes: &[u8]) -> Result<(), Mismatch> {
        let length = bytes.len().div_ceil(3) * 4;
        self.check_output_limit(length)?;
        self.put(b"\"");
        if PRINTS {
            let start = self.out.len();
            self.out.resize(start + length, 0);
            STANDARD.encode_slice(bytes, &mut self.out[start..]).expect("the room was computed");
        } else {
            self.unprinted_bytes += length;
        }
        self.put(b"\"");
        Ok(())
    }

    fn print(&mut self, value: &(impl Serialize + ?Sized), least_bytes: usize) {
        if PRINTS {
            serde_json::to_writer(&mut *self.out, value).expect("a Vec takes any number and string");
        } else {
            self.unprinted_bytes += least_bytes;
        }
    }

    fn put(&mut self, json: &[u8]) {
        if PRINTS {
            self.out.extend_from_slice(json);
        } else {
            self.unprinted_bytes += json.len();
        }
    }

    fn json_bytes(&self) -> usize {
        self.out.len() - self.start + self.unprinted_bytes
    }

    fn check_output_limit(&self, more_bytes: usize) -> Result<(), Mismatch> {
        if self.json_bytes().saturating_add(more_bytes) > limits::JSON_BYTES { Err(too_large()) } else { Ok(()) }
    }
}

#[cold]
fn corrupt(what: std::fmt::Arguments<'_>) -> Mismatch {
    Mismatch::new(format!("{what}; check that the record was written with this schema"))
}

fn ends_early() -> Mismatch {
    corrupt(format_args!("the record ends before this value does"))
}

#[cold]
fn too_large() -> Mismatch {
    Mismatch::new(format!("the record has more than {} bytes as JSON; read it as bytes", limits::JSON_BYTES))
}

#[cold]
fn too_many_fields() -> Mismatch {
    let limit = limits::AVRO_FIELDS_PER_BYTE;
    Mismatch::new(format!("the record has more than {limit} fields for each of its bytes; read it as bytes"))
}
