//! A log that nobody reads, a data directory in an image, a disk with few inodes, and a clock that jumps.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::process::Command;
use std::time::Duration;

use highwater_tests::node::TestNode;
use highwater_tests::wrong_clock::Clock;
use highwater_tests::{calls, wait};

const DEADLINE: Duration = Duration::from_secs(60);

/// Starts a node whose log goes into a pipe, and has it log until it loses lines. Returns the pipe, too.
fn start_with_full_log() -> (TestNode, File) {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("log");
    assert!(Command::new("mkfifo").arg(&path).status().expect("runs").success());
    let script = format!("exec \"$@\" 2<>{path:?}");
    let node = TestNode::start_under(&["sh", "-c", &script, "sh"], &[("log.level", "trace")]);
    let pipe = File::open(path).expect("opens");

    wait::until("lost lines", DEADLINE, || {
        for _ in 0..500 {
            drop(node.connect());
        }
        assert!(calls::serves(&mut node.connect()));
        node.process.metric("highwater_lost_log_lines_total") > 0.0
    });
    node.create_topic("created-in-silence", 1, &[]);
    (node, pipe)
}

/// Each thread that logged blocked, and SIGTERM did not end the process.
#[test]
fn a_node_whose_log_nobody_reads_serves_and_stops() {
    let (node, _pipe) = start_with_full_log();
    node.ok(&["produce", "created-in-silence"], "v\n");
    assert!(node.process.stop().success());
}

#[test]
fn a_reader_that_comes_back_gets_the_audit_log_and_the_number_of_lost_lines() {
    let (node, pipe) = start_with_full_log();
    let reader = std::thread::spawn(|| BufReader::new(pipe).lines().map_while(Result::ok).collect::<Vec<_>>());
    assert!(node.process.stop().success());

    let log = reader.join().expect("reads");
    assert!(log.iter().any(|line| line.contains("audit") && line.contains("topic:created-in-silence")));
    assert!(log.iter().any(|line| line.contains("lost log lines")));
}

/// Overlayfs does not rename the directories of an image. The deletion failed, and so did each later start.
#[test]
#[ignore = "needs root"]
fn a_topic_in_the_lower_layer_of_an_overlay_can_be_deleted() {
    let mut image = TestNode::start(&[]);
    image.ok(&["produce", "t", "--create"], "v\n");
    image.stop();

    let dir = tempfile::tempdir().expect("a directory");
    let script = format!(
        "mount -t tmpfs none {dir} && mkdir {dir}/upper {dir}/work && \
         mount -t overlay -o lowerdir={},upperdir={dir}/upper,workdir={dir}/work,redirect_dir=off none {dir} && exec \"$@\"",
        image.dir.path().display(),
        dir = dir.path().display()
    );
    let mut node = TestNode::builder().dir(dir).wrapper(&["unshare", "--mount", "sh", "-c", &script, "sh"]).start(&[]);
    let logs = format!("/proc/{}/root{}/logs", node.process.pid(), node.dir.path().display());
    let count_logs = || std::fs::read_dir(&logs).expect("lists").count();
    let before = count_logs();

    node.ok(&["topic", "delete", "t", "--yes"], "");
    wait::until("the deletion of the files", DEADLINE, || count_logs() < before);
    node.stop();
}

#[test]
#[ignore = "needs root"]
fn health_warns_before_inodes_run_out() {
    let dir = tempfile::tempdir().expect("a directory");
    let script = format!("mount -t tmpfs -o nr_inodes=350 none {:?} && exec \"$@\"", dir.path());
    let node = TestNode::builder().dir(dir).wrapper(&["unshare", "--mount", "sh", "-c", &script, "sh"]).start(&[]);
    let warns = || node.run(&["cluster", "health"], "").all_text().contains("of 350 inodes left");
    assert!(!warns());
    node.create_topic("t", 50, &[]);
    assert!(warns());
}

#[test]
#[ignore = "needs libfaketime"]
fn a_single_node_logs_a_jump_of_its_clock() {
    let clock = Clock::create();
    let script = format!("shift && exec sh {:?} \"$@\"", clock.program());
    let node = TestNode::start_under(&["sh", "-c", &script, "sh"], &[]);
    clock.jump("-1h");
    assert!(node.process.wait_for_log("the clock of this host has jumped", DEADLINE).is_some());
}
