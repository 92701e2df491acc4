//! Divides something that a node has little of among its subscriptions.
//!
//! A subscription never has more than what it leaves free. So one gets at most half, and however many wait for endpoints that
//! hang, something is left for the next.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;
use tokio::sync::Notify;

/// Requests or bytes of a node.
pub(super) struct Budget {
    total: usize,
    free: Mutex<usize>,
    freed: Notify,
}

/// What one subscription has of a budget.
pub(super) struct Share {
    budget: Arc<Budget>,
    /// Changes only under the budget's lock.
    used: AtomicUsize,
    /// Makes the partitions of the subscription wait in line.
    turn: tokio::sync::Mutex<()>,
}

/// A part of a share. Dropping it returns that part, also when its future is cancelled.
pub(super) struct Permit<'a> {
    share: &'a Share,
    amount: usize,
}

impl Budget {
    pub(super) fn new(total: usize) -> Arc<Self> {
        Arc::new(Self { total, free: Mutex::new(total), freed: Notify::new() })
    }

    pub(super) fn share(self: &Arc<Self>) -> Share {
        Share { budget: Arc::clone(self), used: AtomicUsize::new(0), turn: tokio::sync::Mutex::default() }
    }
}

impl Share {
    /// Returns a permit for nothing, which may grow.
    pub(super) fn empty(&self) -> Permit<'_> {
        Permit { share: self, amount: 0 }
    }

    /// Takes an amount if it is free now, and nobody waits.
    pub(super) fn try_take(&self, amount: usize) -> Option<Permit<'_>> {
        let _turn = self.turn.try_lock().ok()?;
        let mut permit = self.empty();
        permit.resize(self.possible(amount)).then_some(permit)
    }

    /// Waits until an amount is free, and takes it.
    pub(super) async fn take(&self, amount: usize) -> Permit<'_> {
        let _turn = self.turn.lock().await;
        let mut permit = self.empty();
        loop {
            let mut freed = pin!(self.budget.freed.notified());
            freed.as_mut().enable();
            if permit.resize(self.possible(amount)) {
                return permit;
            }
            freed.await;
        }
    }

    /// A record that is larger than any share still has to be sent.
    fn possible(&self, amount: usize) -> usize {
        amount.min(self.budget.total / 2)
    }
}

impl Permit<'_> {
    /// Changes the amount, unless that is more than the subscription may have now.
    pub(super) fn resize(&mut self, amount: usize) -> bool {
        if amount == self.amount {
            return true;
        }
        let Share { budget, used, .. } = self.share;
        let mut free = budget.free.lock();
        let others = used.load(Ordering::Relaxed) - self.amount;
        let Some(left) = (*free + self.amount).checked_sub(amount) else { return false };
        // A subscription that has nothing else may take the last of it.
        let is_fair = others + amount <= left || (others == 0 && amount <= budget.total / 2);
        let grows = amount > self.amount;
        if grows && !is_fair {
            return false;
        }

        (*free, self.amount) = (left, amount);
        used.store(others + amount, Ordering::Relaxed);
        drop(free);
        if !grows {
            budget.freed.notify_waiters();
        }
        true
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        self.resize(0);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    fn take_all(share: &Share) -> Vec<Permit<'_>> {
        std::iter::from_fn(|| share.try_take(1)).collect()
    }

    #[test]
    fn each_subscription_leaves_as_much_as_it_takes() {
        let budget = Budget::new(1000);
        let shares = [(); 4].map(|()| budget.share());
        let taken = shares.each_ref().map(take_all);
        assert_eq!(taken.each_ref().map(Vec::len), [500, 250, 125, 62]);
        drop(taken);
        assert_eq!(*budget.free.lock(), 1000);
    }

    #[test]
    fn a_waiter_gets_what_is_returned_before_anybody_else_of_its_subscription() {
        let share = Budget::new(8).share();
        let mut taken = take_all(&share);
        let mut waiter = Box::pin(share.take(usize::MAX));
        assert!(waiter.as_mut().now_or_never().is_none());
        taken.clear();
        assert!(share.try_take(1).is_none());
        assert_eq!(waiter.now_or_never().map(|permit| permit.amount), Some(4));
    }
}
