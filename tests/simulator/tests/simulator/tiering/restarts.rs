//! Waits for deletions survive restarts and elections, and no clock shortens them (tiering rule 19).

use std::collections::BTreeSet;

use highwater_simulator::run::Run;

use super::deleting::create_tiered;
use super::*;
use crate::schedule::restart;

const YEAR_MS: i64 = 365 * 86_400_000;
/// No node runs, and no leader leads, for longer. It is less than the pause between two sweeps.
const RUN_MS: u64 = DELAY_MS / 5;

/// Makes garbage, and repeats a disturbance until that has left the bucket. Checks how long that has taken.
fn check_waits(world: &mut World, x: PartitionId, disturb: impl Fn(&mut World) -> Verdict) -> Verdict {
    segment(world, x, "a")?;
    leave_disks(world, x, 1)?;
    let deleted = create_tiered(world, "deleted", "b")?;
    let leader = world.led(x)?;
    world.delete_records_before(leader, x, Offset(1));
    delete_topic(world, "deleted")?;

    let since = world.true_time();
    loop {
        disturb(world)?;
        world.live(RUN_MS)?;
        let waited_ms = (world.true_time() - since).cast_unsigned();
        let left = objects(world, x).len() + objects(world, deleted).len();
        ensure(left == 2 || waited_ms >= DELAY_MS, "an object is deleted early")?;
        if left == 0 {
            return ends_with(world, x, &[]);
        }
        ensure(waited_ms < 3 * DELAY_MS, "an object stays")?;
    }
}

/// The waits lived only in memory. If the nodes restarted every night, deleted records stayed in the bucket for good.
#[test]
fn objects_leave_although_all_nodes_keep_restarting() {
    check(3, &[], |world, x| check_waits(world, x, |world| restart(world, &[0, 1, 2])));
}

#[test]
fn objects_leave_although_the_leaders_keep_changing() {
    check(3, &[], |world, x| {
        check_waits(world, x, |world| {
            let hosts = Vec::from_iter(BTreeSet::from([world.led(x)?, world.controller()?]));
            restart(world, &hosts)
        })
    });
}

/// No other node can tell a single one that its clock is wrong.
#[test]
fn a_clock_that_jumps_at_each_restart_changes_no_wait() {
    for jump_ms in [YEAR_MS, -YEAR_MS] {
        check_run(&[], || {
            let (mut world, x) = begin(World::new(1, 1).with_bucket(plan()))?;
            configure(&mut world, TIERED)?;
            check_waits(&mut world, x, |world| {
                world.skew(0, jump_ms);
                restart(world, &[0])
            })
        });
    }
}

/// The uptime in an old image would make new garbage look old to the next leader.
#[test]
fn a_leader_with_an_old_image_saves_no_wait() {
    check(3, &[], |world, x| {
        segment(world, x, "a")?;
        leave_disks(world, x, 1)?;
        let behind = (world.controller()? + 1) % 3;
        move_to(world, x, &[behind, (behind + 1) % 3, (behind + 2) % 3])?;
        world.hold(Traffic::Images(behind));
        world.live(DELAY_MS / 4)?;

        let leader = world.led(x)?;
        world.delete_records_before(leader, x, Offset(1));
        let since = world.true_time();
        world.live(DELAY_MS / 3)?;
        drop(world.take_held(Traffic::Images(behind))?);
        while !objects(world, x).is_empty() {
            ensure(world.true_time() - since < 4 * DELAY_MS.cast_signed(), "the object stays")?;
            restart(world, &[0, 1, 2])?;
            world.live(RUN_MS)?;
        }
        ensure(world.true_time() - since >= DELAY_MS.cast_signed(), "the object is deleted early")
    });
}

/// The pause before a renewal started over, too. So the newest backup kept trimmed records.
#[test]
fn a_backup_loses_trimmed_records_although_all_nodes_keep_restarting() {
    check_run(&[], || {
        let (mut world, x) = begin(backed_up(3))?;
        for word in ["a", "b"] {
            world.append(x, word)?;
        }
        let first_offset = |world: &World| Some(world.saved_manifest(x)?.1.backup.pieces.last()?.base_offset);
        wait(&mut world, "the backup", |world| {
            first_offset(world) == Some(0) && world.saved_manifest(x).is_some_and(|(_, saved)| saved.next_offset == 2)
        })?;
        world.delete_records_before(LEADER, x, Offset(1));
        world.live(1000)?;

        for _ in 0..DELAY_MS / RUN_MS {
            restart(&mut world, &[0, 1, 2])?;
            world.live(RUN_MS)?;
        }
        ensure(first_offset(&world) == Some(1), "the newest backup has the trimmed record")?;
        ends_with(&mut world, x, &["b"])
    });
}

/// A new leader found the newest manifest damaged, and continued an older one, whose pieces were already waiting for
/// their deletion. Its first sweep failed, so those waits went on, and a piece was deleted before a manifest that named it.
#[test]
fn a_piece_that_a_new_leader_names_again_waits_again() {
    let report = Run { nodes: None, seconds: 90, is_ordered: false }.of(1_799_458_888);
    assert_eq!(report.violation, None);
}
