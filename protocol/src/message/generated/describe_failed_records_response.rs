// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `DescribeFailedRecordsResponse`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribeFailedRecordsResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    pub error_message: Option<String>,
    pub ranges: Vec<DescribedFailedRange>,
}

impl Default for DescribeFailedRecordsResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: Default::default(),
            error_code: Default::default(),
            error_message: None,
            ranges: Default::default(),
        }
    }
}

impl DescribeFailedRecordsResponse {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.throttle_time_ms = reader.i32()?;
        value.error_code = reader.i16()?;
        value.error_message = reader.nullable_string(flexible)?;
        value.ranges = reader.array(flexible, 64, |reader| DescribedFailedRange::read(reader, version))?;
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
        writer.array_length(self.ranges.len(), flexible)?;
        for element in &self.ranges {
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
impl DescribeFailedRecordsResponse {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.throttle_time_ms = chance.i32();
        value.error_code = chance.i16();
        value.error_message = chance.option(true, |chance| chance.string());
        value.ranges = chance.array(|chance| DescribedFailedRange::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `DescribedFailedRange`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedFailedRange {
    pub group_id: String,
    pub topic: String,
    pub topic_id: Uuid,
    pub partition: i32,
    pub leader_epoch: i32,
    pub first_offset: i64,
    pub last_offset: i64,
    pub attempts: u32,
    pub failed_at: i64,
    pub reason: String,
    pub merged_records: i64,
    pub is_blocking: bool,
}

impl Default for DescribedFailedRange {
    fn default() -> Self {
        Self {
            group_id: Default::default(),
            topic: Default::default(),
            topic_id: Default::default(),
            partition: Default::default(),
            leader_epoch: Default::default(),
            first_offset: Default::default(),
            last_offset: Default::default(),
            attempts: Default::default(),
            failed_at: Default::default(),
            reason: Default::default(),
            merged_records: Default::default(),
            is_blocking: Default::default(),
        }
    }
}

impl DescribedFailedRange {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.group_id = reader.string(flexible)?;
        value.topic = reader.string(flexible)?;
        value.topic_id = reader.uuid()?;
        value.partition = reader.i32()?;
        value.leader_epoch = reader.i32()?;
        value.first_offset = reader.i64()?;
        value.last_offset = reader.i64()?;
        value.attempts = reader.u32()?;
        value.failed_at = reader.i64()?;
        value.reason = reader.string(flexible)?;
        value.merged_records = reader.i64()?;
        value.is_blocking = reader.bool()?;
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
        writer.string(&self.group_id, flexible)?;
        writer.string(&self.topic, flexible)?;
        writer.uuid(self.topic_id);
        writer.i32(self.partition);
        writer.i32(self.leader_epoch);
        writer.i64(self.first_offset);
        writer.i64(self.last_offset);
        writer.u32(self.attempts);
        writer.i64(self.failed_at);
        writer.string(&self.reason, flexible)?;
        writer.i64(self.merged_records);
        writer.bool(self.is_blocking);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribedFailedRange {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.group_id = chance.string();
        value.topic = chance.string();
        value.topic_id = chance.uuid();
        value.partition = chance.i32();
        value.leader_epoch = chance.i32();
        value.first_offset = chance.i64();
        value.last_offset = chance.i64();
        value.attempts = chance.u32();
        value.failed_at = chance.i64();
        value.reason = chance.string();
        value.merged_records = chance.i64();
        value.is_blocking = chance.bool();
        let _ = (&chance, version);
        value
    }
}

impl Message for DescribeFailedRecordsResponse {
    const KEY: ApiKey = ApiKey::DescribeFailedRecords;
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
