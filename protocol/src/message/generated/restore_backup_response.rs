// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `RestoreBackupResponse`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct RestoreBackupResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    pub error_message: Option<String>,
    pub bucket: String,
    pub backups: Vec<BackedUpCluster>,
    pub topics: Vec<BackedUpTopic>,
    pub warnings: Vec<RestoreWarning>,
    pub ends: Vec<BackedUpEnd>,
}

impl Default for RestoreBackupResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: Default::default(),
            error_code: Default::default(),
            error_message: None,
            bucket: Default::default(),
            backups: Default::default(),
            topics: Default::default(),
            warnings: Default::default(),
            ends: Default::default(),
        }
    }
}

impl RestoreBackupResponse {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.throttle_time_ms = reader.i32()?;
        value.error_code = reader.i16()?;
        value.error_message = reader.nullable_string(flexible)?;
        value.bucket = reader.string(flexible)?;
        value.backups = reader.array(flexible, 49, |reader| BackedUpCluster::read(reader, version))?;
        value.topics = reader.array(flexible, 54, |reader| BackedUpTopic::read(reader, version))?;
        value.warnings = reader.array(flexible, 3, |reader| RestoreWarning::read(reader, version))?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.ends = inner.array(flexible, 13, |reader| BackedUpEnd::read(reader, version))?,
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
        writer.string(&self.bucket, flexible)?;
        writer.array_length(self.backups.len(), flexible)?;
        for element in &self.backups {
            element.write(writer, version)?;
        }
        writer.array_length(self.topics.len(), flexible)?;
        for element in &self.topics {
            element.write(writer, version)?;
        }
        writer.array_length(self.warnings.len(), flexible)?;
        for element in &self.warnings {
            element.write(writer, version)?;
        }
        if flexible {
            let mut tags = Tags::default();
            if !(self.ends.is_empty()) {
                tags.add(0, |inner| {
                    inner.array_length(self.ends.len(), flexible)?;
                    for element in &self.ends {
                        element.write(inner, version)?;
                    }
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(self.ends.is_empty()) {
            return Err(EncodeError::missing("ends", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl RestoreBackupResponse {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.throttle_time_ms = chance.i32();
        value.error_code = chance.i16();
        value.error_message = chance.option(true, |chance| chance.string());
        value.bucket = chance.string();
        value.backups = chance.array(|chance| BackedUpCluster::draw(chance, version));
        value.topics = chance.array(|chance| BackedUpTopic::draw(chance, version));
        value.warnings = chance.array(|chance| RestoreWarning::draw(chance, version));
        value.ends = chance.array(|chance| BackedUpEnd::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `BackedUpCluster`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct BackedUpCluster {
    pub cluster_id: Uuid,
    pub state: String,
    pub saved_at_ms: i64,
    pub taken_over_by: Uuid,
    pub topics: i32,
    pub groups: i32,
    pub earliest_ms: i64,
    pub histories: Vec<KeptHistory>,
    pub pinned_by: Vec<Uuid>,
}

impl Default for BackedUpCluster {
    fn default() -> Self {
        Self {
            cluster_id: Default::default(),
            state: Default::default(),
            saved_at_ms: -1,
            taken_over_by: Default::default(),
            topics: Default::default(),
            groups: Default::default(),
            earliest_ms: -1,
            histories: Default::default(),
            pinned_by: Default::default(),
        }
    }
}

impl BackedUpCluster {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.cluster_id = reader.uuid()?;
        value.state = reader.string(flexible)?;
        value.saved_at_ms = reader.i64()?;
        value.taken_over_by = reader.uuid()?;
        value.topics = reader.i32()?;
        value.groups = reader.i32()?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.earliest_ms = inner.i64()?,
                    1 => value.histories = inner.array(flexible, 17, |reader| KeptHistory::read(reader, version))?,
                    2 => value.pinned_by = inner.array(flexible, 16, |reader| reader.uuid())?,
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
        writer.uuid(self.cluster_id);
        writer.string(&self.state, flexible)?;
        writer.i64(self.saved_at_ms);
        writer.uuid(self.taken_over_by);
        writer.i32(self.topics);
        writer.i32(self.groups);
        if flexible {
            let mut tags = Tags::default();
            if !(self.earliest_ms == -1) {
                tags.add(0, |inner| {
                    inner.i64(self.earliest_ms);
                    Ok(())
                })?;
            }
            if !(self.histories.is_empty()) {
                tags.add(1, |inner| {
                    inner.array_length(self.histories.len(), flexible)?;
                    for element in &self.histories {
                        element.write(inner, version)?;
                    }
                    Ok(())
                })?;
            }
            if !(self.pinned_by.is_empty()) {
                tags.add(2, |inner| {
                    inner.array_length(self.pinned_by.len(), flexible)?;
                    for element in &self.pinned_by {
                        inner.uuid(*element);
                    }
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(self.earliest_ms == -1) {
            return Err(EncodeError::missing("earliest_ms", version));
        }
        if !flexible && !(self.histories.is_empty()) {
            return Err(EncodeError::missing("histories", version));
        }
        if !flexible && !(self.pinned_by.is_empty()) {
            return Err(EncodeError::missing("pinned_by", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl BackedUpCluster {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.cluster_id = chance.uuid();
        value.state = chance.string();
        value.saved_at_ms = chance.i64();
        value.taken_over_by = chance.uuid();
        value.topics = chance.i32();
        value.groups = chance.i32();
        value.earliest_ms = chance.i64();
        value.histories = chance.array(|chance| KeptHistory::draw(chance, version));
        value.pinned_by = chance.array(|chance| chance.uuid());
        let _ = (&chance, version);
        value
    }
}

/// `KeptHistory`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct KeptHistory {
    pub number: i64,
    pub saved_at_ms: i64,
    pub topics: Vec<String>,
}

impl Default for KeptHistory {
    fn default() -> Self {
        Self { number: Default::default(), saved_at_ms: -1, topics: Default::default() }
    }
}

impl KeptHistory {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.number = reader.i64()?;
        value.saved_at_ms = reader.i64()?;
        value.topics = reader.array(flexible, 1, |reader| reader.string(flexible))?;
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
        writer.i64(self.number);
        writer.i64(self.saved_at_ms);
        writer.array_length(self.topics.len(), flexible)?;
        for element in &self.topics {
            writer.string(element, flexible)?;
        }
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl KeptHistory {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.number = chance.i64();
        value.saved_at_ms = chance.i64();
        value.topics = chance.array(|chance| chance.string());
        let _ = (&chance, version);
        value
    }
}

/// `BackedUpTopic`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct BackedUpTopic {
    pub cluster_id: Uuid,
    pub topic_id: Uuid,
    pub name: String,
    pub is_deleted: bool,
    pub partitions: i32,
    pub bytes: i64,
    pub saved_at_ms: i64,
    pub earliest_ms: i64,
}

impl Default for BackedUpTopic {
    fn default() -> Self {
        Self {
            cluster_id: Default::default(),
            topic_id: Default::default(),
            name: Default::default(),
            is_deleted: Default::default(),
            partitions: Default::default(),
            bytes: -1,
            saved_at_ms: -1,
            earliest_ms: -1,
        }
    }
}

impl BackedUpTopic {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.cluster_id = reader.uuid()?;
        value.topic_id = reader.uuid()?;
        value.name = reader.string(flexible)?;
        value.is_deleted = reader.bool()?;
        value.partitions = reader.i32()?;
        value.bytes = reader.i64()?;
        value.saved_at_ms = reader.i64()?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.earliest_ms = inner.i64()?,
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
        writer.uuid(self.cluster_id);
        writer.uuid(self.topic_id);
        writer.string(&self.name, flexible)?;
        writer.bool(self.is_deleted);
        writer.i32(self.partitions);
        writer.i64(self.bytes);
        writer.i64(self.saved_at_ms);
        if flexible {
            let mut tags = Tags::default();
            if !(self.earliest_ms == -1) {
                tags.add(0, |inner| {
                    inner.i64(self.earliest_ms);
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(self.earliest_ms == -1) {
            return Err(EncodeError::missing("earliest_ms", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl BackedUpTopic {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.cluster_id = chance.uuid();
        value.topic_id = chance.uuid();
        value.name = chance.string();
        value.is_deleted = chance.bool();
        value.partitions = chance.i32();
        value.bytes = chance.i64();
        value.saved_at_ms = chance.i64();
        value.earliest_ms = chance.i64();
        let _ = (&chance, version);
        value
    }
}

/// `RestoreWarning`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct RestoreWarning {
    pub kind: String,
    pub message: String,
    pub subjects: Vec<String>,
}

impl Default for RestoreWarning {
    fn default() -> Self {
        Self { kind: Default::default(), message: Default::default(), subjects: Default::default() }
    }
}

impl RestoreWarning {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.kind = reader.string(flexible)?;
        value.message = reader.string(flexible)?;
        value.subjects = reader.array(flexible, 1, |reader| reader.string(flexible))?;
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
        writer.string(&self.kind, flexible)?;
        writer.string(&self.message, flexible)?;
        writer.array_length(self.subjects.len(), flexible)?;
        for element in &self.subjects {
            writer.string(element, flexible)?;
        }
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl RestoreWarning {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.kind = chance.string();
        value.message = chance.string();
        value.subjects = chance.array(|chance| chance.string());
        let _ = (&chance, version);
        value
    }
}

/// `BackedUpEnd`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct BackedUpEnd {
    pub partition: i32,
    pub end_offset: i64,
    pub is_whole: bool,
}

impl Default for BackedUpEnd {
    fn default() -> Self {
        Self { partition: Default::default(), end_offset: Default::default(), is_whole: Default::default() }
    }
}

impl BackedUpEnd {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.partition = reader.i32()?;
        value.end_offset = reader.i64()?;
        value.is_whole = reader.bool()?;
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
        writer.i64(self.end_offset);
        writer.bool(self.is_whole);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl BackedUpEnd {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.partition = chance.i32();
        value.end_offset = chance.i64();
        value.is_whole = chance.bool();
        let _ = (&chance, version);
        value
    }
}

impl Message for RestoreBackupResponse {
    const KEY: ApiKey = ApiKey::RestoreBackup;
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
