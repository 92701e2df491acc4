//! What operators do with a cluster: move partitions, change leaders, stop nodes, and look at the result.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader};
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

use highwater_client::admin::{Admin, CommittedOffset, ConfigChange, ConfigResource, Downgrade, NewTopic};
use highwater_client::{Client, Compression, ErrorCode, Kind, Record, TopicPartition};
use highwater_protocol::message::DescribeTopicPartitionsRequest;
use highwater_protocol::message::elect_leaders_request::{ElectLeadersRequest, TopicPartitions};
use highwater_protocol::message::fetch_request::{FetchPartition, FetchRequest, FetchTopic};
use highwater_protocol::message::fetch_response::PartitionData;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::record;
use highwater_tests::calls::{self, FETCH};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::command::{KillOnDrop, spawn};
use highwater_tests::http::get;
use highwater_tests::programs::binary;
use highwater_tests::recorder::Recorder;
use highwater_tests::wait;
use highwater_tests::wire::Wire;
use highwater_tests::workload::{Clients, TOPIC, Workload, partitions};
use serde_json::{Value, json};
use tokio::runtime::Runtime;

const OK: i32 = 0;
const UNHEALTHY: i32 = 4;
/// How long an acknowledgement may take while partitions move.
const WRITES_WITHIN: Duration = Duration::from_secs(30);
/// How long it may take until a cluster reports a problem.
const NOTICED_WITHIN: Duration = Duration::from_secs(30);
/// How long partitions may take to move.
const MOVES_WITHIN: Duration = Duration::from_secs(60);
/// What nodes may complain of: a client that ended while it was answered, and a node that was killed.
const EXPECTED: &[&str] = &["connection closed", "node is unreachable", "fencing an unreachable node"];
/// What a node may complain of when both others are down.
const WITHOUT_MAJORITY: &[&str] = &["a majority of the replicas does not answer"];
const BY_RACK: &[(&str, &str)] =
    &[("replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector")];

fn start(nodes: usize, settings: &'static [(&'static str, &'static str)]) -> Cluster {
    Cluster::start(Setup { nodes, has_network: false, disk_bytes: None, settings })
}

fn client(cluster: &Cluster, runtime: &Runtime) -> Client {
    runtime.block_on(Client::builder(cluster.bootstrap()).connect()).expect("the cluster is there")
}

/// Runs a command that must end with this exit status, and returns its output.
fn said(bootstrap: &str, code: i32, arguments: &[&str]) -> String {
    let mut command = Command::new(binary());
    command.args(arguments).env("HIGHWATER_BOOTSTRAP", bootstrap);
    let Output { status, stdout, stderr } = command.output().expect("the binary runs");
    let (out, error) = (String::from_utf8_lossy(&stdout).into_owned(), String::from_utf8_lossy(&stderr));
    assert_eq!(status.code(), Some(code), "{arguments:?} prints {out} and says {error}");
    out
}

/// Runs a command and returns the JSON objects that it prints.
fn told(cluster: &Cluster, code: i32, arguments: &[&str]) -> Vec<Value> {
    let text = said(&cluster.bootstrap(), code, &[arguments, &["--json"]].concat());
    text.lines().map(|line| serde_json::from_str(line).expect("an object a line")).collect()
}

async fn wait_for_moves(admin: &Admin) {
    let have_moved = async || admin.reassignments().await.expect("the controller answers").is_empty();
    wait::until_async("the partitions have moved", MOVES_WITHIN, have_moved).await;
}

/// After a start, the first snapshot of such a partition names one member, so its replicas did not start their Raft clocks.
/// They elected no leader until the node that had been alone was back.
#[test]
fn a_partition_that_began_with_one_replica_elects_a_leader_without_it() {
    let mut cluster = start(3, &[]);
    cluster.operate(&["topic", "create", "t", "-r", "1"]);
    let first = cluster.leaders("t")[0];
    let nodes = [first, (first + 1) % 3, (first + 2) % 3];
    cluster.operate(&[
        "partition",
        "move",
        "t",
        "0",
        "--to",
        &nodes.map(|node| (node + 1).to_string()).join(","),
        "--wait",
    ]);
    cluster.wait_until_healthy(MOVES_WITHIN);

    cluster.kill(&nodes);
    cluster.leave_out(first);
    cluster.start_missing();
    assert_ne!(cluster.leaders("t")[0], first);
}

