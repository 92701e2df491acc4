//! Opens the data directories of older builds whose broker was killed: everything must be there. The archives never change. After a
//! new kind of record in the controller's log, add another one.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant, SystemTime};

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::receive_records_request::ReceiveTopic;
use highwater_protocol::message::receive_records_response::{LockedRange, ReceivedPartition};
use highwater_protocol::message::settle_records_request::RecordToSettle;
use highwater_protocol::message::{ReceiveRecordsRequest, SettleRecordsRequest};
use highwater_protocol::mirror::{CopyState, MirrorOperation};
use highwater_protocol::queue::{AcknowledgeType, DELIVER_AT};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Header, Record};
use highwater_tests::caller::Caller;
use highwater_tests::login_node::LoginNode;
use highwater_tests::node::start_and_connect;
use highwater_tests::process::{Process, Start, any_port};
use highwater_tests::programs::binary;
use highwater_tests::registry::{order, with};
use highwater_tests::sasl::{self, Scram};
use highwater_tests::sign_on::{REFRESH_TOKEN, SignOnProvider, log_in_to_console};
use highwater_tests::wire::Wire;
use highwater_tests::{calls, http, mirror, wait};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::share_groups;

/// Topic, partition, number of records, and the CRC-32 of their lines as `LINE` formats them.
const RECORDS: &[(&str, &str, usize, u32)] = &[
    ("plain", "0", 3465, 0x28b98727),
    ("plain", "1", 3405, 0xa502ce9b),
    ("plain", "2", 3130, 0x5231d564),
    ("keyed", "0", 900, 0x63fbbec4),
    ("trimmed", "0", 600, 0x3a5ce57d),
    ("loose", "0", 251, 0x5155ce86),
    ("loose", "1", 249, 0xe739e793),
];
const LINE: &str = "%o %k %v %h{%k=%v }\\n";

/// A row of `group lag` without its topic and partition: committed offset, end, lag.
const COMMITTED: &[(&str, &str)] = &[
    ("billing", "plain 0 3465 3465 0, plain 1 535 3405 2870, plain 2 0 3130 3130"),
    ("newstyle", "plain 0 2500 3465 965, plain 1 0 3405 3405, plain 2 0 3130 3130"),
    ("classic", "trimmed 0 1000 1000 0"),
];

/// How the commands at the end of this file created the users, ACLs and quotas of the archive `level-2`.
const SECURITY: &[&str] = &[
    "user create orders --mechanism scram-sha-256 --new-password-file PASSWORD",
    "user create billing --mechanism scram-sha-512 --new-password-file PASSWORD",
    "user create gone --new-password-file PASSWORD",
    "user delete gone --yes",
    "acl allow orders produce topic:orders*",
    "acl deny * read topic:secret --host 10.0.0.7",
    "quota set user:orders produce=1000 requests=12.5",
    "quota set user:*,client:c consume=2000",
    "quota set address:10.0.0.7 connections=5",
];
const PASSWORD: &str = "correct horse battery staple";
/// What the commands show afterwards.
const SHOWN: &[(&str, &str)] = &[
    (
        "acl list",
        "PERMISSION USER OPERATION RESOURCE HOST, allow orders write topic:orders* *, deny * read topic:secret 10.0.0.7",
    ),
    ("user list", "USER MECHANISMS, billing SCRAM-SHA-512, orders SCRAM-SHA-256"),
    (
        "quota list",
        "ENTITY PRODUCE B/S CONSUME B/S REQUESTS % PARTITIONS /S CONNECTIONS /S, address:10.0.0.7 - - - - 5, \
         user:*,client:c - 2000 - - -, user:orders 1000 - 12.5 - -",
    ),
];

pub(crate) fn archive(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("one_node/released/{name}.tar.gz"))
}

pub(crate) fn unpacked(name: &str) -> TempDir {
    let dir = tempfile::tempdir().expect("a directory");
    let unpacked = Command::new("tar").arg("xzf").arg(archive(name)).arg("-C").arg(dir.path()).status();
    assert!(unpacked.expect("tar runs").success());
    dir
}

/// Returns the lines of a table in one, with one space between columns.
fn table(text: &str) -> String {
    text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect::<Vec<_>>().join(", ")
}

fn run(process: &Process, arguments: &[&str]) -> String {
    let output = Command::new(binary()).args(arguments).args(["-b", &process.kafka().to_string()]).output();
    let output = output.expect("the command runs");
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("the output is text")
}

fn check(process: &Process) {
    for (topic, partition, count, crc) in RECORDS {
        let lines = run(process, &["consume", topic, "-p", partition, "-o", "start", "-e", "-f", LINE]);
        let found = (lines.lines().count(), crc32fast::hash(lines.as_bytes()));
        assert_eq!(found, (*count, *crc), "records and CRC of {topic}-{partition}");
    }
    for (group, expected) in COMMITTED {
        let table = run(process, &["group", "lag", group]);
        let rows = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
        let rows: Vec<String> = rows.filter(|row| row.starts_with("plain") || row.starts_with("trimmed")).collect();
        assert_eq!(rows.join(", "), *expected, "offsets of {group}");
    }
    let settings = run(process, &["topic", "describe", "--configs", "loose"]);
    let changed = settings.lines().filter(|line| line.ends_with(" topic"));
    let changed: Vec<String> = changed.map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    assert_eq!(changed, ["flush.mode os topic", "max.message.bytes 2000000 topic", "retention.ms -1 topic"]);
}

