//! Producers that live for one request.

use highwater_core::data::{Reply, Request};
use highwater_core::planted::Bug;
use highwater_protocol::ids::PartitionId;
use highwater_simulator::client::Producer;
use highwater_simulator::ledger::Violation;
use highwater_simulator::pending_request::PendingRequest;
use highwater_simulator::world::World;

use crate::schedule::{check_run, ensure, replace_leader, restart};

/// Enough producers to crowd a partition.
const PRODUCERS: i64 = 10_001;
/// No other client of the simulator has this producer id or a higher one.
const FIRST_ID: i64 = 1_000_000;

/// Each new leader kept all producers for another six minutes, so a rolling restart let their number grow to the limit.
#[test]
fn a_crowded_partition_forgets_producers_once_they_no_longer_retry() {
    check_run(&[(Bug::RetryingProducerForgotten.into(), "written twice")], || {
        let mut world = World::new(1, 3).scheduled()?;
        ensure(world.configure_topic("topic0", &[("retention.ms", "-1")])?, "the setting is rejected")?;
        let place = world.first_place();
        world.live(100_000)?;
        for id in FIRST_ID..FIRST_ID + PRODUCERS {
            submit(&mut world, place, Producer::new(id, place).request(0))?;
        }

        world.live(150_000)?;
        replace_leader(&mut world, place)?;
        world.live(50_000)?;
        restart(&mut world, &[0, 1, 2])?;
        world.live(130_000)?;
        let retry = submit(&mut world, place, Producer::new(FIRST_ID, place).request(0))?;
        let reply = world.response(retry)?;
        let is_recognized = matches!(reply, Some(Reply::Appended { base_offset, .. }) if base_offset.0 == 0);
        ensure(is_recognized, &format!("a retry is written twice: {reply:?}"))?;

        world.live(100_000)?;
        let description = submit(&mut world, place, Request::DescribeProducers)?;
        let are_forgotten = matches!(world.response(description)?, Some(Reply::Producers(left)) if left.len() == 1);
        ensure(are_forgotten, "idle producers stay")
    });
}

/// A follower has to remember all that its leader accepts.
#[test]
fn new_producers_wait_for_the_memory_of_a_follower() {
    const SMALL: usize = 2;
    check_run(&[], || {
        let mut world = World::new(1, 3).scheduled()?;
        ensure(world.configure_topic("topic0", &[("retention.ms", "-1")])?, "the setting is rejected")?;
        let crowded = world.first_place();
        let other = world.last_place();
        world.limit_memory(SMALL, 56 << 10);
        restart(&mut world, &[SMALL])?;
        world.lead(crowded, 0)?;

        let mut id = FIRST_ID;
        while is_accepted(&mut world, crowded, id)? {
            id += 1;
            world.live(100)?;
            ensure(id < FIRST_ID + 100, "the follower has more producers than fit")?;
        }
        ensure(id > FIRST_ID + 80, "producers wait early")?;
        ensure(is_accepted(&mut world, other, id)?, "one partition locks out the others")?;

        world.live(380_000)?;
        ensure(is_accepted(&mut world, crowded, id)?, "idle producers make no room")
    });
}

fn is_accepted(world: &mut World, place: PartitionId, producer_id: i64) -> Result<bool, Violation> {
    let pending = submit(world, place, Producer::new(producer_id, place).request(0))?;
    Ok(matches!(world.response(pending)?, Some(Reply::Appended { .. })))
}

fn submit(world: &mut World, place: PartitionId, request: Request) -> Result<PendingRequest<Reply>, Violation> {
    let leader = world.led(place)?;
    Ok(world.visit(leader, |node, clock, effects| {
        let replica = node.data(place.0, place.1)?;
        Some(Box::pin(replica.submit(request, clock, effects)))
    }))
}
