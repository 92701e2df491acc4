// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `AlterNodesRequest`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct AlterNodesRequest {
    pub operation: i8,
    pub node_id: i32,
    pub peer_address: String,
    pub validate_only: bool,
    pub partitions: Vec<NamedPartition>,
}

impl Default for AlterNodesRequest {
    fn default() -> Self {
        Self {
            operation: Default::default(),
            node_id: -1,
            peer_address: Default::default(),
            validate_only: Default::default(),
            partitions: Default::default(),
        }
    }
}

impl AlterNodesRequest {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.operation = reader.i8()?;
        value.node_id = reader.i32()?;
        value.peer_address = reader.string(flexible)?;
        value.validate_only = reader.bool()?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.partitions = inner.array(flexible, 5, |reader| NamedPartition::read(reader, version))?,
                    _ => inner.skip_rest(),
                }
                tags.done(reader, inner)?;
            }
        }
        let _ = (flexible, version);
        Ok(value)
    }

    pub(crate) fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let flexible = true;
        writer.i8(self.operation);
        writer.i32(self.node_id);
        writer.string(&self.peer_address, flexible)?;
        writer.bool(self.validate_only);
        if flexible {
            let mut tags = Tags::default();
            if !(self.partitions.is_empty()) {
                tags.add(0, |inner| {
                    inner.array_length(self.partitions.len(), flexible)?;
                    for element in &self.partitions {
                        element.write(inner, version)?;
                    }
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(self.partitions.is_empty()) {
            return Err(EncodeError::missing("partitions", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl AlterNodesRequest {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.operation = chance.i8();
        value.node_id = chance.i32();
        value.peer_address = chance.string();
        value.validate_only = chance.bool();
        value.partitions = chance.array(|chance| NamedPartition::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `NamedPartition`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct NamedPartition {
    pub topic: String,
    pub partition: i32,
}

impl Default for NamedPartition {
    fn default() -> Self {
        Self { topic: Default::default(), partition: Default::default() }
    }
}

impl NamedPartition {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.topic = reader.string(flexible)?;
        value.partition = reader.i32()?;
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
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl NamedPartition {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.topic = chance.string();
        value.partition = chance.i32();
        let _ = (&chance, version);
        value
    }
}

impl Message for AlterNodesRequest {
    const KEY: ApiKey = ApiKey::AlterNodes;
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

impl Request for AlterNodesRequest {
    type Response = super::AlterNodesResponse;
}
