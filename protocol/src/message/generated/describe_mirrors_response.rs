// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `DescribeMirrorsResponse`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribeMirrorsResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    pub error_message: Option<String>,
    pub mirrors: Vec<DescribedMirror>,
}

impl Default for DescribeMirrorsResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: Default::default(),
            error_code: Default::default(),
            error_message: None,
            mirrors: Default::default(),
        }
    }
}

impl DescribeMirrorsResponse {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.throttle_time_ms = reader.i32()?;
        value.error_code = reader.i16()?;
        value.error_message = reader.nullable_string(flexible)?;
        value.mirrors = reader.array(flexible, 22, |reader| DescribedMirror::read(reader, version))?;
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
        writer.array_length(self.mirrors.len(), flexible)?;
        for element in &self.mirrors {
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
impl DescribeMirrorsResponse {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.throttle_time_ms = chance.i32();
        value.error_code = chance.i16();
        value.error_message = chance.option(true, |chance| chance.string());
        value.mirrors = chance.array(|chance| DescribedMirror::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `DescribedMirror`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedMirror {
    pub name: String,
    pub id: Uuid,
    pub source_cluster_id: String,
    pub is_paused: bool,
    pub settings: Vec<MirrorSetting>,
    pub topics: Vec<MirroredTopic>,
    pub findings: Vec<MirrorFinding>,
}

impl Default for DescribedMirror {
    fn default() -> Self {
        Self {
            name: Default::default(),
            id: Default::default(),
            source_cluster_id: Default::default(),
            is_paused: Default::default(),
            settings: Default::default(),
            topics: Default::default(),
            findings: Default::default(),
        }
    }
}

impl DescribedMirror {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.name = reader.string(flexible)?;
        value.id = reader.uuid()?;
        value.source_cluster_id = reader.string(flexible)?;
        value.is_paused = reader.bool()?;
        value.settings = reader.array(flexible, 4, |reader| MirrorSetting::read(reader, version))?;
        value.topics = reader.array(flexible, 8, |reader| MirroredTopic::read(reader, version))?;
        value.findings = reader.array(flexible, 4, |reader| MirrorFinding::read(reader, version))?;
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
        writer.uuid(self.id);
        writer.string(&self.source_cluster_id, flexible)?;
        writer.bool(self.is_paused);
        writer.array_length(self.settings.len(), flexible)?;
        for element in &self.settings {
            element.write(writer, version)?;
        }
        writer.array_length(self.topics.len(), flexible)?;
        for element in &self.topics {
            element.write(writer, version)?;
        }
        writer.array_length(self.findings.len(), flexible)?;
        for element in &self.findings {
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
impl DescribedMirror {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.name = chance.string();
        value.id = chance.uuid();
        value.source_cluster_id = chance.string();
        value.is_paused = chance.bool();
        value.settings = chance.array(|chance| MirrorSetting::draw(chance, version));
        value.topics = chance.array(|chance| MirroredTopic::draw(chance, version));
        value.findings = chance.array(|chance| MirrorFinding::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `MirrorSetting`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct MirrorSetting {
    pub name: String,
    pub value: Option<String>,
    pub is_default: bool,
    pub is_secret: bool,
}

impl Default for MirrorSetting {
    fn default() -> Self {
        Self {
            name: Default::default(),
            value: Some(Default::default()),
            is_default: Default::default(),
            is_secret: Default::default(),
        }
    }
}

impl MirrorSetting {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.name = reader.string(flexible)?;
        value.value = reader.nullable_string(flexible)?;
        value.is_default = reader.bool()?;
        value.is_secret = reader.bool()?;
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
        match &self.value {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        writer.bool(self.is_default);
        writer.bool(self.is_secret);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl MirrorSetting {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.name = chance.string();
        value.value = chance.option(true, |chance| chance.string());
        value.is_default = chance.bool();
        value.is_secret = chance.bool();
        let _ = (&chance, version);
        value
    }
}

/// `MirroredTopic`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct MirroredTopic {
    pub name: String,
    pub state: String,
    pub partition_count: i32,
    pub copied_ends: Vec<i64>,
    pub partitions: Vec<MirroredPartition>,
}

impl Default for MirroredTopic {
    fn default() -> Self {
        Self {
            name: Default::default(),
            state: Default::default(),
            partition_count: Default::default(),
            copied_ends: Default::default(),
            partitions: Default::default(),
        }
    }
}

impl MirroredTopic {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.name = reader.string(flexible)?;
        value.state = reader.string(flexible)?;
        value.partition_count = reader.i32()?;
        value.copied_ends = reader.array(flexible, 8, |reader| reader.i64())?;
        value.partitions = reader.array(flexible, 54, |reader| MirroredPartition::read(reader, version))?;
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
        writer.string(&self.state, flexible)?;
        writer.i32(self.partition_count);
        writer.array_length(self.copied_ends.len(), flexible)?;
        for element in &self.copied_ends {
            writer.i64(*element);
        }
        writer.array_length(self.partitions.len(), flexible)?;
        for element in &self.partitions {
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
impl MirroredTopic {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.name = chance.string();
        value.state = chance.string();
        value.partition_count = chance.i32();
        value.copied_ends = chance.array(|chance| chance.i64());
        value.partitions = chance.array(|chance| MirroredPartition::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `MirroredPartition`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct MirroredPartition {
    pub partition: i32,
    pub state: String,
    pub copied_end: i64,
    pub source_end: i64,
    pub source_stable_end: i64,
    pub lag_ms: i64,
    pub copied_bytes: i64,
    pub missed_offsets: i64,
    pub error: Option<String>,
}

impl Default for MirroredPartition {
    fn default() -> Self {
        Self {
            partition: Default::default(),
            state: Default::default(),
            copied_end: -1,
            source_end: -1,
            source_stable_end: -1,
            lag_ms: -1,
            copied_bytes: Default::default(),
            missed_offsets: Default::default(),
            error: None,
        }
    }
}

impl MirroredPartition {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.partition = reader.i32()?;
        value.state = reader.string(flexible)?;
        value.copied_end = reader.i64()?;
        value.source_end = reader.i64()?;
        value.source_stable_end = reader.i64()?;
        value.lag_ms = reader.i64()?;
        value.copied_bytes = reader.i64()?;
        value.missed_offsets = reader.i64()?;
        value.error = reader.nullable_string(flexible)?;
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
        writer.i32(self.partition);
        writer.string(&self.state, flexible)?;
        writer.i64(self.copied_end);
        writer.i64(self.source_end);
        writer.i64(self.source_stable_end);
        writer.i64(self.lag_ms);
        writer.i64(self.copied_bytes);
        writer.i64(self.missed_offsets);
        match &self.error {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl MirroredPartition {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.partition = chance.i32();
        value.state = chance.string();
        value.copied_end = chance.i64();
        value.source_end = chance.i64();
        value.source_stable_end = chance.i64();
        value.lag_ms = chance.i64();
        value.copied_bytes = chance.i64();
        value.missed_offsets = chance.i64();
        value.error = chance.option(true, |chance| chance.string());
        let _ = (&chance, version);
        value
    }
}

/// `MirrorFinding`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct MirrorFinding {
    pub severity: i8,
    pub kind: String,
    pub name: String,
    pub message: String,
}

impl Default for MirrorFinding {
    fn default() -> Self {
        Self {
            severity: Default::default(),
            kind: Default::default(),
            name: Default::default(),
            message: Default::default(),
        }
    }
}

impl MirrorFinding {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.severity = reader.i8()?;
        value.kind = reader.string(flexible)?;
        value.name = reader.string(flexible)?;
        value.message = reader.string(flexible)?;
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
        writer.i8(self.severity);
        writer.string(&self.kind, flexible)?;
        writer.string(&self.name, flexible)?;
        writer.string(&self.message, flexible)?;
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl MirrorFinding {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.severity = chance.i8();
        value.kind = chance.string();
        value.name = chance.string();
        value.message = chance.string();
        let _ = (&chance, version);
        value
    }
}

impl Message for DescribeMirrorsResponse {
    const KEY: ApiKey = ApiKey::DescribeMirrors;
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
