//! During a membership change there is exactly one majority at any time.

use highwater_node::planted::Bug;
use highwater_protocol::ids::PartitionId;
use highwater_simulator::ledger::Violation;
use highwater_simulator::planted::plant;
use highwater_simulator::world::{Traffic, World};

use crate::nodes::create;
use crate::story::{again, check};

/// A partition moves to other nodes. In the middle, two of the old replicas reach only each other. They do not know
/// that the move is committed, and think that they are a majority.
#[test]
fn a_partition_that_moves_has_one_majority() {
    let story = |world: &mut World| {
        again(world, 5, |world, place, leader| {
            world.live(1000)?;
            let left = move_from_two(world, place, leader);
            left.iter().for_each(|host| world.slow_way(*host, leader, 500));
            world.live_up_to(3000)?;
            world.cut_off(&left);
            world.live(1200)?;
            world.live_up_to(1500)?;
            world.mend();
            world.live(6000)
        })
    };
    check(story, 5, &[Bug::JointSkipped]);
}

/// The two old replicas restart and remember the membership from before the move.
#[test]
fn those_that_a_partition_left_do_not_come_back_as_its_majority() {
    let story = |world: &mut World| {
        again(world, 5, |world, place, leader| {
            world.live(1000)?;
            let left = move_from_two(world, place, leader);
            world.live_up_to(3000)?;
            world.cut_off(&left);
            world.fail(&left, false, 50);
            world.live(1500)?;
            world.live_up_to(1500)?;
            world.mend();
            world.live(6000)
        })
    };
    check(story, 5, &[Bug::CommitForgotten]);
}

/// Moves a partition from three of five nodes to the other two, but keeps its leader. Returns the two nodes that it
/// leaves.
fn move_from_two(world: &mut World, place: PartitionId, leader: usize) -> Vec<usize> {
    let before = world.hosts_of(place);
    let others = (0..5).filter(|host| !before.contains(host));
    let then: Vec<usize> = std::iter::once(leader).chain(others).take(3).collect();
    world.move_to(place, &then);
    before.into_iter().filter(|host| *host != leader).collect()
}

/// A replica was removed from a node. The node started with an older image and created the replica again: empty, but
/// with a Raft id that had already voted.
#[test]
fn a_replica_that_is_gone_does_not_come_back_with_nothing() {
    let story = |world: &mut World| {
        again(world, 6, |world, place, leader| {
            let goes = (leader + 1) % 3;
            world.move_to(place, &[leader, (leader + 2) % 3]);
            world.live(200)?;
            world.live_up_to(1500)?;
            world.fail(&[goes], true, 10);
            world.live(3000)?;
            world.move_to(place, &[0, 1, 2]);
            world.live(3000)
        })
    };
    check(story, 3, &[Bug::GoneMadeAnew]);
}

/// A partition was moved to two nodes, one of which was away. From then on nothing could be written, and the move could
/// not be cancelled.
#[test]
fn a_partition_waits_for_those_that_it_goes_to() {
    let story = |world: &mut World| {
        let place = world.first_place();
        let leader = world.led(place)?;
        let away = (leader + 1) % 3;
        world.fail(&[away], true, 30_000);
        world.live(3000)?;
        world.move_to(place, &[leader, away]);
        world.live(5000)?;
        world.wait_for_a_record(place, 10_000)
    };
    check(story, 3, &[Bug::MovesToTheAbsent]);
}

/// A new voter ignored a transfer of the leadership, because it had not heard that the change was committed. Writes stopped until
/// the transfer timed out.
#[test]
fn a_new_voter_leads_only_when_it_knows_that_it_votes() {
    let story = |world: &mut World| {
        world.be_quiet(true);
        again(world, 4, |world, place, leader| {
            let next = (leader + 1) % 3;
            world.move_to(place, &[leader]);
            world.live(3000)?;
            world.move_to(place, &[leader, next]);
            world.wait(3000, |world| world.agree(place, leader, next))?;
            // The change is committed a while after the new voter has it.
            world.slow_disk(leader, 300);
            world.live_up_to(400)?;
            world.cut_off(&[next]);
            world.live(400)?;
            world.mend();
            world.hand_to(place, next);
            world.live(700)?;
            let leading = world.serving(place).and_then(|host| world.node(host).partition(place.0, place.1));
            if !leading.is_some_and(|replica| replica.takes_requests()) {
                return Err(Violation("the partition takes no requests 700 ms after a transfer".to_owned()));
            }
            world.live(2000)
        })
    };
    check(story, 3, &[Bug::LearnerToldToLead]);
}

/// A partition that was created with one replica, and is assigned to a second host that has not learned of that yet.
struct LateReplica {
    world: World,
    place: PartitionId,
    founder: usize,
    late: usize,
}

fn add_a_late_replica() -> Result<LateReplica, Violation> {
    let mut world = World::calm(1, 3)?;
    world.be_quiet(true);
    create(&mut world, "single", 1, 1)?;
    world.live(2000)?;
    let place = (world.image().topic("single").expect("it was created").id, 0);
    let founder = world.led(place)?;
    let controller = world.controller()?;
    let late = (0..3).find(|host| ![founder, controller].contains(host)).expect("a third host");

    world.hold(Traffic::Images(late));
    world.move_to(place, &[founder, late]);
    world.live(5000)?;
    Ok(LateReplica { world, place, founder, late })
}