#[test]
fn partitions_move_under_load_and_lose_nothing() {
    move_partitions_under_load(Clients::Ours);
}

#[test]
#[ignore = "needs the clients of other projects"]
fn partitions_move_under_load_and_lose_nothing_with_all_clients() {
    move_partitions_under_load(Clients::All);
}

fn move_partitions_under_load(clients: Clients) {
    let cluster = start(4, &[("group.initial.rebalance.delay.ms", "0")]);
    let workload = Workload::start_with(&cluster.bootstrap(), clients);
    let runtime = Runtime::new().expect("a runtime");
    let admin = client(&cluster, &runtime).admin();
    let begun = Recorder::now();
    for brokers in [&[1][..], &[1, 2, 3], &[2, 3, 4], &[4, 1]] {
        let mark = workload.recorder().mark();
        runtime.block_on(async {
            for partition in partitions() {
                let partition = TopicPartition::new(TOPIC, partition.index.cast_signed());
                admin.reassign(&partition, Some(brokers)).await.expect("the move begins");
            }
            wait_for_moves(&admin).await;
            // Other brokers may learn of it a moment later.
            let deadline = Instant::now() + MOVES_WITHIN;
            loop {
                let topic = admin.describe_topic(TOPIC).await.expect("it is there");
                if topic.partitions.iter().all(|partition| partition.replicas == brokers) {
                    break;
                }
                assert!(Instant::now() < deadline, "{topic:?}");
            }
        });
        workload.recorder().writes_after(mark, &partitions(), WRITES_WITHIN);
        workload.recorder().writes(100, WRITES_WITHIN);
    }
    let told = workload.stop();
    let (gap, verdict) = (told.longest_gap(begun), highwater_checker::check(&told.history));
    println!("partitions moved: the longest time without an acknowledgement was {gap:?}; {verdict}");
    assert!(verdict.is_clean(), "{verdict}");
    cluster.finish(EXPECTED);
}

/// After retention the Raft log no longer has the oldest entries, so a new replica gets segment files, at the configured rate.
/// While a producer wrote, the transfer was started again and again.
#[test]
fn segment_transfer_keeps_to_its_rate_limit() {
    const RECORDS: usize = 160;
    const BYTES_A_SECOND: usize = 4 << 20;
    let cluster = start(2, &[("log.retention.check.interval.ms", "50")]);
    let runtime = Runtime::new().expect("a runtime");
    let client = client(&cluster, &runtime);
    let first_segment = || {
        let lines = said("", OK, &["inspect", cluster.directory(0).to_str().expect("text"), "--json", "--log", "t-0"]);
        let mut lines = lines.lines().map(|line| serde_json::from_str::<Value>(line).expect("an object"));
        lines.find(|line| line["kind"] == "segment").expect("a segment")["path"].clone()
    };
    let (admin, partition) = (client.admin(), TopicPartition::new("t", 0));
    let took = runtime.block_on(async {
        let topic = NewTopic::new("t").partitions(1).replication(1).config("segment.bytes", "1048576");
        admin.create_topic(topic, false).await.expect("creates");
        admin.reassign(&partition, Some(&[1])).await.expect("moves");
        wait_for_moves(&admin).await;
        let producer = client.producer().compression(Compression::None).build();
        for _ in 0..RECORDS {
            producer.send(Record::new("t").value(vec![b'x'; 100_000])).await.expect("acknowledged");
        }
        let before = first_segment();
        admin.delete_records("t", &[(0, 20)]).await.expect("deletes");
        while first_segment() == before {}
        let rate = ConfigChange::Set("follower.replication.throttled.rate".to_owned(), BYTES_A_SECOND.to_string());
        admin.alter_configs(&ConfigResource::Broker(2), &[rate], false).await.expect("is set");
        let begun = Instant::now();
        admin.reassign(&partition, Some(&[2])).await.expect("moves");
        let write = async { while producer.send(Record::new("t").value("more")).await.is_ok() {} };
        tokio::select! {
            () = write => panic!("a record was not acknowledged during the move"),
            () = wait_for_moves(&admin) => begun.elapsed(),
        }
    });
    let least = Duration::from_secs_f64((RECORDS - 40) as f64 * 1e5 / BYTES_A_SECOND as f64);
    assert!(took >= least, "{took:?}, and {least:?} at the least");
    println!("a log of 14 MB moved in {took:?} at 4 MiB a second");
    let log = cluster.finish(EXPECTED);
    assert_eq!(log.iter().filter(|line| line.contains("copying the segment files")).count(), 1, "{log:#?}");
    assert_eq!(log.iter().filter(|line| line.contains("segment transfer finished")).count(), 1, "{log:#?}");
}

