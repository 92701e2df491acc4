//! A table of all messages, so that tests can use each without naming its type.

use std::path::Path;
use std::sync::LazyLock;

use bytes::{Bytes, BytesMut};
use highwater_codegen::spec::Message as Spec;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error::DecodeError;
use highwater_protocol::message::{self, Message, Request};
use highwater_protocol::testing::Chance;
use highwater_protocol::wire::{Reader, Writer};
use kafka_protocol::messages as theirs;
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Message as TheirMessage};

/// A request or a response with functions that hide its type.
pub(crate) struct Entry {
    pub(crate) key: ApiKey,
    pub(crate) is_request: bool,
    /// The parsed spec.
    pub(crate) spec: &'static Spec,
    /// Decodes a complete body with this crate.
    pub(crate) decode: fn(BytesMut, i16) -> Result<(), DecodeError>,
    /// Decodes and encodes a body with this crate.
    pub(crate) recode: fn(&[u8], i16) -> Result<Bytes, DecodeError>,
    /// Encodes and decodes a random value. Returns whether it is unchanged, and its encoded size.
    pub(crate) round_trips: fn(&mut Chance, i16) -> (bool, usize),
    /// The versions that the other crate supports.
    pub(crate) their_versions: (i16, i16),
    /// Decodes and encodes a body with the other crate.
    pub(crate) their_recode: fn(&[u8], i16) -> Result<Bytes, String>,
    /// Returns the other crate's header version.
    pub(crate) their_header: fn(i16) -> i16,
    /// Encodes the other crate's default value.
    pub(crate) their_default: fn(i16) -> Result<Bytes, String>,
}

impl Entry {
    /// Returns message and version for the text of an assertion.
    pub(crate) fn at(&self, version: i16) -> String {
        format!("{} version {version}", self.spec.name)
    }

    /// Returns all supported versions.
    pub(crate) fn versions(&self) -> std::ops::RangeInclusive<i16> {
        let (low, high) = self.key.versions();
        low..=high
    }
}

macro_rules! entries {
    ($($request:ident, $response:ident;)*) => {
        vec![$(
            entry::<message::$request, theirs::$request>(true),
            entry::<<message::$request as Request>::Response, theirs::$response>(false),
        )*]
    };
}

/// All messages by API key, each request before its response.
pub(crate) static ALL: LazyLock<Vec<Entry>> = LazyLock::new(|| {
    let mut all = entries! {
        ProduceRequest, ProduceResponse;
        FetchRequest, FetchResponse;
        ListOffsetsRequest, ListOffsetsResponse;
        MetadataRequest, MetadataResponse;
        OffsetCommitRequest, OffsetCommitResponse;
        OffsetFetchRequest, OffsetFetchResponse;
        FindCoordinatorRequest, FindCoordinatorResponse;
        JoinGroupRequest, JoinGroupResponse;
        HeartbeatRequest, HeartbeatResponse;
        LeaveGroupRequest, LeaveGroupResponse;
        SyncGroupRequest, SyncGroupResponse;
        DescribeGroupsRequest, DescribeGroupsResponse;
        ListGroupsRequest, ListGroupsResponse;
        SaslHandshakeRequest, SaslHandshakeResponse;
        ApiVersionsRequest, ApiVersionsResponse;
        CreateTopicsRequest, CreateTopicsResponse;
        DeleteTopicsRequest, DeleteTopicsResponse;
        DeleteRecordsRequest, DeleteRecordsResponse;
        InitProducerIdRequest, InitProducerIdResponse;
        OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse;
        AddPartitionsToTxnRequest, AddPartitionsToTxnResponse;
        AddOffsetsToTxnRequest, AddOffsetsToTxnResponse;
        EndTxnRequest, EndTxnResponse;
        WriteTxnMarkersRequest, WriteTxnMarkersResponse;
        TxnOffsetCommitRequest, TxnOffsetCommitResponse;
        DescribeAclsRequest, DescribeAclsResponse;
        CreateAclsRequest, CreateAclsResponse;
        DeleteAclsRequest, DeleteAclsResponse;
        DescribeConfigsRequest, DescribeConfigsResponse;
        AlterConfigsRequest, AlterConfigsResponse;
        AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse;
        DescribeLogDirsRequest, DescribeLogDirsResponse;
        SaslAuthenticateRequest, SaslAuthenticateResponse;
        CreatePartitionsRequest, CreatePartitionsResponse;
        DeleteGroupsRequest, DeleteGroupsResponse;
        ElectLeadersRequest, ElectLeadersResponse;
        IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse;
        AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse;
        ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse;
        OffsetDeleteRequest, OffsetDeleteResponse;
        DescribeClientQuotasRequest, DescribeClientQuotasResponse;
        AlterClientQuotasRequest, AlterClientQuotasResponse;
        DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse;
        AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse;
        DescribeQuorumRequest, DescribeQuorumResponse;
        UpdateFeaturesRequest, UpdateFeaturesResponse;
        DescribeClusterRequest, DescribeClusterResponse;
        DescribeProducersRequest, DescribeProducersResponse;
        UnregisterBrokerRequest, UnregisterBrokerResponse;
        DescribeTransactionsRequest, DescribeTransactionsResponse;
        ListTransactionsRequest, ListTransactionsResponse;
        ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse;
        ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse;
        ListConfigResourcesRequest, ListConfigResourcesResponse;
        DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse;
        ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse;
        ShareGroupDescribeRequest, ShareGroupDescribeResponse;
        ShareFetchRequest, ShareFetchResponse;
        ShareAcknowledgeRequest, ShareAcknowledgeResponse;
        DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse;
        AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse;
        DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse;
    };
    all.extend(own_entries::<message::DescribeNodesRequest>());
    all.extend(own_entries::<message::AlterNodesRequest>());
    all.extend(own_entries::<message::DescribeEventsRequest>());
    all.extend(own_entries::<message::DescribeLagsRequest>());
    all
});

