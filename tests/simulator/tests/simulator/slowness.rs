//! Nodes that lag, are slow, or can be reached only halfway.

use highwater_core::data::{Acks, Reply, Request};
use highwater_node::FetchWaiter;
use highwater_node::planted::Bug;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::node_fault::NodeFault;
use highwater_protocol::records::batch::validate;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_simulator::ledger::Violation;
use highwater_simulator::link::LinkTrouble;
use highwater_simulator::pending_request::PendingRequest;
use highwater_simulator::world::{SECOND, World};

use crate::schedule::{Verdict, check_run, ensure};

/// Returns a cluster, and six partitions that no other client uses. Host 0 leads the first.
fn cluster() -> Result<(World, Vec<PartitionId>), Violation> {
    let mut world = World::calm(1, 3)?;
    world.create_topic("bulk");
    world.live(2000)?;
    let topic = world.node(0).image().topic("bulk").expect("the topic exists").id;
    world.lead((topic, 0), 0)?;
    Ok((world, (0..6).map(|partition| (topic, partition)).collect()))
}

fn write(world: &mut World, place: PartitionId, bytes: usize, acks: Acks) -> Result<PendingRequest<Reply>, Violation> {
    let leader = world.led(place)?;
    Ok(world.visit(leader, |node, clock, effects| {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.push(&Record::new(Some("key"), Some("x".repeat(bytes).as_str()), clock.wall.0));
        let batch = builder.build().expect("a small batch can be built");
        let request = Request::Produce {
            header: validate(&batch).expect("a new batch is valid"),
            batch,
            acks,
            bad_timestamps: Vec::new(),
            objection: None,
            has_dead_letters: false,
            transaction: None,
        };
        Some(Box::pin(node.data(place.0, place.1)?.submit(request, clock, effects)))
    }))
}

/// Writes 50 kB a second.
fn load(world: &mut World, places: &[PartitionId], seconds: usize) -> Verdict {
    for place in places.iter().cycle().take(25 * seconds) {
        write(world, *place, 2000, Acks::All)?;
        world.live(40)?;
    }
    Ok(())
}

fn faults(world: &World, host: usize) -> Vec<NodeFault> {
    world.node(host).known_faults().into_iter().collect()
}

/// It lacked 200 MB, received 254, and stored 15.
#[test]
fn a_returning_node_gets_each_byte_once() {
    let mistakes = [(Bug::WindowIgnored.into(), "frames wait"), (Bug::UnconfirmedSentAgain.into(), "it receives")];
    check_run(&mistakes, || {
        let (mut world, places) = cluster()?;
        world.be_quiet(true);
        world.fail(&[2], false, 30_000);
        load(&mut world, &places, 20)?;

        let received = |world: &mut World| world.link(0, 2).record_bytes + world.link(1, 2).record_bytes;
        let before = received(&mut world);
        world.trouble_to(2, LinkTrouble::Rate(50_000));
        let has_caught_up = world.wait(35_000, |world| places.iter().all(|place| world.agree(*place, 0, 2)))?;

        let bytes = received(&mut world) - before;
        ensure(world.link(0, 2).longest_us < 2 * SECOND || bytes > 1_200_000, "frames wait for seconds")?;
        ensure(bytes < 1_200_000, &format!("it receives {bytes} bytes for 1 MB"))?;
        ensure(has_caught_up, "it does not catch up")?;
        world.end()
    });
}

#[test]
fn an_offline_replica_leaves_the_window_to_the_others() {
    check_run(&[(Bug::SilentFollowerKeepsWindow.into(), "the window is full")], || {
        let (mut world, places) = cluster()?;
        world.damage(2, places[0]);
        write(&mut world, places[0], 50_000, Acks::All)?;
        world.live(2000)?;
        let queue = world.node(0).peer_queue(3).expect("node 3 is a peer");
        ensure(queue.bytes_in_flight() < 50_000, "the window is full")
    });
}

