// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::coordinator_record::prelude::*;

/// `ShareGroupValue`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ShareGroupValue {
    pub generation_term: i32,
    pub generation_offset: i64,
    pub origin: i32,
    pub subscription_id: Uuid,
    pub image_term: i32,
    pub image_index: i64,
    pub epoch: i32,
    pub metadata_hash: i64,
    pub assignment_epoch: i32,
    pub assignment_timestamp: i64,
}

impl Default for ShareGroupValue {
    fn default() -> Self {
        Self {
            generation_term: Default::default(),
            generation_offset: Default::default(),
            origin: Default::default(),
            subscription_id: Default::default(),
            image_term: Default::default(),
            image_index: Default::default(),
            epoch: Default::default(),
            metadata_hash: Default::default(),
            assignment_epoch: Default::default(),
            assignment_timestamp: Default::default(),
        }
    }
}

impl ShareGroupValue {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.generation_term = reader.i32()?;
        value.generation_offset = reader.i64()?;
        value.origin = reader.i32()?;
        value.subscription_id = reader.uuid()?;
        value.image_term = reader.i32()?;
        value.image_index = reader.i64()?;
        value.epoch = reader.i32()?;
        value.metadata_hash = reader.i64()?;
        value.assignment_epoch = reader.i32()?;
        value.assignment_timestamp = reader.i64()?;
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
        writer.i32(self.origin);
        writer.uuid(self.subscription_id);
        writer.i32(self.image_term);
        writer.i64(self.image_index);
        writer.i32(self.epoch);
        writer.i64(self.metadata_hash);
        writer.i32(self.assignment_epoch);
        writer.i64(self.assignment_timestamp);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl ShareGroupValue {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.generation_term = chance.i32();
        value.generation_offset = chance.i64();
        value.origin = chance.i32();
        value.subscription_id = chance.uuid();
        value.image_term = chance.i32();
        value.image_index = chance.i64();
        value.epoch = chance.i32();
        value.metadata_hash = chance.i64();
        value.assignment_epoch = chance.i32();
        value.assignment_timestamp = chance.i64();
        let _ = (&chance, version);
        value
    }
}

impl Value for ShareGroupValue {
    const KIND: i16 = 1002;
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
