//! Nodes are added, drained and removed, and large clusters stay cheap.

use highwater_core::controller::Request;
use highwater_core::controller::image::Image;
use highwater_core::controller::operations::{MAX_VOTERS, Mode};
use highwater_node::planted::Bug;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::CreateTopicsRequest;
use highwater_protocol::message::create_topics_request::CreatableTopic;
use highwater_simulator::ledger::Violation;
use highwater_simulator::link::LinkTrouble;
use highwater_simulator::world::World;
use test_size::scaled;
use uuid::Uuid;

use crate::story::check;

const CONTROLLER: PartitionId = (Uuid::nil(), 0);
const NO_MISTAKES: &[Bug] = &[];

/// Waits for a condition, which is checked ten times a second.
fn expect(world: &mut World, seconds: u64, what: &str, holds: impl Fn(&World) -> bool) -> Result<(), Violation> {
    for _ in 0..seconds * 10 {
        if holds(world) {
            return Ok(());
        }
        world.live(100)?;
    }
    Err(Violation(format!("not after {seconds} s: {what}; {:?}", world.image().operations.voters)))
}

fn node_id(host: usize) -> i32 {
    i32::try_from(host + 1).expect("few hosts")
}

fn partitions(image: &Image) -> Vec<PartitionId> {
    image.topics().flat_map(|topic| topic.partitions.iter().map(|one| (topic.id, one.index))).collect()
}

fn is_at_rest(world: &World) -> bool {
    let image = world.image();
    let mut all = image.topics().flat_map(|topic| &topic.partitions).chain(&image.controllers);
    image.operations.moves.is_empty() && all.all(|one| one.joining.is_empty() && one.leaving.is_empty())
}

fn replicas_by_host(world: &World, hosts: usize) -> Vec<usize> {
    let image = world.image();
    let count = |host| {
        image.topics().flat_map(|topic| &topic.partitions).filter(|one| one.has_replica_on(node_id(host))).count()
    };
    (0..hosts).map(count).collect()
}

#[test]
fn a_drained_node_leads_nothing_even_after_a_restart() {
    let story = |world: &mut World| {
        let host = world.controller()?;
        let leads_nothing = move |world: &World| {
            world.is_running(host)
                && world.node(host).controller().serving().is_none()
                && partitions(&world.image())
                    .into_iter()
                    .all(|place| world.serving(place).is_some_and(|other| other != host))
        };
        world.live(2000)?;
        world.drain(host)?;
        expect(world, 3, "the drained node leads nothing", leads_nothing)?;
        if world.drain((host + 1) % 3).is_ok() {
            return Err(Violation("two of three nodes are drained".to_owned()));
        }
        world.fail(&[host], false, 100);
        world.live(20_000)?;
        expect(world, 1, "it takes no leadership back", leads_nothing)?;
        world.undrain(host)?;
        expect(world, 10, "it leads again", |world| !leads_nothing(world))
    };
    check(story, 3, NO_MISTAKES);
}

/// A demoted node that had not learned of a drain and the drained node passed their leaderships back and forth.
#[test]
fn a_drained_node_gets_no_leadership_from_a_node_that_has_missed_the_drain() -> Result<(), Violation> {
    const DRAINED: usize = 0;
    const DEMOTED: usize = 1;
    let mut world = World::calm(1, 4)?;
    let place = world.first_place();
    world.move_to(place, &[DRAINED, DEMOTED, 2]);
    world.live(2000)?;
    expect(&mut world, 30, "the replicas have moved", is_at_rest)?;

    world.trouble_from(DEMOTED, LinkTrouble::Blocked);
    expect(&mut world, 20, "the node is demoted", |world| world.node(DEMOTED).is_demoted(node_id(DEMOTED)))?;
    world.end_slowness();
    world.live(4000)?;

    world.trouble_to(DEMOTED, LinkTrouble::Blocked);
    world.drain(DRAINED)?;
    world.live(100)?;
    // Without these two, the controller has no leader that could tell the demoted node.
    world.fail(&[2, 3], false, 20_000);
    world.end_slowness();
    expect(&mut world, 10, "the demoted node leads", |world| world.serving(place) == Some(DEMOTED))?;

    let term = world.term(DEMOTED, place);
    world.live(5000)?;
    let demoted = world.node(DEMOTED);
    assert!(demoted.is_demoted(node_id(DEMOTED)));
    assert_eq!(demoted.image().operations.mode(node_id(DRAINED)), Mode::Active);
    assert_eq!(world.term(DEMOTED, place), term);

    world.live(20_000)?;
    world.undrain(DRAINED)?;
    world.end()
}