#[test]
fn commands_show_and_change_a_cluster() {
    let mut cluster = start(3, &[]);
    said(&cluster.bootstrap(), OK, &["topic", "create", "t", "-p", "2", "-r", "3"]);
    let info = told(&cluster, OK, &["cluster", "info"]).remove(0);
    let brokers = info["brokers"].as_array().expect("brokers").iter();
    let brokers: Vec<Value> = brokers.map(|one| json!([one["id"], one["rack"], one["is_fenced"]])).collect();
    assert_eq!(brokers, [json!([1, "rack-1", false]), json!([2, "rack-2", false]), json!([3, "rack-3", false])]);
    assert_eq!(info["features"]["group.version"]["level"], json!(1), "{info}");
    for node in 0..3 {
        // Every node finds the coordinator.
        let quorum = said(&cluster.process(node).kafka().to_string(), OK, &["cluster", "quorum", "--json"]);
        let quorum: Value = serde_json::from_str(&quorum).expect("an object");
        assert_eq!(quorum["leader"], info["controller"]);
        let voters = quorum["members"].as_array().expect("members").iter().filter(|one| one["role"] != "observer");
        assert_eq!(voters.count(), 3, "{quorum}");
    }

    // The coordinators are on all three nodes.
    let groups: Vec<String> = (0..6).map(|number| format!("group-{number}")).collect();
    for group in &groups {
        said(&cluster.bootstrap(), OK, &["group", "reset", group, "-t", "t", "--to", "start", "-y"]);
    }
    let mut listed = told(&cluster, OK, &["group", "list"]);
    listed.sort_by_key(|group| group["group"].to_string());
    assert_eq!(
        listed.iter().map(|group| group["group"].as_str()).collect::<Vec<_>>(),
        groups.iter().map(|group| Some(group.as_str())).collect::<Vec<_>>()
    );

    for to in ["2", "3", "1"] {
        said(&cluster.bootstrap(), OK, &["partition", "transfer-leader", "t", "0", "--to", to]);
        let listed = told(&cluster, OK, &["partition", "list", "--topic", "t"]);
        assert_eq!(listed[0]["leader"].to_string(), to, "{listed:?}");
    }
    said(&cluster.bootstrap(), OK, &["partition", "move", "t", "1", "--to", "3", "--wait"]);
    assert_eq!(told(&cluster, OK, &["partition", "list", "--topic", "t"])[1]["isr"], json!([3]));

    let health = told(&cluster, OK, &["cluster", "health", "--wait", "30"]).remove(0);
    assert_eq!(health, json!({ "is_healthy": true, "troubles": [], "warnings": [], "disks": health["disks"] }));
    cluster.kill(&[1]);
    // The other nodes notice soon.
    let lacks = |one: &Value| one["topic"] == "t" && one["partition"] == 0;
    wait::until("t-0 lacks a replica", NOTICED_WITHIN, || {
        told(&cluster, OK, &["partition", "list", "--under-replicated"]).iter().any(lacks)
    });
    let health = told(&cluster, UNHEALTHY, &["cluster", "health"]).remove(0);
    assert!(health["troubles"].to_string().contains("node 2"), "{health}");
    cluster.start_missing();
    told(&cluster, OK, &["cluster", "health", "--wait", "30"]);
    let nodes = told(&cluster, OK, &["cluster", "nodes"]);
    assert!(nodes.len() == 3 && nodes.iter().all(|node| node["state"] == "alive"), "{nodes:?}");
    cluster.finish(EXPECTED);
}

