//! Every API version that the broker advertises works.

use std::collections::BTreeSet;

use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::*;
use highwater_protocol::wire::Reader;
use highwater_tests::calls;
use highwater_tests::node::TestNode;
use highwater_tests::wire::Wire;

/// Returns the keys that the broker must advertise. `protocol/tests/proofs/coverage.rs` checks their versions against
/// Kafka's.
fn served_keys() -> impl Iterator<Item = ApiKey> {
    ApiKey::ALL.iter().copied()
}

#[test]
fn the_keys_and_versions_are_those_of_kafka() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    let request = ApiVersionsRequest {
        client_software_name: "test".to_owned(),
        client_software_version: "1".to_owned(),
        ..ApiVersionsRequest::default()
    };
    let served: Vec<_> = served_keys().map(|key| (key.number(), key.advertised().0, key.advertised().1)).collect();
    for version in 0..=5 {
        let answer = wire.call(&request, version).expect("answers");
        assert_eq!(answer.error_code, 0);
        let mut found: Vec<_> =
            answer.api_keys.iter().map(|key| (key.api_key, key.min_version, key.max_version)).collect();
        found.sort_unstable();
        assert_eq!(found, served, "in version {version}");
        let supported = answer.supported_features.iter().map(|of| (of.name.as_str(), of.min_version, of.max_version));
        // Level 0 was not read by older clients (KAFKA-17011).
        let expected = vec![
            ("group.version", 0, 1),
            ("highwater.version", 1, 17),
            ("share.version", 0, 2),
            ("transaction.version", 0, 2),
        ];
        let expected = if version >= 4 { expected } else { Vec::new() };
        assert_eq!(supported.collect::<Vec<_>>(), expected, "in version {version}");
        let finalized = answer.finalized_features.iter().map(|of| (of.name.as_str(), of.max_version_level));
        let expected =
            vec![("group.version", 1), ("highwater.version", 17), ("share.version", 2), ("transaction.version", 2)];
        let expected = if version >= 3 { expected } else { Vec::new() };
        assert_eq!(finalized.collect::<Vec<_>>(), expected, "in version {version}");
    }
}

#[test]
fn an_unknown_version_of_api_versions_is_answered_in_version_0() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    // A header of version 2 with a client id and no tags, and a body that nobody knows.
    let frame = [0, 18, 0x7f, 0xff, 0, 0, 0, 9, 0, 1, b'x', 0, 0xff, 0xff, 0xff];
    let length = i32::try_from(frame.len()).expect("small").to_be_bytes();
    wire.send_bytes(&[&length[..], &frame].concat()).expect("sends");
    let mut reader = Reader::new(wire.receive_frame().expect("answers"));
    assert_eq!(reader.i32(), Ok(9), "the correlation id, and no tags behind it");
    let answer = ApiVersionsResponse::decode(&mut reader, 0).expect("version 0");
    reader.finish().expect("and nothing else");
    assert_eq!(ErrorCode::from_number(answer.error_code), ErrorCode::UnsupportedVersion);
    assert_eq!(answer.api_keys.iter().map(|key| key.api_key).collect::<Vec<_>>(), [18]);
    calls::metadata(&mut wire, None).expect("the connection is still good");
}

#[test]
fn software_names_out_of_form_are_refused() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    let request = ApiVersionsRequest {
        client_software_name: "a b".to_owned(),
        client_software_version: "1".to_owned(),
        ..ApiVersionsRequest::default()
    };
    let answer = wire.call(&request, 3).expect("answers");
    assert_eq!(ErrorCode::from_number(answer.error_code), ErrorCode::InvalidRequest);
}

/// A connection, and the keys that were sent on it.
struct Asker {
    wire: Wire,
    asked: BTreeSet<ApiKey>,
}

impl Asker {
    /// Sends a request in every version, and checks that the response decodes to its last byte.
    fn ask<R: Request>(&mut self, request: &R) {
        let (low, high) = R::KEY.versions();
        for version in low..=high {
            if let Err(error) = self.wire.call(request, version) {
                panic!("{} version {version}: {error}", R::KEY.name());
            }
        }
        self.asked.insert(R::KEY);
    }

    /// Sends the default request of a key, unless the key was sent before.
    fn ask_default<R: Request>(&mut self) {
        if !self.asked.contains(&R::KEY) {
            self.ask(&R::default());
        }
    }
}

#[test]
fn every_version_of_every_key_is_answered() {
    let node = TestNode::start(&[]);
    let wire = node.connect();
    let mut asker = Asker { wire, asked: BTreeSet::new() };
    asker.ask(&ProduceRequest { acks: 1, ..Default::default() });
    asker.ask(&FetchRequest { session_epoch: -1, ..Default::default() });
    asker.ask(&ListOffsetsRequest { replica_id: -1, ..Default::default() });
    asker.ask(&MetadataRequest { topics: Some(Vec::new()), ..Default::default() });
    asker.ask(&ApiVersionsRequest {
        client_software_name: "test".to_owned(),
        client_software_version: "1".to_owned(),
        ..Default::default()
    });
    asker.ask(&CreateTopicsRequest { timeout_ms: 1000, ..Default::default() });
    asker.ask(&InitProducerIdRequest { producer_id: -1, producer_epoch: -1, ..Default::default() });
    asker.ask(&OffsetForLeaderEpochRequest { replica_id: -1, ..Default::default() });
    asker.ask(&OffsetFetchRequest { topics: Some(Vec::new()), ..Default::default() });
    asker.ask(&DescribeClusterRequest { endpoint_type: 1, ..Default::default() });
    asker.ask(&DescribeTopicPartitionsRequest { response_partition_limit: 10, ..Default::default() });

    macro_rules! ask_defaults {
        ($($request:ident, $response:ident, $origin:ident;)*) => {
            $(asker.ask_default::<$request>();)*
        };
    }
    highwater_protocol::with_all_messages!(ask_defaults);
    assert_eq!(asker.asked, served_keys().collect(), "all that is advertised was asked");
}

#[test]
fn the_versions_of_produce_that_are_advertised_and_refused_end_the_connection_with_a_word() {
    let node = TestNode::start(&[]);
    for version in 0..3 {
        let mut wire = node.connect();
        // Key 0, the version, a correlation id, no client id, acks 1, a timeout, no topics.
        let mut frame = vec![0, 0, 0, version, 0, 0, 0, 1, 0xff, 0xff, 0, 1, 0, 0, 3, 0xe8, 0, 0, 0, 0];
        frame.splice(0..0, 20i32.to_be_bytes());
        wire.send_bytes(&frame).expect("sends");
        wire.receive_frame().expect_err("the connection is closed");
        let line =
            node.process.wait_for_log("connection closed", std::time::Duration::from_secs(10)).expect("it says why");
        assert!(line.contains("Produce") && line.contains(&format!("version {version}")), "{line}");
    }
}
