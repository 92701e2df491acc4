//! One random run from a seed.

use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::ledger::Violation;
use crate::tiering_plan::TieringPlan;
use crate::world::{Report, World};

/// The parameters of a run.
#[derive(Clone, Copy, Debug)]
pub struct Run {
    /// Number of nodes. By default it depends on the seed.
    pub nodes: Option<i32>,
    /// Simulated seconds.
    pub seconds: u64,
    /// Whether the queues keep the order of keys.
    pub is_ordered: bool,
}

impl Run {
    /// Runs a seed.
    pub fn of(self, seed: u64) -> Report {
        // Every third cluster has a spare node, so that partitions can move.
        let nodes = self.nodes.unwrap_or(if seed % 3 == 2 { 4 } else { 3 });
        let run = || {
            let mut world = World::new(seed, nodes);
            if let Some(plan) = TieringPlan::of(seed) {
                world = world.with_bucket(plan);
            }
            if self.is_ordered {
                world = world.with_ordered_queues();
            }
            world.run(self.seconds)
        };
        catch_panic(run).unwrap_or_else(|violation| Report { violation: Some(violation), ..Report::default() })
    }
}

/// Turns a panic into a violation.
pub(crate) fn catch_panic<T>(run: impl FnOnce() -> T) -> Result<T, Violation> {
    catch_unwind(AssertUnwindSafe(run)).map_err(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("without a message");
        Violation(format!("panic: {text}"))
    })
}
