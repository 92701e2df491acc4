//! Subscriptions and assignments of a classic group, as bytes of Kafka's `consumer` protocol:
//!
//! - subscription: version i16, topics \[string\], user data bytes?; from version 1 owned \[topic, partitions
//!   \[i32\]\]; from version 2 generation i32; from version 3 rack string?
//! - assignment: version i16, assigned \[topic, partitions \[i32\]\], user data bytes?

use std::collections::BTreeMap;

use bytes::{Bytes, BytesMut};
use highwater_protocol::error::{DecodeError, EncodeError};
use highwater_protocol::wire::{Reader, Writer};

use super::{PartitionSet, TopicPartition};

const VERSION: i16 = 3;

/// The topics that a member subscribes to, and the partitions that it owns.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct MemberSubscription {
    pub(crate) topics: Vec<String>,
    pub(crate) user_data: Option<Bytes>,
    pub(crate) owned: PartitionSet,
    /// The generation that assigned the owned partitions; -1 if there is none.
    pub(crate) generation: i32,
    pub(crate) rack: Option<String>,
}

impl MemberSubscription {
    /// Returns the subscription of a member without topics.
    pub(crate) fn none() -> Self {
        Self { topics: Vec::new(), user_data: None, owned: PartitionSet::new(), generation: -1, rack: None }
    }

    pub(crate) fn encode(&self) -> Result<Bytes, EncodeError> {
        let mut writer = Writer::new();
        writer.i16(VERSION);
        writer.array_length(self.topics.len(), false)?;
        for topic in &self.topics {
            writer.string(topic, false)?;
        }
        user_data(&mut writer, self.user_data.as_ref())?;
        partitions(&mut writer, &self.owned)?;
        writer.i32(self.generation);
        match &self.rack {
            Some(rack) => writer.string(rack, false)?,
            None => writer.null_string(false),
        }
        Ok(writer.into_bytes())
    }

    /// Reads a subscription of any version. Ignores fields that later versions append. The bytes may end after any
    /// whole field, because some clients, such as kafka-go, name a higher version than they write.
    pub(crate) fn decode(bytes: &Bytes) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(BytesMut::from(&bytes[..]));
        let version = reader.i16()?;
        let has_field = |reader: &Reader, from_version| version >= from_version && reader.remaining() > 0;

        let topics = reader.array(false, 2, |reader| reader.string(false))?;
        let user_data = if has_field(&reader, 0) { reader.nullable_bytes(false)? } else { None };
        let owned = if has_field(&reader, 1) { read_partitions(&mut reader)? } else { PartitionSet::new() };
        let told = if has_field(&reader, 2) { Some(reader.i32()?) } else { None };
        let rack = if has_field(&reader, 3) { reader.nullable_string(false)? } else { None };
        reader.skip_rest();
        // Older members with the cooperative assignor send the generation as user data.
        let in_user_data = user_data.as_ref().and_then(|data| <[u8; 4]>::try_from(&data[..]).ok());
        let generation = told.or(in_user_data.map(i32::from_be_bytes)).unwrap_or(-1);
        Ok(Self { topics, user_data, owned, generation, rack })
    }
}

/// Writes a member's assignment.
pub(crate) fn encode_assignment(assigned: &PartitionSet) -> Result<Bytes, EncodeError> {
    let mut writer = Writer::new();
    writer.i16(VERSION);
    partitions(&mut writer, assigned)?;
    user_data(&mut writer, None)?;
    Ok(writer.into_bytes())
}

/// Reads this member's assignment. Empty bytes mean no partitions.
pub(crate) fn decode_assignment(bytes: &Bytes) -> Result<PartitionSet, DecodeError> {
    if bytes.is_empty() {
        return Ok(PartitionSet::new());
    }
    let mut reader = Reader::new(BytesMut::from(&bytes[..]));
    let _version = reader.i16()?;
    let assigned = read_partitions(&mut reader)?;
    reader.skip_rest();
    Ok(assigned)
}

fn user_data(writer: &mut Writer, data: Option<&Bytes>) -> Result<(), EncodeError> {
    match data {
        Some(data) => writer.bytes(data, false),
        None => {
            writer.null_bytes(false);
            Ok(())
        }
    }
}

fn partitions(writer: &mut Writer, owned: &PartitionSet) -> Result<(), EncodeError> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for partition in owned {
        topics.entry(&partition.topic).or_default().push(partition.partition);
    }
    writer.array_length(topics.len(), false)?;
    for (topic, partitions) in topics {
        writer.string(topic, false)?;
        writer.array_length(partitions.len(), false)?;
        partitions.into_iter().for_each(|partition| writer.i32(partition));
    }
    Ok(())
}

fn read_partitions(reader: &mut Reader) -> Result<PartitionSet, DecodeError> {
    let topics = reader.array(false, 6, |reader| Ok((reader.string(false)?, reader.array(false, 4, Reader::i32)?)))?;

    let mut assigned = PartitionSet::new();
    for (topic, partitions) in topics {
        for partition in partitions {
            assigned.insert(TopicPartition::new(topic.clone(), partition));
        }
    }
    Ok(assigned)
}
