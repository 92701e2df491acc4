// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `DescribeEventsRequest`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribeEventsRequest {
    pub since_ms: i64,
    pub after_sequence: i64,
    pub max_events: i32,
}

impl Default for DescribeEventsRequest {
    fn default() -> Self {
        Self { since_ms: Default::default(), after_sequence: -1, max_events: Default::default() }
    }
}

impl DescribeEventsRequest {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.since_ms = reader.i64()?;
        value.after_sequence = reader.i64()?;
        value.max_events = reader.i32()?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                let _ = tag;
                inner.skip_rest();
                tags.done(reader, inner)?;
            }
        }
        let _ = (flexible, version);
        Ok(value)
    }

    pub(crate) fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let flexible = true;
        writer.i64(self.since_ms);
        writer.i64(self.after_sequence);
        writer.i32(self.max_events);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribeEventsRequest {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.since_ms = chance.i64();
        value.after_sequence = chance.i64();
        value.max_events = chance.i32();
        let _ = (&chance, version);
        value
    }
}

impl Message for DescribeEventsRequest {
    const KEY: ApiKey = ApiKey::DescribeEvents;
    fn decode(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        version_is_known(Self::KEY, version).map_err(DecodeError::from)?;
        Self::read(reader, version)
    }
    fn encode(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        version_is_known(Self::KEY, version).map_err(EncodeError::from)?;
        self.write(writer, version)
    }
    #[cfg(any(test, feature = "testing"))]
    fn sample(chance: &mut crate::testing::Chance, version: i16) -> Self {
        Self::draw(chance, version)
    }
}

impl Request for DescribeEventsRequest {
    type Response = super::DescribeEventsResponse;
}
