//! A pool, and the permits by which callers hold parts of it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use super::caller_id::CallerId;
use super::ledger::{Demand, Hold, Ledger};
use crate::base::limits::{RECLAIM_WAIT, SHORTAGE_CHECK, SHORTAGE_STALL};
use crate::base::memory::{self, Reservation};

/// Bytes, threads or slots that callers share fairly.
pub struct Pool {
    ledger: Mutex<Ledger>,
    has_new_waiter: Notify,
    waited: Mutex<Duration>,
    pub(super) grants: Grants,
}

/// Whether and how the permits of a pool count as used memory of the node.
#[derive(Clone, Copy, Default)]
pub(super) struct Grants {
    /// Whether granted bytes count as used memory until their holders have filled them.
    pub(super) reserve_memory: bool,
    /// Whether grants ignore the pool's capacity and fair shares while there is plenty of memory.
    pub(super) exceed_capacity: bool,
}

/// A part of a pool. Dropping it returns that part, also when its future is cancelled.
pub struct Permit {
    pool: Arc<Pool>,
    caller_id: CallerId,
    amount: usize,
    unfilled: Reservation,
}

/// What the metrics show of a pool.
pub(super) struct Figures {
    pub(super) capacity: usize,
    pub(super) used: usize,
    pub(super) waiting: usize,
    pub(super) waited: Duration,
}

/// A queued request for part of a pool. Dropping it withdraws the request, unless it was granted to its permit.
struct Wait<'a> {
    pool: &'a Pool,
    demand: Demand,
    ticket: Option<u64>,
    since: Instant,
}

impl Pool {
    #[cfg(test)]
    pub(super) fn new(capacity: usize, hold: Hold) -> Arc<Self> {
        Self::with_grants(capacity, hold, Grants::default())
    }

    pub(super) fn with_grants(capacity: usize, hold: Hold, grants: Grants) -> Arc<Self> {
        let ledger = Mutex::new(Ledger::new(capacity.max(1), hold, grants.reserve_memory));
        Arc::new(Self { ledger, has_new_waiter: Notify::new(), waited: Mutex::default(), grants })
    }

    /// Returns a permit of size zero, which may grow later.
    pub fn empty(self: &Arc<Self>, caller_id: CallerId) -> Permit {
        Permit { pool: Arc::clone(self), caller_id, amount: 0, unfilled: Reservation::default() }
    }

    /// Waits until the caller's fair share allows `amount`, and takes it.
    pub async fn take(self: &Arc<Self>, caller_id: CallerId, amount: usize) -> Permit {
        let mut permit = self.empty(caller_id);
        permit.grow_to(amount).await;
        permit
    }

    /// Takes `amount` if the caller's fair share allows that now.
    pub fn try_take(self: &Arc<Self>, caller_id: CallerId, amount: usize) -> Option<Permit> {
        let mut permit = self.empty(caller_id);
        permit.try_resize(amount).then_some(permit)
    }

    /// Takes a free slot, or reclaims one from a caller that has at least two more. Holders have to await
    /// [`Permit::reclaimed`].
    pub async fn claim_place(self: &Arc<Self>, caller_id: CallerId) -> Option<Permit> {
        let free = self.try_take(caller_id, 1);
        if free.is_some() || !self.ledger.lock().has_richer_than(caller_id, 1) {
            return free;
        }
        tokio::time::timeout(RECLAIM_WAIT, self.take(caller_id, 1)).await.ok()
    }

    pub fn capacity(&self) -> usize {
        self.ledger.lock().capacity
    }

    /// Returns the most that one permit waits for. A larger job gets only this much.
    pub fn largest_permit(&self) -> usize {
        self.ledger.lock().largest()
    }

    /// Whether a request must reserve memory for its announced length before the rest is read. While half of the memory
    /// is free, only arrived bytes count, so that slow senders do not block others with memory that they have not
    /// filled.
    pub fn counts_announced_lengths(&self) -> bool {
        !(self.grants.exceed_capacity && memory::is_half_free())
    }

    pub(crate) fn set_capacity(&self, capacity: usize) {
        let mut ledger = self.ledger.lock();
        ledger.capacity = capacity;
        ledger.serve();
    }

    pub fn used(&self) -> usize {
        self.ledger.lock().used
    }

    pub fn waiting_callers(&self) -> usize {
        self.ledger.lock().waiting_callers()
    }

    pub fn has_waiters(&self) -> bool {
        self.ledger.lock().has_waiters()
    }

    /// Whether `holder` should release some of the pool: it holds more than a waiting caller, by more than `margin`.
    pub fn is_wanted_from(&self, holder: CallerId, margin: usize) -> bool {
        self.ledger.lock().is_wanted_from(holder, margin)
    }

