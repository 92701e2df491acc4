//! The binary format of Protobuf, without a schema.

use crate::limits;

#[derive(Clone, Copy, Debug)]
pub(super) enum Wire<'a> {
    Varint(u64),
    Fixed64(u64),
    Bytes(&'a [u8]),
    /// The fields between the start and the end of a group.
    Group(&'a [u8]),
    Fixed32(u32),
}

pub(super) const VARINT: u8 = 0;
pub(super) const FIXED64: u8 = 1;
pub(super) const BYTES: u8 = 2;
pub(super) const START_GROUP: u8 = 3;
pub(super) const END_GROUP: u8 = 4;
pub(super) const FIXED32: u8 = 5;

pub(super) const HIGHEST_FIELD_NUMBER: i32 = (1 << 29) - 1;

const TOO_SHORT: &str = "the bytes end in the middle of a value";

/// Reads Protobuf's wire format from the remaining bytes.
pub(super) struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    /// Returns the number and the value of the next field.
    pub(super) fn field(&mut self) -> Result<Option<(u32, Wire<'a>)>, String> {
        if self.0.is_empty() {
            return Ok(None);
        }
        let (number, wire_type) = self.tag()?;
        let value = if wire_type == START_GROUP { self.group(number)? } else { self.value(wire_type)? };
        Ok(Some((number, value)))
    }

    pub(super) fn value(&mut self, wire_type: u8) -> Result<Wire<'a>, String> {
        Ok(match wire_type {
            VARINT => Wire::Varint(self.varint()?),
            FIXED64 => Wire::Fixed64(u64::from_le_bytes(self.array()?)),
            FIXED32 => Wire::Fixed32(u32::from_le_bytes(self.array()?)),
            BYTES => {
                let length = usize::try_from(self.varint()?).map_err(|_| TOO_SHORT)?;
                Wire::Bytes(self.0.split_off(..length).ok_or(TOO_SHORT)?)
            }
            END_GROUP => return Err("a group ends that has not started".to_owned()),
            _ => return Err(format!("there is no wire type {wire_type}")),
        })
    }

    pub(super) fn varint(&mut self) -> Result<u64, String> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = *self.0.split_off_first().ok_or(TOO_SHORT)?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(value);
            }
        }
        Err("a number has more than 10 bytes".to_owned())
    }

    fn tag(&mut self) -> Result<(u32, u8), String> {
        let tag = self.varint()?;
        match tag >> 3 {
            number if number == 0 || number > HIGHEST_FIELD_NUMBER as u64 => {
                Err(format!("no field can have the number {number}"))
            }
            number => Ok((number as u32, tag as u8 & 7)),
        }
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], String> {
        let (array, rest) = self.0.split_first_chunk().ok_or(TOO_SHORT)?;
        self.0 = rest;
        Ok(*array)
    }

    fn group(&mut self, number: u32) -> Result<Wire<'a>, String> {
        let start = self.0;
        let mut open = vec![number];
        loop {
            let length = start.len() - self.0.len();
            match self.tag()? {
                (_, START_GROUP) if open.len() == limits::NESTING => return Err(too_deep()),
                (number, START_GROUP) => open.push(number),
                (number, END_GROUP) if open.last() == Some(&number) => open.truncate(open.len() - 1),
                (_, wire_type) => _ = self.value(wire_type)?,
            }
            if open.is_empty() {
                return Ok(Wire::Group(&start[..length]));
            }
        }
    }
}

impl Wire<'_> {
    pub(super) fn wire_type(self) -> u8 {
        match self {
            Wire::Varint(_) => VARINT,
            Wire::Fixed64(_) => FIXED64,
            Wire::Bytes(_) => BYTES,
            Wire::Group(_) => START_GROUP,
            Wire::Fixed32(_) => FIXED32,
        }
    }
}

pub(super) fn too_deep() -> String {
    format!("messages are nested more than {} deep", limits::NESTING)
}

pub(super) fn put_varint(out: &mut Vec<u8>, value: u64) {
    prost::encoding::encode_varint(value, out);
}

pub(super) fn put_tag(out: &mut Vec<u8>, number: u32, wire_type: u8) {
    put_varint(out, u64::from(number) << 3 | u64::from(wire_type));
}

/// Puts the length of `out[start..]` before those bytes.
pub(super) fn insert_length(out: &mut Vec<u8>, start: usize) {
    let end = out.len();
    put_varint(out, (end - start) as u64);
    let length_bytes = out.len() - end;
    out[start..].rotate_right(length_bytes);
}

pub(super) fn zigzag(value: i64) -> u64 {
    (value << 1 ^ value >> 63) as u64
}

pub(super) fn from_zigzag(value: u64) -> i64 {
    (value >> 1) as i64 ^ -((value & 1) as i64)
}
