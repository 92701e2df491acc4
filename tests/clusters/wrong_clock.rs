//! One node of three has a wrong clock.

use std::time::Duration;

use highwater_tests::caller::Caller;
use highwater_tests::clock::now_ms;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::wire::Wire;
use highwater_tests::wrong_clock::Clock;
use highwater_tests::{calls, wait};

const DEADLINE: Duration = Duration::from_secs(60);
const SETTINGS: &[(&str, &str)] = &[
    ("log.retention.check.interval.ms", "200"),
    ("offsets.retention.check.interval.ms", "200"),
    ("offsets.topic.num.partitions", "3"),
];
/// One for each coordinator.
const GROUPS: [&str; 3] = ["a", "b", "c"];

/// The node deleted the records and offsets that it led, on every replica, while health said `healthy`.
#[test]
#[ignore = "needs libfaketime"]
fn a_wrong_clock_deletes_nothing_and_is_named() {
    let clock = Clock::create();
    let mut cluster = Cluster::prepare(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: SETTINGS });
    cluster.set_program(0, &clock.program());
    cluster.start_missing();
    cluster.operate(&["topic", "create", "t", "--replicas", "3", "--partitions", "3"]);
    for group in GROUPS {
        cluster.operate(&["group", "reset", group, "-t", "t", "--to", "start", "--yes"]);
    }
    let led =
        wait::until_some("a leader on node 1", DEADLINE, || cluster.leaders("t").iter().position(|node| *node == 0));
    let record = format!(r#"{{"partition":{led},"value":"v"}}"#);
    let write = || Caller::new(cluster.http(0)).post("/v1/topics/t/records", &record).json(200);
    let begun_ms = now_ms();

    for (offset, direction) in [("+30d", "ahead of"), ("-30d", "behind")] {
        write();
        clock.jump(offset);
        write();
        let node = cluster.process(0);
        assert!(node.wait_for_log("is far from those of most nodes", DEADLINE).is_some());
        assert_eq!((node.metric("highwater_clock_skew_seconds").abs() / 86_400.0).round(), 30.0);
        let health = cluster.try_operate(&["cluster", "health"]).unwrap_or_else(|text| text);
        assert!(health.contains("node 1 has a clock that is") && health.contains(direction), "{health}");

        clock.jump("+0");
        assert!(node.wait_for_log("using the clock of this host again", DEADLINE).is_some());
    }

    let mut wire = Wire::connect(cluster.kafka(cluster.leaders("t")[led])).expect("connects");
    let records = calls::read_all(&mut wire, "t", led as i32, 0).expect("answers");
    assert_eq!(records.len(), 4);
    assert!(records.iter().all(|record| record.timestamp.abs_diff(begun_ms) < 3_600_000), "{records:?}");
    assert_eq!(cluster.operate(&["group", "list", "--json"]).lines().count(), GROUPS.len());
    cluster.finish(&["the clock of this host", "node is silent"]);
}
