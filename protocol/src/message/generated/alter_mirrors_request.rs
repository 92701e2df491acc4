// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `AlterMirrorsRequest`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct AlterMirrorsRequest {
    pub name: String,
    pub operation: i8,
    pub validate_only: bool,
    pub force: bool,
    pub topics: Vec<String>,
    pub settings: Vec<AlteredMirrorSetting>,
}

impl Default for AlterMirrorsRequest {
    fn default() -> Self {
        Self {
            name: Default::default(),
            operation: Default::default(),
            validate_only: Default::default(),
            force: Default::default(),
            topics: Default::default(),
            settings: Default::default(),
        }
    }
}

impl AlterMirrorsRequest {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.name = reader.string(flexible)?;
        value.operation = reader.i8()?;
        value.validate_only = reader.bool()?;
        value.force = reader.bool()?;
        value.topics = reader.array(flexible, 1, |reader| reader.string(flexible))?;
        value.settings = reader.array(flexible, 2, |reader| AlteredMirrorSetting::read(reader, version))?;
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
        writer.string(&self.name, flexible)?;
        writer.i8(self.operation);
        writer.bool(self.validate_only);
        writer.bool(self.force);
        writer.array_length(self.topics.len(), flexible)?;
        for element in &self.topics {
            writer.string(element, flexible)?;
        }
        writer.array_length(self.settings.len(), flexible)?;
        for element in &self.settings {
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
impl AlterMirrorsRequest {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.name = chance.string();
        value.operation = chance.i8();
        value.validate_only = chance.bool();
        value.force = chance.bool();
        value.topics = chance.array(|chance| chance.string());
        value.settings = chance.array(|chance| AlteredMirrorSetting::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `AlteredMirrorSetting`, fields as in the spec.
#[derive(Clone, PartialEq)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct AlteredMirrorSetting {
    pub name: String,
    pub value: Option<String>,
}

impl std::fmt::Debug for AlteredMirrorSetting {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        to.debug_struct("AlteredMirrorSetting").field("name", &self.name).field("value", &"(secret)").finish()
    }
}

impl Default for AlteredMirrorSetting {
    fn default() -> Self {
        Self { name: Default::default(), value: Some(Default::default()) }
    }
}

impl AlteredMirrorSetting {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.name = reader.string(flexible)?;
        value.value = reader.nullable_string(flexible)?;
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
        writer.string(&self.name, flexible)?;
        match &self.value {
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
impl AlteredMirrorSetting {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.name = chance.string();
        value.value = chance.option(true, |chance| chance.string());
        let _ = (&chance, version);
        value
    }
}

impl Message for AlterMirrorsRequest {
    const KEY: ApiKey = ApiKey::AlterMirrors;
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

impl Request for AlterMirrorsRequest {
    type Response = super::AlterMirrorsResponse;
}
