// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `DescribeLagsRequest`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribeLagsRequest {
    pub offsets: Vec<LagOffset>,
    pub share_group: String,
    pub wants_depths: bool,
}

impl Default for DescribeLagsRequest {
    fn default() -> Self {
        Self { offsets: Default::default(), share_group: Default::default(), wants_depths: Default::default() }
    }
}

impl DescribeLagsRequest {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.offsets = reader.array(flexible, 13, |reader| LagOffset::read(reader, version))?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.share_group = inner.string(flexible)?,
                    1 => value.wants_depths = inner.bool()?,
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
        writer.array_length(self.offsets.len(), flexible)?;
        for element in &self.offsets {
            element.write(writer, version)?;
        }
        if flexible {
            let mut tags = Tags::default();
            if !(self.share_group.is_empty()) {
                tags.add(0, |inner| {
                    inner.string(&self.share_group, flexible)?;
                    Ok(())
                })?;
            }
            if !(!self.wants_depths) {
                tags.add(1, |inner| {
                    inner.bool(self.wants_depths);
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(self.share_group.is_empty()) {
            return Err(EncodeError::missing("share_group", version));
        }
        if !flexible && !(!self.wants_depths) {
            return Err(EncodeError::missing("wants_depths", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribeLagsRequest {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.offsets = chance.array(|chance| LagOffset::draw(chance, version));
        value.share_group = chance.string();
        value.wants_depths = chance.bool();
        let _ = (&chance, version);
        value
    }
}

/// `LagOffset`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct LagOffset {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

impl Default for LagOffset {
    fn default() -> Self {
        Self { topic: Default::default(), partition: Default::default(), offset: Default::default() }
    }
}

impl LagOffset {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.topic = reader.string(flexible)?;
        value.partition = reader.i32()?;
        value.offset = reader.i64()?;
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
        writer.i64(self.offset);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl LagOffset {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.topic = chance.string();
        value.partition = chance.i32();
        value.offset = chance.i64();
        let _ = (&chance, version);
        value
    }
}

impl Message for DescribeLagsRequest {
    const KEY: ApiKey = ApiKey::DescribeLags;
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

impl Request for DescribeLagsRequest {
    type Response = super::DescribeLagsResponse;
}
