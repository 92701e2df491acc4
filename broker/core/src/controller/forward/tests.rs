//! Every kind of request and reply survives its encoding.

use std::collections::BTreeSet;
use std::sync::Arc;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch};
use highwater_protocol::message::{
    CreateTopicsRequest, DeleteTopicsRequest, Message as KafkaMessage, UpdateFeaturesRequest,
};
use highwater_protocol::testing::Chance;
use proptest::prelude::*;
use uuid::Uuid;

use super::envelope::Envelope;
use super::kafka::version;
use super::{ForwardError, decode, decode_reply, encode, encode_reply};
use crate::config::Settings;
use crate::controller::bucket::BucketEdit;
use crate::controller::features::Supported;
use crate::controller::image::{Listener, LogEnd, Partition, ReplicaId, SoleVoter};
use crate::controller::operations::Operation;
use crate::controller::registration::Registration;
use crate::controller::security::credentials::{Credential, CredentialEdit, ScramMechanism};
use crate::controller::security::rotations::NewPassword;
use crate::controller::security::{ClusterSecret, SECRET_BYTES};
use crate::controller::subscriptions::Subscription;
use crate::controller::{Reply, Request, mirrors};

fn sample<M: KafkaMessage>(chance: &mut Chance) -> M {
    M::sample(chance, version(M::KEY))
}

fn uuid(chance: &mut Chance) -> Uuid {
    Uuid::from_u64_pair(chance.bits(), chance.bits())
}

fn numbers(chance: &mut Chance) -> Vec<u64> {
    (0..chance.below(4)).map(|_| chance.bits()).collect()
}

fn node(chance: &mut Chance) -> i32 {
    i32::try_from(chance.below(1 << 31)).expect("below 2^31")
}

fn registration(chance: &mut Chance) -> Registration {
    let listener = |port: u64| Listener {
        name: format!("L{port}"),
        host: "here".to_owned(),
        port: u16::try_from(port).expect("few"),
    };
    Registration {
        node_id: node(chance),
        directory_id: uuid(chance),
        incarnation: chance.bits(),
        cluster_id: uuid(chance),
        rack: (chance.below(2) == 0).then(|| "rack".to_owned()),
        listeners: (0..chance.below(3)).map(listener).collect(),
        peer_address: "here:9093".to_owned(),
        founders: numbers(chance),
        given_up: chance.bits(),
        supported: Supported([("a".to_owned(), 0..=3), ("b".to_owned(), 2..=2)].into()),
    }
}

fn end(chance: &mut Chance) -> LogEnd {
    let last = EntryId { index: Index(chance.bits()), term: LeaderEpoch(node(chance)) };
    LogEnd { raft_id: chance.bits(), known_term: chance.bits(), last }
}

fn edit(chance: &mut Chance) -> CredentialEdit {
    let bytes = |chance: &mut Chance| chance.bits().to_be_bytes().to_vec();
    let credential = (chance.below(2) == 0).then(|| Credential {
        salt: bytes(chance),
        stored_key: bytes(chance),
        server_key: bytes(chance),
        iterations: node(chance),
        since: 0,
    });
    CredentialEdit { user: "a".to_owned(), mechanism: 2, credential, only_if_new: chance.below(2) == 0 }
}

fn new_password(chance: &mut Chance) -> NewPassword {
    let credentials = ScramMechanism::ALL.map(|mechanism| (mechanism, edit(chance).credential.unwrap_or_default()));
    NewPassword { user: "a".to_owned(), credentials: credentials.into(), overlap_ms: i64::from(node(chance)) }
}

