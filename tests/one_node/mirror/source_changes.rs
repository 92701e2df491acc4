//! When the two logs may differ, the partition stops and says why.

use std::sync::atomic::Ordering;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::mirror::{CopyState, MirrorOperation};
use highwater_tests::calls;
use highwater_tests::mirror::{self, accepted, rejected, request};

use super::proxy::Proxy;
use super::{OneNodeCluster, for_topic};

/// An unclean election replaces the source's tail, and its log grows past our end while we are away. Two histories were joined.
#[test]
fn a_replaced_tail_stops_the_partition_until_it_is_copied_again() {
    let mut source = OneNodeCluster::with_topic(1);
    source.produce(0, "a");
    source.node.process.pause();
    let older = source.node.copy_dir();
    source.node.process.resume();
    source.produce(0, "lost");
    let mut target = OneNodeCluster::mirroring(source.address(), &[]);
    target.pause_at(2);

    source.restart_in(older);
    source.produce(0, "b");
    source.produce(0, "c");
    target.operate(MirrorOperation::Resume);
    assert_eq!(target.wait_for_error(CopyState::Diverged, "now ends at offset 1").copied_end, 2);
    assert!(target.node.process.wait_for_log("a mirror has stopped copying", mirror::DEADLINE).is_some());
    rejected(&mut target.wire, &request(MirrorOperation::Promote, &[]), ErrorCode::PolicyViolation, "it is diverged");
    let mut dry_run = super::forced(MirrorOperation::Promote);
    dry_run.validate_only = true;
    assert!(format!("{:?}", accepted(&mut target.wire, &dry_run)).contains("other records at the copied offsets"));

    // Neither a new leader nor `resume` forgets it, even once the source no longer shows it.
    source.delete_records(0, 3);
    target.restart();
    target.operate(MirrorOperation::Resume);
    target.wait_for(0, CopyState::Diverged, 2);
    accepted(&mut target.wire, &for_topic(MirrorOperation::Resync));
    source.produce(0, "d");
    target.wait_for(0, CopyState::Copying, 4);
    assert_eq!(target.read(0), source.read(0));
}

/// The topic is created again and grows past our end.
#[test]
fn another_topic_of_the_same_name_is_not_copied() {
    let mut source = OneNodeCluster::with_topic(1);
    source.produce(0, "a");
    let mut target = OneNodeCluster::mirroring(source.address(), &[]);
    target.wait_for(0, CopyState::Copying, 1);
    calls::delete_topic(&mut source.wire, "t").expect("answers").expect("deletes");
    target.wait_for_error(CopyState::SourceDeleted, "no longer has the topic");
    rejected(&mut target.wire, &for_topic(MirrorOperation::Resync), ErrorCode::PolicyViolation, "nothing was deleted");

    source.create_topic(1, &[]);
    source.produce(0, "a");
    source.produce(0, "b");
    assert_eq!(target.wait_for_error(CopyState::SourceDeleted, "created another").copied_end, 1);
}

/// The same at a source without topic ids, where epochs and offsets fit.
#[test]
fn without_topic_ids_the_last_batch_shows_another_topic() {
    let (_proxy, mut source, _) = Proxy { is_old: true, ..Proxy::default() }.start();
    source.produce(0, "a");
    let mut target = OneNodeCluster::mirroring(source.address(), &[]);
    target.pause_at(1);
    source.produce(0, "b");
    target.operate(MirrorOperation::Resume);
    target.pause_at(2);

    source.recreate_topic();
    for word in ["a", "other", "c"] {
        source.produce(0, word);
    }
    target.operate(MirrorOperation::Resume);
    assert_eq!(target.wait_for_error(CopyState::Diverged, "no longer has the batch").copied_end, 2);
}

/// It has the same ids, and repeats its epochs.
#[test]
fn a_source_that_is_started_from_an_old_copy_has_diverged() {
    let mut source = OneNodeCluster::with_topic(1);
    source.produce(0, "a");
    source.node.process.kill();
    let copy = source.node.copy_dir();

    source.restart();
    source.produce(0, "lost");
    let mut target = OneNodeCluster::mirroring(source.address(), &[]);
    target.pause_at(2);
    source.restart_in(copy);
    source.produce(0, "new");
    source.produce(0, "newer");
    target.operate(MirrorOperation::Resume);
    assert_eq!(target.wait_for_error(CopyState::Diverged, "no longer has the batch").copied_end, 2);
}

/// The source's address comes to lead to another cluster, with a longer topic of the same name.
#[test]
fn another_cluster_at_the_address_is_not_copied() {
    let mut source = OneNodeCluster::with_topic(1);
    source.produce(0, "a");
    let mut target = OneNodeCluster::mirroring(source.address(), &[]);
    target.wait_for(0, CopyState::Copying, 1);

    let dir = source.restart_in(tempfile::tempdir().expect("a directory"));
    source.create_topic(1, &[]);
    source.produce(0, "x y");
    assert_eq!(target.wait_for_error(CopyState::Retrying, "it belongs to cluster").copied_end, 1);
    mirror::wait_until(&mut target.wire, 0, |one| one.lag_ms > 1000);

    source.restart_in(dir);
    source.produce(0, "b");
    target.wait_for(0, CopyState::Copying, 2);
    assert_eq!(target.read(0), source.read(0));
}

#[test]
fn records_that_the_source_deletes_first_are_counted() {
    let mut source = OneNodeCluster::with_topic(1);
    source.produce(0, "a");
    let mut target = OneNodeCluster::mirroring(source.address(), &[]);
    target.pause_at(1);
    // The source's epoch of our records is deleted with them, which is no divergence.
    source.restart();
    source.produce(0, "b c");
    source.produce(0, "d");
    source.delete_records(0, 3);

    target.operate(MirrorOperation::Resume);
    assert_eq!(target.wait_for(0, CopyState::Copying, 4).missed_offsets, 2);
    assert_eq!(target.read(0), source.read(0));
}

#[test]
fn a_damaged_batch_stops_the_partition_until_it_is_resumed() {
    let (proxy, mut source, _) = Proxy::default().start();
    source.produce(0, "a");
    proxy.damages.store(true, Ordering::SeqCst);
    let mut target = OneNodeCluster::mirroring(source.address(), &[]);
    assert_eq!(target.wait_for_error(CopyState::Failed, "batch at offset 0").copied_end, 0);

    proxy.damages.store(false, Ordering::SeqCst);
    target.operate(MirrorOperation::Resume);
    target.wait_for(0, CopyState::Copying, 1);
}