static SPECS: LazyLock<Vec<Spec>> = LazyLock::new(|| {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("specs/messages");
    highwater_codegen::messages(&folder).expect("specs parse")
});

fn entry<M: Message, T: TheirMessage + HeaderVersion + Decodable + Encodable + Default>(is_request: bool) -> Entry {
    Entry {
        their_versions: (T::VERSIONS.min, T::VERSIONS.max),
        their_recode: |bytes, version| {
            let mut left = Bytes::copy_from_slice(bytes);
            let value = T::decode(&mut left, version).map_err(|error| error.to_string())?;
            if !left.is_empty() {
                return Err(format!("{} bytes left", left.len()));
            }
            their_bytes(&value, version)
        },
        their_header: T::header_version,
        their_default: |version| their_bytes(&T::default(), version),
        ..own_entry::<M>(is_request)
    }
}

fn own_entries<R: Request>() -> [Entry; 2] {
    [own_entry::<R>(true), own_entry::<R::Response>(false)]
}

/// Returns the entry of a message of which the other crate has no version.
fn own_entry<M: Message>(is_request: bool) -> Entry {
    let spec = SPECS.iter().find(|spec| spec.key == M::KEY.number() && spec.is_request == is_request);
    Entry {
        key: M::KEY,
        is_request,
        spec: spec.expect("each message has a spec"),
        decode: |bytes, version| decode::<M>(bytes, version).map(drop),
        recode: |bytes, version| {
            let value = decode::<M>(BytesMut::from(bytes), version)?;
            Ok(encode(&value, version))
        },
        round_trips: |chance, version| {
            let value = M::sample(chance, version);
            let bytes = encode(&value, version);
            let size = bytes.len();
            (decode::<M>(BytesMut::from(&bytes[..]), version).as_ref() == Ok(&value), size)
        },
        their_versions: (0, -1),
        their_recode: |_, _| Err("the other crate lacks the message".to_owned()),
        their_header: |_| -1,
        their_default: |_| Err("the other crate lacks the message".to_owned()),
    }
}

fn decode<M: Message>(bytes: BytesMut, version: i16) -> Result<M, DecodeError> {
    let mut reader = Reader::new(bytes);
    let value = M::decode(&mut reader, version)?;
    reader.finish()?;
    Ok(value)
}

fn encode<M: Message>(value: &M, version: i16) -> Bytes {
    let mut writer = Writer::new();
    value.encode(&mut writer, version).expect("a value that the version carries");
    let length = writer.total_len();
    let bytes = writer.into_bytes();
    assert_eq!(bytes.len(), length, "the length that goes in front of a frame");
    bytes
}

fn their_bytes<T: Encodable>(value: &T, version: i16) -> Result<Bytes, String> {
    let mut out = BytesMut::new();
    value.encode(&mut out, version).map_err(|error| error.to_string())?;
    Ok(out.freeze())
}
