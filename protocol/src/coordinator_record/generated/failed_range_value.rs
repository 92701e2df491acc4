// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::coordinator_record::prelude::*;

/// `FailedRangeValue`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct FailedRangeValue {
    pub last: i64,
    pub attempts: u32,
    pub failed_at: i64,
    pub reason: String,
    pub merged_records: i64,
}

impl Default for FailedRangeValue {
    fn default() -> Self {
        Self {
            last: Default::default(),
            attempts: Default::default(),
            failed_at: Default::default(),
            reason: Default::default(),
            merged_records: Default::default(),
        }
    }
}

impl FailedRangeValue {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.last = reader.i64()?;
        value.attempts = reader.u32()?;
        value.failed_at = reader.i64()?;
        value.reason = reader.string(flexible)?;
        value.merged_records = reader.i64()?;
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
        writer.i64(self.last);
        writer.u32(self.attempts);
        writer.i64(self.failed_at);
        writer.string(&self.reason, flexible)?;
        writer.i64(self.merged_records);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl FailedRangeValue {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.last = chance.i64();
        value.attempts = chance.u32();
        value.failed_at = chance.i64();
        value.reason = chance.string();
        value.merged_records = chance.i64();
        let _ = (&chance, version);
        value
    }
}

impl Value for FailedRangeValue {
    const KIND: i16 = 1006;
    const VERSIONS: (i16, i16) = (0, 0);
    fn decode(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Self::read(reader, version)
    }
    fn encode(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        self.write(writer, version)
    }
    #[cfg(any(test, feature = "testing"))]
    fn sample(chance: &mut crate::testing::Chance, version: i16) -> Self {
        Self::draw(chance, version)
    }
}
