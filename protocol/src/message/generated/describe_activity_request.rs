// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `DescribeActivityRequest`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribeActivityRequest {
    pub topic: Option<String>,
    pub user: Option<String>,
    pub only_rotations: bool,
}

impl Default for DescribeActivityRequest {
    fn default() -> Self {
        Self { topic: None, user: None, only_rotations: Default::default() }
    }
}

impl DescribeActivityRequest {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.topic = reader.nullable_string(flexible)?;
        value.user = reader.nullable_string(flexible)?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.only_rotations = inner.bool()?,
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
        match &self.topic {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        match &self.user {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        if flexible {
            let mut tags = Tags::default();
            if !(!self.only_rotations) {
                tags.add(0, |inner| {
                    inner.bool(self.only_rotations);
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(!self.only_rotations) {
            return Err(EncodeError::missing("only_rotations", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribeActivityRequest {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.topic = chance.option(true, |chance| chance.string());
        value.user = chance.option(true, |chance| chance.string());
        value.only_rotations = chance.bool();
        let _ = (&chance, version);
        value
    }
}

impl Message for DescribeActivityRequest {
    const KEY: ApiKey = ApiKey::DescribeActivity;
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

impl Request for DescribeActivityRequest {
    type Response = super::DescribeActivityResponse;
}
