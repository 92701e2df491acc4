//! Recovery by an operator after more disks are lost than the cluster can do without.

use highwater_node::planted::Bug;
use highwater_simulator::ledger::Violation;
use highwater_simulator::world::World;

use crate::story::check;

/// Two of three disks are replaced. The last replica has every record, but nobody can read them.
#[test]
fn a_partition_that_lost_most_of_its_disks_goes_on_with_the_replica_that_is_left() {
    let story = |world: &mut World| {
        let place = world.first_place();
        world.be_quiet(true);
        world.live(5000)?;
        let hosts = world.hosts_of(place);
        world.replace_disks(&hosts[1..], 1000);
        world.live(30_000)?;
        if world.serving(place).is_some() {
            return Err(Violation("the partition has a leader without a majority".to_owned()));
        }
        world.recover_all()?;
        world.be_quiet(false);
        world.wait_for_a_record(place, 20_000)
    };
    check::<Bug>(story, 5, &[]);
}

/// An operator recovers a partition from a replica that lacks records. Later, replicas with these records come back.
/// They must take over the chosen log and bring nothing back.
#[test]
fn whoever_comes_back_after_a_recovery_takes_over_the_history_that_was_chosen() {
    let story = |world: &mut World| {
        let place = world.first_place();
        world.stop_transactions()?;
        let hosts = world.hosts_of(place);
        world.cut_off(&hosts[..1]);
        world.live(3000)?;
        world.fail(&hosts[1..], true, 60_000);
        world.mend();
        world.live(5000)?;
        world.recover_from(place, hosts[0])?;
        world.live(80_000)?;
        world.wait_for_a_record(place, 20_000)
    };
    check(story, 5, &[Bug::OldHistoryKept]);
}

/// With `flush.mode=os`, one replica is damaged and another loses its page cache. The third may lag behind both, so the partition
/// waits for the operator, who comes at the end of the story.
#[test]
fn an_operator_recovers_a_partition_after_damage_and_a_lost_page_cache() {
    let story = |world: &mut World| {
        world.acknowledge_from_page_cache()?;
        let place = world.first_place();
        world.wait_for_a_record(place, 20_000)?;
        world.fail(&[2], true, 1000);
        world.damage(1, place);
        world.live(20_000)?;
        match world.serving(place) {
            Some(host) => Err(Violation(format!("host {host} leads without a majority"))),
            None => Ok(()),
        }
    };
    check::<Bug>(story, 3, &[]);
}

/// The other replicas were back when the operator recovered the partition from one. They drop their logs and follow it.
#[test]
fn a_recovery_that_nobody_needed_ends_well() {
    let story = |world: &mut World| {
        let place = world.first_place();
        world.stop_transactions()?;
        let leader = world.led(place)?;
        world.recover_from(place, (leader + 1) % 3)?;
        world.live(15_000)?;
        world.wait_for_a_record(place, 20_000)
    };
    check::<Bug>(story, 3, &[]);
}

/// Two of four disks are lost, and with them the controller. One remaining node continues alone, the other one joins it
/// with its partitions, and the two lost nodes come back empty.
#[test]
fn a_cluster_that_lost_its_controller_goes_on_with_a_node_that_is_left() {
    let story = |world: &mut World| {
        let place = world.first_place();
        world.be_quiet(true);
        world.live(5000)?;
        world.replace_disks(&[2, 3], 20_000);
        world.live(5000)?;
        world.recover_cluster(0, 1)?;
        world.live(60_000)?;
        world.recover_all()?;
        world.be_quiet(false);
        world.wait_for_a_record(place, 20_000)
    };
    check::<Bug>(story, 4, &[]);
}
