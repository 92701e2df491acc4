// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `DescribeLoadResponse`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribeLoadResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    pub samples: Vec<LoadSample>,
    pub lags: Vec<LagSample>,
}

impl Default for DescribeLoadResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: Default::default(),
            error_code: Default::default(),
            samples: Default::default(),
            lags: Default::default(),
        }
    }
}

impl DescribeLoadResponse {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.throttle_time_ms = reader.i32()?;
        value.error_code = reader.i16()?;
        value.samples = reader.array(flexible, 64, |reader| LoadSample::read(reader, version))?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.lags = inner.array(flexible, 40, |reader| LagSample::read(reader, version))?,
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
        writer.array_length(self.samples.len(), flexible)?;
        for element in &self.samples {
            element.write(writer, version)?;
        }
        if flexible {
            let mut tags = Tags::default();
            if !(self.lags.is_empty()) {
                tags.add(0, |inner| {
                    inner.array_length(self.lags.len(), flexible)?;
                    for element in &self.lags {
                        element.write(inner, version)?;
                    }
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(self.lags.is_empty()) {
            return Err(EncodeError::missing("lags", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribeLoadResponse {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.throttle_time_ms = chance.i32();
        value.error_code = chance.i16();
        value.samples = chance.array(|chance| LoadSample::draw(chance, version));
        value.lags = chance.array(|chance| LagSample::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `LoadSample`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct LoadSample {
    pub time_ms: i64,
    pub records: f64,
    pub bytes_in: f64,
    pub bytes_out: f64,
    pub produces: i64,
    pub produce_us: i64,
    pub connections: i64,
    pub free_bytes: i64,
}

impl Default for LoadSample {
    fn default() -> Self {
        Self {
            time_ms: Default::default(),
            records: Default::default(),
            bytes_in: Default::default(),
            bytes_out: Default::default(),
            produces: Default::default(),
            produce_us: Default::default(),
            connections: Default::default(),
            free_bytes: Default::default(),
        }
    }
}

impl LoadSample {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.time_ms = reader.i64()?;
        value.records = reader.f64()?;
        value.bytes_in = reader.f64()?;
        value.bytes_out = reader.f64()?;
        value.produces = reader.i64()?;
        value.produce_us = reader.i64()?;
        value.connections = reader.i64()?;
        value.free_bytes = reader.i64()?;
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
        writer.i64(self.time_ms);
        writer.f64(self.records);
        writer.f64(self.bytes_in);
        writer.f64(self.bytes_out);
        writer.i64(self.produces);
        writer.i64(self.produce_us);
        writer.i64(self.connections);
        writer.i64(self.free_bytes);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl LoadSample {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.time_ms = chance.i64();
        value.records = chance.f64();
        value.bytes_in = chance.f64();
        value.bytes_out = chance.f64();
        value.produces = chance.i64();
        value.produce_us = chance.i64();
        value.connections = chance.i64();
        value.free_bytes = chance.i64();
        let _ = (&chance, version);
        value
    }
}

/// `LagSample`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct LagSample {
    pub time_ms: i64,
    pub topic_id: Uuid,
    pub records: i64,
    pub age_ms: i64,
}

impl Default for LagSample {
    fn default() -> Self {
        Self {
            time_ms: Default::default(),
            topic_id: Default::default(),
            records: Default::default(),
            age_ms: Default::default(),
        }
    }
}

impl LagSample {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.time_ms = reader.i64()?;
        value.topic_id = reader.uuid()?;
        value.records = reader.i64()?;
        value.age_ms = reader.i64()?;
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
        writer.i64(self.time_ms);
        writer.uuid(self.topic_id);
        writer.i64(self.records);
        writer.i64(self.age_ms);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl LagSample {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.time_ms = chance.i64();
        value.topic_id = chance.uuid();
        value.records = chance.i64();
        value.age_ms = chance.i64();
        let _ = (&chance, version);
        value
    }
}

impl Message for DescribeLoadResponse {
    const KEY: ApiKey = ApiKey::DescribeLoad;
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