#[test]
fn data_of_the_first_release_is_complete() {
    let dir = unpacked("7cc6982");
    // The records are old: no look at retention in the middle of the test.
    let settings = [("log.retention.ms", "-1")];
    let start = Start { dir: dir.path(), settings: &settings, kafka: any_port() };
    let process = Process::start(&start);
    check(&process);
    assert!(process.stop().success());
    // What this version wrote at its start and stop, it reads too.
    let process = Process::start(&start);
    check(&process);
    let status = || run(&process, &["cluster", "upgrade", "status", "--json"]);
    assert!(status().contains(r#""level":16,"#), "it could return to the previous release: {}", status());
    run(&process, &["cluster", "upgrade", "finish", "--yes"]);
    assert!(status().contains(r#""level":17,"#), "{}", status());
    assert!(run(&process, &["cluster", "upgrade", "status"]).contains("share.version is at level 2"));
    run(&process, &["user", "create", "orders"]);
}

/// At level 1, `authorizer.class.name` had no effect. A higher level would lock out every client, because there is no
/// ACL.
#[test]
fn a_level_that_would_begin_to_enforce_acls_needs_consent() {
    let authorizer = ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    for (enforces, shows_topics) in [("true", false), ("false", true)] {
        let dir = unpacked("7cc6982");
        let settings = [authorizer, ("log.retention.ms", "-1"), ("security.enforce", enforces)];
        let without_consent = Start { dir: dir.path(), settings: &settings[..2], kafka: any_port() };
        // The second start shows that the first one has raised nothing.
        for _ in 0..2 {
            Process::start_rejected(&without_consent, "it needs your consent");
        }

        let process = Process::start(&Start { settings: &settings, ..without_consent });
        assert_eq!(run(&process, &["topic", "list"]).contains("plain"), shows_topics, "security.enforce={enforces}");
    }
}

/// Clients log in at the second listener.
fn start_with_logins(dir: &Path) -> Process {
    let settings = [
        ("listeners", "INSIDE://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0"),
        ("listener.security.protocol.map", "INSIDE:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT"),
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("super.users", "User:ANONYMOUS"),
    ];
    Process::start_on_listeners(dir, &settings)
}

#[test]
fn users_acls_and_quotas_of_level_2_are_complete() {
    if !archive("level-2").exists() && std::env::var_os("REWRITE").is_some() {
        write_archive_of_level_2();
    }
    let dir = unpacked("level-2");
    for _ in 0..2 {
        let mut process = start_with_logins(&dir.path().join("data"));
        for (command, expected) in SHOWN {
            assert_eq!(table(&run(&process, &command.split(' ').collect::<Vec<_>>())), *expected, "{command}");
        }
        let log_in = |scram, user| {
            let mut wire = Wire::connect(process.listener("SASL_PLAINTEXT")).expect("connects");
            ErrorCode::from_number(sasl::log_in(&mut wire, scram, user, PASSWORD).expect("answers").error_code)
        };
        assert_eq!(log_in(Scram::Sha256, "orders"), ErrorCode::None);
        assert_eq!(log_in(Scram::Sha512, "billing"), ErrorCode::None);
        assert_eq!(log_in(Scram::Sha512, "gone"), ErrorCode::SaslAuthenticationFailed);
        process.kill();
    }
}

#[test]
fn the_list_of_nodes_of_level_4_is_complete() {
    if !archive("level-4").exists() && std::env::var_os("REWRITE").is_some() {
        write_archive_of_level_4();
    }
    let dir = unpacked("level-4");
    let process = Process::start(&Start { dir: &dir.path().join("data"), settings: &[], kafka: any_port() });
    assert!(run(&process, &["cluster", "remove", "2", "--json"]).contains(r#""result":"removed""#));
    assert_eq!(run(&process, &["cluster", "nodes", "--json"]).lines().count(), 1);
    assert!(
        table(&run(&process, &["topic", "describe", "--configs", "kept"])).contains("delete.protection true topic")
    );
    assert!(run(&process, &["cluster", "events"]).contains("node removed"));
}

/// A single node, to which a second one was added that never started, and was removed again.
fn write_archive_of_level_4() {
    let dir = tempfile::tempdir().expect("a directory");
    let settings = [("node.id", "1"), ("cluster.nodes", "1=127.0.0.1:1"), ("node.peer", "127.0.0.1:0")];
    let process = Process::start(&Start { dir: &dir.path().join("data"), settings: &settings, kafka: any_port() });
    for command in [
        "topic create kept",
        "topic alter kept --set delete.protection=true",
        "cluster add 2=127.0.0.1:2",
        "cluster remove 2 --yes --wait",
    ] {
        run(&process, &command.split(' ').collect::<Vec<_>>());
    }
    assert!(process.stop().success());
    pack(dir.path(), "level-4");
}

/// The archive has node 2 of two, restored from an old copy and refused by node 1.
#[test]
fn a_refusal_of_level_5_still_holds() {
    let dir = unpacked("level-5");
    let data = dir.path().join("data");
    let offline = |arguments: &[&str]| {
        let output = Command::new(binary()).args(arguments).arg(&data).output().expect("the command runs");
        (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    };
    let (status, text) = offline(&["serve", "--id", "2", "--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dir"]);
    assert!(status == Some(1) && text.contains("is an old copy: node 1 has seen it"), "{status:?} {text}");
    let is_refused = || offline(&["inspect", "--json"]).1.contains(r#""refused":"old_copy""#);
    assert!(is_refused());
    assert_eq!(offline(&["recover-cluster", "--rejoin", "--yes"]).0, Some(0));
    assert!(!is_refused());
}

/// The archive has a queue with finished, released and delayed records, a member of its group, and a paused subscription.
#[test]
fn the_queues_of_level_6_are_complete() {
    if !archive("level-6").exists() && std::env::var_os("REWRITE").is_some() {
        write_archive_of_level_6();
    }
    let dir = unpacked("level-6");
    let (process, mut wire) = start_and_connect(&dir.path().join("data"), share_groups::SETTINGS);
    share_groups::wait_for_coordinator(&mut wire);
    wait::until("a delayed record is due", Duration::from_secs(10), || {
        share_groups::offsets(&mut wire, share_groups::GROUP, None) == [(1, 3)]
    });
    assert_eq!(share_groups::heartbeat(&mut wire, 2).error_code, 0);
    let attempts = |range: &LockedRange| (range.first_offset, range.last_offset, range.attempt);
    let mut received = Vec::new();
    while received.len() < 3 {
        received.extend(receive(&mut wire).locked.iter().map(attempts));
    }
    assert_eq!(received, [(1, 1, 2), (3, 3, 1), (5, 5, 1)]);

    let subscription = run(&process, &["subscription", "list", "--json"]);
    assert!(subscription.contains("billing") && subscription.contains("127.0.0.1:1/jobs"), "{subscription}");
    assert_eq!(share_groups::offsets(&mut wire, "billing", None), [(2, 4)]);
    assert_eq!(share_groups::reset(&mut wire, "billing", 0), ErrorCode::None, "it is paused");
}

fn receive(wire: &mut Wire) -> ReceivedPartition {
    let topic_id = calls::metadata(wire, Some(&[share_groups::TOPIC])).expect("answers")[0].topic_id;
    let request = ReceiveRecordsRequest {
        has_others: false,
        group_id: share_groups::GROUP.to_owned(),
        max_wait_ms: 10_000,
        max_records: 10,
        max_bytes: 1 << 20,
        lock_ms: 0,
        topics: vec![ReceiveTopic { topic_id, partitions: vec![0] }],
    };
    wire.call(&request, 0).expect("answers").partitions.pop().expect("records are available")
}

fn write_archive_of_level_6() {
    let dir = tempfile::tempdir().expect("a directory");
    let (mut process, mut wire) = start_and_connect(&dir.path().join("data"), share_groups::SETTINGS);
    share_groups::wait_for_coordinator(&mut wire);
    let settings = [("retention.ms", "-1"), ("delivery.delay.enable", "true")];
    calls::create_topic(&mut wire, share_groups::TOPIC, 1, &settings).expect("answers").expect("creates");
    run(&process, &["subscription", "create", "billing", "--topic", "jobs", "--url", "http://127.0.0.1:1/jobs"]);
    run(&process, &["subscription", "pause", "billing"]);

    let now = SystemTime::UNIX_EPOCH.elapsed().expect("it is after 1970").as_millis() as i64;
    let produce = |wire: &mut Wire, due: i64| {
        let header = Header { key: DELIVER_AT.into(), value: Some(due.to_string().into()) };
        let mut builder = BatchBuilder::new(Compression::None);
        builder.push(&Record { headers: vec![header], ..Record::new(None, Some("job"), now) });
        let produced = calls::produce(wire, share_groups::TOPIC, 0, -1, builder.build().expect("a batch"));
        assert_eq!(produced.expect("answers").error_code, 0);
    };
    // The last two are due after the kill, and in the year 2286.
    [0, 0, 0, now + 5000, 9_999_999_999_999].into_iter().for_each(|due| produce(&mut wire, due));
    let ReceivedPartition { topic_id, lock, .. } = receive(&mut wire);
    let settled = |(offset, outcome): (i64, AcknowledgeType)| RecordToSettle {
        topic_id,
        offset,
        lock: lock.clone(),
        outcome: outcome.number(),
        ..RecordToSettle::default()
    };
    let records = (0..).zip([AcknowledgeType::Accept, AcknowledgeType::Release, AcknowledgeType::Accept]).map(settled);
    let request = SettleRecordsRequest { group_id: share_groups::GROUP.to_owned(), records: records.collect() };
    assert!(wire.call(&request, 0).expect("answers").results.iter().all(|result| result.error_code == 0));
    produce(&mut wire, 0);
    assert_eq!(share_groups::heartbeat(&mut wire, 0).member_epoch, 2);
    assert_eq!(share_groups::reset(&mut wire, "billing", 2), ErrorCode::None);
    process.kill();
    pack(dir.path(), "level-6");
}

/// The archive has references, a deleted and a removed version, an import, settings, a context, and a topic that validates.
#[test]
fn the_schemas_of_level_7_are_complete() {
    if !archive("level-7").exists() && std::env::var_os("REWRITE").is_some() {
        write_archive_of_level_7();
    }
    let dir = unpacked("level-7");
    let process = Process::start(&Start { dir: &dir.path().join("data"), settings: &[], kafka: any_port() });
    let http = Caller::new(process.http());
    let stored = http.get("/schemas?subjectPrefix=:*:&deleted=true").json(200);
    let line = |one: &Value| format!("{} {} {} {}", one["subject"], one["version"], one["id"], one["deleted"]);
    let lines: Vec<String> = stored.as_array().expect("a list").iter().map(line).collect();
    let expected =
        r#""common" 1 1 null, "orders-value" 1 2 true, "orders-value" 2 3 null, "rows" 1 4 null, ":.old:a" 7 70 null"#;
    assert_eq!(lines.join(", "), expected);

    // A release that printed one of them differently would give it a second id.
    for (subject, body) in schemas_of_level_7().iter().filter(|(_, body)| *body != order("a")) {
        http.registry(&format!("POST /subjects/{subject}"), body).json(200);
    }
    assert_eq!(stored[2]["ruleSet"], json!({ "domainRules": [{ "name": "encrypt" }] }));
    assert_eq!(http.get("/config/orders-value").json(200), json!({ "compatibilityLevel": "NONE" }));
    http.registry("DELETE /subjects/common", &Value::Null).has_code(42206, "orders-value");
    http.registry("POST /subjects/:.old:b/versions", &with(order("b"), "id", 71))
        .has_code(42205, "held another schema");
    assert_eq!(http.register("new", &order("new")), (5, 1));
    http.post("/v1/topics/orders/records", r#"{"value":"plain"}"#).fails(400, "names no schema");
}

fn schemas_of_level_7() -> [(&'static str, Value); 4] {
    let common = "syntax = \"proto3\"; package shop; message Money { int64 cents = 1; map<string, string> notes = 2; }";
    let orders = "syntax = \"proto3\"; import \"common.proto\"; message Order { optional shop.Money price = 1; }";
    let references = json!([{ "name": "common.proto", "subject": "common", "version": 1 }]);
    let rules = json!({ "domainRules": [{ "name": "encrypt" }] });
    [
        ("common", json!({ "schemaType": "PROTOBUF", "schema": common })),
        ("orders-value", order("a")),
        (
            "orders-value",
            json!({ "schemaType": "PROTOBUF", "schema": orders, "references": references, "ruleSet": rules }),
        ),
        ("rows", json!({ "schemaType": "JSON", "schema": r#"{ "type": "number", "minimum": 1.0 }"# })),
    ]
}

fn write_archive_of_level_7() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut process = Process::start(&Start { dir: &dir.path().join("data"), settings: &[], kafka: any_port() });
    let http = Caller::new(process.http());
    http.registry("PUT /config/orders-value", &json!({ "compatibility": "NONE" })).json(200);
    for (subject, body) in schemas_of_level_7() {
        http.register(subject, &body);
    }
    for (request, body) in [
        ("DELETE /subjects/orders-value/versions/1", Value::Null),
        ("PUT /mode/:.old:", json!({ "mode": "IMPORT" })),
        ("POST /subjects/:.old:a/versions", with(with(order("a"), "id", 70), "version", 7)),
        ("POST /subjects/:.old:gone/versions", with(order("gone"), "id", 71)),
        ("DELETE /subjects/:.old:gone", Value::Null),
        ("DELETE /subjects/:.old:gone?permanent=true", Value::Null),
    ] {
        http.registry(request, &body).json(200);
    }
    run(&process, &["topic", "create", "orders"]);
    run(&process, &["topic", "alter", "orders", "--set", "value.schema.validation=id"]);
    process.kill();
    pack(dir.path(), "level-7");
}

/// Before an upgrade was finished, `consume --share` created groups that got aborted records.
#[test]
fn a_share_group_that_consume_creates_below_level_17_reads_committed_records() {
    let dir = unpacked("level-7");
    std::fs::create_dir(dir.path().join("bucket")).expect("creates");
    let process = start_with_bucket(dir.path(), "data");
    run(&process, &["topic", "create", "new-jobs"]);
    produce_lines(&process, "new-jobs", "a\n");
    run(&process, &["group", "alter", "chosen", "--set", "share.isolation.level=read_uncommitted"]);

    for (group, level) in [("fresh", "read_committed"), ("chosen", "read_uncommitted")] {
        run(&process, &["consume", "new-jobs", "--share", group, "-n", "1"]);
        let settings = run(&process, &["group", "config", group]);
        assert!(settings.contains(level), "{settings}");
    }
}

#[test]
fn data_of_level_7_can_be_tiered_at_once() {
    let dir = unpacked("level-7");
    std::fs::create_dir(dir.path().join("bucket")).expect("creates");
    let process = start_with_bucket(dir.path(), "data");
    let mut wire = Wire::connect(process.kafka()).expect("connects");
    calls::create_topic(&mut wire, "old", 1, &TIERED).expect("answers").expect("creates");
    produce_lines(&process, "old", "a\n");
    wait_for_remote(&process, "old", |remote| remote["local_start_offset"] == 1);
    assert_eq!(values(&process, "old"), "0 a");
    run(&process, &["cluster", "health", "--wait", "30"]);
}

/// The archive has a data directory and its bucket: the tiered topic `old` with an aborted transaction, a deleted tiered topic, and a
/// backup with the topic `plain` and a group.
#[test]
fn the_bucket_of_level_8_is_complete() {
    if !archive("level-8").exists() && std::env::var_os("REWRITE").is_some() {
        write_archive_of_level_8();
    }
    let dir = unpacked("level-8");
    let process = start_with_bucket(dir.path(), "data");
    assert_eq!(values(&process, "old"), "0 a, 1 b, 4 c");
    run(&process, &["cluster", "health", "--wait", "30"]);
    run(&process, &["restore", "--topic", "gone", "--as", "back", "--yes"]);
    assert_eq!(values(&process, "back"), "0 g");
    let info: Value = run(&process, &["cluster", "info", "--json"]).parse().expect("JSON");

    // That node has written a new backup into its bucket.
    let dir = unpacked("level-8");
    let restored = start_with_bucket(dir.path(), "new");
    run(&restored, &["restore", info["cluster_id"].as_str().expect("an id"), "--yes"]);
    assert_eq!(values(&restored, "old"), "0 a, 1 b, 4 c");
    assert_eq!(values(&restored, "plain"), "0 p, 1 q");
    assert!(table(&run(&restored, &["group", "lag", "billing"])).contains("plain 0 1 2 1"));
}

fn write_archive_of_level_8() {
    let dir = tempfile::tempdir().expect("a directory");
    std::fs::create_dir(dir.path().join("bucket")).expect("creates");
    let mut process = start_with_bucket(dir.path(), "data");
    let mut wire = Wire::connect(process.kafka()).expect("connects");
    for (topic, settings) in [("old", &TIERED[..]), ("gone", &TIERED), ("plain", &[("retention.ms", "-1")])] {
        calls::create_topic(&mut wire, topic, 1, settings).expect("answers").expect("creates");
    }
    produce_lines(&process, "plain", "p\nq\n");
    run(&process, &["group", "reset", "billing", "-t", "plain", "--to", "1", "--yes"]);
    produce_lines(&process, "gone", "g\n");
    produce_lines(&process, "old", "a\nb\n");
    wait_for_remote(&process, "old", |remote| remote["local_start_offset"] == 2);
    let aborted = tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        let client = highwater_client::Client::builder(process.kafka().to_string()).connect().await?;
        let mut producer = client.producer().transactional("aborted").build().await?;
        let transaction = producer.begin().await?;
        transaction.send(highwater_client::Record::new("old").value("aborted")).await?;
        transaction.abort().await
    });
    aborted.expect("aborts");
    wait_for_remote(&process, "old", |remote| remote["local_start_offset"] == 4);
    produce_lines(&process, "old", "c\n");
    wait_for_remote(&process, "old", |remote| remote["local_start_offset"] == 5);
    wait_for_remote(&process, "gone", |remote| remote["local_start_offset"] == 1);
    run(&process, &["topic", "delete", "gone", "--yes"]);

    wait_for_backup(&process);
    process.kill();
    pack(dir.path(), "level-8");
}

fn wait_for_backup(process: &Process) {
    let written = Instant::now();
    wait::until("the backup has everything", Duration::from_secs(60), || {
        let elapsed = written.elapsed().as_secs();
        let (_, page) = http::get(process.http(), "/metrics").expect("answers");
        let age = page.lines().find_map(|line| line.strip_prefix("highwater_backup_age_seconds ")?.parse::<u64>().ok());
        age.is_some_and(|age| age + 2 < elapsed)
    });
}

/// The archive has a node that was started from an old copy, and its bucket with both histories of the topic `t`.
#[test]
fn the_histories_of_level_11_are_complete() {
    if !archive("level-11").exists() && std::env::var_os("REWRITE").is_some() {
        write_archive_of_level_11();
    }
    let dir = unpacked("level-11");
    let process = start_with_bucket(dir.path(), "data");
    run(&process, &["restore", "--topic", "t", "--as", "left", "--history", "0", "--yes"]);
    assert_eq!([values(&process, "t"), values(&process, "left")], ["0 a, 1 new", "0 a, 1 lost"]);
    let info: Value = run(&process, &["cluster", "info", "--json"]).parse().expect("JSON");

    let dir = unpacked("level-11");
    let restored = start_with_bucket(dir.path(), "new");
    run(&restored, &["restore", info["cluster_id"].as_str().expect("an id"), "--yes"]);
    assert_eq!(values(&restored, "t"), "0 a, 1 new");
    assert!(table(&run(&restored, &["group", "lag", "billing"])).contains("t 0 1 2 1"));
}

fn write_archive_of_level_11() {
    let dir = tempfile::tempdir().expect("a directory");
    std::fs::create_dir(dir.path().join("bucket")).expect("creates");
    let mut process = start_with_bucket(dir.path(), "data");
    run(&process, &["topic", "create", "t", "-c", "retention.ms=-1"]);
    produce_lines(&process, "t", "a\n");
    run(&process, &["group", "reset", "billing", "-t", "t", "--to", "1", "--yes"]);
    wait_for_backup(&process);
    process.kill();
    assert!(Command::new("cp").args(["-a", "data", "other"]).current_dir(&dir).status().expect("cp runs").success());

    for (data, line) in [("other", "lost\n"), ("data", "new\n")] {
        let mut process = start_with_bucket(dir.path(), data);
        produce_lines(&process, "t", line);
        wait_for_backup(&process);
        process.kill();
    }
    pack(dir.path(), "level-11");
}

/// The archive has a queue of 60 records, of which the even ones and record 1 are done.
#[test]
fn the_unfinished_ranges_of_level_12_are_complete() {
    let start = |dir: &Path| {
        let settings = &[("offsets.topic.num.partitions", "1")];
        Process::start(&Start { dir: &dir.join("data"), settings, kafka: any_port() })
    };
    let receive = |process: &Process| {
        let answer = Caller::new(process.http())
            .post("/v1/queues/g/receive", r#"{"topics":["t"],"max":100,"wait_ms":20000}"#)
            .json(200);
        answer["records"].as_array().expect("records").clone()
    };
    if !archive("level-12").exists() && std::env::var_os("REWRITE").is_some() {
        let dir = tempfile::tempdir().expect("a directory");
        let mut process = start(dir.path());
        run(&process, &["topic", "create", "t", "-c", "retention.ms=-1"]);
        produce_lines(&process, "t", &"job\n".repeat(60));
        let receipts: Vec<Value> = receive(&process).iter().map(|record| record["receipt"].clone()).collect();
        for done in [receipts.iter().step_by(2).collect(), vec![&receipts[1]]] {
            Caller::new(process.http()).post("/v1/queues/g/settle", &json!({ "done": done }).to_string()).json(200);
        }
        process.kill();
        pack(dir.path(), "level-12");
    }

    let dir = unpacked("level-12");
    let offsets: Vec<Value> = receive(&start(dir.path())).iter().map(|record| record["offset"].clone()).collect();
    assert_eq!(offsets, (3..60).step_by(2).map(|offset| offset.to_string()).collect::<Vec<_>>());
}

/// In the archive, each of 10,001 producers has written one record. The snapshot has a time mark, and so has the log after it.
#[test]
fn the_producers_of_level_13_are_complete() {
    if !archive("level-13").exists() && std::env::var_os("REWRITE").is_some() {
        write_archive_of_level_13();
    }
    let dir = unpacked("level-13");
    let (_process, mut wire) = start_and_connect(&dir.path().join("data"), &[]);
    for producer in [10_000, 5000, 0, 10_001] {
        assert_eq!(produce_first_record(&mut wire, producer), producer);
    }
}

fn write_archive_of_level_13() {
    let dir = tempfile::tempdir().expect("a directory");
    let data = dir.path().join("data");
    let (mut process, mut wire) = start_and_connect(&data, &[("log.journal.file.bytes", "1048576")]);
    run(&process, &["topic", "create", "t", "-c", "retention.ms=-1"]);
    for producer in 0..=10_000 {
        produce_first_record(&mut wire, producer);
    }

    let logs = std::fs::read_dir(data.join("logs")).expect("lists").map(|log| log.expect("lists").path());
    let length = |segment: &Path| segment.metadata().map_or(0, |metadata| metadata.len());
    let segments = logs.map(|log| log.join("00000000000000000000.log"));
    let first = segments.max_by_key(|segment| length(segment)).expect("the topic has a log");
    let wait_for_time_mark = |segment: &Path| {
        let before = length(segment);
        wait::until("a time mark is written", Duration::from_secs(30), || length(segment) > before);
    };
    wait_for_time_mark(&first);
    run(&process, &["topic", "trim", "t", "--offset", "end", "--yes"]);
    wait::until("the segment is deleted", Duration::from_secs(30), || !first.exists());
    wait_for_time_mark(&first.with_file_name("00000000000000010001.log"));
    process.kill();
    pack(dir.path(), "level-13");
}

/// In the archive, producer 0 has written a record before the start point, and producer 1 one after it.
#[test]
fn the_start_point_of_level_13_is_used() {
    if !archive("level-13-start-point").exists() && std::env::var_os("REWRITE").is_some() {
        write_archive_with_start_point();
    }
    let dir = unpacked("level-13-start-point");
    let data = dir.path().join("data");

    // A start that read this part would take the partition offline.
    let segment = start_point_in(&data).expect("has one").with_file_name("00000000000000000000.log");
    let mut bytes = std::fs::read(&segment).expect("reads");
    bytes[100_000..700_000].fill(0);
    std::fs::write(&segment, bytes).expect("writes");

    let (_process, mut wire) = start_and_connect(&data, &[]);
    assert_eq!([0, 1, 2].map(|producer| produce_first_record(&mut wire, producer)), [0, 4, 5]);
}

fn write_archive_with_start_point() {
    let dir = tempfile::tempdir().expect("a directory");
    let data = dir.path().join("data");
    let (process, mut wire) = start_and_connect(&data, &[("log.journal.file.bytes", "1048576")]);
    run(&process, &["topic", "create", "t", "-c", "retention.ms=-1"]);
    produce_first_record(&mut wire, 0);
    for _ in 0..3 {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.push(&Record { value: Some(vec![b'x'; 400_000].into()), ..Record::default() });
        calls::produce(&mut wire, "t", 0, -1, builder.build().expect("builds")).expect("answers");
    }
    wait::until("a start point is saved", Duration::from_secs(30), || start_point_in(&data).is_some());
    produce_first_record(&mut wire, 1);
    assert!(process.stop().success());
    pack(dir.path(), "level-13-start-point");
}

/// In the archive, `ledger` was restored with a cut transaction in its row, and `orders` is deleted.
#[test]
fn the_cut_transaction_and_the_last_backup_of_level_14_count() {
    if !archive("level-14").exists() && std::env::var_os("REWRITE").is_some() {
        write_archive_of_level_14();
    }
    let dir = unpacked("level-14");
    let process = start_with_bucket(dir.path(), "data");
    assert_eq!(values(&process, "ledger"), "1 plain");

    run(&process, &["restore", "--topic", "orders", "--yes"]);
    assert_eq!(values(&process, "orders"), "0 a, 1 b");
    assert!(table(&run(&process, &["group", "lag", "billing"])).contains("orders 0 1 2 1"));
}

fn write_archive_of_level_14() {
    let dir = tempfile::tempdir().expect("a directory");
    std::fs::create_dir(dir.path().join("bucket")).expect("creates");
    let mut process = start_with_bucket(dir.path(), "data");
    run(
        &process,
        &["topic", "create", "ledger", "orders", "-c", "retention.ms=-1", "-c", "remote.storage.enable=true"],
    );
    tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        let client = highwater_client::Client::builder(process.kafka().to_string()).connect().await.expect("connects");
        let mut producer = client.producer().transactional("shop").build().await.expect("builds");
        let transaction = producer.begin().await.expect("begins");
        transaction.send(highwater_client::Record::new("ledger").value("open")).await.expect("is written");
        std::mem::forget(transaction);
    });
    produce_lines(&process, "ledger", "plain\n");
    produce_lines(&process, "orders", "a\nb\n");
    run(&process, &["group", "reset", "billing", "-t", "orders", "--to", "1", "--yes"]);

    run(&process, &["topic", "delete", "ledger", "orders", "--yes"]);
    run(&process, &["restore", "--topic", "ledger", "--yes"]);
    process.kill();
    pack(dir.path(), "level-14");
}

#[test]
fn the_limits_groups_and_owners_of_level_15_count() {
    if !archive("level-15").exists() && std::env::var_os("REWRITE").is_some() {
        write_archive_of_level_15();
    }
    let dir = unpacked("level-15");
    let process = start_for_teams(dir.path());
    assert!(table(&run(&process, &["limit", "list"])).contains("shop. partitions 5 1"));
    assert!(run(&process, &["acl", "why", "ann", "read", "topic:shop.orders"]).contains("ann is a member"));

    let health = run(&process, &["cluster", "health", "--wait", "30", "--json"]);
    assert!(health.contains("subscription feed is paused, because its owner"), "{health}");
    assert!(!health.contains("with the permissions of the nodes"), "{health}");
}

fn start_for_teams(dir: &Path) -> Process {
    let settings = &[
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("super.users", "User:ANONYMOUS"),
        ("offsets.topic.num.partitions", "1"),
        ("push.allow", "127.0.0.1:1"),
    ];
    Process::start(&Start { dir: &dir.join("data"), settings, kafka: any_port() })
}

fn write_archive_of_level_15() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut process = start_for_teams(dir.path());
    for command in [
        "limit set shop. partitions=5 disk=1GiB",
        "topic create shop.orders",
        "user-group add shop ann",
        "acl allow Group:shop read topic:shop.*",
        "group alter workers --dead-letter dlq.orders",
        "subscription create feed --topic shop.orders --url http://127.0.0.1:1/",
        "user create ANONYMOUS",
        "user delete ANONYMOUS --yes",
    ] {
        run(&process, &Vec::from_iter(command.split(' ')));
    }
    process.kill();
    pack(dir.path(), "level-15");
}

/// The session of this archive is over, but the controller's log has the steps of its renewal.
#[test]
fn the_renewals_and_the_mirror_with_tokens_of_level_16_are_read() {
    if !archive("level-16").exists() && std::env::var_os("REWRITE").is_some() {
        write_archive_of_level_16();
    }
    let dir = unpacked("level-16");
    let process = Process::start(&Start { dir: &dir.path().join("data"), settings: &[], kafka: any_port() });
    assert!(run(&process, &["topics"]).contains("after-the-renewal"));
    let settings = mirror::describe(&mut Wire::connect(process.kafka()).expect("connects")).expect("a mirror").settings;
    let value = |name: &str| settings.iter().find(|setting| setting.name == name).map(|setting| setting.value.clone());
    assert_eq!(value("source.sasl.oauthbearer.client.id"), Some(Some("mirror".to_owned())));
    assert_eq!(value("source.sasl.oauthbearer.client.secret"), Some(None));

    let found = Command::new("grep").args(["-rq", REFRESH_TOKEN]).arg(dir.path()).status().expect("grep runs");
    assert_eq!(found.code(), Some(1), "no file has a refresh token");
}

/// The list was empty, although the queue dropped its failed records.
#[test]
fn dead_letters_without_a_topic_need_a_finished_upgrade() {
    let dir = unpacked("level-16");
    let node = Process::start(&Start { dir: &dir.path().join("data"), settings: &[], kafka: any_port() });
    run(&node, &["group", "reset", "workers", "--share", "-t", "after-the-renewal", "--to", "start", "--yes"]);

    let list = ["dead-letter", "list", "workers"];
    let output = Command::new(binary()).args(list).args(["-b", &node.kafka().to_string()]).output().expect("it runs");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && stderr.contains("run `highwater cluster upgrade finish`"), "{stderr}");

    run(&node, &["cluster", "upgrade", "finish", "--yes"]);
    run(&node, &list);
}

fn write_archive_of_level_16() {
    let dir = tempfile::tempdir().expect("a directory");
    let provider = SignOnProvider::start();
    let mut settings = provider.settings();
    settings.extend([
        ("listeners", "SASL_PLAINTEXT://127.0.0.1:0"),
        ("sso.renewal.ms", "1000"),
        ("mirror.allow", "127.0.0.1:*"),
    ]);
    let source = LoginNode::start(&provider.settings());
    let mut process = Process::start_on_listeners(&dir.path().join("data"), &settings);

    let browser = log_in_to_console(&Caller::new(process.http()));
    wait::until("the session is renewed", mirror::DEADLINE, || {
        browser.get("/v1/session").json(200);
        provider.state().issued > 1
    });
    let mut wire = Wire::connect(process.kafka()).expect("connects");
    sasl::log_in_with_token(&mut wire, &provider.service_token()).expect("logs in");
    let token_url = format!("{}/token", provider.issuer);
    let address = source.process.kafka().to_string();
    let of_mirror = [
        ("source", address.as_str()),
        ("source.security.protocol", "sasl_plaintext"),
        ("source.sasl.oauthbearer.token.endpoint.url", &token_url),
        ("source.sasl.oauthbearer.client.id", "mirror"),
        ("source.sasl.oauthbearer.client.secret", "hush"),
    ];
    mirror::accepted(&mut wire, &mirror::request(MirrorOperation::Create, &of_mirror));
    calls::create_topic(&mut wire, "after-the-renewal", 1, &[]).expect("answers").expect("creates");
    process.kill();
    pack(dir.path(), "level-16");
}

#[test]
fn the_failed_records_partition_counts_secret_urls_and_waits_of_level_17_are_read() {
    if !archive("level-17").exists() && std::env::var_os("REWRITE").is_some() {
        write_archive_of_level_17();
    }
    let dir = unpacked("level-17");
    let process = start_at_level_17(dir.path(), "1000");

    let letter: Value =
        serde_json::from_str(&run(&process, &["dead-letter", "list", "failing", "--json"])).expect("one");
    assert_eq!((&letter["letter"], &letter["reason"]), (&json!("jobs:0:0"), &json!("rejected: bad")));
    let settings = table(&run(&process, &["group", "config", "failing", "--all"]));
    assert!(settings.contains("share.retry.backoff.ms 2000"), "{settings}");

    run(&process, &["topic", "add-partitions", "jobs", "--to", "2"]);
    wait::until("the group has an offset in the added partition", mirror::DEADLINE, || {
        table(&run(&process, &["group", "lag", "early"])).contains("jobs 1 0 0 0")
    });

    let subscription = run(&process, &["subscription", "describe", "chat", "--json"]);
    assert!(subscription.contains("secret_url") && !subscription.contains("/token"), "{subscription}");

    wait::until("the deleted topic has left the bucket", mirror::DEADLINE, || {
        let found = Command::new("grep").args(["-rqs", "address-of-ann"]).arg(dir.path().join("bucket")).status();
        found.expect("grep runs").code() == Some(1)
    });
    run(&process, &["restore", "--topic", "jobs", "--as", "back", "--yes"]);
    assert_eq!(values(&process, "back"), "0 a, 1 b, 2 c");
}

fn start_at_level_17(dir: &Path, delete_delay_ms: &str) -> Process {
    let bucket = format!("file://{}", dir.join("bucket").display());
    let settings = [
        ("remote.bucket", bucket.as_str()),
        ("remote.backup.ms", "1000"),
        ("remote.delete.delay.ms", delete_delay_ms),
        ("log.retention.ms", "-1"),
        ("offsets.retention.minutes", "2000000000"),
        ("offsets.topic.num.partitions", "1"),
        ("push.allow", "127.0.0.1:1"),
    ];
    Process::start(&Start { dir: &dir.join("data"), settings: &settings, kafka: any_port() })
}

fn write_archive_of_level_17() {
    let dir = tempfile::tempdir().expect("a directory");
    std::fs::create_dir(dir.path().join("bucket")).expect("creates");
    let mut process = start_at_level_17(dir.path(), "30000");
    run(&process, &["topic", "create", "jobs", "gone", "alerts"]);
    produce_lines(&process, "jobs", "a\nb\n");
    produce_lines(&process, "gone", "address-of-ann\n");
    run(&process, &["backup", "now"]);
    produce_lines(&process, "jobs", "c\n");
    run(&process, &["consume", "jobs", "--group", "early", "-e"]);
    run(
        &process,
        &["subscription", "create", "chat", "--topic", "alerts", "--set", "secret_url=http://127.0.0.1:1/token"],
    );

    let caller = Caller::new(process.http());
    let received =
        caller.post("/v1/queues/failing/receive", r#"{"topics":["jobs"],"max":1,"wait_ms":20000}"#).json(200);
    let rejection = json!({ "reject": [{ "receipt": received["records"][0]["receipt"], "reason": "bad" }] });
    caller.post("/v1/queues/failing/settle", &rejection.to_string()).json(200);

    run(&process, &["backup", "now"]);
    run(&process, &["topic", "delete", "gone", "--yes"]);
    wait::until("a sweep has saved its waits", Duration::from_secs(60), || {
        let found = Command::new("find").arg(dir.path().join("bucket")).args(["-name", "garbage"]).output();
        !found.expect("find runs").stdout.is_empty()
    });
    process.kill();
    pack(dir.path(), "level-17");
}

#[test]
fn the_rotations_pause_reasons_and_queue_orders_of_level_17_are_read() {
    if !archive("level-17-rotation").exists() && std::env::var_os("REWRITE").is_some() {
        write_archive_with_a_rotation();
    }
    let dir = unpacked("level-17-rotation");
    let process = start_for_a_rotation(dir.path());

    // No rotation lasts as long as the archive, so its end shows that it was read.
    let expired = process.wait_for_log("the old password of a user has expired", mirror::DEADLINE);
    assert!(expired.is_some_and(|line| line.contains("billing")));
    assert_eq!(table(&run(&process, &["user", "list"])), "USER MECHANISMS, billing SCRAM-SHA-512");
    assert!(table(&run(&process, &["group", "config", "ordered"])).contains("share.order key"));

    let file = dir.path().join("chat.toml");
    std::fs::write(&file, "[subscriptions.chat]\ntopics = 'alerts'\nurl = 'http://127.0.0.1:1/'").expect("writes");
    let plan = run(&process, &["apply", file.to_str().expect("text"), "--dry-run"]);
    assert!(plan.contains("state: paused -> delivering"), "{plan}");
}

fn start_for_a_rotation(dir: &Path) -> Process {
    let settings = [("offsets.topic.num.partitions", "1"), ("push.allow", "127.0.0.1:1")];
    Process::start(&Start { dir: &dir.join("data"), settings: &settings, kafka: any_port() })
}

fn write_archive_with_a_rotation() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut process = start_for_a_rotation(dir.path());
    for command in [
        "topic create alerts",
        "group alter ordered --set share.order=key",
        "subscription create chat --topic alerts --url http://127.0.0.1:1/",
        // Without a login, this user owns the subscription.
        "user create ANONYMOUS",
        "user delete ANONYMOUS --yes",
        "user create billing --mechanism scram-sha-512",
        "user password billing --keep-old 10s",
    ] {
        run(&process, &command.split(' ').collect::<Vec<_>>());
    }
    process.kill();
    pack(dir.path(), "level-17-rotation");
}

fn start_point_in(data: &Path) -> Option<std::path::PathBuf> {
    let logs = std::fs::read_dir(data.join("logs")).expect("lists");
    logs.map(|log| log.expect("lists").path().join("start-point")).find(|path| path.exists())
}

/// Sends the first record of a producer to the topic `t`, and returns its offset.
fn produce_first_record(wire: &mut Wire, producer: i64) -> i64 {
    let mut builder = BatchBuilder::new(Compression::None).producer(producer, 0, 0);
    builder.push(&Record::default());
    let answer = calls::produce(wire, "t", 0, 1, builder.build().expect("builds")).expect("answers");
    assert_eq!(answer.error_code, 0);
    answer.base_offset
}

/// The archive has the mirror `old`, whose source is gone, with the topic `t`, a copied group, and the promoted topic `done`.
#[test]
fn the_mirror_of_level_9_is_complete() {
    if !archive("level-9").exists() && std::env::var_os("REWRITE").is_some() {
        write_archive_of_level_9();
    }
    let dir = unpacked("level-9");
    // Without mirror.allow, it connects to nothing.
    let process = Process::start(&Start { dir: &dir.path().join("data"), settings: &[], kafka: any_port() });
    assert_eq!(values(&process, "t"), "1 b, 2 c");
    assert!(table(&run(&process, &["group", "lag", "billing"])).contains("t 0 2 3 1"));
    produce_lines(&process, "done", "f\n");
    assert_eq!(values(&process, "done"), "0 d, 1 e, 2 f");

    let mut wire = Wire::connect(process.kafka()).expect("connects");
    mirror::wait_for(&mut wire, 0, CopyState::Retrying, 3);
    run(&process, &["mirror", "promote", "old", "--force", "--yes"]);
    produce_lines(&process, "t", "g\n");
    assert_eq!(values(&process, "t"), "1 b, 2 c, 3 g");
}

fn write_archive_of_level_9() {
    let dir = tempfile::tempdir().expect("a directory");
    let settings = &[("mirror.allow", "127.0.0.1:*"), ("offsets.topic.num.partitions", "1")];
    let [source, mut process] = ["source", "data"]
        .map(|name| Process::start(&Start { dir: &dir.path().join(name), settings, kafka: any_port() }));
    run(&source, &["topic", "create", "t", "done", "-p", "1", "-c", "retention.ms=-1"]);
    produce_lines(&source, "t", "a\nb\nc\n");
    produce_lines(&source, "done", "d\n");
    run(&source, &["topic", "trim", "t", "-p", "0", "--offset", "1", "--yes"]);
    run(&source, &["group", "reset", "billing", "-t", "t", "--to", "2", "--yes"]);

    run(&process, &["mirror", "create", "old", "--source", &source.kafka().to_string()]);
    mirror::wait_for(&mut Wire::connect(process.kafka()).expect("connects"), 0, CopyState::Copying, 3);
    run(&process, &["mirror", "promote", "old", "done"]);
    produce_lines(&process, "done", "e\n");
    process.kill();
    pack(dir.path(), "level-9");
}

/// The archive has the data directory of a killed node, and beside it the journal with the topic `t`.
#[test]
fn the_journal_of_level_10_is_found_moved_and_never_forgotten() {
    let start = |dir: &Path, journal: &str| {
        std::fs::create_dir_all(dir.join(journal)).expect("creates");
        let journal = dir.join(journal).display().to_string();
        Process::start(&Start { dir: &dir.join("data"), settings: &[("log.journal.dir", &journal)], kafka: any_port() })
    };
    if !archive("level-10").exists() && std::env::var_os("REWRITE").is_some() {
        let dir = tempfile::tempdir().expect("a directory");
        let mut process = start(dir.path(), "journal");
        run(&process, &["topic", "create", "t", "-p", "1", "-c", "retention.ms=-1"]);
        produce_lines(&process, "t", "a\nb\n");
        process.kill();
        pack(dir.path(), "level-10");
    }
    let dir = unpacked("level-10");
    let process = start(dir.path(), "journal");
    assert_eq!(values(&process, "t"), "0 a, 1 b");
    assert!(process.stop().success());

    let serve = ["serve", "--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dir"];
    let refused = Command::new(binary()).args(serve).arg(dir.path().join("data")).output().expect("runs");
    let text = String::from_utf8_lossy(&refused.stderr);
    assert!(!refused.status.success() && text.contains("log.journal.dir is not set"), "{text}");

    // Without the journal, each log can still be read.
    let (journal, away) = (dir.path().join("journal"), dir.path().join("away"));
    std::fs::rename(&journal, &away).expect("renames");
    let segment = highwater_tests::process::segment_of(&dir.path().join("data"), "t-0");
    let inspected = Command::new(binary()).args(["inspect", "--json"]).arg(segment.parent().expect("a log")).output();
    let text = String::from_utf8(inspected.expect("runs").stdout).expect("text");
    assert!(text.contains("is missing") && text.contains(r#""records":2,"damages":1,"#), "{text}");
    std::fs::rename(&away, &journal).expect("renames");

    for (journal, line) in [("other", "c\n"), ("data", "d\n")] {
        let mut process = start(dir.path(), journal);
        produce_lines(&process, "t", line);
        process.kill();
    }
    let process = Process::start(&Start { dir: &dir.path().join("data"), settings: &[], kafka: any_port() });
    assert_eq!(values(&process, "t"), "0 a, 1 b, 2 c, 3 d");
}

#[test]
fn the_journal_of_level_7_moves() {
    let (dir, journal) = (unpacked("level-7"), tempfile::tempdir().expect("a directory"));
    let (data, journal) = (dir.path().join("data"), journal.path().to_str().expect("text"));
    let process = Process::start(&Start { dir: &data, settings: &[], kafka: any_port() });
    let topics = run(&process, &["topic", "list"]);
    assert!(process.stop().success());
    let process = Process::start(&Start { dir: &data, settings: &[("log.journal.dir", journal)], kafka: any_port() });
    assert_eq!(run(&process, &["topic", "list"]), topics);
    assert!(std::fs::read_dir(journal).expect("lists").next().is_some(), "the journal has moved");
}

/// The settings of a topic whose records leave the disk at once.
const TIERED: [(&str, &str); 3] =
    [("remote.storage.enable", "true"), ("local.retention.ms", "1"), ("retention.ms", "-1")];

/// Starts a node with backups. Its data directory and its bucket are folders of `dir`.
fn start_with_bucket(dir: &Path, data: &str) -> Process {
    let bucket = format!("file://{}", dir.join("bucket").display());
    let settings = [
        ("remote.bucket", bucket.as_str()),
        ("remote.backup.ms", "1000"),
        ("log.retention.check.interval.ms", "200"),
        ("offsets.topic.num.partitions", "1"),
        ("transaction.state.log.num.partitions", "1"),
    ];
    Process::start(&Start { dir: &dir.join(data), settings: &settings, kafka: any_port() })
}

fn produce_lines(process: &Process, topic: &str, lines: &str) {
    let mut command = Command::new(binary());
    command.args(["produce", topic, "-b", &process.kafka().to_string()]);
    let mut producer = command.stdin(Stdio::piped()).spawn().expect("the command runs");
    producer.stdin.take().expect("piped").write_all(lines.as_bytes()).expect("writes");
    assert!(producer.wait().expect("it ends").success());
}

/// Returns the offsets and committed values of a topic with one partition.
fn values(process: &Process, topic: &str) -> String {
    table(&run(process, &["consume", topic, "--committed", "-o", "start", "-e", "-f", "%o %v\\n"]))
}

fn wait_for_remote(process: &Process, topic: &str, holds: impl Fn(&Value) -> bool) {
    wait::until("the bucket has the records", Duration::from_secs(60), || {
        let described: Value = run(process, &["topic", "describe", topic, "--json"]).parse().expect("JSON");
        holds(&described["partitions"][0]["remote"])
    });
}

fn pack(dir: &Path, name: &str) {
    let folders = ["data", "bucket", "journal"].into_iter().filter(|folder| dir.join(folder).exists());
    let packed = Command::new("tar").arg("czSf").arg(archive(name)).arg("-C").arg(dir).args(folders).status();
    assert!(packed.expect("tar runs").success());
}

fn write_archive_of_level_2() {
    let dir = tempfile::tempdir().expect("a directory");
    let password = dir.path().join("password");
    std::fs::write(&password, PASSWORD).expect("writes");
    let mut process = start_with_logins(&dir.path().join("data"));
    for command in SECURITY {
        let command = command.replace("PASSWORD", password.to_str().expect("text"));
        run(&process, &command.split(' ').collect::<Vec<_>>());
    }
    process.kill();
    pack(dir.path(), "level-2");
}
