// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `DescribeRebalancesResponse`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribeRebalancesResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    pub now_ms: i64,
    pub since_ms: i64,
    pub rebalances: Vec<DescribedRebalance>,
}

impl Default for DescribeRebalancesResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: Default::default(),
            error_code: Default::default(),
            now_ms: Default::default(),
            since_ms: Default::default(),
            rebalances: Default::default(),
        }
    }
}

impl DescribeRebalancesResponse {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.throttle_time_ms = reader.i32()?;
        value.error_code = reader.i16()?;
        value.now_ms = reader.i64()?;
        value.since_ms = reader.i64()?;
        value.rebalances = reader.array(flexible, 21, |reader| DescribedRebalance::read(reader, version))?;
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
        writer.i64(self.now_ms);
        writer.i64(self.since_ms);
        writer.array_length(self.rebalances.len(), flexible)?;
        for element in &self.rebalances {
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
impl DescribeRebalancesResponse {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.throttle_time_ms = chance.i32();
        value.error_code = chance.i16();
        value.now_ms = chance.i64();
        value.since_ms = chance.i64();
        value.rebalances = chance.array(|chance| DescribedRebalance::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `DescribedRebalance`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedRebalance {
    pub started_ms: i64,
    pub duration_ms: i64,
    pub omitted_causes: i32,
    pub causes: Vec<DescribedCause>,
}

impl Default for DescribedRebalance {
    fn default() -> Self {
        Self {
            started_ms: Default::default(),
            duration_ms: -1,
            omitted_causes: Default::default(),
            causes: Default::default(),
        }
    }
}

impl DescribedRebalance {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.started_ms = reader.i64()?;
        value.duration_ms = reader.i64()?;
        value.omitted_causes = reader.i32()?;
        value.causes = reader.array(flexible, 18, |reader| DescribedCause::read(reader, version))?;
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
        writer.i64(self.started_ms);
        writer.i64(self.duration_ms);
        writer.i32(self.omitted_causes);
        writer.array_length(self.causes.len(), flexible)?;
        for element in &self.causes {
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
impl DescribedRebalance {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.started_ms = chance.i64();
        value.duration_ms = chance.i64();
        value.omitted_causes = chance.i32();
        value.causes = chance.array(|chance| DescribedCause::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `DescribedCause`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedCause {
    pub kind: i8,
    pub time_ms: i64,
    pub member_id: String,
    pub instance_id: String,
    pub client_id: String,
    pub client_host: String,
    pub rebalance_timeout_ms: i32,
    pub reason: String,
}

impl Default for DescribedCause {
    fn default() -> Self {
        Self {
            kind: Default::default(),
            time_ms: Default::default(),
            member_id: Default::default(),
            instance_id: Default::default(),
            client_id: Default::default(),
            client_host: Default::default(),
            rebalance_timeout_ms: Default::default(),
            reason: Default::default(),
        }
    }
}

impl DescribedCause {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.kind = reader.i8()?;
        value.time_ms = reader.i64()?;
        value.member_id = reader.string(flexible)?;
        value.instance_id = reader.string(flexible)?;
        value.client_id = reader.string(flexible)?;
        value.client_host = reader.string(flexible)?;
        value.rebalance_timeout_ms = reader.i32()?;
        value.reason = reader.string(flexible)?;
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
        writer.i8(self.kind);
        writer.i64(self.time_ms);
        writer.string(&self.member_id, flexible)?;
        writer.string(&self.instance_id, flexible)?;
        writer.string(&self.client_id, flexible)?;
        writer.string(&self.client_host, flexible)?;
        writer.i32(self.rebalance_timeout_ms);
        writer.string(&self.reason, flexible)?;
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribedCause {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.kind = chance.i8();
        value.time_ms = chance.i64();
        value.member_id = chance.string();
        value.instance_id = chance.string();
        value.client_id = chance.string();
        value.client_host = chance.string();
        value.rebalance_timeout_ms = chance.i32();
        value.reason = chance.string();
        let _ = (&chance, version);
        value
    }
}

impl Message for DescribeRebalancesResponse {
    const KEY: ApiKey = ApiKey::DescribeRebalances;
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
