//! Topics with very many segments.

use std::ops::Range;

use highwater_protocol::ids::PartitionId;
use highwater_simulator::ledger::Violation;
use highwater_simulator::world::World;

use crate::schedule::{check_run, ensure, restart};

/// A leader kept rolling short segments until a node was killed. A follower has to roll wherever its leader does.
#[test]
fn a_leader_rolls_by_size_only_while_a_follower_lacks_the_memory() {
    const SMALL: usize = 2;
    check_run(&[], || {
        let mut world = World::new(1, 3).scheduled()?;
        let place = world.first_place();
        world.be_quiet(true);
        world.limit_memory(SMALL, 32 << 10);
        restart(&mut world, &[SMALL])?;
        world.lead(place, 0)?;
        let settings = [("retention.ms", "-1"), ("retention.bytes", "-1"), ("segment.ms", "1")];
        ensure(world.configure_topic("topic0", &settings)?, "the settings are rejected")?;

        // At most 80 segments fit.
        let most = append_slowly(&mut world, place, 0..100)?;
        ensure(world.node(SMALL).segment_use().is_full(), "the follower has memory left")?;
        ensure(append_slowly(&mut world, place, 100..105)? == most, "the leader still rolls")?;

        world.limit_memory(SMALL, 4 << 30);
        restart(&mut world, &[SMALL])?;
        world.live(3000)?;
        ensure(append_slowly(&mut world, place, 105..108)? > most, "the leader does not roll again")
    });
}

/// Appends records with time for maintenance after each. Returns the number of segments on the first host.
fn append_slowly(world: &mut World, place: PartitionId, numbers: Range<u32>) -> Result<usize, Violation> {
    for number in numbers {
        world.append(place, &format!("record {number}"))?;
        world.live(700)?;
    }
    Ok(world.node(0).partition(place.0, place.1).expect("the host has a replica").reader().segment_count())
}