/// Returns one request of each kind. The ids are those that the decoder draws: 1, 2 and so on. Add new kinds at
/// the end.
fn requests(chance: &mut Chance, fixed: &Arc<Settings>) -> Vec<Request> {
    let request: CreateTopicsRequest = sample(chance);
    let ids = (1..).map(Uuid::from_u128).take(request.topics.len()).collect();
    let old = DeleteTopicsRequest::sample(chance, 5);
    vec![
        Request::RegisterBroker(registration(chance)),
        Request::Fence { node_id: node(chance), directory_id: uuid(chance) },
        Request::MembershipReported { topic_id: uuid(chance), partition: node(chance), voters: numbers(chance) },
        Request::ReplaceReplica { topic_id: uuid(chance), partition: node(chance), raft_id: chance.bits() },
        Request::WithdrawReplica { topic_id: uuid(chance), partition: node(chance), end: end(chance) },
        Request::RecoverPartition { topic_id: uuid(chance), partition: node(chance), raft_id: chance.bits() },
        Request::RecoverEmpty { topic_id: uuid(chance), partition: node(chance), raft_id: chance.bits() },
        Request::CreateTopics { request, ids, fixed: Arc::clone(fixed) },
        Request::CreateOffsetsTopic { id: Uuid::from_u128(1), fixed: Arc::clone(fixed) },
        Request::CreateTransactionsTopic { id: Uuid::from_u128(1), fixed: Arc::clone(fixed) },
        Request::DeleteTopics(DeleteTopicsRequest { topic_names: old.topic_names, ..sample(chance) }),
        Request::CreatePartitions(sample(chance)),
        Request::AlterConfigs(sample(chance), Arc::clone(fixed)),
        Request::IncrementalAlterConfigs(sample(chance), Arc::clone(fixed)),
        Request::AllocateProducerIds,
        Request::AlterPartitionReassignments(sample(chance)),
        Request::UnregisterBroker(sample(chance)),
        Request::UpdateFeatures(sample(chance)),
        Request::UpdateFeatures(UpdateFeaturesRequest::sample(chance, 0)),
        Request::CreateAcls(sample(chance)),
        Request::DeleteAcls(sample(chance)),
        Request::AlterCredentials((0..chance.below(3)).map(|_| edit(chance)).collect()),
        Request::ImportUsers(sample(chance)),
        Request::AlterLimits(sample(chance)),
        Request::AlterUserGroups(sample(chance)),
        Request::StartLogin(Default::default()),
        Request::UpdateLogin(Default::default()),
        Request::EndLogin(vec![7]),
        Request::AlterQuotas(sample(chance)),
        Request::CreateSecret(ClusterSecret([7; SECRET_BYTES])),
        Request::Operate(Operation::Drain(node(chance))),
        Request::Operate(Operation::Cancel(())),
        Request::DeleteSubscription { name: "billing".to_owned(), id: uuid(chance) },
        Request::EditMirror(Box::new(mirrors::Edit::ended(vec![mirrors::PartitionEnd::default()])), Arc::clone(fixed)),
        Request::PutSubscription(Box::new(Subscription::from_change(Default::default()))),
        Request::EditRegistry(Box::default()),
        Request::EditBucket(BucketEdit::TakeOver(chance.bits())),
        Request::Restore(Box::default(), Arc::clone(fixed)),
        Request::StartRotation(new_password(chance)),
        Request::FinishRotation("a".to_owned()),
        Request::ExpireRotations,
    ]
}

fn replies(chance: &mut Chance) -> Vec<Reply> {
    let controllers = Partition {
        index: 0,
        replicas: numbers(chance).into_iter().map(|id| ReplicaId::from_raft_id(id >> 1)).collect(),
        joining: numbers(chance),
        leaving: numbers(chance).into_iter().map(|id| ReplicaId::from_raft_id(id >> 1)).collect(),
        lost: numbers(chance),
        founders: numbers(chance),
        reassigned_from: (0..chance.below(3)).map(|_| node(chance)).collect(),
        log_ends: (0..chance.below(3)).map(|_| end(chance)).collect(),
        sole_voter: (chance.below(2) == 0).then(|| {
            let LogEnd { raft_id, known_term, last } = end(chance);
            SoleVoter { raft_id, term: known_term, last }
        }),
        recovers_from: chance.bits(),
        recovered_in_term: chance.bits(),
    };
    vec![
        Reply::Registered { cluster_id: uuid(chance), controllers },
        Reply::Rejected { code: ErrorCode::InvalidRequest, message: "why".to_owned() },
        Reply::Fenced,
        Reply::Accepted,
        Reply::CreateTopics(sample(chance)),
        Reply::DeleteTopics(sample(chance)),
        Reply::CreatePartitions(sample(chance)),
        Reply::AlterConfigs(sample(chance)),
        Reply::IncrementalAlterConfigs(sample(chance)),
        Reply::ProducerIds(i64::from(node(chance))),
        Reply::AlterPartitionReassignments(sample(chance)),
        Reply::UnregisterBroker(sample(chance)),
        Reply::UpdateFeatures(sample(chance)),
        Reply::CreateAcls(sample(chance)),
        Reply::DeleteAcls(sample(chance)),
        Reply::AlterCredentials(sample(chance)),
        Reply::ImportUsers(sample(chance)),
        Reply::AlterQuotas(sample(chance)),
    ]
}

