//! Acknowledged records are never lost.

use highwater_node::planted::Bug;
use highwater_simulator::ledger::Violation;
use highwater_simulator::world::World;

use crate::story::{again, check};

/// Brokers that acknowledge from memory lose records when all hosts lose power at once, as NATS and Kafka did.
#[test]
fn what_is_acknowledged_outlives_a_power_cut_of_all_nodes() {
    let mistakes = [Bug::FlushNotAwaited, Bug::FlushCountsForLater, Bug::HeldMessagesLeave];
    check(|world| eight_power_cuts(world, &[0, 1, 2], 60), 3, &mistakes);
}

/// A single etcd node acknowledged writes before its log was flushed.
#[test]
fn a_lone_node_keeps_what_it_acknowledged() {
    check(|world| eight_power_cuts(world, &[0], 200), 1, &[Bug::FlushNotAwaited]);
}

fn eight_power_cuts(world: &mut World, hosts: &[usize], flush_ms: u64) -> Result<(), Violation> {
    for round in 0..8 {
        world.slow_disks(flush_ms);
        if round % 2 == 0 {
            world.live(3000)?;
        } else {
            // In an election, one flush follows right after another.
            world.led(world.first_place())?;
        }
        world.fail(hosts, true, 100);
    }
    Ok(())
}

/// The leader read entries for a follower that lags under its lock, so its producers waited for the disk, too.
#[test]
fn records_are_acknowledged_while_the_leader_reads_for_a_follower() {
    let story = |world: &mut World| {
        again(world, 1, |world, place, leader| {
            let lags = (leader + 1) % 3;
            world.cut_off(&[lags]);
            world.wait_for_a_record(place, 20_000)?;
            world.live(3000)?;
            world.wait_for_a_record(place, 20_000)?;
            // If two appends changed places meanwhile, the other follower would wait for the disk, too.
            world.be_quiet(true);
            world.live(500)?;
            world.mend();
            world.slow_reads(leader, 30_000);
            world.live(2000)?;
            // This does not speed up the read that is already running.
            world.mend();
            world.be_quiet(false);
            world.wait_for_a_record(place, 20_000)?;
            if world.agree(place, leader, lags) {
                return Err(Violation("the follower got its entries without a read from the disk".to_owned()));
            }
            world.wait_for_agreement(place, 40_000)
        })
    };
    check::<Bug>(story, 3, &[]);
}

/// Redpanda sent two requests to a follower and took the response to the first for a response to both.
#[test]
fn an_answer_vouches_for_what_it_names() {
    let story = |world: &mut World| {
        again(world, 6, |world, _, leader| {
            world.lose_messages(200);
            world.live(4000)?;
            world.fail(&[leader], true, 100);
            world.mend();
            world.live(3000)
        })
    };
    check(story, 3, &[Bug::SentCountsAsTaken]);
}

/// A record that requires three copies was acknowledged with two, because the leader dropped the third replica
/// meanwhile.
#[test]
fn what_wants_three_copies_is_not_acknowledged_with_two() {
    let story = |world: &mut World| {
        world.live(3000)?;
        let place = world.last_place();
        let leader = world.led(place)?;
        // Clients handle the responses that are already on their way.
        world.be_quiet(true);
        world.live(2500)?;
        let before = world.acknowledged(place);

        // The next records are appended, because the replica still counts as in sync.
        world.cut_off(&[(leader + 1) % 3]);
        world.be_quiet(false);
        world.live(8000)?;
        if world.acknowledged(place) > before {
            return Err(Violation("a record was acknowledged while a required replica was away".to_owned()));
        }
        world.mend();
        Ok(())
    };
    check(story, 3, &[Bug::CopiesNotCounted]);
}

/// With `flush.mode=os`, two of three replicas have a record, and one loses it in a power failure. It continued to vote
/// and elected the third replica, which never had the record.
#[test]
fn whoever_lost_his_page_cache_does_not_vote() {
    let story = |world: &mut World| {
        world.acknowledge_from_page_cache()?;
        again(world, 4, |world, _, leader| {
            let (forgets, lacks) = ((leader + 1) % 3, (leader + 2) % 3);
            world.cut_off(&[lacks]);
            world.live(2000)?;
            world.mend();
            world.cut_off(&[leader]);
            world.fail(&[forgets], true, 10);
            world.live(4000)?;
            world.mend();
            world.live(12_000)
        })
    };
    check(story, 3, &[Bug::LossNotNoticed]);
}

/// All replicas lose their page cache. The partition continues with what is left, and accepts records again.
#[test]
fn a_partition_without_any_page_cache_goes_on_with_the_longest_log() {
    let story = |world: &mut World| {
        world.acknowledge_from_page_cache()?;
        world.be_quiet(true);
        // By then everything is written to disk.
        world.live(30_000)?;
        for _ in 0..3 {
            world.fail(&[0, 1, 2], true, 100);
            world.live(5000)?;
            world.be_quiet(false);
            world.wait_for_a_record(world.first_place(), 20_000)?;
            world.be_quiet(true);
            world.live(30_000)?;
        }
        Ok(())
    };
    check::<Bug>(story, 3, &[]);
}
