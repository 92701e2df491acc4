// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `DescribeSubscriptionsRequest`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribeSubscriptionsRequest {
    pub names: Option<Vec<String>>,
    pub include_partitions: bool,
    pub include_dependents: bool,
}

impl Default for DescribeSubscriptionsRequest {
    fn default() -> Self {
        Self { names: None, include_partitions: Default::default(), include_dependents: Default::default() }
    }
}

impl DescribeSubscriptionsRequest {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.names = reader.nullable_array(flexible, 1, |reader| reader.string(flexible))?;
        value.include_partitions = reader.bool()?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.include_dependents = inner.bool()?,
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
        match &self.names {
            None => {
                writer.null_array(flexible);
            }
            Some(elements) => {
                writer.array_length(elements.len(), flexible)?;
                for element in elements {
                    writer.string(element, flexible)?;
                }
            }
        }
        writer.bool(self.include_partitions);
        if flexible {
            let mut tags = Tags::default();
            if !(!self.include_dependents) {
                tags.add(0, |inner| {
                    inner.bool(self.include_dependents);
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(!self.include_dependents) {
            return Err(EncodeError::missing("include_dependents", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribeSubscriptionsRequest {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.names = chance.option(true, |chance| chance.array(|chance| chance.string()));
        value.include_partitions = chance.bool();
        value.include_dependents = chance.bool();
        let _ = (&chance, version);
        value
    }
}

impl Message for DescribeSubscriptionsRequest {
    const KEY: ApiKey = ApiKey::DescribeSubscriptions;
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

impl Request for DescribeSubscriptionsRequest {
    type Response = super::DescribeSubscriptionsResponse;
}
