//! Nodes that join or rejoin a cluster: new ones, and those that lost their disk, have a damaged replica or were cut off.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::FileExt;
use std::process::{Command, Stdio};
use std::time::Duration;

use highwater_client::admin::NewTopic;
use highwater_client::{Client, Record, StartFrom, TopicPartition};
use highwater_protocol::message::{MetadataRequest, MetadataResponse};
use highwater_tests::calls;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::process::segment_of;
use highwater_tests::programs::binary;
use highwater_tests::wait;
use highwater_tests::wire::Wire;
use highwater_tests::workload::{Workload, partitions};
use tokio::runtime::Runtime;

/// How long it may take to notice a lost node and to replace its replicas.
const WHOLE_WITHIN: Duration = Duration::from_secs(60);
/// How long an acknowledgement may take while a node is stopped.
const WRITES_WITHIN: Duration = Duration::from_secs(30);
/// Expected warnings about a node that is stopped, or waits to be registered again.
const EXPECTED: &[&str] =
    &["connection closed", "node is unreachable", "fencing an unreachable node", "node registration rejected"];

/// What a node says of a replica whose log is damaged.
const OUT_OF_USE: &str = "replica went offline";

fn start(nodes: usize) -> Cluster {
    let settings = &[("group.initial.rebalance.delay.ms", "0")];
    Cluster::start(Setup { nodes, has_network: false, disk_bytes: None, settings })
}

/// Starts three nodes, each the leader of a partition, whose connections can be cut.
fn start_apart() -> Cluster {
    let cluster = Cluster::start(Setup { nodes: 3, has_network: true, disk_bytes: None, settings: &[] });
    cluster.operate(&["topic", "create", "t", "-p", "3", "-r", "3"]);
    cluster.wait_until_healthy(WHOLE_WITHIN);
    cluster
}

fn wire(cluster: &Cluster, node: usize) -> Wire {
    Wire::connect(cluster.process(node).kafka()).expect("connects")
}

fn metadata(wire: &mut Wire) -> MetadataResponse {
    wire.call(&MetadataRequest { topics: None, ..MetadataRequest::default() }, 12).expect("answers")
}

fn controller(cluster: &Cluster) -> usize {
    usize::try_from(metadata(&mut wire(cluster, 0)).controller_id - 1).expect("somebody leads it")
}

/// Drops all packets between a node and the others.
fn cut_off(cluster: &Cluster, node: usize) {
    let network = cluster.network();
    network.deafen(node, &cluster.others(node));
    (0..3).filter(|other| *other != node).for_each(|other| network.deafen(other, &[network.address(node)]));
}

/// In the end all disks have been replaced.
#[test]
#[ignore = "needs forty seconds of a processor; only tests/long runs it"]
fn no_record_is_lost_when_every_disk_is_replaced_in_turn() {
    let mut cluster = start(3);
    let workload = Workload::start(&cluster.bootstrap());
    for node in 0..3 {
        workload.recorder().writes(100, WRITES_WITHIN);
        cluster.kill(&[node]);
        cluster.lose_disk(node);
        let begun = workload.recorder().mark();
        cluster.start_missing();
        workload.recorder().writes_after(begun, &partitions(), WRITES_WITHIN);
        cluster.wait_until_healthy(WHOLE_WITHIN);
    }
    let verdict = workload.finish();
    println!("{verdict}");
    assert!(verdict.is_clean(), "{verdict}");
    cluster.finish(EXPECTED);
}

#[test]
fn a_single_node_grows_to_a_cluster_and_can_be_removed() {
    let mut cluster = start(1);
    let runtime = Runtime::new().expect("a runtime");
    let connect =
        |cluster: &Cluster| runtime.block_on(Client::builder(cluster.bootstrap()).connect()).expect("connects");
    let client = connect(&cluster);
    runtime.block_on(async {
        client.admin().create_topic(NewTopic::new("t").partitions(1), false).await.expect("creates");
        client.producer().build().send(Record::new("t").value("from before")).await.expect("acknowledged");
    });
    cluster.grow(3);
    cluster.wait_until_healthy(WHOLE_WITHIN);
    let client = connect(&cluster);
    runtime.block_on(client.admin().reassign(&TopicPartition::new("t", 0), Some(&[2, 3]))).expect("moves");
    cluster.wait_until_healthy(WHOLE_WITHIN);
    cluster.kill(&[0]);
    let client = connect(&cluster);
    let consumer = client.consumer().topic("t").start_from(StartFrom::Earliest).build();
    let mut consumer = runtime.block_on(consumer).expect("a consumer");
    let records = runtime.block_on(consumer.poll(1, WRITES_WITHIN)).expect("reads");
    assert_eq!(records[0].value.as_deref(), Some(&b"from before"[..]));
    cluster.finish(EXPECTED);
}

/// The kernel doubled its pause between retries while packets were dropped, and kept it when the network was back.
#[test]
#[ignore = "needs root and network namespaces"]
fn a_node_reconnects_soon_after_the_network_is_back() {
    let cluster = start_apart();
    let network = cluster.network();
    cut_off(&cluster, 0);
    // The sixth retry is after 13 s, and the next one after 25 s.
    std::thread::sleep(Duration::from_secs(14));
    for node in 0..3 {
        let retries = most_retries(cluster.process(node).pid());
        assert!(retries < 5, "node {node} still has a connection whose packet was sent again {retries} times");
    }
    network.heal();
    cluster.wait_until_healthy(WHOLE_WITHIN);
    cluster.finish(EXPECTED);
}

