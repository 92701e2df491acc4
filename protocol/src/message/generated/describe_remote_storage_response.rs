// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `DescribeRemoteStorageResponse`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribeRemoteStorageResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    pub error_message: Option<String>,
    pub bucket: Option<DescribedBucket>,
    pub topics: Vec<RemoteTopic>,
}

impl Default for DescribeRemoteStorageResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: Default::default(),
            error_code: Default::default(),
            error_message: None,
            bucket: None,
            topics: Default::default(),
        }
    }
}

impl DescribeRemoteStorageResponse {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.throttle_time_ms = reader.i32()?;
        value.error_code = reader.i16()?;
        value.error_message = reader.nullable_string(flexible)?;
        value.bucket = if reader.i8()? < 0 { None } else { Some(DescribedBucket::read(reader, version)?) };
        value.topics = reader.array(flexible, 14, |reader| RemoteTopic::read(reader, version))?;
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
        match &self.bucket {
            None => {
                writer.i8(-1);
            }
            Some(inside) => {
                writer.i8(1);
                inside.write(writer, version)?;
            }
        }
        writer.array_length(self.topics.len(), flexible)?;
        for element in &self.topics {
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
impl DescribeRemoteStorageResponse {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.throttle_time_ms = chance.i32();
        value.error_code = chance.i16();
        value.error_message = chance.option(true, |chance| chance.string());
        value.bucket = chance.option(true, |chance| DescribedBucket::draw(chance, version));
        value.topics = chance.array(|chance| RemoteTopic::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `DescribedBucket`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedBucket {
    pub url: Option<String>,
    pub is_needed: bool,
    pub has_feature_level: bool,
    pub uptime_ms: i64,
    pub problem: Option<String>,
    pub ownership: String,
    pub owner_cluster_id: Uuid,
    pub foreign_origins: Vec<Uuid>,
    pub is_restoring: bool,
    pub backup_interval_ms: i64,
    pub backup_age_ms: i64,
    pub led_ms: i64,
    pub backup_failure: Option<String>,
    pub read_failure: Option<String>,
    pub read_failure_age_ms: i64,
}

impl Default for DescribedBucket {
    fn default() -> Self {
        Self {
            url: None,
            is_needed: Default::default(),
            has_feature_level: Default::default(),
            uptime_ms: Default::default(),
            problem: None,
            ownership: Default::default(),
            owner_cluster_id: Default::default(),
            foreign_origins: Default::default(),
            is_restoring: Default::default(),
            backup_interval_ms: -1,
            backup_age_ms: -1,
            led_ms: -1,
            backup_failure: None,
            read_failure: None,
            read_failure_age_ms: -1,
        }
    }
}

impl DescribedBucket {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.url = reader.nullable_string(flexible)?;
        value.is_needed = reader.bool()?;
        value.has_feature_level = reader.bool()?;
        value.uptime_ms = reader.i64()?;
        value.problem = reader.nullable_string(flexible)?;
        value.ownership = reader.string(flexible)?;
        value.owner_cluster_id = reader.uuid()?;
        value.foreign_origins = reader.array(flexible, 16, |reader| reader.uuid())?;
        value.is_restoring = reader.bool()?;
        value.backup_interval_ms = reader.i64()?;
        value.backup_age_ms = reader.i64()?;
        value.led_ms = reader.i64()?;
        value.backup_failure = reader.nullable_string(flexible)?;
        value.read_failure = reader.nullable_string(flexible)?;
        value.read_failure_age_ms = reader.i64()?;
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
        match &self.url {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        writer.bool(self.is_needed);
        writer.bool(self.has_feature_level);
        writer.i64(self.uptime_ms);
        match &self.problem {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        writer.string(&self.ownership, flexible)?;
        writer.uuid(self.owner_cluster_id);
        writer.array_length(self.foreign_origins.len(), flexible)?;
        for element in &self.foreign_origins {
            writer.uuid(*element);
        }
        writer.bool(self.is_restoring);
        writer.i64(self.backup_interval_ms);
        writer.i64(self.backup_age_ms);
        writer.i64(self.led_ms);
        match &self.backup_failure {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        match &self.read_failure {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        writer.i64(self.read_failure_age_ms);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribedBucket {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.url = chance.option(true, |chance| chance.string());
        value.is_needed = chance.bool();
        value.has_feature_level = chance.bool();
        value.uptime_ms = chance.i64();
        value.problem = chance.option(true, |chance| chance.string());
        value.ownership = chance.string();
        value.owner_cluster_id = chance.uuid();
        value.foreign_origins = chance.array(|chance| chance.uuid());
        value.is_restoring = chance.bool();
        value.backup_interval_ms = chance.i64();
        value.backup_age_ms = chance.i64();
        value.led_ms = chance.i64();
        value.backup_failure = chance.option(true, |chance| chance.string());
        value.read_failure = chance.option(true, |chance| chance.string());
        value.read_failure_age_ms = chance.i64();
        let _ = (&chance, version);
        value
    }
}

/// `RemoteTopic`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct RemoteTopic {
    pub name: String,
    pub error_code: i16,
    pub is_tiered: bool,
    pub is_copy_disabled: bool,
    pub backup_interval_ms: i64,
    pub partitions: Vec<RemotePartition>,
}

impl Default for RemoteTopic {
    fn default() -> Self {
        Self {
            name: Default::default(),
            error_code: Default::default(),
            is_tiered: Default::default(),
            is_copy_disabled: Default::default(),
            backup_interval_ms: -1,
            partitions: Default::default(),
        }
    }
}

impl RemoteTopic {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.name = reader.string(flexible)?;
        value.error_code = reader.i16()?;
        value.is_tiered = reader.bool()?;
        value.is_copy_disabled = reader.bool()?;
        value.backup_interval_ms = reader.i64()?;
        value.partitions = reader.array(flexible, 74, |reader| RemotePartition::read(reader, version))?;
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
        writer.i16(self.error_code);
        writer.bool(self.is_tiered);
        writer.bool(self.is_copy_disabled);
        writer.i64(self.backup_interval_ms);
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
impl RemoteTopic {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.name = chance.string();
        value.error_code = chance.i16();
        value.is_tiered = chance.bool();
        value.is_copy_disabled = chance.bool();
        value.backup_interval_ms = chance.i64();
        value.partitions = chance.array(|chance| RemotePartition::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `RemotePartition`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct RemotePartition {
    pub partition: i32,
    pub local_bytes: i64,
    pub local_start_offset: i64,
    pub remote_bytes: i64,
    pub remote_end_offset: i64,
    pub objects: i32,
    pub waiting_bytes: i64,
    pub waiting_ms: i64,
    pub is_restoring: bool,
    pub backup_age_ms: i64,
    pub led_ms: i64,
    pub failure: Option<String>,
}

impl Default for RemotePartition {
    fn default() -> Self {
        Self {
            partition: Default::default(),
            local_bytes: Default::default(),
            local_start_offset: Default::default(),
            remote_bytes: Default::default(),
            remote_end_offset: -1,
            objects: Default::default(),
            waiting_bytes: Default::default(),
            waiting_ms: -1,
            is_restoring: Default::default(),
            backup_age_ms: -1,
            led_ms: -1,
            failure: None,
        }
    }
}

impl RemotePartition {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.partition = reader.i32()?;
        value.local_bytes = reader.i64()?;
        value.local_start_offset = reader.i64()?;
        value.remote_bytes = reader.i64()?;
        value.remote_end_offset = reader.i64()?;
        value.objects = reader.i32()?;
        value.waiting_bytes = reader.i64()?;
        value.waiting_ms = reader.i64()?;
        value.is_restoring = reader.bool()?;
        value.backup_age_ms = reader.i64()?;
        value.led_ms = reader.i64()?;
        value.failure = reader.nullable_string(flexible)?;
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
        writer.i64(self.local_bytes);
        writer.i64(self.local_start_offset);
        writer.i64(self.remote_bytes);
        writer.i64(self.remote_end_offset);
        writer.i32(self.objects);
        writer.i64(self.waiting_bytes);
        writer.i64(self.waiting_ms);
        writer.bool(self.is_restoring);
        writer.i64(self.backup_age_ms);
        writer.i64(self.led_ms);
        match &self.failure {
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
impl RemotePartition {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.partition = chance.i32();
        value.local_bytes = chance.i64();
        value.local_start_offset = chance.i64();
        value.remote_bytes = chance.i64();
        value.remote_end_offset = chance.i64();
        value.objects = chance.i32();
        value.waiting_bytes = chance.i64();
        value.waiting_ms = chance.i64();
        value.is_restoring = chance.bool();
        value.backup_age_ms = chance.i64();
        value.led_ms = chance.i64();
        value.failure = chance.option(true, |chance| chance.string());
        let _ = (&chance, version);
        value
    }
}

impl Message for DescribeRemoteStorageResponse {
    const KEY: ApiKey = ApiKey::DescribeRemoteStorage;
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
        for value in value.topics.iter() {
            let place = crate::message::ResponseError { topic: value.name.as_str(), ..place };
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
