//! Topics with very many segments.

use highwater_simulator::world::World;

use crate::schedule::{check_run, ensure, restart};

/// A leader kept rolling short segments until a node was killed. A follower has to roll wherever its leader does.
#[test]
fn a_leader_rolls_by_size_only_while_a_follower_lacks_the_memory() {
    const SMALL: usize = 2;
    check_run(&[], || {
        let mut world = World::new(1, 3).scheduled()?;
        let place = world.first_place();
        world.limit_memory(SMALL, 32 << 10);
        restart(&mut world, &[SMALL])?;
        world.lead(place, 0)?;
        let settings = [("retention.ms", "-1"), ("retention.bytes", "-1"), ("segment.ms", "1")];
        ensure(world.configure_topic("topic0", &settings)?, "the settings are rejected")?;
        let segments = |world: &World| world.node(0).partition(place.0, place.1).unwrap().reader().segment_count();

        world.be_quiet(false);
        world.live(15_000)?;
        ensure(world.node(SMALL).segment_use().is_full(), "the follower has memory left")?;
        let most = segments(&world);
        world.wait_for_a_record(place, 5000)?;
        world.live(5000)?;
        ensure(segments(&world) == most, "the leader still rolls")?;

        world.limit_memory(SMALL, 4 << 30);
        restart(&mut world, &[SMALL])?;
        world.live(5000)?;
        ensure(segments(&world) > most, "the leader does not roll again")
    });
}
