//! Readers of records that only the bucket has.

use highwater_protocol::ids::LeaderEpoch;
use highwater_simulator::world::queue_of;

use super::*;

/// A view says nothing about the disk, so every read has to look anew where its first offset is.
#[test]
fn a_read_below_the_files_skips_nothing() {
    check(3, &[(Node::FirstFileReadInstead.into(), "skips")], |world, x| {
        segment(world, x, "a b")?;
        leave_disks(world, x, 2)?;
        world.append(x, "c")?;
        world.ends_with(x, &["a", "b", "c"])
    });
}

#[test]
fn a_queue_that_starts_below_the_files_gets_every_record() {
    check(3, &[(Node::BucketTakenForHole.into(), "skips")], |world, x| {
        world.configure_group("workers", &[("share.auto.offset.reset", "earliest")])?;
        segment(world, x, "a b")?;
        segment(world, x, "c")?;
        leave_disks(world, x, 3)?;
        world.append(x, "d")?;
        let found = world.drain_queue(&queue_of("workers", x))?.0.join(" ");
        ensure(found == "a b c d", &format!("the queue hands out [{found}]"))
    });
}

/// A consumer that has read `a` asks where its epoch ends. Any other answer than 1 makes it reset.
#[test]
fn an_epoch_that_only_the_bucket_has_ends_where_it_did() {
    check(3, &[(Node::TieredEpochsForgotten.into(), "ends at None")], |world, x| {
        let mut epochs = Vec::new();
        for (host, word) in [(LEADER, "a"), (OTHER, "b"), (0, "c")] {
            world.lead(x, host)?;
            epochs.push(LeaderEpoch(i32::try_from(world.term(host, x)).unwrap()));
            segment(world, x, word)?;
        }
        leave_disks(world, x, 3)?;
        for host in 0..3 {
            for (epoch, end) in epochs.iter().zip(1..) {
                let told = world.node(host).partition(x.0, x.1).unwrap().epoch_end(*epoch, Offset(3));
                ensure(told == Some((*epoch, Offset(end))), &format!("{epoch:?} ends at {told:?} on host {host}"))?;
            }
        }
        Ok(())
    });
}
