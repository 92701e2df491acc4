// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `ReportedName`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ReportedName {
    pub user: String,
    pub client_id: String,
    pub address: String,
}

impl Default for ReportedName {
    fn default() -> Self {
        Self { user: Default::default(), client_id: Default::default(), address: Default::default() }
    }
}

impl ReportedName {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.user = reader.string(flexible)?;
        value.client_id = reader.string(flexible)?;
        value.address = reader.string(flexible)?;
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
        writer.string(&self.user, flexible)?;
        writer.string(&self.client_id, flexible)?;
        writer.string(&self.address, flexible)?;
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl ReportedName {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.user = chance.string();
        value.client_id = chance.string();
        value.address = chance.string();
        let _ = (&chance, version);
        value
    }
}

/// `ReportedUsage`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ReportedUsage {
    pub weight: i64,
    pub bytes_in_per_second: f64,
    pub bytes_out_per_second: f64,
    pub requests_per_second: f64,
    pub bytes_in: i64,
    pub bytes_out: i64,
    pub requests: i64,
    pub errors: i64,
    pub throttled_ms: i64,
}

impl Default for ReportedUsage {
    fn default() -> Self {
        Self {
            weight: Default::default(),
            bytes_in_per_second: Default::default(),
            bytes_out_per_second: Default::default(),
            requests_per_second: Default::default(),
            bytes_in: Default::default(),
            bytes_out: Default::default(),
            requests: Default::default(),
            errors: Default::default(),
            throttled_ms: Default::default(),
        }
    }
}

impl ReportedUsage {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.weight = reader.i64()?;
        value.bytes_in_per_second = reader.f64()?;
        value.bytes_out_per_second = reader.f64()?;
        value.requests_per_second = reader.f64()?;
        value.bytes_in = reader.i64()?;
        value.bytes_out = reader.i64()?;
        value.requests = reader.i64()?;
        value.errors = reader.i64()?;
        value.throttled_ms = reader.i64()?;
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
        writer.i64(self.weight);
        writer.f64(self.bytes_in_per_second);
        writer.f64(self.bytes_out_per_second);
        writer.f64(self.requests_per_second);
        writer.i64(self.bytes_in);
        writer.i64(self.bytes_out);
        writer.i64(self.requests);
        writer.i64(self.errors);
        writer.i64(self.throttled_ms);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl ReportedUsage {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.weight = chance.i64();
        value.bytes_in_per_second = chance.f64();
        value.bytes_out_per_second = chance.f64();
        value.requests_per_second = chance.f64();
        value.bytes_in = chance.i64();
        value.bytes_out = chance.i64();
        value.requests = chance.i64();
        value.errors = chance.i64();
        value.throttled_ms = chance.i64();
        let _ = (&chance, version);
        value
    }
}

/// `DescribeActivityResponse`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribeActivityResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    pub clients: Vec<ReportedClient>,
    pub others: ReportedUsage,
    pub topics: Vec<ReportedTopic>,
    pub partitions: Vec<ReportedPartition>,
    pub problems: Vec<ReportedProblem>,
    pub rotations: Vec<ReportedRotation>,
}

impl Default for DescribeActivityResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: Default::default(),
            error_code: Default::default(),
            clients: Default::default(),
            others: Default::default(),
            topics: Default::default(),
            partitions: Default::default(),
            problems: Default::default(),
            rotations: Default::default(),
        }
    }
}

