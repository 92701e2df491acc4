//! What the exact schedules of transactions and queues share.

use highwater_protocol::ids::PartitionId;
use highwater_simulator::ledger::Violation;
use highwater_simulator::planted::{Bug, plant};
use highwater_simulator::world::World;

pub(crate) type Verdict = Result<(), Violation>;

/// Time for an election.
pub(crate) const ELECTION_MS: u64 = 10_000;

/// Runs a schedule, which must pass. With each mistake it must fail, with a message that contains the text beside it.
pub(crate) fn check_run(mistakes: &[(Bug, &str)], run: impl Fn() -> Verdict) {
    assert_eq!(run(), Ok(()));
    for (mistake, expected) in mistakes {
        assert!(mistake.schedule().is_some(), "add {mistake:?} to the mistakes that have a schedule");
        plant(Some(*mistake));
        let verdict = run();
        plant(None);
        assert!(
            verdict.as_ref().is_err_and(|violation| violation.0.contains(expected)),
            "with {mistake:?}, the result is {verdict:?}, and not {expected:?}"
        );
    }
}

pub(crate) fn ensure(holds: bool, otherwise: &str) -> Verdict {
    if holds { Ok(()) } else { Err(Violation(otherwise.to_owned())) }
}

/// Kills processes, and starts them again.
pub(crate) fn restart(world: &mut World, hosts: &[usize]) -> Verdict {
    world.fail(hosts, false, 100);
    world.live(200)
}

/// Cuts off a partition's leader until it is replaced, so that the entries which only it has are lost.
pub(crate) fn replace_leader(world: &mut World, place: PartitionId) -> Verdict {
    let leader = world.led(place)?;
    world.cut_off(&[leader]);
    world.wait_for_another(leader, place, ELECTION_MS)?;
    world.mend();
    Ok(())
}
