//! The one way in which callers share memory, threads and slots. `docs/internals/sharing.md` lists the pools.
//!
//! Invariant: of the callers that wait for a pool, the one that holds least is served first (promise P12).

mod caller_id;
mod ledger;
mod pool;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use parking_lot::Mutex;

pub use self::caller_id::CallerId;
pub use self::ledger::Hold;
use self::pool::Grants;
pub use self::pool::{Permit, Pool};
use super::limits::LEAST_POOL_PART;
use super::memory;
use super::page::Page;

/// All pools of a node.
#[derive(Default)]
pub struct Pools(Mutex<Vec<NamedPool>>);

struct NamedPool {
    /// The pool's name in the metrics.
    name: &'static str,
    pool: Arc<Pool>,
    sizing: Sizing,
}

/// How the capacity of a pool follows the node's memory.
pub enum Sizing {
    /// The capacity is constant.
    Fixed(usize),
    /// Memory that holders are about to fill. All such pools share the free memory, each up to `full_bytes`.
    Buffers { full_bytes: usize },
    /// Buffer memory for requests and responses, whose clients are rejected if it runs out. In a container, it is
    /// limited only by the free memory, and fair shares apply only while that is short.
    Clients { full_bytes: usize },
    /// Memory for a cache. The pool grows until memory is short, and never shrinks below `least_bytes`.
    Cache { least_bytes: usize },
    /// Three quarters of another pool, as a limit for some of its callers. They take from both pools.
    ThreeQuartersOf(Arc<Pool>),
}

impl Sizing {
    fn grants(&self) -> Grants {
        match self {
            Self::Fixed(_) | Self::Cache { .. } => Grants::default(),
            Self::Buffers { .. } => Grants { reserve_memory: true, exceed_capacity: false },
            Self::Clients { .. } => Grants { reserve_memory: true, exceed_capacity: true },
            Self::ThreeQuartersOf(whole) => Grants { reserve_memory: false, ..whole.grants },
        }
    }

    fn capacity(&self, used_bytes: usize) -> usize {
        match self {
            Self::Fixed(capacity) => *capacity,
            Self::Clients { full_bytes } if memory::is_in_container() => shared_bytes(*full_bytes, used_bytes),
            Self::Buffers { full_bytes } | Self::Clients { full_bytes } => {
                shared_bytes(*full_bytes, used_bytes).min(*full_bytes)
            }
            Self::Cache { least_bytes } => memory::planned().max_cache_bytes(used_bytes).max(*least_bytes),
            Self::ThreeQuartersOf(whole) => whole.capacity() / 4 * 3,
        }
    }
}

/// Returns the capacity of a pool of buffers, by the memory that is free now.
fn shared_bytes(full_bytes: usize, used_bytes: usize) -> usize {
    let fixed_bytes = memory::scaled(full_bytes);
    let least_bytes = if memory::with_reservations().is_short() { fixed_bytes / LEAST_POOL_PART } else { fixed_bytes };

    // Other pools may fill before the next measurement, too.
    match memory::free_for_buffers() / 2 {
        0 => least_bytes,
        more_bytes => least_bytes.max(used_bytes + more_bytes),
    }
}

impl Pools {
    /// Creates a pool of a fixed size that has this name in the metrics.
    pub fn add(&self, name: &'static str, capacity: usize, hold: Hold) -> Arc<Pool> {
        self.add_sized(name, Sizing::Fixed(capacity), hold)
    }

    /// Creates a pool of buffers, which has its full size while that much memory is free.
    pub fn add_buffers(&self, name: &'static str, full_bytes: usize, hold: Hold) -> Arc<Pool> {
        self.add_sized(name, Sizing::Buffers { full_bytes }, hold)
    }

    pub fn add_sized(&self, name: &'static str, sizing: Sizing, hold: Hold) -> Arc<Pool> {
        let pool = Pool::with_grants(sizing.capacity(0), hold, sizing.grants());
        self.0.lock().push(NamedPool { name, pool: Arc::clone(&pool), sizing });
        pool
    }

    /// Resizes the pools after a measurement of the memory.
    pub fn fit_to_memory(&self) {
        let pools = self.0.lock();
        // A setting may have changed a fixed size since.
        for named in pools.iter().filter(|named| !matches!(named.sizing, Sizing::Fixed(_))) {
            named.pool.set_capacity(named.sizing.capacity(named.pool.used()));
        }
    }

    /// Returns the used amount and the capacity of the pool with this name.
    pub fn use_of(&self, name: &str) -> Option<(usize, usize)> {
        let pools = self.0.lock();
        let named = pools.iter().find(|named| named.name == name)?;
        Some((named.pool.used(), named.pool.capacity()))
    }

    pub fn write_metrics(&self, page: &mut Page) {
        let mut rows = Vec::new();
        for NamedPool { name, pool, .. } in self.0.lock().iter() {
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
