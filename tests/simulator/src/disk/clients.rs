//! Producers, and their admission.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use highwater_storage::policy::Share;

use super::node::{Node, Request};
use super::volume::time_of;
use crate::chance::Chance;

/// The processor time of a request in its client and on its connection, without its batches.
const REQUEST_COST: Duration = Duration::from_micros(40);
/// The same for each batch, without its bytes.
const BATCH_COST: Duration = Duration::from_micros(10);
const BYTES_PER_PROCESSOR_SECOND: u64 = 1_500_000_000;
/// From the end of a flush until a client has its response.
const RESPONSE_TIME: Duration = Duration::from_micros(100);

/// A producer continues with a random partition once in this many requests.
const REQUESTS_PER_JUMP: u64 = 16;

const SMALL_RECORD_BYTES: usize = 200;
const SMALL_RECORD_INTERVAL: Duration = Duration::from_millis(50);

/// Producers that take the partitions in turn.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// The number of partitions.
    pub partitions: usize,
    /// The number of connections.
    pub producers: usize,
    /// The most requests that each has without a response.
    pub in_flight: usize,
    /// The batches in a request, each for another partition.
    pub batches: usize,
    /// The size of a batch.
    pub batch_bytes: usize,
    /// Whether they are leaders on other nodes. A follower appends their entries without admission.
    pub are_leaders: bool,
}

/// Sends requests at its part of `rate`, in bytes per second. Without a rate, it sends as many as it can.
pub(super) async fn produce(node: &Node<'_>, load: Load, client: usize, rate: &Cell<Option<u64>>) {
    let mut chance = Chance::new(client as u64);
    let mut next_partition = client * load.partitions / load.producers;
    let mut share = Share::default();
    let mut due = node.now();
    loop {
        while node.state().open_requests[client] >= load.in_flight {
            node.executor.wait(&node.answered[client]).await;
            node.executor.sleep(RESPONSE_TIME * chance.between(50, 150) as u32 / 100).await;
        }

        // Real producers do not run in lockstep.
        if chance.below(REQUESTS_PER_JUMP) == 0 {
            next_partition += chance.below(load.partitions as u64) as usize;
        }
        let logs = (next_partition..next_partition + load.batches).map(|number| number % load.partitions).collect();
        next_partition += load.batches;

        let request = Request { client, logs, batch_bytes: load.batch_bytes };
        if let Some(rate) = rate.get() {
            // A producer catches up for at most a second.
            due = due.max(node.now().saturating_sub(Duration::from_secs(1)));
            let interval = time_of((request.bytes() * load.producers) as u64, rate);
            node.executor.sleep_until(due + interval * client as u32 / load.producers as u32).await;
            due += interval;
        }
        if load.are_leaders {
            receive(node, &request).await;
            node.append(request);
        } else {
            send(node, request, &mut share).await;
        }
    }
}

/// A low-rate client with a partition of its own. It notes how long each of its records has taken.
pub(super) async fn write_small_records(node: &Node<'_>, load: Load, latencies: &RefCell<Vec<Duration>>) {
    let client = load.producers;
    let mut share = Share::default();
    loop {
        node.executor.sleep(SMALL_RECORD_INTERVAL).await;
        let began = node.now();
        send(node, Request { client, logs: vec![load.partitions], batch_bytes: SMALL_RECORD_BYTES }, &mut share).await;
        node.executor.wait(&node.answered[client]).await;
        latencies.borrow_mut().push(node.now() - began);
    }
}

async fn receive(node: &Node<'_>, request: &Request) {
    let time_of_bytes = time_of(request.bytes() as u64, BYTES_PER_PROCESSOR_SECOND);
    node.compute(REQUEST_COST + BATCH_COST * request.logs.len() as u32 + time_of_bytes).await;
}

async fn send(node: &Node<'_>, request: Request, share: &mut Share) {
    receive(node, &request).await;
    while !is_admitted(node, share, request.bytes()) {
        node.executor.wait(&node.admission_changed).await;
    }
    share.spend(request.bytes());
    node.append(request);
}

/// Has the steps of `Admission::allows`.
fn is_admitted(node: &Node<'_>, share: &mut Share, bytes: usize) -> bool {
    let mut state = node.state();
    if share.renew(state.round_number, state.round.share_bytes) {
        state.round_producers += 1;
    }

    let appended_bytes = state.appended_bytes - state.appended_before_round;
    let must_wait =
        state.is_closed() || !state.round.admits(share, bytes, appended_bytes, state.nears_unsynced_limit());
    if must_wait {
        share.save_for(bytes);
    }
    !must_wait
}
