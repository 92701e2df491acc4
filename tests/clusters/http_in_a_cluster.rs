//! The HTTP port of one node serves the partitions of all.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use highwater_tests::caller::Caller;
use highwater_tests::certificates::Certificates;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::programs::binary;
use highwater_tests::wait;
use serde_json::json;

const EXPECTED: &[&str] =
    &["node is unreachable", "fencing an unreachable node", "a majority of the replicas does not answer"];

/// Returns one record for each of three partitions.
fn records(name: &str) -> String {
    let record = |partition: i64| json!({ "key": format!("{name}{partition}"), "partition": partition, "timestamp": 10 - partition });
    json!([record(0), record(1), record(2)]).to_string()
}

/// A node that was starting answered a tail with 503, which ends an `EventSource` permanently.
#[test]
fn a_node_that_is_starting_lets_tails_reconnect_and_limits_strangers() {
    let settings = &[("http.cors.origins", "https://shop.example")];
    let cluster = Cluster::prepare(Setup { nodes: 3, has_network: false, disk_bytes: None, settings });
    cluster.start_during(0, || {
        wait::until("the node listens", Duration::from_secs(30), || TcpStream::connect(cluster.peer(0)).is_ok());
        let http = Caller::new(cluster.http(0)).with("Last-Event-ID", "1_0_5").with("Origin", "https://shop.example");
        http.get("/v1/tail?topic=t").fails(503, "the node is starting");
        let mut tail = http.with("Accept", "text/event-stream").get("/v1/tail?topic=t");
        assert_eq!((tail.status, tail.header("access-control-allow-origin")), (200, Some("https://shop.example")));
        let block = tail.block();
        assert_eq!([&block[0], &block[1], &block[3]], ["retry: 1000", "event: failure", "id: 1_0_5"]);

        // Silent connections on the port for peers had no limit but 5 s each.
        let mut silent: Vec<_> = (0..140).map(|_| TcpStream::connect(cluster.peer(0)).expect("connects")).collect();
        silent[0].set_read_timeout(Some(Duration::from_secs(4))).expect("a deadline");
        assert_eq!(silent[0].read(&mut [0]).expect("the oldest makes room"), 0);

        // Those that had sent the first bytes of HTTP/2 did not count, and took the descriptors of the logs.
        drop(silent);
        let begin = |_| {
            let mut stream = TcpStream::connect(cluster.peer(0)).expect("connects");
            stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").expect("writes");
            stream.set_nonblocking(true).expect("sets the mode");
            stream
        };
        let begun: Vec<_> = (0..140).map(begin).collect();
        // Which one makes room depends on the order in which the node reads their first bytes.
        let is_closed = |mut stream: &TcpStream| {
            !stream.read_to_end(&mut Vec::new()).is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock)
        };
        wait::until("a connection makes room", Duration::from_secs(4), || begun.iter().any(is_closed));
    });
}

