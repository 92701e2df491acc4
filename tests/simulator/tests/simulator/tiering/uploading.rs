//! Uploads while leaders change, replicas move and transactions are open.

use highwater_protocol::records::marker::Marker;
use highwater_simulator::session::{Call, Protocol, Session};
use highwater_storage::planted::Bug as Storage;

use super::*;

/// The old leader's upload arrives after the new one's, and it even leads again by then.
#[test]
fn two_uploads_of_a_segment_give_one_row() {
    check(3, &[(Core::EveryUploadCounts.into(), "overlaps")], |world, x| {
        world.hold(Traffic::Uploads(LEADER));
        segment(world, x, "a")?;
        let late = world.take_held(Traffic::Uploads(LEADER))?;
        world.lead(x, OTHER)?;
        leave_disks(world, x, 1)?;
        world.lead(x, LEADER)?;
        world.deliver(late)?;
        world.live(2000)?;
        has_rows(world, x, &[0])?;
        ensure(objects(world, x).len() == 2, "the late upload has not arrived")?;
        ends_with(world, x, &["a"])
    });
}

/// A job stalls after its upload. Another leader deletes the object as garbage, and then the first one leads again.
#[test]
fn a_job_of_an_earlier_term_adds_no_row() {
    check(3, &[(Core::OldJobCounts.into(), "is missing")], |world, x| {
        let host = if world.controller()? == LEADER { OTHER } else { LEADER };
        world.lead(x, host)?;
        world.hold(Traffic::Uploads(host));
        segment(world, x, "a")?;
        world.hold(Traffic::OwnerReads(host));
        let upload = world.take_held(Traffic::Uploads(host))?;
        world.deliver(upload)?;
        let stalled = world.take_held(Traffic::OwnerReads(host))?;

        configure(world, &[("remote.log.copy.disable", "true")])?;
        world.lead(x, LEADER + OTHER - host)?;
        world.live(2 * DELAY_MS)?;
        ensure(objects(world, x).is_empty(), "the object is not deleted")?;
        world.lead(x, host)?;
        world.deliver(stalled)?;
        configure(world, &[("remote.log.copy.disable", "false")])?;
        ends_with(world, x, &["a"])
    });
}

/// Two segments wait when the leader changes.
#[test]
fn a_new_leader_continues_where_the_rows_end() {
    check(3, &[(Node::UploadSkipsSegments.into(), "follows a gap")], |world, x| {
        world.hold(Traffic::Uploads(LEADER));
        segment(world, x, "a")?;
        segment(world, x, "b")?;
        drop(world.take_held(Traffic::Uploads(LEADER))?);
        world.lead(x, OTHER)?;
        leave_disks(world, x, 2)?;
        has_rows(world, x, &[0, 1])?;
        ends_with(world, x, &["a", "b"])
    });
}

/// The followers get the command, and their acknowledgements never reach the leader. Its job fails, and the row is committed.
#[test]
fn the_row_of_a_deposed_leader_has_its_object() {
    check(3, &[(Node::DeletedAfterFailure.into(), "is missing")], |world, x| {
        world.hold(Traffic::Uploads(LEADER));
        segment(world, x, "a")?;
        let upload = world.take_held(Traffic::Uploads(LEADER))?;
        [0, OTHER].into_iter().for_each(|host| world.slow_way(host, LEADER, 10_000));
        world.deliver(upload)?;
        let first = objects(world, x);
        world.wait_for_another(LEADER, x, ELECTION_MS)?;
        world.mend();
        ends_with(world, x, &["a"])?;
        ensure(objects(world, x) == first, "the row is that of another upload")
    });
}

/// A transaction has records in three segments, and aborts. Its marker is on the disk at first, and later in the bucket.
#[test]
fn an_object_lists_every_aborted_transaction_among_its_records() {
    let mistakes = [Node::UnstableUploaded.into(), Storage::OnlyOwnMarkersListed.into()].map(|bug| (bug, "reads [t1 "));
    check(3, &mistakes, |world, x| {
        let mut producer = Session::new("p", Protocol::Newer, 600_000);
        world.succeed(&mut producer, Call::Init)?;
        for (aborted, other) in [("t1", "a"), ("t2", "b"), ("t3", "c")] {
            world.succeed(&mut producer, Call::Write(x, aborted.to_owned(), aborted.to_owned()))?;
            segment(world, x, other)?;
        }
        configure(world, &[("local.retention.ms", "-1"), ("local.retention.bytes", "0")])?;
        world.succeed(&mut producer, Call::End(Marker::Abort))?;
        leave_disks(world, x, 6)?;
        world.ends_with(x, &["a", "b", "c"])?;
        ensure(world.local_offsets(LEADER, x) == (Offset(6)..Offset(7)), "the marker is not on the disk")?;

        configure(world, TIERED)?;
        leave_disks(world, x, 7)?;
        ends_with(world, x, &["a", "b", "c"])
    });
}

/// One segment is only in the bucket, and the next is on its way there. The new replica copies the second, and never the first.
#[test]
fn a_replica_that_joins_during_an_upload_serves_all_records() {
    check(4, &[(Core::SnapshotWithoutRows.into(), "host 3")], |world, x| {
        segment(world, x, "a")?;
        leave_disks(world, x, 1)?;
        world.hold(Traffic::Uploads(LEADER));
        segment(world, x, "b")?;
        move_to(world, x, &[LEADER, OTHER, 3])?;
        ensure(world.local_offsets(3, x) == (Offset(1)..Offset(2)), "the new replica has other files")?;
        world.reads(3, x, Meanwhile::Idle, &["a", "b"])?;

        let upload = world.take_held(Traffic::Uploads(LEADER))?;
        world.deliver(upload)?;
        world.lead(x, 3)?;
        leave_disks(world, x, 2)?;
        ends_with(world, x, &["a", "b"])
    });
}
