//! Entries that are truncated because no majority had them must never have been visible.

use highwater_node::planted::Bug;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::records::record::Record;
use highwater_simulator::ledger::Violation;
use highwater_simulator::world::World;

use crate::story::{again, check};

/// A leader is cut off while it accepts records. These are truncated later, and nobody may have seen them.
#[test]
fn what_only_a_deposed_leader_had_was_never_there() {
    let story = |world: &mut World| {
        again(world, 6, |world, _, leader| {
            world.cut_off(&[leader]);
            world.live(3000)?;
            world.mend();
            world.live(3000)
        })
    };
    check(story, 3, &[Bug::ViewBeforeCommit, Bug::ReplyByIndex]);
}

/// A leader reads its tail for a follower that lags. Before the read ends, that tail is replaced, and the replica leads again.
#[test]
fn entries_that_were_replaced_during_their_read_are_not_sent() {
    let story = |world: &mut World| {
        again(world, 1, |world, place, leader| {
            let (lags, next) = ((leader + 1) % 3, (leader + 2) % 3);
            world.cut_off(&[lags]);
            world.live(400)?;
            world.cut_off(&[leader]);
            world.live(300)?;
            world.mend();
            world.cut_off(&[next]);
            world.slow_reads(leader, 12_000);
            world.live(500)?;
            // The follower votes for the next leader, but gets no entries from it either.
            world.mend();
            world.cut_off(&[leader]);
            world.slow_reads(next, 20_000);
            world.live(4000)?;
            world.mend();
            world.live(3000)?;
            world.hand_to(place, leader);
            world.live(20_000)
        })
    };
    check(story, 3, &[Bug::OldReadSent]);
}

/// A leader found no file descriptor to read a sealed segment for a follower, and took its intact replica offline.
#[test]
fn a_leader_without_a_descriptor_reads_again_later() {
    let story = |world: &mut World| {
        again(world, 1, |world, place, leader| {
            let (lags, term) = ((leader + 1) % 3, world.term(leader, place));
            world.starve_reads(leader, true);
            world.slow_reads(leader, 0);
            world.fail(&[lags], false, 2000);
            world.live(5000)?;
            assert!(!world.agree(place, leader, lags), "no read has failed");
            world.starve_reads(leader, false);
            world.wait_for_agreement(place, 5000)?;
            assert!(world.serves(leader, place) && world.term(leader, place) == term, "the leader went offline");
            Ok(())
        })
    };
    check::<Bug>(story, 3, &[]);
}

/// A follower learned a new commit index and showed its old tail, which it was about to truncate, as committed.
#[test]
fn what_is_about_to_be_cut_is_not_shown() {
    let story = |world: &mut World| {
        again(world, 6, |world, _, leader| {
            world.cut_off(&[leader]);
            world.live(4000)?;
            world.mend();
            // Writing the journal record of the truncation takes long.
            world.slow_disks(3000);
            world.live(5000)?;
            world.mend();
            world.live(3000)
        })
    };
    check(story, 3, &[Bug::CutTailShown]);
}

/// Views of truncated entries were published once other entries were committed at the same indexes.
#[test]
fn what_was_cut_is_not_shown_later() {
    let story = |world: &mut World| {
        again(world, 6, |world, place, leader| {
            world.cut_off(&[leader]);
            world.live(900)?;
            world.be_quiet(true);
            world.live(4000)?;
            world.mend();
            world.wait_for_agreement(place, 5000)?;
            world.be_quiet(false);
            world.live(1000)
        })
    };
    check(story, 3, &[Bug::ViewsOutliveCut]);
}

/// A leader that was cut off rolled a segment and saved a snapshot. Its next start took the snapshot for committed.
#[test]
fn a_snapshot_waits_until_its_roll_is_committed() {
    let story = |world: &mut World| {
        again(world, 3, |world, place, _| {
            let leader = roll_alone(world, place)?;
            world.live(1500)?;
            world.fail(&[leader], false, 50);
            world.be_quiet(false);
            world.live(4000)?;
            world.mend();
            world.live(3000)
        })
    };
    check(story, 3, &[Bug::SnapshotBeforeCommit]);
}

