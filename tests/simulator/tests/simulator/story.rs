//! Runs a story as it is, and once more with each mistake that it should notice. If a mistake goes unnoticed, the story
//! proves nothing.

use highwater_protocol::ids::PartitionId;
use highwater_simulator::ledger::Violation;
use highwater_simulator::planted::{Bug, plant};
use highwater_simulator::world::World;
use test_size::{Size, scaled, size};

/// What happens to a cluster without other faults.
pub(crate) type Story = fn(&mut World) -> Result<(), Violation>;

/// Seeds without a mistake, which must pass in `tests/long`. Other runs have one.
const GOOD: u64 = 3;
/// Seeds after which a mistake counts as unnoticed.
const PATIENCE: u64 = 100;

/// Runs a story with a few seeds, then with each mistake. A small run has no mistakes.
pub(crate) fn check<M: Copy + Into<Bug>>(story: Story, nodes: i32, mistakes: &[M]) {
    let good = scaled(1, GOOD);
    let mistakes = if size() == Size::Small { &[] } else { mistakes };
    for seed in 0..good {
        if let Err(violation) = told(story, nodes, seed) {
            panic!("seed {seed}: {}", violation.0);
        }
    }
    for mistake in mistakes.iter().copied().map(Into::into) {
        plant(Some(mistake));
        let noticed = (0..PATIENCE).find_map(|seed| Some((seed, told(story, nodes, seed).err()?.0)));
        plant(None);
        let (seed, how) = noticed.unwrap_or_else(|| panic!("no seed notices this mistake: {}", mistake.what()));
        println!("{}: seed {seed}: {how}", mistake.name());
    }
}

fn told(story: Story, nodes: i32, seed: u64) -> Result<(), Violation> {
    let mut world = World::calm(seed, nodes)?;
    story(&mut world)?;
    world.end()
}

/// Repeats an action, each time with the current leader of the first partition.
pub(crate) fn again(
    world: &mut World,
    times: usize,
    act: impl Fn(&mut World, PartitionId, usize) -> Result<(), Violation>,
) -> Result<(), Violation> {
    let place = world.first_place();
    for _ in 0..times {
        let leader = world.led(place)?;
        act(world, place, leader)?;
    }
    Ok(())
}
