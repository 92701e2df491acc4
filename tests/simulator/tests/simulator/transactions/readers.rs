//! What consumers of committed records get, also from a log that is compacted.

use futures_util::FutureExt;
use highwater_node::FetchWaiter;
use highwater_storage::planted::Bug as Storage;

use super::*;

/// A marker is appended, and lost with its leader.
#[test]
fn s25_the_last_stable_offset_waits_for_the_commit_of_the_marker() {
    let mistakes =
        [Node::StableBeforeCommit.into(), Core::OpenTransactionsIgnored.into()].map(|bug| (bug, "reads [early]"));
    check(3, Newer, &mistakes, |world, producer, x| {
        write(world, producer, x, "early")?;
        world.hold(Traffic::Raft(x));
        world.succeed(producer, COMMIT)?;
        world.take_held(Traffic::Raft(x))?;
        world.reads(LEADER, x, Meanwhile::Idle, &[])?;
        replace_leader(world, x)?;
        world.ends_with(x, &["early"])
    });
}

/// Seals the active segment with the record `late`, and waits until it may be compacted.
fn seal(world: &mut World, place: PartitionId) -> Verdict {
    world.skew_all(30_000)?;
    let mut other = start(world, "q")?;
    write_and(world, &mut other, place, "late", COMMIT)?;
    world.live(5000)
}

/// Writes a committed and an aborted value of one key into a sealed segment, with another record before the abort marker.
fn abort_an_update(world: &mut World, producer: &mut Session) -> Result<PartitionId, Violation> {
    let place = world.last_place();
    write_and(world, producer, place, "k=1", COMMIT)?;
    write(world, producer, place, "k=2")?;
    let mut other = start(world, "q")?;
    write_and(world, &mut other, place, "between", COMMIT)?;
    world.succeed(producer, ABORT)?;
    write_and(world, producer, place, "next", COMMIT)?;
    seal(world, place)?;
    Ok(place)
}

/// The committed records after [`abort_an_update`].
const COMMITTED: &[&str] = &["k=1", "between", "next", "late"];

/// One replica compacts that segment, and the others do not.
fn compact_one_replica(world: &mut World, producer: &mut Session, _: PartitionId) -> Verdict {
    let place = abort_an_update(world, producer)?;
    ensure(world.compact(THIRD), "nothing was compacted")?;
    world.ends_with(place, COMMITTED)
}

/// Compaction replaces a segment after a fetch has found its records, and before it lists the aborted transactions.
#[test]
fn s26_records_and_aborted_transactions_come_from_the_same_segments() {
    check(3, Newer, &[(Storage::AbortedListReadLater.into(), "reads [k=1 k=2 ")], |world, producer, _| {
        let place = abort_an_update(world, producer)?;
        world.reads(THIRD, place, Meanwhile::Compacts, COMMITTED)
    });
}

/// A consumer gets the entry of an aborted transaction whose marker is gone, and would drop its producer's records from there on.
#[test]
fn s27_an_aborted_transaction_is_listed_only_with_its_marker() {
    check(3, Newer, &[(Storage::AbortedEntryStays.into(), "finds no marker")], compact_one_replica);
}

/// Without their marker, aborted records look like committed ones.
#[test]
fn s28_aborted_records_do_not_outlive_their_marker() {
    check(3, Newer, &[(Storage::AbortedRecordsStay.into(), "reads [k=1 k=2 ")], compact_one_replica);
}

/// The committed value is removed as the older one, and the newer one as aborted.
#[test]
fn s29_an_aborted_record_replaces_no_committed_one() {
    check(3, Newer, &[(Storage::AbortedKeysCount.into(), "reads [between ")], compact_one_replica);
}

/// The same, but the newer value is aborted after the compaction.
#[test]
fn s30_compaction_ends_at_the_last_stable_offset() {
    check(3, Newer, &[(Node::UnstableCompacted.into(), "reads [late]")], |world, producer, _| {
        let place = world.last_place();
        write_and(world, producer, place, "k=1", COMMIT)?;
        write(world, producer, place, "k=2")?;
        seal(world, place)?;
        world.compact(THIRD);
        world.succeed(producer, ABORT)?;
        world.ends_with(place, &["k=1", "late"])
    });
}

/// A fetch that is woken for records which it may not return makes its consumer spin. The simulator does not run the fetch
/// handler, so this waits at the replica as the handler does.
#[test]
fn s31_an_open_transaction_wakes_no_consumer_of_committed_records() {
    check(3, Newer, &[(Node::UnstableBytesWake.into(), "woken for nothing")], |world, producer, x| {
        let waiter = FetchWaiter::new(1, true);
        world.node(LEADER).partition(x.0, x.1).unwrap().waiters().register(&waiter);
        write(world, producer, x, "open")?;
        ensure(waiter.arrived().now_or_never().is_none(), "the fetch is woken for nothing")?;
        world.succeed(producer, COMMIT)?;
        world.ends_with(x, &["open"])?;
        ensure(waiter.arrived().now_or_never().is_some(), "the fetch sleeps through the commit")
    });
}
