//! Partitions that lose their leaders, are deleted, or start from a snapshot.

use std::sync::Arc;

use highwater_core::controller::Request;
use highwater_core::data::Acks;
use highwater_protocol::message::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use highwater_protocol::message::{CreateTopicsRequest, DeleteTopicsRequest};

use super::*;

/// Creates the topic `t`, with one replica on a host.
fn create_topic(world: &mut World, host: usize) -> Result<PartitionId, Violation> {
    let node = world.node(host);
    let assignments =
        vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![node.identity().node_id] }];
    let topic = CreatableTopic {
        name: "t".to_owned(),
        num_partitions: -1,
        replication_factor: -1,
        assignments,
        configs: Vec::new(),
    };
    let request = CreateTopicsRequest { topics: vec![topic], ..Default::default() };
    let (id, fixed) = (node.random_id(), Arc::clone(node.static_config()));
    world.control(Request::CreateTopics { request, ids: vec![id], fixed })?;
    Ok((id, 0))
}

fn delete_topic(world: &mut World) -> Verdict {
    let request = DeleteTopicsRequest { topic_names: vec!["t".to_owned()], ..Default::default() };
    world.control(Request::DeleteTopics(request)).map(drop)
}

/// A partition has no leader when its marker is due (KAFKA-20734).
#[test]
fn s19_a_partition_without_a_leader_gets_its_marker_later() {
    check(3, Newer, &[(Node::LeaderlessCountsAsDeleted.into(), "stable offset is stuck")], |world, producer, x| {
        write(world, producer, x, "promised")?;
        world.hold(Traffic::Raft(x));
        restart(world, &[LEADER])?;
        world.succeed(producer, COMMIT)?;
        world.live(3000)?;
        world.take_held(Traffic::Raft(x))?;
        world.ends_with(x, &["promised"])
    });
}

/// Writes to a new topic, and moves the coordinator to a host that has not heard of it. Returns the partition and that host.
fn write_to_unknown_topic(world: &mut World, producer: &mut Session) -> Result<(PartitionId, usize), Violation> {
    let behind = if world.controller()? == THIRD { LEADER } else { THIRD };
    world.hold(Traffic::Images(behind));
    world.hold(Traffic::Leaders(behind));
    let t = create_topic(world, COORDINATOR)?;
    write(world, producer, t, "promised")?;
    world.lead(world.coordinator_of(producer), behind)?;
    Ok((t, behind))
}

/// A new coordinator does not find a transaction's topic in its image, which is old.
#[test]
fn s20_an_old_image_does_not_prove_that_a_topic_is_deleted() {
    check(3, Newer, &[(Node::OldImageBelieved.into(), "stable offset is stuck")], |world, producer, _| {
        let (t, behind) = write_to_unknown_topic(world, producer)?;
        world.succeed(producer, COMMIT)?;
        world.take_held(Traffic::Images(behind))?;
        world.take_held(Traffic::Leaders(behind))?;
        world.ends_with(t, &["promised"])
    });
}

/// The controller's replica learned a new commit index, failed to write the entries, and went offline. The coordinator took the
/// old image for as new as that index, and sent no marker to a topic that it lacked.
#[test]
fn s20_an_image_that_failed_to_catch_up_proves_nothing_either() {
    check(3, Newer, &[(Node::CommitCountsAsImage.into(), "stable offset is stuck")], |world, producer, _| {
        let (t, behind) = write_to_unknown_topic(world, producer)?;
        // By then the controller sends heartbeats again. So its entries arrive before the full disk makes the coordinator move.
        world.live(500)?;
        world.take_held(Traffic::Images(behind))?;
        world.fill_disk(behind);
        let has_failed = world.wait(5000, |world| world.node(behind).controller().state().offline.is_some())?;
        ensure(has_failed, "the controller's replica does not fail")?;
        world.mend();
        world.succeed(producer, COMMIT)?;
        world.take_held(Traffic::Leaders(behind))?;
        world.ends_with(t, &["promised"])
    });
}

