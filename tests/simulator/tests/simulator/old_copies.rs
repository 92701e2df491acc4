//! Nodes that are restored from old copies of their directories (rule 21).

use highwater_node::planted::Bug;
use highwater_simulator::ledger::Violation;
use highwater_simulator::world::World;

use crate::story::check;

const WITNESS: usize = 0;
const RESTORED: usize = 1;
const BEHIND: usize = 2;

/// One host is away, and a second is restored after it has acknowledged records with the third. That one loses power, and is the last
/// to start. The first two elected leaders without these records, and the third one's copy was then replaced.
fn restore_while_a_host_is_behind(world: &mut World, is_cold: bool, loses_power: bool) -> Result<(), Violation> {
    let place = world.first_place();
    world.live(2000)?;
    world.switch_off(BEHIND);
    world.take_copy(RESTORED, is_cold);
    world.live(6000)?;
    world.wait_for_a_record(place, 20_000)?;
    world.live(3000)?;

    world.fail(&[WITNESS], loses_power, 2500);
    world.restore_copy(WITNESS);
    world.switch_on(BEHIND);
    if !world.wait(60_000, |world| !world.has_old_directory(RESTORED))? {
        return Err(Violation("the restored host does not serve again".to_owned()));
    }
    world.wait_for_a_record(place, 20_000)
}

#[test]
fn a_snapshot_of_a_running_node_is_refused_before_it_votes() {
    check(|world| restore_while_a_host_is_behind(world, false, true), 3, &[Bug::VotesBeforeComparing]);
}

#[test]
fn a_copy_of_a_stopped_node_is_refused_before_it_votes() {
    check::<Bug>(|world| restore_while_a_host_is_behind(world, true, false), 3, &[]);
}
