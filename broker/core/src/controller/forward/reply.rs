//! The replies of the controller's leader as bytes.

use highwater_protocol::error_code::ErrorCode;
use prost::{Message, Oneof};

use super::error::ForwardError;
use super::kafka::{read, written};
use crate::controller::Reply;
use crate::controller::change::PartitionChange;
use crate::controller::image::{Partition, uuid_of};

#[derive(Clone, PartialEq, Message)]
struct ForwardedReply {
    #[prost(oneof = "ReplyKind", tags = "1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18")]
    kind: Option<ReplyKind>,
}

#[derive(Clone, PartialEq, Oneof)]
enum ReplyKind {
    #[prost(message, tag = "1")]
    Registered(Box<JoinedCluster>),
    #[prost(message, tag = "2")]
    Rejected(RejectedRequest),
    #[prost(message, tag = "3")]
    Fenced(()),
    #[prost(message, tag = "4")]
    Accepted(()),
    #[prost(bytes, tag = "5")]
    CreateTopics(Vec<u8>),
    #[prost(bytes, tag = "6")]
    DeleteTopics(Vec<u8>),
    #[prost(bytes, tag = "7")]
    CreatePartitions(Vec<u8>),
    #[prost(bytes, tag = "8")]
    AlterConfigs(Vec<u8>),
    #[prost(bytes, tag = "9")]
    IncrementalAlterConfigs(Vec<u8>),
    #[prost(int64, tag = "10")]
    ProducerIds(i64),
    #[prost(bytes, tag = "11")]
    AlterPartitionReassignments(Vec<u8>),
    #[prost(bytes, tag = "12")]
    UnregisterBroker(Vec<u8>),
    #[prost(bytes, tag = "13")]
    UpdateFeatures(Vec<u8>),
    #[prost(bytes, tag = "14")]
    CreateAcls(Vec<u8>),
    #[prost(bytes, tag = "15")]
    DeleteAcls(Vec<u8>),
    #[prost(bytes, tag = "16")]
    AlterCredentials(Vec<u8>),
    #[prost(bytes, tag = "17")]
    AlterQuotas(Vec<u8>),
    #[prost(bytes, tag = "18")]
    ImportUsers(Vec<u8>),
}

#[derive(Clone, PartialEq, Message)]
struct JoinedCluster {
    #[prost(bytes = "vec", tag = "1")]
    cluster_id: Vec<u8>,
    #[prost(message, required, tag = "2")]
    controllers: PartitionChange,
}

#[derive(Clone, PartialEq, Message)]
struct RejectedRequest {
    #[prost(int32, tag = "1")]
    code: i32,
    #[prost(string, tag = "2")]
    message: String,
}

/// Encodes a reply.
pub fn encode_reply(reply: &Reply) -> Vec<u8> {
    let kind = match reply {
        Reply::Registered { cluster_id, controllers } => ReplyKind::Registered(Box::new(JoinedCluster {
            cluster_id: cluster_id.as_bytes().to_vec(),
            controllers: controllers.as_change(),
        })),
        Reply::Rejected { code, message } => {
            ReplyKind::Rejected(RejectedRequest { code: i32::from(code.number()), message: message.clone() })
        }
        Reply::Fenced => ReplyKind::Fenced(()),
        Reply::Accepted => ReplyKind::Accepted(()),
        Reply::CreateTopics(response) => ReplyKind::CreateTopics(written(response)),
        Reply::DeleteTopics(response) => ReplyKind::DeleteTopics(written(response)),
        Reply::CreatePartitions(response) => ReplyKind::CreatePartitions(written(response)),
        Reply::AlterConfigs(response) => ReplyKind::AlterConfigs(written(response)),
        Reply::IncrementalAlterConfigs(response) => ReplyKind::IncrementalAlterConfigs(written(response)),
        Reply::ProducerIds(first) => ReplyKind::ProducerIds(*first),
        Reply::AlterPartitionReassignments(response) => ReplyKind::AlterPartitionReassignments(written(response)),
        Reply::UnregisterBroker(response) => ReplyKind::UnregisterBroker(written(response)),
        Reply::UpdateFeatures(response) => ReplyKind::UpdateFeatures(written(response)),
        Reply::CreateAcls(response) => ReplyKind::CreateAcls(written(response)),
        Reply::DeleteAcls(response) => ReplyKind::DeleteAcls(written(response)),
        Reply::AlterCredentials(response) => ReplyKind::AlterCredentials(written(response)),
        Reply::ImportUsers(response) => ReplyKind::ImportUsers(written(response)),
        Reply::AlterQuotas(response) => ReplyKind::AlterQuotas(written(response)),
    };
    ForwardedReply { kind: Some(kind) }.encode_to_vec()
}

/// Decodes the reply of the controller's leader.
pub fn decode_reply(bytes: &[u8]) -> Result<Reply, ForwardError> {
    Ok(match ForwardedReply::decode(bytes)?.kind.ok_or(ForwardError::Unknown)? {
        ReplyKind::Registered(known) => Reply::Registered {
            cluster_id: uuid_of(&known.cluster_id),
            controllers: Partition::from_change(0, known.controllers),
        },
        ReplyKind::Rejected(rejection) => Reply::Rejected {
            code: i16::try_from(rejection.code).map_or(ErrorCode::UnknownServerError, ErrorCode::from_number),
            message: rejection.message,
        },
        ReplyKind::Fenced(()) => Reply::Fenced,
        ReplyKind::Accepted(()) => Reply::Accepted,
        ReplyKind::CreateTopics(bytes) => Reply::CreateTopics(read(&bytes)?),
        ReplyKind::DeleteTopics(bytes) => Reply::DeleteTopics(read(&bytes)?),
        ReplyKind::CreatePartitions(bytes) => Reply::CreatePartitions(read(&bytes)?),
        ReplyKind::AlterConfigs(bytes) => Reply::AlterConfigs(read(&bytes)?),
        ReplyKind::IncrementalAlterConfigs(bytes) => Reply::IncrementalAlterConfigs(read(&bytes)?),
        ReplyKind::ProducerIds(first) => Reply::ProducerIds(first),
        ReplyKind::AlterPartitionReassignments(bytes) => Reply::AlterPartitionReassignments(read(&bytes)?),
        ReplyKind::UnregisterBroker(bytes) => Reply::UnregisterBroker(read(&bytes)?),
        ReplyKind::UpdateFeatures(bytes) => Reply::UpdateFeatures(read(&bytes)?),
        ReplyKind::CreateAcls(bytes) => Reply::CreateAcls(read(&bytes)?),
        ReplyKind::DeleteAcls(bytes) => Reply::DeleteAcls(read(&bytes)?),
        ReplyKind::AlterCredentials(bytes) => Reply::AlterCredentials(read(&bytes)?),
        ReplyKind::ImportUsers(bytes) => Reply::ImportUsers(read(&bytes)?),
        ReplyKind::AlterQuotas(bytes) => Reply::AlterQuotas(read(&bytes)?),
    })
}
