// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::coordinator_record::prelude::*;

/// `ShareTopicValue`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ShareTopicValue {
    pub generation_term: i32,
    pub generation_offset: i64,
    pub partitions: i32,
    pub image_term: i32,
    pub image_index: i64,
}

impl Default for ShareTopicValue {
    fn default() -> Self {
        Self {
            generation_term: Default::default(),
            generation_offset: Default::default(),
            partitions: Default::default(),
            image_term: Default::default(),
            image_index: Default::default(),
        }
    }
}

impl ShareTopicValue {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.generation_term = reader.i32()?;
        value.generation_offset = reader.i64()?;
        value.partitions = reader.i32()?;
        value.image_term = reader.i32()?;
        value.image_index = reader.i64()?;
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
        writer.i32(self.generation_term);
        writer.i64(self.generation_offset);
        writer.i32(self.partitions);
        writer.i32(self.image_term);
        writer.i64(self.image_index);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl ShareTopicValue {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.generation_term = chance.i32();
        value.generation_offset = chance.i64();
        value.partitions = chance.i32();
        value.image_term = chance.i32();
        value.image_index = chance.i64();
        let _ = (&chance, version);
        value
    }
}

impl Value for ShareTopicValue {
    const KIND: i16 = 1004;
    const VERSIONS: (i16, i16) = (0, 0);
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
