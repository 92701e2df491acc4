//! Wall clocks that jump and drift on a minority of the nodes.

use highwater_node::limits::CLOCK_TOLERANCE_MS;

use super::*;
use crate::schedule::restart;

const DAY_MS: i64 = 86_400_000;
const RETENTION_MS: i64 = 120_000;
/// Each fault lasts for so many records, with this pause after each.
const RECORDS_PER_FAULT: usize = 6;
const PAUSE_MS: u64 = 10_000;

/// A jump of the wall clock, its drift in each pause, and the drift of the monotonic clock in thousandths.
const FAULTS: [(i64, i64, i64); 7] = [
    (30 * DAY_MS, 0, 0),
    // These are too small to cost the node its leaderships.
    (200_000, 0, 0),
    (-200_000, 0, 100),
    (0, 9000, -100),
    (-400 * DAY_MS, 0, 0),
    (0, -4000, 0),
    (3_600_000, 60_000, 200),
];

/// A leader whose clock was 30 days ahead deleted all records, on every replica. `tests/long` runs five hours of this.
#[test]
fn nothing_is_deleted_before_its_true_time() {
    check_run(&[], || {
        let (mut world, x) = begin(backed_up(3))?;
        configure(&mut world, TIERED)?;
        configure(&mut world, &[("retention.ms", &RETENTION_MS.to_string())])?;

        let mut written_at = Vec::new();
        for minute in 0..test_size::scaled(FAULTS.len(), 300) {
            let (jump_ms, drift_ms, thousandths) = FAULTS[minute % FAULTS.len()];
            let wrong = if minute % 5 == 4 { OTHER } else { world.led(x)? };
            world.skew(wrong, jump_ms);
            world.drift(wrong, thousandths);
            for record in 0..RECORDS_PER_FAULT {
                written_at.push(world.true_time());
                world.append(x, &written_at.len().to_string())?;
                if record == 2 {
                    restart(&mut world, &[minute % 3])?;
                }
                world.skew(wrong, drift_ms);
                world.live(PAUSE_MS)?;
                check_log_start(&mut world, x, &written_at)?;
            }

            world.skew(wrong, -jump_ms - drift_ms * RECORDS_PER_FAULT as i64);
            world.drift(wrong, 0);
            world.live(PAUSE_MS)?;
        }
        ensure(!rows(&mut world, x)?.is_empty(), "the bucket has no records")?;
        world.settle_bucket()
    });
}

/// Checks that the deleted records are old, and the others are not.
fn check_log_start(world: &mut World, place: PartitionId, written_at: &[i64]) -> Verdict {
    let leader = world.led(place)?;
    let (deleted, kept) = written_at.split_at(world.manifest(leader, place).log_start.0 as usize);
    // The clock that stamps a record and the one that deletes it may both be within the tolerance.
    let least_age_ms = RETENTION_MS - 2 * CLOCK_TOLERANCE_MS.cast_signed();
    let now = world.true_time();
    ensure(deleted.last().is_none_or(|time| now - time >= least_age_ms), "a record is deleted early")?;
    ensure(kept.first().is_none_or(|time| now - time < RETENTION_MS + 60_000), "an expired record stays")
}

#[test]
fn a_node_that_starts_with_a_wrong_clock_learns_the_time_from_its_only_peer() {
    check(3, &[], |world, _| {
        world.switch_off(OTHER);
        world.skew(LEADER, DAY_MS);
        restart(world, &[LEADER])?;
        world.live(30_000)?;
        ensure(world.wall(LEADER).abs_diff(world.true_time()) < 1000, "the node uses its own clock")
    });
}

#[test]
fn a_node_that_cannot_sign_for_the_bucket_leads_again_once_its_clock_is_right() {
    check(3, &[], |world, x| {
        world.skew(LEADER, -DAY_MS);
        world.wait_for_another(LEADER, x, STEP_MS)?;
        ensure(!world.wait(STEP_MS, |world| world.serves(LEADER, x))?, "the leadership returns early")?;
        world.skew(LEADER, DAY_MS);
        wait(world, "the preferred leader", |world| world.serves(LEADER, x))
    });
}

/// After a power cut, two of three nodes were back and disagreed. Each used its own clock.
#[test]
fn without_a_majority_nodes_stamp_with_the_later_time_and_delete_by_the_earlier() {
    check(3, &[], |world, x| check_dispute(world, x, 30 * DAY_MS));
    check(3, &[], |world, x| check_dispute(world, x, -30 * DAY_MS));
}

fn check_dispute(world: &mut World, place: PartitionId, skew_ms: i64) -> Verdict {
    configure(world, &[("retention.ms", &DAY_MS.to_string()), ("message.timestamp.type", "LogAppendTime")])?;
    world.append(place, "before")?;
    world.switch_off(OTHER);
    world.skew(LEADER, skew_ms);
    let others: Vec<usize> = (0..3).filter(|host| *host != OTHER).collect();
    restart(world, &others)?;
    world.live(30_000)?;
    for host in others {
        let latest = world.true_time() + skew_ms.max(0);
        ensure(world.wall(host).abs_diff(latest) < 1000, "a node does not stamp with the later time")?;
    }

    world.append(place, "during")?;
    world.live(60_000)?;
    world.skew(LEADER, -skew_ms);
    world.live(60_000)?;
    let leader = world.led(place)?;
    ensure(world.manifest(leader, place).log_start.0 == 0, "a record is deleted early")
}
