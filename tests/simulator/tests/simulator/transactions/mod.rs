//! Exact schedules for the rules in `docs/internals/transaction-rules.md`. Each runs as it is, and again with its rule switched off.

mod anomalies;
mod coordinators;
mod hanging;
mod late_requests;
mod offsets;
mod partitions;
mod readers;

use highwater_core::planted::Bug as Core;
use highwater_node::planted::Bug as Node;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::records::marker::Marker;
use highwater_simulator::ledger::Violation;
use highwater_simulator::planted::Bug;
use highwater_simulator::session::Protocol::{self, Newer, Older};
use highwater_simulator::session::{Answer, Call, Session};
use highwater_simulator::world::{MOMENT_MS, Meanwhile, Traffic, World};

use crate::schedule::{ELECTION_MS, Verdict, check_run, ensure, replace_leader, restart};

const COMMIT: Call = Call::End(Marker::Commit);
const ABORT: Call = Call::End(Marker::Abort);

/// The host that coordinates the producer's transactions at first.
const COORDINATOR: usize = 0;
/// The host that leads partition x at first, if there are three.
const LEADER: usize = 1;
/// The third host.
const THIRD: usize = 2;
/// A transaction's timeout, where it does not matter.
const LONG_MS: i32 = 600_000;

/// What happens to a cluster, a producer that has its id, and a partition x.
type Schedule = fn(&mut World, &mut Session, PartitionId) -> Verdict;

/// Runs a schedule, which must pass. With each mistake it must fail, with a message that contains the text beside it.
fn check(nodes: i32, protocol: Protocol, mistakes: &[(Bug, &str)], schedule: Schedule) {
    check_run(mistakes, || {
        let mut world = World::new(1, nodes).scheduled()?;
        let (mut producer, x) = (Session::new("p", protocol, LONG_MS), world.first_place());
        if nodes > 1 {
            world.lead(world.coordinator_of(&producer), COORDINATOR)?;
            world.lead(x, LEADER)?;
        }
        world.succeed(&mut producer, Call::Init)?;
        schedule(&mut world, &mut producer, x)
    });
}

/// A record whose key is the part of its value before `=`.
fn record(place: PartitionId, value: &str) -> Call {
    Call::Write(place, value.split('=').next().unwrap_or(value).to_owned(), value.to_owned())
}

/// Writes a record in the producer's transaction.
fn write(world: &mut World, producer: &mut Session, place: PartitionId, value: &str) -> Verdict {
    if producer.protocol == Older {
        world.succeed(producer, Call::Add(place))?;
    }
    world.succeed(producer, record(place, value)).map(drop)
}

/// Writes a record, ends the transaction, and gives its markers a moment.
fn write_and(world: &mut World, producer: &mut Session, place: PartitionId, value: &str, end: Call) -> Verdict {
    write(world, producer, place, value)?;
    world.succeed(producer, end)?;
    world.live(MOMENT_MS)
}

/// Starts an instance of a producer with the newer protocol.
fn start(world: &mut World, id: &str) -> Result<Session, Violation> {
    let mut producer = Session::new(id, Newer, LONG_MS);
    world.succeed(&mut producer, Call::Init)?;
    Ok(producer)
}

fn set_timeout(world: &mut World, producer: &mut Session, timeout_ms: i32) -> Verdict {
    producer.timeout_ms = timeout_ms;
    world.succeed(producer, Call::Init).map(drop)
}

/// Producers can get stuck in a healthy cluster too.
#[test]
fn random_transactions_work_without_any_fault() {
    crate::story::check(|world| world.live(30_000), 3, &[Core::OpenTransactionsIgnored]);
}
