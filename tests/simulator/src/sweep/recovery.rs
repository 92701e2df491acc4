//! The law *Recovery*: after a leader is killed, its partition takes writes within a second plus twenty flushes and
//! round trips. A flush counts as long as the longest one in that time.

use highwater_core::data::{Acks, Reply};
use highwater_protocol::ids::PartitionId;

use super::load::produce;
use super::{Cluster, Draw, Load, REQUEST_TIMEOUT_US, STEP_MS};
use crate::ledger::Violation;
use crate::network::USUAL_ROUND_TRIP_US;
use crate::pending_request::{Outcome, PendingRequest};
use crate::world::{SECOND, World};

/// The load runs for this long before the kill, so that the logs of the followers may differ.
const LOAD_MS: u64 = 200;

/// A client that repeats a small write until it succeeds.
struct Probe {
    partition: PartitionId,
    pending: Option<PendingRequest<Reply>>,
}

/// Kills a node under load. Returns a problem if any partition that it led recovers too late.
pub(super) fn check(draw: &Draw, cluster: &mut Cluster, load: &mut Load) -> Result<Option<String>, Violation> {
    load.start(cluster.world.now_us());
    for _ in 0..LOAD_MS / STEP_MS {
        cluster.world.live(STEP_MS)?;
        load.step(cluster);
    }

    let victim = cluster.world.led((cluster.topic, 0))?;
    let mut probes = Vec::new();
    for (partition, leadership) in cluster.leaderships() {
        if partition.0 == cluster.topic && leadership.host == victim {
            probes.push(Probe { partition, pending: None });
        }
    }

    cluster.world.fail(&[victim], false, 2 * REQUEST_TIMEOUT_US / 1000);
    cluster.world.take_longest_flush_us();
    let mut took_us = 0;
    while !probes.is_empty() {
        if took_us > REQUEST_TIMEOUT_US {
            return Ok(Some(format!("{} partitions take no writes", probes.len())));
        }
        cluster.world.live(STEP_MS)?;
        took_us += STEP_MS * 1000;
        load.step(cluster);
        probes.retain_mut(|probe| !probe.step(&mut cluster.world));
    }

    let flush_us = cluster.world.take_longest_flush_us();
    let limit_us = SECOND + 20 * (flush_us + draw.round_trip_us + USUAL_ROUND_TRIP_US);
    Ok((took_us > limit_us).then(|| format!("it takes {} ms, and may take {}", took_us / 1000, limit_us / 1000)))
}

impl Probe {
    /// Returns whether the write has succeeded.
    fn step(&mut self, world: &mut World) -> bool {
        match self.pending.as_mut().map(|pending| world.outcome(pending)) {
            Some(Outcome::Answered(Ok(Reply::Appended { .. }))) => return true,
            Some(Outcome::Waits) => {}
            _ => self.pending = produce(world, self.partition, Acks::All, 1, 1),
        }
        false
    }
}
