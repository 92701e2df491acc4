//! Removes idle producers, by a command, so that all replicas do it at the same entry.
//!
//! A partition cannot remember every producer forever, but one that it forgets too early could write a retry twice. So
//! only the leader measures idleness, by its monotonic clock. It uses a shorter idle time while the partition is
//! crowded or memory is short, but then still waits longer than clients retry.
//!
//! Invariant: a producer with an open transaction is never removed.

use highwater_protocol::ids::{Index, Monotonic, Timestamp};

use super::command::Command;
use super::limits::{
    CROWDED_CHECK_MS, CROWDED_EXPIRATION_MS, EXPIRY_CHECK_MS, MAX_EXPIRED_PER_COMMAND, PRODUCER_LIMIT_WARNING_MS,
};
use super::producers::IdleRule;
use super::{DataMachine, Reply};
use crate::machine::{Append, LeaderContext, Outcome};
use crate::memory::MemoryPressure;

impl DataMachine {
    /// Whether this leader has lately rejected a new producer, because it could not remove any other yet.
    pub fn is_at_producer_limit(&self, now: Monotonic) -> bool {
        self.producer_rejected_at.is_some_and(|rejected_at| now < rejected_at.after_ms(PRODUCER_LIMIT_WARNING_MS))
    }

    /// Removes idle producers, and schedules the next check.
    pub(super) fn expire_producers(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Reply>) {
        let mut rule = IdleRule {
            now: at.now,
            expiration_ms: at.config.producer_expiration_ms,
            old_below: Index(0),
            term: at.epoch,
            expired_before: Timestamp(at.earliest().0.saturating_sub_unsigned(at.config.producer_expiration_ms)),
        };
        let mut check_ms = EXPIRY_CHECK_MS;
        if self.producers.is_crowded() || at.memory >= MemoryPressure::Short {
            rule.expiration_ms = rule.expiration_ms.min(CROWDED_EXPIRATION_MS);
            rule.old_below = self.time_marks.old_below();
            check_ms = CROWDED_CHECK_MS;
        }
        let elapsed_ms = if self.producers.is_crowded() { self.take_elapsed_ms(at) } else { None };
        let idle = self.producers.longest_idle(&self.transactions, rule, MAX_EXPIRED_PER_COMMAND);

        // If more producers are idle than one command takes, the machine stays due.
        let pause_ms = if idle.len() == MAX_EXPIRED_PER_COMMAND { 0 } else { check_ms.min(rule.expiration_ms.max(1)) };
        self.next_expiry = Some(at.now.after_ms(pause_ms));
        if !idle.is_empty() || elapsed_ms.is_some() {
            let command = Command { elapsed_ms, ..Command::expire(idle) };
            out.append = Some(Append::Command(command.to_bytes()));
        }
    }

    /// Schedules an early check for idle producers if there are many.
    pub(super) fn expire_soon_if_crowded(&mut self, now: Monotonic) {
        if self.producers.is_crowded() {
            self.expire_soon(now);
        }
    }

    /// Schedules an early check for idle producers, if this machine leads.
    pub fn expire_soon(&mut self, now: Monotonic) {
        self.next_expiry = self.next_expiry.map(|next| next.min(now.after_ms(CROWDED_CHECK_MS)));
    }

    /// Returns the milliseconds since the last time mark if the next mark is due, and restarts that measurement. Time
    /// marks are log entries that record elapsed time for producer expiry.
    fn take_elapsed_ms(&mut self, at: &LeaderContext<'_>) -> Option<u64> {
        let elapsed_ms = at.now.0.saturating_sub(self.marked_at?.0);
        if elapsed_ms < CROWDED_CHECK_MS {
            return None;
        }
        self.marked_at = Some(at.now);
        Some(elapsed_ms)
    }
}
