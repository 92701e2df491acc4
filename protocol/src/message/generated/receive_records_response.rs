// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `ReceiveRecordsResponse`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ReceiveRecordsResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    pub error_message: Option<String>,
    pub lock_ms: i32,
    pub has_records: bool,
    pub partitions: Vec<ReceivedPartition>,
    pub is_isolated: bool,
}

impl Default for ReceiveRecordsResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: Default::default(),
            error_code: Default::default(),
            error_message: None,
            lock_ms: Default::default(),
            has_records: Default::default(),
            partitions: Default::default(),
            is_isolated: Default::default(),
        }
    }
}

impl ReceiveRecordsResponse {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.throttle_time_ms = reader.i32()?;
        value.error_code = reader.i16()?;
        value.error_message = reader.nullable_string(flexible)?;
        value.lock_ms = reader.i32()?;
        value.has_records = reader.bool()?;
        value.partitions = reader.array(flexible, 26, |reader| ReceivedPartition::read(reader, version))?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.is_isolated = inner.bool()?,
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
        writer.i32(self.lock_ms);
        writer.bool(self.has_records);
        writer.array_length(self.partitions.len(), flexible)?;
        for element in &self.partitions {
            element.write(writer, version)?;
        }
        if flexible {
            let mut tags = Tags::default();
            if !(!self.is_isolated) {
                tags.add(0, |inner| {
                    inner.bool(self.is_isolated);
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl ReceiveRecordsResponse {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.throttle_time_ms = chance.i32();
        value.error_code = chance.i16();
        value.error_message = chance.option(true, |chance| chance.string());
        value.lock_ms = chance.i32();
        value.has_records = chance.bool();
        value.partitions = chance.array(|chance| ReceivedPartition::draw(chance, version));
        value.is_isolated = chance.bool();
        let _ = (&chance, version);
        value
    }
}

/// `ReceivedPartition`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ReceivedPartition {
    pub topic_id: Uuid,
    pub partition: i32,
    pub error_code: i16,
    pub error_message: Option<String>,
    pub lock: Bytes,
    pub records: Bytes,
    pub locked: Vec<LockedRange>,
}

impl Default for ReceivedPartition {
    fn default() -> Self {
        Self {
            topic_id: Default::default(),
            partition: Default::default(),
            error_code: Default::default(),
            error_message: None,
            lock: Default::default(),
            records: Default::default(),
            locked: Default::default(),
        }
    }
}

impl ReceivedPartition {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.topic_id = reader.uuid()?;
        value.partition = reader.i32()?;
        value.error_code = reader.i16()?;
        value.error_message = reader.nullable_string(flexible)?;
        value.lock = reader.bytes(flexible)?;
        value.records = reader.bytes(flexible)?;
        value.locked = reader.array(flexible, 20, |reader| LockedRange::read(reader, version))?;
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
        writer.uuid(self.topic_id);
        writer.i32(self.partition);
        writer.i16(self.error_code);
        match &self.error_message {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        writer.bytes(&self.lock, flexible)?;
        writer.bytes(&self.records, flexible)?;
        writer.array_length(self.locked.len(), flexible)?;
        for element in &self.locked {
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
impl ReceivedPartition {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.topic_id = chance.uuid();
        value.partition = chance.i32();
        value.error_code = chance.i16();
        value.error_message = chance.option(true, |chance| chance.string());
        value.lock = chance.bytes();
        value.records = chance.bytes();
        value.locked = chance.array(|chance| LockedRange::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `LockedRange`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct LockedRange {
    pub first_offset: i64,
    pub last_offset: i64,
    pub attempt: i32,
}

impl Default for LockedRange {
    fn default() -> Self {
        Self { first_offset: Default::default(), last_offset: Default::default(), attempt: Default::default() }
    }
}

impl LockedRange {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.first_offset = reader.i64()?;
        value.last_offset = reader.i64()?;
        value.attempt = reader.i32()?;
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
        writer.i64(self.first_offset);
        writer.i64(self.last_offset);
        writer.i32(self.attempt);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl LockedRange {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.first_offset = chance.i64();
        value.last_offset = chance.i64();
        value.attempt = chance.i32();
        let _ = (&chance, version);
        value
    }
}

impl Message for ReceiveRecordsResponse {
    const KEY: ApiKey = ApiKey::ReceiveRecords;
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
        for value in value.partitions.iter() {
            let place =
                crate::message::ResponseError { topic_id: value.topic_id, partition: Some(value.partition), ..place };
            if value.error_code != 0 {
                errors.push(crate::message::ResponseError { code: value.error_code, ..place });
            }
        }
        errors
    }
    #[cfg(any(test, feature = "testing"))]
    fn sample(chance: &mut crate::testing::Chance, version: i16) -> Self {
        Self::draw(chance, version)
    }
}