fn decoded(bytes: &[u8], fixed: &Arc<Settings>) -> Result<Request, ForwardError> {
    let mut next = 0;
    let mut draw = || {
        next += 1;
        Uuid::from_u128(next)
    };
    decode(bytes, &mut draw, fixed)
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    /// Intact messages arrive unchanged. Damaged ones are rejected or decode to something else, but never panic.
    #[test]
    fn forwarded_messages_arrive_unchanged(seed in any::<u64>(), cut in any::<usize>(), flipped in 0..8_u8) {
        let mut chance = Chance::new(seed);
        let fixed = Arc::new(Settings::from([("num.partitions".to_owned(), "4".to_owned())]));
        let damaged = |bytes: &[u8]| {
            let mut bytes = bytes.to_vec();
            let place = cut % bytes.len();
            bytes[place] ^= 1 << flipped;
            bytes
        };
        for request in requests(&mut chance, &fixed) {
            let bytes = encode(request.clone());
            prop_assert_eq!(decoded(&bytes, &fixed), Ok(request));
            drop(decoded(&bytes[..cut % bytes.len()], &fixed));
            drop(decoded(&damaged(&bytes), &fixed));
        }
        for reply in replies(&mut chance) {
            let bytes = encode_reply(&reply);
            prop_assert_eq!(decode_reply(&bytes), Ok(reply));
            drop(decode_reply(&bytes[..cut % bytes.len()]));
            drop(decode_reply(&damaged(&bytes)));
        }
    }
}

#[test]
fn a_message_of_a_newer_release_is_reported_as_such() {
    // Tag 900, an empty message.
    let bytes = [0xa2, 0x38, 0x00];
    assert_eq!(decoded(&bytes, &Arc::default()), Err(ForwardError::Unknown));
    assert_eq!(decode_reply(&bytes), Err(ForwardError::Unknown));
}

fn tag(bytes: &[u8]) -> u32 {
    Envelope::open(bytes).expect("our own message").tag
}

fn request_tags() -> Vec<u32> {
    requests(&mut Chance::new(1), &Arc::default()).into_iter().map(|request| tag(&encode(request))).collect()
}

#[test]
fn every_command_has_a_sample() {
    let sampled = BTreeSet::from_iter(request_tags());
    let missing: Vec<_> = Request::TAGS.iter().filter(|tag| !sampled.contains(tag)).collect();
    assert!(missing.is_empty(), "add a request to `requests` in this file for the tags {missing:?}");
}

/// Nodes of 0.5.0 use these tags, here in the order of the samples.
#[test]
fn released_messages_keep_their_tags() {
    let of_requests = [
        1, 2, 3, 14, 15, 16, 24, 4, 5, 22, 6, 7, 8, 9, 10, 11, 12, 13, 13, 17, 18, 19, 30, 33, 35, 36, 38, 37, 21, 20,
        23, 23, 26, 31, 25, 27, 28, 29,
    ];
    assert_eq!(request_tags()[..of_requests.len()], of_requests);

    let of_replies = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 18, 17];
    let tags: Vec<u32> = replies(&mut Chance::new(1)).iter().map(|reply| tag(&encode_reply(reply))).collect();
    assert_eq!(tags[..of_replies.len()], of_replies);
}

#[test]
fn a_message_is_one_field_of_protobuf() {
    assert_eq!(encode(Request::AllocateProducerIds), [0x52, 0]);
    assert_eq!(encode(Request::EndLogin(vec![7])), [0xaa, 0x02, 1, 7]);
    assert_eq!(encode_reply(&Reply::Accepted), [0x22, 0]);
    assert_eq!(encode_reply(&Reply::ProducerIds(0)), [0x50, 0]);
    assert_eq!(encode_reply(&Reply::ProducerIds(1000)), [0x50, 0xe8, 0x07]);

    let rejected = Reply::Rejected { code: ErrorCode::InvalidRequest, message: "x".to_owned() };
    assert_eq!(encode_reply(&rejected), [0x12, 5, 0x08, 42, 0x12, 1, b'x']);
}
