//! Partitions abort transactions that no coordinator knows, and no others.

use highwater_core::planted as core;
use highwater_node::limits::HANGING_CHECK_MS;

use super::*;

/// Lets leaders look for hanging transactions twice. The second time, they ask the coordinators.
fn wait_for_the_question(world: &mut World) -> Verdict {
    world.live(2 * HANGING_CHECK_MS)
}

/// A transaction is open that its coordinator does not know, as after a forced recovery of the coordinator's partition.
#[test]
fn a_hanging_transaction_is_aborted_and_counted() {
    check(3, Older, &[(Node::HangingIgnored.into(), "stable offset is stuck")], |world, producer, x| {
        core::plant(Some(Core::VerificationSkipped));
        world.succeed(producer, record(x, "hanging"))?;
        core::plant(None);
        let mut other = start(world, "q")?;
        write(world, &mut other, x, "slow")?;
        wait_for_the_question(world)?;
        world.succeed(&mut other, COMMIT)?;
        world.ends_with(x, &["slow"])?;
        ensure(world.node(LEADER).hanging_transactions_aborted() == 1, "the abort is not counted once")?;
        write_and(world, producer, x, "next", COMMIT)?;
        world.ends_with(x, &["slow", "next"])
    });
}

/// The coordinator of a slow transaction has no leader when the partition asks.
#[test]
fn a_silent_coordinator_may_know_the_transaction() {
    check(3, Newer, &[(Node::SilentCoordinatorIgnored.into(), "reads []")], |world, producer, x| {
        let election = Traffic::Raft(world.coordinator_of(producer));
        write(world, producer, x, "slow")?;
        world.hold(election);
        restart(world, &[COORDINATOR])?;
        wait_for_the_question(world)?;
        world.take_held(election)?;
        world.succeed(producer, COMMIT)?;
        world.ends_with(x, &["slow"])
    });
}

/// The coordinator answers between two transactions of a producer, and the answer arrives during the second.
#[test]
fn a_transaction_that_began_after_the_question_is_left_alone() {
    check(3, Older, &[(Core::HangingNotCheckedAgain.into(), "reads [slow]")], |world, producer, x| {
        write(world, producer, x, "slow")?;
        world.hold(Traffic::Searches);
        wait_for_the_question(world)?;
        let question = world.take_held(Traffic::Searches)?;
        world.succeed(producer, COMMIT)?;
        world.live(MOMENT_MS)?;
        world.hold(Traffic::SearchResults);
        world.deliver(question)?;
        let answer = world.take_held(Traffic::SearchResults)?;
        write(world, producer, x, "next")?;
        world.deliver(answer)?;
        world.live(MOMENT_MS)?;
        world.succeed(producer, COMMIT)?;
        world.ends_with(x, &["slow", "next"])
    });
}