#[test]
fn a_user_reaches_all_partitions_through_one_node_with_tls_also_while_another_is_down() {
    let mut cluster = Cluster::prepare(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    let hosts: Vec<String> = (0..3).map(|node| cluster.peer(node).ip().to_string()).collect();
    let certificates = Certificates::new(&hosts);
    for (node, host) in hosts.iter().enumerate() {
        cluster.set_arguments(node, &["--tls", &certificates.text(host), "-D", "audit.events=+access"]);
    }
    cluster.set_operator(&certificates.text(&hosts[0]));
    cluster.start_missing();
    let password = certificates.text("password");
    std::fs::write(&password, "correct horse").expect("writes");
    cluster.operate(&["user", "create", "orders", "--new-password-file", &password]);
    cluster.operate(&["acl", "allow", "orders", "read,write", "topic:*"]);
    cluster.operate(&["topic", "create", "single", "-p", "3", "-r", "1"]);
    cluster.operate(&["topic", "create", "triple", "-p", "3", "-r", "3"]);
    cluster.wait_until_healthy(Duration::from_secs(60));
    let plain = |node| Caller::new(cluster.process(node).http());
    let secure = |node| plain(node).with_tls(&certificates.path("ca.crt"));
    plain(0).with_password("orders", "correct horse").get("/v1/session").fails(403, "use https://");
    let http = secure(0).with_password("orders", "correct horse");

    // The first node has one of these partitions.
    http.post("/v1/topics/single/records", &records("a")).json(200);
    assert_eq!(http.get("/v1/topics/single/search").found().keys(), "a0 a1 a2");
    assert_eq!(http.get("/v1/topics/single/search?from=earliest&text=a1").found().keys(), "a1");
    let mut lines = std::iter::from_fn(|| cluster.process(2).wait_for_log("User:orders", Duration::from_secs(20)));
    assert!(lines.any(|line| line.contains("Produce")), "the leader's audit log names the caller");
    let mut tail = http.get("/v1/tail?topic=single");
    http.post("/v1/topics/single/records", &records("c")).json(200);
    let mut keys = [(); 3].map(|()| tail.next("message")["key"].to_string());
    keys.sort();
    assert_eq!(keys.concat(), r#""c0""c1""c2""#);
    let ticket = http.post("/v1/tickets", r#"{"topics":["triple"]}"#).json(200);
    let mut tail =
        secure(1).get(&format!("/v1/tail?topic=triple&ticket={}", ticket["ticket"].as_str().expect("a ticket")));

    // A node that hangs is worse than a dead one: its sockets stay open.
    cluster.process(2).pause();
    http.post("/v1/topics/triple/records", &records("b")).json(200);
    let records = std::iter::from_fn(|| tail.event()).filter(|(name, _)| name != "failure");
    let mut keys: Vec<String> = records.take(3).map(|(_, record)| record["key"].to_string()).collect();
    keys.sort();
    assert_eq!(keys.concat(), r#""b0""b1""b2""#);
    assert_eq!(http.get("/v1/topics/triple/search").found().keys(), "b0 b1 b2");
    let found = http.get("/v1/topics/single/search").found();
    assert_eq!((found.records.len(), found.failures.len()), (4, 1), "{found:?}");
    assert_eq!(found.failures[0]["error"], "LEADER_NOT_AVAILABLE");

    // Without a majority there is no leader, and a search still reads the local replicas.
    cluster.kill(&[1, 2]);
    let found = http.get("/v1/topics/triple/search?from=earliest").found();
    assert!(found.failures.is_empty() && !found.records.is_empty(), "{found:?}");
    cluster.finish(EXPECTED);
}

/// The node kept a producer for each topic. Their idle connections to other nodes used up the budget, and further writes timed out.
#[test]
fn idle_producers_leave_connections_for_further_writes() {
    let dir = tempfile::tempdir().expect("a directory");
    let few_files = dir.path().join("few-files");
    let script = format!("#!/bin/sh\nulimit -n 256 && exec '{}' \"$@\"\n", binary().display());
    std::fs::write(&few_files, script).expect("writes");
    std::fs::set_permissions(&few_files, std::fs::Permissions::from_mode(0o755)).expect("makes it a program");
    let mut cluster = Cluster::prepare(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    cluster.set_program(0, &few_files);
    cluster.start_missing();
    cluster.wait_until_healthy(Duration::from_secs(60));

    // HTTP callers have 64 connections, and the producer of each topic needs two.
    let topics: Vec<String> = (0..40).map(|number| format!("t{number}")).collect();
    for topic in &topics {
        cluster.operate(&["topic", "create", topic, "-p", "3", "-r", "1"]);
    }
    cluster.wait_until_healthy(Duration::from_secs(60));
    let http = Caller::new(cluster.process(0).http());
    for topic in &topics {
        http.post(&format!("/v1/topics/{topic}/records"), &records("a")).json(200);
    }
    cluster.finish(EXPECTED);
}