#[test]
fn invalid_elections_features_and_brokers_are_rejected_as_in_kafka() {
    let cluster = start(3, &[]);
    let runtime = Runtime::new().expect("a runtime");
    let admin = client(&cluster, &runtime).admin();
    runtime.block_on(admin.create_topic(NewTopic::new("t").partitions(1).replication(3), false)).expect("creates");
    let mut wire = Wire::connect(cluster.process(0).kafka()).expect("connects");
    let mut elect = |election_type, topic: &str| {
        let wanted = vec![TopicPartitions { topic: topic.to_owned(), partitions: vec![0] }];
        let request = ElectLeadersRequest { election_type, topic_partitions: Some(wanted), timeout_ms: 10_000 };
        let response = wire.call(&request, 2).expect("answers");
        let result = response.replica_election_results.first().map(|topic| topic.partition_result[0].error_code);
        ErrorCode::from_number(result.unwrap_or(response.error_code))
    };
    let (preferred, unclean) = (0, 1);
    assert_eq!(elect(preferred, "t"), ErrorCode::ElectionNotNeeded);
    assert_eq!(elect(unclean, "t"), ErrorCode::ElectionNotNeeded, "it has a leader, and never another way");
    assert_eq!(elect(preferred, "none"), ErrorCode::UnknownTopicOrPartition);
    assert_eq!(elect(7, "t"), ErrorCode::InvalidRequest);
    runtime.block_on(async {
        let refused = admin.unregister_broker(2).await.expect_err("it is alive");
        assert_eq!(refused.code(), Some(ErrorCode::InvalidRequest), "{refused}");
        let refused = admin.unregister_broker(9).await.expect_err("it never was");
        assert_eq!(refused.code(), Some(ErrorCode::BrokerIdNotRegistered), "{refused}");
        let refused = admin.set_feature("group.version", 9, Downgrade::Reject).await.expect_err("nobody knows it");
        assert_eq!(refused.code(), Some(ErrorCode::InvalidUpdateVersion), "{refused}");
        admin.set_feature("group.version", 0, Downgrade::Allow).await.expect("it goes down");
        admin.set_feature("group.version", 1, Downgrade::Reject).await.expect("and up");
        // Other brokers may learn of it a moment later.
        let deadline = Instant::now() + NOTICED_WITHIN;
        while admin.describe_features().await.expect("tells")["group.version"].level != 1 {
            assert!(Instant::now() < deadline, "every broker knows the level within {NOTICED_WITHIN:?}");
        }
    });
    cluster.finish(EXPECTED);
}

/// The lag of a group needs end offsets, which only the leaders of the partitions know, not the group's coordinator.
#[test]
fn metrics_and_probes_describe_a_cluster() {
    let mut cluster = start(3, &[]);
    let runtime = Runtime::new().expect("a runtime");
    let client = client(&cluster, &runtime);
    runtime.block_on(async {
        let topic = NewTopic::new("t").partitions(3).replication(3);
        client.admin().create_topic(topic, false).await.expect("creates");
        let single = NewTopic::new("single").partitions(3).replication(1);
        client.admin().create_topic(single, false).await.expect("creates");
        let producer = client.producer().build();
        for topic in ["t", "single"] {
            let offsets = [0, 1, 2].map(|partition| CommittedOffset { topic: topic.to_owned(), partition, offset: 0 });
            client.admin().alter_group_offsets("readers", &offsets).await.expect("commits");
            for partition in 0..3 {
                producer.send(Record::new(topic).partition(partition).value("x")).await.expect("acknowledged");
            }
        }
    });
    let page = |node: usize| get(cluster.process(node).http(), "/metrics").expect("answers").1;
    for node in 0..3 {
        for partition in 0..3 {
            let serving = format!("highwater_partition_serving{{topic=\"t\",partition=\"{partition}\"}} 1\n");
            assert!(page(node).contains(&serving), "{serving} on node {node}");
        }
    }
    let wait_for_metric =
        |line: &str| wait::until(line, NOTICED_WITHIN, || (0..3).any(|node| page(node).contains(line)));
    for partition in 0..3 {
        let lag =
            format!("kafka_consumergroup_lag{{consumergroup=\"readers\",topic=\"t\",partition=\"{partition}\"}} 1\n");
        wait_for_metric(&lag);
    }
    // The group's coordinator has no replica of most partitions.
    let sum = "kafka_consumergroup_lag_sum{consumergroup=\"readers\",topic=\"single\"} 3\n";
    wait_for_metric(sum);
    assert_eq!(get(cluster.process(0).http(), "/readyz").expect("answers").0, 200);
    cluster.kill(&[1, 2]);
    let ready = || get(cluster.process(0).http(), "/readyz").expect("answers");
    wait::until("the last node is not ready", NOTICED_WITHIN, || ready().0 == 503);
    assert!(ready().1.contains("a majority"), "{:?}", ready());
    let said = cluster.finish(&[EXPECTED, WITHOUT_MAJORITY].concat());
    for line in &said {
        let (_node, line) = line.split_once(": ").expect("the node's name first");
        assert!(serde_json::from_str::<Value>(line).is_ok(), "not JSON: {line}");
    }
    for event in [
        "node is starting",
        "node is ready",
        "node is alive",
        "single (3 partitions)",
        "this node now leads more partitions",
        "node is unreachable",
    ] {
        assert!(said.iter().any(|line| line.contains(event)), "no line says: {event}");
    }
}

