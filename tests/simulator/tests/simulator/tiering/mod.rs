//! Exact schedules for the rules in `docs/internals/tiering.md`. Each runs as it is, and again with its rule switched off.

mod backups;
mod clocks;
mod deleting;
mod histories;
mod losses;
mod operator;
mod owners;
mod reading;
mod restarts;
mod trimming;
mod uploading;

use highwater_core::controller::Request;
use highwater_core::controller::backup::SavedTopic;
use highwater_core::controller::restore::Step;
use highwater_core::planted::Bug as Core;
use highwater_node::bucket::Bucket;
use highwater_node::planted::Bug as Node;
use highwater_node::tiering::{Contents, Folder, RestorePlan, RestorePoint};
use highwater_protocol::ids::{Offset, PartitionId};
use highwater_protocol::message::DeleteTopicsRequest;
use highwater_simulator::ledger::Violation;
use highwater_simulator::planted::Bug;
use highwater_simulator::tiering_plan::TieringPlan;
use highwater_simulator::world::{Meanwhile, Traffic, World};
use uuid::Uuid;

use crate::schedule::{ELECTION_MS, Verdict, ensure};

/// The topic of partition x.
const TOPIC: &str = "topic0";
/// The host that leads partition x at first, if there are several.
const LEADER: usize = 1;
/// Another host with a replica of it.
const OTHER: usize = 2;
/// `remote.delete.delay.ms`
const DELAY_MS: u64 = 30_000;
/// Time for a segment to be sealed, uploaded or trimmed.
const STEP_MS: u64 = 20_000;
/// A segment is sealed after a second without records, and leaves the disk as soon as it may.
const TIERED: &[(&str, &str)] =
    &[("remote.storage.enable", "true"), ("retention.ms", "-1"), ("local.retention.ms", "1000")];

/// What happens to a cluster and a tiered partition x.
type Schedule = fn(&mut World, PartitionId) -> Verdict;

/// Runs a schedule, which must pass. With each mistake it must fail, with a message that contains the text beside it.
fn check(nodes: i32, mistakes: &[(Bug, &str)], schedule: Schedule) {
    check_run(mistakes, || {
        let (mut world, x) = begin(World::new(1, nodes).with_bucket(plan()))?;
        configure(&mut world, TIERED)?;
        schedule(&mut world, x)
    });
}

/// Waiting for deletions takes long, so only `tests/long` makes the mistakes.
fn check_run(mistakes: &[(Bug, &str)], run: impl Fn() -> Verdict) {
    crate::schedule::check_run(test_size::scaled(&[], mistakes), run);
}

fn plan() -> TieringPlan {
    TieringPlan { delete_delay_ms: DELAY_MS, ..TieringPlan::default() }
}

fn backed_up(nodes: i32) -> World {
    World::new(1, nodes).with_bucket(TieringPlan { backup_ms: Some(1000), ..plan() })
}

/// Starts a cluster. If it has three nodes or more, partition x is on the first three.
fn begin(world: World) -> Result<(World, PartitionId), Violation> {
    let mut world = world.scheduled()?;
    let x = world.first_place();
    if world.hosts_of(x).len() > 1 {
        move_to(&mut world, x, &[LEADER, OTHER, 0])?;
    }
    Ok((world, x))
}

/// Moves a partition, and lets the first of its new hosts lead.
fn move_to(world: &mut World, place: PartitionId, hosts: &[usize]) -> Verdict {
    world.move_to(place, hosts);
    wait(world, "the move", |world| {
        let image = world.image();
        let is_settled =
            image.partition(place.0, place.1).is_some_and(|one| one.joining.is_empty() && one.leaving.is_empty());
        is_settled && world.hosts_of(place) == hosts
    })?;
    world.lead(place, hosts[0])
}

fn configure(world: &mut World, settings: &[(&str, &str)]) -> Verdict {
    ensure(world.configure_topic(TOPIC, settings)?, "the controller rejects the settings")
}

