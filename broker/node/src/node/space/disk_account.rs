//! The disk space that a prefix uses, as one node knows it, and how much that node may admit without asking the others.
//!
//! Measuring a prefix takes a request to every node, which is too slow for each Produce. So each measurement gives this
//! node a *credit*, a small share of what is still free. A batch within the credit is admitted at once. Any other batch
//! reserves its bytes and waits for the next measurement, which counts all reservations.
//!
//! Invariant: the bytes that are reserved now are a part of all that were ever reserved, and there is no credit before
//! the first measurement.

use std::sync::Arc;

use highwater_protocol::ids::Monotonic;
use highwater_protocol::limit::Fullness;
use parking_lot::Mutex;

use crate::limits::{DISK_CREDIT_PERCENT, FULL_PREFIX_BYTES, FULL_PREFIX_MS, TOMBSTONE_PERCENT};

/// One node's view of a prefix's disk limit: what is used, and what the node may still admit. A changed limit gets a
/// new account. All byte counts include every replica.
pub struct DiskAccount {
    limit_bytes: u64,
    balance: Mutex<Balance>,
}

#[derive(Default)]
struct Balance {
    /// The sum of all reservations that were ever made.
    total_bytes: u64,
    /// How far `total_bytes` may grow without a measurement.
    credit_end: u64,
    /// The sum of the reservations that still exist.
    reserved_bytes: u64,
    last: Option<MeasuredUse>,
    /// The smallest `stored_bytes` of any measurement.
    least_bytes: Option<u64>,
    /// Until when the prefix counts as full.
    full_until: Option<Monotonic>,
    /// Until when the prefix counts as nearly full.
    near_until: Option<Monotonic>,
}

/// What a prefix uses in the whole cluster.
#[derive(Clone, Copy, Debug)]
pub struct MeasuredUse {
    /// The bytes in the logs.
    pub stored_bytes: u64,
    /// The bytes that were admitted and may not be in the logs yet. Some may also count in `stored_bytes`.
    pub reserved_bytes: u64,
    /// When the measurement began.
    pub at: Monotonic,
}

/// Bytes that are admitted for a prefix and not yet written. Measurements count them until the reservation is dropped,
/// which also happens when its request is cancelled.
pub struct DiskReservation {
    account: Arc<DiskAccount>,
    bytes: u64,
}

impl DiskAccount {
    pub(super) fn new(limit_bytes: u64) -> Self {
        Self { limit_bytes, balance: Mutex::default() }
    }

    /// Reserves bytes if the credit of this node covers them.
    pub fn reserve_on_credit(self: &Arc<Self>, bytes: u64) -> Option<DiskReservation> {
        let mut balance = self.balance.lock();
        (balance.total_bytes + bytes <= balance.credit_end).then(|| self.add(&mut balance, bytes))
    }

    /// Reserves bytes that may be written only if a measurement that begins afterwards finds space.
    pub fn reserve(self: &Arc<Self>, bytes: u64) -> DiskReservation {
        self.add(&mut self.balance.lock(), bytes)
    }

    /// Returns the last measurement.
    pub fn last_use(&self) -> Option<MeasuredUse> {
        self.balance.lock().last
    }

    /// Returns the disk usage up to which the prefix still accepts tombstones. If the limit was set below the prefix's
    /// usage, the result is still above that usage.
    pub fn tombstone_limit_bytes(&self) -> u64 {
        let base = self.balance.lock().least_bytes.map_or(self.limit_bytes, |least| least.max(self.limit_bytes));
        base + base / 100 * TOMBSTONE_PERCENT
    }

    pub(super) fn is_full(&self) -> bool {
        self.balance.lock().full_until.is_some()
    }

    pub(super) fn is_nearly_full(&self) -> bool {
        let balance = self.balance.lock();
        balance.near_until.or(balance.full_until).is_some()
    }

    pub(super) fn total_bytes(&self) -> u64 {
        self.balance.lock().total_bytes
    }

    pub(super) fn reserved_bytes(&self) -> u64 {
        self.balance.lock().reserved_bytes
    }

    /// Records a measurement, and renews the credit: the bytes that this node may admit without measuring again. The
    /// credit counts from `total_at_start`, because the measurement may have missed all later bytes.
    pub(super) fn record(&self, used: MeasuredUse, total_at_start: u64, nodes: u64) {
        let free_bytes = self.limit_bytes.saturating_sub(used.stored_bytes + used.reserved_bytes);
        let credit_bytes = free_bytes.min(self.limit_bytes / 100 * DISK_CREDIT_PERCENT) / nodes;

        let mut balance = self.balance.lock();
        if balance.last.is_some_and(|last| last.at > used.at) {
            return;
        }
        balance.credit_end = total_at_start + credit_bytes;
        balance.last = Some(used);
        balance.least_bytes = Some(used.stored_bytes.min(balance.least_bytes.unwrap_or(u64::MAX)));

        if used.stored_bytes + FULL_PREFIX_BYTES.max(self.limit_bytes / 100) > self.limit_bytes {
            balance.full_until = Some(used.at.after_ms(FULL_PREFIX_MS));
        }
        if Fullness::of(used.stored_bytes, self.limit_bytes) >= Fullness::Near {
            balance.near_until = Some(used.at.after_ms(FULL_PREFIX_MS));
        }
        balance.full_until.take_if(|until| *until <= used.at);
        balance.near_until.take_if(|until| *until <= used.at);
    }

    /// Panics if the balance contradicts itself or the last measurement.
    pub(super) fn check_invariants(&self, limit_bytes: u64) {
        let balance = self.balance.lock();
        assert_eq!(self.limit_bytes, limit_bytes, "an account is stored under another limit");
        assert!(balance.reserved_bytes <= balance.total_bytes, "more bytes are reserved than ever were");

        let Some(last) = balance.last else {
            return assert_eq!(balance.credit_end, 0, "an account has credit without a measurement");
        };
        assert!(balance.least_bytes.is_some_and(|least| least <= last.stored_bytes), "the minimum lacks a measurement");
        for until in [balance.full_until, balance.near_until].into_iter().flatten() {
            assert!(last.at < until, "a prefix counts as full beyond its deadline");
        }
    }

    fn add(self: &Arc<Self>, balance: &mut Balance, bytes: u64) -> DiskReservation {
        balance.total_bytes += bytes;
        balance.reserved_bytes += bytes;
        DiskReservation { account: Arc::clone(self), bytes }
    }
}

impl Drop for DiskReservation {
    fn drop(&mut self) {
        self.account.balance.lock().reserved_bytes -= self.bytes;
    }
}
