//! The bytes that this node may still send to new replicas on other nodes, as entries or as segment files.
//!
//! Sending may overdraw a budget by one message. The debt is in bytes, so a new rate applies to it at once.

use std::collections::BTreeMap;

use highwater_protocol::ids::Monotonic;
use parking_lot::Mutex;

use crate::limits::THROTTLE_BURST_MS;

#[derive(Clone, Copy, Default)]
struct Budget {
    /// Bytes per second, at least 1.
    rate: i64,
    /// What may still be sent, in thousandths of a byte, so that low rates are not rounded away.
    balance: i64,
}

/// What may be sent to a node now.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Allowance {
    /// The bytes that may still be sent. Nothing may be sent unless this is positive.
    pub(crate) bytes: i64,
    /// The lowest rate that applies, in bytes per second.
    pub(crate) rate: u64,
    /// The time until the bytes that were sent beyond the rate limit are made up for, so that sending may resume.
    pub(crate) debt_ms: u64,
}

#[derive(Default)]
struct ThrottleState {
    /// The budget for each receiving node. `None` stands for all nodes together.
    budgets: BTreeMap<Option<i32>, Budget>,
    refilled_at: Monotonic,
}

/// Limits the rate at which this node sends to new replicas.
#[derive(Default)]
pub(crate) struct Throttle(Mutex<ThrottleState>);

impl Throttle {
    /// Sets the rates, by receiving node or with `None` for all together, and adds what they allow since the last call.
    pub(crate) fn refill(&self, rates: BTreeMap<Option<i32>, u64>, now: Monotonic) {
        let mut state = self.0.lock();
        let elapsed_ms = i64::try_from(now.0.saturating_sub(state.refilled_at.0)).unwrap_or(i64::MAX);
        state.refilled_at = now;
        state.budgets.retain(|to, _| rates.contains_key(to));
        for (to, rate) in rates {
            let budget = state.budgets.entry(to).or_default();
            budget.rate = i64::try_from(rate).unwrap_or(i64::MAX).max(1);
            let refilled = budget.balance.saturating_add(budget.rate.saturating_mul(elapsed_ms));
            budget.balance = refilled.min(budget.rate.saturating_mul(THROTTLE_BURST_MS));
        }
    }

    /// Returns what may be sent to a node; `None` if there is no limit.
    pub(crate) fn allowance(&self, to: i32) -> Option<Allowance> {
        let state = self.0.lock();
        let budgets = || [None, Some(to)].into_iter().filter_map(|to| state.budgets.get(&to));
        Some(Allowance {
            bytes: budgets().map(|budget| budget.balance / 1000).min()?,
            rate: budgets().map(|budget| budget.rate.unsigned_abs()).min()?,
            debt_ms: budgets().map(|budget| (budget.balance.min(0) / budget.rate).unsigned_abs()).max()?,
        })
    }

    /// Takes bytes that were sent to a node from its budgets.
    pub(crate) fn charge(&self, to: i32, bytes: usize) {
        let cost = i64::try_from(bytes).unwrap_or(i64::MAX).saturating_mul(1000);
        let mut state = self.0.lock();
        for to in [None, Some(to)] {
            if let Some(budget) = state.budgets.get_mut(&to) {
                budget.balance = budget.balance.saturating_sub(cost);
            }
        }
    }
}
