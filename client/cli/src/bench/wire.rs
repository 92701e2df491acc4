//! A blocking connection. The load generator must cost less than the broker, so it works without an async runtime.

use std::collections::{BTreeSet, HashMap};
use std::io::{BufReader, IoSlice, Read, Write};
use std::time::{Duration, Instant};

use bytes::BytesMut;
use highwater_client::Client;
use highwater_client::internal::{BlockingStream, ClientExt};
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::frame;
use highwater_protocol::message::metadata_request::{MetadataRequest, MetadataRequestTopic};
use highwater_protocol::message::{ApiVersionsRequest, ApiVersionsResponse, Message, MetadataResponse, Request};
use highwater_protocol::wire::Reader;
use uuid::Uuid;

use crate::failure::Failure;

/// The client id in requests.
pub(super) const CLIENT_ID: &str = "highwater-bench";
/// The maximum size of a response frame. A larger frame is treated as an error.
const LARGEST_FRAME: usize = 256 << 20;
/// How long a read or write may block.
const IO_TIMEOUT: Duration = Duration::from_secs(60);
/// How long to wait until all partitions of a new topic have leaders.
const LEADER_TIMEOUT: Duration = Duration::from_secs(30);
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A connection to one broker.
pub(super) struct Wire {
    reader: BufReader<BlockingStream>,
    versions: HashMap<i16, (i16, i16)>,
    correlation_id: i32,
}

impl Wire {
    /// Connects as the client does, and asks for the broker's API versions.
    pub(super) fn connect(client: &Client, address: &str) -> Result<Self, Failure> {
        let stream = crate::block_on(async { Ok(client.open_blocking(address).await?) })?;
        let socket = stream.socket();
        socket.set_read_timeout(Some(IO_TIMEOUT))?;
        socket.set_write_timeout(Some(IO_TIMEOUT))?;
        crate::platform::avoid_pacing(socket);
        let reader = BufReader::with_capacity(64 << 10, stream);
        let mut wire = Self { reader, versions: HashMap::new(), correlation_id: 0 };
        wire.versions = wire.ask_versions()?;
        Ok(wire)
    }

    fn ask_versions(&mut self) -> Result<HashMap<i16, (i16, i16)>, Failure> {
        let response: ApiVersionsResponse = self.call_at(&ApiVersionsRequest::default(), 0)?;
        check(response.error_code, "ApiVersions")?;
        Ok(response.api_keys.iter().map(|api| (api.api_key, (api.min_version, api.max_version))).collect())
    }

    /// Returns the highest version that both sides support, up to `highest`.
    pub(super) fn version(&self, key: ApiKey, highest: i16) -> Result<i16, Failure> {
        let (low, high) = key.versions();
        let Some(&(broker_low, broker_high)) = self.versions.get(&key.number()) else {
            return Err(Failure::error(format!("the node does not support {}", key.name())));
        };
        let version = high.min(broker_high).min(highest);
        if version < low.max(broker_low) {
            return Err(Failure::error(format!(
                "{}: the node supports versions {broker_low} to {broker_high}, this client {low} to {}",
                key.name(),
                high.min(highest)
            )));
        }
        Ok(version)
    }

    /// Sends a request and waits for its response.
    pub(super) fn call<R: Request>(&mut self, request: &R) -> Result<R::Response, Failure> {
        let version = self.version(R::KEY, i16::MAX)?;
        self.call_at(request, version)
    }

    fn call_at<R: Request>(&mut self, request: &R, version: i16) -> Result<R::Response, Failure> {
        let correlation_id = self.next_correlation_id();
        let chunks = frame::request(correlation_id, CLIENT_ID, request, version)
            .map_err(|error| Failure::error(format!("{}: {error}", R::KEY.name())))?;
        self.write(&mut [IoSlice::new(&frame::concatenated(&chunks))])?;
        let frame = self.frame()?;
        decode::<R::Response>(frame, version)
    }

    /// Returns the correlation id of the next request.
    pub(super) fn next_correlation_id(&mut self) -> i32 {
        self.correlation_id = self.correlation_id.wrapping_add(1) & i32::MAX;
        self.correlation_id
    }