/// The same, but the log was truncated in time. The snapshot was saved once another entry was committed at the same
/// index.
#[test]
fn a_snapshot_goes_with_its_roll() {
    let story = |world: &mut World| {
        again(world, 3, |world, place, _| {
            let deposed = roll_alone(world, place)?;
            world.wait_for_another(deposed, place, 5000)?;
            // Elections add as many entries as were truncated, but no records.
            for _ in 0..3 {
                let leader = world.led(place)?;
                world.fail(&[leader], false, 50);
                world.live(3000)?;
            }
            world.mend();
            world.wait_for_agreement(place, 5000)?;
            world.live(1000)?;
            world.fail(&[deposed], false, 50);
            world.live(1000)?;
            world.wait_for_agreement(place, 5000)?;
            world.be_quiet(false);
            world.live(1000)
        })
    };
    check(story, 3, &[Bug::RollsOutliveCut]);
}

/// Clients stop writing. Then a leader that is cut off accepts two batches, and rolls a segment between them.
fn roll_alone(world: &mut World, place: PartitionId) -> Result<usize, Violation> {
    world.wait_for_a_record(place, 5000)?;
    world.be_quiet(true);
    world.live(1000)?;
    let leader = world.led(place)?;
    world.cut_off(&[leader]);

    // The second batch is more than `segment.ms` newer, so the snapshot of its roll includes the first.
    for later_ms in [0, 21_000] {
        let record = Record::new(Some("alone"), Some("alone"), world.wall(leader) + later_ms);
        drop(world.send_batch(leader, place, std::iter::once(record)));
    }
    world.live(900)?;
    Ok(leader)
}

/// The schedule from the Raft paper: a leader finds an entry of its own earlier term, copies it to a majority and
/// counts it as committed. Then a replica with a last entry from a term in between becomes leader, and the entry is
/// truncated.
#[test]
fn an_entry_of_an_older_term_waits_for_one_of_the_new_term() {
    let story = |world: &mut World| {
        again(world, 4, |world, place, first| {
            let others = [(first + 1) % 3, (first + 2) % 3];
            let old = world.term(first, place);
            world.cut_off(&[first]);
            // Slow votes give time to cut off the new leader before it reaches anybody.
            world.slow_way(others[0], others[1], 200);
            world.slow_way(others[1], others[0], 200);
            world.wait(4000, |world| others.iter().any(|host| world.term(*host, place) > old))?;
            let second = if world.term(others[0], place) > old { others[0] } else { others[1] };
            let voter = if second == others[0] { others[1] } else { others[0] };
            world.wait(1000, |world| world.term(voter, place) > old)?;
            world.cut_off(&[second]);
            world.live(500)?;
            world.mend();
            world.cut_off(&[second]);
            // The first leader leads again. Its disk needs long for the first entry of the new term.
            world.slow_disk(first, 300);
            let between = world.term(voter, place);
            world.wait(6000, |world| world.term(first, place) > between && world.term(voter, place) > between)?;
            world.live(10)?;
            world.look()?;
            world.fail(&[first], true, 50);
            world.mend();
            world.cut_off(&[voter]);
            world.live(5000)?;
            world.mend();
            world.live(3000)
        })
    };
    check(story, 3, &[Bug::OlderTermCommits]);
}

/// With `flush.mode=os`, a replica's entries were replaced. Its journal had only the truncation, so after a kill the
/// next start removed the new entries, too.
#[test]
fn what_comes_behind_a_cut_outlives_the_process() {
    let story = |world: &mut World| {
        world.acknowledge_from_page_cache()?;
        again(world, 4, |world, place, leader| {
            world.cut_off(&[leader]);
            world.live(800)?;
            // An idle log is synced. Then a truncation needs a journal record first.
            world.be_quiet(true);
            world.wait_for_another(leader, place, 10_000)?;
            world.live(3000)?;
            world.mend();
            world.be_quiet(false);
            world.live(2000)?;
            world.fail(&[leader], false, 10);
            world.live(3000)
        })
    };
    check(story, 3, &[Bug::CutForgetsPageCache]);
}
