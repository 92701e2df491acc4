// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `DescribeNodesResponse`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribeNodesResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    pub error_message: Option<String>,
    pub controller_id: i32,
    pub warnings: Vec<String>,
    pub http_port: i32,
    pub has_https: bool,
    pub stuck_flush_ms: i64,
    pub is_unoptimized: bool,
    pub nodes: Vec<DescribedNode>,
    pub moves: Vec<DescribedMove>,
    pub unusable_replicas: Vec<DescribedReplica>,
    pub faults: Vec<DescribedFault>,
    pub disks: Vec<DescribedDisk>,
}

impl Default for DescribeNodesResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: Default::default(),
            error_code: Default::default(),
            error_message: Some(Default::default()),
            controller_id: -1,
            warnings: Default::default(),
            http_port: Default::default(),
            has_https: Default::default(),
            stuck_flush_ms: Default::default(),
            is_unoptimized: Default::default(),
            nodes: Default::default(),
            moves: Default::default(),
            unusable_replicas: Default::default(),
            faults: Default::default(),
            disks: Default::default(),
        }
    }
}

impl DescribeNodesResponse {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.throttle_time_ms = reader.i32()?;
        value.error_code = reader.i16()?;
        value.error_message = reader.nullable_string(flexible)?;
        value.controller_id = reader.i32()?;
        value.nodes = reader.array(flexible, 46, |reader| DescribedNode::read(reader, version))?;
        value.moves = reader.array(flexible, 25, |reader| DescribedMove::read(reader, version))?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    1 => value.warnings = inner.array(flexible, 1, |reader| reader.string(flexible))?,
                    2 => value.http_port = inner.i32()?,
                    3 => value.has_https = inner.bool()?,
                    4 => value.stuck_flush_ms = inner.i64()?,
                    7 => value.is_unoptimized = inner.bool()?,
                    5 => {
                        value.unusable_replicas =
                            inner.array(flexible, 10, |reader| DescribedReplica::read(reader, version))?
                    }
                    6 => value.faults = inner.array(flexible, 9, |reader| DescribedFault::read(reader, version))?,
                    8 => value.disks = inner.array(flexible, 35, |reader| DescribedDisk::read(reader, version))?,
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
        writer.i32(self.controller_id);
        writer.array_length(self.nodes.len(), flexible)?;
        for element in &self.nodes {
            element.write(writer, version)?;
        }
        writer.array_length(self.moves.len(), flexible)?;
        for element in &self.moves {
            element.write(writer, version)?;
        }
        if flexible {
            let mut tags = Tags::default();
            if !(self.warnings.is_empty()) {
                tags.add(1, |inner| {
                    inner.array_length(self.warnings.len(), flexible)?;
                    for element in &self.warnings {
                        inner.string(element, flexible)?;
                    }
                    Ok(())
                })?;
            }
            if !(self.http_port == Default::default()) {
                tags.add(2, |inner| {
                    inner.i32(self.http_port);
                    Ok(())
                })?;
            }
            if !(!self.has_https) {
                tags.add(3, |inner| {
                    inner.bool(self.has_https);
                    Ok(())
                })?;
            }
            if !(self.stuck_flush_ms == Default::default()) {
                tags.add(4, |inner| {
                    inner.i64(self.stuck_flush_ms);
                    Ok(())
                })?;
            }
            if !(self.unusable_replicas.is_empty()) {
                tags.add(5, |inner| {
                    inner.array_length(self.unusable_replicas.len(), flexible)?;
                    for element in &self.unusable_replicas {
                        element.write(inner, version)?;
                    }
                    Ok(())
                })?;
            }
            if !(self.faults.is_empty()) {
                tags.add(6, |inner| {
                    inner.array_length(self.faults.len(), flexible)?;
                    for element in &self.faults {
                        element.write(inner, version)?;
                    }
                    Ok(())
                })?;
            }
            if !(!self.is_unoptimized) {
                tags.add(7, |inner| {
                    inner.bool(self.is_unoptimized);
                    Ok(())
                })?;
            }
            if !(self.disks.is_empty()) {
                tags.add(8, |inner| {
                    inner.array_length(self.disks.len(), flexible)?;
                    for element in &self.disks {
                        element.write(inner, version)?;
                    }
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(self.warnings.is_empty()) {
            return Err(EncodeError::missing("warnings", version));
        }
        if !flexible && !(self.http_port == Default::default()) {
            return Err(EncodeError::missing("http_port", version));
        }
        if !flexible && !(!self.has_https) {
            return Err(EncodeError::missing("has_https", version));
        }
        if !flexible && !(self.stuck_flush_ms == Default::default()) {
            return Err(EncodeError::missing("stuck_flush_ms", version));
        }
        if !flexible && !(self.unusable_replicas.is_empty()) {
            return Err(EncodeError::missing("unusable_replicas", version));
        }
        if !flexible && !(self.faults.is_empty()) {
            return Err(EncodeError::missing("faults", version));
        }
        if !flexible && !(!self.is_unoptimized) {
            return Err(EncodeError::missing("is_unoptimized", version));
        }
        if !flexible && !(self.disks.is_empty()) {
            return Err(EncodeError::missing("disks", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribeNodesResponse {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.throttle_time_ms = chance.i32();
        value.error_code = chance.i16();
        value.error_message = chance.option(true, |chance| chance.string());
        value.controller_id = chance.i32();
        value.warnings = chance.array(|chance| chance.string());
        value.http_port = chance.i32();
        value.has_https = chance.bool();
        value.stuck_flush_ms = chance.i64();
        value.is_unoptimized = chance.bool();
        value.nodes = chance.array(|chance| DescribedNode::draw(chance, version));
        value.moves = chance.array(|chance| DescribedMove::draw(chance, version));
        value.unusable_replicas = chance.array(|chance| DescribedReplica::draw(chance, version));
        value.faults = chance.array(|chance| DescribedFault::draw(chance, version));
        value.disks = chance.array(|chance| DescribedDisk::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `DescribedNode`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedNode {
    pub node_id: i32,
    pub peer_address: String,
    pub rack: Option<String>,
    pub release: String,
    pub state: String,
    pub mode: String,
    pub is_voter: bool,
    pub replicas: i32,
    pub leaders: i32,
    pub sole_leaders: i32,
    pub log_bytes: i64,
    pub disk_bytes: i64,
    pub free_bytes: i64,
    pub refusal: String,
    pub has_stuck_disk: bool,
}

impl Default for DescribedNode {
    fn default() -> Self {
        Self {
            node_id: Default::default(),
            peer_address: Default::default(),
            rack: Some(Default::default()),
            release: Default::default(),
            state: Default::default(),
            mode: Default::default(),
            is_voter: Default::default(),
            replicas: Default::default(),
            leaders: Default::default(),
            sole_leaders: Default::default(),
            log_bytes: -1,
            disk_bytes: -1,
            free_bytes: -1,
            refusal: Default::default(),
            has_stuck_disk: Default::default(),
        }
    }
}

impl DescribedNode {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.node_id = reader.i32()?;
        value.peer_address = reader.string(flexible)?;
        value.rack = reader.nullable_string(flexible)?;
        value.release = reader.string(flexible)?;
        value.state = reader.string(flexible)?;
        value.mode = reader.string(flexible)?;
        value.is_voter = reader.bool()?;
        value.replicas = reader.i32()?;
        value.leaders = reader.i32()?;
        value.sole_leaders = reader.i32()?;
        value.log_bytes = reader.i64()?;
        value.disk_bytes = reader.i64()?;
        value.free_bytes = reader.i64()?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    5 => value.refusal = inner.string(flexible)?,
                    6 => value.has_stuck_disk = inner.bool()?,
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
        writer.i32(self.node_id);
        writer.string(&self.peer_address, flexible)?;
        match &self.rack {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        writer.string(&self.release, flexible)?;
        writer.string(&self.state, flexible)?;
        writer.string(&self.mode, flexible)?;
        writer.bool(self.is_voter);
        writer.i32(self.replicas);
        writer.i32(self.leaders);
        writer.i32(self.sole_leaders);
        writer.i64(self.log_bytes);
        writer.i64(self.disk_bytes);
        writer.i64(self.free_bytes);
        if flexible {
            let mut tags = Tags::default();
            if !(self.refusal.is_empty()) {
                tags.add(5, |inner| {
                    inner.string(&self.refusal, flexible)?;
                    Ok(())
                })?;
            }
            if !(!self.has_stuck_disk) {
                tags.add(6, |inner| {
                    inner.bool(self.has_stuck_disk);
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(self.refusal.is_empty()) {
            return Err(EncodeError::missing("refusal", version));
        }
        if !flexible && !(!self.has_stuck_disk) {
            return Err(EncodeError::missing("has_stuck_disk", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribedNode {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.node_id = chance.i32();
        value.peer_address = chance.string();
        value.rack = chance.option(true, |chance| chance.string());
        value.release = chance.string();
        value.state = chance.string();
        value.mode = chance.string();
        value.is_voter = chance.bool();
        value.replicas = chance.i32();
        value.leaders = chance.i32();
        value.sole_leaders = chance.i32();
        value.log_bytes = chance.i64();
        value.disk_bytes = chance.i64();
        value.free_bytes = chance.i64();
        value.refusal = chance.string();
        value.has_stuck_disk = chance.bool();
        let _ = (&chance, version);
        value
    }
}

/// `DescribedMove`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedMove {
    pub topic: String,
    pub partition: i32,
    pub source_nodes: Vec<i32>,
    pub target_nodes: Vec<i32>,
    pub bytes: i64,
    pub bytes_left: i64,
    pub is_running: bool,
    pub obstacle: Option<String>,
}

impl Default for DescribedMove {
    fn default() -> Self {
        Self {
            topic: Default::default(),
            partition: Default::default(),
            source_nodes: Default::default(),
            target_nodes: Default::default(),
            bytes: Default::default(),
            bytes_left: Default::default(),
            is_running: Default::default(),
            obstacle: Some(Default::default()),
        }
    }
}

impl DescribedMove {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.topic = reader.string(flexible)?;
        value.partition = reader.i32()?;
        value.source_nodes = reader.array(flexible, 4, |reader| reader.i32())?;
        value.target_nodes = reader.array(flexible, 4, |reader| reader.i32())?;
        value.bytes = reader.i64()?;
        value.bytes_left = reader.i64()?;
        value.is_running = reader.bool()?;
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
        writer.array_length(self.source_nodes.len(), flexible)?;
        for element in &self.source_nodes {
            writer.i32(*element);
        }
        writer.array_length(self.target_nodes.len(), flexible)?;
        for element in &self.target_nodes {
            writer.i32(*element);
        }
        writer.i64(self.bytes);
        writer.i64(self.bytes_left);
        writer.bool(self.is_running);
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
impl DescribedMove {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.topic = chance.string();
        value.partition = chance.i32();
        value.source_nodes = chance.array(|chance| chance.i32());
        value.target_nodes = chance.array(|chance| chance.i32());
        value.bytes = chance.i64();
        value.bytes_left = chance.i64();
        value.is_running = chance.bool();
        value.obstacle = chance.option(true, |chance| chance.string());
        let _ = (&chance, version);
        value
    }
}

/// `DescribedReplica`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedReplica {
    pub topic: String,
    pub partition: i32,
    pub node_id: i32,
    pub state: String,
}

impl Default for DescribedReplica {
    fn default() -> Self {
        Self {
            topic: Default::default(),
            partition: Default::default(),
            node_id: Default::default(),
            state: Default::default(),
        }
    }
}

impl DescribedReplica {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.topic = reader.string(flexible)?;
        value.partition = reader.i32()?;
        value.node_id = reader.i32()?;
        value.state = reader.string(flexible)?;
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
        writer.i32(self.node_id);
        writer.string(&self.state, flexible)?;
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribedReplica {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.topic = chance.string();
        value.partition = chance.i32();
        value.node_id = chance.i32();
        value.state = chance.string();
        let _ = (&chance, version);
        value
    }
}

/// `DescribedFault`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedFault {
    pub kind: String,
    pub node_id: i32,
    pub receiver_id: i32,
}

impl Default for DescribedFault {
    fn default() -> Self {
        Self { kind: Default::default(), node_id: Default::default(), receiver_id: -1 }
    }
}

impl DescribedFault {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.kind = reader.string(flexible)?;
        value.node_id = reader.i32()?;
        value.receiver_id = reader.i32()?;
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
        writer.i32(self.node_id);
        writer.i32(self.receiver_id);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribedFault {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.kind = chance.string();
        value.node_id = chance.i32();
        value.receiver_id = chance.i32();
        let _ = (&chance, version);
        value
    }
}

/// `DescribedDisk`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedDisk {
    pub kind: String,
    pub path: String,
    pub total_bytes: i64,
    pub used_bytes: i64,
    pub free_bytes: i64,
    pub time_to_full_ms: i64,
    pub needs_space: bool,
}

impl Default for DescribedDisk {
    fn default() -> Self {
        Self {
            kind: Default::default(),
            path: Default::default(),
            total_bytes: Default::default(),
            used_bytes: Default::default(),
            free_bytes: Default::default(),
            time_to_full_ms: -1,
            needs_space: Default::default(),
        }
    }
}

impl DescribedDisk {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.kind = reader.string(flexible)?;
        value.path = reader.string(flexible)?;
        value.total_bytes = reader.i64()?;
        value.used_bytes = reader.i64()?;
        value.free_bytes = reader.i64()?;
        value.time_to_full_ms = reader.i64()?;
        value.needs_space = reader.bool()?;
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
        writer.string(&self.path, flexible)?;
        writer.i64(self.total_bytes);
        writer.i64(self.used_bytes);
        writer.i64(self.free_bytes);
        writer.i64(self.time_to_full_ms);
        writer.bool(self.needs_space);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribedDisk {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.kind = chance.string();
        value.path = chance.string();
        value.total_bytes = chance.i64();
        value.used_bytes = chance.i64();
        value.free_bytes = chance.i64();
        value.time_to_full_ms = chance.i64();
        value.needs_space = chance.bool();
        let _ = (&chance, version);
        value
    }
}

impl Message for DescribeNodesResponse {
    const KEY: ApiKey = ApiKey::DescribeNodes;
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
