//! The payloads of the controller's own replies. Their tags are in `reply.rs` of the controller.

use highwater_protocol::error_code::ErrorCode;
use prost::Message;
use uuid::Uuid;

use super::error::ForwardError;
use crate::controller::change::PartitionChange;
use crate::controller::image::Partition;
use crate::controller::registration::Registered;
use crate::controller::uuids::uuid_of;
use crate::rejection::Rejection;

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

pub(in crate::controller) fn encode_registered(cluster_id: Uuid, controllers: &Partition) -> Vec<u8> {
    JoinedCluster { cluster_id: cluster_id.as_bytes().to_vec(), controllers: controllers.as_change() }.encode_to_vec()
}

pub(in crate::controller) fn decode_registered(payload: &[u8]) -> Result<Registered, ForwardError> {
    let JoinedCluster { cluster_id, controllers } = JoinedCluster::decode(payload)?;
    Ok(Registered { cluster_id: uuid_of(&cluster_id), controllers: Partition::from_change(0, controllers) })
}

pub(in crate::controller) fn encode_rejected(code: ErrorCode, message: &str) -> Vec<u8> {
    RejectedRequest { code: i32::from(code.number()), message: message.to_owned() }.encode_to_vec()
}

pub(in crate::controller) fn decode_rejected(payload: &[u8]) -> Result<Rejection, ForwardError> {
    let RejectedRequest { code, message } = RejectedRequest::decode(payload)?;
    let code = i16::try_from(code).map_or(ErrorCode::UnknownServerError, ErrorCode::from_number);
    Ok(Rejection { code, message })
}
