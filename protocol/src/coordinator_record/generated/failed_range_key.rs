// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::coordinator_record::prelude::*;

/// `FailedRangeKey`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct FailedRangeKey {
    pub group_id: String,
    pub topic_id: Uuid,
    pub partition: i32,
    pub generation_term: i32,
    pub generation_offset: i64,
    pub first: i64,
}

impl Default for FailedRangeKey {
    fn default() -> Self {
        Self {
            group_id: Default::default(),
            topic_id: Default::default(),
            partition: Default::default(),
            generation_term: Default::default(),
            generation_offset: Default::default(),
            first: Default::default(),
        }
    }
}

impl FailedRangeKey {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = false;
        let mut value = Self::default();
        value.group_id = reader.string(flexible)?;
        value.topic_id = reader.uuid()?;
        value.partition = reader.i32()?;
        value.generation_term = reader.i32()?;
        value.generation_offset = reader.i64()?;
        value.first = reader.i64()?;
        let _ = (flexible, version);
        Ok(value)
    }

    pub(crate) fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let flexible = false;
        writer.string(&self.group_id, flexible)?;
        writer.uuid(self.topic_id);
        writer.i32(self.partition);
        writer.i32(self.generation_term);
        writer.i64(self.generation_offset);
        writer.i64(self.first);
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl FailedRangeKey {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.group_id = chance.string();
        value.topic_id = chance.uuid();
        value.partition = chance.i32();
        value.generation_term = chance.i32();
        value.generation_offset = chance.i64();
        value.first = chance.i64();
        let _ = (&chance, version);
        value
    }
}

impl Key for FailedRangeKey {
    const KIND: i16 = 1006;
    fn decode(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Self::read(reader, version)
    }
    fn encode(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        self.write(writer, version)
    }
    #[cfg(any(test, feature = "testing"))]
    fn sample(chance: &mut crate::testing::Chance, version: i16) -> Self {
        Self::draw(chance, version)
    }
}
