//! The sweep: a seed draws a cluster and a load, and two laws must hold for every draw.
//!
//! It has no random faults, and does not compare records. [`crate::disk`] checks how well a disk is used.

mod calm;
mod cluster;
mod draw;
mod load;
mod recovery;
mod transactions;

use self::cluster::Cluster;
pub use self::draw::Draw;
use self::load::Load;
use crate::ledger::Violation;
use crate::run::catch_panic;

/// Time between two steps of the clients.
const STEP_MS: u64 = 5;
/// Kafka's default of `request.timeout.ms`, in µs.
const REQUEST_TIMEOUT_US: u64 = 30_000_000;

/// Runs a draw, and returns how it has broken the laws.
pub fn broken_laws(draw: &Draw) -> Vec<String> {
    match catch_panic(|| check_laws(draw)).flatten() {
        Ok(broken) => broken,
        Err(violation) => vec![violation.0],
    }
}

fn check_laws(draw: &Draw) -> Result<Vec<String>, Violation> {
    let mut cluster = Cluster::start(draw)?;
    let mut load = Load::new(draw);
    let mut broken = Vec::new();

    for problem in calm::check(draw, &mut cluster, &mut load)? {
        broken.push(format!("Calm: {problem}"));
    }
    if draw.survives_a_kill()
        && let Some(problem) = recovery::check(draw, &mut cluster, &mut load)?
    {
        broken.push(format!("Recovery: {problem}"));
    }
    Ok(broken)
}
