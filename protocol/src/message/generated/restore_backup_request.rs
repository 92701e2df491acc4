// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `RestoreBackupRequest`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct RestoreBackupRequest {
    pub operation: i8,
    pub validate_only: bool,
    pub bucket: String,
    pub cluster_id: Uuid,
    pub topic: String,
    pub topic_id: Uuid,
    pub new_name: String,
    pub time_ms: i64,
    pub history: i64,
    pub skips_schemas: bool,
}

impl Default for RestoreBackupRequest {
    fn default() -> Self {
        Self {
            operation: Default::default(),
            validate_only: Default::default(),
            bucket: Default::default(),
            cluster_id: Default::default(),
            topic: Default::default(),
            topic_id: Default::default(),
            new_name: Default::default(),
            time_ms: -1,
            history: -1,
            skips_schemas: Default::default(),
        }
    }
}

impl RestoreBackupRequest {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.operation = reader.i8()?;
        value.validate_only = reader.bool()?;
        value.bucket = reader.string(flexible)?;
        value.cluster_id = reader.uuid()?;
        value.topic = reader.string(flexible)?;
        value.topic_id = reader.uuid()?;
        value.new_name = reader.string(flexible)?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.time_ms = inner.i64()?,
                    1 => value.history = inner.i64()?,
                    2 => value.skips_schemas = inner.bool()?,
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
        writer.bool(self.validate_only);
        writer.string(&self.bucket, flexible)?;
        writer.uuid(self.cluster_id);
        writer.string(&self.topic, flexible)?;
        writer.uuid(self.topic_id);
        writer.string(&self.new_name, flexible)?;
        if flexible {
            let mut tags = Tags::default();
            if !(self.time_ms == -1) {
                tags.add(0, |inner| {
                    inner.i64(self.time_ms);
                    Ok(())
                })?;
            }
            if !(self.history == -1) {
                tags.add(1, |inner| {
                    inner.i64(self.history);
                    Ok(())
                })?;
            }
            if !(!self.skips_schemas) {
                tags.add(2, |inner| {
                    inner.bool(self.skips_schemas);
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(self.time_ms == -1) {
            return Err(EncodeError::missing("time_ms", version));
        }
        if !flexible && !(self.history == -1) {
            return Err(EncodeError::missing("history", version));
        }
        if !flexible && !(!self.skips_schemas) {
            return Err(EncodeError::missing("skips_schemas", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl RestoreBackupRequest {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.operation = chance.i8();
        value.validate_only = chance.bool();
        value.bucket = chance.string();
        value.cluster_id = chance.uuid();
        value.topic = chance.string();
        value.topic_id = chance.uuid();
        value.new_name = chance.string();
        value.time_ms = chance.i64();
        value.history = chance.i64();
        value.skips_schemas = chance.bool();
        let _ = (&chance, version);
        value
    }
}

impl Message for RestoreBackupRequest {
    const KEY: ApiKey = ApiKey::RestoreBackup;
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

impl Request for RestoreBackupRequest {
    type Response = super::RestoreBackupResponse;
}
