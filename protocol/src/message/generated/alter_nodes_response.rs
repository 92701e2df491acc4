// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `AlterNodesResponse`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct AlterNodesResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    pub error_message: Option<String>,
    pub moves: Vec<PlannedMove>,
}

impl Default for AlterNodesResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: Default::default(),
            error_code: Default::default(),
            error_message: Some(Default::default()),
            moves: Default::default(),
        }
    }
}

impl AlterNodesResponse {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.throttle_time_ms = reader.i32()?;
        value.error_code = reader.i16()?;
        value.error_message = reader.nullable_string(flexible)?;
        value.moves = reader.array(flexible, 15, |reader| PlannedMove::read(reader, version))?;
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
        writer.i32(self.throttle_time_ms);
        writer.i16(self.error_code);
        match &self.error_message {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        writer.array_length(self.moves.len(), flexible)?;
        for element in &self.moves {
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
impl AlterNodesResponse {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.throttle_time_ms = chance.i32();
        value.error_code = chance.i16();
        value.error_message = chance.option(true, |chance| chance.string());
        value.moves = chance.array(|chance| PlannedMove::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `PlannedMove`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct PlannedMove {
    pub topic: String,
    pub partition: i32,
    pub source_nodes: Vec<i32>,
    pub target_nodes: Vec<i32>,
    pub bytes: i64,
}

impl Default for PlannedMove {
    fn default() -> Self {
        Self {
            topic: Default::default(),
            partition: Default::default(),
            source_nodes: Default::default(),
            target_nodes: Default::default(),
            bytes: Default::default(),
        }
    }
}

impl PlannedMove {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.topic = reader.string(flexible)?;
        value.partition = reader.i32()?;
        value.source_nodes = reader.array(flexible, 4, |reader| reader.i32())?;
        value.target_nodes = reader.array(flexible, 4, |reader| reader.i32())?;
        value.bytes = reader.i64()?;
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
        writer.string(&self.topic, flexible)?;
        writer.i32(self.partition);
        writer.array_length(self.source_nodes.len(), flexible)?;
        for element in &self.source_nodes {
            writer.i32(*element);
        }
        writer.array_length(self.target_nodes.len(), flexible)?;
        for element in &self.target_nodes {
            writer.i32(*element);
        }
        writer.i64(self.bytes);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl PlannedMove {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.topic = chance.string();
        value.partition = chance.i32();
        value.source_nodes = chance.array(|chance| chance.i32());
        value.target_nodes = chance.array(|chance| chance.i32());
        value.bytes = chance.i64();
        let _ = (&chance, version);
        value
    }
}

impl Message for AlterNodesResponse {
    const KEY: ApiKey = ApiKey::AlterNodes;
    fn decode(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        version_is_known(Self::KEY, version).map_err(DecodeError::from)?;
        Self::read(reader, version)
    }
    fn encode(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        version_is_known(Self::KEY, version).map_err(EncodeError::from)?;
        self.write(writer, version)
    }
    fn errors(&self) -> Vec<crate::message::ResponseError<'_>> {
        let mut errors = Vec::new();
        let place = crate::message::ResponseError::default();
        let value = self;
        if value.error_code != 0 {
            errors.push(crate::message::ResponseError { code: value.error_code, ..place });
        }
        errors
    }
    #[cfg(any(test, feature = "testing"))]
    fn sample(chance: &mut crate::testing::Chance, version: i16) -> Self {
        Self::draw(chance, version)
    }
}