/// An admin client never looked for a new controller.
#[test]
fn an_admin_client_finds_a_new_controller() {
    let mut cluster = start(3, &[]);
    let runtime = Runtime::new().expect("a runtime");
    let client = client(&cluster, &runtime);
    let metadata = runtime.block_on(client.metadata(Some(&[]))).expect("tells");
    cluster.kill(&[usize::try_from(metadata.controller - 1).expect("somebody leads it")]);
    let admin = client.admin();
    let create = || admin.create_topic(NewTopic::new("t").partitions(1), false);
    runtime.block_on(async {
        let created = match create().await {
            // This request was sent before the client noticed, and is not repeated automatically.
            Err(error) if error.kind() == Kind::Disconnected => create().await,
            created => created,
        };
        created.expect("another node passes it on");
    });
    cluster.finish(EXPECTED);
}

/// So clients find the leader without a metadata request (KIP-951).
#[test]
fn a_follower_returns_the_leader() {
    let cluster = start(3, &[]);
    let runtime = Runtime::new().expect("a runtime");
    let admin = client(&cluster, &runtime).admin();
    let topic = NewTopic::new("t").partitions(1).replication(1);
    runtime.block_on(admin.create_topic(topic, false)).expect("creates");
    let leader = cluster.leaders("t")[0];
    let node_id = i32::try_from(leader + 1).expect("a few nodes");
    let port = i32::from(cluster.process(leader).kafka().port());
    let mut wire = Wire::connect(cluster.process((leader + 1) % 3).kafka()).expect("connects");
    // A follower learns of a new leader a moment later.
    let deadline = Instant::now() + NOTICED_WITHIN;
    let topic = loop {
        let topic = calls::metadata(&mut wire, Some(&["t"])).expect("answers").remove(0);
        if topic.partitions[0].leader_id == node_id {
            break topic;
        }
        assert!(Instant::now() < deadline, "{topic:?}");
    };
    let epoch = topic.partitions[0].leader_epoch;

    let mut batch = BatchBuilder::new(Compression::None);
    batch.push(&record::Record::new(None::<&str>, Some("astray"), 0));
    let request = calls::produce_request("t", 0, -1, batch.build().expect("a batch"));
    let mut named_none = wire.call(&request, 9).expect("a version without room for leaders is answered too");
    let refused = named_none.responses.remove(0).partition_responses.remove(0);
    assert_eq!(ErrorCode::from_number(refused.error_code), ErrorCode::NotLeaderOrFollower);
    let mut written = wire.call(&request, 10).expect("answers");
    let refused = written.responses.remove(0).partition_responses.remove(0);
    assert_eq!(ErrorCode::from_number(refused.error_code), ErrorCode::NotLeaderOrFollower);
    assert_eq!((refused.current_leader.leader_id, refused.current_leader.leader_epoch), (node_id, epoch));
    assert!(written.node_endpoints.iter().any(|endpoint| (endpoint.node_id, endpoint.port) == (node_id, port)));

    let partitions = vec![FetchPartition { current_leader_epoch: -1, ..FetchPartition::default() }];
    let topics = vec![FetchTopic { topic_id: topic.topic_id, partitions, ..FetchTopic::default() }];
    let request = FetchRequest { replica_id: -1, session_epoch: -1, topics, ..FetchRequest::default() };
    let mut read = wire.call(&request, 16).expect("answers");
    let refused = read.responses.remove(0).partitions.remove(0);
    assert_eq!(ErrorCode::from_number(refused.error_code), ErrorCode::NotLeaderOrFollower);
    assert_eq!((refused.current_leader.leader_id, refused.current_leader.leader_epoch), (node_id, epoch));
    assert!(read.node_endpoints.iter().any(|endpoint| (endpoint.node_id, endpoint.port) == (node_id, port)));
    cluster.finish(EXPECTED);
}

