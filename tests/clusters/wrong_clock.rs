//! One node of three has a wrong clock.

use std::time::Duration;

use highwater_tests::caller::Caller;
use highwater_tests::certificates::Certificates;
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
    cluster.finish(&["the clock of this host", "node is unreachable"]);
}

/// After a power cut, two nodes came back, one with a slow clock. It stamped records and offsets with its own time, and they
/// were deleted once the third node had outvoted it.
#[test]
#[ignore = "needs libfaketime"]
fn without_a_majority_a_slow_clock_deletes_nothing() {
    check_without_a_majority("-30d");
}

#[test]
#[ignore = "needs libfaketime"]
fn without_a_majority_a_fast_clock_deletes_nothing() {
    check_without_a_majority("+30d");
}

fn check_without_a_majority(offset: &str) {
    const HOUR_MS: i64 = 3_600_000;
    let clock = Clock::create();
    let mut cluster = Cluster::prepare(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: SETTINGS });
    cluster.set_program(0, &clock.program());
    cluster.start_missing();
    cluster.operate(&["topic", "create", "own", "-r", "3", "-p", "3", "-c", "message.timestamp.before.max.ms=600000"]);
    cluster.operate(&[
        "topic",
        "create",
        "stamped",
        "-r",
        "3",
        "-p",
        "3",
        "-c",
        "message.timestamp.type=LogAppendTime",
    ]);
    let commit = |cluster: &Cluster, groups: [&str; 3]| {
        for group in groups {
            cluster.operate(&["group", "reset", group, "-t", "own", "--to", "start", "--yes"]);
        }
    };
    let write = |cluster: &Cluster| {
        for (topic, partition) in ["own", "stamped"].into_iter().flat_map(|topic| [0, 1, 2].map(|index| (topic, index)))
        {
            let record = format!(r#"{{"partition":{partition},"value":"v","timestamp":{}}}"#, now_ms());
            Caller::new(cluster.http(1)).post(&format!("/v1/topics/{topic}/records"), &record).json(200);
        }
    };
    commit(&cluster, GROUPS);
    write(&cluster);

    cluster.kill(&[0, 1, 2]);
    clock.jump(offset);
    cluster.leave_out(2);
    cluster.start_missing();
    let health = |cluster: &Cluster| cluster.try_operate(&["cluster", "health"]).unwrap_or_else(|text| text);
    wait::until("health warns", DEADLINE, || health(&cluster).contains("no majority says which is right"));
    write(&cluster);
    commit(&cluster, ["d", "e", "f"]);
    for node in [0, 1] {
        let ticket =
            Caller::new(cluster.http(node)).post("/v1/tickets", r#"{"topics":["own"],"seconds":3600}"#).json(200);
        assert!(ticket["expires"].as_i64().expect("a time") <= now_ms() + HOUR_MS + 1000, "{ticket}");
    }

    cluster.take_in(2);
    assert!(cluster.process(0).wait_for_log("is far from those of most nodes", DEADLINE).is_some());
    for topic in ["own", "stamped"] {
        let found = Caller::new(cluster.http(1)).get(&format!("/v1/topics/{topic}/search")).found();
        assert_eq!(found.records.len(), 6, "{topic}");
    }
    assert_eq!(cluster.operate(&["group", "list", "--json"]).lines().count(), 2 * GROUPS.len());
}

/// A session that was stamped by a fast clock lasted for as much longer once that clock was outvoted or corrected.
#[test]
#[ignore = "needs libfaketime"]
fn while_clocks_disagree_a_ticket_works_and_never_lasts_longer() {
    let clock = Clock::create();
    let mut cluster = Cluster::prepare(Setup { nodes: 2, has_network: false, disk_bytes: None, settings: &[] });
    let hosts = cluster.hosts();
    let certificates = Certificates::new(&hosts);
    for (node, host) in hosts.iter().enumerate() {
        cluster.set_arguments(node, &["--tls", &certificates.text(host)]);
    }
    cluster.set_operator(&certificates.text(&hosts[0]));
    cluster.set_program(0, &clock.program());
    cluster.start_missing();
    let password = certificates.text("password");
    std::fs::write(&password, "correct horse").expect("writes");
    cluster.operate(&["user", "create", "orders", "--new-password-file", &password]);
    cluster.operate(&["acl", "allow", "orders", "read", "topic:*"]);
    cluster.operate(&["topic", "create", "t"]);

    let http = Caller::new(cluster.http(0)).with_tls(&certificates.path("ca.crt"));
    let issue = |seconds: u32| {
        let request = format!(r#"{{"topics":["t"],"seconds":{seconds}}}"#);
        let ticket = http.with_password("orders", "correct horse").post("/v1/tickets", &request).json(200);
        ticket["ticket"].as_str().expect("a ticket").to_owned()
    };
    let works = |ticket: &str| http.get(&format!("/v1/topics/t/partitions/0/records?ticket={ticket}")).status != 401;

    let old = issue(3);
    clock.jump("-10m");
    wait::until("a slow clock does not prolong a ticket", DEADLINE, || !works(&old));
    for offset in ["-10m", "+2h"] {
        clock.jump(offset);
        let new = issue(3);
        assert!(works(&new), "{offset}");
        wait::until("the ticket ends", DEADLINE, || !works(&new));
        clock.jump("+0");
        assert!(!works(&new), "{offset}");
    }
}
