//! A record of the topic.

use std::borrow::Cow;
use std::ops::RangeInclusive;

use highwater_schema::frame::{self, Part, SchemaId};

/// The range of valid timestamps in milliseconds: the years 1 to 9999, which all readers can show.
pub(super) const TIMESTAMPS_MS: RangeInclusive<i64> = -62_135_596_800_000..=253_402_300_799_999;
pub(super) const NO_TIMESTAMP: i64 = -1;
pub(super) const DAY_MS: i64 = 86_400_000;

#[derive(Clone, Copy, Debug, Default)]
pub struct Record<'a> {
    pub partition: i32,
    pub offset: i64,
    /// In milliseconds since 1970.
    pub timestamp: i64,
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    pub headers: &'a [(&'a [u8], Option<&'a [u8]>)],
}

impl<'a> Record<'a> {
    /// Returns the schema that the value names, in its first bytes or in a header.
    pub fn schema_id(&self) -> Option<SchemaId> {
        self.split(Part::Value).ok().map(|(id, _)| id)
    }

    /// Returns the schema and the payload of the key or the value.
    pub(crate) fn split(&self, part: Part) -> Result<(SchemaId, Cow<'a, [u8]>), String> {
        let bytes = if part == Part::Key { self.key } else { self.value };
        let bytes = bytes.ok_or_else(|| format!("the {} is null", part.name()))?;
        frame::split(bytes, self.schema_header(part)).map_err(|error| format!("the {}: {error}", part.name()))
    }

    /// Returns the schema that the key seems to name, and whether it may as well be a number of 64 bits.
    pub(crate) fn key_schema_id(&self) -> Option<(SchemaId, bool)> {
        let has_header = self.schema_header(Part::Key).is_some();
        let key = self.key?;
        let has_magic_byte = matches!(key, [0 | 1, ..]);
        if !has_header && !has_magic_byte {
            return None;
        }

        let (id, _) = self.split(Part::Key).ok()?;
        let may_be_number = !has_header && key.len() == size_of::<i64>();
        Some((id, may_be_number))
    }

    fn schema_header(&self, part: Part) -> Option<&'a [u8]> {
        let (_, value) = self.headers.iter().rfind(|(key, _)| *key == part.header().as_bytes())?;
        *value
    }

    /// Returns the timestamp, if `kafka_timestamp` can hold it.
    pub(super) fn valid_timestamp(&self) -> Option<i64> {
        let is_valid = self.timestamp != NO_TIMESTAMP && TIMESTAMPS_MS.contains(&self.timestamp);
        is_valid.then_some(self.timestamp)
    }

    /// Returns the day of `kafka_timestamp`, counted from 1970-01-01.
    pub(crate) fn day(&self) -> Option<i32> {
        self.valid_timestamp().map(|timestamp| timestamp.div_euclid(DAY_MS) as i32)
    }
}
