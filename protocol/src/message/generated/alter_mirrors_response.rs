// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `AlterMirrorsResponse`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct AlterMirrorsResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    pub error_message: Option<String>,
    pub source_cluster_id: String,
    pub changed: Vec<String>,
    pub findings: Vec<AlterFinding>,
    pub topics: Vec<PlannedTopic>,
    pub groups: i32,
    pub acls: i32,
    pub quotas: i32,
    pub schemas: i32,
    pub free_bytes: i64,
    pub ends: Vec<PartitionEnd>,
}

impl Default for AlterMirrorsResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: Default::default(),
            error_code: Default::default(),
            error_message: None,
            source_cluster_id: Default::default(),
            changed: Default::default(),
            findings: Default::default(),
            topics: Default::default(),
            groups: -1,
            acls: -1,
            quotas: -1,
            schemas: -1,
            free_bytes: -1,
            ends: Default::default(),
        }
    }
}

impl AlterMirrorsResponse {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.throttle_time_ms = reader.i32()?;
        value.error_code = reader.i16()?;
        value.error_message = reader.nullable_string(flexible)?;
        value.source_cluster_id = reader.string(flexible)?;
        value.changed = reader.array(flexible, 1, |reader| reader.string(flexible))?;
        value.findings = reader.array(flexible, 4, |reader| AlterFinding::read(reader, version))?;
        value.topics = reader.array(flexible, 21, |reader| PlannedTopic::read(reader, version))?;
        value.groups = reader.i32()?;
        value.acls = reader.i32()?;
        value.quotas = reader.i32()?;
        value.schemas = reader.i32()?;
        value.free_bytes = reader.i64()?;
        value.ends = reader.array(flexible, 22, |reader| PartitionEnd::read(reader, version))?;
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
        writer.string(&self.source_cluster_id, flexible)?;
        writer.array_length(self.changed.len(), flexible)?;
        for element in &self.changed {
            writer.string(element, flexible)?;
        }
        writer.array_length(self.findings.len(), flexible)?;
        for element in &self.findings {
            element.write(writer, version)?;
        }
        writer.array_length(self.topics.len(), flexible)?;
        for element in &self.topics {
            element.write(writer, version)?;
        }
        writer.i32(self.groups);
        writer.i32(self.acls);
        writer.i32(self.quotas);
        writer.i32(self.schemas);
        writer.i64(self.free_bytes);
        writer.array_length(self.ends.len(), flexible)?;
        for element in &self.ends {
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
impl AlterMirrorsResponse {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.throttle_time_ms = chance.i32();
        value.error_code = chance.i16();
        value.error_message = chance.option(true, |chance| chance.string());
        value.source_cluster_id = chance.string();
        value.changed = chance.array(|chance| chance.string());
        value.findings = chance.array(|chance| AlterFinding::draw(chance, version));
        value.topics = chance.array(|chance| PlannedTopic::draw(chance, version));
        value.groups = chance.i32();
        value.acls = chance.i32();
        value.quotas = chance.i32();
        value.schemas = chance.i32();
        value.free_bytes = chance.i64();
        value.ends = chance.array(|chance| PartitionEnd::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `AlterFinding`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct AlterFinding {
    pub severity: i8,
    pub kind: String,
    pub name: String,
    pub message: String,
}

impl Default for AlterFinding {
    fn default() -> Self {
        Self {
            severity: Default::default(),
            kind: Default::default(),
            name: Default::default(),
            message: Default::default(),
        }
    }
}

impl AlterFinding {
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
impl AlterFinding {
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

/// `PlannedTopic`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct PlannedTopic {
    pub name: String,
    pub partitions: i32,
    pub records: i64,
    pub bytes: i64,
}

impl Default for PlannedTopic {
    fn default() -> Self {
        Self { name: Default::default(), partitions: Default::default(), records: -1, bytes: -1 }
    }
}

impl PlannedTopic {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.name = reader.string(flexible)?;
        value.partitions = reader.i32()?;
        value.records = reader.i64()?;
        value.bytes = reader.i64()?;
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
        writer.i32(self.partitions);
        writer.i64(self.records);
        writer.i64(self.bytes);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl PlannedTopic {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.name = chance.string();
        value.partitions = chance.i32();
        value.records = chance.i64();
        value.bytes = chance.i64();
        let _ = (&chance, version);
        value
    }
}

/// `PartitionEnd`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct PartitionEnd {
    pub topic: String,
    pub partition: i32,
    pub copied_end: i64,
    pub source_end: i64,
    pub obstacle: Option<String>,
}

impl Default for PartitionEnd {
    fn default() -> Self {
        Self {
            topic: Default::default(),
            partition: Default::default(),
            copied_end: -1,
            source_end: -1,
            obstacle: None,
        }
    }
}

impl PartitionEnd {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.topic = reader.string(flexible)?;
        value.partition = reader.i32()?;
        value.copied_end = reader.i64()?;
        value.source_end = reader.i64()?;
        value.obstacle = reader.nullable_string(flexible)?;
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
        writer.i64(self.copied_end);
        writer.i64(self.source_end);
        match &self.obstacle {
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
impl PartitionEnd {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.topic = chance.string();
        value.partition = chance.i32();
        value.copied_end = chance.i64();
        value.source_end = chance.i64();
        value.obstacle = chance.option(true, |chance| chance.string());
        let _ = (&chance, version);
        value
    }
}

impl Message for AlterMirrorsResponse {
    const KEY: ApiKey = ApiKey::AlterMirrors;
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
