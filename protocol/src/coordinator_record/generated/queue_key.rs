// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::coordinator_record::prelude::*;

/// `QueueKey`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct QueueKey {
    pub group_id: String,
    pub topic_id: Uuid,
    pub partition: i32,
}

impl Default for QueueKey {
    fn default() -> Self {
        Self { group_id: Default::default(), topic_id: Default::default(), partition: Default::default() }
    }
}

impl QueueKey {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = false;
        let mut value = Self::default();
        value.group_id = reader.string(flexible)?;
        value.topic_id = reader.uuid()?;
        value.partition = reader.i32()?;
        let _ = (flexible, version);
        Ok(value)
    }

    pub(crate) fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let flexible = false;
        writer.string(&self.group_id, flexible)?;
        writer.uuid(self.topic_id);
        writer.i32(self.partition);
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl QueueKey {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.group_id = chance.string();
        value.topic_id = chance.uuid();
        value.partition = chance.i32();
        let _ = (&chance, version);
        value
    }
}

impl Key for QueueKey {
    const KIND: i16 = 1000;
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
