//! Exact schedules for the rules in `docs/internals/mirror.md`. Each runs as it is, and again with its rule switched off.

mod groups;
mod promoting;
mod random;
mod records;
mod source;

use std::collections::BTreeMap;

use highwater_core::controller::mirrors::{Action, Edit, Mirror, Phase, Promotion, SourceTopic, SourceTopics};
use highwater_core::controller::{Reply, Request};
use highwater_core::data;
use highwater_core::data::mirror::{MirrorRequest, Position, Stop};
use highwater_core::planted::Bug as Core;
use highwater_node::planted::Bug as Node;
use highwater_protocol::ids::{LeaderEpoch, PartitionId};
use highwater_protocol::records::builder::Marker;
use highwater_protocol::records::record::Record;
use highwater_simulator::ledger::Violation;
use highwater_simulator::pending_request::PendingRequest;
use highwater_simulator::planted::Bug;
use highwater_simulator::world::{MOMENT_MS, Meanwhile, Traffic, World};
use uuid::Uuid;

use self::source::Source;
use crate::schedule::{ELECTION_MS, Verdict, check_run, ensure, restart};

/// The mirrored topic.
const TOPIC: &str = "copy";
/// Its only partition.
const X: PartitionId = (Uuid::from_u128(7), 0);

/// What the leader of the partition keeps while it copies.
#[derive(Clone)]
struct Copier {
    host: usize,
    term: LeaderEpoch,
    position: Position,
}

impl Copier {
    /// Asks the leader how far the partition is copied.
    fn start(world: &mut World) -> Result<Self, Violation> {
        for _ in 0..ELECTION_MS / MOMENT_MS {
            let host = world.led(X)?;
            let term = world.node(host).data(X.0, X.1).unwrap().serving().unwrap().epoch;
            let pending = submit(world, host, data::Request::Mirror(term, MirrorRequest::Position));
            match world.response(pending)? {
                Some(data::Reply::Position(position)) => return Ok(Self { host, term, position: *position }),
                _ => world.live(MOMENT_MS)?,
            }
        }
        Err(Violation("no leader tells its position".to_owned()))
    }

    /// Fetches at most so many batches, and returns the requests for them.
    fn fetch(&mut self, world: &World, source: &Source, most: usize) -> Result<Vec<MirrorRequest>, Stop> {
        if source.log_start <= self.position.next_offset.0 {
            let (epoch, end) = source.epoch_end(self.position.source_epoch);
            self.position.check_epoch(epoch, end)?;
        }
        let fetched = source.fetch(self.position.next_offset, most, world.wall(self.host));
        self.position.copy(fetched, &world.image().topic_config(TOPIC, 1, &BTreeMap::new()))
    }

    /// Submits requests without waiting for them.
    fn send(&self, world: &mut World, requests: Vec<MirrorRequest>) -> Vec<PendingRequest<data::Reply>> {
        requests
            .into_iter()
            .map(|request| submit(world, self.host, data::Request::Mirror(self.term, request)))
            .collect()
    }

    /// Submits requests, and returns how many of them are committed.
    fn commit(&self, world: &mut World, requests: Vec<MirrorRequest>) -> Result<usize, Violation> {
        let mut committed = 0;
        for pending in self.send(world, requests) {
            committed += usize::from(world.response(pending)? == Some(data::Reply::Noted));
        }
        Ok(committed)
    }
}

/// Runs a schedule with a mirrored topic that has these settings. With each mistake it must fail, with the text beside it.
fn check(nodes: i32, settings: &[(&str, &str)], mistakes: &[(Bug, &str)], schedule: fn(&mut World) -> Verdict) {
    check_run(mistakes, || schedule(&mut begin(World::new(1, nodes), settings)?));
}

fn begin(world: World, settings: &[(&str, &str)]) -> Result<World, Violation> {
    let mut world = world.scheduled()?;
    ensure(edit(&mut world, Action::Put(mirror()))? == Reply::Accepted, "the controller rejects the mirror")?;
    copy_topic(&mut world, 1, settings)?;
    world.led(X)?;
    Ok(world)
}

fn mirror() -> Mirror {
    Mirror { name: "old".to_owned(), id: vec![1; 16], revision: 1, ..Mirror::default() }
}

