//! Three nodes are restarted one after the other, as an upgrade does it, and clients get no error.

use std::time::Duration;

use highwater_checker::history::{Action, Operation, Outcome};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::recorder::Recorder;
use highwater_tests::size::scaled;
use highwater_tests::wire::Wire;
use highwater_tests::workload::{Recording, Workload};
use highwater_tests::{calls, wait};

pub(crate) const NODES: usize = 3;
pub(crate) const SETUP: Setup = Setup { nodes: NODES, has_network: false, disk_bytes: None, settings: &[] };
pub(crate) const WITHIN: Duration = Duration::from_secs(60);
/// What nodes may complain of: a client that ended while it was answered.
const EXPECTED: &[&str] = &["connection closed"];

#[test]
#[ignore = "needs the clients of other projects"]
fn a_rolling_restart_shows_clients_no_error() {
    restart_each_node_under_load(Cluster::start(SETUP));
}

/// One of two nodes cannot win an election alone. So it leads only if the other has handed over before it stopped.
#[test]
fn a_stopping_node_hands_over_its_partitions() {
    let mut cluster = Cluster::start(Setup { nodes: 2, ..SETUP });
    cluster.operate(&["topic", "create", "handed-over", "-p", "1", "-r", "2", "--if-not-exists"]);
    cluster.wait_until_healthy(WITHIN);
    let leader = cluster.leaders("handed-over")[0];
    let other = 1 - leader;
    let _earlier_lines = cluster.process(other).log();

    cluster.stop(leader);
    let has_taken_over = |line: &String| line.contains("now leads more partitions") && line.contains("handed-over");
    wait::until("the other node leads the partition", WITHIN, || {
        cluster.process(other).log().iter().any(has_taken_over)
    });
}

/// Until it was fenced, a stopped node got new replicas. Partitions with one or two of them then had no leader.
#[test]
fn a_stopped_node_gets_new_replicas_only_if_there_are_too_few_others() {
    let mut cluster = Cluster::start(SETUP);
    cluster.wait_until_healthy(WITHIN);
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, "[topics.applied]\nreplicas = 2\n").expect("writes");

    let stopped_id = 3;
    cluster.stop(2);
    cluster.operate(&["topic", "create", "two", "-p", "3", "-r", "2"]);
    cluster.operate(&["topic", "add-partitions", "two", "--to", "6"]);
    cluster.operate(&["topic", "create", "three", "-p", "3", "-r", "3"]);
    cluster.operate(&["topic", "create", "applied", "-p", "3", "-r", "1"]);
    cluster.operate(&["apply", file.path().to_str().expect("UTF-8"), "--yes"]);

    let mut wire = Wire::connect(cluster.kafka(0)).expect("connects");
    for (topic, count) in [("two", 6), ("three", 3), ("applied", 3)] {
        let partitions = wait::until_some("the node knows all replicas", WITHIN, || {
            let partitions = calls::metadata(&mut wire, Some(&[topic])).expect("answers").remove(0).partitions;
            let replicated = partitions.iter().filter(|partition| partition.replica_nodes.len() >= 2);
            (replicated.count() == count).then_some(partitions)
        });
        for partition in partitions {
            assert!(!partition.replica_nodes[..2].contains(&stopped_id), "{topic}: {partition:?}");
        }
    }
}

/// Prints the longest wait of a client. That is a figure for the benchmarks, and depends on the host.
fn restart_each_node_under_load(mut cluster: Cluster) {
    let records = scaled(300, 1000);
    let workload = Workload::start(&cluster.bootstrap());
    workload.recorder().writes(records, WITHIN);
    let begun = Recorder::now();
    for node in 0..NODES {
        cluster.restart(node);
        cluster.wait_until_healthy(WITHIN);
        workload.recorder().writes(records, WITHIN);
    }

    let recording = workload.stop();
    println!("a rolling restart: the longest time without an acknowledgement was {:?}", recording.longest_gap(begun));
    let Recording { history, errors } = recording;
    assert!(errors.is_empty(), "{errors:#?}");
    let is_lost =
        |one: &&Operation| matches!(one.action, Action::Commit { outcome, .. } if outcome != Outcome::Acknowledged(()));
    let lost: Vec<&Operation> = history.iter().filter(is_lost).collect();
    assert!(lost.is_empty(), "commits failed: {lost:#?}");
    let verdict = highwater_checker::check(&history);
    assert!(verdict.is_clean(), "{verdict}");
    cluster.finish(EXPECTED);
}
