//! A broker that stores nothing. It acknowledges every batch, and answers every fetch with copies of one batch.

use std::io::{IoSlice, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};

use bytes::{Bytes, BytesMut};
use highwater_protocol::api::ApiKey;
use highwater_protocol::frame::{self, RequestHeader};
use highwater_protocol::message::api_versions_response::ApiVersion;
use highwater_protocol::message::fetch_response::{FetchableTopicResponse, PartitionData};
use highwater_protocol::message::join_group_response::JoinGroupResponseMember;
use highwater_protocol::message::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use highwater_protocol::message::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use highwater_protocol::message::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use highwater_protocol::message::offset_fetch_response::{OffsetFetchResponsePartition, OffsetFetchResponseTopic};
use highwater_protocol::message::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use highwater_protocol::message::*;
use highwater_protocol::records::batch::BatchHeader;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::record::Record;
use highwater_protocol::wire::{Chunk, Payload, Reader};
use uuid::Uuid;

use crate::Result;
use crate::case::{BATCH_BYTES, Case, TOPIC};

/// The requests that the stub answers, with their highest versions.
const VERSIONS: [(ApiKey, i16); 13] = [
    (ApiKey::ApiVersions, 3),
    (ApiKey::Metadata, 12),
    (ApiKey::InitProducerId, 4),
    (ApiKey::Produce, 10),
    (ApiKey::Fetch, 16),
    (ApiKey::ListOffsets, 7),
    (ApiKey::FindCoordinator, 2),
    (ApiKey::JoinGroup, 5),
    (ApiKey::SyncGroup, 3),
    (ApiKey::Heartbeat, 3),
    (ApiKey::LeaveGroup, 1),
    (ApiKey::OffsetFetch, 7),
    (ApiKey::OffsetCommit, 8),
];
const MEMBER: &str = "member";
/// Size of the base offset, with which a batch begins.
const OFFSET_BYTES: usize = 8;

/// The state of one connection.
#[derive(Clone)]
struct Stub {
    address: SocketAddr,
    partitions: i32,
    batch: Bytes,
    batch_records: i64,
    /// The next offset of each partition that is written.
    ends: Vec<i64>,
    /// The first offset of each hole in the last fetch response.
    holes: Vec<i64>,
}

/// Starts a broker for the topic of a case, with a thread for each connection.
pub fn start(case: Case) -> Result<SocketAddr> {
    let mut builder = BatchBuilder::new(case.compression);
    for (_, value) in case.records() {
        if builder.bytes() + value.len() + 16 > BATCH_BYTES {
            break;
        }
        builder.push(&Record { timestamp: 1, value: Some(Bytes::from_static(value)), ..Record::default() });
    }
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let address = listener.local_addr()?;
    let stub = Stub {
        address,
        partitions: case.partitions,
        batch_records: builder.count().into(),
        batch: builder.build()?.freeze(),
        ends: vec![0; case.partitions as usize],
        holes: Vec::new(),
    };
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let stub = stub.clone();
            std::thread::spawn(move || match stub.serve(stream) {
                // A connection ends with an error of its socket when the client exits.
                Err(error) if !error.is::<std::io::Error>() => eprintln!("the stub cannot answer: {error}"),
                _ => {}
            });
        }
    });
    Ok(address)
}

/// A request whose body is not decoded yet.
struct Received(RequestHeader, Reader);

impl Received {
    fn answer<R: Request>(mut self, respond: impl FnOnce(R) -> R::Response) -> Result<Vec<Chunk>> {
        let response = respond(R::decode(&mut self.1, self.0.version)?);
        Ok(frame::response(self.0.correlation_id, &response, self.0.version)?)
    }
}

impl Stub {
    fn serve(mut self, mut stream: TcpStream) -> Result<()> {
        stream.set_nodelay(true)?;
        let mut buffer = BytesMut::new();
        loop {
            let mut length = [0; 4];
            stream.read_exact(&mut length)?;
            buffer.resize(u32::from_be_bytes(length) as usize, 0);
            stream.read_exact(&mut buffer)?;
            let mut body = Reader::new(buffer.split());
            let chunks = self.respond(Received(RequestHeader::decode(&mut body)?, body))?;
            self.write(&mut stream, &chunks)?;
        }
    }

