//! What fills a node with 256 MiB is named, and a small request cannot fill it through the controller or a coordinator.

use bytes::BytesMut;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::create_acls_request::AclCreation;
use highwater_protocol::message::create_topics_request::CreatableTopic;
use highwater_protocol::message::delete_acls_request::DeleteAclsFilter;
use highwater_protocol::message::describe_producers_request::TopicRequest;
use highwater_protocol::message::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use highwater_protocol::message::{
    CreateAclsRequest, CreateTopicsRequest, DeleteAclsRequest, DescribeProducersRequest, OffsetDeleteRequest,
};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::clock::now_ms;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};

use crate::small_memory::{
    LIMIT_BYTES, TOO_FEW_BYTES, WITHIN, check_peak, health, set_limit, set_process_limit, start, start_with, with_limit,
};

const WITH_ACLS: &[(&str, &str)] = &[
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ("super.users", "User:ANONYMOUS"),
];

/// Returns a request for a thousand ACLs with long names, which take about 4 MiB.
fn long_acls(thousand: usize) -> CreateAclsRequest {
    const TOPIC: i8 = 2;
    const LITERAL: i8 = 3;
    const READ: i8 = 3;
    const ALLOW: i8 = 3;

    let creation = |number| AclCreation {
        resource_type: TOPIC,
        resource_name: format!("{thousand}-{number:t>1000}"),
        resource_pattern_type: LITERAL,
        principal: format!("User:{thousand}-{number:u>1000}"),
        host: "*".to_owned(),
        operation: READ,
        permission_type: ALLOW,
    };
    CreateAclsRequest { creations: (0..1000).map(creation).collect() }
}

fn start_cluster() -> Cluster {
    let setup = Setup { nodes: 3, has_network: false, disk_bytes: None, settings: WITH_ACLS };
    let cluster = with_limit(|wrapper| Cluster::start_under(wrapper, setup));
    cluster.wait_until_healthy(WITHIN);
    cluster
}

fn batch(producer_id: i64, value: &str) -> BytesMut {
    let mut builder = BatchBuilder::new(Compression::None).producer(producer_id, 0, 0);
    builder.push(&Record::new(None, Some(value), now_ms()));
    builder.build().expect("builds")
}

/// Health advised to reduce clients or partitions, whatever had filled the node.
#[test]
#[ignore = "needs root"]
fn health_doctor_the_log_and_metrics_name_the_largest_user() {
    let node = start_with(WITH_ACLS);
    let mut wire = node.connect();
    for thousand in 0..12 {
        assert_eq!(wire.call(&long_acls(thousand), 1).expect("answers").results[0].error_code, 0);
    }

    set_limit(&node, 56 << 20);
    let cause = "ACLs use the most, about 5";
    wait::until("health names the cause", WITHIN, || health(&node).contains(cause));
    let doctor = node.run(&["doctor"], "").all_text();
    assert!(doctor.contains(cause) && doctor.contains("remove unused ACLs"), "{doctor}");
    assert!(node.process.wait_for_log(cause, WITHIN).is_some());
    assert!(node.process.first_metric::<u64>("highwater_memory_part_bytes{kind=\"acls\"} ") > Some(48 << 20));
}

/// A follower without the memory for a record stopped reading. Its leader then warned of the MTU, and so did health.
#[test]
#[ignore = "needs root"]
fn a_follower_says_that_it_lacks_the_memory_for_a_record() {
    let mut cluster = start_cluster();
    cluster.operate(&["topic", "create", "large", "-p", "1", "-c", "max.message.bytes=20000000"]);
    cluster.wait_until_healthy(WITHIN);
    let follower = (cluster.leaders("large")[0] + 1) % 3;
    // More than the record, so that the follower waits for memory, and less than any node has free for it.
    set_process_limit(cluster.process(follower), 14 << 20);

    let request = calls::produce_request("large", 0, 1, batch(1, &"v".repeat(13 << 20)));
    wait::until("the leader has the record", WITHIN, || {
        let mut wire = Wire::connect(cluster.kafka(cluster.leaders("large")[0])).expect("connects");
        wire.call(&request, 9).is_ok_and(|response| response.responses[0].partition_responses[0].error_code == 0)
    });

    let cause = format!("node {} lacks the memory for a large record", follower + 1);
    let health = wait::until_some("health names the follower", WITHIN, || {
        cluster.try_operate(&["cluster", "health"]).err().filter(|health| health.contains(&cause))
    });
    assert!(!health.contains("MTU"), "{health}");
    assert!(cluster.process(follower).wait_for_log("lacks the memory for a large record", WITHIN).is_some());

    let log: Vec<String> = (0..3).flat_map(|node| cluster.process(node).log()).collect();
    assert!(!log.iter().any(|line| line.contains("MTU")), "{log:#?}");
    cluster.kill(&[0, 1, 2]);
}

