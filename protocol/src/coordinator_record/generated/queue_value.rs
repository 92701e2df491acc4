// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::coordinator_record::prelude::*;

/// `QueueValue`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct QueueValue {
    pub generation_term: i32,
    pub generation_offset: i64,
    pub fence_term: i32,
    pub fence_sequence: i64,
    pub end: i64,
    pub leader_epoch: i32,
    pub unfinished: Vec<UnfinishedRange>,
}

impl Default for QueueValue {
    fn default() -> Self {
        Self {
            generation_term: Default::default(),
            generation_offset: Default::default(),
            fence_term: Default::default(),
            fence_sequence: Default::default(),
            end: Default::default(),
            leader_epoch: Default::default(),
            unfinished: Default::default(),
        }
    }
}

impl QueueValue {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.generation_term = reader.i32()?;
        value.generation_offset = reader.i64()?;
        value.fence_term = reader.i32()?;
        value.fence_sequence = reader.i64()?;
        value.end = reader.i64()?;
        value.leader_epoch = reader.i32()?;
        value.unfinished = reader.array(flexible, 29, |reader| UnfinishedRange::read(reader, version))?;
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
        writer.i32(self.fence_term);
        writer.i64(self.fence_sequence);
        writer.i64(self.end);
        writer.i32(self.leader_epoch);
        writer.array_length(self.unfinished.len(), flexible)?;
        for element in &self.unfinished {
            element.write(writer, version)?;
        }
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl QueueValue {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.generation_term = chance.i32();
        value.generation_offset = chance.i64();
        value.fence_term = chance.i32();
        value.fence_sequence = chance.i64();
        value.end = chance.i64();
        value.leader_epoch = chance.i32();
        value.unfinished = chance.array(|chance| UnfinishedRange::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `UnfinishedRange`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct UnfinishedRange {
    pub first: i64,
    pub last: i64,
    pub attempts: u32,
    pub not_before: i64,
    pub dead_reason: Option<String>,
}

impl Default for UnfinishedRange {
    fn default() -> Self {
        Self {
            first: Default::default(),
            last: Default::default(),
            attempts: Default::default(),
            not_before: Default::default(),
            dead_reason: None,
        }
    }
}

impl UnfinishedRange {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.first = reader.i64()?;
        value.last = reader.i64()?;
        value.attempts = reader.u32()?;
        value.not_before = reader.i64()?;
        value.dead_reason = reader.nullable_string(flexible)?;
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
        writer.i64(self.first);
        writer.i64(self.last);
        writer.u32(self.attempts);
        writer.i64(self.not_before);
        match &self.dead_reason {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl UnfinishedRange {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.first = chance.i64();
        value.last = chance.i64();
        value.attempts = chance.u32();
        value.not_before = chance.i64();
        value.dead_reason = chance.option(true, |chance| chance.string());
        let _ = (&chance, version);
        value
    }
}

impl Value for QueueValue {
    const KIND: i16 = 1000;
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
