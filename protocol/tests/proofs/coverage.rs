//! The API keys that Highwater must support and their versions, written down independently of the specs.

use std::collections::BTreeSet;

use bytes::BytesMut;
use highwater_protocol::api::ApiKey;
use highwater_protocol::frame::{self, RequestHeader};
use highwater_protocol::message::{ApiVersionsResponse, HeartbeatResponse, OffsetDeleteRequest};
use highwater_protocol::wire::Reader;

use crate::messages::ALL;

/// Number, name, lowest version, highest version, first flexible version.
type Row = (i16, &'static str, i16, i16, Option<i16>);

/// The highest version is the highest stable one of Kafka 4.4.0. The lowest is that of Kafka 3.9, except for four keys:
/// - Produce 0 to 2 and Fetch 0 to 3 use message formats 0 and 1, which Highwater does not support (Kafka 4.0 removed
///   them too);
/// - OffsetCommit 0 and OffsetFetch 0 use offsets in ZooKeeper.
///
/// Keys 90, 91 and 92 are newer than 3.9 and start at 0. Keys 76 to 79 start at 1, as in Kafka 4.4.
#[rustfmt::skip]
const KEYS: &[Row] = &[
    (0, "Produce", 3, 13, Some(9)),
    (1, "Fetch", 4, 18, Some(12)),
    (2, "ListOffsets", 0, 11, Some(6)),
    (3, "Metadata", 0, 13, Some(9)),
    (8, "OffsetCommit", 1, 10, Some(8)),
    (9, "OffsetFetch", 1, 10, Some(6)),
    (10, "FindCoordinator", 0, 6, Some(3)),
    (11, "JoinGroup", 0, 9, Some(6)),
    (12, "Heartbeat", 0, 4, Some(4)),
    (13, "LeaveGroup", 0, 5, Some(4)),
    (14, "SyncGroup", 0, 5, Some(4)),
    (15, "DescribeGroups", 0, 6, Some(5)),
    (16, "ListGroups", 0, 5, Some(3)),
    (17, "SaslHandshake", 0, 1, None),
    (18, "ApiVersions", 0, 5, Some(3)),
    (19, "CreateTopics", 0, 7, Some(5)),
    (20, "DeleteTopics", 0, 6, Some(4)),
    (21, "DeleteRecords", 0, 2, Some(2)),
    (22, "InitProducerId", 0, 5, Some(2)),
    (23, "OffsetForLeaderEpoch", 0, 4, Some(4)),
    (24, "AddPartitionsToTxn", 0, 5, Some(3)),
    (25, "AddOffsetsToTxn", 0, 4, Some(3)),
    (26, "EndTxn", 0, 5, Some(3)),
    (27, "WriteTxnMarkers", 0, 2, Some(1)),
    (28, "TxnOffsetCommit", 0, 6, Some(3)),
    (29, "DescribeAcls", 0, 3, Some(2)),
    (30, "CreateAcls", 0, 3, Some(2)),
    (31, "DeleteAcls", 0, 3, Some(2)),
    (32, "DescribeConfigs", 0, 4, Some(4)),
    (33, "AlterConfigs", 0, 2, Some(2)),
    (34, "AlterReplicaLogDirs", 0, 2, Some(2)),
    (35, "DescribeLogDirs", 0, 5, Some(2)),
    (36, "SaslAuthenticate", 0, 2, Some(2)),
    (37, "CreatePartitions", 0, 3, Some(2)),
    (42, "DeleteGroups", 0, 3, Some(2)),
    (43, "ElectLeaders", 0, 2, Some(2)),
    (44, "IncrementalAlterConfigs", 0, 1, Some(1)),
    (45, "AlterPartitionReassignments", 0, 1, Some(0)),
    (46, "ListPartitionReassignments", 0, 0, Some(0)),
    (47, "OffsetDelete", 0, 0, None),
    (48, "DescribeClientQuotas", 0, 1, Some(1)),
    (49, "AlterClientQuotas", 0, 1, Some(1)),
    (50, "DescribeUserScramCredentials", 0, 0, Some(0)),
    (51, "AlterUserScramCredentials", 0, 0, Some(0)),
    (55, "DescribeQuorum", 0, 2, Some(0)),
    (57, "UpdateFeatures", 0, 2, Some(0)),
    (60, "DescribeCluster", 0, 2, Some(0)),
    (61, "DescribeProducers", 0, 0, Some(0)),
    (64, "UnregisterBroker", 0, 0, Some(0)),
    (65, "DescribeTransactions", 0, 0, Some(0)),
    (66, "ListTransactions", 0, 2, Some(0)),
    (68, "ConsumerGroupHeartbeat", 0, 1, Some(0)),
    (69, "ConsumerGroupDescribe", 0, 1, Some(0)),
    (74, "ListConfigResources", 0, 1, Some(0)),
    (75, "DescribeTopicPartitions", 0, 0, Some(0)),
    (76, "ShareGroupHeartbeat", 1, 1, Some(0)),
    (77, "ShareGroupDescribe", 1, 1, Some(0)),
    (78, "ShareFetch", 1, 2, Some(0)),
    (79, "ShareAcknowledge", 1, 2, Some(0)),
    (90, "DescribeShareGroupOffsets", 0, 1, Some(0)),
    (91, "AlterShareGroupOffsets", 0, 0, Some(0)),
    (92, "DeleteShareGroupOffsets", 0, 0, Some(0)),
    // Kafka does not have these.
    (32000, "DescribeNodes", 0, 0, Some(0)),
    (32001, "AlterNodes", 0, 0, Some(0)),
    (32002, "DescribeEvents", 0, 0, Some(0)),
    (32003, "DescribeLags", 0, 0, Some(0)),
    (32004, "ReceiveRecords", 0, 0, Some(0)),
    (32005, "SettleRecords", 0, 0, Some(0)),
    (32006, "AlterSubscriptions", 0, 0, Some(0)),
    (32007, "DescribeSubscriptions", 0, 0, Some(0)),
    (32008, "DescribeRemoteStorage", 0, 0, Some(0)),
    (32009, "RestoreBackup", 0, 0, Some(0)),
    (32010, "ImportUsers", 0, 0, Some(0)),
    (32011, "AlterMirrors", 0, 0, Some(0)),
    (32012, "DescribeMirrors", 0, 0, Some(0)),
    (32013, "AlterLimits", 0, 0, Some(0)),
    (32014, "DescribeLimits", 0, 0, Some(0)),
    (32015, "AlterUserGroups", 0, 0, Some(0)),
    (32016, "DescribeUserGroups", 0, 0, Some(0)),
    (32017, "DescribeIdentity", 0, 0, Some(0)),
    (32018, "EndSessions", 0, 0, Some(0)),
    (32019, "DescribeSizes", 0, 0, Some(0)),
    (32020, "DescribeLoad", 0, 0, Some(0)),
    (32021, "DescribeFailedRecords", 0, 0, Some(0)),
    (32022, "DescribeActivity", 0, 0, Some(0)),
    (32023, "DescribeRebalances", 0, 0, Some(0)),
    (32024, "RotatePassword", 0, 0, Some(0)),
];

#[test]
fn all_required_keys_and_versions_are_supported() {
    assert_eq!(ApiKey::ALL.len(), KEYS.len());
    for (key, &(number, name, low, high, flexible)) in ApiKey::ALL.iter().zip(KEYS) {
        assert_eq!((key.number(), key.name()), (number, name));
        assert_eq!((key.versions(), key.flexible_from()), ((low, high), flexible), "{name}");
        assert_eq!(ApiKey::from_number(number), Some(*key));
    }
    let absent = (i16::MIN..=i16::MAX).filter(|number| ApiKey::from_number(*number).is_none()).count();
    assert_eq!(absent, 65536 - KEYS.len());
}

#[test]
fn every_key_has_a_request_and_a_response_in_the_same_versions() {
    let found: BTreeSet<_> = ALL.iter().map(|entry| (entry.key.number(), entry.is_request)).collect();
    assert_eq!(found.len(), ALL.len());
    assert_eq!(found, KEYS.iter().flat_map(|(number, ..)| [(*number, true), (*number, false)]).collect());
    for entry in ALL.iter() {
        let kind = if entry.is_request { "Request" } else { "Response" };
        assert_eq!(entry.spec.name, format!("{}{kind}", entry.key.name()));
        assert_eq!((entry.spec.versions.low, entry.spec.versions.high), entry.key.versions(), "{}", entry.spec.name);
        assert_eq!(entry.spec.flexible, entry.key.flexible_from(), "{}", entry.spec.name);
    }
}

#[test]
fn versions_outside_the_range_are_rejected() {
    for entry in ALL.iter() {
        let (low, high) = entry.key.versions();
        for version in [low - 1, high + 1, i16::MIN, i16::MAX] {
            let refused = (entry.decode)(BytesMut::from(&[0; 64][..]), version);
            let text = refused.expect_err("unknown").to_string();
            assert_eq!(text, format!("{} version {version} is not supported; {low} to {high} are", entry.key.name()));
        }
    }
}

#[test]
fn header_versions_follow_flexible_messages() {
    for entry in ALL.iter() {
        for version in entry.versions() {
            let flexible = entry.key.flexible_from().is_some_and(|from| version >= from);
            let wanted = match (entry.is_request, flexible) {
                (true, false) => 1,
                (true, true) => 2,
                (false, true) if entry.key != ApiKey::ApiVersions => 1,
                (false, _) => 0,
            };
            let found = if entry.is_request {
                entry.key.request_header_version(version)
            } else {
                entry.key.response_header_version(version)
            };
            assert_eq!(found, wanted, "{}", entry.at(version));
        }
    }
}

/// A client reads the response to ApiVersions before it knows the broker's versions, so its header never has tags.
#[test]
fn the_header_of_an_api_versions_response_is_always_the_oldest() {
    for version in 0..=5 {
        let frame = frame::response(7, &ApiVersionsResponse { error_code: 35, ..Default::default() }, version);
        let bytes = frame::concatenated(&frame.expect("encodes"));
        assert_eq!(bytes[4..10], [0, 0, 0, 7, 0, 35], "version {version}");
    }
    let flexible = frame::concatenated(&frame::response(7, &HeartbeatResponse::default(), 4).expect("encodes"));
    assert_eq!(flexible[..9], [0, 0, 0, 12, 0, 0, 0, 7, 0], "a length, a correlation id, no tags");
}

/// The client id has a two-byte length in header version 2 too, so that a broker can read it in any version.
#[test]
fn request_headers_survive_encoding() {
    let chunks = frame::request(9, "me", &OffsetDeleteRequest::default(), 0).expect("encodes");
    let bytes = frame::concatenated(&chunks);
    assert_eq!(bytes[4..16], [0, 47, 0, 0, 0, 0, 0, 9, 0, 2, b'm', b'e']);
    for (tags, version) in [(&[][..], 2), (&[0][..], 3), (&[2, 0, 1, 5, 9, 0][..], 4)] {
        let fixed = [0, 18, 0, version, 0, 0, 0, 9, 0, 2, b'm', b'e'];
        let mut reader = Reader::new(BytesMut::from(&[&fixed[..], tags, &[42]].concat()[..]));
        let header = RequestHeader::decode(&mut reader).expect("decodes");
        let wanted =
            RequestHeader { key: 18, version: version.into(), correlation_id: 9, client_id: Some("me".to_owned()) };
        assert_eq!((header, reader.i8(), reader.remaining()), (wanted, Ok(42), 0));
    }
}

/// librdkafka derives its features from the lowest advertised version of Produce.
#[test]
fn only_produce_advertises_unsupported_versions() {
    for key in ApiKey::ALL {
        let (low, high) = key.versions();
        let wanted = if *key == ApiKey::Produce { (0, 13) } else { (low, high) };
        assert_eq!(key.advertised(), wanted, "{}", key.name());
    }
}
