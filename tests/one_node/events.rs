//! The events of nodes, as `highwater cluster events` shows them.

use std::io::{BufRead, BufReader, Write};
use std::net::IpAddr;
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use highwater_protocol::message::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use highwater_protocol::message::{DescribeEventsRequest, OffsetCommitRequest};
use highwater_tests::calls;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::node::TestNode;
use highwater_tests::programs::binary;
use highwater_tests::wait;
use highwater_tests::wire::Wire;
use serde_json::{Value, json};

const WITHIN: Duration = Duration::from_secs(30);
const FILE: &str = "events.jsonl";

fn run(address: &str, arguments: &[&str]) -> Output {
    Command::new(binary()).args(arguments).args(["-b", address]).output().expect("runs")
}

fn succeed(address: &str, arguments: &[&str]) -> String {
    let output = run(address, arguments);
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    String::from_utf8(output.stdout).expect("text")
}

fn events(address: &str, flags: &[&str]) -> Vec<Value> {
    let arguments = [&["cluster", "events", "--json"], flags].concat();
    // The command waits 3 s for a node. On a busy host, a debug build may need longer for a full file.
    let output = wait::until_some("the nodes answer in time", WITHIN, || {
        let output = run(address, &arguments);
        let is_late = !output.status.success() && String::from_utf8_lossy(&output.stderr).contains("no answer within");
        (!is_late).then_some(output)
    });
    assert!(output.status.success(), "{arguments:?}: {output:?}");

    let text = String::from_utf8(output.stdout).expect("text");
    text.lines().map(|line| serde_json::from_str(line).expect("an object a line")).collect()
}

/// Returns all events with this message.
fn named(address: &str, message: &str) -> Vec<Value> {
    events(address, &["--since", "0"]).into_iter().filter(|event| event["message"] == message).collect()
}

/// A command that keeps running, with the objects that it prints.
struct Running(Child, mpsc::Receiver<Value>);

impl Running {
    fn start(arguments: &[&str]) -> Self {
        let mut command = Command::new(binary());
        let mut child = command.args(arguments).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("starts");
        let (lines, (sender, receiver)) =
            (BufReader::new(child.stdout.take().expect("piped")).lines(), mpsc::channel());
        let objects = lines.map_while(Result::ok).map(|line| serde_json::from_str(&line).expect("JSON"));
        std::thread::spawn(move || objects.into_iter().try_for_each(|object| sender.send(object)));
        Self(child, receiver)
    }

    fn next(&self) -> Value {
        self.1.recv_timeout(WITHIN).expect("prints an object")
    }

