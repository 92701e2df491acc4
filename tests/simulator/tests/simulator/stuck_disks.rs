//! Disks whose flushes do not return.

use highwater_node::planted::Bug;
use highwater_simulator::world::World;

use crate::schedule::{check_run, ensure};

/// It went on sending heartbeats, so producers waited for as long as the disk did.
#[test]
fn a_leader_whose_disk_hangs_is_replaced_and_catches_up() {
    check_run(&[(Bug::StuckDiskIgnored.into(), "clients are still sent to it")], || {
        let mut world = World::calm(1, 3)?;
        let place = world.first_place();
        let stuck = world.led(place)?;
        world.hang_disk(stuck, 30_000);
        let is_replaced = world.wait(13_000, |world| (0..3).any(|host| host != stuck && world.serves(host, place)))?;
        ensure(is_replaced, "no other host leads")?;
        world.wait_for_a_record(place, 5000)?;
        ensure(world.wait(21_000, |world| world.is_fenced(stuck))?, "clients are still sent to it")?;
        ensure(world.wait(20_000, |world| !world.is_fenced(stuck))?, "it does not come back")?;
        world.end()
    });
}

#[test]
fn nodes_that_share_a_hanging_disk_wait_and_continue() {
    check_run(&[], || {
        let mut world = World::calm(1, 3)?;
        for host in 0..3 {
            world.hang_disk(host, 20_000);
        }
        world.live(19_000)?;
        ensure((0..3).all(|host| !world.node(host).is_deposed()), "a node turns its clients away")?;
        world.wait_for_a_record(world.first_place(), 10_000)?;
        world.end()
    });
}

/// The responses to heartbeats waited for the followers' flushes, so the leader missed its majority and stepped down.
#[test]
fn slow_flushes_cost_no_leadership() {
    check_run(&[(Bug::SlowFollowerIsSilent.into(), "the leader steps down")], || {
        let mut world = World::calm(1, 3)?;
        let place = world.first_place();
        let leader = world.led(place)?;
        let term = world.term(leader, place);
        for _ in 0..3 {
            (0..3).for_each(|host| world.hang_disk(host, 5000));
            ensure(!world.wait(5000, |world| !world.serves(leader, place))?, "the leader steps down")?;
            world.wait_for_a_record(place, 5000)?;
        }
        ensure(world.term(leader, place) == term, "there was an election")?;
        world.end()
    });
}