    /// Completes when a slow client has held its memory for too long, and a caller that holds less waits for it.
    pub async fn overstayed(&self, holder: CallerId, since: tokio::time::Instant) {
        tokio::time::sleep_until(since + SHORTAGE_STALL).await;
        while !self.is_wanted_from(holder, 0) {
            tokio::time::sleep(SHORTAGE_CHECK).await;
        }
    }

    pub(super) fn figures(&self) -> Figures {
        let ledger = self.ledger.lock();
        Figures { capacity: ledger.capacity, used: ledger.used, waiting: ledger.waiting(), waited: *self.waited.lock() }
    }
}

impl Permit {
    pub fn caller_id(&self) -> CallerId {
        self.caller_id
    }

    pub fn amount(&self) -> usize {
        self.amount
    }

    /// Waits until the permit holds `amount`, or the largest amount that the pool grants to one permit.
    pub async fn grow_to(&mut self, amount: usize) {
        if amount <= self.amount || self.try_resize(amount) {
            return;
        }

        let pool = Arc::clone(&self.pool);
        let (mut wait, granted) = {
            let mut ledger = pool.ledger.lock();
            let demand = self.demand(&ledger, amount);
            // A holder may have left since.
            if demand.more == 0 || ledger.try_grant(demand) {
                return self.add(demand.more);
            }
            let (sender, granted) = oneshot::channel();
            let ticket = Some(ledger.enqueue(demand, sender));
            (Wait { pool: &pool, demand, ticket, since: Instant::now() }, granted)
        };
        pool.has_new_waiter.notify_waiters();

        let reservation = granted.await.expect("a demand waits until it is granted or withdrawn");
        wait.ticket = None;
        self.add(wait.demand.more);
        // The permit has its own now.
        drop(reservation);
    }

    /// Resizes the permit, unless that exceeds the caller's fair share now.
    pub fn try_resize(&mut self, amount: usize) -> bool {
        if amount <= self.amount {
            self.unfilled.shrink_to(amount);
            self.set_amount(amount);
            return true;
        }

        let mut ledger = self.pool.ledger.lock();
        let mut more = amount - self.amount;
        if self.pool.grants.exceed_capacity && memory::has_plenty_for(more) {
            ledger.add(self.caller_id, more);
        } else {
            let demand = self.demand(&ledger, amount);
            if demand.more > 0 && !ledger.try_grant(demand) {
                return false;
            }
            more = demand.more;
        }
        drop(ledger);
        self.add(more);
        true
    }

    /// Resizes the permit without waiting, even beyond the pool's capacity, for memory that is in use already. Later
    /// callers then wait longer.
    pub fn resize(&mut self, amount: usize) {
        self.set_amount(amount);
        self.set_filled(amount);
    }

    /// Notes how much of its memory the holder has filled. The measurement of the process counts that part.
    pub fn set_filled(&mut self, bytes: usize) {
        self.unfilled.shrink_to(self.amount.saturating_sub(bytes));
    }

    /// Adds an amount that the pool has granted to this permit.
    fn add(&mut self, more: usize) {
        self.amount += more;
        if self.pool.grants.reserve_memory {
            self.unfilled.add(more);
        }
    }

    fn set_amount(&mut self, amount: usize) {
        let before = std::mem::replace(&mut self.amount, amount);
        if amount > before {
            self.pool.ledger.lock().add(self.caller_id, amount - before);
        } else if amount < before {
            let mut ledger = self.pool.ledger.lock();
            ledger.subtract(self.caller_id, before - amount);
            ledger.serve();
        }
    }

    /// Completes when the permit's slot is needed by a caller of [`Pool::claim_place`].
    pub async fn reclaimed(&mut self) {
        loop {
            let new_waiter = self.pool.has_new_waiter.notified();
            {
                // One lock for both steps, so that only one holder gives its place up.
                let mut ledger = self.pool.ledger.lock();
                if ledger.is_wanted_from(self.caller_id, 1) {
                    ledger.subtract(self.caller_id, std::mem::take(&mut self.amount));
                    return ledger.serve();
                }
            }
            new_waiter.await;
        }
    }

    fn demand(&self, ledger: &Ledger, amount: usize) -> Demand {
        Demand {
            caller_id: self.caller_id,
            more: amount.min(ledger.largest()).saturating_sub(self.amount),
            own: self.amount,
        }
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.resize(0);
    }
}

impl Drop for Wait<'_> {
    fn drop(&mut self) {
        *self.pool.waited.lock() += self.since.elapsed();
        if let Some(ticket) = self.ticket {
            self.pool.ledger.lock().cancel(self.demand, ticket);
        }
    }
}
