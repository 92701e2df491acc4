//! Coordinators that fail or move, epochs that run out, and instances that fence each other.

use highwater_protocol::error_code::ErrorCode;

use super::*;

const FENCED: Answer = Answer::Rejected(ErrorCode::ProducerFenced);

/// The decision to commit is lost with its coordinator, and the successor aborts.
#[test]
fn s08_no_marker_leaves_before_the_decision_is_committed() {
    check(3, Newer, &[(Node::EffectsBeforeCommit.into(), "reads [aborted]")], |world, producer, x| {
        let coordinator = world.coordinator_of(producer);
        write(world, producer, x, "aborted")?;
        world.hold(Traffic::Raft(coordinator));
        world.submit(producer, &COMMIT)?;
        world.take_held(Traffic::Raft(coordinator))?;
        replace_leader(world, coordinator)?;
        world.succeed(producer, ABORT)?;
        world.ends_with(x, &[])
    });
}

/// The coordinator answers the commit, and dies before any marker arrives.
#[test]
fn s09_a_decision_outlives_its_coordinator() {
    check(3, Newer, &[(Core::MarkersNotSentAgain.into(), "stable offset is stuck")], |world, producer, x| {
        world.hold(Traffic::Markers);
        write_and(world, producer, x, "promised", COMMIT)?;
        world.take_held(Traffic::Markers)?;
        restart(world, &[COORDINATOR])?;
        world.ends_with(x, &["promised"])
    });
}

/// The coordinator dies after the marker was written, and its successor sends it again.
#[test]
fn s10_a_repeated_marker_is_confirmed() {
    check(3, Newer, &[(Core::RepeatedMarkerRejected.into(), "producer is stuck")], |world, producer, x| {
        world.hold(Traffic::Confirmations);
        write_and(world, producer, x, "first", COMMIT)?;
        world.take_held(Traffic::Confirmations)?;
        restart(world, &[COORDINATOR])?;
        write_and(world, producer, x, "second", COMMIT)?;
        world.ends_with(x, &["first", "second"])
    });
}

/// A replaced coordinator records that a transaction is complete, while the next one is open (KAFKA-10080). Raft drops that
/// record, so there is nothing to switch off.
#[test]
fn s11_a_replaced_coordinator_completes_nothing() {
    check(3, Older, &[], |world, producer, x| {
        let coordinator = world.coordinator_of(producer);
        world.hold(Traffic::Confirmations);
        write_and(world, producer, x, "first", COMMIT)?;
        let confirmation = world.take_held(Traffic::Confirmations)?;
        world.cut_off(&[COORDINATOR]);
        world.stand_still(COORDINATOR, ELECTION_MS);
        world.wait_for_another(COORDINATOR, coordinator, ELECTION_MS)?;
        write(world, producer, x, "second")?;
        world.wait_until_awake(COORDINATOR)?;
        let old = world.node(COORDINATOR).partition(coordinator.0, coordinator.1).unwrap();
        let before = old.reader().next_offset();
        world.deliver(confirmation)?;
        ensure(old.reader().next_offset() > before, "the old coordinator has appended nothing")?;
        world.mend();
        world.lead(coordinator, COORDINATOR)?;
        world.succeed(producer, COMMIT)?;
        world.ends_with(x, &["first", "second"])
    });
}

/// A partition gets a marker with a lower coordinator epoch than the last one. `__transaction_state` cannot be deleted and
/// created again, so here it comes from another of its partitions.
#[test]
fn s12_the_epoch_of_a_coordinator_decides_nothing() {
    check(3, Newer, &[(Core::CoordinatorEpochDecides.into(), "stable offset is stuck")], |world, producer, x| {
        for host in [LEADER, THIRD, COORDINATOR] {
            world.lead(world.coordinator_of(producer), host)?;
        }
        write_and(world, producer, x, "high", COMMIT)?;
        let mut other = start(world, "q")?;
        write_and(world, &mut other, x, "low", COMMIT)?;
        world.ends_with(x, &["high", "low"])
    });
}

/// The response to a commit is lost with its coordinator, and the producer asks the successor.
#[test]
fn s13_a_repeated_commit_succeeds_at_the_next_coordinator() {
    check(3, Newer, &[(Core::LastNotWritten.into(), "ProducerFenced")], |world, producer, x| {
        write(world, producer, x, "first")?;
        let lost = world.succeed(&mut producer.clone(), COMMIT)?;
        restart(world, &[COORDINATOR])?;
        ensure(world.succeed(producer, COMMIT)? == lost, "the repeated commit gets another response")?;
        write_and(world, producer, x, "second", COMMIT)?;
        world.ends_with(x, &["first", "second"])
    });
}

/// Brings a producer to the last epoch that a client can have. One node is enough for these 32,766 entries.
fn use_up_epochs(world: &mut World, producer: &mut Session) -> Verdict {
    while producer.producer.epoch < i16::MAX - 1 {
        for _ in 1..(i16::MAX - 1 - producer.producer.epoch).min(500) {
            world.submit(producer, &Call::Init)?;
        }
        world.succeed(producer, Call::Init)?;
    }
    Ok(())
}

