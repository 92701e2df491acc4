//! What decoding and encoding share: the position of a record's message, the ranges of times, and errors with a path.

use prost_reflect::prost_types::{Duration, Timestamp};

use super::types::{MessageType, Shape, Types};
use super::wire::{self, Reader};
use crate::{RecordError, limits};

/// The key of an `Any` that holds the bytes of a message whose type the schema does not have.
pub(super) const ANY_BYTES: &str = "@value";
pub(super) const ANY_TYPE: &str = "@type";

/// The name of [`DecimalMessage`] in a schema.
pub(super) const DECIMAL: &str = "confluent.type.Decimal";

/// A decimal as Confluent's serializers write it.
#[derive(prost::Message)]
pub(super) struct DecimalMessage {
    #[prost(bytes = "vec", tag = "1")]
    pub value: Vec<u8>,
    #[prost(uint32, tag = "2")]
    pub precision: u32,
    #[prost(int32, tag = "3")]
    pub scale: i32,
}

/// What is wrong with a value. Each message and list adds its part to the path on the way out.
pub(super) struct Fault {
    path: String,
    reason: String,
}

impl From<String> for Fault {
    fn from(reason: String) -> Fault {
        Fault { path: String::new(), reason }
    }
}

impl Fault {
    pub(super) fn in_field(self, name: &str) -> Fault {
        Fault { path: format!(".{name}{}", self.path), ..self }
    }

    pub(super) fn in_item(self, key: impl std::fmt::Display) -> Fault {
        Fault { path: format!("[{key:.60}]{}", self.path), ..self }
    }

    pub(super) fn in_record(self, types: &Types, message: &MessageType) -> RecordError {
        RecordError(format!("{}{}: {}", types.short_name(&message.name), self.path, self.reason))
    }
}

/// Reads the message indexes at the start of a Protobuf payload. Returns the message type they select, and the
/// remaining bytes.
pub(super) fn read_position<'a, 'b>(
    types: &'a Types,
    payload: &'b [u8],
) -> Result<(&'a MessageType, &'b [u8]), RecordError> {
    let mut reader = Reader(payload);
    let length = read_number(&mut reader, limits::NESTING)?;
    let mut position = Vec::new();
    for _ in 0..length {
        position.push(read_number(&mut reader, usize::MAX)?);
    }
    if position.is_empty() {
        position.push(0);
    }

    // Python and Go count map entries, and JavaScript does not. No record is a map entry, so such a position is one of the latter.
    let message = find(types, &position, true).or_else(|| find(types, &position, false));
    let message =
        message.ok_or_else(|| RecordError(format!("the schema has no message at the position {position:?}")))?;
    Ok((message, reader.0))
}

/// Reads one number of a payload's message indexes: their count, or one index.
fn read_number(reader: &mut Reader<'_>, limit: usize) -> Result<usize, RecordError> {
    if let Ok(zigzag) = reader.varint()
        && let Ok(number) = usize::try_from(wire::from_zigzag(zigzag))
        && number <= limit
    {
        return Ok(number);
    }
    let why = "the position of the message does not follow the schema's id; write it as Confluent's serializers do";
    Err(RecordError(why.to_owned()))
}

pub(super) fn write_position(message: &MessageType, out: &mut Vec<u8>) {
    let position = if message.position == [0] { &[] } else { message.position.as_slice() };
    for &number in [position.len()].iter().chain(position) {
        wire::put_varint(out, wire::zigzag(number as i64));
    }
}

/// Returns the schema's first message, or the one with this name, with or without the package.
pub(super) fn named<'a>(types: &'a Types, name: Option<&str>) -> Result<&'a MessageType, RecordError> {
    let own = || types.messages[types.first_own..].iter().filter(|message| message.shape != Shape::MapEntry);
    let Some(first) = own().next() else {
        return Err(RecordError("the schema has no message; use one that has".to_owned()));
    };
    let Some(name) = name.map(|name| name.trim().trim_start_matches('.')) else { return Ok(first) };

    let message = own()
        .find(|message| message.name == name)
        .or_else(|| own().find(|message| types.short_name(&message.name) == name));
    message.map(AsRef::as_ref).ok_or_else(|| {
        let names = some_of(own().map(|message| types.short_name(&message.name)));
        RecordError(format!("the schema has no message {name:?}; choose one of {names}"))
    })
}

/// Checks that all required fields are set. `is_set` takes the index of a field.
pub(super) fn check_required(message: &MessageType, is_set: impl Fn(usize) -> bool) -> Result<(), Fault> {
    match message.required.iter().find(|&&index| !is_set(index)) {
        Some(&index) => {
            Err(Fault::from("this required field is missing".to_owned()).in_field(&message.fields[index].name))
        }
        None => Ok(()),
    }
}

/// Lists the first 20 names for an error message.
pub(super) fn some_of<'a>(mut names: impl Iterator<Item = &'a str>) -> String {
    let first: Vec<&str> = names.by_ref().take(20).collect();
    first.join(", ") + if names.next().is_some() { ", …" } else { "" }
}

/// Whether a timestamp is within the years 1 to 9999.
pub(super) fn is_valid_timestamp(time: Timestamp) -> bool {
    (-62_135_596_800..=253_402_300_799).contains(&time.seconds) && (0..1_000_000_000).contains(&time.nanos)
}

/// Whether a duration is at most 10,000 years, and its seconds and nanoseconds have the same sign.
pub(super) fn is_valid_duration(time: Duration) -> bool {
    time.seconds.unsigned_abs() <= 315_576_000_000
        && time.nanos.unsigned_abs() < 1_000_000_000
        && time.seconds.signum() * i64::from(time.nanos.signum()) >= 0
}

fn find<'a>(types: &'a Types, position: &[usize], counts_entries: bool) -> Option<&'a MessageType> {
    let mut message = None::<&MessageType>;
    for &index in position {
        let candidates = message.map_or(&types.top_level, |message| &message.nested);
        let is_message = |&&index: &&usize| types.messages[index].shape != Shape::MapEntry;
        let chosen = if counts_entries {
            candidates.get(index).filter(is_message)
        } else {
            candidates.iter().filter(is_message).nth(index)
        };
        message = Some(&types.messages[*chosen?]);
    }
    message
}
