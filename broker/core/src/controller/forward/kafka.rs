//! Kafka's messages inside a forwarded request or reply.

use bytes::BytesMut;
use highwater_protocol::api::ApiKey;
use highwater_protocol::message::Message as KafkaMessage;
use highwater_protocol::wire::{Reader, Writer};

use super::error::ForwardError;

/// Returns the version in which the messages of an API key are sent. It is evaluated at compile time, so a key that
/// is forwarded and missing here fails the build.
pub(super) const fn version(key: ApiKey) -> i16 {
    match key {
        ApiKey::CreateTopics => 7,
        ApiKey::DeleteTopics => 6,
        ApiKey::CreatePartitions => 3,
        ApiKey::AlterConfigs => 2,
        ApiKey::IncrementalAlterConfigs => 1,
        ApiKey::AlterPartitionReassignments => 1,
        ApiKey::UnregisterBroker => 0,
        ApiKey::UpdateFeatures => 1,
        ApiKey::CreateAcls | ApiKey::DeleteAcls => 3,
        ApiKey::AlterUserScramCredentials | ApiKey::ImportUsers | ApiKey::AlterLimits | ApiKey::AlterUserGroups => 0,
        ApiKey::AlterClientQuotas => 1,
        _ => panic!("add the version in which this API key is forwarded to the controller"),
    }
}

pub(in crate::controller) fn written<M: KafkaMessage>(message: &M) -> Vec<u8> {
    let mut writer = Writer::new();
    message
        .encode(&mut writer, const { version(M::KEY) })
        .expect("the version has all fields of a request from a client, and of its response");
    writer.into_bytes().into()
}

pub(in crate::controller) fn read<M: KafkaMessage>(bytes: &[u8]) -> Result<M, ForwardError> {
    let mut reader = Reader::new(BytesMut::from(bytes));
    let message = M::decode(&mut reader, const { version(M::KEY) })?;
    reader.finish()?;
    Ok(message)
}
