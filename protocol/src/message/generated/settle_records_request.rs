// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `SettleRecordsRequest`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct SettleRecordsRequest {
    pub group_id: String,
    pub records: Vec<RecordToSettle>,
}

impl Default for SettleRecordsRequest {
    fn default() -> Self {
        Self { group_id: Default::default(), records: Default::default() }
    }
}

impl SettleRecordsRequest {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.group_id = reader.string(flexible)?;
        value.records = reader.array(flexible, 39, |reader| RecordToSettle::read(reader, version))?;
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
        writer.array_length(self.records.len(), flexible)?;
        for element in &self.records {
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
impl SettleRecordsRequest {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.group_id = chance.string();
        value.records = chance.array(|chance| RecordToSettle::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `RecordToSettle`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct RecordToSettle {
    pub topic_id: Uuid,
    pub partition: i32,
    pub offset: i64,
    pub lock: Bytes,
    pub outcome: i8,
    pub duration_ms: i64,
    pub reason: String,
    pub last_offset: i64,
}

impl Default for RecordToSettle {
    fn default() -> Self {
        Self {
            topic_id: Default::default(),
            partition: Default::default(),
            offset: Default::default(),
            lock: Default::default(),
            outcome: Default::default(),
            duration_ms: -1,
            reason: Default::default(),
            last_offset: Default::default(),
        }
    }
}

impl RecordToSettle {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.topic_id = reader.uuid()?;
        value.partition = reader.i32()?;
        value.offset = reader.i64()?;
        value.lock = reader.bytes(flexible)?;
        value.outcome = reader.i8()?;
        value.duration_ms = reader.i64()?;
        value.reason = reader.string(flexible)?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.last_offset = inner.i64()?,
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
        writer.uuid(self.topic_id);
        writer.i32(self.partition);
        writer.i64(self.offset);
        writer.bytes(&self.lock, flexible)?;
        writer.i8(self.outcome);
        writer.i64(self.duration_ms);
        writer.string(&self.reason, flexible)?;
        if flexible {
            let mut tags = Tags::default();
            if !(self.last_offset == Default::default()) {
                tags.add(0, |inner| {
                    inner.i64(self.last_offset);
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(self.last_offset == Default::default()) {
            return Err(EncodeError::missing("last_offset", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl RecordToSettle {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.topic_id = chance.uuid();
        value.partition = chance.i32();
        value.offset = chance.i64();
        value.lock = chance.bytes();
        value.outcome = chance.i8();
        value.duration_ms = chance.i64();
        value.reason = chance.string();
        value.last_offset = chance.i64();
        let _ = (&chance, version);
        value
    }
}

impl Message for SettleRecordsRequest {
    const KEY: ApiKey = ApiKey::SettleRecords;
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

impl Request for SettleRecordsRequest {
    type Response = super::SettleRecordsResponse;
}