fn edit_request(world: &mut World, action: Action) -> Result<Request, Violation> {
    let host = world.controller()?;
    Ok(Request::EditMirror(Box::new(Edit::new(&mirror(), action)), world.node(host).static_config().clone()))
}

fn edit(world: &mut World, action: Action) -> Result<Reply, Violation> {
    let request = edit_request(world, action)?;
    world.control(request)
}

fn copy_topic(world: &mut World, partitions: u32, settings: &[(&str, &str)]) -> Verdict {
    let topic = SourceTopic {
        name: TOPIC.to_owned(),
        new_id: X.0.as_bytes().to_vec(),
        partitions,
        settings: settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect(),
        ..SourceTopic::default()
    };
    let reply = edit(world, Action::Topics(SourceTopics { topics: vec![topic] }))?;
    let is_copied = matches!(&reply, Reply::CreateTopics(response) if response.topics[0].error_code == 0);
    ensure(is_copied, &format!("the controller rejects the topic: {reply:?}"))
}

fn submit(world: &mut World, host: usize, request: data::Request) -> PendingRequest<data::Reply> {
    world.visit(host, |node, clock, effects| Some(Box::pin(node.data(X.0, X.1)?.submit(request, clock, effects))))
}

/// Copies one answer with at most so many batches. Returns why the partition stops instead, if it does.
fn copy_some(world: &mut World, source: &Source, most: usize) -> Result<Option<Stop>, Violation> {
    let mut copier = Copier::start(world)?;
    match copier.fetch(world, source, most) {
        Ok(requests) => ensure(requests.len() == copier.commit(world, requests)?, "a copy is rejected").map(|()| None),
        Err(stop) => Ok(Some(stop)),
    }
}

/// Copies all that the source has.
fn copy(world: &mut World, source: &Source) -> Verdict {
    copy_some(world, source, usize::MAX)?.map_or(Ok(()), |stop| Err(Violation(stop.message)))
}

fn promotion(partitions: u32) -> Action {
    Action::Promote(Promotion { topics: [(TOPIC.to_owned(), partitions)].into(), is_final: true })
}

fn promote(world: &mut World) -> Verdict {
    ensure(edit(world, promotion(1))? == Reply::Accepted, "the controller rejects the promotion")?;
    wait_until_promoted(world)
}

fn wait_until_promoted(world: &mut World) -> Verdict {
    let is_promoted = |world: &World| phase(world) == Some(Phase::Promoted);
    ensure(world.wait(3 * ELECTION_MS, is_promoted)?, "the promotion does not end")?;
    world.live(MOMENT_MS)
}

fn phase(world: &World) -> Option<Phase> {
    world.image().mirrors.topic(TOPIC).map(|topic| topic.phase())
}

/// Writes a record as a client of this cluster.
fn write(world: &mut World, value: &str) -> Verdict {
    world.produce(X, std::iter::once(Record::new(Some(value), Some(value), 0)))
}

/// Checks that each replica gives a consumer the source's records at their offsets, and then these.
fn ends_with(world: &mut World, source: &Source, local: &[&str]) -> Verdict {
    let mut expected = source.committed();
    expected.extend((source.last_stable_offset()..).zip(local.iter().map(|value| (*value).to_owned())));
    let (leader, hosts) = (world.led(X)?, world.hosts_of(X));
    world.wait(ELECTION_MS, |world| hosts.iter().all(|host| world.agree(X, leader, *host)))?;

    for host in hosts {
        let view = world.node(host).partition(X.0, X.1).unwrap().committed().unwrap();
        ensure(view.last_stable_offset == view.high_watermark, "a transaction is open")?;
        let mut found = world.records(host, X, Meanwhile::Idle)?;
        found.retain(|offset, _| *offset >= view.log_start.0);
        ensure(found == expected, &format!("a consumer reads {found:?}, and not {expected:?}"))?;
        let end = source.last_stable_offset() + i64::try_from(local.len()).unwrap();
        ensure((view.log_start.0, view.high_watermark.0) == (source.log_start, end), &format!("the log is {view:?}"))?;
    }
    Ok(())
}