    /// Writes all parts.
    pub(super) fn write(&mut self, parts: &mut [IoSlice<'_>]) -> Result<(), Failure> {
        let mut left = parts;
        while !left.is_empty() {
            match self.reader.get_mut().write_vectored(left) {
                Ok(0) => return Err(Failure::error("the node closed the connection")),
                Ok(written) => IoSlice::advance_slices(&mut left, written),
                Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
                Err(error) => return Err(io_failure("writing to", &error)),
            }
        }
        self.reader.get_mut().flush().map_err(|error| io_failure("writing to", &error))
    }

    /// Reads the length of the next frame.
    pub(super) fn frame_length(&mut self) -> Result<usize, Failure> {
        let mut prefix = [0u8; frame::LENGTH_BYTES];
        self.fill(&mut prefix)?;
        frame::checked_length(i32::from_be_bytes(prefix), LARGEST_FRAME)
            .map_err(|error| Failure::error(error.to_string()))
    }

    /// Reads the next frame, without its length.
    pub(super) fn frame(&mut self) -> Result<BytesMut, Failure> {
        let length = self.frame_length()?;
        let mut frame = BytesMut::zeroed(length);
        self.fill(&mut frame)?;
        Ok(frame)
    }

    /// Reads until `bytes` is full.
    pub(super) fn fill(&mut self, bytes: &mut [u8]) -> Result<(), Failure> {
        self.reader.read_exact(bytes).map_err(|error| io_failure("reading from", &error))
    }

    /// Waits for input until the given time, and returns whether there is some.
    pub(super) fn readable(&mut self, until: Instant) -> Result<bool, Failure> {
        if !self.reader.buffer().is_empty() || self.reader.get_mut().has_buffered() {
            return Ok(true);
        }
        let left = until.saturating_duration_since(Instant::now());
        let timeout = rustix::event::Timespec {
            tv_sec: i64::try_from(left.as_secs()).unwrap_or(i64::MAX),
            tv_nsec: i64::from(left.subsec_nanos()),
        };
        let mut polled = [rustix::event::PollFd::new(self.reader.get_ref().socket(), rustix::event::PollFlags::IN)];
        match rustix::event::poll(&mut polled, Some(&timeout)) {
            Ok(ready) => Ok(ready > 0),
            Err(rustix::io::Errno::INTR) => Ok(false),
            Err(error) => Err(Failure::error(format!("waiting for the node: {error}"))),
        }
    }
}

/// Explains why reading from or writing to the broker failed.
fn io_failure(doing: &str, error: &std::io::Error) -> Failure {
    use std::io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof, WouldBlock};
    Failure::error(match error.kind() {
        UnexpectedEof | ConnectionReset | BrokenPipe => "the node closed the connection".to_owned(),
        WouldBlock => format!("{doing} the node: no progress within {IO_TIMEOUT:?}"),
        _ => format!("{doing} the node: {error}"),
    })
}

/// Decodes a response.
pub(super) fn decode<M: Message>(frame: BytesMut, version: i16) -> Result<M, Failure> {
    let wrong = |error| Failure::error(format!("the node's {} response does not decode: {error}", M::KEY.name()));
    let mut reader = Reader::new(frame);
    frame::response_header(&mut reader, M::KEY, version).map_err(wrong)?;
    M::decode(&mut reader, version).map_err(wrong)
}

/// Returns an error if a response has an error code.
pub(super) fn check(code: i16, what: &str) -> Result<(), Failure> {
    let code = ErrorCode::from_number(code);
    if code.is_none() { Ok(()) } else { Err(Failure::error(format!("{what}: {code}"))) }
}

/// A topic and its leaders.
#[derive(Clone, Debug)]
pub(super) struct BenchTopic {
    /// The topic's name.
    pub(super) name: String,
    /// The topic's id, or nil if the broker has no topic ids.
    pub(super) id: Uuid,
    /// The address of each partition's leader.
    pub(super) leaders: Vec<String>,
}

/// Looks up a topic, and waits until its partitions have leaders. Brokers may not know a new topic yet.
pub(super) fn topic(client: &Client, name: &str, is_new: bool) -> Result<BenchTopic, Failure> {
    let mut wire = first_wire(client)?;
    let deadline = Instant::now() + LEADER_TIMEOUT;
    loop {
        let metadata = describe(&mut wire, name)?;
        let found = metadata.topics.first().ok_or_else(|| Failure::error("the node did not answer for the topic"))?;
        let code = ErrorCode::from_number(found.error_code);
        if code == ErrorCode::UnknownTopicOrPartition && !is_new {
            return Err(Failure::NotFound(format!(
                "topic {name} does not exist; create it with `highwater topic create {name}`"
            )));
        } else if code.is_none() && found.partitions.iter().all(|partition| partition.leader_id >= 0) {
            return leaders(&metadata, name);
        } else if !code.is_none() && !code.is_retriable() {
            return Err(Failure::error(format!("topic {name}: {code}")));
        }
        if Instant::now() > deadline {
            return Err(Failure::TimedOut(format!(
                "some partitions of topic {name} have no leader after {LEADER_TIMEOUT:?}"
            )));
        }
        std::thread::sleep(LEADER_POLL_INTERVAL);
    }
}

