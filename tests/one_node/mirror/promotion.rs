//! A promotion loses no record unnoticed.

use std::process::{Command, Stdio};
use std::sync::atomic::Ordering;

use highwater_client::admin::ChangeMode;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::{AlterMirrorsRequest, AlterMirrorsResponse};
use highwater_protocol::mirror::{CopyState, MirrorOperation};
use highwater_tests::mirror::{self, DEADLINE, accepted, rejected, request};
use highwater_tests::programs::binary;
use highwater_tests::{calls, wait};
use rustix::process::{Pid, Signal, kill_process};

use super::proxy::Proxy;
use super::{OneNodeCluster, forced};

/// Returns each partition as `NAME COPIED/SOURCE`.
fn ends(response: &AlterMirrorsResponse) -> Vec<String> {
    response
        .ends
        .iter()
        .map(|end| format!("{}-{} {}/{}", end.topic, end.partition, end.copied_end, end.source_end))
        .collect()
}

/// A producer writes to the source during the promotion, after it, or to a partition that was just added.
#[tokio::test]
async fn a_late_producer_is_noticed() {
    let (proxy, mut source, _) = Proxy::default().start();
    source.produce(0, "a");
    let mut target = OneNodeCluster::mirroring(source.address(), &[]);
    target.wait_for(0, CopyState::Copying, 1);

    let (promotion, listings) = (request(MirrorOperation::Promote, &[]), proxy.listings.load(Ordering::SeqCst));
    target.wire.send(&promotion, 0).expect("sends");
    wait::until("the promotion has read the end", DEADLINE, || proxy.listings.load(Ordering::SeqCst) > listings);
    source.produce(0, "b");
    let (_, response) = target.wire.receive::<AlterMirrorsRequest>(0).expect("answers");
    assert_eq!(response.error_code, ErrorCode::OperationNotAttempted.number(), "{response:?}");
    assert!(target.try_produce(0, "x", 1000).is_err());

    let admin = source.client().await.admin();
    admin.create_partitions("t", 2, ChangeMode::Apply).await.expect("adds a partition");
    source.produce(1, "c");
    let promoted = wait::until_some("the topic is promoted", DEADLINE, || {
        Some(target.wire.call(&promotion, 0).expect("answers")).filter(|response| response.error_code == 0)
    });
    assert_eq!(ends(&promoted), ["t-0 2/2", "t-1 1/1"]);
    assert_eq!(target.produce(0, "own"), 2);

    admin.create_partitions("t", 3, ChangeMode::Apply).await.expect("adds a partition");
    source.produce(0, "late");
    source.produce(2, "late");
    calls::create_topic(&mut source.wire, "u", 1, &[]).expect("answers").expect("creates");
    assert_eq!(ends(&accepted(&mut target.wire, &promotion)), ["t-0 2/3", "t-1 1/1", "t-2 0/1", "u-0 0/0"]);

    target.operate(MirrorOperation::Delete);
    assert_eq!((mirror::describe(&mut target.wire), target.read(0).len()), (None, 3));
}

#[test]
fn only_a_forced_promotion_works_without_the_source() {
    let mut source = OneNodeCluster::with_topic(1);
    source.produce(0, "a b");
    let mut target = OneNodeCluster::mirroring(source.address(), &[]);
    target.wait_for(0, CopyState::Copying, 2);
    source.node.process.kill();

    let wire = &mut target.wire;
    rejected(wire, &request(MirrorOperation::Promote, &[]), ErrorCode::OperationNotAttempted, "cannot connect");
    rejected(wire, &request(MirrorOperation::Delete, &[]), ErrorCode::PolicyViolation, "is still copying");
    let dry_run = AlterMirrorsRequest { validate_only: true, ..forced(MirrorOperation::Promote) };
    assert_eq!(ends(&accepted(wire, &dry_run)), ["t-0 2/2"]);
    assert!(target.try_produce(0, "x", 1000).is_err());

    assert_eq!(ends(&accepted(&mut target.wire, &forced(MirrorOperation::Delete))), ["t-0 2/2"]);
    assert_eq!((target.produce(0, "own"), mirror::describe(&mut target.wire)), (2, None));
    assert_eq!(
        calls::fetch(&mut target.wire, "t", 0, 100).expect("answers").error_code,
        ErrorCode::OffsetOutOfRange.number()
    );
}

/// The node went on with its attempt after Ctrl-C, and a promotion cannot be undone.
#[test]
fn an_interrupted_command_promotes_nothing() {
    let (proxy, mut source, _) = Proxy::default().start();
    source.produce(0, "a");
    let mut target = OneNodeCluster::mirroring(source.address(), &[]);
    target.wait_for(0, CopyState::Copying, 1);

    let listings = proxy.listings.load(Ordering::SeqCst);
    let mut command = Command::new(binary());
    command.args(["mirror", "promote", "old", "-b", &target.address().to_string()]).stderr(Stdio::piped());
    let running = command.spawn().expect("starts");
    wait::until("the promotion has read the end", DEADLINE, || proxy.listings.load(Ordering::SeqCst) > listings);
    // Without its source, the attempt cannot get ahead of the signal, however busy the host is.
    source.node.process.pause();
    kill_process(Pid::from_child(&running), Signal::INT).expect("it runs");
    let output = running.wait_with_output().expect("ends");
    source.node.process.resume();
    assert_eq!(output.status.code(), Some(130), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stderr).contains("mirror status old"), "{output:?}");

    // A dry run takes as long as the interrupted attempt would have.
    let dry_run = AlterMirrorsRequest { validate_only: true, ..request(MirrorOperation::Promote, &[]) };
    wait::until("a dry run passes", DEADLINE, || target.wire.call(&dry_run, 0).expect("answers").error_code == 0);
    source.produce(0, "b");
    target.wait_for(0, CopyState::Copying, 2);
}