/// A follower copied records until its disk had no byte left. Then the controller's log failed, and the node could not learn that its
/// replicas were moved away to make room.
#[test]
fn a_follower_leaves_room_for_the_controllers_log() -> Result<(), Violation> {
    let mut world = World::calm(1, 4)?;
    let place = world.first_place();
    let host = world.hosts_of(place)[1];
    world.live(2000)?;
    world.drain(host)?;
    world.live(2000)?;
    world.leave_free_bytes(host, 12_000);
    let reason = |world: &World| world.node(host).partition(place.0, place.1)?.state().offline;
    expect(&mut world, 30, "the follower goes offline", |world| reason(world).is_some())?;
    assert!(reason(&world).is_some_and(|reason| reason.contains("left for records")), "{:?}", reason(&world));
    let others: Vec<usize> = (0..4).filter(|other| *other != host).collect();
    world.move_to(place, &others);
    expect(&mut world, 10, "it deletes the replica", |world| world.node(host).partition(place.0, place.1).is_none())?;
    world.end()
}

/// The node to remove leads the controller, and random nodes lose power on the way.
#[test]
fn a_removal_continues_whichever_node_fails() {
    let story = |world: &mut World| {
        let host = world.controller()?;
        world.live(2000)?;
        world.remove(host)?;
        expect(world, 1, "the removal starts", |world| world.image().operations.mode(node_id(host)) != Mode::Active)?;
        for other in 0..4 {
            world.live_up_to(400)?;
            world.fail(&[other], true, 500);
        }
        expect(world, 60, "the node is removed", |world| {
            world.image().operations.mode(node_id(host)) == Mode::Removed && is_at_rest(world)
        })?;
        // The three others need it for nothing, even with one of them away.
        world.switch_off(host);
        world.fail(&[(host + 1) % 4], true, 20_000);
        world.controller()?;
        world.wait_for_a_record(world.first_place(), 10_000)
    };
    check(story, 4, NO_MISTAKES);
}

/// No configuration names the new node, which leads the controller when an old one comes back. The old node cannot get the image from a
/// leader that it does not know, so it has to learn of that node from another one.
#[test]
fn a_node_that_was_away_finds_a_controller_that_was_added_meanwhile() -> Result<(), Violation> {
    let mut world = World::new(1, 4).founded_by(3).begin_calmly()?;
    world.switch_off(1);
    world.add(3)?;
    expect(&mut world, 10, "the node joins", |world| world.is_running(3) && world.node(3).is_ready())?;
    world.live(2000)?;
    world.hand_to(CONTROLLER, 3);
    expect(&mut world, 10, "the new node leads", |world| world.node(3).controller().serving().is_some())?;
    world.switch_on(1);
    expect(&mut world, 10, "the old node is ready", |world| world.is_running(1) && world.node(1).is_ready())?;
    assert_eq!(world.controller()?, 3);
    world.end()
}

