//! What the newest manifest in the bucket gives a restore.

use highwater_protocol::records::marker::Marker;
use highwater_protocol::records::record::Record;
use highwater_simulator::session::{Call, Protocol, Session};

use super::*;

/// A lifecycle rule deletes the newest manifest. A partition without further records would have only an older backup from then on.
#[test]
fn a_manifest_that_is_gone_is_replaced() {
    check_run(&[(Node::ManifestNotReadBack.into(), "an old manifest")], || {
        let (mut world, x) = begin(backed_up(3))?;
        world.append(x, "a")?;
        world.live(5000)?;
        world.append(x, "b")?;
        world.live(3000)?;
        let (key, _) = world.saved_manifest(x).unwrap();
        world.use_bucket(async |bucket| bucket.delete(vec![key]).await).unwrap();
        ends_with(&mut world, x, &["a", "b"])
    });
}

/// While the bucket is down, a key is deleted and compaction removes its tombstone. The backup still has the key.
#[test]
fn a_backup_that_has_missed_a_tombstone_starts_again() {
    check_run(&[(Node::MissedTombstoneIgnored.into(), "has the deleted key")], || {
        let (mut world, _) = begin(backed_up(1))?;
        let place = world.last_place();
        world.configure_topic("topic1", &[("delete.retention.ms", "0"), ("segment.ms", "1000")])?;
        let write = |world: &mut World, key, value| {
            world.produce(place, std::iter::once(Record::new(Some(key), value, 0)))?;
            world.live(3000)
        };
        write(&mut world, "k", Some("deleted"))?;
        write(&mut world, "a", Some("a"))?;

        world.fail_bucket(true);
        write(&mut world, "k", None)?;
        for key in ["b", "c", "d", "e"] {
            write(&mut world, key, Some(key))?;
            world.compact(0);
        }
        world.fail_bucket(false);

        // The first new manifest counts, because a renewal would later repair a wrong one.
        let is_new = |world: &World| world.saved_manifest(place).is_some_and(|(_, saved)| saved.next_offset == 7);
        wait(&mut world, "a new backup", is_new)?;
        let (_, saved) = world.saved_manifest(place).unwrap();
        let values = world.values_of(place, saved.objects(), Offset(0))?;
        ensure(values.values().all(|value| value != "deleted"), "the backup has the deleted key")?;
        ends_with(&mut world, place, &["a", "b", "c", "d", "e"])
    });
}

/// A topic that is not tiered gets its records back on the disks. The power fails on all hosts when some of them are there.
#[test]
fn a_restore_that_is_interrupted_keeps_all_offsets() {
    check_run(&[], || {
        let (mut world, x) = begin(backed_up(3))?;
        configure(&mut world, &[("segment.ms", "1000")])?;
        let mut producer = Session::new("p", Protocol::Newer, 600_000);
        world.succeed(&mut producer, Call::Init)?;
        for word in ["a", "b", "c"] {
            world.succeed(&mut producer, Call::Write(x, "aborted".to_owned(), "aborted".to_owned()))?;
            world.append(x, word)?;
            world.succeed(&mut producer, Call::End(Marker::Abort))?;
            world.live(3000)?;
        }

        let restored = restore(&mut world, x, &[])?;
        wait(&mut world, "the first record", |world| world.local_offsets(0, restored).end > Offset(0))?;
        ensure(world.serving(restored).is_none(), "the restore has ended too early for the schedule")?;
        world.fail(&[0, 1, 2], true, 100);
        world.led(restored)?;
        ends_with(&mut world, restored, &["a", "b", "c"])?;
        let (original, copy) = (world.records(0, x, Meanwhile::Idle)?, world.records(0, restored, Meanwhile::Idle)?);
        ensure(original == copy && world.local_offsets(0, restored).end == Offset(9), "the offsets differ")
    });
}