/// A short log lacked few enough entries even on a replica that did not exist yet. It became a voter, and the leader lost its majority.
#[test]
fn a_replica_becomes_a_voter_only_after_it_has_answered() -> Result<(), Violation> {
    let LateReplica { mut world, place, founder, late } = add_a_late_replica()?;
    assert_eq!(world.serving(place), Some(founder));

    world.take_held(Traffic::Images(late))?;
    let has_joined = |world: &World| world.image().partition(place.0, place.1).is_some_and(|it| it.joining.is_empty());
    assert!(world.wait(10_000, has_joined)?, "the replica does not join");
    world.end()
}

/// A new replica knew only the single founder as a member, so its clock never started. It trusted a leader that had stepped down
/// forever, and ignored all requests for its vote.
#[test]
fn a_voter_that_is_not_yet_in_its_own_membership_votes() -> Result<(), Violation> {
    // This is the shortest way to such a voter. Otherwise it needs a log that takes more than one append to copy.
    plant(Some(Bug::SilentLearnerPromoted.into()));
    let grown = add_a_late_replica();
    plant(None);
    let LateReplica { mut world, place, late, .. } = grown?;
    assert_eq!(world.serving(place), None);

    world.take_held(Traffic::Images(late))?;
    assert!(world.wait(10_000, |world| world.serving(place).is_some())?, "the partition has no leader");
    world.end()
}

/// A node was away until the others had trimmed the entries that it lacked. After a segment transfer, its leaders
/// continued to offer transfers, because the node did not tell them what it has.
#[test]
fn a_node_that_was_away_for_long_is_taken_back() {
    let story = |world: &mut World| {
        world.fail(&[2], true, 260_000);
        world.live(250_000)?;
        world.delete_records();
        world.live(30_000)?;
        world.be_quiet(true);
        world.live(10_000)?;
        if world.agree(world.first_place(), 0, 2) {
            Ok(())
        } else {
            Err(Violation("the node has not caught up".to_owned()))
        }
    };
    check(story, 3, &[Bug::BehindBelieved]);
}

/// The new leader could commit only with the node that lacked deleted entries, and sent it files only after a commit.
#[test]
fn a_node_that_was_away_for_long_takes_the_place_of_a_lost_leader() {
    let story = |world: &mut World| {
        world.fail(&[2], true, 260_000);
        world.live(240_000)?;
        world.delete_records();
        world.live(19_000)?;
        let place = world.first_place();
        let leader = world.led(place)?;
        world.fail(&[leader], true, 60_000);
        world.wait_for_another(leader, place, 40_000)?;
        world.wait_for_a_record(place, 15_000)
    };
    check::<Bug>(story, 3, &[]);
}

/// A node receives segment files from a leader that is replaced meanwhile. It gets the missing entries from the next
/// leader. Then the files are complete, but end before entries that the node has acknowledged.
#[test]
#[ignore = "needs 70 seeds to show its planted bug; only tests/long runs it"]
fn files_that_come_too_late_take_nothing_away() {
    let story = |world: &mut World| {
        world.fail(&[2], true, 250_000);
        world.live(246_000)?;
        // Each node deletes segments at its next retention check.
        world.live_up_to(4000)?;
        world.delete_records();
        let place = world.first_place();
        world.wait(5000, |world| world.term(2, place) > 0)?;
        world.live(400)?;
        world.live_up_to(1000)?;
        let leader = world.led(place)?;
        world.hand_to(place, 1 - leader.min(1));
        world.live(5000)
    };
    check(story, 3, &[Bug::FilesTakenAnyway]);
}

/// A single replica got two more voters. Only its page cache knew of them, so after a kill it led alone, beside the
/// leader that the others had elected.
#[test]
fn whoever_was_alone_remembers_the_others() {
    let story = |world: &mut World| {
        world.acknowledge_from_page_cache()?;
        again(world, 3, |world, place, leader| {
            world.move_to(place, &[leader]);
            world.live(4000)?;
            world.fail(&[leader], false, 10);
            world.live(4000)?;
            world.move_to(place, &[0, 1, 2]);
            world.live(4000)?;
            let alone = world.led(place)?;
            world.fail(&[alone], false, 1500);
            world.live(5000)
        })
    };
    check(story, 3, &[Bug::MembersNotFlushed]);
}

/// An idle partition had moved when all hosts lost power. Each replica had the membership change, but none knew that it
/// was committed. So they asked the removed replicas for votes.
#[test]
fn a_partition_that_moved_needs_nobody_that_it_left() {
    let story = |world: &mut World| {
        world.be_quiet(true);
        again(world, 3, |world, place, leader| {
            move_from_two(world, place, leader);
            world.live(5000)?;
            world.fail(&[0, 1, 2, 3, 4], true, 100);
            world.live(1000)
        })
    };
    check(story, 5, &[Bug::MembersNotFlushed]);
}

/// A node whose copy of the controller's log had failed continued with its old image, and gave clients outdated
/// metadata.
#[test]
fn a_node_hears_of_its_cluster_again_when_the_controllers_log_failed() {
    let story = |world: &mut World| {
        again(world, 3, |world, place, leader| {
            let uninformed = (leader + 1) % 3;
            world.fail_controller(uninformed);
            world.live(1000)?;
            world.move_to(place, &[leader, uninformed]);
            world.live(1000)?;
            if world.wait(20_000, |world| world.is_up_to_date(uninformed))? {
                world.move_to(place, &[0, 1, 2]);
                return world.live(3000);
            }
            Err(Violation(format!("host {uninformed} does not know the controller's decisions")))
        })
    };
    check::<Bug>(story, 3, &[]);
}
