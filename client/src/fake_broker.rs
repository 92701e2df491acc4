//! A broker for tests whose responses the test chooses, to cause errors that a real broker rarely returns.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use bytes::BytesMut;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::frame::{self, RequestHeader};
use highwater_protocol::message::api_versions_response::ApiVersion;
use highwater_protocol::message::fetch_request::FetchPartition;
use highwater_protocol::message::fetch_response::{FetchResponse, FetchableTopicResponse, PartitionData};
use highwater_protocol::message::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use highwater_protocol::message::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use highwater_protocol::message::{
    ApiVersionsRequest, ApiVersionsResponse, FetchRequest, ListOffsetsRequest, ListOffsetsResponse, MetadataRequest,
    MetadataResponse, Request,
};
use highwater_protocol::wire::{Chunk, Reader};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::OwnedReadHalf;
use tokio::net::{TcpListener, TcpStream};
use uuid::Uuid;

/// The only topic that exists at the start.
pub(crate) const TOPIC: &str = "t";
pub(crate) const TOPIC_ID: Uuid = Uuid::from_u128(7);

/// A request that the broker received.
pub(crate) struct ReceivedRequest {
    pub(crate) key: ApiKey,
    header: RequestHeader,
    body: Reader,
}

/// The encoded response. With `None`, the connection never responds again.
pub(crate) type ResponseFrame = Option<Vec<Chunk>>;

impl ReceivedRequest {
    pub(crate) fn respond<R: Request>(mut self, respond_with: impl FnOnce(R) -> R::Response) -> ResponseFrame {
        let version = self.header.version;
        let request = R::decode(&mut self.body, version).expect("a request");
        Some(frame::response(self.header.correlation_id, &respond_with(request), version).expect("encodes"))
    }

    /// Responds to a Fetch, with `data` for each partition.
    pub(crate) fn respond_to_fetch(self, data: impl Fn(&FetchPartition) -> PartitionData) -> ResponseFrame {
        self.respond(|request: FetchRequest| FetchResponse {
            responses: request
                .topics
                .iter()
                .map(|topic| FetchableTopicResponse {
                    topic: topic.topic.clone(),
                    topic_id: topic.topic_id,
                    partitions: topic
                        .partitions
                        .iter()
                        .map(|one| PartitionData { partition_index: one.partition, ..data(one) })
                        .collect(),
                })
                .collect(),
            ..FetchResponse::default()
        })
    }

    /// Responds to ListOffsets with this offset for every partition.
    pub(crate) fn respond_to_list_offsets(self, offset: i64) -> ResponseFrame {
        self.respond(|request: ListOffsetsRequest| ListOffsetsResponse {
            topics: request
                .topics
                .into_iter()
                .map(|topic| ListOffsetsTopicResponse {
                    name: topic.name,
                    partitions: topic
                        .partitions
                        .iter()
                        .map(|one| ListOffsetsPartitionResponse {
                            partition_index: one.partition_index,
                            offset,
                            ..ListOffsetsPartitionResponse::default()
                        })
                        .collect(),
                })
                .collect(),
            ..ListOffsetsResponse::default()
        })
    }
}

/// Starts a broker with id 1, and returns its address. The topic has one partition for each of `leaders`. `highest`
/// limits the versions of requests; a limit below 0 removes the request.
pub(crate) async fn start_broker(
    leaders: &'static [i32],
    highest: &'static [(ApiKey, i16)],
    respond_with: impl Fn(ReceivedRequest) -> ResponseFrame + Send + Sync + 'static,
) -> SocketAddr {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.expect("a port");
    start_broker_on(listener, leaders, highest, respond_with)
}

/// Like [`start_broker`], on a listener that is already open.
pub(crate) fn start_broker_on(
    listener: TcpListener,
    leaders: &'static [i32],
    highest: &'static [(ApiKey, i16)],
    respond_with: impl Fn(ReceivedRequest) -> ResponseFrame + Send + Sync + 'static,
) -> SocketAddr {
    let address = listener.local_addr().expect("an address");
    let respond_with = Arc::new(respond_with);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let respond_with = Arc::clone(&respond_with);
            tokio::spawn(serve(stream, move |received| match received.key {
                ApiKey::ApiVersions => received.respond(|_: ApiVersionsRequest| versions(highest)),
                ApiKey::Metadata => received.respond(|request| metadata(address, leaders, request)),
                _ => respond_with(received),
            }));
        }
    });
    address
}

pub(crate) async fn serve(stream: TcpStream, respond_with: impl Fn(ReceivedRequest) -> ResponseFrame) {
    let (mut read, mut write) = stream.into_split();
    while let Ok(frame) = read_frame(&mut read).await {
        let mut body = Reader::new(frame);
        let header = RequestHeader::decode(&mut body).expect("a header");
        let key = ApiKey::from_number(header.key).expect("a known request");
        match respond_with(ReceivedRequest { key, header, body }) {
            // The client may have closed the connection.
            Some(chunks) => drop(write.write_all(&frame::concatenated(&chunks)).await),
            None => std::future::pending().await,
        }
    }
}

async fn read_frame(read: &mut OwnedReadHalf) -> std::io::Result<BytesMut> {
    let length = read.read_u32().await?;
    let mut frame = BytesMut::zeroed(length as usize);
    read.read_exact(&mut frame).await?;
    Ok(frame)
}

pub(crate) fn versions(highest: &[(ApiKey, i16)]) -> ApiVersionsResponse {
    let version = |key: ApiKey| {
        let (min_version, known) = key.versions();
        let max_version = highest.iter().find(|(old, _)| *old == key).map_or(known, |(_, highest)| *highest);
        (max_version >= 0).then_some(ApiVersion { api_key: key.number(), min_version, max_version })
    };
    let api_keys = (0..100).filter_map(ApiKey::from_number).filter_map(version).collect();
    ApiVersionsResponse { api_keys, ..ApiVersionsResponse::default() }
}

/// Builds the fake broker's Metadata response. It has one topic, and creates others if the request allows it.
pub(crate) fn metadata(address: SocketAddr, leaders: &[i32], request: MetadataRequest) -> MetadataResponse {
    let requested = request.topics.into_iter().flatten().filter_map(|topic| topic.name);
    let others = requested.filter(|name| name != TOPIC).map(|name| MetadataResponseTopic {
        name: Some(name),
        topic_id: Uuid::from_u128(9),
        error_code: if request.allow_auto_topic_creation { 0 } else { ErrorCode::UnknownTopicOrPartition.number() },
        partitions: vec![MetadataResponsePartition { leader_id: 1, ..MetadataResponsePartition::default() }],
        ..MetadataResponseTopic::default()
    });
    let partition = |(partition_index, leader_id): (i32, &i32)| MetadataResponsePartition {
        partition_index,
        leader_id: *leader_id,
        leader_epoch: 3,
        ..MetadataResponsePartition::default()
    };
    let known = MetadataResponseTopic {
        name: Some(TOPIC.to_owned()),
        topic_id: TOPIC_ID,
        partitions: (0..).zip(leaders).map(partition).collect(),
        ..MetadataResponseTopic::default()
    };
    let host = address.ip().to_string();
    MetadataResponse {
        brokers: vec![MetadataResponseBroker { node_id: 1, host, port: i32::from(address.port()), rack: None }],
        topics: others.chain([known]).collect(),
        ..MetadataResponse::default()
    }
}
