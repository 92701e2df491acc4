//! Deleted records leave the disks in time, also while a node is down.

use highwater_protocol::ids::Offset;
use highwater_protocol::records::record::Record;
use highwater_simulator::world::{Meanwhile, World};

use crate::schedule::{check_run, ensure, restart};

/// Two nodes kept deleted segments for the third one until their disks were full, and a trim freed nothing.
#[test]
fn a_node_that_is_short_of_space_keeps_nothing_for_an_absent_one() {
    check_run(&[], || {
        let mut world = World::new(1, 3).scheduled()?;
        let place = world.first_place();
        world.switch_off(2);
        world.append(place, "deleted")?;
        world.delete_records();
        let is_trimmed = |world: &World, host| world.local_offsets(host, place).start == Offset(1);

        world.live(20_000)?;
        ensure(!is_trimmed(&world, 0) && !is_trimmed(&world, 1), "a node with room does not keep the entries")?;

        world.leave_free(0, 99_000);
        world.leave_free(1, 99_000);
        ensure(world.wait(10_000, |world| is_trimmed(world, 0) && is_trimmed(world, 1))?, "the segment stays")?;

        world.mend();
        world.switch_on(2);
        world.append(place, "kept")?;
        world.ends_with(place, &["kept"])
    });
}

/// On a quiet topic, a deleted value and its tombstone outlived `max.compaction.lag.ms` and `delete.retention.ms`.
#[test]
fn every_replica_of_a_quiet_topic_erases_a_deleted_key() {
    for running in [&[0, 1, 2][..], &[0, 1]] {
        check_run(&[], || {
            let mut world = World::new(1, 3).scheduled()?;
            let place = world.last_place();
            let settings =
                [("max.compaction.lag.ms", "3000"), ("delete.retention.ms", "20000"), ("min.insync.replicas", "1")];
            ensure(world.configure_topic("topic1", &settings)?, "the settings are rejected")?;
            if !running.contains(&2) {
                world.switch_off(2);
            }
            for (key, value) in [("deleted", Some("secret")), ("deleted", None), ("kept", Some("kept"))] {
                world.produce(place, std::iter::once(Record::new(Some(key), value, 0)))?;
            }

            world.live(12_000)?;
            for &host in running {
                ensure(world.compact(host) && !world.compact(host), "there is not exactly one pass")?;
                world.reads(host, place, Meanwhile::Idle, &["", "kept"])?;
            }

            restart(&mut world, &[0])?;
            world.live(21_000)?;
            for &host in running {
                ensure(world.compact(host) && !world.compact(host), "there is not exactly one pass for the tombstone")?;
            }
            if !running.contains(&2) {
                world.switch_on(2);
            }
            world.ends_with(place, &["kept"])
        });
    }
}
