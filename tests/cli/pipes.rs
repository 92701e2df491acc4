//! `consume --group` and `consume --share` in front of a program that reads slowly, fails, or never reads.

use std::io::Read as _;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{Child, Command};

use highwater_tests::command::{DEADLINE, OK, exit_code, finish};
use highwater_tests::node::TestNode;
use highwater_tests::programs::binary;
use highwater_tests::wait;
use rustix::io::ioctl_fionread;
use rustix::process::{Pid, Signal, kill_process};

/// Each job is a line of this length.
const JOB_BYTES: usize = 10;
const MEMBERS: [&str; 2] = ["--group readers", "--share workers"];

fn jobs(numbers: std::ops::Range<usize>) -> String {
    numbers.map(|number| format!("{number:09}\n")).collect()
}

fn broker_with(input: &str) -> TestNode {
    let broker = TestNode::start(&[
        ("offsets.topic.num.partitions", "1"),
        ("group.initial.rebalance.delay.ms", "0"),
        ("group.share.min.record.lock.duration.ms", "1000"),
    ]);
    broker.ok(&["produce", "jobs", "--create"], input);
    broker
}

fn start(broker: &TestNode, options: &str) -> Child {
    let command = format!("consume jobs --output lines {options}");
    broker.spawn(&command.split(' ').collect::<Vec<_>>())
}

/// Takes exactly this many jobs out of the pipe.
fn take(member: &mut Child, count: usize) -> String {
    let mut bytes = vec![0; count * JOB_BYTES];
    member.stdout.as_mut().expect("a pipe").read_exact(&mut bytes).expect("the jobs arrive");
    String::from_utf8(bytes).expect("text")
}

fn wait_for_output(member: &Child) {
    let pipe = member.stdout.as_ref().expect("a pipe");
    wait::until("the pipe has records", DEADLINE, || ioctl_fionread(pipe).expect("counts") > 0);
}

/// Returns the jobs that the group still has.
fn rest(broker: &TestNode, member: &str) -> String {
    let done = finish(start(broker, &format!("{member} -e")), b"");
    assert_eq!(done.code, OK, "{}", done.stderr);
    done.text().to_owned()
}

fn terminate(member: &Child) {
    kill_process(Pid::from_child(member), Signal::TERM).expect("it runs");
}

/// Records counted as done once they were in the pipe. A program that failed at its start lost thousands of them.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux, which counts the bytes of a pipe at its writing end")]
fn records_in_the_pipe_of_a_failed_program_stay_in_the_group() {
    let broker = broker_with(&jobs(0..100));
    // With two attempts, the third failure would show if giving back cost one.
    broker.ok(&["group", "alter", "workers", "--set", "share.delivery.count.limit=2"], "");
    for member in MEMBERS {
        for (round, end) in ["-e", "-n 50", "--for 1h"].into_iter().enumerate() {
            let mut child = start(&broker, &format!("{member} {end}"));
            assert_eq!(take(&mut child, 3), jobs(3 * round..3 * round + 3), "{member} {end}");
            // Half a record is not taken.
            child.stdout.take().expect("a pipe").read_exact(&mut [0; JOB_BYTES / 2]).expect("more follows");
            assert_eq!(exit_code(&mut child), OK);
        }
        assert_eq!(rest(&broker, member), jobs(9..100), "{member}");
        assert_eq!(rest(&broker, member), "", "{member}");
    }
}

/// Node.js gives a child a Unix socket in place of a pipe. Records counted as done once they were written to it.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux, which reports the send queue of a Unix socket")]
fn records_in_the_socket_of_a_failed_program_stay_in_the_group() {
    let broker = broker_with(&jobs(0..100));
    for member in MEMBERS {
        // The first reader takes all that it gets, and the second one nothing.
        for (end, count) in [("-n 10", 10), ("-e", 0)] {
            let (mut reader, writer) = UnixStream::pair().expect("a socket pair");
            let arguments = format!("consume jobs --output lines {member} {end} -b {}", broker.bootstrap());
            let spawned = Command::new(binary()).args(arguments.split(' ')).stdout(OwnedFd::from(writer)).spawn();
            let mut child = spawned.expect("the binary starts");

            wait::until("the socket has records", DEADLINE, || ioctl_fionread(&reader).expect("counts") > 0);
            reader.read_exact(&mut vec![0; count * JOB_BYTES]).expect("the jobs arrive");
            drop(reader);
            assert_eq!(exit_code(&mut child), OK);
        }
        assert_eq!(rest(&broker, member), jobs(10..100), "{member}");
    }
}

