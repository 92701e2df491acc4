//! Three nodes are restarted one after the other, as an upgrade does it, and clients notice nothing but a short wait.
//!
//! Alone in its file: other tests would take the time that it measures.

use std::time::Duration;

use highwater_checker::history::{Action, Operation, Outcome};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::recorder::Recorder;
use highwater_tests::size::{Size, skips};
use highwater_tests::workload::{Recording, Workload};

const NODES: usize = 3;
/// The load around each restart, in acknowledged records of our own client.
const LOAD: usize = 1000;
const LOAD_WITHIN: Duration = Duration::from_secs(30);
/// For how long nothing may be acknowledged to a client in a partition. Unoptimized nodes take longer to hand over; an election that
/// somebody had to wait for takes more than a second.
const LONGEST_GAP: Duration = Duration::from_millis(if cfg!(debug_assertions) { 1000 } else { 250 });
/// What nodes may complain of: a client that ended while it was answered.
const EXPECTED: &[&str] = &["connection closed"];

#[test]
fn a_rolling_restart_shows_clients_no_error() {
    if skips(Size::Long, "release builds, since it measures how long clients wait") {
        return;
    }
    let setup = Setup { nodes: NODES, has_network: false, disk_bytes: None, settings: &[] };
    let mut cluster = Cluster::start(setup);
    let workload = Workload::start(&cluster.bootstrap());
    workload.recorder().writes(LOAD, LOAD_WITHIN);
    let begun = Recorder::now();
    for node in 0..NODES {
        cluster.restart(node);
        cluster.wait_until_healthy(LOAD_WITHIN);
        workload.recorder().writes(LOAD, LOAD_WITHIN);
    }
    let told = workload.stop();
    let gap = told.longest_gap(begun);
    println!("a rolling restart: the longest time without an acknowledgement was {gap:?}");
    let Recording { history, errors } = told;
    assert!(errors.is_empty(), "{errors:#?}");
    let is_lost =
        |one: &&Operation| matches!(one.action, Action::Commit { outcome, .. } if outcome != Outcome::Acknowledged(()));
    let lost: Vec<&Operation> = history.iter().filter(is_lost).collect();
    assert!(lost.is_empty(), "commits failed: {lost:#?}");
    assert!(gap.length <= LONGEST_GAP, "{gap:?}");
    let verdict = highwater_checker::check(&history);
    assert!(verdict.is_clean(), "{verdict}");
    cluster.finish(EXPECTED);
}