    fn respond(&mut self, received: Received) -> Result<Vec<Chunk>> {
        match ApiKey::from_number(received.0.key) {
            Some(ApiKey::Produce) => received.answer(|request| self.produce(request)),
            Some(ApiKey::Fetch) => received.answer(|request| self.fetch(request)),
            Some(ApiKey::ApiVersions) => received.answer(versions),
            Some(ApiKey::Metadata) => received.answer(|_: MetadataRequest| self.metadata()),
            Some(ApiKey::InitProducerId) => received
                .answer(|_: InitProducerIdRequest| InitProducerIdResponse { producer_id: 1, ..Default::default() }),
            Some(ApiKey::ListOffsets) => received.answer(list_offsets),
            Some(ApiKey::FindCoordinator) => received.answer(|_: FindCoordinatorRequest| FindCoordinatorResponse {
                node_id: 1,
                host: self.address.ip().to_string(),
                port: self.address.port().into(),
                ..Default::default()
            }),
            Some(ApiKey::JoinGroup) => received.answer(join),
            Some(ApiKey::SyncGroup) => received.answer(|request: SyncGroupRequest| SyncGroupResponse {
                assignment: request.assignments[0].assignment.clone(),
                ..Default::default()
            }),
            Some(ApiKey::Heartbeat) => received.answer(|_: HeartbeatRequest| Default::default()),
            Some(ApiKey::LeaveGroup) => received.answer(|_: LeaveGroupRequest| Default::default()),
            Some(ApiKey::OffsetFetch) => received.answer(committed),
            Some(ApiKey::OffsetCommit) => received.answer(commit),
            _ => Err(format!("unexpected request {}", received.0.key).into()),
        }
    }

    /// Writes a response. Its holes get copies of the batch, each with its own base offset.
    fn write(&self, stream: &mut TcpStream, chunks: &[Chunk]) -> std::io::Result<()> {
        for chunk in chunks {
            match chunk {
                Chunk::Bytes(bytes) => stream.write_all(bytes)?,
                Chunk::Hole { id, length } => {
                    let offset = |at| (self.holes[*id as usize] + at as i64 * self.batch_records).to_be_bytes();
                    let offsets: Vec<_> = (0..length / self.batch.len()).map(offset).collect();
                    let parts = offsets.iter().flat_map(|offset| [offset, &self.batch[OFFSET_BYTES..]]);
                    let mut parts: Vec<IoSlice> = parts.map(IoSlice::new).collect();
                    let mut left = &mut parts[..];
                    while !left.is_empty() {
                        let written = stream.write_vectored(left)?;
                        IoSlice::advance_slices(&mut left, written);
                    }
                }
            }
        }
        Ok(())
    }

    fn produce(&mut self, mut request: ProduceRequest) -> ProduceResponse {
        let partition_responses = request.topic_data.remove(0).partition_data.into_iter().map(|data| {
            let header = BatchHeader::decode(&data.records.unwrap_or_default()).expect("a batch");
            let end = &mut self.ends[data.index as usize];
            assert_eq!(i64::from(header.base_sequence), *end % (1 << 31), "batches arrive in order");
            let base_offset = std::mem::replace(end, *end + i64::from(header.count));
            PartitionProduceResponse { index: data.index, base_offset, ..Default::default() }
        });
        let topic = TopicProduceResponse {
            name: TOPIC.to_owned(),
            partition_responses: partition_responses.collect(),
            ..Default::default()
        };
        ProduceResponse { responses: vec![topic], ..Default::default() }
    }

