//! A leader rejects `acks=all` only while too few replicas are in sync.

use highwater_core::data::Reply;
use highwater_protocol::error_code::ErrorCode;
use highwater_simulator::client::Producer;
use highwater_simulator::ledger::Violation;
use highwater_simulator::pending_request::PendingRequest;
use highwater_simulator::world::World;

/// Sends the first record of a new producer to a partition with `min.insync.replicas=3`.
fn produce(world: &mut World, leader: usize, producer_id: i64) -> PendingRequest<Reply> {
    let (topic, partition) = world.last_place();
    world.visit(leader, |node, clock, effects| {
        let request = Producer::new(producer_id, (topic, partition)).request(clock.wall.0);
        Some(Box::pin(node.data(topic, partition)?.submit(request, clock, effects)))
    })
}

/// Returns the response to a record that follows the commit of another one.
fn second_response(world: &mut World, leader: usize) -> Result<Option<Reply>, Violation> {
    produce(world, leader, 1000);
    world.live(300)?;
    let pending = produce(world, leader, 1001);
    world.response(pending)
}

/// A healthy cluster rejected many records with `min.insync.replicas=3`. The quicker follower committed each entry, and
/// the other one counted as out of sync until it had that entry too.
#[test]
fn a_follower_that_lacks_the_last_commit_is_waited_for() -> Result<(), Violation> {
    let mut world = World::calm(1, 3)?;
    let leader = world.led(world.last_place())?;
    world.slow_way(leader, (leader + 1) % 3, 400);

    let response = second_response(&mut world, leader)?;
    assert!(matches!(response, Some(Reply::Appended { .. })), "{response:?}");
    Ok(())
}

/// A producer should learn at once that a replica is missing, and not by its timeout.
#[test]
fn a_follower_that_was_killed_is_not_waited_for() -> Result<(), Violation> {
    let mut world = World::calm(1, 3)?;
    let leader = world.led(world.last_place())?;
    world.fail(&[(leader + 1) % 3], false, 20_000);

    let response = second_response(&mut world, leader)?;
    assert!(matches!(response, Some(Reply::Rejected { code: ErrorCode::NotEnoughReplicas, .. })), "{response:?}");
    Ok(())
}