/// Connects to the first broker that answers.
fn first_wire(client: &Client) -> Result<Wire, Failure> {
    let mut last = Failure::error("no bootstrap address");
    for address in client.bootstrap() {
        match Wire::connect(client, address) {
            Ok(wire) => return Ok(wire),
            Err(failed) => last = failed,
        }
    }
    Err(last)
}

fn describe(wire: &mut Wire, name: &str) -> Result<MetadataResponse, Failure> {
    let topic = MetadataRequestTopic { topic_id: Uuid::nil(), name: Some(name.to_owned()) };
    wire.call(&MetadataRequest {
        topics: Some(vec![topic]),
        allow_auto_topic_creation: false,
        ..MetadataRequest::default()
    })
}

fn leaders(metadata: &MetadataResponse, name: &str) -> Result<BenchTopic, Failure> {
    let topic = metadata.topics.first().ok_or_else(|| Failure::error("the node did not answer for the topic"))?;
    let mut partitions: Vec<_> = topic.partitions.iter().collect();
    partitions.sort_by_key(|partition| partition.partition_index);
    let mut leaders = Vec::new();
    for partition in partitions {
        let Some(broker) = metadata.brokers.iter().find(|broker| broker.node_id == partition.leader_id) else {
            return Err(Failure::error(format!("a leader of topic {name} is not among the nodes")));
        };
        leaders.push(format!("{}:{}", broker.host, broker.port));
    }
    Ok(BenchTopic { name: name.to_owned(), id: topic.topic_id, leaders })
}

/// The work of one connection: partitions with the same leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ConnectionPlan {
    /// The broker's address.
    pub(super) leader: String,
    /// The partitions to read or write.
    pub(super) partitions: Vec<i32>,
}

/// Distributes the partitions over this many connections to each leader.
pub(super) fn connection_plans(topic: &BenchTopic, connections: usize) -> Vec<ConnectionPlan> {
    let connections = connections.max(1);
    let brokers: BTreeSet<&String> = topic.leaders.iter().collect();
    let mut plans = Vec::new();
    for leader in brokers {
        let led = (0..).zip(&topic.leaders).filter(|(_, other)| *other == leader);
        let led: Vec<i32> = led.map(|(partition, _)| partition).collect();

        for connection in 0..connections {
            // With more connections than partitions, several connections use the same partition.
            let first = connection % led.len();
            let partitions = led.iter().copied().skip(first).step_by(connections).collect();
            plans.push(ConnectionPlan { leader: leader.clone(), partitions });
        }
    }
    plans
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(leaders: &str, connections: usize, expected: &[(&str, &[i32])]) {
        let leaders = leaders.chars().map(String::from).collect();
        let topic = BenchTopic { name: "bench".to_owned(), id: Uuid::nil(), leaders };
        let expected: Vec<ConnectionPlan> = expected
            .iter()
            .map(|(leader, partitions)| ConnectionPlan {
                leader: (*leader).to_owned(),
                partitions: partitions.to_vec(),
            })
            .collect();
        assert_eq!(connection_plans(&topic, connections), expected);
    }

    #[test]
    fn every_partition_has_a_connection_to_its_leader() {
        check("aaa", 1, &[("a", &[0, 1, 2])]);
        check("aaa", 2, &[("a", &[0, 2]), ("a", &[1])]);
        check("a", 2, &[("a", &[0]), ("a", &[0])]);
        check("abca", 1, &[("a", &[0, 3]), ("b", &[1]), ("c", &[2])]);
        check("aab", 2, &[("a", &[0]), ("a", &[1]), ("b", &[2]), ("b", &[2])]);
    }

    /// A broker that was killed gave "failed to fill whole buffer".
    #[test]
    fn the_end_of_the_connection_is_named() {
        let error = std::io::empty().read_exact(&mut [0]).expect_err("has no bytes");
        assert_eq!(io_failure("reading from", &error).to_string(), "the node closed the connection");
    }
}