#[test]
fn three_nodes_grow_to_seven_of_which_five_vote() -> Result<(), Violation> {
    let mut world = World::new(2, 7).founded_by(3).begin_calmly()?;
    (3..7).try_for_each(|host| world.add(host))?;
    expect(&mut world, 30, "all join", |world| world.image().brokers.len() == 7 && is_at_rest(world))?;
    world.live(2000)?;
    let voters: Vec<usize> =
        (0..7).filter(|host| world.image().controller_voters().contains(&node_id(*host))).collect();
    assert_eq!(voters.len(), MAX_VOTERS);
    // Two voters at a time are lost, and replaced. So four of five may go, which no fixed group of five or of seven survives.
    for lost in voters[..4].chunks(2) {
        lost.iter().for_each(|host| world.switch_off(*host));
        expect(&mut world, 20, "they are fenced", |world| lost.iter().all(|host| world.is_fenced(*host)))?;
        world.live(3000)?;
    }
    world.control(Request::AllocateProducerIds)?;
    voters.into_iter().for_each(|host| world.switch_on(host));
    world.end()
}

/// Starts nodes in three racks, with this many idle partitions of three replicas for each node.
fn large_cluster(nodes: usize, partitions_per_node: usize) -> Result<World, Violation> {
    let mut world = World::new(3, node_id(nodes - 1)).in_racks(3).begin_calmly()?;
    expect(&mut world, 30, "all register", |world| world.image().brokers.len() == nodes)?;
    world.be_quiet(true);
    for number in 0..nodes {
        create(&mut world, &format!("idle{number}"), partitions_per_node, 3)?;
    }
    world.live(15_000)?;
    Ok(world)
}

pub(crate) fn create(
    world: &mut World,
    name: &str,
    partitions: usize,
    replication_factor: i16,
) -> Result<(), Violation> {
    let num_partitions = i32::try_from(partitions).expect("few");
    let topic = CreatableTopic { name: name.to_owned(), num_partitions, replication_factor, ..Default::default() };
    let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 5000, validate_only: false };
    let host = world.controller()?;
    let (ids, fixed) = (vec![world.node(host).random_id()], world.node(host).static_config().clone());
    world.control(Request::CreateTopics { request, ids, fixed }).map(drop)
}

/// A node returned only 100 leaderships every 5 s.
#[test]
fn leaderships_return_as_fast_as_a_node_takes_them() -> Result<(), Violation> {
    let mut world = large_cluster(3, 450)?;
    let led_by_first = |world: &World| {
        let leaders = partitions(&world.image()).into_iter().map(|place| world.serving(place));
        leaders.filter(|host| *host == Some(0)).count()
    };
    let before = led_by_first(&world);
    world.drain(0)?;
    expect(&mut world, 3, "it leads nothing", |world| led_by_first(world) == 0)?;
    world.undrain(0)?;
    expect(&mut world, 6, "it leads its partitions again", |world| led_by_first(world) == before)
}

/// Returns the most frames that an idle node sends in a second.
fn idle_frames(world: &mut World) -> Result<u64, Violation> {
    let before = world.frames();
    world.live(6000)?;
    Ok(world.frames().iter().zip(before).map(|(now, before)| (now - before) / 6).max().unwrap_or(0))
}

/// Returns how many frames the loss of a node costs the whole cluster, besides those that it sends anyway.
fn frames_for_a_loss(nodes: usize, partitions_per_node: usize) -> Result<u64, Violation> {
    let mut world = large_cluster(nodes, partitions_per_node)?;
    let voters = world.image().controller_voters();
    let leader = world.controller()?;
    let lost = (0..nodes).find(|host| *host != leader && voters.contains(&node_id(*host))).expect("a follower");
    let frames_of_three_seconds = |world: &mut World| {
        let before: u64 = world.frames().iter().sum();
        world.live(3000).map(|()| world.frames().iter().sum::<u64>() - before)
    };

    let idle = frames_of_three_seconds(&mut world)?;
    world.fail(&[lost], false, 60_000);
    let busy = frames_of_three_seconds(&mut world)?;
    let is_led = |place| world.serving(place).is_some();
    assert!(partitions(&world.image()).into_iter().all(is_led));
    Ok(busy - idle)
}

