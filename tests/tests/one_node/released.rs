//! Opens the data directories of older builds whose broker was killed: everything must be there. The archives never change. After a
//! new kind of record in the controller's log, add another one.

use std::path::{Path, PathBuf};
use std::process::Command;

use highwater_protocol::error_code::ErrorCode;
use highwater_tests::process::{Process, Start, any_port, binary};
use highwater_tests::sasl::{self, Scram};
use highwater_tests::wire::Wire;
use tempfile::TempDir;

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
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/one_node/released/{name}.tar.gz"))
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
    assert!(status().contains(r#""level":1"#), "it could return to the old release: {}", status());
    run(&process, &["cluster", "upgrade", "finish", "--yes"]);
    assert!(status().contains(r#""level":6"#), "{}", status());
    assert!(run(&process, &["cluster", "upgrade", "status"]).contains("share.version is at level 2"));
    run(&process, &["user", "create", "orders"]);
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

fn pack(dir: &Path, name: &str) {
    let packed = Command::new("tar").arg("czSf").arg(archive(name)).arg("-C").arg(dir).arg("data").status();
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
