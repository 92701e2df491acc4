//! What operators see of running nodes: settings in use, disk space after a trim, and metrics of partitions without a leader.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use highwater_tests::loopback::unused_address;
use serde_json::Value;
use tempfile::TempDir;

const LIMIT: Duration = Duration::from_secs(30);

/// A node in its own process, which ends with this value.
struct Node {
    process: Child,
    kafka: String,
    http: String,
    _dir: TempDir,
}

impl Drop for Node {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

/// Starts nodes, and waits until all are ready.
fn start(nodes: &[&[&str]]) -> Vec<Node> {
    let spawn = |more: &&[&str]| {
        let dir = tempfile::tempdir().expect("a directory");
        let mut command = Command::new(env!("CARGO_BIN_EXE_highwater"));
        command.args(["serve", "--json", "--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dir"]).arg(dir.path());
        command.args(*more).env_clear().stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
        (command.spawn().expect("starts"), dir)
    };
    let spawned: Vec<_> = nodes.iter().map(spawn).collect();
    let ready = |(mut process, dir): (Child, TempDir)| {
        let mut line = String::new();
        BufReader::new(process.stdout.take().expect("piped")).read_line(&mut line).expect("the node becomes ready");
        let banner: Value = serde_json::from_str(&line).expect("JSON");
        let address = |name: &str| banner[name].as_str().expect("an address").to_owned();
        Node { process, kafka: address("kafka"), http: address("http"), _dir: dir }
    };
    spawned.into_iter().map(ready).collect()
}

impl Node {
    /// Runs a client command with this input, and returns its output.
    fn run(&self, arguments: &[&str], input: &[u8]) -> String {
        let mut command = Command::new(env!("CARGO_BIN_EXE_highwater"));
        command.args(arguments).args(["-b", &self.kafka]).env_clear().stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = command.spawn().expect("starts");
        process.stdin.take().expect("piped").write_all(input).expect("writes");
        let output = process.wait_with_output().expect("ends");
        assert!(output.status.success(), "{arguments:?}");
        String::from_utf8(output.stdout).expect("text")
    }

    /// Returns the metrics whose name and labels begin with `start`.
    fn metrics(&self, start: &str) -> Vec<String> {
        let mut stream = TcpStream::connect(&self.http).expect("connects");
        write!(stream, "GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").expect("writes");
        let mut page = String::new();
        stream.read_to_string(&mut page).expect("reads");
        page.lines().filter(|line| line.starts_with(start)).map(str::to_owned).collect()
    }

    fn wait_for(&self, start: &str, is_reached: impl Fn(&[String]) -> bool) {
        let deadline = Instant::now() + LIMIT;
        while !is_reached(&self.metrics(start)) {
            assert!(Instant::now() < deadline, "{:?}", self.metrics(start));
        }
    }
}

/// `cluster config` showed Kafka's defaults for these, and called flags a file.
#[test]
fn settings_are_shown_as_the_node_uses_them() {
    let nodes = start(&[&["--id", "3", "-D", "num.partitions=2"]]);
    let shown = nodes[0].run(&["cluster", "config", "--json"], b"");
    let shown: Value = serde_json::from_str(&shown).expect("JSON");
    let settings = shown["configs"].as_array().expect("a list");
    let setting = |name: &str| settings.iter().find(|one| one["name"] == name).expect("is shown");
    let address = format!("PLAINTEXT://{}", nodes[0].kafka);
    let dir = nodes[0]._dir.path().to_str().expect("text");
    for (name, value) in [
        ("advertised.listeners", address.as_str()),
        ("listeners", &address),
        ("log.dirs", dir),
        ("node.id", "3"),
        ("num.partitions", "2"),
    ] {
        assert_eq!((&setting(name)["value"], &setting(name)["source"]), (&value.into(), &"startup".into()), "{name}");
    }
}

/// The files stayed until retention ran, up to five minutes later.
#[test]
fn a_trim_frees_the_disk_soon() {
    let nodes = start(&[&[]]);
    // Random letters, which no codec makes much smaller.
    let mut number = 1u32;
    let mut letter = || {
        number = number.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        b'a' + u8::try_from(number >> 28).expect("four bits")
    };
    let mut record: Vec<u8> = (0..100_000).map(|_| letter()).collect();
    record.push(b'\n');
    nodes[0].run(&["produce", "--create", "trimmed"], &record);
    let size = "highwater_log_bytes{topic=\"trimmed\"";
    let bytes = |lines: &[String]| lines[0].rsplit(' ').next().and_then(|text| text.parse::<u64>().ok());
    assert!(bytes(&nodes[0].metrics(size)) > Some(10_000), "the records are on the disk");
    nodes[0].run(&["topic", "trim", "trimmed", "--offset", "end", "--yes"], b"");
    nodes[0].wait_for(size, |lines| bytes(lines) < Some(10_000));
}

/// A partition was missing from all metrics while its only broker was dead.
#[test]
fn live_nodes_report_partitions_without_a_leader() {
    let entries: Vec<String> = (1..=3).map(|id| format!("{id}={}", unused_address())).collect();
    let list = entries.join(",");
    let mut nodes =
        start(&[&["--id", "1", "--nodes", &list], &["--id", "2", "--nodes", &list], &["--id", "3", "--nodes", &list]]);
    nodes[0].run(&["topic", "create", "single", "--partitions", "3", "--replicas", "1"], b"");
    drop(nodes.pop());
    for family in ["kafka_topic_partition_under_replicated_partition", "highwater_partition_serving"] {
        let value = if family.starts_with("kafka") { " 1" } else { " 0" };
        for node in &nodes {
            node.wait_for(&format!("{family}{{topic=\"single\""), |lines| {
                lines.iter().any(|line| line.ends_with(value))
            });
        }
    }
}