fn wait(world: &mut World, what: &str, holds: impl Fn(&World) -> bool) -> Verdict {
    ensure(world.wait(STEP_MS, holds)?, &format!("the schedule waits in vain for {what}"))
}

/// Writes each word as a batch, and waits until their segment is sealed and could be uploaded.
fn segment(world: &mut World, place: PartitionId, words: &str) -> Verdict {
    words.split(' ').try_for_each(|word| world.append(place, word))?;
    seal(world, place)
}

fn seal(world: &mut World, place: PartitionId) -> Verdict {
    let leader = world.led(place)?;
    wait(world, "a new segment", |world| {
        let segments = world.node(leader).partition(place.0, place.1).unwrap().reader().segments();
        segments.last().is_some_and(|active| active.base_offset == active.next_offset)
    })?;
    world.live(1500)
}

/// Waits until no replica has a record below an offset on its disk.
fn leave_disks(world: &mut World, place: PartitionId, below: i64) -> Verdict {
    let hosts = world.hosts_of(place);
    wait(world, "the trim", |world| hosts.iter().all(|host| world.local_offsets(*host, place).start >= Offset(below)))
}

/// The first offsets of the leader's rows.
fn rows(world: &mut World, place: PartitionId) -> Result<Vec<i64>, Violation> {
    let leader = world.led(place)?;
    Ok(world.manifest(leader, place).rows().iter().map(|row| row.base_offset).collect())
}

fn has_rows(world: &mut World, place: PartitionId, expected: &[i64]) -> Verdict {
    let found = rows(world, place)?;
    ensure(found == expected, &format!("rows begin at {found:?}, and not at {expected:?}"))
}

/// The keys of a partition's objects with records.
fn objects(world: &World, place: PartitionId) -> Vec<String> {
    world.objects_of(place).into_iter().filter(|key| !key.contains("manifest") && !key.ends_with("/garbage")).collect()
}

/// Checks what each replica gives a consumer, and that the bucket ends with all that is needed and nothing else.
fn ends_with(world: &mut World, place: PartitionId, expected: &[&str]) -> Verdict {
    world.ends_with(place, expected)?;
    world.settle_bucket()?;
    world.ends_with(place, expected)
}

fn delete_topic(world: &mut World, name: &str) -> Verdict {
    let request = DeleteTopicsRequest { topic_names: vec![name.to_owned()], ..DeleteTopicsRequest::default() };
    world.control(Request::DeleteTopics(request)).map(drop)
}

async fn find_plan(bucket: &dyn Bucket, folder: Folder, point: RestorePoint) -> Option<RestorePlan> {
    let contents = Contents::list(bucket, folder).await.unwrap();
    let mut plan = RestorePlan::find(bucket, &contents, point).await.unwrap()?;
    plan.check_objects(bucket, folder).await.unwrap();
    Some(plan)
}

/// Begins to restore a partition as the only one of a new topic with these settings.
fn restore(world: &mut World, source: PartitionId, settings: &[(&str, &str)]) -> Result<PartitionId, Violation> {
    let target = (Uuid::from_u128(7), 0);
    let plan = world.use_bucket(async |bucket| {
        let plan = find_plan(bucket, world.folder(source), RestorePoint::default()).await.expect("there is a manifest");
        plan.save(bucket, world.folder(target)).await.unwrap();
        plan
    });
    let topic = SavedTopic {
        id: target.0.as_bytes().to_vec(),
        name: "restored".to_owned(),
        partitions: 1,
        replicas: 3,
        settings: settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect(),
        beginnings: vec![plan.beginning(settings == TIERED)],
        ..SavedTopic::default()
    };
    let fixed = world.node(0).static_config().clone();
    world.control(Request::Restore(Box::new(Step::topic(topic)), fixed))?;
    ensure(world.image().topic("restored").is_some(), "the controller rejects the restore")?;
    Ok(target)
}
