//! The replies of the controller, with their tags on the wire, and the types in which callers get them.
//!
//! Most commands need no reply of their own: `()` is sent as `Accepted`, and the error of a `Result` as `Rejected`.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::{
    AlterClientQuotasResponse, AlterConfigsResponse, AlterPartitionReassignmentsResponse,
    AlterUserScramCredentialsResponse, CreateAclsResponse, CreatePartitionsResponse, CreateTopicsResponse,
    DeleteAclsResponse, DeleteTopicsResponse, ImportUsersResponse, IncrementalAlterConfigsResponse,
    UnregisterBrokerResponse, UpdateFeaturesResponse,
};
use uuid::Uuid;

use super::forward::envelope::{self, Envelope};
use super::forward::error::ForwardError;
use super::forward::kafka::{read, written};
use super::forward::reply::{decode_registered, decode_rejected, encode_registered, encode_rejected};
use super::image::Partition;
use super::registration::Registered;
use crate::rejection::Rejection;
use crate::typed_request::{FromReply, declare_replies};

/// Declares [`Reply`] and its encoding: the controller's own replies, and the listed responses of Kafka's protocol.
macro_rules! declare_responses {
    ($($tag:literal => $name:ident($response:ty),)*) => {
        declare_replies! {
            /// Any reply of the controller.
            #[derive(Clone, Debug, PartialEq)]
            pub enum Reply {
                /// The broker is registered. The reply has what it needs to join.
                Registered {
                    /// Cluster id.
                    cluster_id: Uuid,
                    /// The controller's own Raft group.
                    controllers: Partition,
                },
                /// The request was rejected.
                Rejected {
                    /// Kafka's error code.
                    code: ErrorCode,
                    /// The error message, which says what to do.
                    message: String,
                },
                /// The broker is fenced, or was replaced before.
                Fenced,
                /// The request was accepted.
                Accepted,
                /// The first of [`super::PRODUCER_ID_BLOCK`] ids.
                ProducerIds(i64),
                $(
                    /// The response that the client gets.
                    $name($response),
                )*
            }
        }

        impl Reply {
            /// Returns the reply as the leader sends it to a broker that has forwarded a request.
            pub(super) fn encode(&self) -> Vec<u8> {
                match self {
                    Self::Registered { cluster_id, controllers } => {
                        envelope::with_payload(1, encode_registered(*cluster_id, controllers))
                    }
                    Self::Rejected { code, message } => envelope::with_payload(2, encode_rejected(*code, message)),
                    Self::Fenced => envelope::with_payload(3, Vec::new()),
                    Self::Accepted => envelope::with_payload(4, Vec::new()),
                    Self::ProducerIds(first) => envelope::with_number(10, *first),
                    $(Self::$name(response) => envelope::with_payload($tag, written(response)),)*
                }
            }

            /// Decodes the leader's reply to a forwarded request.
            pub(super) fn decode(envelope: Envelope<'_>) -> Result<Self, ForwardError> {
                match envelope.tag {
                    1 => decode_registered(&envelope.payload()?).map(Self::from),
                    2 => {
                        let Rejection { code, message } = decode_rejected(&envelope.payload()?)?;
                        Ok(Self::Rejected { code, message })
                    }
                    3 => envelope.payload().map(|_| Self::Fenced),
                    4 => envelope.payload().map(|_| Self::Accepted),
                    10 => envelope.number().map(Self::ProducerIds),
                    $($tag => read(&envelope.payload()?).map(Self::$name),)*
                    _ => Err(ForwardError::Unknown),
                }
            }
        }

        $(
            impl From<$response> for Reply {
                fn from(response: $response) -> Self {
                    Self::$name(response)
                }
            }
        )*
    };
}

declare_responses! {
    5 => CreateTopics(CreateTopicsResponse),
    6 => DeleteTopics(DeleteTopicsResponse),
    7 => CreatePartitions(CreatePartitionsResponse),
    8 => AlterConfigs(AlterConfigsResponse),
    9 => IncrementalAlterConfigs(IncrementalAlterConfigsResponse),
    11 => AlterPartitionReassignments(AlterPartitionReassignmentsResponse),
    12 => UnregisterBroker(UnregisterBrokerResponse),
    13 => UpdateFeatures(UpdateFeaturesResponse),
    14 => CreateAcls(CreateAclsResponse),
    15 => DeleteAcls(DeleteAclsResponse),
    16 => AlterCredentials(AlterUserScramCredentialsResponse),
    17 => AlterQuotas(AlterClientQuotasResponse),
    18 => ImportUsers(ImportUsersResponse),
}

impl From<Registered> for Reply {
    fn from(Registered { cluster_id, controllers }: Registered) -> Self {
        Self::Registered { cluster_id, controllers }
    }
}

impl FromReply<Reply> for Registered {
    fn from_reply(reply: Reply) -> Option<Self> {
        let Reply::Registered { cluster_id, controllers } = reply else { return None };
        Some(Self { cluster_id, controllers })
    }
}

/// The reply that a broker is fenced, or was replaced before.
pub struct Fenced;

impl From<Fenced> for Reply {
    fn from(_: Fenced) -> Self {
        Self::Fenced
    }
}

impl FromReply<Reply> for Fenced {
    fn from_reply(reply: Reply) -> Option<Self> {
        matches!(reply, Reply::Fenced).then_some(Self)
    }
}

impl From<()> for Reply {
    fn from((): ()) -> Self {
        Self::Accepted
    }
}

impl FromReply<Reply> for () {
    fn from_reply(reply: Reply) -> Option<Self> {
        matches!(reply, Reply::Accepted).then_some(())
    }
}

impl From<i64> for Reply {
    fn from(first_producer_id: i64) -> Self {
        Self::ProducerIds(first_producer_id)
    }
}

impl<T: Into<Reply>> From<Option<T>> for Reply {
    fn from(reply: Option<T>) -> Self {
        reply.map_or(Self::Accepted, Into::into)
    }
}

impl<T: FromReply<Reply>> FromReply<Reply> for Option<T> {
    fn from_reply(reply: Reply) -> Option<Self> {
        match reply {
            Reply::Accepted => Some(None),
            reply => T::from_reply(reply).map(Some),
        }
    }
}

impl<T: Into<Reply>> From<Result<T, Rejection>> for Reply {
    fn from(result: Result<T, Rejection>) -> Self {
        match result {
            Ok(reply) => reply.into(),
            Err(Rejection { code, message }) => Self::Rejected { code, message },
        }
    }
}

impl<T: FromReply<Reply>> FromReply<Reply> for Result<T, Rejection> {
    fn from_reply(reply: Reply) -> Option<Self> {
        match reply {
            Reply::Rejected { code, message } => Some(Err(Rejection { code, message })),
            reply => T::from_reply(reply).map(Ok),
        }
    }
}