/// A signal made the command commit what was in the pipe, although the same Ctrl-C ends the next program.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux, which counts the bytes of a pipe at its writing end")]
fn a_signal_leaves_whole_records_in_the_pipe_and_in_the_group() {
    const MORE_THAN_A_PIPE: usize = 8000;
    let broker = broker_with(&jobs(0..MORE_THAN_A_PIPE));
    for member in MEMBERS {
        let mut child = start(&broker, member);
        assert_eq!(take(&mut child, 5), jobs(0..5));
        terminate(&child);
        assert_eq!(exit_code(&mut child), OK);

        let left = finish(child, b"").text().to_owned();
        assert_eq!(left, jobs(5..5 + left.len() / JOB_BYTES), "{member}");
        assert!(rest(&broker, member) == jobs(5..MORE_THAN_A_PIPE), "{member}");
    }
}

/// The next program must not mistake the beginning of a large record for all of it.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux, which counts the bytes of a pipe at its writing end")]
fn a_signal_does_not_cut_a_record_that_is_larger_than_the_pipe() {
    let large = "x".repeat(200_000) + "\n";
    let broker = broker_with(&large.repeat(2));
    let child = start(&broker, "--group readers");
    wait_for_output(&child);
    terminate(&child);
    let members = || broker.ok(&["group", "describe", "readers", "--json"], "").objects()[0]["members"].clone();
    wait::until("it has left the group", DEADLINE, || members() == serde_json::json!([]));

    let done = finish(child, b"");
    assert_eq!((done.code, done.text().len()), (OK, large.len()));
    assert_eq!(rest(&broker, "--group readers").len(), 2 * large.len());
}

/// A rebalance committed the records in the pipe, so the partition's next owner did not get them either.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux, which counts the bytes of a pipe at its writing end")]
fn periodic_commits_and_rebalances_leave_out_the_records_in_the_pipe() {
    let broker = broker_with(&jobs(0..100));
    broker.ok(&["topic", "create", "other"], "");
    let mut child = start(&broker, "--group readers -X auto.commit.interval.ms=50 -X heartbeat.interval.ms=100");
    take(&mut child, 7);
    let offset = || broker.ok(&["group", "lag", "readers", "--json"], "").objects()[0]["offset"].clone();
    wait::until("the taken records are committed", DEADLINE, || offset() == 7);

    broker.ok(&["consume", "other", "--group", "readers", "-e"], "");
    assert_eq!(offset(), 7);
    drop(child.stdout.take());
    assert_eq!(exit_code(&mut child), OK);
    assert_eq!(rest(&broker, "--group readers"), jobs(7..100));
}

/// Records wait in the pipe for longer than their locks last.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux, which counts the bytes of a pipe at its writing end")]
fn records_in_the_pipe_of_a_slow_program_stay_locked() {
    let broker = broker_with(&jobs(0..10));
    broker.ok(&["group", "alter", "workers", "--set", "share.record.lock.duration.ms=2000"], "");
    let mut child = start(&broker, "--share workers -e");
    take(&mut child, 4);

    let other = broker.caller().post("/v1/queues/workers/receive", r#"{"topics":["jobs"],"wait_ms":3000}"#).json(200);
    assert_eq!(other["records"], serde_json::json!([]));
    let done = finish(child, b"");
    assert_eq!((done.code, done.text(), done.stderr.as_str()), (OK, jobs(4..10).as_str(), ""));
    assert_eq!(rest(&broker, "--share workers"), "");
}
