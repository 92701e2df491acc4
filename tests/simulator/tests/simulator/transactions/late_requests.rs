//! Requests that arrive after their transaction has ended.

use super::*;

/// A batch arrives after the abort, and opens a transaction that no coordinator knows (KAFKA-14402).
#[test]
fn s01_a_late_batch_opens_no_transaction() {
    check(3, Older, &[(Core::VerificationSkipped.into(), "stable offset is stuck")], |world, producer, x| {
        world.succeed(producer, Call::Add(x))?;
        world.succeed(producer, ABORT)?;
        world.live(MOMENT_MS)?;
        world.call(producer, record(x, "late"))?;
        world.ends_with(x, &[])
    });
}

/// The transaction times out. Its producer does not know, sends the second half, and commits.
#[test]
fn s01_a_batch_after_the_timeout_is_fenced() {
    for protocol in [Older, Newer] {
        check(3, protocol, &[(Core::TimeoutKeepsEpoch.into(), "reads [credit]")], |world, producer, x| {
            set_timeout(world, producer, 500)?;
            write(world, producer, x, "debit")?;
            world.live(1000)?;
            if producer.protocol == Older {
                world.call(producer, Call::Add(x))?;
            }
            world.call(producer, record(x, "credit"))?;
            world.call(producer, COMMIT)?;
            world.ends_with(x, &[])
        });
    }
}

/// The coordinator's verification is overtaken by the marker of the same transaction.
#[test]
fn s02_a_verification_that_crossed_the_marker_does_not_count() {
    let mistakes =
        [Core::LateVerificationCounts, Core::EmptyMarkerSkipped].map(|bug| (bug.into(), "stable offset is stuck"));
    check(3, Older, &mistakes, |world, producer, x| {
        world.succeed(producer, Call::Add(x))?;
        world.hold(Traffic::VerifyResponses);
        world.submit(producer, &record(x, "late"))?;
        let verification = world.take_held(Traffic::VerifyResponses)?;
        world.succeed(producer, ABORT)?;
        world.live(MOMENT_MS)?;
        world.deliver(verification)?;
        world.ends_with(x, &[])
    });
}

/// A coordinator was paused while its successor aborted the transaction, and is then asked about a late batch. It would
/// confirm its leadership before it answers. The schedule switches that off, so that the partition's own check has to hold.
#[test]
fn s03_the_verification_of_a_replaced_coordinator_does_not_count() {
    check(3, Older, &[(Core::LateVerificationCounts.into(), "stable offset is stuck")], |world, producer, x| {
        world.succeed(producer, Call::Add(x))?;
        world.cut_off(&[COORDINATOR]);
        world.stand_still(COORDINATOR, ELECTION_MS);
        world.wait_for_another(COORDINATOR, world.coordinator_of(producer), ELECTION_MS)?;
        world.succeed(producer, ABORT)?;
        world.wait_until_awake(COORDINATOR)?;
        world.hold(Traffic::VerifyRequests);
        world.submit(producer, &record(x, "late"))?;
        let request = world.take_held(Traffic::VerifyRequests)?;
        highwater_node::planted::plant(Some(Node::AnswersUnconfirmed));
        world.deliver(request.redirect(COORDINATOR))?;
        highwater_node::planted::plant(None);
        world.mend();
        world.ends_with(x, &[])
    });
}

/// The verification of a batch reaches the coordinator when the next transaction of the same epoch has added the partition.
#[test]
fn s04_a_waiting_batch_does_not_join_the_next_transaction() {
    check(3, Older, &[(Core::MarkerLeavesQueue.into(), "reads [aborted]")], |world, producer, x| {
        world.succeed(producer, Call::Add(x))?;
        world.hold(Traffic::VerifyRequests);
        world.submit(producer, &record(x, "aborted"))?;
        let request = world.take_held(Traffic::VerifyRequests)?;
        world.succeed(producer, ABORT)?;
        world.succeed(producer, Call::Add(x))?;
        world.deliver(request)?;
        write_and(world, producer, x, "next", COMMIT)?;
        world.ends_with(x, &["next"])
    });
}

/// A commit is repeated on a new connection. The first copy arrives in the middle of the next transaction (KAFKA-17754).
#[test]
fn s05_a_delayed_commit_does_not_end_the_next_transaction() {
    for (protocol, mistake) in [(Newer, Core::EndKeepsEpoch), (Older, Core::OldConnectionCounts)] {
        check(3, protocol, &[(mistake.into(), "reads [first debit]")], |world, producer, x| {
            write(world, producer, x, "first")?;
            let mut delayed = producer.clone();
            producer.disconnect();
            world.succeed(producer, COMMIT)?;
            world.live(MOMENT_MS)?;
            write(world, producer, x, "debit")?;
            world.submit(&mut delayed, &COMMIT)?;
            world.live(MOMENT_MS)?;
            write_and(world, producer, x, "credit", ABORT)?;
            world.ends_with(x, &["first"])
        });
    }
}

/// The same, but the commit was repeated at another coordinator, and the first one leads again when the delayed copy arrives.
#[test]
fn s05_a_commit_from_before_the_election_does_not_count() {
    check(3, Older, &[(Core::OldConnectionCounts.into(), "reads [first debit]")], |world, producer, x| {
        write(world, producer, x, "first")?;
        let mut delayed = producer.clone();
        world.lead(world.coordinator_of(producer), THIRD)?;
        world.succeed(producer, COMMIT)?;
        write(world, producer, x, "debit")?;
        world.lead(world.coordinator_of(producer), COORDINATOR)?;
        world.submit(&mut delayed, &COMMIT)?;
        write_and(world, producer, x, "credit", ABORT)?;
        world.ends_with(x, &["first"])
    });
}

/// A delayed AddPartitionsToTxn begins an empty transaction, whose timeout fences the idle producer.
#[test]
fn s06_a_delayed_add_does_not_fence_an_idle_producer() {
    check(3, Older, &[(Core::OldConnectionCounts.into(), "ProducerFenced")], |world, producer, x| {
        set_timeout(world, producer, 500)?;
        write_and(world, producer, x, "first", COMMIT)?;
        let mut delayed = producer.clone();
        producer.disconnect();
        write_and(world, producer, x, "second", COMMIT)?;
        world.submit(&mut delayed, &Call::Add(x))?;
        world.live(1000)?;
        write_and(world, producer, x, "third", COMMIT)?;
        world.ends_with(x, &["first", "second", "third"])
    });
}

/// A marker is sent twice, and one copy arrives in the middle of the next transaction.
#[test]
fn s07_a_repeated_marker_does_not_end_the_next_transaction() {
    for protocol in [Older, Newer] {
        check(3, protocol, &[(Core::RepeatedMarkerCounts.into(), "reads [first debit]")], |world, producer, x| {
            world.hold(Traffic::Markers);
            write_and(world, producer, x, "first", COMMIT)?;
            let marker = world.take_held(Traffic::Markers)?;
            write(world, producer, x, "debit")?;
            world.deliver(marker)?;
            write_and(world, producer, x, "credit", ABORT)?;
            world.ends_with(x, &["first"])
        });
    }
}
