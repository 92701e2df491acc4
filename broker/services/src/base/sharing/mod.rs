//! The one way in which callers share memory, threads and places. `docs/internals/sharing.md` lists the pools.
//!
//! Invariant: of the callers that wait for a pool, the one that holds least is served first (promise P12).

mod ledger;
mod party;
mod pool;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use parking_lot::Mutex;

pub use self::ledger::Hold;
pub use self::party::Party;
pub use self::pool::{Permit, Pool};
use super::page::Page;

/// All pools of a node.
#[derive(Default)]
pub struct Pools(Mutex<Vec<(&'static str, Arc<Pool>)>>);

impl Pools {
    /// Creates a pool that has this name in the metrics.
    pub fn add(&self, name: &'static str, capacity: usize, hold: Hold) -> Arc<Pool> {
        let pool = Pool::new(capacity, hold);
        self.0.lock().push((name, Arc::clone(&pool)));
        pool
    }

    pub fn write_metrics(&self, page: &mut Page) {
        let mut rows = Vec::new();
        for (name, pool) in self.0.lock().iter() {
            rows.push((format!("resource=\"{name}\""), pool.figures()));
        }

        let help = "Size of something that callers share: bytes, threads or places.";
        page.each("highwater_shared_capacity", help, &rows, |figures| figures.capacity.try_into().ok());
        let help = "What callers hold of a shared resource.";
        page.each("highwater_shared_used", help, &rows, |figures| figures.used.try_into().ok());
        let help = "Requests that wait for a shared resource.";
        page.each("highwater_shared_waiting", help, &rows, |figures| figures.waiting.try_into().ok());

        let name = "highwater_shared_wait_seconds_total";
        page.family(name, "counter", "Time that requests have waited for a shared resource.");
        for (labels, figures) in &rows {
            page.sample(name, labels, figures.waited.as_secs_f64());
        }
    }
}