/// A planned stop of a healthy node lost 1,800 of 3,600 records.
#[test]
fn a_planned_stop_loses_no_record_of_acks_1() {
    check_run(&[(Bug::BacklogAcknowledged.into(), "are lost")], || {
        let (mut world, places) = cluster()?;
        let (topic, partition) = places[0];
        (0..3).for_each(|host| world.trouble_from(host, LinkTrouble::Rate(50_000)));
        for _ in 0..200 {
            let pending = write(&mut world, places[0], 2000, Acks::Leader)?;
            let response = world.response(pending)?;
            ensure(
                matches!(response, Some(Reply::Appended { .. })),
                &format!("a record gets {response:?} with {:?}", faults(&world, 0)),
            )?;
        }

        world.stop_cleanly(0);
        world.wait(2500, |world| !world.serves(0, places[0]))?;
        world.cut_off(&[0]);
        world.wait_for_another(0, places[0], 10_000)?;
        let leader = world.led(places[0])?;
        let view = world.node(leader).data(topic, partition).and_then(|replica| replica.committed());
        ensure(view.is_some_and(|view| view.high_watermark.0 == 200), "acknowledged records are lost")
    });
}

/// Its heartbeats arrived, so it led for ever and committed nothing.
#[test]
fn a_leader_whose_large_packets_are_lost_steps_down_until_they_arrive() {
    check_run(&[(Bug::StalledLeaderStays.into(), "no leader in place of")], || {
        let (mut world, places) = cluster()?;
        world.trouble_from(0, LinkTrouble::LosesLargeFrames);
        write(&mut world, places[0], 2000, Acks::All)?;
        world.wait_for_another(0, places[0], 5000)?;
        // A fault of a few seconds ended before that, so the leadership came back in time for the next one.
        ensure(world.wait(300, |world| world.node(0).is_demoted(1))?, "it is not demoted")?;
        ensure(!world.wait(40_000, |world| world.serves(0, places[0]))?, "it leads again")?;
        ensure(faults(&world, 1) == [2, 3].map(|to| NodeFault::LostEntries { from: 1, to }), "the cause is unknown")?;
        ensure(!world.node(1).is_demoted(2), "a healthy node is demoted")?;

        world.end_slowness();
        ensure(world.wait(30_000, |world| world.serves(0, places[0]))?, "it never leads again")?;
        world.end()
    });
}

#[test]
fn a_slow_disk_costs_its_leaderships_and_longer_each_time() {
    let mistakes = [(Bug::SlowDiskLeads.into(), "it still leads"), (Bug::DemotionNeverLonger.into(), "too soon")];
    check_run(&mistakes, || {
        let (mut world, places) = cluster()?;
        for aside_ms in [15_000, 30_000] {
            world.limit_disk(0, 4000);
            load(&mut world, &places, 3)?;
            ensure(places.iter().all(|place| !world.serves(0, *place)), "it still leads")?;
            ensure(faults(&world, 1) == [NodeFault::SlowDisk(1)], "the cause is unknown")?;

            world.end_slowness();
            ensure(!world.wait(aside_ms + 3000, |world| world.serves(0, places[0]))?, "it leads again too soon")?;
            ensure(world.wait(15_000, |world| world.serves(0, places[0]))?, "it never leads again")?;
        }
        world.end()
    });
}

/// It lost 15 % of its packets. A few bytes kept arriving, so it went on leading, and committed a small part of its load.
#[test]
fn slow_links_cost_the_leaderships_but_no_acknowledged_record() {
    check_run(&[(Bug::SlowDiskLeads.into(), "it still leads")], || {
        let (mut world, places) = cluster()?;
        let (topic, partition) = places[0];
        world.be_quiet(true);
        world.trouble_from(0, LinkTrouble::Rate(10_000));
        let mut acknowledged = 0;
        while world.serves(0, places[0]) {
            ensure(acknowledged < 100, "it still leads")?;
            let pending = write(&mut world, places[0], 2000, Acks::Leader)?;
            acknowledged += i64::from(matches!(world.response(pending)?, Some(Reply::Appended { .. })));
        }
        ensure(faults(&world, 1) == [NodeFault::SlowLinks(1)], "the cause is unknown")?;

        world.wait_for_another(0, places[0], 5000)?;
        let leader = world.led(places[0])?;
        let view = world.node(leader).data(topic, partition).and_then(|replica| replica.committed());
        ensure(view.is_some_and(|view| view.high_watermark.0 >= acknowledged), "acknowledged records are lost")
    });
}