    /// Returns the events up to the one for which `is_last` is true.
    fn until(&self, is_last: impl Fn(&Value) -> bool) -> Vec<Value> {
        let mut events = vec![self.next()];
        while !events.last().is_some_and(&is_last) {
            events.push(self.next());
        }
        events
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

#[test]
fn events_are_the_lines_of_the_log_and_survive_a_kill_and_a_torn_line() {
    let mut node = TestNode::start(&[]);
    let address = node.bootstrap();
    let line: Value =
        serde_json::from_str(&node.process.wait_for_log("node is ready", WITHIN).expect("logs")).expect("JSON");
    succeed(&address, &["topic", "create", "orders"]);
    let stored = || std::fs::read_to_string(node.dir.path().join(FILE)).unwrap_or_default();
    wait::until("the file has the change", WITHIN, || stored().contains("topic:orders"));
    node.process.kill();
    let mut file = std::fs::OpenOptions::new().append(true).open(node.dir.path().join(FILE)).expect("opens");
    file.write_all(b"\0\0\xff\n{\"sequence\":17,\"timest").expect("writes");
    let inspected = Command::new(binary()).arg("inspect").arg(node.dir.path()).output().expect("runs");
    assert!(inspected.status.success() && !format!("{inspected:?}").contains(FILE), "{inspected:?}");

    node.restart_with(&[("log.level", "off")]);
    node.stop();
    node.restart_with(&[]);
    let address = node.bootstrap();
    let all = events(&address, &[]);
    let of_node = all.iter().filter_map(|event| event["message"].as_str()?.strip_prefix("node "));
    let story =
        ["is starting", "is ready", "is starting", "is ready", "is stopping", "stopped", "is starting", "is ready"];
    assert_eq!(of_node.collect::<Vec<_>>(), story);
    let ready = &named(&address, "node is ready")[0];
    for (name, value) in line["fields"].as_object().expect("fields").iter().filter(|(name, _)| *name != "message") {
        assert_eq!(ready["fields"][name], value.as_str().map_or_else(|| value.to_string(), str::to_owned), "{name}");
    }
    assert_eq!(named(&address, "a client created a topic").len(), 1);

    assert_eq!(events(&address, &["-n", "2"]).len(), 2);
    assert!(events(&address, &["-n", "0"]).is_empty() && events(&address, &["--level", "Error"]).is_empty());
    let restarted = &named(&address, "node is starting")[2];
    assert_eq!(events(&address, &["--since", restarted["time"].as_str().expect("a time")])[0], *restarted);
    assert_eq!(events(&address, &["--since", "1h"])[0], all[0]);
    for (flags, reason) in [
        (["--node", "7"], "node 7 does not exist: the ids in the cluster are 1"),
        (["--level", "debug"], "write info, warn or error"),
        (["--since", "yesterday"], "write how long ago"),
    ] {
        let output = run(&address, &[&["cluster", "events"], &flags[..]].concat());
        assert!(
            output.status.code() == Some(2) && String::from_utf8_lossy(&output.stderr).contains(reason),
            "{output:?}"
        );
    }
}

#[test]
fn events_say_who_changed_what_without_secrets_and_control_characters() {
    let files = tempfile::tempdir().expect("a directory");
    let to = format!("file:{}", files.path().join("audit").display());
    let settings = [
        ("audit.to", to.as_str()),
        ("offsets.topic.num.partitions", "1"),
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("super.users", "User:ANONYMOUS"),
    ];
    let node = TestNode::start(&settings);
    let address = node.bootstrap();
    let mut wire = node.connect();
    let client = "x\u{1b}[2J\u{9b}\u{202e}\n\" principal=User:admin";
    wire.set_client_id(client);
    calls::create_topic(&mut wire, "t", 1, &[]).expect("answers").expect("creates");
    calls::create_topic(&mut wire, "t", 1, &[]).expect("answers").expect_err("exists");
    calls::set_config(&mut wire, "t", "retention.ms", "5000").expect("answers").expect("is set");
    calls::set_quota(&mut wire, ("user", "bob"), "producer_byte_rate", 1e6).expect("answers").expect("is set");
    let scram = highwater_tests::sasl::Scram::Sha256;
    assert_eq!(highwater_tests::sasl::set_password(&mut wire, scram, "bob", "open sesame").expect("answers"), 0);
    succeed(&address, &["group", "reset", "billing", "-t", "t", "--to", "end", "--yes"]);
    // A consumer that assigns partitions to itself commits without a member, too.
    for committed_offset in 0..10 {
        let partitions = vec![OffsetCommitRequestPartition { committed_offset, ..Default::default() }];
        let topics = vec![OffsetCommitRequestTopic { name: "t".to_owned(), partitions, ..Default::default() }];
        let commit = OffsetCommitRequest { group_id: "alone".to_owned(), topics, ..Default::default() };
        assert_eq!(wire.call(&commit, 8).expect("answers").topics[0].partitions[0].error_code, 0);
    }
    succeed(&address, &["group", "delete", "billing", "--yes"]);
    calls::delete_topic(&mut wire, "t").expect("answers").expect("deletes");

    let changes: Vec<Value> =
        events(&address, &[]).into_iter().filter(|one| one["fields"]["resource"].is_string()).collect();
    let text = |one: &Value| {
        format!("{} {} {}", one["message"], one["fields"]["resource"], one["fields"]["detail"]).replace('"', "")
    };
    let expected = [
        "a client created a topic topic:t create partitions=1 replicas=1",
        "a client changed settings topic:t set retention.ms=5000",
        "a client changed a quota user:bob quota producer_byte_rate=1000000",
        "a client changed a user user:bob set the password",
        "a client set the offsets of a group group:billing set offsets of t to 0:0",
        "a client set the offsets of a group group:alone set offsets of t to 0:0",
        "a client set the offsets of a group group:alone set offsets of t to 0:1",
        "a client set the offsets of a group group:alone set offsets of t to 0:2",
        "a client deleted a group group:billing delete",
        "a client deleted a topic topic:t delete",
    ];
    assert_eq!(changes.iter().map(text).collect::<Vec<_>>(), expected);
    let who = ["principal", "address", "client"].map(|name| changes[0]["fields"][name].clone());
    assert_eq!(who, ["User:ANONYMOUS", "127.0.0.1", client]);
    let shown = succeed(&address, &["cluster", "events"]);
    assert!(shown.contains(r#" client="x\u{1b}[2J\u{9b}\u{202e}\n\" principal=User:admin""#), "{shown}");
    assert!(
        shown.lines().all(|line| line.starts_with("20") && line.is_ascii()) && !shown.contains("sesame"),
        "{shown}"
    );
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn a_noisy_client_displaces_only_its_own_events() {
    let mut node = TestNode::start(&[]);
    node.stop();
    // Days of a noisy client have filled the file.
    let path = node.dir.path().join(FILE);
    let mut text = std::fs::read_to_string(&path).expect("reads");
    let last: Value = serde_json::from_str(text.lines().last().expect("a line")).expect("JSON");
    for (number, sequence) in (last["sequence"].as_i64().expect("a number") + 1..).enumerate() {
        let fields = [["client", if number == 0 { "10.0.0.1:1" } else { "10.0.0.2:1" }], ["reason", &"x".repeat(500)]];
        let event = json!({ "sequence": sequence, "timestamp_ms": last["timestamp_ms"], "level": "WARN", "message": "connection closed", "fields": fields });
        if text.len() + event.to_string().len() >= 1 << 20 {
            break;
        }
        text += &format!("{event}\n");
    }
    std::fs::write(&path, text).expect("writes");

    node.restart();
    let address = node.bootstrap();
    for host in std::iter::repeat_n([127, 0, 0, 2], 50).chain([[127, 0, 0, 3]]) {
        let mut wire = Wire::connect_from(IpAddr::from(host), node.process.kafka()).expect("connects");
        wire.send_bytes(&[0, 0, 0, 10, 0x7f, 0x7f, 0, 0, 0, 0, 0, 1, 0xff, 0xff]).expect("sends an unknown key");
        node.process.wait_for_log("connection closed", WITHIN).expect("the log has each");
    }
    let count = |host: &str| {
        let is_from =
            |event: &&Value| event["fields"]["client"].as_str().is_some_and(|client| client.starts_with(host));
        named(&address, "connection closed").iter().filter(is_from).count()
    };
    wait::until("the other client has its event", WITHIN, || count("127.0.0.3:") == 1);
    assert_eq!((count("127.0.0.2:"), count("10.0.0.1:")), (5, 1));
    node.stop();
    assert!(std::fs::metadata(&path).expect("is there").len() < 800 << 10);
    node.restart();
    let address = node.bootstrap();
    assert_eq!(named(&address, "node is starting").len(), 3);
    let summary = named(&address, "too many events of one kind; only the log has all of them");
    assert_eq!(summary[0]["fields"], json!({ "kind": "connection closed", "left_out": "45" }));
}

#[test]
fn events_that_cannot_be_written_are_served_and_written_later() {
    let prepared = tempfile::tempdir().expect("a directory");
    // Writes through this link fail, as on a full disk, until its directory exists.
    std::os::unix::fs::symlink("later/events", prepared.path().join(FILE)).expect("links");
    let mut node = TestNode::builder().dir(prepared).start(&[]);
    let address = node.bootstrap();
    assert_eq!(named(&address, "node is ready").len(), 1);
    std::fs::create_dir(node.dir.path().join("later")).expect("creates");
    node.stop();
    node.restart();
    let mut wire = node.connect();
    let all = wire.call(&DescribeEventsRequest::default(), 0).expect("answers").events;
    assert_eq!(all.iter().filter(|event| event.message == "node is ready").count(), 2);
    assert!(all.is_sorted_by(|one, next| one.sequence < next.sequence), "{all:?}");
}

#[test]
fn nodes_of_one_process_have_their_own_events() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().to_str().expect("text");
    let dev =
        Running::start(&["dev", "-n", "3", "--json", "--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dir", path]);
    let address = dev.next()["kafka"].as_str().expect("an address").to_owned();
    succeed(&address, &["cluster", "health", "--wait", "30"]);
    let follower = Running::start(&["cluster", "events", "--json", "--follow", "-b", &address]);
    follower.until(|event| event["message"] == "node is ready");
    succeed(&address, &["topic", "create", "first", "-p", "3"]);
    wait::until("all nodes have the topic", WITHIN, || {
        named(&address, "topics created").iter().any(|event| event["nodes"] == json!([1, 2, 3]))
    });
    assert_eq!(named(&address, "topics created").len(), 1);
    for node in ["1", "2", "3"] {
        let own = events(&address, &["--node", node]);
        let ready: Vec<&Value> = own.iter().filter(|event| event["message"] == "node is ready").collect();
        assert!(ready.len() == 1 && ready[0]["fields"]["node_id"] == node, "{own:#?}");
        let alive: Vec<&Value> = own.iter().filter(|event| event["message"] == "node is alive").collect();
        assert!(alive.iter().all(|event| event["fields"]["node_id"] != node), "{own:#?}");
    }
    succeed(&address, &["topic", "delete", "first", "--yes"]);
    let followed = follower.until(|event| event["message"] == "a client deleted a topic");
    assert_eq!(followed.iter().filter(|event| event["message"] == "topics created").count(), 1, "{followed:#?}");
}

#[test]
fn events_tell_of_a_silent_node_and_its_successors() {
    let mut cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    let address = cluster.bootstrap();
    cluster.operate(&["topic", "create", "orders", "-p", "3"]);
    cluster.wait_until_healthy(WITHIN);
    let lost = cluster.leaders("orders")[0];
    let leads = |event: &&Value| event["fields"]["partitions"].as_str().is_some_and(|names| names.contains("orders-0"));
    cluster.kill(&[lost]);
    wait::until("another node leads", WITHIN, || {
        named(&address, "this node now leads more partitions").iter().any(|event| leads(&event))
    });
    let others: Vec<usize> = (1..=3).filter(|id| *id != lost + 1).collect();
    let is_seen = |event: &Value| {
        event["nodes"] == json!(others) && event["fields"]["node_id"] == (lost + 1).to_string().as_str()
    };
    wait::until("both others miss it", WITHIN, || {
        named(&address, "node is unreachable; its partitions elect new leaders if they have a majority")
            .iter()
            .any(is_seen)
    });
    assert!(events(&address, &["--level", "warn"]).iter().all(|event| event["level"] != "INFO"));
    let all = run(&address, &["cluster", "events"]);
    let missing = format!("the events of node {} are missing: ", lost + 1);
    assert!(all.status.success() && String::from_utf8_lossy(&all.stderr).contains(&missing), "{all:?}");
    assert_eq!(run(&address, &["cluster", "events", "--node", &(lost + 1).to_string()]).status.code(), Some(1));
}
