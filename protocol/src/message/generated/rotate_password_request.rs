// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `RotatePasswordRequest`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct RotatePasswordRequest {
    pub user: String,
    pub step: i8,
    pub overlap_ms: i64,
    pub credentials: Vec<RotatedCredential>,
}

impl Default for RotatePasswordRequest {
    fn default() -> Self {
        Self {
            user: Default::default(),
            step: Default::default(),
            overlap_ms: Default::default(),
            credentials: Default::default(),
        }
    }
}

impl RotatePasswordRequest {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.user = reader.string(flexible)?;
        value.step = reader.i8()?;
        value.overlap_ms = reader.i64()?;
        value.credentials = reader.array(flexible, 7, |reader| RotatedCredential::read(reader, version))?;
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
        writer.string(&self.user, flexible)?;
        writer.i8(self.step);
        writer.i64(self.overlap_ms);
        writer.array_length(self.credentials.len(), flexible)?;
        for element in &self.credentials {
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
impl RotatePasswordRequest {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.user = chance.string();
        value.step = chance.i8();
        value.overlap_ms = chance.i64();
        value.credentials = chance.array(|chance| RotatedCredential::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `RotatedCredential`, fields as in the spec.
#[derive(Clone, PartialEq)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct RotatedCredential {
    pub mechanism: i8,
    pub iterations: i32,
    pub salt: Bytes,
    pub salted_password: Bytes,
}

impl std::fmt::Debug for RotatedCredential {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        to.debug_struct("RotatedCredential")
            .field("mechanism", &self.mechanism)
            .field("iterations", &self.iterations)
            .field("salt", &self.salt)
            .field("salted_password", &"(secret)")
            .finish()
    }
}

impl Default for RotatedCredential {
    fn default() -> Self {
        Self {
            mechanism: Default::default(),
            iterations: Default::default(),
            salt: Default::default(),
            salted_password: Default::default(),
        }
    }
}

impl RotatedCredential {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.mechanism = reader.i8()?;
        value.iterations = reader.i32()?;
        value.salt = reader.bytes(flexible)?;
        value.salted_password = reader.bytes(flexible)?;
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
        writer.i8(self.mechanism);
        writer.i32(self.iterations);
        writer.bytes(&self.salt, flexible)?;
        writer.bytes(&self.salted_password, flexible)?;
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl RotatedCredential {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.mechanism = chance.i8();
        value.iterations = chance.i32();
        value.salt = chance.bytes();
        value.salted_password = chance.bytes();
        let _ = (&chance, version);
        value
    }
}

impl Message for RotatePasswordRequest {
    const KEY: ApiKey = ApiKey::RotatePassword;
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

impl Request for RotatePasswordRequest {
    type Response = super::RotatePasswordResponse;
}
