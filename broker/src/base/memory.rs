//! Memory budgets that all connections share: one for requests, one for reads from the disk, one for heavy work.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// One permit stands for this many bytes.
const UNIT: usize = 1024;

/// A memory budget.
#[derive(Debug)]
pub(crate) struct MemoryBudget {
    units: Arc<Semaphore>,
    all: usize,
}

/// Memory taken from a budget. Dropping it returns the memory.
#[derive(Debug)]
pub(crate) struct Permit {
    units: OwnedSemaphorePermit,
    all: usize,
}

impl MemoryBudget {
    pub(crate) fn new(bytes: usize) -> Arc<Self> {
        let all = (bytes / UNIT).clamp(1, Semaphore::MAX_PERMITS);
        Arc::new(Self { units: Arc::new(Semaphore::new(all)), all })
    }

    /// Returns the size of the budget.
    pub(crate) fn total_bytes(&self) -> usize {
        self.all * UNIT
    }

    /// Returns how much is free now.
    pub(crate) fn free_bytes(&self) -> usize {
        self.units.available_permits() * UNIT
    }

    /// Waits until this much memory is free, and takes it. Requests above the budget take all of it.
    pub(crate) async fn take(&self, bytes: usize) -> Option<Permit> {
        let units = Arc::clone(&self.units).acquire_many_owned(self.units_for(bytes)).await.ok()?;
        Some(Permit { units, all: self.all })
    }

    /// Takes memory if it is free now.
    pub(crate) fn try_take(&self, bytes: usize) -> Option<Permit> {
        let units = Arc::clone(&self.units).try_acquire_many_owned(self.units_for(bytes)).ok()?;
        Some(Permit { units, all: self.all })
    }

    fn units_for(&self, bytes: usize) -> u32 {
        u32::try_from(bytes.div_ceil(UNIT).min(self.all)).unwrap_or(u32::MAX)
    }
}

impl Permit {
    pub(crate) fn bytes(&self) -> usize {
        self.units.num_permits() * UNIT
    }

    /// Whether this is enough for a request of that size.
    pub(crate) fn covers(&self, bytes: usize) -> bool {
        self.bytes() >= bytes || self.units.num_permits() == self.all
    }

    /// Combines two permits.
    pub(crate) fn merge(mut self, more: Self) -> Self {
        self.units.merge(more.units);
        self
    }
}