/// Returns the highest count of unanswered retries among the TCP sockets in the network namespace of a process.
fn most_retries(pid: u32) -> u32 {
    const RETRIES_COLUMN: usize = 6;
    let sockets = std::fs::read_to_string(format!("/proc/{pid}/net/tcp")).expect("the process runs");
    let counts = sockets.lines().skip(1).map(|socket| {
        let count = socket.split_whitespace().nth(RETRIES_COLUMN).expect("a column");
        u32::from_str_radix(count, 16).expect("a number")
    });
    counts.max().expect("a node has sockets")
}

/// Where only the link between the controller and a broker was cut, the third node returned that broker as leader of partitions, but
/// not in its list of brokers. The two ends of the link named no leader for the partitions of each other.
#[test]
#[ignore = "needs root and network namespaces"]
fn metadata_of_each_node_lists_all_leaders_while_one_link_is_cut() {
    let cluster = start_apart();
    let network = cluster.network();
    // These leaders cannot move.
    cluster.operate(&["topic", "create", "single", "--if-not-exists", "-p", "3", "-r", "1"]);
    cluster.wait_until_healthy(WHOLE_WITHIN);
    let controller = controller(&cluster);
    let other = (controller + 1) % 3;
    let third_id = i32::try_from(3 - controller - other + 1).expect("few nodes");
    network.deafen(controller, &[network.address(other)]);
    network.deafen(other, &[network.address(controller)]);

    for node in 0..3 {
        let mut wire = wire(&cluster, node);
        wait::until("the node names and lists all leaders", WHOLE_WITHIN, || {
            let told = metadata(&mut wire);
            let mut partitions = told.topics.iter().flat_map(|topic| &topic.partitions);
            let all_have_leaders = partitions.all(|partition| partition.leader_id > 0);
            told.controller_id == third_id && told.brokers.len() == 3 && all_have_leaders
        });
    }
    network.heal();
    cluster.wait_until_healthy(WHOLE_WITHIN);
    cluster.finish(EXPECTED);
}

/// A request to a controller that was cut off used up the whole timeout, so that no time was left to ask the next controller.
#[test]
#[ignore = "needs root and network namespaces"]
fn a_change_does_not_wait_for_a_controller_that_was_cut_off() {
    let cluster = start_apart();
    let controller = controller(&cluster);
    let mut other = wire(&cluster, (controller + 1) % 3);
    cut_off(&cluster, controller);
    assert_eq!(calls::set_config(&mut other, "t", "retention.ms", "1000000").expect("answers"), Ok(()));
    cluster.network().heal();
    cluster.wait_until_healthy(WHOLE_WITHIN);
    cluster.finish(EXPECTED);
}

#[test]
fn a_node_can_be_stopped_while_it_waits_for_the_others() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut command = Command::new(binary());
    command.args([
        "serve",
        "--id",
        "1",
        "--nodes",
        "1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3",
        "--peer",
        "127.0.0.1:0",
    ]);
    command.args(["--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dir"]).arg(dir.path());
    let mut node = command.stderr(Stdio::piped()).spawn().expect("starts");
    let mut log = BufReader::new(node.stderr.take().expect("piped")).lines();
    assert!(log.any(|line| line.is_ok_and(|line| line.contains("waiting for the other nodes"))));
    let pid = rustix::process::Pid::from_child(&node);
    rustix::process::kill_process(pid, rustix::process::Signal::TERM).expect("it is there");
    // Ends with the process.
    assert_eq!(log.map_while(Result::ok).collect::<Vec<_>>(), Vec::<String>::new());
    assert!(node.wait().expect("ends").success());
}

/// Old records are only read again when a client asks for them: that is when the damage is found.
#[test]
#[ignore = "needs ten seconds or more"]
fn a_damaged_replica_goes_offline_and_is_replaced() {
    const RECORDS: usize = 200;
    let mut cluster = start(3);
    let runtime = Runtime::new().expect("a runtime");
    let client = runtime.block_on(Client::builder(cluster.bootstrap()).connect()).expect("connects");
    runtime.block_on(async {
        client.admin().create_topic(NewTopic::new("t").partitions(1).replication(3), false).await.expect("creates");
        let producer = client.producer().build();
        for number in 0..RECORDS {
            producer.send(Record::new("t").value(format!("{number:0400}"))).await.expect("acknowledged");
        }
    });
    let damaged = (cluster.leaders("t")[0] + 1) % 3;
    // The first start copies all records from the journal to the segment, so the second one does not read them.
    cluster.kill(&[damaged]);
    cluster.start_missing();
    cluster.kill(&[damaged]);
    let segment = segment_of(&cluster.directory(damaged), "t-0");
    let file = File::options().read(true).write(true).open(&segment).expect("opens");
    let (middle, mut byte) = (file.metadata().expect("a length").len() / 2, [0]);
    file.read_exact_at(&mut byte, middle).expect("reads");
    file.write_all_at(&[byte[0] ^ 1], middle).expect("writes");
    cluster.start_missing();
    for _ in 0..2 {
        cluster.wait_until_healthy(WHOLE_WITHIN);
        cluster.operate(&["partition", "transfer-leader", "t", "0", "--to", &(damaged + 1).to_string()]);
        runtime.block_on(async {
            let consumer = client.consumer().topic("t").start_from(StartFrom::Earliest).build();
            let mut consumer = consumer.await.expect("a consumer");
            let mut read = 0;
            while read < RECORDS {
                for record in consumer.poll(RECORDS, WRITES_WITHIN).await.expect("reads") {
                    assert_eq!(record.value.as_deref(), Some(format!("{read:0400}").as_bytes()));
                    read += 1;
                }
            }
        });
    }
    let said = cluster.finish(&[EXPECTED, &[OUT_OF_USE]].concat());
    assert!(said.iter().any(|line| line.contains(OUT_OF_USE)), "{said:#?}");
}
