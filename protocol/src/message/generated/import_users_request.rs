// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `ImportUsersRequest`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ImportUsersRequest {
    pub replace: bool,
    pub validate_only: bool,
    pub users: Vec<ImportedUser>,
}

impl Default for ImportUsersRequest {
    fn default() -> Self {
        Self { replace: Default::default(), validate_only: Default::default(), users: Default::default() }
    }
}

impl ImportUsersRequest {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.replace = reader.bool()?;
        value.validate_only = reader.bool()?;
        value.users = reader.array(flexible, 2, |reader| ImportedUser::read(reader, version))?;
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
        writer.bool(self.replace);
        writer.bool(self.validate_only);
        writer.array_length(self.users.len(), flexible)?;
        for element in &self.users {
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
impl ImportUsersRequest {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.replace = chance.bool();
        value.validate_only = chance.bool();
        value.users = chance.array(|chance| ImportedUser::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `ImportedUser`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ImportedUser {
    pub name: String,
    pub credentials: Vec<ImportedCredential>,
}

impl Default for ImportedUser {
    fn default() -> Self {
        Self { name: Default::default(), credentials: Default::default() }
    }
}

impl ImportedUser {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.name = reader.string(flexible)?;
        value.credentials = reader.array(flexible, 8, |reader| ImportedCredential::read(reader, version))?;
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
impl ImportedUser {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.name = chance.string();
        value.credentials = chance.array(|chance| ImportedCredential::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `ImportedCredential`, fields as in the spec.
#[derive(Clone, PartialEq)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ImportedCredential {
    pub mechanism: i8,
    pub iterations: i32,
    pub salt: Bytes,
    pub stored_key: Bytes,
    pub server_key: Bytes,
}

impl std::fmt::Debug for ImportedCredential {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        to.debug_struct("ImportedCredential")
            .field("mechanism", &self.mechanism)
            .field("iterations", &self.iterations)
            .field("salt", &"(secret)")
            .field("stored_key", &"(secret)")
            .field("server_key", &"(secret)")
            .finish()
    }
}

impl Default for ImportedCredential {
    fn default() -> Self {
        Self {
            mechanism: Default::default(),
            iterations: Default::default(),
            salt: Default::default(),
            stored_key: Default::default(),
            server_key: Default::default(),
        }
    }
}

impl ImportedCredential {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.mechanism = reader.i8()?;
        value.iterations = reader.i32()?;
        value.salt = reader.bytes(flexible)?;
        value.stored_key = reader.bytes(flexible)?;
        value.server_key = reader.bytes(flexible)?;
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
        writer.bytes(&self.stored_key, flexible)?;
        writer.bytes(&self.server_key, flexible)?;
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl ImportedCredential {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.mechanism = chance.i8();
        value.iterations = chance.i32();
        value.salt = chance.bytes();
        value.stored_key = chance.bytes();
        value.server_key = chance.bytes();
        let _ = (&chance, version);
        value
    }
}

impl Message for ImportUsersRequest {
    const KEY: ApiKey = ApiKey::ImportUsers;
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

impl Request for ImportUsersRequest {
    type Response = super::ImportUsersResponse;
}
