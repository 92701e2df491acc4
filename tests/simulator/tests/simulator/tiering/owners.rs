//! Nodes that must leave the bucket alone, because their cluster has gone on without them or it is not the cluster's.

use highwater_node::tiering::Ownership;

use super::*;

fn ownership(world: &World, host: usize) -> Ownership {
    world.node(host).bucket_status().ownership
}

/// Two of three replicas are cut off, and an operator recovers the partition from the third. The two still confirm each
/// other. They would take the new leader's object for garbage until its manifest is there, so they have to stop.
#[test]
fn a_leader_that_a_recovery_has_replaced_deletes_nothing() {
    check(5, &[(Node::OwnerIgnored.into(), "still uses the bucket")], |world, x| {
        move_to(world, x, &[3, 4, OTHER])?;
        segment(world, x, "a")?;
        leave_disks(world, x, 1)?;
        world.cut_off(&[3, 4]);
        world.live(5000)?;
        world.recover_from(x, OTHER)?;
        segment(world, x, "b")?;
        world.live(2 * DELAY_MS)?;
        ensure(world.serves(3, x), "the old leader has stepped down")?;
        ensure(ownership(world, 3) != Ownership::Ours, "the old leader still uses the bucket")?;
        has_rows(world, x, &[0, 1])?;
        ensure(objects(world, x).len() == 2, "an object is gone")
    });
}

/// One node has a folder of its own under the same path. It could not read what it trims, and nobody what it uploads.
#[test]
fn a_node_whose_folder_is_not_shared_trims_and_uploads_nothing() {
    check(3, &[(Node::OwnerIgnored.into(), "which is missing")], |world, x| {
        world.live(3000)?;
        world.unshare_bucket(OTHER);
        world.live(DELAY_MS / 4)?;
        segment(world, x, "a")?;
        world.live(5000)?;
        world.ends_with(x, &["a"])?;

        world.lead(x, OTHER)?;
        segment(world, x, "b")?;
        has_rows(world, x, &[0])?;
        ensure(ownership(world, OTHER) == Ownership::Missing, "the node does not know why")?;
        world.ends_with(x, &["a", "b"])
    });
}

/// A cluster starts on snapshots that are seconds old, so it knows the current token. Somebody deletes a topic there.
#[test]
fn a_copy_of_the_disks_deletes_nothing_of_the_live_cluster() {
    check(3, &[(Node::OwnerIgnored.into(), "is missing")], |world, x| {
        segment(world, x, "a")?;
        leave_disks(world, x, 1)?;
        let copy = world.copy_of_disks();
        world.live(3000)?;
        let mut copy = copy.scheduled()?;
        delete_topic(&mut copy, TOPIC)?;
        for _ in 0..2 * DELAY_MS / 100 {
            world.live(100)?;
            copy.live(100)?;
        }
        ends_with(world, x, &["a"])?;
        let own = Ownership::Foreign { cluster_id: Some(world.folder(x).cluster_id) };
        ensure((0..3).all(|host| ownership(&copy, host) != Ownership::Ours), "the copy uses the bucket")?;
        ensure((0..3).any(|host| ownership(&copy, host) == own), "the copy does not know that it is one")
    });
}

/// After a pause, a node said that another cluster owned the bucket.
#[test]
fn a_node_that_has_missed_tokens_reports_no_other_cluster() {
    check(3, &[], |world, _| {
        let host = (world.controller()? + 1) % 3;
        world.live(3000)?;
        world.cut_off(&[host]);
        world.live(2 * DELAY_MS)?;
        ensure(ownership(world, host) == Ownership::Unknown, "the node is sure who owns the bucket")?;
        world.mend();
        world.live(DELAY_MS / 2)?;
        world.settle_bucket()
    });
}

/// The controller's leader was paused just before it wrote a token, and wrote it when the cluster had long forgotten it. No
/// node used the bucket again until an operator took it over.
#[test]
fn a_controller_that_was_paused_writes_no_old_token() {
    check(3, &[(Node::OldTokenWritten.into(), "does not use the bucket")], |world, _| {
        let host = world.controller()?;
        world.live(3000)?;
        world.hold(Traffic::OwnerWrites(host));
        world.live(DELAY_MS / 2)?;
        drop(world.take_held(Traffic::OwnerWrites(host))?);
        world.hold(Traffic::BucketAnswers(host));
        world.live(3000)?;
        let answers = world.take_held(Traffic::BucketAnswers(host))?;

        world.cut_off(&[host]);
        world.stand_still(host, 3 * DELAY_MS);
        world.deliver(answers)?;
        world.wait_until_awake(host)?;
        world.live(1000)?;
        world.mend();
        world.live(DELAY_MS / 2)?;
        world.settle_bucket()
    });
}