fn is_any_demoted(world: &World) -> bool {
    (1..=3).any(|node_id| world.node(0).is_demoted(node_id))
}

#[test]
fn the_only_busy_leader_keeps_leading_if_all_links_are_slow() {
    check_run(&[], || {
        let (mut world, places) = cluster()?;
        world.be_quiet(true);
        (0..3).for_each(|host| world.trouble_from(host, LinkTrouble::Rate(20_000)));
        for _ in 0..20 {
            load(&mut world, &places[..1], 1)?;
            ensure(!is_any_demoted(&world), "a node is demoted")?;
        }
        Ok(())
    });
}

/// Only the first connection for records was tested, so the partitions of any other one stood still with it.
#[test]
fn all_replicas_get_their_entries_beside_any_dead_connection() {
    check_run(&[], || {
        let (mut world, places) = cluster()?;
        world.be_quiet(true);
        let lanes = world.node(2).peer_queue(2).expect("node 2 is a peer").lanes();
        for lane in lanes.filter(|lane| lane.number().is_some()) {
            (0..3).for_each(|host| world.trouble_from(host, LinkTrouble::DeadLane(lane)));
            let name = format!("beside-{}", lane.number().unwrap());
            world.create_topic(&name);
            load(&mut world, &places, 10)?;
            // The first request is lost if the controller has stepped down.
            world.create_topic(&name);
            let has_all = |world: &World| {
                let has_topic = (0..3).all(|host| world.node(host).image().topic(&name).is_some());
                has_topic && places.iter().all(|place| world.agree(*place, 0, 1) && world.agree(*place, 0, 2))
            };
            ensure(world.wait(10_000, |world| has_all(world))?, &format!("entries wait for {lane:?}"))?;
            world.end_slowness();
            world.live(2000)?;
        }
        Ok(())
    });
}

#[test]
fn no_leadership_moves_if_all_disks_are_slow() {
    check_run(&[(Bug::AllSlowCountsAsOneSlow.into(), "a leadership moves")], || {
        let (mut world, places) = cluster()?;
        world.live(20_000)?;
        let terms = |world: &World| places.iter().map(|place| world.term(0, *place)).collect::<Vec<_>>();
        let before = terms(&world);
        (0..3).for_each(|host| world.limit_disk(host, 35_000));
        load(&mut world, &places, 20)?;
        ensure(terms(&world) == before, "a leadership moves")
    });
}

/// It stayed in the list of brokers and knew no leader, so new producers that asked it waited for ever.
#[test]
fn a_node_that_hears_nobody_sends_clients_away_unless_the_others_are_down() {
    check_run(&[(Bug::SendOnlyNodeServes.into(), "it keeps its clients")], || {
        let mut world = World::calm(1, 3)?;
        world.trouble_to(2, LinkTrouble::Blocked);
        world.cut_off(&[2]);
        world.live(5000)?;
        world.mend();
        ensure(
            !world.wait(3000, |world| world.node(2).is_deposed())?,
            "the others get no time to connect after a cut",
        )?;
        ensure(world.wait(4000, |world| world.node(2).is_deposed())?, "it keeps its clients")?;
        ensure(world.wait(11_000, |world| world.is_fenced(2))?, "clients are still sent to it")?;
        ensure(faults(&world, 0) == [NodeFault::ReceivesNothing(3)], "the cause is unknown")?;
        world.end_slowness();
        ensure(world.wait(3000, |world| !world.is_fenced(2))?, "it does not come back")?;

        world.live(3000)?;
        world.fail(&[0, 1], true, 20_000);
        ensure(!world.wait(19_000, |world| world.node(2).is_deposed())?, "the last node sends its clients away")?;
        world.end()
    });
}

