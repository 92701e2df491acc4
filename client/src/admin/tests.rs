//! The admin client with brokers that are older than this client.

use highwater_protocol::api::ApiKey;
use highwater_protocol::message::delete_topics_response::DeletableTopicResult;
use highwater_protocol::message::describe_cluster_response::DescribeClusterBroker;
use highwater_protocol::message::describe_configs_response::DescribeConfigsResult;
use highwater_protocol::message::find_coordinator_response::Coordinator;
use highwater_protocol::message::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions, OffsetFetchResponseTopic,
    OffsetFetchResponseTopics,
};
use highwater_protocol::message::{
    DeleteTopicsRequest, DeleteTopicsResponse, DescribeClusterRequest, DescribeClusterResponse, DescribeConfigsRequest,
    DescribeConfigsResponse, FindCoordinatorRequest, FindCoordinatorResponse, OffsetFetchRequest, OffsetFetchResponse,
    UpdateFeaturesRequest, UpdateFeaturesResponse,
};

use super::{CommittedOffset, ConfigResource, Downgrade};
use crate::cluster::Client;
use crate::fake_broker::{ReceivedRequest, ResponseFrame, TOPIC, start_broker};

/// Highest versions of Kafka 3.9 that differ from today's.
const KAFKA_3_9: &[(ApiKey, i16)] =
    &[(ApiKey::DescribeCluster, 1), (ApiKey::UpdateFeatures, 1), (ApiKey::OffsetFetch, 9), (ApiKey::OffsetCommit, 9)];
/// Highest versions of Kafka 2.1.
const KAFKA_2_1: &[(ApiKey, i16)] = &[
    (ApiKey::DescribeCluster, -1),
    (ApiKey::UpdateFeatures, 0),
    (ApiKey::OffsetFetch, 5),
    (ApiKey::FindCoordinator, 2),
    (ApiKey::DeleteTopics, 3),
    (ApiKey::DescribeConfigs, 2),
];

fn answer(asked: ReceivedRequest) -> ResponseFrame {
    match asked.key {
        ApiKey::DescribeCluster => asked.respond(|_: DescribeClusterRequest| DescribeClusterResponse {
            brokers: vec![DescribeClusterBroker { broker_id: 1, ..DescribeClusterBroker::default() }],
            ..DescribeClusterResponse::default()
        }),
        ApiKey::DeleteTopics => asked.respond(|request: DeleteTopicsRequest| {
            assert_eq!(request.topics.len() + request.topic_names.len(), 1);
            let name = Some(TOPIC.to_owned());
            let responses = vec![DeletableTopicResult { name, ..DeletableTopicResult::default() }];
            DeleteTopicsResponse { responses, ..DeleteTopicsResponse::default() }
        }),
        ApiKey::DescribeConfigs => asked.respond(|_: DescribeConfigsRequest| DescribeConfigsResponse {
            results: vec![DescribeConfigsResult::default()],
            ..DescribeConfigsResponse::default()
        }),
        ApiKey::FindCoordinator => asked.respond(|request: FindCoordinatorRequest| {
            let coordinator = |_: &String| Coordinator { node_id: 1, ..Coordinator::default() };
            let coordinators: Vec<_> = request.coordinator_keys.iter().map(coordinator).collect();
            let node_id = if coordinators.is_empty() { 1 } else { 0 };
            FindCoordinatorResponse { node_id, coordinators, ..FindCoordinatorResponse::default() }
        }),
        ApiKey::OffsetFetch => asked.respond(committed),
        ApiKey::UpdateFeatures => asked.respond(|_: UpdateFeaturesRequest| UpdateFeaturesResponse::default()),
        other => panic!("{other:?} was not expected"),
    }
}

/// Responds with offset 5 for partition 0.
fn committed(request: OffsetFetchRequest) -> OffsetFetchResponse {
    let name = TOPIC.to_owned();
    if request.groups.is_empty() {
        assert_eq!(request.group_id, "g");
        let one = OffsetFetchResponsePartition { committed_offset: 5, ..OffsetFetchResponsePartition::default() };
        let topics = vec![OffsetFetchResponseTopic { name, partitions: vec![one] }];
        return OffsetFetchResponse { topics, ..OffsetFetchResponse::default() };
    }
    let one = OffsetFetchResponsePartitions { committed_offset: 5, ..OffsetFetchResponsePartitions::default() };
    let topic = OffsetFetchResponseTopics { name, partitions: vec![one], ..OffsetFetchResponseTopics::default() };
    let group = OffsetFetchResponseGroup { topics: vec![topic], ..OffsetFetchResponseGroup::default() };
    OffsetFetchResponse { groups: vec![group], ..OffsetFetchResponse::default() }
}

/// Requests were not sent because they contained fields that only newer brokers know.
#[tokio::test]
async fn requests_to_older_brokers_omit_newer_fields() {
    for highest in [KAFKA_3_9, KAFKA_2_1] {
        let address = start_broker(&[1], highest, answer).await;
        let admin = Client::builder(address.to_string()).connect().await.expect("connects").admin();
        let cluster = admin.describe_cluster().await.expect("describes the cluster");
        assert_eq!(cluster.brokers.iter().map(|broker| broker.id).collect::<Vec<_>>(), [1]);
        let offsets = admin.group_offsets("g").await.expect("lists offsets");
        assert_eq!(offsets, [CommittedOffset { topic: TOPIC.to_owned(), partition: 0, offset: 5 }]);
        let settings = admin.describe_configs(&ConfigResource::Topic(TOPIC.to_owned()), None, true).await;
        assert_eq!(settings.expect("describes settings"), []);
        admin.set_feature("group.version", 0, Downgrade::Allow).await.expect("sets a feature");
        admin.delete_topic(TOPIC).await.expect("deletes");
    }
}

/// `replace_password` accepted an empty password, and both methods returned `Ok` without a mechanism to set it for.
#[tokio::test]
async fn a_password_needs_text_and_a_mechanism() {
    let admin = crate::cluster::tests::start_and_connect(&[1], answer).await.admin();
    for (password, mechanisms) in [("", &crate::sasl::ScramMechanism::ALL[..]), ("secret", &[])] {
        let set = admin.set_password("ann", password, mechanisms).await;
        let replaced = admin.replace_password("ann", password, mechanisms).await;
        assert_eq!([set, replaced].map(|result| result.map_err(|error| error.kind())), [Err(crate::Kind::Config); 2]);
    }
}

/// Over the quota for partitions, the first answer was final, although it says when to try again.
#[tokio::test]
async fn a_request_over_the_quota_is_repeated_unless_that_takes_too_long() {
    let exceeded = crate::ErrorCode::ThrottlingQuotaExceeded;
    let answers = parking_lot::Mutex::new(vec![(exceeded.number(), 3_600_000), (0, 0), (exceeded.number(), 10)]);
    let client = crate::cluster::tests::start_and_connect(&[1], move |asked| {
        let (error_code, throttle_time_ms) = answers.lock().pop().expect("three requests");
        let responses =
            vec![DeletableTopicResult { name: Some(TOPIC.to_owned()), error_code, ..DeletableTopicResult::default() }];
        asked.respond(|_: DeleteTopicsRequest| DeleteTopicsResponse { responses, throttle_time_ms })
    });
    let admin = client.await.admin();
    admin.delete_topic(TOPIC).await.expect("the second attempt succeeds");
    assert_eq!(admin.delete_topic(TOPIC).await.expect_err("an hour is too long").code(), Some(exceeded));
}