/// With an epoch of -1, consumers of librdkafka validated their positions again, and some skipped records.
#[test]
fn a_partition_without_a_leader_keeps_its_last_epoch() {
    let mut cluster = start(3, &[]);
    cluster.operate(&["topic", "create", "t", "-r", "1"]);
    let leader = cluster.leaders("t")[0];
    let witness = (leader + 1) % 3;
    let epoch = wait_for_epoch(&cluster, witness, ErrorCode::None);
    assert!(epoch > 0);

    cluster.kill(&[leader]);
    assert_eq!(wait_for_epoch(&cluster, witness, ErrorCode::LeaderNotAvailable), epoch);

    cluster.leave_out(leader);
    cluster.restart(witness);
    assert_eq!(wait_for_epoch(&cluster, witness, ErrorCode::LeaderNotAvailable), 0, "it has heard of no leader");
    cluster.finish(&[EXPECTED, WITHOUT_MAJORITY].concat());
}

#[test]
fn a_leader_that_resigns_leaves_its_epoch() {
    let mut cluster = start(3, &[]);
    cluster.operate(&["topic", "create", "t", "-r", "3"]);
    let leader = cluster.leaders("t")[0];
    let epoch = wait_for_epoch(&cluster, leader, ErrorCode::None);

    cluster.kill(&[(leader + 1) % 3, (leader + 2) % 3]);
    assert!(wait_for_epoch(&cluster, leader, ErrorCode::LeaderNotAvailable) >= epoch);
    cluster.finish(&[EXPECTED, WITHOUT_MAJORITY].concat());
}

/// Waits until a node describes the first partition of `t` with this code, and returns the leader epoch in that answer.
fn wait_for_epoch(cluster: &Cluster, node: usize, code: ErrorCode) -> i32 {
    let mut wire = Wire::connect(cluster.kafka(node)).expect("connects");
    wait::until_some(&format!("the partition is described with {code:?}"), NOTICED_WITHIN, || {
        let topics = calls::metadata(&mut wire, Some(&["t"])).expect("answers");
        let partition = topics[0].partitions.first()?;
        (partition.error_code == code.number()).then_some(partition.leader_epoch)
    })
}

/// Returns the answer to a fetch of a consumer in a rack.
fn fetched(cluster: &Cluster, node: usize, rack: &str, offset: i64, epoch: i32) -> PartitionData {
    let partition = FetchPartition {
        current_leader_epoch: epoch,
        fetch_offset: offset,
        last_fetched_epoch: -1,
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    };
    let topics = vec![FetchTopic { topic: "t".to_owned(), partitions: vec![partition], ..FetchTopic::default() }];
    let request = FetchRequest {
        replica_id: -1,
        max_wait_ms: 5000,
        min_bytes: i32::from(offset == 0),
        max_bytes: 1 << 20,
        session_epoch: -1,
        rack_id: rack.to_owned(),
        topics,
        ..FetchRequest::default()
    };
    let mut wire = Wire::connect(cluster.process(node).kafka()).expect("connects");
    wire.call(&request, FETCH).expect("answers").responses.remove(0).partitions.remove(0)
}

