//! A proxy that makes a node look like another source: an old one without topic ids, or one with a damaged batch.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use bytes::BytesMut;
use highwater_protocol::api::ApiKey;
use highwater_protocol::frame;
use highwater_protocol::message::{ApiVersionsResponse, FetchResponse, Message};
use highwater_protocol::wire::{Payload, Reader};
use highwater_tests::loopback::unused_address;
use highwater_tests::node::TestNode;
use highwater_tests::process::any_port;
use highwater_tests::wire::Wire;

use super::{OneNodeCluster, SETTINGS};

/// The highest versions of Kafka 2.4, which has no topic ids.
const OLD_VERSIONS: [(ApiKey, i16); 4] =
    [(ApiKey::Metadata, 9), (ApiKey::Fetch, 11), (ApiKey::ListOffsets, 5), (ApiKey::OffsetForLeaderEpoch, 3)];

/// What the proxy does, and what it has seen.
#[derive(Default)]
pub(super) struct Proxy {
    pub(super) is_old: bool,
    /// Whether it changes the last byte of the records in each response.
    pub(super) damages: AtomicBool,
    pub(super) connections: AtomicUsize,
    /// The ListOffsets requests that were answered.
    pub(super) listings: AtomicUsize,
}

impl Proxy {
    /// Starts a node that advertises the proxy, with a topic `t`. Its wire goes past the proxy, to the returned address.
    pub(super) fn start(self) -> (Arc<Self>, OneNodeCluster, SocketAddr) {
        let listener = TcpListener::bind(any_port()).expect("a port");
        // The node prints only its advertised address.
        let inner = unused_address();
        let [bound, advertised] =
            [inner, listener.local_addr().expect("an address")].map(|one| format!("PLAINTEXT://{one}"));
        let settings = [SETTINGS, &[("listeners", &bound), ("advertised.listeners", &advertised)]].concat();
        let node = TestNode::builder().configured_listeners().start(&settings);
        let mut fixture = OneNodeCluster { node, wire: Wire::connect(inner).expect("connects") };
        fixture.create_topic(1, &[]);

        let proxy = Arc::new(self);
        let shared = Arc::clone(&proxy);
        std::thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let proxy = Arc::clone(&shared);
                proxy.connections.fetch_add(1, Ordering::SeqCst);
                std::thread::spawn(move || proxy.forward(client, inner));
            }
        });
        (proxy, fixture, inner)
    }

    fn forward(&self, mut client: TcpStream, fixture: SocketAddr) -> io::Result<()> {
        let mut fixture = TcpStream::connect(fixture)?;
        loop {
            let request = read_frame(&mut client)?;
            fixture.write_all(&request)?;
            let number = |at: usize| i16::from_be_bytes([request[at], request[at + 1]]);
            let (key, version, response) = (ApiKey::from_number(number(4)), number(6), read_frame(&mut fixture)?);
            client.write_all(&match key {
                Some(ApiKey::ApiVersions) if self.is_old => changed(&response, version, lower_versions),
                Some(ApiKey::Fetch) if self.damages.load(Ordering::SeqCst) => changed(&response, version, damage),
                _ => response,
            })?;
            self.listings.fetch_add(usize::from(key == Some(ApiKey::ListOffsets)), Ordering::SeqCst);
        }
    }
}

/// Returns a frame with its length.
fn read_frame(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut length = [0; frame::LENGTH_BYTES];
    stream.read_exact(&mut length)?;
    let mut frame = length.to_vec();
    frame.resize(length.len() + u32::from_be_bytes(length) as usize, 0);
    stream.read_exact(&mut frame[length.len()..])?;
    Ok(frame)
}

fn changed<M: Message>(response: &[u8], version: i16, change: fn(&mut M)) -> Vec<u8> {
    let mut reader = Reader::new(BytesMut::from(&response[frame::LENGTH_BYTES..]));
    let correlation_id = frame::response_header(&mut reader, M::KEY, version).expect("a header");
    let mut body = M::decode(&mut reader, version).expect("a response");
    change(&mut body);
    frame::concatenated(&frame::response(correlation_id, &body, version).expect("encodes")).to_vec()
}

fn lower_versions(response: &mut ApiVersionsResponse) {
    for api in &mut response.api_keys {
        let old = OLD_VERSIONS.iter().find(|(key, _)| key.number() == api.api_key);
        api.max_version = old.map_or(api.max_version, |(_, version)| *version);
    }
}

fn damage(response: &mut FetchResponse) {
    for partition in response.responses.iter_mut().flat_map(|topic| &mut topic.partitions) {
        let mut records =
            partition.records.as_ref().and_then(Payload::bytes).map(|bytes| bytes.to_vec()).unwrap_or_default();
        if let Some(last) = records.last_mut() {
            *last ^= 1;
        }
        partition.records = Some(Payload::Bytes(records.into()));
    }
}