impl DescribeActivityResponse {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.throttle_time_ms = reader.i32()?;
        value.error_code = reader.i16()?;
        value.clients = reader.array(flexible, 77, |reader| ReportedClient::read(reader, version))?;
        value.others = ReportedUsage::read(reader, version)?;
        value.topics = reader.array(flexible, 73, |reader| ReportedTopic::read(reader, version))?;
        value.partitions = reader.array(flexible, 77, |reader| ReportedPartition::read(reader, version))?;
        value.problems = reader.array(flexible, 33, |reader| ReportedProblem::read(reader, version))?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => {
                        value.rotations = inner.array(flexible, 19, |reader| ReportedRotation::read(reader, version))?
                    }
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
        writer.array_length(self.clients.len(), flexible)?;
        for element in &self.clients {
            element.write(writer, version)?;
        }
        self.others.write(writer, version)?;
        writer.array_length(self.topics.len(), flexible)?;
        for element in &self.topics {
            element.write(writer, version)?;
        }
        writer.array_length(self.partitions.len(), flexible)?;
        for element in &self.partitions {
            element.write(writer, version)?;
        }
        writer.array_length(self.problems.len(), flexible)?;
        for element in &self.problems {
            element.write(writer, version)?;
        }
        if flexible {
            let mut tags = Tags::default();
            if !(self.rotations.is_empty()) {
                tags.add(0, |inner| {
                    inner.array_length(self.rotations.len(), flexible)?;
                    for element in &self.rotations {
                        element.write(inner, version)?;
                    }
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(self.rotations.is_empty()) {
            return Err(EncodeError::missing("rotations", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribeActivityResponse {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.throttle_time_ms = chance.i32();
        value.error_code = chance.i16();
        value.clients = chance.array(|chance| ReportedClient::draw(chance, version));
        value.others = ReportedUsage::draw(chance, version);
        value.topics = chance.array(|chance| ReportedTopic::draw(chance, version));
        value.partitions = chance.array(|chance| ReportedPartition::draw(chance, version));
        value.problems = chance.array(|chance| ReportedProblem::draw(chance, version));
        value.rotations = chance.array(|chance| ReportedRotation::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `ReportedClient`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ReportedClient {
    pub client: ReportedName,
    pub software: String,
    pub topic: String,
    pub usage: ReportedUsage,
}

impl Default for ReportedClient {
    fn default() -> Self {
        Self {
            client: Default::default(),
            software: Default::default(),
            topic: Default::default(),
            usage: Default::default(),
        }
    }
}

impl ReportedClient {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.client = ReportedName::read(reader, version)?;
        value.software = reader.string(flexible)?;
        value.topic = reader.string(flexible)?;
        value.usage = ReportedUsage::read(reader, version)?;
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
        self.client.write(writer, version)?;
        writer.string(&self.software, flexible)?;
        writer.string(&self.topic, flexible)?;
        self.usage.write(writer, version)?;
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl ReportedClient {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.client = ReportedName::draw(chance, version);
        value.software = chance.string();
        value.topic = chance.string();
        value.usage = ReportedUsage::draw(chance, version);
        let _ = (&chance, version);
        value
    }
}

/// `ReportedTopic`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ReportedTopic {
    pub topic: String,
    pub usage: ReportedUsage,
}

impl Default for ReportedTopic {
    fn default() -> Self {
        Self { topic: Default::default(), usage: Default::default() }
    }
}

impl ReportedTopic {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.topic = reader.string(flexible)?;
        value.usage = ReportedUsage::read(reader, version)?;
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
        self.usage.write(writer, version)?;
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl ReportedTopic {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.topic = chance.string();
        value.usage = ReportedUsage::draw(chance, version);
        let _ = (&chance, version);
        value
    }
}

/// `ReportedPartition`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ReportedPartition {
    pub topic: String,
    pub partition: i32,
    pub usage: ReportedUsage,
}

impl Default for ReportedPartition {
    fn default() -> Self {
        Self { topic: Default::default(), partition: Default::default(), usage: Default::default() }
    }
}

impl ReportedPartition {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.topic = reader.string(flexible)?;
        value.partition = reader.i32()?;
        value.usage = ReportedUsage::read(reader, version)?;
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
        self.usage.write(writer, version)?;
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl ReportedPartition {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.topic = chance.string();
        value.partition = chance.i32();
        value.usage = ReportedUsage::draw(chance, version);
        let _ = (&chance, version);
        value
    }
}

/// `ReportedProblem`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ReportedProblem {
    pub client: ReportedName,
    pub api: String,
    pub code: i16,
    pub topic: String,
    pub quota: String,
    pub is_lasting: bool,
    pub count: i64,
    pub throttled_ms: i64,
    pub idle_ms: i64,
}

impl Default for ReportedProblem {
    fn default() -> Self {
        Self {
            client: Default::default(),
            api: Default::default(),
            code: Default::default(),
            topic: Default::default(),
            quota: Default::default(),
            is_lasting: Default::default(),
            count: Default::default(),
            throttled_ms: Default::default(),
            idle_ms: Default::default(),
        }
    }
}

impl ReportedProblem {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.client = ReportedName::read(reader, version)?;
        value.api = reader.string(flexible)?;
        value.code = reader.i16()?;
        value.topic = reader.string(flexible)?;
        value.quota = reader.string(flexible)?;
        value.is_lasting = reader.bool()?;
        value.count = reader.i64()?;
        value.throttled_ms = reader.i64()?;
        value.idle_ms = reader.i64()?;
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
        self.client.write(writer, version)?;
        writer.string(&self.api, flexible)?;
        writer.i16(self.code);
        writer.string(&self.topic, flexible)?;
        writer.string(&self.quota, flexible)?;
        writer.bool(self.is_lasting);
        writer.i64(self.count);
        writer.i64(self.throttled_ms);
        writer.i64(self.idle_ms);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl ReportedProblem {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.client = ReportedName::draw(chance, version);
        value.api = chance.string();
        value.code = chance.i16();
        value.topic = chance.string();
        value.quota = chance.string();
        value.is_lasting = chance.bool();
        value.count = chance.i64();
        value.throttled_ms = chance.i64();
        value.idle_ms = chance.i64();
        let _ = (&chance, version);
        value
    }
}

/// `ReportedRotation`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ReportedRotation {
    pub user: String,
    pub started_ms: i64,
    pub ends_ms: i64,
    pub has_restarted: bool,
    pub clients: Vec<ReportedPasswordUse>,
}

impl Default for ReportedRotation {
    fn default() -> Self {
        Self {
            user: Default::default(),
            started_ms: Default::default(),
            ends_ms: Default::default(),
            has_restarted: Default::default(),
            clients: Default::default(),
        }
    }
}

impl ReportedRotation {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.user = reader.string(flexible)?;
        value.started_ms = reader.i64()?;
        value.ends_ms = reader.i64()?;
        value.has_restarted = reader.bool()?;
        value.clients = reader.array(flexible, 15, |reader| ReportedPasswordUse::read(reader, version))?;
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
        writer.string(&self.user, flexible)?;
        writer.i64(self.started_ms);
        writer.i64(self.ends_ms);
        writer.bool(self.has_restarted);
        writer.array_length(self.clients.len(), flexible)?;
        for element in &self.clients {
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
impl ReportedRotation {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.user = chance.string();
        value.started_ms = chance.i64();
        value.ends_ms = chance.i64();
        value.has_restarted = chance.bool();
        value.clients = chance.array(|chance| ReportedPasswordUse::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `ReportedPasswordUse`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct ReportedPasswordUse {
    pub is_new: bool,
    pub client_id: String,
    pub address: String,
    pub connections: i32,
    pub last_login_ms: i64,
}

impl Default for ReportedPasswordUse {
    fn default() -> Self {
        Self {
            is_new: Default::default(),
            client_id: Default::default(),
            address: Default::default(),
            connections: Default::default(),
            last_login_ms: -1,
        }
    }
}

impl ReportedPasswordUse {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.is_new = reader.bool()?;
        value.client_id = reader.string(flexible)?;
        value.address = reader.string(flexible)?;
        value.connections = reader.i32()?;
        value.last_login_ms = reader.i64()?;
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
        writer.bool(self.is_new);
        writer.string(&self.client_id, flexible)?;
        writer.string(&self.address, flexible)?;
        writer.i32(self.connections);
        writer.i64(self.last_login_ms);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl ReportedPasswordUse {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.is_new = chance.bool();
        value.client_id = chance.string();
        value.address = chance.string();
        value.connections = chance.i32();
        value.last_login_ms = chance.i64();
        let _ = (&chance, version);
        value
    }
}

impl Message for DescribeActivityResponse {
    const KEY: ApiKey = ApiKey::DescribeActivity;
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
