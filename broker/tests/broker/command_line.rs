//! Invalid arguments and settings: each error names the setting, its value, and what to do.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Output, Stdio};

use highwater_storage::disk::os::is_in_memory;
use highwater_tests::loopback::unused_address;

fn highwater(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_highwater"));
    command.args(arguments).env_clear().stdin(Stdio::null());
    command
}

fn serve_in(dir: &Path, more: &[&str]) -> Command {
    let mut command = highwater(&["serve", "--json", "--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dir"]);
    command.arg(dir).args(more);
    command
}

fn check_refused(mut command: Command, code: i32, words: &[&str]) {
    let Output { status, stdout, stderr } = command.output().expect("runs");
    let said = String::from_utf8_lossy(&stderr);
    assert_eq!(status.code(), Some(code), "{said}");
    assert!(stdout.is_empty(), "errors must not go to standard output");
    for word in words {
        assert!(said.contains(word), "{word:?} is not in {said:?}");
    }
}

#[test]
fn an_unknown_setting_is_rejected_with_a_suggestion() {
    let dir = tempfile::tempdir().expect("a directory");
    check_refused(
        serve_in(dir.path(), &["-D", "num.partition=3"]),
        1,
        &["num.partition", "did you mean num.partitions?"],
    );
    let mut by_environment = serve_in(dir.path(), &[]);
    by_environment.env("HIGHWATER_KAFKA__LOG_RETENTION_HOUR", "1");
    check_refused(by_environment, 1, &["log.retention.hour", "did you mean log.retention.hours?"]);
    let file = dir.path().join("highwater.toml");
    std::fs::write(&file, "[node]\ndri = \"/x\"\n").expect("writes");
    let file = file.to_str().expect("text");
    check_refused(serve_in(dir.path(), &["--config", file]), 1, &["node.dri", "did you mean node.dir?"]);
}

#[test]
fn a_bad_value_names_key_and_value() {
    let dir = tempfile::tempdir().expect("a directory");
    check_refused(serve_in(dir.path(), &["-D", "num.partitions=many"]), 1, &["num.partitions", "many"]);
    check_refused(serve_in(dir.path(), &["-D", "num.partitions"]), 1, &["num.partitions", "KEY=VALUE"]);
    check_refused(serve_in(dir.path(), &["--id", "x"]), 2, &["--id", "x"]);
    let mut elsewhere = highwater(&["serve", "--kafka", "nowhere", "--http", "127.0.0.1:0", "--dir"]);
    elsewhere.arg(dir.path());
    check_refused(elsewhere, 1, &["node.kafka nowhere is not HOST:PORT"]);
}

/// The message named `--kafka`, `--http` and `--peer`, whichever setting had given the address.
#[test]
fn an_address_in_use_names_its_setting() {
    for (flags, setting) in [
        ("--kafka 127.0.0.1:PORT --http FREE", "with --kafka (node.kafka)\n"),
        ("--kafka FREE --http 127.0.0.1:PORT", "with --http (node.http)\n"),
        ("--kafka FREE --http FREE --external localhost:PORT", "with --external (node.external)\n"),
        ("--http FREE -D listeners=PLAINTEXT://127.0.0.1:PORT", "with the setting listeners\n"),
        ("--http FREE -D listeners=PLAINTEXT://:PORT", "with the setting listeners\n"),
        ("--kafka FREE --http FREE --id 1 --nodes 1=127.0.0.1:PORT,2=127.0.0.1:2", "entry in --nodes (cluster.nodes)"),
        ("--kafka FREE --http FREE --id 1 --nodes 1=127.0.0.1:1,2=127.0.0.1:2 --peer 127.0.0.1:PORT", "with --peer"),
    ] {
        // On macOS, a listener on all addresses can share its port with one on a single address.
        let binds_all_addresses = flags.contains("://:PORT");
        let host = if binds_all_addresses { "0.0.0.0" } else { "127.0.0.1" };
        let taken = std::net::TcpListener::bind((host, 0)).expect("a port");
        let port = taken.local_addr().expect("an address").port().to_string();
        let dir = tempfile::tempdir().expect("a directory");
        let mut command = highwater(&["serve", "--dir"]);
        command.arg(dir.path()).args(flags.replace("PORT", &port).replace("FREE", "127.0.0.1:0").split(' '));
        check_refused(command, 1, &["cannot listen on", setting]);
    }
}

#[test]
fn a_directory_in_use_is_rejected() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut first = serve_in(dir.path(), &[]).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("starts");
    let mut line = String::new();
    BufReader::new(first.stdout.take().expect("piped")).read_line(&mut line).expect("the node becomes ready");
    assert!(line.contains("\"kafka\""), "{line}");
    check_refused(serve_in(dir.path(), &[]), 1, &[dir.path().to_str().expect("text"), "another process uses"]);
    first.kill().expect("kills");
    first.wait().expect("waits");
}

#[test]
#[ignore = "needs target/tmp on a disk"]
fn a_journal_on_tmpfs_is_rejected() {
    let [data, journal] =
        [env!("CARGO_TARGET_TMPDIR"), "/dev/shm"].map(|parent| tempfile::tempdir_in(parent).expect("a directory"));
    // If both were in memory, a reboot would take both, and there would be nothing to reject.
    assert!(!is_in_memory(data.path()), "this test needs target/tmp on a disk");

    let setting = format!("log.journal.dir={}", journal.path().display());
    check_refused(serve_in(data.path(), &["-D", &setting]), 1, &["log.journal.dir", "is on tmpfs"]);
}

/// The node logged that it was ready, and then ended because it could not listen.
#[test]
fn two_listeners_with_one_port_are_named() {
    let dir = tempfile::tempdir().expect("a directory");
    let free = unused_address().to_string();
    let dir = dir.path().to_str().expect("text");
    for other in ["--http", "--external"] {
        let mut command = highwater(&["serve", "--dir", dir, "--kafka", &free, other, &free]);
        if other != "--http" {
            command.args(["--http", "127.0.0.1:0"]);
        }
        let Output { status, stderr, .. } = command.output().expect("runs");
        let said = String::from_utf8_lossy(&stderr);
        assert_eq!(status.code(), Some(1), "{said}");
        // macOS itself rejects a second socket with the very same address.
        let is_rejected_by_system = other == "--http" && said.contains("already in use");
        let is_explained = said.contains("have the same port") || is_rejected_by_system;
        assert!(said.contains(&free) && is_explained && !said.contains("is ready"), "{said}");
    }
}