/// A follower may have fewer records than its leader: an offset after its end is not out of range.
#[test]
fn consumers_read_from_the_replica_in_their_rack() {
    let cluster = start(3, BY_RACK);
    let runtime = Runtime::new().expect("a runtime");
    let client = client(&cluster, &runtime);
    let topic = NewTopic::new("t").partitions(1).replication(3);
    runtime.block_on(async {
        client.admin().create_topic(topic, false).await.expect("creates");
        client.producer().build().send(Record::new("t").value("near")).await.expect("acknowledged");
    });
    let leader = cluster.leaders("t")[0];
    let follower = (leader + 1) % 3;
    let rack = format!("rack-{}", follower + 1);
    let code = |data: &PartitionData| ErrorCode::from_number(data.error_code);
    let length = |data: &PartitionData| data.records.as_ref().map_or(0, |records| records.len());

    let sent_on = fetched(&cluster, leader, &rack, 0, -1);
    assert_eq!((code(&sent_on), length(&sent_on)), (ErrorCode::None, 0));
    assert_eq!(usize::try_from(sent_on.preferred_read_replica), Ok(follower + 1));
    for (node, rack) in [(leader, "rack-9"), (leader, ""), (follower, rack.as_str())] {
        let read = fetched(&cluster, node, rack, 0, -1);
        assert_eq!((code(&read), read.preferred_read_replica), (ErrorCode::None, -1), "node {node}, {rack:?}");
        assert!(length(&read) > 0, "node {node}, {rack:?}");
    }
    let beyond = fetched(&cluster, follower, &rack, 1000, -1);
    assert_eq!((code(&beyond), length(&beyond)), (ErrorCode::None, 0), "it may take the follower for the leader");
    let known = runtime.block_on(client.admin().describe_topic("t")).expect("is there");
    for (node, epoch) in [(leader, -1), (follower, known.partitions[0].leader_epoch)] {
        assert_eq!(code(&fetched(&cluster, node, &rack, 1000, epoch)), ErrorCode::OffsetOutOfRange, "node {node}");
    }
    assert_eq!(code(&fetched(&cluster, follower, &rack, 0, 0)), ErrorCode::FencedLeaderEpoch);
    assert_eq!(code(&fetched(&cluster, follower, &rack, 0, 1000)), ErrorCode::UnknownLeaderEpoch);
    cluster.finish(EXPECTED);
}

/// The leader sent a consumer to a follower that lacked its offset. That answered OFFSET_OUT_OF_RANGE, and sarama closed the partition.
#[test]
fn a_consumer_stays_at_the_leader_until_the_follower_has_its_offset() {
    let cluster = start(3, BY_RACK);
    cluster.operate(&["topic", "create", "t", "-r", "3"]);
    let runtime = Runtime::new().expect("a runtime");
    let client = client(&cluster, &runtime);
    let producer = runtime.block_on(async { client.producer().build() });
    let write = || runtime.block_on(producer.send(Record::new("t").value("v"))).expect("acknowledged");
    let leader = cluster.leaders("t")[0];
    let follower = (leader + 1) % 3;
    let rack = format!("rack-{}", follower + 1);
    let is_redirected = |offset| fetched(&cluster, leader, &rack, offset, -1).preferred_read_replica >= 0;
    write();
    wait::until("the follower has the first record", NOTICED_WITHIN, || is_redirected(1));

    cluster.process(follower).pause();
    write();
    let was_redirected = is_redirected(2);
    cluster.process(follower).resume();
    assert!(!was_redirected);
    wait::until("the follower has the second record", NOTICED_WITHIN, || is_redirected(2));
}

#[test]
fn records_without_a_key_go_to_leaders_in_the_rack_of_their_producer() {
    let cluster = start(3, &[]);
    cluster.operate(&["topic", "create", "t", "-p", "6", "-r", "1"]);
    let leaders = cluster.leaders("t");
    let runtime = Runtime::new().expect("a runtime");
    let client = client(&cluster, &runtime);
    let partitions_of = |rack: &str, is_rack_aware: &str| {
        // Each record fills a batch.
        let builder = client.producer().batch_bytes(1).set("client.rack", rack).expect("is known");
        let builder = builder.set("partitioner.rack.aware", is_rack_aware).expect("is known");
        runtime.block_on(async {
            let producer = builder.build();
            let mut partitions = BTreeSet::new();
            for _ in 0..6 {
                partitions.insert(producer.send(Record::new("t").value("v")).await.expect("acknowledged").partition);
            }
            partitions
        })
    };

    let led_in_rack: BTreeSet<i32> =
        (0..).zip(leaders).filter(|(_, node)| *node == 1).map(|(partition, _)| partition).collect();
    assert_eq!(partitions_of("rack-2", "true"), led_in_rack);
    assert_eq!(partitions_of("rack-2", "false").len(), 6);
    assert_eq!(partitions_of("rack-9", "true").len(), 6, "no leader is there");
}

