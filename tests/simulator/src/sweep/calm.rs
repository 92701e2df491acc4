//! The law *Calm*: on equal, healthy, warm nodes at a third of what they can take at their slowest, no client gets an
//! error, not even one that it retries. No leadership moves, no node is demoted, and the cluster stays healthy.

use std::collections::BTreeSet;

use super::transactions::Transactions;
use super::{Cluster, Draw, Load, STEP_MS};
use crate::ledger::Violation;

/// The load runs for this long before the disks become slow, and as long afterwards.
const HALF_MS: u64 = 2000;
/// Time between two checks of the cluster's health.
const HEALTH_MS: u64 = 50;

/// Runs the load, and returns the kinds of problems that it has met.
pub(super) fn check(draw: &Draw, cluster: &mut Cluster, load: &mut Load) -> Result<BTreeSet<String>, Violation> {
    let leaderships = cluster.leaderships();
    let mut transactions = draw.transactions.map(|protocol| Transactions::new(protocol, draw.partitions));
    let mut problems = BTreeSet::new();

    // Even the largest records meet the slow disks once.
    let end_ms = HALF_MS + HALF_MS.max(draw.batch_interval_us() / 1000);
    let mut elapsed_ms = 0;
    load.start(cluster.world.now_us());

    while elapsed_ms < end_ms || load.is_waiting() || transactions.as_ref().is_some_and(Transactions::is_waiting) {
        if elapsed_ms == HALF_MS {
            begin_second_half(draw, cluster);
        }
        if elapsed_ms >= end_ms {
            load.stop();
        } else if let Some(transactions) = &mut transactions {
            transactions.send(cluster)?;
        }

        cluster.world.live(STEP_MS)?;
        elapsed_ms += STEP_MS;

        for error in load.step(cluster) {
            problems.insert(format!("a producer gets an error: {error}"));
        }
        if let Some(error) = transactions.as_mut().and_then(|transactions| transactions.receive(cluster)) {
            problems.insert(format!("a transaction gets an error: {error}"));
        }
        if elapsed_ms.is_multiple_of(HEALTH_MS) {
            problems.extend(cluster.health_problem().map(str::to_owned));
        }
    }

    if cluster.leaderships() != leaderships {
        problems.insert("a leadership has moved".to_owned());
    }
    Ok(problems)
}

fn begin_second_half(draw: &Draw, cluster: &mut Cluster) {
    cluster.world.set_disk_speed(Some(draw.disk));
    for host in 0..draw.nodes {
        cluster.world.compact(host);
    }
}
