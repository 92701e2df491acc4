// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `DescribeLagsResponse`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribeLagsResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    pub error_message: Option<String>,
    pub lags: Vec<DescribedLag>,
    pub delayed: Vec<DelayedRecords>,
    pub is_http_queue: bool,
    pub has_safe_defaults: bool,
    pub depths: Vec<QueueDepth>,
}

impl Default for DescribeLagsResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: Default::default(),
            error_code: Default::default(),
            error_message: Some(Default::default()),
            lags: Default::default(),
            delayed: Default::default(),
            is_http_queue: Default::default(),
            has_safe_defaults: Default::default(),
            depths: Default::default(),
        }
    }
}

impl DescribeLagsResponse {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.throttle_time_ms = reader.i32()?;
        value.error_code = reader.i16()?;
        value.error_message = reader.nullable_string(flexible)?;
        value.lags = reader.array(flexible, 10, |reader| DescribedLag::read(reader, version))?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.delayed = inner.array(flexible, 13, |reader| DelayedRecords::read(reader, version))?,
                    1 => value.is_http_queue = inner.bool()?,
                    2 => value.has_safe_defaults = inner.bool()?,
                    3 => value.depths = inner.array(flexible, 13, |reader| QueueDepth::read(reader, version))?,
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
        writer.array_length(self.lags.len(), flexible)?;
        for element in &self.lags {
            element.write(writer, version)?;
        }
        if flexible {
            let mut tags = Tags::default();
            if !(self.delayed.is_empty()) {
                tags.add(0, |inner| {
                    inner.array_length(self.delayed.len(), flexible)?;
                    for element in &self.delayed {
                        element.write(inner, version)?;
                    }
                    Ok(())
                })?;
            }
            if !(!self.is_http_queue) {
                tags.add(1, |inner| {
                    inner.bool(self.is_http_queue);
                    Ok(())
                })?;
            }
            if !(!self.has_safe_defaults) {
                tags.add(2, |inner| {
                    inner.bool(self.has_safe_defaults);
                    Ok(())
                })?;
            }
            if !(self.depths.is_empty()) {
                tags.add(3, |inner| {
                    inner.array_length(self.depths.len(), flexible)?;
                    for element in &self.depths {
                        element.write(inner, version)?;
                    }
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(self.delayed.is_empty()) {
            return Err(EncodeError::missing("delayed", version));
        }
        if !flexible && !(!self.is_http_queue) {
            return Err(EncodeError::missing("is_http_queue", version));
        }
        if !flexible && !(!self.has_safe_defaults) {
            return Err(EncodeError::missing("has_safe_defaults", version));
        }
        if !flexible && !(self.depths.is_empty()) {
            return Err(EncodeError::missing("depths", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribeLagsResponse {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.throttle_time_ms = chance.i32();
        value.error_code = chance.i16();
        value.error_message = chance.option(true, |chance| chance.string());
        value.lags = chance.array(|chance| DescribedLag::draw(chance, version));
        value.delayed = chance.array(|chance| DelayedRecords::draw(chance, version));
        value.is_http_queue = chance.bool();
        value.has_safe_defaults = chance.bool();
        value.depths = chance.array(|chance| QueueDepth::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `DescribedLag`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedLag {
    pub error_code: i16,
    pub records: i64,
}

impl Default for DescribedLag {
    fn default() -> Self {
        Self { error_code: Default::default(), records: -1 }
    }
}

impl DescribedLag {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.error_code = reader.i16()?;
        value.records = reader.i64()?;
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
        writer.i16(self.error_code);
        writer.i64(self.records);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribedLag {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.error_code = chance.i16();
        value.records = chance.i64();
        let _ = (&chance, version);
        value
    }
}

/// `DelayedRecords`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DelayedRecords {
    pub topic: String,
    pub partition: i32,
    pub records: i64,
    pub first_offset: i64,
}

impl Default for DelayedRecords {
    fn default() -> Self {
        Self {
            topic: Default::default(),
            partition: Default::default(),
            records: Default::default(),
            first_offset: Default::default(),
        }
    }
}

impl DelayedRecords {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.topic = reader.string(flexible)?;
        value.partition = reader.i32()?;
        value.records = reader.i64()?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.first_offset = inner.i64()?,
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
        writer.string(&self.topic, flexible)?;
        writer.i32(self.partition);
        writer.i64(self.records);
        if flexible {
            let mut tags = Tags::default();
            if !(self.first_offset == Default::default()) {
                tags.add(0, |inner| {
                    inner.i64(self.first_offset);
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(self.first_offset == Default::default()) {
            return Err(EncodeError::missing("first_offset", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DelayedRecords {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.topic = chance.string();
        value.partition = chance.i32();
        value.records = chance.i64();
        value.first_offset = chance.i64();
        let _ = (&chance, version);
        value
    }
}

/// `QueueDepth`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct QueueDepth {
    pub topic: String,
    pub partition: i32,
    pub records: i64,
}

impl Default for QueueDepth {
    fn default() -> Self {
        Self { topic: Default::default(), partition: Default::default(), records: Default::default() }
    }
}

impl QueueDepth {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.topic = reader.string(flexible)?;
        value.partition = reader.i32()?;
        value.records = reader.i64()?;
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
        writer.string(&self.topic, flexible)?;
        writer.i32(self.partition);
        writer.i64(self.records);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl QueueDepth {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.topic = chance.string();
        value.partition = chance.i32();
        value.records = chance.i64();
        let _ = (&chance, version);
        value
    }
}

impl Message for DescribeLagsResponse {
    const KEY: ApiKey = ApiKey::DescribeLags;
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
        for value in value.lags.iter() {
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