    fn fetch(&mut self, request: FetchRequest) -> FetchResponse {
        self.holes.clear();
        let mut left = request.max_bytes as usize;
        let responses = request.topics.into_iter().map(|topic| {
            let partitions = topic.partitions.iter().map(|wanted| {
                let length = left.min(wanted.partition_max_bytes as usize) / self.batch.len() * self.batch.len();
                left -= length;
                self.holes.push(wanted.fetch_offset - wanted.fetch_offset % self.batch_records);
                PartitionData {
                    partition_index: wanted.partition,
                    high_watermark: 1 << 60,
                    last_stable_offset: 1 << 60,
                    records: Some(Payload::Hole { id: self.holes.len() as u32 - 1, length }),
                    ..Default::default()
                }
            });
            FetchableTopicResponse { partitions: partitions.collect(), topic: topic.topic, topic_id: topic.topic_id }
        });
        FetchResponse { responses: responses.collect(), ..Default::default() }
    }

    fn metadata(&self) -> MetadataResponse {
        let partition = |partition_index| MetadataResponsePartition {
            partition_index,
            leader_id: 1,
            leader_epoch: 0,
            replica_nodes: vec![1],
            isr_nodes: vec![1],
            ..Default::default()
        };
        let topic = MetadataResponseTopic {
            name: Some(TOPIC.to_owned()),
            topic_id: Uuid::from_u128(7),
            partitions: (0..self.partitions).map(partition).collect(),
            ..Default::default()
        };
        let (host, port) = (self.address.ip().to_string(), self.address.port().into());
        let brokers = vec![MetadataResponseBroker { node_id: 1, host, port, rack: None }];
        MetadataResponse { brokers, controller_id: 1, topics: vec![topic], ..Default::default() }
    }
}

fn versions(_: ApiVersionsRequest) -> ApiVersionsResponse {
    // librdkafka looks for old versions to decide what a broker can do.
    let version = |(key, max_version): (ApiKey, i16)| ApiVersion { api_key: key.number(), min_version: 0, max_version };
    ApiVersionsResponse { api_keys: VERSIONS.map(version).into(), ..Default::default() }
}

fn list_offsets(request: ListOffsetsRequest) -> ListOffsetsResponse {
    let start = |partition_index| ListOffsetsPartitionResponse { partition_index, offset: 0, ..Default::default() };
    let topics = request.topics.into_iter().map(|topic| ListOffsetsTopicResponse {
        partitions: topic.partitions.iter().map(|one| start(one.partition_index)).collect(),
        name: topic.name,
    });
    ListOffsetsResponse { topics: topics.collect(), ..Default::default() }
}

/// Makes the consumer the only member of its group.
fn join(mut request: JoinGroupRequest) -> JoinGroupResponse {
    let protocol = request.protocols.remove(0);
    let member =
        JoinGroupResponseMember { member_id: MEMBER.to_owned(), group_instance_id: None, metadata: protocol.metadata };
    JoinGroupResponse {
        generation_id: 1,
        protocol_name: Some(protocol.name),
        leader: MEMBER.to_owned(),
        member_id: MEMBER.to_owned(),
        members: vec![member],
        ..Default::default()
    }
}

fn committed(request: OffsetFetchRequest) -> OffsetFetchResponse {
    let start =
        |partition_index| OffsetFetchResponsePartition { partition_index, committed_offset: 0, ..Default::default() };
    let topics = request.topics.into_iter().flatten().map(|topic| OffsetFetchResponseTopic {
        partitions: topic.partition_indexes.into_iter().map(start).collect(),
        name: topic.name,
    });
    OffsetFetchResponse { topics: topics.collect(), ..Default::default() }
}

fn commit(request: OffsetCommitRequest) -> OffsetCommitResponse {
    let done = |partition_index| OffsetCommitResponsePartition { partition_index, error_code: 0 };
    let topics = request.topics.into_iter().map(|topic| OffsetCommitResponseTopic {
        partitions: topic.partitions.iter().map(|one| done(one.partition_index)).collect(),
        name: topic.name,
        topic_id: topic.topic_id,
    });
    OffsetCommitResponse { topics: topics.collect(), ..Default::default() }
}
