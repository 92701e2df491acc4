//! When a replica may delete a file, and when the log start may move.

use highwater_protocol::records::record::Record;
use highwater_simulator::world::UNTIERED;

use super::*;

const DAY_MS: u64 = 86_400_000;

/// The leader is cut off when it appends the row, and its successor cannot upload.
#[test]
fn a_file_stays_until_its_row_is_committed() {
    check(3, &[(Node::TrimmedByFoldedRows.into(), "host 1 cannot be read")], |world, x| {
        (0..3).for_each(|host| world.hold(Traffic::Uploads(host)));
        segment(world, x, "a")?;
        let upload = world.take_held(Traffic::Uploads(LEADER))?;
        world.cut_off(&[LEADER]);
        world.deliver(upload)?;
        ensure(world.manifest(LEADER, x).rows().len() == 1, "the row is not folded")?;
        world.hold(Traffic::Uploads(LEADER));
        world.live(3000)?;
        world.wait_for_another(LEADER, x, ELECTION_MS)?;
        world.mend();
        wait(world, "the truncation", |world| world.manifest(LEADER, x).rows().is_empty())?;
        world.ends_with(x, &["a"])
    });
}

/// With `flush.mode=os`, the power fails as soon as a file is gone. The log is never idle, so nothing else syncs its row.
#[test]
fn a_file_stays_until_its_row_is_durable() {
    check(1, &[(Node::TrimmedBeforeCheckpoint.into(), "is lost")], |world, x| {
        world.acknowledge_from_page_cache()?;
        for round in 0..8 {
            let word = format!("round{round}");
            world.hold(Traffic::Uploads(0));
            world.produce(x, std::iter::once(Record::new(Some(word.as_str()), Some(word.as_str()), 0)))?;
            seal(world, x)?;
            let (end, upload) = (world.local_offsets(0, x).end, world.take_held(Traffic::Uploads(0))?);
            world.deliver(upload)?;
            while world.local_offsets(0, x).start < end {
                world.produce(x, std::iter::once(Record::new(Some("busy"), Some("busy"), 0)))?;
                world.live(20)?;
            }
            world.fail(&[0], true, 100);
            world.forget_told(x);
            world.led(x)?;
            let values = world.records(0, x, Meanwhile::Idle)?;
            ensure(values.values().any(|value| *value == word), &format!("{word} is lost"))?;
        }
        Ok(())
    });
}

/// Producers and consumers do not notice. What retention has deleted meanwhile is never uploaded.
#[test]
fn a_bucket_that_is_down_for_a_day_costs_only_disk_space() {
    check(3, &[(Node::TrimmedWithoutRow.into(), "host")], |world, x| {
        configure(world, &[("retention.ms", &(DAY_MS / 2).to_string())])?;
        world.live(3000)?;
        world.fail_bucket(true);
        segment(world, x, "a")?;
        world.live(5000)?;
        world.ends_with(x, &["a"])?;

        world.skip(DAY_MS);
        world.live(5000)?;
        segment(world, x, "b")?;
        world.ends_with(x, &["b"])?;
        world.fail_bucket(false);
        leave_disks(world, x, 2)?;
        ensure(objects(world, x).len() == 1, "an expired segment was uploaded")?;
        ends_with(world, x, &["b"])
    });
}

/// Disks and bucket have the same 40 kB, and `retention.bytes` is 45 kB.
#[test]
fn every_leader_counts_each_byte_once() {
    check(3, &[(Node::BytesCountedTwice.into(), "rows begin at")], |world, x| {
        configure(world, &[("local.retention.ms", "-1"), ("segment.ms", "2500")])?;
        for letter in ["a", "b", "c", "d", "e", "f", "g", "h"] {
            world.append(x, &letter.repeat(2500))?;
            world.live(1500)?;
        }
        // Each segment has two records. A shorter time ends the last one.
        configure(world, &[("retention.bytes", "45000"), ("segment.ms", "1000")])?;
        for host in [LEADER, OTHER] {
            world.lead(x, host)?;
            world.live(6000)?;
            has_rows(world, x, &[0, 2, 4, 6])?;
        }
        configure(world, &[("retention.bytes", "25000")])?;
        world.live(6000)?;
        has_rows(world, x, &[2, 4, 6])
    });
}

#[test]
fn switching_tiering_off_keeps_what_the_leader_has_on_its_disk() {
    check(3, &[], |world, x| {
        segment(world, x, "a")?;
        leave_disks(world, x, 1)?;
        configure(world, &[("local.retention.ms", "-1"), ("segment.ms", "1000")])?;
        for word in ["b", "c"] {
            world.append(x, word)?;
            world.live(3000)?;
        }
        has_rows(world, x, &[0, 1])?;
        configure(world, &UNTIERED)?;
        world.live(2000)?;
        ends_with(world, x, &["b", "c"])?;
        ensure(objects(world, x).is_empty(), "objects are left")
    });
}

/// Tiering is switched off and on again. A node that has heard only of the first becomes the leader.
#[test]
fn a_leader_with_an_old_image_drops_no_rows() {
    check_run(&[(Node::UntieredByOldImage.into(), "rows begin at []")], || {
        // The token of `owner` does not change meanwhile.
        let (mut world, x) = begin(World::new(1, 3).with_bucket(TieringPlan { delete_delay_ms: DAY_MS, ..plan() }))?;
        let late = if world.controller()? == OTHER { 0 } else { OTHER };
        world.live(5000)?;
        configure(&mut world, &UNTIERED)?;
        world.hold(Traffic::Images(late));
        configure(&mut world, TIERED)?;
        segment(&mut world, x, "a")?;
        world.hand_to(x, late);
        world.wait_for_another(LEADER, x, ELECTION_MS)?;
        world.live(3000)?;
        has_rows(&mut world, x, &[0])
    });
}