/// Other nodes listed new partitions before they knew their leaders. rskafka kept that answer, and waited for ever.
#[test]
fn new_partitions_are_listed_with_their_leaders_or_not_yet() {
    let cluster = start(3, &[]);
    cluster.wait_until_healthy(NOTICED_WITHIN);
    let mut wires = [0, 1, 2].map(|node| Wire::connect(cluster.kafka(node)).expect("connects"));
    let bootstrap = cluster.bootstrap();
    for round in 0..5 {
        let name = format!("t{round}");
        std::thread::scope(|scope| {
            scope.spawn(|| {
                said(&bootstrap, OK, &["topic", "create", &name, "-p", "3"]);
                said(&bootstrap, OK, &["topic", "add-partitions", &name, "--to", "6"]);
            });

            // Without a pause, so that some requests fall into the first elections.
            let deadline = Instant::now() + NOTICED_WITHIN;
            while wires.each_mut().map(|wire| listed_partitions(wire, &name)) != [6; 3] {
                assert!(Instant::now() < deadline, "not all nodes list the partitions of {name}");
            }
        });
    }
}

/// Returns how many partitions of a topic a node lists, and checks that each has a leader.
fn listed_partitions(wire: &mut Wire, name: &str) -> usize {
    let partitions = calls::metadata(wire, Some(&[name])).expect("answers").remove(0).partitions;
    assert!(partitions.iter().all(|partition| partition.leader_id >= 0), "{partitions:?}");

    let described = wire.call(&DescribeTopicPartitionsRequest::default(), 0).expect("answers");
    let mut all = described.topics.iter().flat_map(|topic| &topic.partitions);
    assert!(all.all(|partition| partition.leader_id >= 0), "{described:?}");
    partitions.len()
}

/// The coordinator knows the members, and only the leaders know where those began to read.
#[test]
fn the_lag_without_a_commit_covers_leaders_on_other_nodes() {
    let cluster = start(3, &[("group.initial.rebalance.delay.ms", "0")]);
    cluster.operate(&["topic", "create", "t", "-p", "3", "-r", "3"]);
    let runtime = Runtime::new().expect("a runtime");
    let client = client(&cluster, &runtime);
    let write_to_each = || {
        runtime.block_on(async {
            let producer = client.producer().build();
            for partition in 0..3 {
                producer.send(Record::new("t").partition(partition).value("v")).await.expect("acknowledged");
            }
        });
    };
    let lag = || -> Option<i64> {
        let name = "highwater_consumergroup_lag_without_commit{";
        (0..3).find_map(|node| cluster.process(node).first_metric(name))
    };
    write_to_each();

    let consume = ["consume", "t", "--group", "g", "-X", "enable.auto.commit=false", "-X", "auto.offset.reset=latest"];
    let _member = KillOnDrop(spawn(&consume, &cluster.bootstrap()));
    wait::until("the member waits at the end", NOTICED_WITHIN, || lag() == Some(0));
    write_to_each();
    wait::until("the new records count", NOTICED_WITHIN, || lag() == Some(3));
}

#[test]
fn dev_starts_three_nodes_and_stops_them_with_its_process() {
    let mut command = Command::new(binary());
    command.args(["dev", "-n", "3", "--json", "--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0"]);
    let log = tempfile::NamedTempFile::new().expect("a file");
    let mut trial = command.stdout(Stdio::piped()).stderr(log.reopen().expect("opens")).spawn().expect("starts");
    let lines = BufReader::new(trial.stdout.take().expect("piped")).lines().take(3);
    let nodes: Vec<Value> =
        lines.map(|line| serde_json::from_str(&line.expect("a line")).expect("an object")).collect();
    assert_eq!(nodes.len(), 3, "it has exited:\n{}", std::fs::read_to_string(&log).expect("reads"));
    let kafka = nodes[1]["kafka"].as_str().expect("an address");
    assert_eq!(said(kafka, OK, &["cluster", "health", "--wait", "30"]), "healthy\n");
    assert_eq!(said(kafka, OK, &["cluster", "nodes", "--json"]).lines().count(), 3);
    let pid = rustix::process::Pid::from_child(&trial);
    rustix::process::kill_process(pid, rustix::process::Signal::TERM).expect("it is there");
    assert!(trial.wait().expect("ends").success());
    let dir = nodes[0]["dir"].as_str().expect("a directory");
    assert!(!std::path::Path::new(dir).exists(), "{dir} is thrown away");
}