/// Only the node of the client checked its memory. The controller's leader and its followers then decoded an entry
/// with all ACLs, and were killed if they were smaller.
#[test]
#[ignore = "needs root"]
fn a_small_node_limits_the_requests_at_another_and_acls_are_still_deleted() {
    const ANY: i8 = 1;
    let mut cluster = start_cluster();
    let mut wire = Wire::connect(cluster.kafka(0)).expect("connects");
    let mut create = |thousand| wire.call(&long_acls(thousand), 1).expect("answers").results[0].error_code;
    wait::until("the ACLs are stored", WITHIN, || create(0) == 0);

    set_process_limit(cluster.process(2), TOO_FEW_BYTES);
    let rejected = ErrorCode::ThrottlingQuotaExceeded.number();
    wait::until("the request is too large for the small node", WITHIN, || create(0) == rejected);

    let filter = DeleteAclsFilter {
        resource_type_filter: ANY,
        resource_name_filter: None,
        pattern_type_filter: ANY,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
    };
    // An election may end a request early, or lose the reply to one part.
    let deletion = DeleteAclsRequest { filters: vec![filter] };
    let mut delete = || wire.call(&deletion, 1).expect("answers").filter_results.remove(0);
    wait::until("all parts are deleted", WITHIN, || delete().error_code == 0);
    assert!(delete().matching_acls.is_empty());
    cluster.kill(&[0, 1, 2]);
}

/// The result for each new topic lists all settings, so it is a hundred times as large as its part of the request.
#[test]
#[ignore = "needs root"]
fn more_new_topics_than_their_results_fit_are_rejected() {
    let node = start();
    let topic = |number| CreatableTopic {
        name: format!("t{number}"),
        num_partitions: 1,
        replication_factor: 1,
        ..Default::default()
    };
    let topics = (0..10_000).map(topic).collect();
    let request = CreateTopicsRequest { topics, validate_only: true, timeout_ms: 60_000 };

    set_limit(&node, LIMIT_BYTES / 4);
    let result = node.connect().call(&request, 7).expect("answers").topics.remove(0);
    assert_eq!(result.error_code, ErrorCode::ThrottlingQuotaExceeded.number());
    assert!(result.error_message.is_some_and(|message| message.contains("send smaller ones")));
}

/// The audit log collected a copy of the group's id for each partition, 320 MB for a request of 72 kB.
#[test]
#[ignore = "needs root"]
fn the_audit_log_takes_the_changes_of_a_request_one_at_a_time() {
    let node = start();
    let partitions = (0..10_000).map(|partition_index| OffsetDeleteRequestPartition { partition_index }).collect();
    let topics = vec![OffsetDeleteRequestTopic { name: "t".to_owned(), partitions }];
    node.connect().call(&OffsetDeleteRequest { group_id: "g".repeat(32_000), topics }, 0).expect("answers");
    check_peak(&node);
}

/// Each mention of a partition, which takes four bytes, got its own list of all producers.
#[test]
#[ignore = "needs root"]
fn a_response_stops_growing_when_it_would_not_fit() {
    let node = start();
    let mut wire = node.connect();
    for producer_id in 0..500 {
        wire.call(&calls::produce_request("t", 0, 1, batch(producer_id, "v")), 9).expect("answers");
    }

    set_limit(&node, LIMIT_BYTES / 4);
    let topics = vec![TopicRequest { name: "t".to_owned(), partition_indexes: vec![0; 15_000] }];
    let response = wire.call(&DescribeProducersRequest { topics }, 0).expect("answers");
    let partitions = &response.topics[0].partitions;
    assert_eq!(partitions[0].active_producers.len(), 500);
    assert_eq!(partitions[14_999].error_code, ErrorCode::ThrottlingQuotaExceeded.number());
    check_peak(&node);
}