/// A commit in the last epoch gives the producer a new id, and the coordinator dies before the transaction is complete.
#[test]
fn s14_a_new_producer_id_outlives_its_coordinator() {
    check(1, Newer, &[(Core::NextNotWritten.into(), "InvalidProducerIdMapping")], |world, producer, x| {
        use_up_epochs(world, producer)?;
        world.hold(Traffic::Markers);
        write_and(world, producer, x, "first", COMMIT)?;
        ensure(producer.producer.epoch == 0, "the producer has no new id")?;
        world.take_held(Traffic::Markers)?;
        restart(world, &[COORDINATOR])?;
        write_and(world, producer, x, "second", COMMIT)?;
        world.ends_with(x, &["first", "second"])
    });
}

/// An instance in the last epoch is fenced, and so is the one that fenced it.
#[test]
fn s15_there_is_always_an_epoch_to_fence_with() {
    // The coordinator begins no transaction in the last epoch, so an instance that was given it cannot write.
    let symptom = r#""newest") is rejected with InvalidProducerEpoch"#;
    check(1, Newer, &[(Core::LastEpochGivenOut.into(), symptom)], |world, producer, x| {
        use_up_epochs(world, producer)?;
        write(world, producer, x, "fenced")?;
        let (mut second, mut third) = (start(world, "p")?, start(world, "p")?);
        world.call(producer, record(x, "old zombie"))?;
        world.call(&mut second, record(x, "zombie"))?;
        write_and(world, &mut third, x, "newest", COMMIT)?;
        world.ends_with(x, &["newest"])
    });
}

/// A commit arrives right after a new instance has asked for its epoch, and then right before. The fence is one entry, so there
/// is no step between them and nothing to switch off.
#[test]
fn s16_a_commit_comes_before_a_fence_or_after_it() {
    for protocol in [Older, Newer] {
        check(3, protocol, &[], |world, producer, x| {
            write(world, producer, x, "too late")?;
            world.submit(producer, &Call::Init)?;
            ensure(world.call(producer, COMMIT)? == FENCED, "a commit slips into a fence")?;
            world.succeed(producer, Call::Init)?;
            write(world, producer, x, "in time")?;
            let commit = world.submit(producer, &COMMIT)?;
            let mut next = start(world, "p")?;
            ensure(matches!(world.response(commit)?, Some(Answer::Producer(_))), "a fence undoes a commit")?;
            world.reads(LEADER, x, Meanwhile::Idle, &["in time"])?;
            write_and(world, &mut next, x, "next", COMMIT)?;
            world.ends_with(x, &["in time", "next"])
        });
    }
}

/// An overdue transaction commits before its timer runs, and the next one begins. The timer is part of the decision, so there is
/// nothing to switch off.
#[test]
fn s17_a_timeout_does_not_hit_the_next_transaction() {
    check(1, Older, &[], |world, producer, x| {
        set_timeout(world, producer, 2000)?;
        write(world, producer, x, "overdue")?;
        world.skip(2500);
        world.succeed(producer, COMMIT)?;
        write(world, producer, x, "next")?;
        world.live(1500)?;
        world.succeed(producer, COMMIT)?;
        world.ends_with(x, &["overdue", "next"])
    });
}

/// The abort of a fenced instance looks like the repetition of the abort that fenced it.
#[test]
fn s18_a_zombie_does_not_get_the_epoch_of_its_successor() {
    check(3, Newer, &[(Core::FenceBumpsOnce.into(), "reads [zombie]")], |world, producer, x| {
        write(world, producer, x, "fenced")?;
        let mut next = start(world, "p")?;
        world.call(producer, ABORT)?;
        world.call(producer, record(x, "zombie"))?;
        write_and(world, &mut next, x, "next", COMMIT)?;
        world.ends_with(x, &["next"])
    });
}

/// An instance is restored from a checkpoint, and names the epoch that the old one has just ended.
#[test]
fn s18_a_restored_instance_gets_an_epoch_of_its_own() {
    check(3, Newer, &[(Core::InitRepeatsEnd.into(), "reads [first zombie]")], |world, producer, x| {
        let mut restored = producer.clone();
        write_and(world, producer, x, "first", COMMIT)?;
        world.succeed(&mut restored, Call::Resume)?;
        world.call(producer, record(x, "zombie"))?;
        write_and(world, &mut restored, x, "restored", COMMIT)?;
        world.ends_with(x, &["first", "restored"])
    });
}

/// A transaction began at a coordinator whose clock was an hour ahead. The successor added that hour to its timeout.
#[test]
fn a_wrong_clock_does_not_extend_a_timeout() {
    check(3, Newer, &[(Core::TimeoutFollowsClock.into(), "stable offset is stuck")], |world, producer, x| {
        set_timeout(world, producer, 5000)?;
        world.skew_all(3_600_000)?;
        write(world, producer, x, "left open")?;
        world.skew_all(-3_600_000)?;
        world.lead(world.coordinator_of(producer), THIRD)?;
        world.ends_with(x, &[])
    });
}