/// Every leader in the cluster woke up, and each new leader sent a frame to every node.
#[test]
fn the_cost_of_a_lost_node_follows_its_partitions() -> Result<(), Violation> {
    let per_node = std::env::var("PARTITIONS_PER_NODE").map_or(40, |count| count.parse().expect("a number"));
    let nodes = scaled(15, 50);
    let of_five = frames_for_a_loss(5, per_node)?;
    let of_many = frames_for_a_loss(nodes, per_node)?;
    println!("a lost node costs {of_five} frames among 5 nodes, and {of_many} among {nodes}");
    // Each node that takes over partitions still sends one frame to every other node.
    assert!(of_many < 2 * of_five);
    Ok(())
}

/// `PARTITIONS_PER_NODE` makes the cluster larger.
#[test]
fn sixty_nodes_form_a_cluster_lose_a_rack_and_are_balanced() -> Result<(), Violation> {
    const NODES: usize = 60;
    let per_node = std::env::var("PARTITIONS_PER_NODE").map_or(10, |count| count.parse().expect("a number"));
    let of_nine = idle_frames(&mut large_cluster(9, per_node)?)?;
    let mut world = large_cluster(NODES, per_node)?;
    let (of_sixty, all) = (idle_frames(&mut world)?, partitions(&world.image()));
    println!(
        "{NODES} nodes, {} partitions: an idle node sends {of_sixty} frames a second, and {of_nine} among 9 nodes",
        all.len()
    );
    assert!(of_sixty <= of_nine + of_nine / 10);
    let racks_of_voters = |world: &World| {
        let mut racks = [0; 3];
        world
            .image()
            .controller_voters()
            .into_iter()
            .for_each(|voter| racks[usize::try_from(voter - 1).expect("an id") % 3] += 1);
        racks
    };
    assert!(racks_of_voters(&world).iter().all(|voters| (1..=2).contains(voters)), "{:?}", racks_of_voters(&world));

    let rack = world.controller()? % 3;
    let lost: Vec<usize> = (rack..NODES).step_by(3).collect();
    lost.iter().for_each(|host| world.switch_off(*host));
    let observer = (rack + 1) % 3;
    let is_led = |world: &World| {
        let leader = |(topic, partition): &PartitionId| world.node(observer).leader(*topic, *partition);
        all.iter()
            .all(|place| leader(place).is_some_and(|leader| !lost.iter().any(|host| node_id(*host) == leader.node_id)))
    };
    let mut tenths = 0;
    while !is_led(&world) {
        world.live(100)?;
        tenths += 1;
        assert!(tenths < 50, "partitions are without a leader");
    }
    println!("{} ms after a rack lost power, every partition had a leader", tenths * 100);
    expect(&mut world, 20, "the other racks have all voters", |world| {
        racks_of_voters(world)[rack] == 0 && lost.iter().all(|host| world.is_fenced(*host))
    })?;
    // These have two replicas in one rack.
    create(&mut world, "meanwhile", 2 * per_node, 3)?;
    lost.iter().for_each(|host| world.switch_on(*host));
    expect(&mut world, 30, "the rack is back", |world| {
        racks_of_voters(world)[rack] > 0 && !lost.iter().any(|host| world.is_fenced(*host))
    })?;
    world.live(3000)?;

    let moves = world.balance()?;
    world.live(1000)?;
    expect(&mut world, 120, "the moves finish", is_at_rest)?;
    let image = world.image();
    for partition in image.topics().flat_map(|topic| &topic.partitions) {
        let mut racks: Vec<i32> = partition.nodes().map(|node_id| node_id % 3).collect();
        racks.sort_unstable();
        assert_eq!(racks, [0, 1, 2], "{partition:?}");
    }
    let replicas = replicas_by_host(&world, NODES);
    let (fewest, most) = (replicas.iter().min().expect("hosts"), replicas.iter().max().expect("hosts"));
    println!("after {moves} moves, each node has {fewest} to {most} replicas");
    assert!(most - fewest <= 1);
    world.end()
}
