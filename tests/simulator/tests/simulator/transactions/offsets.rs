//! Offsets that are committed in a transaction.

use super::*;

/// Commits offset 40 for the producer's group, and sends 50 in a transaction.
fn send_offset(world: &mut World, producer: &mut Session) -> Verdict {
    world.succeed(producer, Call::CommitOffset(40))?;
    if producer.protocol == Older {
        world.succeed(producer, Call::Add(world.group_of(producer)))?;
    }
    world.succeed(producer, Call::SendOffset(50)).map(drop)
}

fn resumes_at(world: &mut World, producer: &mut Session, expected: i64) -> Verdict {
    world.live(MOMENT_MS)?;
    let found = world.succeed(producer, Call::FetchOffset)?;
    ensure(found == Answer::Offset(expected), &format!("the group resumes at {found:?}, and not at {expected}"))
}

/// Another consumer commits 80 before the transaction ends.
#[test]
fn s32_a_pending_offset_replaces_no_younger_one() {
    for protocol in [Older, Newer] {
        check(3, protocol, &[(Core::PendingOffsetsWin.into(), "at Offset(50)")], |world, producer, _| {
            send_offset(world, producer)?;
            world.succeed(producer, Call::CommitOffset(80))?;
            world.succeed(producer, COMMIT)?;
            resumes_at(world, producer, 80)
        });
    }
}

/// The next consumer asks for the offset after the commit, and before its marker.
#[test]
fn s33_the_next_consumer_waits_for_a_pending_offset() {
    for protocol in [Older, Newer] {
        check(3, protocol, &[(Core::PendingOffsetsUnseen.into(), "at Offset(40)")], |world, producer, _| {
            send_offset(world, producer)?;
            world.hold(Traffic::Markers);
            world.succeed(producer, COMMIT)?;
            world.take_held(Traffic::Markers)?;
            resumes_at(world, producer, 50)
        });
    }
}

/// The output of an aborted transaction is gone, so its input has to be read again.
#[test]
fn an_abort_drops_pending_offsets() {
    check(3, Newer, &[(Core::AbortedOffsetsCount.into(), "at Offset(50)")], |world, producer, _| {
        send_offset(world, producer)?;
        world.succeed(producer, ABORT)?;
        resumes_at(world, producer, 40)
    });
}
