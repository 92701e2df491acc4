//! Elections end at any speed of disks and links.

use highwater_protocol::ids::PartitionId;
use highwater_simulator::client::Producer;
use highwater_simulator::ledger::Violation;
use highwater_simulator::world::{DiskSpeed, Traffic, World};
use test_size::scaled;

/// Runs a story on idle clusters of 3 and 5 nodes. It gets a time limit: a second plus twenty flushes and round trips.
fn check(flush_ms: u64, round_trip_ms: u64, story: fn(&mut World, u64) -> Result<(), Violation>) {
    for seed in 0..scaled(3, 10) {
        let limit_ms = 1000 + 20 * (flush_ms + round_trip_ms);
        let result = cluster(seed, flush_ms, round_trip_ms).and_then(|mut world| story(&mut world, limit_ms));
        assert_eq!(result, Ok(()), "seed {seed}, flushes of {flush_ms} ms, round trips of {round_trip_ms} ms");
    }
}

fn cluster(seed: u64, flush_ms: u64, round_trip_ms: u64) -> Result<World, Violation> {
    let nodes = if seed.is_multiple_of(2) { 3 } else { 5 };
    let mut world = World::new(seed, nodes).scheduled()?;
    world.live(1000)?;
    world.set_disk_speed(Some(DiskSpeed { delay_us: flush_ms * 1000, rate: 100_000_000 }));

    // After a sudden change, the nodes would count as silent.
    for tenths in 1..=10 {
        world.set_round_trip(round_trip_ms * 100 * tenths);
        world.live(round_trip_ms / 4)?;
    }
    Ok(world)
}

fn kill_leader(world: &mut World, limit_ms: u64) -> Result<(), Violation> {
    let place = world.first_place();
    let leader = world.led(place)?;
    world.fail(&[leader], false, 3 * limit_ms);
    world.wait_for_another(leader, place, limit_ms)?;
    keeps_its_leader(world, place, limit_ms / 4)
}

fn kill_controller(world: &mut World, limit_ms: u64) -> Result<(), Violation> {
    let leader = world.controller()?;
    let observer = (leader + 1) % 3;
    let killed = world.node(leader).identity().node_id;
    world.fail(&[leader], false, 3 * limit_ms);

    if !world.wait(limit_ms, |world| world.node(observer).controller_node().is_some_and(|node_id| node_id != killed))? {
        return Err(Violation(format!("the controller has no leader after {limit_ms} ms")));
    }
    Ok(())
}

fn keeps_its_leader(world: &mut World, place: PartitionId, for_ms: u64) -> Result<(), Violation> {
    let leader = world.led(place)?;
    if world.wait(for_ms, |world| !world.serves(leader, place))? {
        return Err(Violation("the new leader steps down".to_owned()));
    }
    Ok(())
}

/// All disks took 0.8 s for a flush. A candidate and its voter flush one after the other, so each term was given up
/// before its votes arrived.
#[test]
fn an_election_waits_for_slow_disks() {
    for flush_ms in [800, 5000] {
        check(flush_ms, 0, kill_leader);
        check(flush_ms, 0, kill_controller);
    }
}

/// With a round trip above the election timeout, no vote arrived in time, and no response to a new leader.
#[test]
fn an_election_waits_for_long_round_trips() {
    for (flush_ms, round_trip_ms) in [(1, 1500), (1, 2800), (3000, 2500)] {
        check(flush_ms, round_trip_ms, kill_leader);
        check(flush_ms, round_trip_ms, kill_controller);
    }
}

/// The leader's replica went offline while all disks were slow. Its idle node looked like a quick voter, but never voted.
#[test]
fn an_election_waits_for_the_slowest_voter() {
    check(3000, 0, |world, limit_ms| {
        let place = world.first_place();
        let leader = world.led(place)?;
        world.damage(leader, place);
        world.wait_for_another(leader, place, limit_ms)
    });
}

/// Two followers campaigned within one round trip. Each granted the other's pre-vote, and then voted for itself.
#[test]
fn followers_that_campaign_together_do_not_split_the_votes() {
    check(1, 800, |world, limit_ms| {
        let place = world.first_place();
        let leader = world.led(place)?;
        let term = world.term(leader, place);
        kill_leader(world, limit_ms)?;

        let successor = world.led(place)?;
        assert_eq!(world.term(successor, place), term + 1);
        Ok(())
    });
}

/// Waiting for slow disks and links must cost nothing on quick ones.
#[test]
fn a_killed_leader_on_quick_disks_is_replaced_within_half_a_second() {
    check(1, 0, |world, _| kill_leader(world, 500));
    check(1, 0, |world, _| kill_controller(world, 500));
}

/// A leader gave up a transfer while its successor flushed its vote, and took records again. The successor then deposed
/// it, but lacked these records and lost the election.
#[test]
fn a_leadership_transfer_waits_for_a_slow_successor() {
    check(3000, 0, |world, limit_ms| {
        let place = world.first_place();
        let leader = world.led(place)?;
        let term = world.term(leader, place);
        let successor = world.hosts_of(place).into_iter().find(|host| *host != leader).expect("there are followers");

        world.hand_to(place, successor);
        world.live(2000)?;
        world.visit(leader, |node, clock, effects| {
            let request = Producer::new(1, place).request(clock.wall.0);
            Some(Box::pin(node.data(place.0, place.1)?.submit(request, clock, effects)))
        });

        world.wait_for_another(leader, place, limit_ms)?;
        assert_eq!(world.term(successor, place), term + 1);
        Ok(())
    });
}

/// All replicas flushed a record of 18 MB. The leader's next write blocked behind that, so it sent no heartbeats, and was replaced.
#[test]
fn followers_wait_for_a_blocked_leader_while_their_own_flushes_take_as_long() {
    check(3000, 0, |world, limit_ms| {
        let place = world.first_place();
        let leader = world.led(place)?;
        let term = world.term(leader, place);
        world.visit(leader, |node, clock, effects| {
            let request = Producer::new(1, place).request(clock.wall.0);
            Some(Box::pin(node.data(place.0, place.1)?.submit(request, clock, effects)))
        });
        world.live(100)?;

        world.hold(Traffic::RaftFrom(place, world.node(leader).identity().node_id));
        world.live(3500)?;
        assert!(world.hosts_of(place).into_iter().all(|host| world.term(host, place) == term), "there is an election");
        world.wait_for_another(leader, place, limit_ms)
    });
}