#[test]
fn the_third_node_leads_while_two_do_not_reach_each_other() {
    check_run(&[(Bug::CutLinkIgnored.into(), "a node knows no leader")], || {
        let (mut world, places) = cluster()?;
        world.cut_link(0, 1);
        world.live(6000)?;
        for _ in 0..30 {
            for node in (0..3).map(|host| world.node(host)) {
                let mut leaders =
                    places.iter().map(|(topic, partition)| Some(node.leader(*topic, *partition)?.node_id));
                let knows_all = leaders.all(|leader| leader == Some(3)) && node.controller_node() == Some(3);
                ensure(knows_all, "a node knows no leader that it reaches")?;
            }
            world.live(1000)?;
        }
        let links = [(1, 2), (2, 1)].map(|(from, to)| NodeFault::LostHeartbeats { from, to });
        ensure(faults(&world, 2) == links, "the cause is unknown")?;
        // This partition needs all three replicas.
        world.wait_for_a_record(world.last_place(), 5000)?;
        world.end()
    });
}

/// Half of the messages of a busy partition only carried its commit index.
#[test]
fn only_a_follower_with_a_consumer_learns_of_each_commit_at_once() {
    check_run(&[(Bug::CommitWaitsDespiteConsumer.into(), "the consumer waits")], || {
        let (mut world, places) = cluster()?;
        let (topic, partition) = places[0];
        let replicas = [0, 1, 2].map(|host| world.node(host).data(topic, partition).expect("it has a replica"));
        let end = |host: usize| replicas[host].committed().map(|view| view.high_watermark);
        replicas[1].waiters().register(&FetchWaiter::new(1, false));

        let mut saved_messages = 0;
        for _ in 0..100 {
            write(&mut world, places[0], 100, Acks::All)?;
            world.live(15)?;
            ensure(end(1) == end(0), "the consumer waits")?;
            saved_messages += usize::from(end(2) < end(0));
        }
        ensure(saved_messages > 90, &format!("only {saved_messages} commits went with the next entries"))?;
        ensure(world.wait(600, |_| end(2) == end(0))?, "the last commit never arrives")
    });
}

#[test]
fn a_busy_partition_sends_little_besides_its_entries() {
    check_run(&[], || {
        let (mut world, places) = cluster()?;
        world.be_quiet(true);
        world.live(20_000)?;
        let before = world.frames()[2];
        for _ in 0..1000 {
            write(&mut world, places[0], 100, Acks::All)?;
            world.live(10)?;
        }
        // A follower confirms each batch, and its node sends 200 heartbeats. With a tick every 50 ms, it would also answer 100
        // heartbeats of Raft and 200 commit indexes or more.
        let frames = world.frames()[2] - before;
        ensure(frames < 1450, &format!("a follower sends {frames} frames"))
    });
}

/// Most partitions of a wide topic are like this. A batch took 12 to 15 messages, where four carry and confirm it.
#[test]
fn a_partition_that_is_neither_idle_nor_busy_sends_only_what_it_needs() {
    check_run(&[], || {
        let (mut world, places) = cluster()?;
        world.be_quiet(true);
        world.live(20_000)?;
        let frames = |world: &World| world.frames().iter().sum::<u64>();
        for (pause_ms, most_per_batch) in [(150, 4.5), (600, 6.5)] {
            let start = frames(&world);
            world.live(40 * pause_ms)?;
            let of_idle_nodes = frames(&world) - start;
            for _ in 0..40 {
                write(&mut world, places[0], 100, Acks::All)?;
                world.live(pause_ms)?;
            }
            let per_batch = (frames(&world) - start - 2 * of_idle_nodes) as f64 / 40.0;
            ensure(per_batch <= most_per_batch, &format!("{per_batch} messages for a batch every {pause_ms} ms"))?;
        }
        Ok(())
    });
}
