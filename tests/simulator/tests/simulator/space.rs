//! Deleted records leave the disks in time, also while a node is down.

use highwater_protocol::ids::Offset;
use highwater_simulator::world::World;

use crate::schedule::{check_run, ensure};

/// Two nodes kept deleted segments for the third one until their disks were full, and a trim freed nothing.
#[test]
fn a_node_that_is_short_of_space_keeps_nothing_for_an_absent_one() {
    check_run(&[], || {
        let mut world = World::new(1, 3).scheduled()?;
        let place = world.first_place();
        world.switch_off(2);
        world.append(place, "deleted")?;
        world.delete_records();
        let is_trimmed = |world: &World, host| world.local_offsets(host, place).start == Offset(1);

        world.live(20_000)?;
        ensure(!is_trimmed(&world, 0) && !is_trimmed(&world, 1), "a node with room does not keep the entries")?;

        world.leave_free(0, 99_000);
        world.leave_free(1, 99_000);
        ensure(world.wait(10_000, |world| is_trimmed(world, 0) && is_trimmed(world, 1))?, "the segment stays")?;

        world.mend();
        world.switch_on(2);
        world.append(place, "kept")?;
        world.ends_with(place, &["kept"])
    });
}