/// A topic is deleted and created again, first while a marker for it is under way, then in the middle of a transaction.
#[test]
fn s21_a_new_topic_of_the_same_name_is_another_topic() {
    check(3, Newer, &[(Core::TopicsMatchedByName.into(), "stable offset is stuck")], |world, producer, _| {
        let first = create_topic(world, LEADER)?;
        world.hold(Traffic::Markers);
        write_and(world, producer, first, "deleted", COMMIT)?;
        let marker = world.take_held(Traffic::Markers)?;
        delete_topic(world)?;
        let second = create_topic(world, LEADER)?;
        write(world, producer, second, "open")?;
        world.deliver(marker)?;
        world.reads(LEADER, second, Meanwhile::Idle, &[])?;
        delete_topic(world)?;
        let third = create_topic(world, LEADER)?;
        write_and(world, producer, third, "promised", COMMIT)?;
        world.ends_with(third, &["promised"])
    });
}

/// A leader's announcement reached the coordinator after the topic was deleted, and its resignation was lost. The coordinator
/// sent the marker there for ever, and the producer could never begin another transaction.
#[test]
fn a_deleted_topic_needs_no_marker_even_if_its_leader_is_known() {
    check(3, Newer, &[(Node::DeletedTopicAwaited.into(), "producer is stuck")], |world, producer, x| {
        world.hold(Traffic::Leaders(COORDINATOR));
        let t = create_topic(world, LEADER)?;
        write(world, producer, t, "deleted")?;
        let announcement = world.take_held(Traffic::Leaders(COORDINATOR))?;
        world.hold(Traffic::Leaders(COORDINATOR));
        delete_topic(world)?;
        world.take_held(Traffic::Leaders(COORDINATOR))?;
        world.deliver(announcement)?;
        world.succeed(producer, COMMIT)?;
        write_and(world, producer, x, "next", COMMIT)?;
        world.ends_with(x, &["next"])
    });
}

/// A batch with `acks=1` is lost with its leader, and its producer commits.
#[test]
fn s22_a_transactional_batch_is_acknowledged_when_it_is_committed() {
    check(3, Newer, &[(Core::TransactionAcknowledgedEarly.into(), "reads []")], |world, producer, x| {
        producer.acks = Acks::Leader;
        world.hold(Traffic::Raft(x));
        let sent = world.submit(producer, &record(x, "output"))?;
        world.take_held(Traffic::Raft(x))?;
        world.cut_off(&[LEADER]);
        let response = world.response(sent)?;
        world.wait_for_another(LEADER, x, ELECTION_MS)?;
        world.mend();
        if response.is_none() {
            write(world, producer, x, "output")?;
        }
        world.succeed(producer, COMMIT)?;
        world.ends_with(x, &["output"])
    });
}

/// The log start passes the beginning of an open transaction, and all replicas start from a snapshot.
#[test]
fn s24_a_snapshot_keeps_open_transactions() {
    check(3, Newer, &[(Core::SnapshotWithoutTransactions.into(), "reads [later]")], |world, producer, x| {
        write(world, producer, x, "trimmed")?;
        world.delete_records();
        world.live(7000)?;
        restart(world, &[0, 1, 2])?;
        let mut other = start(world, "q")?;
        write_and(world, &mut other, x, "later", COMMIT)?;
        (0..3).try_for_each(|host| world.reads(host, x, Meanwhile::Idle, &[]))?;
        write_and(world, producer, x, "aborted", ABORT)?;
        world.ends_with(x, &["later"])
    });
}

/// A transaction is open for longer than partitions remember idle producers.
#[test]
fn s34_a_producer_with_an_open_transaction_does_not_expire() {
    check(1, Newer, &[(Core::OpenProducerExpires.into(), "stable offset is stuck")], |world, producer, x| {
        set_timeout(world, producer, i32::MAX)?;
        write(world, producer, x, "slow")?;
        for _day in 0..2 {
            world.skip(86_400_000);
            world.live(200)?;
        }
        world.reads(0, x, Meanwhile::Idle, &[])?;
        world.succeed(producer, COMMIT)?;
        world.ends_with(x, &["slow"])
    });
}
